// Harness of searches.cu. With `mycel cc` a search is a kernel. With g++ the same source is the body of a loop over the
// blocks and their threads. `PROGRAM SCALE [NAME..]` prints each search's name, its processor seconds, and a hash
// of its totals. A first launch of one block compiles the kernel, and doesn't count.
#ifndef BENCH_FIGURES_SEARCHES_H
#define BENCH_FIGURES_SEARCHES_H

#include <math.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

typedef unsigned long long u64;
enum { THREADS = 256, TOTALS = 4096, INPUTS = 1 << 16 };

#ifdef __CUDACC__
#define LAUNCH(kernel, blocks, ...) kernel<<<blocks, THREADS>>>(__VA_ARGS__)
#else
#define __global__       static inline __attribute__((always_inline))
#define __device__       static inline
#define __constant__     static const
#define __popcll         __builtin_popcountll
#define __ffs            __builtin_ffs
#define __umul64hi(a, b) (u64)((unsigned __int128)(a) * (b) >> 64)
static struct {
    unsigned x;
} threadIdx, blockIdx, gridDim;
static const decltype(threadIdx) blockDim = {THREADS};
template <class T, class V> static inline void atomicAdd(T *at, V value)
{
    *at += value;
}
template <class T, class V> static inline void atomicMax(T *at, V value)
{
    *at = *at < (T)value ? value : *at;
}
#define LAUNCH(kernel, blocks, ...)                             \
    gridDim.x = blocks;                                         \
    for (unsigned block = 0; block < blocks; block++)           \
        for (unsigned thread = 0; thread < THREADS; thread++) { \
            blockIdx.x = block;                                 \
            threadIdx.x = thread;                               \
            kernel(__VA_ARGS__);                                \
        }
static void cudaMalloc(void *at, size_t bytes)
{
    *(void **)at = malloc(bytes);
}
#define cudaMemset                        memset
#define cudaMemcpy(to, from, bytes, kind) memcpy(to, from, bytes)
#endif

// `n` is a number that no compiler knows; `in` has INPUTS random floats below 1.
#define SEARCH(name) __global__ void name(u64 n, const float *__restrict__ in, u64 *__restrict__ totals)
#define INDEX        ((u64)blockIdx.x * blockDim.x + threadIdx.x)
#define ROW(name, blocks, n)                                                                                          \
    {                                                                                                                 \
#name, blocks, n,                                                                                             \
            [](unsigned count, u64 number, const float *in, u64 *totals) { LAUNCH(name, count, number, in, totals); } \
    }

struct search {
    const char *name;
    unsigned blocks;  // at the scale 1
    u64 n;
    void (*run)(unsigned blocks, u64 n, const float *in, u64 *totals);
};

static double processor_seconds()
{
    timespec now;
    clock_gettime(CLOCK_PROCESS_CPUTIME_ID, &now);
    return now.tv_sec + 1e-9 * now.tv_nsec;
}

static u64 run_search(const search &s, unsigned blocks, const float *in, u64 *totals)
{
    static u64 results[TOTALS];
    u64 hash = 0;
    cudaMemset(totals, 0, sizeof results);
    s.run(blocks, s.n, in, totals);
    cudaMemcpy(results, totals, sizeof results, cudaMemcpyDeviceToHost);
    for (u64 total : results) hash = hash * 0x100000001b3 + total;
    return hash;
}

template <size_t count> static int run_searches(const search (&all)[count], int word_count, char **words)
{
    static float numbers[INPUTS];
    float *in;
    u64 *totals;
    for (float &x : numbers) x = (lrand48() >> 7) * 0x1p-24f;
    cudaMalloc(&in, sizeof numbers);
    cudaMalloc(&totals, TOTALS * sizeof *totals);
    cudaMemcpy(in, numbers, sizeof numbers, cudaMemcpyHostToDevice);
    for (const search &s : all) {
        bool is_named = word_count == 2;
        for (int k = 2; k < word_count; k++) is_named |= strcmp(words[k], s.name) == 0;
        if (!is_named) continue;
        run_search(s, 1, in, totals);
        const double began = processor_seconds();
        const u64 hash = run_search(s, ceil(s.blocks * strtod(words[1], NULL)), in, totals);
        printf("%s %.4f %llx\n", s.name, processor_seconds() - began, hash);
    }
    return 0;
}

#endif
