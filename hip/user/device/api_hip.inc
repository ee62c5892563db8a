// The host's runtime under HIP's names.
#pragma once
#pragma clang system_header

#define HIP_INCLUDE_HIP_HIP_RUNTIME_API_H
#define HIP_VERSION       60200000
#define HIP_VERSION_MAJOR 6
#define HIP_VERSION_MINOR 2

#define MYCEL_API(name)            hip##name
#define MYCEL_PREFIX               "hip"
#define MYCEL_VERSION_OF_API       HIP_VERSION
#define MYCEL_DEVICE_PROPERTIES    hipDeviceProp_t
#define MYCEL_DEVICE_ATTRIBUTE     hipDeviceAttribute_t
#define MYCEL_ATTRIBUTE(cuda, hip) hipDeviceAttribute##hip
#if defined(MYCEL_WHOLE) && defined(MYCEL_HIP)  // Clang's host pass calls it
#define MYCEL_LAUNCH_LINKAGE extern "C" __attribute__((weak))
#else
#define MYCEL_LAUNCH_LINKAGE static inline
#endif
#if defined(MYCEL_WHOLE) && !defined(MYCEL_HIP)  // whole.inc has given this name to CUDA's launches
#define hipLaunchKernel mycel_hip_launch_kernel
#endif
#define MYCEL_TYPE_NAME(name)      hip##name##_t
#define MYCEL_MAKE(name)           make_hip##name
#define MYCEL_POINTER_ATTRIBUTES   hipPointerAttribute_t
#define MYCEL_PINNED_FLAGS         0xe0000007u
#define MYCEL_EVENT_FLAGS          0xe0000007u
#define MYCEL_DIALECT_ERRORS(X) \
    X(ErrorOutOfMemory, 2, "out of memory")                                                                      \
    X(ErrorNotInitialized, 3, "initialization error")                                                            \
    X(ErrorDeinitialized, 4, "driver shutting down")                                                             \
    X(ErrorInvalidImage, 200, "invalid image of a kernel")                                                       \
    X(ErrorInvalidContext, 201, "invalid device context")                                                        \
    X(ErrorContextAlreadyCurrent, 202, "the context is already current")                                         \
    X(ErrorMapFailed, 205, "mapping a buffer failed")                                                            \
    X(ErrorUnmapFailed, 206, "unmapping a buffer failed")                                                        \
    X(ErrorNoBinaryForGpu, 209, "no kernel image is available for the device")                                   \
    X(ErrorECCNotCorrectable, 214, "uncorrectable ECC error")                                                    \
    X(ErrorContextAlreadyInUse, 216, "another thread uses the device")                                           \
    X(ErrorInvalidKernelFile, 218, "invalid kernel file")                                                        \
    X(ErrorInvalidHandle, 400, "invalid resource handle")                                                        \
    X(ErrorNotFound, 500, "named symbol not found")                                                              \
    X(ErrorLaunchTimeOut, 702, "the launch timed out")                                                           \
    X(ErrorRuntimeMemory, 1052, "the runtime's memory call failed")                                              \
    X(ErrorRuntimeOther, 1053, "a call of the runtime failed")                                                   \
    X(ErrorTbd, 1054, "unknown error")
#define MYCEL_DIALECT_PROPERTIES(X) \
    X(clockInstructionRate, , ClockInstructionRate, 1000000)                                                     \
    X(wallClockRate, , WallClockRate, 1000000)                                                                   \
    X(isLargeBar, , IsLargeBar, 0)                                                                               \
    X(asicRevision, , AsicRevision, 0)                                                                           \
    X(imageSupport, , ImageSupport, 1)                                                                           \
    X(fineGrainSupport, , FineGrainSupport, 0)                                                                   \
    X(canUseStreamWaitValue, , CanUseStreamWaitValue, 0)                                                         \
    X(virtualMemoryManagementSupported, , VirtualMemoryManagementSupported, 0)                                   \
    X(physicalMultiProcessorCount, , PhysicalMultiProcessorCount, MYCEL_PROCESSORS)                              \
    X(cooperativeMultiDeviceUnmatchedFunc, , CooperativeMultiDeviceUnmatchedFunc, 0)                             \
    X(cooperativeMultiDeviceUnmatchedGridDim, , CooperativeMultiDeviceUnmatchedGridDim, 0)                       \
    X(cooperativeMultiDeviceUnmatchedBlockDim, , CooperativeMultiDeviceUnmatchedBlockDim, 0)                     \
    X(cooperativeMultiDeviceUnmatchedSharedMem, , CooperativeMultiDeviceUnmatchedSharedMem, 0)
