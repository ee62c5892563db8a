// Kernels of profile repro-int8 (llm/hip/int8.h): rounding, and the threads' shares of products. A thread computes a
// tile of 128 x 128 values of the source into its scratch, and rounds it from there. A lane is a line, so the Hadamard
// transform needs no shuffles.
#include "llm/hip/cpu/int8.h"

enum {
    INT8_PITCH = HIP_INT8_BLOCK + 16,  // floats between a tile's rows; a power of two would crowd a few cache sets
    INT8_TILE_FLOATS = HIP_INT8_BLOCK * INT8_PITCH,
};

// ---- a block of W lines ----

// The stages of the Hadamard transform on `count` vectors, from the distance `first` on.
INLINE void int8_butterflies(vf *x, size_t count, size_t first)
{
#pragma clang loop unroll(full)
    for (size_t h = first; h < count; h *= 2) {
#pragma clang loop unroll(full)
        for (size_t i = 0; i < count; i++) {
            if (i & h) continue;
            const vf a = x[i];
            x[i] = v_add(a, x[i + h]);
            x[i + h] = v_sub(a, x[i + h]);
        }
    }
}

// Transforms 32 vectors, `step` floats apart, into `to`. Returns the larger of `most` and their magnitudes, as bits: so
// a NaN is the largest.
INLINE vi int8_transform(const float *from, size_t step, bool right, vf *to, vi most)
{
    vf x[8];
    for (size_t k = 0; k < HIP_INT8_HADAMARD; k += 8) {
        for (size_t i = 0; i < 8; i++) x[i] = v_load(from + (k + i) * step);
        int8_butterflies(x, 8, 1);
        for (size_t i = 0; i < 8; i++) to[k + i] = x[i];
    }
    for (size_t k = 0; k < 8; k += 2) {
        for (size_t i = 0; i < 8; i++) x[i] = to[k + i / 2 * 8 + i % 2];
        int8_butterflies(x, 8, 2);
        for (size_t i = 0; i < 8; i++) {
            to[k + i / 2 * 8 + i % 2] = x[i];
            most = vi_max(most, v_bits(v_abs(x[i])));
            if (right && i % 2) most = vi_max(most, v_bits(v_abs(v_add(x[i - 1], x[i]))));
        }
    }
    return most;
}

// Stores the scales for these largest magnitudes; returns the factors that make integers of the values.
INLINE vf int8_scales(vi most, float *scales)
{
    int32_t bits[W];
    float factors[W];
    vi_store(bits, most);
    v_store(factors, v_div(v_set(HIP_INT8_MOST), v_max(v_float(most), v_float(vi_set(HIP_INT8_TINY)))));
    v_store(scales, v_float(vi_and(v_bits(v_mul(v_float(most), v_set(HIP_INT8_UNIT))), vi_set(~3))));
    for (size_t i = 0; i < W; i++) {
        if (bits[i] >= HIP_INT8_TINY && bits[i] < HIP_INT8_HUGE) continue;
        factors[i] = 0;
        scales[i] = bits[i] < HIP_INT8_TINY ? 0 : NAN;
    }
    return v_load(factors);
}

// Rounds the lines from `line` on, whose value k is at from[k * step].
INLINE void int8_round_lines(const float *from, size_t step, bool right, struct int8_panel *panel, size_t line)
{
    vf x[HIP_INT8_BLOCK];
    vi most = vi_set(0);
    for (size_t k = 0; k < HIP_INT8_BLOCK; k += HIP_INT8_HADAMARD)
        most = int8_transform(from + k * step, step, right, x + k, most);
    const vf factor = int8_scales(most, panel->scales + line);
    const uint32_t magic = HIP_INT8_MAGIC + 128;  // bytes above 0 are added without carries
    const vi flip = vi_set(right || !INT8_OFFSET ? (int32_t)0x80808080 : 0);
    vi total = vi_set(0);
    for (size_t k = 0; k < INT8_WORDS; k++) {
        vi word = vi_set((int32_t)(0U - HIP_INT8_MAGIC * 0x01010101U));
#pragma clang loop unroll(full)
        for (int i = 0; i < 4; i++) {
            const vi q = v_bits(v_add(v_mul(x[4 * k + i], factor), v_float(vi_set((int32_t)magic))));
            word = vi_add(word, vi_shift_left(q, 8 * i));
            total = vi_add(total, q);
        }
        vi_store(panel->words[k] + line, vi_xor(word, flip));
    }
    const vi negated = vi_sub(vi_set((int32_t)(magic * HIP_INT8_BLOCK)), total);
    if (right) vi_store(panel->starts + line, INT8_OFFSET ? vi_shift_left(negated, 7) : vi_set(0));
}

