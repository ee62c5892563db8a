#include "gossip/reduce/exact.h"

#include <math.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "core/check.h"

enum {
    LOWEST = -1074,
    HIGHEST = 1024,
    LONG_BITS = 64 * EXACT_WORDS,
    SHORT_BITS = 125,
    SHORT_BYTES = 15,
    FLOAT_BIT = 1 << 21
};

// A written number.
struct term {
    const uint8_t *bytes;
    uint32_t size;
    int exponent;
    bool is_float;
};

static __int128 mantissa_of(const struct exact *x)
{
    return (__int128)((unsigned __int128)x->high << 64 | x->low);
}

static uint64_t *words_of(const struct exact *x)
{
    return (uint64_t *)(uintptr_t)x->low;
}

static __int128 shifted(__int128 m, int bits)
{
    return (__int128)((unsigned __int128)m << bits);
}

// Bits without the sign.
static int width_of(__int128 m)
{
    const unsigned __int128 u = (unsigned __int128)(m < 0 ? ~m : m);
    const uint64_t high = (uint64_t)(u >> 64), low = (uint64_t)u;
    return high ? 128 - __builtin_clzll(high) : low ? 64 - __builtin_clzll(low) : 0;
}

// With an odd mantissa.
static struct exact make(__int128 m, int exponent, bool is_float)
{
    if (!m) return (struct exact){.is_float = is_float};
    const int zeros = (uint64_t)m ? __builtin_ctzll((uint64_t)m) : 64 + __builtin_ctzll((uint64_t)(m >> 64));
    m >>= zeros;
    return (struct exact){(uint64_t)m, (uint64_t)(m >> 64), (int16_t)(exponent + zeros), is_float, false};
}

struct exact exact_of_double(double finite)
{
    uint64_t bits;
    memcpy(&bits, &finite, sizeof bits);
    const int field = (int)(bits >> 52 & 0x7ff);
    const int64_t m = (int64_t)((bits & ((UINT64_C(1) << 52) - 1)) | (uint64_t)(field > 0) << 52);
    check(field != 0x7ff);
    return make(bits >> 63 ? -m : m, LOWEST + (field ? field - 1 : 0), true);
}

struct exact exact_of_integer(__int128 number)
{
    return make(number, 0, false);
}

void exact_free(struct exact *x)
{
    if (x->is_long) free(words_of(x));
    *x = (struct exact){0};
}

// ---- reading ----

static struct term read_term(struct reader *r)
{
    if (r->failed || r->size - r->at < 3) {
        r->failed = true;
        return (struct term){0};
    }
    const uint8_t *at = r->data + r->at;
    const uint32_t head = at[0] | (uint32_t)at[1] << 8 | (uint32_t)at[2] << 16;
    const struct term t = {at + 3, head >> 12 & 0x1ff, (int)(head & 0xfff) + LOWEST, head & FLOAT_BIT};
    r->failed = head >= 2 * FLOAT_BIT || r->size - r->at - 3 < t.size;
    if (r->failed) return (struct term){0};
    r->at += 3 + t.size;
    return t;
}

static __int128 short_mantissa(const struct term *t)
{
    unsigned __int128 m = t->size && t->bytes[t->size - 1] & 0x80 ? ~(unsigned __int128)0 : 0;
    for (uint32_t i = t->size; i-- > 0;) m = m << 8 | t->bytes[i];
    return (__int128)m;
}

// Whatever passes does so again after it was added and written.
void exact_skip(struct reader *r, bool single)
{
    const struct term t = read_term(r);
    if (single)
        r->failed |= t.size > EXACT_SINGLE_MAX - 3 || t.exponent + width_of(short_mantissa(&t)) > HIGHEST;
    else  // a long accumulator's highest byte may begin in its last seven bits
        r->failed |= t.size > EXACT_SIZE_MAX - 3 || t.exponent - LOWEST + 8 * (int)t.size > LONG_BITS + 7;
}

struct exact exact_read_single(struct reader *r)
{
    const struct term t = read_term(r);
    return make(short_mantissa(&t), t.exponent, t.is_float);
}

// ---- long accumulators: two's complement; bit 0 is worth 2^LOWEST ----

// Byte `index` of the mantissa, continued by zeros below and by its sign above.
static uint64_t byte_at(const struct term *t, int index)
{
    if (index < 0 || !t->size) return 0;
    return index < (int)t->size ? t->bytes[index] : t->bytes[t->size - 1] & 0x80 ? 0xff : 0;
}

