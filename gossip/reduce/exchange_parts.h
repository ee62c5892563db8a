// Internals of the exact all-reduce, for exchange*.c only: magnitudes and grids. exchange.h explains the whole.
#ifndef GOSSIP_REDUCE_EXCHANGE_PARTS_H
#define GOSSIP_REDUCE_EXCHANGE_PARTS_H

#include <string.h>

#include "gossip/reduce/exchange.h"

enum {
    EXCHANGE_TILE = 1024,            // elements that are converted at a time; a divisor of every block
    EXCHANGE_PAST_CACHES = 1 << 20,  // elements from which a vector is written past the caches: it doesn't fit them ..
    EXCHANGE_IN_CACHE = 1 << 14,     // .. but not so few elements at a time, which somebody reads at once
    EXCHANGE_NOT_FINITE = 0xffff,    // magnitude of a block with such a number
    EXCHANGE_FLOAT_SCALE_MAX = 126   // exponent of the largest factor that fp32 can be multiplied by
};

static inline bool exchange_is_integer(uint32_t type)
{
    return type <= EXCHANGE_I64;
}

static inline bool exchange_is_order(const struct all_reduce *x)
{
    return x->op == EXCHANGE_MIN || x->op == EXCHANGE_MAX;
}

static inline uint32_t exchange_magnitude(const uint8_t *magnitudes, uint64_t block)
{
    return (uint32_t)magnitudes[2 * block] | (uint32_t)magnitudes[2 * block + 1] << 8;
}

// A float's magnitude is the exponent's field of the largest element: all are below 2^(field - bias + 1).
static inline int exchange_top(uint32_t type, uint32_t magnitude)
{
    return (int)magnitude + 1 - (type == EXCHANGE_F64 ? 1023 : type == EXCHANGE_F16 ? 15 : 127);
}

// Bits before the sign of an integer on the grid: its largest magnitude is 2^bits, or one less in 8 and 16 bits.
uint32_t exchange_grid_bits(const struct all_reduce *x);

// Floats as integers of the same order, and back.
void exchange_order_keys(const struct all_reduce *x, const uint8_t *in, uint64_t count, uint8_t *out);

// memcpy; with `stream` past the caches.
void exchange_copy(uint8_t *out, const uint8_t *in, size_t bytes, bool stream);

// The exponent's field of the largest element, or EXCHANGE_NOT_FINITE. `nan_only`: infinity counts as a number.
uint32_t exchange_float_magnitude(uint32_t type, const uint8_t *in, uint64_t count, bool nan_only);

// A positive or negative number m 2^exponent. Its last bit also stands for all lower ones, so that it rounds right.
struct exchange_number {
    uint64_t m;
    int exponent;
    bool negative;
};
// Round numbers to a type of floats, and write them. False: one became infinite.
bool exchange_put_number(uint32_t type, struct exchange_number e, uint8_t *out, uint64_t i);
bool exchange_put_doubles(uint32_t type, const double *tile, uint32_t n, uint8_t *out);
void exchange_put_nan(uint32_t type, uint32_t n, uint8_t *out);

// 2^exponent, for -1074 to 1023.
static inline double exchange_power(int exponent)
{
    const uint64_t bits = exponent < -1022 ? UINT64_C(1) << (exponent + 1074) : (uint64_t)(exponent + 1023) << 52;
    double value;
    memcpy(&value, &bits, sizeof value);
    return value;
}

#endif
