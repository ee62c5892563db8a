// Dequantisation of frozen matrices (llm/hip/weight.h), one element per thread, bit-identical to hip_weight_unpack. A
// block's 16-bit fields may be unaligned.
#ifndef LLM_HIP_GPU_KERNELS_WEIGHTS_H
#define LLM_HIP_GPU_KERNELS_WEIGHTS_H

#include "llm/hip/gpu/gpu_args.h"
#include "llm/hip/gpu/kernels/target.h"

#define GRID(name, count) GPU_TABLE uint64_t name[count]
#define GRID_FUNCTION     GPU_DEVICE
#include "llm/hip/grids.h"

GPU_DEVICE uint32_t weight_u16(const uint8_t *in)
{
    return (uint32_t)(in[0] | in[1] << 8);
}

GPU_DEVICE float weight_half(uint32_t bits)
{
    const uint32_t exponent = bits & 0x7c00, rest = bits & 0x7fff;
    const uint32_t moved = (rest << 13) + (112u << 23) + (exponent == 0x7c00 ? 112u << 23 : 0);
    // Subnormal: a multiple of 2^-24.
    const int32_t size = exponent ? (int32_t)moved : gpu_bits((float)rest * 0x1p-24f);
    return gpu_float((int32_t)((bits & 0x8000) << 16) | size);
}

GPU_DEVICE float weight_f16(const uint8_t *in)
{
    return weight_half(weight_u16(in));
}

// 4-bit element i of 32, from 16 bytes: the low nibbles are the first 16.
GPU_DEVICE int32_t weight_nibble(const uint8_t *in, uint32_t i)
{
    return in[i % 16] >> (i / 16 * 4) & 15;
}

// Lookup in a table of 16 bytes, of which `low` has the first eight.
GPU_DEVICE int32_t weight_value(uint64_t low, uint64_t high, uint32_t which)
{
    return (int8_t)((which < 8 ? low : high) >> 8 * (which % 8));
}

// hip_weight_iq4 and hip_weight_mxfp4.
GPU_DEVICE int32_t weight_iq4(uint32_t which)
{
    return weight_value(0xf6eaddcfbfad9881, 0x7159453526190d01, which);
}

GPU_DEVICE int32_t weight_mxfp4(uint32_t which)
{
    return weight_value(0x0c08060403020100, 0xf4f8fafcfdfeff00, which);
}

GPU_DEVICE float weight_power(uint32_t exponent)
{
    return gpu_float((int32_t)(exponent < 2 ? 0x00200000u << exponent : (exponent - 1) << 23));
}

// Scale of part `sub` (IQ4_XS), or of 16 elements (Q3_K), in units of the block's.
GPU_DEVICE int32_t weight_iq4_scale(const uint8_t *in, uint32_t sub)
{
    return ((in[4 + sub / 2] >> (sub % 2 * 4) & 15) | (in[2 + sub / 4] >> (sub % 4 * 2) & 3) << 4) - 32;
}

GPU_DEVICE int32_t weight_q3_scale(const uint8_t *packed, uint32_t i)
{
    return ((packed[i % 8] >> (i / 8 * 4) & 15) | (packed[8 + i % 4] >> (i / 4 * 2) & 3) << 4) - 32;
}

// Scale and minimum of part `sub` of a block of Q4_K or Q5_K, in units of the block's.
struct weight_part {
    uint32_t scale, least;
};

GPU_DEVICE weight_part weight_part_of(const uint8_t *packed, uint32_t sub)
{
    if (sub < 4) return {packed[sub] & 63u, packed[sub + 4] & 63u};
    return {(packed[sub + 4] & 15u) | (uint32_t)(packed[sub - 4] >> 6) << 4,
            (uint32_t)(packed[sub + 4] >> 4) | (uint32_t)(packed[sub] >> 6) << 4};
}

GPU_DEVICE float weight_q4_k(const uint8_t *in, uint32_t i)
{
    const uint32_t sub = i / 32;
    const weight_part part = weight_part_of(in + 4, sub);
    const int32_t number = in[16 + sub / 2 * 32 + i % 32] >> (sub % 2 * 4) & 15;
    return weight_f16(in) * (float)part.scale * (float)number - weight_f16(in + 2) * (float)part.least;
}

GPU_DEVICE float weight_q5_k(const uint8_t *in, uint32_t i)
{
    const uint32_t sub = i / 32;
    const weight_part part = weight_part_of(in + 4, sub);
    const int32_t low = in[48 + sub / 2 * 32 + i % 32] >> (sub % 2 * 4) & 15, high = in[16 + i % 32] >> sub & 1;
    return weight_f16(in) * (float)part.scale * (float)(low | high << 4) - weight_f16(in + 2) * (float)part.least;
}

GPU_DEVICE float weight_q3_k(const uint8_t *in, uint32_t i)
{
    const int32_t low = in[32 + i / 128 * 32 + i % 32] >> (i / 32 % 4 * 2) & 3, high = in[i % 32] >> (i / 32) & 1;
    return weight_f16(in + 108) * (float)weight_q3_scale(in + 96, i / 16) * (float)((low | high << 2) - 4);
}

GPU_DEVICE float weight_q2_k(const uint8_t *in, uint32_t i)
{
    const uint32_t both = in[i / 16];
    const int32_t number = in[16 + i / 128 * 32 + i % 32] >> (i / 32 % 4 * 2) & 3;
    return weight_f16(in + 80) * (float)(both & 15) * (float)number - weight_f16(in + 82) * (float)(both >> 4);
}

GPU_DEVICE float weight_iq4_xs(const uint8_t *in, uint32_t i)
{
    const uint32_t sub = i / 32;
    return weight_f16(in) * (float)weight_iq4_scale(in, sub) *
           (float)weight_iq4((uint32_t)weight_nibble(in + 8 + 16 * sub, i % 32));
}

