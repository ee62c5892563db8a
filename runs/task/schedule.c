// This peer's attempts at a task's parts (schedule.h), and its offer to the others.
//
//   OFFER   u16 parts that the worker takes at a time | u8 1: it pauses | text: why it takes none
#include "runs/task/schedule.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "core/check.h"
#include "core/text.h"
#include "runs/task/builtin.h"
#include "runs/task/queue_parts.h"

enum {
    ALIVE_MS = 250,         // interval of checks which workers are present
    OFFER_SOON_MS = 50,     // delay until a new worker is told about the others, ..
    OFFER_FRESH_MS = 1000,  // .. unless this peer's offer was sent within this time
    OFFER_MS = 5000,        // first interval for repeating a peer's offer, which then doubles
    START_MS = 50,          // time to wait for the first offers
    MEET_MS = 1000,         // .. and for all of them, before a failed part is tried here again
    LOST_MS = 5000,         // pause of a peer after it has lost a part
    COPY_YIELDS = 4,        // a copy gives way to a part that has waited for so many times task_news_ms
    OFFER_HEAD = 3,         // bytes before the text
    ATTEMPT_ROOM_LEAST = 64,
    REQUESTS_MOST = 40,  // to the driver at once: twice as many fit PEER_OUTBOX_JOB_EFFECTS
};

static const char left_out[] = "is left out: it fails parts while others don't";

// ---- offers ----

void task_offer_soon(struct task_job *m, uint64_t now_ms)
{
    const uint64_t due_ms = now_ms < m->offered_ms + OFFER_FRESH_MS ? m->offered_ms + OFFER_FRESH_MS : now_ms;
    if (!m->asked) return;
    m->offer_gap_ms = OFFER_MS;
    if (m->offer_ms > due_ms + OFFER_SOON_MS) m->offer_ms = due_ms + OFFER_SOON_MS;
}

static void note_pause(struct task_job *m, struct task_worker *w, bool pauses)
{
    if (!w) return;
    m->unshared |= w->pauses != pauses;
    w->pauses = pauses;
}

void task_offer_word(struct task_job *m, const struct core_id *author, struct slice body, uint64_t now_ms)
{
    char why[TASK_WHY_SIZE] = "";
    struct reader r = reader_over(body.data, body.size);
    const uint32_t slots = read_u16(&r);
    const bool pauses = read_u8(&r);
    if (r.failed || body.size - OFFER_HEAD >= sizeof why || !task_worker_is_here(m, author)) return;
    memcpy(why, body.data + OFFER_HEAD, body.size - OFFER_HEAD);
    text_mend(why);
    if (task_worker_note(m, author, MIN(slots, TASK_SLOTS_MAX), why)) task_offer_soon(m, now_ms);
    struct task_worker *w = task_worker_find(m, author);
    if (w && !slots) w->is_excused = true;
    note_pause(m, w, pauses);
}

static void look_around(struct task_job *m, uint64_t now_ms)
{
    if (now_ms < m->alive_ms && now_ms < m->expiry_ms) return;
    m->alive_ms = now_ms + ALIVE_MS;
    m->expiry_ms = UINT64_MAX;
    for (struct task_worker *w = m->workers; w && w < m->workers + m->worker_count; w++) {
        const bool alive = task_worker_is_here(m, &w->id);
        if (alive && (!w->alive || w->has_returned)) {  // it has missed the news during its absence
            task_offer_soon(m, now_ms);
            task_results_repeat(m, now_ms + TASK_LAG_MS);
        }
        if (w->alive && !alive && !w->is_excused) {
            task_crashes_note(m, w);
            w->is_excused = true;
        }
        m->unshared |= alive != w->alive;
        w->alive = alive;
        w->has_returned = false;
        task_claims_review(m, w, now_ms);
    }
}

