// Fused attention (struct hip_attention with `lse`), after FlashAttention (Dao et al., arXiv 2205.14135, 2307.08691).
// It keeps no probabilities in memory, and has no atomics. A first pass finds each query's largest score, so no sum is
// ever rescaled, and the bits don't depend on the size of tiles.
//
// A block owns 64 queries, or for dk and dv 64 keys, and meets the others 64 at a time, ascending. Thread (ty, tx) of
// its 16 x 16 has the own rows ty + 16 i. Of their scores it has the columns tx + 16 j, and of their sums the columns
// 4 tx to 4 tx + 3 in each half of 64 of a head. Hidden keys take part with a weight of +0. That can only change the
// sign of a zero, which the rule's last "+ 0" removes.
#ifndef LLM_HIP_GPU_KERNELS_FUSED_H
#define LLM_HIP_GPU_KERNELS_FUSED_H

#include "llm/hip/gpu/gpu_args.h"
#include "llm/hip/gpu/kernels/product.h"
#include "llm/hip/gpu/kernels/rows.h"
#include "llm/hip/gpu/kernels/target.h"

#define FUSED_PITCH (GPU_FUSED_TILE + 4)  // floats between rows in shared memory; reduces bank conflicts

struct fused_shared {
    float a[GPU_FUSED_TILE * FUSED_PITCH], b[GPU_FUSED_TILE * FUSED_PITCH];
};

// A head's rows of one sequence, from row `first` on.
struct fused_rows {
    const float *head;
    size_t ld;
    uint32_t first;
};

// Four neighbours have a square of two ty and two tx. NVIDIA's shared memory serves such reads twice as fast.
GPU_DEVICE uint32_t fused_tx(void)
{
    const uint32_t t = gpu_opaque(gpu_thread());
    return (t & 1) | (t >> 1 & 6) | (t >> 2 & 8);
}

GPU_DEVICE uint32_t fused_ty(void)
{
    const uint32_t t = gpu_opaque(gpu_thread());
    return (t >> 1 & 1) | (t >> 3 & 2) | (t >> 4 & 12);
}

// ---- tiles: 64 rows of one half of a head, with +0 beyond the context and the head ----

// This thread's part, which it fetches before the barrier that frees shared memory.
struct fused_fetched {
    product_four rows[4];
};

// Other tiles are copied one value at a time.
GPU_DEVICE bool fused_is_whole(const gpu_fused &a, const fused_rows &x)
{
    return a.by_fours && x.first + GPU_FUSED_TILE <= a.context;
}

GPU_DEVICE fused_fetched fused_fetch(const gpu_fused &a, const fused_rows &x, uint32_t half)
{
    const uint32_t t = gpu_opaque(gpu_thread());  // addresses are computed anew, since registers are scarce
    const uint32_t d = half * GPU_FUSED_TILE + t % 16 * 4;
    const uint32_t row = x.first + t / 16;
    const float *from = x.head + row * x.ld + d;
    fused_fetched f = {};
    if (!fused_is_whole(a, x) || d >= a.dim) return f;
#pragma unroll
    for (uint32_t i = 0; i < 4; i++, from += 16 * x.ld) f.rows[i] = *(const product_four *)from;
    return f;
}

GPU_DEVICE void fused_put(const gpu_fused &a, const fused_rows &x, uint32_t half, const fused_fetched &f, float *to)
{
    const uint32_t t = gpu_opaque(gpu_thread());
    if (fused_is_whole(a, x)) {
#pragma unroll
        for (uint32_t i = 0; i < 4; i++)
            *(product_four *)(to + (t / 16 * FUSED_PITCH + t % 16 * 4) + 16 * i * FUSED_PITCH) = f.rows[i];
        return;
    }
    const uint32_t column = t % GPU_FUSED_TILE;
    const uint32_t d = half * GPU_FUSED_TILE + column;
#pragma unroll 1
    for (uint32_t row = t / GPU_FUSED_TILE; row < GPU_FUSED_TILE; row += GPU_BLOCK / GPU_FUSED_TILE) {
        const bool is_inside = x.first + row < a.context && d < a.dim;
        to[row * FUSED_PITCH + column] = is_inside ? x.head[(x.first + row) * x.ld + d] : 0.0f;
    }
}

