// Loops with a stride, of 0 to 12 turns, whose results depend on the order. Prints each thread that differs from the host.
#include <cstdio>
#include <cstring>

enum { THREADS = 64, LENGTH = 64 };

__host__ __device__ float4 run_loops(const float *x, int t, int stride)
{
    float up = 0, down = 0, former = 1, latter = 2, wrapped = 0;
    int last = -1;
    for (int i = t; i < LENGTH - 4; i += stride) up = up * 0.5f + x[last = i];
    for (long i = LENGTH - 1 - t; !(i <= 2); i -= stride) down = down * 0.25f - x[i];
    for (size_t i = t; i < LENGTH; i += stride) {
        const float next = former * 0.5f + x[i];
        former = latter;
        latter = next;
    }
    for (unsigned i = 0u - 8 * t; i > 1000; i += 9 * stride) wrapped = wrapped * 0.5f + x[i % LENGTH];
    return make_float4(up + last, down, former - latter, wrapped);
}

__global__ void loop(const float *x, float4 *results, const float4 *given, int stride)
{
    results[threadIdx.x] = run_loops(x, threadIdx.x, stride);
    results[THREADS + threadIdx.x] = given[threadIdx.x / 4];
}

int main()
{
    float *x;
    float4 *results;
    cudaMallocManaged(&x, LENGTH * sizeof *x);
    cudaMallocManaged(&results, 2 * THREADS * sizeof *results);
    for (int i = 0; i < LENGTH; i++) x[i] = i * i % 23;
    loop<<<1, THREADS>>>(x, results, (float4 *)x, 5);
    if (cudaDeviceSynchronize()) return 1;
    for (int t = 0; t < THREADS; t++) {
        const float4 expected = run_loops(x, t, 5);
        if (memcmp(&results[t], &expected, 16) || memcmp(&results[THREADS + t], x + t / 4 * 4, 16)) printf("%d\n", t);
    }
}
