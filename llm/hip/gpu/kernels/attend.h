// Attention with a KV cache (struct hip_attend) of any type (llm/hip/kept.h), for the rows of all texts of a pass. Four
// kernels: append the new keys and values; compute the scores, one thread per key; softmax, one thread block per query;
// sum the values of each chunk, one thread per dimension of the head. Each thread handles a tile of four queries that
// share a text and a key head, so it reads keys and values once for them. Grids fit the longest text; threads that find
// no work in a shorter one end at once.
#ifndef LLM_HIP_GPU_KERNELS_ATTEND_H
#define LLM_HIP_GPU_KERNELS_ATTEND_H

#include "llm/hip/gpu/gpu_args.h"
#include "llm/hip/gpu/kernels/target.h"

#define KEPT_FUNCTION GPU_DEVICE
#include "llm/hip/kept_round.h"

// The places of a launch for one text, which has none.
GPU_KERNEL void mycel_attend_places(gpu_attend_places a)
{
    const uint32_t row = gpu_block_x() * GPU_BLOCK + gpu_thread();
    if (row < a.rows) a.places[row] = {a.chunks, a.first + row, a.first + row + 1, row, a.rows - 1 - row};
}

// The keys, values and scales of a head in the chunk that has `position`.
GPU_DEVICE uint8_t *attend_head(const gpu_attend &g, const hip_place &place, uint32_t position, uint32_t kv)
{
    return (uint8_t *)(place.chunks[position / HIP_CHUNK] + g.of.at) + kv * g.head.size;
}

// Index of element `d` among a head's keys, which have `dim` elements each; and so for their scales.
GPU_DEVICE uint32_t attend_key_at(uint32_t position, uint32_t dim, uint32_t d)
{
    return (position % HIP_CHUNK / HIP_PANEL * dim + d) * HIP_PANEL + position % HIP_PANEL;
}

GPU_DEVICE uint32_t attend_blocks(uint32_t dim)
{
    return (dim + HIP_KEPT_BLOCK - 1) / HIP_KEPT_BLOCK;
}

// kept_float in three operations: the product also makes a subnormal number normal.
GPU_DEVICE float attend_half(int16_t half)
{
    return gpu_float((int32_t)((uint32_t)half << 13 & 0x8fffffff)) * 0x1p112f;
}

// Element `i` of keys or values. Only Q8 reads its block's `scale`.
template <hip_kept TYPE> GPU_DEVICE float attend_read(const uint8_t *all, uint32_t i, const int16_t *scale)
{
    if constexpr (TYPE == HIP_KEPT_F32) return ((const float *)all)[i];
    if constexpr (TYPE == HIP_KEPT_F16) return attend_half(((const int16_t *)all)[i]);
    return attend_half(*scale) * (float)((const int8_t *)all)[i];
}

// Stores element `d` of the head `x` as element `i` of keys or values.
GPU_DEVICE void attend_write(const gpu_attend &g, const float *x, uint32_t d, uint8_t *all, uint32_t i, uint16_t *scale)
{
    if (g.type == HIP_KEPT_F32) ((float *)all)[i] = x[d];
    if (g.type == HIP_KEPT_F16) ((uint16_t *)all)[i] = kept_half(x[d]);
    if (g.type != HIP_KEPT_Q8) return;
    const uint32_t first = d / HIP_KEPT_BLOCK * HIP_KEPT_BLOCK;
    float most = 0.0f;
    for (uint32_t k = first; k < first + HIP_KEPT_BLOCK && k < g.of.head_dim; k++) {
        const float size = gpu_float(gpu_bits(x[k]) & 0x7fffffff);
        most = size > most ? size : most;
    }
    const uint16_t s = kept_half(most / 127.0f);
    ((int8_t *)all)[i] = kept_byte(x[d], kept_float(s));
    if (d == first) *scale = s;
}

