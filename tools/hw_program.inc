// The CUDA program of `mycel hw --test` (hw_programs.h). It uses what only a real card can prove, and prints a line
// "NAME: HASH" for each subject. No hash depends on the order of threads.
#include <cuda_fp16.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { THREADS = 128, BLOCKS = 48, COUNT = THREADS * BLOCKS, BINS = 32, WIDTH = 40, HEIGHT = 24, STEPS = 200 };
enum { LARGE = 20000 };  // more elements than a launch's totals have (hip/toolkit/host_launch.c)
enum { FULL_BLOCKS = 5120 };  // more threads than an MI300X runs at once, with 2,048 on each of 304 multiprocessors
enum { SLABS = 16, ARRAYS_MAX = SLABS + 16 };

__device__ unsigned mix(unsigned i)
{
    i = (i + 1) * 2654435761u;
    return i ^ i >> 15;
}

// Their sizes differ so much that a sum which is rounded on its way shows.
__device__ float term(unsigned i)
{
    return (float)(mix(i) >> 8) / (float)(1u << mix(i + COUNT) % 24) - 100;
}

__global__ void change_integers(unsigned *numbers, unsigned long long *wide)
{
    const unsigned x = mix(blockIdx.x * THREADS + threadIdx.x), at = x % 61 * 320;
    atomicAdd(numbers + at, x);
    atomicMax(numbers + at + 1, x);
    atomicXor(numbers + at + 2, x);
    atomicOr(numbers + at + 3, 1u << (x >> 27));
    atomicAdd(wide + at, (unsigned long long)x << 20);
    for (unsigned seen = 0, old; (old = atomicCAS(numbers + at + 4, seen, seen + x)) != seen;) seen = old;
}

// The block that ends last adds what the others have written.
__global__ void add_behind_fence(volatile unsigned *parts, unsigned *ended)
{
    if (threadIdx.x) return;
    parts[blockIdx.x] = mix(blockIdx.x);
    __threadfence();
    if (atomicAdd(ended, 1) != BLOCKS - 1) return;
    __threadfence();
    unsigned sum = 0;
    for (int block = 0; block < BLOCKS; block++) sum += parts[block];
    parts[BLOCKS] = sum;
}

__global__ void follow_pointers(unsigned **rows)
{
    rows[blockIdx.x][threadIdx.x] = mix(blockIdx.x * THREADS + threadIdx.x);
}

__global__ void add_to_large_array(float *sums)
{
    const unsigned i = blockIdx.x * THREADS + threadIdx.x;
    atomicAdd(sums + mix(i) % 97 * (LARGE / 97), term(i));
}

__global__ void add_to_shared_memory(float *sums)
{
    __shared__ float bins[BINS];
    const unsigned i = blockIdx.x * THREADS + threadIdx.x;
    if (threadIdx.x < BINS) bins[threadIdx.x] = 0;
    __syncthreads();
    atomicAdd(bins + mix(i) % BINS, term(i));
    __syncthreads();
    if (threadIdx.x < BINS) sums[blockIdx.x * BINS + threadIdx.x] = bins[threadIdx.x];
}

// Without `now` it sets the first values, of which some are subnormal.
__global__ void step_halves(const __half2 *now, __half2 *next)
{
    const int x = blockIdx.x * blockDim.x + threadIdx.x, y = blockIdx.y * blockDim.y + threadIdx.y, i = y * WIDTH + x;
    if (!now) {
        next[i] = __floats2half2_rn(term(i) / 4096, (float)(mix(i) % 999) / 9e6f);
        return;
    }
    const __half2 own = now[i], right = now[y * WIDTH + (x + 1) % WIDTH], below = now[(y + 1) % HEIGHT * WIDTH + x];
    const __half2 slope = __hmul2(__hsub2(right, below), __float2half2_rn(0.03f));
    next[i] = __hfma2(own, __float2half2_rn(0.999f), __hadd2(slope, slope));
}

__global__ void count_threads(unsigned *sums)
{
    atomicAdd(sums + threadIdx.x, blockIdx.x);
}

// Each thread adds its word of the slab to its sum, and changes that word.
__global__ void visit_slab(unsigned *slab, size_t stride, unsigned *sums)
{
    const unsigned sum = sums[threadIdx.x] + slab[threadIdx.x * stride];
    sums[threadIdx.x] = slab[threadIdx.x * stride] = mix(sum + threadIdx.x);
}

static void *arrays[ARRAYS_MAX];
static int array_count;

template <typename T> static T *make_zeros(size_t count)
{
    T *array = NULL;
    if (cudaMalloc(&array, count * sizeof(T))) exit(1);
    arrays[array_count++] = array;
    cudaMemset(array, 0, count * sizeof(T));
    return array;
}

