// Sums to elements: divided by the number of programs where a mean is asked for, and rounded to the type once.
#include <math.h>
#ifdef __SSE2__
#include <emmintrin.h>
#endif

#include "core/check.h"
#include "gossip/reduce/exchange_parts.h"

// A run of elements that share a grid.
struct run {
    const struct all_reduce *x;
    uint32_t bits, divisor;  // of the sum
    int unit;                // the grid's step is 2^unit
    bool stream;
};

static int64_t load_int(const uint8_t *data, uint32_t bits, uint64_t i)
{
    int64_t v = 0;
    memcpy(&v, data + i * (bits / 8), bits / 8);
    return (int64_t)((uint64_t)v << (64 - bits)) >> (64 - bits);
}

// ---- integers ----

// n / d to the nearest, half to even, for sums of up to 96 bits: in two steps, as by hand.
static __int128 divide(__int128 n, uint32_t d)
{
    const unsigned __int128 size = n < 0 ? -(unsigned __int128)n : (unsigned __int128)n;
    const uint64_t high = (uint64_t)(size >> 32), low = high % d << 32 | (uint32_t)size, rest = low % d;
    __int128 q = ((__int128)(high / d) << 32) + (__int128)(low / d);
    q += 2 * rest > d || (2 * rest == d && q & 1);
    return n < 0 ? -q : q;
}

static int64_t divide_64(int64_t n, int64_t d)
{
    const int64_t q = n / d, rest = n % d, twice = 2 * (rest < 0 ? -rest : rest);
    return q + (twice > d || (twice == d && q & 1)) * (n < 0 ? -1 : 1);
}

static bool decode_integers(const struct run *r, const uint8_t *sum, uint32_t n, uint8_t *out)
{
    const uint32_t bits = r->bits, divisor = r->divisor;
    const bool wide = r->x->type == EXCHANGE_I64;
    bool bad = false;
    int64_t tile[EXCHANGE_TILE];
    for (uint32_t i = 0; i < n && bits == 128; i++) {
        __int128 v;
        memcpy(&v, sum + 16 * i, sizeof v);
        if (divisor > 1) v = divide(v, divisor);
        tile[i] = (int64_t)v;
        bad |= tile[i] != v;
    }
    if (bits == 64) memcpy(tile, sum, n * sizeof *tile);
    for (uint32_t i = 0; i < n && bits < 64; i++) tile[i] = load_int(sum, bits, i);
    for (uint32_t i = 0; i < n && bits < 128 && divisor > 1; i++) tile[i] = divide_64(tile[i], divisor);
    if (wide) memcpy(out, tile, n * sizeof *tile);
    for (uint32_t i = 0; i < n && !wide; i++) {
        const int32_t narrow = (int32_t)tile[i];
        bad |= narrow != tile[i];
        memcpy(out + 4 * i, &narrow, sizeof narrow);
    }
    return !bad;
}

// ---- floats ----

static struct exchange_number quotient(int64_t sum, uint32_t divisor, int unit)
{
    struct exchange_number e = {.negative = sum < 0, .exponent = unit};
    uint64_t m = sum < 0 ? -(uint64_t)sum : (uint64_t)sum;
    if (m == 0 || divisor == 1) {
        e.m = m;
        return e;
    }
    const int up = __builtin_clzll(m);
    m <<= up;
    const uint64_t q = m / divisor, rest = m % divisor;
    const int more = __builtin_clzll(q);  // at most the divisor's bits, so `rest` has room
    e.m = q << more | (rest << more) / divisor;
    if ((rest << more) % divisor) e.m |= 1;
    e.exponent = unit - up - more;
    return e;
}

static bool decode_exact(const struct run *r, const uint8_t *sum, uint32_t n, uint8_t *out)
{
    bool good = true;
    for (uint32_t i = 0; i < n; i++)
        good &= exchange_put_number(r->x->type, quotient(load_int(sum, r->bits, i), r->divisor, r->unit), out, i);
    return good;
}

// fp32 out of 32 bits, without a division: rounding to fp32 is the only rounding, since the factor is a power of two.
static void decode_plain(const struct run *r, const uint8_t *sum, uint32_t n, uint8_t *out, float factor)
{
    uint32_t i = 0;
#ifdef __SSE2__
    const __m128 f = _mm_set1_ps(factor);
    const bool stream = r->stream && (uintptr_t)out % 16 == 0;
    for (; i + 4 <= n; i += 4) {
        const __m128i v = _mm_loadu_si128((const __m128i *)(const void *)(sum + 4 * i));
        const __m128 x = _mm_mul_ps(_mm_cvtepi32_ps(v), f);
        if (stream)
            _mm_stream_ps((float *)(void *)(out + 4 * i), x);
        else
            _mm_storeu_ps((float *)(void *)(out + 4 * i), x);
    }
#else
    (void)r;
#endif
    for (; i < n; i++) {
        int32_t v;
        memcpy(&v, sum + 4 * i, sizeof v);
        const float x = (float)v * factor;
        memcpy(out + 4 * i, &x, sizeof x);
    }
}