// True: it was sent.
static bool send_offer(struct task_job *m, uint32_t slots, const char *why, uint64_t now_ms, struct outbox *out)
{
    const struct task_worker *self = task_self(m);
    const bool pauses = why == left_out && !task_is_left_out(m);
    const bool news = self ? self->slots != slots || self->pauses != pauses || strcmp(task_worker_why(self), why) != 0
                           : slots || why[0];
    if (!news && !self) return false;  // a peer that has never lent anything
    if (news) {
        (void)task_worker_note(m, &m->job->options->key->id, slots, why);
        note_pause(m, task_self(m), pauses);
        m->offer_gap_ms = OFFER_MS;
    }
    const bool sends = news || now_ms >= m->offer_ms;
    if (sends) {
        uint8_t body[OFFER_HEAD + TASK_WHY_SIZE];
        struct writer w = writer_over(body, sizeof body);
        write_u16(&w, (uint16_t)slots);
        write_u8(&w, pauses);
        write_bytes(&w, why, strnlen(why, TASK_WHY_SIZE - 1));
        task_broadcast(m, TASK_STATEMENT_OFFER, (struct slice){body, w.size}, out);
        m->offered_ms = now_ms;
        m->offer_ms = now_ms + m->offer_gap_ms;
        if (m->offer_gap_ms < TASK_OFFER_MOST_MS) m->offer_gap_ms *= 2;
    }
    task_wake(m, m->offer_ms);
    return sends;
}

// ---- parts ----

bool task_may_run(const struct task_job *m, uint32_t part)
{
    if (!task_open(m, part) || m->parts[part].ran) return false;
    if (m->queue && (!m->queue->rows[part].slots || task_part_is_given_up(m, part))) return false;
    for (uint32_t other = task_next_copy(m, part); other != part; other = task_next_copy(m, other))
        if (m->parts[other].attempts || m->parts[other].ran || m->run_by[other] == m->self) return false;
    return !m->parts[part].tried || task_may_retry(m, part);
}

bool task_is_waiting(const struct task_job *m, uint32_t part)
{
    if (m->parts[part].attempts || m->claimed[part].attempts || !task_may_run(m, part)) return false;
    // A present lessee without a claim has the part only ahead, and releases it for a peer that has a slot.
    const enum task_lessee lessee = task_lessee_of(m, part);
    return lessee == TASK_LESSEE_NONE || lessee == TASK_LESSEE_PRESENT;
}

static bool any_part_waits(const struct task_job *m)
{
    for (uint32_t p = task_next_open(m, m->first_open); p < m->copy_count; p = task_next_open(m, p + 1))
        if (task_is_waiting(m, p)) return true;
    return false;
}

bool task_wants_slot(const struct job *job)
{
    const struct task_job *m = job->own;
    if (!m->would_take || job_ended(job) || job->stuck) return false;
    for (const struct task_attempt *a = m->attempts; a < m->attempts + m->attempt_count; a++)
        if (!a->began) return true;
    return any_part_waits(m);
}

bool task_wants_gpu(const struct job *job)
{
    const struct task_job *m = job->own;
    if (!m->spec.tail.mixed) return task_spec_gpus(&m->spec) && task_wants_slot(job);
    const struct task_queue *q = m->queue;
    for (const struct task_attempt *a = m->attempts; a < m->attempts + m->attempt_count; a++)
        if (!a->began && q->rows[a->part].gpus) return true;
    for (uint32_t i = 0; m->would_take && i < q->line_count; i++)
        if (q->rows[q->line[i]].gpus && task_is_waiting(m, q->line[i])) return true;
    return false;
}

// ---- the list of attempts, the oldest first ----

// Attempts that have run stay in the list until their output is stored, so it is longer than `slots`.
bool task_attempts_reserve(struct task_job *m, uint32_t slots)
{
    const uint32_t room = MIN(MAX(2 * slots, ATTEMPT_ROOM_LEAST), TASK_SLOTS_MAX);
    if (room <= m->attempt_room) return true;
    struct task_attempt *attempts = realloc(m->attempts, room * sizeof *attempts);
    if (!attempts) return false;
    m->attempts = attempts;
    struct task_range *said = realloc(m->said, room * sizeof *said);
    if (!said) return false;
    m->said = said;
    m->attempt_room = room;
    return true;
}

static void set_copy(struct task_job *m, struct task_attempt *a, bool copy)
{
    if (a->copy == copy) return;
    a->copy = copy;
    for (uint32_t p = a->part; p < a->part + a->count; p++) m->claimed[p].copies += copy ? 1 : UINT16_MAX;
}