GPU_KERNEL void mycel_attend_keep(gpu_attend g)
{
    const hip_attend &a = g.of;
    const uint32_t dim = a.head_dim, each = a.kv_heads * dim;
    const size_t i = (size_t)gpu_block_x() * GPU_BLOCK + gpu_thread(), row = i / each;
    if (row >= a.rows) return;
    const hip_place place = a.places[row];
    const uint32_t kv = (uint32_t)(i % each) / dim, d = (uint32_t)(i % each) % dim, block = d / HIP_KEPT_BLOCK;
    const uint32_t inside = place.position % HIP_CHUNK;
    uint8_t *head = attend_head(g, place, place.position, kv);
    const size_t from = row * a.ld + kv * dim;
    attend_write(g, a.k + from, d, head + g.head.keys, attend_key_at(inside, dim, d),
                 (uint16_t *)(head + g.head.key_scales) + attend_key_at(inside, attend_blocks(dim), block));
    attend_write(g, a.v + from, d, head + g.head.values, inside * dim + d,
                 (uint16_t *)(head + g.head.value_scales) + block * HIP_CHUNK + inside);
}

// Queries of one key head, ordered by row, then by head. Each row has tiles of its own, unless the queries of several
// rows fit one; then the first of these rows has it. A tile with fewer queries repeats its last one.
struct attend_tile {
    bool any;
    hip_place place;                       // of its first row
    uint32_t query[GPU_ATTEND_QUERIES];    // row * heads + head
    uint32_t visible[GPU_ATTEND_QUERIES];  // ascending
};

GPU_DEVICE attend_tile attend_tile_at(const hip_attend &a, uint32_t kv, uint32_t number)
{
    const uint32_t group = a.heads / a.kv_heads, each = (group + GPU_ATTEND_QUERIES - 1) / GPU_ATTEND_QUERIES;
    const uint32_t together = each > 1 ? 1 : GPU_ATTEND_QUERIES / group, row = number / each;
    attend_tile tile = {};
    if (row >= a.rows) return tile;
    tile.place = a.places[row];
    tile.any = tile.place.before % together == 0;
    const uint32_t last = (tile.place.behind < together ? tile.place.behind + 1 : together) * group - 1;
#pragma unroll
    for (uint32_t i = 0; i < GPU_ATTEND_QUERIES; i++) {
        const uint32_t wanted = number % each * GPU_ATTEND_QUERIES + i, n = wanted < last ? wanted : last;
        tile.query[i] = (row + n / group) * a.heads + kv * group + n % group;
        tile.visible[i] = a.places[row + n / group].visible;
    }
    return tile;
}

// Whether a query that sees `visible` positions has those before `end` outside of its window.
GPU_DEVICE bool attend_hidden(const hip_attend &a, uint32_t visible, uint32_t end)
{
    return a.window && end + a.window <= visible;
}

template <hip_kept TYPE>
GPU_DEVICE void attend_products(const gpu_attend &g, const uint8_t *head, uint32_t j, const gpu_floats *queries,
                                float sums[GPU_ATTEND_QUERIES])
{
    const uint32_t dim = g.of.head_dim;
    for (uint32_t first = 0; first < dim; first += HIP_KEPT_BLOCK) {
        const uint32_t end = first + HIP_KEPT_BLOCK < dim ? first + HIP_KEPT_BLOCK : dim;
        const int16_t *scale =
            (const int16_t *)(head + g.head.key_scales) + attend_key_at(j, attend_blocks(dim), first / HIP_KEPT_BLOCK);
#pragma unroll 8
        for (uint32_t d = first; d < end; d++) {
            const float k = attend_read<TYPE>(head + g.head.keys, attend_key_at(j, dim, d), scale);
            const gpu_floats q = queries[d];
#pragma unroll
            for (uint32_t i = 0; i < GPU_ATTEND_QUERIES; i++) sums[i] = gpu_fma(q[i], k, sums[i]);
        }
    }
}

