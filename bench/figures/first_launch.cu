// The program of first_launch.py. It prints the seconds of the work that its argument names.
#include <chrono>
#include <stdio.h>
#include <string.h>
#include <utility>

enum { COUNT = 1024, LARGE = 1 << 18, SIZES = 16 };

template <int factor> __global__ void saxpy(int n, const float *x, float *y)
{
    const int i = blockIdx.x * blockDim.x + threadIdx.x;
    if (i < n) y[i] = factor * x[i] + y[i];
}

__global__ void block_sum(const float *x, float *y)
{
    extern __shared__ float partial[];
    partial[threadIdx.x] = x[threadIdx.x];
    for (unsigned half = blockDim.x / 2; half; half /= 2) {
        __syncthreads();
        if (threadIdx.x < half) partial[threadIdx.x] += partial[threadIdx.x + half];
    }
    if (!threadIdx.x) *y = partial[0];
}

template <int factor> static int launch_and_wait(int n, const float *x, float *y)
{
    saxpy<factor><<<n / 256, 256>>>(n, x, y);
    return cudaDeviceSynchronize();
}

template <int... factors> static void launch_each(int n, const float *x, float *y, std::integer_sequence<int, factors...>)
{
    const int errors[] = {launch_and_wait<factors + 3>(n, x, y)...};
    (void)errors;
}

int main(int, char **words)
{
    const bool has_sizes = !strcmp(words[1], "sizes");
    float *x, *y;
    cudaMalloc(&x, LARGE * sizeof *x);
    cudaMalloc(&y, LARGE * sizeof *y);
    if (has_sizes) block_sum<<<1, 256, 1024>>>(x, y);
    cudaDeviceSynchronize();
    const auto began = std::chrono::steady_clock::now();
    for (int k = 1; has_sizes && k <= SIZES; k++) block_sum<<<1, 256, 1024 + 64 * k>>>(x, y);
    if (!has_sizes) saxpy<2><<<4, 256>>>(COUNT, x, y);
    if (!strcmp(words[1], "four")) {
        saxpy<3><<<4, 256>>>(COUNT, x, y);
        saxpy<4><<<4, 256>>>(COUNT, x, y);
        saxpy<5><<<4, 256>>>(COUNT, x, y);
    }
    if (!strcmp(words[1], "hundred")) launch_each(COUNT, x, y, std::make_integer_sequence<int, 99>());
    if (!strcmp(words[1], "large")) launch_each(LARGE, x, y, std::make_integer_sequence<int, 99>());
    cudaDeviceSynchronize();
    const std::chrono::duration<double> took = std::chrono::steady_clock::now() - began;
    printf("%.4f\n", took.count() / (has_sizes ? SIZES : 1));
}
