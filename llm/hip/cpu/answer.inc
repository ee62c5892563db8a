// Quantised matrix products of profile answer-q8. Eight outputs are computed in parallel, each in the order of sums
// that docs/specs/numerics.md fixes, so results don't depend on rows, threads or instruction sets. Included by
// answer_*.c, which define the kernel's name, the number of activation rows that share weights in registers, and
// ANSWER_SET, the file with the instruction set's integer operations.
//
// With one row of activations, each weight is read once from its file format. More rows share a panel: eight rows of
// the matrix, unpacked so that a register holds four columns of each (answer_rows.inc). The backward pass of profile
// lesson-q8 makes such panels from the transposed matrix (answer_back.inc).
#include "llm/hip/cpu/answer.h"

#include <string.h>

#include "core/check.h"
#include "hip/math/fma.h"

#define INLINE static inline __attribute__((always_inline, unused))

#define UNROLLED        _Pragma("clang loop unroll(full)")
#define PARTLY_UNROLLED _Pragma("clang loop unroll_count(2)")
#if defined(__has_feature)
#if __has_feature(address_sanitizer) || __has_feature(thread_sanitizer)
#undef UNROLLED  // instrumented, the unrolled loops take minutes to compile
#undef PARTLY_UNROLLED
#define UNROLLED
#define PARTLY_UNROLLED
#endif
#endif

// 32-byte vectors, which are one or two registers. All functions with such arguments are inlined, so the warning about
// their calling convention doesn't apply.
#pragma clang diagnostic ignored "-Wpsabi"
typedef uint8_t bytes __attribute__((vector_size(32)));
typedef int32_t ints __attribute__((vector_size(32)));
typedef float floats __attribute__((vector_size(32)));

// Two floats for each of eight rows.
struct two {
    floats first, second;
};

// Range of a type's integers, which decides how products are summed without overflow.
enum kind {
    SMALL,   // 0 to 15; the sum of eight pairs of products fits 16 bits
    MIDDLE,  // 0 to 31; that of four pairs does, or of eight with activations up to LESSON_MOST
    LARGE,   // -128 to 127
    SCALED,  // -32 to 31, with an 8-bit scale for each half of the block
    BYTES,   // LARGE with 128 added: 0 to 255; for activations up to ANSWER_BYTES
    TRANSPOSED,  // 1 to 127, of transposed matrices
};

#include ANSWER_SET
#ifndef SCALED_MORE
#define SCALED_MORE 0  // offset of SCALED integers in panels

// Adds eight columns of eight outputs; `scale` [output][2] has each scale twice.
INLINE ints scaled_add(ints acc, const bytes w[2], const int8_t *x, const int16_t *scale)
{
    const ints sum = signed_add(signed_add((ints){0}, w[0], x), w[1], x + 4);
    for (int i = 0; i < ANSWER_LANES; i++) acc[i] += sum[i] * scale[2 * i];
    return acc;
}

// Subtracts the part of a block's sum that comes from SCALED_MORE.
INLINE ints scaled_less(ints acc, const int16_t scales[2][2 * ANSWER_LANES], const int16_t halves[2])
{
    (void)scales, (void)halves;
    return acc;
}
#endif
#include "llm/hip/cpu/answer_types.inc"

enum {
    QUADS = ANSWER_BLOCK / 4,
    FEW = ANSWER_ROWS < 4 ? ANSWER_ROWS : 4,  // most rows of activations that use each block directly, without a panel
};

// A quantisation block of eight outputs, unpacked.
struct panel {
    bytes w[QUADS];  // [four columns][output][column]
    floats scale;
    union {
        floats least;
        int16_t halves[2][2 * ANSWER_LANES];  // SCALED: [half][output][twice]
    };
};

// --- Activations ---

// Quantisation of a launch's activations.
struct taken {
    enum kind kind;
    int32_t most;   // largest integer
    int32_t shift;  // offset of the matrix's stored integers
};

