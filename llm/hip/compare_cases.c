#include "llm/hip/compare_cases.h"

#include <string.h>

#include "llm/hip/weight_random.h"

enum { LINE = 256, VOCAB = 11 };

#define LAUNCH(s, name, ...) ((s)->stream ? hip_##name((s)->stream, &(struct hip_##name){__VA_ARGS__}) : (void)0)

// ---- memory ----

static void *zeros(struct compare_scene *s, size_t size)
{
    const uintptr_t at = s->base + s->used;
    s->used += (size + LINE - 1) / LINE * LINE;
    return (void *)at;
}

// The next `size` bytes, which the caller has written to `input` if there is one.
static void *filled(struct compare_scene *s, size_t size)
{
    const size_t from = s->used;
    void *at = zeros(s, size);
    return s->input ? memcpy(at, s->input + from, size) : at;
}

// From -1 to 1. Some are zeros of either sign, or so small that they or their products are subnormal.
static float *floats(struct compare_scene *s, size_t count)
{
    for (size_t i = 0; s->input && i < count; i++) {
        const uint32_t u = rng_u32(&s->rng);
        const float factor = u % 31 == 0 ? 0 : u % 37 == 0 ? 0x1p-66f : u % 41 == 0 ? 0x1p-130f : 1;
        const float x = ((float)(u >> 8) * 0x1p-23f - 1) * factor;
        memcpy(s->input + s->used + i * sizeof x, &x, sizeof x);
    }
    return filled(s, count * sizeof(float));
}

// Below `end`; they are distinct if that is a prime other than 7, and no less than `count`.
static int32_t *indices(struct compare_scene *s, size_t count, uint32_t end)
{
    for (size_t i = 0; s->input && i < count; i++)
        memcpy(s->input + s->used + i * sizeof(int32_t), &(int32_t){(int32_t)((i * 7 + 3) % end)}, sizeof(int32_t));
    return filled(s, count * sizeof(int32_t));
}

static struct hip_weight matrix(struct compare_scene *s, uint32_t rows, uint32_t columns)
{
    const size_t size = rows * hip_weight_row_size(s->type, columns);
    if (s->input) hip_weight_random(s->type, s->input + s->used, size, 1024, 1);
    return (struct hip_weight){filled(s, size), s->type, rows, columns, 0};
}

static uint32_t sized(const struct compare_scene *s, uint32_t small, uint32_t medium, uint32_t large)
{
    return s->size == HIP_COMPARE_SHORT ? small : s->size == HIP_COMPARE_MEDIUM ? medium : large;
}

// ---- products of floats ----

static void product(struct compare_scene *s, uint32_t m, uint32_t n, uint32_t k, bool transpose_a, bool transpose_b)
{
    const float *a = floats(s, (size_t)m * k), *b = floats(s, (size_t)k * n);
    float *c = floats(s, (size_t)m * n);
    LAUNCH(s, gemm, .m = m, .n = n, .k = k, .transpose_a = transpose_a, .transpose_b = transpose_b, .a = a, .b = b,
           .add = transpose_a ? c : NULL, .c = c, .lda = transpose_a ? m : k, .ldb = transpose_b ? k : n, .ldc = n);
}

static void products(struct compare_scene *s)
{
    product(s, sized(s, 20, 72, 1024), sized(s, 24, 68, 1152), sized(s, 40, 520, 384), false, true);
    product(s, sized(s, 17, 67, 1000), sized(s, 19, 65, 999), sized(s, 23, 515, 1537), true, true);
    if (s->size == HIP_COMPARE_SHORT) return;
    product(s, 8, sized(s, 0, 12, 384), sized(s, 0, 1100, 4096), true, false);  // its chunks in parallel
    // Large tiles are for products that fill the device.
    product(s, 128 * s->units, 256, sized(s, 0, 24, 1024), false, false);
    if (s->size == HIP_COMPARE_LARGE) product(s, 4096, 2304, 768, false, true);
    if (s->size == HIP_COMPARE_LARGE) product(s, 2304, 2048, 1024, true, false);
}

