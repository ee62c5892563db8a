// Prelude of a file that Clang's HIP mode compiles whole, host code and all. The device pass gives one module for all
// targets (hip/user/ir/module.h): whatever differs between them is a call of a function of link.inc.
//
// The driver defines MYCEL_HOSTED if the system's headers are there, MYCEL_PROGRAM for `mycel cc`, and MYCEL_HIP if the
// source is in HIP's dialect.
#pragma once
#pragma clang system_header

#define MYCEL_WHOLE
#define __host__        __attribute__((host))
#define __device__      __attribute__((device))
#define __global__      __attribute__((global))
#define __shared__      __attribute__((shared))
#define __constant__    __attribute__((constant))
#define __forceinline__ inline
#define __launch_bounds__(...)
#if __clang_major__ < 15
#error "a whole file needs Clang 15 or later"
#endif
#define MYCEL_INLINE   static inline __device__
#define MYCEL_ANYWHERE static inline __host__ __device__

using int8_t = signed char;
using int16_t = short;
using int32_t = int;
using int64_t = long;
using ptrdiff_t = long;
using uint8_t = unsigned char;
using uint16_t = unsigned short;
using uint32_t = unsigned;
using uint64_t = unsigned long;
using size_t = unsigned long;
using uintptr_t = unsigned long;
#ifdef MYCEL_HOSTED
#include <float.h>
#include <limits.h>
#include <stdint.h>
#endif
#include "mycel_constants.h"

// ---- threads ----

struct mycel_fsum;
struct mycel_hits;
extern "C" {
#define MYCEL_ASKS(name)                                    \
    __device__ unsigned mycel_link_##name##x(), mycel_link_##name##y(), mycel_link_##name##z();
MYCEL_ASKS(thread_)
MYCEL_ASKS(size_)
MYCEL_ASKS(block_)
MYCEL_ASKS(blocks_)
__device__ unsigned mycel_link_thread(), mycel_link_threads(), mycel_link_block();
__device__ uint64_t mycel_link_number(), mycel_link_over(), mycel_link_clock();
__device__ void mycel_link_barrier(), mycel_link_fence(), mycel_link_partners(unsigned mask), mycel_link_own_warp(int);
__device__ int mycel_link_shuffle(int value, unsigned lane);
__device__ unsigned mycel_link_atomic32(void *at, int operation, unsigned value, unsigned expected);
__device__ uint64_t mycel_link_atomic64(void *at, int operation, uint64_t value, uint64_t expected);
__device__ float mycel_link_add_float(float *at, float x, int line);
__device__ double mycel_link_add_double(double *at, double x, int line);
__device__ void mycel_link_add(mycel_fsum *sum, double x), mycel_link_hit(mycel_hits *hits, uint64_t value);
__device__ void mycel_link_print(void *buffer, const char *format, const uint64_t *values, unsigned count,
                                 unsigned strings);
}

#ifdef MYCEL_EXTRA_NAMES
struct uint3;
#define MYCEL_OR_UINT3 = uint3  // for a braced list
#else
#define MYCEL_OR_UINT3
#endif
struct dim3 {
    unsigned x, y, z;
    __host__ __device__ constexpr dim3(unsigned x = 1, unsigned y = 1, unsigned z = 1) : x(x), y(y), z(z) {}
    template <class V MYCEL_OR_UINT3,
              class = char[sizeof(V) == 12 && __is_same(typename V::mycel_vector, unsigned) ? 1 : -1]>
    __host__ __device__ constexpr dim3(V v) : x(v.x), y(v.y), z(v.z) {}
    template <class V, class = char[sizeof(V) == 12 && __is_same(typename V::mycel_vector, unsigned) ? 1 : -1]>
    __host__ __device__ constexpr operator V() const { return {x, y, z}; }  // uint3
};

