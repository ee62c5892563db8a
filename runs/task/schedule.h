// Scheduler of a task's parts, for this folder's files only. Every peer runs it alone, from what the workers announce;
// nobody assigns parts.
//
//   schedule.c   this peer's attempts: it takes, starts and stops them, and offers what it lends
//   claims.c     the attempts of the other workers, and stragglers among them
//   owners.c     the waiting part that a program's slot takes: its own ones first, then others'
//   pace.c       the same for a kernel's slot: a batch of neighbours, sized by the slot's rate
//   queue_slots.c  the same for a queue: entries in their order, each with its own needs (fits.c)
//   failures.c   the worker for a retry, workers that are left out, and --halt
//   leases.c     mutual exclusion, for parts with side effects and for --jobs
//
//   a part       waiting --a worker claims it--> running --its result is heard--> closed (heard.c)
//                   ^________________________________|  it failed, was stopped or lost, or its worker is gone
//
//   an attempt   ahead --a slot is free--> claimed --TASK_RAN--> ran --TASK_ENDED--> over
//                  `------------------------`--TASK_WORK_STOP--> stopped --TASK_STOPPED--> over
//                An attempt that is ahead only fetches its input: its part still waits, and others may take it.
//
// Invariants; bench/sim/peers/task_hosts.c checks them over whole meshes, with a few broadcasts' time for news to
// arrive.
//   1. No slot is idle, or runs a copy, while a part waits that it may take.
//   2. A part has at most one speculative copy, and only if it is late beside its finished siblings.
//   3. Of two attempts that aren't original and copy, the younger stops. So does any whose part has a result.
//   4. A retry runs on a worker that hasn't failed the part, if there is one.
//   5. With leases, a part runs on one worker at a time, and at most `jobs` parts run; these two hold at every instant.
//   6. Claims are advice: a lost or false one costs time, never a result, and each expires.
#ifndef RUNS_TASK_SCHEDULE_H
#define RUNS_TASK_SCHEDULE_H

#include "runs/task/task_parts.h"

enum {
    TASK_LAG_MS = 250,             // allowance for a broadcast, and for a busy machine
    TASK_CLAIM_MS = 100,           // a program's attempt that ends sooner is never announced
    TASK_BATCH_MS = 2000,          // duration of a kernel's batch
    TASK_OFFER_MOST_MS = 1280000,  // longest interval of a worker's offers and claims
};

// The longest time from a change on a worker until all have heard of it.
static inline uint64_t task_news_ms(const struct task_job *m)
{
    return TASK_CLAIM_MS + 2 * task_results_gap_ms(m) + TASK_LAG_MS;
}

static inline bool task_worker_is_usable(const struct task_worker *w)
{
    return w->alive && w->slots;
}

// ---- schedule.c ----
// May this peer run the part, whoever else does?
bool task_may_run(const struct task_job *m, uint32_t part);
bool task_is_waiting(const struct task_job *m, uint32_t part);  // .. and nobody does
void task_offer_soon(struct task_job *m, uint64_t now_ms);      // another worker may not know this peer's state
void task_attempt_add(struct task_job *m, struct task_attempt chosen, bool has_slot, uint64_t now_ms);
void task_attempt_stop(struct task_job *m, struct task_attempt *a);  // it may leave the list at once

// ---- claims.c ----
void task_claims_say(struct task_job *m, bool repeats, uint64_t now_ms, struct outbox *out);
// Drops expired claims, and counts those of present workers only.
void task_claims_review(struct task_job *m, struct task_worker *w, uint64_t now_ms);
void task_claim_void(struct task_job *m, struct task_worker *w, uint32_t part);
// Number of others' announced attempts at the part that go before this peer's.
uint32_t task_claims_before(const struct task_job *m, const struct task_attempt *a);
// Sets `part` and `count` to late parts without a copy, at most `most`. `part_ms`: a part's time on the kernel's slot
// that asks, or 0. False: there are none.
bool task_find_straggler(struct task_job *m, uint64_t part_ms, uint32_t most, uint64_t now_ms, struct task_attempt *a);

// ---- owners.c ----
void task_owners_update(struct task_job *m, uint64_t now_ms);
void task_part_waits(struct task_job *m, uint32_t part);  // its last claim or attempt is gone
// Does the worker with this index run another copy of the part, or has it, or is it to? Then it mustn't have this one.
bool task_runs_other_copy(const struct task_job *m, uint32_t part, uint32_t worker);
// The position of this peer among those that could take the part.
uint32_t task_turn_of(const struct task_job *m, uint32_t part);
uint64_t task_turn_ms(const struct task_job *m);  // the delay between two such positions
// The number of results that the worker has reported lately. It may have begun as many parts unheard.
uint32_t task_recent_results(const struct task_job *m, const struct task_worker *w, uint64_t now_ms);
// Makes another worker's parts this peer's own, and announces that.
void task_steal(struct task_job *m, uint32_t first, uint32_t count, uint64_t now_ms, struct outbox *out);
// Sets the attempt's parts. Without `has_slot` it is one ahead. False: there is none now.
bool task_choose_part(struct task_job *m, bool has_slot, uint64_t now_ms, struct task_attempt *a, struct outbox *out);

// ---- pace.c ----
// Sets the attempt to a batch for the fastest idle slot. False: there is none now.
bool task_choose_batch(struct task_job *m, uint64_t now_ms, struct task_attempt *a);
// Its first `ran` parts have run, in `took_us`.
void task_batch_ended(struct task_job *m, const struct task_attempt *a, uint32_t ran, uint64_t took_us);
void task_batches_met(struct task_job *m, uint32_t first, uint32_t count);  // another worker has taken these parts
float task_batches_rate(const struct task_job *m);                          // parts a second of this peer
uint64_t task_batches_part_ms(const struct task_job *m);                    // on its fastest slot; 0: unmeasured

// ---- failures.c ----
// Ascending as the worker is less fit for the part's next try.
enum task_retry_rank { TASK_NEVER_FAILED, TASK_FAILED_EARLIER, TASK_FAILED_LAST };
enum task_retry_rank task_retry_rank(const struct task_job *m, uint32_t part, uint32_t worker);
bool task_may_retry(const struct task_job *m, uint32_t part);
// How many of its `slots` this peer may use, after its recent failures.
uint32_t task_slots_trusted(struct task_job *m, uint32_t slots, uint64_t now_ms);
void task_failures_repeat(struct task_job *m, uint64_t now_ms);
bool task_halts(const struct task_job *m);  // so many parts have failed that no more begin

// ---- leases.c ----
enum task_lessee { TASK_LESSEE_NONE, TASK_LESSEE_SELF, TASK_LESSEE_PRESENT, TASK_LESSEE_ABSENT };
enum task_lessee task_lessee_of(const struct task_job *m, uint32_t part);
// The decided lease of a worker, in a task that has leases.
const uint32_t *task_leased_parts(const struct task_job *m, const struct core_id *worker, uint32_t *count,
                                  uint32_t *version);
bool task_lease_allows_start(const struct task_job *m, uint32_t part, uint64_t now_ms);
bool task_lease_has_room(const struct task_job *m);  // for one more attempt of this peer
bool task_others_want_leases(const struct task_job *m);
void task_lease_request(struct task_job *m, uint64_t now_ms, struct outbox *out);

#endif
