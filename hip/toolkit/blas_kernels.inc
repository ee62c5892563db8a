// Kernels of BLAS. The order of all sums is part of the promised bits (docs/cc.md). Macros:
//
//   REAL       the type of the arithmetic: float, double or unsigned
//   PARTS      2 for complex numbers, and otherwise 1
//   IN, OUT    enum mycel_blas_type of the factors' parts, and of the result's
//   ADJACENT   1 if the rows of a and c, or the elements of the vectors, lie side by side
//   COLUMNS    of c, for each thread
//   CARRIES    is defined if the launch has only a panel of the terms, whose totals it takes from the last one
//   TILE       rows and columns of c for each block, in place of COLUMNS. The terms of a lie side by side unless its
//              rows do, and those of b unless its columns do (B_ADJACENT)
//   DESCRIPTION  bytes of a last argument, which only the queue reads (MYCEL_CALL_PRODUCT)
//   ROUTINE    enum mycel_blas_routine
#include <cuda_fp16.h>

enum { FLOAT, DOUBLE, HALF, CHAR, INT = 10, BFLOAT = 14 };
enum { AXPY, SCAL, SCAL_BY_REAL, COPY, SWAP, ROT, ROTM, DOT, DOTC, ASUM, NRM2, AMAX, AMIN };

template <int type> struct stored { using as = unsigned short; };
template <> struct stored<FLOAT> { using as = float; };
template <> struct stored<DOUBLE> { using as = double; };
template <> struct stored<CHAR> { using as = signed char; };
template <> struct stored<INT> { using as = unsigned; };
using In = stored<IN>::as;
using Out = stored<OUT>::as;

struct Number {
    REAL re, im;
};

template <int type, class T> __device__ inline REAL widened(T x)
{
    if constexpr (type == HALF || type == BFLOAT) return mycel_widen<type == BFLOAT>(x);
    else return x;
}
template <int type, class T> __device__ inline Number load(const T *at, long element)
{
    return {widened<type>(at[PARTS * element]), PARTS == 2 ? widened<type>(at[PARTS * element + 1]) : 0};
}
__device__ inline void store(Out *at, long element, Number x)
{
    if constexpr (OUT == HALF || OUT == BFLOAT) at[element] = mycel_narrow<OUT == BFLOAT>(x.re);
    else at[PARTS * element] = x.re;
    if constexpr (PARTS == 2) at[PARTS * element + 1] = x.im;
}

__device__ inline float fused(float a, float b, float c) { return fmaf(a, b, c); }
__device__ inline double fused(double a, double b, double c) { return fma(a, b, c); }
__device__ inline unsigned fused(unsigned a, unsigned b, unsigned c) { return a * b + c; }
__device__ inline Number fused(Number a, Number b, Number c)
{
    if (PARTS == 1) return {fused(a.re, b.re, c.re), 0};
    return {fused(-a.im, b.im, fused(a.re, b.re, c.re)), fused(a.im, b.re, fused(a.re, b.im, c.im))};
}
__device__ inline Number times(Number a, Number b)
{
    if (PARTS == 1) return {a.re * b.re, 0};
    return {fused(-a.im, b.im, a.re * b.re), fused(a.im, b.re, a.re * b.im)};
}

// ---- products ----

enum { TERMS = 256 };

#ifdef DESCRIPTION
struct Description {
    long words[DESCRIPTION / sizeof(long)];
};
#define AND_DESCRIPTION , Description description
#else
#define AND_DESCRIPTION
#endif

__device__ inline void store_result(Out *c, long element, Number total, Number alpha, Number beta)
{
    Number result = times(alpha, total);
    if (beta.re != 0 || beta.im != 0) result = fused(beta, load<OUT>(c, element), result);
    store(c, element, result);
}

#ifdef COLUMNS
// Adds some terms to a thread's totals. Columns beyond the last repeat it.
__device__ inline void add_terms(Number (&totals)[COLUMNS], const In *a, const In *b, int count, int last_column,
                                 long a_term, long b_term, long b_column, Number signs)
{
    Number sums[COLUMNS] = {};
#pragma nounroll
    for (int t = 0; t < count; t++) {
        Number left = load<IN>(a, t * a_term);
        left.im *= signs.re;
#pragma unroll
        for (int j = 0; j < COLUMNS; j++) {
            Number right = load<IN>(b, t * b_term + min(j, last_column) * b_column);
            right.im *= signs.im;
            sums[j] = fused(left, right, sums[j]);
        }
    }
#pragma unroll
    for (int j = 0; j < COLUMNS; j++) totals[j].re += sums[j].re, totals[j].im += sums[j].im;
}

