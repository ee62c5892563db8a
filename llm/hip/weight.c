#include "llm/hip/weight.h"

#include <string.h>

#include "core/check.h"
#define GRID(name, count) static const uint64_t name[count]
#define GRID_FUNCTION     static inline __attribute__((always_inline))
#include "llm/hip/grids.h"

// Dequantises whole blocks from `in`.
typedef void unpack_blocks(const uint8_t *in, uint32_t blocks, float *out);

static float float_of(uint32_t bits)
{
    float value;
    memcpy(&value, &bits, sizeof value);
    return value;
}

static uint16_t u16_at(const uint8_t *in)
{
    return (uint16_t)(in[0] | in[1] << 8);
}

float hip_weight_from_f16(uint16_t bits)
{
    const uint32_t sign = (uint32_t)(bits & 0x8000) << 16, exponent = bits & 0x7c00, rest = bits & 0x7fff;
    const float small = (float)rest * 0x1p-24f;  // subnormal: a multiple of 2^-24
    uint32_t small_bits;
    memcpy(&small_bits, &small, sizeof small_bits);
    const uint32_t moved = (rest << 13) + (112u << 23) + (exponent == 0x7c00 ? 112u << 23 : 0);
    return float_of(sign | (exponent ? moved : small_bits));
}

static float f16_at(const uint8_t *in)
{
    return hip_weight_from_f16(u16_at(in));
}

static void unpack_f32(const uint8_t *in, uint32_t blocks, float *out)
{
    memcpy(out, in, (size_t)blocks * sizeof *out);
}

static void unpack_f16(const uint8_t *in, uint32_t blocks, float *out)
{
    for (uint32_t i = 0; i < blocks; i++) out[i] = f16_at(in + 2 * (size_t)i);
}

static void unpack_bf16(const uint8_t *in, uint32_t blocks, float *out)
{
    for (uint32_t i = 0; i < blocks; i++) out[i] = float_of((uint32_t)u16_at(in + 2 * (size_t)i) << 16);
}

// f16 scale, 32 int8.
static void unpack_q8_0(const uint8_t *in, uint32_t blocks, float *out)
{
    for (; blocks; blocks--, in += 34, out += 32) {
        const float scale = f16_at(in);
        for (uint32_t i = 0; i < 32; i++) out[i] = scale * (float)(int8_t)in[2 + i];
    }
}

// f16 scale, 16 bytes: the low nibbles are elements 0 to 15, the high ones 16 to 31, with an offset of 8.
static void unpack_q4_0(const uint8_t *in, uint32_t blocks, float *out)
{
    for (; blocks; blocks--, in += 18, out += 32) {
        const float scale = f16_at(in);
        for (uint32_t i = 0; i < 16; i++) {
            out[i] = scale * (float)((in[2 + i] & 15) - 8);
            out[i + 16] = scale * (float)((in[2 + i] >> 4) - 8);
        }
    }
}

// f16 scale, f16 minimum, 16 bytes as above without the offset.
static void unpack_q4_1(const uint8_t *in, uint32_t blocks, float *out)
{
    for (; blocks; blocks--, in += 20, out += 32) {
        const float scale = f16_at(in), least = f16_at(in + 2);
        for (uint32_t i = 0; i < 16; i++) {
            out[i] = scale * (float)(in[4 + i] & 15) + least;
            out[i + 16] = scale * (float)(in[4 + i] >> 4) + least;
        }
    }
}

// f16 scale, the fifth bits of 32 elements, 16 bytes of 4-bit parts; the offset is 16.
static void unpack_q5_0(const uint8_t *in, uint32_t blocks, float *out)
{
    for (; blocks; blocks--, in += 22, out += 32) {
        const float scale = f16_at(in);
        const uint32_t fifth = u16_at(in + 2) | (uint32_t)u16_at(in + 4) << 16;
        for (uint32_t i = 0; i < 16; i++) {
            const int low = (in[6 + i] & 15) | (int)(fifth >> i & 1) << 4;
            const int high = in[6 + i] >> 4 | (int)(fifth >> (i + 16) & 1) << 4;
            out[i] = scale * (float)(low - 16);
            out[i + 16] = scale * (float)(high - 16);
        }
    }
}

