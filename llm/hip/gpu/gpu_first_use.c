// Checks of kernels that the tiled dot products (kernels/tiles.h) can replace, bit for bit: the integer matrix units
// (kernels/matrix_units.h), whose layouts differ between vendors and generations, and the kernels for few rows
// (kernels/answer.h). Each type of matrix is compared with the dot products at its first use on an open device:
//
//   unknown --the same bits--> allowed
//      +--a bit differs, the kernel fails, or the check log (hip/check_log.h) forbids the check--> refused
//      +--no memory for the check, or the device fails before it--> unknown
//
// A wrong bit in training makes a member look like a liar, so training also needs a passed `mycel hw --test`.
#include <stdlib.h>
#include <string.h>

#include "core/philox.h"
#include "hip/check_log.h"
#include "llm/hip/gpu/gpu.h"
#include "llm/hip/weight_random.h"

// A whole tile, and ragged ones in each direction.
enum {
    ROWS = GPU_TILE_ROWS + 19,
    OUTS = GPU_TILE_OUTS + 13,
    LDY = OUTS + 3,
    BLOCKS_MOST = HIP_CHUNK / GPU_ANSWER_BLOCK + 3,  // of a transposed matrix: more than a chunk
    BLOCKS_LEAST = 7,                                // rounded up to the type's own blocks
    INT8_BLOCKS = 3,                                 // so that a pair of tiles in shared memory is used again
    LARGEST_WEIGHT = 1024,
    // For few rows: a ragged block of outputs, and more than one part of the columns.
    FEW_ROWS = GPU_ANSWER_ROWS - 1,
    FEW_OUTS = GPU_ANSWER_OUT + 3,
    FEW_BLOCKS = 72,
};

// The check's memory, on the host and on the device.
struct trial {
    struct gpu_answer_block x[ROWS * BLOCKS_MOST], weights[OUTS * BLOCKS_MOST];  // no type has larger blocks
    struct gpu_int8_tile left[2 * INT8_BLOCKS], right[INT8_BLOCKS];
    uint32_t expected[ROWS * LDY], got[ROWS * LDY];  // floats' bits
};

_Static_assert(FEW_OUTS *FEW_BLOCKS <= OUTS * BLOCKS_MOST, "both checks fit");

static void fill_blocks(struct gpu_answer_block *blocks, size_t count, struct rng *r)
{
    for (struct gpu_answer_block *b = blocks; b < blocks + count; b++) {
        for (size_t i = 0; i < sizeof b->q / sizeof *b->q; i++) b->q[i] = rng_u32(r);
        b->scale = 1.0f + (float)(rng_u32(r) >> 9) * 0x1p-23f;
        b->total = 0;
        for (size_t i = 0; i < sizeof b->q; i++) b->total += ((const int8_t *)b->q)[i];
        b->sum = b->scale * (float)b->total;
    }
}

static void fill_tiles(struct gpu_int8_tile *tiles, size_t count, struct rng *r)
{
    for (struct gpu_int8_tile *t = tiles; t < tiles + count; t++) {
        for (size_t line = 0; line < HIP_INT8_BLOCK; line++) {
            for (size_t i = 0; i < HIP_INT8_BLOCK / 4; i++) t->pieces[i / 4][line][i % 4] = rng_u32(r);
            t->scales[line] = 1.0f + (float)(rng_u32(r) >> 11) * 0x1p-21f;
        }
    }
}

// ---- matrix units ----

