// Matrix product. All threads pack B into panels as wide as a tile; then each thread computes its rows of C, or its
// columns if there are few rows. Threads split only outputs, so their number doesn't change results.

#define GEMM_PACKED   ((size_t)512 * 512)  // floats of B packed at once: 1 MiB, half of a core's L2 cache
#define GEMM_PACKED_A ((size_t)HIP_CHUNK * TILE_STEP)

#define FROZEN_COLUMNS ((size_t)256)  // columns of a frozen matrix unpacked at a time: whole blocks of every type

#if W == 16
// Transposes 16 x 16 elements. Only `rows` rows and `columns` columns are read; all 16 x 16 elements are written.
INLINE void transpose_block(const float *from, size_t ld, size_t rows, size_t columns, float *to, size_t step)
{
    __m512 r[16], t[16];
    for (size_t i = 0; i < 16; i++) r[i] = i < rows ? v_load_n(from + i * ld, columns) : v_set(0);
    for (int i = 0; i < 16; i += 2) {
        t[i] = _mm512_unpacklo_ps(r[i], r[i + 1]);
        t[i + 1] = _mm512_unpackhi_ps(r[i], r[i + 1]);
    }
    for (int i = 0; i < 16; i += 4) {
        r[i] = _mm512_shuffle_ps(t[i], t[i + 2], 0x44);
        r[i + 1] = _mm512_shuffle_ps(t[i], t[i + 2], 0xee);
        r[i + 2] = _mm512_shuffle_ps(t[i + 1], t[i + 3], 0x44);
        r[i + 3] = _mm512_shuffle_ps(t[i + 1], t[i + 3], 0xee);
    }
    for (int i = 0; i < 4; i++) {
        t[i] = _mm512_shuffle_f32x4(r[i], r[i + 4], 0x88);
        t[i + 4] = _mm512_shuffle_f32x4(r[i], r[i + 4], 0xdd);
        t[i + 8] = _mm512_shuffle_f32x4(r[i + 8], r[i + 12], 0x88);
        t[i + 12] = _mm512_shuffle_f32x4(r[i + 8], r[i + 12], 0xdd);
    }
    for (int i = 0; i < 4; i++) {
        r[i] = _mm512_shuffle_f32x4(t[i], t[i + 8], 0x88);
        r[i + 8] = _mm512_shuffle_f32x4(t[i], t[i + 8], 0xdd);
        r[i + 4] = _mm512_shuffle_f32x4(t[i + 4], t[i + 12], 0x88);
        r[i + 12] = _mm512_shuffle_f32x4(t[i + 4], t[i + 12], 0xdd);
    }
    for (size_t i = 0; i < 16; i++) {
        if (i < columns) v_store(to + i * step, r[i]);
    }
}
#elif W == 8
INLINE void transpose_block(const float *from, size_t ld, size_t rows, size_t columns, float *to, size_t step)
{
    __m256 r[8], t[8];
    for (size_t i = 0; i < 8; i++)
        r[i] = i >= rows ? v_set(0) : columns >= 8 ? v_load(from + i * ld) : v_load_n(from + i * ld, columns);
    for (int i = 0; i < 8; i += 2) {
        t[i] = _mm256_unpacklo_ps(r[i], r[i + 1]);
        t[i + 1] = _mm256_unpackhi_ps(r[i], r[i + 1]);
    }
    for (int i = 0; i < 8; i += 4) {
        r[i] = _mm256_shuffle_ps(t[i], t[i + 2], 0x44);
        r[i + 1] = _mm256_shuffle_ps(t[i], t[i + 2], 0xee);
        r[i + 2] = _mm256_shuffle_ps(t[i + 1], t[i + 3], 0x44);
        r[i + 3] = _mm256_shuffle_ps(t[i + 1], t[i + 3], 0xee);
    }
    for (int i = 0; i < 4; i++) {
        t[i] = _mm256_permute2f128_ps(r[i], r[i + 4], 0x20);
        t[i + 4] = _mm256_permute2f128_ps(r[i], r[i + 4], 0x31);
    }
    for (size_t i = 0; i < 8; i++) {
        if (i < columns) v_store(to + i * step, t[i]);
    }
}
#else
INLINE void transpose_block(const float *from, size_t ld, size_t rows, size_t columns, float *to, size_t step)
{
    for (size_t i = 0; i < columns && i < W; i++) {
        for (size_t j = 0; j < W; j++) to[i * step + j] = j < rows ? from[j * ld + i] : 0.0f;
    }
}
#endif

