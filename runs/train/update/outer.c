#include "runs/train/update/outer.h"

#include <math.h>
#include <stdbool.h>

#include "hip/math/fma.h"

// As hip_outer_step.
static void step_here(struct outer_range r)
{
    double weight = (double)r.weight, scale = ldexp(1, r.exponent);
    for (uint64_t i = 0; i < r.count; i++) {
        float u = (float)((double)r.sums[i] / weight * scale);
        if (r.mu > 0) {
            r.momentum[i] = hip_fma(r.mu, r.momentum[i], u);
            u = hip_fma(r.mu, r.momentum[i], u);
        }
        r.params[i] = hip_fma(-r.rate, u, r.params[i]);
    }
}

enum core_err outer_apply_range(const struct outer_range *range, const struct outer_device *device, int64_t *largest)
{
    const int64_t *sums = range->sums;
    uint64_t most = (uint64_t)*largest;
    for (uint64_t i = 0; i < range->count; i++) {
        uint64_t magnitude = sums[i] < 0 ? 0 - (uint64_t)sums[i] : (uint64_t)sums[i];
        if (magnitude > most) most = magnitude;
    }
    // Beyond it a sum is no double; no honest one comes near.
    if (most >= 1ull << 53) return CORE_ERR_MALFORMED;
    *largest = (int64_t)most;
    if (device) {
        enum core_err err = device->step(device->context, range);
        if (err) return err;
    } else {
        step_here(*range);
    }
    bool finite = true;
    for (uint64_t i = 0; i < range->count; i++) finite &= isfinite(range->params[i]) != 0;
    return finite ? CORE_ERR_OK : CORE_ERR_NON_FINITE;
}