static void long_add(uint64_t words[EXACT_WORDS], const struct term *t)
{
    const int at = t->exponent - LOWEST, first = at / 8, shift = at % 8;
    unsigned __int128 carry = 0;
    for (int i = at / 64; i < EXACT_WORDS; i++) {
        unsigned __int128 window = 0;  // nine bytes, from the one below the word
        for (int k = 7; k >= -1; k--) window = window << 8 | byte_at(t, 8 * i + k - first);
        carry += (unsigned __int128)words[i] + (uint64_t)(window >> (8 - shift));
        words[i] = (uint64_t)carry;
        carry >>= 64;
    }
}

static struct term short_term(const struct exact *x, uint8_t bytes[16])
{
    const __int128 m = mantissa_of(x);
    for (int i = 0; i < 16; i++) bytes[i] = (uint8_t)(m >> 8 * i);
    return (struct term){bytes, m ? (uint32_t)width_of(m) / 8 + 1 : 0, x->exponent, x->is_float};
}

static struct term long_term(const uint64_t words[EXACT_WORDS], bool is_float, uint8_t bytes[8 * EXACT_WORDS])
{
    const uint64_t sign = words[EXACT_WORDS - 1] >> 63 ? UINT64_MAX : 0;
    int first = 0;
    while (first < EXACT_WORDS && !words[first]) first++;
    if (first == EXACT_WORDS) return (struct term){.bytes = bytes, .is_float = is_float};
    const int shift = __builtin_ctzll(words[first]);
    uint32_t size = 0;
    for (int i = first; i < EXACT_WORDS; i++) {
        const unsigned __int128 pair = (unsigned __int128)(i + 1 < EXACT_WORDS ? words[i + 1] : sign) << 64 | words[i];
        for (int k = 0; k < 8; k++) bytes[size++] = (uint8_t)(pair >> (shift + 8 * k));
    }
    while (size > 1 && bytes[size - 1] == (uint8_t)sign && (bytes[size - 2] & 0x80) == (sign & 0x80)) size--;
    return (struct term){bytes, size, LOWEST + 64 * first + shift, is_float};
}

// ---- adding ----

// False: the sum needs more bits, or is near the long accumulator's end, where it must wrap as that does.
static bool short_add(struct exact *sum, const struct term *t)
{
    if (sum->is_long || t->size > SHORT_BYTES) return false;
    const __int128 a = mantissa_of(sum), b = short_mantissa(t);
    const int low = !a || t->exponent < sum->exponent ? t->exponent : sum->exponent;
    const int a_up = a ? sum->exponent - low : 0, b_up = t->exponent - low;
    if (width_of(a) + a_up > SHORT_BITS || width_of(b) + b_up > SHORT_BITS || low - LOWEST + 128 > LONG_BITS)
        return false;
    *sum = make(shifted(a, a_up) + shifted(b, b_up), low, sum->is_float);
    return true;
}

enum core_err exact_add(struct exact *sum, struct reader *number)
{
    const struct term t = read_term(number);
    if (t.size && !short_add(sum, &t)) {
        if (!sum->is_long) {
            uint8_t bytes[16];
            uint64_t *words = calloc(EXACT_WORDS, sizeof *words);
            if (!words) return CORE_ERR_NO_MEMORY;
            const struct term before = short_term(sum, bytes);
            long_add(words, &before);
            *sum = (struct exact){.low = (uintptr_t)words, .is_float = sum->is_float, .is_long = true};
        }
        long_add(words_of(sum), &t);
    }
    sum->is_float |= t.is_float;
    return CORE_ERR_OK;
}

void exact_write(struct writer *w, const struct exact *x)
{
    uint8_t bytes[EXACT_SIZE_MAX];
    const struct term t = x->is_long ? long_term(words_of(x), x->is_float, bytes + 3) : short_term(x, bytes + 3);
    const uint32_t head = (t.size ? (uint32_t)(t.exponent - LOWEST) : 0) | t.size << 12 | (t.is_float ? FLOAT_BIT : 0);
    for (int i = 0; i < 3; i++) bytes[i] = (uint8_t)(head >> 8 * i);
    write_bytes(w, bytes, 3 + t.size);
}

size_t exact_size_most(const struct exact *x)
{
    return x->is_long ? EXACT_SIZE_MAX : 3 + (size_t)width_of(mantissa_of(x)) / 8 + 1;
}

// ---- results ----

