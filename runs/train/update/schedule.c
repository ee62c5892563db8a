#include "runs/train/update/schedule.h"

#include "hip/math/sine.h"

float schedule_rate(const struct hyper_parameters *hyper, uint64_t step, uint64_t total)
{
    float rate = hyper->inner_rate;
    if (step < hyper->warmup_steps) return rate * ((float)(step + 1) / (float)hyper->warmup_steps);
    float last = rate * hyper->final_fraction;
    if (step >= total || total <= hyper->warmup_steps) return step >= total ? last : rate;
    float angle = 3.14159265f * ((float)(step - hyper->warmup_steps) / (float)(total - hyper->warmup_steps));
    return last + (rate - last) * (0.5f * (1.0f + hip_math_cos(angle)));
}

float schedule_ramp(float rate, uint32_t step, uint32_t steps, uint32_t ramp)
{
    if (ramp < 2) return rate;
    const double part = step + 1 < ramp ? (double)(step + 1) / ramp : 1;
    return rate * (float)(part * (2.0 * steps / (2.0 * steps - (ramp - 1))));
}

uint32_t schedule_ramp_steps(uint32_t steps)
{
    enum { KNOWN = 8 };  // gradients make up moments that can be trusted
    const uint32_t most = steps * 4 / 5;
    return most < KNOWN ? most : KNOWN;
}

double schedule_power(double base, uint64_t exponent)
{
    double power = 1;
    for (; exponent; exponent >>= 1) {
        if (exponent & 1) power *= base;
        base *= base;
    }
    return power;
}

double schedule_bias_correction(float beta, uint64_t step)
{
    return 1 - schedule_power((double)beta, step);
}
