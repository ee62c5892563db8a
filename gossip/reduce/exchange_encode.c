// Elements to integers on the common grid. A program may change its vector meanwhile, so every element is held to the
// limits that the magnitudes promised.
#include <math.h>
#ifdef __SSE2__
#include <emmintrin.h>
#elif defined(__aarch64__)
#include <arm_neon.h>
#endif

#include "core/check.h"
#include "gossip/reduce/exchange_parts.h"

// ---- magnitudes ----

// The least b with -2^b <= x < 2^b for all elements.
static uint32_t integer_magnitude(uint32_t type, const uint8_t *in, uint64_t count)
{
    uint64_t any = 0;
    for (uint64_t i = 0; i < count; i++) {
        int64_t v;
        int32_t narrow;
        if (type == EXCHANGE_I32)
            memcpy(&narrow, in + 4 * i, sizeof narrow), v = narrow;
        else
            memcpy(&v, in + 8 * i, sizeof v);
        any |= (uint64_t)(v ^ v >> 63);
    }
    return any ? 64 - (uint32_t)__builtin_clzll(any) : 0;
}

void exchange_measure(const struct all_reduce *x, const void *in, uint64_t count, uint8_t *magnitudes)
{
    const uint32_t block = exchange_block(x), bytes = exchange_element_bytes(x->type);
    const uint8_t *data = in;
    for (uint64_t at = 0, i = 0; at < count || i == 0; at += block, i++) {
        const uint64_t n = count - at < block ? count - at : block;
        uint32_t m = 0;
        if (!exchange_is_integer(x->type))
            m = exchange_float_magnitude(x->type, data + at * bytes, n, exchange_is_order(x));
        if (exchange_is_integer(x->type) && !exchange_is_order(x)) m = integer_magnitude(x->type, data, count);
        magnitudes[2 * i] = (uint8_t)m;
        magnitudes[2 * i + 1] = (uint8_t)(m >> 8);
        if (exchange_is_integer(x->type)) return;
    }
}

// ---- rounding: to the nearest, half to even ----

static int64_t nearest(double x)
{
#ifdef __SSE2__
    return _mm_cvtsd_si64(_mm_set_sd(x));
#elif defined(__aarch64__)
    return vcvtnd_s64_f64(x);
#else
    return llrint(x);
#endif
}

// NaN becomes the limit.
static int32_t nearest_32(float x, float limit)
{
    x = x > -limit ? x : -limit;
    x = x < limit ? x : limit;
    return (int32_t)nearest((double)x);
}

// `out` and `in` may be at any address, also the same one.
static void round_floats(uint8_t *out, const uint8_t *in, uint32_t n, float factor, float limit, bool stream)
{
    uint32_t i = 0;
#ifdef __SSE2__
    stream &= (uintptr_t)out % 16 == 0;
    const __m128 f = _mm_set1_ps(factor), top = _mm_set1_ps(limit), low = _mm_set1_ps(-limit);
    for (; i + 4 <= n; i += 4) {
        __m128 x = _mm_mul_ps(_mm_loadu_ps((const float *)(const void *)(in + 4 * i)), f);
        x = _mm_min_ps(_mm_max_ps(x, low), top);
        if (stream)
            _mm_stream_si128((__m128i *)(void *)(out + 4 * i), _mm_cvtps_epi32(x));
        else
            _mm_storeu_si128((__m128i *)(void *)(out + 4 * i), _mm_cvtps_epi32(x));
    }
#else
    (void)stream;
#endif
    for (; i < n; i++) {
        float x;
        memcpy(&x, in + 4 * i, sizeof x);
        const int32_t v = nearest_32(x * factor, limit);
        memcpy(out + 4 * i, &v, sizeof v);
    }
}

// ---- tiles ----

static float float_of_bits(uint32_t bits)
{
    float x;
    memcpy(&x, &bits, sizeof x);
    return x;
}

