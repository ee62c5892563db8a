"""Programs for cases_cc.py. Each check holds by CUDA's or HIP's manual, and a program prints the line of one that fails."""

CHECK = r"""#include <stdio.h>
#define CHECK(...) ((__VA_ARGS__) || printf("line %d fails\n", __LINE__))
"""

MAKEFILE = """NVCC = nvcc
FLAGS = -O2 -std=c++14 -arch=sm_70 -gencode arch=compute_80,code=sm_80 -Xcompiler -Wall,-Wextra --use_fast_math -lineinfo -DSCALE=3 -I include
program: main.o other.o host.o plain.o
\t$(NVCC) $(FLAGS) $^ -o $@ -L/usr/local/cuda/lib64 -lcudart -lm
%.o: %.cu
\t$(NVCC) $(FLAGS) -MMD -c $< -o $@
%.o: %.cpp
\t$(NVCC) $(FLAGS) -c $<
%.o: %.c
\t$(NVCC) -c $<
"""

# One kernel tries much, since compiling takes most of the time.
MAIN = r"""#include <cuda_runtime.h>
#include "check.h"
struct View { short tag; int *at; double scale; };
struct Wide { int of[80]; int *to; };
__constant__ View given;
__constant__ float steps[3] = {0.5f, 1, 2};
__device__ struct { char c; long n; } counter = {'a', 5};
extern "C" int plain(void *to);
int other(int *at), host(void **at);

static __global__ void mixed(View v, int *alias, const int *none, bool on, Wide wide, int **stored)
{
    extern __shared__ int turned[];
    const int t = threadIdx.x;
    turned[t] = v.at[t] * SCALE;
    __syncthreads();
    alias[t] = turned[blockDim.x - 1 - t] * v.scale * steps[t % 3] + (none ? *none : v.tag) + on;
    wide.to[t] = wide.of[t] + given.at[t] + stored[1][t];
    if (t == 1) counter.n += counter.c, printf("%s %5.2f %lld %hhd %x%% %c|%-*d|\n", "one", 0.5f, 1ll << 40, 257, -1, 'z', 3, 7);
    if (t < 3) printf("thread %d\n", t);
}

__global__ void totals(float *sum, int *least, unsigned *bins)
{
    const int i = blockIdx.x * blockDim.x + threadIdx.x;
    atomicAdd(sum, i == 0 ? 1e30f : i == 900 ? -1e30f : 1), atomicMin(least, 500 - i), atomicAdd(&bins[i % 3], 1);
}

template <class F> __global__ void each(F f) { f(blockIdx.x * blockDim.x + threadIdx.x); }

int main()
{
    int numbers[64], got[64], *a, *b, **stored, *pitched;
    for (int i = 0; i < 64; i++) numbers[i] = i;
    cudaStream_t stream;
    cudaEvent_t begun, ended;
    cudaStreamCreate(&stream), cudaEventCreate(&begun), cudaEventCreate(&ended), cudaEventRecord(begun, stream);
    cudaMalloc(&a, sizeof numbers), host((void **)&b), cudaMalloc(&stored, 2 * sizeof a);
    CHECK((size_t)a % 256 == 0);
    cudaMemcpyAsync(a, numbers, sizeof numbers, cudaMemcpyHostToDevice, stream);
    int *const both[] = {nullptr, a + 32};
    cudaMemcpy(stored, both, sizeof both, cudaMemcpyHostToDevice);
    const View view = {100, a + 8, 2}, constant = {0, a + 40, 0};
    cudaMemcpyToSymbol(given, &constant, sizeof constant);
    Wide wide = {{1000, 2000, 3000, 4000}, b};
    mixed<<<1, 4, 4 * sizeof(int), stream>>>(view, a + 8, nullptr, true, wide, stored);
    cudaMemcpy(got, a + 8, 16, cudaMemcpyDeviceToHost), cudaMemcpy(got + 4, b, 16, cudaMemcpyDefault);
    CHECK(got[0] == 33 + 101 && got[1] == 60 + 101 && got[2] == 108 + 101 && got[3] == 24 + 101 && got[7] == 4000 + 43 + 35);
    long count;
    cudaMemcpyFromSymbol(&count, counter, sizeof count, 8);
    CHECK(count == 5 + 'a');

    CHECK(plain(b) == 0);
    totals<<<10, 100>>>((float *)b, b + 1, (unsigned *)b + 2);
    each<<<1, 1>>>([=] __device__(int) { a[0] = *(float *)b; });
    cudaMemcpy(got, b, 20, cudaMemcpyDeviceToHost), cudaMemcpy(got, a, 4, cudaMemcpyDeviceToHost);
    CHECK(got[0] == 998 && got[1] == -499 && got[2] == 334 && got[4] == 333);

    size_t pitch;
    cudaMallocPitch(&pitched, &pitch, 12, 4), cudaMemcpy2D(pitched, pitch, numbers, 16, 12, 4, cudaMemcpyHostToDevice);
    cudaMemset2D(pitched + 1, pitch, 0, 4, 3), cudaMemcpy2D(got, 12, pitched, pitch, 12, 4, cudaMemcpyDeviceToHost);
    CHECK(pitch >= 12 && got[3] == 4 && got[4] == 0 && got[5] == 6 && got[10] == 13);
    CHECK(other(b) == 64 * 63 / 2);

    each<<<1, 2000>>>([] __device__(int) {});
    CHECK(cudaPeekAtLastError() == cudaErrorInvalidConfiguration && cudaGetLastError() && !cudaGetLastError());
    CHECK(cudaMemcpy(a + 1, numbers, sizeof numbers, cudaMemcpyHostToDevice) == cudaErrorInvalidValue);
    CHECK(cudaFree(a + 1) == cudaErrorInvalidValue && !cudaFree(a) && cudaMalloc(&a, 1ul << 60) == cudaErrorMemoryAllocation);
    cudaDeviceProp properties;
    float ms = -1;
    cudaEventRecord(ended), cudaEventElapsedTime(&ms, begun, ended), cudaGetDeviceProperties(&properties, 0);
    CHECK(ms > 0 && properties.warpSize == 32 && cudaSetDevice(1) == cudaErrorInvalidDevice);
    puts(cudaGetErrorName(cudaDeviceSynchronize()));
}
"""
PRINTED = "thread 0\none  0.50 1099511627776 1 ffffffff% z|7  |\nthread 1\nthread 2\ncudaSuccess\n"

