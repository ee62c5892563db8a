#include "runs/train/measure_limit.h"

#define FIRST_MS 0.02  // part of the run's time
#define LATER_MS 0.04  // measurements may be slower at the end than at the beginning

uint64_t budget_look_ms(const struct run_spec *spec, bool first)
{
    const uint64_t ms = (uint64_t)((double)spec->time_ms * (first ? FIRST_MS : LATER_MS));
    return spec->time_ms && !ms ? 1 : ms;
}
