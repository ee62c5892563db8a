// Results between the end of a part and the decision. Parts that end on this peer soon after one another are signed
// together, as a report. Every peer that hears a report keeps it until it counts, and repeats it if that takes long: so
// the report outlives the peer that made it.
#include <stdlib.h>
#include <string.h>

#include "core/check.h"
#include "runs/task/queue_parts.h"
#include "runs/task/reduction.h"

enum {
    SOON_MS = 10,       // results that end within this time are sent together, unless no other part is running, ..
    EACH_MS = 2,        // .. plus so much for each worker, so that the number of messages doesn't grow with them
    AGAIN_MS = 2000,    // interval for repeating own reports, which grows each time ..
    AGAIN_EACH_MS = 4,  // .. by so much for each worker, since with more workers it takes longer to hear what counts ..
    OTHERS_MS = 12000,  // .. and for repeating others'
    SPREAD_MS = 40,     // delay between two peers that would repeat the same report, ordered by their ids
    DOUBLINGS = 4,
    ROOM_LEAST = 16,
};

void task_broadcast(struct task_job *m, enum task_statement what, struct slice body, struct outbox *out)
{
    uint8_t bytes[STATEMENT_LIMIT];
    struct writer w = writer_over(bytes, sizeof bytes);
    struct statement statement = {.run = m->job->run, .place = m->counted, .what = (uint16_t)what, .body = body};
    statement_encode(&w, &statement, m->job->options->key);
    check(!w.overflowed);
    outbox_cast(out, TOPIC_STATEMENT, (struct slice){bytes, w.size});
    if (!task_statement_is_routine(what)) m->active_ms = m->job->now_ms;
}

// ---- waiting reports ----

static uint64_t next_say(const struct task_job *m, const struct task_waiting *w, uint64_t now_ms)
{
    const uint32_t doublings = w->times < DOUBLINGS ? w->times : DOUBLINGS;
    const uint64_t gap_ms = w->own ? AGAIN_MS + m->worker_count * (uint64_t)AGAIN_EACH_MS
                                   : OTHERS_MS + m->job->options->key->id.bytes[0] * (uint64_t)SPREAD_MS;
    return now_ms + (gap_ms << doublings);
}

static struct task_report report_of(const struct task_waiting *w)
{
    return task_report_of((struct slice){w->bytes, w->size});
}

static uint64_t mark_of(const struct task_report *report)
{
    uint64_t mark;
    memcpy(&mark, report->signature.bytes, sizeof mark);
    return mark;
}

// The waiting report with the same bytes, or NULL.
static struct task_waiting *find_waiting(const struct task_job *m, const struct task_report *report)
{
    const uint64_t mark = mark_of(report);
    if (!key_map_find(&m->marks, mark)) return NULL;
    for (uint32_t i = 0; i < m->waiting_count; i++) {
        struct task_waiting *w = &m->waiting[i];
        if (w->mark == mark && w->size == report->bytes.size && memcmp(w->bytes, report->bytes.data, w->size) == 0)
            return w;
    }
    return NULL;
}

// NULL: there is no room. The report will be repeated, or the work done again.
static struct task_waiting *store_report(struct task_job *m, const struct task_report *report, bool mine,
                                         uint64_t now_ms)
{
    if (m->waiting_bytes + report->bytes.size > TASK_WAITING_BYTES) return NULL;
    if (m->waiting_count == m->waiting_room) {
        const uint32_t room = m->waiting_room ? 2 * m->waiting_room : ROOM_LEAST;
        struct task_waiting *grown = realloc(m->waiting, room * sizeof *grown);
        if (!grown) return NULL;
        m->waiting = grown;
        m->waiting_room = room;
    }
    uint8_t *bytes = malloc(report->bytes.size);
    if (!bytes) return NULL;
    memcpy(bytes, report->bytes.data, report->bytes.size);
    struct task_waiting *w = &m->waiting[m->waiting_count++];
    *w = (struct task_waiting){
        .bytes = bytes, .size = (uint16_t)report->bytes.size, .mark = mark_of(report), .own = mine, .checked = mine};
    w->say_ms = mine ? now_ms : next_say(m, w, now_ms);
    if (w->say_ms < m->say_ms) m->say_ms = w->say_ms;
    m->waiting_bytes += w->size;
    (void)key_map_put(&m->marks, w->mark, 0);  // without memory the report counts as unknown, which costs only work
    if (m->waiting_count == 1) m->gather_ms = now_ms;
    return w;
}

static void forget(struct task_job *m, const struct task_waiting *w)
{
    m->waiting_bytes -= w->size;
    key_map_remove(&m->marks, w->mark);
    free(w->bytes);
}

