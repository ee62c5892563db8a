// Backward pass of profile lesson-q8: y = x W sums over the matrix's rows, whose scales differ from element to element.
// So 32 rows at a time are transposed into panels, once for all rows of x, rounded to 7 bits with a scale for each
// column (docs/specs/numerics.md). Memory shared by all threads has one chunk of HIP_CHUNK rows at a time, in two
// alternating buffers, so that one barrier for each chunk is enough. Included by answer.inc.

enum {
    BACK_BLOCKS = HIP_CHUNK / ANSWER_BLOCK,
    BACK_MORE = 64,       // offset of the panels' integers
    BACK_UNPACKED = 64,   // columns unpacked at a time, or a whole block of the type
    BACK_COLUMNS = 8192,  // columns in panels at once, ..
    BACK_ROWS = 4096,     // .. for this many rows of x
};
struct chunk {
    struct panel panels[BACK_COLUMNS / ANSWER_LANES * BACK_BLOCKS];
    struct answer_block x[BACK_ROWS * BACK_BLOCKS];
};
_Static_assert(2 * sizeof(struct chunk) <= CPU_SCRATCH * sizeof(float), "two chunks fit the shared memory");

// Quantises eight columns of up to 32 rows, `step` apart.
static void turn_block(const float *from, size_t step, size_t count, struct panel *out)
{
    ints largest = {0};
    for (size_t i = 0; i < count; i++) {
        const ints size = (ints)read_floats(from + i * step) & INT32_MAX, more = size > largest;
        largest = (size & more) | (largest & ~more);
    }
    const floats most = (floats)largest, magic = ALL(12582912.0f);
    const ints some = ~(most < ALL(0x1p-100f));
    const floats up = (floats)((ints)(ALL(63.0f) / most) & some);
    out->scale = (floats)((ints)(most / ALL(63.0f)) & some);
    for (size_t q = 0; q < QUADS; q++) {
        ints four = {0};
        for (int32_t k = 0; k < 4; k++) {
            const size_t i = 4 * q + (size_t)k;
            const floats rounded = i < count ? read_floats(from + i * step) * up + magic : magic;
            four |= ((ints)rounded - (0x4b400000 - BACK_MORE)) << 8 * k;
        }
        out->w[q] = (bytes)four;
    }
}

// Transposes rows [first, first + count) of columns [from, end) into panels of `blocks` blocks each.
static void turn(const struct hip_weight *m, size_t first, size_t count, size_t from, size_t end, float *room,
                 struct panel *panels)
{
    const size_t whole = hip_weight_block(m->type), most = whole > BACK_UNPACKED ? whole : BACK_UNPACKED;
    const size_t step = most + 16, blocks = (count + ANSWER_BLOCK - 1) / ANSWER_BLOCK;  // no power of two: cache
    for (size_t j = from; j < end; j += most, panels += most / ANSWER_LANES * blocks) {
        const size_t width = end - j < most ? end - j : most;
        for (size_t b = 0; b < blocks; b++) {
            const size_t row = first + b * ANSWER_BLOCK, left = first + count - row;
            const size_t rows = left < ANSWER_BLOCK ? left : ANSWER_BLOCK;
            for (size_t r = 0; r < rows; r++)
                hip_weight_unpack(m->type, hip_weight_row(m, (uint32_t)(row + r)), (uint32_t)j, (uint32_t)width,
                                  room + r * step);
            for (size_t k = 0; k < width; k += ANSWER_LANES)
                turn_block(room + k, step, rows, panels + k / ANSWER_LANES * blocks + b);
        }
    }
}

// Quantises `count` elements of a row of x.
static void quantise_part(const float *x, size_t count, const struct taken *t, struct answer_block *out)
{
    float rest[ANSWER_BLOCK] = {0};
    for (; count >= ANSWER_BLOCK; count -= ANSWER_BLOCK, x += ANSWER_BLOCK) quantise_block(x, t, out++);
    if (!count) return;
    memcpy(rest, x, count * sizeof *x);
    quantise_block(rest, t, out);
}

struct back {
    const struct hip_frozen *a;
    struct taken taken;
    struct cpu_range rows, columns;  // of x, and of the matrix, that are processed at once
    uint32_t chunks;                 // processed so far
};

// Adds the products with rows [first, first + count) of the matrix.
static void back_chunk(struct back *b, size_t first, size_t count, const struct cpu_worker *w)
{
    const struct hip_frozen *a = b->a;
    struct chunk *chunk = (struct chunk *)(void *)w->shared + b->chunks++ % 2;
    const size_t rows = b->rows.to - b->rows.from, columns = b->columns.to - b->columns.from;
    const size_t blocks = (count + ANSWER_BLOCK - 1) / ANSWER_BLOCK, unit = hip_weight_block(a->weight.type);
    const struct cpu_range turned = cpu_part(w, columns, unit), rounded = cpu_part(w, rows, 1);
    turn(&a->weight, first, count, b->columns.from + turned.from, b->columns.from + turned.to, w->scratch,
         chunk->panels + turned.from / ANSWER_LANES * blocks);
    for (size_t i = rounded.from; i < rounded.to; i++)
        quantise_part(a->x + (b->rows.from + i) * a->ldx + first, count, &b->taken, chunk->x + i * blocks);
    cpu_barrier(w);
    const size_t at = b->rows.from * a->ldy + b->columns.from;
    const float *add = first ? a->y : a->add;
    const struct place place = {a->y + at, add ? add + at : NULL, a->ldy, columns};
    const struct cpu_range mine = cpu_part(w, rows, ANSWER_ROWS);
    const struct many many = {&place, chunk->x, blocks, mine.from, mine.to};
    for (size_t j = 0; j < columns; j += ANSWER_PANELS * ANSWER_LANES)
        multiply(TRANSPOSED, false, &many, j, chunk->panels + j / ANSWER_LANES * blocks);
}

static struct cpu_range part_at(size_t from, size_t all, size_t most)
{
    return (struct cpu_range){from, all - from < most ? all : from + most};
}

static void products_back(const struct hip_frozen *a, const struct cpu_worker *w)
{
    struct back b = {.a = a, .taken = {TRANSPOSED, ANSWER_MOST, BACK_MORE}};
    for (size_t i = 0; i < a->rows; i = b.rows.to) {
        b.rows = part_at(i, a->rows, BACK_ROWS);
        for (size_t j = 0; j < a->weight.columns; j = b.columns.to) {
            b.columns = part_at(j, a->weight.columns, BACK_COLUMNS);
            for (size_t n = 0; n < a->weight.rows; n += HIP_CHUNK)
                back_chunk(&b, n, a->weight.rows - n < HIP_CHUNK ? a->weight.rows - n : HIP_CHUNK, w);
        }
    }
}
