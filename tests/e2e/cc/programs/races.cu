// Kernels whose blocks or warps race, and correct ones that look alike. The argument names the racing kernel
// to run; with any other word, all the others run.
#include <stdio.h>
#include <string.h>

enum { BLOCKS = 2, THREADS = 64, COUNT = BLOCKS * THREADS };
enum { DISTANCES = 100000, UNSAMPLED = 100 };  // the cache of trials doesn't look at this element
#define INDEX (blockIdx.x * blockDim.x + threadIdx.x)

// ---- races that change bits ----

__global__ void shifted(int *a, const int *distance) { a[INDEX] = a[(INDEX + distance[UNSAMPLED]) % COUNT] + 1; }
__global__ void overwriting(int *a) { a[threadIdx.x] = INDEX + 1; }
__global__ void fenced_warps(int *a)
{
    __shared__ int s[THREADS];
    s[threadIdx.x] = threadIdx.x + 1;
    __threadfence_block();
    a[INDEX] = s[threadIdx.x ^ 32];
    __threadfence_block();
}
__global__ void between_atomics(int *a)
{
    __shared__ int s[THREADS], count;
    atomicAdd(&count, 1);
    s[threadIdx.x] = threadIdx.x + 1;
    atomicAdd(&count, 1);
    a[INDEX] = s[threadIdx.x ^ 1];
    atomicAdd(&count, 1);
}

// Any order of whole threads or blocks gives these two the same bits.
__global__ void counting_threads(int *a) { a[blockIdx.x] += 1; }
__global__ void counting_blocks(int *a) { a[threadIdx.x] += 1; }
// Each thread reads its neighbour's number too early.
__device__ int early_number()
{
    __shared__ int s[THREADS];
    s[threadIdx.x] = INDEX + 1;
    return s[(threadIdx.x + 1) % THREADS];
}
__global__ void printing(int *) { printf("%d\n", early_number()); }
__global__ void adding(float *a) { atomicAdd(a, early_number()); }
// Its race does no harm in the last block, which is traced first.
__global__ void late_harm(int *a) { a[INDEX] = early_number() * (blockIdx.x == 0); }

// ---- races that change none ----

__global__ void unused_number(int *a) { a[INDEX] = 3 + early_number() / 1000; }
__global__ void unused_element(int *a) { a[INDEX] = 4 + a[(INDEX + THREADS) % COUNT] / 1000; }
// The order of its additions would show, if these were rounded one by one.
__global__ void rounded_sum(int *a)
{
    __shared__ float sum;
    if (!threadIdx.x) sum = 0;
    __syncthreads();
    atomicAdd(&sum, threadIdx.x ? 1 + early_number() / 1000 : 1 << 24);
    __syncthreads();
    a[INDEX] = sum - (1 << 24);
}

// ---- none ----

__global__ void same_value(int *a) { *a = 7; }
__global__ void neighbouring_bytes(char *a) { a[threadIdx.x * BLOCKS + blockIdx.x] += INDEX; }
__global__ void volatile_flag(volatile int *a) { if (*a != 5) *a = blockIdx.x + 1; }
__global__ void tested_maximum(int *a) { if (*a < (int)INDEX) atomicMax(a, INDEX); }
__global__ void last_block(int *a)
{
    if (threadIdx.x) return;
    a[2 + blockIdx.x] = blockIdx.x + 1;
    __threadfence();
    if (atomicAdd(a + 1, 1) == BLOCKS - 1) *a = a[2] + a[3];
}
__global__ void counting_lock(int *a)
{
    while (atomicAdd(a + 1, 1)) continue;
    *a += 1;
    __threadfence();
    atomicExch(a + 1, 0);
}
__global__ void sum_then_lock(int *a)
{
    __shared__ int s[THREADS];
    s[threadIdx.x] = threadIdx.x + 1;
    __syncthreads();
    for (int half = 32; half && threadIdx.x < 32; half /= 2) {
        if (threadIdx.x < half) s[threadIdx.x] += s[threadIdx.x + half];
        __threadfence_block();
    }
    if (threadIdx.x) return;
    while (atomicCAS(a + 1, 0, 1)) continue;
    *a += s[0];
    __threadfence();
    atomicExch(a + 1, 0);
}

template <class T, class... More> static int run(void (*kernel)(T *, More...), More... more)
{
    int *a, first;
    cudaMalloc(&a, COUNT * sizeof *a);
    cudaMemset(a, 0, COUNT * sizeof *a);
    kernel<<<BLOCKS, THREADS>>>((T *)a, more...);
    cudaMemcpy(&first, a, sizeof first, cudaMemcpyDeviceToHost);
    return first;
}

int main(int, char **words)
{
    const auto is_chosen = [&](const char *name) { return !strcmp(words[1], name); };
    int *distances, distance = is_chosen("shifted") ? THREADS : 0;
    cudaMalloc(&distances, DISTANCES * sizeof distance);
    cudaMemset(distances, 0, DISTANCES * sizeof distance);
    cudaMemcpy(distances + UNSAMPLED, &distance, sizeof distance, cudaMemcpyHostToDevice);
    run(shifted, (const int *)distances);
#define RUN_IF_CHOSEN(kernel) if (is_chosen(#kernel)) return run(kernel), 0
    RUN_IF_CHOSEN(overwriting);
    RUN_IF_CHOSEN(fenced_warps);
    RUN_IF_CHOSEN(between_atomics);
    RUN_IF_CHOSEN(counting_threads);
    RUN_IF_CHOSEN(counting_blocks);
    RUN_IF_CHOSEN(printing);
    RUN_IF_CHOSEN(adding);
    RUN_IF_CHOSEN(late_harm);
    run(volatile_flag);
    printf("%d %d %d\n", run(unused_number), run(unused_element), run(rounded_sum));
    printf("%d %x %d %d %d %d\n", run(same_value), run(neighbouring_bytes), run(tested_maximum), run(last_block),
           run(counting_lock), run(sum_then_lock));
}