void task_attempt_add(struct task_job *m, struct task_attempt chosen, bool has_slot, uint64_t now_ms)
{
    struct task_attempt *a = &m->attempts[m->attempt_count++];
    check(m->attempt_count <= m->attempt_room && chosen.count && !(chosen.copy && (m->leases || !has_slot)));
    *a = (struct task_attempt){.part = chosen.part,
                               .count = chosen.count,
                               .slot = chosen.slot,
                               .expected_ms = chosen.expected_ms,
                               .ahead = chosen.ahead,
                               .tried = m->parts[chosen.part].tried,
                               .since_ms = now_ms,
                               .claimed = has_slot,
                               // Neither waits in the driver's queue for long, so it doesn't tell when they begin.
                               .began = m->batches || task_builtin_of(m->spec.program)};
    for (uint32_t p = a->part; p < a->part + a->count; p++) {
        check(task_may_run(m, p) && (chosen.copy ? !m->claimed[p].copies : task_is_waiting(m, p)));
        m->parts[p].attempts++;
    }
    set_copy(m, a, chosen.copy);
}

static void remove_attempt(struct task_job *m, struct task_attempt *a)
{
    set_copy(m, a, false);
    for (uint32_t p = a->part; p < a->part + a->count; p++) m->parts[p].attempts--;
    if (a->part < m->own_from) m->own_from = a->part;
    m->seek_ms = 0;
    m->ran_count -= a->ran;
    m->attempt_count--;
    memmove(a, a + 1, (size_t)(m->attempts + m->attempt_count - a) * sizeof *a);
}

static void send_request(struct task_job *m, struct task_attempt *a, struct outbox *out)
{
    const struct task_work work = {.run = m->job->run,
                                   .part = a->part,
                                   .count = a->count,
                                   .tried = a->tried,
                                   .is_last_resort = task_is_last_resort(m, a->part),
                                   .slot = a->slot,
                                   .ahead = a->ahead};
    outbox_work(out, a->stopped ? TASK_WORK_STOP : TASK_WORK_PART, &work, sizeof work);
    a->asked = a->started = true;
}

// Sends the driver the requests that it hasn't had yet. In a queue, those that stop a running entry come last, so that
// no cancelled one gets its slot.
static void request_work(struct task_job *m, uint64_t now_ms, struct outbox *out)
{
    uint32_t sent = 0;
    for (uint32_t i = 0; i < (m->queue ? 2 : 1) * m->attempt_count; i++) {
        struct task_attempt *a = &m->attempts[i % m->attempt_count];
        const bool frees_slot = m->queue && a->stopped && a->began;
        if (a->asked || (frees_slot && i < m->attempt_count)) continue;
        if (!a->started && !task_lease_allows_start(m, a->part, now_ms)) continue;
        if (sent++ == REQUESTS_MOST) {
            task_wake(m, now_ms + 1);
            return;
        }
        send_request(m, a, out);
    }
}

// ---- stopping ----

void task_attempt_stop(struct task_job *m, struct task_attempt *a)
{
    a->stopped = true;
    a->asked = a->claimed = false;
    if (!a->started) remove_attempt(m, a);
}

// Stopping a batch ends its launcher, which costs more than the rest of a batch that is on time.
static bool is_worth_stopping(const struct task_job *m, const struct task_attempt *a, uint64_t now_ms)
{
    return !m->batches || now_ms >= a->since_ms + 2 * (uint64_t)TASK_BATCH_MS;
}

static bool has_lost_lease(const struct task_job *m, const struct task_attempt *a)
{
    const enum task_lessee lessee = task_lessee_of(m, a->part);
    if (lessee == TASK_LESSEE_SELF) return !a->claimed && m->spec.tail.jobs && task_others_want_leases(m);
    return lessee == TASK_LESSEE_ABSENT || (lessee == TASK_LESSEE_PRESENT && m->claimed[a->part].attempts);
}

