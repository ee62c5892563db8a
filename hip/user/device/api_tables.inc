// The device's properties and the runtime's errors, as lists for api.inc. A dialect adds its own to both.
#pragma once
#pragma GCC system_header

// The same on all machines, so that a program that sizes its grids by them gives the same bits.
enum { MYCEL_PROCESSORS = 128, MYCEL_RESIDENT_THREADS = 2048, MYCEL_SHARED_BYTES = 48 << 10 };

// A native program sees the sizes and speeds of its GPU instead.
#ifdef MYCEL_NATIVE
#define MYCEL_PROPERTY(field, usual) mycel_host_true_property(#field, usual)
#define MYCEL_DEVICE_NAME(usual)     mycel_host_true_name(usual)
#else
#define MYCEL_PROPERTY(field, usual) (usual)
#define MYCEL_DEVICE_NAME(usual)     (usual)
#endif

#ifdef MYCEL_EXTRA_NAMES
#include <mycel_extra/tables.h>
#else
#define MYCEL_ABSENT_FEATURES(X)
#define MYCEL_EXTRA_CUDA_ERRORS(X)
#endif

// Field, CUDA's attribute, HIP's attribute, value.
#define MYCEL_PROPERTIES(X)                                                                                      \
    X(maxThreadsPerBlock, MaxThreadsPerBlock, MaxThreadsPerBlock, 1024)                                          \
    X(warpSize, WarpSize, WarpSize, 32)                                                                          \
    X(regsPerBlock, MaxRegistersPerBlock, MaxRegistersPerBlock, 65536)                                           \
    X(regsPerMultiprocessor, MaxRegistersPerMultiprocessor, MaxRegistersPerMultiprocessor, 65536)                \
    X(multiProcessorCount, MultiProcessorCount, MultiprocessorCount, MYCEL_PROCESSORS)                           \
    X(maxThreadsPerMultiProcessor, MaxThreadsPerMultiProcessor, MaxThreadsPerMultiProcessor, MYCEL_RESIDENT_THREADS) \
    X(maxBlocksPerMultiProcessor, MaxBlocksPerMultiprocessor, MaxBlocksPerMultiProcessor, 32)                    \
    X(major, ComputeCapabilityMajor, ComputeCapabilityMajor, 6)                                                  \
    X(minor, ComputeCapabilityMinor, ComputeCapabilityMinor, 0)                                                  \
    X(clockRate, ClockRate, ClockRate, 1000000)                                                                  \
    X(memoryClockRate, MemoryClockRate, MemoryClockRate, 1000000)                                                \
    X(memoryBusWidth, GlobalMemoryBusWidth, MemoryBusWidth, 128)                                                 \
    X(l2CacheSize, L2CacheSize, L2CacheSize, 4 << 20)                                                            \
    X(computeMode, ComputeMode, ComputeMode, 0)                                                                  \
    X(integrated, Integrated, Integrated, 0)                                                                     \
    X(canMapHostMemory, CanMapHostMemory, CanMapHostMemory, 1)                                                   \
    X(unifiedAddressing, UnifiedAddressing, UnifiedAddressing, 1)                                                \
    X(managedMemory, ManagedMemory, ManagedMemory, 1)                                                            \
    X(concurrentManagedAccess, ConcurrentManagedAccess, ConcurrentManagedAccess, 1)                              \
    X(pageableMemoryAccess, PageableMemoryAccess, PageableMemoryAccess, 0)                                       \
    X(cooperativeLaunch, CooperativeLaunch, CooperativeLaunch, 0)                                                \
    X(memoryPoolsSupported, MemoryPoolsSupported, MemoryPoolsSupported, 0)                                       \
    X(concurrentKernels, ConcurrentKernels, ConcurrentKernels, 0)                                                \
    X(asyncEngineCount, AsyncEngineCount, AsyncEngineCount, 1)                                                   \
    X(deviceOverlap, GpuOverlap, DeviceOverlap, 1)                                                               \
    X(kernelExecTimeoutEnabled, KernelExecTimeout, KernelExecTimeout, 0)                                         \
    X(ECCEnabled, EccEnabled, EccEnabled, 0)                                                                     \
    X(tccDriver, TccDriver, TccDriver, 0)                                                                        \
    X(isMultiGpuBoard, IsMultiGpuBoard, IsMultiGpuBoard, 0)                                                      \
    X(hostRegisterSupported, HostRegisterSupported, HostRegisterSupported, 1)                                    \
    X(hostRegisterReadOnlySupported, HostRegisterReadOnlySupported, HostRegisterReadOnlySupported, 1)            \
    X(canUseHostPointerForRegisteredMem, CanUseHostPointerForRegisteredMem, CanUseHostPointerForRegisteredMem, 0) \
    X(hostNativeAtomicSupported, HostNativeAtomicSupported, HostNativeAtomicSupported, 0)                        \
    X(directManagedMemAccessFromHost, DirectManagedMemAccessFromHost, DirectManagedMemAccessFromHost, 0)         \
    X(pageableMemoryAccessUsesHostPageTables, PageableMemoryAccessUsesHostPageTables,                          \
      PageableMemoryAccessUsesHostPageTables, 0) \
    X(cooperativeMultiDeviceLaunch, CooperativeMultiDeviceLaunch, CooperativeMultiDeviceLaunch, 0)               \
    X(computePreemptionSupported, ComputePreemptionSupported, ComputePreemptionSupported, 0)                     \
    X(streamPrioritiesSupported, StreamPrioritiesSupported, StreamPrioritiesSupported, 0)                        \
    X(globalL1CacheSupported, GlobalL1CacheSupported, GlobalL1CacheSupported, 0)                                 \
    X(localL1CacheSupported, LocalL1CacheSupported, LocalL1CacheSupported, 0)                                    \
    X(multiGpuBoardGroupID, MultiGpuBoardGroupID, MultiGpuBoardGroupID, 0)                                       \
    X(singleToDoublePrecisionPerfRatio, SingleToDoublePrecisionPerfRatio, SingleToDoublePrecisionPerfRatio, 2)   \
    X(persistingL2CacheMaxSize, MaxPersistingL2CacheSize, PersistingL2CacheMaxSize, 0)                           \
    X(accessPolicyMaxWindowSize, MaxAccessPolicyWindowSize, AccessPolicyMaxWindowSize, 0)                        \
    X(clusterLaunch, ClusterLaunch, ClusterLaunch, 0)                                                            \
    X(maxTexture1D, MaxTexture1DWidth, MaxTexture1DWidth, 131072)                                                \
    X(maxTexture1DLinear, MaxTexture1DLinearWidth, MaxTexture1DLinear, 1073741824)                               \
    X(maxTexture1DMipmap, MaxTexture1DMipmappedWidth, MaxTexture1DMipmap, 0)                                     \
    X(maxTextureCubemap, MaxTextureCubemapWidth, MaxTextureCubemap, 0)                                           \
    X(maxSurface1D, MaxSurface1DWidth, MaxSurface1D, 0)                                                          \
    X(maxSurfaceCubemap, MaxSurfaceCubemapWidth, MaxSurfaceCubemap, 0)                                           \
    X(pciBusID, PciBusId, PciBusId, 0)                                                                           \
    X(pciDeviceID, PciDeviceId, PciDeviceId, 0)                                                                  \
    X(pciDomainID, PciDomainId, PciDomainID, 0)
