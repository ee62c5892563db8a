// Exact sums of floats, element by element. A tile's elements are added in doubles, beside a test of each addition. An
// element whose test fails is added again in a long accumulator, so the result never depends on the way it took.
// Most elements of bf16 and f32 take a faster way before these two (exchange_vectors.h).
//
// An addend is plain, in the vector's own type, or a partial sum. Its size tells which:
//
//   partial sum   a head for each element, then terms by ascending element and limb. An element is its head plus its
//                 terms
//   head          twice the element's bytes: an f32 for f16 and bf16, an f64 for f32, two f64 for f64
//   term          u32 element | u8 limb | i32 digit: the number digit 2^(32 limb - 1074)
#include <math.h>
#include <stdlib.h>

#include "core/check.h"
#include "gossip/reduce/accumulator.h"
#include "gossip/reduce/exchange_parts.h"
#include "gossip/reduce/exchange_vectors.h"

enum {
    TILE = 512,
    LIMB_MAX = 66,  // of a term: 1,024 doubles stay below 2^1034
    TERM_BYTES = 9,
};

// ---- one element's sum ----

struct element {
    struct accumulator finite;
    double special;  // the sum of all addends that aren't finite
};

static void add_double(struct element *e, double v)
{
    uint64_t bits;
    int place;
    memcpy(&bits, &v, sizeof bits);
    if (!isfinite(v)) {
        e->special += v;
    } else if (v != 0) {
        const int64_t m = accumulator_split(bits, &place);
        accumulator_add(&e->finite, m, place);
    }
}

// The sum divided by `divisor`, to 64 bits.
static struct exchange_number quotient(struct accumulator *a, uint32_t divisor)
{
    accumulator_balance(a);
    if (a->high < a->low) return (struct exchange_number){0};
    const bool negative = a->limb[a->high] < 0;
    int64_t borrow = 0;
    for (int i = a->low; i <= a->high; i++) {
        const int64_t digit = (negative ? -a->limb[i] : a->limb[i]) + borrow;
        a->limb[i] = (uint32_t)digit;
        borrow = digit >> 32;
    }
    while (!a->limb[a->high]) a->high--;
    const int last = a->high - 3;  // four limbs leave a quotient of 87 bits or more
    unsigned __int128 q = 0;
    uint64_t rest = 0;
    for (int i = a->high; i >= last; i--) {
        const uint64_t n = rest << 32 | (uint64_t)(i < 0 ? 0 : a->limb[i]);
        q = q << 32 | (divisor == 1 ? n : n / divisor);
        rest = divisor == 1 ? 0 : n % divisor;
    }
    for (int i = a->low; i < last; i++) rest |= (uint64_t)a->limb[i];
    const int up = __builtin_clzll((uint64_t)(q >> 64));
    q <<= up;
    return (struct exchange_number){.m = (uint64_t)(q >> 64) | (rest || (uint64_t)q),
                                    .exponent = 32 * last + ACCUMULATOR_UNIT + 64 - up,
                                    .negative = negative};
}

// ---- elements ----

static double load_f64(const uint8_t *in, uint64_t i)
{
    double v;
    memcpy(&v, in + 8 * i, sizeof v);
    return v;
}

static double load_f32(const uint8_t *in, uint64_t i)
{
    float v;
    memcpy(&v, in + 4 * i, sizeof v);
    return v;
}

static double load_bf16(const uint8_t *in, uint64_t i)
{
    uint16_t half;
    memcpy(&half, in + 2 * i, sizeof half);
    const uint32_t bits = (uint32_t)half << 16;
    return load_f32((const uint8_t *)&bits, 0);
}

static double load_f16(const uint8_t *in, uint64_t i)
{
    uint16_t half;
    memcpy(&half, in + 2 * i, sizeof half);
    const uint32_t size = half & 0x7fffu, normal = (size << 13) + ((size >= 0x7c00 ? 224u : 112u) << 23);
    const float small = (float)(int32_t)size * 0x1p-24f;
    uint32_t bits;
    memcpy(&bits, &small, sizeof bits);
    bits = (size < 0x400 ? bits : normal) | (uint32_t)(half >> 15) << 31;
    return load_f32((const uint8_t *)&bits, 0);
}

// ---- addends ----

struct addend {
    const uint8_t *data;
    const uint8_t *term, *end;  // terms that are still to be added
    uint32_t type;              // of the numbers at `data`
    bool pairs;                 // two for each element
};