// ---- products of profile repro-int8 ----

static struct hip_int8 operand(struct compare_scene *s, uint32_t lines, uint32_t length, bool right)
{
    return (struct hip_int8){zeros(s, hip_int8_size(lines, length)), lines, length, right};
}

// Each type of source is the left operand along its rows, and the right one along its columns.
static void int8_products(struct compare_scene *s)
{
    enum { TYPES = HIP_SOURCE_SWIGLU_GRAD + 1 };
    const uint32_t rows = sized(s, 19, 131, 2100);
    const uint32_t columns = sized(s, 134, 300, 2560);
    const uint32_t n = sized(s, 6, 37, 770);
    const float *x = floats(s, 2 * (size_t)rows * columns);
    const float *w = floats(s, (size_t)n * (rows + columns));
    float *y = floats(s, (size_t)TYPES * rows * n);
    float *dw = floats(s, (size_t)n * columns);
    s->compared = s->used;
    const struct hip_int8 matrix = operand(s, n, columns, true);
    const struct hip_int8 gradient = operand(s, n, rows, false);
    const struct hip_int8 along_rows = operand(s, rows, columns, false);
    const struct hip_int8 along_columns = operand(s, columns, rows, true);
    LAUNCH(s, int8_round, .source = {.x = w, .ld = columns, .rows = n, .columns = columns}, .rows = matrix);
    LAUNCH(s, int8_round, .source = {.x = w, .ld = n, .rows = rows, .columns = n}, .columns = gradient);
    for (uint32_t type = 0; type < TYPES; type++) {
        const struct hip_source source = {x, 2 * (size_t)columns, rows, columns, type, w, x, x + 1};
        LAUNCH(s, int8_round, source, along_rows, along_columns);
        LAUNCH(s, int8_gemm, along_rows, matrix, NULL, y + (size_t)type * rows * n, n);
        if (s->size != HIP_COMPARE_SHORT || type == TYPES - 1)
            LAUNCH(s, int8_gemm, gradient, along_columns, dw, dw, columns);
    }
}

// ---- rows ----

enum { HEADS = 2 };

static void norms(struct compare_scene *s)
{
    const uint32_t rows = sized(s, 3, 19, 600), width = sized(s, 70, 300, 4096);
    const size_t count = (size_t)rows * width;
    float *x = floats(s, count), *w = floats(s, width), *bias = floats(s, width), *heads = floats(s, count);
    float *y = floats(s, count), *layer = floats(s, count), *rstd = floats(s, rows);
    LAUNCH(s, norm, .x = x, .weight = w, .y = y, .rstd = rstd, .rows = rows, .width = width, .eps = 1e-5f);
    LAUNCH(s, layer_norm, .x = x, .weight = w, .bias = bias, .y = layer, .rows = rows, .width = width, .eps = 1e-5f);
    LAUNCH(s, head_norm, .x = heads, .ld = width, .weight = w, .rows = rows, .heads = HEADS, .head_dim = 34,
           .eps = 1e-6f);
}

