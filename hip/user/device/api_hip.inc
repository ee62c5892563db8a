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
#include "mycel_api.h"

typedef void *MYCEL_API(Deviceptr_t);
#define hipErrorOutOfMemory   hipErrorMemoryAllocation
#define hipErrorInvalidHandle hipErrorInvalidResourceHandle
#define hipHostMalloc         hipMallocHost
#define hipHostFree           hipFreeHost
#define hipStreamPerThread    ((hipStream_t)0)
#define hipStreamDefault              0
#define hipStreamNonBlocking          1
#define hipEventDefault               0
#define hipEventBlockingSync          1
#define hipEventDisableTiming         2
#define hipHostMallocDefault          0
#define hipHostMallocPortable         1
#define hipHostMallocWriteCombined    4
#define hipHostMallocNonCoherent      0x80000000
#define hipHostRegisterDefault        0
#define hipHostRegisterPortable       1
#define hipDeviceScheduleAuto         0
#define hipDeviceScheduleSpin         1
#define hipDeviceScheduleYield        2
#define hipDeviceScheduleBlockingSync 4

#define hipMemcpyHtoD(to, from, bytes) hipMemcpy(to, from, bytes, hipMemcpyHostToDevice)
#define hipMemcpyDtoH(to, from, bytes) hipMemcpy(to, from, bytes, hipMemcpyDeviceToHost)
#define hipMemcpyDtoD(to, from, bytes) hipMemcpy(to, from, bytes, hipMemcpyDeviceToDevice)
#define hipMemcpyWithStream            hipMemcpyAsync

#define HIP_SYMBOL(variable)            variable
#define hipLaunchKernelGGL(kernel, ...) MYCEL_CHEVRONS((kernel), __VA_ARGS__)
#define MYCEL_CHEVRONS(kernel, grid, block, shared, stream, ...)      \
    do {                                                              \
        kernel<<<(grid), (block), (shared), (stream)>>>(__VA_ARGS__); \
    } while (0)
