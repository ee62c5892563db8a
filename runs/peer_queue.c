// Selects the active runs on this peer among those that queue: training runs. Jobs of other kinds, such as tasks, run
// beside any others.
//
// The first run of this order is always active: runs that are neither paused nor stuck come first; among these, runs
// that have begun; then older runs. In the same order more runs become active and take turns with the others
// (run_scheduler.h) if
//   - its maker has fewer than PEER_CONCURRENT other active runs: so a maker that starts many runs gets them done one
//     after the other, and delays nobody else;
//   - there is memory for the state that it keeps (peer_memory_limit_set).
// The other runs wait, and become active in this order as soon as possible. All peers decide by the same facts, which
// gossip spreads: each run's maker and time of creation, and whether it has begun. So they soon hold back the same
// runs. A member that lacks the memory for a run leaves it, and enters again once it has the memory. It leaves only
// after another member has done a round's work: otherwise all members may lack the memory, and all would leave (job.c).
//
// All runs of one maker together get the same share of this peer's time as those of another maker; runs of this peer's
// owner get four times as much. A maker divides its share by the weights of its runs.
//
// A run that was given up isn't active anywhere.
#include "core/check.h"
#include "runs/peer_parts.h"

// RANK_LAST: added for paused, dormant and stuck runs.
enum { RANK_BEGUN = 0, RANK_NEW = 1, RANK_LAST = 2, RANKS = 4 };
enum { WEIGHT_OTHERS = TURN_WEIGHT_MAX / 4, WEIGHT_OWN = TURN_WEIGHT_MAX };  // shared by all runs of a maker

// ---- active runs ----

static bool queues(const struct job *j)
{
    return !j->kind->concurrent && !job_ended(j) && !job_given_up(j);
}

// Lower ranks go first; within a rank, older runs.
static uint32_t rank_of(const struct job *j)
{
    const struct job_status status = job_status(j);
    const bool last = status.state == RUN_PAUSED || status.dormant || j->stuck, begun = chain_height(j->chain) > 1;
    return (last ? RANK_LAST : 0) + (begun ? RANK_BEGUN : RANK_NEW);
}

// Number of active runs of one maker; `weight` receives the sum of their weights.
static uint32_t going_of(const struct peer *p, const struct core_id *maker, uint32_t *weight)
{
    uint32_t count = 0;
    *weight = 0;
    for (uint32_t i = 0; i < p->active_count; i++) {
        const struct job_status status = job_status(p->active[i]);
        if (!id_equal(&status.creator, maker)) continue;
        count++;
        *weight += status.weight ? status.weight : 1;
    }
    return count;
}

// The maker's share, divided among its runs.
static uint32_t weight_of(const struct peer *p, const struct job_status *status)
{
    uint32_t all;
    const uint32_t own = id_equal(&status->creator, &p->key.id) ? WEIGHT_OWN : WEIGHT_OTHERS;
    if (!going_of(p, &status->creator, &all)) return own;
    const uint32_t weight = own * (status->weight ? status->weight : 1) / all;
    return weight == 0 ? 1 : weight > own ? own : weight;
}

static enum job_hold_cause held_of(const struct peer *p, const struct job *j)
{
    const struct job_status status = job_status(j);
    uint64_t kept_bytes = status.kept_bytes;
    uint32_t weight;
    if (p->active_count == 0) return JOB_GOES_ON;
    // Members are known only once the run has started.
    if (!j->started) return JOB_QUEUED;
    if (going_of(p, &status.creator, &weight) >= PEER_CONCURRENT) return JOB_QUEUED;
    for (uint32_t i = 0; i < p->active_count; i++) kept_bytes += job_status(p->active[i]).kept_bytes;
    return p->memory_limit && kept_bytes > p->memory_limit ? JOB_NO_ROOM : JOB_GOES_ON;
}

void peer_memory_limit_set(struct peer *p, uint64_t bytes)
{
    p->memory_limit = bytes;
}

