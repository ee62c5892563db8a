// Fits: the entries of a queue that each worker can run. A worker's driver checks every open entry against what the
// peer lends. The worker announces those that it refuses, so that they get other owners and their maker can say why
// they wait.
//
//   an entry here   DUE --TASK_WORK_CHECK--> ASKED --TASK_CHECKED--> DONE: it takes so many slots, or is refused
//                    ^---- the peer lends something else; or it is refused, and some seconds have passed ----'
//
//   FITS   u64 the worker's Unix ms | u32 first part | runs of neighbours: u16 count | u8 size, the reason for which it
//          refuses them. Size 0: it can run them; 255: it says nothing of them
//
// A worker that has lost an entry refuses it, too, until the next check. Refusals are advice: a worker that isn't known
// to refuse an entry may own it, and others then steal it (queue_slots.c). They are repeated with the worker's offer.
//
// The entries of a queue of 1.3 have the needs of the queue, so they need no check. Its workers send no FITS.
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "core/check.h"
#include "core/text.h"
#include "runs/task/queue_parts.h"
#include "runs/task/schedule.h"

enum {
    RECHECK_MS = 5000,
    RECHECK_EACH_MS = 5,  // .. plus so much for each refused entry, since each check looks at the disk
    RECHECK_1_3_MS = 30000,
    LOSSES_1_3 = 20,  // after so many failed fetches an entry of 1.3 fails, since its maker hears nothing of them
    SILENT = 255,
    RUN_HEAD = 3,
    NEWS_GAP_MS = 20,  // between the statements of a long list
    REPEATS_GAP_MS = 250,
    REORDERED_MS = 30000,
};

_Static_assert((int)TASK_WHY_SIZE <= (int)SILENT, "a reason's size fits a byte");

// ---- the table ----

void task_fits_forget(const struct task_job *m, struct task_worker *w)
{
    for (uint32_t p = 0; w->refusals && p < m->spec.parts; p++) free(w->refusals[p]);
    free(w->refusals);
    w->refusals = NULL;
}

// `why` NULL: the worker can run the entry. True: that is news. Without memory a refusal is lost.
static bool note_fit(struct task_job *m, struct task_worker *w, uint32_t part, const char *why)
{
    const char *known = w->refusals ? w->refusals[part] : NULL;
    const bool was_refused = known;
    m->queue->rows[part].is_accepted |= !why;
    m->queue->fits_heard++;
    if (known && why ? strcmp(known, why) == 0 : known == why) return false;
    if (!w->refusals && !(w->refusals = calloc(m->spec.parts, sizeof *w->refusals))) return false;
    free(w->refusals[part]);
    w->refusals[part] = why ? strdup(why) : NULL;
    const struct task_part_state *state = &m->parts[part];
    const bool needs_owner = why ? state->owner == w - m->workers : was_refused && state->owner == TASK_NOBODY;
    if (needs_owner && task_open(m, part)) task_reassign(m, part, state->tried);
    return true;
}

const char *task_entry_refusal(const struct job *job, uint32_t index, uint32_t worker)
{
    const struct task_job *m = job->own;
    const struct task_worker *w = &m->workers[worker];
    return task_row_of(m, index) && task_worker_refuses(w, index) ? w->refusals[index] : NULL;
}

bool task_queue_has_refusals(const struct job *job)
{
    const struct task_job *m = job->own;
    for (uint32_t i = 0; m->queue && i < m->worker_count; i++)
        if (m->workers[i].refusals) return true;
    return false;
}

bool task_entry_is_accepted(const struct job *job, uint32_t index)
{
    const struct task_entry_row *row = task_row_of(job->own, index);
    return row && row->is_accepted;
}

bool task_is_last_resort(const struct task_job *m, uint32_t part)
{
    if (!m->queue) return false;
    if (!m->spec.tail.mixed) return true;
    for (const struct task_worker *w = m->workers; w < m->workers + m->worker_count; w++)
        if (w != task_self(m) && task_worker_is_usable(w) && !task_worker_refuses(w, part)) return false;
    return m->queue->rows[part].losses > 0;
}

// ---- this peer's own fits ----

