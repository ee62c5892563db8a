// Exact sums of bf16 and f32 in one pass, in the compiler's vectors: AVX2, NEON or SSE2. Elements are added in the type
// of a partial sum's heads, beside a test of each addition.
#include "gossip/reduce/exchange_vectors.h"

#include "core/cpu.h"
#include "gossip/reduce/exchange.h"

#define FUSED static inline __attribute__((always_inline))

typedef uint16_t u16x8 __attribute__((vector_size(16), aligned(1)));
typedef uint32_t u32x8 __attribute__((vector_size(32), aligned(1)));
typedef int64_t i64x4 __attribute__((vector_size(32)));
typedef float f32x4 __attribute__((vector_size(16), aligned(1)));
typedef float f32x8 __attribute__((vector_size(32), aligned(1)));
typedef double f64x4 __attribute__((vector_size(32), aligned(1)));

enum { AHEAD_BYTES = 1024, VECTORS = 4 };  // a step has so many, so that their additions overlap

FUSED bool is_any_set(const i64x4 *lanes)
{
    return (*lanes)[0] | (*lanes)[1] | (*lanes)[2] | (*lanes)[3];
}

FUSED void load_bf16_step(const struct vector_addend *a, uint64_t first, f32x8 *out)
{
    const uint8_t *in = a->data + (2 * first << a->has_heads);
    __builtin_prefetch(in + AHEAD_BYTES);
    if (a->has_heads)
        for (int i = 0; i < VECTORS; i++) out[i] = ((const f32x8 *)in)[i];
    else
        for (int i = 0; i < VECTORS; i++)
            out[i] = (f32x8)(__builtin_convertvector(((const u16x8 *)in)[i], u32x8) << 16);
}

FUSED void load_f32_step(const struct vector_addend *a, uint64_t first, f64x4 *out)
{
    const uint8_t *in = a->data + (4 * first << a->has_heads);
    __builtin_prefetch(in + AHEAD_BYTES);
    if (a->has_heads)
        for (int i = 0; i < VECTORS; i++) out[i] = ((const f64x4 *)in)[i];
    else
        for (int i = 0; i < VECTORS; i++) out[i] = __builtin_convertvector(((const f32x4 *)in)[i], f64x4);
}

// One of the two subtractions is exact, so both give the other addend only if the sum is exact, and finite. A normal
// quotient of an exact sum rounds to a tie of the narrower type only if it is that tie. Adding 0 makes -0 positive.
FUSED bool add_bf16_step(const struct vector_sum *s, uint64_t first)
{
    f32x8 sums[VECTORS], next[VECTORS];
    i64x4 unfit = {0};
    __builtin_prefetch(s->out + (2 * first << s->writes_heads) + AHEAD_BYTES);
    load_bf16_step(&s->addends[0], first, sums);
    for (uint32_t k = 1; k < s->count; k++) {
        load_bf16_step(&s->addends[k], first, next);
        for (int i = 0; i < VECTORS; i++) {
            const f32x8 sum = sums[i] + next[i];
            unfit |= (i64x4)(sum - sums[i] != next[i]) | (i64x4)(sum - next[i] != sums[i]);
            sums[i] = sum;
        }
    }
    for (int i = 0; i < VECTORS; i++) sums[i] += 0.0f;
    if (s->divisor > 1)
        for (int i = 0; i < VECTORS; i++) {
            unfit |= (i64x4)((sums[i] != 0) & (sums[i] > -0x1p-100f) & (sums[i] < 0x1p-100f));
            sums[i] /= (float)s->divisor;
        }
    if (is_any_set(&unfit)) return false;
    for (int i = 0; i < VECTORS; i++) {
        const u32x8 bits = (u32x8)sums[i], rounded = (bits + 0x7fff + (bits >> 16 & 1)) >> 16;
        if (s->writes_heads)
            ((f32x8 *)(s->out + 4 * first))[i] = sums[i];
        else
            ((u16x8 *)(s->out + 2 * first))[i] = __builtin_convertvector(rounded, u16x8);
    }
    return true;
}

FUSED bool add_f32_step(const struct vector_sum *s, uint64_t first)
{
    f64x4 sums[VECTORS], next[VECTORS];
    i64x4 unfit = {0};
    __builtin_prefetch(s->out + (4 * first << s->writes_heads) + AHEAD_BYTES);
    load_f32_step(&s->addends[0], first, sums);
    for (uint32_t k = 1; k < s->count; k++) {
        load_f32_step(&s->addends[k], first, next);
        for (int i = 0; i < VECTORS; i++) {
            const f64x4 sum = sums[i] + next[i];
            unfit |= (i64x4)(sum - sums[i] != next[i]) | (i64x4)(sum - next[i] != sums[i]);
            sums[i] = sum;
        }
    }
    if (is_any_set(&unfit)) return false;
    for (int i = 0; i < VECTORS; i++) sums[i] += 0.0;
    if (s->divisor > 1)
        for (int i = 0; i < VECTORS; i++) sums[i] /= (double)s->divisor;
    for (int i = 0; i < VECTORS; i++) {
        if (s->writes_heads)
            ((f64x4 *)(s->out + 8 * first))[i] = sums[i];
        else
            ((f32x4 *)(s->out + 4 * first))[i] = __builtin_convertvector(sums[i], f32x4);
    }
    return true;
}

