// Tiled integer product of profiles answer-q8 and lesson-q8 (docs/specs/numerics.md), for many rows of activations.
//
// A thread block computes a tile of ROWS rows and OUTS outputs. In each stage it copies DEPTH quantisation blocks of
// both operands to shared memory; every type of matrix is unpacked to bytes there, so only that step knows the types.
// Each wave then multiplies strips of 16 rows, block after block, by one of matrix_units.h. An output has one
// accumulator in one thread, so the order of its sum is the rule's.
//
// At the edges nothing is copied for missing rows and outputs: their results come from stale bytes, and aren't stored.
#ifndef LLM_HIP_GPU_KERNELS_TILES_H
#define LLM_HIP_GPU_KERNELS_TILES_H

#include "llm/hip/gpu/gpu_args.h"
#include "llm/hip/gpu/kernels/blocks.h"
#include "llm/hip/gpu/kernels/matrix_units.h"
#include "llm/hip/gpu/kernels/target.h"

#define TILE_STRIP 16
// Integer sums begin at the bits of 1.5 * 2^23, and stay below 2^20 in size. A subtraction then converts them, exactly:
// on many GPUs it is four times as fast as a conversion.
#define TILE_MAGIC 12582912.0f

// Adjacent words, for loads and stores of up to 16 bytes.
template <typename WORD, uint32_t COUNT> struct alignas(COUNT < 4 ? 4 * COUNT : 16) tile_words {
    WORD v[COUNT];
};

template <uint32_t COUNT, typename WORD> GPU_DEVICE tile_words<WORD, COUNT> tile_load(const WORD *at)
{
    return *(const tile_words<WORD, COUNT> *)at;
}

// ---- operands in global memory ----

// A block of either operand. `second` is the activations' sum, the matrix's minimum, or the scales of its halves as two
// bfloat16.
struct tile_block {
    uint32_t words[8];
    float scale, second;
};

GPU_DEVICE tile_block tile_read_quantised(const gpu_answer_block *in)
{
    const auto q = tile_load<8>(in->q);
    const auto factors = tile_load<2>(&in->scale);
    tile_block b = {{}, factors.v[0], factors.v[1]};
#pragma unroll
    for (uint32_t i = 0; i < 8; i++) b.words[i] = q.v[i];
    return b;
}

GPU_DEVICE tile_block tile_block_of(uint32_t type, const answer_numbers &n)
{
    tile_block b = {{}, n.scale, n.least};
    // The file stores these types' integers with an offset.
    const uint32_t more = type == HIP_WEIGHT_Q4_0 ? 0x08080808 : type == HIP_WEIGHT_Q5_0 ? 0x10101010 : 0;
#pragma unroll
    for (uint32_t i = 0; i < 8; i++) b.words[i] = more ? (n.w[i] + (0x80808080 - more)) ^ 0x80808080 : n.w[i];
    if (answer_has_halves(type))
        b.second = gpu_float(gpu_bits((float)n.halves[1]) | (int32_t)((uint32_t)gpu_bits((float)n.halves[0]) >> 16));
    return b;
}

// The scale of half `h` in a block's `second`.
GPU_DEVICE float tile_half_scale(float second, uint32_t h)
{
    const uint32_t bits = (uint32_t)gpu_bits(second);
    return gpu_float((int32_t)(h ? bits & 0xffff0000 : bits << 16));
}

#define TILE_READ(TYPE) \
    case TYPE: return tile_block_of(TYPE, answer_read<TYPE>(row, b));

GPU_DEVICE tile_block tile_read_weights(uint32_t type, const uint8_t *row, uint32_t b)
{
    switch (type) {
        ANSWER_TYPES(TILE_READ)
    default: return tile_read_quantised((const gpu_answer_block *)row + b);  // GPU_TRANSPOSED
    }
}

// ---- operands in shared memory ----

