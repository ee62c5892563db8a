// Failures in a task's schedule (schedule.h): the worker for a retry, workers that are left out, and --halt.
//
// A broken host fails at once, so it would use up a try of every part before a sound one has finished any. Therefore
// each worker judges itself, by its failures since its last success:
//
//   trusted --STRIKES failures, while most others have none--> suspect: one part at a time, after a pause that doubles
//   suspect --others have finished STRIKES of these parts----> left out: one part an hour, in case it was repaired
//
// A success makes it trusted again. Neither state holds while no other worker could do the work. A queue has no such
// states, since its jobs' failures say nothing about each other.
#include <string.h>

#include "runs/task/builtin.h"
#include "runs/task/queue_parts.h"
#include "runs/task/schedule.h"

enum {
    STRIKES = 3,
    PAUSE_MS = 1000,
    DOUBLINGS = 10,
    LEFT_OUT_MS = 3600 * 1000,
    REPEATED_MOST = 64,
};

bool task_result_fits(const struct task_job *m, const struct task_part_result *r)
{
    // The worker of a result would get others' values to add up.
    if (!task_spec_has_reader(&m->spec, &r->worker)) return false;
    return r->part < m->copy_count && r->tried <= task_part_retries(m, r->part) &&
           (m->spec.tail.measured || !r->usage.began_ms) && r->carried.size <= m->spec.tail.carried;
}

bool task_is_tried_again(const struct task_job *m, const struct task_part_result *r)
{
    const bool timed_out =
        r->code == TASK_CODE_LATE && r->usage.took_ms >= task_part_seconds(m, r->part) * UINT64_C(1000);
    return r->outcome == TASK_PART_FAILED && r->tried < task_part_retries(m, r->part) && !timed_out;
}

// ---- retries ----

enum task_retry_rank task_retry_rank(const struct task_job *m, uint32_t part, uint32_t worker)
{
    const uint16_t *failers = m->failers[part].workers;
    for (uint32_t i = 0; i < TASK_FAILERS; i++)
        if (failers[i] == worker + 1) return i ? TASK_FAILED_EARLIER : TASK_FAILED_LAST;
    return TASK_NEVER_FAILED;
}

bool task_may_retry(const struct task_job *m, uint32_t part)
{
    const enum task_retry_rank own = task_retry_rank(m, part, m->self);
    if (own != TASK_NEVER_FAILED && !m->knows_workers) return false;
    for (uint32_t i = 0; own != TASK_NEVER_FAILED && i < m->worker_count; i++) {
        const struct task_worker *w = &m->workers[i];
        const bool will_take = task_worker_is_usable(w) || (w->alive && w->pauses);  // a pause lasts seconds
        if (task_worker_refuses(w, part)) continue;
        if (will_take && !task_runs_other_copy(m, part, i) && task_retry_rank(m, part, i) < own) return false;
    }
    return true;
}

// Workers that fail the same try each hear their own failure first, and would all leave the retry to the others. So the
// failure of the higher id counts as the later one, and the lowest id never waits for a worker that waits, too.
static bool follows_own_failure(const struct task_job *m, const struct task_part_result *r, const struct task_worker *w)
{
    const uint16_t *failers = m->failers[r->part].workers;
    const bool is_latest_try = r->tried + 1 == m->parts[r->part].tried;
    if (!w || !is_latest_try || id_compare(&w->id, &m->job->options->key->id) <= 0) return false;
    for (uint32_t i = 0; i < TASK_FAILERS && failers[i] != w - m->workers + 1; i++)
        if (failers[i] == m->self + 1) return true;
    return false;
}

bool task_failure_is_news(const struct task_job *m, const struct task_part_result *r)
{
    const struct task_worker *w = task_worker_find(m, &r->worker);
    const bool has_room = !m->failers[r->part].workers[TASK_FAILERS - 1];
    if (r->tried >= m->parts[r->part].tried || follows_own_failure(m, r, w)) return true;
    return w && has_room && task_retry_rank(m, r->part, (uint32_t)(w - m->workers)) == TASK_NEVER_FAILED;
}

void task_failure_note(struct task_job *m, const struct task_part_result *r)
{
    struct task_worker *w = task_worker_find(m, &r->worker);
    uint16_t *failers = m->failers[r->part].workers;
    const bool is_last = r->tried >= m->parts[r->part].tried || follows_own_failure(m, r, w);
    if (!task_failure_is_news(m, r)) return;
    if (w) {
        const uint16_t entry = (uint16_t)(w - m->workers + 1);
        uint32_t at = 0;
        while (at + 1 < TASK_FAILERS && failers[at] && failers[at] != entry) at++;
        if (is_last) memmove(failers + 1, failers, at * sizeof *failers);
        failers[is_last ? 0 : at] = entry;
        task_claim_void(m, w, r->part);
    }
    task_reassign(m, r->part, is_last ? r->tried + 1 : m->parts[r->part].tried);
}

