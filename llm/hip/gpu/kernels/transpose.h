// Transposed matrix for the backward pass of profile lesson-q8 (docs/specs/numerics.md). A thread block takes 32
// rows and 256 columns: each thread unpacks one quantisation block to shared memory, and then quantises one column.
#ifndef LLM_HIP_GPU_KERNELS_TRANSPOSE_H
#define LLM_HIP_GPU_KERNELS_TRANSPOSE_H

#include "llm/hip/gpu/gpu_args.h"
#include "llm/hip/gpu/kernels/tiles.h"

#define TRANSPOSE_PARTS (GPU_BLOCK / GPU_ANSWER_BLOCK)

// Each number is scale * integer + least. The product is exact, so it has the bits of hip_weight_unpack.
struct transpose_held {
    gpu_sixteen integers[GPU_ANSWER_BLOCK][2 * TRANSPOSE_PARTS];
    struct alignas(8) {
        float scale, least;
    } halves[GPU_ANSWER_BLOCK][2 * TRANSPOSE_PARTS];
};

GPU_DEVICE void transpose_stage(const gpu_transpose &a, transpose_held &held)
{
    const uint32_t type = a.weight.type, row = gpu_thread() / TRANSPOSE_PARTS, part = gpu_thread() % TRANSPOSE_PARTS;
    const uint32_t i = gpu_block_y() * GPU_ANSWER_BLOCK + row, b = gpu_block_x() * TRANSPOSE_PARTS + part;
    tile_block in = {};
    if (i < a.count && b < a.weight.columns / GPU_ANSWER_BLOCK) {
        const size_t offset = weight_row(a.weight, a.first + i) * a.row_size;
        in = tile_read_weights(type, (const uint8_t *)a.weight.data + offset, b);
    }
#pragma unroll
    for (uint32_t h = 0; h < 2; h++) {
        const uint32_t *w = in.words + 4 * h;
        held.integers[row][2 * part + h] = {{w[0], w[1], w[2], w[3]}};
        if (answer_has_halves(type))
            held.halves[row][2 * part + h] = {in.scale * tile_half_scale(in.second, h), 0.0f};
        else
            held.halves[row][2 * part + h] = {in.scale, in.second};
    }
}

GPU_KERNEL void mycel_transpose(gpu_transpose a)
{
    GPU_SHARED transpose_held held;
    transpose_stage(a, held);
    gpu_barrier();
    const uint32_t t = gpu_thread(), column = gpu_block_x() * GPU_BLOCK + t;
    if (column >= a.weight.columns) return;
    float x[GPU_ANSWER_BLOCK];
    int32_t largest = 0;  // as bits, which order like the sizes, with infinity and NaN above
#pragma unroll
    for (uint32_t i = 0; i < GPU_ANSWER_BLOCK; i++) {
        const auto half = held.halves[i][t / 16];
        x[i] = gpu_fma(half.scale, (float)((const int8_t *)held.integers[i])[t], half.least);
        const int32_t size = gpu_bits(x[i]) & 0x7fffffff;
        largest = size > largest ? size : largest;
    }
    const float most = gpu_float(largest);
    const bool nothing = most < 0x1p-100f;
    const float up = nothing ? 0.0f : 63.0f / most;
    gpu_sixteen q[2] = {};
#pragma unroll
    for (uint32_t i = 0; i < GPU_ANSWER_BLOCK; i++)  // adding TILE_MAGIC rounds
        q[i / 16].v[i / 4 % 4] |= ((uint32_t)gpu_bits(x[i] * up + TILE_MAGIC) & 255) << i % 4 * 8;
    const uint32_t blocks = (a.count + GPU_ANSWER_BLOCK - 1) / GPU_ANSWER_BLOCK;
    gpu_sixteen *out = (gpu_sixteen *)(a.y + (size_t)column * blocks + gpu_block_y());
    out[0] = q[0];
    out[1] = q[1];
    out[2] = {{(uint32_t)gpu_bits(nothing ? 0.0f : most / 63.0f), 0, 0, 0}};
}

#endif
