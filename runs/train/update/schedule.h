// The inner learning rate of a run's step and AdamW's bias corrections: computed on the host from exact operations and
// the profile's own cosine, so every peer has the same bits. Pure; any thread.
#ifndef RUNS_TRAIN_UPDATE_SCHEDULE_H
#define RUNS_TRAIN_UPDATE_SCHEDULE_H

#include "runs/train/update/hyper.h"

// Rate of `step` (from 0) in a run of `total` steps: linear warm-up to inner_rate, then a cosine that reaches
// inner_rate * final_fraction at step `total`. Steps past the end keep the last rate.
float schedule_rate(const struct hyper_parameters *hyper, uint64_t step, uint64_t total);

// Rate for a round that starts with fresh moments, whose first steps depend on single gradients. Step k (from 0) of the
// first `ramp` steps gets (k + 1) / ramp of the others' rate, and the others get a higher rate, so that the mean stays
// `rate`. `ramp` 0: all steps have `rate`. ramp <= steps.
float schedule_ramp(float rate, uint32_t step, uint32_t steps, uint32_t ramp);
// The value of `ramp` for a round with that many steps.
uint32_t schedule_ramp_steps(uint32_t steps);

// By repeated squaring, from the lowest bit on.
double schedule_power(double base, uint64_t exponent);
// 1 - beta^step, step >= 1.
double schedule_bias_correction(float beta, uint64_t step);

#endif
