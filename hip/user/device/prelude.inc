// Prelude of a user's source. Both are preprocessed once for all targets, and then cut to what the kernel reaches
// (hip/user/compiler/excerpt.h). The runtime comes after that, so its macros pass through here as names.
//
// Functions in the headers below are templates, so a function of the source with the same parameters wins.

#include "mycel_constants.h"

#ifndef MYCEL_WHOLE
#define __global__      __global__
#define __device__      __device__
#define __host__        __host__
#define __shared__      __shared__
#define __constant__    __constant__
#define __forceinline__ __forceinline__
#endif
// Kernels get a managed variable's address as any other's, and needn't follow a pointer to it.
#if defined(MYCEL_PROGRAM) && (defined(__CUDA_ARCH__) || defined(__HIP_DEVICE_COMPILE__))
#define __managed__ __attribute__((device))
#elif defined(MYCEL_PROGRAM)
#define __managed__ __attribute__((managed))
#else
#define __managed__
#endif
#define __grid_constant__
#define __maxnreg__(count)
#define __align__(bytes)               __attribute__((aligned(bytes)))
#define __builtin_align__(bytes)       __attribute__((aligned(bytes)))
#define HIP_DYNAMIC_SHARED(type, name) extern __shared__ type name[];
#define HIP_KERNEL_NAME(...)           __VA_ARGS__
#define offsetof(type, member)         __builtin_offsetof(type, member)
#define assert(...)                    ((__VA_ARGS__) ? (void)0 : __builtin_trap())

#define hipThreadIdx_x threadIdx.x
#define hipThreadIdx_y threadIdx.y
#define hipThreadIdx_z threadIdx.z
#define hipBlockIdx_x  blockIdx.x
#define hipBlockIdx_y  blockIdx.y
#define hipBlockIdx_z  blockIdx.z
#define hipBlockDim_x  blockDim.x
#define hipBlockDim_y  blockDim.y
#define hipBlockDim_z  blockDim.z
#define hipGridDim_x   gridDim.x
#define hipGridDim_y   gridDim.y
#define hipGridDim_z   gridDim.z

#define atomicAdd_block  atomicAdd
#define atomicAdd_system atomicAdd
#define atomicMin_block  atomicMin
#define atomicMin_system atomicMin
#define atomicMax_block  atomicMax
#define atomicMax_system atomicMax
#define atomicAddNoRet   atomicAdd
#define safeAtomicAdd    atomicAdd
#define unsafeAtomicAdd  atomicAdd

// Sources test these to choose between old and new names. A program has those of its dialect.
#ifndef MYCEL_PROGRAM
#define CUDA_VERSION         12000
#define CUDART_VERSION       12000
#define __CUDACC_VER_MAJOR__ 12
#define __CUDACC_VER_MINOR__ 0
#define HIP_VERSION          60200000
#define HIP_VERSION_MAJOR    6
#define HIP_VERSION_MINOR    2
#endif

#define MYCEL_SPARE template <class = void> MYCEL_INLINE
#ifdef MYCEL_HOSTED  // <cmath> leaves its own functions to the host only if ours are no templates
#define MYCEL_SPARE_MATH MYCEL_INLINE
#else
#define MYCEL_SPARE_MATH MYCEL_SPARE
#endif

#include "mycel_vectors.h"
#include "mycel_functions.h"
#include "mycel_intrinsics.h"
#include "mycel_standard.h"
#include "mycel_warps.h"
