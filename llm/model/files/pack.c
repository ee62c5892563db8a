#include "llm/model/files/pack.h"

#include <math.h>
#include <string.h>

#include "core/check.h"

static uint32_t bits_of(float value)
{
    uint32_t bits;
    memcpy(&bits, &value, sizeof bits);
    return bits;
}

static void put_u16(uint8_t *out, uint32_t bits)
{
    out[0] = (uint8_t)bits;
    out[1] = (uint8_t)(bits >> 8);
}

static uint32_t f16_of(float value)
{
    const uint32_t sign = bits_of(value) >> 16 & 0x8000, size = bits_of(value) & 0x7fffffff;
    if (size >= 0x47800000) return sign | (size > 0x7f800000 ? 0x7e00 : 0x7c00);
    // Below 2^-14 the last place is 2^-24, and so it is of numbers from 0.5 to 1: the sum is rounded there.
    if (size < 0x38800000) return sign | (bits_of(fabsf(value) + 0.5f) - bits_of(0.5f));
    return sign | ((size - (112u << 23) + 0xfff + (size >> 13 & 1)) >> 13);
}

static bool pack_f16(const float *numbers, uint32_t count, uint8_t *out)
{
    bool finite = true;
    for (uint32_t i = 0; i < count; i++) {
        const uint32_t bits = f16_of(numbers[i]);
        finite &= (bits & 0x7c00) != 0x7c00;
        put_u16(out + 2 * (size_t)i, bits);
    }
    return finite;
}

static bool pack_bf16(const float *numbers, uint32_t count, uint8_t *out)
{
    bool finite = true;
    for (uint32_t i = 0; i < count; i++) {
        const uint32_t bits = bits_of(numbers[i]), rounded = bits + 0x7fff + (bits >> 16 & 1);
        finite &= (rounded & 0x7f800000) != 0x7f800000 && (bits & 0x7f800000) != 0x7f800000;
        put_u16(out + 2 * (size_t)i, rounded >> 16);
    }
    return finite;
}

static bool pack_f32(const float *numbers, uint32_t count, uint8_t *out)
{
    bool finite = true;
    for (uint32_t i = 0; i < count; i++) {
        const uint32_t bits = bits_of(numbers[i]);
        finite &= (bits & 0x7f800000) != 0x7f800000;
        put_u16(out + 4 * (size_t)i, bits);
        put_u16(out + 4 * (size_t)i + 2, bits >> 16);
    }
    return finite;
}

static bool pack_q8_0(const float *numbers, uint32_t count, uint8_t *out)
{
    bool finite = true;
    for (; count; count -= 32, numbers += 32, out += 34) {
        float largest = 0;
        for (uint32_t i = 0; i < 32; i++) {
            finite &= isfinite(numbers[i]) != 0;
            if (fabsf(numbers[i]) > largest) largest = fabsf(numbers[i]);
        }
        const float scale = largest / 127, inverse = scale > 0 ? 1 / scale : 0;
        finite &= pack_f16(&scale, 1, out);
        for (uint32_t i = 0; finite && i < 32; i++) out[2 + i] = (uint8_t)(int8_t)roundf(numbers[i] * inverse);
    }
    return finite;
}

bool pack_can(enum hip_weight_type type)
{
    return type == HIP_WEIGHT_F32 || type == HIP_WEIGHT_F16 || type == HIP_WEIGHT_BF16 || type == HIP_WEIGHT_Q8_0;
}

bool pack_numbers(enum hip_weight_type type, const float *numbers, uint32_t count, uint8_t *out)
{
    check(pack_can(type) && count % hip_weight_block(type) == 0);
    switch (type) {
    case HIP_WEIGHT_F32: return pack_f32(numbers, count, out);
    case HIP_WEIGHT_F16: return pack_f16(numbers, count, out);
    case HIP_WEIGHT_BF16: return pack_bf16(numbers, count, out);
    default: return pack_q8_0(numbers, count, out);
    }
}
