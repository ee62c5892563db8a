// The steps of a leader (leader.h): the way of an operation to the holders and back. Each one that concerns them ends
// with a STEP for all, and has run once all have reported that. When the log runs again, its totals and elements must
// come out the same.
#ifndef HIP_ARRAYS_LEADER_STEPS_H
#define HIP_ARRAYS_LEADER_STEPS_H

#include "hip/arrays/leader/directory.h"

// Bytes that a holder will send as DATA.
struct leader_read {
    struct leader_read *next;
    struct array_operation *op;  // NULL: they are for the caller's checkpoint
    uint32_t *answers;           // counts it, until all have come
    struct span_walk walk;
    uint64_t left, origin;
    uint8_t *to;  // gets the byte at `origin`; NULL: only their digest counts
};

struct leader_steps *leader_steps_new(void);  // NULL: no memory
void leader_begin_steps(struct leader *l);    // of an epoch
void leader_forget_steps(struct leader *l);   // at its end

uint64_t leader_last_step(const struct leader *l);       // that was sent
uint64_t leader_confirmed_step(const struct leader *l);  // by all holders
uint64_t leader_passed_step(const struct leader *l);     // by all holders, before any follows the next instruction
bool leader_is_midway(const struct leader *l);           // the log's next operation was sent in part ..
bool leader_is_streaming(const struct leader *l);        // .. and that part has changed an array
bool leader_has_fault(const struct leader *l);           // of an operation in flight
bool leader_has_loaded(const struct leader *l);          // a run of the epoch has finished
bool leader_is_steady(const struct leader *l);  // it neither loads nor saves, so times say something about the plan
uint64_t leader_progress_ns(const struct leader *l);  // the time of the last progress
void leader_note_progress(struct leader *l);

void leader_owe_step(struct leader *l);   // leader_drain must wait for the instructions that were just sent
void leader_meet(struct leader *l);       // sends a barrier
bool leader_send_next(struct leader *l);  // false: it must wait
uint64_t leader_step(struct leader *l, struct array_operation *op);  // ends what was sent; returns the step
bool leader_drain(struct leader *l);                                 // true: the holders have done all that was sent
bool leader_serve_at_once(struct leader *l, struct array_operation *op);  // true: `pending` needed no holder
// Takes an untrusted DONE, FAULT, DATA, TOTALS, TALLY or PROBED of a holder in the plan. False: it is invalid.
bool leader_take_result(struct leader *l, struct leader_rank *p, const struct array_message *message);
void leader_ask_for_bytes(struct leader *l, const struct leader_entry *e, struct leader_read read,
                          struct kernel_range range, uint32_t *answers);
void leader_finish_operations(struct leader *l);

#endif
