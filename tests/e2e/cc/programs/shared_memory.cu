// Shared memory on GPUs: `shared_memory large BYTES`, or `shared_memory KERNEL` for one of the kernels with sums.
#include <math.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { BLOCKS = 3, THREADS = 64, BINS = 8, TERMS = 48, ROUNDS = 2 };

__global__ void large(int *out, int count)
{
    __shared__ int fixed[THREADS];
    extern __shared__ int tile[];
    for (int k = threadIdx.x; k < count; k += THREADS) tile[k] = k;
    fixed[threadIdx.x] = 1;
    __syncthreads();
    out[threadIdx.x] = tile[count - 1 - threadIdx.x] + fixed[THREADS - 1 - threadIdx.x];
}

static int run_large(int bytes)
{
    int *out, first = 0;
    cudaDeviceProp device;
    cudaFuncAttributes attributes;
    cudaGetDeviceProperties(&device, 0);
    cudaMalloc(&out, THREADS * sizeof first);
    if (device.sharedMemPerBlock != 48 << 10 || device.sharedMemPerBlockOptin != 48 << 10) return 2;
    if (bytes > 48 << 10) {
        large<<<1, THREADS, bytes>>>(out, bytes / 4);
        if (cudaGetLastError() != cudaErrorInvalidValue) return 3;
        if (cudaFuncSetAttribute(large, cudaFuncAttributeMaxDynamicSharedMemorySize, bytes)) return 4;
        if (cudaFuncGetAttributes(&attributes, large) || attributes.maxDynamicSharedSizeBytes != bytes) return 5;
        if (cudaOccupancyMaxActiveBlocksPerMultiprocessor(&first, large, THREADS, bytes) || first != 1) return 6;
    }
    large<<<1, THREADS, bytes>>>(out, bytes / 4);
    if (cudaMemcpy(&first, out, sizeof first, cudaMemcpyDeviceToHost)) return 1;
    printf("%d\n", first);
    return 0;
}

// Each large term is cancelled by another thread, and they lie so far apart that two doubles don't hold their sum.
__device__ float term(int thread, int k)
{
    const int scale = k % 4 * 60 - 100;
    return k % 4 ? ldexpf(thread & BINS ? -1.25f : 1.25f, scale) : ldexpf(thread + k + blockIdx.x, scale);
}

template <class T> __device__ void add_terms(T *bins)
{
#pragma unroll 1
    for (int k = 0; k < TERMS; k++) atomicAdd(&bins[(threadIdx.x + k / 4) % BINS], (T)term(threadIdx.x, k));
}

// Half of the threads return early, and the second sum goes on from the first.
__global__ void floats(double *out)
{
    __shared__ float bins[BINS], others[BINS];
    if (threadIdx.x >= THREADS / 2) return;
    if (threadIdx.x < BINS) {
        bins[threadIdx.x] = 0;
        others[threadIdx.x] = -0.0f;
    }
    __syncthreads();
    for (int round = 0; round < ROUNDS; round++) {
        add_terms(bins);
        atomicAdd(&others[threadIdx.x % 2], threadIdx.x & 2 ? 1.0f : -1.0f);
        __syncthreads();
        if (threadIdx.x < BINS)
            out[blockIdx.x * BINS + threadIdx.x] = copysign(ldexp(bins[threadIdx.x], 100), others[threadIdx.x]);
        __syncthreads();
    }
}

__global__ void doubles(double *out)
{
    extern __shared__ double wide[];
    if (threadIdx.x < BINS) wide[threadIdx.x] = 0;
    __syncthreads();
    add_terms(wide);
    __syncthreads();
    if (threadIdx.x < BINS) out[blockIdx.x * BINS + threadIdx.x] = ldexp(wide[threadIdx.x], 100);
}

// Each thread reads its own sum without a barrier.
__global__ void read_at_once(double *out)
{
    __shared__ float own[THREADS];
    own[threadIdx.x] = 0;
    __syncthreads();
    for (int k = 0; k < TERMS; k++) atomicAdd(&own[threadIdx.x], k);
    if (threadIdx.x < BINS) out[blockIdx.x * BINS + threadIdx.x] = own[threadIdx.x];
}

int main(int, char **words)
{
    if (!strcmp(words[1], "large")) return run_large(atoi(words[2]));
    double *out, got[BLOCKS * BINS];
    cudaMalloc(&out, sizeof got);
    if (!strcmp(words[1], "floats")) floats<<<BLOCKS, THREADS>>>(out);
    if (!strcmp(words[1], "doubles")) doubles<<<BLOCKS, THREADS, BINS * sizeof *got>>>(out);
    if (!strcmp(words[1], "read_at_once")) read_at_once<<<BLOCKS, THREADS>>>(out);
    if (cudaMemcpy(got, out, sizeof got, cudaMemcpyDeviceToHost)) return 1;
    for (double sum : got) printf("%.17g\n", sum);
}
