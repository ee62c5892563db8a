// Lists of hits and flags. The host runs each form's threads in ascending order, as one core does, and the device must
// leave the same bytes. It prints the name of each form that it has run, and "differs" behind one that fails.
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <vector>

typedef unsigned long long u64;
#define BOTH __host__ __device__ inline
#ifdef __CUDA_ARCH__
#define ATOMIC(name, atomic, next) \
    template <class T> BOTH T name(T *at, T x) { return atomic; }
#else
#define ATOMIC(name, atomic, next)             \
    template <class T> BOTH T name(T *at, T x) \
    {                                          \
        const T old = *at;                     \
        *at = next;                            \
        return old;                            \
    }
#endif
ATOMIC(add, atomicAdd(at, x), old + x)
ATOMIC(most, atomicMax(at, x), old > x ? old : x)
ATOMIC(increment, atomicInc(at, x), old >= x ? 0 : old + 1)
ATOMIC(exchange, atomicExch(at, x), x)
ATOMIC(claim, atomicCAS(at, 0, x), old ? old : x)

enum { THREADS = 64, WORDS = 1 << 12 };

BOTH u64 mix(u64 x)
{
    for (int k = 0; k < 3; k++) x = (x ^ x >> 29) * 0xbf58476d1ce4e5b9ull + 1;
    return x >> 16;
}

struct Hit {
    u64 seed;
    float score;
    short rank, kind;
    unsigned digest[4];
};

struct Found {
    unsigned room, count;
    unsigned seeds[WORDS - 2];
};

// Each is one thread: `i` of `all`. The arrays begin as zeros.
#define FORM(name) \
    struct name { static BOTH void run(unsigned i, unsigned all, unsigned *n, unsigned *a, unsigned *b, unsigned *own); }; \
    BOTH void name::run(unsigned i, unsigned all, unsigned *n, unsigned *a, unsigned *b, unsigned *own)

FORM(plain)
{
    if (mix(i) % 64 == 0) a[add(n, 1u)] = i;
}

FORM(sized)  // its list fills up
{
    for (unsigned seed = i; seed < 4 * all; seed += all) {
        if (mix(seed) % 64) continue;
        const unsigned slot = add(n, 1u);
        if (slot >= 100) continue;
        a[slot] = seed;
        b[2 * slot] = slot;
        b[2 * slot + 1] = (unsigned)mix(seed);
    }
}

FORM(structs)
{
    if (mix(i) % 128) return;
    Hit hit = {i, i * 0.5f, 0, (short)(i % 7)};
    for (unsigned k = 0; k < 4; k++) hit.digest[mix(i + k) % 4] += k;
    const u64 slot = add((u64 *)n, 1ull);
    if (slot >= 300) return;
    ((Hit *)a)[slot] = hit;
    memcpy((char *)b + 16 * slot, hit.digest, 1 + i % 13);
}

FORM(several)  // two lists, of which one is a ring
{
    const u64 x = mix(i);
    if (x % 100 == 0) a[add(n, 1u)] = i;
    if (x % 90 == 0) b[increment(n + 1, 9u)] = i;
    if (x % 500 == 0) (x & 1 << 20 ? a : b)[2000 + add(n + 2 + (x >> 20 & 1), 2u)] = i;
}

FORM(within)  // the counter lies in the list's struct
{
    Found *f = (Found *)a;
    if (mix(i) % 64) return;
    const unsigned slot = add(&f->count, 1u);
    if (slot < f->room + 50) f->seeds[slot] = i; else *b = i;
}

FORM(stateful)  // other arrays change, too, and a full list ends a thread's loop
{
    unsigned state = own[i] + i, tries = 0;
    for (unsigned k = 0; k < 4 + all % 2; k++, tries++) {
        state = (unsigned)mix(state);
        if (state % 128) continue;
        const unsigned slot = add(n, 1u);
        if (slot >= 150) break;
        a[slot] = state;
    }
    own[i] = state;
    add(b, tries);
}

FORM(flags)
{
    if (mix(i) % 300) return;
    if (!claim(n, 1u)) *a = i;
    exchange(n + 1, i);
    b[0] = i;
}

FORM(polled)
{
    for (unsigned seed = i; seed < 3 * all && !*(volatile unsigned *)n; seed += all) {
        add(b, 1u);
        if (mix(seed) % 9973 == 1 && !exchange(n, 1u)) *a = seed;
    }
}

FORM(brief)  // its loop is so short that it passes for one that waits
{
    for (unsigned seed = i; seed < 9 * all && !*(volatile unsigned *)n; seed += all)
        if (seed * seed == 70001u * 70001u && !claim(n, seed)) break;
}

FORM(strided)  // only the launch's numbers show that its blocks keep to their own elements
{
    for (unsigned k = i; k < all; k += all) own[k] += k;
    if (mix(i) % 64 == 0) a[add(n, 1u)] = i;
}

FORM(best)  // a maximum that threads read
{
    const unsigned score = (unsigned)mix(i);
    if (score > *b) most(b, score);
    if (score % 64 == 0) a[add(n, 1u)] = i;
}

FORM(dense)  // more records than a table holds
{
    own[i] += i + 1;
    for (unsigned k = 0; k < 12 + all % 2; k++) a[add(n, 1u) % WORDS] = i + k;
}

template <class Form> __global__ void each(unsigned *n, unsigned *a, unsigned *b, unsigned *own)
{
    Form::run(blockIdx.x * blockDim.x + threadIdx.x, gridDim.x * blockDim.x, n, a, b, own);
}

