// Table of a GPU driver's calls. NVIDIA's and AMD's drivers have the same functions with the same arguments under
// different names, so one table serves both. They return 0 for success, or an error number of their own.
//
// This header is private (build/layers.zig). All code outside this folder uses the objects of gpu_device.h.
#ifndef HIP_GPU_DRIVER_H
#define HIP_GPU_DRIVER_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "core/check.h"
#include "hip/gpu/driver_lifetime.h"
#include "hip/gpu/gpu_device.h"

// X(field, NVIDIA's symbol, AMD's symbol, arguments)
#define DRIVER_CALLS(X)                                                                                               \
    X(init, cuInit, hipInit, (unsigned flags))                                                                        \
    X(version, cuDriverGetVersion, hipDriverGetVersion, (int *version))                                               \
    X(count, cuDeviceGetCount, hipGetDeviceCount, (int *count))                                                       \
    X(get, cuDeviceGet, hipDeviceGet, (int *device, int index))                                                       \
    X(name, cuDeviceGetName, hipDeviceGetName, (char *name, int size, int device))                                    \
    X(attribute, cuDeviceGetAttribute, hipDeviceGetAttribute, (int *value, int attribute, int device))                \
    X(memory, cuDeviceTotalMem_v2, hipDeviceTotalMem, (size_t * bytes, int device))                                   \
    X(memory_left, cuMemGetInfo_v2, hipMemGetInfo, (size_t * left, size_t * total))                                   \
    X(pci, cuDeviceGetPCIBusId, hipDeviceGetPCIBusId, (char *text, int size, int device))                             \
    X(can_link, cuDeviceCanAccessPeer, hipDeviceCanAccessPeer, (int *answer, int device, int other))                  \
    X(alloc, cuMemAlloc_v2, hipMalloc, (void **address, size_t size))                                                 \
    X(free, cuMemFree_v2, hipFree, (void *address))                                                                   \
    X(host_alloc, cuMemHostAlloc, hipHostMalloc, (void **address, size_t size, unsigned flags))                       \
    X(host_free, cuMemFreeHost, hipHostFree, (void *address))                                                         \
    X(host_pin, cuMemHostRegister_v2, hipHostRegister, (void *address, size_t size, unsigned flags))                  \
    X(host_unpin, cuMemHostUnregister, hipHostUnregister, (void *address))                                            \
    X(upload, cuMemcpyHtoDAsync_v2, hipMemcpyHtoDAsync, (void *to, const void *from, size_t size, void *stream))      \
    X(download, cuMemcpyDtoHAsync_v2, hipMemcpyDtoHAsync, (void *to, const void *from, size_t size, void *stream))    \
    X(copy, cuMemcpyDtoDAsync_v2, hipMemcpyDtoDAsync, (void *to, const void *from, size_t size, void *stream))        \
    X(set, cuMemsetD8Async, hipMemsetD8Async, (void *to, unsigned char value, size_t size, void *stream))             \
    X(stream_open, cuStreamCreate, hipStreamCreateWithFlags, (void **stream, unsigned flags))                         \
    X(stream_close, cuStreamDestroy_v2, hipStreamDestroy, (void *stream))                                             \
    X(stream_wait, cuStreamSynchronize, hipStreamSynchronize, (void *stream))                                         \
    X(stream_query, cuStreamQuery, hipStreamQuery, (void *stream))                                                    \
    X(stream_follow, cuStreamWaitEvent, hipStreamWaitEvent, (void *stream, void *event, unsigned flags))              \
    X(event_open, cuEventCreate, hipEventCreateWithFlags, (void **event, unsigned flags))                             \
    X(event_close, cuEventDestroy_v2, hipEventDestroy, (void *event))                                                 \
    X(event_record, cuEventRecord, hipEventRecord, (void *event, void *stream))                                       \
    X(event_wait, cuEventSynchronize, hipEventSynchronize, (void *event))                                             \
    X(event_ms, cuEventElapsedTime, hipEventElapsedTime, (float *ms, void *from, void *to))                           \
    X(module_open, cuModuleLoadData, hipModuleLoadData, (void **module, const void *image))                           \
    X(module_close, cuModuleUnload, hipModuleUnload, (void *module))                                                  \
    X(function, cuModuleGetFunction, hipModuleGetFunction, (void **function, void *module, const char *name))         \
    X(function_attribute, cuFuncGetAttribute, hipFuncGetAttribute, (int *value, int attribute, void *function))       \
    X(occupancy, cuOccupancyMaxActiveBlocksPerMultiprocessor, hipModuleOccupancyMaxActiveBlocksPerMultiprocessor,     \
      (int *blocks, void *function, int threads, size_t shared))                                                      \
    X(launch, cuLaunchKernel, hipModuleLaunchKernel,                                                                  \
      (void *function, unsigned gx, unsigned gy, unsigned gz, unsigned bx, unsigned by, unsigned bz, unsigned shared, \
       void *stream, void **args, void **extra))