int exact_compare(const struct exact *a, const struct exact *b)
{
    __int128 x = mantissa_of(a), y = mantissa_of(b);
    // Beyond the width of both mantissas a longer shift changes nothing.
    const int apart = a->exponent - b->exponent;
    const int room = 126 - width_of(apart > 0 ? x : y), shift = abs(apart) < room ? abs(apart) : room;
    if (apart > 0)
        x = shifted(x, shift);
    else
        y = shifted(y, shift);
    return x != y ? (x < y ? -1 : 1) : a->is_float - b->is_float;
}

// The highest bits of a number, whose lowest stands for all below it.
static int64_t shorten_term(const struct term *t, int *scale)
{
    enum { KEPT = 12 };  // the highest bytes: more than a double's bits. One more bit stands for all below
    uint32_t size = t->size;
    while (size > KEPT && t->bytes[size - 1] == (t->bytes[size - 2] & 0x80 ? 0xff : 0)) size--;
    const uint32_t below = size > KEPT ? size - KEPT : 0;
    bool rest = false;
    for (uint32_t i = 0; i < below; i++) rest |= t->bytes[i];
    __int128 m = shifted(short_mantissa(&(struct term){.bytes = t->bytes + below, .size = size - below}), 1) | rest;
    int exponent = t->exponent + 8 * (int)below - 1;
    for (; m != (int64_t)m; exponent += 4) m = m >> 4 | ((m & 15) != 0);
    *scale = exponent;
    return (int64_t)m;
}

static double round_term(const struct term *t)
{
    int exponent;
    const int64_t m = shorten_term(t, &exponent);
    // The conversion rounds to even. ldexp doesn't round again, since a subnormal result has fewer than 53 bits.
    return ldexp((double)m, exponent);
}

float exact_read_float(struct reader *r)
{
    const struct term t = read_term(r);
    int exponent;
    const int64_t m = shorten_term(&t, &exponent);
    return ldexpf((float)m, exponent);
}

double exact_read_double(struct reader *r)
{
    const struct term t = read_term(r);
    return round_term(&t);
}

double exact_read_mean(struct reader *r, uint32_t count)
{
    enum { SCALE = 64 };  // above the bits of any count
    struct term t = read_term(r);
    const double sum = round_term(&t);
    if (isfinite(sum)) return sum / count;
    t.exponent -= SCALE;
    return ldexp(round_term(&t) / count, SCALE);
}

uint64_t exact_read_wrapped(struct reader *r)
{
    const struct term t = read_term(r);
    const int byte = t.exponent >> 3, shift = t.exponent & 7;
    unsigned __int128 window = 0;  // nine bytes, from the one below the units
    for (int k = 7; k >= -1; k--) window = window << 8 | byte_at(&t, k - byte);
    return (uint64_t)(window >> (8 - shift));
}

void exact_double_text(double x, char text[EXACT_TEXT_SIZE])
{
    if (isinf(x)) {
        snprintf(text, EXACT_TEXT_SIZE, "%s1e999", x < 0 ? "-" : "");
        return;
    }
    int size = 0;
    for (int digits = 15; digits <= 17; digits++) {
        size = snprintf(text, EXACT_TEXT_SIZE, "%.*g", digits, x);
        if (strtod(text, NULL) == x) break;
    }
    if (!strpbrk(text, ".e")) memcpy(text + size, ".0", 3);
}

// Divides by 10 in steps of 32 bits: the program is linked without the compiler's routines for 128.
static char take_digit(unsigned __int128 *number)
{
    unsigned __int128 quotient = 0;
    uint64_t rest = 0;
    for (int shift = 96; shift >= 0; shift -= 32) {
        rest = rest << 32 | (uint32_t)(*number >> shift);
        quotient = quotient << 32 | rest / 10;
        rest %= 10;
    }
    *number = quotient;
    return (char)('0' + rest);
}

void exact_read_text(struct reader *r, char text[EXACT_TEXT_SIZE])
{
    const struct term t = read_term(r);
    const __int128 m = t.size <= SHORT_BYTES ? short_mantissa(&t) : 0;
    if (t.is_float || (t.size && (t.size > SHORT_BYTES || t.exponent < 0 || width_of(m) + t.exponent > SHORT_BITS))) {
        exact_double_text(round_term(&t), text);
        return;
    }
    char digits[EXACT_TEXT_SIZE], *at = digits + sizeof digits;
    unsigned __int128 left = m ? (unsigned __int128)(m < 0 ? -m : m) << t.exponent : 0;
    *--at = 0;
    do *--at = take_digit(&left);
    while (left);
    snprintf(text, EXACT_TEXT_SIZE, "%s%.40s", m < 0 ? "-" : "", at);
}