static void elements(struct compare_scene *s)
{
    const uint32_t rows = sized(s, 3, 11, 11), dim = sized(s, 20, 64, 512), width = HEADS * dim;
    const size_t count = (size_t)rows * width;
    const float *x = floats(s, count), *up = floats(s, count), *table = floats(s, (size_t)VOCAB * width);
    const int32_t *tokens = indices(s, rows, VOCAB);
    float *y[10];
    for (size_t i = 0; i < sizeof y / sizeof *y; i++) y[i] = floats(s, (size_t)VOCAB * width);
    LAUNCH(s, embed, .tokens = tokens, .table = table, .y = y[0], .rows = rows, .width = width, .vocab = VOCAB);
    LAUNCH(s, bias, .x = y[1], .ld = width, .bias = x, .rows = rows, .width = width);
    LAUNCH(s, rotate, .x = y[2], .ld = width, .cosines = x, .sines = up, .rows = rows, .context = rows, .heads = HEADS,
           .head_dim = dim);
    LAUNCH(s, swiglu, .gate = x, .up = up, .ld = width, .y = y[3], .rows = rows, .width = width);
    LAUNCH(s, activate, .x = x, .up = up, .ld = width, .y = y[4], .rows = rows, .width = width, .gelu = true);
    LAUNCH(s, scatter, .x = x, .to = tokens, .factors = up, .y = y[5], .rows = rows, .width = width);
    LAUNCH(s, pick, .x = x, .ldx = width, .stride = dim, .y = y[6], .ldy = width, .rows = rows, .heads = HEADS,
           .width = dim - 1);
    LAUNCH(s, gate, .gates = x, .ldg = width, .stride = dim, .y = y[7], .rows = rows, .heads = HEADS, .width = dim);
    LAUNCH(s, cap, .x = y[8], .count = count, .cap = 0.3f);
    LAUNCH(s, scale, .x = y[9], .count = width, .factor = 0.7f);
    LAUNCH(s, axpy, .x = x, .y = y[9] + width, .count = count - width, .alpha = 0.3f);
}

static void recurrences(struct compare_scene *s)
{
    const uint32_t rows = sized(s, 3, 9, 64), dim = sized(s, 8, 20, 128), width = HEADS * dim, past = 4;
    const size_t count = (size_t)rows * width;
    const float *x = floats(s, count), *v = floats(s, count), *w = floats(s, (size_t)width * past);
    float *before = floats(s, (size_t)width * past), *state = floats(s, (size_t)width * dim);
    float *convolved = floats(s, count), *y = floats(s, count), *keys = floats(s, count);
    LAUNCH(s, convolve, .x = x, .weight = w, .before = before, .y = convolved, .rows = rows, .columns = width,
           .width = past);
    LAUNCH(s, scale, .x = keys, .count = count, .factor = 1 / (float)dim);  // or the state would overflow
    LAUNCH(s, delta, .q = x, .k = keys, .v = v, .ld = width, .writes = x, .forgets = v, .bias = w, .decay = keys,
           .state = state, .y = y, .rows = rows, .heads = HEADS, .key_heads = 1, .dim = dim);
}

static void gradients(struct compare_scene *s)
{
    const uint32_t rows = sized(s, 3, 19, 600), width = sized(s, 70, 300, 4096);
    const size_t count = (size_t)rows * width;
    const float *x = floats(s, count), *dy = floats(s, count), *w = floats(s, width), *rstd = floats(s, rows);
    const int32_t *tokens = indices(s, rows, VOCAB);
    float *dx = floats(s, count), *dgate = floats(s, count), *dup = floats(s, count), *dw = floats(s, width);
    float *heads = floats(s, count), *table = floats(s, (size_t)VOCAB * width);
    LAUNCH(s, norm_grad, .dy = dy, .x = x, .weight = w, .rstd = rstd, .dx = dx, .dweight = dw, .rows = rows,
           .width = width);
    LAUNCH(s, head_norm_grad, .x = x, .dy = heads, .ld = width, .weight = w, .rows = rows, .heads = HEADS,
           .head_dim = 34, .eps = 1e-6f);
    LAUNCH(s, swiglu_grad, .dy = dy, .gate = x, .up = dx, .dgate = dgate, .dup = dup, .ld = width, .rows = rows,
           .width = width);
    LAUNCH(s, embed_grad, .tokens = tokens, .dy = dy, .dtable = table, .rows = rows, .width = width, .vocab = VOCAB);
}

static void losses(struct compare_scene *s)
{
    const uint32_t rows = sized(s, 3, 19, 64), vocab = sized(s, 71, 1031, 49152);
    float *logits = floats(s, (size_t)rows * vocab), *each = floats(s, rows);
    const int32_t *targets = indices(s, rows, vocab);
    LAUNCH(s, cross_entropy, .logits = logits, .targets = targets, .losses = each, .dlogits = logits, .rows = rows,
           .vocab = vocab, .scale = 1 / (float)rows);
}