#define MYCEL_SIZES(X)                                                                                           \
    X(sharedMemPerBlock, MaxSharedMemoryPerBlock, MaxSharedMemoryPerBlock, MYCEL_SHARED_BYTES)                   \
    X(sharedMemPerBlockOptin, MaxSharedMemoryPerBlockOptin, SharedMemPerBlockOptin, MYCEL_SHARED_BYTES)          \
    X(sharedMemPerMultiprocessor, MaxSharedMemoryPerMultiprocessor, SharedMemPerMultiprocessor, MYCEL_SHARED_BYTES) \
    X(maxSharedMemoryPerMultiProcessor, SharedMemory, MaxSharedMemoryPerMultiprocessor, MYCEL_SHARED_BYTES)      \
    X(totalConstMem, TotalConstantMemory, TotalConstantMemory, 64 << 10)                                         \
    X(memPitch, MaxPitch, MaxPitch, 2147483647)                                                                  \
    X(texturePitchAlignment, TexturePitchAlignment, TexturePitchAlignment, 32)                                   \
    X(surfaceAlignment, SurfaceAlignment, SurfaceAlignment, 256)                                                 \
    X(reservedSharedMemPerBlock, ReservedSharedMemoryPerBlock, ReservedSharedMemPerBlock, 0)                     \
    X(textureAlignment, TextureAlignment, TextureAlignment, 256)