// DEPTH blocks of COUNT rows. A block is cut into the pieces that a lane loads at once. The same pieces of neighbouring
// rows are adjacent, and padding moves other pieces and blocks 8 banks on, which avoids most bank conflicts.
template <uint32_t RUN, uint32_t COUNT, uint32_t DEPTH> struct tile_operand {
    static constexpr uint32_t WORDS = RUN == 1 ? 2 : 4, PIECES = 8 / WORDS, PAD = 8 / WORDS;
    struct alignas(16) {
        tile_words<uint32_t, WORDS> of[DEPTH][COUNT + PAD], padding[PAD];
    } pieces[PIECES];
    alignas(16) float scales[DEPTH][COUNT + 8];
    alignas(16) float seconds[DEPTH][COUNT + 8];
};

template <uint32_t RUN, uint32_t COUNT, uint32_t DEPTH>
GPU_DEVICE void tile_put(tile_operand<RUN, COUNT, DEPTH> &to, uint32_t row, uint32_t part, const tile_block &b)
{
    constexpr uint32_t WORDS = tile_operand<RUN, COUNT, DEPTH>::WORDS;
#pragma unroll
    for (uint32_t p = 0; p < 8 / WORDS; p++) {
        tile_words<uint32_t, WORDS> piece;
#pragma unroll
        for (uint32_t i = 0; i < WORDS; i++) {
            const uint32_t at = p * WORDS + i, group = at / (2 * RUN), half = at / RUN % 2;
            piece.v[i] = b.words[4 * half + group * RUN + at % RUN];
        }
        to.pieces[p].of[part][row] = piece;
    }
    to.scales[part][row] = b.scale;
    to.seconds[part][row] = b.second;
}

// A lane's operands of ROWS rows from `row` on.
template <uint32_t ROWS, uint32_t RUN, uint32_t COUNT, uint32_t DEPTH>
GPU_DEVICE void tile_get(const tile_operand<RUN, COUNT, DEPTH> &from, uint32_t row, uint32_t part, uint32_t group,
                         unit_operand<RUN> *to)
{
    constexpr uint32_t WORDS = tile_operand<RUN, COUNT, DEPTH>::WORDS, EACH = 2 * RUN / WORDS;
#pragma unroll
    for (uint32_t p = 0; p < EACH; p++) {
        const auto pieces = tile_load<ROWS * WORDS>(from.pieces[group * EACH + p].of[part][row].v);
#pragma unroll
        for (uint32_t i = 0; i < ROWS * WORDS; i++) {
            const uint32_t at = p * WORDS + i % WORDS;
            to[i / WORDS].halves[at / RUN][at % RUN] = pieces.v[i];
        }
    }
}

// ---- a tile ----

template <typename UNIT, uint32_t TILE_ROWS, uint32_t TILE_OUTS> struct tile_shape {
    typedef UNIT unit;
    static constexpr uint32_t ROWS = TILE_ROWS, OUTS = TILE_OUTS, DEPTH = GPU_BLOCK / OUTS;
    static constexpr uint32_t X_EACH = ROWS * DEPTH / GPU_BLOCK;  // blocks of activations that a thread copies
    // Waves lie below each other, and side by side if there are more waves than strips. Each has STRIPS strips, and
    // STEPS multiplications in each.
    static constexpr uint32_t WAVES = GPU_BLOCK / UNIT::WAVE;
    static constexpr uint32_t DOWN = ROWS / TILE_STRIP < WAVES ? ROWS / TILE_STRIP : WAVES;
    static constexpr uint32_t STRIPS = ROWS / TILE_STRIP / DOWN, STEPS = OUTS / UNIT::WIDTH / (WAVES / DOWN);
    static constexpr uint32_t SUMS = UNIT::ROWS * UNIT::OUTS;
    struct shared {
        tile_operand<UNIT::RUN, ROWS, DEPTH> x;
        tile_operand<UNIT::RUN, OUTS, DEPTH> w;
    };
    typedef float strip[STEPS][SUMS];  // a thread's accumulators
};

// A thread's place in a strip: its lane, and the strip's first row and output within the tile.
struct tile_place {
    uint32_t lane, row, out;
};