// Fills `host` with random operands, and returns their product in the copy `device`, without its y.
static struct gpu_tiles trial_fill(struct trial *host, const struct trial *device, enum hip_weight_type type)
{
    struct gpu_tiles t = {.weight = {device->weights, type, OUTS, 0, 0}, .x = device->x, .ldy = LDY, .rows = ROWS};
    struct rng r = rng_from(type, 0);
    fill_blocks(host->x, sizeof host->x / sizeof *host->x, &r);
    if (type == GPU_INT8_OPERANDS) {
        t.x = (const void *)device->left;
        t.weight.data = device->right;
        t.weight.columns = INT8_BLOCKS * HIP_INT8_BLOCK;
        fill_tiles(host->left, sizeof host->left / sizeof *host->left, &r);
        fill_tiles(host->right, INT8_BLOCKS, &r);
    } else if (type == GPU_TRANSPOSED) {
        t.weight.columns = BLOCKS_MOST * GPU_ANSWER_BLOCK;
        t.row_size = BLOCKS_MOST * sizeof *host->weights;
        fill_blocks(host->weights, sizeof host->weights / sizeof *host->weights, &r);
    } else {
        const uint32_t block = hip_weight_block(type);
        t.weight.columns = (BLOCKS_LEAST * GPU_ANSWER_BLOCK + block - 1) / block * block;
        t.row_size = hip_weight_row_size(type, t.weight.columns);
        hip_weight_random(type, host->weights, OUTS * t.row_size, LARGEST_WEIGHT, type);
    }
    return t;
}

// Runs a kernel into `y` and downloads that. An error stays in the stream, as that of the product which asked.
static bool trial_run(struct llm_stream *s, enum gpu_kernel kernel, struct gpu_tiles t, void *y, uint32_t *out)
{
    t.y = y;
    if (t.weight.type == GPU_INT8_OPERANDS) {
        const struct hip_int8 left = {(void *)t.x, t.rows, t.weight.columns, false};
        const struct hip_int8 right = {(void *)t.weight.data, t.weight.rows, t.weight.columns, true};
        gpu_int8_run(s, kernel, (struct hip_int8_gemm){left, right, NULL, y, t.ldy});
    } else {
        gpu_tiles_run(s, kernel, &t);
    }
    hip_download(&s->stream, out, y, sizeof *out * ROWS * LDY);
    s->err = hip_stream_wait(&s->stream);
    return !s->err;
}

// After one crash no other type is tried: it would run the same instructions.
static bool has_crashed(const struct hip_facts *facts)
{
    struct hip_check_log log;
    hip_checks_read(facts, &log);
    for (const struct hip_check_line *l = log.lines; l < log.lines + log.count; l++)
        if (l->state == HIP_CHECK_CRASHED) return true;
    return false;
}

static enum gpu_verdict conclude(const struct llm_stream *s, struct hip_check *c, bool same)
{
    const bool no_memory = s->err == CORE_ERR_NO_MEMORY;
    hip_check_end(c, !same && !no_memory);
    return same ? GPU_ALLOWED : no_memory ? GPU_UNKNOWN : GPU_REFUSED;
}

static enum gpu_verdict compare_matrix_units(struct llm_stream *s, enum hip_weight_type type, struct trial *host,
                                             struct trial *device)
{
    const struct hip_facts *facts = &((const struct llm_gpu *)s->stream.device)->gpu.facts;
    const struct gpu_tiles t = trial_fill(host, device, type);
    const bool is_int8 = type == GPU_INT8_OPERANDS;
    const char *name = is_int8 ? "repro-int8" : "gradients";
    if (type < GPU_TRANSPOSED) name = hip_weight_name(type);
    struct hip_check c;
    hip_upload(&s->stream, device, host, offsetof(struct trial, expected));
    // This also waits for earlier launches, whose failure isn't the matrix units'.
    if (!trial_run(s, is_int8 ? GPU_int8_dots : GPU_tiles_large, t, device->expected, host->expected))
        return GPU_UNKNOWN;
    if (has_crashed(facts) || !hip_check_begin(&c, facts, name)) return GPU_REFUSED;
    const bool same = trial_run(s, is_int8 ? GPU_int8_matrix : GPU_tiles_matrix, t, device->got, host->got) &&
                      !memcmp(host->expected, host->got, sizeof host->got);
    return conclude(s, &c, same);
}

// ---- few rows ----

