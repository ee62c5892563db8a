// Kernels for the part `faults`.
#include <hip/hip_runtime.h>

// The middle thread writes `distance` elements behind the array.
__global__ void stray(uint64_t distance, int *x)
{
    const uint64_t i = mycel_index();
    x[i == mycel_over / 2 ? mycel_over + distance : i] = 1;
}

// Threads from `from` on take `turns` steps of a random generator. With 0 they take 2^64, which no GPU lives to see.
__global__ void spin(uint64_t from, uint64_t turns, uint64_t *x)
{
    const uint64_t i = mycel_index();
    uint64_t state = i;
    if (i >= from && (turns || i == from)) {
        do {
            state = (state ^ state >> 29) * 6364136223846793005u + 1;
        } while (--turns);
    }
    x[i] = state;
}