// Two workers that have missed each other's failure would each leave the retry to the other.
void task_failures_repeat(struct task_job *m, uint64_t now_ms)
{
    uint32_t repeated = 0;
    if (!m->has_failed) return;
    for (uint32_t p = task_next_open(m, m->first_open); p < m->copy_count && repeated < REPEATED_MOST;
         p = task_next_open(m, p + 1)) {
        const struct task_part_state *part = &m->parts[p];
        if (!part->tried || part->attempts || m->claimed[p].attempts || task_may_retry(m, p)) continue;
        const struct task_part_result r = {.part = p,
                                           .tried = part->tried - 1,
                                           .outcome = TASK_PART_FAILED,
                                           .code = 1,
                                           .worker = m->job->options->key->id};
        task_result_own(m, &r, (struct slice){0}, now_ms);
        repeated++;
    }
}

// ---- broken workers ----

void task_own_outcome(struct task_job *m, const struct task_part_result *r, uint64_t now_ms)
{
    struct task_strikes *s = &m->strikes;
    if (r->outcome == TASK_PART_DONE) {
        s->count = s->refuted = s->part_count = 0;
        return;
    }
    m->has_failed = true;
    if (m->queue) return;
    if (task_builtin_of(m->spec.program)) return;  // only its file can make a built-in part fail
    s->count++;
    s->last_ms = now_ms;
    if (s->part_count < TASK_STRIKES_KEPT) s->parts[s->part_count++] = r->part;
}

void task_others_outcome(struct task_job *m, const struct task_part_result *r)
{
    struct task_strikes *s = &m->strikes;
    for (uint32_t i = s->part_count; r->outcome == TASK_PART_DONE && i-- > 0;) {
        if (s->parts[i] != r->part) continue;
        s->parts[i] = s->parts[--s->part_count];
        s->refuted++;
    }
}

// Do this peer's failures seem to be its own fault?
static bool is_suspect(const struct task_job *m)
{
    uint32_t usable = 0, sound = 0, failing = 0;
    if (m->strikes.count < STRIKES) return false;
    if (!m->knows_workers) return true;
    for (uint32_t i = 0; i < m->worker_count; i++) {
        const struct task_worker *w = &m->workers[i];
        if (i == m->self || !w->alive) continue;
        usable += w->slots > 0;
        sound += w->slots && !w->failing;
        failing += w->failing;
    }
    return usable >= task_spec_workers_needed(&m->spec) && (m->strikes.refuted >= STRIKES || sound > failing);
}

// Without retries no other worker can refute a failure, so a long series must do.
bool task_is_left_out(const struct task_job *m)
{
    return m->knows_workers && is_suspect(m) && (m->strikes.refuted >= STRIKES || m->strikes.count >= 2 * STRIKES);
}

uint32_t task_slots_trusted(struct task_job *m, uint32_t slots, uint64_t now_ms)
{
    const struct task_strikes *s = &m->strikes;
    if (!slots || !is_suspect(m)) return slots;
    const uint32_t doublings = s->count - STRIKES < DOUBLINGS ? s->count - STRIKES : DOUBLINGS;
    const uint64_t until_ms = s->last_ms + (s->refuted >= STRIKES ? LEFT_OUT_MS : (uint64_t)PAUSE_MS << doublings);
    if (now_ms >= until_ms) return 1;
    task_wake(m, until_ms);
    return 0;
}

// ---- halting ----

static bool is_new_failure(const struct task_job *m, const struct task_part_result *r)
{
    if (r->part >= m->spec.parts) return false;
    return r->outcome == TASK_PART_FAILED && !task_is_tried_again(m, r) && !m->parts[r->part].report;
}

// Replicas that differ have never halted a task.
static uint32_t count_failed(const struct task_job *m)
{
    return m->failed + (m->spec.tail.audits ? m->verdicts->differing : 0);
}

// Failures count as soon as this peer knows them, so that no part begins while they are being decided.
bool task_halts(const struct task_job *m)
{
    uint64_t failed = count_failed(m);
    if (!m->spec.tail.halt) return false;
    for (const struct task_attempt *a = m->attempts; a < m->attempts + m->attempt_count; a++)
        failed += a->failed && a->tried == m->spec.retries;
    for (uint32_t i = 0; i < m->done_count; i++) failed += is_new_failure(m, &m->done[i]);
    for (const struct task_waiting *w = m->waiting; w && w < m->waiting + m->waiting_count; w++) {
        const struct task_report report = task_report_of((struct slice){w->bytes, w->size});
        struct task_results all = task_results_of(&report);
        for (struct task_part_result r; task_results_next(&all, &r);) failed += is_new_failure(m, &r);
    }
    return failed >= m->spec.tail.halt;
}

bool task_is_halted(const struct task_job *m)
{
    const bool has_failed_enough = m->spec.tail.halt && count_failed(m) >= m->spec.tail.halt;
    const bool are_results_undecided = m->counted + m->open < m->spec.parts + (m->verdicts ? m->verdicts->due : 0);
    if (!has_failed_enough || task_is_complete(m) || m->attempt_count || are_results_undecided) return false;
    for (uint32_t p = task_next_open(m, 0); p < m->copy_count; p = task_next_open(m, p + 1))
        if (m->claimed[p].attempts || task_lessee_of(m, p) == TASK_LESSEE_PRESENT) return false;
    return true;
}
