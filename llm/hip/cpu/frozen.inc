// Kernels for frozen matrices: products that unpack the matrix a few rows at a time, while they pack the panels; and
// lookup in a frozen embedding.

#define FROZEN_ROWS  16  // rows unpacked at a time for a product with the matrix itself
#define FROZEN_ROOM  (FROZEN_COLUMNS * (TILE_COLUMNS > FROZEN_ROWS ? TILE_COLUMNS : FROZEN_ROWS))
#define FROZEN_PLACE (GEMM_PACKED_A + GEMM_PACKED)  // offset in a thread's scratch, after the part that a product uses
_Static_assert(FROZEN_PLACE + FROZEN_ROOM <= CPU_SCRATCH, "unpacked rows fit a thread's scratch");
_Static_assert(HIP_CHUNK % FROZEN_COLUMNS == 0 && FROZEN_COLUMNS % TILE_COLUMNS == 0, "chunks and panels are whole");

// Packs panels of the matrix's rows [from, to), transposed, for this chunk of columns.
static void frozen_pack(const struct gemm_block *x, size_t from, size_t to, const struct cpu_worker *w)
{
    const struct hip_weight *m = x->frozen;
    float *rows = w->scratch + FROZEN_PLACE;
    for (size_t n = from; n < to; n += TILE_COLUMNS) {
        const size_t count = x->g->n - n < TILE_COLUMNS ? x->g->n - n : TILE_COLUMNS;
        float *panel = x->panels + (n - x->n0) * x->depth;
        for (size_t k = 0; k < x->depth; k += FROZEN_COLUMNS) {
            const size_t depth = x->depth - k < FROZEN_COLUMNS ? x->depth - k : FROZEN_COLUMNS;
            for (size_t r = 0; r < count; r++)
                hip_weight_unpack(m->type, hip_weight_row(m, (uint32_t)(n + r)), (uint32_t)(x->k0 + k), (uint32_t)depth,
                                  rows + r * FROZEN_COLUMNS);
            gemm_pack_b(panel + k * TILE_COLUMNS, rows, 1, FROZEN_COLUMNS, depth, count);
        }
    }
}

// Packs panels of the matrix's columns [x->n0, n1) for this chunk of rows, divided among the threads.
static void frozen_pack_back(const struct gemm_block *x, size_t n1, const struct cpu_worker *w)
{
    const struct hip_weight *m = x->frozen;
    const struct cpu_range part = cpu_part(w, x->depth, FROZEN_ROWS);
    float *rows = w->scratch + FROZEN_PLACE;
    for (size_t k = part.from; k < part.to; k += FROZEN_ROWS) {
        const size_t count = part.to - k < FROZEN_ROWS ? part.to - k : FROZEN_ROWS;
        for (size_t n = x->n0; n < n1; n += FROZEN_COLUMNS) {
            const size_t columns = n1 - n < FROZEN_COLUMNS ? n1 - n : FROZEN_COLUMNS;
            for (size_t r = 0; r < count; r++)
                hip_weight_unpack(m->type, hip_weight_row(m, (uint32_t)(x->k0 + k + r)), (uint32_t)n, (uint32_t)columns,
                                  rows + r * FROZEN_COLUMNS);
            for (size_t j = 0; j < columns; j += TILE_COLUMNS)
                gemm_pack_b(x->panels + (n + j - x->n0) * x->depth + k * TILE_COLUMNS, rows + j, FROZEN_COLUMNS, 1,
                            count, columns - j);
        }
    }
}

static void kernel_frozen(const void *args, const struct cpu_worker *w)
{
    const struct hip_frozen *a = args;
    const struct hip_weight *m = &a->weight;
    const struct hip_gemm g = {.m = a->rows,
                               .n = a->back ? m->columns : m->rows,
                               .k = a->back ? m->rows : m->columns,
                               .transpose_b = true,  // packed by all threads
                               .lda = a->ldx,
                               .ldc = a->ldy};
    struct gemm_block x = {.g = &g, .frozen = m, .back = a->back, .a = a->x, .add = a->add, .c = a->y};
    uint32_t blocks = 0;
    if (g.m && g.n) gemm_one(&x, &blocks, w);
}

static void kernel_frozen_embed(const void *args, const struct cpu_worker *w)
{
    const struct hip_frozen_embed *a = args;
    const struct hip_weight *m = &a->table;
    const struct cpu_range rows = cpu_part(w, a->rows, 1);
    for (size_t i = rows.from; i < rows.to; i++) {
        check(a->tokens[i] >= 0 && (uint32_t)a->tokens[i] < m->rows);
        hip_weight_unpack(m->type, hip_weight_row(m, (uint32_t)a->tokens[i]), 0, m->columns, a->y + i * m->columns);
    }
}
