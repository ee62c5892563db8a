// Dequantisation of GGUF's codebook types IQ1, IQ2 and IQ3. A block has 256 elements; each group of eight has a scale,
// a sign per element, and an index into a codebook of vectors (a "grid"). Shared by the CPU's C (llm/hip/weight.c) and
// the GPU's C++ (llm/hip/gpu/kernels/weights.h), which define GRID(name, count), a table of 64-bit words, and
// GRID_FUNCTION. Scale times value is exact in fp32.
#ifndef LLM_HIP_GRIDS_H
#define LLM_HIP_GRIDS_H

#include <stdbool.h>
#include <stdint.h>

#include "llm/hip/weight.h"

#include "llm/hip/cpu/grids.inc"

struct grid_eight {
    float scale;     // in units of the block's
    uint32_t codes;  // two bits per element, in IQ3 three
    uint32_t signs;  // a bit per element; in IQ1 one bit: the sign of the offset
};

GRID_FUNCTION uint32_t grid_word(const uint8_t *in, uint32_t bytes)
{
    uint32_t word = 0;
    for (uint32_t i = 0; i < bytes; i++) word |= (uint32_t)in[i] << 8 * i;
    return word;
}

GRID_FUNCTION uint32_t grid_vector(const uint64_t *grid, uint32_t which)
{
    return (uint32_t)(grid[which / 4] >> 16 * (which % 4)) & 0xffff;
}

// Adds the eighth sign, which isn't stored: it makes the number of set signs even.
GRID_FUNCTION uint32_t grid_signs(uint32_t seven)
{
    return seven | (uint32_t)(__builtin_popcount(seven) & 1) << 7;
}

// Scale number `which` of the 4-bit scales at `in`.
GRID_FUNCTION uint32_t grid_scale(const uint8_t *in, uint32_t which)
{
    return in[which / 2] >> which % 2 * 4 & 15;
}

// Layout: f16 scale; for each 32 elements four 8-bit indices, 28 sign bits and a 4-bit scale.
GRID_FUNCTION struct grid_eight grid_iq2_xxs(const uint8_t *in, uint32_t i)
{
    const uint8_t *at = in + 2 + i / 4 * 8;
    const uint32_t rest = grid_word(at + 4, 4);
    const struct grid_eight e = {(0.5f + (float)(rest >> 28)) * 0.25f, grid_vector(hip_grid_iq2_xxs, at[i % 4]),
                                 grid_signs(rest >> i % 4 * 7 & 127)};
    return e;
}

// Layout: f16 scale, 32 pairs of a 9-bit index and 7 sign bits, 16 scales.
GRID_FUNCTION struct grid_eight grid_iq2_xs(const uint8_t *in, uint32_t i)
{
    const uint32_t both = grid_word(in + 2 + 2 * i, 2);
    const struct grid_eight e = {(0.5f + (float)grid_scale(in + 66, i / 2)) * 0.25f,
                                 grid_vector(hip_grid_iq2_xs, both & 511), grid_signs(both >> 9)};
    return e;
}

// Layout: f16 scale, 32 bytes of indices, 32 of signs, 8 with the upper two bits of each index, 16 scales.
GRID_FUNCTION struct grid_eight grid_iq2_s(const uint8_t *in, uint32_t i)
{
    const uint32_t which = in[2 + i] | (uint32_t)(in[66 + i / 4] >> i % 4 * 2 & 3) << 8;
    const struct grid_eight e = {(0.5f + (float)grid_scale(in + 74, i / 2)) * 0.25f, grid_vector(hip_grid_iq2_s, which),
                                 in[34 + i]};
    return e;
}

// Layout: f16 scale, 64 indices of vectors of four; for each 32 elements 28 sign bits and a 4-bit scale.
GRID_FUNCTION struct grid_eight grid_iq3_xxs(const uint8_t *in, uint32_t i)
{
    const uint32_t rest = grid_word(in + 66 + i / 4 * 4, 4);
    const uint32_t low = grid_vector(hip_grid_iq3_xxs, in[2 + 2 * i]);
    const uint32_t high = grid_vector(hip_grid_iq3_xxs, in[3 + 2 * i]);
    const struct grid_eight e = {(0.5f + (float)(rest >> 28)) * 0.5f, low | high << 12,
                                 grid_signs(rest >> i % 4 * 7 & 127)};
    return e;
}