static void widen(struct task_fit_range *r, uint32_t part)
{
    const bool has_some = r->from < r->end;
    r->from = has_some ? MIN(r->from, part) : part;
    r->end = has_some ? MAX(r->end, part + 1) : part + 1;
}

static void set_own_fit(struct task_job *m, uint32_t part, uint32_t slots, const char *why, uint64_t now_ms)
{
    struct task_queue *q = m->queue;
    struct task_entry_row *row = &q->rows[part];
    const bool is_first = !row->slots && row->is_awaited && slots;
    const char *reason = why[0] ? why : "can't run it";
    row->slots = (uint16_t)MIN(slots, TASK_SLOTS_MAX);
    const bool is_news = task_self(m) && note_fit(m, task_self(m), part, slots ? NULL : reason);
    if (is_news || is_first) widen(&q->news, part);
    if (is_news) task_offer_soon(m, now_ms);  // which repeats the news
    if (slots) return;
    if (!q->recheck_ms) q->recheck_ms = now_ms + (m->spec.tail.mixed ? RECHECK_MS : RECHECK_1_3_MS);
    q->recheck_ms += RECHECK_EACH_MS;
}

void task_fit_is_due(struct task_job *m, uint32_t part)
{
    struct task_queue *q = m->queue;
    if (!m->spec.tail.mixed) {
        set_own_fit(m, part, 1, "", m->job->now_ms);
        return;
    }
    q->rows[part].check = CHECK_DUE;
    q->check_from = MIN(q->check_from, part);
}

void task_fits_lent(struct task_job *m, const struct task_reply *lends)
{
    struct task_queue *q = m->queue;
    const bool has_changed = MIN(lends->slots, TASK_SLOTS_MAX) != m->slots || lends->version != q->version;
    for (uint32_t i = 0; has_changed && i < q->line_count; i++) task_fit_is_due(m, q->line[i]);
    q->gpus = lends->gpus;
    q->version = lends->version;
    q->busy_until_ms = lends->busy_until_ms;
}

void task_fits_ask_again(struct task_job *m)
{
    struct task_queue *q = m->queue;
    q->is_checking = false;
    for (uint32_t p = 0; p < q->count; p++)
        if (q->rows[p].check == CHECK_ASKED) task_fit_is_due(m, p);
}

bool task_entry_is_checked(const struct job *job, uint32_t index)
{
    const struct task_entry_row *row = task_row_of(job->own, index);
    return row && row->check == CHECK_ASKED;
}

void task_fits_checked(struct task_job *m, const struct task_reply *reply, uint64_t now_ms)
{
    for (const struct task_fit *fit = reply->fits; fit && fit < reply->fits + reply->count; fit++) {
        if (!task_entry_is_checked(m->job, fit->part)) continue;  // it has become due again meanwhile
        m->queue->rows[fit->part].check = CHECK_DONE;
        set_own_fit(m, fit->part, fit->slots, fit->why, now_ms);
    }
    m->queue->is_checking = false;
}

bool task_fit_lost(struct task_job *m, const struct task_reply *lost, uint64_t now_ms)
{
    struct task_entry_row *row = &m->queue->rows[lost->part];
    if (!m->spec.tail.mixed && lost->lacks_input && row->losses >= LOSSES_1_3) return false;
    row->losses += row->losses < UINT8_MAX;
    set_own_fit(m, lost->part, 0, lost->why, now_ms);
    return true;
}

static void recheck_refused(struct task_job *m, uint64_t now_ms)
{
    struct task_queue *q = m->queue;
    if (!q->recheck_ms) return;
    if (now_ms < q->recheck_ms) {
        task_wake(m, q->recheck_ms);
        return;
    }
    q->recheck_ms = 0;
    for (uint32_t i = 0; i < q->line_count; i++)
        if (!q->rows[q->line[i]].slots) task_fit_is_due(m, q->line[i]);
}

