#include "gossip/reduce/exchange.h"

#include "core/check.h"
#include "gossip/reduce/exchange_parts.h"
#include "gossip/reduce/sum.h"

static const uint64_t COUNT_MAX = UINT64_C(1) << 40;

_Static_assert(EXCHANGE_INPUTS_MAX <= SUM_INPUTS_MAX, "sum_reduce takes all inputs");

bool exchange_may_be_exact(uint32_t type, uint32_t flags)
{
    return !exchange_is_integer(type) && !(flags & EXCHANGE_8_BITS);
}

bool exchange_sums_exactly(const struct all_reduce *x)
{
    return x->flags & EXCHANGE_EXACT && !exchange_is_order(x);
}

bool exchange_valid(const struct all_reduce *x)
{
    const bool sums = x->op == EXCHANGE_SUM || x->op == EXCHANGE_MEAN;
    if (!exchange_element_bytes(x->type) || x->op == 0 || x->op >= EXCHANGE_OP_END || x->count > COUNT_MAX)
        return false;
    if (x->programs == 0 || x->programs > EXCHANGE_PROGRAMS_MAX) return false;
    if (x->flags & EXCHANGE_MODULAR)
        return x->flags == EXCHANGE_MODULAR && x->type == EXCHANGE_I64 && x->op == EXCHANGE_SUM;
    if (x->flags & ~(uint32_t)(EXCHANGE_WIDE | EXCHANGE_8_BITS | EXCHANGE_NAN | EXCHANGE_EXACT)) return false;
    if (x->flags & EXCHANGE_EXACT) return exchange_may_be_exact(x->type, x->flags);
    if (x->flags & EXCHANGE_8_BITS) return sums && !exchange_is_integer(x->type) && !(x->flags & EXCHANGE_WIDE);
    return true;
}

// ---- magnitudes ----

uint32_t exchange_block(const struct all_reduce *x)
{
    uint32_t block = EXCHANGE_BLOCK_LEAST;
    while ((uint64_t)block * EXCHANGE_BLOCKS_MAX < x->count) block *= 2;
    return block;
}

uint32_t exchange_blocks(const struct all_reduce *x)
{
    const uint32_t block = exchange_block(x);
    return exchange_is_integer(x->type) ? 1 : (uint32_t)((x->count + block - 1) / block);
}

size_t exchange_magnitudes_bytes(const struct all_reduce *x)
{
    return (size_t)2 * exchange_blocks(x);
}

void exchange_join(const struct all_reduce *x, uint8_t *into, const uint8_t *from)
{
    const uint32_t blocks = exchange_blocks(x);
    for (uint32_t i = 0; i < blocks; i++)
        if (exchange_magnitude(from, i) > exchange_magnitude(into, i)) memcpy(into + 2 * i, from + 2 * i, 2);
}

enum core_err exchange_check(const struct all_reduce *x, const uint8_t *magnitudes)
{
    static const uint16_t largest[EXCHANGE_TYPE_END] = {0, 31, 63, 30, 254, 254, 2046};
    const uint32_t blocks = exchange_blocks(x), limit = exchange_is_order(x) ? 0 : largest[x->type];
    bool finite = true;
    for (uint32_t i = 0; i < blocks; i++) {
        const uint32_t magnitude = exchange_magnitude(magnitudes, i);
        if (magnitude <= limit) continue;
        if (magnitude != EXCHANGE_NOT_FINITE || exchange_is_integer(x->type)) return CORE_ERR_MALFORMED;
        finite = false;
    }
    return finite || x->flags & EXCHANGE_NAN ? CORE_ERR_OK : CORE_ERR_NON_FINITE;
}

// ---- widths ----

// The least n with 2^n >= programs.
static uint32_t doublings(uint32_t programs)
{
    return programs < 2 ? 0 : 32 - (uint32_t)__builtin_clz(programs - 1);
}

static uint32_t integer_bits(uint32_t magnitude, uint32_t programs)
{
    const uint32_t bits = magnitude + doublings(programs) + 1;
    return bits <= 8 ? 8 : bits <= 16 ? 16 : bits <= 24 ? 24 : bits <= 32 ? 32 : bits <= 64 ? 64 : 128;
}

uint32_t exchange_bits(const struct all_reduce *x, const uint8_t *magnitudes, uint32_t programs)
{
    if (exchange_is_order(x) || x->flags & EXCHANGE_EXACT) return 8 * exchange_element_bytes(x->type);
    if (x->flags & EXCHANGE_MODULAR) return 64;
    if (exchange_is_integer(x->type)) return integer_bits(exchange_magnitude(magnitudes, 0), programs);
    if (x->flags & EXCHANGE_8_BITS) return sum_bits(programs);
    if (x->flags & EXCHANGE_WIDE || x->type == EXCHANGE_F64) return 64;
    if (x->type == EXCHANGE_F32) return 32;
    return programs <= 1 ? 16 : programs <= 256 ? 24 : 32;
}

uint32_t exchange_grid_bits(const struct all_reduce *x)
{
    if (x->flags & EXCHANGE_8_BITS) return 7;
    if (x->flags & EXCHANGE_WIDE || x->type == EXCHANGE_F64)
        return 63 - (uint32_t)__builtin_clzll((uint64_t)INT64_MAX / x->programs);
    if (x->type == EXCHANGE_F32) return 31 - (uint32_t)__builtin_clz((uint32_t)INT32_MAX / x->programs);
    return 15;
}