#define LOAD(type, bytes)                            \
    for (uint32_t i = 0; i < n; i++) {               \
        type v;                                      \
        memcpy(&v, sum + i * (bytes), sizeof v);     \
        out[i] = (double)v / (double)divisor * unit; \
    }

// Sums as doubles. Those of up to 32 bits are divided here: the quotient is never so near to the middle of two numbers
// of fewer digits that its 53 digits round to that. Of 64 bits the last ones become one if the type has fewer digits.
static void load_doubles(const struct run *r, const uint8_t *sum, uint32_t n, double *restrict out)
{
    const double unit = exchange_power(r->unit);
    const uint32_t divisor = r->divisor;
    const int64_t low = r->x->type == EXCHANGE_F64 ? 0 : 1023;
    switch (r->bits) {
    case 8: LOAD(int8_t, 1) break;
    case 16: LOAD(int16_t, 2) break;
    case 32: LOAD(int32_t, 4) break;
    case 24:
        for (uint32_t i = 0; i < n; i++) {
            const uint32_t v =
                (uint32_t)sum[3 * i] << 8 | (uint32_t)sum[3 * i + 1] << 16 | (uint32_t)sum[3 * i + 2] << 24;
            out[i] = (double)((int32_t)v >> 8) / (double)divisor * unit;
        }
        break;
    default:
        for (uint32_t i = 0; i < n; i++) {
            int64_t v;
            memcpy(&v, sum + 8 * i, sizeof v);
            const bool large = v > INT64_C(1) << 53 || v < -(INT64_C(1) << 53);
            if (large && v & low) v = (v & ~low) | (low + 1);
            out[i] = (double)v * (unit / (double)divisor);
        }
        break;
    }
}

static bool decode_doubles(const struct run *r, const uint8_t *sum, uint32_t n, uint8_t *out)
{
    double tile[EXCHANGE_TILE];
    load_doubles(r, sum, n, tile);
    return exchange_put_doubles(r->x->type, tile, n, out);
}

static bool decode_floats(const struct run *r, int top, const uint8_t *sum, uint32_t n, uint8_t *out)
{
    const bool by_power = (r->divisor & (r->divisor - 1)) == 0;
    // Inside fp32's normal numbers, whatever the sum is; or inside double's.
    if (r->x->type == EXCHANGE_F32 && r->bits == 32 && by_power && r->unit >= -100 && top <= 100) {
        decode_plain(r, sum, n, out, (float)exchange_power(r->unit - __builtin_ctz(r->divisor)));
        return true;
    }
    if (r->unit >= -900 && top <= 900 && (by_power || r->bits < 64)) return decode_doubles(r, sum, n, out);
    return decode_exact(r, sum, n, out);
}

// ---- blocks ----

static bool decode_tile(struct run *r, uint32_t magnitude, const uint8_t *sum, uint32_t n, uint8_t *out)
{
    if (magnitude == EXCHANGE_NOT_FINITE && !(r->x->flags & EXCHANGE_EXACT)) {
        exchange_put_nan(r->x->type, n, out);
        return true;
    }
    if (exchange_is_order(r->x)) {
        exchange_order_keys(r->x, sum, n, out);
        return true;
    }
    if (exchange_is_integer(r->x->type)) return decode_integers(r, sum, n, out);
    const int top = exchange_top(r->x->type, magnitude);
    r->unit = top - (int)exchange_grid_bits(r->x);
    return decode_floats(r, top, sum, n, out) || r->x->flags & EXCHANGE_NAN;
}

