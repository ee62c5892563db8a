// Integer operations of answer.inc in NEON, with dot-product instructions if the compiler's target has them.
#include <arm_neon.h>

#define ANSWER_PANELS 1
#define ANSWER_BYTES  0
#define ANSWER_KEEP(x)

#define LOW(v)     __builtin_shufflevector(v, v, 0, 1, 2, 3)
#define HIGH(v)    __builtin_shufflevector(v, v, 4, 5, 6, 7)
#define BOTH(a, b) __builtin_shufflevector(a, b, 0, 1, 2, 3, 4, 5, 6, 7)

// Loads two binary16 numbers from each row, at byte `at`.
INLINE struct two row_halves(const uint8_t *const rows[ANSWER_LANES], size_t at)
{
    uint16_t halves[ANSWER_LANES][2];
    for (int i = 0; i < ANSWER_LANES; i++) memcpy(halves[i], rows[i] + at, sizeof halves[i]);
    const uint16x8x2_t apart = vld2q_u16(halves[0]);
    const float16x8_t a = vreinterpretq_f16_u16(apart.val[0]), b = vreinterpretq_f16_u16(apart.val[1]);
    return (struct two){(floats)BOTH(vcvt_f32_f16(vget_low_f16(a)), vcvt_f32_f16(vget_high_f16(a))),
                        (floats)BOTH(vcvt_f32_f16(vget_low_f16(b)), vcvt_f32_f16(vget_high_f16(b)))};
}

INLINE floats lanes_fma(floats a, floats b, floats c)
{
    return (floats)BOTH(vfmaq_f32(LOW(c), LOW(a), LOW(b)), vfmaq_f32(HIGH(c), HIGH(a), HIGH(b)));
}

// One half of a 32-byte vector.
INLINE int8x16_t half_of(bytes w, int half)
{
    int8_t all[sizeof w];
    memcpy(all, &w, sizeof all);
    return vld1q_s8(all + 16 * half);
}

INLINE int32_t word_of(const int8_t *x)
{
    int32_t word;
    memcpy(&word, x, sizeof word);
    return word;
}

#if defined(__ARM_FEATURE_DOTPROD)
// Partial sums of eight outputs.
typedef struct {
    int32x4_t four[2];
} part;

// Adds four columns of eight outputs times four activations.
INLINE part part_add(part p, bytes w, const int8_t *x)
{
    const int8x16_t four = vreinterpretq_s8_s32(vdupq_n_s32(word_of(x)));
    for (int i = 0; i < 2; i++) p.four[i] = vdotq_s32(p.four[i], half_of(w, i), four);
    return p;
}

INLINE ints part_sum(part p)
{
    return (ints)BOTH(p.four[0], p.four[1]);
}

// Adds 16 products of a row, as four sums.
INLINE int32x4_t half_dot(int32x4_t acc, int8x16_t w, int8x16_t x)
{
    return vdotq_s32(acc, w, x);
}
#else
// Partial sums of eight outputs, two lanes each.
typedef struct {
    int32x4_t two[4];
} part;

// Adds four columns of eight outputs times four activations.
INLINE part part_add(part p, bytes w, const int8_t *x)
{
    const int8x8_t twice = vreinterpret_s8_s32(vdup_n_s32(word_of(x)));
    for (int i = 0; i < 2; i++) {
        const int8x16_t half = half_of(w, i);
        p.two[2 * i] = vpadalq_s16(p.two[2 * i], vmull_s8(vget_low_s8(half), twice));
        p.two[2 * i + 1] = vpadalq_s16(p.two[2 * i + 1], vmull_s8(vget_high_s8(half), twice));
    }
    return p;
}

INLINE ints part_sum(part p)
{
    return (ints)BOTH(vpaddq_s32(p.two[0], p.two[1]), vpaddq_s32(p.two[2], p.two[3]));
}

// Adds 16 products of a row, as four sums.
INLINE int32x4_t half_dot(int32x4_t acc, int8x16_t w, int8x16_t x)
{
    return vpadalq_s16(vpadalq_s16(acc, vmull_s8(vget_low_s8(w), vget_low_s8(x))), vmull_high_s8(w, x));
}
#endif

// The same directly in 32 bits.
INLINE ints signed_add(ints acc, bytes w, const int8_t *x)
{
    return acc + part_sum(part_add((part){0}, w, x));
}

// The same for integers up to 127.
INLINE ints offset_add(ints acc, bytes w, const int8_t *x)
{
    return signed_add(acc, w, x);
}

// Dot products of a block of eight rows with the same 32 activations. `pairs`: for SCALED, the scales of both halves.
INLINE ints rows_dot(enum kind kind, const bytes w[ANSWER_LANES], const int8_t *x, ints pairs)
{
    int16_t scale[ANSWER_LANES][2];
    memcpy(scale, &pairs, sizeof scale);
    const int8x16_t first = vld1q_s8(x), second = vld1q_s8(x + 16);
    const int32x4_t none = vdupq_n_s32(0);
    int32x4_t t[ANSWER_LANES];
    for (int i = 0; i < ANSWER_LANES; i++) {
        t[i] = half_dot(none, half_of(w[i], 0), first);
        if (kind == SCALED)
            t[i] = t[i] * scale[i][0] + half_dot(none, half_of(w[i], 1), second) * scale[i][1];
        else
            t[i] = half_dot(t[i], half_of(w[i], 1), second);
    }
    return (ints)BOTH(vpaddq_s32(vpaddq_s32(t[0], t[1]), vpaddq_s32(t[2], t[3])),
                      vpaddq_s32(vpaddq_s32(t[4], t[5]), vpaddq_s32(t[6], t[7])));
}
