// Kernels that can't be shared. `./a.out NAME SECONDS` launches one at least once, and for so long.
#include <chrono>
#include <stdlib.h>
#include <string.h>

enum { BLOCKS = 64, THREADS = 64, BINS = 20000 };

__device__ unsigned churn(unsigned x)
{
    for (int k = 0; k < 50000; k++) x = (x ^ x >> 13) * 2654435761u + k;
    return x;
}

__global__ void counter(unsigned *next, unsigned *out)
{
    for (unsigned k; (k = atomicAdd(next, 1)) < 2 * BLOCKS * THREADS;) out[k] = churn(k);  // counter
}

__global__ void reader(unsigned *bins, unsigned *)
{
    const unsigned x = churn(blockIdx.x * THREADS + threadIdx.x);
    atomicMax(&bins[x % BINS], bins[x / BINS % BINS] + 1);  // reader
}

__global__ void aliased(unsigned *bins, unsigned *in)
{
    atomicAdd(&bins[churn(in[threadIdx.x] + blockIdx.x) % BINS], 1);  // aliased
}

int main(int, char **words)
{
    const auto end = std::chrono::steady_clock::now() + std::chrono::seconds(atoi(words[2]));
    unsigned *a, *b;
    cudaMalloc(&a, 8 * BINS);
    cudaMalloc(&b, 4 * BINS);
    do {
        cudaMemset(a, 0, 8 * BINS);
        if (!strcmp(words[1], "counter")) counter<<<BLOCKS, THREADS>>>(a, b);
        if (!strcmp(words[1], "reader")) reader<<<BLOCKS, THREADS>>>(a, b);
        if (!strcmp(words[1], "aliased")) aliased<<<BLOCKS, THREADS>>>(a, a + BINS);
    } while (!cudaDeviceSynchronize() && std::chrono::steady_clock::now() < end);
}
