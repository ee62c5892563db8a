// Trainer on one device: computes a round's inner steps, evaluates models, and repeats another trainer's steps to
// verify them. One owner, one thread at a time (the device has threads of its own). Memory is allocated at
// trainer_open; only a step with more windows than the model's batch allocates more, once, and so do retention
// and an inner state.
// Results are bit-identical for the same task, independent of threads, instruction set and earlier tasks.
#ifndef LLM_MODEL_TRAINER_H
#define LLM_MODEL_TRAINER_H

#include "llm/hip/device.h"
#include "llm/model/data.h"
#include "runs/train/update/epoch_order.h"
#include "llm/model/inner_state.h"
#include "llm/model/retention.h"

struct trainer;
struct model_weights;  // llm/model/weights.h

// Called after each step (each batch of an evaluation), on the caller's thread. False stops the work: INTERRUPTED.
typedef bool trainer_hook(void *context, uint32_t step, uint32_t steps, double loss);

// Bytes that trainer_open allocates, including buffers on the device; a GPU also needs memory for the frozen model.
uint64_t trainer_memory(const struct model_config *config, enum hip_profile profile);

// NO_MEMORY, with the needed and the available bytes in `why` (CONFIG_WHY_SIZE bytes), if the model doesn't fit
// (`memory_limit` bytes; 0: the machine's memory). `device` outlives the trainer; `config` is copied. `frozen`: the
// model that an adapter extends, which must outlive the trainer, too; NULL if all parameters are trained. UNSUPPORTED,
// with the reason, for sequences that are too long.
CORE_MUST_USE enum core_err trainer_open(struct trainer **out, struct hip_device *device,
                                         const struct model_config *config, const struct model_weights *frozen,
                                         enum hip_profile profile, uint64_t memory_limit, char *why);
void trainer_close(struct trainer *trainer);
// Changes the numeric profile for the next tasks, which may allocate the step's buffers again.
void trainer_set_profile(struct trainer *trainer, enum hip_profile profile);

struct train_task {
    const float *params;         // the manifest's, flat vector; not changed
    const struct dataset *data;  // passed data_check
    struct retention retention;  // zero, or sound and fitting the data
    uint64_t seed;               // the run's
    uint32_t round, slot;
    uint32_t windows;      // windows in a step; 0: the model's batch
    uint32_t steps;        // of this round
    uint32_t most;         // limit for the steps that are taken; 0: all
    uint64_t first_step;   // of the run: the schedule's clock for the round's first step
    uint64_t total_steps;  // of the run
    uint32_t ramp;         // number of first steps with a reduced rate (schedule_ramp); 0: none
    const struct hyper_parameters *hyper;
    const int8_t *exponents;  // one a tensor, the manifest's
    trainer_hook *hook;       // or NULL
    void *hook_context;
    // Called after each step, with the hook's context. True ends the round early. NULL: never.
    bool (*enough)(void *context);
    // Called with the hook's context after each window that is read to find the protected subspace, which the trainer
    // keeps for later tasks. False stops the work: INTERRUPTED. May be NULL.
    bool (*preparing)(void *context);
    const struct epoch_share *share;  // the windows to read, without retention; NULL: they are drawn
};

struct train_result {
    uint32_t steps;       // steps taken
    double loss;          // mean over the round's trained tokens, nats; the mean of the steps' losses, summed in order
    uint64_t tokens;      // seen in this round
    uint64_t weight;      // weight of the contribution: tokens in a step
    float gradient_norm;  // of the last step, before clipping
};

// Takes the steps and quantises the pseudo-gradient. `state` is updated; NULL: uses a fresh one and discards it.
// `update` receives tensors_elements int8; `end` the parameters at the end of the steps (flat vector), or NULL.
// NON_FINITE when a loss, norm or parameter is not finite; INTERRUPTED; NO_MEMORY for so many windows, or for the
// protected subspace. After any error `state` is unchanged.
CORE_MUST_USE enum core_err trainer_train(struct trainer *trainer, const struct train_task *task,
                                          struct inner_state *state, int8_t *update, float *end,
                                          struct train_result *result);

// The same steps outside a run, for baselines and for training on one peer: changes `params` in place, quantises
// nothing, and leaves the residual. task->params and task->exponents are not read. After an error, `params` and `state`
// are unchanged.
CORE_MUST_USE enum core_err trainer_train_local(struct trainer *trainer, const struct train_task *task,
                                                struct inner_state *state, float *params, struct train_result *result);

// Held-out loss in nats a token, bit-identical for a run's members and replays. For other uses, see
// llm/model/answer/score.h. Over `windows` (data_held_out_windows; 0: all of them).
CORE_MUST_USE enum core_err trainer_evaluate(struct trainer *trainer, const float *params, const struct dataset *data,
                                             uint64_t windows, trainer_hook *hook, void *hook_context, double *loss);

// Every `stride`-th of these windows, from the `first` on: lets several trainers share an evaluation.
struct held_out_part {
    uint64_t windows, first, stride;
    uint64_t most;  // limit for their number; 0: all
    // Called for each complete answer in a window: trained tokens between context tokens. `place` is the position of
    // its first token in the held-out text, `loss` its total loss in nats. NULL: not wanted.
    void (*answer)(void *to, uint64_t place, uint32_t tokens, double loss);
    void *to;
    // Called after each batch, with the hook's context. True ends the evaluation early. NULL: never.
    bool (*enough)(void *context);
};
// Mean loss over `read` tokens. Both are 0 if the text has no window for this part, or its windows have no trained
// tokens.
CORE_MUST_USE enum core_err trainer_evaluate_part(struct trainer *trainer, const float *params,
                                                  const struct dataset *data, const struct held_out_part *part,
                                                  trainer_hook *hook, void *hook_context, uint64_t *read, double *loss);

#endif
