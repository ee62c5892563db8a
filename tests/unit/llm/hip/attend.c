// Attention over a text that is read in pieces: the bits of hip_attention over the whole of it.
#include "llm/hip/kept.h"
#include "unit/llm/hip/naive.h"

// ---- keys and values in 16 and 8 bits, by the rules of llm/hip/kept.h ----

static float nearest_half(float x)
{
    int exponent;
    (void)frexp((double)x, &exponent);
    const double unit = ldexp(1, exponent - 11 > -24 ? exponent - 11 : -24), rounded = rint(x / unit) * unit;
    return (float)(fabs(rounded) > 65504 ? copysign(65504, x) : rounded);
}

static void round_block(float *x, size_t count, enum hip_kept type)
{
    float most = 0;
    for (size_t i = 0; i < count; i++) most = fmaxf(most, fabsf(x[i]));
    const float s = nearest_half(most / 127);
    for (size_t i = 0; i < count; i++)
        x[i] = type == HIP_KEPT_F16 ? nearest_half(x[i]) : s > 0 ? fmaxf(-127, fminf(127, rintf(x[i] / s))) * s : 0;
}

static void attend_kept(struct hip_stream *s, enum hip_kept type, const struct hip_attend *of)
{
    if (type == HIP_KEPT_F32)
        hip_attend(s, of);
    else
        hip_attend_kept(s, &(struct hip_attend_kept){*of, type});
}

static void in_pieces_of(struct hip_stream *s, enum hip_kept type, uint32_t context, uint32_t heads, uint32_t kv_heads,
                         uint32_t dim)
{
    static const uint32_t pieces[] = {1, 7, 64, 1, 1, 30, 450, 100};
    const size_t ld = (size_t)(heads + 2 * kv_heads) * dim, ldy = (size_t)heads * dim,
                 layer = kv_heads * hip_kept_head(type, dim).size / sizeof(float);
    float *qkv = naive_random(context * ld, 2, 1), *expected = naive_random(context * ldy, 1, 2),
          *y = naive_random(context * ldy, 1, 3), *probs = malloc(sizeof(float) * heads * context * context),
          *given = malloc(context * ld * sizeof *given);
    float *chunks[4] = {0};
    assert_true(context <= 4 * 512);
    for (size_t i = 0; i * 512 < context; i++) chunks[i] = naive_random(2 * layer, 1, 4);
    const float scale = 0.3f;
    for (size_t i = 0; i < ld; i++) qkv[ld + i] *= 1e-5f;  // some are as small as numbers of 16 bits get
    memcpy(given, qkv, context * ld * sizeof *given);
    for (size_t i = 0; type != HIP_KEPT_F32 && i < context; i++)
        for (size_t h = heads; h < heads + 2 * kv_heads; h++)
            for (size_t d = 0; d < dim; d += 32)
                round_block(qkv + i * ld + h * dim + d, dim - d < 32 ? dim - d : 32, type);
    hip_attention(s, &(struct hip_attention){.q = qkv,
                                             .k = qkv + heads * dim,
                                             .v = qkv + (heads + kv_heads) * dim,
                                             .ldq = ld,
                                             .ldk = ld,
                                             .probs = probs,
                                             .y = expected,
                                             .batch = 1,
                                             .context = context,
                                             .heads = heads,
                                             .kv_heads = kv_heads,
                                             .head_dim = dim,
                                             .scale = scale});
    for (uint32_t first = 0, i = 0; first < context; i++) {
        const uint32_t left = context - first, rows = pieces[i % 8] < left ? pieces[i % 8] : left;
        const float *q = given + first * ld;
        attend_kept(s, type,
                    &(struct hip_attend){.q = q,
                                         .k = q + heads * dim,
                                         .v = q + (heads + kv_heads) * dim,
                                         .ld = ld,
                                         .chunks = chunks,
                                         .at = layer,
                                         .y = y + first * ldy,
                                         .rows = rows,
                                         .first = first,
                                         .heads = heads,
                                         .kv_heads = kv_heads,
                                         .head_dim = dim,
                                         .scale = scale});
        first += rows;
    }
    assert_int_equal(hip_stream_wait(s), CORE_ERR_OK);
    naive_same("attention in pieces", expected, y, context * ldy);
    for (size_t i = 0; i < 4; i++) free(chunks[i]);
    free(qkv), free(expected), free(y), free(probs), free(given);
}

static void in_pieces(struct hip_stream *s, uint32_t context, uint32_t heads, uint32_t kv_heads, uint32_t dim)
{
    in_pieces_of(s, HIP_KEPT_F32, context, heads, kv_heads, dim);
}

// What is rounded is what fp32 makes of the rounded numbers.
static void rounded_pieces(struct hip_stream *s)
{
    for (enum hip_kept type = HIP_KEPT_F16; type <= HIP_KEPT_Q8; type++) {
        in_pieces_of(s, type, 530, 9, 3, 8);
        in_pieces_of(s, type, 700, 4, 2, 40);
        in_pieces_of(s, type, 70, 2, 1, 128);
        in_pieces_of(s, type, 40, 1, 1, 512);
    }
}

