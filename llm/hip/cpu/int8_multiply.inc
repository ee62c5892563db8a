// Products of struct hip_int8_gemm on one thread. Included by int8_*.c, which define INT8_MULTIPLY, the function's
// name. A lane is a column of the output, and multiplies four bytes at a time.
#include "hip/math/fma.h"
#include "llm/hip/cpu/int8.h"
#include "llm/hip/cpu/vector.inc"

enum {
    ROWS = W == 16 ? 8 : 4,  // of a register tile
    VECTORS = W >= 8 ? 2 : 4,
    COLUMNS = VECTORS * W,
    CACHED_BLOCKS = 8,     // a panel of a with so many stays in the first cache,
    CACHED_COLUMNS = 256,  // and so many lines of b stay in the second
};

// Adds the products of four bytes in each lane; `a` is the left operand's.
INLINE vi add_products(vi sum, vi a, vi b)
{
#if W == 16 && defined(__AVX512VNNI__)
    sum = _mm512_dpbusd_epi32(sum, a, b);
    __asm__ volatile("" : "+v"(sum));  // keeps the compiler from reordering sums, for which it lacks registers
    return sum;
#elif W == 16
    sum = vi_add(sum, _mm512_madd_epi16(_mm512_maddubs_epi16(a, b), _mm512_set1_epi16(1)));
    __asm__ volatile("" : "+v"(sum));
    return sum;
#elif W == 8
    sum = vi_add(sum, _mm256_madd_epi16(_mm256_maddubs_epi16(a, b), _mm256_set1_epi16(1)));
    __asm__ volatile("" : "+x"(sum));
    return sum;
#elif W == 4 && defined(__ARM_FEATURE_DOTPROD)
    return vdotq_s32(sum, vreinterpretq_s8_s32(b), vreinterpretq_s8_s32(a));
#elif W == 4
    const int8x16_t x = vreinterpretq_s8_s32(a);
    const int8x16_t y = vreinterpretq_s8_s32(b);
    return vpadalq_s16(sum, vpaddq_s16(vmull_s8(vget_low_s8(x), vget_low_s8(y)), vmull_high_s8(x, y)));
#else
    for (int i = 0; i < 32; i += 8) sum += (INT8_OFFSET ? (uint8_t)(a >> i) : (int8_t)(a >> i)) * (int8_t)(b >> i);
    return sum;
#endif
}

// A register tile's place in the operands, at its first block.
struct tile {
    const struct int8_panel *a, *b;
    size_t a_line, b_line;  // within these panels
    size_t b_step;          // panels from one line of b to the line 16 later
    size_t blocks;
};

INLINE void add_block(const struct tile *t, size_t block, vf (*totals)[VECTORS])
{
    const struct int8_panel *a = t->a + block;
    const struct int8_panel *b[VECTORS];
    size_t lines[VECTORS];
    vi sums[ROWS][VECTORS];
    for (size_t v = 0; v < VECTORS; v++) {
        b[v] = t->b + v * W / INT8_LINES * t->b_step + block;
        lines[v] = t->b_line + v * W % INT8_LINES;
        for (size_t r = 0; r < ROWS; r++) sums[r][v] = vi_load(b[v]->starts + lines[v]);
    }
    const uint32_t *rows = &a->words[0][0] + t->a_line;
#pragma clang loop unroll_count(4)
    for (size_t k = 0; k < INT8_WORDS; k++, rows += INT8_LINES) {
        vi columns[VECTORS];
        for (size_t v = 0; v < VECTORS; v++) columns[v] = vi_load(b[v]->words[k] + lines[v]);
#pragma clang loop unroll(full)
        for (size_t r = 0; r < ROWS; r++) {
            const vi row = vi_set((int32_t)rows[r]);
            for (size_t v = 0; v < VECTORS; v++) sums[r][v] = add_products(sums[r][v], row, columns[v]);
        }
    }
#pragma clang loop unroll(full)
    for (size_t r = 0; r < ROWS; r++) {
        const vf scale = v_set((a->scales + t->a_line)[r]);
        for (size_t v = 0; v < VECTORS; v++)
            totals[r][v] = v_fma(v_mul(v_convert(sums[r][v]), scale), v_load(b[v]->scales + lines[v]), totals[r][v]);
    }
}