// ---- whole tensors ----

static void updates(struct compare_scene *s)
{
    const size_t count = sized(s, 300, 9001, 3000017);
    const float *grads = floats(s, count), *before = floats(s, count);
    float *params = floats(s, count), *m = floats(s, count), *v = zeros(s, count * sizeof *v);
    float *residual = floats(s, count), *outer = floats(s, count), *totals = floats(s, 3);
    int8_t *q = zeros(s, count);
    uint8_t *packed = zeros(s, 3 * count);
    int64_t *sums = zeros(s, count * sizeof *sums);
    uint32_t *nonfinite = (uint32_t *)indices(s, 1, VOCAB);
    LAUNCH(s, sum, .x = grads, .out = totals, .count = count);
    LAUNCH(s, sum_squares, .x = grads, .out = totals + 1, .count = count);
    LAUNCH(s, max_abs, .x = grads, .out = totals + 2, .count = count);
    LAUNCH(s, count_nonfinite, .x = grads, .out = nonfinite, .count = count);
    LAUNCH(s, adamw, .params = params, .m = m, .v = v, .grads = grads, .count = count, .grad_scale = 0.5f,
           .beta1 = 0.9f, .beta2 = 0.95f, .eps = 1e-3f, .rate = 1e-3f, .keep = 0.99f, .correct1 = 10, .correct2 = 20);
    LAUNCH(s, quantise, .before = before, .after = params, .residual = residual, .q = q, .count = count, .exponent = -6,
           .limit = 127, .decay = 0.95f);
    LAUNCH(s, accumulate, .x = q, .sums = sums, .count = count, .weight = 1000);
    LAUNCH(s, narrow, .sums = sums, .x = packed, .count = count, .bits = 24);
    LAUNCH(s, widen_add, .x = packed, .sums = sums, .count = count, .bits = 24);
    LAUNCH(s, outer_step, .sums = sums, .params = outer, .momentum = m, .count = count, .weight = 3000, .exponent = -6,
           .rate = 0.7f, .mu = 0.9f);
}

// ---- attention ----

static void attention_of(struct compare_scene *s, bool back)
{
    const uint32_t context = sized(s, 12, 70, 1024), dim = sized(s, 8, 20, 64), batch = sized(s, 1, 2, 2);
    const size_t rows = (size_t)batch * context, width = (size_t)HEADS * dim, ld = width + 2 * (size_t)dim;
    const float *q = floats(s, rows * ld), *k = q + width, *v = k + dim, *dy = floats(s, rows * width);
    float *y = floats(s, rows * width), *dq = floats(s, rows * ld);
    if (back)
        LAUNCH(s, attention_grad, .dy = dy, .q = q, .k = k, .v = v, .dq = dq, .dk = dq + width, .dv = dq + width + dim,
               .ldq = ld, .ldk = ld, .batch = batch, .context = context, .heads = HEADS, .kv_heads = 1, .head_dim = dim,
               .scale = 0.3f);
    else
        LAUNCH(s, attention, .q = q, .k = k, .v = v, .ldq = ld, .ldk = ld, .y = y, .batch = batch, .context = context,
               .heads = HEADS, .kv_heads = 1, .head_dim = dim, .scale = 0.3f);
}

static void attention(struct compare_scene *s)
{
    attention_of(s, false);
}

static void attention_back(struct compare_scene *s)
{
    attention_of(s, true);
}

