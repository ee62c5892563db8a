// The outer step of a public run: the sum of a round's counted updates, rounded to 8 bits a parameter, and the model
// that follows from it. Stewards make the step, and then apply its bytes as guests and readers of a record do. Pure;
// any thread.
//
// An update has one integer from -limit to limit for each parameter, where limit = 2^(bits-1) - 1. For each tensor of
// the n updates, with sum[i] the exact sum of their elements i:
//   shift       the least s >= 0 with |sum[i]| <= 127 * 2^s for all i
//   element[i]  sum[i] / 2^shift, rounded to the nearest integer, and a tie to the even one
//   peak        of the n updates' largest magnitudes, in ascending order, number floor(n / 2), counted from 0
//
// Bytes, of an object with one part
//   u8 version, 1;  u8 n, 1 to 64;  u32 tensors;  for each tensor u8 shift, at most 6, and u8 peak, at most limit;
//   for each tensor its i8 elements, without padding, from -127 to 127, with
//   |element| * 2^shift <= n * limit + floor(2^shift / 2)
//
// Applying it
//   1. The parameters and the momentum take the step of runs/train/update/outer.h, with sum = element * 2^shift,
//      weight = n + 1, the old model's exponents, the description's outer rate, and
//      mu = min(the description's outer momentum, (float)((t + 1.0) / (t + 7.0))), with t the old model's `trained`.
//      So one noisy update moves the model half as far as the mean of many, and no later change of n amplifies it. The
//      momentum warms up, because a run's first updates are large and would overshoot.
//   2. A tensor's exponent grows by the least integer d with 2 * peak <= limit * 2^d, or by -1 if its peak is 0, and is
//      clamped to -60..20. So the scale fits a single update, which is far larger than the mean of many. It at most
//      doubles in a round, and a minority of the updates can't move it beyond what the others ask for.
#ifndef LLM_RECORD_PUBLIC_STEP_H
#define LLM_RECORD_PUBLIC_STEP_H

#include "runs/train/public/public_manifest.h"

struct hip_stream;

// Sets the default outer rate and momentum of a public run with so many units, once it has its base and optimizer.
void public_plan_outer(struct run_spec *training, uint32_t units);

// Are all of these elements within the run's limit? They may be any part of an update.
bool public_update_in_range(const struct run_spec *training, const int8_t *elements, uint64_t count);

// The sum of updates so far. It takes two bytes a parameter, however many they are.
struct public_sum {
    const struct run_spec *training;  // outlives the sum
    uint32_t units;
    int16_t *sums;   // malloc'd; a flat vector
    uint8_t *peaks;  // malloc'd; PUBLIC_UNITS_MAX for each tensor, of which the first `units` ascend
};
CORE_MUST_USE enum core_err public_sum_open(struct public_sum *sum, const struct run_spec *training);  // NO_MEMORY
void public_sum_close(struct public_sum *sum);  // accepts a zeroed sum, and one that failed to open
// Adds one of at most PUBLIC_UNITS_MAX untrusted updates, in any order. `update` is a flat vector, whose padding isn't
// read. MALFORMED: an element is out of range, and the sum is unchanged.
CORE_MUST_USE enum core_err public_sum_add(struct public_sum *sum, const int8_t *update);

uint64_t public_step_size(const struct run_spec *training);  // in bytes, for any number of units
// Writes the public_step_size bytes of the step for a sum of at least one update.
void public_step_make(const struct public_sum *sum, uint8_t *step);
struct core_hash public_step_root(struct slice step);  // as the store names it
// For untrusted bytes. `units` receives n. UNKNOWN_VERSION, TRUNCATED, MALFORMED.
CORE_MUST_USE enum core_err public_step_check(const struct run_spec *training, struct slice step, uint32_t *units);

// Applies an untrusted step in place: all fields of `model`, and its flat vectors, become the next model's. `momentum`
// may be NULL if the description's outer momentum is 0. `cpu` is as in struct outer_step, and may be NULL. Nothing has
// changed after an error of public_step_check or NO_MEMORY. After NON_FINITE or a device's error, `model` is unchanged,
// but the vectors are unusable.
CORE_MUST_USE enum core_err public_step_apply(const struct run_spec *training, struct slice step,
                                              struct public_model *model, float *params, float *momentum,
                                              struct hip_stream *cpu);

#endif
