// Built-in images: the program carries one image of its own kernels for each kind of GPU (build/gpu.zig). A GPU is
// usable if its driver accepts one of them. libmycel has none. One thread at a time.
#ifndef HIP_GPU_GPU_IMAGES_H
#define HIP_GPU_GPU_IMAGES_H

#include "hip/gpu/gpu_module.h"

// An image of all kernels for one target. PTX: any NVIDIA GPU from this version on; AMD: exactly this model.
struct gpu_image {
    const char *target;  // "sm_75", "gfx942"
    bool amd, matrix_units;
    const void *bytes;
    size_t size;
};
extern const struct gpu_image gpu_images[];
extern const uint32_t gpu_image_count;

// A further condition for an image that the module has loaded.
struct gpu_image_check {
    bool (*passes)(void *context, const struct gpu_image *image);
    void *context;
};

// Opens the device, and the module with the newest image that it accepts; `usable` may be NULL. Errors as
// gpu_device_open, and UNSUPPORTED for a GPU that accepts none. Both are closed then, and `why` (may be NULL) gets an
// explanation. The device has a name if only the images have failed.
CORE_MUST_USE enum core_err gpu_images_open(struct gpu_device *d, struct gpu_module *m, struct gpu_request request,
                                            const struct gpu_image_check *usable, char *why, size_t why_size);

#endif