// The processor rounds the sum of two floats once. Only the bits of its NaN differ between processors.
FUSED bool add_two_f32_step(const struct vector_sum *s, uint64_t first)
{
    const f32x8 *a = (const f32x8 *)(s->addends[0].data + 4 * first);
    const f32x8 *b = (const f32x8 *)(s->addends[1].data + 4 * first);
    f32x8 sums[VECTORS], *out = (f32x8 *)(s->out + 4 * first);
    i64x4 unfit = {0};
    for (int i = 0; i < VECTORS; i++) {
        __builtin_prefetch((const uint8_t *)&a[i] + AHEAD_BYTES);
        __builtin_prefetch((const uint8_t *)&out[i] + AHEAD_BYTES);
        sums[i] = a[i] + b[i] + 0.0f;
        unfit |= (i64x4)(((u32x8)sums[i] & 0x7f800000) == 0x7f800000);
    }
    if (is_any_set(&unfit)) return false;
    for (int i = 0; i < VECTORS; i++) out[i] = sums[i];
    return true;
}

// A float has over twice the digits of a bf16, so rounding the sum of two to a float first changes nothing.
FUSED bool add_two_bf16_step(const struct vector_sum *s, uint64_t first)
{
    const u32x8 *a = (const u32x8 *)(s->addends[0].data + 2 * first);
    const u32x8 *b = (const u32x8 *)(s->addends[1].data + 2 * first);
    u32x8 pairs[VECTORS / 2], *out = (u32x8 *)(s->out + 2 * first);
    i64x4 unfit = {0};
    __builtin_prefetch((const uint8_t *)a + AHEAD_BYTES);
    __builtin_prefetch((const uint8_t *)out + AHEAD_BYTES);
    for (int i = 0; i < VECTORS / 2; i++) {
        const u32x8 even = (u32x8)((f32x8)(a[i] << 16) + (f32x8)(b[i] << 16) + 0.0f);
        const u32x8 odd = (u32x8)((f32x8)(a[i] & 0xffff0000) + (f32x8)(b[i] & 0xffff0000) + 0.0f);
        unfit |= (i64x4)((even & 0x7f800000) == 0x7f800000) | (i64x4)((odd & 0x7f800000) == 0x7f800000);
        pairs[i] = (even + 0x7fff + (even >> 16 & 1)) >> 16 | ((odd + 0x7fff + (odd >> 16 & 1)) & 0xffff0000);
    }
    if (is_any_set(&unfit)) return false;
    for (int i = 0; i < VECTORS / 2; i++) out[i] = pairs[i];
    return true;
}

FUSED uint64_t add_steps(const struct vector_sum s, uint64_t first, uint64_t end)
{
    const uint64_t step = VECTOR_SUM_STEP;
    const bool has_two_vectors = s.count == 2 && !s.addends[0].has_heads && !s.addends[1].has_heads;
    const bool is_one_addition = has_two_vectors && !s.writes_heads && s.divisor == 1;
    if (s.type == EXCHANGE_BF16 && is_one_addition)
        while (first + step <= end && add_two_bf16_step(&s, first)) first += step;
    else if (s.type == EXCHANGE_BF16)
        while (first + step <= end && add_bf16_step(&s, first)) first += step;
    else if (is_one_addition)
        while (first + step <= end && add_two_f32_step(&s, first)) first += step;
    else
        while (first + step / 2 <= end && add_f32_step(&s, first)) first += step / 2;
    return first;
}

#ifdef __x86_64__
// libmycel has this file, too, and is built for one instruction set.
__attribute__((target("avx2"))) static uint64_t add_steps_avx2(const struct vector_sum *s, uint64_t first, uint64_t end)
{
    return add_steps(*s, first, end);
}
#endif

uint64_t exchange_add_vectors(const struct vector_sum *s, uint64_t first, uint64_t end)
{
    if (s->count < 2 || (s->type != EXCHANGE_BF16 && s->type != EXCHANGE_F32)) return first;
#ifdef __x86_64__
    if (cpu_has_avx2()) return add_steps_avx2(s, first, end);
#endif
    return add_steps(*s, first, end);
}
