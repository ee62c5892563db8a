// The runtime that users' kernels see, for AMD, NVIDIA and CPUs. Every function has one result, to the bit. The driver
// defines a request's fields (compile.h), such as MYCEL_BLOCK_X; MYCEL_PROBE while it reads the signature;
// MYCEL_USAGE for usage.h; MYCEL_LANES for code that goes through the vectoriser. A whole file's front end
// (whole.inc) takes only what is the same for all targets.
#pragma once

#include "mycel_tracing.h"

#ifndef MYCEL_WHOLE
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
#include "mycel_constants.h"

#define __host__
#define __noinline__
#define __forceinline__ inline
#define __launch_bounds__(...)
#define MYCEL_IN_HIP  // marks members that a CUDA source doesn't get (vectors.inc)
#if defined(__HIP__)
#define MYCEL_AMD
#elif defined(__CUDA__)
#define MYCEL_NVIDIA
#elif defined(__x86_64__)
#define MYCEL_X86
#endif
#ifdef __AVX512F__
#define MYCEL_AVX512
#endif
// A source that says __device__ only if it sees such a macro has unmarked functions. GPUs take them, as CPUs do.
#if defined(__HIP__) || defined(__CUDA__)
#define MYCEL_SOURCE_BEGIN                        \
    _Pragma("clang force_cuda_host_device begin") \
    _Pragma("clang attribute push(__attribute__((internal_linkage)), apply_to = function)")
#define MYCEL_SOURCE_END _Pragma("clang attribute pop") _Pragma("clang force_cuda_host_device end")
#else
#define MYCEL_SOURCE_BEGIN
#define MYCEL_SOURCE_END
#endif
#if defined(__HIP__) || defined(__CUDA__)
#define MYCEL_GPU
#define __device__   __attribute__((device, always_inline, internal_linkage))
#define __global__   __device__
#define __shared__   __attribute__((shared))
#define MYCEL_DYNAMIC __attribute__((shared, aligned(16)))
#elif defined(MYCEL_PROBE)
#define __device__
#define __global__
#define __shared__   static __attribute__((section("mycel_shared")))
#define MYCEL_DYNAMIC
#else
#if defined(MYCEL_LANES) && defined(__x86_64__)  // its usual convention makes a vector of a struct of floats
#define __device__ __attribute__((always_inline, internal_linkage, regcall))
#else
#define __device__ __attribute__((always_inline, internal_linkage))
#endif
#define __global__   __device__
#define __shared__   static __attribute__((aligned(64))) MYCEL_SHARED_SECTION  // a process runs one block at a time
#define MYCEL_DYNAMIC
#endif
// The entry fills those that are arguments (MYCEL_SYMBOLS). The probe knows them by their alignment.
#if defined(MYCEL_PROBE)
#define __constant__ __attribute__((aligned(4096)))
#elif defined(MYCEL_SYMBOLS) && defined(MYCEL_GPU)
#define __constant__ __attribute__((device, internal_linkage))
#elif defined(MYCEL_SYMBOLS)
#define __constant__
#elif defined(MYCEL_GPU)
#define __constant__ __attribute__((constant)) const
#else
#define __constant__ const
#endif
#if MYCEL_SHARED && !(defined(MYCEL_GPU) && defined(MYCEL_SIZED_AT_LAUNCH))  // hip/user/compiler/excerpt.c
__shared__ __attribute__((aligned(16))) char mycel_dynamic_memory[MYCEL_SHARED] asm("mycel_dynamic");
#endif
#define MYCEL_INLINE  static inline __device__
#define MYCEL_ANYWHERE MYCEL_INLINE
// Assembly that concerns only its own thread. Without the attribute, LLVM neither moves it nor unrolls its loop.
#if __has_cpp_attribute(clang::noconvergent)
#define MYCEL_ASM(...) ({ [[clang::noconvergent]] { asm(__VA_ARGS__); } (void)0; })
#else
#define MYCEL_ASM asm
#endif
#define MYCEL_THREADS_MOST MYCEL_THREADS
#define MYCEL_THREADS (MYCEL_BLOCK_X * MYCEL_BLOCK_Y * MYCEL_BLOCK_Z)
#define MYCEL_BLOCK_ROWS (MYCEL_BLOCK_Y * MYCEL_BLOCK_Z)  // a GPU's block has y and z as one axis
#define MYCEL_BALLOT  32  // as the lane of mycel_shuffle: all lanes' values, 0 or 1, as bits. It also orders memory
#ifndef MYCEL_WARPS  // enum kernel_warps of hip/user/analysis/barriers.h, for GPUs
#define MYCEL_WARPS 0
#endif
#define MYCEL_WHOLE_WARPS 2
#if MYCEL_WARPS
#undef MYCEL_PLACES
#endif

