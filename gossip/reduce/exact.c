#include "gossip/reduce/exact.h"

#include <math.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "core/check.h"
#include "gossip/reduce/accumulator.h"

enum {
    LOWEST = ACCUMULATOR_UNIT,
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
    bool padded;  // 16 bytes may be read at `bytes`
};

static __int128 mantissa_of(const struct exact *x)
{
    return (__int128)((unsigned __int128)x->high << 64 | x->low);
}

static struct accumulator *accumulator_of(const struct exact *x)
{
    return (struct accumulator *)(uintptr_t)x->low;
}

static __int128 shifted(__int128 m, int bits)
{
    return (__int128)((unsigned __int128)m << bits);
}

// Bits without the sign.
static inline int width_of(__int128 m)
{
    const uint64_t sign = (uint64_t)(m >> 127), high = (uint64_t)(m >> 64) ^ sign, low = (uint64_t)m ^ sign;
    const uint64_t top = high ? high : low;
    return 64 * (high != 0) + 63 - __builtin_clzll(top | 1) + (top != 0);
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
    int place;
    const int64_t m = accumulator_split(bits, &place);
    check(isfinite(finite));
    return make(m, LOWEST + place, true);
}

struct exact exact_of_integer(__int128 number)
{
    return make(number, 0, false);
}

void exact_free(struct exact *x)
{
    if (x->is_long) free(accumulator_of(x));
    *x = (struct exact){0};
}

// ---- reading ----

static inline struct term read_term(struct reader *r)
{
    if (r->failed || r->size - r->at < 3) {
        r->failed = true;
        return (struct term){0};
    }
    const uint8_t *at = r->data + r->at;
    const uint32_t head = at[0] | (uint32_t)at[1] << 8 | (uint32_t)at[2] << 16;
    const struct term t = {at + 3, head >> 12 & 0x1ff, (int)(head & 0xfff) + LOWEST, head & FLOAT_BIT,
                           r->size - r->at >= 3 + 16};
    r->failed = head >= 2 * FLOAT_BIT || r->size - r->at - 3 < t.size;
    if (r->failed) return (struct term){0};
    r->at += 3 + t.size;
    return t;
}

static inline __int128 short_mantissa(const struct term *t)
{
    if (t->padded && t->size >= 1 && t->size <= 16) {
        // No branch depends on the size. All supported processors are little-endian.
        static const uint8_t ones[32] = {255, 255, 255, 255, 255, 255, 255, 255,
                                         255, 255, 255, 255, 255, 255, 255, 255};
        __int128 bytes, used;
        memcpy(&bytes, t->bytes, sizeof bytes);
        memcpy(&used, ones + 16 - t->size, sizeof used);
        return (bytes & used) | (~used & (int8_t)t->bytes[t->size - 1] >> 7);
    }
    unsigned __int128 m = t->size && t->bytes[t->size - 1] & 0x80 ? ~(unsigned __int128)0 : 0;
    for (uint32_t i = t->size; i-- > 0;) m = m << 8 | t->bytes[i];
    return (__int128)m;
}

// Whatever passes does so again after it was added and written.
void exact_skip_many(struct reader *r, uint32_t count, bool single)
{
    struct reader in = *r;  // a copy stays in registers
    for (uint32_t i = 0; i < count && !in.failed; i++) {
        const struct term t = read_term(&in);
        if (single)
            in.failed |= t.size > EXACT_SINGLE_MAX - 3 || t.exponent + width_of(short_mantissa(&t)) > HIGHEST;
        else  // a long accumulator's highest byte may begin in its last seven bits
            in.failed |= t.size > EXACT_SIZE_MAX - 3 || t.exponent - LOWEST + 8 * (int)t.size > LONG_BITS + 7;
    }
    *r = in;
}

void exact_skip(struct reader *r, bool single)
{
    exact_skip_many(r, 1, single);
}

struct exact exact_read_single(struct reader *r)
{
    const struct term t = read_term(r);
    return make(short_mantissa(&t), t.exponent, t.is_float);
}

// ---- adding ----

static inline void set_short(struct exact *sum, __int128 m, int exponent)
{
    sum->low = (uint64_t)m;
    sum->high = (uint64_t)(m >> 64);
    sum->exponent = (int16_t)exponent;
}

