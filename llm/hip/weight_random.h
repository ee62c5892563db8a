// Random quantised weights, for checks and measurements that have no model's file. Pure; any thread.
#ifndef LLM_HIP_WEIGHT_RANDOM_H
#define LLM_HIP_WEIGHT_RANDOM_H

#include "llm/hip/weight.h"

// Fills `size` bytes, whole blocks, with random bits such that each block's largest magnitude is between `most` / 16
// and `most`. Blocks repeat after some thousand numbers. Every type has such blocks for a `most` of 1024, and
// Q4_0 to Q8_0 and the K-quants from 0.1 on.
void hip_weight_random(enum hip_weight_type type, void *data, size_t size, float most, uint64_t seed);

#endif