// Layout: f16 scale, 64 bytes of indices of vectors of four, 8 with the upper bit of each, 32 of signs, 8 scales.
GRID_FUNCTION struct grid_eight grid_iq3_s(const uint8_t *in, uint32_t i)
{
    const uint32_t more = in[66 + i / 4] >> i % 4 * 2;
    const uint32_t low = grid_vector(hip_grid_iq3_s, in[2 + 2 * i] | (more & 1) << 8);
    const uint32_t high = grid_vector(hip_grid_iq3_s, in[3 + 2 * i] | (more & 2) << 7);
    const struct grid_eight e = {(float)(1 + 2 * grid_scale(in + 106, i / 4)), low | high << 12, in[74 + i]};
    return e;
}

// Layout: f16 scale, 32 bytes of indices; for each 32 elements the upper three bits of four indices, a 3-bit scale and
// the sign of the offset.
GRID_FUNCTION struct grid_eight grid_iq1_s(const uint8_t *in, uint32_t i)
{
    const uint32_t rest = grid_word(in + 34 + i / 4 * 2, 2);
    const struct grid_eight e = {(float)(2 * (rest >> 12 & 7) + 1),
                                 grid_vector(hip_grid_iq1, in[2 + i] | (rest >> i % 4 * 3 & 7) << 8), rest >> 15};
    return e;
}

// Layout: 32 bytes of indices, the upper three bits and the offset's sign for each, and four words with four 3-bit
// scales each. The upper four bits of these words form the f16 scale.
GRID_FUNCTION struct grid_eight grid_iq1_m(const uint8_t *in, uint32_t i)
{
    const uint32_t more = grid_scale(in + 32, i), scale = grid_word(in + 48 + i / 8 * 2, 2) >> i / 2 % 4 * 3 & 7;
    const struct grid_eight e = {(float)(2 * scale + 1), grid_vector(hip_grid_iq1, in[i] | (more & 7) << 8), more >> 3};
    return e;
}

// Group i of a block: elements 8 i to 8 i + 7.
GRID_FUNCTION struct grid_eight grid_eight_of(uint32_t type, const uint8_t *in, uint32_t i)
{
    switch (type) {
    case HIP_WEIGHT_IQ2_XXS: return grid_iq2_xxs(in, i);
    case HIP_WEIGHT_IQ2_XS: return grid_iq2_xs(in, i);
    case HIP_WEIGHT_IQ2_S: return grid_iq2_s(in, i);
    case HIP_WEIGHT_IQ3_XXS: return grid_iq3_xxs(in, i);
    case HIP_WEIGHT_IQ3_S: return grid_iq3_s(in, i);
    case HIP_WEIGHT_IQ1_S: return grid_iq1_s(in, i);
    default: return grid_iq1_m(in, i);
    }
}

// Element `k` of the group, in units of the block's scale.
GRID_FUNCTION float grid_number(uint32_t type, struct grid_eight e, uint32_t k)
{
    const bool three = type == HIP_WEIGHT_IQ3_XXS || type == HIP_WEIGHT_IQ3_S;
    const int32_t code = (int32_t)(three ? e.codes >> 3 * k & 7 : e.codes >> 2 * k & 3);
    if (type == HIP_WEIGHT_IQ1_S || type == HIP_WEIGHT_IQ1_M)
        return e.scale * ((float)(code - 1) + (e.signs ? -0.125f : 0.125f));
    const int32_t size = type == HIP_WEIGHT_IQ3_S     ? 2 * code + 1
                         : type == HIP_WEIGHT_IQ3_XXS ? 8 * code + 4 + 2 * (code == 7)
                                                      : 17 * code + 8 + (code == 2);
    return e.scale * (float)(e.signs >> k & 1 ? -size : size);
}

// The bits of a block's f16 scale.
GRID_FUNCTION uint32_t grid_half(uint32_t type, const uint8_t *in)
{
    if (type != HIP_WEIGHT_IQ1_M) return grid_word(in, 2);
    return in[49] >> 4 | (uint32_t)(in[51] & 240) | (uint32_t)(in[53] & 240) << 4 | (uint32_t)(in[55] & 240) << 8;
}

#endif