// Steps are in elements. The signs are -1 for a conjugated factor.
__global__ void multiply(const In *a, const In *b, Out *c, int m, int n, int k, long a_row, long a_term, long a_batch,
                         long b_term, long b_column, long b_batch, long c_row, long c_column, long c_batch,
                         REAL alpha_re, REAL alpha_im, REAL beta_re, REAL beta_im, REAL a_sign, REAL b_sign
                         AND_DESCRIPTION
#ifdef CARRIES
                         , REAL *carry, long carry_row, long carry_column, int is_first, int is_last
#endif
)
{
    const int row = blockIdx.x * blockDim.x + threadIdx.x, column = (blockIdx.y * blockDim.y + threadIdx.y) * COLUMNS;
    const bool has_all_rows = (int)((blockIdx.x + 1) * blockDim.x) <= m;
    Number totals[COLUMNS] = {};
    if (ADJACENT) a_row = c_row = 1;
    a += PARTS * (blockIdx.z * a_batch + row * a_row);
    b += PARTS * (blockIdx.z * b_batch + column * b_column);
#ifdef CARRIES
    carry += PARTS * (row * (ADJACENT ? 1 : carry_row) + column * carry_column);
#pragma unroll
    for (int j = 0; j < COLUMNS; j++)
        if (!is_first && row < m && column + j < n) totals[j] = load<FLOAT>(carry, j * carry_column);
#endif
    // In this form, the footprint of the factors is proven exactly.
    for (unsigned part = 0; part < ((unsigned)k + TERMS - 1) / TERMS; part++) {
        const long first = (long)part * TERMS;
        const int count = min((unsigned)(k - first), (unsigned)TERMS);
        const auto add = [&] {
            add_terms(totals, a + PARTS * first * a_term, b + PARTS * first * b_term, count, n - 1 - column,
                      a_term, b_term, b_column, {a_sign, b_sign});
        };
        if (column < n && has_all_rows) add();  // a processor then needs no masks
        else if (column < n && row < m) add();
        if (COLUMNS > 1) __syncthreads();  // so the block's threads find the same part of a in the cache
    }
#pragma unroll
    for (int j = 0; j < COLUMNS; j++) {
        const long element = blockIdx.z * c_batch + row * c_row + (column + j) * c_column;
        if (row >= m || column + j >= n) continue;
#ifdef CARRIES
        if (!is_last) {
            carry[PARTS * j * carry_column] = totals[j].re;
            if (PARTS == 2) carry[PARTS * j * carry_column + 1] = totals[j].im;
            continue;
        }
#endif
        store_result(c, element, totals[j], {alpha_re, alpha_im}, {beta_re, beta_im});
    }
}
#endif

// ---- the same products in tiles, for GPUs ----

#ifdef TILE
// A block of SIDE x SIDE threads takes DEPTH terms at a time, a *slice*, through shared memory. Each thread has
// OWN x OWN results. Terms beyond the last are zeros: they may change the sign of a sum of zero, but a total begins
// with +0, and so never shows that sign.
enum { SIDE = 16, THREADS = SIDE * SIDE, OWN = TILE / SIDE, DEPTH = PARTS * sizeof(REAL) > 8 ? 8 : 16 };
enum { GROUP = 16 / sizeof(REAL), FETCHED = TILE * DEPTH / THREADS };

struct alignas(16) Group {  // one load from shared memory
    REAL of[GROUP];
};
// A *line* is a row of a or a column of b. The spare group puts neighbouring terms into different banks.
using Slice = Group[PARTS][DEPTH][TILE / GROUP + 1];

// A thread's elements of a factor's next slice. Neighbouring threads fetch neighbouring elements.
template <bool has_adjacent_lines> struct Fetch {
    In parts[FETCHED][PARTS];

    static __device__ unsigned line(int e)
    {
        return has_adjacent_lines ? threadIdx.x % TILE : threadIdx.x / 8 + e / (DEPTH / 8) * (THREADS / 8);
    }
    static __device__ unsigned term(int e)
    {
        return has_adjacent_lines ? threadIdx.x / TILE + e * (THREADS / TILE) : threadIdx.x % 8 + e % (DEPTH / 8) * 8;
    }
    __device__ void take(const In *from, long step, unsigned first_line, unsigned lines, unsigned first, unsigned k)
    {
#pragma unroll
        for (int e = 0; e < FETCHED; e++) {
            const unsigned l = min(first_line + line(e), lines - 1), t = first + term(e);
            const long element = has_adjacent_lines ? t * step + l : l * step + t;
#pragma unroll
            for (int p = 0; p < PARTS; p++) parts[e][p] = t < k ? from[PARTS * element + p] : 0;
        }
    }
    __device__ void put(Slice &to, REAL sign) const
    {
#pragma unroll
        for (int e = 0; e < FETCHED; e++) {
            const Number x = load<IN>(parts[e], 0);
            ((REAL *)to[0][term(e)])[line(e)] = x.re;
            if (PARTS == 2) ((REAL *)to[PARTS - 1][term(e)])[line(e)] = x.im * sign;
        }
    }
};