template <typename TILE> GPU_DEVICE tile_place tile_place_of(uint32_t thread, uint32_t strip)
{
    typedef typename TILE::unit UNIT;
    const uint32_t wave = thread % GPU_BLOCK / UNIT::WAVE;
    return {thread % UNIT::WAVE, (strip * TILE::DOWN + wave % TILE::DOWN) * TILE_STRIP,
            wave / TILE::DOWN * TILE::STEPS * UNIT::WIDTH};
}

// The matrix's row and blocks that a thread unpacks in each stage: one, or two that share their bytes.
struct tile_source {
    const uint8_t *row;
    uint32_t out, part;
    bool inside, pairs;
};

template <typename TILE> GPU_DEVICE tile_source tile_source_of(const gpu_tiles &a)
{
    const bool pairs = (a.weight.type == HIP_WEIGHT_Q4_K || a.weight.type == HIP_WEIGHT_Q5_K) &&
                       (uintptr_t)a.weight.data % sizeof(gpu_sixteen) == 0;
    const uint32_t at = gpu_thread() << pairs, out = at / TILE::DEPTH, row = gpu_block_y() * TILE::OUTS + out;
    const bool inside = out < TILE::OUTS && row < a.weight.rows;
    const size_t offset = weight_row(a.weight, inside ? row : 0) * a.row_size;
    return {(const uint8_t *)a.weight.data + offset, out, at % TILE::DEPTH, inside, pairs};
}

template <typename TILE>
GPU_DEVICE void tile_stage_weights(const gpu_tiles &a, const tile_source &w, uint32_t b, typename TILE::shared &held)
{
    if (!w.pairs) return tile_put(held.w, w.out, w.part, tile_read_weights(a.weight.type, w.row, b));
    answer_numbers n[2];
    if (a.weight.type == HIP_WEIGHT_Q4_K)
        answer_read_pair<HIP_WEIGHT_Q4_K>(w.row, b / 2, n);
    else
        answer_read_pair<HIP_WEIGHT_Q5_K>(w.row, b / 2, n);
    tile_put(held.w, w.out, w.part, tile_block_of(HIP_WEIGHT_Q4_K, n[0]));
    tile_put(held.w, w.out, w.part + 1, tile_block_of(HIP_WEIGHT_Q4_K, n[1]));
}

// Copies `count` blocks from `from` on. The activations are on their way while the matrix is unpacked.
template <typename TILE>
GPU_DEVICE void tile_stage(const gpu_tiles &a, const tile_source &w, uint32_t from, uint32_t count,
                           typename TILE::shared &held)
{
    constexpr uint32_t APART = GPU_BLOCK / TILE::DEPTH;
    const uint32_t row = gpu_thread() / TILE::DEPTH, part = gpu_thread() % TILE::DEPTH;
    const uint32_t first = gpu_block_x() * TILE::ROWS + row, blocks = a.weight.columns / GPU_ANSWER_BLOCK;
    tile_block x[TILE::X_EACH] = {};
#pragma unroll
    for (uint32_t i = 0; i < TILE::X_EACH; i++)
        if (part < count && first + i * APART < a.rows)
            x[i] = tile_read_quantised(a.x + (size_t)(first + i * APART) * blocks + from + part);
    gpu_barrier();
    if (w.inside && w.part < count) tile_stage_weights<TILE>(a, w, gpu_opaque(from + w.part), held);
#pragma unroll
    for (uint32_t i = 0; i < TILE::X_EACH; i++) tile_put(held.x, row + i * APART, part, x[i]);
    gpu_barrier();
}

// Exact sums of the halves [FROM, TO), as floats.
template <typename UNIT, uint32_t FROM, uint32_t TO>
GPU_DEVICE void tile_sums(const unit_operand<UNIT::RUN> *x, const unit_operand<UNIT::RUN> &w, float *out)
{
    int32_t sums[UNIT::ROWS * UNIT::OUTS];
#pragma unroll
    for (int32_t &sum : sums) sum = gpu_bits(TILE_MAGIC);
    UNIT::template multiply<FROM, TO>(x, w, sums);
#pragma unroll
    for (uint32_t i = 0; i < UNIT::ROWS * UNIT::OUTS; i++) out[i] = gpu_float(sums[i]) - TILE_MAGIC;
}

