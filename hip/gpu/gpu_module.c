#include "hip/gpu/gpu_module.h"

#include <string.h>
#include <sys/mman.h>
#include <sys/param.h>

#include "hip/gpu/driver.h"

// Bytes of a block's shared memory. Only NVIDIA's cards differ, and those have more than the least since Volta.
enum { SHARED_LEAST_NVIDIA = 48 << 10, SHARED_AMD = 64 << 10 };

// The driver gets a copy of the image, for two reasons. NVIDIA's reads PTX up to a zero byte. AMD's looks up the file
// in which an image lies, and ROCm 6.0 to 6.3 don't find one in a folder with a space in its name
// (github.com/ROCm/clr/issues/110). The copy has its own mapping, since that driver reads no farther than one.
bool gpu_module_open(struct gpu_module *m, struct gpu_device *d, struct slice image)
{
    check(!gpu_module_is_open(m));
    const size_t size = image.size + 1;
    void *copy = mmap(NULL, size, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0), *handle = NULL;
    if (copy == MAP_FAILED) {
        gpu_device_fail(d, GPU_ERROR_NO_MEMORY);
        return false;
    }
    memcpy(copy, image.data, image.size);
    if (DEVICE_CALL(d, module_open, &handle, copy)) {
        munmap(copy, size);
        return false;
    }
    *m = (struct gpu_module){.device = d, .handle = handle, .image = copy, .image_size = size};
    return true;
}

void gpu_module_close(struct gpu_module *m)
{
    if (!gpu_module_is_open(m)) return;
    DEVICE_CALL(m->device, module_close, m->handle);
    munmap(m->image, m->image_size);
    *m = (struct gpu_module){0};
}

bool gpu_module_is_open(const struct gpu_module *m)
{
    return m->device;
}

struct gpu_function *gpu_module_find(const struct gpu_module *m, const char *name)
{
    void *function = NULL;
    check(gpu_module_is_open(m));
    return DEVICE_CALL(m->device, function, &function, m->handle, name) ? NULL : function;
}

uint32_t gpu_function_shared_bytes(struct gpu_device *d, struct gpu_function *f)
{
    int bytes = 0;
    return DEVICE_CALL(d, function_attribute, &bytes, DRIVER_SHARED_BYTES, f) ? 0 : (uint32_t)bytes;
}

uint32_t gpu_shared_limit(struct gpu_device *d)
{
    int bytes = 0;
    if (d->amd) return SHARED_AMD;
    if (d->error || DRIVER_CALL(d->driver, attribute, &bytes, DRIVER_SHARED_MOST, d->number)) bytes = 0;
    return (uint32_t)MAX(bytes, SHARED_LEAST_NVIDIA);
}

void gpu_function_allow_dynamic(struct gpu_device *d, struct gpu_function *f, uint32_t dynamic_bytes)
{
    if (!d->amd && gpu_function_shared_bytes(d, f) + dynamic_bytes > SHARED_LEAST_NVIDIA)
        DEVICE_CALL(d, function_set, f, DRIVER_DYNAMIC_MOST, (int)dynamic_bytes);
}

uint32_t gpu_function_occupancy(struct gpu_device *d, struct gpu_function *f, uint32_t threads, uint32_t dynamic_bytes)
{
    int blocks = 0;
    if (d->error || DRIVER_CALL(d->driver, occupancy, &blocks, f, (int)threads, dynamic_bytes)) return 0;
    return (uint32_t)MAX(blocks, 0);
}

void gpu_function_launch(struct gpu_stream *s, struct gpu_function *f, const uint32_t grid[3], const uint32_t block[3],
                         uint32_t dynamic_bytes, void *argument)
{
    void *arguments[] = {argument};
    check(s->device);
    DEVICE_CALL(s->device, launch, f, grid[0], grid[1], grid[2], block[0], block[1], block[2], dynamic_bytes, s->handle,
                arguments, NULL);
}
