// The products of profile repro-int8 against their rule (docs/specs/numerics.md), bit by bit: on every instruction set,
// and on the emulated GPU with each vendor's matrix units and without.
#include "hip/check_log.h"
#include "llm/hip/gpu/gpu_args.h"
#include "llm/hip/weight_random.h"
#include "unit/llm/hip/naive.h"

// ---- the rule ----

struct naive_block {
    int8_t q[128];
    float scale;
};

static float from_bits(uint32_t bits)
{
    float x;
    memcpy(&x, &bits, sizeof x);
    return x;
}

static void naive_hadamard(float x[128])
{
    for (size_t h = 1; h < 32; h *= 2) {
        for (size_t i = 0; i < 128; i++) {
            if (i & h) continue;
            const float sum = x[i] + x[i + h];
            x[i + h] = x[i] - x[i + h];
            x[i] = sum;
        }
    }
}

static struct naive_block naive_round(struct naive_matrix a, size_t line, size_t from, size_t length, bool right)
{
    struct naive_block b = {0};
    float x[128];
    float m = 0;
    for (size_t i = 0; i < 128; i++) x[i] = from + i < length ? a.p[line * a.si + (from + i) * a.sj] : 0.0f;
    naive_hadamard(x);
    for (size_t i = 0; i < 128; i++) m = fmaxf(m, isnan(x[i]) ? INFINITY : fabsf(x[i]));
    for (size_t i = 0; right && i < 128; i += 2) m = fmaxf(m, fabsf(x[i] + x[i + 1]));
    if (m >= 0x1p100f) b.scale = NAN;
    if (m < 0x1p-100f || m >= 0x1p100f) return b;
    for (size_t i = 0; i < 128; i++) b.q[i] = (int8_t)nearbyintf(x[i] * (127 / m));
    const float scale = m * from_bits(0x3ab671d7);
    uint32_t bits;
    memcpy(&bits, &scale, sizeof bits);
    b.scale = from_bits(bits & ~3U);
    return b;
}

struct sizes {
    size_t m, n, k;
};

// c [m, n at ldc] goes on with a b^T.
static void naive_product(struct naive_matrix a, struct naive_matrix b, struct sizes z, float *c, size_t ldc)
{
    struct naive_block *right = malloc(z.n * sizeof *right);
    for (size_t from = 0; from < z.k; from += 128) {
        for (size_t j = 0; j < z.n; j++) right[j] = naive_round(b, j, from, z.k, true);
        for (size_t i = 0; i < z.m; i++) {
            const struct naive_block left = naive_round(a, i, from, z.k, false);
            for (size_t j = 0; j < z.n; j++) {
                int32_t sum = 0;
                for (size_t k = 0; k < 128; k++) sum += left.q[k] * right[j].q[k];
                c[i * ldc + j] = fmaf((float)sum * left.scale, right[j].scale, c[i * ldc + j]);
            }
        }
    }
    free(right);
}

static float naive_source(const struct hip_source *s, size_t i, size_t j)
{
    const float *x = s->x + i * s->ld;
    const size_t inner = s->type == HIP_SOURCE_SWIGLU ? s->columns : s->columns / 2;
    if (s->type == HIP_SOURCE_FLOATS) return x[j];
    if (s->type == HIP_SOURCE_NORM) return (x[j] * s->rstd[i]) * s->weight[j];
    const float g = x[j % inner];
    const float u = x[inner + j % inner];
    const float sigmoid = 1 / (1 + hip_math_exp(-g));
    if (s->type == HIP_SOURCE_SWIGLU) return (g * sigmoid) * u;
    const float dy = s->dy[i * inner + j % inner];
    return j < inner ? (dy * u) * (sigmoid * fmaf(g, 1 - sigmoid, 1)) : dy * (g * sigmoid);
}

// ---- products ----

static struct hip_int8 operand_open(uint32_t lines, uint32_t length, bool right)
{
    void *data = malloc(hip_int8_size(lines, length));
    assert_non_null(data);
    return (struct hip_int8){memset(data, 0xff, hip_int8_size(lines, length)), lines, length, right};
}

// The outputs of a product, whose rows have a gap. `add`: 0 none, 1 another matrix, 2 the outputs themselves.
struct outputs {
    size_t ld, count;
    float *expected, *got, *other;
    const float *add;
};

static struct outputs outputs_open(struct sizes z, uint32_t add)
{
    struct outputs o = {.ld = z.n + 2, .count = z.m * (z.n + 2)};
    o.got = naive_random(o.count, 1, 7);
    o.other = naive_random(o.count, 1, 8);
    o.expected = naive_copy(o.got, o.count);
    if (add) o.add = add == 1 ? o.other : o.got;
    for (size_t i = 0; i < o.count; i++)
        if (i % o.ld < z.n) o.expected[i] = o.add ? o.add[i] : 0.0f;
    return o;
}

