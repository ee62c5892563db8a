// Products of many rows of activations with panels. ANSWER_PANELS panels share the activations in a register. Included
// by answer.inc.

// Destination of the outputs.
struct place {
    float *y;
    const float *add;  // or NULL
    size_t ld, count;  // row size; number of columns
};

static void store_lanes(const struct place *p, size_t row, size_t first, floats acc)
{
    if (first >= p->count) return;
    const size_t at = row * p->ld + first, count = p->count - first;
    if (count >= ANSWER_LANES) {
        if (p->add) acc = read_floats(p->add + at) + acc;
        memcpy(p->y + at, &acc, sizeof acc);
        return;
    }
    for (size_t i = 0; i < count; i++) p->y[at + i] = p->add ? p->add[at + i] + acc[i] : acc[i];
}

// Adds four columns of eight outputs times four activations, for kinds whose sums of products don't fit 16 bits. SCALED
// adds eight columns in every second call.
INLINE ints wide_add(enum kind kind, ints acc, const struct panel *p, size_t q, const int8_t *x)
{
    if (kind == TRANSPOSED) return offset_add(acc, p->w[q], x);
    if (kind == BYTES) return offset_add(acc, p->w[q] ^ 0x80, x);
    if (kind == LARGE) return signed_add(acc, p->w[q], x);
    return q % 2 ? scaled_add(acc, p->w + q - 1, x - 4, p->halves[q / (QUADS / 2)]) : acc;
}

#if defined(__ARM_FEATURE_MATMUL_INT8)
INLINE void panels_dot(enum kind kind, const struct panel *const panels[ANSWER_PANELS], const struct answer_block *x,
                       size_t step, size_t count, ints sums[ANSWER_ROWS][ANSWER_PANELS])
{
    for (size_t v = 0; v < ANSWER_PANELS; v++) {
        ints one[ANSWER_ROWS];
        panel_dot(kind, panels[v], x, step, count, one);
        for (size_t r = 0; r < count; r++) sums[r][v] = one[r];
    }
}
#else
// Adds a block's products, for each of `count` rows of activations and each panel. Only partly unrolled: else the
// compiler moves all loads to the beginning and runs out of registers.
INLINE void panels_dot(enum kind kind, const struct panel *const panels[ANSWER_PANELS], const struct answer_block *x,
                       size_t step, size_t count, ints sums[ANSWER_ROWS][ANSWER_PANELS])
{
    const size_t turns = kind == MIDDLE ? 2 : 1;
    if (kind != SMALL && kind != MIDDLE) {
        PARTLY_UNROLLED
        for (size_t q = 0; q < QUADS; q++) {
            UNROLLED
            for (size_t i = 0; i < count * ANSWER_PANELS; i++) {
                const size_t r = i / ANSWER_PANELS, v = i % ANSWER_PANELS;
                sums[r][v] = wide_add(kind, sums[r][v], panels[v], q, x[r * step].q + 4 * q);
                ANSWER_KEEP(sums[r][v]);
            }
        }
        UNROLLED
        for (size_t i = 0; i < count * ANSWER_PANELS && kind == SCALED; i++) {
            const size_t r = i / ANSWER_PANELS, v = i % ANSWER_PANELS;
            sums[r][v] = scaled_less(sums[r][v], panels[v]->halves, x[r * step].halves);
        }
        return;
    }
    UNROLLED
    for (size_t turn = 0; turn < turns; turn++) {
        part parts[ANSWER_ROWS][ANSWER_PANELS] = {0};
        PARTLY_UNROLLED
        for (size_t q = turn * QUADS / turns; q < (turn + 1) * QUADS / turns; q++) {
            UNROLLED
            for (size_t i = 0; i < count * ANSWER_PANELS; i++) {
                const size_t r = i / ANSWER_PANELS, v = i % ANSWER_PANELS;
                parts[r][v] = part_add(parts[r][v], panels[v]->w[q], x[r * step].q + 4 * q);
                ANSWER_KEEP(parts[r][v]);
            }
        }
        UNROLLED
        for (size_t i = 0; i < count * ANSWER_PANELS; i++) {
            const size_t r = i / ANSWER_PANELS, v = i % ANSWER_PANELS;
            sums[r][v] += part_sum(parts[r][v]);
        }
    }
}
#endif