// acc = fma(d * s, N, acc) for one block. With the scales of HALVES, N is below 2^24, so floats hold it exactly.
template <typename TILE, bool HALVES>
GPU_DEVICE void tile_multiply(const typename TILE::shared &held, const tile_place &p, uint32_t part,
                              typename TILE::strip &acc)
{
    typedef typename TILE::unit UNIT;
    unit_operand<UNIT::RUN> x[UNIT::X_ROWS], w;
    tile_get<UNIT::X_ROWS>(held.x, p.row + UNIT::x_row(p.lane), part, UNIT::group(p.lane), x);
    const auto scales = tile_load<UNIT::ROWS>(held.x.scales[part] + p.row + UNIT::row(p.lane));
#pragma unroll
    for (uint32_t step = 0; step < TILE::STEPS; step++) {
        const uint32_t first = p.out + step * UNIT::WIDTH;
        tile_get<1>(held.w, first + UNIT::w_row(p.lane), part, UNIT::group(p.lane), &w);
        const auto factors = tile_load<UNIT::OUTS>(held.w.scales[part] + first + UNIT::out(p.lane));
        const auto seconds = tile_load<UNIT::OUTS>(held.w.seconds[part] + first + UNIT::out(p.lane));
        float sums[TILE::SUMS], late[TILE::SUMS];
        tile_sums<UNIT, 0, HALVES ? 1 : 2>(x, w, sums);
        if constexpr (HALVES) tile_sums<UNIT, 1, 2>(x, w, late);
#pragma unroll
        for (uint32_t i = 0; i < TILE::SUMS; i++) {
            const float halves = seconds.v[i % UNIT::OUTS];
            if constexpr (HALVES)
                sums[i] = gpu_fma(tile_half_scale(halves, 0), sums[i], tile_half_scale(halves, 1) * late[i]);
            acc[step][i] = gpu_fma(factors.v[i % UNIT::OUTS] * scales.v[i / UNIT::OUTS], sums[i], acc[step][i]);
        }
    }
}

// acc = fma(l, s * Q, acc) for one block.
template <typename TILE>
GPU_DEVICE void tile_add_leasts(const typename TILE::shared &held, const tile_place &p, uint32_t part,
                                typename TILE::strip &acc)
{
    typedef typename TILE::unit UNIT;
    const auto sums = tile_load<UNIT::ROWS>(held.x.seconds[part] + p.row + UNIT::row(p.lane));
#pragma unroll
    for (uint32_t step = 0; step < TILE::STEPS; step++) {
        const auto leasts =
            tile_load<UNIT::OUTS>(held.w.seconds[part] + p.out + step * UNIT::WIDTH + UNIT::out(p.lane));
#pragma unroll
        for (uint32_t i = 0; i < TILE::SUMS; i++)
            acc[step][i] = gpu_fma(leasts.v[i % UNIT::OUTS], sums.v[i / UNIT::OUTS], acc[step][i]);
    }
}

// Adds the stage's `count` blocks to a strip.
template <typename TILE>
GPU_DEVICE void tile_strip(uint32_t type, const typename TILE::shared &held, const tile_place &p, uint32_t count,
                           typename TILE::strip &acc)
{
    if (answer_has_halves(type)) {
#pragma unroll 1
        for (uint32_t part = 0; part < count; part++) tile_multiply<TILE, true>(held, p, part, acc);
        return;
    }
#pragma unroll 1
    for (uint32_t part = 0; part < count; part++) {
        tile_multiply<TILE, false>(held, p, part, acc);
        if (answer_has_least(type)) tile_add_leasts<TILE>(held, p, part, acc);
    }
}