// Adds some bits below the lower of both exponents, so that quick_add takes smaller numbers, too. False: the
// sum needs more bits, or is near the long accumulator's end, where it must wrap as that does.
static bool short_add(struct exact *sum, __int128 b, int exponent)
{
    const struct exact odd = make(mantissa_of(sum), sum->exponent, false);
    const __int128 a = mantissa_of(&odd);
    const int own = a ? odd.exponent : exponent, low = exponent < own ? exponent : own;
    const int a_width = width_of(a) + own - low, b_width = width_of(b) + exponent - low;
    const int left = SHORT_BITS - (a_width > b_width ? a_width : b_width);
    if (left < 0 || low - LOWEST + 128 > LONG_BITS) return false;
    const int spare = low - LOWEST < left / 2 ? low - LOWEST : left / 2;
    set_short(sum, shifted(a, own - low + spare) + shifted(b, exponent - low + spare), low - spare);
    return true;
}

// The usual case: the number has no bit below the sum's last one, and both leave room at the top.
static inline bool quick_add(struct exact *sum, __int128 b, int exponent)
{
    const unsigned up = (unsigned)(exponent - sum->exponent);
    const bool sum_fits = sum->high + ((uint64_t)1 << 61) < (uint64_t)1 << 62;
    if (up > 62 || !sum_fits || sum->is_long) return false;
    const uint64_t b_high = (uint64_t)(b >> 64) ^ (uint64_t)(b >> 127);
    if (b_high >> (62 - up)) return false;
    set_short(sum, mantissa_of(sum) + (__int128)((unsigned __int128)b * ((uint64_t)1 << up)), sum->exponent);
    return true;
}

// Sums are modulo 2^LONG_BITS, so pieces above that are left out.
static void long_add(struct accumulator *a, __int128 m, int place)
{
    for (; place < LONG_BITS; m >>= 32, place += 32) {
        const bool is_last = m == (int64_t)m;
        accumulator_add(a, is_last ? (int64_t)m : (uint32_t)m, place);
        if (is_last) return;
    }
}

static enum core_err make_long(struct exact *sum)
{
    if (sum->is_long) return CORE_ERR_OK;
    struct accumulator *a = calloc(1, sizeof *a);
    if (!a) return CORE_ERR_NO_MEMORY;
    long_add(a, mantissa_of(sum), sum->exponent - LOWEST);
    *sum = (struct exact){.low = (uintptr_t)a, .is_float = sum->is_float, .is_long = true};
    return CORE_ERR_OK;
}

static enum core_err add_long_term(struct exact *sum, const struct term *t)
{
    enum { PIECE = 7 };  // bytes; all pieces but the highest have no sign
    const enum core_err err = make_long(sum);
    for (uint32_t at = 0; at < t->size && !err; at += PIECE) {
        const bool is_last = t->size - at <= PIECE;
        const __int128 m =
            short_mantissa(&(struct term){.bytes = t->bytes + at, .size = is_last ? t->size - at : PIECE});
        long_add(accumulator_of(sum), is_last ? m : m & (((int64_t)1 << 8 * PIECE) - 1),
                 t->exponent - LOWEST + 8 * (int)at);
    }
    return err;
}

static enum core_err add_slowly(struct exact *sum, __int128 m, int exponent)
{
    if (!m || (!sum->is_long && short_add(sum, m, exponent))) return CORE_ERR_OK;
    const enum core_err err = make_long(sum);
    if (!err) long_add(accumulator_of(sum), m, exponent - LOWEST);
    return err;
}

static inline enum core_err add_number(struct exact *sum, __int128 m, int exponent)
{
    return quick_add(sum, m, exponent) ? CORE_ERR_OK : add_slowly(sum, m, exponent);
}

enum core_err exact_add(struct exact *sums, uint32_t count, struct reader *numbers)
{
    struct reader in = *numbers;
    for (struct exact *sum = sums; sum < sums + count; sum++) {
        const struct term t = read_term(&in);
        const enum core_err err =
            t.size > SHORT_BYTES ? add_long_term(sum, &t) : add_number(sum, short_mantissa(&t), t.exponent);
        if (err) return err;
        sum->is_float |= t.is_float;
    }
    *numbers = in;
    return CORE_ERR_OK;
}

