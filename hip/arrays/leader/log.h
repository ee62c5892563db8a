// The log of a leader (leader.h): the list of all operations that may still have to run, for the first time or again.
//
//   oldest .. saved | .. running .. sent | next ..
//   have run           in flight          waiting
//
// `pending` is the first one that the caller hasn't got. After a rollback it lies behind `next`.
//
// Invariants
//   1. The last checkpoint is the state behind `saved`, which has run. The *base* is the state in front of `oldest`.
//   2. The caller gets each operation once, and in order.
//   3. Positions ascend. LOG_RANGES_MAX of them in front of each submitted operation are for its ranges (ranges.h).
#ifndef HIP_ARRAYS_LEADER_LOG_H
#define HIP_ARRAYS_LEADER_LOG_H

#include "hip/arrays/leader/leader.h"

enum { LOG_RANGES_MAX = (1 << 22) - 1 };

// The sums over the operations in flight.
struct leader_flight {
    uint32_t count;
    uint64_t weight, expected_ns;
};

struct leader_log *leader_log_new(void);  // NULL: no memory
void leader_log_clear(struct leader *l);

// ---- positions; each may be NULL ----
struct array_operation *leader_log_oldest(const struct leader *l);
struct array_operation *leader_log_saved(const struct leader *l);    // NULL: the last checkpoint is the base
struct array_operation *leader_log_unsaved(const struct leader *l);  // the first one behind that checkpoint
struct array_operation *leader_log_running(const struct leader *l);
struct array_operation *leader_log_sent(const struct leader *l);
struct array_operation *leader_log_next(const struct leader *l);
struct array_operation *leader_log_pending(const struct leader *l);
uint64_t leader_first_pending(const struct leader *l);  // serial; UINT64_MAX: none
bool leader_is_delivered(const struct leader *l, const struct array_operation *op);
bool leader_log_has_news(const struct leader *l);  // operations were sent since the last checkpoint

// ---- sums ----
struct leader_flight leader_log_flight(const struct leader *l);
uint64_t leader_log_waiting(const struct leader *l);         // operations
uint64_t leader_log_weight(const struct leader *l);          // bytes that it keeps for those that have run
uint64_t leader_log_admitted(const struct leader *l);        // bytes of the arrays that are open at `pending`
const char *leader_log_last_launch(const struct leader *l);  // the name of the last one that the caller has got, or ""

// ---- an operation's way ----
void leader_log_append(struct leader *l, struct array_operation *ops);
void leader_log_insert(struct leader *l, struct array_operation *op);  // a range, in front of `next`
void leader_log_send(struct leader *l);                                // `next`
void leader_log_finish(struct leader *l);                              // `running`
void leader_log_deliver(struct leader *l);                             // `pending`
void leader_log_save(struct leader *l, struct array_operation *op);    // NULL: back to the base
void leader_log_prune(struct leader *l);                               // frees all up to `saved`
void leader_log_rewind(struct leader *l);                              // to the last checkpoint
// Removes and returns the operations from `pending` on, or all since the last checkpoint.
struct array_operation *leader_log_take(struct leader *l, bool takes_all);

#endif