// f16 and bf16 to fp32, exactly.
static void widen(uint32_t type, float *restrict out, const uint8_t *restrict in, uint32_t n)
{
    for (uint32_t i = 0; i < n; i++) {
        uint16_t bits;
        memcpy(&bits, in + 2 * i, sizeof bits);
        if (type == EXCHANGE_BF16) {
            out[i] = float_of_bits((uint32_t)bits << 16);
        } else {
            const float x = float_of_bits((uint32_t)(bits & 0x7fff) << 13) * 0x1p112f;
            out[i] = bits >> 15 ? -x : x;
        }
    }
}

static double load_double(uint32_t type, const uint8_t *in, uint32_t i)
{
    double x;
    float narrow;
    if (type == EXCHANGE_F64) {
        memcpy(&x, in + 8 * i, sizeof x);
        return x;
    }
    if (type == EXCHANGE_F32)
        memcpy(&narrow, in + 4 * i, sizeof narrow);
    else
        widen(type, &narrow, in + 2 * i, 1);
    return narrow;
}

static void put(uint8_t *out, uint32_t bits, const int64_t *in, uint32_t n)
{
    switch (bits) {
    case 8:
        for (uint32_t i = 0; i < n; i++) out[i] = (uint8_t)in[i];
        break;
    case 32:
        for (uint32_t i = 0; i < n; i++) memcpy(out + 4 * i, &in[i], 4);
        break;
    case 64: memcpy(out, in, n * sizeof *in); break;
    default:
        for (uint32_t i = 0; i < n; i++) memcpy(out + i * (bits / 8), &in[i], bits / 8);
        break;
    }
}

// The narrow way: by fp32 and 32 bits.
static void encode_floats(const struct all_reduce *x, int exponent, float limit, uint32_t bits, const uint8_t *in,
                          uint32_t n, uint8_t *out, bool stream)
{
    const float factor = (float)exchange_power(exponent);
    if (bits == 32) {
        round_floats(out, in, n, factor, limit, stream);
        return;
    }
    float tile[EXCHANGE_TILE];
    int32_t whole[EXCHANGE_TILE];
    if (x->type == EXCHANGE_F32)
        memcpy(tile, in, n * sizeof *tile);
    else
        widen(x->type, tile, in, n);
    round_floats((uint8_t *)whole, (const uint8_t *)tile, n, factor, limit, false);
    for (uint32_t i = 0; i < n && bits == 8; i++) out[i] = (uint8_t)whole[i];
    for (uint32_t i = 0; i < n && bits == 16; i++) memcpy(out + 2 * i, &whole[i], 2);
}

// Any type, by double and 64 bits. The exponent may be above a double's: two factors.
static void encode_doubles(const struct all_reduce *x, int exponent, double limit, uint32_t bits, const uint8_t *in,
                           uint32_t n, uint8_t *out)
{
    int64_t whole[EXCHANGE_TILE];
    const int first = exponent > 1000 ? 1000 : exponent;
    const double a = exchange_power(first), b = exchange_power(exponent - first);
    for (uint32_t i = 0; i < n; i++) {
        double v = load_double(x->type, in, i) * a * b;
        v = v > -limit ? v : -limit;
        whole[i] = nearest(v < limit ? v : limit);
    }
    put(out, bits, whole, n);
}

static void encode_integers(const struct all_reduce *x, uint32_t magnitude, uint32_t bits, const uint8_t *in,
                            uint32_t n, uint8_t *out)
{
    int64_t whole[EXCHANGE_TILE];
    const int64_t top = magnitude >= 63 ? INT64_MAX : ((int64_t)1 << magnitude) - 1, low = -top - 1;
    for (uint32_t i = 0; i < n; i++) {
        int64_t v;
        int32_t narrow;
        if (x->type == EXCHANGE_I32)
            memcpy(&narrow, in + 4 * i, sizeof narrow), v = narrow;
        else
            memcpy(&v, in + 8 * i, sizeof v);
        whole[i] = v < low ? low : v > top ? top : v;
    }
    put(out, bits, whole, n);
}

