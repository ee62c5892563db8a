// Parts of the leader (leader.h): leader.c has holders, checkpoints and losses, and leader_operations.c the way of an
// operation.
#ifndef ARRAYS_LEADER_PARTS_H
#define ARRAYS_LEADER_PARTS_H

#include "arrays/leader.h"

struct leader_code {
    struct mycel_code *code;  // NULL: the number is free
    uint32_t known;           // mask of holders
};

enum leader_step {
    STEP_SENT,
    STEP_WAITS,  // for operations in flight, for letters to be taken, or for holders
    STEP_NEEDS_CHECKPOINT,
};

// ---- leader_operations.c ----
enum leader_step leader_send_next(struct leader *l);
bool leader_take_done(struct leader *l, uint32_t holder, const struct array_letter *letter);  // false: invalid
void leader_finish_operations(struct leader *l);
void leader_deliver_next(struct leader *l);  // tells the caller that `pending` has run
void leader_prune_log(struct leader *l);
void leader_unload(struct leader *l, struct leader_code *c);
double leader_alone_ns(const struct array_operation *op);  // 0: unknown

// ---- leader.c ----
// False: the plan lacks the memory; another one is coming, or the leader is starved.
bool leader_has_plan(struct leader *l);
// Fails the running operation, and those behind it. If the caller has got that one, it fails the whole log.
void leader_fault(struct leader *l, int err, const char *why);

#endif