// Invariant 3.
static bool is_superfluous(const struct task_job *m, const struct task_attempt *a)
{
    if (task_next_open(m, a->part) >= a->part + a->count || task_part_is_given_up(m, a->part)) return true;
    const bool contested = m->claimed[a->part].attempts;
    if (!a->claimed && (contested || m->parts[a->part].owner != m->self)) return true;
    if (task_part_is_leased(m, a->part)) return has_lost_lease(m, a);
    return contested && a->count == 1 && task_claims_before(m, a) > a->copy;
}

// Invariant 1. An idle slot gets the time to take the part first.
static void give_up_copy(struct task_job *m, uint64_t now_ms)
{
    struct task_attempt *copy = NULL;
    for (struct task_attempt *a = m->attempts; a < m->attempts + m->attempt_count; a++) {
        const bool is_alone = a->count == 1 && !m->claimed[a->part].attempts && m->parts[a->part].attempts == 1;
        if (is_alone) set_copy(m, a, false);
        if (a->copy && !a->stopped && !a->ran && is_worth_stopping(m, a, now_ms)) copy = a;
    }
    if (!copy || !any_part_waits(m)) {
        m->copy_yields_ms = 0;
        return;
    }
    if (!m->copy_yields_ms) m->copy_yields_ms = now_ms + COPY_YIELDS * task_news_ms(m);
    if (now_ms >= m->copy_yields_ms) {
        task_attempt_stop(m, copy);
        m->copy_yields_ms = now_ms + task_news_ms(m);
    }
    task_wake(m, m->copy_yields_ms);
}

// `begins`: further parts may begin on this peer.
static void stop_attempts(struct task_job *m, bool begins, uint64_t now_ms)
{
    for (uint32_t i = m->attempt_count; i-- > 0;) {
        struct task_attempt *a = &m->attempts[i];
        if (a->stopped || a->ran || !is_worth_stopping(m, a, now_ms)) continue;
        const bool runs = a->started && a->began;
        if ((!begins && !runs) || is_superfluous(m, a)) task_attempt_stop(m, a);
    }
    give_up_copy(m, now_ms);
}

void task_schedule_fence(struct task_job *m, uint64_t now_ms, struct outbox *out)
{
    if (!m->leases) return;
    const uint64_t until_ms = task_lease_until_ms(m);
    for (struct task_attempt *a = m->attempts; a < m->attempts + m->attempt_count; a++) {
        if (!a->started || a->ran || a->stopped || !task_part_is_leased(m, a->part)) continue;
        if (now_ms < until_ms && task_lessee_of(m, a->part) == TASK_LESSEE_SELF)
            task_wake(m, until_ms);
        else
            task_attempt_stop(m, a);
    }
    request_work(m, now_ms, out);
}

// ---- taking ----

// Gives the free slots to the oldest attempts that haven't begun. Returns the number of slots that stay free.
static uint32_t fill_slots(struct task_job *m, uint64_t now_ms)
{
    uint32_t free = m->slots - m->ahead;
    for (const struct task_attempt *a = m->attempts; a < m->attempts + m->attempt_count; a++)
        free -= free && a->began && !a->ran;
    for (struct task_attempt *a = m->attempts; a < m->attempts + m->attempt_count; a++) {
        if (a->stopped) continue;
        const bool gets_slot = !a->began && free;
        free -= gets_slot;
        if (!a->claimed) a->since_ms = now_ms;
        a->claimed = a->began || gets_slot;
    }
    return free;
}

// With --jobs, a part that is only ahead would keep another one from running.
static bool may_take_ahead(const struct task_job *m)
{
    return !m->spec.tail.jobs || (!m->attempt_count && !task_others_want_leases(m));
}

static void take_parts(struct task_job *m, uint32_t slots, uint32_t free, uint64_t now_ms, struct outbox *out)
{
    while (m->open && m->attempt_count - m->ran_count < slots && m->attempt_count < m->attempt_room &&
           task_lease_has_room(m) && (free || may_take_ahead(m))) {
        struct task_attempt a = {0};
        task_owners_update(m, now_ms);
        if (m->batches ? !task_choose_batch(m, now_ms, &a) : !task_choose_part(m, free, now_ms, &a, out)) return;
        task_attempt_add(m, a, free, now_ms);
        free -= free > 0;
    }
}

