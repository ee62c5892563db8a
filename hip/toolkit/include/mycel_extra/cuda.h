// Further names that only CUDA's runtime has. C and C++.
#pragma once
#pragma GCC system_header

#define CUDARTAPI
#define __inline_hint__             inline
#define cudaPeerAccessDefault       0
#define cudaInitDeviceFlagsAreValid 1
#define cudaThreadGetCacheConfig    cudaDeviceGetCacheConfig

static inline cudaError_t cudaInitDevice(int device, unsigned device_flags, unsigned flags)
{
    MYCEL_TRY(mycel_require_device(device));
    MYCEL_REQUIRE(flags <= cudaInitDeviceFlagsAreValid);
    return flags ? cudaSetDeviceFlags(device_flags) : cudaSuccess;
}

// CUDA 13 has the widest vectors with either alignment.
#ifdef __cplusplus
#define MYCEL_ALIGNED_VECTOR(V, T, bytes) MYCEL_VECTOR(V, T, bytes, (x, y, z, w), (T x, T y, T z, T w), (x(x), y(y), z(z), w(w)), ())
#else
#define MYCEL_ALIGNED_VECTOR(V, T, bytes) MYCEL_VECTOR(V, T, bytes, (x, y, z, w), (T x, T y, T z, T w))
#endif
#define MYCEL_ALIGNED_VECTORS(name, T) MYCEL_ALIGNED_VECTOR(name##4_16a, T, 16) MYCEL_ALIGNED_VECTOR(name##4_32a, T, 32)
MYCEL_ALIGNED_VECTORS(long, long)
MYCEL_ALIGNED_VECTORS(ulong, unsigned long)
MYCEL_ALIGNED_VECTORS(longlong, long long)
MYCEL_ALIGNED_VECTORS(ulonglong, unsigned long long)
MYCEL_ALIGNED_VECTORS(double, double)
