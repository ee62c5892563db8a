// Sum of programs' updates whose scales differ, under the rules of 1.6. Each shard of an update or of a sum begins with
// a *prefix* (gossip/reduce/reduce.h), which has two elements for each tensor: the place and the value of its stretch's
// digit (program_update.h). A sum takes the widest stretch among its inputs, and converts the other inputs to it.
//
// Invariants
//   1. Inputs with equal stretches add up exactly.
//   2. Otherwise each sum rounds once, with dither: by less than one step of its scale, and by nothing on average.
//   3. A sum fits the bits of an exact one, since no input grows.
// Pure; any thread.
#ifndef RUNS_TRAIN_PROGRAM_PROGRAM_SUM_H
#define RUNS_TRAIN_PROGRAM_PROGRAM_SUM_H

#include "gossip/reduce/sum.h"
#include "runs/train/program/program_update.h"

// runs/train/trainer.h describes these. Under the rules of 1.5 there is no prefix, and the sum ignores the stretches.
uint32_t program_prefix_elements(const struct run_spec *spec);
void program_write_prefix(const struct run_spec *spec, const int8_t *update, int8_t *prefix);
enum core_err program_sum_shard(const struct run_spec *spec, const struct work_reduce *work,
                                const struct sum_input *inputs, uint8_t *out);

#endif