// Functions of only one vendor. NVIDIA's have had these names since before CUDA 10.0.
#define DRIVER_CALLS_NVIDIA(X)                                                         \
    X(context_flags, cuDevicePrimaryCtxSetFlags, (int device, unsigned flags))         \
    X(context_hold, cuDevicePrimaryCtxRetain, (void **context, int device))            \
    X(context_release, cuDevicePrimaryCtxRelease, (int device))                        \
    X(context_set, cuCtxSetCurrent, (void *context))                                   \
    X(alloc_managed, cuMemAllocManaged, (void **address, size_t size, unsigned flags)) \
    X(function_set, cuFuncSetAttribute, (void *function, int attribute, int value))    \
    X(context_link, cuCtxEnablePeerAccess, (void *other, unsigned flags))              \
    X(error_text, cuGetErrorName, (int error, const char **text))
#define DRIVER_CALLS_AMD(X)                                                \
    X(device_set, hipSetDevice, (int device))                              \
    X(device_link, hipDeviceEnablePeerAccess, (int other, unsigned flags)) \
    X(device_flags, hipSetDeviceFlags, (unsigned flags))

// Graphs, which a driver may lack: NVIDIA's has these since CUDA 11.4, AMD's since ROCm 5.
#define DRIVER_CALLS_GRAPHS(X)                                                                 \
    X(capture_begin, cuStreamBeginCapture_v2, hipStreamBeginCapture, (void *stream, int mode)) \
    X(capture_end, cuStreamEndCapture, hipStreamEndCapture, (void *stream, void **graph))      \
    X(graph_ready, cuGraphInstantiateWithFlags, hipGraphInstantiateWithFlags,                  \
      (void **ready, void *graph, unsigned long long flags))                                   \
    X(graph_launch, cuGraphLaunch, hipGraphLaunch, (void *ready, void *stream))                \
    X(graph_ready_close, cuGraphExecDestroy, hipGraphExecDestroy, (void *ready))               \
    X(graph_close, cuGraphDestroy, hipGraphDestroy, (void *graph))

// Virtual memory, which a driver may lack: NVIDIA's has these since CUDA 10.2.
#define DRIVER_CALLS_MAPPING(X)                                                                                      \
    X(granularity, cuMemGetAllocationGranularity, hipMemGetAllocationGranularity,                                    \
      (size_t * size, const struct driver_memory_kind *kind, int option))                                            \
    X(reserve, cuMemAddressReserve, hipMemAddressReserve,                                                            \
      (void **address, size_t size, size_t alignment, void *wish, unsigned long long flags))                         \
    X(unreserve, cuMemAddressFree, hipMemAddressFree, (void *address, size_t size))                                  \
    X(create, cuMemCreate, hipMemCreate,                                                                             \
      (void **handle, size_t size, const struct driver_memory_kind *kind, unsigned long long flags))                 \
    X(release, cuMemRelease, hipMemRelease, (void *handle))                                                          \
    X(map, cuMemMap, hipMemMap, (void *address, size_t size, size_t offset, void *handle, unsigned long long flags)) \
    X(unmap, cuMemUnmap, hipMemUnmap, (void *address, size_t size))                                                  \
    X(permit, cuMemSetAccess, hipMemSetAccess,                                                                       \
      (void *address, size_t size, const struct driver_access *accesses, size_t count))