// A thread's lines come in groups, so that neighbouring threads read neighbouring groups.
__device__ inline unsigned own_line(unsigned place, int i) { return (i / GROUP * SIDE + place) * GROUP + i % GROUP; }

__device__ inline void read_term(Number (&to)[OWN], const Slice &slice, int term, unsigned place)
{
#pragma unroll
    for (int g = 0; g < OWN / GROUP; g++) {
        const Group re = slice[0][term][g * SIDE + place], im = slice[PARTS - 1][term][g * SIDE + place];
#pragma unroll
        for (int i = 0; i < GROUP; i++) to[g * GROUP + i] = {re.of[i], PARTS == 2 ? im.of[i] : 0};
    }
}

template <class Visit> __device__ inline void visit_results(Visit visit)
{
#pragma unroll
    for (int j = 0; j < OWN; j++)
#pragma unroll
        for (int i = 0; i < OWN; i++) visit(i, j);
}

// Slices take turns in two buffers, so one barrier for each is enough: a thread that fills a buffer has passed the
// barrier of the last slice, which all others have reached after they had read this buffer.
__global__ void multiply_tiles(const In *a, const In *b, Out *c, int m, int n, int k, long a_row, long a_term,
                               long a_batch, long b_term, long b_column, long b_batch, long c_row, long c_column,
                               long c_batch, REAL alpha_re, REAL alpha_im, REAL beta_re, REAL beta_im, REAL a_sign,
                               REAL b_sign AND_DESCRIPTION)
{
    __shared__ Slice of_a[2], of_b[2];
    // A warp has 8 x 4 places, so it reads few different groups.
    const unsigned x = threadIdx.x / 32 % 2 * 8 + threadIdx.x % 8, y = threadIdx.x / 64 * 4 + threadIdx.x / 8 % 4;
    const unsigned first_row = blockIdx.x * TILE, first_column = blockIdx.y * TILE;
    const unsigned slices = ((unsigned)k + DEPTH - 1) / DEPTH;
    Fetch<ADJACENT> next_a;
    Fetch<B_ADJACENT> next_b;
    const auto fetch = [&](unsigned first) {
        next_a.take(a + PARTS * (blockIdx.z * a_batch), ADJACENT ? a_term : a_row, first_row, m, first, k);
        next_b.take(b + PARTS * (blockIdx.z * b_batch), B_ADJACENT ? b_term : b_column, first_column, n, first, k);
    };
    Number totals[OWN][OWN] = {}, sums[OWN][OWN] = {};
    fetch(0);
#pragma nounroll
    for (unsigned slice = 0; slice < slices; slice++) {
        next_a.put(of_a[slice % 2], a_sign);
        next_b.put(of_b[slice % 2], b_sign);
        fetch((slice + 1) * DEPTH);  // behind the barrier, a compiler would delay these loads until they are needed
        __syncthreads();
#pragma unroll
        for (int t = 0; t < DEPTH; t++) {
            Number left[OWN], right[OWN];
            read_term(left, of_a[slice % 2], t, x);
            read_term(right, of_b[slice % 2], t, y);
            visit_results([&](int i, int j) { sums[i][j] = fused(left[i], right[j], sums[i][j]); });
        }
        if ((slice + 1) % (TERMS / DEPTH) && slice + 1 < slices) continue;
        visit_results([&](int i, int j) {
            totals[i][j].re += sums[i][j].re;
            totals[i][j].im += sums[i][j].im;
            sums[i][j] = {};
        });
    }
    visit_results([&](int i, int j) {
        const unsigned row = first_row + own_line(x, i), column = first_column + own_line(y, j);
        if (row >= (unsigned)m || column >= (unsigned)n) return;
        const long element = blockIdx.z * c_batch + column * c_column + row;
        store_result(c, element, totals[i][j], {alpha_re, alpha_im}, {beta_re, beta_im});
    });
}
#endif

