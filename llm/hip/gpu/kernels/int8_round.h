// Rounding of profile repro-int8 (struct hip_int8_round). A block computes a tile of 128 x 128 values of the source,
// 64 rows at a time, into shared memory. A thread takes 32 neighbours of a row or a column from there, and transforms
// them in its registers. Only a line's largest magnitude is exchanged.
#ifndef LLM_HIP_GPU_KERNELS_INT8_ROUND_H
#define LLM_HIP_GPU_KERNELS_INT8_ROUND_H

#include "llm/hip/gpu/gpu_args.h"
#include "llm/hip/gpu/kernels/target.h"

#define ROUND_ROWS   64
#define ROUND_PITCH  (HIP_INT8_BLOCK + 4)  // floats; threads that read neighbouring rows meet different banks
#define ROUND_GROUPS (HIP_INT8_BLOCK / HIP_INT8_HADAMARD)
#define ROUND_LOADS  8  // rows that a thread has in flight

// Computes the source's rows from `top` on, with +0 beyond its edges.
template <hip_source_type TYPE> GPU_DEVICE void round_fill(const hip_source &s, uint32_t top, float *shared)
{
    const uint32_t t = gpu_opaque(gpu_thread());  // addresses are computed anew, since registers are scarce
    const uint32_t own = gpu_block_x() * HIP_INT8_BLOCK + t % HIP_INT8_BLOCK;
    const uint32_t column = own < s.columns ? own : 0;
    const uint32_t inner = TYPE == HIP_SOURCE_SWIGLU_GRAD ? s.columns / 2 : s.columns;
    const bool is_up = column >= inner;
    const uint32_t j = is_up ? column - inner : column;
    const float weight = TYPE == HIP_SOURCE_NORM ? s.weight[j] : 0.0f;
#pragma unroll 1
    for (uint32_t from = t / HIP_INT8_BLOCK; from < ROUND_ROWS; from += 2 * ROUND_LOADS) {
        float x[ROUND_LOADS];
        float other[ROUND_LOADS] = {};
        float dy[ROUND_LOADS] = {};
#pragma unroll
        for (uint32_t i = 0; i < ROUND_LOADS; i++) {
            const size_t row = top + from + 2 * i < s.rows ? top + from + 2 * i : 0;
            x[i] = s.x[row * s.ld + j];
            if (TYPE == HIP_SOURCE_NORM) other[i] = s.rstd[row];
            if (TYPE >= HIP_SOURCE_SWIGLU && !is_up) other[i] = s.x[row * s.ld + j + inner];
            if (TYPE == HIP_SOURCE_SWIGLU_GRAD) dy[i] = s.dy[row * inner + j];
        }
#pragma unroll
        for (uint32_t i = 0; i < ROUND_LOADS; i++) {
            float y = x[i];
            const float sigmoid = TYPE >= HIP_SOURCE_SWIGLU ? 1.0f / (1.0f + gpu_exp_straight(-y)) : 0.0f;
            if (TYPE == HIP_SOURCE_NORM) y = (y * other[i]) * weight;
            if (TYPE == HIP_SOURCE_SWIGLU) y = (y * sigmoid) * other[i];
            if (TYPE == HIP_SOURCE_SWIGLU_GRAD)
                y = is_up ? dy[i] * (y * sigmoid) : (dy[i] * other[i]) * (sigmoid * gpu_fma(y, 1.0f - sigmoid, 1.0f));
            const bool is_inside = own < s.columns && top + from + 2 * i < s.rows;
            shared[(from + 2 * i) * ROUND_PITCH + t % HIP_INT8_BLOCK] = is_inside ? y : 0.0f;
        }
    }
}

GPU_DEVICE void round_fill_any(const hip_source &s, uint32_t top, float *shared)
{
    switch (s.type) {
    case HIP_SOURCE_FLOATS: return round_fill<HIP_SOURCE_FLOATS>(s, top, shared);
    case HIP_SOURCE_NORM: return round_fill<HIP_SOURCE_NORM>(s, top, shared);
    case HIP_SOURCE_SWIGLU: return round_fill<HIP_SOURCE_SWIGLU>(s, top, shared);
    default: return round_fill<HIP_SOURCE_SWIGLU_GRAD>(s, top, shared);
    }
}

// The larger of `most` and a magnitude, as bits: so a NaN is the largest.
GPU_DEVICE int32_t round_larger(int32_t most, float x)
{
    const int32_t bits = gpu_bits(x) & 0x7fffffff;
    return bits > most ? bits : most;
}