// Continues `rows` x `columns` outputs from `start`, or from +0 if that is NULL.
INLINE void multiply_tile(const struct tile *t, const float *start, float *c, size_t ldc, size_t rows, size_t columns)
{
    vf totals[ROWS][VECTORS];
    for (size_t r = 0; r < ROWS; r++) {
        for (size_t v = 0; v < VECTORS; v++) {
            const bool is_read = start && r < rows && v * W < columns;
            totals[r][v] = is_read ? v_load_some(start + r * ldc + v * W, columns - v * W) : v_set(0);
        }
    }
    // The tile after the next one, whose outputs have usually left the caches.
    for (size_t r = 0; r < rows; r++) {
        for (size_t at = 2 * (size_t)COLUMNS; at < 3 * (size_t)COLUMNS; at += 16) {
            __builtin_prefetch(c + r * ldc + at, 1);
            if (start) __builtin_prefetch(start + r * ldc + at);
        }
    }
    for (size_t block = 0; block < t->blocks; block++) add_block(t, block, totals);
    for (size_t r = 0; r < rows; r++)
        for (size_t v = 0; v < VECTORS && v * W < columns; v++)
            v_store_some(c + r * ldc + v * W, totals[r][v], columns - v * W);
}

// The rows of one panel of a, over `blocks`.
static void multiply_panel(const struct hip_int8_gemm *g, struct cpu_range rows, struct cpu_range columns,
                           struct cpu_range blocks)
{
    struct tile t = {.a = int8_panel_of(&g->a, rows.from, blocks.from),
                     .b_step = hip_int8_blocks(g->b.length),
                     .blocks = blocks.to - blocks.from};
    const float *start = blocks.from ? g->c : g->add;
    const bool has_more = rows.to < g->a.lines;
    const char *next = (const char *)int8_panel_of(&g->a, has_more ? rows.to : rows.from, blocks.from);
    const size_t size = t.blocks * sizeof(struct int8_panel);
    const size_t each = size / 64 / ((columns.to - columns.from + COLUMNS - 1) / COLUMNS) + 1;
    size_t fetched = 0;
    for (size_t column = columns.from; column < columns.to; column += COLUMNS) {
        for (size_t i = 0; i < each && fetched < size; i++, fetched += 64) __builtin_prefetch(next + fetched, 0, 2);
        t.b = int8_panel_of(&g->b, column, blocks.from);
        t.b_line = COLUMNS < INT8_LINES ? column % INT8_LINES : 0;
        for (size_t row = rows.from; row < rows.to; row += ROWS) {
            const size_t at = row * g->ldc + column;
            t.a_line = row - rows.from;
            if (row + ROWS <= rows.to && column + COLUMNS <= columns.to)
                multiply_tile(&t, start ? start + at : NULL, g->c + at, g->ldc, ROWS, COLUMNS);
            else
                multiply_tile(&t, start ? start + at : NULL, g->c + at, g->ldc, cpu_least(rows.to - row, ROWS),
                              columns.to - column);
        }
    }
}

void INT8_MULTIPLY(const struct hip_int8_gemm *g, struct cpu_range rows, struct cpu_range columns)
{
    const size_t blocks = hip_int8_blocks(g->a.length);
    const size_t parts = (blocks + CACHED_BLOCKS - 1) / CACHED_BLOCKS;
    for (size_t column = columns.from; column < columns.to; column += CACHED_COLUMNS) {
        const struct cpu_range cached = {column, cpu_least(column + CACHED_COLUMNS, columns.to)};
        for (size_t part = 0; part < parts; part++) {
            const struct cpu_range some = {blocks * part / parts, blocks * (part + 1) / parts};
            for (size_t row = rows.from; row < rows.to; row += INT8_LINES)
                multiply_panel(g, (struct cpu_range){row, cpu_least(row + INT8_LINES, rows.to)}, cached, some);
        }
    }
}
