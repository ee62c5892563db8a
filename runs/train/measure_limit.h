// Time limit for a measurement of the held-out loss, in a run that has a time limit itself. Pure; any thread.
#ifndef RUNS_TRAIN_MEASURE_LIMIT_H
#define RUNS_TRAIN_MEASURE_LIMIT_H

#include "runs/train/run_spec.h"

// Time limit in ms for one member's part of a measurement, the run's first or a later one. 0: none.
uint64_t budget_look_ms(const struct run_spec *spec, bool first);

#endif
