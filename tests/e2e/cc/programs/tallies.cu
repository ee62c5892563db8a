// Tallies of each kind beside the host's own results. Arguments: the kernel, its blocks, its bins, and the rounds of a
// thread's hash. A float's terms are integers times powers of two, so the host adds them exactly in 128 bits.
#include <math.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <vector>

typedef unsigned long long u64;
enum { THREADS = 64, SCALE = 70 };

__host__ __device__ u64 mixed(u64 x, int rounds)
{
    for (int k = 0; k <= rounds; k++) x = (x ^ x >> 29) * 0xbf58476d1ce4e5b9ull + k + 1;
    return x ^ x >> 32;
}

// The terms differ by up to 2^90, so no two doubles hold their sum.
__host__ __device__ int shift_of(u64 x) { return (int)(x >> 40) % 91; }
__host__ __device__ int mantissa_of(u64 x) { return (int)(x >> 20 & 0xffff) - 0x8000; }
__host__ __device__ double term_of(u64 x) { return ldexp((double)mantissa_of(x), shift_of(x) - SCALE); }

struct Totals {
    u64 count;
    double sum;
    int least;
    float narrow;
    unsigned bits, last_digits[8];
};
struct Cell {
    int most;
    float sum;
};
struct Tables {
    const unsigned *weights, *seen;
};

#define DRAW const u64 i = blockIdx.x * THREADS + threadIdx.x, x = mixed(i, rounds)
__global__ void counts(unsigned *bins, u64 *least, unsigned *own, unsigned n, int rounds)
{
    DRAW;
    atomicAdd(&bins[x % n], 1);
    atomicMin(&least[x % n], x);
    own[i] = (unsigned)x;
}
template <class T> __global__ void reals(T *bins, unsigned n, int rounds)
{
    DRAW;
    atomicAdd(&bins[x % 997 * 7919 % n], (T)term_of(x));
}
__global__ void totals(Totals *t, int rounds)
{
    DRAW;
    atomicAdd(&t->count, x & 3);
    atomicAdd(&t->sum, term_of(x));
    atomicMin(&t->least, (int)x);
    atomicAdd(&t->narrow, (float)term_of(x));
    atomicXor(&t->bits, (unsigned)x);
    atomicAdd(&t->last_digits[x % 8], 1);
}
__global__ void cells(Cell *c, unsigned n, int rounds)
{
    DRAW;
    atomicMax(&c[x % n].most, (int)x);
    atomicAdd(&c[x % n].sum, (float)term_of(x));
}
// With `reads`, a thread reads its own bin back through the stored pointer.
__global__ void beside(const Tables *t, unsigned *bins, unsigned *own, unsigned n, int rounds, bool reads)
{
    DRAW;
    atomicAdd(&bins[reads ? i : x % n], t->weights[x % 16]);
    if (reads) own[i] = *(const volatile unsigned *)&t->seen[i];
}

template <class T> struct Both {
    std::vector<T> host;
    T *device;
    Both(size_t n, T first) : host(n, first)
    {
        cudaMalloc(&device, n * sizeof(T));
        cudaMemcpy(device, host.data(), n * sizeof(T), cudaMemcpyHostToDevice);
    }
    bool agree() const
    {
        std::vector<T> got(host.size());
        cudaMemcpy(got.data(), device, got.size() * sizeof(T), cudaMemcpyDeviceToHost);
        return !memcmp(got.data(), host.data(), got.size() * sizeof(T));
    }
};

static __int128 exact_of(u64 x) { return mantissa_of(x) * ((__int128)1 << shift_of(x)); }
static double rounded(__int128 sum) { return ldexp((double)sum, -SCALE); }
static const __int128 MINUS_ONE = -((__int128)1 << SCALE);

static unsigned blocks, n;
static int rounds;
#define EACH_THREAD for (u64 i = 0, x; x = mixed(i, rounds), i < (u64)blocks * THREADS; i++)

static bool check_counts()
{
    Both<unsigned> bins(n, 5), own(blocks * THREADS, 0);
    Both<u64> least(n, 1ull << 62);
    counts<<<blocks, THREADS>>>(bins.device, least.device, own.device, n, rounds);
    EACH_THREAD
    {
        bins.host[x % n]++;
        if (x < least.host[x % n]) least.host[x % n] = x;
        own.host[i] = (unsigned)x;
    }
    return bins.agree() && least.agree() && own.agree();
}

template <class T> static bool check_reals()
{
    Both<T> bins(n, -1);
    std::vector<__int128> sums(n, MINUS_ONE);
    reals<<<blocks, THREADS>>>(bins.device, n, rounds);
    EACH_THREAD sums[x % 997 * 7919 % n] += exact_of(x);
    for (unsigned k = 0; k < n; k++) bins.host[k] = (T)rounded(sums[k]);
    return bins.agree();
}

static bool check_totals()
{
    Totals first;
    memset(&first, 0, sizeof first);
    first.sum = first.narrow = -1;
    Both<Totals> both(1, first);
    Totals &t = both.host[0];
    __int128 sum = MINUS_ONE;
    totals<<<blocks, THREADS>>>(both.device, rounds);
    EACH_THREAD
    {
        t.count += x & 3;
        sum += exact_of(x);
        if ((int)x < t.least) t.least = (int)x;
        t.bits ^= (unsigned)x;
        t.last_digits[x % 8]++;
    }
    t.narrow = (float)(t.sum = rounded(sum));
    return both.agree();
}

static bool check_cells()
{
    Both<Cell> c(n, Cell{-7, -1});
    std::vector<__int128> sums(n, MINUS_ONE);
    cells<<<blocks, THREADS>>>(c.device, n, rounds);
    EACH_THREAD
    {
        if ((int)x > c.host[x % n].most) c.host[x % n].most = (int)x;
        sums[x % n] += exact_of(x);
    }
    for (unsigned k = 0; k < n; k++) c.host[k].sum = (float)rounded(sums[k]);
    return c.agree();
}

static bool check_beside(bool reads)
{
    Both<unsigned> weights(16, 3), bins(reads ? blocks * THREADS : n, 1), own(blocks * THREADS, 0);
    Both<Tables> tables(1, Tables{weights.device, reads ? bins.device : NULL});
    beside<<<blocks, THREADS>>>(tables.device, bins.device, own.device, n, rounds, reads);
    EACH_THREAD
    {
        bins.host[reads ? i : x % n] += 3;
        if (reads) own.host[i] = 4;
    }
    return bins.agree() && own.agree();
}

int main(int, char **words)
{
    const char *name = words[1];
    blocks = atoi(words[2]);
    n = atoi(words[3]);
    rounds = atoi(words[4]);
    bool agrees = false;
    if (!strcmp(name, "counts")) agrees = check_counts();
    if (!strcmp(name, "floats")) agrees = check_reals<float>();
    if (!strcmp(name, "doubles")) agrees = check_reals<double>();
    if (!strcmp(name, "totals")) agrees = check_totals();
    if (!strcmp(name, "cells")) agrees = check_cells();
    if (!strcmp(name, "beside") || !strcmp(name, "aliased")) agrees = check_beside(*name == 'a');
    puts(agrees ? "right" : "wrong");
}
