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
#define MYCEL_TYPE_NAME(name)      cuda##name
#define MYCEL_MAKE(name)           make_cuda##name
#define MYCEL_POINTER_ATTRIBUTES   cudaPointerAttributes
#define MYCEL_PINNED_FLAGS         7u
#define MYCEL_EVENT_FLAGS          7u
#define MYCEL_DIALECT_ERRORS(X) \
    X(ErrorMemoryAllocation, 2, "out of memory")                                                                 \
    X(ErrorInitializationError, 3, "initialization error")                                                       \
    X(ErrorCudartUnloading, 4, "driver shutting down")                                                           \
    X(ErrorInvalidHostPointer, 16, "invalid host pointer")                                                       \
    X(ErrorInvalidTexture, 18, "invalid texture reference")                                                      \
    X(ErrorInvalidTextureBinding, 19, "the texture isn't bound")                                                 \
    X(ErrorInvalidChannelDescriptor, 20, "invalid channel descriptor")                                           \
    X(ErrorAddressOfConstant, 22, "invalid address of a constant")                                               \
    X(ErrorTextureFetchFailed, 23, "a fetch from a texture failed")                                              \
    X(ErrorTextureNotBound, 24, "the texture isn't bound")                                                       \
    X(ErrorSynchronizationError, 25, "a synchronization failed")                                                 \
    X(ErrorInvalidFilterSetting, 26, "invalid filter of a texture")                                              \
    X(ErrorInvalidNormSetting, 27, "invalid read mode of a texture")                                             \
    X(ErrorMixedDeviceExecution, 28, "devices and emulation are mixed")                                          \
    X(ErrorNotYetImplemented, 31, "not yet implemented")                                                         \
    X(ErrorMemoryValueTooLarge, 32, "a size or pointer is too large")                                            \
    X(ErrorStubLibrary, 34, "the driver is a stub")                                                              \
    X(ErrorInvalidSurface, 37, "invalid surface")                                                                \
    X(ErrorDuplicateVariableName, 43, "two variables have one name")                                             \
    X(ErrorDuplicateTextureName, 44, "two textures have one name")                                               \
    X(ErrorDuplicateSurfaceName, 45, "two surfaces have one name")                                               \
    X(ErrorDevicesUnavailable, 46, "the devices are busy or unavailable")                                        \
    X(ErrorIncompatibleDriverContext, 49, "incompatible driver context")                                         \
    X(ErrorLaunchMaxDepthExceeded, 65, "launches are nested too deeply")                                         \
    X(ErrorLaunchFileScopedTex, 66, "a nested launch uses a texture reference")                                  \
    X(ErrorLaunchFileScopedSurf, 67, "a nested launch uses a surface reference")                                 \
    X(ErrorSyncDepthExceeded, 68, "synchronizations are nested too deeply")                                      \
    X(ErrorLaunchPendingCountExceeded, 69, "too many launches are pending")                                      \
    X(ErrorStartupFailure, 127, "the runtime failed to start")                                                   \
    X(ErrorInvalidKernelImage, 200, "invalid image of a kernel")                                                 \
    X(ErrorDeviceUninitialized, 201, "invalid device context")                                                   \
    X(ErrorMapBufferObjectFailed, 205, "mapping a buffer failed")                                                \
    X(ErrorUnmapBufferObjectFailed, 206, "unmapping a buffer failed")                                            \
    X(ErrorNoKernelImageForDevice, 209, "no kernel image is available for the device")                           \
    X(ErrorECCUncorrectable, 214, "uncorrectable ECC error")                                                     \
    X(ErrorDeviceAlreadyInUse, 216, "another thread uses the device")                                            \
    X(ErrorInvalidPtx, 218, "invalid PTX")                                                                       \
    X(ErrorNvlinkUncorrectable, 220, "uncorrectable NVLink error")                                               \
    X(ErrorJitCompilerNotFound, 221, "the PTX compiler is missing")                                              \
    X(ErrorUnsupportedPtxVersion, 222, "unsupported version of PTX")                                             \
    X(ErrorInvalidResourceHandle, 400, "invalid resource handle")                                                \
    X(ErrorSymbolNotFound, 500, "named symbol not found")                                                        \
    X(ErrorLaunchTimeout, 702, "the launch timed out")                                                           \
    X(ErrorTooManyPeers, 711, "too many peers")                                                                  \
    X(ErrorHardwareStackError, 714, "stack error")                                                               \
    X(ErrorIllegalInstruction, 715, "illegal instruction")                                                       \
    X(ErrorMisalignedAddress, 716, "misaligned address")                                                         \
    X(ErrorInvalidAddressSpace, 717, "invalid address space")                                                    \
    X(ErrorInvalidPc, 718, "invalid program counter")                                                            \
    X(ErrorNotPermitted, 800, "operation not permitted")                                                         \
    X(ErrorSystemNotReady, 802, "the system isn't ready")                                                        \
    X(ErrorSystemDriverMismatch, 803, "the drivers don't match")                                                 \
    X(ErrorTimeout, 909, "a wait timed out")                                                                     \
    MYCEL_EXTRA_CUDA_ERRORS(X)                                                                                   \
    X(ErrorApiFailureBase, 10000, "the driver failed")
