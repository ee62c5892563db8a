// One step of heat in a plate: each inner cell becomes the mean of its four neighbours. The edges keep their temperature.
__global__ void heat(const float *now, float *next, int n)
{
    const int x = blockIdx.x * blockDim.x + threadIdx.x, y = blockIdx.y * blockDim.y + threadIdx.y, i = y * n + x;
    if (x > 0 && y > 0 && x < n - 1 && y < n - 1) next[i] = (now[i - 1] + now[i + 1] + now[i - n] + now[i + n]) * 0.25f;
}
