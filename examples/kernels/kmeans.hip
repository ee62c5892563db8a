// k-means over rows that stay on the members; examples/steps/kmeans_kernel.py has the loop. One step by hand:
//   mycel kernel run kmeans.hip --name assign --over ROWS x=rows:@x.npy centres=@c.npy sums=fsum:1024 counts=sum:32
// The largest block, 1024, needs the fewest exact additions.
#include <hip/hip_runtime.h>

#ifndef K
#define K 32  // centres
#define D 32  // floats of a row
#endif

// The centre with the least |c|^2 / 2 - x.c, which is the nearest one. All threads of a block call it.
__device__ int nearest(const float *x, const float *centres)
{
    __shared__ float halves[K];
    for (unsigned k = threadIdx.x; k < K; k += blockDim.x) {
        float square = 0;
        for (int j = 0; j < D; j++) square = fmaf(centres[k * D + j], centres[k * D + j], square);
        halves[k] = square / 2;
    }
    __syncthreads();
    float row[D], least = INFINITY;
    int best = 0;
    if (mycel_index() >= mycel_over) return 0;
#pragma unroll
    for (int j = 0; j < D; j++) row[j] = x[mycel_index() * D + j];
#pragma unroll 1
    for (int k = 0; k < K; k++) {
        float dot[4] = {};  // four short chains, which a processor runs side by side
#pragma unroll
        for (int j = 0; j < D; j++) dot[j % 4] = fmaf(row[j], centres[k * D + j], dot[j % 4]);
        const float score = halves[k] - (dot[0] + dot[1] + (dot[2] + dot[3]));
        if (score < least) least = score, best = k;
    }
    return best;
}

// Each block adds its rows up in a fixed order, and then adds only these few sums exactly.
__global__ void assign(const float *x, const float *centres, mycel_fsum *sums, int64_t *counts)
{
    __shared__ float partial[K * D];
    __shared__ int members[K], labels[1024];
    const uint64_t first = (uint64_t)blockIdx.x * blockDim.x;
    const unsigned rows = min(mycel_over - first, (uint64_t)blockDim.x);
    for (unsigned i = threadIdx.x; i < K * D; i += blockDim.x) partial[i] = 0;
    for (unsigned k = threadIdx.x; k < K; k += blockDim.x) members[k] = 0;
    const int label = labels[threadIdx.x] = nearest(x, centres);
    if (mycel_index() < mycel_over) atomicAdd(&members[label], 1);
    __syncthreads();
    for (unsigned j = threadIdx.x; j < D; j += blockDim.x)
        for (unsigned r = 0; r < rows; r++) partial[labels[r] * D + j] += x[(first + r) * D + j];
    __syncthreads();
    for (unsigned i = threadIdx.x; i < K * D; i += blockDim.x) mycel_add(&sums[i], partial[i]);
    for (unsigned k = threadIdx.x; k < K; k += blockDim.x) atomicAdd(&counts[k], (int64_t)members[k]);
}

__global__ void label(const float *x, const float *centres, int *labels)
{
    labels[mycel_index()] = nearest(x, centres);
}