static void request_checks(struct task_job *m, struct outbox *out)
{
    struct task_queue *q = m->queue;
    if (q->is_checking || !m->slots || !task_self(m)) return;
    struct task_work work = {.run = m->job->run};
    for (uint32_t asked = 0; q->check_from < q->count && asked < TASK_CHECKS_MOST; q->check_from++) {
        struct task_entry_row *row = &q->rows[q->check_from];
        if (row->check != CHECK_DUE) continue;
        row->check = row->state == ENTRY_OPEN && !m->parts[q->check_from].report ? CHECK_ASKED : CHECK_DONE;
        if (row->check == CHECK_DONE) continue;
        if (!asked++) work.part = q->check_from;
        work.count = q->check_from + 1 - work.part;
    }
    q->is_checking = work.count > 0;
    if (q->is_checking) outbox_work(out, TASK_WORK_CHECK, &work, sizeof work);
}

// ---- statements ----

// NULL: this peer has nothing to say of the entry; "": it can run it.
static const char *own_word(const struct task_job *m, uint32_t part)
{
    if (m->queue->rows[part].state != ENTRY_OPEN || m->parts[part].report) return NULL;
    if (task_worker_refuses(task_self(m), part)) return task_self(m)->refusals[part];
    return m->queue->rows[part].slots ? "" : NULL;
}

static bool is_same_word(const char *a, const char *b)
{
    return a && b ? strcmp(a, b) == 0 : a == b;
}

// Says the first statement of the range.
static void say_range(struct task_job *m, struct task_fit_range *r, uint64_t now_ms, struct outbox *out)
{
    uint8_t body[STATEMENT_BODY];
    struct writer w = writer_over(body, sizeof body);
    write_u64(&w, m->job->options->unix_ms + now_ms);
    write_u32(&w, r->from);
    while (r->from < r->end && w.capacity - w.size >= RUN_HEAD + TASK_WHY_SIZE) {
        const char *word = own_word(m, r->from);
        uint32_t count = 1;
        while (r->from + count < r->end && is_same_word(word, own_word(m, r->from + count))) count++;
        write_u16(&w, (uint16_t)count);
        write_u8(&w, word ? (uint8_t)strlen(word) : SILENT);
        if (word) write_bytes(&w, word, strlen(word));
        r->from += count;
    }
    check(!w.overflowed);
    task_broadcast(m, TASK_STATEMENT_FITS, (struct slice){body, w.size}, out);
}

static void say_if_due(struct task_job *m, struct task_fit_range *r, uint64_t gap_ms, uint64_t now_ms,
                       struct outbox *out)
{
    if (r->from < r->end && now_ms >= r->due_ms) {
        say_range(m, r, now_ms, out);
        if (r->from < r->end) r->due_ms = now_ms + gap_ms;
    }
    if (r->from < r->end) task_wake(m, r->due_ms);
}

void task_fits_advance(struct task_job *m, bool repeats, uint64_t now_ms, struct outbox *out)
{
    struct task_queue *q = m->queue;
    recheck_refused(m, now_ms);
    if (!m->spec.tail.mixed || !task_self(m)) return;
    request_checks(m, out);
    if (repeats && task_self(m)->refusals && q->line_count) {
        if (q->repeats.from == q->repeats.end) q->repeats.from = m->first_open;
        q->repeats.end = q->count;
    }
    say_if_due(m, &q->news, NEWS_GAP_MS, now_ms, out);
    say_if_due(m, &q->repeats, REPEATS_GAP_MS, now_ms, out);
}

void task_fits_word(struct task_job *m, const struct core_id *author, struct slice body)
{
    struct reader r = reader_over(body.data, body.size);
    struct task_worker *w = task_worker_find(m, author);
    const uint64_t unix_ms = read_u64(&r);
    uint32_t part = read_u32(&r);
    if (r.failed || !m->spec.tail.mixed || !w || w == task_self(m)) return;
    if (unix_ms < w->fits_ms && w->fits_ms - unix_ms < REORDERED_MS) return;
    w->fits_ms = unix_ms;
    while (r.at < r.size && part < m->spec.parts) {
        char why[TASK_WHY_SIZE] = "";
        const uint32_t count = read_u16(&r), size = read_u8(&r);
        if (r.failed || count > m->spec.parts - part) return;
        if (size != SILENT) {
            if (size >= sizeof why || size > r.size - r.at) return;
            memcpy(why, r.data + r.at, size);
            r.at += size;
            text_mend(why);
        }
        for (uint32_t i = 0; size != SILENT && i < count; i++) (void)note_fit(m, w, part + i, size ? why : NULL);
        part += count;
    }
}
