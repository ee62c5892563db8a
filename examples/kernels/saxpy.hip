// y = a * x + y, in place:
//   mycel kernel run saxpy.hip --over 1e6 n=1e6 a=2 x=@x.npy y=inout:@y.npy -o result
#include <hip/hip_runtime.h>

__global__ void saxpy(int n, float a, const float *x, float *y)
{
    int i = blockIdx.x * blockDim.x + threadIdx.x;
    if (i < n) y[i] = a * x[i] + y[i];
}