static uint32_t term_element(const uint8_t *term)
{
    uint32_t element;
    memcpy(&element, term, sizeof element);
    return element;
}

static uint32_t head_type(uint32_t type)
{
    return type == EXCHANGE_F16 || type == EXCHANGE_BF16 ? EXCHANGE_F32 : EXCHANGE_F64;
}

static bool read_addend(uint32_t type, uint64_t count, struct slice bytes, struct addend *a)
{
    const uint64_t plain = count * exchange_element_bytes(type);
    const uint8_t *end = bytes.data + bytes.size;
    *a = (struct addend){.data = bytes.data, .term = end, .end = end, .type = type};
    if (bytes.size == plain) return true;
    if (bytes.size < 2 * plain || (bytes.size - 2 * plain) % TERM_BYTES) return false;
    a->type = head_type(type);
    a->pairs = type == EXCHANGE_F64;
    a->term = bytes.data + 2 * plain;
    uint64_t least = 0;
    for (const uint8_t *term = a->term; term < end; term += TERM_BYTES) {
        const uint64_t place = (uint64_t)term_element(term) << 8 | term[4];
        if (place < least || term_element(term) >= count || term[4] > LIMB_MAX) return false;
        least = place + 1;
    }
    return true;
}

// Another process may change an addend after read_addend, so the limb is checked again.
static void add_element(struct element *sum, struct addend *a, uint64_t i)
{
    switch (a->type) {
    case EXCHANGE_F16: add_double(sum, load_f16(a->data, i)); break;
    case EXCHANGE_BF16: add_double(sum, load_bf16(a->data, i)); break;
    case EXCHANGE_F32: add_double(sum, load_f32(a->data, i)); break;
    default: add_double(sum, load_f64(a->data, a->pairs ? 2 * i : i)); break;
    }
    if (a->pairs) add_double(sum, load_f64(a->data, 2 * i + 1));
    for (; a->term < a->end && term_element(a->term) == i; a->term += TERM_BYTES) {
        const uint8_t limb = a->term[4];
        int32_t digit;
        memcpy(&digit, a->term + 5, sizeof digit);
        if (limb <= LIMB_MAX) accumulator_add_digit(&sum->finite, limb, digit);
    }
}

// ---- tiles ----

// The sums of `n` elements from `first` on: high + low, or NaN in `high` where doubles can't hold the sum.
struct tile {
    uint64_t first;
    uint32_t n;
    double high[TILE], low[TILE];  // `low` only for f64
};

// `value`, or NaN unless `good`; without a branch, so that loops are vectorised.
static double keep_if(bool good, double value)
{
    uint64_t bits;
    memcpy(&bits, &value, sizeof bits);
    bits |= (uint64_t)good - 1;
    memcpy(&value, &bits, sizeof value);
    return value;
}

// One of the two subtractions is exact, so both give the other addend only if the sum is exact, and finite.
static double add_exactly(double a, double b)
{
    const double sum = a + b;
    return keep_if((sum - a == b) & (sum - b == a), sum);
}

#define ADD_NARROW(load)                                              \
    if (starts)                                                       \
        for (uint64_t i = 0; i < n; i++) high[i] = 0.0 + load(in, i); \
    else                                                              \
        for (uint64_t i = 0; i < n; i++) high[i] = add_exactly(high[i], load(in, i))

static void add_narrow(double *restrict high, const uint8_t *restrict in, uint32_t type, uint64_t n, bool starts)
{
    switch (type) {
    case EXCHANGE_F16: ADD_NARROW(load_f16); break;
    case EXCHANGE_BF16: ADD_NARROW(load_bf16); break;
    case EXCHANGE_F32: ADD_NARROW(load_f32); break;
    default: ADD_NARROW(load_f64); break;
    }
}

// Knuth's TwoSum: what the addition loses goes to `low`. An overflow makes that NaN.
static inline void add_wide(double *restrict high, double *restrict low, const uint8_t *restrict in, uint64_t step,
                            uint64_t n)
{
    for (uint64_t i = 0; i < n; i++) {
        const double v = load_f64(in, i * step), sum = high[i] + v, part = sum - high[i];
        low[i] = add_exactly(low[i], (high[i] - (sum - part)) + (v - part));
        high[i] = sum;
    }
}