static void quantise_block(const float *x, const struct taken *t, struct answer_block *out)
{
    int32_t bits[ANSWER_BLOCK], largest = 0, sum = 0;
    float most;
    memcpy(bits, x, sizeof bits);
    for (int i = 0; i < ANSWER_BLOCK; i++) {
        const int32_t size = bits[i] & 0x7fffffff;  // orders like the numbers, with infinity and NaN above
        largest = size > largest ? size : largest;
    }
    memcpy(&most, &largest, sizeof most);
    const float whole = (float)t->most, up = most < 0x1p-100f ? 0 : whole / most;
    const float magic = 12582912.0f;  // 1.5 * 2^23: adding it rounds
    for (int i = 0; i < ANSWER_BLOCK; i++) {
        const float rounded = x[i] * up + magic;
        int32_t q;
        memcpy(&q, &rounded, sizeof q);
        out->q[i] = (int8_t)(q - 0x4b400000);
        sum += out->q[i];
    }
    out->scale = most < 0x1p-100f ? 0 : most / whole;
    out->sum = out->scale * (float)sum;
    out->less = -t->shift * sum;
    int32_t half = 0;
    for (int i = 0; i < ANSWER_BLOCK / 2; i++) half += out->q[i];
    out->halves[0] = (int16_t)half;
    out->halves[1] = (int16_t)(sum - half);
}

static void quantise_row(const struct hip_frozen *a, size_t row, const struct taken *t, struct answer_block *out)
{
    const float *x = a->x + row * a->ldx;
    for (size_t k = 0; k < a->weight.columns; k += ANSWER_BLOCK) quantise_block(x + k, t, out + k / ANSWER_BLOCK);
}

// --- Eight outputs ---

#define ALL(x) ((floats){x, x, x, x, x, x, x, x})

// Adds a block to the sum.
INLINE floats add_block(floats acc, ints sum, floats scale, const floats *least, const struct answer_block *x)
{
    acc = lanes_fma(scale * ALL(x->scale), __builtin_convertvector(sum, floats), acc);
    return least ? lanes_fma(*least, ALL(x->sum), acc) : acc;
}

#if defined(__ARM_FEATURE_MATMUL_INT8)
#include "llm/hip/cpu/answer_matrix.inc"
#endif
#include "llm/hip/cpu/answer_rows.inc"
#include "llm/hip/cpu/answer_back.inc"

// Addresses of eight rows of the matrix; beyond the end, the last one again.
INLINE void find_rows(const struct hip_weight *w, size_t size, size_t first, const uint8_t *rows[ANSWER_LANES])
{
    for (size_t i = 0; i < ANSWER_LANES; i++) {
        const size_t row = first + i < w->rows ? first + i : w->rows - 1;
        rows[i] = w->pairs ? hip_weight_row(w, (uint32_t)row) : (const uint8_t *)w->data + row * size;
    }
}

// Prefetches the next eight rows, a part with each block.
INLINE void fetch(const uint8_t *soon, size_t size)
{
    for (size_t i = 0; i < size; i += 64) __builtin_prefetch(soon + i);
}

INLINE floats one_row(enum hip_weight_type type, const uint8_t *const rows[ANSWER_LANES], size_t row_size,
                      size_t blocks, const struct answer_block *x)
{
    floats acc = {0};
    const size_t size = ANSWER_LANES * row_size, each = size / blocks;
    const uint8_t *soon = rows[0] + size;
    struct whole whole;
    for (size_t b = 0; b < blocks; b++, soon += each) {
        fetch(soon, each);
        bytes w[ANSWER_LANES];
        floats scale, least;
        UNROLLED
        for (int i = 0; i < ANSWER_LANES; i++) w[i] = block_bytes(type, rows[i], b);
        if (has_whole(type) && b % 8 == 0) read_whole(type, rows, b / 8, &whole);
        block_scales(type, rows, b, &whole, &scale, &least);
        const ints pairs = kind_of(type) == SCALED ? half_scales(&whole, b) : (ints){0};
        const ints sum = rows_dot(kind_of(type), w, x[b].q, pairs) + x[b].less;
        acc = add_block(acc, sum, scale, has_least(type) ? &least : NULL, x + b);
    }
    return acc;
}

// --- Panels ---

#define PICK(a, b, ...) __builtin_shufflevector(a, b, __VA_ARGS__)

