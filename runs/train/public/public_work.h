// Work that a public run's stewards and guests request from their driver (EFFECT_WORK), and its results. The machines
// never hold bulk data: models, updates and steps are objects of the store. The driver answers each request once, in
// any order, except a DROP and the work that a DROP has cancelled. The machines repeat failed work.
#ifndef RUNS_TRAIN_PUBLIC_PUBLIC_WORK_H
#define RUNS_TRAIN_PUBLIC_PUBLIC_WORK_H

#include "core/effect.h"
#include "runs/train/public/public_manifest.h"

enum {
    PUBLIC_KEPT_ROUNDS = 8,  // latest rounds whose models the stewards offer, and whose manifests a guest keeps
    PUBLIC_SOURCES_MAX = PUBLIC_STEWARDS_MAX,
    PUBLIC_WHY_SIZE = 256,
};

// The cause for which a run doesn't go on, as a steward tells its guests.
enum public_delay { PUBLIC_NO_DELAY, PUBLIC_LACKS_INPUTS, PUBLIC_LACKS_QUORUM, PUBLIC_WORK_FAILS, PUBLIC_DELAYS };

enum public_work_kind {
    // Stores the request's bytes durably as an object of one part: `object`.
    PUBLIC_WORK_PUT = 0x400,
    // Gets such an `object` of at most `size_limit` bytes from the store, else from `sources`, and stores it durably:
    // `bytes`.
    PUBLIC_WORK_GET,
    // Gets the run's data and its pretrained model from `sources`, and checks that this peer can train it. A steward
    // gets the model of round 0 and all shards, too, and since 2.1 the key for address blocks: `bytes`.
    PUBLIC_WORK_INPUTS,
    // Gets the model of `round` into the store (public_route.h), and its shards. A guest asks its mirrors first, here
    // and for INPUTS, while they deliver within `patience_ms`.
    PUBLIC_WORK_MODEL,
    // Trains `unit` from the model of `round`, and stores the update: `result`. A replay first gets that model, as
    // MODEL does, stores no update, and delays no other work. NON_FINITE is the unit's own result.
    PUBLIC_WORK_TRAIN,
    // Gets the update `object` of `round` into the store, from `sources` alone, within `patience_ms`. MALFORMED: it
    // doesn't have an update's sizes and range.
    PUBLIC_WORK_UPDATE,
    // Sums the stored `updates`, and takes the outer step from the model of `round`. Stores the step and the new model
    // durably: `object`, `model`, `held_out_loss`.
    PUBLIC_WORK_SUM,
    // `round` has begun. Cancels the work of earlier rounds but for replays and MODEL, and deletes what no one needs
    // any more: updates before the last round's, states and undecided lists before the last round's, and old models.
    PUBLIC_WORK_DROP,
};

// The payload of the effect. For a PUT, the bytes follow it.
struct public_work {
    enum public_work_kind kind;
    uint64_t serial;
    struct core_hash run;
    uint64_t round;  // the round that it belongs to
    uint32_t unit;
    bool is_replay, is_on_processor;
    struct core_hash object;
    uint64_t size_limit, patience_ms;
    uint32_t source_count;
    struct core_id sources[PUBLIC_SOURCES_MAX];  // the preferred one first
    uint32_t update_count;
    struct core_hash updates[PUBLIC_UNITS_MAX];  // ascending by unit
};

struct public_work_result {
    uint64_t serial;
    enum core_err err;
    char why[PUBLIC_WHY_SIZE];  // details of `err` for a person; "": none
    struct core_hash object;
    struct slice bytes;  // valid during the call
    struct public_result result;
    const struct public_model *model;  // valid during the call
    double held_out_loss;
};

// A request in progress, or a failed one that waits for its next try.
struct public_request {
    uint64_t serial;  // 0: none is in progress
    uint64_t retry_ms;
    uint32_t failures;
};
static inline bool public_request_is_due(const struct public_request *r, uint64_t now_ms)
{
    return !r->serial && now_ms >= r->retry_ms;
}
// Is this the request's result? Then the request has ended, and a failed one is due again after a growing pause.
bool public_request_ends(struct public_request *r, const struct public_work_result *result, uint64_t now_ms);

#endif
