// GPU memory of a device (gpu_device.h), in five kinds. Errors, ownership and threads are as in gpu_device.h. A full
// GPU is no error: the function then returns nothing, and the caller may free other memory and ask again.
//
//   plain    one allocation of the driver, with unknown contents
//   pinned   memory of the host, to which a stream copies without a wait
//   unified  the driver's managed memory, zeroed. The host and kernels use it at one address, also at the same time
//   pooled   zeroed, so that a kernel never sees what another program has left. A freed block is kept as a *spare* for
//            the next allocation of its size: a driver waits for the GPU when it frees memory, and a loop of launches
//            asks for the same sizes again and again
//   mapped   reserved addresses, of which only the mapped *granules* take memory, which is zeroed. An access to another
//            granule is a fault
//
// Invariants
//   1. Spares count as free memory. They are given up before an allocation fails, and before each mapping.
//   2. A pool zeroes memory on its stream. Another stream may use that memory after a wait for this one.
//   3. All of a pool's mappings have the size of its granule.
#ifndef HIP_GPU_GPU_MEMORY_H
#define HIP_GPU_GPU_MEMORY_H

#include "hip/gpu/gpu_stream.h"

// ---- plain and pinned ----

void *gpu_memory_allocate(struct gpu_device *d, uint64_t size);  // NULL: the GPU is full, or has an error
void gpu_memory_free(struct gpu_device *d, void *at);            // takes NULL
// The bytes that could be allocated now. Other programs may change that at any time. 0 after an error.
uint64_t gpu_memory_left(struct gpu_device *d);

void *gpu_pinned_allocate(struct gpu_device *d, size_t size);  // NULL: the driver refuses
void gpu_pinned_free(struct gpu_device *d, void *at);          // takes NULL
// Pins whole pages of the caller's, for all devices of this vendor. False: the driver refuses.
bool gpu_pin(struct gpu_device *d, void *pages, size_t size);
void gpu_unpin(struct gpu_device *d, void *pages);  // before they are unmapped, and after a wait for their copies

// Lets the stream's device, which is selected, copy straight from the other's. False: the driver refuses, or a trial
// copy is wrong. It waits for both streams.
bool gpu_link(struct gpu_stream *s, struct gpu_stream *other);

// ---- unified ----

// It waits for the stream. NULL: the GPU has no such memory, or not so much. gpu_memory_free takes the result.
void *gpu_unified_allocate(struct gpu_stream *s, uint64_t size);

// ---- pooled ----

enum { GPU_SPARES = 4 };

struct gpu_block {
    uint8_t *at;  // NULL: there is none
    uint64_t size;
};

// Starts zeroed, but for its stream.
struct gpu_pool {
    struct gpu_stream *stream;
    struct gpu_block spares[GPU_SPARES];  // the last that was freed comes first
    // ---- by gpu_pool_find_granule ----
    uint64_t granule;  // bytes
    bool can_map;      // the GPU is fit for mappings, and its driver hasn't refused one
};

struct gpu_block gpu_pool_allocate(struct gpu_pool *p, uint64_t size);
void gpu_pool_free(struct gpu_pool *p, struct gpu_block block);  // takes one without `at`, too
void gpu_pool_free_spares(struct gpu_pool *p);                   // the owner does so before it closes the device
uint64_t gpu_pool_memory_left(struct gpu_pool *p);               // as gpu_memory_left, with the spares

// ---- mapped. A driver that refuses clears `can_map`; existing mappings stay usable ----

void gpu_pool_find_granule(struct gpu_pool *p);
struct gpu_block gpu_pool_reserve(struct gpu_pool *p, uint64_t granules);
void gpu_pool_unreserve(struct gpu_pool *p, struct gpu_block block);  // none of its granules is mapped
bool gpu_pool_map(struct gpu_pool *p, uint8_t *granule);
void gpu_pool_unmap(struct gpu_pool *p, uint8_t *granule);  // waits for the pool's stream

#endif
