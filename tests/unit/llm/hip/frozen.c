// Products with frozen matrices have the bits of the product with the unpacked matrix, in both directions, and rows of
// a frozen table those of the unpacked one; attention that keeps no probabilities has the bits of attention that does.
#include "unit/llm/hip/naive.h"

// More than a chunk each way, and nothing that a panel or a tile divides.
enum { OUT = 522, IN = 768, ROWS = 29 };

// With three threads and one, two: what differs is how the work is cut. Then on the emulated GPU, or on each real one.
static void on_these_devices(void (*test)(struct hip_stream *s))
{
#ifdef MYCEL_TEST_DEVICE
    mirror_each(test);
#else
    for (uint32_t threads = is_sample() ? 3 : 1; threads <= 3; threads++) {
        struct hip_device *device;
        struct hip_stream *stream;
        assert_int_equal(hip_device_open("cpu", &(struct hip_options){.threads = threads}, &device), 0);
        assert_int_equal(hip_stream_open(device, &stream), 0);
        test(stream);
        hip_stream_close(stream);
        hip_device_close(device);
    }
    on_fake_device(test);
#endif
}

static float *noise(size_t count, uint32_t seed)
{
    float *x = malloc(count * sizeof *x);
    for (size_t i = 0; i < count; i++) {
        seed = seed * 1664525 + 1013904223;
        x[i] = (float)(int32_t)seed / 0x1p31f;
    }
    return x;
}

// Bytes of a matrix whose f16 numbers are all finite.
static uint8_t *some_weights(enum hip_weight_type type, uint32_t rows, uint32_t columns)
{
    const size_t size = rows * hip_weight_row_size(type, columns);
    uint8_t *w = malloc(size);
    for (size_t i = 0; i < size; i++)
        w[i] = (uint8_t)((i * 2654435761u >> 13) & (type == HIP_WEIGHT_F32 ? 0x3f : 0x7b));
    return w;
}

struct matrix {
    struct hip_weight m;
    float *unpacked;  // as models compute with it
};

static struct matrix some_matrix(enum hip_weight_type type, uint32_t rows, uint32_t columns)
{
    const uint8_t *bytes = some_weights(type, rows, columns);
    const struct matrix x = {{bytes, type, rows, columns, type == HIP_WEIGHT_F16 || type == HIP_WEIGHT_F32 ? 9 : 0},
                             malloc(sizeof(float) * rows * columns)};
    for (uint32_t r = 0; r < rows; r++)
        hip_weight_unpack(type, hip_weight_row(&x.m, r), 0, columns, x.unpacked + (size_t)r * columns);
    return x;
}

static void matrix_free(struct matrix *x)
{
    free(x->unpacked);
    free((void *)(uintptr_t)x->m.data);
}

static void same_as_unpacked(struct hip_stream *s, const struct matrix *x, uint32_t rows, bool back)
{
    const uint32_t out = x->m.rows, in = x->m.columns, k = back ? out : in, n = back ? in : out;
    float *a = noise(rows * k, 1), *add = noise(rows * n, 2);
    float *y = malloc(sizeof(float) * rows * n), *wanted = malloc(sizeof(float) * rows * n);
    for (int with = 0; with < 2; with++) {
        hip_gemm(s, &(struct hip_gemm){.m = rows,
                                       .n = n,
                                       .k = k,
                                       .transpose_b = !back,
                                       .a = a,
                                       .b = x->unpacked,
                                       .add = with ? add : NULL,
                                       .c = wanted,
                                       .lda = k,
                                       .ldb = in,
                                       .ldc = n});
        hip_frozen(s, &(struct hip_frozen){.weight = x->m,
                                           .x = a,
                                           .add = with ? add : NULL,
                                           .y = y,
                                           .ldx = k,
                                           .ldy = n,
                                           .rows = rows,
                                           .back = back});
        assert_int_equal(hip_stream_wait(s), CORE_ERR_OK);
        if (memcmp(y, wanted, sizeof(float) * rows * n))
            fail_msg("%s%s, %u rows", hip_weight_name(x->m.type), back ? " back" : "", rows);
    }
    free(wanted);
    free(y);
    free(add);
    free(a);
}

