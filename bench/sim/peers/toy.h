// Toy training for the simulator: integer functions with the same inputs as real training (parameters, slot, round,
// inner state), cheap and sensitive to every bit. Pure.
#ifndef BENCH_SIM_PEERS_TOY_H
#define BENCH_SIM_PEERS_TOY_H

#include "core/hash.h"
#include "runs/train/work.h"

struct core_hash toy_hash(const uint32_t *params, uint64_t elements);
void toy_first_params(uint64_t seed, uint32_t *params, uint64_t elements);
// The slot's update and its next inner state (0: fresh).
void toy_train(const struct work_train *work, uint64_t state, int8_t *update, uint64_t *next_state);
struct core_hash toy_state_hash(uint64_t state);
// `params` change in place; `exponents` become the next round's.
void toy_apply(uint32_t *params, uint64_t elements, const int64_t *sums, uint64_t weight, int8_t *exponents,
               uint32_t tensors);

// Naive reference implementation of the weights that the mesh computes: one loop over the contributions, with trial
// division.
void toy_weights(uint32_t *weights, const uint64_t *raw, uint32_t count);

#endif