#define MYCEL_LIMITS_OF_AXES(X)                                                                                  \
    X(maxThreadsDim[0], MaxBlockDimX, MaxBlockDimX, 1024) X(maxThreadsDim[1], MaxBlockDimY, MaxBlockDimY, 1024)  \
    X(maxThreadsDim[2], MaxBlockDimZ, MaxBlockDimZ, 64) X(maxGridSize[0], MaxGridDimX, MaxGridDimX, 2147483647)  \
    X(maxTexture2D[0], MaxTexture2DWidth, MaxTexture2DWidth, 131072)                                             \
    X(maxTexture2D[1], MaxTexture2DHeight, MaxTexture2DHeight, 131072)                                           \
    X(maxTexture2DLinear[0], MaxTexture2DLinearWidth, MaxTexture2DLinearWidth, 131072)                           \
    X(maxTexture2DLinear[1], MaxTexture2DLinearHeight, MaxTexture2DLinearHeight, 131072)                         \
    X(maxTexture2DLinear[2], MaxTexture2DLinearPitch, MaxTexture2DLinearPitch, 2097120)                          \
    X(maxTexture3D[0], MaxTexture3DWidth, MaxTexture3DWidth, 0)                                                  \
    X(maxTexture3D[1], MaxTexture3DHeight, MaxTexture3DHeight, 0)                                                \
    X(maxTexture3D[2], MaxTexture3DDepth, MaxTexture3DDepth, 0)                                                  \
    X(maxSurface2D[0], MaxSurface2DWidth, MaxSurface2D, 0)                                                       \
    X(maxSurface3D[0], MaxSurface3DWidth, MaxSurface3D, 0)                                                       \
    X(maxGridSize[1], MaxGridDimY, MaxGridDimY, 65535) X(maxGridSize[2], MaxGridDimZ, MaxGridDimZ, 65535)
#define MYCEL_ATTRIBUTES(X) MYCEL_PROPERTIES(X) MYCEL_SIZES(X) MYCEL_LIMITS_OF_AXES(X) MYCEL_DIALECT_PROPERTIES(X)

