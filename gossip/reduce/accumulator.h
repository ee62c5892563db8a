// The long accumulator: a fixed-point number that covers all doubles, so that their sums never round (Kulisch,
// "Computer Arithmetic and Validity", 2008). Each limb has 32 bits and room for carries, so an addition touches three
// limbs and propagates nothing (Neal, "Fast exact summation using small and large superaccumulators", 2015). Pure.
#ifndef GOSSIP_REDUCE_ACCUMULATOR_H
#define GOSSIP_REDUCE_ACCUMULATOR_H

#include <stdint.h>

enum {
    ACCUMULATOR_UNIT = -1074,  // exponent of its last bit, and of a double's
    ACCUMULATOR_LIMBS = 70,    // doubles reach limb 65; the others are for carries
};

// The sum of limb[i] 2^(32 i + ACCUMULATOR_UNIT). Limbs outside of `low` to `high` are 0. Zeroed, it is 0. It is exact
// for 2^31 additions.
struct accumulator {
    int64_t limb[ACCUMULATOR_LIMBS];
    int low, high;
};

static inline void accumulator_clear(struct accumulator *a)
{
    for (int i = a->low; i <= a->high; i++) a->limb[i] = 0;
    a->low = ACCUMULATOR_LIMBS;
    a->high = -1;
}

static inline void accumulator_add_digit(struct accumulator *a, int limb, int64_t digit)
{
    a->limb[limb] = (int64_t)((uint64_t)a->limb[limb] + (uint64_t)digit);
    if (limb < a->low) a->low = limb;
    if (limb > a->high) a->high = limb;
}

// Adds m 2^(place + ACCUMULATOR_UNIT); `place` is below 32 (ACCUMULATOR_LIMBS - 2).
static inline void accumulator_add(struct accumulator *a, int64_t m, int place)
{
    const __int128 moved = (__int128)m * ((int64_t)1 << place % 32);
    accumulator_add_digit(a, place / 32, (uint32_t)moved);
    accumulator_add_digit(a, place / 32 + 1, (uint32_t)(moved >> 32));
    accumulator_add_digit(a, place / 32 + 2, (int64_t)(moved >> 64));
}

// Splits a finite double's bits: it is the result times 2^(*place + ACCUMULATOR_UNIT).
static inline int64_t accumulator_split(uint64_t bits, int *place)
{
    const int field = (int)(bits >> 52 & 0x7ff);
    *place = field - (field > 0);
    const int64_t m = (int64_t)((bits << 1 >> 1) - ((uint64_t)*place << 52)), sign = (int64_t)bits >> 63;
    return (m ^ sign) - sign;
}

// Carries, until each limb fits an i32. The highest limb that isn't 0 then has the sum's sign. The sum must leave the
// last limb free.
static inline void accumulator_balance(struct accumulator *a)
{
    for (int i = a->low; i <= a->high; i++) {
        const int32_t digit = (int32_t)(uint32_t)a->limb[i];
        const int64_t carry = (a->limb[i] - digit) >> 32;
        a->limb[i] = digit;
        if (carry) accumulator_add_digit(a, i + 1, carry);
    }
    while (a->high >= a->low && !a->limb[a->high]) a->high--;
}

// Writes the sum in two's complement, modulo 2^(64 count); `count` is at most half of the limbs.
static inline void accumulator_words(const struct accumulator *a, uint64_t *words, int count)
{
    __int128 carry = 0;
    for (int i = 0; i < count; i++) {
        carry += a->limb[2 * i] + (__int128)a->limb[2 * i + 1] * ((int64_t)1 << 32);
        words[i] = (uint64_t)carry;
        carry >>= 64;
    }
}

#endif
