// Resting runs. Some time after its end, a run's state, text and unneeded files are freed. Memory keeps a few hashes
// and its line for `mycel runs`. Disk keeps, in the run's folder, its description and decisions (the journal), its last
// parameters and the initial state for a replay of its last rounds. A request for more wakes the run: it is read back,
// and rests again when there has been no request for a while.
//
//   HOME/runs/RUN/ended   written before anything is freed; byte table at the top of finished_runs.c
//
// Loop's thread; the journal and `ended` are written by a worker.
#ifndef LLM_NODE_MODELS_FINISHED_RUNS_H
#define LLM_NODE_MODELS_FINISHED_RUNS_H

#include <jansson.h>

#include "runs/peer.h"
#include "llm/node/models/runs.h"

enum {
    FINISHED_RUNS_LAST_MS = 600000,  // how long the last ended run stays in memory, since a user may look at it
    FINISHED_RUNS_CLEAR_MS = 60000,  // how long members may fetch what they missed of the last round
    FINISHED_RUNS_ASKED_MS = 5000,   // how long a run stays in memory after a request, since another may follow
    FINISHED_RUNS_MANY = 16,         // if more than so many have ended, the oldest rest at once
    FINISHED_RUNS_ROUNDS = 2,        // number of replayable rounds
};

struct finished_runs_run {
    struct core_hash id, dataset;
    uint64_t created_ms;
    char name[RUN_NAME_SIZE];
    char *told;  // its entry in `runs` (docs/reference/json.md)
};

// ---- start and end ----
// Restores a folder of HOME/runs; true: its run rests.
bool finished_runs_restore(struct runs *runs, const struct core_hash *run);
void finished_runs_sort(struct runs *runs);  // after all are restored: sorts them, the oldest first
void finished_runs_close(struct runs *runs);

// Call it once a second, and when a run ends: puts runs to rest when possible.
void finished_runs_tick(struct runs *runs);

const struct finished_runs_run *finished_runs_find(const struct runs *runs,
                                                   const struct core_hash *run);  // NULL: it doesn't rest
// The model that it trained; zero: none.
struct core_hash finished_runs_base(const struct finished_runs_run *run);
struct core_id finished_runs_creator(const struct finished_runs_run *run);
struct core_hash finished_runs_documents(const struct finished_runs_run *run);  // as in run_spec.h
// Its entry in `runs`.
json_t *finished_runs_json(const struct finished_runs_run *run);
// Gets a known run, which is read back if it rests. NULL: failed, `err` has the reason.
struct local_run *finished_runs_wake(struct runs *runs, const struct core_hash *run, enum core_err *err);

// Deletes the rounds that a resting run kept for a follower whose claim has ended.
void finished_runs_trim(struct runs *runs, const struct core_hash *run, uint64_t last_round);
// Removes a resting run from the table.
void finished_runs_forget(struct runs *runs, const struct core_hash *run);

#endif
