// The host's runtime under CUDA's names.
#pragma once
#pragma clang system_header

#define __CUDA_RUNTIME_H__  // NVIDIA's samples test these two
#define __DRIVER_TYPES_H__
#define CUDA_VERSION   12000
#define CUDART_VERSION 12000
#define CUDART_CB

#define MYCEL_API(name)            cuda##name
#define MYCEL_PREFIX               "cuda"
#define MYCEL_VERSION_OF_API       CUDART_VERSION
#define MYCEL_DEVICE_PROPERTIES    cudaDeviceProp
#define MYCEL_DEVICE_ATTRIBUTE     cudaDeviceAttr
#define MYCEL_ATTRIBUTE(cuda, hip) cudaDevAttr##cuda
#define MYCEL_LAUNCH_LINKAGE       static inline
#include "mycel_api.h"

typedef enum cudaError cudaError;
#define cudaThreadSynchronize cudaDeviceSynchronize
#define cudaThreadExit        cudaDeviceReset
#define cudaStreamLegacy      ((cudaStream_t)0)
#define cudaStreamPerThread   ((cudaStream_t)0)
#define cudaStreamDefault              0
#define cudaStreamNonBlocking          1
#define cudaEventDefault               0
#define cudaEventBlockingSync          1
#define cudaEventDisableTiming         2
#define cudaHostAllocDefault           0
#define cudaHostAllocPortable          1
#define cudaHostAllocWriteCombined     4
#define cudaHostRegisterDefault        0
#define cudaHostRegisterPortable       1
#define cudaDeviceScheduleAuto         0
#define cudaDeviceScheduleSpin         1
#define cudaDeviceScheduleYield        2
#define cudaDeviceScheduleBlockingSync 4
#define cudaDeviceBlockingSync         4

// The host has these of the device's functions, too.
#if defined(MYCEL_WHOLE) && defined(MYCEL_HOSTED)
template <class = void> static inline float rsqrtf(float x) { return 1 / __builtin_sqrtf(x); }
template <class = void> static inline float rsqrt(float x) { return 1 / __builtin_sqrtf(x); }
template <class T> static inline double rsqrt(T x) { return 1 / __builtin_sqrt(x); }
#endif