// A NaN's bits are free.
static void outputs_close(struct outputs *o, const char *what)
{
    for (size_t i = 0; i < o->count; i++)
        if (isnan(o->expected[i]) && isnan(o->got[i])) o->expected[i] = o->got[i] = 0;
    naive_same(what, o->expected, o->got, o->count);
    free(o->expected);
    free(o->got);
    free(o->other);
}

// The source by its rows is the left operand of one product, and by its columns the right one of another.
static void products_with(struct hip_stream *stream, const struct hip_source *s, const float *w, uint32_t n,
                          uint32_t add)
{
    float *values = malloc((size_t)s->rows * s->columns * sizeof *values);
    for (size_t i = 0; i < (size_t)s->rows * s->columns; i++)
        values[i] = naive_source(s, i / s->columns, i % s->columns);
    const struct hip_int8_round source = {*s, operand_open(s->rows, s->columns, false),
                                          operand_open(s->columns, s->rows, true)};
    const struct hip_int8_round matrix = {.source = {.x = w, .ld = s->columns, .rows = n, .columns = s->columns},
                                          .rows = operand_open(n, s->columns, true)};
    const struct hip_int8_round gradient = {.source = {.x = w, .ld = n, .rows = s->rows, .columns = n},
                                            .columns = operand_open(n, s->rows, false)};
    hip_int8_round(stream, &source);
    hip_int8_round(stream, &matrix);
    hip_int8_round(stream, &gradient);
    struct sizes z = {s->rows, n, s->columns};
    struct outputs o = outputs_open(z, add);
    naive_product((struct naive_matrix){values, s->columns, 1}, (struct naive_matrix){w, s->columns, 1}, z, o.expected,
                  o.ld);
    hip_int8_gemm(stream, &(struct hip_int8_gemm){source.rows, matrix.rows, o.add, o.got, o.ld});
    outputs_close(&o, "along rows");
    z = (struct sizes){n, s->columns, s->rows};
    o = outputs_open(z, add);
    naive_product((struct naive_matrix){w, 1, n}, (struct naive_matrix){values, 1, s->columns}, z, o.expected, o.ld);
    hip_int8_gemm(stream, &(struct hip_int8_gemm){gradient.columns, source.columns, o.add, o.got, o.ld});
    outputs_close(&o, "along columns");
    void *taken[] = {values, source.rows.data, source.columns.data, matrix.rows.data, gradient.columns.data};
    for (size_t i = 0; i < sizeof taken / sizeof *taken; i++) free(taken[i]);
}

static void random_products(struct hip_stream *stream)
{
    static const struct {
        enum hip_source_type type;
        uint32_t rows, columns, n;
    } shapes[] = {{HIP_SOURCE_FLOATS, 1, 1, 1},         {HIP_SOURCE_FLOATS, 128, 128, 128},
                  {HIP_SOURCE_NORM, 131, 70, 33},       {HIP_SOURCE_SWIGLU, 37, 300, 130},
                  {HIP_SOURCE_SWIGLU_GRAD, 70, 342, 6}, {HIP_SOURCE_FLOATS, 9, 1200, 17}};
    for (uint32_t i = 0; i < sizeof shapes / sizeof *shapes; i++) {
        const uint32_t rows = shapes[i].rows;
        const uint32_t columns = shapes[i].columns;
        const size_t ld = 2 * (size_t)columns + i;
        float *x = naive_random(rows * ld, 3, 1);
        float *more = naive_random(rows * ld + 2, 1, 2);
        float *w = naive_random((size_t)shapes[i].n * (rows + columns), 1, 3);
        const struct hip_source s = {x, ld, rows, columns, shapes[i].type, more, more + 1, more + 2};
        products_with(stream, &s, w, shapes[i].n, i % 3);
        free(x);
        free(more);
        free(w);
    }
}

// One value in each 32 makes all integers as large as they can be: there, sums of pairs in 16 bits would overflow. The
// rows' sizes lie around both limits of a block.
static void extreme_products(struct hip_stream *stream)
{
    static const float sizes[] = {
        1, -1, 0, 0x1p-100f, 0x1.fffffep-101f, 0x1p-140f, 0x1p100f, 0x1.fffffep99f, INFINITY, NAN, 0x1p-70f, -3};
    enum { ROWS = sizeof sizes / sizeof *sizes, COLUMNS = 128 };
    float *x = calloc((size_t)ROWS * COLUMNS, sizeof *x);
    for (size_t at = 0; at < 2; at++) {
        for (size_t i = 0; i < (size_t)ROWS * COLUMNS; i++) x[i] = i % 32 == at ? sizes[i / COLUMNS] : 0;
        products_with(stream, &(struct hip_source){.x = x, .ld = COLUMNS, .rows = ROWS, .columns = COLUMNS}, x, ROWS,
                      0);
    }
    free(x);
}

