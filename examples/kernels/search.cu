// A whole CUDA program that searches: it lists the primes p above 1000 for which 2^(p - 1) leaves 1 + A p modulo p^2,
// with an A of at most 10 either way. Those with A = 0 are the Wieferich primes, of which only 1093 and 3511 are known.
//
//   mycel cc -O2 examples/kernels/search.cu -o search
//   ./search 1000000                    # on this machine
//   MYCEL_ON=mesh ./search 2000000000   # on the members that lend
#include <cuda_runtime.h>
#include <stdio.h>
#include <stdlib.h>

enum { ROOM = 1000, NEAR = 10, THREADS = 256 };

struct Hit {
    unsigned prime;
    int distance;
};

// The number low + high * p, modulo p^2.
struct Residue {
    unsigned long long low, high;
};

__device__ Residue times(Residue x, Residue y, unsigned p)
{
    const unsigned long long low = x.low * y.low;
    return {low % p, (low / p + x.low * y.high + x.high * y.low) % p};
}

__device__ bool is_prime(unsigned odd)
{
    for (unsigned divisor = 3; divisor * divisor <= odd; divisor += 2)
        if (odd % divisor == 0) return false;
    return true;
}

__global__ void search(unsigned end, unsigned *count, Hit *hits)
{
    const unsigned p = 2 * (blockIdx.x * blockDim.x + threadIdx.x) + 1001;
    if (p >= end) return;
    Residue power = {1, 0};
    for (int bit = 30; bit >= 0; bit--) {
        power = times(power, power, p);
        if ((p - 1) >> bit & 1) power = times(power, {2, 0}, p);
    }
    const int distance = power.high > p / 2 ? power.high - p : power.high;
    if (power.low != 1 || abs(distance) > NEAR || !is_prime(p)) return;
    const unsigned slot = atomicAdd(count, 1);
    if (slot < ROOM) hits[slot] = {p, distance};
}

int main(int argc, char **argv)
{
    const long end = argc > 1 ? atol(argv[1]) : 1000000;
    if (end < 2000 || end > 2000000000) {
        fputs("usage: search [END], with an end from 2000 to 2000000000\n", stderr);
        return 2;
    }
    unsigned *count;
    Hit *hits;
    cudaMallocManaged(&count, sizeof *count);
    cudaMallocManaged(&hits, ROOM * sizeof *hits);
    *count = 0;
    search<<<end / 2 / THREADS + 1, THREADS>>>(end, count, hits);
    if (cudaDeviceSynchronize() != cudaSuccess) return 1;
    // The hits come in the order of their threads, wherever those have run.
    for (unsigned k = 0; k < *count && k < ROOM; k++) printf("%u %+d\n", hits[k].prime, hits[k].distance);
}