static void add_tile(struct tile *t, uint32_t type, const struct addend *addends, uint32_t count)
{
    if (type == EXCHANGE_F64) {
        memset(t->high, 0, t->n * sizeof *t->high);
        memset(t->low, 0, t->n * sizeof *t->low);
    }
    for (uint32_t k = 0; k < count; k++) {
        const struct addend *a = &addends[k];
        const uint8_t *in = a->data + t->first * (exchange_element_bytes(a->type) << a->pairs);
        if (type != EXCHANGE_F64) {
            add_narrow(t->high, in, a->type, t->n, k == 0);
        } else if (a->pairs) {
            add_wide(t->high, t->low, in, 2, t->n);
            add_wide(t->high, t->low, in + 8, 2, t->n);
        } else {
            add_wide(t->high, t->low, in, 1, t->n);
        }
        for (const uint8_t *term = a->term; term < a->end; term += TERM_BYTES) {
            const uint64_t i = term_element(term) - t->first;
            if (i >= t->n) break;
            t->high[i] = NAN;
        }
    }
    for (uint32_t i = 0; i < t->n && type == EXCHANGE_F64; i++) t->high[i] = keep_if(!isnan(t->low[i]), t->high[i]);
}

// Elements that are NaN in `high` afterwards are still to be written, here and in put_results.
static void put_heads(struct tile *t, uint32_t type, uint8_t *restrict out)
{
    const uint64_t n = t->n;
    if (type == EXCHANGE_F32) {
        memcpy(out, t->high, n * sizeof *t->high);
    } else if (type == EXCHANGE_F64) {
        for (uint64_t i = 0; i < n; i++) {
            memcpy(out + 16 * i, &t->high[i], 8);
            memcpy(out + 16 * i + 8, &t->low[i], 8);
        }
    } else {
        for (uint64_t i = 0; i < n; i++) {
            const float head = (float)t->high[i];
            memcpy(out + 4 * i, &head, sizeof head);
            t->high[i] = keep_if((double)head == t->high[i], t->high[i]);
        }
    }
}

// An f64 is rounded by its last addition, so only a division that loses nothing may follow. For narrower types the
// quotient of an exact double rounds to one of their ties only if it is that tie.
static void put_results(struct tile *t, uint32_t type, uint32_t divisor, uint8_t *restrict out)
{
    const uint64_t n = t->n;
    const bool by_power = (divisor & (divisor - 1)) == 0;
    const double factor = 1.0 / divisor;
    if (type == EXCHANGE_F64) {
        for (uint64_t i = 0; i < n; i++) {
            const double sum = t->high[i] + t->low[i], size = fabs(sum);
            const bool scales = by_power & (size >= 0x1p-1000) & (size <= 0x1p1023);
            t->high[i] = keep_if((divisor == 1) | (size == 0) | scales, sum * factor);
        }
        memcpy(out, t->high, n * sizeof *t->high);
        return;
    }
    for (uint64_t i = 0; i < n && divisor > 1 && by_power; i++) t->high[i] *= factor;
    for (uint64_t i = 0; i < n && !by_power; i++) t->high[i] /= divisor;
    (void)exchange_put_doubles(type, t->high, t->n, out);
    for (uint64_t i = 0; i < n && type != EXCHANGE_F32 && divisor > 1; i++)
        if (t->high[i] < 0) out[2 * i + 1] |= 0x80;  // a negative mean may round to -0
}

static bool has_nan(const struct tile *t)
{
    uint64_t any = 0;
    for (uint64_t i = 0; i < t->n; i++) any |= -(uint64_t)(isnan(t->high[i]) != 0);
    return any != 0;
}

// ---- elements out of the accumulator ----

static void put_result(struct element *sum, uint32_t type, uint32_t divisor, uint8_t *out)
{
    if (isnan(sum->special)) {
        exchange_put_nan(type, 1, out);
        return;
    }
    const struct exchange_number infinity = {.m = UINT64_C(1) << 63, .exponent = 1000, .negative = sum->special < 0};
    const struct exchange_number number = isinf(sum->special) ? infinity : quotient(&sum->finite, divisor);
    (void)exchange_put_number(type, number, out, 0);
    if (number.negative) out[exchange_element_bytes(type) - 1] |= 0x80;
}