// s[i][j] = dot(own row ty + 16 i, other row tx + 16 j).
GPU_DEVICE void fused_scores(const gpu_fused &a, fused_shared &shared, const fused_rows &own, const fused_rows &other,
                             float (&s)[4][4])
{
    const float *rows = shared.a + fused_ty() * FUSED_PITCH;
    const float *columns = shared.b + fused_tx() * FUSED_PITCH;
#pragma unroll
    for (uint32_t i = 0; i < 16; i++) s[i / 4][i % 4] = 0.0f;
#pragma unroll 1
    for (uint32_t half = 0; half * GPU_FUSED_TILE < a.dim; half++) {
        const fused_fetched fetched = fused_fetch(a, other, half);
        gpu_barrier();
        fused_put(a, other, half, fetched, shared.b);
        fused_put(a, own, half, fused_fetch(a, own, half), shared.a);  // these rows are in the cache
        gpu_barrier();
        const uint32_t left = a.dim - half * GPU_FUSED_TILE;
#pragma unroll 1
        for (uint32_t from = 0; from < (left < GPU_FUSED_TILE ? left : GPU_FUSED_TILE); from += 8) {
#pragma unroll
            for (uint32_t d = 0; d < 8; d += 4) {
                product_four x[4];
                product_four y[4];
#pragma unroll
                for (uint32_t i = 0; i < 4; i++) {
                    x[i] = *(const product_four *)(rows + from + (16 * i * FUSED_PITCH + d));
                    y[i] = *(const product_four *)(columns + from + (16 * i * FUSED_PITCH + d));
                }
#pragma unroll
                for (uint32_t n = 0; n < 64; n++)
                    s[n / 4 % 4][n % 4] = gpu_fma(x[n / 4 % 4].v[n / 16], y[n % 4].v[n / 16], s[n / 4 % 4][n % 4]);
            }
        }
    }
}

// The sums of the own rows go on over the other rows x, with these weights.
template <uint32_t HALVES>
GPU_DEVICE void fused_sum(const gpu_fused &a, fused_shared &shared, const float (&weights)[4][4], const fused_rows &x,
                          float (&sums)[HALVES][4][4])
{
    float *rows = shared.a + fused_ty() * FUSED_PITCH;
    const float *columns = shared.b + fused_tx() * 4;
#pragma unroll
    for (uint32_t half = 0; half < HALVES; half++) {
        const fused_fetched fetched = fused_fetch(a, x, half);
        gpu_barrier();
#pragma unroll
        for (uint32_t n = 0; n < 16; n++)
            if (!half) rows[n / 4 * 16 * FUSED_PITCH + fused_tx() + n % 4 * 16] = weights[n / 4][n % 4];
        fused_put(a, x, half, fetched, shared.b);
        gpu_barrier();
#pragma unroll 1
        for (uint32_t from = 0; from < GPU_FUSED_TILE; from += 8) {
#pragma unroll
            for (uint32_t k = 0; k < 8; k += 4) {
                product_four w[4];
                product_four y[4];
#pragma unroll
                for (uint32_t i = 0; i < 4; i++) {
                    w[i] = *(const product_four *)(rows + from + (16 * i * FUSED_PITCH + k));
                    y[i] = *(const product_four *)(columns + from * FUSED_PITCH + (k + i) * FUSED_PITCH);
                }
#pragma unroll
                for (uint32_t n = 0; n < 64; n++) {
                    float &sum = sums[half][n / 4 % 4][n % 4];
                    sum = gpu_fma(w[n / 4 % 4].v[n / 16], y[n / 16].v[n % 4], sum);
                }
            }
        }
    }
}