template <class Form> __global__ void in_rows(unsigned *n, unsigned *a, unsigned *b, unsigned *own)
{
    const unsigned block = blockIdx.y * gridDim.x + blockIdx.x, thread = threadIdx.y * blockDim.x + threadIdx.x;
    Form::run(block * THREADS + thread, gridDim.x * gridDim.y * THREADS, n, a, b, own);
}

// All threads come to a barrier before any goes on. The index passes the array's end, within its alignment.
__global__ void phases(unsigned *n, unsigned *a, unsigned *b, unsigned *)
{
    __shared__ unsigned seeds[THREADS + 2];
    const unsigned t = threadIdx.x, i = blockIdx.x * THREADS + t;
    seeds[t] = i;
    if (mix(i) % 100 == 0) a[add(n, 1u)] = i;
    __syncthreads();
    const unsigned other = seeds[t + 1 + (t == THREADS - 1) * (4 + *b)];
    if (t < THREADS - 1 && mix(other) % 100 == 1) a[add(n, 1u)] = other;
    if (t == THREADS - 1 && *b) a[add(n, 1u)] = other;
}

static void run_phases(unsigned blocks, unsigned *n, unsigned *a)
{
    for (unsigned first = 0; first < blocks * THREADS; first += THREADS) {
        for (unsigned i = first; i < first + THREADS; i++)
            if (mix(i) % 100 == 0) a[(*n)++] = i;
        for (unsigned i = first + 1; i < first + THREADS; i++)
            if (mix(i) % 100 == 1) a[(*n)++] = i;
    }
}

// The terms cancel only if the sum stays exact from range to range. A block with a hit prints, and so runs in order.
__device__ unsigned hit_count;
__global__ void summed(u64 *list, double *sum, unsigned last)
{
    const unsigned i = blockIdx.x * blockDim.x + threadIdx.x;
    atomicAdd(sum, i == 0 || i == last ? 1e30 * (1 - 2 * !i) : 1);
    if (i % 30000 != 7) return;
    const unsigned slot = atomicAdd(&hit_count, 1);
    list[slot] = i;
    if (slot == 1) printf("hit %u is %u\n", slot, i);
}

static void check_summed()
{
    const unsigned blocks = 1100, all = blocks * THREADS;
    u64 *list;
    double *sum;
    unsigned count;
    cudaMallocManaged(&list, 1 << 20);
    cudaMallocManaged(&sum, sizeof *sum);
    *sum = 0;
    summed<<<blocks, THREADS>>>(list, sum, all - 1);
    cudaMemcpyFromSymbol(&count, hit_count, sizeof count);
    cudaDeviceSynchronize();
    const bool is_right = count == 3 && list[0] == 7 && list[2] == 60007 && *sum == all - 2;
    printf("summed%s\n", is_right ? "" : " differs");
}

struct Arrays {
    std::vector<unsigned> here[4];
    unsigned *there[4];
    Arrays(unsigned all)
    {
        for (int k = 0; k < 4; k++) {
            here[k].resize(k == 3 ? all : WORDS);
            cudaMalloc(&there[k], 4 * here[k].size());
            cudaMemset(there[k], 0, 4 * here[k].size());
        }
    }
    void compare(const char *name)
    {
        bool is_equal = true;
        for (int k = 0; k < 4; k++) {
            std::vector<unsigned> got(here[k].size());
            cudaMemcpy(got.data(), there[k], 4 * got.size(), cudaMemcpyDeviceToHost);
            cudaFree(there[k]);
            is_equal &= got == here[k];
        }
        printf("%s%s\n", name, is_equal ? "" : " differs");
    }
};

// The second launch finds the lists and flags as the first one has left them.
template <class Form> void check(const char *name, dim3 grid, void (*kernel)(unsigned *, unsigned *, unsigned *, unsigned *))
{
    const unsigned all = grid.x * grid.y * THREADS;
    Arrays x(all);
    for (int launch = 0; launch < 2; launch++) {
        void *arguments[] = {x.there, x.there + 1, x.there + 2, x.there + 3};
        cudaLaunchKernel((const void *)kernel, grid, grid.y > 1 ? dim3(16, 4) : dim3(THREADS), arguments);
        for (unsigned i = 0; i < all; i++)
            Form::run(i, all, x.here[0].data(), x.here[1].data(), x.here[2].data(), x.here[3].data());
    }
    x.compare(name);
}

int main(int count, char **words)
{
    const unsigned blocks = 300;
    for (int k = 1; k < count; k++) {
        const char *name = words[k];
#define CHECK(form) \
    if (!strcmp(name, #form)) check<form>(name, blocks, each<form>)
        CHECK(plain);
        CHECK(sized);
        CHECK(structs);
        CHECK(several);
        CHECK(within);
        CHECK(stateful);
        CHECK(flags);
        CHECK(polled);
        CHECK(brief);
        CHECK(strided);
        CHECK(best);
        CHECK(dense);
        if (!strcmp(name, "rows")) check<polled>(name, dim3(23, 13), in_rows<polled>);
        if (!strcmp(name, "summed")) check_summed();
        if (!strcmp(name, "phases")) {
            Arrays x(1);
            phases<<<blocks, THREADS>>>(x.there[0], x.there[1], x.there[2], x.there[3]);
            run_phases(blocks, x.here[0].data(), x.here[1].data());
            x.compare(name);
        }
    }
}