#define MYCEL_ERRORS(X)                                                                                          \
    X(Success, MYCEL_HOST_OK, "no error")                                                                        \
    X(ErrorInvalidValue, MYCEL_HOST_VALUE, "invalid argument")                                                   \
    X(ErrorInvalidConfiguration, MYCEL_HOST_CONFIGURATION, "invalid configuration argument")                     \
    X(ErrorInvalidSymbol, MYCEL_HOST_SYMBOL, "invalid device symbol")                                            \
    X(ErrorInvalidDevicePointer, 17, "invalid device pointer")                                                   \
    X(ErrorInvalidMemcpyDirection, 21, "invalid copy direction for memcpy")                                      \
    X(ErrorInsufficientDriver, 35, "driver version is insufficient for runtime version")                         \
    X(ErrorInvalidDeviceFunction, MYCEL_HOST_FUNCTION, "invalid device function")                                \
    X(ErrorNoDevice, MYCEL_HOST_NO_DEVICE, "no device is detected")                                              \
    X(ErrorInvalidDevice, MYCEL_HOST_DEVICE, "invalid device ordinal")                                           \
    X(ErrorNotReady, 600, "device not ready")                                                                    \
    X(ErrorIllegalAddress, 700, "an illegal memory access was encountered")                                      \
    X(ErrorLaunchOutOfResources, 701, "too many resources requested for launch")                                 \
    X(ErrorPeerAccessAlreadyEnabled, 704, "peer access is already enabled")                                      \
    X(ErrorAssert, 710, "device-side assert triggered")                                                          \
    X(ErrorLaunchFailure, MYCEL_HOST_FAULT, "unspecified launch failure")                                        \
    X(ErrorNotSupported, 801, "operation not supported")                                                         \
    X(ErrorProfilerDisabled, 5, "the profiler is disabled")                                                      \
    X(ErrorProfilerNotInitialized, 6, "the profiler isn't initialized")                                          \
    X(ErrorProfilerAlreadyStarted, 7, "the profiler has already started")                                        \
    X(ErrorProfilerAlreadyStopped, 8, "the profiler has already stopped")                                        \
    X(ErrorInvalidPitchValue, 12, "invalid pitch argument")                                                      \
    X(ErrorMissingConfiguration, 52, "a launch has no configuration")                                            \
    X(ErrorPriorLaunchFailure, 53, "an earlier launch has failed")                                               \
    X(ErrorArrayIsMapped, 207, "the array is mapped")                                                            \
    X(ErrorAlreadyMapped, 208, "the resource is already mapped")                                                 \
    X(ErrorAlreadyAcquired, 210, "the resource is already acquired")                                             \
    X(ErrorNotMapped, 211, "the resource isn't mapped")                                                          \
    X(ErrorNotMappedAsArray, 212, "the resource isn't mapped as an array")                                       \
    X(ErrorNotMappedAsPointer, 213, "the resource isn't mapped as a pointer")                                    \
    X(ErrorUnsupportedLimit, 215, "the device has no such limit")                                                \
    X(ErrorPeerAccessUnsupported, 217, "peer access isn't supported")                                            \
    X(ErrorInvalidGraphicsContext, 219, "invalid graphics context")                                              \
    X(ErrorInvalidSource, 300, "invalid source of a kernel")                                                     \
    X(ErrorFileNotFound, 301, "file not found")                                                                  \
    X(ErrorSharedObjectSymbolNotFound, 302, "a shared object lacks a symbol")                                    \
    X(ErrorSharedObjectInitFailed, 303, "a shared object failed to initialize")                                  \
    X(ErrorOperatingSystem, 304, "a call of the operating system failed")                                        \
    X(ErrorIllegalState, 401, "the operation isn't valid in this state")                                         \
    X(ErrorPeerAccessNotEnabled, 705, "peer access has not been enabled")                                        \
    X(ErrorSetOnActiveProcess, 708, "the device is already in use by this process")                              \
    X(ErrorContextIsDestroyed, 709, "context is destroyed")                                                      \
    X(ErrorHostMemoryAlreadyRegistered, 712, "the memory is already registered")                                 \
    X(ErrorHostMemoryNotRegistered, 713, "the memory isn't registered")                                          \
    X(ErrorCooperativeLaunchTooLarge, 720, "too many blocks in cooperative launch")                              \
    X(ErrorStreamCaptureUnsupported, 900, "not permitted during a capture")                                      \
    X(ErrorStreamCaptureInvalidated, 901, "the capture has failed")                                              \
    X(ErrorStreamCaptureMerge, 902, "two captures would merge")                                                  \
    X(ErrorStreamCaptureUnmatched, 903, "the capture began in another stream")                                   \
    X(ErrorStreamCaptureUnjoined, 904, "the capture has unjoined work")                                          \
    X(ErrorStreamCaptureIsolation, 905, "a dependency leaves the capture")                                       \
    X(ErrorStreamCaptureImplicit, 906, "the legacy stream would depend on a capture")                            \
    X(ErrorCapturedEvent, 907, "the event belongs to a capture")                                                 \
    X(ErrorStreamCaptureWrongThread, 908, "the capture began in another thread")                                 \
    X(ErrorGraphExecUpdateFailure, 910, "the graph can't be updated")                                            \
    MYCEL_DIALECT_ERRORS(X)                                                                                      \
    X(ErrorUnknown, 999, "unknown error")