// ---- sums ----

static bool width_valid(const struct all_reduce *x, uint32_t bits)
{
    if (exchange_is_order(x)) return bits == 8 * exchange_element_bytes(x->type);
    return sum_bits_valid(bits) || (bits == 128 && exchange_is_integer(x->type));
}

static __int128 load_any(const uint8_t *data, uint32_t bits, uint64_t i)
{
    __int128 value = 0;
    const uint32_t bytes = bits / 8;
    memcpy(&value, data + i * bytes, bytes);
    return (__int128)((unsigned __int128)value << (128 - bits)) >> (128 - bits);
}

static enum core_err add_128(uint8_t *out, const struct exchange_input *in, uint32_t inputs, uint64_t count)
{
    for (uint64_t i = 0; i < count; i++) {
        __int128 sum = 0;
        for (uint32_t k = 0; k < inputs; k++)
            if (__builtin_add_overflow(sum, load_any(in[k].data, in[k].bits, i), &sum)) return CORE_ERR_TOO_LARGE;
        memcpy(out + 16 * i, &sum, sizeof sum);
    }
    return CORE_ERR_OK;
}

#define ADD_TILE(load)                                                             \
    for (uint32_t i = 0; i < n; i++) {                                             \
        load;                                                                      \
        const uint64_t sum = sums[i] + (uint64_t)v;                                \
        over |= (sums[i] ^ sum) & ((uint64_t)v ^ sum); /* its sign is neither's */ \
        sums[i] = sum;                                                             \
    }

// One input into a tile of 64-bit accumulators; the sign bit of the result: a sum left 64 bits.
static uint64_t add_tile(uint64_t *restrict sums, const struct exchange_input *in, uint64_t at, uint32_t n)
{
    const uint8_t *restrict data = in->data + at * (in->bits / 8);
    uint64_t over = 0;
    if (in->bits == 64)
        ADD_TILE(int64_t v; memcpy(&v, data + 8 * i, sizeof v))
    else if (in->bits == 32)
        ADD_TILE(int32_t v; memcpy(&v, data + 4 * i, sizeof v))
    else
        ADD_TILE(const int64_t v = (int64_t)load_any(data, in->bits, i))
    return over;
}

static enum core_err add_64(uint8_t *out, const struct exchange_input *in, uint32_t inputs, uint64_t count)
{
    uint64_t sums[EXCHANGE_TILE], over = 0;
    for (uint64_t at = 0; at < count; at += EXCHANGE_TILE) {
        const uint32_t n = count - at < EXCHANGE_TILE ? (uint32_t)(count - at) : EXCHANGE_TILE;
        memset(sums, 0, n * sizeof *sums);
        for (uint32_t k = 0; k < inputs; k++) over |= add_tile(sums, &in[k], at, n);
        memcpy(out + 8 * at, sums, n * sizeof *sums);
    }
    return over >> 63 ? CORE_ERR_TOO_LARGE : CORE_ERR_OK;
}

// Keeps the smaller, or with `larger` the larger, of two integers at each place.
#define DEFINE_PICK(type)                                                                                   \
    static void pick_##type(uint8_t *restrict out, const uint8_t *restrict in, bool larger, uint64_t count) \
    {                                                                                                       \
        for (uint64_t i = 0; i < count; i++) {                                                              \
            type##_t a, b;                                                                                  \
            memcpy(&a, out + i * sizeof a, sizeof a);                                                       \
            memcpy(&b, in + i * sizeof b, sizeof b);                                                        \
            a = (b > a) == larger ? b : a;                                                                  \
            memcpy(out + i * sizeof a, &a, sizeof a);                                                       \
        }                                                                                                   \
    }
DEFINE_PICK(int16)
DEFINE_PICK(int32)
DEFINE_PICK(int64)

static void pick(uint8_t *out, uint32_t bits, const struct exchange_input *in, uint32_t inputs, bool larger,
                 uint64_t count)
{
    memcpy(out, in[0].data, count * (bits / 8));
    for (uint32_t k = 1; k < inputs; k++)
        (bits == 16 ? pick_int16 : bits == 32 ? pick_int32 : pick_int64)(out, in[k].data, larger, count);
}

enum core_err exchange_add(const struct all_reduce *x, uint8_t *out, uint32_t bits, const struct exchange_input *inputs,
                           uint32_t inputs_count, uint64_t count)
{
    check(inputs_count >= 1 && inputs_count <= EXCHANGE_INPUTS_MAX);
    if (!width_valid(x, bits)) return CORE_ERR_MALFORMED;
    struct sum_input narrow[EXCHANGE_INPUTS_MAX];
    for (uint32_t k = 0; k < inputs_count; k++) {
        if (!width_valid(x, inputs[k].bits) || inputs[k].bits > bits) return CORE_ERR_MALFORMED;
        narrow[k] = (struct sum_input){.data = inputs[k].data, .bits = inputs[k].bits, .weight = 1};
    }
    if (exchange_is_order(x)) {
        pick(out, bits, inputs, inputs_count, x->op == EXCHANGE_MAX, count);
        return CORE_ERR_OK;
    }
    if (bits == 128) return add_128(out, inputs, inputs_count, count);
    if (bits == 64) {
        const enum core_err err = add_64(out, inputs, inputs_count, count);
        return x->flags & EXCHANGE_MODULAR ? CORE_ERR_OK : err;
    }
    return sum_reduce(out, bits, narrow, inputs_count, count);
}