// ---- a tile ----

// Rounds a tile's first `lines` rows, or with `columns` its columns, as one block of the lines of `to` from `first` on.
static void int8_round_tile(const float *tile, bool columns, size_t lines, const struct hip_int8 *to, size_t first,
                            size_t block)
{
    _Alignas(64) float turned[HIP_INT8_BLOCK * W];
    for (size_t line = 0; line < cpu_round_up(lines, INT8_GRAIN); line += W) {
        struct int8_panel *panel = int8_panel_of(to, first + line, block);
        for (size_t k = 0; !columns && k < HIP_INT8_BLOCK; k += W)
            transpose_block(tile + line * INT8_PITCH + k, INT8_PITCH, W, W, turned + k * W, W);
        const float *from = columns ? tile + line : turned;
        const size_t step = columns ? INT8_PITCH : W;
        if (to->right)
            int8_round_lines(from, step, true, panel, line % INT8_LINES);
        else
            int8_round_lines(from, step, false, panel, line % INT8_LINES);
    }
}

// Up to W values of a row from column j on, of which `n` exist. For a gradient, they lie in one half of the row.
INLINE vf int8_source_values(const struct hip_source *s, enum hip_source_type type, size_t row, size_t j, size_t n)
{
    const float *x = s->x + row * s->ld;
    const size_t inner = s->columns / 2;
    if (type == HIP_SOURCE_FLOATS) return v_load_some(x + j, n);
    if (type == HIP_SOURCE_NORM)
        return v_mul(v_mul(v_load_some(x + j, n), v_set(s->rstd[row])), v_load_some(s->weight + j, n));
    if (type == HIP_SOURCE_SWIGLU)
        return v_gated(v_load_some(x + j, n), v_load_some(x + s->columns + j, n));
    const size_t at = j < inner ? j : j - inner;
    const vf gate = v_load_some(x + at, n);
    const vf dy = v_load_some(s->dy + row * inner + at, n);
    if (j >= inner) return v_gated(gate, dy);
    return v_gate_grad(v_mul(dy, v_load_some(x + inner + j, n)), v_sigmoid(gate), gate);
}

INLINE void int8_source_rows(const struct hip_source *s, enum hip_source_type type, struct cpu_range rows,
                             struct cpu_range columns, float *to)
{
    const bool is_second = type == HIP_SOURCE_SWIGLU_GRAD && columns.from >= s->columns / 2;
    const size_t first = is_second ? columns.from - s->columns / 2 : columns.from;
    const size_t other = type == HIP_SOURCE_SWIGLU ? s->columns : s->columns / 2;
    for (size_t row = rows.from; row < rows.to; row++, to += INT8_PITCH) {
        // Rows are too short here for the processor's own prefetching.
        for (size_t j = first; row + 4 < rows.to && j < first + (columns.to - columns.from); j += 16) {
            __builtin_prefetch(s->x + (row + 4) * s->ld + j);
            if (type >= HIP_SOURCE_SWIGLU && !is_second) __builtin_prefetch(s->x + (row + 4) * s->ld + other + j);
            if (type == HIP_SOURCE_SWIGLU_GRAD) __builtin_prefetch(s->dy + (row + 4) * other + j);
        }
        size_t j = columns.from;
        for (; j + W <= columns.to; j += W) v_store(to + (j - columns.from), int8_source_values(s, type, row, j, W));
        if (j < columns.to)
            v_store_n(to + (j - columns.from), int8_source_values(s, type, row, j, columns.to - j), columns.to - j);
    }
}

