// Quantisation blocks of frozen integer matrices, as the integers and scales of docs/specs/numerics.md. Matrices
// lie on the device as in their file; a row may be in shared memory, too.
#ifndef LLM_HIP_GPU_KERNELS_BLOCKS_H
#define LLM_HIP_GPU_KERNELS_BLOCKS_H

#include "llm/hip/gpu/gpu_args.h"
#include "llm/hip/gpu/kernels/target.h"
#include "llm/hip/gpu/kernels/weights.h"

#define ANSWER_TYPES(X)  \
    X(HIP_WEIGHT_Q4_0)   \
    X(HIP_WEIGHT_Q4_1)   \
    X(HIP_WEIGHT_Q5_0)   \
    X(HIP_WEIGHT_Q8_0)   \
    X(HIP_WEIGHT_Q4_K)   \
    X(HIP_WEIGHT_Q5_1)   \
    X(HIP_WEIGHT_Q5_K)   \
    X(HIP_WEIGHT_Q3_K)   \
    X(HIP_WEIGHT_IQ4_NL) \
    X(HIP_WEIGHT_IQ4_XS) \
    X(HIP_WEIGHT_MXFP4)  \
    X(HIP_WEIGHT_Q6_K)

struct answer_numbers {
    uint32_t w[8];  // four int8 each
    float scale, least;
    int32_t halves[2];  // Q3_K, Q6_K: the scale of each half
};

// Reads 16 bits. Blocks have an even size, except MXFP4's, so 16-bit words are aligned.
GPU_DEVICE uint32_t answer_half(const uint8_t *in)
{
    return *(const uint16_t *)in;
}

GPU_DEVICE uint32_t answer_word(const uint8_t *in)
{
    return answer_half(in) | answer_half(in + 2) << 16;
}

GPU_DEVICE void answer_nibbles(answer_numbers &n, const uint8_t *in)
{
#pragma unroll
    for (uint32_t i = 0; i < 4; i++) {
        const uint32_t word = answer_word(in + 4 * i);
        n.w[i] = word & 0x0f0f0f0f;
        n.w[i + 4] = word >> 4 & 0x0f0f0f0f;
    }
}

// Spreads bits 0 to 3 to bit 4 of each byte.
GPU_DEVICE uint32_t answer_fifth(uint32_t bits)
{
    return ((bits & 15) * 0x00204081 & 0x01010101) << 4;
}

// Looks up the values of 16 bytes of 4-bit codes.
template <hip_weight_type TYPE> GPU_DEVICE void answer_values(answer_numbers &n, const uint8_t *in)
{
#pragma unroll
    for (uint32_t i = 0; i < 8; i++) {
        n.w[i] = 0;
#pragma unroll
        for (uint32_t k = 0; k < 4; k++) {
            const uint32_t which = in[4 * (i % 4) + k] >> (i / 4 * 4) & 15;
            const int32_t value = TYPE == HIP_WEIGHT_MXFP4 ? weight_mxfp4(which) : weight_iq4(which);
            n.w[i] |= (uint32_t)(value & 255) << 8 * k;
        }
    }
}

