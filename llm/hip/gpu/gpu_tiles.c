// Launches of the tiled integer products (kernels/tiles.h): many rows of profiles answer-q8 and lesson-q8, and the
// backward pass of lesson-q8.
//
// A large tile has 128 rows of activations and 64 outputs. Up to 32 rows take tiles of 32 x 32, and so do up to 128
// rows if large tiles would leave most of the GPU idle. The backward pass first transposes 4,096 rows of the matrix at
// a time.
#include "core/check.h"
#include "llm/hip/cpu/answer.h"
#include "llm/hip/gpu/gpu.h"

enum {
    TRANSPOSED_ROWS = 8 * HIP_CHUNK,  // rows of a matrix in scratch memory at a time
};

// Neighbouring thread blocks have the same outputs, so the matrix is read from memory once, and then from the cache.
void gpu_tiles_run(struct llm_stream *s, enum gpu_kernel kernel, struct gpu_tiles *t)
{
    const bool small = kernel == GPU_tiles_small;
    gpu_run(s, kernel, gpu_blocks(t->rows, small ? GPU_TILE_SMALL : GPU_TILE_ROWS),
            gpu_blocks(t->weight.rows, small ? GPU_TILE_SMALL : GPU_TILE_OUTS), 1, t);
}

// Small tiles if one holds all rows, or if a single row of large ones would leave most of the device idle.
static void product(struct llm_stream *s, struct gpu_tiles *t)
{
    const uint32_t units = ((const struct llm_gpu *)s->stream.device)->units;
    const bool idle = t->rows <= GPU_TILE_ROWS && 2 * gpu_blocks(t->weight.rows, GPU_TILE_OUTS) < units;
    if (t->rows <= GPU_TILE_SMALL || idle)
        gpu_tiles_run(s, GPU_tiles_small, t);
    else
        gpu_tiles_run(s, gpu_matrix_units_usable(s, t->weight.type) ? GPU_tiles_matrix : GPU_tiles_large, t);
}

void gpu_tiles_forward(struct llm_stream *s, const struct hip_frozen *f, const struct gpu_answer_block *x)
{
    struct gpu_tiles t = {.weight = f->weight, .x = x, .add = f->add, .y = f->y, .ldy = f->ldy, .rows = f->rows};
    t.row_size = hip_weight_row_size(f->weight.type, f->weight.columns);
    product(s, &t);
}

void gpu_tiles_backward(struct llm_stream *s, const struct hip_frozen *f)
{
    const struct hip_weight *w = &f->weight;
    const size_t most = gpu_blocks(w->rows < TRANSPOSED_ROWS ? w->rows : TRANSPOSED_ROWS, GPU_ANSWER_BLOCK);
    struct gpu_transpose m = {.weight = *w, .row_size = hip_weight_row_size(w->type, w->columns)};
    m.y = gpu_scratch(s, ((size_t)w->columns + f->rows) * most * sizeof *m.y);
    if (!m.y) return;
    struct gpu_answer_block *x = m.y + w->columns * most;
    struct gpu_tiles t = {.x = x, .add = f->add, .y = f->y, .ldy = f->ldy, .rows = f->rows};
    for (; m.first < w->rows; m.first += m.count, t.add = f->y) {
        m.count = w->rows - m.first < TRANSPOSED_ROWS ? w->rows - m.first : TRANSPOSED_ROWS;
        const uint32_t each = gpu_blocks(m.count, GPU_ANSWER_BLOCK);
        struct gpu_answer_quantise q = {f->x + m.first, x, f->ldx, f->rows, m.count, ANSWER_MOST};
        gpu_answer_round(s, &q);
        gpu_run(s, GPU_transpose, gpu_blocks(w->columns, GPU_BLOCK), each, 1, &m);
        t.weight = (struct hip_weight){m.y, GPU_TRANSPOSED, w->columns, each * GPU_ANSWER_BLOCK, 0};
        t.row_size = each * sizeof *m.y;
        product(s, &t);
    }
}
