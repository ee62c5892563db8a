// Manifest of a public run: the decided value that closes one round and opens the next. Rounds count from 0 and never
// repeat: a run that goes back opens a new round with an earlier model. Pure; any thread.
#ifndef RUNS_TRAIN_PUBLIC_PUBLIC_MANIFEST_H
#define RUNS_TRAIN_PUBLIC_PUBLIC_MANIFEST_H

#include "runs/train/public/public_spec.h"

enum { PUBLIC_VERDICTS_MAX = 16, PUBLIC_MANIFEST_LIMIT = 12 * 1024 };
#define PUBLIC_NO_ROUND UINT64_MAX
#define PUBLIC_LOSS_MAX 1e9

// Each round has four heights of the chain, in this order.
enum public_phase { PUBLIC_MANIFEST, PUBLIC_SEALS, PUBLIC_OPENINGS, PUBLIC_CUT, PUBLIC_PHASES };
static inline uint64_t public_height(uint64_t round, enum public_phase phase)
{
    return 1 + PUBLIC_PHASES * round + phase;
}
static inline uint64_t public_round_of(uint64_t height)
{
    return (height - 1) / PUBLIC_PHASES;
}
static inline enum public_phase public_phase_of(uint64_t height)
{
    return (enum public_phase)((height - 1) % PUBLIC_PHASES);
}

enum public_stage {
    PUBLIC_TRAINING,
    PUBLIC_SETTLING,  // no units any more, but a late opening or a replay can still prove one wrong
    PUBLIC_FINISHED,  // only a later proof or a vote of the stewards brings another round
};
enum public_ending { PUBLIC_COMPLETE, PUBLIC_STOPPED, PUBLIC_DIVERGED };  // by its rounds, a vote, or a non-finite loss

struct public_model {
    uint32_t trained;                // outer steps so far: the clock of the rate's schedule
    uint64_t units;                  // units in those steps
    struct core_hash params, outer;  // roots of objects, as in runs/train/manifest.h
    uint32_t tensors;
    int8_t exponents[TENSORS_MAX];  // scales of the updates that start from it
};

// The result of a unit. A steward whose training wasn't finite reports zeros.
struct public_result {
    struct core_hash update;  // root of an object
    double loss;
};

// Stewards' result for a unit of this or an earlier round.
struct public_verdict {
    uint64_t round;
    uint32_t unit;
    struct public_result result;
};

// The guests whose owners the stewards know, ascending by id.
struct public_vouches {
    uint32_t count;
    struct public_vouch {
        struct core_id guest;
        uint64_t owner;  // a tag that is equal for the guests of one owner; 0: the guest was excluded in this run
    } items[PUBLIC_VOUCHED_MAX];
};

// What the stewards have voted for in the mesh's council.
enum public_motion_kind {
    PUBLIC_NO_MOTION,
    PUBLIC_SET_HONEST,
    PUBLIC_GO_BACK,
    PUBLIC_STOP,
    PUBLIC_REPLACE,
    PUBLIC_SET_ROUNDS,  // since 2.1, as the next ones
    PUBLIC_SET_DEADLINE,
    PUBLIC_SET_VOUCHES,
};
struct public_motion {
    enum public_motion_kind kind;
    uint64_t serial;                // the council's height at which it closed
    uint64_t value;                 // the number that it sets; GO_BACK: the first round that becomes void
    struct core_id leaves, joins;   // REPLACE
    struct public_vouches vouches;  // SET_VOUCHES: all that hold from now on
};

struct public_manifest {
    struct core_hash run;
    uint64_t round;             // the round that it opens
    struct core_hash previous;  // hash of the last manifest's bytes; zero in round 0
    uint64_t time_ms;           // Unix time: the median of the stewards' clocks
    enum public_stage stage;
    enum public_ending ending;  // why it ends, or will
    struct public_stewards stewards;
    uint64_t motion_serial;  // of the last motion that was carried out
    uint32_t honest;         // as the stewards state it
    uint32_t delivered;      // counted guests that opened a result in the last round
    uint32_t guests;         // counted guests; with PUBLIC_PLACES, honest ones may be locked out
    uint32_t cases;          // disputes and challenges that wait for a replay
    uint32_t units;          // of this round; 0 unless it is TRAINING
    // The earliest round in the model that a later proof has shown wrong; PUBLIC_NO_ROUND: none.
    uint64_t wrong_round;
    // The model is that of this round's manifest, and all rounds from it on are void; PUBLIC_NO_ROUND: it went on.
    uint64_t back_round;

