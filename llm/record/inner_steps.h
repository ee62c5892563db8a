// A trainer's inner steps of one round. Training and its later verification both use this code, so
// that the same run, round, slot, parameters and state give
// the same update. On a device's thread.
#ifndef LLM_RECORD_INNER_STEPS_H
#define LLM_RECORD_INNER_STEPS_H

#include <stdatomic.h>
#include <stdbool.h>

#include "runs/train/manifest.h"
#include "llm/model/trainer.h"

struct inner_steps {
    const struct run_spec *spec;
    const struct dataset *data;
    uint64_t round;
    struct round_steps steps;  // from the round's manifest (manifest_steps)
    uint32_t slot;
    uint32_t windows;               // windows a step, from that manifest (pace_windows)
    uint32_t most;                  // number of steps to take, from the commit (commit_steps); 0: all
    struct epoch_share share;       // from that manifest (epochs_share)
    const float *params;            // parameters of the manifest that the round starts from, ..
    const int8_t *exponents;        // .. and its scales
    bool sparse;                    // as in that manifest
    struct inner_state *state;      // the state that the commit's state_in names; becomes the one that state_out names
    int8_t *update;                 // output: spec->elements values
    bool (*enough)(void *context);  // as in struct train_task
    bool (*preparing)(void *context);  // the same
    const _Atomic bool *cancelled;     // for inner_steps_take: ends the steps, ..
    const _Atomic bool *hurried;       // .. ends them as soon as one is done, may be NULL, ..
    void (*step)(void *context);       // .. is called after each step, may be NULL, ..
    void *step_context;
    // .. and receives a hash of all steps' losses, which only a peer that took the steps can know
    struct core_hash trace;
};

// Runs the steps with a trainer for the run's model and profile; returns the trainer's errors. `hook` may be NULL.
CORE_MUST_USE enum core_err inner_steps_by(const struct inner_steps *s, struct trainer *trainer, trainer_hook *hook,
                                           void *context, struct train_result *result);

#endif
