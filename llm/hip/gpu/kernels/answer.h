// Quantised matrix products of profiles answer-q8 and lesson-q8 (docs/specs/numerics.md) for few rows, as when
// tokens are written: frozen integer matrices times 8-bit activations. Memory sets their speed, so it is read 16 bytes
// at a time.
//
// A thread block computes GPU_ANSWER_OUT outputs for up to ROWS rows of activations, a part of the columns at a time.
// 32 threads share two rows of the matrix, and write their blocks' exact integer dot products to shared memory. Then
// one thread per output sums them in the specified order. Superblocks of Q4_K and Q5_K are multiples of 16 bytes, and
// are read where they lie ("pairs"); the bytes of other types go through shared memory.
#ifndef LLM_HIP_GPU_KERNELS_ANSWER_H
#define LLM_HIP_GPU_KERNELS_ANSWER_H

#include "llm/hip/gpu/gpu_args.h"
#include "llm/hip/gpu/kernels/blocks.h"
#include "llm/hip/gpu/kernels/product.h"
#include "llm/hip/gpu/kernels/target.h"
#include "llm/hip/gpu/kernels/weights.h"

// ---- activations: a thread per quantisation block ----

// `count` elements from `x` on, and zeros behind them.
GPU_DEVICE void answer_load(const float *x, uint32_t count, float out[GPU_ANSWER_BLOCK])
{
    if (count >= GPU_ANSWER_BLOCK && (uintptr_t)x % 16 == 0) {
#pragma unroll
        for (uint32_t i = 0; i < GPU_ANSWER_BLOCK / 4; i++) {
            const product_four four = ((const product_four *)x)[i];
#pragma unroll
            for (uint32_t k = 0; k < 4; k++) out[4 * i + k] = four.v[k];
        }
        return;
    }
#pragma unroll
    for (uint32_t i = 0; i < GPU_ANSWER_BLOCK; i++) out[i] = i < count ? x[i] : 0.0f;
}

GPU_DEVICE gpu_answer_block answer_round(const float x[GPU_ANSWER_BLOCK], int32_t limit)
{
    int32_t largest = 0;  // as bits: these order like the numbers, with infinity and NaN above
#pragma unroll
    for (uint32_t i = 0; i < GPU_ANSWER_BLOCK; i++) {
        const int32_t size = gpu_bits(x[i]) & 0x7fffffff;
        largest = size > largest ? size : largest;
    }
    const float most = gpu_float(largest), whole = (float)limit;
    const bool nothing = most < 0x1p-100f;
    const float up = nothing ? 0.0f : whole / most;
    const float magic = 12582912.0f;  // 1.5 * 2^23: adding it rounds, and leaves the integer in the low bits
    gpu_answer_block out = {};
#pragma unroll
    for (uint32_t i = 0; i < GPU_ANSWER_BLOCK; i++)
        out.q[i / 4] |= ((uint32_t)gpu_bits(x[i] * up + magic) & 255) << i % 4 * 8;
#pragma unroll
    for (uint32_t i = 0; i < GPU_ANSWER_BLOCK / 4; i++) out.total = gpu_dot(out.q[i], 0x01010101, out.total);
    out.scale = nothing ? 0.0f : most / whole;
    out.sum = out.scale * (float)out.total;
    return out;
}

GPU_KERNEL void mycel_answer_quantise(gpu_answer_quantise a)
{
    const uint32_t blocks = (a.columns + GPU_ANSWER_BLOCK - 1) / GPU_ANSWER_BLOCK;
    const size_t at = (size_t)gpu_block_x() * GPU_BLOCK + gpu_thread(), row = at / blocks;
    const uint32_t column = (uint32_t)(at % blocks) * GPU_ANSWER_BLOCK;
    if (row >= a.rows) return;
    float x[GPU_ANSWER_BLOCK];
    answer_load(a.x + row * a.ldx + column, a.columns - column, x);
    a.y[at] = answer_round(x, a.most);
}

