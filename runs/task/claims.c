// Claims: the attempts that each worker announces (schedule.h). A statement lists all of them and replaces the one
// before, so a lost statement is mended by the next, and each is repeated with the worker's offer.
//
//   ATTEMPTS   u64 the worker's Unix ms | u8 1: it has come late, and asks for the others' | f32 parts a second of all
//              its slots, for a kernel | for each: u32 first part | u16 count | u8 flags | u32 its age in ms |
//              u32 ms that it should take, 0: unknown. It holds 256 attempts
//   FURTHER_ATTEMPTS   the same for the rest. It follows each full ATTEMPTS, and replaces only its own kind.
//
// Two attempts are ranked by the start times that their workers announce. Both compare the same two numbers, so they
// agree on the older one however wrong their clocks are.
#include <stdlib.h>
#include <string.h>

#include "runs/task/queue_parts.h"
#include "runs/task/schedule.h"

enum {
    CLAIMS_MOST = 4 * TASK_SLOTS_MAX,  // of one worker, with those that linger
    ATTEMPTS_HEAD = 13,
    ATTEMPT_SIZE = 15,
    ATTEMPTS_MOST = TASK_SLOTS_MAX / 2,  // in a statement
    ATTEMPTS_FULL = ATTEMPTS_HEAD + ATTEMPTS_MOST * ATTEMPT_SIZE,
    ATTEMPTS_FEW = 64,                   // a worker with more of them is large, ..
    ATTEMPTS_PER_MS = 4,                 // .. and announces at most so many: 60 kB a second
    SILENT_MS = 3 * TASK_OFFER_MOST_MS,  // lifetime of a claim that isn't repeated
    REORDERED_MS = 30000,                // a statement that is older than the last by more comes from a reset clock
    LATE_MS = 10000,                     // a part is late after so long ..
    LATE_TIMES = 2,                      // .. plus this multiple of its siblings' mean time
    FASTER = 4,                          // a kernel's slot that is so many times as fast as a batch's doesn't wait
    TAIL_MS = 20,
};

_Static_assert((int)ATTEMPTS_FULL <= (int)STATEMENT_BODY, "two statements hold all attempts");

// ---- the table ----

static void count_claim(struct task_job *m, const struct task_claim *c, bool adds)
{
    for (uint32_t p = c->first; p < c->first + c->count; p++) {
        m->claimed[p].attempts += adds ? 1 : UINT16_MAX;
        if (c->copy) m->claimed[p].copies += adds ? 1 : UINT16_MAX;
        if (!m->claimed[p].attempts && task_open(m, p)) task_part_waits(m, p);
    }
}

static bool is_closed(const struct task_job *m, const struct task_claim *c)
{
    for (uint32_t p = c->first; p < c->first + c->count; p++)
        if (task_open(m, p)) return false;
    return true;
}

static void remove_claim(struct task_job *m, struct task_worker *w, uint32_t at)
{
    if (w->claims_count) count_claim(m, &w->claims[at], false);
    w->claim_count--;
    memmove(&w->claims[at], &w->claims[at + 1], (w->claim_count - at) * sizeof *w->claims);
}

// Without memory the claim is lost, which costs only work.
static void add_claim(struct task_job *m, struct task_worker *w, struct task_claim c)
{
    if (w->claim_count == CLAIMS_MOST) remove_claim(m, w, 0);
    if (w->claim_count == w->claim_room) {
        const uint32_t room = w->claim_room ? 2 * w->claim_room : 4;
        struct task_claim *grown = realloc(w->claims, room * sizeof *grown);
        if (!grown) return;
        w->claims = grown;
        w->claim_room = room;
    }
    w->claims[w->claim_count++] = c;
    if (w->claims_count) count_claim(m, &c, true);
    if (c.until_ms < m->expiry_ms) m->expiry_ms = c.until_ms;
}

// Adds the claim in place of the worker's earlier one for the same parts, which never wait in between.
static void renew_claim(struct task_job *m, struct task_worker *w, struct task_claim c)
{
    add_claim(m, w, c);
    for (uint32_t i = 0; i + 1 < w->claim_count; i++) {
        if (w->claims[i].first != c.first || w->claims[i].count != c.count) continue;
        remove_claim(m, w, i);
        return;
    }
}

