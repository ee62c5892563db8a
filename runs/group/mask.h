// Masks of private sums: each pair of members adds the same random numbers to one vector and subtracts them from the
// other, so that every vector looks random and the sum of all is right, modulo 2^64. Both numbers come from a secret
// that only the pair can compute, and from the round: no round has another's masks. Pure; any thread.
//
// The secret comes from the pair's long-term keys and from their mask keys (mask_keys.c).
//
// Whoever is missing leaves the others' masks in the sum. All members but one together can subtract theirs.
#ifndef RUNS_GROUP_MASK_H
#define RUNS_GROUP_MASK_H

#include <stdbool.h>
#include <stdint.h>

#include "core/hash.h"

enum { GROUP_SECRET_SIZE = 32 };

// Adds the pair's mask to `count` integers of 64 bits, or subtracts it: the member with the lower id adds.
void group_mask(uint64_t *numbers, uint64_t count, const uint8_t secret[GROUP_SECRET_SIZE], const struct core_hash *run,
                uint64_t round, bool subtract);

#endif