// Packs panel [depth][TILE_COLUMNS] of B's columns from `j` on, padded with +0; element (k, j) at b[k * k_step + j *
// j_step], one of the two steps being 1.
static void gemm_pack_b(float *panel, const float *b, size_t k_step, size_t j_step, size_t depth, size_t columns)
{
    if (j_step == 1) {
        for (size_t k = 0; k < depth; k++, panel += TILE_COLUMNS, b += k_step) {
            for (size_t v = 0; v < TILE_COLUMNS; v += W) {
                v_store(panel + v, columns >= v + W ? v_load(b + v)
                                   : columns > v    ? v_load_n(b + v, columns - v)
                                                    : v_set(0));
            }
        }
        return;
    }
    for (size_t k = 0; k < depth; k += W) {
        for (size_t v = 0; v < TILE_COLUMNS; v += W) {
            size_t rows = columns > v ? columns - v : 0;
            transpose_block(b + v * j_step + k, j_step, rows, depth - k, panel + k * TILE_COLUMNS + v, TILE_COLUMNS);
        }
    }
}

struct gemm_block {
    const struct hip_gemm *g;
    const struct hip_weight *frozen;  // replaces `b`; packed by frozen.inc
    bool back;                        // contracts its rows instead of its columns
    const float *a, *b, *add;  // of this batch item
    float *c;
    size_t k0, depth, n0;
    float *panels;  // of columns from n0 on
    float *packed_a;
};

// Divides rows [from, to) evenly among tiles: 128 rows are ten tiles of 12 or 13, not nine of 14 and one of 2.
struct gemm_tiles {
    size_t from, length, count;
};

INLINE size_t gemm_tile_row(const struct gemm_tiles *t, size_t i)
{
    return t->from + t->length * i / t->count;
}

// Multiplies a tile of rows by panel n. A is read in place, since packing it first was never faster. A transposed A, of
// whose rows a tile uses only 56 bytes, is packed while the first panel reads it. Likewise, the first tile of rows
// packs a B that isn't packed yet.
INLINE void gemm_tile(const struct gemm_block *x, size_t row, size_t rows, size_t n, bool first_panel, bool open_b,
                      struct tile *t)
{
    const struct hip_gemm *g = x->g;
    float *panel = x->panels + (n - x->n0) * x->depth;
    t->b = open_b ? x->b + x->k0 * g->ldb + n : panel;
    t->b_step = open_b ? g->ldb : TILE_COLUMNS;
    t->b_copy = panel;
    t->c = x->c + row * g->ldc + n;
    t->add = x->k0 ? t->c : x->add ? x->add + row * g->ldc + n : NULL;
    if (!g->transpose_a) {
        t->a = x->a + row * g->lda + x->k0;
        t->row_step = g->lda;
        if (open_b)
            tile_rows_open(rows, t);
        else
            tile_rows(rows, t);
    } else if (first_panel) {
        t->a = x->a + x->k0 * g->lda + row;
        t->k_step = g->lda;
        if (open_b)
            tile_copying_open(rows, t);
        else
            tile_copying(rows, t);
    } else {
        t->a = x->packed_a;
        t->k_step = TILE_STEP;
        if (open_b)
            tile_packed_open(rows, t);
        else
            tile_packed(rows, t);
    }
}

// Computes rows [from, to) of C for columns [n0, n1) and this chunk of k.
static void gemm_rows(const struct gemm_block *x, size_t from, size_t to, size_t n0, size_t n1)
{
    const struct hip_gemm *g = x->g;
    if (from >= to || n0 >= n1) return;
    const struct gemm_tiles tiles = {from, to - from, (to - from + TILE_ROWS - 1) / TILE_ROWS};
    for (size_t i = 0; i < tiles.count; i++) {
        size_t row = gemm_tile_row(&tiles, i), rows = gemm_tile_row(&tiles, i + 1) - row;
        struct tile t = {.depth = x->depth, .ldc = g->ldc, .copy = x->packed_a};
        for (size_t n = n0; n < n1; n += TILE_COLUMNS) {
            t.columns = n1 - n < TILE_COLUMNS ? n1 - n : TILE_COLUMNS;
            if (n + TILE_COLUMNS >= n1 && i + 1 < tiles.count && !g->transpose_a)
                t.soon = x->a + (row + rows) * g->lda + x->k0;
            gemm_tile(x, row, rows, n, n == n0, !g->transpose_b && i == 0, &t);
        }
    }
}