void task_claims_review(struct task_job *m, struct task_worker *w, uint64_t now_ms)
{
    for (uint32_t i = w->claim_count; i-- > 0;) {
        if (now_ms >= w->claims[i].until_ms)
            remove_claim(m, w, i);
        else if (w->claims[i].until_ms < m->expiry_ms)
            m->expiry_ms = w->claims[i].until_ms;
    }
    if (w->claims_count == w->alive) return;
    w->claims_count = w->alive;
    for (uint32_t i = 0; i < w->claim_count; i++) count_claim(m, &w->claims[i], w->alive);
}

void task_claims_free(struct task_job *m, struct task_worker *w)
{
    while (w->claim_count) remove_claim(m, w, w->claim_count - 1);
    free(w->claims);
}

void task_claim_void(struct task_job *m, struct task_worker *w, uint32_t part)
{
    for (uint32_t i = w->claim_count; i-- > 0;)
        if (w->claims[i].first == part && w->claims[i].count == 1) remove_claim(m, w, i);
}

// ---- hearing ----

// Flags of an attempt.
enum { ATTEMPT_IS_COPY = 1, ATTEMPT_WAITS = 2 };

static bool is_range(const struct task_job *m, const struct task_claim *c)
{
    return c->first < m->copy_count && c->count && c->count <= m->copy_count - c->first && c->count <= TASK_NEIGHBOURS;
}

static bool is_rate(float rate)
{
    return rate >= 0 && rate < 1e12f;
}

static void note_claim(struct task_job *m, struct task_worker *w, const struct task_claim *c, uint64_t now_ms)
{
    const uint32_t part_ms = (c->expected_ms + c->count - 1) / c->count;
    if (part_ms && (!w->part_ms || part_ms < w->part_ms)) w->part_ms = part_ms;
    if (m->batches && id_compare(&w->id, &m->job->options->key->id) < 0) task_batches_met(m, c->first, c->count);
    // The other worker has missed this peer's claim.
    const bool collides = m->parts[c->first].attempts && !m->claimed[c->first].copies;
    if (collides && now_ms >= m->claims_said_ms + task_news_ms(m)) task_offer_soon(m, now_ms);
}

// A claim that the worker has dropped lingers, since its result may still be on the way.
static void drop_claims(struct task_job *m, struct task_worker *w, bool is_further, uint64_t now_ms)
{
    for (uint32_t i = w->claim_count; i-- > 0;) {
        struct task_claim *c = &w->claims[i];
        if (is_closed(m, c)) {
            remove_claim(m, w, i);
        } else if (!c->is_dropped && c->is_further == is_further) {
            c->is_dropped = true;
            c->until_ms = now_ms + task_news_ms(m);
            if (c->until_ms < m->expiry_ms) m->expiry_ms = c->until_ms;
        }
    }
}

void task_attempts_word(struct task_job *m, const struct core_id *author, struct slice body, bool is_further,
                        uint64_t now_ms)
{
    struct reader r = reader_over(body.data, body.size);
    const uint64_t unix_ms = read_u64(&r);
    const bool asks = read_u8(&r);
    const float rate = read_f32(&r);
    if (r.failed || !is_rate(rate) || !unix_ms || id_equal(author, &m->job->options->key->id)) return;
    // Its offer may come second.
    const bool is_new = r.at < r.size && !task_worker_find(m, author) && task_worker_is_here(m, author);
    if (is_new) (void)task_worker_note(m, author, 0, "");
    if (is_new || asks) task_offer_soon(m, now_ms);
    struct task_worker *w = task_worker_find(m, author);
    if (!w || (unix_ms < w->claims_ms && w->claims_ms - unix_ms < REORDERED_MS)) return;
    if (asks && !is_further) {  // it has restarted, and forgotten all that it said before
        if (!w->is_excused) task_crashes_note(m, w);
        if (w->fits_ms < unix_ms) task_fits_forget(m, w);
    }
    w->is_excused &= !asks && !w->slots;
    w->claims_ms = unix_ms;
    w->rate = rate;
    if (r.at < r.size && !is_further) w->part_ms = 0;
    const bool lists_all = !is_further && body.size < ATTEMPTS_FULL;
    drop_claims(m, w, is_further, now_ms);
    if (lists_all) drop_claims(m, w, true, now_ms);
    task_claims_review(m, w, now_ms);
    for (uint32_t i = 0; i < ATTEMPTS_MOST && r.at < r.size; i++) {
        struct task_claim c = {.until_ms = now_ms + SILENT_MS, .is_further = is_further};
        c.first = read_u32(&r);
        c.count = read_u16(&r);
        const uint8_t flags = read_u8(&r);
        c.copy = flags & ATTEMPT_IS_COPY;
        c.waits = flags & ATTEMPT_WAITS;
        const uint32_t age_ms = read_u32(&r);
        c.expected_ms = read_u32(&r);
        if (r.failed || !is_range(m, &c)) return;
        c.rank = unix_ms - age_ms;
        c.since_ms = now_ms > age_ms ? now_ms - age_ms : 0;
        renew_claim(m, w, c);
        note_claim(m, w, &c, now_ms);
    }
}

