// The public runs of this peer, with the data that their machines never hold: objects, text and model. A steward and a
// guest share all of this, and differ in their `public_role`. Loop's thread; a worker reads only a run's `spec` and its
// opened `text`, and uses its `leases`.
//
//   found in the home --public_runs_get--> described --public_run_end--> ending --tasks and objects gone--> freed
#ifndef LLM_NODE_PUBLIC_PUBLIC_RUNS_H
#define LLM_NODE_PUBLIC_PUBLIC_RUNS_H

#include "llm/node/models/run_text.h"
#include "llm/node/public/model_state.h"
#include "llm/node/public/offered_objects.h"
#include "core/mirrors.h"
#include "node/compute/worker.h"
#include "node/parts.h"
#include "runs/train/public/public_work.h"

struct public_run;

// The machine that asks for a run's work.
struct public_role {
    bool is_steward;
    struct public_history (*history)(void *own, const struct public_run *run);
    void (*done)(void *own, const struct public_run *run, const struct public_work_result *result);
    // A steward's: a round has begun, or a model or an input has come into the store.
    void (*changed)(void *own, struct public_run *run);
    bool (*is_counted)(void *own);  // a guest's, for MYCEL_FAULT=cheat
};

// A steward's progress through the run's decisions (archive.h).
struct public_archive {
    uint64_t leased;     // up to this height, the objects are leased, ..
    uint64_t checked;    // .. this pass has looked for them, ..
    uint64_t held;       // .. and they are all here
    uint64_t first_gap;  // the first height of this pass with an object that nobody delivered; 0: none
    bool is_behind;      // it has more to do at once
    bool is_fetching;
    uint64_t retry_ms;
};

struct public_run {
    struct worker_job sweep;  // first
    struct public_runs *all;
    struct public_run *next;
    struct core_hash id;
    bool has_spec, is_ending, is_sweeping, is_storing, fetches_ahead;
    struct public_spec spec;
    struct leases leases;
    uint64_t round;               // of the last DROP
    uint64_t swept_round;         // the leases that ran out before it have ended, or are ending
    struct run_text text;         // opened by INPUTS
    uint64_t input_bytes;         // of the data and the pretrained model; 0: not known yet
    struct model_state *model;    // the latest one; NULL: it isn't in memory
    const struct device *device;  // of the last unit
    uint64_t unit_us;             // time of the last unit
    struct public_task *tasks;
    struct public_model stored;  // a guest's latest model in the store
    struct core_hash summed[3];  // the step and the model of a steward's last sum, which may not be decided yet
    struct public_archive archive;
    // Before a steward's vote: its inputs are being fetched, are all here, or have failed for that cause.
    enum { VOTE_UNPREPARED, VOTE_PREPARING, VOTE_PREPARED, VOTE_FAILED } vote;
    enum core_err vote_err;
    char vote_why[PUBLIC_WHY_SIZE];
};

struct public_runs {
    struct work_parts *parts;
    const struct public_role *role;  // NULL: the mesh isn't public
    void *own;                       // of the role
    struct lease_book book;
    struct offered_objects offers;
    struct public_run *first;
    // A guest's: the mirrors that it may use now, and workers for their downloads, the second one for those ahead.
    struct mirrors mirrors;
    struct worker mirror_workers[2];
    uint32_t mirror_worker_count;
    bool is_stopping;
    bool is_verifying;  // a command waits for a replay
};

// Does the error say that this machine can't do the work, however often it tries?
static inline bool public_error_is_refusal(enum core_err err)
{
    return err == CORE_ERR_NO_MEMORY || err == CORE_ERR_NO_SPACE || err == CORE_ERR_UNSUPPORTED ||
           err == CORE_ERR_UNKNOWN_VERSION;
}

// Finds the runs that have objects in the home.
void public_runs_open(struct public_runs *all, struct work_parts *parts, const struct public_role *role, void *own);
void public_runs_stop(struct public_runs *all);
void public_runs_close(struct public_runs *all);  // after the workers have stopped
struct public_run *public_runs_find(const struct public_runs *all, const struct core_hash *id);
// Finds or adds a run. NULL: there is no memory, or its data is still being deleted.
struct public_run *public_runs_get(struct public_runs *all, const struct core_hash *id, const struct public_spec *spec);
// Cancels the run's work, and deletes its objects.
void public_run_end(struct public_run *run);
// Starts to delete the objects whose leases have run out, unless that is under way. It frees a run that has ended.
void public_run_sweep(struct public_run *run);
void public_runs_second(struct public_runs *all);
// The stewards of the mesh's roster.
void public_runs_stewards(const struct public_runs *all, struct public_stewards *out);

#endif