// Q4_1 with the fifth bits before the 4-bit parts.
static void unpack_q5_1(const uint8_t *in, uint32_t blocks, float *out)
{
    for (; blocks; blocks--, in += 24, out += 32) {
        const float scale = f16_at(in), least = f16_at(in + 2);
        const uint32_t fifth = u16_at(in + 4) | (uint32_t)u16_at(in + 6) << 16;
        for (uint32_t i = 0; i < 32; i++) {
            const int number = (in[8 + i % 16] >> (i / 16 * 4) & 15) | (int)(fifth >> i & 1) << 4;
            out[i] = scale * (float)number + least;
        }
    }
}

// 6-bit scale and minimum of sub-block `i` of 8. Those of the first four are in the low bits of bytes 0 to 3 and 4 to
// 7. For the others, bytes 8 to 11 have the low four bits, and the top bits of the first eight bytes the rest.
static void q4_k_scale(const uint8_t *packed, uint32_t i, uint32_t *scale, uint32_t *least)
{
    if (i < 4) {
        *scale = packed[i] & 63;
        *least = packed[i + 4] & 63;
        return;
    }
    *scale = (packed[i + 4] & 15u) | (uint32_t)(packed[i - 4] >> 6) << 4;
    *least = (uint32_t)(packed[i + 4] >> 4) | (uint32_t)(packed[i] >> 6) << 4;
}

// f16 scale of the scales, f16 scale of the minimums, 12 bytes with both, 128 bytes of 4-bit integers: each 32 bytes
// have two sub-blocks of 32, the first in the low nibbles.
static void unpack_q4_k(const uint8_t *in, uint32_t blocks, float *out)
{
    for (; blocks; blocks--, in += 144, out += 256) {
        const float scales = f16_at(in), leasts = f16_at(in + 2);
        for (uint32_t sub = 0; sub < 8; sub++) {
            uint32_t scale, least;
            q4_k_scale(in + 4, sub, &scale, &least);
            const float each = scales * (float)scale, below = leasts * (float)least;
            const uint8_t *bytes = in + 16 + 32 * (sub / 2);
            const uint32_t shift = 4 * (sub & 1);
            for (uint32_t i = 0; i < 32; i++) out[32 * sub + i] = each * (float)(int)(bytes[i] >> shift & 15) - below;
        }
    }
}

// Q4_K with 32 bytes of fifth bits before the integers: bit `sub` of byte i belongs to element i of that sub-block.
static void unpack_q5_k(const uint8_t *in, uint32_t blocks, float *out)
{
    for (; blocks; blocks--, in += 176, out += 256) {
        const float scales = f16_at(in), leasts = f16_at(in + 2);
        for (uint32_t sub = 0; sub < 8; sub++) {
            uint32_t scale, least;
            q4_k_scale(in + 4, sub, &scale, &least);
            const float each = scales * (float)scale, below = leasts * (float)least;
            const uint8_t *bytes = in + 48 + 32 * (sub / 2);
            for (uint32_t i = 0; i < 32; i++) {
                const int number = (bytes[i] >> (4 * (sub & 1)) & 15) | (in[16 + i] >> sub & 1) << 4;
                out[32 * sub + i] = each * (float)number - below;
            }
        }
    }
}

// 16 bytes, each with the scale and the minimum of 16 elements, 64 bytes of 2-bit integers, f16 scales of both. Each 32
// bytes have four runs of 32 elements.
static void unpack_q2_k(const uint8_t *in, uint32_t blocks, float *out)
{
    for (; blocks; blocks--, in += 84, out += 256) {
        const float scales = f16_at(in + 80), leasts = f16_at(in + 82);
        for (uint32_t i = 0; i < 256; i++) {
            const uint8_t both = in[i / 16];
            const int number = in[16 + i / 128 * 32 + i % 32] >> (i / 32 % 4 * 2) & 3;
            out[i] = scales * (float)(both & 15) * (float)number - leasts * (float)(both >> 4);
        }
    }
}

// 6-bit scale `i` of 16, with an offset of 32. Eight bytes have the low four bits, of scales 0 to 7 in the low nibbles
// and of 8 to 15 in the high ones; four more bytes have the upper two bits of each.
static int q3_k_scale(const uint8_t *packed, uint32_t i)
{
    return ((packed[i % 8] >> (i / 8 * 4) & 15) | (packed[8 + i % 4] >> (i / 4 * 2) & 3) << 4) - 32;
}