static bool is_settled(const struct task_job *m, uint32_t part)
{
    if (task_copy_is_dormant(m, part)) return true;
    return m->parts[part].report || (m->queue && m->queue->rows[part].state == ENTRY_CANCELLED);
}

void task_schedule(struct task_job *m, uint64_t now_ms, struct outbox *out)
{
    if (!m->asked) {
        const struct task_work work = {.run = m->job->run};
        outbox_work(out, TASK_WORK_LEND, &work, sizeof work);
        m->asked = true;
    }
    if (m->lost_ms && now_ms >= m->lost_ms) {
        m->lost_ms = 0;
        if (m->slots) m->why[0] = 0;  // a peer that lends nothing keeps its reason
    }
    if (!m->knows_workers && m->begin_ms && now_ms >= m->begin_ms + MEET_MS) {
        m->knows_workers = true;
        m->own_from = m->first_open;
    }
    if (!m->knows_workers && m->has_failed) task_wake(m, m->begin_ms + MEET_MS);
    look_around(m, now_ms);
    const bool is_convicted = task_is_convicted(m, &m->job->options->key->id);
    const uint32_t trusted = is_convicted ? 0 : task_slots_trusted(m, m->slots, now_ms);
    const char *why = m->slots && !trusted ? left_out : m->why;
    const bool works = !m->job->leaving && !m->job->hold && !m->job->options->observe && !m->lost_ms;
    const bool offered = send_offer(m, works ? trusted : 0, is_convicted ? TASK_WHY_CONVICTED : why, now_ms, out);
    if (offered) task_failures_repeat(m, now_ms);
    while (m->first_open < m->copy_count && is_settled(m, m->first_open)) m->first_open++;

    const bool begins = trusted && m->state == RUN_RUNNING && !task_halts(m) && !job_given_up(m->job);
    m->would_take = begins && works && m->self != TASK_NOBODY;
    const bool takes = m->would_take && !m->defers && now_ms >= m->begin_ms && m->own_undecided < TASK_OWN_MOST &&
                       task_fold_takes_parts(m);
    if (m->queue) {
        task_fits_advance(m, offered, now_ms, out);
        task_queue_fill_slots(m, false, now_ms, out);
        stop_attempts(m, begins, now_ms);
        task_queue_fill_slots(m, takes, now_ms, out);
    } else {
        (void)fill_slots(m, now_ms);
        stop_attempts(m, begins, now_ms);
        const uint32_t free = fill_slots(m, now_ms);
        if (takes) take_parts(m, trusted, free, now_ms, out);
    }

    task_claims_say(m, offered, now_ms, out);
    task_lease_request(m, now_ms, out);
    request_work(m, now_ms, out);
    if (m->lost_ms) task_wake(m, m->lost_ms);
    if (now_ms < m->begin_ms) task_wake(m, m->begin_ms);
    task_wake(m, m->expiry_ms);
}

// ---- the driver's answers ----

static bool is_about_attempt(const struct task_reply *reply)
{
    const bool is_about_total = reply->what == TASK_SAVED || reply->what == TASK_LOADED;
    return !is_about_total && reply->what != TASK_KEPT && reply->what != TASK_DISCARDS;
}

// NULL: it wasn't requested, or was answered before.
static struct task_attempt *attempt_of(struct task_job *m, const struct task_reply *reply)
{
    for (struct task_attempt *a = m->attempts; a < m->attempts + m->attempt_count; a++)
        if (a->started && (m->batches ? a->slot == reply->slot : a->part == reply->part)) return a;
    return NULL;
}

static void take_results(struct task_job *m, const struct task_reply *reply, uint32_t count, uint8_t tried,
                         uint64_t now_ms)
{
    struct task_part_result r = {.part = reply->part,
                                 .tried = tried,
                                 .outcome = reply->outcome,
                                 .code = reply->code,
                                 .size = reply->size,
                                 .object = reply->object,
                                 .carried = reply->carried,
                                 .worker = m->job->options->key->id,
                                 .device = reply->device,
                                 .took_us = reply->took_us < UINT32_MAX ? (uint32_t)reply->took_us : UINT32_MAX};
    if (m->spec.tail.measured) r.usage = reply->usage;
    // Without a usage, the others can't tell that it has timed out, and accept a failure only as the last try.
    if (reply->timed_out && task_is_tried_again(m, &r)) r.tried = (uint8_t)task_part_retries(m, r.part);
    task_own_outcome(m, &r, now_ms);
    for (uint32_t i = 0; i < count; i++, r.part++) task_result_own(m, &r, reply->value, now_ms);
}