// ---- threads ----

struct mycel_call {  // struct kernel_call of hip/user/formats/buffers.h
    unsigned first_block, blocks;
    uint64_t over, values[32];
#if MYCEL_ROWS  // a launcher of release 1.1 doesn't pass them
    unsigned sizes[6];
#endif
};

#if defined(__HIP__)
#define MYCEL_CALL ((const __attribute__((address_space(4))) mycel_call *)__builtin_amdgcn_kernarg_segment_ptr())
MYCEL_INLINE unsigned mycel_x() { return __builtin_amdgcn_workitem_id_x(); }
MYCEL_INLINE unsigned mycel_row() { return MYCEL_BLOCK_ROWS > 1 ? __builtin_amdgcn_workitem_id_y() : 0; }
MYCEL_INLINE unsigned mycel_thread() { return mycel_row() * MYCEL_BLOCK_X + mycel_x(); }
MYCEL_INLINE unsigned mycel_launched_x() { return __builtin_amdgcn_workgroup_id_x() + MYCEL_CALL->first_block; }
MYCEL_INLINE unsigned mycel_launched_y() { return __builtin_amdgcn_workgroup_id_y() + MYCEL_CALL->values[30]; }
MYCEL_INLINE unsigned mycel_launched_z() { return __builtin_amdgcn_workgroup_id_z() + (MYCEL_CALL->values[30] >> 32); }
MYCEL_INLINE unsigned mycel_blocks() { return MYCEL_CALL->blocks; }
MYCEL_INLINE uint64_t mycel_all() { return MYCEL_CALL->over; }
#define MYCEL_SIZE(k, offset) return MYCEL_CALL->sizes[k]
MYCEL_INLINE void mycel_barrier()
{
    __builtin_amdgcn_fence(__ATOMIC_RELEASE, "workgroup");
    __builtin_amdgcn_s_barrier();
    __builtin_amdgcn_fence(__ATOMIC_ACQUIRE, "workgroup");
}
MYCEL_INLINE int mycel_shuffle(int value, unsigned lane)  // a wave of 64 is two warps
{
    const unsigned half = __builtin_amdgcn_mbcnt_hi(~0u, __builtin_amdgcn_mbcnt_lo(~0u, 0)) & 32;
    if (lane == MYCEL_BALLOT || MYCEL_EXCHANGES) {
        __builtin_amdgcn_fence(__ATOMIC_RELEASE, "wavefront");
        __builtin_amdgcn_wave_barrier();
        __builtin_amdgcn_fence(__ATOMIC_ACQUIRE, "wavefront");
    }
    if (lane == MYCEL_BALLOT) return __builtin_amdgcn_ballot_w64(value) >> half;
    const int got = __builtin_amdgcn_ds_bpermute((half | lane) * 4, value);  // LLVM promises nothing of an idle lane
    return MYCEL_WARPS == MYCEL_WHOLE_WARPS || __builtin_amdgcn_ballot_w64(true) >> (half | lane) & 1 ? got : 0;
}
#elif defined(__CUDA__)
// All functions are inlined into the entry, so each can read its parameter.
#define MYCEL_PARAMETER(type, bits, letter, offset)                                           \
    type value;                                                                               \
    MYCEL_ASM("ld.param.u" #bits " %0, [mycel_kernel_param_0+" #offset "];" : letter(value)); \
    return value
MYCEL_INLINE unsigned mycel_first() { MYCEL_PARAMETER(unsigned, 32, "=r", 0); }
MYCEL_INLINE unsigned mycel_blocks() { MYCEL_PARAMETER(unsigned, 32, "=r", 4); }
MYCEL_INLINE uint64_t mycel_all() { MYCEL_PARAMETER(uint64_t, 64, "=l", 8); }
#define MYCEL_SIZE(k, offset) MYCEL_PARAMETER(unsigned, 32, "=r", offset)
MYCEL_INLINE unsigned mycel_x() { return __nvvm_read_ptx_sreg_tid_x(); }
MYCEL_INLINE unsigned mycel_row() { return MYCEL_BLOCK_ROWS > 1 ? __nvvm_read_ptx_sreg_tid_y() : 0; }
MYCEL_INLINE unsigned mycel_thread() { return mycel_row() * MYCEL_BLOCK_X + mycel_x(); }
MYCEL_INLINE unsigned mycel_first_y() { MYCEL_PARAMETER(unsigned, 32, "=r", 256); }
MYCEL_INLINE unsigned mycel_first_z() { MYCEL_PARAMETER(unsigned, 32, "=r", 260); }
MYCEL_INLINE unsigned mycel_launched_x() { return __nvvm_read_ptx_sreg_ctaid_x() + mycel_first(); }
MYCEL_INLINE unsigned mycel_launched_y() { return __nvvm_read_ptx_sreg_ctaid_y() + mycel_first_y(); }
MYCEL_INLINE unsigned mycel_launched_z() { return __nvvm_read_ptx_sreg_ctaid_z() + mycel_first_z(); }
// From Volta on, a warp's threads don't stay together, and calls in different places pair up. So all threads that
// haven't ended vote here, also those on their way to a barrier, and those at the earliest place (marks.h) go on.
MYCEL_INLINE int mycel_exchange(bool waits, int value, unsigned lane)
{
    unsigned place = ~0u;
    if (waits) asm volatile("mov.b32 %0, %%mycel_place;" : "=r"(place));
    place |= lane == MYCEL_BALLOT;
    for (unsigned earlier, earliest; (earlier = __nvvm_vote_ballot_sync(~0u, waits));) {
        do earliest = __nvvm_shfl_sync_idx_i32(~0u, place, 31 - __builtin_clz(earlier), 31);
        while ((earlier = __nvvm_vote_ballot_sync(~0u, place < earliest)));
        const unsigned group = __nvvm_vote_ballot_sync(~0u, place == earliest);
        if (earliest & 1 || MYCEL_EXCHANGES) __nvvm_bar_warp_sync(~0u);
        const int got =
            earliest & 1 ? __nvvm_vote_ballot_sync(~0u, value) : __nvvm_shfl_sync_idx_i32(~0u, value, lane, 31);
        if (waits && place == earliest) return lane == MYCEL_BALLOT ? got & group : group >> lane & 1 ? got : 0;
    }
    return 0;
}
MYCEL_INLINE int mycel_shuffle(int value, unsigned lane)
{
    if (!MYCEL_WARPS) return mycel_exchange(true, value, lane);
    if (lane == MYCEL_BALLOT || MYCEL_EXCHANGES) __nvvm_bar_warp_sync(~0u);  // a shuffle alone orders no memory
    if (lane == MYCEL_BALLOT) return __nvvm_vote_ballot_sync(~0u, value);
    const unsigned present = MYCEL_WARPS == MYCEL_WHOLE_WARPS ? ~0u : __nvvm_vote_ballot_sync(~0u, true);
    const int got = __nvvm_shfl_sync_idx_i32(~0u, value, lane, 31);
    return present == ~0u || present >> lane & 1 ? got : 0;
}
// Unlike bar.sync, it doesn't need a warp's threads to arrive together.
MYCEL_INLINE void mycel_barrier()
{
#ifdef MYCEL_PLACES
    mycel_exchange(false, 0, 0);
#endif
    __nvvm_barrier_sync(0);
}
#else
static mycel_call mycel_this;
static unsigned mycel_this_block, mycel_this_unit, mycel_this_x, mycel_this_y, mycel_this_z;  // x, y, z: the block's
#define MYCEL_SIZE(k, offset) return mycel_this.sizes[k]
#if defined(MYCEL_LANES) || defined(MYCEL_PROBE) || defined(MYCEL_USAGE)
extern "C" {  // the vectoriser replaces these
#ifndef MYCEL_MIRRORED
__attribute__((const)) unsigned mycel_thread();
#endif
__attribute__((convergent)) void mycel_barrier();
__attribute__((convergent, nomerge)) int mycel_shuffle(int value, unsigned lane);
}
#else
MYCEL_INLINE unsigned mycel_thread() { return mycel_this_unit; }
static void mycel_barrier();
MYCEL_INLINE int mycel_shuffle(int value, unsigned lane);
#endif
#ifdef MYCEL_MIRRORED  // lanes.h: the vectoriser counts threads along y first. Such a block has one plane
__attribute__((const)) unsigned mycel_mirrored_thread() __asm__("mycel_thread");
MYCEL_INLINE unsigned mycel_x() { return mycel_mirrored_thread() / MYCEL_BLOCK_Y; }
MYCEL_INLINE unsigned mycel_row() { return mycel_mirrored_thread() % MYCEL_BLOCK_Y; }
MYCEL_INLINE unsigned mycel_thread() { return mycel_row() * MYCEL_BLOCK_X + mycel_x(); }
#else
MYCEL_INLINE unsigned mycel_x() { return MYCEL_BLOCK_ROWS > 1 ? mycel_thread() % MYCEL_BLOCK_X : mycel_thread(); }
MYCEL_INLINE unsigned mycel_row() { return MYCEL_BLOCK_ROWS > 1 ? mycel_thread() / MYCEL_BLOCK_X : 0; }
#endif
#ifndef MYCEL_USAGE
MYCEL_INLINE unsigned mycel_block() { return mycel_this_block; }
MYCEL_INLINE unsigned mycel_blocks() { return mycel_this.blocks; }
MYCEL_INLINE uint64_t mycel_all() { return mycel_this.over; }
#endif
#endif

#if defined(MYCEL_GPU) && defined(MYCEL_BOXES)  // hip/user/formats/buffers.h
MYCEL_INLINE unsigned mycel_blocks_x(), mycel_blocks_y();
MYCEL_INLINE unsigned mycel_block()
{
    return (mycel_launched_z() * mycel_blocks_y() + mycel_launched_y()) * mycel_blocks_x() + mycel_launched_x();
}
#elif defined(MYCEL_GPU)
MYCEL_INLINE unsigned mycel_block() { return mycel_launched_x(); }
#endif

#ifdef MYCEL_USAGE
extern "C" {
__attribute__((const)) unsigned mycel_block(), mycel_block_y(), mycel_block_z();
__attribute__((const)) unsigned mycel_blocks(), mycel_blocks_y(), mycel_blocks_z();
__attribute__((const, nomerge)) void *mycel_pointer(int parameter);  // the analyses tell arrays by this constant
__attribute__((const)) uint64_t mycel_number(int parameter), mycel_all(), mycel_row_index();
__attribute__((const)) unsigned mycel_row_block();
}
template <int change> void mycel_change(void *at, uint64_t value, int line = 0);  // enum kernel_change of usage.h
MYCEL_INLINE unsigned mycel_block_x() { return mycel_block(); }
MYCEL_INLINE unsigned mycel_blocks_x() { return mycel_blocks(); }
#elif MYCEL_ROWS
MYCEL_INLINE unsigned mycel_blocks_x() { MYCEL_SIZE(0, 272); }
MYCEL_INLINE unsigned mycel_blocks_y() { MYCEL_SIZE(1, 276); }
MYCEL_INLINE unsigned mycel_blocks_z() { MYCEL_SIZE(2, 280); }
#ifdef MYCEL_GPU  // the entry spares these divisions
MYCEL_INLINE unsigned mycel_block_x() { return mycel_block() % mycel_blocks_x(); }
MYCEL_INLINE unsigned mycel_block_y() { return mycel_block() / mycel_blocks_x() % mycel_blocks_y(); }
MYCEL_INLINE unsigned mycel_block_z() { return mycel_block() / mycel_blocks_x() / mycel_blocks_y() + MYCEL_INDEX_Z; }
#else
MYCEL_INLINE unsigned mycel_block_x() { return mycel_this_x; }
MYCEL_INLINE unsigned mycel_block_y() { return mycel_this_y; }
MYCEL_INLINE unsigned mycel_block_z() { return mycel_this_z + MYCEL_INDEX_Z; }
#endif
#else
MYCEL_INLINE unsigned mycel_block_x() { return mycel_block(); }
MYCEL_INLINE unsigned mycel_blocks_x() { return mycel_blocks(); }
MYCEL_INLINE unsigned mycel_block_y() { return MYCEL_INDEX_Y; }
MYCEL_INLINE unsigned mycel_block_z() { return MYCEL_INDEX_Z; }
MYCEL_INLINE unsigned mycel_blocks_y() { return 1; }
MYCEL_INLINE unsigned mycel_blocks_z() { return 1; }
#endif
MYCEL_INLINE unsigned mycel_y() { return MYCEL_BLOCK_Z > 1 ? mycel_row() % MYCEL_BLOCK_Y : mycel_row(); }
MYCEL_INLINE unsigned mycel_z() { return MYCEL_BLOCK_Z > 1 ? mycel_row() / MYCEL_BLOCK_Y : 0; }

struct dim3 {
    unsigned x, y, z;
    __device__ constexpr dim3(unsigned x = 1, unsigned y = 1, unsigned z = 1) : x(x), y(y), z(z) {}
    template <class V> requires(sizeof(V) == 12 && __is_same(typename V::mycel_vector, unsigned))
    __device__ constexpr operator V() const { return {x, y, z}; }  // uint3
};
#define threadIdx     (::dim3{mycel_x(), mycel_y(), mycel_z()})
#define blockIdx      (::dim3{mycel_block_x(), mycel_block_y(), mycel_block_z()})
#define blockDim      (::dim3{MYCEL_BLOCK_X, MYCEL_BLOCK_Y, MYCEL_BLOCK_Z})
#define gridDim       (::dim3{mycel_blocks_x(), mycel_blocks_y(), mycel_blocks_z()})
#define mycel_over    mycel_all()
#define __syncthreads mycel_barrier
constexpr int warpSize = 32;
#if MYCEL_ROWS && defined(MYCEL_USAGE)  // where mycel_block() stands for blockIdx.x
MYCEL_INLINE unsigned mycel_block_rank() { return mycel_row_block(); }
#else
MYCEL_INLINE unsigned mycel_block_rank() { return mycel_block(); }
#endif
#if MYCEL_ROWS && defined(MYCEL_USAGE)
MYCEL_INLINE uint64_t mycel_index() { return mycel_row_index(); }
#elif MYCEL_ROWS
MYCEL_INLINE unsigned mycel_width() { MYCEL_SIZE(3, 284); }
MYCEL_INLINE unsigned mycel_height() { MYCEL_SIZE(4, 288); }
MYCEL_INLINE unsigned mycel_depth() { MYCEL_SIZE(5, 292); }
// Row-major; mycel_over for a thread beyond an edge.
MYCEL_INLINE uint64_t mycel_index()
{
    const uint64_t x = (uint64_t)mycel_block_x() * MYCEL_BLOCK_X + mycel_x();
    const uint64_t y = (uint64_t)mycel_block_y() * MYCEL_BLOCK_Y + mycel_y();
    const uint64_t z = (uint64_t)mycel_block_z() * MYCEL_BLOCK_Z + mycel_z();
    const bool inside = (x < mycel_width()) & (y < mycel_height()) & (z < mycel_depth());
    return inside ? (z * mycel_height() + y) * mycel_width() + x : mycel_all();
}
#else
MYCEL_INLINE uint64_t mycel_index() { return (uint64_t)mycel_block() * MYCEL_THREADS + mycel_thread(); }
#endif

// ---- warps ----

#if defined(MYCEL_PLACES) && !defined(MYCEL_GPU) && !defined(MYCEL_LANES) && !defined(MYCEL_PROBE) && \
    !defined(MYCEL_USAGE)
MYCEL_INLINE void mycel_name_partners(unsigned mask);
#else
MYCEL_INLINE void mycel_name_partners(unsigned) {}
#endif
// Kernels for AMD's waves of 64 would get another thread's value. hip/user/cpu/guards.h knows the address.
MYCEL_INLINE void mycel_require_own_warp(bool inside)
{
#ifdef MYCEL_GPU
    if (!inside) __builtin_trap();
#else
    if (!inside) *(volatile char *)1001 = 0;
#endif
}
#endif
#ifndef MYCEL_ONLY_THREADS  // the driver defines it for a module that needs none of the rest (whole.h)
MYCEL_INLINE unsigned __lane_id() { return mycel_thread() & 31; }
template <class T> MYCEL_INLINE T __shfl(T value, unsigned lane, unsigned width = 32)
{
    mycel_require_own_warp(width <= 32 || ((mycel_thread() ^ lane) & (width - 1)) < 32);
    lane = ((__lane_id() & -width) | (lane & (width - 1))) & 31;
    if constexpr (sizeof(T) == 8) {
        const uint64_t bits = __builtin_bit_cast(uint64_t, value), low = (unsigned)mycel_shuffle(bits, lane);
        return __builtin_bit_cast(T, (uint64_t)mycel_shuffle(bits >> 32, lane) << 32 | low);
    } else if constexpr (sizeof(T) == 4) {
        return __builtin_bit_cast(T, mycel_shuffle(__builtin_bit_cast(int, value), lane));
    } else if constexpr (sizeof(T) > 8) {
        struct mycel_words {
            int of[sizeof(T) / 4];
        } words = __builtin_bit_cast(mycel_words, value);
        for (int &word : words.of) word = mycel_shuffle(word, lane);
        return __builtin_bit_cast(T, words);
    } else if constexpr (sizeof(T) == 2) {
        return __builtin_bit_cast(T, (short)mycel_shuffle(__builtin_bit_cast(short, value), lane));
    } else {
        return (T)mycel_shuffle(value, lane);
    }
}
template <class T> MYCEL_INLINE T __shfl_xor(T value, unsigned bits, unsigned width)
{
    const unsigned lane = __lane_id() ^ bits;
    mycel_require_own_warp(width <= 32 || bits < 32);
    return __shfl(value, lane <= (__lane_id() | (width - 1)) ? lane : __lane_id());
}
template <class T> MYCEL_INLINE T __shfl_down(T value, unsigned by, unsigned width)
{
    const unsigned lane = __lane_id() + ((mycel_thread() & (width - 1)) + by < width ? by : 0);
    mycel_require_own_warp(width <= 32 || lane < 32);
    return __shfl(value, lane);
}
template <class T> MYCEL_INLINE T __shfl_up(T value, unsigned by, unsigned width)
{
    const unsigned lane = __lane_id() - ((mycel_thread() & (width - 1)) >= by ? by : 0);
    mycel_require_own_warp(width <= 32 || lane < 32);
    return __shfl(value, lane);
}
// A reduction that begins with a step of 32 expects a wider warp, and would add each value to itself.
template <class T> MYCEL_INLINE T __shfl_xor(T value, unsigned bits)
{
    mycel_require_own_warp(bits < 32);
    return __shfl_xor(value, bits, 32);
}
template <class T> MYCEL_INLINE T __shfl_down(T value, unsigned by)
{
    mycel_require_own_warp(by < 32);
    return __shfl_down(value, by, 32);
}
template <class T> MYCEL_INLINE T __shfl_up(T value, unsigned by)
{
    mycel_require_own_warp(by < 32);
    return __shfl_up(value, by, 32);
}

// Their layouts are in hip/user/formats/buffers.h.
struct mycel_fsum {
    uint64_t words[2][34], flags;
};
struct mycel_hits {
    uint64_t count, room, values[];
};

// ---- what isn't offered ----

#define MYCEL_REFUSED(why) __attribute__((unavailable(why)))
#ifndef MYCEL_WHOLE
#define MYCEL_REFUSE(name, why) template <class... A> __device__ int name(A...) MYCEL_REFUSED(why);
#define MYCEL_ORDER "it shows the order of threads, which differs between devices; mycel_hit() collects values"
MYCEL_REFUSE(atomicCAS, MYCEL_ORDER)
MYCEL_REFUSE(atomicExch, MYCEL_ORDER)
MYCEL_REFUSE(atomicInc, MYCEL_ORDER)
MYCEL_REFUSE(atomicDec, MYCEL_ORDER)
MYCEL_REFUSE(__threadfence, "blocks never wait for each other; within one, use __syncthreads()")
MYCEL_REFUSE(printf, "it needs a file that compiles whole; otherwise write to an out: or hits: argument")
MYCEL_REFUSE(malloc, "a kernel has no heap")
MYCEL_REFUSE(clock, "the time differs between devices")
MYCEL_REFUSE(clock64, "the time differs between devices")
MYCEL_REFUSE(rand, "use mycel_random(seed, index)")

// ---- atomics ----

struct mycel_no_value {
    __device__ operator long long() const MYCEL_REFUSED("an atomic's old value isn't offered: " MYCEL_ORDER);
};
#ifdef MYCEL_USAGE
#define MYCEL_CHANGE_add        1
#define MYCEL_CHANGE_min        2 + ((T)-1 > 0)
#define MYCEL_CHANGE_max        4 + ((T)-1 > 0)
#define MYCEL_CHANGE_and        6
#define MYCEL_CHANGE_or         6
#define MYCEL_CHANGE_xor        6
// In place of a line, the first letter tells `and`, `or` and `xor` apart.
#define MYCEL_CHANGE(op, plain) mycel_change<(MYCEL_CHANGE_##op + (sizeof(T) == 8 ? 0 : 6))>((void *)at, v, *#op)
#elif defined(MYCEL_GPU) || defined(MYCEL_LANES)
#if __has_builtin(__scoped_atomic_fetch_add)
#define MYCEL_FETCH(op, at, v) __scoped_atomic_fetch_##op(at, v, __ATOMIC_RELAXED, __MEMORY_SCOPE_DEVICE)
#else
#define MYCEL_FETCH(op, at, v) __atomic_fetch_##op(at, v, __ATOMIC_RELAXED)
#endif
#define MYCEL_CHANGE(op, plain) MYCEL_FETCH(op, at, v)
#else
#define MYCEL_CHANGE(op, plain) MYCEL_PLAIN_CHANGE(at, plain)
#endif
#define MYCEL_FLOATS "of the atomics on floats only atomicAdd is offered: for x >= 0, use __float_as_int(x) instead"
#define MYCEL_ATOMIC(name, op, sign, plain)                                                                     \
    template <class T, class V> MYCEL_INLINE mycel_no_value name(T *at, V value)                                \
    {                                                                                                           \
        static_assert(__is_integral(T) && sizeof(T) >= 4, "atomics take integers of 32 or 64 bits");            \
        const T v = sign(T) value;                                                                              \
        MYCEL_CHANGE(op, plain);                                                                                \
        return {};                                                                                              \
    }                                                                                                           \
    template <class V> __device__ double name(mycel_fsum *, V) MYCEL_REFUSED("use mycel_add(&sums[i], x)");

MYCEL_ATOMIC(atomicAdd, add, +, *at + v)
MYCEL_ATOMIC(atomicSub, add, -, *at + v)
MYCEL_ATOMIC(atomicMin, min, +, v < *at ? v : *at)
MYCEL_ATOMIC(atomicMax, max, +, v > *at ? v : *at)
MYCEL_ATOMIC(atomicAnd, and, +, *at & v)
MYCEL_ATOMIC(atomicOr, or, +, *at | v)
MYCEL_ATOMIC(atomicXor, xor, +, *at ^ v)
#define MYCEL_NOT_FOR_FLOATS(name)                                                    \
    template <class V> __device__ float name(float *, V) MYCEL_REFUSED(MYCEL_FLOATS); \
    template <class V> __device__ double name(double *, V) MYCEL_REFUSED(MYCEL_FLOATS);
MYCEL_NOT_FOR_FLOATS(atomicMin)
MYCEL_NOT_FOR_FLOATS(atomicMax)

#ifdef MYCEL_USAGE
MYCEL_INLINE void mycel_add(mycel_fsum *sum, double x) { mycel_change<13>(sum, __builtin_bit_cast(uint64_t, x)); }
MYCEL_INLINE void mycel_hit(mycel_hits *hits, uint64_t value) { mycel_change<13>(hits, value); }
#else
// These use old values, but their results don't depend on the order. On CPUs lanes call them one by one.
#ifdef MYCEL_GPU
#define MYCEL_APART                    MYCEL_INLINE
#define MYCEL_OLD(op, at, v, plain)    MYCEL_FETCH(op, at, v)
#define MYCEL_NOW(at)                  (*(volatile uint64_t *)(at))
#else
#define MYCEL_APART                    static inline __attribute__((noinline))
#define MYCEL_OLD(op, at, v, plain)    ({ const uint64_t old = *(at); *(at) = plain; old; })
#define MYCEL_NOW(at)                  (*(at))
#endif

// Adds two words at byte `offset` of the sum. Each word's carry is added to the next one by the thread that caused it.
MYCEL_APART void mycel_add_words(mycel_fsum *sum, uint64_t offset, uint64_t low, uint64_t high, uint64_t field)
{
    uint64_t *word = (uint64_t *)((char *)sum + offset);
    if (__builtin_expect(field == 0x7ff, 0)) {
        const bool is_infinite = !low && high == 1ul << 50;  // only the implicit bit, shifted by 2046 % 64
        const uint64_t flag = is_infinite ? 1 + (offset >= sizeof sum->words[0]) : 4;
        (void)MYCEL_OLD(or, &sum->flags, flag, old | flag);
        return;
    }
#ifdef MYCEL_GPU
    for (; low | high; word++) {
        const uint64_t before = MYCEL_OLD(add, word, low, old + low);
        low = high + (before + low < low);
        high = 0;
    }
#else
    // `high` has at most 52 bits, so the second word carries at most once in 4,096 additions.
    high += __builtin_add_overflow(word[0], low, &word[0]);
    if (__builtin_expect(__builtin_add_overflow(word[1], high, &word[1]), 0))
        for (word += 2; !++*word;) word++;
#endif
}

// This part has no branch, so that on CPUs all lanes split their numbers at once.
MYCEL_INLINE void mycel_add(mycel_fsum *sum, double x)
{
    const uint64_t bits = __builtin_bit_cast(uint64_t, x), size = bits << 1 >> 1, field = size >> 52;
    const uint64_t place = field - (field > 0), shift = place % 64, mantissa = size - (place << 52);
    const uint64_t offset = (-(bits >> 63) & sizeof sum->words[0]) + place / 64 * 8;
    mycel_add_words(sum, offset, mantissa << shift, mantissa >> 1 >> (63 - shift), field);
}

// Insertion into a sorted list: each place keeps the smaller value and passes the larger on. Places only ever get
// smaller, so those that are small enough already can be skipped.
MYCEL_APART void mycel_hit(mycel_hits *hits, uint64_t value)
{
    const uint64_t room = hits->room;
    uint64_t place = 0;
    (void)MYCEL_OLD(add, &hits->count, 1ul, old + 1);
    for (uint64_t end = room; place < end;) {
        const uint64_t middle = (place + end) / 2;
        if (MYCEL_NOW(&hits->values[middle]) <= value) place = middle + 1;
        else end = middle;
    }
    for (; place < room && value != UINT64_MAX; place++) {
        const uint64_t before = MYCEL_OLD(min, &hits->values[place], value, old < value ? old : value);
        value = before > value ? before : value;
    }
}
#endif

// A float * or double * that is bound to fsum is the sums' address, divided as here (buffers.c).
template <class T> MYCEL_INLINE mycel_no_value mycel_add_real(T *at, T x, int line)
{
#ifdef MYCEL_USAGE
    mycel_change<sizeof(T) == 4 ? 14 : 15>(at, __builtin_bit_cast(uint64_t, (double)x), line);
#else
    mycel_add((mycel_fsum *)((uintptr_t)at * (sizeof(mycel_fsum) / sizeof(T))), x);
#endif
    return {};
}
#define MYCEL_ADD_REAL(name, T, sign)                                                              \
    template <class V> MYCEL_INLINE mycel_no_value name(T *at, V x, int line = __builtin_LINE()) \
    {                                                                                              \
        return mycel_add_real(at, sign(T) x, line);                                                \
    }
MYCEL_ADD_REAL(atomicAdd, float, +)
MYCEL_ADD_REAL(atomicAdd, double, +)
MYCEL_ADD_REAL(atomicSub, float, -)
MYCEL_ADD_REAL(atomicSub, double, -)
#endif

// ---- arithmetic ----

#include "mycel_bits.h"
#include "mycel_math.h"
#if defined(MYCEL_CONTRACTS)  // so this is the device's pass of a native file
#define MYCEL_IF_REAL(function) \
    if constexpr (__is_same(decltype(a + b), float) || __is_same(decltype(a + b), double)) return function(x, y); else
#else
#define MYCEL_IF_REAL(function)
#endif
template <class A, class B> MYCEL_ANYWHERE auto min(A a, B b)
{
    const decltype(a + b) x = a, y = b;
    MYCEL_IF_REAL(fmin)
    return y < x || x != x ? y : x;
}
template <class A, class B> MYCEL_ANYWHERE auto max(A a, B b)
{
    const decltype(a + b) x = a, y = b;
    MYCEL_IF_REAL(fmax)
    return y > x || x != x ? y : x;
}
#ifdef MYCEL_WHOLE  // the system's headers have an abs for their classes
template <class T, class = char[__is_arithmetic(T) || __is_enum(T) ? 1 : -1]>
#else
template <class T>
#endif
MYCEL_INLINE auto abs(T x)
{
    if constexpr (__is_integral(T)) return x < 0 ? -x : +x;
    else return fabs(x);
}
#endif