// 32 bytes of third bits, 64 of 2-bit parts in Q2_K's order, 12 of scales, f16 scale of the scales; the offset is 4.
static void unpack_q3_k(const uint8_t *in, uint32_t blocks, float *out)
{
    for (; blocks; blocks--, in += 110, out += 256) {
        const float scales = f16_at(in + 108);
        for (uint32_t i = 0; i < 256; i++) {
            const int low = in[32 + i / 128 * 32 + i % 32] >> (i / 32 % 4 * 2) & 3, high = in[i % 32] >> (i / 32) & 1;
            out[i] = scales * (float)q3_k_scale(in + 96, i / 16) * (float)((low | high << 2) - 4);
        }
    }
}

const int8_t hip_weight_iq4[16] = {-127, -104, -83, -65, -49, -35, -22, -10, 1, 13, 25, 38, 53, 69, 89, 113};
const int8_t hip_weight_mxfp4[16] = {0, 1, 2, 3, 4, 6, 8, 12, 0, -1, -2, -3, -4, -6, -8, -12};

// Looks up 16 bytes of 4-bit codes, in Q4_0's order.
static void unpack_values(const uint8_t *in, const int8_t values[16], float scale, float *out)
{
    for (uint32_t i = 0; i < 32; i++) out[i] = scale * (float)values[in[i % 16] >> (i / 16 * 4) & 15];
}

static void unpack_iq4_nl(const uint8_t *in, uint32_t blocks, float *out)
{
    for (; blocks; blocks--, in += 18, out += 32) unpack_values(in + 2, hip_weight_iq4, f16_at(in), out);
}

// f16 scale of the scales, the upper two bits of eight scales, 4 bytes with their lower four bits, 128 bytes of codes;
// the scales' offset is 32.
static void unpack_iq4_xs(const uint8_t *in, uint32_t blocks, float *out)
{
    for (; blocks; blocks--, in += 136, out += 256)
        for (uint32_t sub = 0; sub < 8; sub++) {
            const int low = in[4 + sub / 2] >> (sub % 2 * 4) & 15, high = u16_at(in + 2) >> (2 * sub) & 3;
            const float scale = f16_at(in) * (float)((low | high << 4) - 32);
            unpack_values(in + 8 + 16 * sub, hip_weight_iq4, scale, out + 32 * sub);
        }
}

// Power-of-two scale: its exponent, biased by 128 instead of 127 since the table's values are doubled; 16 bytes of
// codes.
static void unpack_mxfp4(const uint8_t *in, uint32_t blocks, float *out)
{
    for (; blocks; blocks--, in += 17, out += 32) {
        const uint32_t bits = in[0] < 2 ? 0x00200000u << in[0] : (in[0] - 1u) << 23;
        unpack_values(in + 1, hip_weight_mxfp4, float_of(bits), out);
    }
}

// 128 bytes with the low four bits, 64 with the high two, 16 int8 scales, f16 scale of the scales; the offset is 32.
// Each half of a block has 128 elements in four runs of 32, which share 64 bytes of low bits and 32 of high ones.
static void unpack_q6_k(const uint8_t *in, uint32_t blocks, float *out)
{
    for (; blocks; blocks--, in += 210, out += 256) {
        const float scales = f16_at(in + 208);
        for (uint32_t run = 0; run < 8; run++) {
            const uint32_t half = run / 4, part = run % 4;
            const uint8_t *low = in + 64 * half + 32 * (part & 1), *high = in + 128 + 32 * half;
            const uint8_t *scale = in + 192 + 2 * run;
            const uint32_t low_shift = 4 * (part / 2), high_shift = 2 * part;
            for (uint32_t i = 0; i < 32; i++) {
                const int number = (low[i] >> low_shift & 15) | (high[i] >> high_shift & 3) << 4;
                out[32 * run + i] = scales * (float)(int8_t)scale[i / 16] * (float)(number - 32);
            }
        }
    }
}

// fp32 scale, 256 int8, and 32 bytes with their sums, which aren't needed.
static void unpack_q8_k(const uint8_t *in, uint32_t blocks, float *out)
{
    for (; blocks; blocks--, in += 292, out += 256) {
        float scale;
        memcpy(&scale, in, sizeof scale);
        for (uint32_t i = 0; i < 256; i++) out[i] = scale * (float)(int8_t)in[4 + i];
    }
}