// Stores sums + 0 for the own rows from `first` on; `totals`, unless it is nullptr, has a divisor at FUSED_PITCH.
template <uint32_t HALVES>
GPU_DEVICE void fused_store(const gpu_fused &a, float *head, size_t ld, uint32_t first,
                            const float (&sums)[HALVES][4][4], const float *totals)
{
#pragma unroll
    for (uint32_t n = 0; n < HALVES * 16; n++) {
        const uint32_t row = fused_ty() + n / 4 % 4 * 16;
        const uint32_t d = n / 16 * GPU_FUSED_TILE + fused_tx() * 4 + n % 4;
        const float sum = sums[n / 16][n / 4 % 4][n % 4] + 0.0f;
        if (first + row < a.context && d < a.dim)
            head[(first + row) * ld + d] = totals ? sum / totals[row * FUSED_PITCH] : sum;
    }
}

// ---- heads ----

// Offsets of a head: in q and dq; in k, v, dk and dv; in y and dy; in lse and delta.
struct fused_head {
    size_t q, k, y, row;
};

// `head` counts the query heads of all sequences.
GPU_DEVICE fused_head fused_head_of(const gpu_fused &a, uint32_t head)
{
    const size_t first = (size_t)(head / a.heads) * a.context;
    const uint32_t h = head % a.heads;
    return {first * a.ldq + h * a.dim, first * a.ldk + h / a.group * a.dim, (first * a.heads + h) * a.dim,
            (size_t)head * a.context};
}

GPU_DEVICE bool fused_sees(const gpu_fused &a, uint32_t query, uint32_t key)
{
    return query - key < a.window;  // which is at most the context
}

// The block's first query. Late queries have the most keys, so they start first.
GPU_DEVICE uint32_t fused_first_query(const gpu_fused &a)
{
    return ((a.context - 1) / GPU_FUSED_TILE - gpu_block_y()) * GPU_FUSED_TILE;
}

GPU_DEVICE uint32_t fused_first_key(const gpu_fused &a, uint32_t query)
{
    return query >= a.window ? (query + 1 - a.window) / GPU_FUSED_TILE * GPU_FUSED_TILE : 0;
}

// ---- forward ----

// The largest scaled score of each own row, or its head's sink.
GPU_DEVICE void fused_maxima(const gpu_fused &a, fused_shared &shared, const fused_rows &q, const float *k,
                             float (&most)[4])
{
    float *rows = shared.a + fused_ty() * FUSED_PITCH;
    float s[4][4];
#pragma unroll
    for (uint32_t i = 0; i < 4; i++) most[i] = a.sinks ? a.sinks[gpu_block_x() % a.heads] : -__builtin_inff();
    for (uint32_t key = fused_first_key(a, q.first); key <= q.first; key += GPU_FUSED_TILE) {
        fused_scores(a, shared, q, {k, a.ldk, key}, s);
#pragma unroll
        for (uint32_t n = 0; n < 16; n++) {
            const float score = s[n / 4][n % 4] * a.scale;
            const bool is_seen = fused_sees(a, q.first + fused_ty() + n / 4 * 16, key + fused_tx() + n % 4 * 16);
            if (is_seen && score > most[n / 4]) most[n / 4] = score;
        }
    }
    gpu_barrier();
#pragma unroll
    for (uint32_t i = 0; i < 4; i++) rows[16 * i * FUSED_PITCH + fused_tx()] = most[i];
    gpu_barrier();
#pragma unroll 1
    for (uint32_t tx = 0; tx < 16; tx++) {
#pragma unroll
        for (uint32_t i = 0; i < 4; i++)
            if (rows[16 * i * FUSED_PITCH + tx] > most[i]) most[i] = rows[16 * i * FUSED_PITCH + tx];
    }
}