static void choose(struct peer *p, uint64_t now_ms)
{
    uint32_t ranks[RANKS] = {0};
    for (uint32_t i = 0; i < p->job_count; i++) {
        struct job *j = p->jobs[i];
        if (!job_ended(j) && j->started) job_count(j, now_ms);
        if (queues(j)) ranks[j->rank = rank_of(j)]++;
    }
    p->active_count = 0;
    for (uint32_t rank = 0; rank < RANKS; rank++) {
        for (uint32_t i = 0; i < p->job_count && ranks[rank]; i++) {
            struct job *j = p->jobs[i];
            if (!queues(j) || j->rank != rank) continue;
            j->wanted_hold = held_of(p, j);
            if (!j->wanted_hold) p->active[p->active_count++] = j;
        }
    }
}

// ---- turns ----

// Members with other runs take longer for a round: tells each job how many other runs there are, and how long the
// longest unit takes.
static void tell_of_others(struct peer *p, uint64_t now_ms)
{
    uint32_t busy = 0;
    uint64_t longest_ms = 0;
    for (uint32_t i = 0; i < p->active_count; i++) {
        const struct job *j = p->active[i];
        const uint64_t works_ms = j->turn.need == TURN_WORKS ? now_ms - j->turn.since_ms : 0;
        busy += j->rank < RANK_LAST;
        if (j->turn.took_ms > longest_ms) longest_ms = j->turn.took_ms;
        if (works_ms > longest_ms) longest_ms = works_ms;
    }
    for (uint32_t i = 0; i < p->active_count; i++) {
        struct job *j = p->active[i];
        j->concurrent_runs = busy - (j->rank < RANK_LAST);
        j->concurrent_unit_ms = longest_ms;
    }
}

static void count_others(struct peer *p, uint64_t now_ms)
{
    bool work = false;
    for (uint32_t i = 0; i < p->job_count; i++) work |= p->jobs[i]->turn.need == TURN_WORKS;
    for (uint32_t i = 0; i < p->job_count && work; i++)
        if (p->jobs[i]->turn.need != TURN_WORKS) p->jobs[i]->others_ms += now_ms - p->worked_ms;
    p->worked_ms = now_ms;
}

// A run that is held back needs no turn, but may still be working.
static void look_at_needs(struct peer *p, uint64_t now_ms)
{
    count_others(p, now_ms);
    p->turn_count = 0;
    for (uint32_t i = 0; i < p->job_count; i++) {
        struct job *j = p->jobs[i];
        if (j->kind->concurrent) continue;
        const struct job_status status = job_status(j);
        const bool goes_on = queues(j) && !j->hold, works = status.need == TURN_WORKS;
        turn_needs(&j->turn, goes_on || works ? status.need : TURN_RESTS, weight_of(p, &status), &p->served, now_ms);
        if (goes_on || works) p->turns[p->turn_count++] = &j->turn;
    }
}

static void take_turns(struct peer *p, uint64_t now_ms)
{
    look_at_needs(p, now_ms);
    tell_of_others(p, now_ms);
    const struct turn *next = turn_next(p->turns, p->turn_count, now_ms, &p->turns_ms);
    if (p->turn_count == 1) p->turns[0]->given = true;  // a single run needn't wait for its turn
    for (uint32_t i = 0; i < p->active_count && next; i++)
        if (next == &p->active[i]->turn) job_turn(p->active[i], now_ms, &p->step_outbox);
}

void peer_jobs_queue(struct peer *p, uint64_t now_ms)
{
    choose(p, now_ms);
    for (uint32_t i = 0; i < p->job_count; i++) {
        struct job *j = p->jobs[i];
        const bool given_up = !job_ended(j) && job_given_up(j);
        job_hold(j, queues(j) ? j->wanted_hold : given_up ? JOB_QUEUED : JOB_GOES_ON, now_ms, &p->step_outbox);
    }
    take_turns(p, now_ms);
}
