// Further rows for the lists of api_tables.inc.
#pragma once
#pragma GCC system_header

#define MYCEL_ABSENT_FEATURES(X) \
    X(sparseCudaArraySupported, SparseCudaArraySupported, SparseCudaArraySupported, 0) \
    X(timelineSemaphoreInteropSupported, TimelineSemaphoreInteropSupported, TimelineSemaphoreInteropSupported, 0) \
    X(gpuDirectRDMASupported, GPUDirectRDMASupported, GPUDirectRDMASupported, 0) \
    X(gpuDirectRDMAFlushWritesOptions, GPUDirectRDMAFlushWritesOptions, GPUDirectRDMAFlushWritesOptions, 0) \
    X(gpuDirectRDMAWritesOrdering, GPUDirectRDMAWritesOrdering, GPUDirectRDMAWritesOrdering, 0) \
    X(memoryPoolSupportedHandleTypes, MemoryPoolSupportedHandleTypes, MemoryPoolSupportedHandleTypes, 0) \
    X(deferredMappingCudaArraySupported, DeferredMappingCudaArraySupported, DeferredMappingCudaArraySupported, 0) \
    X(ipcEventSupported, IpcEventSupport, IpcEventSupport, 0) \
    X(unifiedFunctionPointers, UnifiedFunctionPointers, UnifiedFunctionPointers, 0) \
    X(sparseHipArraySupported, SparseHipArraySupported, SparseHipArraySupported, 0) \
    X(deferredMappingHipArraySupported, DeferredMappingHipArraySupported, DeferredMappingHipArraySupported, 0) \
    X(mpsEnabled, MpsEnabled, MpsEnabled, 0)

#define MYCEL_EXTRA_CUDA_ERRORS(X) \
    X(ErrorCallRequiresNewerDriver, 36, "the call needs a newer driver") \
    X(ErrorDeviceNotLicensed, 102, "the device has no license") \
    X(ErrorSoftwareValidityNotEstablished, 103, "a self-test has failed") \
    X(ErrorJitCompilationDisabled, 223, "compiling PTX is disabled") \
    X(ErrorUnsupportedExecAffinity, 224, "unsupported affinity") \
    X(ErrorUnsupportedDevSideSync, 225, "a kernel can't wait for the device") \
    X(ErrorLaunchIncompatibleTexturing, 703, "incompatible mode of textures") \
    X(ErrorCompatNotSupportedOnDevice, 804, "the device has no forward compatibility") \
    X(ErrorMpsConnectionFailed, 805, "no connection to MPS") \
    X(ErrorMpsRpcFailure, 806, "a call to MPS has failed") \
    X(ErrorMpsServerNotReady, 807, "MPS isn't ready") \
    X(ErrorMpsMaxClientsReached, 808, "MPS has too many clients") \
    X(ErrorMpsMaxConnectionsReached, 809, "MPS has too many connections") \
    X(ErrorMpsClientTerminated, 810, "MPS has ended this client") \
    X(ErrorCdpNotSupported, 811, "nested launches aren't supported") \
    X(ErrorCdpVersionMismatch, 812, "nested launches of two versions") \
    X(ErrorExternalDevice, 911, "an external device has failed") \
    X(ErrorInvalidClusterSize, 912, "invalid size of clusters")