// Computes the tile that begins at this row and column, with +0 beyond the source.
static void int8_fill_tile(const struct hip_source *s, size_t row, size_t column, float *tile)
{
    const struct cpu_range rows = {row, cpu_least(row + HIP_INT8_BLOCK, s->rows)};
    const struct cpu_range columns = {column, cpu_least(column + HIP_INT8_BLOCK, s->columns)};
    const size_t middle = s->columns / 2 < column ? column : cpu_least(s->columns / 2, columns.to);
    if (rows.to - row < HIP_INT8_BLOCK || columns.to - column < HIP_INT8_BLOCK)
        memset(tile, 0, INT8_TILE_FLOATS * sizeof *tile);
    switch (s->type) {
    case HIP_SOURCE_FLOATS: int8_source_rows(s, HIP_SOURCE_FLOATS, rows, columns, tile); break;
    case HIP_SOURCE_NORM: int8_source_rows(s, HIP_SOURCE_NORM, rows, columns, tile); break;
    case HIP_SOURCE_SWIGLU: int8_source_rows(s, HIP_SOURCE_SWIGLU, rows, columns, tile); break;
    case HIP_SOURCE_SWIGLU_GRAD:
        for (size_t half = 0; half < 2; half++) {
            const struct cpu_range part = {half ? middle : column, half ? columns.to : middle};
            int8_source_rows(s, HIP_SOURCE_SWIGLU_GRAD, rows, part, tile + (part.from - column));
        }
    }
}

// Rounds these tiles, counted row by row. In the outputs, the source begins at row `top` and column `left`.
static void int8_round_tiles(const struct hip_int8_round *a, struct cpu_range tiles, size_t top, size_t left,
                             float *tile)
{
    const size_t across = hip_int8_blocks(a->source.columns);
    for (size_t i = tiles.from; i < tiles.to; i++) {
        const size_t row = i / across * HIP_INT8_BLOCK;
        const size_t column = i % across * HIP_INT8_BLOCK;
        int8_fill_tile(&a->source, row, column, tile);
        if (a->rows.data)
            int8_round_tile(tile, false, cpu_least(a->source.rows - row, HIP_INT8_BLOCK), &a->rows, top + row,
                            (left + column) / HIP_INT8_BLOCK);
        if (a->columns.data)
            int8_round_tile(tile, true, cpu_least(a->source.columns - column, HIP_INT8_BLOCK), &a->columns,
                            left + column, (top + row) / HIP_INT8_BLOCK);
    }
}

static void kernel_int8_round(const void *args, const struct cpu_worker *w)
{
    const struct hip_int8_round *a = args;
    const size_t tiles = hip_int8_blocks(a->source.rows) * hip_int8_blocks(a->source.columns);
    int8_round_tiles(a, cpu_part(w, tiles, 1), 0, 0, w->scratch);
}

// ---- products ----

// The threads divide the longer side of the output.
static void kernel_int8_gemm(const void *args, const struct cpu_worker *w)
{
    const struct hip_int8_gemm *g = args;
    if (g->a.lines >= g->b.lines)
        w->int8_multiply(g, cpu_part(w, g->a.lines, INT8_LINES), (struct cpu_range){0, g->b.lines});
    else
        w->int8_multiply(g, (struct cpu_range){0, g->a.lines}, cpu_part(w, g->b.lines, INT8_GRAIN));
}

// A frozen matrix is rounded anew for each product, so that it takes no memory beside its file. All threads round a
// square of x into the shared scratch. Then each rounds slabs of the matrix for its own outputs, and multiplies.
enum {
    INT8_SQUARE = 4096,
    INT8_SLAB = FROZEN_COLUMNS,
    INT8_UNPACKED_PITCH = INT8_SLAB + 16,
    INT8_SLAB_PLACE = INT8_TILE_FLOATS + HIP_INT8_BLOCK * INT8_UNPACKED_PITCH,  // in a thread's scratch
    INT8_SQUARE_TILES = (INT8_SQUARE / HIP_INT8_BLOCK) * (INT8_SQUARE / HIP_INT8_BLOCK),
};
_Static_assert(INT8_SLAB_PLACE + HIP_INT8_TILE_SIZE / sizeof(float) * INT8_SQUARE_TILES <= CPU_SCRATCH, "both fit");

