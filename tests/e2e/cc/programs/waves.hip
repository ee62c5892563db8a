// A sum of 64 numbers as older programs for AMD's GPUs have it. The argument is the number of threads that must keep
// step: a warp of 32, or a wave of 64.
#include <hip/hip_runtime.h>
#include <stdio.h>
#include <stdlib.h>

__global__ void sum(int *total, int in_step)
{
    __shared__ volatile int s[64];
    __shared__ int threads;
    const int t = threadIdx.x;
    if (t == 0) threads = 0;
    __syncthreads();
    atomicAdd(&threads, 1);
    s[t] = t + 1;
    if (in_step == 32) __syncthreads();
    for (int half = 32; half; half /= 2)
        if (t < half) s[t] = s[t] + s[t + half];
    __syncthreads();
    if (t == 0) *total = s[0] + threads;
}

int main(int, char **words)
{
    int *total, got = 0;
    hipMalloc(&total, sizeof got);
    sum<<<1, 64>>>(total, atoi(words[1]));
    if (!hipMemcpy(&got, total, sizeof got, hipMemcpyDeviceToHost)) printf("%d\n", got);
}