// Transposes a 4 x 4 matrix: element [i][j] to [j][i].
INLINE void transpose(ints r[8])
{
    ints t[8], u[8];
    UNROLLED
    for (int i = 0; i < 8; i += 2) {
        t[i] = PICK(r[i], r[i + 1], 0, 8, 1, 9, 4, 12, 5, 13);
        t[i + 1] = PICK(r[i], r[i + 1], 2, 10, 3, 11, 6, 14, 7, 15);
    }
    UNROLLED
    for (int i = 0; i < 8; i += 4) {
        for (int j = 0; j < 2; j++) {
            u[i + 2 * j] = PICK(t[i + j], t[i + j + 2], 0, 1, 8, 9, 4, 5, 12, 13);
            u[i + 2 * j + 1] = PICK(t[i + j], t[i + j + 2], 2, 3, 10, 11, 6, 7, 14, 15);
        }
    }
    UNROLLED
    for (int i = 0; i < 4; i++) {
        r[i] = PICK(u[i], u[i + 4], 0, 1, 2, 3, 8, 9, 10, 11);
        r[i + 4] = PICK(u[i], u[i + 4], 4, 5, 6, 7, 12, 13, 14, 15);
    }
}

// Transposes 4 x 4 elements in both halves of the registers.
INLINE void transpose_halves(ints r[4])
{
    ints t[4];
    UNROLLED
    for (int i = 0; i < 4; i += 2) {
        t[i] = PICK(r[i], r[i + 1], 0, 8, 1, 9, 4, 12, 5, 13);
        t[i + 1] = PICK(r[i], r[i + 1], 2, 10, 3, 11, 6, 14, 7, 15);
    }
    UNROLLED
    for (int i = 0; i < 2; i++) {
        r[2 * i] = PICK(t[i], t[i + 2], 0, 1, 8, 9, 4, 5, 12, 13);
        r[2 * i + 1] = PICK(t[i], t[i + 2], 2, 3, 10, 11, 6, 7, 14, 15);
    }
}

// For types with two columns per byte: reorders the bytes first, which are half as many.
INLINE void fill_halves(enum hip_weight_type type, const uint8_t *const rows[ANSWER_LANES], size_t b, bytes w[QUADS])
{
    ints r[QUADS / 2];
    UNROLLED
    for (int i = 0; i < QUADS / 2; i++) {
        memcpy(&r[i], halves_of(type, rows[i], b), sizeof r[i] / 2);
        memcpy((char *)&r[i] + sizeof r[i] / 2, halves_of(type, rows[i + 4], b), sizeof r[i] / 2);
    }
    transpose_halves(r);
    UNROLLED
    for (int i = 0; i < QUADS / 2; i++) {
        w[i] = half_values(type, (bytes)r[i] & 15);
        w[i + QUADS / 2] = half_values(type, (bytes)(r[i] >> 4) & 15);
    }
}

INLINE void fill_block(enum hip_weight_type type, const uint8_t *const rows[ANSWER_LANES], size_t b,
                       struct panel *panel)
{
    ints w[ANSWER_LANES];
    UNROLLED
    for (int i = 0; i < ANSWER_LANES && !has_halves(type); i++) w[i] = (ints)block_bytes(type, rows[i], b);
    if (has_halves(type))
        fill_halves(type, rows, b, (bytes *)w);
    else
        transpose(w);
    UNROLLED
    for (int i = 0; i < ANSWER_LANES && kind_of(type) == SCALED && SCALED_MORE != 0; i++)
        w[i] = (ints)((bytes)w[i] + SCALED_MORE);
    memcpy(panel->w, w, sizeof w);
    struct whole whole;
    if (has_whole(type)) read_whole(type, rows, b / 8, &whole);
    block_scales(type, rows, b, &whole, &panel->scale, &panel->least);
    if (kind_of(type) != SCALED) return;
    const ints pairs = half_scales(&whole, b), first = pairs & 0xffff, second = pairs >> 16 & 0xffff;
    const ints twice[2] = {first | first << 16, second | second << 16};
    memcpy(panel->halves, twice, sizeof twice);
}

INLINE void fill_panel(enum hip_weight_type type, const uint8_t *const rows[ANSWER_LANES], size_t row_size,
                       size_t blocks, struct panel *panel)
{
    const size_t each = ANSWER_LANES * row_size / blocks;
    const uint8_t *soon = rows[0] + ANSWER_LANES * row_size;
    for (size_t b = 0; b < blocks; b++, soon += each) {
        fetch(soon, each);
        fill_block(type, rows, b, panel + b);
    }
}