// A thread block per row.
GPU_KERNEL void mycel_answer_norm(gpu_answer_norm g)
{
    GPU_SHARED float partials[HIP_PARTIALS];
    const hip_norm &a = g.of;
    const uint32_t t = gpu_thread(), blocks = a.width / GPU_ANSWER_BLOCK;
    const size_t row = gpu_block_x(), first = row * a.width;
    if (t < HIP_PARTIALS) {
        float s = 0.0f;
#pragma unroll 16
        for (uint32_t b = 0; b < blocks; b++) {
            const float x = a.x[first + b * HIP_PARTIALS + t];
            s = gpu_fma(x, x, s);
        }
        partials[t] = s;
    }
    gpu_barrier();
    if (t >= blocks) return;
    float x[GPU_ANSWER_BLOCK];
    answer_load(partials, HIP_PARTIALS, x);
#pragma unroll
    for (uint32_t h = HIP_PARTIALS / 2; h; h /= 2)
#pragma unroll
        for (uint32_t i = 0; i < h; i++) x[i] = x[i] + x[i + h];
    const float rstd = 1.0f / gpu_sqrt(x[0] / (float)a.width + a.eps);
    if (a.rstd && t == 0) a.rstd[row] = rstd;
    for (uint32_t b = t; b < blocks; b += GPU_BLOCK) {
#pragma unroll
        for (uint32_t i = 0; i < GPU_ANSWER_BLOCK; i += 4) {
            const size_t j = b * GPU_ANSWER_BLOCK + i;
            const product_four weight = *(const product_four *)(a.weight + j);
            product_four four = *(const product_four *)(a.x + first + j);
#pragma unroll
            for (uint32_t k = 0; k < 4; k++) x[i + k] = four.v[k] = (four.v[k] * rstd) * weight.v[k];
            *(product_four *)(a.y + first + j) = four;
        }
        g.y[row * blocks + b] = answer_round(x, g.most);
    }
}

// ---- what all products share ----

// Terms of PART quantisation blocks. The rows' distance avoids bank conflicts between outputs.
template <uint32_t ROWS, uint32_t PART> struct answer_held {
    float scales[GPU_ANSWER_OUT][PART + 4], leasts[GPU_ANSWER_OUT][PART + 4];
    float sums[ROWS][GPU_ANSWER_OUT][PART + 4];
    float x_scales[ROWS][PART], x_sums[ROWS][PART];
};

// The thread block's row number `r` of the result, or GPU_NO_ROW.
template <uint32_t ROWS> GPU_DEVICE uint32_t answer_row_at(const gpu_answer &a, uint32_t r)
{
    const uint32_t i = gpu_block_y() * ROWS + r;
    if (ROWS > 1 && a.groups) return a.groups[i];
    return i < a.rows ? i : GPU_NO_ROW;
}

// Index of its first block of activations; that of the first row if there is no such row.
template <uint32_t ROWS> GPU_DEVICE uint32_t answer_x(const gpu_answer &a, uint32_t r)
{
    const uint32_t own = answer_row_at<ROWS>(a, r), row = own == GPU_NO_ROW ? answer_row_at<ROWS>(a, 0) : own;
    return (a.repeats ? row / a.repeats : row) * (a.weight.columns / GPU_ANSWER_BLOCK);
}

// The matrix row of the thread block's output `out`; the last one if there is no such output.
GPU_DEVICE const uint8_t *answer_w(const gpu_answer &a, uint32_t out)
{
    const uint32_t wanted = gpu_block_x() * GPU_ANSWER_OUT + out, last = a.weight.rows - 1;
    const size_t before = a.experts ? (size_t)a.experts[gpu_block_y()] * a.weight.rows : 0;
    return (const uint8_t *)a.weight.data + (before + weight_row(a.weight, wanted < last ? wanted : last)) * a.row_size;
}

// A thread's state from part to part.
template <uint32_t ROWS> struct answer_work {
    uint32_t x[ROWS];  // answer_x
    uint32_t scaled;   // the row whose scales this thread brings
    float acc;         // of the first ROWS * GPU_ANSWER_OUT threads
};

template <uint32_t ROWS, uint32_t PART> GPU_DEVICE answer_work<ROWS> answer_begin(const gpu_answer &a)
{
    answer_work<ROWS> work;
#pragma unroll
    for (uint32_t r = 0; r < ROWS; r++) work.x[r] = answer_x<ROWS>(a, r);
    work.scaled = answer_x<ROWS>(a, gpu_thread() / PART % ROWS);
    work.acc = 0.0f;
    return work;
}

