// A run's manifest: the state that its members agree on after each round. The decided value is its bytes, and their
// hash identifies it. Pure; any thread.
#ifndef RUNS_TRAIN_MANIFEST_H
#define RUNS_TRAIN_MANIFEST_H

#include "runs/train/run_spec.h"
#include "runs/run_requests.h"
#include "runs/train/update/epoch_order.h"

enum {
    MANIFEST_LIMIT = 16 * 1024,  // bytes
    MANIFEST_OLD_VERSION = 2,    // the first byte in runs of level 0
    MANIFEST_VERSION = 3,
    MANIFEST_PACED_VERSION = 4,   // in runs where trainers' shares follow their speed
    MANIFEST_LINE_VERSION = 5,    // in runs whose rounds follow the line
    MANIFEST_SPARSE_VERSION = 6,  // in runs whose updates may be sparse
    MANIFEST_EPOCHS = 16,         // added to the version in runs with epochs
    RUN_TIME_PART = 20,           // a remaining time below this part of the run's time isn't worth a round
};

// Type of a decided value, its second byte.
enum value_kind { VALUE_CUT = 1, VALUE_MANIFEST = 2 };

struct manifest {
    // 0: the run's description has level 0, and the fields at the end don't exist; otherwise 1, 2 where `windows`
    // exists, 3 where the three fields behind it exist, too, or 4 with `sparse`.
    uint32_t level;
    struct core_hash run;
    uint64_t height;            // height of its decision; 0 for the genesis, which the spec implies
    uint64_t round;             // number of completed rounds; a change of state keeps it
    uint32_t attempt;           // attempt of the cut that led to it
    struct core_hash previous;  // hash of the previous manifest's bytes; zero for the genesis
    struct core_hash cut;       // hash of the cut's bytes; zero for the genesis
    struct core_hash params;    // params_hash
    struct core_hash outer;     // outer state's hash
    uint64_t tokens;            // tokens trained on so far
    double loss;                // mean training loss of the last round, nats a token; 0 for the genesis
    uint64_t val_round;         // round after which held-out loss was last measured; 0: never
    double val_loss;
    enum run_state state;
    uint32_t tensors;
    uint32_t member_count;
    struct run_member members[RUN_MEMBERS_MAX];  // the electorate, ascending by slot
    int8_t exponents[TENSORS_MAX];               // exponent of each tensor's power-of-two scale, for the next round
    uint64_t elapsed_ms;                         // duration of all rounds so far, as measured by the proposer of each
    uint64_t val_slots;                          // slots of the members whose parts val_loss is the mean of
    uint16_t windows[RUN_MEMBERS_MAX];  // by slot: windows a step in the next round; 0: the model's batch (pace.h)
    uint64_t first_step;                // steps of all rounds so far
    uint32_t send_ms, step_us;          // times that set the next round's steps (line.h); 0: not measured
    bool sparse;                        // the next round's updates are (update_code.h)
    bool has_epochs;
    struct epoch_ranges unread;  // epochs.h
};

// A round's steps, and their place in the schedule of the rate (runs/train/update/schedule.h).
struct round_steps {
    uint64_t first, total;  // of the run: before this round, and in all as far as it can be known
    uint32_t count;         // at least 1
    uint32_t ramp;
};

// The manifest of round 0.
void manifest_genesis(struct manifest *m, const struct run_spec *spec, const struct core_hash *run);

// The run's number of rounds, as far as it can be known after `m`.
uint64_t manifest_rounds(const struct manifest *m, const struct run_spec *spec);
// Steps to go in a run whose rounds follow the line. With a time limit that is an estimate, in whole rounds.
uint64_t manifest_steps_left(const struct manifest *m, const struct run_spec *spec);
// The steps of the round that `m` opens.
struct round_steps manifest_steps(const struct manifest *m, const struct run_spec *spec);
// Has a round closed with a training loss? Programs that don't know theirs report 0.
bool manifest_has_loss(const struct manifest *m, const struct run_spec *spec);

void manifest_encode(struct writer *w, const struct manifest *m);
// UNKNOWN_VERSION, TRUNCATED, MALFORMED.
CORE_MUST_USE enum core_err manifest_decode(struct slice bytes, struct manifest *m);
// Hash of its canonical bytes, which the next manifest has as `previous`.
struct core_hash manifest_hash(const struct manifest *m);

#endif