#if !defined(__ARM_FEATURE_MATMUL_INT8)
// Integer dot products of a block with `count` rows of activations, `step` blocks apart.
INLINE void panel_dot(enum kind kind, const struct panel *p, const struct answer_block *x, size_t step, size_t count,
                      ints *sums)
{
    part parts[FEW] = {0};
    UNROLLED
    for (size_t r = 0; r < count; r++) sums[r] = (ints){0} + x[r * step].less;
    UNROLLED
    for (size_t q = 0; q < QUADS; q++) {
        UNROLLED
        for (size_t r = 0; r < count; r++) {
            const int8_t *four = x[r * step].q + 4 * q;
            const int16_t *scale = p->halves[q / (QUADS / 2)];
            if (kind == SCALED && q % 2) sums[r] = scaled_add(sums[r], p->w + q - 1, four - 4, scale);
            if (kind == LARGE) sums[r] = signed_add(sums[r], p->w[q], four);
            if (kind == LARGE || kind == SCALED) continue;
            parts[r] = part_add(parts[r], p->w[q], four);
            if (q + 1 < QUADS && (kind == SMALL || q + 1 != QUADS / 2)) continue;
            sums[r] += part_sum(parts[r]);
            parts[r] = (part){0};
        }
    }
    UNROLLED
    for (size_t r = 0; r < count && kind == SCALED; r++) sums[r] = scaled_less(sums[r], p->halves, x[r * step].halves);
}
#endif

// Outputs for few rows of activations: each block is used directly after unpacking, and no panel is stored.
INLINE void few_rows(enum hip_weight_type type, const struct place *place, size_t first,
                     const uint8_t *const at[ANSWER_LANES], size_t row_size, size_t blocks,
                     const struct answer_block *x, size_t count)
{
    const size_t each = ANSWER_LANES * row_size / blocks;
    const uint8_t *soon = at[0] + ANSWER_LANES * row_size;
    floats acc[FEW] = {{0}};
    for (size_t b = 0; b < blocks; b++, x++, soon += each) {
        struct panel panel;
        ints sums[FEW];
        fetch(soon, each);
        fill_block(type, at, b, &panel);
        panel_dot(kind_of(type), &panel, x, blocks, count, sums);
        UNROLLED
        for (size_t r = 0; r < count; r++)
            acc[r] = add_block(acc[r], sums[r], panel.scale, has_least(type) ? &panel.least : NULL, x + r * blocks);
    }
    for (size_t r = 0; r < count; r++) store_lanes(place, r, first, acc[r]);
}

// --- The launch ---

struct rows {
    const struct answer_block *x;
    size_t first, count;
    enum kind kind;  // with a panel
};

// This thread's outputs for some rows of activations.
INLINE void outputs(enum hip_weight_type type, const struct hip_frozen *a, const struct rows *rows,
                    const struct cpu_worker *w, struct panel *panel)
{
    const size_t blocks = a->weight.columns / ANSWER_BLOCK, at_once = a->rows > FEW ? ANSWER_PANELS : 1;
    const struct cpu_range part = cpu_part(w, a->weight.rows, at_once * ANSWER_LANES);
    const size_t size = hip_weight_row_size(type, a->weight.columns), begin = rows->first * a->ldy;
    const struct place place = {a->y + begin, a->add ? a->add + begin : NULL, a->ldy, a->weight.rows};
    const struct many many = {&place, rows->x, blocks, 0, rows->count};
    for (size_t j = part.from; j < part.to; j += at_once * ANSWER_LANES) {
        const uint8_t *at[ANSWER_LANES];
        find_rows(&a->weight, size, j, at);
        if (a->rows > FEW) {
            for (size_t v = 0; v < ANSWER_PANELS; v++) {
                if (v) find_rows(&a->weight, size, j + v * ANSWER_LANES, at);
                fill_panel(type, at, size, blocks, panel + v * blocks);
            }
            multiply(rows->kind, has_least(type), &many, j, panel);
        } else if (rows->count == 1) {
            store_lanes(&place, 0, j, one_row(type, at, size, blocks, rows->x));
        } else if (rows->count == 2) {
            few_rows(type, &place, j, at, size, blocks, rows->x, 2);
        } else if (FEW > 2 && rows->count == 3) {
            few_rows(type, &place, j, at, size, blocks, rows->x, 3);
        } else if (FEW > 2) {
            few_rows(type, &place, j, at, size, blocks, rows->x, 4);
        }
    }
}

