// Counts the cells of a square whose centres lie within a quarter circle, which are about pi / 4 of all:
//   mycel kernel run circle.hip --over 4e6 inside=sum:1
#include <hip/hip_runtime.h>

__global__ void circle(uint64_t *inside, unsigned side = 2000)
{
    const unsigned i = blockIdx.x * blockDim.x + threadIdx.x;
    if (i >= mycel_over) return;
    const float x = i % side + 0.5f, y = i / side + 0.5f, radius = side;
    if (x * x + y * y < radius * radius) atomicAdd(inside, 1);
}