// Ends the row reductions, stores `lse`, and leaves each own row's total at the row's start in shared.a. With a window,
// the rule counts keys from its start. That only rotates the partial sums, and so keeps the tree's bits.
GPU_DEVICE void fused_totals(const gpu_fused &a, fused_shared &shared, const float (&partials)[4][2],
                             const float (&most)[4], uint32_t first, float *lse)
{
    gpu_barrier();
#pragma unroll
    for (uint32_t i = 0; i < 4; i++) {
        float *row = shared.a + (fused_ty() + 16 * i) * FUSED_PITCH;
        row[fused_tx()] = partials[i][0] + partials[i][1];
        if (!fused_tx()) row[16] = most[i];
    }
    gpu_barrier();
    if (gpu_thread() < GPU_FUSED_TILE) {
        float *row = shared.a + gpu_thread() * FUSED_PITCH;
        for (uint32_t h = HIP_PARTIALS / 4; h; h /= 2)
            for (uint32_t i = 0; i < h; i++) row[i] = row[i] + row[i + h];
        if (a.sinks) row[0] = row[0] + gpu_exp(a.sinks[gpu_block_x() % a.heads] - row[16]);
        if (first + gpu_thread() < a.context) lse[first + gpu_thread()] = row[16] + gpu_log(row[0]);
    }
    gpu_barrier();
}

template <uint32_t HALVES> GPU_DEVICE void fused_forward(const gpu_fused &a, fused_shared &shared)
{
    const fused_head at = fused_head_of(a, gpu_block_x());
    const fused_rows q = {a.q + at.q, a.ldq, fused_first_query(a)};
    float most[4];
    float s[4][4];
    float partials[4][2] = {};
    float sums[HALVES][4][4] = {};
    fused_maxima(a, shared, q, a.k + at.k, most);
    for (uint32_t key = fused_first_key(a, q.first); key <= q.first; key += GPU_FUSED_TILE) {
        fused_scores(a, shared, q, {a.k + at.k, a.ldk, key}, s);
#pragma unroll
        for (uint32_t n = 0; n < 16; n++) {
            const float e = gpu_exp_straight(s[n / 4][n % 4] * a.scale - most[n / 4]);
            s[n / 4][n % 4] =
                fused_sees(a, q.first + fused_ty() + n / 4 * 16, key + fused_tx() + n % 4 * 16) ? e : 0.0f;
            partials[n / 4][n % 2] = partials[n / 4][n % 2] + s[n / 4][n % 4];
        }
        fused_sum(a, shared, s, {a.v + at.k, a.ldk, key}, sums);
    }
    fused_totals(a, shared, partials, most, q.first, a.lse + at.row);
    fused_store(a, a.y + at.y, (size_t)a.heads * a.dim, q.first, sums, shared.a);
}

// ---- backward ----

// delta = row-reduce(dy * y), for each row of `lse`.
GPU_KERNEL void mycel_fused_delta(gpu_fused a)
{
    ROW_PLACE(p);
    const uint32_t head = (uint32_t)(p.row / a.context);
    const bool is_inside = head < a.batch * a.heads;
    const fused_head at = fused_head_of(a, head);
    const size_t from = at.y + (p.row - at.row) * a.heads * a.dim;
    float sum = 0.0f;
    for (uint32_t d = p.lane; is_inside && d < a.dim; d += HIP_PARTIALS)
        sum = gpu_fma(a.dy[from + d], a.y[from + d], sum);
    sum = row_sum(p, sum);
    if (is_inside && !p.lane) a.delta[p.row] = sum;
}

