// Arrays that are written anywhere, in a GPU's memory; inside this folder. Each stream has its own copy of them among
// its other buffers. After a part the GPU marks the chunks that differ from the given array (hip/user/buffers.h), and
// only these are fetched and restored. One thread.
#ifndef HIP_LAUNCHER_GPU_ARRAYS_H
#define HIP_LAUNCHER_GPU_ARRAYS_H

#include "hip/gpu/driver.h"
#include "hip/launcher/engine.h"

enum { GPU_ARRAY_MARKS = 1024 };  // an array has at most so many chunks

// A stream's buffers. Each array begins at a multiple of 8, and at least 8 bytes follow it.
struct gpu_buffers {
    const struct driver *driver;
    int *error;  // the driver's first one; nothing is called after it
    void *function, *stream;
    const struct kernel_launch *launch;
    uint8_t *memory, *marks;  // on the device: `size` bytes, and GPU_ARRAY_MARKS
    uint64_t size;
    // ---- by argument ----
    const uint64_t *ends;                         // in `memory`
    const uint8_t *given[KERNEL_PARAMETERS_MAX];  // each inout on the device, aligned likewise ..
    const void *on_host[KERNEL_PARAMETERS_MAX];   // .. and on the host
};

void gpu_arrays_reset(const struct gpu_buffers *b);  // makes them as they are given
// Adds the arrays' changes to the launcher's, and restores them. All other bytes are in `copy` once the stream is done.
void gpu_buffers_fetch(const struct gpu_buffers *b, struct launcher *l, uint8_t *copy);

#endif
