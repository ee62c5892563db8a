// Replay of one trainer's part of a closed round: repeats it here and compares the result with the trainer's commit.
// Missing data is fetched by hash (parameters and dataset from any member, the inner state and the update from their
// trainer), and removed from the store afterwards. It runs on a device with free time, or beside the CPU's other work.
//
//   PARAMS -> STATE -> TEXT -> STEPS -> equal: ended
//                                    -> not: UPDATE, the committed one, to name the first tensor that differs -> ended
//
// Loop's thread.
#ifndef LLM_NODE_TRAIN_REPLAY_H
#define LLM_NODE_TRAIN_REPLAY_H

#include "runs/train/update_code.h"
#include "llm/node/models/held_out.h"
#include "node/parts.h"

struct replay;

enum replay_stage { REPLAY_PARAMS, REPLAY_STATE, REPLAY_TEXT, REPLAY_STEPS, REPLAY_UPDATE, REPLAY_STAGES };
enum replay_source { REPLAY_HERE, REPLAY_FRESH, REPLAY_FETCHED };  // source of a stage's data

enum replay_trouble {
    REPLAY_DONE,         // the part was repeated, and `equal` has the result of the comparison
    REPLAY_NOT_ASKED,    // the stage's data couldn't be requested
    REPLAY_NOT_FETCHED,  // no member delivered it
    REPLAY_NOT_READ,     // it has arrived, but is unusable
    REPLAY_NOT_TAKEN,    // the steps failed
};

struct replay_result {
    enum replay_trouble trouble;
    enum core_err err;          // error of the failure
    enum replay_stage stage;    // stage in which it ended
    char why[CONFIG_WHY_SIZE];  // details of `err`; "": none
    bool equal;                 // the updates are equal
    bool state_differs;         // for runs that keep inner state: the resulting state isn't the one in the commit
    enum shards_verdict shards;
    struct core_hash root;  // root of the update computed here
    // The first tensor that differs; `differs` false: unknown.
    bool differs;
    uint32_t tensor;
    struct core_hash committed_tensor, replayed_tensor;
};

struct replay_task {
    struct local_run *run;     // its profile must fix the bits; it must outlive the replay
    struct manifest manifest;  // the manifest that the round started from
    struct commit commit;
    void (*progress)(void *context, enum replay_stage stage, enum replay_source source);  // called when a stage begins
    void (*ended)(void *context, const struct replay_result *result);  // called once; the replay is freed then
    void *context;
};

// NO_MEMORY. `*out` is set before the first callback, and `ended` may be called before this returns.
CORE_MUST_USE enum core_err replay_start(struct replay **out, struct work_parts *p, const struct replay_task *task);
bool replay_waits(const struct replay *r);  // true: it waits for data
// Stops the callbacks; the replay ends as soon as possible.
void replay_cancel(struct replay *r);

#endif