// They are no macros, since host code has variables of these names.
#define MYCEL_AXES(variable, name)                                                               \
    struct mycel_##name##axes {                                                                  \
        __declspec(property(get = mycel_x)) unsigned x;                                          \
        __declspec(property(get = mycel_y)) unsigned y;                                          \
        __declspec(property(get = mycel_z)) unsigned z;                                          \
        static __device__ unsigned mycel_x() { return mycel_link_##name##x(); }                  \
        static __device__ unsigned mycel_y() { return mycel_link_##name##y(); }                  \
        static __device__ unsigned mycel_z() { return mycel_link_##name##z(); }                  \
        __device__ operator dim3() const { return {mycel_x(), mycel_y(), mycel_z()}; }           \
        template <class V, class = typename V::mycel_vector> __device__ operator V() const       \
        {                                                                                        \
            return {mycel_x(), mycel_y(), mycel_z()};                                            \
        }                                                                                        \
    };                                                                                           \
    static constexpr mycel_##name##axes variable{};
MYCEL_AXES(threadIdx, thread_)
MYCEL_AXES(blockDim, size_)
MYCEL_AXES(blockIdx, block_)
MYCEL_AXES(gridDim, blocks_)
constexpr int warpSize = 32;

#define MYCEL_THREADS          mycel_link_threads()
#define MYCEL_THREADS_MOST     1024
#define MYCEL_BALLOT           32
#define mycel_thread           mycel_link_thread
#define mycel_block_rank       mycel_link_block
#define mycel_over             mycel_link_over()
#define mycel_shuffle          mycel_link_shuffle
#define mycel_name_partners    mycel_link_partners
#define mycel_require_own_warp mycel_link_own_warp
MYCEL_INLINE void __syncthreads() { mycel_link_barrier(); }
MYCEL_INLINE uint64_t mycel_index() { return mycel_link_number(); }

// ---- the language ----

#include "mycel_atomics.h"
#include "mycel_runtime.h"
#include "mycel_prelude.h"

#ifdef MYCEL_PROGRAM
MYCEL_SPARE long clock() { return mycel_link_clock(); }
MYCEL_SPARE long long clock64() { return mycel_link_clock(); }
MYCEL_SPARE long long wall_clock64() { return mycel_link_clock(); }
#endif

// In front of the system's headers, which then take these functions into std, and keep their own for the host.
#ifdef MYCEL_HOSTED
MYCEL_INLINE __attribute__((noreturn)) void __assert_fail(const char *, const char *, unsigned, const char *)
{
    __builtin_trap();
}
#ifdef MYCEL_EXTRA_NAMES
#include <mycel_extra/language.h>
#endif
#include <cassert>
#include <math.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <new>
#ifdef MYCEL_PROGRAM  // as in the vendors' headers
#include <cstdio>
#include <cstring>
#include <utility>
#endif
#endif
inline __device__ void *operator new(size_t, void *at) noexcept { return at; }
inline __device__ void operator delete(void *, void *) noexcept {}

#ifdef MYCEL_HIP
#include "mycel_api_hip.h"
#else
#include "mycel_api_cuda.h"
#endif

// ---- what Clang's host pass calls; each file has them, and the linker keeps one of each ----

#define MYCEL_CALLED extern "C" __attribute__((weak))
MYCEL_CALLED int __hipPushCallConfiguration(dim3 grid, dim3 block, size_t shared = 0, mycel_stream * = 0)
{
    const mycel_host_shape shape = {{grid.x, grid.y, grid.z}, {block.x, block.y, block.z}, shared};
    return mycel_host_push(&shape), 0;
}
MYCEL_CALLED int __hipPopCallConfiguration(dim3 *grid, dim3 *block, size_t *shared, mycel_stream **stream)
{
    mycel_host_shape s;
    mycel_host_pop(&s);
    *grid = {s.grid[0], s.grid[1], s.grid[2]}, *block = {s.block[0], s.block[1], s.block[2]};
    return *shared = s.shared, *stream = 0, 0;
}
#ifndef MYCEL_HIP
MYCEL_CALLED int hipLaunchKernel(const void *kernel, dim3 grid, dim3 block, void **all, size_t shared, mycel_stream *)
{
    return cudaLaunchKernel(kernel, grid, block, all, shared, 0);
}
#endif
#ifndef MYCEL_LINKED
MYCEL_CALLED void *__hipRegisterFatBinary(const void *const *wrapper) { return mycel_host_register(wrapper[1]); }
#else  // a relocatable file takes the unit of the device link (tools/cc/device_link.c)
__asm__(".local " MYCEL_HANDLE "\n.comm " MYCEL_HANDLE ", 8, 8");  // Clang leaves it to AMD's linker
extern "C" __attribute__((visibility("hidden"))) void *MYCEL_LINKED();
static void *mycel_register(const void *const *wrapper) __asm__("__hipRegisterFatBinary") __attribute__((used));
#ifdef MYCEL_NEEDS_LINK
static void *mycel_register(const void *const *wrapper)
{
    __asm__ volatile("" : : "r"(wrapper));  // the optimiser would drop the file's module, which the link looks for
    return MYCEL_LINKED();
}
#else
extern "C" __attribute__((weak)) void *MYCEL_LINKED();
static void *mycel_register(const void *const *wrapper)
{
    return MYCEL_LINKED ? MYCEL_LINKED() : mycel_host_register(wrapper[1]);
}
#endif
#endif
MYCEL_CALLED void __hipUnregisterFatBinary(void *unit) { mycel_host_retire(unit); }
MYCEL_CALLED int __hipRegisterFunction(void *unit, const void *handle, const char *name, const char *, int, void *,
                                       void *, void *, void *, void *)
{
    return mycel_host_register_kernel(unit, handle, name), 0;
}
MYCEL_CALLED void __hipRegisterManagedVar(void *unit, void **pointer, const void *first, const char *name, size_t bytes,
                                          unsigned)
{
    mycel_host_register_managed(unit, pointer, first, name, bytes);
}
MYCEL_CALLED void __hipRegisterVar(void *unit, const void *shadow, const char *name, const char *, int, size_t, int,
                                   int)
{
    mycel_host_register_variable(unit, shadow, name);
}

// A native kernel's GPU may fuse the products from here on. Those of our math above must each round.
#ifdef MYCEL_CONTRACTS
#pragma clang fp contract(fast)
#endif
