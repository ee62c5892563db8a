// The outer step: exact sums in, new parameters out (DiLoCo, arXiv 2311.08105; momentum 0 is plain averaging).
//   mean = (float)((double)sum / (double)weight * 2^e)      each operation rounded to nearest even
//   momentum = fma(mu, momentum, mean);  u = fma(mu, momentum, mean);  params = fma(-rate, u, params)
// With mu = 0: u = mean. The same bits as the device's hip_outer_step. Element-wise, so any split gives the same.
// Pure; any thread; two threads may work on ranges that don't overlap.
#ifndef RUNS_TRAIN_UPDATE_OUTER_H
#define RUNS_TRAIN_UPDATE_OUTER_H

#include <stdint.h>

#include "core/error.h"

// Elements with one scale, and their step. The three vectors point at the first of them.
struct outer_range {
    const int64_t *sums;
    float *params, *momentum;  // changed in place; `momentum` may be NULL if `mu` is 0
    uint64_t count;
    uint64_t weight;  // of the contributions summed, > 0
    int8_t exponent;
    float rate, mu;
};

// A device that takes the step in place of this thread.
struct outer_device {
    enum core_err (*step)(void *context, const struct outer_range *range);
    void *context;
};

// `device` may be NULL. `largest` becomes the maximum of itself and |sum|. NON_FINITE when a parameter isn't finite
// afterwards, MALFORMED for a |sum| of 2^53 or more, which no honest member sends.
CORE_MUST_USE enum core_err outer_apply_range(const struct outer_range *range, const struct outer_device *device,
                                              int64_t *largest);

#endif
