// A duty: one order at one node of its tree.
//
//   FETCHING   it gets the shared inputs that it lacks from its parent, one after the other
//   WORKING    its children have the order, and its driver has its own shards. It ends when no shard is open
//
// Each shard is open at one party: this node, or one child. An answer closes shards (invariant 1 of steps.h). Successes
// are added up, and leave together once nothing is open; after the node's patience they pass straight through. Failures
// always do. The parent hears a heartbeat meanwhile, so a wait never depends on how long shards take. A child that
// falls silent loses its shards, which the leader orders again, and its later answers are refused.
#ifndef SCHED_STEPS_DUTY_H
#define SCHED_STEPS_DUTY_H

#include "sched/steps/steps_parts.h"

enum { CLOSED, OWN, FIRST_CHILD };  // the parties, as values of duty.open_at

struct child {
    struct core_id id;
    struct slice nodes;  // its subtree, in `duty.head`
    uint32_t open;
    uint64_t heard_us;
};

struct duty {
    struct duty *next;
    struct loan *loan;
    struct core_id parent;
    struct letter_bytes head, work;
    struct slice brief_bytes;
    struct letter_brief brief;
    struct letter_node node;
    uint32_t *open_at;  // for each shard
    uint32_t open, own_open, own_done;
    struct child *children;
    uint32_t child_count;
    bool working;
    uint32_t fetching;  // index of the shared input
    uint64_t ticket;    // 0: the driver has nothing
    uint64_t began_us, told_us, answered_us;
    bool impatient;
    // Successes that the parent hasn't got yet.
    struct letter_draft ranges, rows, times, values;
    struct steps_sum sum;
};

struct duty *steps_duty_find(const struct loan *loan, uint64_t serial);  // NULL: none, or no loan
void steps_duty_proceed(struct steps *s, struct duty *d);  // fetches the next shared input, or starts the work
void steps_duty_tell(struct steps *s, struct duty *d, struct letter_answer a);  // to the parent
// Fails the shards of `range` that are open at `party`, except those in `spared`.
void steps_duty_fail(struct steps *s, struct duty *d, uint32_t party, struct steps_range range,
                     const struct holding *spared, struct letter_answer failure);
void steps_duty_fail_all(struct steps *s, struct duty *d, uint32_t party, struct letter_answer failure);
// Sends what is ready, and ends the duty once nothing is open. False: it has ended.
bool steps_duty_settle(struct steps *s, struct duty *d);
void steps_duty_end(struct steps *s, struct duty *d);

#endif