#define MYCEL_DIALECT_PROPERTIES(X)
#define MYCEL_DIALECT_FIELDS
#define MYCEL_SET_DIALECT_FIELDS(properties)

#define cudaStreamDefault                  0
#define cudaStreamNonBlocking              1
#define cudaEventDefault                   0
#define cudaEventBlockingSync              1
#define cudaEventDisableTiming             2
#define cudaEventInterprocess              4
#define cudaEventRecordDefault             0
#define cudaEventWaitDefault               0
#define cudaHostAllocDefault               0
#define cudaHostAllocPortable              1
#define cudaHostAllocMapped                2
#define cudaHostAllocWriteCombined         4
#define cudaHostRegisterDefault            0
#define cudaHostRegisterPortable           1
#define cudaHostRegisterMapped             2
#define cudaHostRegisterIoMemory           4
#define cudaHostRegisterReadOnly           8
#define cudaMemAttachGlobal                1
#define cudaMemAttachHost                  2
#define cudaMemAttachSingle                4
#define cudaCpuDeviceId                    (-1)
#define cudaInvalidDeviceId                (-2)
#define cudaDeviceScheduleAuto             0
#define cudaDeviceScheduleSpin             1
#define cudaDeviceScheduleYield            2
#define cudaDeviceScheduleBlockingSync     4
#define cudaDeviceScheduleMask             7
#define cudaDeviceMapHost                  8
#define cudaDeviceLmemResizeToMax          16
#define cudaOccupancyDefault               0
#define cudaOccupancyDisableCachingOverride 1
#define cudaDeviceBlockingSync             4
#define cudaDeviceMask                     255

#include "mycel_api.h"

typedef enum cudaError cudaError;
#define cudaThreadSynchronize cudaDeviceSynchronize
#define cudaThreadSetLimit    cudaDeviceSetLimit
#define cudaThreadGetLimit    cudaDeviceGetLimit
#define cudaThreadSetCacheConfig cudaDeviceSetCacheConfig
#define cudaThreadExit        cudaDeviceReset
#define cudaStreamLegacy      ((cudaStream_t)0)
#define cudaStreamPerThread   ((cudaStream_t)0)

// The host has these of the device's functions, too.
#if defined(MYCEL_WHOLE) && defined(MYCEL_HOSTED)
template <class = void> static inline float rsqrtf(float x) { return 1 / __builtin_sqrtf(x); }
template <class = void> static inline float rsqrt(float x) { return 1 / __builtin_sqrtf(x); }
template <class T> static inline double rsqrt(T x) { return 1 / __builtin_sqrt(x); }
#endif

#ifdef MYCEL_EXTRA_NAMES
#include <mycel_extra/cuda.h>
#endif