typedef struct hipDeviceArch_t {
    unsigned hasGlobalInt32Atomics : 1, hasGlobalFloatAtomicExch : 1, hasSharedInt32Atomics : 1,
        hasSharedFloatAtomicExch : 1, hasFloatAtomicAdd : 1, hasGlobalInt64Atomics : 1, hasSharedInt64Atomics : 1,
        hasDoubles : 1, hasWarpVote : 1, hasWarpBallot : 1, hasWarpShuffle : 1, hasFunnelShift : 1,
        hasThreadFenceSystem : 1, hasSyncThreadsExt : 1, hasSurfaceFuncs : 1, has3dGrid : 1, hasDynamicParallelism : 1;
} hipDeviceArch_t;
#define MYCEL_DIALECT_FIELDS hipDeviceArch_t arch; unsigned *hdpMemFlushCntl, *hdpRegFlushCntl;
#define MYCEL_SET_DIALECT_FIELDS(properties)                         \
    __builtin_memset(&properties->arch, 255, sizeof properties->arch); \
    properties->arch.hasSurfaceFuncs = properties->arch.hasDynamicParallelism = 0

#define hipStreamDefault                   0
#define hipStreamNonBlocking               1
#define hipEventDefault                    0
#define hipEventBlockingSync               1
#define hipEventDisableTiming              2
#define hipEventInterprocess               4
#define hipEventRecordDefault              0
#define hipEventWaitDefault                0
#define hipHostAllocDefault                0
#define hipHostAllocPortable               1
#define hipHostAllocMapped                 2
#define hipHostAllocWriteCombined          4
#define hipHostRegisterDefault             0
#define hipHostRegisterPortable            1
#define hipHostRegisterMapped              2
#define hipHostRegisterIoMemory            4
#define hipHostRegisterReadOnly            8
#define hipMemAttachGlobal                 1
#define hipMemAttachHost                   2
#define hipMemAttachSingle                 4
#define hipCpuDeviceId                     (-1)
#define hipInvalidDeviceId                 (-2)
#define hipDeviceScheduleAuto              0
#define hipDeviceScheduleSpin              1
#define hipDeviceScheduleYield             2
#define hipDeviceScheduleBlockingSync      4
#define hipDeviceScheduleMask              7
#define hipDeviceMapHost                   8
#define hipDeviceLmemResizeToMax           16
#define hipOccupancyDefault                0
#define hipOccupancyDisableCachingOverride 1
#define hipHostMallocDefault               0
#define hipHostMallocPortable              1
#define hipHostMallocMapped                2
#define hipHostMallocWriteCombined         4
#define hipHostMallocNumaUser              0x20000000
#define hipHostMallocCoherent              0x40000000
#define hipHostMallocNonCoherent           0x80000000
#define hipEventDisableSystemFence         0x20000000
#define hipEventReleaseToDevice            0x40000000
#define hipEventReleaseToSystem            0x80000000

#include "mycel_api.h"

typedef void *MYCEL_API(Deviceptr_t);
typedef int MYCEL_API(Device_t);
typedef hipUUID_t hipUUID;
#define hipErrorMemoryAllocation      hipErrorOutOfMemory
#define hipErrorInitializationError   hipErrorNotInitialized
#define hipErrorInvalidResourceHandle hipErrorInvalidHandle
#define hipErrorMapBufferObjectFailed hipErrorMapFailed
#define hipMemcpyDeviceToDeviceNoCU   hipMemcpyDeviceToDevice
#define hipMemAllocHost       hipMallocHost
#define hipHostMalloc         hipHostAlloc
#define hipStreamLegacy       ((hipStream_t)0)
#define hipHostFree           hipFreeHost
#define hipStreamPerThread    ((hipStream_t)0)

// ---- calls that CUDA has only in its driver's API ----

MYCEL_CALL(Init)(unsigned flags)
{
    MYCEL_REQUIRE(flags == 0);
    return hipSuccess;
}
MYCEL_CALL(DeviceGet)(hipDevice_t *device, int number)
{
    MYCEL_TRY(mycel_require_device(number));
    MYCEL_ANSWER(device, 0);
}
#define MYCEL_ASK_DEVICE    \
    hipDeviceProp_t device; \
    MYCEL_TRY(hipGetDeviceProperties(&device, number))
