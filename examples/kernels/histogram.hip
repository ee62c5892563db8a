// How often each byte occurs in a file:
//   mycel kernel run histogram.hip --over $(stat -c %s FILE) bytes=@FILE bins=sum:256
#include <hip/hip_runtime.h>

__global__ void histogram(const unsigned char *bytes, unsigned *bins)
{
    const unsigned i = blockIdx.x * blockDim.x + threadIdx.x;
    if (i < mycel_over) atomicAdd(&bins[bytes[i]], 1);
}
