// Work requests of a round to workers and the blob store, and their results. The round never holds bulk data: the code
// that performs its effects (`node/`, the simulator) stores blobs by key, and the round refers to the keys.
//
// EFFECT_WORK carries one of the structs below; kind_of says which. The round may request the same work again, after a
// full disk or a restart: then answer again, with the stored result or by repeating the work; the bits are the same.
// Work may finish in any order. The round ignores results that it doesn't need any more.
#ifndef RUNS_TRAIN_WORK_H
#define RUNS_TRAIN_WORK_H

#include "gossip/reduce/blob.h"
#include "runs/train/manifest.h"

// EFFECT_WORK's kind_of; WORK_REDUCE (2) is of gossip/reduce/blob.h.
enum work_kind {
    WORK_TRAIN = 1,    // struct work_train
    WORK_APPLY = 3,    // struct work_apply
    WORK_FETCH = 4,    // struct work_fetch
    WORK_DROP = 5,     // struct work_drop; no result
    WORK_MEASURE = 6,  // struct work_measure
    WORK_HURRY = 7,    // struct work_hurry; no result of its own
    WORK_PROGRAM = 8,  // never requested: its result says that this peer's program has come or gone
};

enum program_presence { PROGRAM_NONE, PROGRAM_LAUNCHED, PROGRAM_BY_HAND };

// Takes the round's inner steps from the parameters of manifest `round`. Afterwards the blob store has each shard s of
// the update under (run, round, attempt, BLOB_CONTRIBUTION, 0, 0, s, slot): elements tree_shard_range(elements,
// shards, s), as update_encode writes them. A new residual is durable before the result is reported. The new inner
// state is pending: it is stored separately, by round, until WORK_APPLY says whether it counts.
struct work_train {
    struct core_hash run;
    struct core_hash params_hash;
    uint64_t round;
    uint64_t elements;
    struct round_steps steps;
    uint32_t slot;
    uint32_t windows;  // windows a step, from the round's manifest
    uint32_t attempt;  // the round's collecting attempt; the bits don't depend on it
    uint32_t most;     // number of steps to take, if it was announced before; 0: all
    uint32_t shards;
    uint32_t tensors;
    bool fresh;          // start from a fresh inner state; else from the one stored for `round`
    bool carries;        // the work results in an inner state for the next round
    bool audit;          // another trainer's part of an earlier round: store nothing, only report the result
    bool gives_buffers;  // all members take this program's buffers (program_update.h)
    int8_t exponents[TENSORS_MAX];
    struct epoch_share share;  // in a run with epochs
    bool sparse;
    // The residual to add; zero: none. A trainer that lacks it adds none. An auditor fetches it from `trainer` during
    // the steps, and gives up after them, but not before `patience_ms`.
    struct core_hash residual;
    struct core_id trainer;
    uint64_t patience_ms;
};

// Ends this peer's WORK_TRAIN of `round` with the steps that it has taken, but at least one.
struct work_hurry {
    struct core_hash run;
    uint64_t round;
    bool may_be_empty;  // a program that has taken no step isn't waited for
};

// The outer step. It applies the result's shards (blobs `top` with shard 0 to shards - 1, `bits` wide) to the
// parameters of manifest `round`, which gives those of `round` + 1. Report the result only when the parameters, the
// outer state and, with keep_inner, the pending inner state of `round` are durable (fsynced), filed under (round + 1,
// attempt, params_hash). Keep those of `round` until a WORK_DROP names a later round. If the same work is requested
// again, with the same params_hash as its result, change nothing: the stored inner state stays. The outer step needn't
// wait for running training, which may be stopped without keep_inner.
struct work_apply {
    struct blob_key top;
    struct core_hash params_hash;  // parameters of manifest `round`
    uint64_t round;
    uint64_t elements;
    uint64_t weight;  // sum of all weights, for the mean
    uint32_t attempt;
    uint32_t shards;
    uint32_t bits;
    uint32_t tensors;
    bool sparse;      // the updates were
    bool keep_inner;  // the pending inner state counts; false: delete it
    bool evaluate;    // measure the held-out loss, too; runs from level 1 on use WORK_MEASURE instead
    int8_t exponents[TENSORS_MAX];
};

