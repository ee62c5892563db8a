// Checksum cache of recently hashed chunks. A checksum costs a tenth of a hash and detects disk errors, which is enough
// before sending a chunk, since the receiver hashes it. It doesn't protect against deliberate changes. Guarded by the
// store's lock, except for seen_sum. Fixed size: a new entry replaces the one in its slot.
#ifndef MESH_STORE_SEEN_H
#define MESH_STORE_SEEN_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "core/hash.h"

enum { SEEN_CHUNKS = 1 << 15 };

struct seen {
    struct {
        uint64_t tag, sum;  // the hash's first bytes
    } items[SEEN_CHUNKS];
};

// Detects every change within eight bytes, and misses any other one with a probability of 1 in 2^64.
uint64_t seen_sum(const uint8_t *data, size_t size);
void seen_note(struct seen *s, const struct core_hash *chunk, uint64_t sum);
bool seen_is(const struct seen *s, const struct core_hash *chunk, uint64_t sum);

#endif