// One function per type: with all types in one function, compile time grows quadratically.
#define OUTPUTS_OF(TYPE)                                                                                      \
    __attribute__((noinline)) static void outputs_##TYPE(const struct hip_frozen *a, const struct rows *rows, \
                                                         const struct cpu_worker *w)                          \
    {                                                                                                         \
        outputs(HIP_WEIGHT_##TYPE, a, rows, w, (struct panel *)(void *)w->scratch);                           \
    }
OUTPUTS_OF(Q4_0)
OUTPUTS_OF(Q4_1)
OUTPUTS_OF(Q5_0)
OUTPUTS_OF(Q8_0)
OUTPUTS_OF(Q4_K)
OUTPUTS_OF(Q6_K)
OUTPUTS_OF(Q5_1)
OUTPUTS_OF(Q5_K)
OUTPUTS_OF(Q3_K)
OUTPUTS_OF(IQ4_NL)
OUTPUTS_OF(IQ4_XS)
OUTPUTS_OF(MXFP4)

static void outputs_of(const struct hip_frozen *a, const struct rows *rows, const struct cpu_worker *w)
{
    switch (a->weight.type) {
    case HIP_WEIGHT_Q4_0: outputs_Q4_0(a, rows, w); break;
    case HIP_WEIGHT_Q4_1: outputs_Q4_1(a, rows, w); break;
    case HIP_WEIGHT_Q5_0: outputs_Q5_0(a, rows, w); break;
    case HIP_WEIGHT_Q8_0: outputs_Q8_0(a, rows, w); break;
    case HIP_WEIGHT_Q4_K: outputs_Q4_K(a, rows, w); break;
    case HIP_WEIGHT_Q6_K: outputs_Q6_K(a, rows, w); break;
    case HIP_WEIGHT_Q5_1: outputs_Q5_1(a, rows, w); break;
    case HIP_WEIGHT_Q5_K: outputs_Q5_K(a, rows, w); break;
    case HIP_WEIGHT_Q3_K: outputs_Q3_K(a, rows, w); break;
    case HIP_WEIGHT_IQ4_NL: outputs_IQ4_NL(a, rows, w); break;
    case HIP_WEIGHT_IQ4_XS: outputs_IQ4_XS(a, rows, w); break;
    case HIP_WEIGHT_MXFP4: outputs_MXFP4(a, rows, w); break;
    default: check(false);
    }
}

static struct taken taken_of(const struct hip_frozen *a, int32_t most)
{
    const enum kind kind = kind_of(a->weight.type);
    if (kind == LARGE && a->rows > FEW && most <= ANSWER_BYTES) return (struct taken){BYTES, most, 128};
    return (struct taken){kind == MIDDLE && most <= LESSON_MOST ? SMALL : kind, most, shift_of(a->weight.type)};
}

void ANSWER_KERNEL(const void *args, const struct cpu_worker *w)
{
    const struct answer_launch *launch = args;
    const struct hip_frozen *a = launch->frozen;
    const struct taken taken = taken_of(a, launch->most);
    const size_t blocks = a->weight.columns / ANSWER_BLOCK, size = CPU_SCRATCH * sizeof(float);
    check(a->weight.columns % ANSWER_BLOCK == 0 && blocks);
    if (a->back) {
        products_back(a, w);
        return;
    }
    check(ANSWER_PANELS * blocks * sizeof(struct panel) <= size && blocks * sizeof(struct answer_block) <= size);
    if (a->rows == 1) {  // little work: each thread quantises the row itself
        struct answer_block *x = (struct answer_block *)(void *)w->scratch;
        quantise_row(a, 0, &taken, x);
        outputs_of(a, &(struct rows){x, 0, 1, taken.kind}, w);
        return;
    }
    const size_t most = size / (blocks * sizeof(struct answer_block));
    struct answer_block *x = (struct answer_block *)(void *)w->shared;
    for (size_t first = 0; first < a->rows; first += most) {
        const struct rows rows = {x, first, a->rows - first < most ? a->rows - first : most, taken.kind};
        const struct cpu_range part = cpu_part(w, rows.count, 1);
        if (first) cpu_barrier(w);
        for (size_t i = part.from; i < part.to; i++) quantise_row(a, first + i, &taken, x + i * blocks);
        cpu_barrier(w);
        outputs_of(a, &rows, w);
    }
}