// Narrow and wide heads have their own kernels on a GPU.
static void fused_attention(struct compare_scene *s)
{
    const uint32_t context = sized(s, 12, 70, 1024);
    const uint32_t batch = sized(s, 1, 1, 2);
    const size_t rows = (size_t)batch * context;
    for (int wide = 0; wide < 2; wide++) {
        const uint32_t dim = wide ? sized(s, 68, 70, 128) : sized(s, 8, 20, 64);
        const size_t width = (size_t)HEADS * dim;
        const size_t ld = width + 2 * (size_t)dim;
        const float *q = floats(s, rows * ld);
        const float *dy = floats(s, rows * width);
        float *y = floats(s, rows * width);
        float *dq = floats(s, rows * ld);
        float *lse = floats(s, rows * HEADS);
        LAUNCH(s, attention, .q = q, .k = q + width, .v = q + width + dim, .ldq = ld, .ldk = ld, .y = y, .batch = batch,
               .context = context, .heads = HEADS, .kv_heads = 1, .head_dim = dim, .scale = 0.3f, .lse = lse);
        LAUNCH(s, attention_grad, .dy = dy, .q = q, .k = q + width, .v = q + width + dim, .dq = dq, .dk = dq + width,
               .dv = dq + width + dim, .ldq = ld, .ldk = ld, .batch = batch, .context = context, .heads = HEADS,
               .kv_heads = 1, .head_dim = dim, .scale = 0.3f, .y = y, .lse = lse);
    }
}

// A prompt, and then one token.
static void cached_attention(struct compare_scene *s, enum hip_kept type)
{
    const uint32_t prompt = sized(s, 3, 37, 700), dim = sized(s, 16, 32, 128);
    const size_t width = (size_t)HEADS * dim, ld = width + 2 * (size_t)dim;
    const float *q = floats(s, (prompt + 1) * ld);
    float *y = floats(s, (prompt + 1) * width);
    s->compared = s->used;
    float **chunks = zeros(s, sizeof s->chunks);
    for (size_t i = 0; i * HIP_CHUNK <= prompt; i++) s->chunks[i] = zeros(s, sizeof(float) * 2 * HIP_CHUNK * dim);
    if (s->stream) hip_upload(s->stream, chunks, s->chunks, sizeof s->chunks);
    for (uint32_t first = 0, rows = prompt; first <= prompt; first += rows, rows = 1) {
        const float *row = q + first * ld;
        const struct hip_attend a = {.q = row,
                                     .k = row + width,
                                     .v = row + width + dim,
                                     .ld = ld,
                                     .chunks = chunks,
                                     .y = y + first * width,
                                     .rows = rows,
                                     .first = first,
                                     .heads = HEADS,
                                     .kv_heads = 1,
                                     .head_dim = dim,
                                     .scale = 0.3f};
        if (type != HIP_KEPT_F32)
            LAUNCH(s, attend_kept, .of = a, .type = type);
        else if (s->stream)
            hip_attend(s->stream, &a);
    }
}

static void cache_f32(struct compare_scene *s)
{
    cached_attention(s, HIP_KEPT_F32);
}

static void cache_f16(struct compare_scene *s)
{
    cached_attention(s, HIP_KEPT_F16);
}

static void cache_q8(struct compare_scene *s)
{
    cached_attention(s, HIP_KEPT_Q8);
}

// ---- frozen matrices ----

static void unpacking(struct compare_scene *s)
{
    const uint32_t rows = sized(s, 1, 3, 64), width = sized(s, 256, 512, 4096);
    const struct hip_weight table = matrix(s, VOCAB, width);
    const int32_t *tokens = indices(s, rows, VOCAB);
    float *y = floats(s, (size_t)rows * width);
    LAUNCH(s, frozen_embed, .tokens = tokens, .table = table, .y = y, .rows = rows);
}

// Products with so many rows, which choose the kernel; 0 ends them.
static void frozen(struct compare_scene *s, enum hip_profile profile, bool back, const uint32_t *rows)
{
    const struct hip_weight w = matrix(s, sized(s, 21, 45, 1100), sized(s, 256, 256, 2048));
    const uint32_t in = back ? w.rows : w.columns, out = back ? w.columns : w.rows;
    if (s->stream) hip_stream_profile(s->stream, profile);
    for (; *rows; rows++) {
        const float *x = floats(s, (size_t)*rows * in);
        float *y = floats(s, (size_t)*rows * out);
        LAUNCH(s, frozen, .weight = w, .x = x, .add = *rows % 2 ? NULL : y, .y = y, .ldx = in, .ldy = out,
               .rows = *rows, .back = back);
    }
}