static void drop(struct task_job *m, uint32_t at)
{
    forget(m, &m->waiting[at]);
    m->waiting_count--;
    memmove(&m->waiting[at], &m->waiting[at + 1], (m->waiting_count - at) * sizeof m->waiting[0]);
}

static void release_own(const struct task_part_result *r)
{
    free((void *)(uintptr_t)r->carried.data);
}

void task_results_free(struct task_job *m)
{
    while (m->done_count) release_own(&m->done[--m->done_count]);
    while (m->waiting_count) drop(m, m->waiting_count - 1);
    key_map_close(&m->marks);
    free(m->waiting);
    free(m->done);
}

// Also by a result that doesn't count yet.
static bool has_run_other_copy(const struct task_job *m, const struct task_part_result *r)
{
    for (uint32_t other = task_next_copy(m, r->part); other != r->part; other = task_next_copy(m, other)) {
        const uint16_t by = m->run_by[other];
        if (by != TASK_NOBODY && id_equal(&m->workers[by].id, &r->worker)) return true;
    }
    return false;
}

// ---- own results ----

void task_result_own(struct task_job *m, const struct task_part_result *r, struct slice value, uint64_t now_ms)
{
    if (!task_open(m, r->part) || (!task_is_tried_again(m, r) && !task_lease_covers(m, r))) return;
    if (!task_verdicts_admit(m, &r->worker)) return;
    if (m->done_count == m->done_room) {
        const uint32_t room = m->done_room ? 2 * m->done_room : ROOM_LEAST;
        struct task_part_result *grown = realloc(m->done, room * sizeof *grown);
        if (!grown) return;  // without memory the part is run again
        m->done = grown;
        m->done_room = room;
    }
    const bool is_audit = m->spec.tail.audits && r->part >= m->spec.parts;  // its value is never folded
    if (m->reduction && !is_audit && r->outcome == TASK_PART_DONE && !task_fold_keep(m, r->part, &r->object, value))
        return;
    uint8_t *carried = r->carried.size ? malloc(r->carried.size) : NULL;
    if (r->carried.size && !carried) return;
    if (!m->done_count) m->done_ms = now_ms;
    m->done[m->done_count] = *r;
    m->done[m->done_count++].carried.data = carried ? memcpy(carried, r->carried.data, r->carried.size) : NULL;
    if (task_is_tried_again(m, r)) {
        task_failure_note(m, r);
        return;
    }
    m->own_undecided++;
    task_set_open(m, r->part, false);
    task_note_worker(m, r->part, &r->worker);
}

static int ascending(const void *a, const void *b)
{
    const uint32_t x = ((const struct task_part_result *)a)->part, y = ((const struct task_part_result *)b)->part;
    return x < y ? -1 : x > y;
}

uint64_t task_results_gap_ms(const struct task_job *m)
{
    return SOON_MS + (uint64_t)m->worker_count * EACH_MS;
}

// Results to be retried go into separate reports. Returns the number of signed results.
static uint32_t report(struct task_job *m, const struct task_part_result *results, uint32_t count, bool passing,
                       uint64_t now_ms)
{
    uint8_t bytes[TASK_REPORT_LIMIT];
    const struct job_options *o = m->job->options;
    struct task_report holder = {.holds = m->reduction, .height = (uint32_t)chain_count(m->job->chain)};
    uint32_t signed_count = 0;
    memcpy(holder.place.host, o->host.bytes, sizeof holder.place.host);
    holder.place.reachable = o->dialable;
    if (holder.holds) o->place_of(o->context, &holder.place.site, holder.place.at);
    while (signed_count < count) {
        struct writer w = writer_over(bytes, sizeof bytes);
        const uint32_t written =
            task_report_write_held(&w, results + signed_count, count - signed_count, &m->job->run, o->key, &holder);
        const struct task_report r = task_report_of((struct slice){bytes, w.size});
        struct task_waiting *kept = store_report(m, &r, true, now_ms);
        if (!kept) break;
        kept->retries_only = passing;
        signed_count += written;
    }
    return signed_count;
}

