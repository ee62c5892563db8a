// The private state of audits (audits.h). audits.c has the intervals, auditors.c the devices and their plans, and
// disputes.c the way from a difference to a verdict. No other file includes it.
#ifndef HIP_ARRAYS_LEADER_AUDITS_STATE_H
#define HIP_ARRAYS_LEADER_AUDITS_STATE_H

#include "hip/arrays/leader/audits.h"

enum {
    AUDIT_PROBES = 256,              // of a traced run, within its window
    AUDIT_SLOTS = AUDIT_PROBES + 2,  // those, one in front of the window, and one behind it
    AUDIT_SEAL = AUDIT_SLOTS,        // the slot that a seal names
};

// A member's device that has had a holder in this loop.
struct audit_device {
    struct leader_member member;
    uint32_t passes;          // audits in which it has run launches
    bool has_passed;          // any audit, also one of only fills and copies
    bool has_unaudited_work;  // in a checkpoint, since its last pass
    bool is_buried;           // some of that work is in the base, so it can't be undone
    bool is_outvoted;
};

enum audit_work { AUDIT_NO_WORK, AUDIT_TRANSFERS, AUDIT_LAUNCHES };

// The digests of a PROBED (messages.def).
struct audit_digests {
    uint64_t bytes, work, subtotals;
};

struct audit_run {
    struct spread_plan plan;
    struct partition_terms terms;
    uint32_t devices[ARRAY_HOLDERS_MAX];  // by place, as the next one
    uint8_t work[ARRAY_HOLDERS_MAX];      // enum audit_work
    uint32_t operations;                  // that the holders have got
    uint64_t peak_bytes, sealed_bytes;    // of the open arrays, and of those that the seal covers
    uint64_t values, probes, seal;        // digests; the first is of totals and of the bytes that were read
    uint64_t subtotals;                   // a digest of each holder's own totals, with their places
    bool excludes_gpus;                   // they can't run the blocks of a division that it has kept (partition.h)
    bool has_work, has_launch;            // the latter counts only launches with fixed bits
    bool ends_launch;                     // such a one, and not only some of its ranges
    bool has_unfixed_launch;
    bool has_new_work;                   // of a device that hasn't passed an audit of such work
    char changed[2 * KERNEL_NAME_SIZE];  // the first operation whose value isn't the one that the caller has got
};

struct leader_audit {
    enum { AUDIT_OPEN, AUDIT_CLOSING, AUDIT_REPEATING, AUDIT_CLOSED } state;
    struct audit_device *devices;
    uint32_t device_count;
    // ---- the choice ----
    uint64_t draws;
    uint32_t group_size, position, chosen;  // one interval of each group is audited
    bool is_owed;                           // an interval was chosen, and none has passed since
    bool audits_all;                        // a difference had no verdict
    // ---- the present run ----
    struct audit_run run;
    struct array_operation *held;  // the interval's last one, whose value waits for the audit; NULL: none
    uint64_t probes;               // that were sent, with seals
    bool is_sealed, has_epoch;     // the seal was asked for; in REPEATING, the run has begun
    // ---- the present audit ----
    struct audit_run original;
    uint64_t last_position;         // of the interval
    uint64_t called_ns;             // when the holders that wait meanwhile last had a call
    struct audit_dispute *dispute;  // NULL: the runs haven't differed
    struct spread_plan resumed;     // the plan with which the loop goes on afterwards; `count` 0: there is none
    bool has_passed, resumes_old_plan;
    uint32_t undecided;            // disputes in a row without a verdict
    char failure[ARRAY_WHY_SIZE];  // with which the loop fails once the members have their notes
    bool fails_all_arrays;
    uint32_t outvoted_holders;  // that aren't dismissed yet
};

// ---- audits.c ----
bool leader_have_one_result(const struct audit_run *a, const struct audit_run *b);

// ---- auditors.c; a `device` is an index among `devices` ----
bool leader_are_one_member(const struct leader *l, uint32_t device, uint32_t other);
void leader_tell_outcome(struct leader *l, uint32_t device, enum warm_audit outcome);
void leader_keep_holders(struct leader *l);  // those outside the plan, which their lenders would end as idle
bool leader_awaits_receipt(const struct leader *l);
bool leader_dismiss_outvoted(struct leader *l);  // false: one still owes its receipt
bool leader_have_same_shares(const struct spread_plan *a, const struct spread_plan *b);
// The devices of an earlier run, at the same places. False: one has no holder.
bool leader_plan_as(const struct leader *l, const struct audit_run *run, struct spread_plan *plan);
// Keeps the shares of the runs in `avoided`, which ends with NULL, and puts them on other members than these had: all
// shares, or only that of a place which isn't -1. If that is impossible, it takes other members with any shares.
bool leader_plan_auditors(struct leader *l, const struct audit_run *const *avoided, int only_place,
                          struct spread_plan *plan);

// ---- disputes.c ----
void leader_open_dispute(struct leader *l);
// For its next run. False: the leader lacks a third member, or has given up the dispute.
bool leader_plan_trace(struct leader *l, struct spread_plan *plan);
void leader_begin_trace(struct leader *l);                        // in a new epoch
uint16_t leader_slot_of(const struct leader *l, uint32_t index);  // of the run's operation with that index
// Adds digests to a slot: `bytes` to the sum of all holders, and `work` to that of `p`, unless it is NULL.
void leader_trace(struct leader *l, uint32_t slot, const struct leader_rank *p, struct audit_digests digests);
void leader_end_trace(struct leader *l);
void leader_give_up_dispute(struct leader *l, const char *cause);

#endif