uint32_t task_claims_before(const struct task_job *m, const struct task_attempt *a)
{
    const uint64_t rank = m->job->options->unix_ms + a->since_ms;
    uint32_t before = 0;
    for (const struct task_worker *w = m->workers; w && w < m->workers + m->worker_count; w++)
        for (const struct task_claim *c = w->claims; c && w->claims_count && c < w->claims + w->claim_count; c++) {
            if (c->is_dropped || a->part < c->first || a->part >= c->first + c->count) continue;
            if (c->copy != a->copy)
                before += a->copy;
            else
                before += c->rank != rank ? c->rank < rank : id_compare(&w->id, &m->job->options->key->id) < 0;
        }
    return before;
}

// ---- announcing ----

static void say_attempts(struct task_job *m, uint64_t now_ms, struct outbox *out)
{
    enum task_statement what = TASK_STATEMENT_ATTEMPTS;
    uint8_t body[ATTEMPTS_FULL];
    struct writer w = writer_over(body, sizeof body);
    write_u64(&w, m->job->options->unix_ms + now_ms);
    write_u8(&w, m->is_late);
    write_f32(&w, m->batches ? task_batches_rate(m) : 0);
    m->said_count = 0;
    for (struct task_attempt *a = m->attempts; a < m->attempts + m->attempt_count; a++) {
        a->said = a->claimed;
        if (!a->claimed) continue;
        write_u32(&w, a->part);
        write_u16(&w, (uint16_t)a->count);
        write_u8(&w, (uint8_t)((a->copy ? ATTEMPT_IS_COPY : 0) | (a->waits ? ATTEMPT_WAITS : 0)));
        write_u32(&w, (uint32_t)(now_ms - a->since_ms));
        write_u32(&w, a->expected_ms);
        m->said[m->said_count++] = (struct task_range){a->part, a->count};
        if (m->said_count != ATTEMPTS_MOST) continue;
        task_broadcast(m, what, (struct slice){body, w.size}, out);
        what = TASK_STATEMENT_FURTHER_ATTEMPTS;
        w.size = ATTEMPTS_HEAD;
    }
    task_broadcast(m, what, (struct slice){body, w.size}, out);
    m->claims_said_ms = now_ms;
    m->is_late = false;
}

// Does the last statement claim a part that this peer has given up?
static bool said_too_much(const struct task_job *m)
{
    for (const struct task_range *r = m->said; r < m->said + m->said_count; r++)
        for (uint32_t p = r->first; p < r->first + r->count; p++)
            if (task_open(m, p) && !m->parts[p].attempts && !m->parts[p].ran) return true;
    for (const struct task_attempt *a = m->attempts; a < m->attempts + m->attempt_count; a++)
        if (a->said && !a->claimed && task_open(m, a->part)) return true;
    return false;
}

// The time of the next statement; UINT64_MAX: the last one is still true.
static uint64_t next_say_ms(const struct task_job *m)
{
    const uint64_t delay_ms = m->batches ? 0 : TASK_CLAIM_MS + task_results_gap_ms(m);
    uint64_t due_ms = said_too_much(m) ? m->claims_said_ms + delay_ms : UINT64_MAX;
    for (const struct task_attempt *a = m->attempts; a < m->attempts + m->attempt_count; a++) {
        const uint64_t own_ms = a->copy ? 0 : a->since_ms + delay_ms;
        if (a->claimed && !a->said && own_ms < due_ms) due_ms = own_ms;
    }
    // Each statement lists all attempts, so one for each new attempt would cost the square of their number.
    const uint64_t earliest_ms = m->said_count > ATTEMPTS_FEW ? m->claims_said_ms + m->said_count / ATTEMPTS_PER_MS : 0;
    return due_ms > earliest_ms ? due_ms : earliest_ms;
}

void task_claims_say(struct task_job *m, bool repeats, uint64_t now_ms, struct outbox *out)
{
    // Even without attempts: others may still have this peer's claims from before a restart.
    const bool may_be_believed = m->claims_said_ms || m->knows_workers;
    const uint64_t due_ms = m->is_late || (repeats && may_be_believed) ? 0 : next_say_ms(m);
    if (now_ms < due_ms) {
        task_wake(m, due_ms);
        return;
    }
    if (said_too_much(m)) task_offer_soon(m, now_ms);  // a part would wait for long if this statement were lost
    say_attempts(m, now_ms, out);
}