// Multiplies rows `row` to `row + count` of activations by `blocks` blocks of each panel. Panels are contiguous.
INLINE void tile(enum kind kind, bool least, const struct place *place, size_t first, const struct panel *panel,
                 size_t blocks, const struct answer_block *x, size_t row, size_t count)
{
    floats acc[ANSWER_ROWS][ANSWER_PANELS] = {{{0}}};
    x += row * blocks;
    UNROLLED
    for (size_t r = 0; r < count; r++) {  // prefetch: read or written at the end
        const size_t at = (row + r) * place->ld + first;
        __builtin_prefetch(place->y + at, 1);
        if (place->add) __builtin_prefetch(place->add + at);
    }
    for (size_t b = 0; b < blocks; b++, panel++, x++) {
        ints sums[ANSWER_ROWS][ANSWER_PANELS];
        const struct panel *panels[ANSWER_PANELS];
        UNROLLED
        for (size_t i = 0; i < count * ANSWER_PANELS; i++)
            sums[i / ANSWER_PANELS][i % ANSWER_PANELS] = (ints){0} + x[i / ANSWER_PANELS * blocks].less;
        UNROLLED
        for (size_t v = 0; v < ANSWER_PANELS; v++) panels[v] = panel + v * blocks;
        panels_dot(kind, panels, x, blocks, count, sums);
        UNROLLED
        for (size_t i = 0; i < count * ANSWER_PANELS; i++) {
            const size_t r = i / ANSWER_PANELS, v = i % ANSWER_PANELS;
            acc[r][v] =
                add_block(acc[r][v], sums[r][v], panels[v]->scale, least ? &panels[v]->least : NULL, x + r * blocks);
        }
    }
    UNROLLED
    for (size_t i = 0; i < count * ANSWER_PANELS; i++)
        store_lanes(place, row + i / ANSWER_PANELS, first + i % ANSWER_PANELS * ANSWER_LANES,
                    acc[i / ANSWER_PANELS][i % ANSWER_PANELS]);
}

// Operands of a launch: rows [from, to) of `x`, whose blocks are contiguous.
struct many {
    const struct place *place;
    const struct answer_block *x;
    size_t blocks, from, to;
};

INLINE void many_rows(enum kind kind, bool least, const struct many *m, size_t first, const struct panel *panel)
{
    size_t i = m->from;
    for (; i + ANSWER_ROWS <= m->to; i += ANSWER_ROWS)
        tile(kind, least, m->place, first, panel, m->blocks, m->x, i, ANSWER_ROWS);
    for (; i < m->to; i++) tile(kind, least, m->place, first, panel, m->blocks, m->x, i, 1);
}

// One instance for each kind, shared by its types.
#define MANY(NAME, kind, least)                                                                               \
    __attribute__((noinline)) static void NAME(const struct many *m, size_t first, const struct panel *panel) \
    {                                                                                                         \
        many_rows(kind, least, m, first, panel);                                                              \
    }
MANY(many_small, SMALL, false)
MANY(many_small_least, SMALL, true)
MANY(many_middle, MIDDLE, false)
MANY(many_middle_least, MIDDLE, true)
MANY(many_large, LARGE, false)
MANY(many_bytes, BYTES, false)
MANY(many_scaled, SCALED, false)
MANY(many_transposed, TRANSPOSED, false)

static void multiply(enum kind kind, bool least, const struct many *m, size_t first, const struct panel *panel)
{
    switch (kind) {
    case SMALL: (least ? many_small_least : many_small)(m, first, panel); return;
    case MIDDLE: (least ? many_middle_least : many_middle)(m, first, panel); return;
    case LARGE: many_large(m, first, panel); return;
    case BYTES: many_bytes(m, first, panel); return;
    case SCALED: many_scaled(m, first, panel); return;
    case TRANSPOSED: many_transposed(m, first, panel); return;
    }
}