// All types share one line of the check log, since they share the kernels. A failure of the device isn't noted there.
static enum gpu_verdict compare_few_rows(struct llm_stream *s, enum hip_weight_type type, struct trial *host,
                                         struct trial *device)
{
    const struct hip_facts *facts = &((const struct llm_gpu *)s->stream.device)->gpu.facts;
    const struct hip_weight weight = {device->weights, type, FEW_OUTS, FEW_BLOCKS * GPU_ANSWER_BLOCK, 0};
    const size_t row_size = hip_weight_row_size(type, weight.columns);
    struct rng r = rng_from(type, 0);
    fill_blocks(host->x, (size_t)(FEW_ROWS + 1) * FEW_BLOCKS, &r);
    hip_weight_random(type, host->weights, FEW_OUTS * row_size, LARGEST_WEIGHT, type);
    hip_upload(&s->stream, device, host, offsetof(struct trial, expected));
    // One row has a kernel of its own: it computes the last one.
    struct gpu_answer several = {.weight = weight,
                                 .x = device->x,
                                 .y = (float *)device->got,
                                 .ldy = LDY,
                                 .row_size = row_size,
                                 .rows = FEW_ROWS};
    struct gpu_answer one = several;
    one.x += (size_t)FEW_ROWS * FEW_BLOCKS;
    one.y += (size_t)FEW_ROWS * LDY;
    one.rows = 1;
    gpu_answer_few(s, &several);
    gpu_answer_few(s, &one);
    hip_download(&s->stream, host->got, device->got, sizeof host->got);
    const struct gpu_tiles t = {
        .weight = weight, .x = device->x, .ldy = LDY, .row_size = row_size, .rows = FEW_ROWS + 1};
    if (!trial_run(s, GPU_tiles_small, t, device->expected, host->expected)) return GPU_UNKNOWN;
    if (!memcmp(host->expected, host->got, sizeof host->got)) return GPU_ALLOWED;
    struct hip_check c;
    return hip_check_begin(&c, facts, HIP_CHECK_FEW_ROWS) ? conclude(s, &c, false) : GPU_REFUSED;
}

// ---- both ----

static enum gpu_verdict check_type(struct llm_stream *s, enum hip_weight_type type,
                                   enum gpu_verdict (*compare)(struct llm_stream *, enum hip_weight_type,
                                                               struct trial *, struct trial *))
{
    struct trial *host = calloc(1, sizeof *host);
    void *device = NULL;
    const enum core_err err = host ? hip_alloc(s->stream.device, sizeof *host, &device) : CORE_ERR_NO_MEMORY;
    if (err != CORE_ERR_NO_MEMORY) s->err = err;  // the product itself may still have enough
    const enum gpu_verdict verdict = err ? GPU_UNKNOWN : compare(s, type, host, device);
    hip_free(s->stream.device, device);
    free(host);
    return verdict;
}

bool gpu_has_passed_test(struct llm_stream *s)
{
    if (s->tested == GPU_UNKNOWN) s->tested = hip_checks_tested(&s->queue.device->facts) ? GPU_ALLOWED : GPU_REFUSED;
    return s->tested == GPU_ALLOWED;
}

bool gpu_matrix_units_usable(struct llm_stream *s, enum hip_weight_type type)
{
    struct llm_gpu *d = (struct llm_gpu *)s->stream.device;
    if (!d->functions[GPU_tiles_matrix] || s->err) return false;
    if (hip_profile_trains(s->stream.profile) && !gpu_has_passed_test(s)) return false;
    if (d->matrix_units[type] == GPU_UNKNOWN) d->matrix_units[type] = check_type(s, type, compare_matrix_units);
    return d->matrix_units[type] == GPU_ALLOWED;
}

bool gpu_few_rows_usable(struct llm_stream *s, enum hip_weight_type type)
{
    struct llm_gpu *d = (struct llm_gpu *)s->stream.device;
    if (d->few_rows[type] == GPU_UNKNOWN && !s->err) d->few_rows[type] = check_type(s, type, compare_few_rows);
    return d->few_rows[type] == GPU_ALLOWED;
}