enum work_fetched {
    // `object` is the spec's dataset, or zero for this peer's own text; report once training can start
    FETCH_DATASET = 1,
    // `object` and `outer` are those of manifest `round`; store them durably before the report. In round 0, compute
    // them from the spec's seed instead and check the hash. They are filed without inner state, unless WORK_APPLY has
    // produced the same parameters meanwhile: then change nothing.
    FETCH_PARAMS = 2,
};

struct work_fetch {
    struct core_hash run;
    struct core_hash object;  // store's object root
    struct core_hash outer;   // hash of the outer state (llm/model/outer.h)
    bool finished;            // the run has ended: the parameters are enough
    uint64_t round;
    uint32_t what;  // enum work_fetched
};

// Measures this peer's part of the held-out loss of manifest `round`'s parameters: of the `windows` evenly spaced
// windows it reads every `stride`-th, starting with `first`; of this peer's own text it reads all. It reads at least
// one window, and then as many as the time allows.
struct work_measure {
    struct core_hash run;
    struct core_hash params_hash;
    uint64_t round;
    uint32_t windows, first, stride;
    uint32_t most;     // limit for the windows of its part, counted from the first; 0: all
    uint64_t most_ms;  // time limit; 0: none
};

// Deletes blobs, parameters and pending states of rounds below `before_round`; training for these rounds may be
// stopped. UINT64_MAX: the run has ended; keep only the head's parameters.
struct work_drop {
    struct core_hash run;
    uint64_t before_round;
    // Exceptions for peers that catch up (closed_rounds.h). They give way if memory or disk space is short.
    uint64_t kept_states;   // bit i: the state of round `before_round` - i stays
    uint32_t kept_sums;     // the sums (BLOB_PARTIAL) of so many rounds below `before_round` stay
    uint64_t kept_updates;  // bit i: the contributions of round `before_round` - i stay, which is one of those
};

static inline bool work_drop_keeps_state(const struct work_drop *drop, uint64_t round)
{
    const uint64_t age = drop->before_round - round;
    return age < 64 && drop->kept_states >> age & 1;
}

// Result of any work. Fill in `kind`, `err` and the work's identity (run, round, attempt, and for a sum its key); the
// kind defines the other fields. If `err` isn't OK, the round retries later and names the error in its waiting list.
struct work_result {
    uint32_t kind;  // WORK_*
    enum core_err err;
    struct core_hash run;
    uint64_t round;
    uint32_t attempt;
    union {
        struct {
            struct core_hash update_root;  // tensors_hash_update
            struct core_hash state_in, state_out;
            struct core_hash shards[TREE_SHARD_MAX];  // as in the commit
            struct core_hash digest;                  // an audit's commit_digest; zero: it didn't get the residual
            double loss;                              // mean, nats a token
            uint64_t tokens;                          // tokens of the round
            uint64_t weight;                          // tokens a step
            // for a text that stays with this peer (commit.h): a commitment to it, ..
            struct core_hash text_root;
            uint64_t text_tokens;  // .. and the number of tokens for training
            // hash of every step's loss: only a peer that took the steps can know it
            struct core_hash trace;
            bool audit;
            uint64_t step_us;  // a program's time for a step; 0: there is no new measurement
        } train;
        enum program_presence program;
        struct {
            struct blob_key key;
        } reduce;
        struct {
            struct core_hash params_hash, outer_hash;
            bool evaluated;
            double val_loss;                // nats a token
            int8_t exponents[TENSORS_MAX];  // scales of the next round
        } apply;
        struct {
            uint32_t windows;  // windows that were read; 0: the text has fewer windows than the run has members
            double loss;       // their mean loss, nats a token
        } measure;
        struct {
            uint32_t what;  // enum work_fetched
            struct core_hash object;
            bool no_text;  // the run needs a text of this peer's own, and there is no usable one
        } fetch;
    };
};

#endif