MYCEL_CALL(DeviceGetName)(char *name, int size, hipDevice_t number)
{
    MYCEL_ASK_DEVICE;
    MYCEL_REQUIRE(name != NULL && size > 0);
    return __builtin_strncpy(name, device.name, size - 1), name[size - 1] = 0, hipSuccess;
}
MYCEL_CALL(DeviceTotalMem)(size_t *bytes, hipDevice_t number)
{
    MYCEL_ASK_DEVICE;
    MYCEL_ANSWER(bytes, device.totalGlobalMem);
}
MYCEL_CALL(DeviceGetUuid)(hipUUID *uuid, hipDevice_t number)
{
    MYCEL_ASK_DEVICE;
    MYCEL_ANSWER(uuid, device.uuid);
}
MYCEL_CALL(DeviceComputeCapability)(int *major, int *minor, hipDevice_t number)
{
    MYCEL_TRY(hipDeviceGetAttribute(major, hipDeviceAttributeComputeCapabilityMajor, number));
    return hipDeviceGetAttribute(minor, hipDeviceAttributeComputeCapabilityMinor, number);
}
MYCEL_CALL(MemGetAddressRange)(hipDeviceptr_t *first, size_t *bytes, hipDeviceptr_t at)
{
    struct mycel_host_pointer p;
    MYCEL_TRY(mycel_host_describe(at, &p));
    MYCEL_REQUIRE_OR(hipErrorNotFound, p.kind != MYCEL_HOST_ORDINARY);
    if (first) *first = p.first;
    if (bytes) *bytes = p.bytes;
    return hipSuccess;
}
MYCEL_CALL(MemPtrGetInfo)(void *at, size_t *bytes) { return hipMemGetAddressRange(NULL, bytes, at); }
MYCEL_CALL(MemAllocPitch)(hipDeviceptr_t *at, size_t *pitch, size_t width, size_t height, unsigned element)
{
    MYCEL_REQUIRE(element == 4 || element == 8 || element == 16);
    return hipMallocPitch(at, pitch, width, height);
}

#define MYCEL_COPIES(name, kind)                                                                                     \
    MYCEL_CALL(name)(void *to, const void *from, size_t bytes) { return hipMemcpy(to, from, bytes, kind); }          \
    MYCEL_CALL(name##Async)(void *to, const void *from, size_t bytes, MYCEL_STREAM)                                  \
    {                                                                                                                \
        return hipMemcpyAsync(to, from, bytes, kind, mycel_on);                                                      \
    }
MYCEL_COPIES(MemcpyHtoD, hipMemcpyHostToDevice)
MYCEL_COPIES(MemcpyDtoH, hipMemcpyDeviceToHost)
MYCEL_COPIES(MemcpyDtoD, hipMemcpyDeviceToDevice)
MYCEL_CALL(MemcpyWithStream)(void *to, const void *from, size_t bytes, hipMemcpyKind kind, MYCEL_STREAM)
{
    return hipMemcpy(to, from, bytes, kind);
}

// The first element is copied from the host, and each further copy doubles the elements that are set.
MYCEL_CALL(_fill_elements)(void *to, const void *value, size_t size, size_t count, int is_async)
{
    struct mycel_host_pointer p;
    if (!count) return hipSuccess;
    MYCEL_TRY(mycel_host_describe(to, &p));
    MYCEL_REQUIRE(p.kind && count <= (p.bytes - ((char *)to - (char *)p.first)) / size);
    MYCEL_TRY(hipMemcpyAsync(to, value, size, hipMemcpyDefault, 0));
    for (size_t done = size, all = count * size; done < all; done *= 2)
        MYCEL_TRY(hipMemcpyAsync((char *)to + done, to, done < all - done ? done : all - done, hipMemcpyDefault, 0));
    return is_async || p.kind == MYCEL_HOST_ON_THE_DEVICE ? hipSuccess : hipDeviceSynchronize();
}
#define MYCEL_FILLS(name, T)                                                                                         \
    MYCEL_CALL(name)(void *to, T value, size_t count)                                                                 \
    {                                                                                                                \
        return hip_fill_elements(to, &value, sizeof value, count, 0);                                                \
    }                                                                                                                \
    MYCEL_CALL(name##Async)(void *to, T value, size_t count, MYCEL_STREAM)                                           \
    {                                                                                                                \
        return hip_fill_elements(to, &value, sizeof value, count, 1);                                                \
    }
MYCEL_FILLS(MemsetD8, unsigned char)
MYCEL_FILLS(MemsetD16, unsigned short)
MYCEL_FILLS(MemsetD32, int)

#define HIP_SYMBOL(variable)            variable
#define hipLaunchKernelGGL(kernel, ...) MYCEL_CHEVRONS((kernel), __VA_ARGS__)
#define MYCEL_CHEVRONS(kernel, grid, block, shared, stream, ...)      \
    do {                                                              \
        kernel<<<(grid), (block), (shared), (stream)>>>(__VA_ARGS__); \
    } while (0)

#ifdef MYCEL_EXTRA_NAMES
#include <mycel_extra/hip.h>
#endif