// Floats in the order of integers: those below zero have their other bits turned round. It is its own inverse.
void exchange_order_keys(const struct all_reduce *x, const uint8_t *in, uint64_t count, uint8_t *out)
{
    const uint32_t bytes = exchange_element_bytes(x->type);
    if (exchange_is_integer(x->type)) {
        memcpy(out, in, count * bytes);
        return;
    }
    for (uint64_t i = 0; i < count; i++) {
        int64_t v = 0;
        memcpy(&v, in + i * bytes, bytes);
        const uint64_t other = UINT64_MAX >> (65 - 8 * bytes);  // all bits but the sign
        if ((uint64_t)v & (other + 1)) v ^= (int64_t)other;
        memcpy(out + i * bytes, &v, bytes);
    }
}

// A NaN gets the key that wins the minimum or maximum, which is a NaN's key, too.
static void let_nan_win(const struct all_reduce *x, const uint8_t *in, uint32_t n, uint8_t *keys)
{
    const uint32_t bytes = exchange_element_bytes(x->type);
    const uint64_t wins = (UINT64_C(1) << (8 * bytes - 1)) - (x->op == EXCHANGE_MAX);
    for (uint32_t i = 0; i < n; i++)
        if (exchange_float_magnitude(x->type, in + i * bytes, 1, true)) memcpy(keys + i * bytes, &wins, bytes);
}

static void encode_tile(const struct all_reduce *x, uint32_t magnitude, uint32_t bits, const uint8_t *in, uint32_t n,
                        uint8_t *out, bool stream)
{
    if (magnitude == EXCHANGE_NOT_FINITE && !(x->flags & EXCHANGE_EXACT)) {
        memset(out, 0, (size_t)n * (bits / 8));
        return;
    }
    if (exchange_is_order(x)) {
        exchange_order_keys(x, in, n, out);
        if (magnitude == EXCHANGE_NOT_FINITE) let_nan_win(x, in, n, out);
        return;
    }
    if (exchange_is_integer(x->type)) {
        encode_integers(x, magnitude, bits, in, n, out);
        return;
    }
    const uint32_t grid = exchange_grid_bits(x);
    const int exponent = (int)grid - exchange_top(x->type, magnitude);
    const double limit = exchange_power((int)grid) - (bits <= 16);
    if (bits == 64 || x->type == EXCHANGE_F64 || exponent > EXCHANGE_FLOAT_SCALE_MAX)
        encode_doubles(x, exponent, limit, bits, in, n, out);
    else
        encode_floats(x, exponent, (float)limit, bits, in, n, out, stream);
}

void exchange_copy(uint8_t *out, const uint8_t *in, size_t bytes, bool stream)
{
    size_t at = 0;
#ifdef __SSE2__
    for (; stream && (uintptr_t)out % 16 == 0 && at + 16 <= bytes; at += 16)
        _mm_stream_si128((__m128i *)(void *)(out + at), _mm_loadu_si128((const __m128i *)(const void *)(in + at)));
    if (at) _mm_sfence();
#else
    (void)stream;
#endif
    memcpy(out + at, in + at, bytes - at);
}

void exchange_encode(const struct all_reduce *x, const uint8_t *magnitudes, uint64_t first, uint64_t count,
                     const void *in, uint8_t *out)
{
    const uint32_t bits = exchange_bits(x, magnitudes, 1), bytes = exchange_element_bytes(x->type);
    const uint32_t block = exchange_block(x);
    const uint8_t *data = in;
    const bool stream = x->count >= EXCHANGE_PAST_CACHES && count > EXCHANGE_IN_CACHE;
    check(first + count <= x->count);
    if (exchange_sums_exactly(x)) {
        exchange_copy(out, in, count * bytes, stream);
        return;
    }
    for (uint64_t at = first; at < first + count;) {
        const uint64_t end = (at / EXCHANGE_TILE + 1) * EXCHANGE_TILE;  // a tile lies in one block
        const uint32_t n = (uint32_t)((end < first + count ? end : first + count) - at);
        const uint64_t of_block = exchange_is_integer(x->type) ? 0 : at / block;
        encode_tile(x, exchange_magnitude(magnitudes, of_block), bits, data, n, out, stream);
        data += (size_t)n * bytes;
        out += (size_t)n * (bits / 8);
        at += n;
    }
#ifdef __SSE2__
    if (stream) _mm_sfence();
#endif
}
