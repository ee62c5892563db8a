// Arrays that are written anywhere, in a GPU's memory; inside this folder. Each stream has its own copy of them. After
// a part, only the bytes that it may have written (hip/user/formats/reach.h) are fetched and restored. Where that is
// much more than its share, the GPU first marks the chunks that differ from the given array
// (hip/user/formats/buffers.h). One thread.
#ifndef HIP_LAUNCHER_GPU_ARRAYS_H
#define HIP_LAUNCHER_GPU_ARRAYS_H

#include "hip/launcher/engine.h"
#include "hip/user/formats/reach.h"

enum { GPU_ARRAY_MARKS = 1024 };  // an array has at most so many chunks

// Both copies begin at a multiple of 8, and at least 8 bytes follow them.
struct gpu_array {
    uint32_t argument;
    uint8_t *at;
    const uint8_t *given;  // NULL: zeros
    uint8_t *marks;        // GPU_ARRAY_MARKS bytes
};

// The whole elements that the part may read or write, or with `written` those that it may write, as one range.
struct kernel_range gpu_array_reach(const struct launcher *l, uint32_t argument, const struct kernel_reach *reach,
                                    bool written);
void gpu_array_restore(struct launcher *l, const struct gpu_array *a, struct kernel_range range);
// Adds the changes within the range to the launcher's, and restores them. `copy` has room for the array.
void gpu_array_take_changes(struct launcher *l, const struct gpu_array *a, struct kernel_range range, uint8_t *copy);

#endif
