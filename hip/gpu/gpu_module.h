// GPU module: an image of kernels that a device (gpu_device.h) has loaded, and the launches of its functions. The image
// is PTX for NVIDIA, and a code object for AMD. Errors, ownership and threads are as in gpu_device.h.
//
// Invariants
//   1. An open module owns a copy of its image, which the driver may read at any time.
//   2. A function is valid while its module is open.
#ifndef HIP_GPU_GPU_MODULE_H
#define HIP_GPU_GPU_MODULE_H

#include "core/bytes.h"
#include "hip/gpu/gpu_stream.h"

// Starts zeroed, which is closed.
struct gpu_module {
    struct gpu_device *device;  // NULL: it is closed
    void *handle;               // the driver's
    void *image;
    size_t image_size;
};

struct gpu_function;

// False: the device has an error, and the module stays closed. A refused image does the device no harm, so the owner
// may take that error and try another image.
bool gpu_module_open(struct gpu_module *m, struct gpu_device *d, struct slice image);
void gpu_module_close(struct gpu_module *m);  // takes a closed one, too
bool gpu_module_is_open(const struct gpu_module *m);
// NULL: the device has an error, which is as harmless if the module only lacks the function.
struct gpu_function *gpu_module_find(const struct gpu_module *m, const char *name);

// The bytes of its __shared__ variables; 0 after an error.
uint32_t gpu_function_shared_bytes(struct gpu_device *d, struct gpu_function *f);
// The bytes of shared memory that a block can have on this device, fixed and dynamic together.
uint32_t gpu_shared_limit(struct gpu_device *d);
// Lets its launches ask for so much dynamic shared memory, within that limit.
void gpu_function_allow_dynamic(struct gpu_device *d, struct gpu_function *f, uint32_t dynamic_bytes);
// Its occupancy: the blocks of this size that one multiprocessor runs at once. 0: the driver doesn't say.
uint32_t gpu_function_occupancy(struct gpu_device *d, struct gpu_function *f, uint32_t threads, uint32_t dynamic_bytes);
// Queues a launch of a function with one parameter, which is copied from `argument`. The grid counts blocks, and the
// block counts threads.
void gpu_function_launch(struct gpu_stream *s, struct gpu_function *f, const uint32_t grid[3], const uint32_t block[3],
                         uint32_t dynamic_bytes, void *argument);

#endif