// ---- level 1 ----

#ifdef ROUTINE
enum { THREAD_ELEMENTS = 32 };

// The factors are alpha's two parts, or a rotation's matrix row by row.
__global__ void change(In *x, In *y, int n, long x_step, long y_step, REAL f0, REAL f1, REAL f2, REAL f3)
{
    const long i = mycel_index(), at_x = ADJACENT ? i : i * x_step, at_y = ADJACENT ? i : i * y_step;
    if (i >= n) return;
    const Number old_x = load<IN>(x, at_x);
    if (ROUTINE == SCAL) return store(x, at_x, times({f0, f1}, old_x));
    if (ROUTINE == SCAL_BY_REAL) return store(x, at_x, {f0 * old_x.re, f0 * old_x.im});
    if (ROUTINE == COPY) return store(y, at_y, old_x);
    const Number old_y = load<IN>(y, at_y);
    if (ROUTINE == AXPY) return store(y, at_y, fused({f0, f1}, old_x, old_y));
    if (ROUTINE == SWAP) return store(x, at_x, old_y), store(y, at_y, old_x);
    store(x, at_x, {fused(f0, old_x.re, f1 * old_y.re), fused(f0, old_x.im, f1 * old_y.im)});
    store(y, at_y, {fused(f2, old_x.re, f3 * old_y.re), fused(f2, old_x.im, f3 * old_y.im)});
}

template <class Visit> __device__ inline void visit_elements(int n, Visit visit)
{
    const long first = (long)blockIdx.x * blockDim.x * THREAD_ELEMENTS + threadIdx.x;
#pragma nounroll
    for (int k = 0; k < THREAD_ELEMENTS; k++)
        if (first + k * (long)blockDim.x < n) visit(first + k * (long)blockDim.x);
}

// Squares are summed in three ranges, each with its scale, so that none overflows or vanishes (Blue, 1978).
__device__ inline void add_square(double (&sums)[3], double x)
{
    const double size = fabs(x), large = size > 0x1p486 ? size * 0x1p-538 : 0;
    const double small = size < 0x1p-511 ? size * 0x1p537 : 0, middle = large == 0 && small == 0 ? size : 0;
    sums[0] = fma(middle, middle, sums[0]);
    if (sizeof(REAL) == 8) sums[1] = fma(large, large, sums[1]), sums[2] = fma(small, small, sums[2]);
}

__global__ void sum(const In *x, const In *y, int n, long x_step, long y_step, mycel_fsum *totals)
{
    double sums[3] = {};
    visit_elements(n, [&](long i) {
        const Number a = load<IN>(x, ADJACENT ? i : i * x_step);
        if constexpr (ROUTINE == ASUM) {
            sums[0] += fabs((double)a.re) + fabs((double)a.im);
        } else if constexpr (ROUTINE == NRM2) {
            add_square(sums, a.re);
            if (PARTS == 2) add_square(sums, a.im);
        } else {
            const Number b = load<IN>(y, ADJACENT ? i : i * y_step);
            const double im = ROUTINE == DOTC ? -a.im : a.im;
            sums[0] = fma((double)a.re, (double)b.re, sums[0]);
            if (PARTS == 2) sums[0] = fma(-im, (double)b.im, sums[0]);
            if (PARTS == 2) sums[1] = fma(im, (double)b.re, fma((double)a.re, (double)b.im, sums[1]));
        }
    });
#pragma unroll
    for (int k = 0; k < 3; k++)
        if (sums[k] != 0) mycel_add(totals + k, sums[k]);
}

// The wanted element has the highest rank, and a NaN the lowest.
__device__ inline uint64_t rank_of(Number x)
{
    const double size = (REAL)(fabs(x.re) + fabs(x.im));
    const uint64_t bits = __builtin_bit_cast(uint64_t, size);
    return size != size ? 0 : ROUTINE == AMAX ? bits + 1 : ~bits;
}

__global__ void find_rank(const In *x, int n, long x_step, uint64_t *highest)
{
    uint64_t own = 0;
    visit_elements(n, [&](long i) { own = max(own, rank_of(load<IN>(x, ADJACENT ? i : i * x_step))); });
    atomicMax(highest, own);
}

__global__ void find_element(const In *x, int n, long x_step, uint64_t rank, uint64_t *first)
{
    uint64_t own = ~0ul;
    visit_elements(n, [&](long i) {
        if (rank_of(load<IN>(x, ADJACENT ? i : i * x_step)) == rank) own = min(own, (uint64_t)i);
    });
    atomicMin(first, own);
}
#endif
