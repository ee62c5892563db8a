// Sums of long rows by blocks of 256 by N threads that ignore their y. With N = 1 they have no race. The argument
// is the number of the kernel that gets N = 2.
#include <stdio.h>
#include <stdlib.h>
#include <vector>
enum { ROWS = 256, COLUMNS = 16384, SWEPT = 1 << 19 };

__global__ void throughout(const float *x, float *y)
{
    for (int k = 0; k < COLUMNS; k++) y[threadIdx.x] += x[threadIdx.x + k];
}
__global__ void at_the_end(const float *x, float *y)
{
    float sum = 0;
    for (int k = 0; k < COLUMNS; k++) sum += x[threadIdx.x + k];
    y[threadIdx.x] += sum;
}
__global__ void behind_barrier(const float *x, float *y)
{
    __shared__ int rows[ROWS];
    rows[ROWS - 1 - threadIdx.x] = threadIdx.x;
    __syncthreads();
    const int row = rows[threadIdx.x];
    for (int k = 0; k < COLUMNS; k++) y[row] += x[row + k];
}
// Its threads outlast their turns in the sample.
__global__ void sweeping(int *counts)
{
    for (int k = 0; k < SWEPT && threadIdx.x == 0; k++) counts[k]++;
}

int main(int, char **words)
{
    std::vector<float> here(ROWS + COLUMNS, 1);
    const auto block = [&](int kernel) { return dim3(ROWS, kernel == atoi(words[1]) ? 2 : 1); };
    float *x, *y;
    int *counts;
    cudaMalloc(&counts, SWEPT * sizeof *counts);
    cudaMemset(counts, 0, SWEPT * sizeof *counts);
    cudaMalloc(&x, here.size() * sizeof *x);
    cudaMalloc(&y, ROWS * sizeof *y);
    cudaMemcpy(x, here.data(), here.size() * sizeof *x, cudaMemcpyHostToDevice);
    cudaMemset(y, 0, ROWS * sizeof *y);
    throughout<<<1, block(1)>>>(x, y);
    at_the_end<<<1, block(2)>>>(x, y);
    behind_barrier<<<1, block(3)>>>(x, y);
    sweeping<<<1, block(4)>>>(counts);
    cudaMemcpy(here.data(), y, ROWS * sizeof *y, cudaMemcpyDeviceToHost);
    for (int row = 0; row < ROWS; row++)
        if (here[row] != 3 * COLUMNS) printf("row %d has %.0f\n", row, here[row]);
}
