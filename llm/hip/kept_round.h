// Rounding of keys and values by the rules of llm/hip/kept.h, for the CPU's kernels and the GPUs'. Who includes it
// defines KEPT_FUNCTION, what a function's definition begins with.
#ifndef LLM_HIP_KEPT_ROUND_H
#define LLM_HIP_KEPT_ROUND_H

#include <stdint.h>

#ifndef KEPT_FUNCTION
#define KEPT_FUNCTION static inline
#endif

KEPT_FUNCTION uint32_t kept_bits(float x)
{
    uint32_t bits;
    __builtin_memcpy(&bits, &x, sizeof bits);
    return bits;
}

KEPT_FUNCTION float kept_number(uint32_t bits)
{
    float x;
    __builtin_memcpy(&x, &bits, sizeof x);
    return x;
}

// Subnormal binary16 numbers are multiples of 2^-24, the spacing of binary32 at 0.5.
KEPT_FUNCTION uint16_t kept_half(float x)
{
    const uint32_t sign = kept_bits(x) >> 16 & 0x8000;
    float size = kept_number(kept_bits(x) & 0x7fffffff);
    size = size > 65504.0f ? 65504.0f : size;
    const uint32_t bits = kept_bits(size), large = (bits + 0xfff + (bits >> 13 & 1)) >> 13;
    const uint32_t small = kept_bits(size + 0.5f) - kept_bits(0.5f);
    return (uint16_t)(sign | (size < 0x1p-14f ? small : large - (112 << 10)));
}

KEPT_FUNCTION float kept_float(uint16_t half)
{
    const uint32_t sign = (uint32_t)(half & 0x8000) << 16, size = half & 0x7fff;
    const uint32_t small = kept_bits((float)(int32_t)size * 0x1p-24f), large = (size << 13) + (112 << 23);
    return kept_number(sign | (size < 0x400 ? small : large));
}

// An element of Q8 in a block with scale `s`.
KEPT_FUNCTION int8_t kept_byte(float x, float s)
{
    const float magic = 12582912.0f;  // 1.5 * 2^23: adding it rounds
    float q = s > 0 ? x / s : 0;
    q = q > 127.0f ? 127.0f : q < -127.0f ? -127.0f : q;
    return (int8_t)(kept_bits(q + magic) - 0x4b400000);
}

#endif