static void gemm_empty(const struct hip_gemm *g, const float *add, float *c, const struct cpu_worker *w)
{
    struct cpu_range rows = cpu_part(w, g->m, 1);
    for (size_t i = rows.from; i < rows.to; i++) {
        for (size_t j = 0; j < g->n; j++) c[i * g->ldc + j] = add ? add[i * g->ldc + j] : 0.0f;
    }
}

static void frozen_pack(const struct gemm_block *x, size_t from, size_t to, const struct cpu_worker *w);
static void frozen_pack_back(const struct gemm_block *x, size_t n1, const struct cpu_worker *w);

// Packs the panels of columns [from, to), which end at `n1`.
static void gemm_pack(const struct gemm_block *x, size_t from, size_t to, size_t n1)
{
    const struct hip_gemm *g = x->g;
    for (size_t n = from; n < to; n += TILE_COLUMNS)
        gemm_pack_b(x->panels + (n - x->n0) * x->depth, x->b + n * g->ldb + x->k0, 1, g->ldb, x->depth, n1 - n);
}

// Packs columns [x->n0, n1). A transposed B is packed by all threads together, or by one thread (`alone`). Each thread
// packs a row-major B for itself while it reads it, which costs nothing.
static void gemm_columns(const struct gemm_block *x, size_t n1, bool alone, const struct cpu_worker *w)
{
    const struct hip_gemm *g = x->g;
    const struct cpu_range part = alone ? (struct cpu_range){0, n1 - x->n0} : cpu_part(w, n1 - x->n0, TILE_COLUMNS);
    const struct cpu_range rows = alone ? (struct cpu_range){0, g->m} : cpu_part(w, g->m, 1);
    if (g->transpose_b) {
        if (x->back)
            frozen_pack_back(x, n1, w);
        else if (x->frozen)
            frozen_pack(x, x->n0 + part.from, x->n0 + part.to, w);
        else
            gemm_pack(x, x->n0 + part.from, x->n0 + part.to, n1);
        if (!alone) cpu_barrier(w);
    }
    gemm_rows(x, rows.from, rows.to, x->n0, n1);
}

// `x` has the matrices; the function sets the other fields.
static void gemm_one(struct gemm_block *x, uint32_t *blocks, const struct cpu_worker *w)
{
    const struct hip_gemm *g = x->g;
    x->packed_a = w->scratch;
    if (!g->k) gemm_empty(g, x->add, x->c, w);
    // With few rows, threads divide the columns. Each thread has the same columns in every chunk of k, since it
    // continues its own sums, and packs them for itself.
    const bool by_columns = g->m < w->threads * TILE_ROWS && g->n > g->m && !x->back;
    const struct cpu_range columns = by_columns ? cpu_part(w, g->n, TILE_COLUMNS) : (struct cpu_range){0, g->n};
    for (x->k0 = 0; x->k0 < g->k; x->k0 += HIP_CHUNK) {
        x->depth = g->k - x->k0 < HIP_CHUNK ? g->k - x->k0 : HIP_CHUNK;
        const size_t unit = x->back ? FROZEN_COLUMNS : TILE_COLUMNS;
        const size_t block = GEMM_PACKED / x->depth / unit * unit;
        for (x->n0 = columns.from; x->n0 < columns.to; x->n0 += block) {
            // Two alternating shared buffers: the barrier for one buffer shows that the other is free.
            const bool shared = g->transpose_b && !by_columns;
            x->panels = shared ? w->shared + (*blocks)++ % 2 * GEMM_PACKED : w->scratch + GEMM_PACKED_A;
            gemm_columns(x, columns.to - x->n0 < block ? columns.to : x->n0 + block, by_columns, w);
        }
    }
}

static void kernel_gemm(const void *args, const struct cpu_worker *w)
{
    const struct hip_gemm *g = args;
    if (!g->m || !g->n) return;
    uint32_t blocks = 0;
    for (size_t i = 0; i < (g->batch ? g->batch : 1); i++) {
        struct gemm_block x = {.g = g,
                               .a = g->a + i * g->stride_a,
                               .b = g->b + i * g->stride_b,
                               .add = g->add ? g->add + i * g->stride_c : NULL,
                               .c = g->c + i * g->stride_c};
        gemm_one(&x, &blocks, w);
    }
}