static void report_all(struct task_job *m, uint64_t now_ms)
{
    if (!m->done_count) return;
    const uint64_t due_ms = m->done_ms + task_results_gap_ms(m);
    if (m->attempt_count > m->ran_count && m->done_count < TASK_REPORT_RESULTS && now_ms < due_ms) {
        task_wake(m, due_ms);
        return;
    }
    uint32_t settled = 0;
    for (uint32_t i = 0; i < m->done_count; i++) {
        if (task_is_tried_again(m, &m->done[i])) continue;
        const struct task_part_result r = m->done[i];
        m->done[i] = m->done[settled];
        m->done[settled++] = r;
    }
    struct task_part_result *again = m->done + settled;
    const uint32_t again_count = m->done_count - settled;
    qsort(m->done, settled, sizeof *m->done, ascending);
    if (again_count) qsort(again, again_count, sizeof *again, ascending);
    const uint32_t kept = report(m, m->done, settled, false, now_ms);
    (void)report(m, again, again_count, true, now_ms);  // if it is missed, failures.c repeats it
    for (uint32_t i = 0; i < kept; i++) release_own(&m->done[i]);
    m->done_count = settled - kept;
    memmove(m->done, m->done + kept, m->done_count * sizeof *m->done);
    m->done_ms = now_ms;
    if (m->done_count) task_wake(m, now_ms + SOON_MS);
}

// ---- others' results ----

bool task_report_known(const struct task_job *m, const struct task_report *report)
{
    const struct task_waiting *w = find_waiting(m, report);
    return w && w->checked && !w->retries_only;
}

// Can the result count, or is it a failure that this peer doesn't know yet?
static bool is_new_result(const struct task_job *m, const struct task_report *report, const struct task_part_result *r)
{
    if (!task_open(m, r->part) || has_run_other_copy(m, r) || task_is_stale(m, report, r->part)) return false;
    if (!task_verdicts_admit(m, &r->worker)) return false;
    return task_is_tried_again(m, r) ? task_failure_is_news(m, r) : task_lease_covers(m, r);
}

static bool is_news(const struct task_job *m, const struct task_report *report, bool *passing)
{
    struct task_results all = task_results_of(report);
    bool news = false, first = true;
    for (struct task_part_result r; task_results_next(&all, &r); first = false) {
        if (!task_result_fits(m, &r)) return false;
        const bool again = task_is_tried_again(m, &r);
        if (first) *passing = again;
        if (again != *passing) return false;
        news |= is_new_result(m, report, &r);
    }
    return news;
}

// Returns true if the report was new and is kept.
static bool take_report(struct task_job *m, const struct core_id *author, const struct task_report *report,
                        uint64_t now_ms)
{
    bool passing = false;
    if (!is_news(m, report, &passing) || !task_knows(m, &report->worker)) return false;
    // The statement's signature suffices for its author's own results, until this peer has to vote on them.
    const bool checked = !id_equal(author, &report->worker) || chain_member(m->job->chain, &m->job->options->key->id);
    if (checked && !task_report_signed(report, &m->job->run)) return false;
    struct task_waiting *kept = passing ? NULL : store_report(m, report, false, now_ms);
    if (!passing && !kept) return false;
    if (kept) kept->checked = checked;
    struct task_results all = task_results_of(report);
    struct task_worker *w = task_worker_find(m, &report->worker);
    uint32_t count = 0, failed = 0;
    for (struct task_part_result r; task_results_next(&all, &r); count++) {
        failed += r.outcome == TASK_PART_FAILED;
        if (!is_new_result(m, report, &r)) continue;
        if (passing) {
            task_failure_note(m, &r);
            continue;
        }
        task_set_open(m, r.part, false);
        task_note_worker(m, r.part, &r.worker);
        task_others_outcome(m, &r);
    }
    if (w) w->failing = failed == count;
    if (w) task_worker_reported(m, w, count, now_ms);
    return kept;
}

void task_results_word(struct task_job *m, const struct core_id *author, struct slice body, uint64_t now_ms)
{
    struct reader in = reader_over(body.data, body.size);
    while (in.at < in.size) {
        const struct task_report report = task_report_read(&in);
        if (in.failed) return;
        if (take_report(m, author, &report, now_ms)) continue;
        struct task_waiting *w = find_waiting(m, &report);
        // Another peer has repeated it: this peer needn't, for a while.
        if (w && !w->own) w->say_ms = next_say(m, w, now_ms);
    }
}

// ---- decided results ----

// A part is open again if the result that was heard can't count.
static void reopen_part(struct task_job *m, uint32_t p)
{
    if (m->parts[p].report || task_open(m, p) || task_part_is_barred(m, p)) return;
    task_set_open(m, p, true);
    if (m->run_by) m->run_by[p] = TASK_NOBODY;
    task_reassign(m, p, m->parts[p].tried);
}

static void reopen_all(struct task_job *m, const struct task_report *report)
{
    struct task_results all = task_results_of(report);
    for (struct task_part_result r; task_results_next(&all, &r);) reopen_part(m, r.part);
}