// One of the eight parts of a superblock of 256.
template <hip_weight_type TYPE> GPU_DEVICE answer_numbers answer_read_part(const uint8_t *row, uint32_t b)
{
    answer_numbers n = {};
    const uint32_t part = b % 8;
    if constexpr (TYPE == HIP_WEIGHT_Q4_K) {
        const uint8_t *in = row + (size_t)(b / 8) * 144;
        const weight_part of = weight_part_of(in + 4, part);
        n.scale = weight_half(answer_half(in)) * (float)of.scale;
        n.least = -(weight_half(answer_half(in + 2)) * (float)of.least);
#pragma unroll
        for (uint32_t i = 0; i < 8; i++)
            n.w[i] = answer_word(in + 16 + part / 2 * 32 + 4 * i) >> part % 2 * 4 & 0x0f0f0f0f;
    } else if constexpr (TYPE == HIP_WEIGHT_IQ4_XS) {
        const uint8_t *in = row + (size_t)(b / 8) * 136;
        n.scale = weight_half(answer_half(in)) * (float)weight_iq4_scale(in, part);
        answer_values<TYPE>(n, in + 8 + 16 * part);
    } else if constexpr (TYPE == HIP_WEIGHT_Q5_K) {
        const uint8_t *in = row + (size_t)(b / 8) * 176;
        const weight_part of = weight_part_of(in + 4, part);
        n.scale = weight_half(answer_half(in)) * (float)of.scale;
        n.least = -(weight_half(answer_half(in + 2)) * (float)of.least);
#pragma unroll
        for (uint32_t i = 0; i < 8; i++)
            n.w[i] = (answer_word(in + 48 + part / 2 * 32 + 4 * i) >> part % 2 * 4 & 0x0f0f0f0f) |
                     (answer_word(in + 16 + 4 * i) >> part & 0x01010101) << 4;
    } else if constexpr (TYPE == HIP_WEIGHT_Q3_K) {
        const uint8_t *in = row + (size_t)(b / 8) * 110, *low = in + 32 + part / 4 * 32;
        n.scale = weight_half(answer_half(in + 108));
        n.halves[0] = weight_q3_scale(in + 96, 2 * part);
        n.halves[1] = weight_q3_scale(in + 96, 2 * part + 1);
#pragma unroll
        for (uint32_t i = 0; i < 8; i++) {
            const uint32_t word = (answer_word(low + 4 * i) >> 2 * (part % 4) & 0x03030303) |
                                  (answer_word(in + 4 * i) >> part & 0x01010101) << 2;
            n.w[i] = ((word | 0x80808080) - 0x04040404) ^ 0x80808080;  // subtracts 4 from each byte
        }
    } else {
        const uint8_t *in = row + (size_t)(b / 8) * 210;
        const uint8_t *low = in + part / 4 * 64 + part % 2 * 32, *high = in + 128 + part / 4 * 32;
        n.scale = weight_half(answer_half(in + 208));
        n.halves[0] = (int8_t)in[192 + 2 * part];
        n.halves[1] = (int8_t)in[193 + 2 * part];
#pragma unroll
        for (uint32_t i = 0; i < 8; i++) {
            const uint32_t word = (answer_word(low + 4 * i) >> part % 4 / 2 * 4 & 0x0f0f0f0f) |
                                  (answer_word(high + 4 * i) >> 2 * (part % 4) & 0x03030303) << 4;
            n.w[i] = ((word | 0x80808080) - 0x20202020) ^ 0x80808080;  // subtracts 32 from each byte
        }
    }
    return n;
}

template <hip_weight_type TYPE> GPU_DEVICE answer_numbers answer_read(const uint8_t *row, uint32_t b)
{
    answer_numbers n = {};
    if constexpr (TYPE == HIP_WEIGHT_Q4_0) {
        const uint8_t *in = row + (size_t)b * 18;
        n.scale = weight_half(answer_half(in));
        answer_nibbles(n, in + 2);
    } else if constexpr (TYPE == HIP_WEIGHT_Q4_1) {
        const uint8_t *in = row + (size_t)b * 20;
        n.scale = weight_half(answer_half(in));
        n.least = weight_half(answer_half(in + 2));
        answer_nibbles(n, in + 4);
    } else if constexpr (TYPE == HIP_WEIGHT_Q5_0) {
        const uint8_t *in = row + (size_t)b * 22;
        const uint32_t high = answer_word(in + 2);
        n.scale = weight_half(answer_half(in));
        answer_nibbles(n, in + 6);
#pragma unroll
        for (uint32_t i = 0; i < 8; i++) n.w[i] |= answer_fifth(high >> 4 * i);
    } else if constexpr (TYPE == HIP_WEIGHT_Q5_1) {
        const uint8_t *in = row + (size_t)b * 24;
        const uint32_t high = answer_word(in + 4);
        n.scale = weight_half(answer_half(in));
        n.least = weight_half(answer_half(in + 2));
        answer_nibbles(n, in + 8);
#pragma unroll
        for (uint32_t i = 0; i < 8; i++) n.w[i] |= answer_fifth(high >> 4 * i);
    } else if constexpr (TYPE == HIP_WEIGHT_IQ4_NL) {
        const uint8_t *in = row + (size_t)b * 18;
        n.scale = weight_half(answer_half(in));
        answer_values<TYPE>(n, in + 2);
    } else if constexpr (TYPE == HIP_WEIGHT_MXFP4) {
        const uint8_t *in = row + (size_t)b * 17;
        n.scale = weight_power(in[0]);
        answer_values<TYPE>(n, in + 1);
    } else if constexpr (TYPE == HIP_WEIGHT_Q8_0) {
        const uint8_t *in = row + (size_t)b * 34;
        n.scale = weight_half(answer_half(in));
#pragma unroll
        for (uint32_t i = 0; i < 8; i++) n.w[i] = answer_word(in + 2 + 4 * i);
    } else {
        return answer_read_part<TYPE>(row, b);
    }
    return n;
}