// Adds the terms of the `count` blocks from `from` on, which the threads have just written.
template <uint32_t ROWS, uint32_t PART>
GPU_DEVICE void answer_add(const gpu_answer &a, answer_work<ROWS> &work, answer_held<ROWS, PART> &held, uint32_t from,
                           uint32_t count, bool has_least)
{
    const uint32_t t = gpu_thread(), out = t % GPU_ANSWER_OUT, r = t / GPU_ANSWER_OUT;
    if (t < ROWS * PART && t % PART < count) {
        held.x_scales[t / PART][t % PART] = a.x[work.scaled + from + t % PART].scale;
        held.x_sums[t / PART][t % PART] = a.x[work.scaled + from + t % PART].sum;
    }
    gpu_barrier();
    if (r >= ROWS) return;
    const auto add = [&](float d, float s, float n, float l, float q) {
        work.acc = gpu_fma(d * s, n, work.acc);
        if (has_least) work.acc = gpu_fma(l, q, work.acc);
    };
    uint32_t b = 0;
#pragma unroll 2
    for (; b + 4 <= count; b += 4) {
        const auto four = [b](const float *terms) { return *(const product_four *)(terms + b); };
        const product_four d = four(held.scales[out]), l = four(held.leasts[out]), n = four(held.sums[r][out]);
        const product_four s = four(held.x_scales[r]), q = four(held.x_sums[r]);
#pragma unroll
        for (uint32_t k = 0; k < 4; k++) add(d.v[k], s.v[k], n.v[k], l.v[k], q.v[k]);
    }
#pragma unroll 1
    for (; b < count; b++)
        add(held.scales[out][b], held.x_scales[r][b], held.sums[r][out][b], held.leasts[out][b], held.x_sums[r][b]);
}

template <uint32_t ROWS> GPU_DEVICE void answer_end(const gpu_answer &a, const answer_work<ROWS> &work)
{
    const uint32_t out = gpu_block_x() * GPU_ANSWER_OUT + gpu_thread() % GPU_ANSWER_OUT;
    const uint32_t r = gpu_thread() / GPU_ANSWER_OUT, row = r < ROWS ? answer_row_at<ROWS>(a, r) : GPU_NO_ROW;
    if (row == GPU_NO_ROW || out >= a.weight.rows) return;
    const size_t at = (size_t)row * a.ldy + out;
    a.y[at] = a.add ? a.add[at] + work.acc : work.acc;
}

// ---- Q4_K and Q5_K: a pair of blocks per thread and matrix row ----

#define ANSWER_PAIRS 64  // blocks of a part

template <hip_weight_type TYPE, uint32_t ROWS>
GPU_DEVICE void answer_pairs_of(const gpu_answer &a, answer_held<ROWS, ANSWER_PAIRS> &held)
{
    const uint32_t blocks = a.weight.columns / GPU_ANSWER_BLOCK, b = gpu_thread() % 32 * 2, out = gpu_thread() / 32 * 2;
    const uint8_t *const w[2] = {answer_w(a, out), answer_w(a, out + 1)};
    answer_work<ROWS> work = answer_begin<ROWS, ANSWER_PAIRS>(a);
    for (uint32_t from = 0; from < blocks; from += ANSWER_PAIRS) {
        const uint32_t count = blocks - from < ANSWER_PAIRS ? blocks - from : ANSWER_PAIRS;
        answer_numbers n[2][2] = {};
#pragma unroll
        for (uint32_t o = 0; o < 2; o++)
            if (b < count) answer_read_pair<TYPE>(w[o], (from + b) / 2, n[o]);
        gpu_barrier();  // the part before has been added
#pragma unroll
        for (uint32_t k = 0; k < 2; k++) {
            if (b >= count) continue;
#pragma unroll
            for (uint32_t o = 0; o < 2; o++) {
                held.scales[out + o][b + k] = n[o][k].scale;
                held.leasts[out + o][b + k] = n[o][k].least;
            }
#pragma unroll
            for (uint32_t r = 0; r < ROWS; r++) {
                const gpu_answer_block x = a.x[work.x[r] + from + b + k];
#pragma unroll
                for (uint32_t o = 0; o < 2; o++) held.sums[r][out + o][b + k] = (float)answer_sum(TYPE, n[o][k], x);
            }
        }
        answer_add(a, work, held, from, count, true);
    }
    answer_end(a, work);
}

template <uint32_t ROWS> GPU_DEVICE void answer_pairs(const gpu_answer &a, answer_held<ROWS, ANSWER_PAIRS> &held)
{
    if (answer_row_at<ROWS>(a, 0) == GPU_NO_ROW) return;
    if (a.weight.type == HIP_WEIGHT_Q4_K)
        answer_pairs_of<HIP_WEIGHT_Q4_K>(a, held);
    else
        answer_pairs_of<HIP_WEIGHT_Q5_K>(a, held);
}

GPU_KERNEL_SHARED void mycel_answer_pairs_row(gpu_answer a)
{
    GPU_SHARED answer_held<1, ANSWER_PAIRS> held;
    answer_pairs(a, held);
}

GPU_KERNEL_SHARED void mycel_answer_pairs_rows(gpu_answer a)
{
    GPU_SHARED answer_held<GPU_ANSWER_ROWS, ANSWER_PAIRS> held;
    answer_pairs(a, held);
}

// ---- any type, at any even address: a block per thread and matrix row ----