// Ternary elements, five per byte: byte / 256 is a fraction whose base-3 digits they are. 32 bytes, 16 bytes, and 4
// bytes with four elements each; f16 scale. A run of elements has the same digit of consecutive bytes.
static void unpack_tq1_0(const uint8_t *in, uint32_t blocks, float *out)
{
    static const uint8_t powers[5] = {1, 3, 9, 27, 81};
    for (; blocks; blocks--, in += 54, out += 256) {
        const float scale = f16_at(in + 52);
        for (uint32_t i = 0; i < 256; i++) {
            const uint32_t run = i < 160 ? 32 : i < 240 ? 16 : 4, first = i < 160 ? 0 : i < 240 ? 160 : 240;
            const uint32_t byte = first / 5 + (i - first) % run;
            const uint8_t rest = (uint8_t)(in[byte] * powers[(i - first) / run]);
            out[i] = scale * (float)((rest * 3 >> 8) - 1);
        }
    }
}

// 64 bytes of 2-bit integers in Q2_K's order, with an offset of 1; f16 scale.
static void unpack_tq2_0(const uint8_t *in, uint32_t blocks, float *out)
{
    for (; blocks; blocks--, in += 66, out += 256) {
        const float scale = f16_at(in + 64);
        for (uint32_t i = 0; i < 256; i++)
            out[i] = scale * (float)((in[i / 128 * 32 + i % 32] >> (i / 32 % 4 * 2) & 3) - 1);
    }
}

// Half the value of an unsigned FP8 E4M3 scale, since the table's values are doubled.
static float small_scale(uint32_t bits)
{
    const uint32_t exponent = bits >> 3 & 15, rest = bits & 7;
    if (bits == 0x7f) return 0;  // as in llama.cpp
    return exponent ? float_of((exponent + 119) << 23 | rest << 20) : (float)rest * 0x1p-10f;
}

// Four scales, then 8 bytes of MXFP4's codes for each, the low nibbles first.
static void unpack_nvfp4(const uint8_t *in, uint32_t blocks, float *out)
{
    for (; blocks; blocks--, in += 36, out += 64)
        for (uint32_t i = 0; i < 64; i++) {
            const uint32_t part = i / 16, which = in[4 + 8 * part + i % 8] >> (i / 8 % 2 * 4) & 15;
            out[i] = small_scale(in[part]) * (float)hip_weight_mxfp4[which];
        }
}

static inline __attribute__((always_inline)) void unpack_grid(enum hip_weight_type type, uint32_t size,
                                                              const uint8_t *in, uint32_t blocks, float *out)
{
    for (; blocks; blocks--, in += size, out += 256) {
        const float scale = hip_weight_from_f16((uint16_t)grid_half(type, in));
        for (uint32_t i = 0; i < 32; i++) {
            const struct grid_eight e = grid_eight_of(type, in, i);
            for (uint32_t k = 0; k < 8; k++) out[8 * i + k] = scale * grid_number(type, e, k);
        }
    }
}