#define ANSWER_READ(TYPE) \
    case TYPE: return answer_read<TYPE>(row, b);

GPU_DEVICE answer_numbers answer_read_any(uint32_t type, const uint8_t *row, uint32_t b)
{
    switch (type) {
        ANSWER_TYPES(ANSWER_READ)
    default: return {};
    }
}

// One load of 16 bytes.
struct alignas(16) gpu_sixteen {
    uint32_t v[4];
};

// Blocks 2 * pair and 2 * pair + 1 of Q4_K or Q5_K, which share their bytes. `row` is at a multiple of 16.
template <hip_weight_type TYPE> GPU_DEVICE void answer_read_pair(const uint8_t *row, uint32_t pair, answer_numbers n[2])
{
    constexpr bool FIFTH = TYPE == HIP_WEIGHT_Q5_K;
    const gpu_sixteen *in = (const gpu_sixteen *)row + pair / 4 * (FIFTH ? 11 : 9);
    const gpu_sixteen *numbers = in + (FIFTH ? 3 : 1) + pair % 4 * 2;
    const gpu_sixteen head = in[0], low[2] = {numbers[0], numbers[1]};
    const gpu_sixteen high[2] = {FIFTH ? in[1] : gpu_sixteen{}, FIFTH ? in[2] : gpu_sixteen{}};
    // weight_part_of, for four blocks at once.
    const bool late = pair % 4 >= 2;
    const uint32_t scales = late ? (head.v[3] & 0x0f0f0f0f) | (head.v[1] >> 2 & 0x30303030) : head.v[1] & 0x3f3f3f3f;
    const uint32_t leasts =
        late ? (head.v[3] >> 4 & 0x0f0f0f0f) | (head.v[2] >> 2 & 0x30303030) : head.v[2] & 0x3f3f3f3f;
    const float scale = weight_half(head.v[0] & 0xffff), least = weight_half(head.v[0] >> 16);
#pragma unroll
    for (uint32_t k = 0; k < 2; k++) {
        const uint32_t part = pair % 4 * 2 + k;
        n[k].scale = scale * (float)(scales >> part % 4 * 8 & 255);
        n[k].least = -(least * (float)(leasts >> part % 4 * 8 & 255));
        n[k].halves[0] = n[k].halves[1] = 0;
#pragma unroll
        for (uint32_t i = 0; i < 8; i++)
            n[k].w[i] = (low[i / 4].v[i % 4] >> 4 * k & 0x0f0f0f0f) | (high[i / 4].v[i % 4] >> part & 0x01010101) << 4;
    }
}

GPU_DEVICE bool answer_has_least(uint32_t type)
{
    return type == HIP_WEIGHT_Q4_1 || type == HIP_WEIGHT_Q5_1 || type == HIP_WEIGHT_Q4_K || type == HIP_WEIGHT_Q5_K;
}

GPU_DEVICE bool answer_has_halves(uint32_t type)
{
    return type == HIP_WEIGHT_Q3_K || type == HIP_WEIGHT_Q6_K;
}

// Dot product of a block of the matrix and one of activations.
GPU_DEVICE int32_t answer_sum(uint32_t type, const answer_numbers &n, const gpu_answer_block &x)
{
    int32_t sums[2] = {0, 0};
#pragma unroll
    for (uint32_t i = 0; i < 8; i++) sums[i / 4] = gpu_dot(n.w[i], x.q[i], sums[i / 4]);
    if (answer_has_halves(type)) return sums[0] * n.halves[0] + sums[1] * n.halves[1];
    // The file stores these types' integers with an offset.
    const int32_t more = type == HIP_WEIGHT_Q4_0 ? 8 : type == HIP_WEIGHT_Q5_0 ? 16 : 0;
    return sums[0] + sums[1] - more * x.total;
}

#endif