enum {
    DRIVER_PINNED = 1,        // CU_MEM_ALLOCATION_TYPE_PINNED, hipMemAllocationTypePinned
    DRIVER_ON_DEVICE = 1,     // CU_MEM_LOCATION_TYPE_DEVICE, hipMemLocationTypeDevice
    DRIVER_READ_WRITE = 3,    // CU_MEM_ACCESS_FLAGS_PROT_READWRITE, hipMemAccessFlagsProtReadWrite
    DRIVER_RECOMMENDED = 1,   // CU_MEM_ALLOC_GRANULARITY_RECOMMENDED, hipMemAllocationGranularityRecommended
    DRIVER_SHARED_BYTES = 1,  // CU_FUNC_ATTRIBUTE_SHARED_SIZE_BYTES, HIP_FUNC_ATTRIBUTE_SHARED_SIZE_BYTES
    DRIVER_DYNAMIC_MOST = 8,  // CU_FUNC_ATTRIBUTE_MAX_DYNAMIC_SHARED_SIZE_BYTES
    DRIVER_SHARED_MOST = 97,  // CU_DEVICE_ATTRIBUTE_MAX_SHARED_MEMORY_PER_BLOCK_OPTIN
};

// CUmemAllocationProp and hipMemAllocationProp.
struct driver_memory_kind {
    int type, handle_types, location, device;
    void *windows;
    uint8_t flags[8];
};

// CUmemAccessDesc and hipMemAccessDesc.
struct driver_access {
    int location, device, rights;
};

_Static_assert(sizeof(struct driver_memory_kind) == 32 && sizeof(struct driver_access) == 12, "as the vendors' are");

struct gpu_driver {
    bool amd;
    bool has_graphs, has_mapping;
    uint32_t device_count;
    int init_error;  // also after driver_open has failed
    void *library;
#define DRIVER_FIELD(field, nvidia, amd, arguments) int(*field) arguments;
    DRIVER_CALLS(DRIVER_FIELD)
    DRIVER_CALLS_GRAPHS(DRIVER_FIELD)
    DRIVER_CALLS_MAPPING(DRIVER_FIELD)
#undef DRIVER_FIELD
#define DRIVER_FIELD(field, symbol, arguments) int(*field) arguments;
    DRIVER_CALLS_NVIDIA(DRIVER_FIELD)
    DRIVER_CALLS_AMD(DRIVER_FIELD)
#undef DRIVER_FIELD
    const char *(*error_name)(int error);       // AMD's; NULL if it has none
    int (*uuid)(uint8_t uuid[16], int device);  // NVIDIA's since CUDA 11.4; else NULL
    int (*properties)(void *out, int device);   // AMD's; NULL if it has none
};

// Calls a function of the table, unless the driver has shut down at exit (driver_lifetime.h). Its value is the error.
#define DRIVER_CALL(driver, function, ...) \
    driver_call_end(driver_call_begin() ? (driver)->function(__VA_ARGS__) : GPU_ERROR_ENDED)
// The same for a device, by its policy for errors (gpu_device.h). Its value is the device's error.
#define DEVICE_CALL(d, function, ...) \
    ((d)->error = (d)->error ? (d)->error : DRIVER_CALL(driver_of_device(d), function, __VA_ARGS__))

static inline const struct gpu_driver *driver_of_device(const struct gpu_device *d)
{
    check(d->driver);
    return d->driver;
}

// Opens and initialises the vendor's driver. CORE_ERR_NOT_FOUND: it isn't installed, or shows no device (`why` stays
// empty); UNSUPPORTED: a call is missing, so it is too old; REFUSED: this user may not use its cards, or this process
// its driver (driver_lifetime.h); IO: it fails. Any thread.
CORE_MUST_USE enum core_err driver_open(bool amd, struct gpu_driver *d, char *why, size_t why_size);
void driver_close(struct gpu_driver *d);
// After driver_open has failed: the library and the kernel module have different versions, as after an upgrade.
bool driver_has_mismatch(const struct gpu_driver *d);
// The id of a device that is an instance of MIG, as CUDA_VISIBLE_DEVICES takes it. False, and "": it is none.
bool driver_find_instance(const struct gpu_driver *d, int device, char id[HIP_ID_SIZE]);
// The device's id, as hip_facts_id has it except for capitals. Returns the driver's error.
int driver_find_id(const struct gpu_driver *d, int device, char id[HIP_ID_SIZE]);
// The driver's own name of an error, or its number in `text`.
const char *driver_error(const struct gpu_driver *d, int error, char text[GPU_ERROR_NAME_SIZE]);

#endif
