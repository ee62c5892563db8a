// Portability layer of the GPU kernels. Zig ships no HIP or CUDA headers, so AMD and NVIDIA are supported by clang's
// builtins. The third target is the host, where tests run each thread of a block as a coroutine
// (tests/fake/emulator.h). Kernels don't depend on the warp size.
#ifndef LLM_HIP_GPU_KERNELS_TARGET_H
#define LLM_HIP_GPU_KERNELS_TARGET_H

#include <stddef.h>
#include <stdint.h>

#include "llm/hip/gpu/gpu_args.h"

#if defined(__HIP__) || defined(__CUDA__)
// GPU_KERNEL_TWICE limits registers so that two blocks fit a multiprocessor. GPU_KERNEL_SHARED: shared memory limits
// the number of blocks. GPU_KERNEL_ROOMY: the compiler must not spill registers to fit more blocks.
#define GPU_DEVICE static inline __attribute__((device, always_inline))
#define GPU_MEMBER inline __attribute__((device, always_inline))
#define GPU_SHARED __attribute__((shared, aligned(16)))
#define GPU_TABLE  __attribute__((constant)) static const
#if defined(__HIP__)
#define GPU_KERNEL extern "C" __attribute__((global, amdgpu_flat_work_group_size(GPU_BLOCK, GPU_BLOCK)))
#define GPU_KERNEL_TWICE \
    extern "C" __attribute__((global, amdgpu_flat_work_group_size(GPU_BLOCK, GPU_BLOCK), amdgpu_waves_per_eu(2)))
#define GPU_KERNEL_SHARED GPU_KERNEL
#define GPU_KERNEL_ROOMY  GPU_KERNEL
#else
#define GPU_KERNEL        extern "C" __attribute__((global, launch_bounds(GPU_BLOCK)))
#define GPU_KERNEL_SHARED GPU_KERNEL_TWICE
#define GPU_KERNEL_ROOMY  extern "C" __attribute__((global, launch_bounds(GPU_BLOCK, 1)))
#if __CUDA_ARCH__ >= 800
#define GPU_KERNEL_TWICE extern "C" __attribute__((global, launch_bounds(GPU_BLOCK, 2)))
#else
#define GPU_KERNEL_TWICE GPU_KERNEL  // sm_75 would spill registers
#endif
#endif
#else
#include "tests/fake/emulator.h"
#endif

#if defined(__HIP__)
GPU_DEVICE uint32_t gpu_thread(void)
{
    return __builtin_amdgcn_workitem_id_x();
}
GPU_DEVICE uint32_t gpu_block_x(void)
{
    return __builtin_amdgcn_workgroup_id_x();
}
GPU_DEVICE uint32_t gpu_block_y(void)
{
    return __builtin_amdgcn_workgroup_id_y();
}
GPU_DEVICE uint32_t gpu_block_z(void)
{
    return __builtin_amdgcn_workgroup_id_z();
}
// Barrier for all threads of the block, which also orders their accesses to shared memory.
GPU_DEVICE void gpu_barrier(void)
{
    __builtin_amdgcn_fence(__ATOMIC_RELEASE, "workgroup");
    __builtin_amdgcn_s_barrier();
    __builtin_amdgcn_fence(__ATOMIC_ACQUIRE, "workgroup");
}
#elif defined(__CUDA__)
GPU_DEVICE uint32_t gpu_thread(void)
{
    return __nvvm_read_ptx_sreg_tid_x();
}
GPU_DEVICE uint32_t gpu_block_x(void)
{
    return __nvvm_read_ptx_sreg_ctaid_x();
}
GPU_DEVICE uint32_t gpu_block_y(void)
{
    return __nvvm_read_ptx_sreg_ctaid_y();
}
GPU_DEVICE uint32_t gpu_block_z(void)
{
    return __nvvm_read_ptx_sreg_ctaid_z();
}
GPU_DEVICE void gpu_barrier(void)
{
    __syncthreads();
}
#endif

// 16 bytes that are loaded or stored at once; the compiler would take a struct apart.
typedef float gpu_floats __attribute__((vector_size(16), may_alias));
typedef uint32_t gpu_words __attribute__((vector_size(16), may_alias));

// Hides a value from the optimiser.
GPU_DEVICE uint32_t gpu_opaque(uint32_t x)
{
#if defined(__HIP__)
    __asm__ volatile("" : "+v"(x));
#else
    __asm__ volatile("" : "+r"(x));
#endif
    return x;
}

// Single IEEE operations, rounded to nearest even; `a * b + c` is never fused (-ffp-contract=off).
GPU_DEVICE float gpu_fma(float a, float b, float c)
{
    return __builtin_fmaf(a, b, c);
}
GPU_DEVICE float gpu_sqrt(float a)
{
    return __builtin_sqrtf(a);
}

#if defined(__CUDA__)
// A builtin, since inline PTX prevents loops from being unrolled.
__attribute__((device)) int32_t gpu_dp4a(uint32_t a, uint32_t b, int32_t sum) __asm__("llvm.nvvm.idp4a.s.s");
#endif

// sum + the dot product of four int8 each.
GPU_DEVICE int32_t gpu_dot(uint32_t a, uint32_t b, int32_t sum)
{
#if defined(__CUDA__)
    [[clang::noconvergent]] return gpu_dp4a(a, b, sum);
#elif defined(__HIP__) && (defined(__GFX11__) || defined(__GFX12__))
    return __builtin_amdgcn_sudot4(true, (int32_t)a, true, (int32_t)b, sum, false);
#elif defined(__HIP__)
    return __builtin_amdgcn_sdot4((int32_t)a, (int32_t)b, sum, false);
#else
    for (uint32_t i = 0; i < 32; i += 8) sum += (int8_t)(a >> i) * (int8_t)(b >> i);
    return sum;
#endif
}

GPU_DEVICE int32_t gpu_bits(float x)
{
    return __builtin_bit_cast(int32_t, x);
}
GPU_DEVICE float gpu_float(int32_t b)
{
    return __builtin_bit_cast(float, b);
}

// The host's functions (hip/polynomial.h).
#define POLYNOMIAL       GPU_DEVICE
#define POLYNOMIAL_FMA   gpu_fma
#define POLYNOMIAL_BITS  gpu_bits
#define POLYNOMIAL_FLOAT gpu_float
#include "hip/polynomial.h"

GPU_DEVICE float gpu_exp(float x)
{
    return polynomial_exp(x);
}
// The same without a branch, so that a thread's calls overlap. A NaN gives a NaN with any bits.
GPU_DEVICE float gpu_exp_straight(float x)
{
    return polynomial_exp_clamped(polynomial_exp_clamp(x));
}
GPU_DEVICE float gpu_log(float x)
{
    return polynomial_log(x);
}

GPU_DEVICE float gpu_sigmoid(float x)
{
    return 1.0f / (1.0f + gpu_exp(-x));
}

#endif