static void attempt_replied(struct task_job *m, struct task_attempt *a, const struct task_reply *reply, uint64_t now_ms)
{
    const struct task_attempt was = *a;
    if (reply->what == TASK_BEGAN || reply->what == TASK_WAITS) {
        a->waits = reply->what == TASK_WAITS;
        a->began |= !a->waits;
        if (a->waits != was.waits) a->said = false;
        return;
    }
    if (reply->what == TASK_RAN && !m->batches) {
        m->ran_count += !a->ran;
        a->began = a->ran = true;
        a->failed = reply->code != 0;
        return;
    }
    remove_attempt(m, a);
    if (m->batches) task_batch_ended(m, &was, reply->what == TASK_RAN ? reply->count : 0, reply->took_us);
    // The loss of one job mustn't stop the others of its queue.
    if (reply->what == TASK_LOST && m->queue) {
        const struct task_reply failure = {.part = was.part, .outcome = TASK_PART_FAILED, .code = TASK_CODE_NO_INPUT};
        if (!task_fit_lost(m, reply, now_ms)) take_results(m, &failure, 1, was.tried, now_ms);
    } else if (reply->what == TASK_LOST) {
        m->lost_ms = now_ms + LOST_MS;
        snprintf(m->why, sizeof m->why, "%.*s", TASK_WHY_SIZE - 2, reply->why);
    }
    if (reply->what != TASK_ENDED) return;
    // Where results have no times, this peer's own are all that it knows of the siblings.
    if (reply->outcome == TASK_PART_DONE) task_times_add(&m->own_times, now_ms - was.since_ms);
    take_results(m, reply, was.count, was.tried, now_ms);
}

static bool begins_at_once(const struct task_job *m)
{
    return id_equal(&m->spec.creator, &m->job->options->key->id) &&
           task_builtin_is_light(task_builtin_of(m->spec.program));
}

void task_work_replied(struct task_job *m, const struct task_reply *reply, uint64_t now_ms)
{
    if (reply->what == TASK_LENDS) {
        if (!m->begin_ms) m->begin_ms = now_ms + (begins_at_once(m) ? 0 : START_MS);
        if (m->queue) task_fits_lent(m, reply);
        m->slots = reply->slots < TASK_SLOTS_MAX ? reply->slots : TASK_SLOTS_MAX;
        if (!task_attempts_reserve(m, m->slots)) m->slots = MIN(m->slots, m->attempt_room);
        m->ahead = reply->ahead < m->slots ? reply->ahead : m->slots;
        m->usable = reply->usable;
        m->defers = reply->defers;
        snprintf(m->why, sizeof m->why, "%.*s", TASK_WHY_SIZE - 2, reply->why);
    } else if (reply->what == TASK_CHECKED) {
        task_fits_checked(m, reply, now_ms);
    } else if (reply->what == TASK_TAKEN) {
        if (!task_may_be_taken(m) || (m->queue && m->queue->pending_adds)) return;
        if (!id_equal(&m->spec.creator, &m->job->options->key->id)) return;
        m->taken = true;
        if (!m->taken_ms) m->taken_ms = now_ms ? now_ms : 1;
    } else if (reply->what == TASK_ENDED && m->batches) {  // its batch has ended with TASK_RAN
        m->parts[reply->part].ran = false;
        take_results(m, reply, 1, m->parts[reply->part].tried, now_ms);
    } else if (is_about_attempt(reply)) {
        struct task_attempt *a = attempt_of(m, reply);
        if (a) attempt_replied(m, a, reply, now_ms);
    }
}

void task_work_again(struct task_job *m)
{
    m->asked = false;
    if (m->queue) task_fits_ask_again(m);
    for (uint32_t i = 0; i < m->attempt_count; i++) m->attempts[i].asked = false;
}