    // ---- the last round ----
    uint64_t counted, disputed;                      // sets of units
    struct public_result results[PUBLIC_UNITS_MAX];  // by unit, for the counted ones; else zeros
    uint32_t verdict_count;
    struct public_verdict verdicts[PUBLIC_VERDICTS_MAX];  // of replays, ascending by round and unit

    // ---- from work (public_work.h) ----
    struct core_hash step;  // root of the object that leads from the last manifest's model to this; zero: no step
    struct public_model model;
    double held_out_loss;    // of the model, if the step measured it; else 0
    struct core_hash state;  // root of the object with the run's state (public_state.h); zero in round 0

    // ---- since 2.1; zeros under the rules of 2.0 ----
    enum public_rules rules;
    uint32_t rounds, deadline_ms;  // as votes have left them: ask public_rounds and public_deadline_ms
    uint32_t ready;                // honest guests that this round counts on
    uint32_t vouched;              // owners whose vouched guests opened a result in the last round of training
    bool is_vouched_only;          // it has more units than `ready` allows, so only vouched guests confirm one
    uint32_t warm_up;              // number of this round in the warm-up, from 1; 0: that is over
    // 1 more than the earliest round in the model with a unit that rests on excluded guests alone, and waits for its
    // replay; 0: there is none.
    uint64_t unchecked;
};

// Gets the manifest that opened a round. False: it isn't known.
struct public_history {
    bool (*manifest_at)(void *context, uint64_t round, struct public_manifest *out);
    void *context;
};

void public_manifest_first(struct public_manifest *m, const struct public_spec *spec, const struct core_hash *run);
void public_manifest_encode(struct writer *w, const struct public_manifest *m);
// UNKNOWN_VERSION, TRUNCATED, MALFORMED.
CORE_MUST_USE enum core_err public_manifest_decode(struct slice bytes, struct public_manifest *m);
struct core_hash public_manifest_hash(const struct public_manifest *m);
// The run's outer steps, and the time for a round's seals. `m` may be NULL, before the first manifest.
uint32_t public_rounds(const struct public_spec *spec, const struct public_manifest *m);
uint32_t public_deadline_ms(const struct public_spec *spec, const struct public_manifest *m);
// False: its model holds a wrong unit, or one that waits for its check.
bool public_manifest_is_result(const struct public_manifest *m);
// The mean training loss of the last round's counted units; 0: there were none.
double public_manifest_loss(const struct public_manifest *m);
// Has the run gone back to `round` or an earlier one since, up to the manifest of `head`?
bool public_round_is_void(const struct public_history *history, uint64_t round, uint64_t head);
// For JSON: "training", "settling", "finished"; "complete", "stopped", "diverged".
const char *public_stage_name(enum public_stage stage);
const char *public_ending_name(enum public_ending ending);

bool public_result_equal(const struct public_result *a, const struct public_result *b);
void public_result_write(struct writer *w, const struct public_result *result);
struct public_result public_result_read(struct reader *r);
// A count, and verdicts that ascend by round and unit.
void public_verdicts_write(struct writer *w, const struct public_verdict *verdicts, uint32_t count);
uint32_t public_verdicts_read(struct reader *r, struct public_verdict verdicts[PUBLIC_VERDICTS_MAX]);
int public_verdict_compare(const void *a, const void *b);  // for qsort
void public_vouches_write(struct writer *w, const struct public_vouches *vouches);
void public_vouches_read(struct reader *r, struct public_vouches *vouches);
const struct public_vouch *public_vouch_find(const struct public_vouches *vouches, const struct core_id *guest);

#endif
