// Layout of the flat vectors that hold a run's parameters and updates. Each tensor starts at a multiple of
// TENSORS_ALIGN elements, and has its own scale. Pure; any thread.
#ifndef RUNS_TRAIN_UPDATE_LAYOUT_H
#define RUNS_TRAIN_UPDATE_LAYOUT_H

#include "core/hash.h"

enum {
    TENSORS_MAX = 4096,
    TENSORS_ALIGN = 64,       // elements
    TENSORS_CHUNK = 1 << 20,  // bytes of a hashed chunk, the store's
};

// The root of one part: `size` bytes in chunks of TENSORS_CHUNK.
struct core_hash tensors_hash_part(const void *part, uint64_t size);

#endif
