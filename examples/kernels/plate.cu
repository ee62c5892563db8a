// A whole CUDA program: heat flows into a plate from its upper edge. It checks its result on the host.
//
//   mycel cc -O2 examples/kernels/plate.cu -o plate
//   ./plate 512                  # on this machine
//   MYCEL_ON=mesh ./plate 512    # on the members that lend
#include <cuda_runtime.h>
#include <stdio.h>
#include <stdlib.h>

#include <utility>
#include <vector>

__constant__ float rate;

__host__ __device__ float warmed(const float *now, int i, int n, float by)
{
    return now[i] + by * (now[i - n] + now[i + n] + now[i - 1] + now[i + 1] - 4 * now[i]);
}

__global__ void step(const float *now, float *next, int n)
{
    const int x = blockIdx.x * blockDim.x + threadIdx.x, y = blockIdx.y * blockDim.y + threadIdx.y;
    if (x > 0 && y > 0 && x < n - 1 && y < n - 1) next[y * n + x] = warmed(now, y * n + x, n, rate);
}

// The sum is exact, so the order of the threads doesn't show.
__global__ void add_up(const float *now, int count, double *sum)
{
    const int i = blockIdx.x * blockDim.x + threadIdx.x;
    if (i < count) atomicAdd(sum, now[i]);
}

int main(int argc, char **argv)
{
    const int n = argc > 1 ? atoi(argv[1]) : 512, steps = argc > 2 ? atoi(argv[2]) : 200;
    if (n < 3 || n > 20000) return fputs("usage: plate [SIZE [STEPS]], with a size from 3 to 20000\n", stderr), 2;
    const size_t bytes = sizeof(float) * n * n;
    const float by = 0.2f;
    std::vector<float> plate(n * n), other, result(n * n);
    for (int x = 0; x < n; x++) plate[x] = 100;  // its upper edge is hot

    float *now, *next;
    double *sum, heat;
    cudaMalloc(&now, bytes), cudaMalloc(&next, bytes), cudaMalloc(&sum, sizeof *sum);
    cudaMemcpy(now, plate.data(), bytes, cudaMemcpyHostToDevice);
    cudaMemcpy(next, now, bytes, cudaMemcpyDeviceToDevice);
    cudaMemcpyToSymbol(rate, &by, sizeof by);
    cudaMemset(sum, 0, sizeof *sum);
    const dim3 block(32, 8), grid((n + 31) / 32, (n + 7) / 8);
    for (int k = 0; k < steps; k++, std::swap(now, next)) step<<<grid, block>>>(now, next, n);
    add_up<<<(n * n + 255) / 256, 256>>>(now, n * n, sum);
    cudaMemcpy(&heat, sum, sizeof heat, cudaMemcpyDeviceToHost);
    cudaMemcpy(result.data(), now, bytes, cudaMemcpyDeviceToHost);

    other = plate;
    for (int k = 0; k < steps; k++, plate.swap(other))
        for (int y = 1; y < n - 1; y++)
            for (int x = 1; x < n - 1; x++) other[y * n + x] = warmed(plate.data(), y * n + x, n, by);
    printf("heat after %d steps: %.6f; the host's plate %s\n", steps, heat, result == plate ? "is the same" : "differs");
    return result != plate;
}
