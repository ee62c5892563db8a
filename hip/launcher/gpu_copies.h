// Copies of a launcher's memory on its GPU; inside this folder. Each is uploaded once, and stays until the peer drops
// it or the GPU is full. Neighbouring shards share a slab, in which they lie as in their array, so that one launch
// covers them all. One thread.
//
// Invariants
//   1. A slab's `users` are the memories that lie in it, and the launch that writes it. The last one frees it.
//   2. At least GPU_SLACK zeros follow a slab's last memory, since an argument may be longer than its bytes.
//   3. A slab that the current round has used is never evicted.
#ifndef HIP_LAUNCHER_GPU_COPIES_H
#define HIP_LAUNCHER_GPU_COPIES_H

#include "hip/launcher/engine.h"

enum { GPU_SLACK = 256 };

struct gpu_slab {
    struct gpu_block block;
    uint64_t round;  // the last that needed it
    uint32_t users;
};

void gpu_copies_begin_round(void);
// Zeroed memory with one user, for which other copies may have to go. NULL: the GPU is full, or has failed.
struct gpu_slab *gpu_slab_open(struct launcher *l, uint64_t size);
void gpu_slab_release(struct launcher *l, struct gpu_slab *slab);  // takes NULL
// Makes the bytes at `at` of the slab the memory's copy.
void gpu_copy_adopt(struct launcher *l, struct launcher_memory *m, struct gpu_slab *slab, uint8_t *at);
// Returns the address of the memory's copy, which it uploads if there is none: aligned behind `skipped` bytes. NULL:
// as above.
uint8_t *gpu_copy_use(struct launcher *l, struct launcher_memory *m, uint64_t skipped);
// Brings the rows of the call's parts from `first` on together, as far as those are neighbours and the GPU has room
// without evicting. Returns the part behind them.
uint32_t gpu_copies_gather(struct launcher *l, uint32_t first);
void gpu_copy_drop(struct launcher *l, struct launcher_memory *m);

#endif