// ---- stragglers ----

// The time after which a part is late; UINT64_MAX: too few siblings have finished to say. The first to finish are the
// shortest, so half of them must. A slow peer goes by its own times, since its copy would hardly win.
static uint64_t patience_ms(const struct task_job *m)
{
    const uint64_t own_ms = task_times_mean(&m->own_times), all_ms = task_times_mean(&m->all_times);
    if (m->open > m->spec.parts / 2 || !(m->own_times.count + m->all_times.count)) return UINT64_MAX;
    return LATE_MS + LATE_TIMES * (own_ms > all_ms ? own_ms : all_ms);
}

// A part gets only one copy, so a kernel's slot leaves that to a much faster one.
static bool is_outclassed(const struct task_job *m, uint64_t part_ms)
{
    for (const struct task_worker *w = m->workers; w && w < m->workers + m->worker_count; w++) {
        const uint64_t its_ms = w == task_self(m) ? task_batches_part_ms(m) : w->part_ms;
        if (task_worker_is_usable(w) && its_ms && part_ms > FASTER * its_ms + TAIL_MS) return true;
    }
    return false;
}

// The time from which this peer may copy the claim's parts.
static uint64_t late_ms(const struct task_job *m, const struct task_claim *c, uint64_t part_ms, uint64_t now_ms)
{
    if (!m->batches) {
        const uint64_t after_ms = patience_ms(m);
        return after_ms == UINT64_MAX ? after_ms : c->since_ms + after_ms;
    }
    // A kernel's siblings are the parts that the asking slot has finished.
    const uint64_t due_ms = c->since_ms + c->expected_ms, margin_ms = 2 * part_ms + TASK_LAG_MS;
    const uint64_t its_ms = c->expected_ms / c->count;
    if (is_outclassed(m, part_ms)) return due_ms + margin_ms + LATE_MS;
    const bool ends_much_later = due_ms > now_ms + margin_ms && its_ms > 2 * part_ms;
    return ends_much_later || its_ms > FASTER * part_ms + TAIL_MS ? 0 : due_ms + margin_ms;
}

static bool may_copy(const struct task_job *m, uint32_t part)
{
    return !m->claimed[part].copies && (m->batches || !m->parts[part].attempts) && task_may_run(m, part);
}

// Takes the claim's last parts, since its worker begins with the first.
static bool copy_if_late(struct task_job *m, const struct task_claim *c, uint64_t part_ms, uint32_t most,
                         uint64_t now_ms, struct task_attempt *a)
{
    uint32_t end = c->first + c->count;
    if (c->is_dropped) return false;
    while (end > c->first && !may_copy(m, end - 1)) end--;
    if (end == c->first) return false;
    uint64_t due_ms = late_ms(m, c, part_ms, now_ms);
    if (!m->batches && now_ms >= due_ms) {  // idle peers take turns, so that each hears of an earlier one's copy
        if (m->late_ms < due_ms) m->late_ms = now_ms;
        due_ms = m->late_ms + task_news_ms(m) * task_turn_of(m, end - 1);
    }
    if (now_ms < due_ms) {
        task_wake(m, due_ms);
        return false;
    }
    a->part = end - 1;
    while (a->part > c->first && end - a->part < most && may_copy(m, a->part - 1)) a->part--;
    a->count = end - a->part;
    a->copy = true;
    return true;
}

bool task_find_straggler(struct task_job *m, uint64_t part_ms, uint32_t most, uint64_t now_ms, struct task_attempt *a)
{
    if (m->leases) return false;
    for (uint32_t i = 0; i < m->worker_count; i++) {
        const struct task_worker *w = &m->workers[(m->self + i) % m->worker_count];
        for (const struct task_claim *c = w->claims; c && w->claims_count && c < w->claims + w->claim_count; c++)
            if (copy_if_late(m, c, part_ms, most, now_ms, a)) return true;
    }
    // One peer may have a GPU and slow processors.
    for (const struct task_attempt *own = m->attempts; m->batches && own < m->attempts + m->attempt_count; own++) {
        const struct task_claim c = {
            .first = own->part, .count = own->count, .since_ms = own->since_ms, .expected_ms = own->expected_ms};
        if (copy_if_late(m, &c, part_ms, most, now_ms, a)) return true;
    }
    return false;
}