GPU_KERNEL void mycel_attend_scores(gpu_attend g)
{
    GPU_SHARED gpu_floats queries[HIP_MAX_HEAD_DIM];
    const hip_attend &a = g.of;
    const uint32_t t = gpu_thread(), kv = gpu_block_z(), first = gpu_block_y() * GPU_BLOCK, j = first + t;
    const attend_tile tile = attend_tile_at(a, kv, gpu_block_x());
    const uint32_t end = tile.visible[GPU_ATTEND_QUERIES - 1];
    if (!tile.any || first >= end || attend_hidden(a, tile.visible[0], first + GPU_BLOCK)) return;
    for (uint32_t d = t; d < a.head_dim; d += GPU_BLOCK) {
        gpu_floats four = {};
#pragma unroll
        for (uint32_t i = 0; i < GPU_ATTEND_QUERIES; i++)
            four[i] = a.q[tile.query[i] / a.heads * a.ld + tile.query[i] % a.heads * a.head_dim + d];
        queries[d] = four;
    }
    gpu_barrier();
    if (j >= end) return;
    const uint8_t *head = attend_head(g, tile.place, j, kv);
    float sums[GPU_ATTEND_QUERIES] = {};
    if (g.type == HIP_KEPT_F32) attend_products<HIP_KEPT_F32>(g, head, j, queries, sums);
    if (g.type == HIP_KEPT_F16) attend_products<HIP_KEPT_F16>(g, head, j, queries, sums);
    if (g.type == HIP_KEPT_Q8) attend_products<HIP_KEPT_Q8>(g, head, j, queries, sums);
#pragma unroll
    for (uint32_t i = 0; i < GPU_ATTEND_QUERIES; i++)
        if (j < tile.visible[i]) g.scores[tile.query[i] * g.pitch + j] = sums[i] * a.scale;
}

GPU_KERNEL void mycel_attend_softmax(gpu_attend g)
{
    GPU_SHARED float all[GPU_BLOCK];
    const uint32_t t = gpu_thread(), end = g.of.places[gpu_block_x() / g.of.heads].visible;
    const uint32_t hidden = g.of.window && g.of.window < end ? end - g.of.window : 0, visible = end - hidden;
    float *s = g.scores + gpu_block_x() * g.pitch;
    for (uint32_t j = t; j < hidden; j += GPU_BLOCK) s[j] = 0.0f;
    s += hidden;
    float m = s[0];
    for (uint32_t j = t; j < visible; j += GPU_BLOCK) m = s[j] > m ? s[j] : m;
    all[t] = m;
    gpu_barrier();
    for (uint32_t h = GPU_BLOCK / 2; h; h /= 2) {
        if (t < h && all[t + h] > all[t]) all[t] = all[t + h];
        gpu_barrier();
    }
    m = all[0];
    const float sink = g.of.sinks ? g.of.sinks[gpu_block_x() % g.of.heads] : m;
    m = sink > m ? sink : m;
    for (uint32_t j = t; j < visible; j += GPU_BLOCK) s[j] = gpu_exp(s[j] - m);
    gpu_barrier();
    float z = 0.0f;
#pragma unroll 8
    for (uint32_t j = t; t < HIP_PARTIALS && j < visible; j += HIP_PARTIALS) z = z + s[j];
    all[t] = z;
    gpu_barrier();
    for (uint32_t h = HIP_PARTIALS / 2; h; h /= 2) {
        if (t < h) all[t] = all[t] + all[t + h];
        gpu_barrier();
    }
    z = g.of.sinks ? all[0] + gpu_exp(sink - m) : all[0];
    for (uint32_t j = t; j < visible; j += GPU_BLOCK) s[j] = s[j] / z;
}