#define ANSWER_PIECES  (GPU_ANSWER_PART * 34 / 16 + 1)  // of 16 bytes, that a part of a row can touch: Q8_0's
#define ANSWER_BRINGER (GPU_BLOCK / GPU_ANSWER_OUT)     // threads that bring one row
#define ANSWER_BROUGHT ((ANSWER_PIECES + ANSWER_BRINGER - 1) / ANSWER_BRINGER)

template <uint32_t ROWS> struct answer_staged {
    gpu_words bytes[GPU_ANSWER_OUT][ANSWER_PIECES];
    answer_held<ROWS, GPU_ANSWER_PART> held;
};

// This thread's pieces of the part that begins `at` bytes into the row, if there is one. The first and the last piece
// may reach beyond the row, but never into another page.
GPU_DEVICE void answer_fetch(const gpu_answer &a, const uint8_t *row, uint32_t at, gpu_words out[ANSWER_BROUGHT])
{
    const uint32_t left = (uint32_t)a.row_size - at, before = (uint32_t)((uintptr_t)row + at) % 16;
    const uint32_t end = at >= a.row_size ? 0 : before + (left < a.part_size ? left : a.part_size);
#pragma unroll
    for (uint32_t i = 0; i < ANSWER_BROUGHT; i++) {
        const uint32_t piece = i * ANSWER_BRINGER + gpu_thread() % ANSWER_BRINGER;
        out[i] = 16 * piece < end ? ((const gpu_words *)(row + at - before))[piece] : gpu_words{};
    }
}

// All types share one loop, which branches for each block: separate ones took half of the image's compile time.
template <uint32_t ROWS> GPU_DEVICE void answer_any(const gpu_answer &a, answer_staged<ROWS> &staged)
{
    if (answer_row_at<ROWS>(a, 0) == GPU_NO_ROW) return;
    const uint32_t t = gpu_thread(), blocks = a.weight.columns / GPU_ANSWER_BLOCK, b = t % 32, out = t / 32 * 2;
    const uint32_t type = a.weight.type,
                   lies[2] = {(uint32_t)(uintptr_t)answer_w(a, out), (uint32_t)(uintptr_t)answer_w(a, out + 1)};
    const uint8_t *brought = answer_w(a, t / ANSWER_BRINGER);
    answer_work<ROWS> work = answer_begin<ROWS, GPU_ANSWER_PART>(a);
    gpu_words next[ANSWER_BROUGHT];
    answer_fetch(a, brought, 0, next);
    for (uint32_t from = 0, at = 0; from < blocks; from += GPU_ANSWER_PART, at += a.part_size) {
        const uint32_t count = blocks - from < GPU_ANSWER_PART ? blocks - from : GPU_ANSWER_PART;
#pragma unroll
        for (uint32_t i = 0; i < ANSWER_BROUGHT; i++) {
            const uint32_t piece = i * ANSWER_BRINGER + t % ANSWER_BRINGER;
            if (piece < ANSWER_PIECES) staged.bytes[t / ANSWER_BRINGER][piece] = next[i];
        }
        // The next part is on its way meanwhile; with several rows only during the sums, for lack of registers.
        if (ROWS == 1) answer_fetch(a, brought, at + a.part_size, next);
        gpu_answer_block x[ROWS];
#pragma unroll
        for (uint32_t r = 0; r < ROWS; r++) x[r] = a.x[work.x[r] + from + (b < count ? b : 0)];
        gpu_barrier();  // also: the part before has been added
#pragma unroll 1
        for (uint32_t o = 0; o < 2 && b < count; o++) {
            const uint8_t *row = (const uint8_t *)staged.bytes[out + o] + ((o ? lies[1] : lies[0]) + at) % 16;
            const answer_numbers n = answer_read_any(type, row, b);
            staged.held.scales[out + o][b] = n.scale;
            staged.held.leasts[out + o][b] = n.least;
#pragma unroll
            for (uint32_t r = 0; r < ROWS; r++) staged.held.sums[r][out + o][b] = (float)answer_sum(type, n, x[r]);
        }
        if (ROWS > 1) answer_fetch(a, brought, at + a.part_size, next);
        answer_add(a, work, staged.held, from, count, answer_has_least(type));
    }
    answer_end(a, work);
}

GPU_KERNEL_SHARED void mycel_answer_row(gpu_answer a)
{
    GPU_SHARED answer_staged<1> staged;
    answer_any(a, staged);
}

GPU_KERNEL_SHARED void mycel_answer_rows(gpu_answer a)
{
    GPU_SHARED answer_staged<GPU_ANSWER_ROWS> staged;
    answer_any(a, staged);
}

#endif
