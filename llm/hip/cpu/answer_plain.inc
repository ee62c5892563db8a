// Integer operations of answer.inc in plain C.

#define ANSWER_PANELS 1
#define ANSWER_BYTES  0
#define ANSWER_KEEP(x)

// Loads two binary16 numbers from each row, at byte `at`.
INLINE struct two row_halves(const uint8_t *const rows[ANSWER_LANES], size_t at)
{
    struct two two;
    for (int i = 0; i < ANSWER_LANES; i++) {
        uint16_t halves[2];
        memcpy(halves, rows[i] + at, sizeof halves);
        two.first[i] = hip_weight_from_f16(halves[0]);
        two.second[i] = hip_weight_from_f16(halves[1]);
    }
    return two;
}

INLINE floats lanes_fma(floats a, floats b, floats c)
{
    for (int i = 0; i < ANSWER_LANES; i++) c[i] = hip_fma(a[i], b[i], c[i]);
    return c;
}

// Partial sums of eight outputs.
typedef ints part;

// Adds four columns of eight outputs times four activations.
INLINE ints signed_add(ints acc, bytes w, const int8_t *x)
{
    for (int i = 0; i < ANSWER_LANES; i++) {
        for (int k = 0; k < 4; k++) acc[i] += (int8_t)w[4 * i + k] * x[k];
    }
    return acc;
}

INLINE part part_add(part p, bytes w, const int8_t *x)
{
    return signed_add(p, w, x);
}

INLINE ints part_sum(part p)
{
    return p;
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
    ints all;
    for (int i = 0; i < ANSWER_LANES; i++) {
        int32_t sum[2] = {0};
        for (int k = 0; k < ANSWER_BLOCK; k++) sum[k / 16] += (int8_t)w[i][k] * x[k];
        all[i] = kind == SCALED ? sum[0] * scale[i][0] + sum[1] * scale[i][1] : sum[0] + sum[1];
    }
    return all;
}