static void frozen_product(struct hip_stream *stream, struct hip_weight w, uint32_t rows, bool back, uint32_t add)
{
    const size_t bytes = w.rows * hip_weight_row_size(w.type, w.columns);
    const struct sizes z = {rows, back ? w.columns : w.rows, back ? w.rows : w.columns};
    uint8_t *data = malloc(bytes);
    float *unpacked = malloc((size_t)w.rows * w.columns * sizeof *unpacked);
    float *x = naive_random(rows * (z.k + 1), 2, 1);
    struct outputs o = outputs_open(z, add);
    hip_weight_random(w.type, data, bytes, 1024, rows);
    w.data = data;
    for (uint32_t r = 0; r < w.rows; r++)
        hip_weight_unpack(w.type, hip_weight_row(&w, r), 0, w.columns, unpacked + (size_t)r * w.columns);
    const struct naive_matrix b = {unpacked, back ? 1 : w.columns, back ? w.columns : 1};
    naive_product((struct naive_matrix){x, z.k + 1, 1}, b, z, o.expected, o.ld);
    hip_stream_profile(stream, HIP_PROFILE_REPRO_INT8);
    hip_frozen(stream, &(struct hip_frozen){w, x, o.add, o.got, z.k + 1, o.ld, rows, back});
    outputs_close(&o, hip_weight_name(w.type));
    free(data);
    free(unpacked);
    free(x);
}

static void frozen_products(struct hip_stream *stream)
{
    for (uint32_t back = 0; back < 2; back++) {
        frozen_product(stream, (struct hip_weight){NULL, HIP_WEIGHT_Q4_K, 140, 512, 2}, 19, back, back);
        frozen_product(stream, (struct hip_weight){NULL, HIP_WEIGHT_Q8_0, 300, 96, 0}, 5, back, 2 - back);
        frozen_product(stream, (struct hip_weight){NULL, HIP_WEIGHT_BF16, 7, 45, 0}, 3, back, 0);
    }
}

// Processors take 4,096 rows and summed indices at a time, and GPUs 8,192 rows of the matrix.
static void long_frozen_products(struct hip_stream *stream)
{
    frozen_product(stream, (struct hip_weight){NULL, HIP_WEIGHT_Q8_0, 8200, 32, 0}, 2, true, 1);
    frozen_product(stream, (struct hip_weight){NULL, HIP_WEIGHT_Q8_0, 3, 32, 0}, 4100, false, 1);
}

static void all_products(struct hip_stream *stream)
{
    random_products(stream);
    extreme_products(stream);
    frozen_products(stream);
    long_frozen_products(stream);
}

static void products_equal_the_rule(void **state)
{
    on_every_device(all_products);
}

// ---- matrix units ----

static void products_on_matrix_units(struct hip_stream *stream)
{
    random_products(stream);
    extreme_products(stream);
}

#ifdef MYCEL_TEST_DEVICE
static void matrix_units_equal_the_rule(void **state)
{
    hip_checks_assume_tested(true);
    on_every_device(products_on_matrix_units);
    hip_checks_assume_tested(false);
}
#else
static void matrix_units_equal_the_rule(void **state)
{
    static const char *const targets[] = {"sm_80", "gfx1100", "gfx1201", "gfx90a", "gfx942"};
    struct fake_control *control = fake_use_with_host_memory();
    if (!control) skip();
    hip_checks_assume_tested(true);
    for (size_t i = 0; i < sizeof targets / sizeof *targets; i++) {
        struct hip_device *device;
        struct hip_stream *stream;
        control->target = targets[i];
        assert_int_equal(hip_device_open(i ? "amd" : "nvidia", NULL, &device), CORE_ERR_OK);
        assert_int_equal(hip_stream_open(device, &stream), CORE_ERR_OK);
        control->kernels[GPU_int8_dots].launches = 0;
        products_on_matrix_units(stream);
        assert_int_equal(hip_stream_wait(stream), CORE_ERR_OK);
        assert_int_equal(control->kernels[GPU_int8_dots].launches, 1);  // for the check at the first use
        hip_stream_close(stream);
        hip_device_close(device);
    }
    control->target = NULL;
    hip_checks_assume_tested(false);
}
#endif

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(products_equal_the_rule),
                                       cmocka_unit_test(matrix_units_equal_the_rule)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
