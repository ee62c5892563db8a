// Products with panels (answer.inc) by aarch64's int8 matrix instructions (i8mm): one instruction multiplies eight
// columns of two outputs by those of two rows of activations.

// Multiplies rows `x` and `y` of activations by a panel's columns [8 * from, 8 * to).
INLINE void pair_dot(const struct panel *p, const int8_t *x, const int8_t *y, int from, int to, ints sums[2])
{
    int32x4_t two[4] = {0};  // outputs; [output][row]
    UNROLLED
    for (int i = from; i < to; i++) {
        const int8x16_t rows = vcombine_s8(vld1_s8(x + 8 * i), vld1_s8(y + 8 * i));
        UNROLLED
        for (int half = 0; half < 2; half++) {
            const int32x4_t a = vreinterpretq_s32_s8(half_of(p->w[2 * i], half)),
                            b = vreinterpretq_s32_s8(half_of(p->w[2 * i + 1], half));
            int32x4_t *sum = two + 2 * half;
            sum[0] = vmmlaq_s32(sum[0], vreinterpretq_s8_s32(vzip1q_s32(a, b)), rows);
            sum[1] = vmmlaq_s32(sum[1], vreinterpretq_s8_s32(vzip2q_s32(a, b)), rows);
        }
    }
    sums[0] = (ints)BOTH(vuzp1q_s32(two[0], two[1]), vuzp1q_s32(two[2], two[3]));
    sums[1] = (ints)BOTH(vuzp2q_s32(two[0], two[1]), vuzp2q_s32(two[2], two[3]));
}

// Integer dot products of a block with `count` rows of activations, `step` blocks apart. A last row without a partner
// is paired with itself.
INLINE void panel_dot(enum kind kind, const struct panel *p, const struct answer_block *x, size_t step, size_t count,
                      ints *sums)
{
    enum { PAIRS = ANSWER_BLOCK / 8 };
    UNROLLED
    for (size_t r = 0; r < count; r += 2) {
        const size_t other = r + 1 < count ? r + 1 : r;
        const int8_t *a = x[r * step].q, *b = x[other * step].q;
        ints both[2];
        pair_dot(p, a, b, 0, kind == SCALED ? PAIRS / 2 : PAIRS, both);
        if (kind == SCALED) {
            ints second[2], scale[2];
            pair_dot(p, a, b, PAIRS / 2, PAIRS, second);
            UNROLLED
            for (int half = 0; half < 2; half++)
                for (int i = 0; i < ANSWER_LANES; i++) scale[half][i] = p->halves[half][2 * i];
            for (int i = 0; i < 2; i++) both[i] = both[i] * scale[0] + second[i] * scale[1];
        }
        sums[r] = both[0] + x[r * step].less;
        if (other != r) sums[other] = both[1] + x[other * step].less;
    }
}
