#include "hip/gpu/gpu_memory.h"

#include <string.h>
#include <sys/param.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>

#include "hip/gpu/driver.h"
#include "hip/gpu/gpu_system.h"

enum {
    SPARE_MOST = 64 << 20,      // bytes, or ..
    SPARE_PART = 256,           // .. this part of a large GPU
    PORTABLE = 1,               // CU_MEMHOSTREGISTER_PORTABLE, hipHostRegisterPortable
    ANY_STREAM = 1,             // CU_MEM_ATTACH_GLOBAL
    ATTRIBUTE_CONCURRENT = 89,  // CU_DEVICE_ATTRIBUTE_CONCURRENT_MANAGED_ACCESS
    LINKED_ALREADY = 704,       // CUDA_ERROR_PEER_ACCESS_ALREADY_ENABLED, hipErrorPeerAccessAlreadyEnabled
    TRIAL_SIZE = 4096,
    TRIAL_BYTE = 0xc3,
    GRANULE_LEAST = 4096,
    GRANULES_MOST = 8192,  // of a GPU; each costs four calls of the driver
};

// ---- plain and pinned ----

void *gpu_memory_allocate(struct gpu_device *d, uint64_t size)
{
    void *at = NULL;
    if (d->error) return NULL;
    if (!DEVICE_CALL(d, alloc, &at, size)) return at;
    if (d->error == GPU_ERROR_NO_MEMORY) (void)gpu_device_take_error(d);
    return NULL;
}

void gpu_memory_free(struct gpu_device *d, void *at)
{
    if (at) DEVICE_CALL(d, free, at);
}

uint64_t gpu_memory_left(struct gpu_device *d)
{
    size_t left = 0, total = 0;
    if (DEVICE_CALL(d, memory_left, &left, &total)) return 0;
    // On an integrated GPU, such as DGX Spark's, NVIDIA's driver counts the page cache as used, though Linux gives that
    // up for an allocation. AMD's integrated GPUs have limits that only their driver knows.
    uint64_t available;
    if (!d->amd && d->facts.shares_memory && gpu_system_available_memory(&available)) return MIN(available, total);
    return left;
}

void *gpu_pinned_allocate(struct gpu_device *d, size_t size)
{
    void *at = NULL;
    if (d->error || DRIVER_CALL(d->driver, host_alloc, &at, size, 0)) return NULL;
    return at;
}

void gpu_pinned_free(struct gpu_device *d, void *at)
{
    if (at) DEVICE_CALL(d, host_free, at);
}

bool gpu_pin(struct gpu_device *d, void *pages, size_t size)
{
    return !d->error && !DRIVER_CALL(d->driver, host_pin, pages, size, PORTABLE);
}

void gpu_unpin(struct gpu_device *d, void *pages)
{
    DEVICE_CALL(d, host_unpin, pages);
}

// Behind an IOMMU, such copies may lose their bytes without an error (CUDA's programming guide, "IOMMU on Linux").
static bool passes_trial_copy(struct gpu_stream *s, struct gpu_stream *other)
{
    uint8_t arrived[TRIAL_SIZE] = {0};
    void *from = gpu_device_select(other->device) ? gpu_memory_allocate(other->device, TRIAL_SIZE) : NULL;
    if (from) gpu_stream_fill(other, from, TRIAL_BYTE, TRIAL_SIZE);
    const bool has_source = from && gpu_stream_wait(other);
    void *to = gpu_device_select(s->device) && has_source ? gpu_memory_allocate(s->device, TRIAL_SIZE) : NULL;
    if (to) {
        gpu_stream_fill(s, to, 0, TRIAL_SIZE);
        gpu_stream_copy(s, to, from, TRIAL_SIZE);
        gpu_stream_download(s, arrived, to, TRIAL_SIZE);
    }
    const bool has_arrived = to && gpu_stream_wait(s);
    if (gpu_device_select(other->device)) gpu_memory_free(other->device, from);
    if (gpu_device_select(s->device)) gpu_memory_free(s->device, to);
    return has_arrived && arrived[0] == TRIAL_BYTE && memcmp(arrived, arrived + 1, TRIAL_SIZE - 1) == 0;
}

