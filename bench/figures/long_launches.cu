// One launch of a search that counts its finds and sums their values. Arguments: its blocks, and a thread's rounds.
#include <stdio.h>
#include <stdlib.h>

__global__ void search(unsigned long long *found, double *sum, int rounds)
{
    unsigned long long x = blockIdx.x * 64ull + threadIdx.x;
    for (int k = 0; k < rounds; k++) x = (x ^ x >> 29) * 0xbf58476d1ce4e5b9ull + k;
    if (x >> 58) return;
    atomicAdd(found, 1);
    atomicAdd(sum, 1 / (double)(x + 1));
}

int main(int, char **words)
{
    unsigned long long *found, count;
    double *sum, total;
    cudaMalloc(&found, sizeof count);
    cudaMalloc(&sum, sizeof total);
    cudaMemset(found, 0, sizeof count);
    cudaMemset(sum, 0, sizeof total);
    search<<<atoi(words[1]), 64>>>(found, sum, atoi(words[2]));
    cudaMemcpy(&count, found, sizeof count, cudaMemcpyDeviceToHost);
    cudaMemcpy(&total, sum, sizeof total, cudaMemcpyDeviceToHost);
    printf("%llu %a\n", count, total);
}
