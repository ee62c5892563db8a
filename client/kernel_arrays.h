// Arrays that a step's kernel writes anywhere (kernel_step.h): the library merges its shards' changes. One thread.
#ifndef CLIENT_KERNEL_ARRAYS_H
#define CLIENT_KERNEL_ARRAYS_H

#include "gossip/reduce/tiles.h"

enum { KERNEL_ARRAYS_MAX = 32 };

// Starts zeroed. All is by argument.
struct kernel_arrays {
    struct tiled_array of[KERNEL_ARRAYS_MAX];
    const char *names[KERNEL_ARRAYS_MAX];
    uint32_t elements[KERNEL_ARRAYS_MAX];  // bytes
    int err;                               // the first one, which has been explained
    bool has_race;
};

// `layout`: as in a prepared launch. `given`: NULL for zeros. Sets `err`.
void kernel_arrays_add(struct kernel_arrays *a, uint32_t argument, const char *name, struct slice layout,
                       const void *given, uint64_t length);
// Merges a shard's untrusted output, for `blocks` blocks from `first` on. Sets `err`.
void kernel_arrays_merge(struct kernel_arrays *a, struct slice output, uint32_t first, uint32_t blocks);
void kernel_arrays_free(struct kernel_arrays *a);

#endif