// Element `d` of the values of a chunk, times the probabilities `p` of the `seen` positions that each query has in it.
template <hip_kept TYPE>
GPU_DEVICE void attend_sums(const gpu_attend &g, const uint8_t *head, uint32_t d, const float *const *p,
                            const uint32_t *seen, float sums[GPU_ATTEND_QUERIES])
{
    const uint8_t *values = head + g.head.values;
    const int16_t *scales = (const int16_t *)(head + g.head.value_scales) + d / HIP_KEPT_BLOCK * HIP_CHUNK;
    const uint32_t dim = g.of.head_dim;
    uint32_t j = 0;
#pragma unroll 4
    for (; j + 4 <= seen[0]; j += 4) {  // the first query attends to the fewest positions
        gpu_floats probs[GPU_ATTEND_QUERIES];
#pragma unroll
        for (uint32_t i = 0; i < GPU_ATTEND_QUERIES; i++) probs[i] = *(const gpu_floats *)(p[i] + j);
#pragma unroll
        for (uint32_t e = 0; e < 4; e++) {
            const float x = attend_read<TYPE>(values, (j + e) * dim + d, scales + j + e);
#pragma unroll
            for (uint32_t i = 0; i < GPU_ATTEND_QUERIES; i++) sums[i] = gpu_fma(probs[i][e], x, sums[i]);
        }
    }
#pragma unroll 1
    for (; j < seen[GPU_ATTEND_QUERIES - 1]; j++) {
        const float x = attend_read<TYPE>(values, j * dim + d, scales + j);
#pragma unroll
        for (uint32_t i = 0; i < GPU_ATTEND_QUERIES; i++)
            if (j < seen[i]) sums[i] = gpu_fma(p[i][j], x, sums[i]);
    }
}

// Partial outputs of one chunk; -0, which changes no sum, if the chunk is masked for the query. A head with more
// dimensions than a block has threads is split into equal parts, of which the last may be shorter.
GPU_KERNEL_ROOMY void mycel_attend_values(gpu_attend g)
{
    const hip_attend &a = g.of;
    const uint32_t t = gpu_thread(), dim = a.head_dim, parts = (dim + GPU_BLOCK - 1) / GPU_BLOCK;
    const uint32_t part = (dim + parts - 1) / parts, side_by_side = GPU_BLOCK / part;
    const uint32_t d = gpu_block_x() % parts * part + t % part;
    const uint32_t kv = gpu_block_y(), chunk = gpu_block_z(), from = chunk * HIP_CHUNK;
    if (t / part >= side_by_side || d >= dim) return;
    const attend_tile tile = attend_tile_at(a, kv, gpu_block_x() / parts * side_by_side + t / part);
    if (!tile.any) return;
    const float *p[GPU_ATTEND_QUERIES];
    uint32_t seen[GPU_ATTEND_QUERIES];
    float sums[GPU_ATTEND_QUERIES] = {};
#pragma unroll
    for (uint32_t i = 0; i < GPU_ATTEND_QUERIES; i++) {
        const uint32_t end = tile.visible[i];
        p[i] = g.scores + tile.query[i] * g.pitch + from;
        seen[i] = end < from ? 0 : end - from < HIP_CHUNK ? end - from : HIP_CHUNK;
    }
    // Positions before the first query's window are masked for all; those before a later one's have probability 0.
    if (seen[GPU_ATTEND_QUERIES - 1] && !attend_hidden(a, tile.visible[0], from + HIP_CHUNK)) {
        const uint8_t *head = attend_head(g, tile.place, from, kv);
        if (g.type == HIP_KEPT_F32) attend_sums<HIP_KEPT_F32>(g, head, d, p, seen, sums);
        if (g.type == HIP_KEPT_F16) attend_sums<HIP_KEPT_F16>(g, head, d, p, seen, sums);
        if (g.type == HIP_KEPT_Q8) attend_sums<HIP_KEPT_Q8>(g, head, d, p, seen, sums);
    }
#pragma unroll
    for (uint32_t i = 0; i < GPU_ATTEND_QUERIES; i++) {
        const size_t at = ((size_t)chunk * a.rows * a.heads + tile.query[i]) * dim + d;
        g.partial[at] = seen[i] && !attend_hidden(a, tile.visible[i], from + HIP_CHUNK) ? sums[i] : -0.0f;
    }
}

#endif