GPU_DEVICE float weight_q6_k(const uint8_t *in, uint32_t i)
{
    const uint32_t half = i / 128, part = i / 32 % 4, at = i % 32;
    const int32_t low = in[64 * half + 32 * (part & 1) + at] >> (4 * (part / 2)) & 15;
    const int32_t high = in[128 + 32 * half + at] >> (2 * part) & 3;
    return weight_f16(in + 208) * (float)(int8_t)in[192 + i / 16] * (float)((low | high << 4) - 32);
}

// A ternary element: one of the five digits in a byte.
GPU_DEVICE float weight_tq1(const uint8_t *in, uint32_t i)
{
    const uint32_t run = i < 160 ? 32 : i < 240 ? 16 : 4, first = i < 160 ? 0 : i < 240 ? 160 : 240;
    uint32_t rest = in[first / 5 + (i - first) % run];
    for (uint32_t digit = (i - first) / run; digit > 0; digit--) rest = rest * 3 & 255;
    return weight_f16(in + 52) * (float)((int32_t)(rest * 3 >> 8) - 1);
}

GPU_DEVICE float weight_tq2(const uint8_t *in, uint32_t i)
{
    return weight_f16(in + 64) * (float)((in[i / 128 * 32 + i % 32] >> (i / 32 % 4 * 2) & 3) - 1);
}

// FP8 E4M3 without a sign; 0x7f is 0.
GPU_DEVICE float weight_nvfp4(const uint8_t *in, uint32_t i)
{
    const uint32_t bits = in[i / 16], exponent = bits >> 3 & 15, rest = bits & 7;
    const float large = gpu_float((int32_t)((exponent + 119) << 23 | rest << 20)), small = (float)rest * 0x1p-10f;
    const uint32_t which = in[4 + i / 16 * 8 + i % 8] >> (i / 8 % 2 * 4) & 15;
    return (bits == 0x7f ? 0.0f : exponent ? large : small) * (float)weight_mxfp4(which);
}

// Element `i` of the block.
GPU_DEVICE float weight_number(uint32_t type, const uint8_t *in, uint32_t i)
{
    switch (type) {
    case HIP_WEIGHT_F32: return *(const float *)in;
    case HIP_WEIGHT_F16: return weight_f16(in);
    case HIP_WEIGHT_BF16: return gpu_float((int32_t)(weight_u16(in) << 16));
    case HIP_WEIGHT_Q8_0: return weight_f16(in) * (float)(int8_t)in[2 + i];
    case HIP_WEIGHT_Q4_0: return weight_f16(in) * (float)(weight_nibble(in + 2, i) - 8);
    case HIP_WEIGHT_Q4_1: return weight_f16(in) * (float)weight_nibble(in + 4, i) + weight_f16(in + 2);
    case HIP_WEIGHT_Q5_0:
        return weight_f16(in) * (float)((weight_nibble(in + 6, i) | (in[2 + i / 8] >> (i % 8) & 1) << 4) - 16);
    case HIP_WEIGHT_Q5_1:
        return weight_f16(in) * (float)(weight_nibble(in + 8, i) | (in[4 + i / 8] >> (i % 8) & 1) << 4) +
               weight_f16(in + 2);
    case HIP_WEIGHT_IQ4_NL: return weight_f16(in) * (float)weight_iq4((uint32_t)weight_nibble(in + 2, i));
    case HIP_WEIGHT_MXFP4: return weight_power(in[0]) * (float)weight_mxfp4((uint32_t)weight_nibble(in + 1, i));
    case HIP_WEIGHT_Q2_K: return weight_q2_k(in, i);
    case HIP_WEIGHT_Q3_K: return weight_q3_k(in, i);
    case HIP_WEIGHT_Q4_K: return weight_q4_k(in, i);
    case HIP_WEIGHT_Q5_K: return weight_q5_k(in, i);
    case HIP_WEIGHT_IQ4_XS: return weight_iq4_xs(in, i);
    case HIP_WEIGHT_Q6_K: return weight_q6_k(in, i);
    case HIP_WEIGHT_TQ1_0: return weight_tq1(in, i);
    case HIP_WEIGHT_TQ2_0: return weight_tq2(in, i);
    case HIP_WEIGHT_NVFP4: return weight_nvfp4(in, i);
    case HIP_WEIGHT_Q8_K: return *(const float *)in * (float)(int8_t)in[4 + i];
    default: return weight_half(grid_half(type, in)) * grid_number(type, grid_eight_of(type, in, i / 8), i % 8);
    }
}

// Index of row `row` in the file, as in hip_weight_row.
GPU_DEVICE uint32_t weight_row(const hip_weight &w, uint32_t row)
{
    if (!w.pairs) return row;
    const uint32_t head = w.rows / w.pairs, inside = row % head, half = head / 2;
    return row + 2 * (inside % half) + inside / half - inside;
}

GPU_KERNEL void mycel_unpack(gpu_unpack a)
{
    const uint32_t j = gpu_block_x() * GPU_BLOCK + gpu_thread(), i = gpu_block_y();
    if (j >= a.weight.columns) return;
    const size_t before = a.expert ? (size_t)*a.expert * a.weight.rows : 0;
    const size_t row = before + weight_row(a.weight, a.tokens ? (uint32_t)a.tokens[i] : a.first + i);
    const uint8_t *in = (const uint8_t *)a.weight.data + row * a.row_size + (size_t)(j / a.block) * a.block_size;
    a.y[(size_t)i * a.weight.columns + j] = weight_number(a.weight.type, in, j % a.block);
}

#endif