// Replaces scores by probabilities, and their gradients `g` by those of the scores. OWNS_KEYS: the rows are keys.
template <bool OWNS_KEYS>
GPU_DEVICE void fused_softmax_grad(const gpu_fused &a, size_t row, uint32_t queries, uint32_t keys, float (&s)[4][4],
                                   float (&g)[4][4])
{
#pragma unroll
    for (uint32_t i = 0; i < 4; i++) {
        const uint32_t query = queries + (OWNS_KEYS ? fused_tx() : fused_ty()) + 16 * i;
        const size_t at = row + (query < a.context ? query : 0);
        const float lse = a.lse[at];
        const float delta = a.delta[at];
#pragma unroll
        for (uint32_t j = 0; j < 4; j++) {
            const uint32_t key = keys + (OWNS_KEYS ? fused_ty() : fused_tx()) + 16 * j;
            float &p = OWNS_KEYS ? s[j][i] : s[i][j];
            float &d = OWNS_KEYS ? g[j][i] : g[i][j];
            const float e = gpu_exp_straight(p * a.scale - lse);
            p = query < a.context && fused_sees(a, query, key) ? e : 0.0f;
            d = (p * (d - delta)) * a.scale;
        }
    }
}

template <uint32_t HALVES> GPU_DEVICE void fused_dq(const gpu_fused &a, fused_shared &shared)
{
    const fused_head at = fused_head_of(a, gpu_block_x());
    const uint32_t first = fused_first_query(a);
    float s[4][4];
    float g[4][4];
    float dq[HALVES][4][4] = {};
    for (uint32_t key = fused_first_key(a, first); key <= first; key += GPU_FUSED_TILE) {
        const fused_rows k = {a.k + at.k, a.ldk, key};
        fused_scores(a, shared, {a.q + at.q, a.ldq, first}, k, s);
        fused_scores(a, shared, {a.dy + at.y, (size_t)a.heads * a.dim, first}, {a.v + at.k, a.ldk, key}, g);
        fused_softmax_grad<false>(a, at.row, first, key, s, g);
        fused_sum(a, shared, g, k, dq);
    }
    fused_store(a, a.dq + at.q, a.ldq, first, dq, nullptr);
}

// Over all query heads that share these keys.
template <uint32_t HALVES> GPU_DEVICE void fused_dkv(const gpu_fused &a, fused_shared &shared)
{
    const uint32_t key = gpu_block_y() * GPU_FUSED_TILE;
    const uint32_t unseen = key + GPU_FUSED_TILE - 1 + a.window;
    const size_t keys = fused_head_of(a, gpu_block_x() * a.group).k;
    float s[4][4];
    float g[4][4];
    float dk[HALVES][4][4] = {};
    float dv[HALVES][4][4] = {};
    for (uint32_t h = 0; h < a.group; h++) {
        const fused_head at = fused_head_of(a, gpu_block_x() * a.group + h);
        for (uint32_t first = key; first < a.context && first < unseen; first += GPU_FUSED_TILE) {
            const fused_rows q = {a.q + at.q, a.ldq, first};
            const fused_rows dy = {a.dy + at.y, (size_t)a.heads * a.dim, first};
            fused_scores(a, shared, {a.k + keys, a.ldk, key}, q, s);
            fused_scores(a, shared, {a.v + keys, a.ldk, key}, dy, g);
            fused_softmax_grad<true>(a, at.row, first, key, s, g);
            fused_sum(a, shared, s, dy, dv);
            fused_sum(a, shared, g, q, dk);
        }
    }
    fused_store(a, a.dk + keys, a.ldk, key, dk, nullptr);
    fused_store(a, a.dv + keys, a.ldk, key, dv, nullptr);
}

#define FUSED(KERNEL, name, part, HALVES) \
    KERNEL void mycel_##name(gpu_fused a) \
    {                                     \
        GPU_SHARED fused_shared shared;   \
        part<HALVES>(a, shared);          \
    }
FUSED(GPU_KERNEL_SHARED, fused, fused_forward, 1)
FUSED(GPU_KERNEL_SHARED, fused_dq, fused_dq, 1)
FUSED(GPU_KERNEL_SHARED, fused_dkv, fused_dkv, 1)
FUSED(GPU_KERNEL_ROOMY, fused_wide, fused_forward, 2)
FUSED(GPU_KERNEL_ROOMY, fused_wide_dq, fused_dq, 2)
FUSED(GPU_KERNEL_ROOMY, fused_wide_dkv, fused_dkv, 2)
#undef FUSED

#endif