template <typename T> static void print_hash(const char *name, const T *array, size_t count)
{
    static unsigned char bytes[LARGE * sizeof(uint64_t)];
    unsigned long long hash = 0;
    cudaMemcpy(bytes, array, count * sizeof(T), cudaMemcpyDeviceToHost);
    for (size_t i = 0; i < count * sizeof(T); i++) hash = (hash ^ bytes[i]) * 1099511628211ull + 1;
    printf("%s: %016llx\n", name, hash);
}

static void try_atomics()
{
    unsigned *numbers = make_zeros<unsigned>(LARGE), *parts = make_zeros<unsigned>(BLOCKS + 1);
    unsigned long long *wide = make_zeros<unsigned long long>(LARGE);
    float *large = make_zeros<float>(LARGE), *sums = make_zeros<float>(BLOCKS * BINS);
    change_integers<<<BLOCKS, THREADS>>>(numbers, wide);
    print_hash("atomics of 32 bits", numbers, LARGE);
    print_hash("atomics of 64 bits", wide, LARGE);
    add_behind_fence<<<BLOCKS, THREADS>>>(parts, make_zeros<unsigned>(1));
    print_hash("fences", parts, BLOCKS + 1);
    add_to_large_array<<<BLOCKS, THREADS>>>(large);
    print_hash("sums of floats in a large array", large, LARGE);
    add_to_shared_memory<<<BLOCKS, THREADS>>>(sums);
    print_hash("sums of floats in shared memory", sums, BLOCKS * BINS);
}

static void try_pointers()
{
    unsigned *values = make_zeros<unsigned>(COUNT), **rows = make_zeros<unsigned *>(BLOCKS), *reversed[BLOCKS];
    for (int row = 0; row < BLOCKS; row++) reversed[row] = values + (BLOCKS - 1 - row) * THREADS;
    cudaMemcpy(rows, reversed, sizeof reversed, cudaMemcpyHostToDevice);
    follow_pointers<<<BLOCKS, THREADS>>>(rows);
    print_hash("stored pointers", values, COUNT);
}

static void try_steps()
{
    const dim3 block(8, 4), grid(WIDTH / 8, HEIGHT / 4);
    __half2 *plates[2] = {make_zeros<__half2>(WIDTH * HEIGHT), make_zeros<__half2>(WIDTH * HEIGHT)};
    cudaEvent_t begun, ended;
    float ms = -1;
    step_halves<<<grid, block>>>(NULL, plates[0]);
    print_hash("a null argument in a grid with rows", plates[0], WIDTH * HEIGHT);
    cudaEventCreate(&begun);
    cudaEventCreate(&ended);
    cudaEventRecord(begun);
    for (int step = 0; step < STEPS; step++) step_halves<<<grid, block>>>(plates[step % 2], plates[1 - step % 2]);
    cudaEventRecord(ended);
    cudaEventSynchronize(ended);
    cudaEventElapsedTime(&ms, begun, ended);
    print_hash("queued launches with halves", plates[STEPS % 2], WIDTH * HEIGHT);
    printf("events: %d\n", ms > 0 && cudaEventQuery(ended) == cudaSuccess);
}

// 7/8 of the card's memory. If another program has some of it, this machine's memory must hold the rest.
static size_t bytes_to_fill()
{
    size_t of_card = 0, total, available_kib = 0;
    char line[128];
    const char *on = getenv("MYCEL_ON");
    if (!on || strcmp(on, "gpu")) return 0;
    cudaMemGetInfo(&of_card, &total);
    FILE *file = fopen("/proc/meminfo", "r");
    while (file && fgets(line, sizeof line, file)) sscanf(line, "MemAvailable: %zu", &available_kib);
    if (file) fclose(file);
    return min(of_card / 8 * 7, available_kib * 1024 / 2);
}

// Its last launch is still in flight when the program frees its arrays and exits.
static void try_full_card()
{
    unsigned *sums = make_zeros<unsigned>(THREADS), *slabs[SLABS];
    count_threads<<<FULL_BLOCKS, THREADS>>>(sums);
    print_hash("threads on all multiprocessors", sums, THREADS);
    const size_t stride = 1 + bytes_to_fill() / SLABS / THREADS / sizeof(unsigned);
    for (unsigned *&slab : slabs) slab = make_zeros<unsigned>(THREADS * stride);
    for (int visit = 0; visit < 2 * SLABS; visit++) visit_slab<<<1, THREADS>>>(slabs[visit % SLABS], stride, sums);
    print_hash("arrays that fill the memory", sums, THREADS);
    visit_slab<<<1, THREADS>>>(slabs[0], stride, sums);
}

int main()
{
    try_atomics();
    try_pointers();
    try_steps();
    try_full_card();
    while (array_count) cudaFree(arrays[--array_count]);
    return cudaGetLastError() != cudaSuccess;
}
