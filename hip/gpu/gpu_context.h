// An open GPU: the vendor's driver, its context, and the image that the driver has accepted. The program carries one
// image for each kind of GPU (build/gpu.zig), and a GPU is usable if its driver accepts one. One thread at a time.
#ifndef HIP_GPU_GPU_CONTEXT_H
#define HIP_GPU_GPU_CONTEXT_H

#include "hip/facts.h"
#include "hip/gpu/driver.h"

// An image of all kernels for one target. PTX: any NVIDIA GPU from this version on; AMD: exactly this model.
struct gpu_image {
    const char *target;  // "sm_75", "gfx942"
    bool amd, matrix_units;
    const void *bytes;
    size_t size;
};
extern const struct gpu_image gpu_images[];
extern const uint32_t gpu_image_count;

struct gpu_context {
    struct driver driver;
    int number;
    int version;    // version of the driver; 0: unknown
    void *context;  // NVIDIA's
    void *module;
    void *image;  // the copy that an AMD driver may read while the module is open
    size_t image_size;
    struct hip_facts facts;
};

// A further condition for an image that the driver has loaded into `module`.
struct gpu_image_check {
    bool (*passes)(void *context, const struct gpu_image *image);
    void *context;
};

// Opens device number `index` of the vendor's driver; `usable` may be NULL. NOT_FOUND: no driver or no such device;
// UNSUPPORTED: no support for this driver or device; REFUSED: this user has no access; IO: it failed. `why` (may be
// NULL) gets an explanation. After an error there is nothing to close.
CORE_MUST_USE enum core_err gpu_context_open(struct gpu_context *d, bool amd, uint32_t index,
                                             const struct gpu_image_check *usable, char *why, size_t why_size);
void gpu_context_close(struct gpu_context *d);
// Makes it the calling thread's current device. Returns the driver's error.
int gpu_context_select(const struct gpu_context *d);
// Number of devices that the vendor's driver reports; errors as driver_open.
enum core_err gpu_context_count(bool amd, uint32_t *out, char *why, size_t why_size);
// Our code for an error of the driver.
enum core_err gpu_context_error(int error);

#endif