// Rounds these rows and columns of the matrix into `to`, whose lines are the columns for a gradient.
static void int8_round_frozen(const struct hip_frozen *f, struct cpu_range rows, struct cpu_range columns,
                              struct hip_int8 to, float *scratch)
{
    float *unpacked = scratch + INT8_TILE_FLOATS;
    struct hip_int8_round a = {.source = {.x = unpacked, .ld = INT8_UNPACKED_PITCH}};
    *(f->back ? &a.columns : &a.rows) = to;
    for (size_t row = rows.from; row < rows.to; row += HIP_INT8_BLOCK) {
        for (size_t column = columns.from; column < columns.to; column += INT8_SLAB) {
            a.source.rows = (uint32_t)cpu_least(rows.to - row, HIP_INT8_BLOCK);
            a.source.columns = (uint32_t)cpu_least(columns.to - column, INT8_SLAB);
            for (size_t r = 0; r < a.source.rows; r++)
                hip_weight_unpack(f->weight.type, hip_weight_row(&f->weight, (uint32_t)(row + r)), (uint32_t)column,
                                  a.source.columns, unpacked + r * INT8_UNPACKED_PITCH);
            int8_round_tiles(&a, (struct cpu_range){0, hip_int8_blocks(a.source.columns)}, row - rows.from,
                             column - columns.from, scratch);
        }
    }
}

// Adds the product of `x`, which has the rows from `row` on and the summed indices `summed`.
static void int8_frozen_square(const struct hip_frozen *f, struct hip_int8 x, size_t row, struct cpu_range summed,
                               const struct cpu_worker *w)
{
    const size_t grain = f->back ? cpu_round_up(hip_weight_block(f->weight.type), INT8_GRAIN) : INT8_GRAIN;
    const struct cpu_range own = cpu_part(w, f->back ? f->weight.columns : f->weight.rows, grain);
    const float *start = summed.from ? f->y : f->add;
    for (size_t first = own.from; first < own.to; first += INT8_SLAB) {
        const struct cpu_range slab = {first, cpu_least(first + INT8_SLAB, own.to)};
        const struct hip_int8 b = {w->scratch + INT8_SLAB_PLACE, (uint32_t)(slab.to - first), x.length, true};
        const size_t at = row * f->ldy + first;
        int8_round_frozen(f, f->back ? summed : slab, f->back ? slab : summed, b, w->scratch);
        w->int8_multiply(&(struct hip_int8_gemm){x, b, start ? start + at : NULL, f->y + at, f->ldy},
                         (struct cpu_range){0, x.lines}, (struct cpu_range){0, b.lines});
    }
}

static void kernel_int8_frozen(const void *args, const struct cpu_worker *w)
{
    const struct hip_frozen *f = &((const struct hip_int8_frozen *)args)->of;
    const size_t length = f->back ? f->weight.rows : f->weight.columns;
    for (size_t row = 0; row < f->rows; row += INT8_SQUARE) {
        for (size_t k = 0; k < length; k += INT8_SQUARE) {
            const struct hip_int8 x = {w->shared, (uint32_t)cpu_least(f->rows - row, INT8_SQUARE),
                                       (uint32_t)cpu_least(length - k, INT8_SQUARE), false};
            const struct hip_source source = {
                .x = f->x + row * f->ldx + k, .ld = f->ldx, .rows = x.lines, .columns = x.length};
            kernel_int8_round(&(struct hip_int8_round){.source = source, .rows = x}, w);
            cpu_barrier(w);
            int8_frozen_square(f, x, row, (struct cpu_range){k, k + x.length}, w);
            cpu_barrier(w);
        }
    }
}
