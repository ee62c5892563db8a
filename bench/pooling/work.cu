// Work whose operands no member could hold. It prints a hash of its result, and the bytes that the textbook's MPI
// program sends between four ranks, each of which has a quarter of every array.
//
//   work product N [NN|NT|TN|TT] [BETA]   cublasSgemm of N x N matrices
//   work gather TABLE COUNT [WIDTH]       COUNT random rows of WIDTH floats, from TABLE floats
//   work fft BITS                         radix 2, of 2^BITS complex floats
//   work walls N STEPS                    a stencil whose side walls a small kernel mirrors
#include <cublas_v2.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { RANKS = 4, BLOCK = 256 };
static const double REMOTE = (RANKS - 1.0) / RANKS;

#define OVER(count) <<<((count) + BLOCK - 1) / BLOCK, BLOCK>>>
#define INDEX       (int)(blockIdx.x * blockDim.x + threadIdx.x)

__device__ unsigned scramble(unsigned x)
{
    x = (x ^ x >> 16) * 0x7feb352d;
    x = (x ^ x >> 15) * 0x846ca68b;
    return x ^ x >> 16;
}

// Without a bound, they are floats from 1 to 2.
__global__ void draw(unsigned *a, int count, unsigned seed, unsigned bound)
{
    const unsigned x = scramble(INDEX + scramble(seed));
    if (INDEX < count) a[INDEX] = bound ? x % bound : x >> 9 | 0x3f800000;
}

template <class T> static T *random_array(int count, unsigned bound = 0)
{
    static unsigned seed;
    const int words = count * (sizeof(T) / 4);
    unsigned *a;
    if (cudaMalloc(&a, sizeof(T) * count)) exit(1);
    draw OVER(words)(a, words, ++seed, bound);
    return (T *)a;
}

static int report(const void *result, size_t bytes, double mpi_bytes)
{
    unsigned *words = (unsigned *)malloc(bytes);
    unsigned long long hash = 0;
    if (cudaMemcpy(words, result, bytes, cudaMemcpyDeviceToHost)) return 1;
    for (size_t k = 0; k < bytes / 4; k++) hash = (hash + words[k]) * 0x9e3779b97f4a7c15 + (hash >> 32);
    printf("{\"hash\":\"%016llx\",\"mpi\":%.0f}\n", hash, mpi_bytes);
    free(words);
    return 0;
}

// MPI passes A round a ring, and transposes B first if it must.
static int product(int n, const char *forms, float beta)
{
    float *a = random_array<float>(n * n), *b = random_array<float>(n * n), *c = random_array<float>(n * n), alpha = 0.3f;
    cublasHandle_t blas;
    cublasCreate(&blas);
    if (cublasSgemm(blas, forms[0] == 'T' ? CUBLAS_OP_T : CUBLAS_OP_N, forms[1] == 'T' ? CUBLAS_OP_T : CUBLAS_OP_N, n, n, n, &alpha, a, n, b, n, &beta, c, n))
        return 1;
    return report(c, 4ul * n * n, (RANKS - 1 + (forms[1] == 'T') * REMOTE) * 4 * n * n);
}

__global__ void look_up(const float *__restrict__ table, const int *__restrict__ rows, float *out, int count, int width)
{
    if (INDEX < count) out[INDEX] = table[rows[INDEX / width] * width + INDEX % width];
}

// One Alltoallv sends the indices, and another one the rows.
static int gather(int size, int count, int width)
{
    float *table = random_array<float>(size), *out = random_array<float>(count * width);
    const int *rows = random_array<int>(count, size / width);
    look_up OVER(count * width)(table, rows, out, count * width, width);
    return report(out, 4ul * count * width, REMOTE * count * (4 + 4 * width));
}

__global__ void reverse_bits(const float2 *from, float2 *to, int bits)
{
    to[INDEX] = from[__brev(INDEX) >> (32 - bits)];
}

__global__ void butterflies(float2 *x, int half)
{
    const int k = INDEX % half, i = INDEX / half * 2 * half + k;
    const float c = cospif((float)k / half), s = -sinpif((float)k / half);
    const float2 a = x[i], b = x[i + half], t = {c * b.x - s * b.y, c * b.y + s * b.x};
    x[i] = {a.x + t.x, a.y + t.y};
    x[i + half] = {a.x - t.x, a.y - t.y};
}

// The binary exchange: an Alltoall reverses the bits, and in the last log2(RANKS) stages pairs swap all that they have.
static int fft(int bits)
{
    const int n = 1 << bits;
    float2 *given = random_array<float2>(n), *x = random_array<float2>(n);
    reverse_bits OVER(n)(given, x, bits);
    for (int half = 1; half < n; half *= 2) butterflies OVER(n / 2)(x, half);
    return report(x, 8ul * n, (REMOTE + 2) * 8 * n);
}

__global__ void relax(const float *now, float *next, int n)
{
    if (INDEX >= n && INDEX < n * n - n) next[INDEX] = (now[INDEX - 1] + now[INDEX + 1] + now[INDEX - n] + now[INDEX + n]) / 4;
}

__global__ void mirror(float *a, int n, int depth)
{
    const int row = INDEX / depth, i = row * (n - depth) + INDEX;
    if (row < n) a[i] = a[i + depth];
}

// In each step, neighbours swap a row.
static int walls(int n, int steps)
{
    float *a[] = {random_array<float>(n * n), random_array<float>(n * n)};
    for (int step = 0; step < steps; step++) {
        relax OVER(n * n)(a[step % 2], a[1 - step % 2], n);
        mirror OVER(n)(a[1 - step % 2], n, 1);
    }
    return report(a[steps % 2], 4ul * n * n, 2.0 * (RANKS - 1) * 4 * n * steps);
}

int main(int count, char **words)
{
    if (count > 2 && !strcmp(words[1], "product")) return product(atoi(words[2]), count > 3 ? words[3] : "NN", count > 4 ? atof(words[4]) : 0);
    if (count > 3 && !strcmp(words[1], "gather")) return gather(atoi(words[2]), atoi(words[3]), count > 4 ? atoi(words[4]) : 1);
    if (count > 2 && !strcmp(words[1], "fft")) return fft(atoi(words[2]));
    if (count > 3 && !strcmp(words[1], "walls")) return walls(atoi(words[2]), atoi(words[3]));
    fputs("usage: see the top of work.cu\n", stderr);
    return 2;
}
