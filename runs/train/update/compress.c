#include "runs/train/update/compress.h"

#include <string.h>

#include "core/check.h"
#include "runs/train/update/schedule.h"

int32_t compress_limit(uint8_t bits)
{
    check(bits >= 2 && bits <= 8);
    return (1 << (bits - 1)) - 1;
}

static int8_t clamped(int64_t exponent)
{
    if (exponent < COMPRESS_EXPONENT_MIN) return COMPRESS_EXPONENT_MIN;
    return (int8_t)(exponent > COMPRESS_EXPONENT_MAX ? COMPRESS_EXPONENT_MAX : exponent);
}

void compress_first_exponents(uint32_t tensors, const struct hyper_parameters *hyper, uint64_t total_steps,
                              int8_t *exponents)
{
    double range = 0, reach = compress_limit(hyper->bits);
    for (uint64_t step = 0; step < hyper->inner_steps; step++) range += (double)schedule_rate(hyper, step, total_steps);
    int exponent = 0;
    while (exponent > COMPRESS_EXPONENT_MIN && range <= reach / 2) {
        reach /= 2;
        exponent--;
    }
    while (exponent < COMPRESS_EXPONENT_MAX && range > reach) {
        reach *= 2;
        exponent++;
    }
    memset(exponents, exponent, tensors);
}

// The smallest d with value <= reach * 2^d.
static int64_t log2_ceiling(uint64_t value, uint64_t reach)
{
    int64_t d = 0;
    unsigned __int128 x = value, y = reach;
    while (x > y) {
        y <<= 1;
        d++;
    }
    while (x << 1 <= y) {
        x <<= 1;
        d--;
    }
    return d;
}

void compress_next_exponents(uint32_t tensors, uint8_t bits, bool packed, const int8_t *exponents,
                             const int64_t *largest, uint64_t weight, int8_t *next)
{
    uint64_t reach = (uint64_t)compress_limit(bits) * weight;
    const bool tight = packed && bits <= COMPRESS_TIGHT_BITS;
    check(weight > 0 && weight < 1ull << 48);
    for (uint32_t i = 0; i < tensors; i++) {
        check(largest[i] >= 0 && largest[i] < INT64_MAX / 2);
        // Nothing at all in a tensor: look more finely, a step a round.
        const uint64_t range = tight ? (uint64_t)largest[i] + 1 : 2 * (uint64_t)largest[i];
        int64_t shift = largest[i] ? log2_ceiling(range, reach) : -1;
        next[i] = clamped(exponents[i] + shift);
    }
}

void compress_follow_steps(struct compress_round before, struct compress_round next, int8_t *exponents,
                           uint32_t tensors)
{
    enum { SHIFT_MOST = 16 };
    if (!(before.rate > 0 && next.rate > 0)) return;
    const double rate = (double)next.rate / (double)before.rate, steps = (double)next.steps / before.steps;
    double fourth = (rate * rate) * (rate * rate) * (steps * steps * steps);  // power of the growth
    int shift = 0;
    for (; fourth > 4 && shift < SHIFT_MOST; shift++) fourth /= 16;
    for (; fourth < 0.25 && shift > -SHIFT_MOST; shift--) fourth *= 16;
    for (uint32_t i = 0; i < tensors; i++) exponents[i] = clamped(exponents[i] + shift);
}

void compress_follow_bits(uint8_t before, uint8_t next, int8_t *exponents, uint32_t tensors)
{
    const int shift = (before - (before > COMPRESS_TIGHT_BITS)) - (next - (next > COMPRESS_TIGHT_BITS));
    for (uint32_t i = 0; i < tensors; i++) exponents[i] = clamped(exponents[i] + shift);
}
