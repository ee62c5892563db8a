// One step of heat on a plate whose edge is cold, with a thread for each point:
//   mycel kernel run stencil.hip --over 1920x1080 --block 256x1 width=1920 height=1080 now=@plate.npy next=out:1
#include <hip/hip_runtime.h>

__global__ void stencil(int width, int height, const float *now, float *next)
{
    const int x = blockIdx.x * blockDim.x + threadIdx.x, y = blockIdx.y * blockDim.y + threadIdx.y;
    if (x < 1 || y < 1 || x >= width - 1 || y >= height - 1) return;
    const int i = y * width + x;
    next[i] = 0.2f * (now[i] + now[i - 1] + now[i + 1] + now[i - width] + now[i + width]);
}