// The Hadamard transform; returns the largest magnitude that counts for the scale.
GPU_DEVICE int32_t round_transform(float (&x)[HIP_INT8_HADAMARD], bool right)
{
#pragma unroll
    for (uint32_t stage = 0; stage < 5; stage++) {
#pragma unroll
        for (uint32_t i = 0; i < HIP_INT8_HADAMARD; i++) {
            if (i >> stage & 1) continue;
            const float a = x[i];
            const float b = x[i | 1U << stage];
            x[i] = a + b;
            x[i | 1U << stage] = a - b;
        }
    }
    int32_t most = 0;
#pragma unroll
    for (uint32_t i = 0; i < HIP_INT8_HADAMARD; i++) most = round_larger(most, x[i]);
    if (!right) return most;
#pragma unroll
    for (uint32_t i = 0; i < HIP_INT8_HADAMARD; i += 2) most = round_larger(most, x[i] + x[i + 1]);
    return most;
}

// Stores a group's integers, and with the first group the line's scale. `maxima` has those of the line's groups.
GPU_DEVICE void round_store(const float (&x)[HIP_INT8_HADAMARD], const int32_t (*maxima)[HIP_INT8_BLOCK],
                            gpu_int8_tile *tile, uint32_t line, uint32_t group)
{
    int32_t most = 0;
#pragma unroll
    for (uint32_t i = 0; i < ROUND_GROUPS; i++) most = maxima[i][line] > most ? maxima[i][line] : most;
    const bool is_usual = most >= HIP_INT8_TINY && most < HIP_INT8_HUGE;
    const float factor = is_usual ? HIP_INT8_MOST / gpu_float(most) : 0.0f;
    const int32_t unusual = most < HIP_INT8_TINY ? 0 : HIP_INT8_NAN;
    if (!group) tile->scales[line] = gpu_float(is_usual ? gpu_bits(gpu_float(most) * HIP_INT8_UNIT) & ~3 : unusual);
#pragma unroll
    for (uint32_t half = 0; half < 2; half++) {
        gpu_words words = {};
#pragma unroll
        for (uint32_t i = 0; i < 16; i++) {
            const uint32_t q = (uint32_t)gpu_bits(x[16 * half + i] * factor + gpu_float(HIP_INT8_MAGIC));
            words[i / 4] |= (q & 255) << 8 * (i % 4);
        }
        *(gpu_words *)tile->pieces[2 * group + half][line] = words;
    }
}

GPU_DEVICE gpu_int8_tile *int8_tile_of(const hip_int8 &m, uint32_t lines, uint32_t block)
{
    return (gpu_int8_tile *)m.data + (size_t)lines * ((m.length + HIP_INT8_BLOCK - 1) / HIP_INT8_BLOCK) + block;
}

GPU_KERNEL_SHARED void mycel_int8_round(hip_int8_round a)
{
    GPU_SHARED float values[ROUND_ROWS * ROUND_PITCH];
    GPU_SHARED int32_t row_maxima[ROUND_GROUPS][HIP_INT8_BLOCK], column_maxima[ROUND_GROUPS][HIP_INT8_BLOCK];
    // The first turn's group of a column waits for the second one, which has the rest of its line.
    float columns[2][HIP_INT8_HADAMARD] = {};
#pragma unroll 1
    for (uint32_t turn = 0; turn < 2; turn++) {
        const uint32_t t = gpu_opaque(gpu_thread());
        const uint32_t column = t % HIP_INT8_BLOCK;
        const uint32_t line = turn * ROUND_ROWS + t % ROUND_ROWS;
        round_fill_any(a.source, gpu_block_y() * HIP_INT8_BLOCK + turn * ROUND_ROWS, values);
        gpu_barrier();
        float row[HIP_INT8_HADAMARD] = {};
        if (a.rows.data) {
            const float *from = values + t % ROUND_ROWS * ROUND_PITCH + t / ROUND_ROWS * HIP_INT8_HADAMARD;
#pragma unroll
            for (uint32_t i = 0; i < HIP_INT8_HADAMARD; i++) row[i] = ((const gpu_floats *)from)[i / 4][i % 4];
            row_maxima[t / ROUND_ROWS][line] = round_transform(row, a.rows.right);
        }
        gpu_barrier();
        if (a.rows.data)
            round_store(row, row_maxima, int8_tile_of(a.rows, gpu_block_y(), gpu_block_x()), line, t / ROUND_ROWS);
#pragma unroll
        for (uint32_t i = 0; i < HIP_INT8_HADAMARD; i++) {
            columns[0][i] = columns[1][i];
            columns[1][i] = (values + (t / HIP_INT8_BLOCK * HIP_INT8_HADAMARD * ROUND_PITCH + column))[i * ROUND_PITCH];
        }
        if (a.columns.data)
            column_maxima[2 * turn + t / HIP_INT8_BLOCK][column] = round_transform(columns[1], a.columns.right);
        gpu_barrier();
    }
    if (!a.columns.data) return;
#pragma unroll
    for (uint32_t turn = 0; turn < 2; turn++)
        round_store(columns[turn], column_maxima, int8_tile_of(a.columns, gpu_block_x(), gpu_block_y()),
                    gpu_thread() % HIP_INT8_BLOCK, 2 * turn + gpu_thread() / HIP_INT8_BLOCK);
}

#endif
