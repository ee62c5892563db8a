// CPU kernel tables, inside hip/, one for each instruction set. All threads of the pool run a kernel together, each on
// the part for its number. Kernels have no state between launches.
#ifndef LLM_HIP_CPU_CPU_H
#define LLM_HIP_CPU_CPU_H

#include "core/pool.h"
#include "llm/hip/device.h"

#define CPU_SCRATCH ((size_t)8 << 20)  // floats of each thread, and again as many shared by all; touched only as needed

struct cpu_range {
    size_t from, to;
};

// Computes these outputs. The rows begin at a multiple of INT8_LINES, the columns at one of INT8_GRAIN (int8.h).
typedef void cpu_int8_multiply(const struct hip_int8_gemm *g, struct cpu_range rows, struct cpu_range columns);

struct cpu_worker {
    uint32_t thread, threads;
    struct pool *pool;  // NULL with one thread
    float *scratch;     // this thread's
    float *shared;
    cpu_int8_multiply *int8_multiply;
};

typedef void cpu_kernel(const void *args, const struct cpu_worker *w);

extern cpu_kernel *const cpu_kernels_portable[HIP_KERNEL_COUNT];
#if defined(__x86_64__)
extern cpu_kernel *const cpu_kernels_avx2[HIP_KERNEL_COUNT];
extern cpu_kernel *const cpu_kernels_avx512[HIP_KERNEL_COUNT];
#elif defined(__aarch64__)
extern cpu_kernel *const cpu_kernels_neon[HIP_KERNEL_COUNT];
#endif

// Waits until all threads have arrived. Every thread of a launch must call it equally often.
static inline void cpu_barrier(const struct cpu_worker *w)
{
    if (w->threads > 1) pool_barrier(w->pool);
}

static inline size_t cpu_least(size_t a, size_t b)
{
    return a < b ? a : b;
}

static inline size_t cpu_round_up(size_t count, size_t grain)
{
    return (count + grain - 1) / grain * grain;
}

// This thread's part of `count`, in whole units of `grain`.
static inline struct cpu_range cpu_part(const struct cpu_worker *w, size_t count, size_t grain)
{
    size_t units = (count + grain - 1) / grain;
    size_t from = units * w->thread / w->threads * grain, to = units * (w->thread + 1) / w->threads * grain;
    return (struct cpu_range){from < count ? from : count, to < count ? to : count};
}

#endif