static void few_rounded_pieces(struct hip_stream *s)
{
    for (enum hip_kept type = HIP_KEPT_F16; type <= HIP_KEPT_Q8; type++) {
        in_pieces_of(s, type, 70, 4, 2, 40);
        in_pieces_of(s, type, 9, 1, 1, 512);
    }
}

static void pieces(struct hip_stream *s)
{
    in_pieces(s, 530, 9, 3, 8);
    in_pieces(s, 40, 16, 1, 6);
    in_pieces(s, 90, 2, 1, 512);
}

// More than a chunk, and as little as that takes: each thread of a GPU is emulated.
static void few_heads(struct hip_stream *s)
{
    in_pieces(s, 530, 3, 1, 4);
    in_pieces(s, 9, 5, 1, 512);
    in_pieces(s, 9, 2, 2, 301);
}

static const float sinks[] = {0.4f, 9};

// Row `i` of one head, by the rule.
static void naive_window(const float *qkv, size_t i, size_t dim, size_t window, float scale, const float *sink,
                         float *y)
{
    const size_t from = i + 1 > window ? i + 1 - window : 0, count = i + 1 - from, ld = 3 * dim;
    float *p = malloc(count * sizeof *p);
    for (size_t j = 0; j < count; j++) {
        float sum = 0;
        for (size_t d = 0; d < dim; d++) sum = fmaf(qkv[i * ld + d], qkv[(from + j) * ld + dim + d], sum);
        p[j] = sum * scale;
    }
    const float largest = naive_max(p, (uint32_t)count), most = sink && *sink > largest ? *sink : largest;
    for (size_t j = 0; j < count; j++) p[j] = hip_math_exp(p[j] - most);
    const float z = naive_row(p, NULL, count) + (sink ? hip_math_exp(*sink - most) : 0);
    for (size_t d = 0; d < dim; d++) {
        float sum = 0, acc = 0;
        for (size_t j = from; j <= i; j++) {
            acc = fmaf(p[j - from] / z, qkv[j * ld + 2 * dim + d], acc);
            if ((j + 1) % 512 && j < i) continue;
            sum = j / 512 == from / 512 ? acc : sum + acc;
            acc = 0;
        }
        y[d] = sum;
    }
    free(p);
}

static void in_window(struct hip_stream *s, uint32_t context, uint32_t window, const float *sink)
{
    enum { DIM = 4, ROWS = 37 };
    float *qkv = naive_random(context * 3 * DIM, 2, 1), *expected = naive_random(context * DIM, 1, 2),
          *y = naive_random(context * DIM, 1, 3), *chunks[4] = {0};
    for (size_t i = 0; i * 512 < context; i++) chunks[i] = naive_random(2 * 512 * DIM, 1, 4);
    for (size_t i = 0; i < context; i++) naive_window(qkv, i, DIM, window, 0.3f, sink, expected + i * DIM);
    for (uint32_t first = 0, rows = ROWS; first < context; first += rows, rows = rows == 1 ? ROWS : 1) {
        const float *q = qkv + (size_t)first * 3 * DIM;
        if (rows > context - first) rows = context - first;
        hip_attend(s, &(struct hip_attend){.q = q,
                                           .k = q + DIM,
                                           .v = q + 2 * DIM,
                                           .ld = 3 * DIM,
                                           .chunks = chunks,
                                           .y = y + (size_t)first * DIM,
                                           .rows = rows,
                                           .first = first,
                                           .heads = 1,
                                           .kv_heads = 1,
                                           .head_dim = DIM,
                                           .scale = 0.3f,
                                           .window = window,
                                           .sinks = sink});
    }
    assert_int_equal(hip_stream_wait(s), CORE_ERR_OK);
    naive_same("attention in a window", expected, y, context * DIM);
    for (size_t i = 0; i < 4; i++) free(chunks[i]);
    free(qkv), free(expected), free(y);
}

static void windows(struct hip_stream *s)
{
    in_window(s, 1100, 8, NULL);
    in_window(s, 1100, 300, &sinks[0]);
    in_window(s, 1100, 600, &sinks[1]);
}

static void a_window(struct hip_stream *s)
{
    in_window(s, 560, 20, &sinks[0]);
}

static void windows_have_the_bits_of_the_rule(void **state)
{
    on_every_cpu(windows);
    on_fake_device(a_window);
}

static void pieces_have_the_bits_of_the_whole(void **state)
{
    on_every_cpu(pieces);
    on_fake_device(few_heads);
}

static void rounded_keys_and_values_have_the_bits_of_the_rule(void **state)
{
    on_every_cpu(rounded_pieces);
    on_fake_device(few_rounded_pieces);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(pieces_have_the_bits_of_the_whole),
                                       cmocka_unit_test(rounded_keys_and_values_have_the_bits_of_the_rule),
                                       cmocka_unit_test(windows_have_the_bits_of_the_rule)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