enum core_err exact_add_doubles(struct exact *sums, uint32_t count, const uint8_t *doubles)
{
    for (struct exact *sum = sums; sum < sums + count; sum++, doubles += sizeof(double)) {
        uint64_t bits;
        int place;
        memcpy(&bits, doubles, sizeof bits);
        if ((bits >> 52 & 0x7ff) == 0x7ff) return CORE_ERR_NON_FINITE;
        const int64_t m = accumulator_split(bits, &place);
        const enum core_err err = add_number(sum, m, LOWEST + place);
        if (err) return err;
        sum->is_float = true;
    }
    return CORE_ERR_OK;
}

// ---- writing ----

static void put_head(uint8_t *bytes, uint32_t size, int exponent, bool is_float)
{
    const uint32_t head = (size ? (uint32_t)(exponent - LOWEST) : 0) | size << 12 | (is_float ? FLOAT_BIT : 0);
    for (int i = 0; i < 3; i++) bytes[i] = (uint8_t)(head >> 8 * i);
}

void exact_write_words(struct writer *w, const uint64_t words[EXACT_WORDS], bool is_float)
{
    uint8_t number[EXACT_SIZE_MAX], *bytes = number + 3;
    const uint64_t sign = words[EXACT_WORDS - 1] >> 63 ? UINT64_MAX : 0;
    int first = 0, end = EXACT_WORDS;
    while (first < end && !words[first]) first++;
    while (end > first + 2 && words[end - 1] == sign && words[end - 2] == sign) end--;
    const int shift = first < end ? __builtin_ctzll(words[first]) : 0;
    uint32_t size = 0;
    for (int i = first; i < end; i++, size += 8) {
        const unsigned __int128 pair = (unsigned __int128)(i + 1 < end ? words[i + 1] : sign) << 64 | words[i];
        const uint64_t word = (uint64_t)(pair >> shift);
        memcpy(bytes + size, &word, sizeof word);
    }
    while (size > 1 && bytes[size - 1] == (uint8_t)sign && (bytes[size - 2] & 0x80) == (sign & 0x80)) size--;
    put_head(number, size, LOWEST + 64 * first + shift, is_float);
    write_bytes(w, number, 3 + size);
}

void exact_write(struct writer *w, const struct exact *x)
{
    if (x->is_long) {
        uint64_t words[EXACT_WORDS];
        accumulator_words(accumulator_of(x), words, EXACT_WORDS);
        exact_write_words(w, words, x->is_float);
        return;
    }
    const struct exact odd = make(mantissa_of(x), x->exponent, x->is_float);
    const __int128 m = mantissa_of(&odd);
    const uint32_t size = m ? (uint32_t)width_of(m) / 8 + 1 : 0;
    // With room to spare, all 16 bytes are written in place; the next number overwrites the unused ones.
    uint8_t spare[3 + sizeof m];
    const bool in_place = w->capacity - w->size >= sizeof spare && !w->overflowed;
    uint8_t *bytes = in_place ? w->data + w->size : spare;
    put_head(bytes, size, odd.exponent, x->is_float);
    memcpy(bytes + 3, &m, sizeof m);
    if (in_place)
        w->size += 3 + size;
    else
        write_bytes(w, spare, 3 + size);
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
    if (t->size <= SHORT_BYTES) {
        const __int128 m = short_mantissa(t);
        const int width = width_of(m), excess = width > 62 ? width - 62 : 0;
        *scale = t->exponent + excess;
        return (int64_t)(m >> excess) | (shifted(m >> excess, excess) != m);
    }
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
    if (exponent < -1022 || exponent > 1023) return ldexp((double)m, exponent);
    const uint64_t bits = (uint64_t)(exponent + 1023) << 52;
    double power;
    memcpy(&power, &bits, sizeof power);
    return (double)m * power;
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

// Byte `index` of the mantissa, continued by zeros below and by its sign above.
static uint64_t byte_at(const struct term *t, int index)
{
    if (index < 0 || !t->size) return 0;
    return index < (int)t->size ? t->bytes[index] : t->bytes[t->size - 1] & 0x80 ? 0xff : 0;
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
