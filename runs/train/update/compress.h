// Update compression: quantises the pseudo-gradient to `bits` bits, with one power-of-two scale for each tensor and
// error feedback.
//   t = (start - end) + residual;  q = t * 2^-e rounded to the nearest even integer, saturating at +-limit;
//   residual = (t - q * 2^e) * decay;  limit = 2^(bits-1) - 1
// e is the tensor's exponent, from the round's manifest. The trainer quantises on its device (hip_quantise); this file
// computes the exponents. Pure; any thread.
#ifndef RUNS_TRAIN_UPDATE_COMPRESS_H
#define RUNS_TRAIN_UPDATE_COMPRESS_H

#include "runs/train/update/hyper.h"

enum { COMPRESS_EXPONENT_MIN = -60, COMPRESS_EXPONENT_MAX = 20, COMPRESS_TIGHT_BITS = 4 };

// 2^(bits-1) - 1: the largest element of an update.
int32_t compress_limit(uint8_t bits);

// Exponents of the first round, from the inner rates of its steps: AdamW moves an element by about the rate a step.
void compress_first_exponents(uint32_t tensors, const struct hyper_parameters *hyper, uint64_t total_steps,
                              int8_t *exponents);

// Exponents after an aggregate: the range becomes twice its largest mean, rounded up to a power of two (the maximum
// alone could lock in saturation). `largest[t]` is the largest |sum| in tensor t, `weight` the aggregate's total
// weight. `packed`: up to COMPRESS_TIGHT_BITS have no bit to spare, so the range is just above that mean.
void compress_next_exponents(uint32_t tensors, uint8_t bits, bool packed, const int8_t *exponents,
                             const int64_t *largest, uint64_t weight, int8_t *next);

struct compress_round {
    uint32_t steps;
    float rate;  // of its middle step
};
// Fits exponents that were found in one round to the next, whose updates are larger or smaller: by its rate, and by
// the power 3/4 of its steps, between a random walk and a straight line.
void compress_follow_steps(struct compress_round before, struct compress_round next, int8_t *exponents,
                           uint32_t tensors);
// Fits exponents that were found for packed updates of `before` bits to those of `next` bits.
void compress_follow_bits(uint8_t before, uint8_t next, int8_t *exponents, uint32_t tensors);

#endif