// y = add + acc. `add` may be y, so a row's loads come before its stores: they needn't wait for each other.
template <typename TILE>
GPU_DEVICE void tile_store(const gpu_tiles &a, const float *add, const tile_place &p, const typename TILE::strip &acc)
{
    typedef typename TILE::unit UNIT;
    constexpr uint32_t EACH = TILE::STEPS * UNIT::OUTS;
    const uint32_t first = gpu_block_y() * TILE::OUTS + p.out + UNIT::out(p.lane);
    const auto offset = [](uint32_t i) { return i / UNIT::OUTS * UNIT::WIDTH + i % UNIT::OUTS; };
#pragma unroll
    for (uint32_t r = 0; r < UNIT::ROWS; r++) {
        const uint32_t row = gpu_block_x() * TILE::ROWS + p.row + UNIT::row(p.lane) + r;
        if (row >= a.rows || first >= a.weight.rows) continue;
        const size_t at = (size_t)row * a.ldy + first;
        const uint32_t room = a.weight.rows - first;
        float y[EACH];
#pragma unroll
        for (uint32_t i = 0; i < EACH; i++) y[i] = acc[i / UNIT::OUTS][r * UNIT::OUTS + i % UNIT::OUTS];
        if (add) {
#pragma unroll
            for (uint32_t i = 0; i < EACH; i++) y[i] = add[at + (offset(i) < room ? offset(i) : 0)] + y[i];
        }
#pragma unroll
        for (uint32_t i = 0; i < EACH; i++)
            if (offset(i) < room) a.y[at + offset(i)] = y[i];
    }
}

template <typename TILE> GPU_DEVICE void tile_product(const gpu_tiles &a)
{
    GPU_SHARED typename TILE::shared held;
    const uint32_t blocks = a.weight.columns / GPU_ANSWER_BLOCK, rows = a.rows - gpu_block_x() * TILE::ROWS;
    const uint32_t chunk = a.weight.type == GPU_TRANSPOSED ? HIP_CHUNK / GPU_ANSWER_BLOCK : blocks;
    const tile_source w = tile_source_of<TILE>(a);
    uint32_t from = 0;
    do {
        const float *add = from ? a.y : a.add;
        const uint32_t end = blocks - from < chunk ? blocks : from + chunk;
        typename TILE::strip acc[TILE::STRIPS] = {};
        for (uint32_t count; from < end; from += count) {
            count = end - from < TILE::DEPTH ? end - from : TILE::DEPTH;
            tile_stage<TILE>(a, w, from, count, held);
#pragma unroll
            for (uint32_t i = 0; i < TILE::STRIPS; i++) {
                const tile_place p = tile_place_of<TILE>(gpu_thread(), i);
                if (p.row < rows) tile_strip<TILE>(a.weight.type, held, p, count, acc[i]);  // all of a wave, or none
            }
        }
        // Opaque, or the outputs' addresses take registers during the whole loop.
#pragma unroll
        for (uint32_t i = 0; i < TILE::STRIPS; i++)
            tile_store<TILE>(a, add, tile_place_of<TILE>(gpu_opaque(gpu_thread()), i), acc[i]);
    } while (from < blocks);
}

GPU_KERNEL_TWICE void mycel_tiles_small(gpu_tiles a)
{
    tile_product<tile_shape<unit_dot, GPU_TILE_SMALL, GPU_TILE_SMALL>>(a);
}

GPU_KERNEL_TWICE void mycel_tiles_large(gpu_tiles a)
{
    tile_product<tile_shape<unit_dot, GPU_TILE_ROWS, GPU_TILE_OUTS>>(a);
}

#if defined(GPU_HAS_MATRIX_UNITS)
GPU_KERNEL_TWICE void mycel_tiles_matrix(gpu_tiles a)
{
    with_matrix_unit([&](auto unit) __attribute__((always_inline)) {
        tile_product<tile_shape<decltype(unit), GPU_TILE_ROWS, GPU_TILE_OUTS>>(a);
    });
}
#endif

#endif