void task_results_withdraw(struct task_job *m)
{
    while (m->done_count) {
        release_own(&m->done[--m->done_count]);
        reopen_part(m, m->done[m->done_count].part);
    }
}

void task_results_settle(struct task_job *m)
{
    uint32_t kept = 0;
    m->own_undecided = 0;
    for (uint32_t i = 0; i < m->done_count; i++) {
        if (m->parts[m->done[i].part].report || task_part_is_barred(m, m->done[i].part)) {
            release_own(&m->done[i]);
            continue;
        }
        m->done[kept++] = m->done[i];
        m->own_undecided += !task_is_tried_again(m, &m->done[i]);
    }
    m->done_count = kept;
    kept = 0;
    for (uint32_t i = 0; i < m->waiting_count; i++) {
        const struct task_waiting w = m->waiting[i];
        const struct task_report report = report_of(&w);
        if (!w.retries_only && !task_report_counts(m, &report)) {
            reopen_all(m, &report);
            forget(m, &w);
            continue;
        }
        m->waiting[kept++] = w;
        if (w.retries_only || !w.own) continue;
        m->own_undecided += task_count(m, &report);
        task_uncount(m, &report);
    }
    m->waiting_count = kept;
}

uint32_t task_results_batch(struct task_job *m, struct writer *w, uint32_t *parts)
{
    uint32_t count = 0;
    *parts = 0;
    for (uint32_t i = 0; i < m->waiting_count && count < UINT16_MAX; i++) {
        struct task_waiting *waiting = &m->waiting[i];
        if (waiting->retries_only) continue;
        if (w->capacity - w->size < waiting->size) break;
        struct task_report report = report_of(waiting);
        waiting->checked = waiting->checked || task_report_signed(&report, &m->job->run);
        if (!waiting->checked) {
            reopen_all(m, &report);
            drop(m, i--);
            continue;
        }
        report.bytes.data = w->data + w->size;  // a view into the decided value, where it counts
        write_bytes(w, waiting->bytes, waiting->size);
        const uint32_t new = task_count(m, &report);
        if (!new) w->size -= waiting->size;
        count += new > 0;
        *parts += new;
    }
    struct reader written = reader_over(w->data, w->size);
    for (uint32_t k = 0; k < count; k++) {
        const struct task_report report = task_report_read(&written);
        task_uncount(m, &report);
    }
    return count;
}

// ---- broadcasting ----

// Reports of failures to be retried are sent once.
static void forget_failures(struct task_job *m)
{
    for (uint32_t i = m->waiting_count; i-- > 0;)
        if (m->waiting[i].retries_only && m->waiting[i].times) drop(m, i);
}

static void say_waiting(struct task_job *m, uint64_t now_ms, struct outbox *out)
{
    uint8_t body[STATEMENT_BODY];
    size_t size = 0;
    bool passed = false;
    m->say_ms = UINT64_MAX;
    for (uint32_t i = 0; i < m->waiting_count; i++) {
        struct task_waiting *w = &m->waiting[i];
        if (now_ms >= w->say_ms) {
            if (size + w->size > sizeof body) {
                task_broadcast(m, TASK_STATEMENT_RESULTS, (struct slice){body, size}, out);
                size = 0;
            }
            memcpy(body + size, w->bytes, w->size);
            size += w->size;
            w->say_ms = next_say(m, w, now_ms);
            w->times++;
            passed |= w->retries_only;
        }
        if (w->say_ms < m->say_ms) m->say_ms = w->say_ms;
    }
    if (size) task_broadcast(m, TASK_STATEMENT_RESULTS, (struct slice){body, size}, out);
    if (passed) forget_failures(m);
}

void task_results_repeat(struct task_job *m, uint64_t when_ms)
{
    for (struct task_waiting *w = m->waiting; w && w < m->waiting + m->waiting_count; w++) {
        if (!w->own || w->say_ms <= when_ms) continue;
        w->say_ms = when_ms;
        if (when_ms < m->say_ms) m->say_ms = when_ms;
    }
}

void task_results_say(struct task_job *m, uint64_t now_ms, struct outbox *out)
{
    report_all(m, now_ms);
    if (now_ms >= m->say_ms) say_waiting(m, now_ms, out);
    task_wake(m, m->say_ms);
    if (!m->taken_ms) return;
    if (now_ms >= m->taken_ms) {
        task_broadcast(m, TASK_STATEMENT_TAKEN, (struct slice){0}, out);
        m->taken_ms = now_ms + AGAIN_MS;
    }
    task_wake(m, m->taken_ms);
}