// Only blocks whose magnitude is near the type's limit are read.
enum core_err exchange_exact_check(const struct all_reduce *x, const uint8_t *magnitudes, uint64_t first,
                                   uint64_t count, const uint8_t *sum)
{
    const int limit = x->type == EXCHANGE_F64 ? 1023 : x->type == EXCHANGE_F16 ? 15 : 127;
    const int carries = 32 - __builtin_clz(x->programs);
    const uint32_t bytes = exchange_element_bytes(x->type), block = exchange_block(x);
    for (uint64_t at = first, end; at < first + count && !(x->flags & EXCHANGE_NAN); at = end) {
        end = (at / block + 1) * block < first + count ? (at / block + 1) * block : first + count;
        if (exchange_top(x->type, exchange_magnitude(magnitudes, at / block)) + carries <= limit) continue;
        if (!exchange_all_finite(x->type, sum + (at - first) * bytes, end - at)) return CORE_ERR_TOO_LARGE;
    }
    return CORE_ERR_OK;
}

enum core_err exchange_decode(const struct all_reduce *x, const uint8_t *magnitudes, uint32_t counted, uint64_t first,
                              uint64_t count, const uint8_t *sum, uint32_t bits, void *out)
{
    const uint32_t bytes = exchange_element_bytes(x->type), block = exchange_block(x);
    struct run r = {.x = x,
                    .bits = bits,
                    .divisor = x->op == EXCHANGE_MEAN ? counted : 1,
                    .stream = x->count >= EXCHANGE_PAST_CACHES && count > EXCHANGE_IN_CACHE};
    uint8_t *to = out;
    bool good = true;
    check(first + count <= x->count && counted >= 1 && counted <= EXCHANGE_PROGRAMS_MAX);
    check(bits <= 64 || exchange_is_integer(x->type));
    if (exchange_sums_exactly(x)) {
        exchange_copy(out, sum, count * bytes, r.stream);
        return exchange_exact_check(x, magnitudes, first, count, sum);
    }
    for (uint64_t at = first; at < first + count;) {
        const uint64_t end = (at / EXCHANGE_TILE + 1) * EXCHANGE_TILE;
        const uint32_t n = (uint32_t)((end < first + count ? end : first + count) - at);
        const uint64_t of_block = exchange_is_integer(x->type) ? 0 : at / block;
        good &= decode_tile(&r, exchange_magnitude(magnitudes, of_block), sum, n, to);
        sum += (size_t)n * (bits / 8);
        to += (size_t)n * bytes;
        at += n;
    }
#ifdef __SSE2__
    if (r.stream) _mm_sfence();
#endif
    return good ? CORE_ERR_OK : CORE_ERR_TOO_LARGE;
}

// ---- small vectors ----

static enum core_err small_exact(const struct all_reduce *x, const uint8_t *const *vectors, uint32_t counted,
                                 uint8_t *out)
{
    struct slice inputs[EXCHANGE_PROGRAMS_MAX];
    for (uint32_t k = 0; k < counted; k++)
        inputs[k] = (struct slice){vectors[k], x->count * exchange_element_bytes(x->type)};
    const enum core_err err = exchange_exact_round(x, inputs, counted, x->count, counted, out);
    if (err) return err;
    return x->flags & EXCHANGE_NAN || exchange_all_finite(x->type, out, x->count) ? CORE_ERR_OK : CORE_ERR_TOO_LARGE;
}

enum core_err exchange_small(const struct all_reduce *x, const uint8_t *const *vectors, uint32_t counted, uint8_t *out)
{
    enum { ELEMENTS = EXCHANGE_SMALL / 2, BLOCKS = ELEMENTS / EXCHANGE_BLOCK_LEAST, BYTES = ELEMENTS * 8 };
    uint8_t magnitudes[2 * BLOCKS] = {0}, one[2 * BLOCKS], own[BYTES], sums[2][BYTES];
    check(x->count * exchange_element_bytes(x->type) <= EXCHANGE_SMALL && counted >= 1 && counted <= x->programs);
    for (uint32_t k = 0; k < counted; k++) {
        exchange_measure(x, vectors[k], x->count, one);
        exchange_join(x, magnitudes, one);
    }
    enum core_err err = exchange_check(x, magnitudes);
    if (!err && exchange_sums_exactly(x)) return small_exact(x, vectors, counted, out);
    const uint32_t bits = exchange_bits(x, magnitudes, counted), own_bits = exchange_bits(x, magnitudes, 1);
    for (uint32_t k = 0; k < counted && !err; k++) {
        const struct exchange_input inputs[2] = {{own, own_bits}, {sums[(k + 1) % 2], bits}};
        exchange_encode(x, magnitudes, 0, x->count, vectors[k], own);
        err = exchange_add(x, sums[k % 2], bits, inputs, k ? 2 : 1, x->count);
    }
    return err ? err : exchange_decode(x, magnitudes, counted, 0, x->count, sums[(counted - 1) % 2], bits, out);
}