bool gpu_link(struct gpu_stream *s, struct gpu_stream *other)
{
    const struct gpu_device *d = s->device, *from = other->device;
    int can_link = 0;
    if (d->error || from->error || d->amd != from->amd) return false;
    if (DRIVER_CALL(d->driver, can_link, &can_link, d->number, from->number) || !can_link) return false;
    const int error = d->amd ? DRIVER_CALL(d->driver, device_link, from->number, 0)
                             : DRIVER_CALL(d->driver, context_link, from->context, 0);
    return (!error || error == LINKED_ALREADY) && passes_trial_copy(s, other);
}

// ---- unified ----

// Elsewhere, the host faults on such memory while any kernel runs. On AMD's cards that depends on how Linux has booted.
static bool migrates_pages(const struct gpu_device *d)
{
    int is_concurrent = 0;
    return !d->amd && !DRIVER_CALL(d->driver, attribute, &is_concurrent, ATTRIBUTE_CONCURRENT, d->number) &&
           is_concurrent;
}

// No manual promises that Linux can fetch a page from the GPU for a system call, so this tries one.
static bool takes_system_calls(void *zeros)
{
    if (syscall(SYS_clock_gettime, CLOCK_MONOTONIC, zeros)) return false;
    memset(zeros, 0, sizeof(struct timespec));
    return true;
}

// The driver would grant more than is free, and a GPU may then hang.
void *gpu_unified_allocate(struct gpu_stream *s, uint64_t size)
{
    struct gpu_device *d = s->device;
    void *at = NULL;
    check(size >= sizeof(struct timespec));
    if (d->error || !migrates_pages(d) || size > gpu_memory_left(d)) return NULL;
    if (DRIVER_CALL(d->driver, alloc_managed, &at, size, ANY_STREAM)) return NULL;
    gpu_stream_fill(s, at, 0, size);
    if (gpu_stream_wait(s) && takes_system_calls(at)) return at;
    gpu_memory_free(d, at);
    return NULL;
}

// ---- pooled ----

static struct gpu_device *device_of(const struct gpu_pool *p)
{
    check(p->stream && p->stream->device);
    return p->stream->device;
}

static void free_spare(struct gpu_pool *p, struct gpu_block *spare)
{
    gpu_memory_free(device_of(p), spare->at);
    *spare = (struct gpu_block){0};
}

void gpu_pool_free_spares(struct gpu_pool *p)
{
    for (uint32_t k = 0; k < GPU_SPARES; k++) free_spare(p, &p->spares[k]);
}

static uint8_t *take_spare(struct gpu_pool *p, uint64_t size)
{
    for (struct gpu_block *spare = p->spares; spare < p->spares + GPU_SPARES; spare++) {
        uint8_t *at = spare->at;
        if (!at || spare->size != size) continue;
        *spare = (struct gpu_block){0};
        return at;
    }
    return NULL;
}

struct gpu_block gpu_pool_allocate(struct gpu_pool *p, uint64_t size)
{
    struct gpu_device *d = device_of(p);
    uint8_t *at = take_spare(p, size);
    if (!at) at = gpu_memory_allocate(d, size);
    if (!at) {
        gpu_pool_free_spares(p);
        at = gpu_memory_allocate(d, size);
    }
    if (at) gpu_stream_fill(p->stream, at, 0, size);
    return (struct gpu_block){d->error ? NULL : at, size};
}

void gpu_pool_free(struct gpu_pool *p, struct gpu_block block)
{
    if (!block.at) return;
    if (block.size > MAX(SPARE_MOST, device_of(p)->facts.memory_bytes / SPARE_PART)) {
        gpu_memory_free(device_of(p), block.at);
        return;
    }
    // The spares move back to the first empty place. Without one, the oldest spare goes.
    uint32_t place = 0;
    while (place + 1 < GPU_SPARES && p->spares[place].at) place++;
    free_spare(p, &p->spares[place]);
    memmove(p->spares + 1, p->spares, place * sizeof *p->spares);
    p->spares[0] = block;
}

