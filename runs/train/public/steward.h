// A public run on one of its stewards: a kind of job whose chain has four values for each round. steward.c has the
// design. Pure; one thread.
#ifndef RUNS_TRAIN_PUBLIC_STEWARD_H
#define RUNS_TRAIN_PUBLIC_STEWARD_H

#include "runs/job.h"
#include "runs/train/public/public_state.h"
#include "runs/train/public/public_work.h"

extern const struct job_kind public_kind;  // its `spec` is a struct public_spec

// The driver passes each of these as the result of work (peer_work_done, job_work_done).
enum steward_event_kind {
    STEWARD_WORK_DONE,  // `result`
    // `message` of `from`: a STEWARD_NOTE, or a guest's message with its `block`
    STEWARD_MESSAGE,
    STEWARD_GUEST_GONE,  // the link to `from` is down
    // These come from the mesh's council. The driver may repeat them, and does after a restart.
    STEWARD_APPROVED,  // the run may start; `is_ended`: the council has voted to end it, too
    STEWARD_MIRRORS,   // `mirrors`, as in a GUEST_NOTICE
    STEWARD_MOTION,    // `motion`: the first adopted one whose serial is above the head's `motion_serial`
    STEWARD_SUSPECT,   // the owner asks for a replay of the counted `unit` of `round`
};

struct steward_event {
    enum steward_event_kind kind;
    const struct public_work_result *result;
    struct core_id from;
    const struct message *message;
    struct public_block block;
    struct public_motion motion;
    bool is_ended;
    struct core_hash mirrors;
    uint64_t round;
    uint32_t unit;
    enum core_err *refusal;  // may be NULL; set if the message counts against its sender
};

enum steward_wait {
    STEWARD_WAITS_FOR_VOTE,    // the council hasn't adopted the run, or another run goes first
    STEWARD_WAITS_FOR_INPUTS,  // the data, the first model, or the key for address blocks
    STEWARD_CATCHES_UP,
    STEWARD_WAITS_FOR_SEALS,
    STEWARD_WAITS_FOR_OPENINGS,
    STEWARD_WAITS_FOR_UPDATES,
    STEWARD_WAITS_FOR_OWN_UNIT,
    STEWARD_SUMS,
    STEWARD_COMPUTES_AGAIN,      // its result differs from a verdict
    STEWARD_WAITS_FOR_STEWARDS,  // it has done its part of this height
    STEWARD_IS_IDLE,             // the run has finished
};

// The latest unit for which a steward's result differed from the verdict.
struct steward_difference {
    uint64_t round;  // 1 more than the unit's; 0: there was none
    uint32_t unit;
};

// The pointers are valid until the next event.
struct steward_status {
    const struct public_spec *spec;
    const struct public_manifest *head;  // the last manifest whose state this peer has; NULL: none yet
    const struct public_state *state;
    enum steward_wait wait;
    uint64_t until_ms;        // the latest end of that wait; 0: unknown
    uint32_t linked, sealed;  // guests that are linked to this peer, and that have sent it a seal in this round
    bool is_replaying;
    const struct steward_difference *differences;  // by index among the head's stewards
    enum core_err err;                             // of the last work that keeps failing, with ..
    const char *why;                               // .. its details
};
struct steward_status steward_status(const struct job *job);
// The decided manifests. Each call of it ends the life of chain_decision's bytes.
struct public_history steward_history(const struct job *job);
// This steward's own replay of a unit, while it remembers it: until the next STEWARD_SUSPECT. False: there is none.
bool steward_suspected_result(const struct job *job, uint64_t round, uint32_t unit, struct public_result *result);

#endif