#define UNPACK_GRID(name, type, size)                                         \
    static void unpack_##name(const uint8_t *in, uint32_t blocks, float *out) \
    {                                                                         \
        unpack_grid(HIP_WEIGHT_##type, size, in, blocks, out);                \
    }
UNPACK_GRID(iq2_xxs, IQ2_XXS, 66)
UNPACK_GRID(iq2_xs, IQ2_XS, 74)
UNPACK_GRID(iq2_s, IQ2_S, 82)
UNPACK_GRID(iq3_xxs, IQ3_XXS, 98)
UNPACK_GRID(iq3_s, IQ3_S, 110)
UNPACK_GRID(iq1_s, IQ1_S, 50)
UNPACK_GRID(iq1_m, IQ1_M, 56)

static const struct format {
    const char *name;
    uint32_t block, size;  // elements and bytes per block
    unpack_blocks *unpack;
} formats[HIP_WEIGHT_TYPES] = {
    [HIP_WEIGHT_F32] = {"F32", 1, 4, unpack_f32},
    [HIP_WEIGHT_F16] = {"F16", 1, 2, unpack_f16},
    [HIP_WEIGHT_BF16] = {"BF16", 1, 2, unpack_bf16},
    [HIP_WEIGHT_Q8_0] = {"Q8_0", 32, 34, unpack_q8_0},
    [HIP_WEIGHT_Q4_0] = {"Q4_0", 32, 18, unpack_q4_0},
    [HIP_WEIGHT_Q4_1] = {"Q4_1", 32, 20, unpack_q4_1},
    [HIP_WEIGHT_Q5_0] = {"Q5_0", 32, 22, unpack_q5_0},
    [HIP_WEIGHT_Q4_K] = {"Q4_K", 256, 144, unpack_q4_k},
    [HIP_WEIGHT_Q6_K] = {"Q6_K", 256, 210, unpack_q6_k},
    [HIP_WEIGHT_Q5_1] = {"Q5_1", 32, 24, unpack_q5_1},
    [HIP_WEIGHT_Q5_K] = {"Q5_K", 256, 176, unpack_q5_k},
    [HIP_WEIGHT_Q3_K] = {"Q3_K", 256, 110, unpack_q3_k},
    [HIP_WEIGHT_Q2_K] = {"Q2_K", 256, 84, unpack_q2_k},
    [HIP_WEIGHT_IQ4_NL] = {"IQ4_NL", 32, 18, unpack_iq4_nl},
    [HIP_WEIGHT_IQ4_XS] = {"IQ4_XS", 256, 136, unpack_iq4_xs},
    [HIP_WEIGHT_MXFP4] = {"MXFP4", 32, 17, unpack_mxfp4},
    [HIP_WEIGHT_IQ2_XXS] = {"IQ2_XXS", 256, 66, unpack_iq2_xxs},
    [HIP_WEIGHT_IQ2_XS] = {"IQ2_XS", 256, 74, unpack_iq2_xs},
    [HIP_WEIGHT_IQ2_S] = {"IQ2_S", 256, 82, unpack_iq2_s},
    [HIP_WEIGHT_IQ3_XXS] = {"IQ3_XXS", 256, 98, unpack_iq3_xxs},
    [HIP_WEIGHT_IQ3_S] = {"IQ3_S", 256, 110, unpack_iq3_s},
    [HIP_WEIGHT_IQ1_S] = {"IQ1_S", 256, 50, unpack_iq1_s},
    [HIP_WEIGHT_IQ1_M] = {"IQ1_M", 256, 56, unpack_iq1_m},
    [HIP_WEIGHT_Q8_K] = {"Q8_K", 256, 292, unpack_q8_k},
    [HIP_WEIGHT_TQ1_0] = {"TQ1_0", 256, 54, unpack_tq1_0},
    [HIP_WEIGHT_TQ2_0] = {"TQ2_0", 256, 66, unpack_tq2_0},
    [HIP_WEIGHT_NVFP4] = {"NVFP4", 64, 36, unpack_nvfp4},
};

static const struct format *format_of(enum hip_weight_type type)
{
    check((uint32_t)type < HIP_WEIGHT_TYPES);
    return &formats[type];
}

const char *hip_weight_name(enum hip_weight_type type)
{
    return format_of(type)->name;
}

uint32_t hip_weight_block(enum hip_weight_type type)
{
    return format_of(type)->block;
}

uint32_t hip_weight_block_size(enum hip_weight_type type)
{
    return format_of(type)->size;
}

size_t hip_weight_row_size(enum hip_weight_type type, uint32_t columns)
{
    const struct format *f = format_of(type);
    check(columns % f->block == 0);
    return (size_t)(columns / f->block) * f->size;
}

const void *hip_weight_row(const struct hip_weight *w, uint32_t row)
{
    check(row < w->rows);
    if (w->pairs) {
        const uint32_t head = w->rows / w->pairs, inside = row % head, half = head / 2;
        row += 2 * (inside % half) + inside / half - inside;
    }
    return (const uint8_t *)w->data + row * hip_weight_row_size(w->type, w->columns);
}

void hip_weight_unpack(enum hip_weight_type type, const void *row, uint32_t first, uint32_t count, float *out)
{
    const struct format *f = format_of(type);
    check(first % f->block == 0 && count % f->block == 0);
    f->unpack((const uint8_t *)row + (size_t)(first / f->block) * f->size, count / f->block, out);
}
