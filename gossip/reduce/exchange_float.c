// Floats of the four types: their magnitudes, and rounding to them. libmycel has this file and exchange_exact.c, too,
// so neither may need the mathematical library.
#include <float.h>
#include <math.h>

#include "gossip/reduce/exchange_parts.h"

uint32_t exchange_element_bytes(uint32_t type)
{
    static const uint8_t bytes[EXCHANGE_TYPE_END] = {0, 4, 8, 2, 2, 4, 8};
    return type < EXCHANGE_TYPE_END ? bytes[type] : 0;
}

// ---- magnitudes ----

// The largest of all elements' bits but the sign's.
#define DEFINE_LARGEST(name, type, unsigned_bits)             \
    static type name(const uint8_t *in, uint64_t count)       \
    {                                                         \
        type largest = 0;                                     \
        for (uint64_t i = 0; i < count; i++) {                \
            type bits;                                        \
            memcpy(&bits, in + i * sizeof bits, sizeof bits); \
            bits &= (unsigned_bits);                          \
            largest = bits > largest ? bits : largest;        \
        }                                                     \
        return largest;                                       \
    }
DEFINE_LARGEST(largest_16, int16_t, INT16_MAX)
DEFINE_LARGEST(largest_32, int32_t, INT32_MAX)
DEFINE_LARGEST(largest_64, int64_t, INT64_MAX)

uint32_t exchange_float_magnitude(uint32_t type, const uint8_t *in, uint64_t count, bool nan_only)
{
    uint64_t largest, infinity;
    uint32_t digits;
    switch (type) {
    case EXCHANGE_F16: largest = (uint64_t)largest_16(in, count), digits = 10, infinity = 0x7c00; break;
    case EXCHANGE_BF16: largest = (uint64_t)largest_16(in, count), digits = 7, infinity = 0x7f80; break;
    case EXCHANGE_F32: largest = (uint64_t)largest_32(in, count), digits = 23, infinity = 0x7f800000; break;
    default: largest = (uint64_t)largest_64(in, count), digits = 52, infinity = UINT64_C(0x7ff0000000000000); break;
    }
    if (largest >= infinity + nan_only) return EXCHANGE_NOT_FINITE;
    return nan_only ? 0 : (uint32_t)(largest >> digits);
}

bool exchange_all_finite(uint32_t type, const uint8_t *in, uint64_t count)
{
    return exchange_float_magnitude(type, in, count, false) != EXCHANGE_NOT_FINITE;
}

// ---- rounding ----

// To `digits` digits, but no bit below 2^lowest: to the nearest, half to even.
static double round_exact(struct exchange_number e, int digits, int lowest)
{
    if (e.m == 0) return 0;
    const int length = 64 - __builtin_clzll(e.m);
    int drop = length - digits;
    if (lowest - e.exponent > drop) drop = lowest - e.exponent;
    if (drop > 64) return 0;
    if (drop > 0) {
        const uint64_t half = UINT64_C(1) << (drop - 1), kept = drop == 64 ? 0 : e.m >> drop;
        const uint64_t rest = e.m & (half | (half - 1));
        e.m = kept + (rest > half || (rest == half && kept & 1));
        e.exponent += drop;
    }
    const double v = (double)e.m * exchange_power(e.exponent < 1023 ? e.exponent : 1023);
    return e.negative ? -v : v;
}

static uint16_t bits_of_f16(double v)
{
    // 2^-112 moves the exponents of f16 to those of fp32, so subnormal numbers become subnormal.
    const float scaled = (float)(v * 0x1p-112);
    uint32_t bits;
    memcpy(&bits, &scaled, sizeof bits);
    const uint32_t most = (bits & 0x7fffffff) >> 13;
    return (uint16_t)(bits >> 16 & 0x8000) | (uint16_t)(most > 0x7c00 ? 0x7c00 : most);
}

bool exchange_put_number(uint32_t type, struct exchange_number e, uint8_t *out, uint64_t i)
{
    static const struct {
        int digits, lowest;
        double most;
    } forms[EXCHANGE_TYPE_END] = {[EXCHANGE_F16] = {11, -24, 65504},
                                  [EXCHANGE_BF16] = {8, -133, 0x1.fep127},
                                  [EXCHANGE_F32] = {24, -149, FLT_MAX},
                                  [EXCHANGE_F64] = {53, -1074, DBL_MAX}};
    const double v = round_exact(e, forms[type].digits, forms[type].lowest);
    const float narrow = (float)v;
    const uint16_t half = type == EXCHANGE_F16 ? bits_of_f16(v) : 0;
    switch (type) {
    case EXCHANGE_F16: memcpy(out + 2 * i, &half, 2); break;
    case EXCHANGE_BF16: memcpy(out + 2 * i, (const uint8_t *)&narrow + 2, 2); break;
    case EXCHANGE_F32: memcpy(out + 4 * i, &narrow, 4); break;
    default: memcpy(out + 8 * i, &v, 8); break;
    }
    return fabs(v) <= forms[type].most;
}

// To fewer digits: to the nearest, half to even. `normal` is the type's smallest number with all its digits.
static double round_digits(double v, int digits, double normal)
{
    double size = fabs(v);
    uint64_t bits;
    size = size > normal ? size : normal;
    memcpy(&bits, &size, sizeof bits);
    bits = (bits & UINT64_C(0x7ff0000000000000)) + ((uint64_t)(53 - digits) << 52) + (UINT64_C(1) << 51);
    memcpy(&size, &bits, sizeof size);
    return v + size - size;  // a sum of these has no digits to spare
}

bool exchange_put_doubles(uint32_t type, const double *restrict tile, uint32_t n, uint8_t *restrict out)
{
    bool good = true;
    for (uint32_t i = 0; i < n && type == EXCHANGE_F64; i++) good &= fabs(tile[i]) <= DBL_MAX;
    if (type == EXCHANGE_F64) memcpy(out, tile, n * sizeof *tile);
    for (uint32_t i = 0; i < n && type == EXCHANGE_F32; i++) {
        const float v = (float)tile[i];
        good &= fabsf(v) <= FLT_MAX;
        memcpy(out + 4 * i, &v, sizeof v);
    }
    for (uint32_t i = 0; i < n && type == EXCHANGE_BF16; i++) {
        const float v = (float)round_digits(tile[i], 8, 0x1p-126);
        good &= fabsf(v) <= FLT_MAX;
        memcpy(out + 2 * i, (const uint8_t *)&v + 2, 2);
    }
    for (uint32_t i = 0; i < n && type == EXCHANGE_F16; i++) {
        const double v = round_digits(tile[i], 11, 0x1p-14);
        const uint16_t bits = bits_of_f16(v);
        good &= fabs(v) <= 65504;
        memcpy(out + 2 * i, &bits, 2);
    }
    return good;
}

void exchange_put_nan(uint32_t type, uint32_t n, uint8_t *out)
{
    static const uint64_t quiet[EXCHANGE_TYPE_END] = {[EXCHANGE_F16] = 0x7e00,
                                                      [EXCHANGE_BF16] = 0x7fc0,
                                                      [EXCHANGE_F32] = 0x7fc00000,
                                                      [EXCHANGE_F64] = UINT64_C(0x7ff8000000000000)};
    const uint32_t bytes = exchange_element_bytes(type);
    for (uint32_t i = 0; i < n; i++) memcpy(out + i * bytes, &quiet[type], bytes);
}