uint64_t gpu_pool_memory_left(struct gpu_pool *p)
{
    uint64_t left = gpu_memory_left(device_of(p));
    for (uint32_t k = 0; k < GPU_SPARES; k++) left += p->spares[k].size;
    return left;
}

// ---- mapped ----

static struct driver_memory_kind memory_kind(const struct gpu_device *d)
{
    return (struct driver_memory_kind){.type = DRIVER_PINNED, .location = DRIVER_ON_DEVICE, .device = d->number};
}

// On gfx12, kernels read zeros and lose their stores for about 2 ms after a mapping, without an error
// (github.com/ROCm/rocm-systems/issues/11693). HSA_OVERRIDE_GFX_VERSION hides the processor from the driver, and WSL2
// hides it from Linux, so both are asked.
static bool loses_stores_after_mapping(const struct gpu_device *d)
{
    static const char family[] = "gfx12";
    char by_linux[GPU_PROCESSOR_SIZE];
    if (!d->amd) return false;
    if (strncmp(d->processor.name, family, strlen(family)) == 0) return true;
    return gpu_system_processor(d->facts.pci, by_linux) && strncmp(by_linux, family, strlen(family)) == 0;
}

void gpu_pool_find_granule(struct gpu_pool *p)
{
    const struct gpu_device *d = device_of(p);
    const struct driver_memory_kind kind = memory_kind(d);
    size_t size = 0;
    p->can_map = false;
    if (d->error || !d->driver->has_mapping || !d->facts.memory_bytes || loses_stores_after_mapping(d)) return;
    if (DRIVER_CALL(d->driver, granularity, &size, &kind, DRIVER_RECOMMENDED) || !size) return;
    while (size < GRANULE_LEAST || size < d->facts.memory_bytes / GRANULES_MOST) size *= 2;
    p->granule = size;
    p->can_map = true;
}

static bool has_worked(struct gpu_pool *p, int error)
{
    if (error && error != GPU_ERROR_NO_MEMORY) p->can_map = false;
    return !error;
}

struct gpu_block gpu_pool_reserve(struct gpu_pool *p, uint64_t granules)
{
    const struct gpu_device *d = device_of(p);
    const uint64_t size = granules * p->granule;
    void *at = NULL;
    check(size);
    if (d->error || !has_worked(p, DRIVER_CALL(d->driver, reserve, &at, size, 0, NULL, 0))) at = NULL;
    return (struct gpu_block){at, size};
}

void gpu_pool_unreserve(struct gpu_pool *p, struct gpu_block block)
{
    struct gpu_device *d = device_of(p);
    DEVICE_CALL(d, unreserve, block.at, block.size);
}

// All mappings have one size, and each is unmapped alone, because ROCm fails otherwise
// (github.com/ROCm/rocm-systems/issues/2516, github.com/ROCm/ROCR-Runtime/issues/285).
bool gpu_pool_map(struct gpu_pool *p, uint8_t *granule)
{
    struct gpu_device *d = device_of(p);
    const struct driver_memory_kind kind = memory_kind(d);
    const struct driver_access access = {DRIVER_ON_DEVICE, d->number, DRIVER_READ_WRITE};
    void *handle = NULL;
    check(p->granule);
    gpu_pool_free_spares(p);
    if (d->error || !has_worked(p, DRIVER_CALL(d->driver, create, &handle, p->granule, &kind, 0))) return false;
    const bool is_mapped = has_worked(p, DRIVER_CALL(d->driver, map, granule, p->granule, 0, handle, 0));
    const bool is_usable = is_mapped && has_worked(p, DRIVER_CALL(d->driver, permit, granule, p->granule, &access, 1));
    DEVICE_CALL(d, release, handle);  // a mapping keeps its memory
    if (is_mapped && !is_usable) DEVICE_CALL(d, unmap, granule, p->granule);
    if (is_usable) gpu_stream_fill(p->stream, granule, 0, p->granule);
    return is_usable && !d->error;
}

void gpu_pool_unmap(struct gpu_pool *p, uint8_t *granule)
{
    struct gpu_device *d = device_of(p);
    if (gpu_stream_wait(p->stream)) DEVICE_CALL(d, unmap, granule, p->granule);
}
