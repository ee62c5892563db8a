// Capacity of a holder of arrays (hip/arrays/holder/holder.h): the bytes that its own parts of arrays may have. The
// holder reports it when it starts, and its lender announces an upper bound before that. Pure; any thread.
#ifndef CORE_HOLDER_CAPACITY_H
#define CORE_HOLDER_CAPACITY_H

#include <stdbool.h>
#include <stdint.h>

struct holder_budget {
    uint64_t memory_bytes;  // the limit of its process
    bool has_gpu;
    uint64_t gpu_bytes;  // by holder_gpu_room
};

// A ninth as much is left for copies.
uint64_t holder_capacity_of(struct holder_budget budget);

// The part of a GPU's free memory that arrays may fill. The rest is for halos, partly used granules and the scratch.
static inline uint64_t holder_gpu_room(uint64_t free_bytes)
{
    return free_bytes - free_bytes / 16;
}

#endif