static void tokens(struct compare_scene *s)
{
    frozen(s, HIP_PROFILE_ANSWER_Q8, false, (uint32_t[]){1, 3, 0});
}

// Not in the short comparison, since it may be the first use of matrix units.
static void prompts(struct compare_scene *s)
{
    frozen(s, HIP_PROFILE_ANSWER_Q8, false, (uint32_t[]){6, sized(s, 0, 130, 300), 0});
}

static void lesson(struct compare_scene *s)
{
    frozen(s, HIP_PROFILE_LESSON_Q8, false, (uint32_t[]){19, sized(s, 130, 130, 300), 0});
}

static void lesson_back(struct compare_scene *s)
{
    frozen(s, HIP_PROFILE_LESSON_Q8, true, (uint32_t[]){19, sized(s, 0, 130, 300), 0});
}

static void int8_frozen(struct compare_scene *s)
{
    s->type = HIP_WEIGHT_Q4_K;  // the case "unpacking" has the other types
    for (int back = 0; back < 2; back++) frozen(s, HIP_PROFILE_REPRO_INT8, back, (uint32_t[]){sized(s, 0, 20, 300), 0});
}

const struct compare_case compare_cases[] = {
    {"products", products, HIP_USES, COMPARE_ONCE, HIP_COMPARE_SHORT},
    {"norms", norms, HIP_USES, COMPARE_ONCE, HIP_COMPARE_SHORT},
    {"elements", elements, HIP_USES, COMPARE_ONCE, HIP_COMPARE_SHORT},
    {"recurrences", recurrences, HIP_USES, COMPARE_ONCE, HIP_COMPARE_SHORT},
    {"losses", losses, HIP_USE_TRAINING, COMPARE_ONCE, HIP_COMPARE_SHORT},
    {"rows-backward", gradients, HIP_USE_TRAINING, COMPARE_ONCE, HIP_COMPARE_SHORT},
    {"updates", updates, HIP_USE_TRAINING, COMPARE_ONCE, HIP_COMPARE_SHORT},
    {"attention", attention, HIP_USES, COMPARE_ONCE, HIP_COMPARE_SHORT},
    {"attention-backward", attention_back, HIP_USE_TRAINING, COMPARE_ONCE, HIP_COMPARE_SHORT},
    {"fused-attention", fused_attention, HIP_USE_TRAINING, COMPARE_ONCE, HIP_COMPARE_SHORT},
    {"int8-products", int8_products, HIP_USE_TRAINING, COMPARE_ONCE, HIP_COMPARE_SHORT},
    {"int8-frozen", int8_frozen, HIP_USE_TRAINING, COMPARE_ONCE, HIP_COMPARE_MEDIUM},
    {"cached-attention", cache_f32, HIP_USE_ANSWERS, COMPARE_ONCE, HIP_COMPARE_SHORT},
    {"cached-attention-f16", cache_f16, HIP_USE_ANSWERS, COMPARE_ONCE, HIP_COMPARE_MEDIUM},
    {"cached-attention-q8", cache_q8, HIP_USE_ANSWERS, COMPARE_ONCE, HIP_COMPARE_MEDIUM},
    {"unpacking", unpacking, HIP_USES, COMPARE_ALL_TYPES, HIP_COMPARE_SHORT},
    {"token-products", tokens, HIP_USE_ANSWERS, COMPARE_INTEGER_TYPES, HIP_COMPARE_SHORT},
    {"prompt-products", prompts, HIP_USE_ANSWERS, COMPARE_INTEGER_TYPES, HIP_COMPARE_MEDIUM},
    {"lesson-forward", lesson, HIP_USES, COMPARE_INTEGER_TYPES, HIP_COMPARE_SHORT},  // prompts use its kernels, too
    {"lesson-backward", lesson_back, HIP_USE_TRAINING, COMPARE_INTEGER_TYPES, HIP_COMPARE_SHORT},
    {0},
};
