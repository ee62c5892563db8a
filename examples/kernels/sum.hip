// The exact sum of an array of doubles: one rounding, at the end, as Python's math.fsum.
//   mycel kernel run sum.hip --over 1e6 x=@numbers.npy total=fsum:1
#include <hip/hip_runtime.h>

__global__ void sum(const double *x, mycel_fsum *total)
{
    if (mycel_index() < mycel_over) mycel_add(total, x[mycel_index()]);
}