static void same_rows(struct hip_stream *s, const struct matrix *x)
{
    const size_t columns = x->m.columns;
    int32_t *tokens = malloc(ROWS * sizeof *tokens);
    float *y = malloc(sizeof(float) * ROWS * columns);
    for (uint32_t i = 0; i < ROWS; i++) tokens[i] = (int32_t)(i * i * 7 % x->m.rows);
    hip_frozen_embed(s, &(struct hip_frozen_embed){.tokens = tokens, .table = x->m, .y = y, .rows = ROWS});
    assert_int_equal(hip_stream_wait(s), CORE_ERR_OK);
    for (uint32_t i = 0; i < ROWS; i++) {
        if (memcmp(y + i * columns, x->unpacked + (uint32_t)tokens[i] * columns, sizeof(float) * columns))
            fail_msg("%s, row %d of the table", hip_weight_name(x->m.type), tokens[i]);
    }
    free(y);
    free(tokens);
}

// The emulated GPU unpacks all, and multiplies little: its products are the CPU's test's of gemm.
static void every_type(struct hip_stream *s)
{
    const bool host = hip_stream_on_host(s);
    for (enum hip_weight_type type = 0; type < HIP_WEIGHT_TYPES; type++) {
        struct matrix x = some_matrix(type, host ? OUT : 36, host ? IN : 512);
        same_rows(s, &x);
        for (int back = 0; back < 2; back++) {
            if (host) same_as_unpacked(s, &x, 1, back);
            same_as_unpacked(s, &x, ROWS, back);
        }
        matrix_free(&x);
    }
}

// More rows than a GPU unpacks at once.
static void a_head(struct hip_stream *s)
{
    struct matrix x = some_matrix(HIP_WEIGHT_Q8_0, 8192 + 522, 32);
    same_as_unpacked(s, &x, 2, false);
    same_as_unpacked(s, &x, 2, true);
    matrix_free(&x);
}

static void products_have_the_unpacked_matrix_bits(void **state)
{
    (void)state, on_these_devices(every_type), on_these_devices(a_head);
}

// Heads that share keys.
enum { CONTEXT = 601, HEADS = 4, KV = 2, DIM = 24, QKV = (HEADS + 2 * KV) * DIM, BATCH = 2 };

struct attended {
    float *y, *grads;
};

static struct attended attend(struct hip_stream *s, uint32_t context, const float *qkv, const float *dy, float *probs)
{
    const size_t rows = (size_t)BATCH * context, k = HEADS * DIM, v = k + KV * DIM;
    const struct attended a = {malloc(rows * HEADS * DIM * sizeof(float)), malloc(rows * QKV * sizeof(float))};
    const struct hip_attention args = {.q = qkv,
                                       .k = qkv + k,
                                       .v = qkv + v,
                                       .ldq = QKV,
                                       .ldk = QKV,
                                       .probs = probs,
                                       .y = a.y,
                                       .batch = BATCH,
                                       .context = context,
                                       .heads = HEADS,
                                       .kv_heads = KV,
                                       .head_dim = DIM,
                                       .scale = 0.2f};
    hip_attention(s, &args);
    hip_attention_grad(s, &(struct hip_attention_grad){.dy = dy,
                                                       .q = args.q,
                                                       .k = args.k,
                                                       .v = args.v,
                                                       .probs = probs,
                                                       .dq = a.grads,
                                                       .dk = a.grads + k,
                                                       .dv = a.grads + v,
                                                       .ldq = QKV,
                                                       .ldk = QKV,
                                                       .batch = BATCH,
                                                       .context = context,
                                                       .heads = HEADS,
                                                       .kv_heads = KV,
                                                       .head_dim = DIM,
                                                       .scale = 0.2f});
    assert_int_equal(hip_stream_wait(s), CORE_ERR_OK);
    return a;
}

// Two chunks of queries on a CPU, which cuts them so.
static void attention(struct hip_stream *s)
{
    const uint32_t context = hip_stream_on_host(s) ? CONTEXT : 75;
    const size_t rows = (size_t)BATCH * context;
    float *qkv = noise(rows * QKV, 3), *dy = noise(rows * HEADS * DIM, 4);
    float *probs = malloc(sizeof(float) * rows * HEADS * context);
    const struct attended kept = attend(s, context, qkv, dy, probs), again = attend(s, context, qkv, dy, NULL);
    assert_memory_equal(kept.y, again.y, rows * HEADS * DIM * sizeof(float));
    assert_memory_equal(kept.grads, again.grads, rows * QKV * sizeof(float));
    free(kept.y);
    free(kept.grads);
    free(again.y);
    free(again.grads);
    free(probs);
    free(dy);
    free(qkv);
}

static void attention_needs_no_probabilities(void **state)
{
    (void)state, on_these_devices(attention);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(products_have_the_unpacked_matrix_bits),
        cmocka_unit_test(attention_needs_no_probabilities),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
