// The audits of a loop: a part of its leader's state (leader.h). An *interval* is the operations between two
// checkpoints, and a *run* one execution of them. An audit runs an interval again from its checkpoint, with each share
// on another member, and compares digests (digest.h). A *probe* is a digest of the arrays that were written since the
// last probe, and the *seal* is one of all that the interval has written.
//
//   OPEN       operations are sent
//   CLOSING    a checkpoint is due, or a value must be audited. The holders finish, and give the seal
//   REPEATING  another run: first the repetition. If that differs, the three traced runs of a dispute follow
//   CLOSED     the interval has passed, or isn't audited. Its checkpoint begins
//
//   OPEN -> CLOSING -> CLOSED -> OPEN
//                   -> REPEATING -> CLOSED   the repetition agrees
//                                -> OPEN     a verdict, or none; the loop goes back to its base
//   The end of an epoch takes CLOSING and CLOSED to OPEN. In REPEATING the run begins anew.
//
// A dispute bisects the difference. The holders of the original run and those of the repetition run the interval with
// probes, which lie closer in each round, until one operation has equal inputs and different results. A third run has
// a third member on the share that differs, and two members outvote one.
//
// The *base* is the state in front of the leader's log. With audits it is the last audited state: later checkpoints lie
// on top of it at the keepers, and don't shorten the log.
//
// Invariants
//   1. The caller's secret chooses an interval only after all holders have given its seal.
//   2. Until a device has passed an audit in this loop, no value that depends on its work reaches the caller, and no
//      checkpoint contains that work. Launches without fixed bits are exempt: no run repeats them.
//   3. In a repetition, no share is on the member that had it. Only two members that agree outvote a device.
//   4. A run that is compared with another one has the same operations, from the same checkpoint.
//   5. If a value that the caller has got comes out differently, it gets no further one until an audit has decided.
//   6. After a verdict, the arrays contain none of the member's work since its last audit, or the loop fails.
//   7. The outvoted member's peer has the verdict before the loop goes on, or fails.
//   8. If a member takes part in both runs, each place has the same blocks of a launch with totals in both, and the
//      places' subtotals are compared. A device that always adds 1 too much would otherwise spoil both totals alike.
#ifndef ARRAYS_AUDIT_H
#define ARRAYS_AUDIT_H

#include "arrays/operation.h"
#include "core/standings.h"
#include "sched/spread.h"

enum {
    LEADER_NAME_SIZE = 64,
    AUDIT_PROBES = 256,              // of a traced run, within its window
    AUDIT_SLOTS = AUDIT_PROBES + 2,  // those, one in front of the window, and one behind it
    AUDIT_SEAL = AUDIT_SLOTS,        // the slot that a seal names
    AUDIT_SECRET_SIZE = 32,
};

struct leader_member {
    uint8_t id[32];
    char name[LEADER_NAME_SIZE];
    uint64_t host, site;
    // ---- of a holder; set them before its GREETING ----
    char device[STANDING_DEVICE_SIZE];
    struct standing standing;  // at the caller's peer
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

// The digests of a PROBED (letters.def).
struct audit_digests {
    uint64_t bytes, work, subtotals;
};

// The properties of a plan's holders on which its cuts depend (cut.h).
struct cut_terms {
    double bytes_per_ns;
    bool needs_ranges;
};

struct audit_run {
    struct spread_plan plan;
    struct cut_terms terms;
    uint32_t devices[ARRAY_HOLDERS_MAX];  // by place, as the next one
    uint8_t work[ARRAY_HOLDERS_MAX];      // enum audit_work
    uint32_t operations;                  // that the holders have got
    uint64_t peak_bytes, sealed_bytes;    // of the open arrays, and of those that the seal covers
    uint64_t values, probes, seal;        // digests; the first is of totals and of the bytes that were read
    uint64_t subtotals;                   // a digest of each holder's own totals, with their places
    bool excludes_gpus;                   // they can't run the blocks of a division that it has kept (cut.h)
    bool has_work, has_launch;            // the latter counts only launches with fixed bits
    bool has_unfixed_launch;
    bool has_new_work;                   // of a device that hasn't passed an audit of such work
    char changed[2 * KERNEL_NAME_SIZE];  // the first operation whose value isn't the one that the caller has got
};

// It starts zeroed, but for the first two fields.
struct leader_audit {
    uint32_t rate;  // of AUDIT_UNIT; 0: the loop has no audits, and all else is unused
    uint8_t secret[AUDIT_SECRET_SIZE];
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
    uint64_t last_serial;           // of the interval
    uint64_t called_ns;             // when the holders that wait meanwhile last had a call
    struct audit_dispute *dispute;  // NULL: the runs haven't differed
    struct spread_plan resumed;     // the plan with which the loop goes on afterwards; `count` 0: there is none
    bool has_passed, resumes_old_plan;
    uint32_t undecided;            // disputes in a row without a verdict
    char failure[ARRAY_WHY_SIZE];  // with which the loop fails once the members have their notes
    bool fails_all_arrays;
    // ---- for the crew ----
    uint64_t passes, verdicts;
};

#endif