static enum core_err put_terms(struct element *sum, uint32_t type, uint32_t element, uint8_t *head,
                               struct exchange_terms *terms)
{
    const float narrow = (float)sum->special;
    memset(head, 0, (size_t)2 * exchange_element_bytes(type));
    if (head_type(type) == EXCHANGE_F32)
        memcpy(head, &narrow, sizeof narrow);
    else
        memcpy(head, &sum->special, sizeof sum->special);
    if (!isfinite(sum->special)) return CORE_ERR_OK;
    if (terms->size > terms->limit) return CORE_ERR_LIMIT;
    if (terms->size + (size_t)ACCUMULATOR_LIMBS * TERM_BYTES > terms->room) {
        const size_t room = 2 * terms->room + (size_t)ACCUMULATOR_LIMBS * TERM_BYTES;
        uint8_t *data = realloc(terms->data, room);
        if (!data) return CORE_ERR_NO_MEMORY;
        terms->data = data;
        terms->room = room;
    }
    accumulator_balance(&sum->finite);
    for (int i = sum->finite.low; i <= sum->finite.high; i++) {
        const int32_t digit = (int32_t)sum->finite.limb[i];
        uint8_t *term = terms->data + terms->size;
        if (!digit) continue;
        memcpy(term, &element, sizeof element);
        term[4] = (uint8_t)i;
        memcpy(term + 5, &digit, sizeof digit);
        terms->size += TERM_BYTES;
    }
    return terms->size > terms->limit ? CORE_ERR_LIMIT : CORE_ERR_OK;
}

// ---- sums ----

// The first element that has a term left, or `end`.
static uint64_t next_term(const struct addend *addends, uint32_t count, uint64_t end)
{
    for (const struct addend *a = addends; a < addends + count; a++) {
        const uint64_t element = a->term < a->end ? term_element(a->term) : end;
        if (element < end) end = element;
    }
    return end;
}

// `terms` NULL: results, divided by `divisor`.
static enum core_err add_all(uint32_t type, const struct slice *inputs, uint32_t inputs_count, uint64_t count,
                             uint32_t divisor, uint8_t *out, struct exchange_terms *terms)
{
    struct addend addends[EXCHANGE_PROGRAMS_MAX];
    struct vector_addend vectors[EXCHANGE_PROGRAMS_MAX];
    const struct vector_sum fast = {type, divisor, vectors, inputs_count, out, .writes_heads = terms != NULL};
    struct element sum = {0};
    struct tile t;
    const uint32_t bytes = exchange_element_bytes(type) * (terms ? 2 : 1);
    check(inputs_count >= 1 && inputs_count <= EXCHANGE_PROGRAMS_MAX && count <= UINT32_MAX);
    for (uint32_t k = 0; k < inputs_count; k++) {
        if (!read_addend(type, count, inputs[k], &addends[k])) return CORE_ERR_MALFORMED;
        vectors[k] = (struct vector_addend){addends[k].data, .has_heads = addends[k].type != type};
    }
    for (uint64_t done = 0; done < count; done = t.first + t.n) {
        t.first = exchange_add_vectors(&fast, done, next_term(addends, inputs_count, count));
        const uint32_t most = t.first > done ? VECTOR_SUM_STEP : TILE;
        uint8_t *to = out + t.first * bytes;
        t.n = count - t.first < most ? (uint32_t)(count - t.first) : most;
        add_tile(&t, type, addends, inputs_count);
        if (terms)
            put_heads(&t, type, to);
        else
            put_results(&t, type, divisor, to);
        if (!has_nan(&t)) continue;
        for (uint32_t i = 0; i < t.n; i++, to += bytes) {
            if (!isnan(t.high[i])) continue;
            accumulator_clear(&sum.finite);
            sum.special = 0;
            for (uint32_t k = 0; k < inputs_count; k++) add_element(&sum, &addends[k], t.first + i);
            if (!terms) put_result(&sum, type, divisor, to);
            const enum core_err err = terms ? put_terms(&sum, type, (uint32_t)t.first + i, to, terms) : CORE_ERR_OK;
            if (err) return err;
        }
    }
    return CORE_ERR_OK;
}

enum core_err exchange_exact_add(const struct all_reduce *x, const struct slice *inputs, uint32_t inputs_count,
                                 uint64_t count, uint8_t *heads, struct exchange_terms *terms)
{
    return add_all(x->type, inputs, inputs_count, count, 1, heads, terms);
}

enum core_err exchange_exact_round(const struct all_reduce *x, const struct slice *inputs, uint32_t inputs_count,
                                   uint64_t count, uint32_t counted, uint8_t *out)
{
    check(counted >= 1 && counted <= EXCHANGE_PROGRAMS_MAX);
    return add_all(x->type, inputs, inputs_count, count, x->op == EXCHANGE_MEAN ? counted : 1, out, NULL);
}
