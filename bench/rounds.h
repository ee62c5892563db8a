// A run's rounds in one process, for studies of learning: the trainers take turns on one device, and the outer step
// takes the mean of their changes in floats.
#ifndef BENCH_ROUNDS_H
#define BENCH_ROUNDS_H

#include "llm/model/trainer.h"

struct bench_rounds {
    uint32_t trainers;  // 0: one, which keeps its moments and takes no outer step
    struct trainer *trainer;
    struct inner_state state;
    size_t elements;
    float *params;
    float *own, *change, *momentum;
};

// Set `trainers` first, and close it in any case. Errors of trainer_open.
CORE_MUST_USE enum core_err bench_rounds_open(struct bench_rounds *r, struct hip_device *device,
                                              const struct model_config *config, const struct model_weights *frozen,
                                              char *why);
void bench_rounds_close(struct bench_rounds *r);
// Draws the parameters, and clears the optimisers.
void bench_rounds_begin(struct bench_rounds *r, const struct model_config *config, uint64_t seed);
// Takes rounds until the task's `first_step` has reached `end`.
CORE_MUST_USE enum core_err bench_rounds_take(struct bench_rounds *r, struct train_task *task, uint64_t end);

#endif