# HIP's dialect, with a static kernel of the same name. It hands out places by an atomic's old value.
OTHER = """#include <hip/hip_runtime.h>
static __global__ void mixed(int *all) { all[1 + atomicAdd(all, 1)] += blockIdx.x * 32 + threadIdx.x; }
int other(int *at)
{
    int got[65], sum = 0;
    for (int turn = 0; turn < 2; turn++) {
        hipMemset(at, 0, sizeof got);
        hipLaunchKernelGGL(mixed, dim3(2), dim3(32), 0, 0, at);
    }
    hipMemcpyDtoH(got, at, sizeof got);
    for (int i = 1; i <= got[0]; i++) sum += got[i];
    return sum;
}
"""
HOST = "#include <cuda_runtime.h>\nint host(void **at) { return cudaMalloc(at, 65 * sizeof(float)); }\n"
PLAIN = "#include <cuda_runtime_api.h>\nint plain(void *to) { return cudaMemset(to, 0, 20); }\n"

# It checks no error.
FAULTY = """#include <stdlib.h>
__global__ void spill(float *first, float *second, int n) { second[blockIdx.x == 3 ? n : 0] = *first; }
int main(int argc, char **argv)
{
    float *first, *second, own = 0;
    cudaMalloc(&first, 1024), cudaMalloc(&second, 1024);
    spill<<<4, atoi(argv[1])>>>(atoi(argv[2]) < 0 ? &own : first, second, abs(atoi(argv[2])));
}
"""

# Its arguments: the call that waits, who leaves, and the exit status. The kernel never ends.
LEAVING = r"""#include <pthread.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>
__global__ void search(volatile int *found) { while (!*found) {} }
static struct Flag {
    int *at;
    Flag() { cudaMalloc(&at, 4), cudaMemset(at, 0, 4); }
    ~Flag() { printf("freed %d\n", cudaFree(at) + cudaGetLastError()); }
} flag;
static char **words;
static pthread_t waiter;
static void leave(int by_signal)
{
    if (cudaDeviceReset() != cudaSuccess) puts("no reset");
    if (by_signal && cudaDeviceSynchronize() == cudaSuccess) puts("a wait within another call");
    exit(atoi(words[3]));
}
// After the launch, the main thread sleeps only in its wait.
static void *watch(void *)
{
    char path[64], state = 0;
    snprintf(path, sizeof path, "/proc/self/task/%d/stat", getpid());
    for (int asleep = 0; asleep < 3; asleep = state == 'S' ? asleep + 1 : 0) {
        FILE *file = fopen(path, "r");
        if (fscanf(file, "%*d %*s %c", &state) != 1) abort();
        fclose(file), usleep(1000);
    }
    if (!strcmp(words[2], "thread")) leave(0);
    pthread_kill(waiter, SIGTERM);
    return NULL;
}
int main(int, char **given)
{
    pthread_t watchdog;
    int found;
    words = given, waiter = pthread_self();
    search<<<1, 1>>>(flag.at);
    signal(SIGTERM, leave);
    pthread_create(&watchdog, NULL, watch, NULL);
    return strcmp(words[1], "copy") ? cudaDeviceSynchronize() : cudaMemcpy(&found, flag.at, 4, cudaMemcpyDeviceToHost);
}
"""

ARCH = r"""#include <stdio.h>
__global__ void tell(int *arch)
{
#if __CUDA_ARCH__ >= 800
#if defined(ASSEMBLY)
    asm volatile("");
#elif defined(LIBRARY)
    arch[1] = __builtin_fmodf(arch[1], arch[2]);
#endif
#endif
#ifdef __CUDA_ARCH__
    *arch = __CUDA_ARCH__;
#endif
}
int main()
{
    int *arch, got = 0;
    cudaDeviceProp device;
    cudaGetDeviceProperties(&device, 0);
    cudaMalloc(&arch, 3 * sizeof got);
    tell<<<1, 1>>>(arch);
    cudaMemcpy(&got, arch, sizeof got, cudaMemcpyDeviceToHost);
    printf("%d on %d.%d\n", got, device.major, device.minor);
}
"""

SPELLED = r"""#include <stdio.h>
template <char... letters> struct Tag { struct Pair { int first, second; }; };
using Pair = Tag<' ', '@', '%', '"', ',', '('>::Pair;
__constant__ int λ;
__device__ char note[] asm("a, align 1 @b") = "a, \"b\"";
__global__ void ядро(Pair größe, int half)
{
    printf("size %d, align %d @x %%y; <2 x float> clang version 3 %s\n", größe.second, half * λ, note);
}
int main()
{
    const int value = 21;
    cudaMemcpyToSymbol(λ, &value, sizeof value);
    ядро<<<1, 1>>>({0, 21}, 2);
    return cudaDeviceSynchronize();
}
"""
