// Models that exist, their adapters or all of them learning: losses and gradients against a naive twin in double
// precision that has every part of the architectures at once (shared key heads, scaled positions, biases, norms of
// heads, packed weights in pairs), and the same bits however the work is split, whatever the layers keep, and on a GPU.
#include <string.h>

#include "unit_test.h"

#include <math.h>
#include <stdio.h>
#include <stdlib.h>

#ifdef MYCEL_TEST_DEVICE
#include "device/mirror.h"
#endif

#include "fake/fake.h"
#include "llm/model/data.h"
#include "llm/model/model.h"
#include "unit/llm/model/twin.h"

// --- Fixtures ---

struct outcome {
    float *grads, losses[1024];
    uint64_t elements;
    uint32_t learned;
};

struct way {
    uint32_t threads;
    enum hip_isa isa;
    struct model_plan plan;
    const char *gpu;  // or NULL
};

static float divergence;  // weight of the divergence whose gradient is wanted; 0: that of the loss

// Small numbers in both factors, so that each has a gradient.
static float *some_adapter(const struct model_config *c)
{
    float *params = malloc(tensors_elements(c) * sizeof *params);
    tensors_init(c, 3, params);
    for (uint32_t i = 0; i < tensors_count(c); i++) {
        const struct tensor t = tensors_at(c, i);
        for (uint64_t k = 0; k < t.count; k++)
            if (!(fabsf(params[t.offset + k]) > 0)) params[t.offset + k] = 0.02f * (float)((k * 13 + i) % 11) - 0.1f;
    }
    return params;
}

static void some_tokens(uint32_t *tokens, size_t count, uint32_t vocab)
{
    for (size_t i = 0; i < count; i++)
        tokens[i] = (uint32_t)((i * i * 7 + i / 3) % vocab) | (i % 7 == 3 ? DATA_ONLY_READ : 0);
}

static struct outcome gradient_of(const struct model_config *c, const struct frozen *f, const float *params,
                                  const uint32_t *tokens, struct way way)
{
    struct outcome o = {.elements = tensors_elements(c)};
    struct hip_device *device;
    struct hip_stream *stream;
    struct model model;
    void *device_params, *device_grads;
    const size_t bytes = o.elements * sizeof(float);
    o.grads = malloc(bytes);
    const struct hip_options options = {.threads = way.threads, .isa = way.isa};
    assert_int_equal(hip_device_open(way.gpu ? way.gpu : "cpu", &options, &device), 0);
    assert_int_equal(hip_stream_open(device, &stream), 0);
    assert_int_equal(model_open(&model, device, stream, c, c->adapter.rank ? &f->weights : NULL, way.plan), 0);
    assert_int_equal(hip_alloc(device, bytes, &device_params), 0);
    assert_int_equal(hip_alloc(device, bytes, &device_grads), 0);
    hip_upload(stream, device_params, params, bytes);
    // Twice: what an earlier step left behind must not show.
    const uint8_t *windows = (const uint8_t *)tokens;
    for (int i = 0; i < 2; i++)
        assert_int_equal(divergence > 0
                             ? model_divergence_gradient(&model, device_params, windows, c->batch, divergence,
                                                         device_grads, o.losses)
                             : model_gradient(&model, device_params, windows, c->batch, device_grads, o.losses),
                         0);
    hip_download(stream, o.grads, device_grads, bytes);
    assert_int_equal(hip_stream_wait(stream), 0);
    o.learned = model.learned;
    model_close(&model);
    hip_free(device, device_grads);
    hip_free(device, device_params);
    hip_stream_close(stream);
    hip_device_close(device);
    return o;
}

// --- Tests ---

static void agrees_with_differences(const struct model_config *c)
{
    uint32_t tokens[BATCH * (CONTEXT + 1)];
    struct frozen f;
    twin = c;
    frozen_open(&f);
    if (c->form.norms == NORMS_AROUND) frozen_more(&f);
    some_tokens(tokens, BATCH * (CONTEXT + 1), VOCAB);
    float *params = some_adapter(c);
    const struct way way = {1, HIP_ISA_AUTO, {MODEL_ADAPTER_ROWS, KEEPS_PRODUCTS, false}, NULL};
    struct outcome o = gradient_of(c, &f, params, tokens, way);
    double *exact = malloc(o.elements * sizeof *exact), mean = 0;
    for (uint64_t i = 0; i < o.elements; i++) exact[i] = (double)params[i];
    double *none = divergence > 0 ? calloc(o.elements, sizeof *none) : NULL;
    const double weight = none ? (double)divergence : 1;
    for (uint32_t i = 0; i < BATCH * CONTEXT; i++) mean += (double)o.losses[i] / o.learned;
    const double wanted_mean = twin_loss(&f, exact, tokens);
    if (!(fabs(mean / wanted_mean - 1) < 1e-5)) fail_msg("a loss of %g, the twin has %g", mean, wanted_mean);
    for (uint32_t i = 0; i < tensors_count(c); i++) {
        const struct tensor t = tensors_at(c, i);
        double largest = 0;
        for (uint64_t k = 0; k < t.count; k++) largest = fmax(largest, fabs((double)o.grads[t.offset + k]));
        assert_true(largest > 1e-6);
        for (uint64_t sample = 0; sample < 6; sample++) {
            const uint64_t k = (sample * 7919 + 3) % t.count;
            double *p = &exact[t.offset + k], kept = *p, h = 1e-5;
            *p = kept + h;
            const double above = weight * twin_mean(&f, exact, none, tokens);
            *p = kept - h;
            const double below = weight * twin_mean(&f, exact, none, tokens);
            *p = kept;
            const double wanted = (above - below) / (2 * h), got = (double)o.grads[t.offset + k];
            if (fabs(got - wanted) > 1e-4 * largest + 1e-3 * fabs(wanted))
                fail_msg("%s[%llu]: %g, differences give %g", t.name, (unsigned long long)k, got, wanted);
        }
    }
    free(none);
    free(exact);
    free(o.grads);
    free(params);
    frozen_close(&f);
}

static void gradients_agree_with_differences(void **state)
{
    const struct model_config more = with_more();
    agrees_with_differences(&config);
    agrees_with_differences(&more);
}

static void the_divergence_agrees_with_differences(void **state)
{
    divergence = 5;
    gradients_agree_with_differences(state);
}

static int want_losses(void **state)
{
    divergence = 0;
    return 0;
}

// One window is computed only up to its last target. Beside a window without any, all its rows are.
static void rows_without_a_target_change_nothing(void **state)
{
    struct model_config one = config, two = config;
    uint32_t tokens[2 * (CONTEXT + 1)];
    struct frozen f;
    const struct way way = {1, HIP_ISA_AUTO, {MODEL_ADAPTER_ROWS, KEEPS_PRODUCTS, false}, NULL};
    one.batch = 1;
    two.batch = 2;
    frozen_open(&f);
    float *params = some_adapter(&one);
    for (uint32_t end = 2; end <= CONTEXT; end += 5) {
        divergence = (float)(end % 2);
        some_tokens(tokens, 2 * (CONTEXT + 1), VOCAB);
        for (uint32_t i = 0; i < 2 * (CONTEXT + 1); i++)
            tokens[i] = i >= end || i % 4 == 2 ? tokens[i] | DATA_ONLY_READ : tokens[i] & ~DATA_ONLY_READ;
        struct outcome got = gradient_of(&one, &f, params, tokens, way),
                       all = gradient_of(&two, &f, params, tokens, way);
        assert_memory_equal(got.losses, all.losses, sizeof got.losses);
        assert_memory_equal(got.grads, all.grads, got.elements * sizeof *got.grads);
        free(got.grads);
        free(all.grads);
    }
    free(params);
    frozen_close(&f);
}

// All of a model learns: the twin reads its weights out of the same vector, and needs no adapter.
static void all_parameters_agree_with_differences(void **state)
{
    struct model_config c = config;
    uint32_t tokens[BATCH * (CONTEXT + 1)];
    struct model_views views;
    struct frozen f = {.count = 0};
    twin = &config;
    c.adapter = (struct adapter){0};
    some_tokens(tokens, BATCH * (CONTEXT + 1), VOCAB);
    double *none = calloc(tensors_elements(&config), sizeof *none);
    float *params = malloc(tensors_elements(&c) * sizeof *params);
    tensors_init(&c, 3, params);
    for (uint64_t i = 0; i < tensors_elements(&c); i++) params[i] += (float)(next_random(&f) % 1000) / 4000 - 0.125f;
    assert_int_equal(model_views_open(&views, &c, NULL), 0);
    model_views_point(&views, &c, params);
    f.weights = views.weights;
    memcpy(f.layers, views.weights.layers, LAYERS * sizeof *f.layers);
    const struct way way = {1, HIP_ISA_AUTO, {MODEL_ADAPTER_ROWS, KEEPS_PRODUCTS, false}, NULL};
    struct outcome o = gradient_of(&c, &f, params, tokens, way);
    for (uint32_t i = 0; i < tensors_count(&c); i++) {
        const struct tensor t = tensors_at(&c, i);
        double largest = 0;
        for (uint64_t k = 0; k < t.count; k++) largest = fmax(largest, fabs((double)o.grads[t.offset + k]));
        assert_true(largest > 1e-6);
        for (uint64_t sample = 0; sample < 6; sample++) {
            const uint64_t k = (sample * 7919 + 3) % t.count;
            float *p = &params[t.offset + k], kept = *p;
            const float high = kept + 0x1p-10f, low = kept - 0x1p-10f;
            *p = high;
            const double above = twin_loss(&f, none, tokens);
            *p = low;
            const double below = twin_loss(&f, none, tokens);
            *p = kept;
            const double wanted = (above - below) / ((double)high - (double)low), got = (double)o.grads[t.offset + k];
            if (fabs(got - wanted) > 1e-3 * largest)
                fail_msg("%s[%llu]: %g, differences give %g", t.name, (unsigned long long)k, got, wanted);
        }
    }
    free(o.grads);
    model_views_close(&views);
    free(params);
    free(none);
}

static void same_bits(const struct model_config *c, const struct frozen *f)
{
    uint32_t tokens[8 * 129];
    some_tokens(tokens, 8 * 129, VOCAB);
    float *params = some_adapter(c);
    const struct model_plan usual = {MODEL_ADAPTER_ROWS, KEEPS_PRODUCTS, false};
    struct outcome first = {0};
    const struct way ways[] = {{1, HIP_ISA_PORTABLE, usual, NULL},
                               {2, HIP_ISA_PORTABLE, {1024, KEEPS_INPUT, false}, NULL},
                               {1, HIP_ISA_AVX2, {8192, KEEPS_ALL, false}, NULL},
                               {3, HIP_ISA_AVX2, usual, NULL},
                               {2, HIP_ISA_AVX512, usual, NULL},
                               {1, HIP_ISA_AVX512, {1024, KEEPS_INPUT, false}, NULL},
                               {2, HIP_ISA_NEON, usual, NULL}};
    for (size_t i = 0; i < sizeof ways / sizeof ways[0]; i++) {
        if (!hip_isa_built(ways[i].isa)) continue;
        if (!hip_isa_available(ways[i].isa)) {
            printf("SKIPPED: this CPU lacks %s\n", hip_isa_name(ways[i].isa));
            continue;
        }
        struct outcome o = gradient_of(c, f, params, tokens, ways[i]);
        if (!first.grads) {
            first = o;
            continue;
        }
        assert_memory_equal(first.losses, o.losses, sizeof o.losses);
        if (memcmp(first.grads, o.grads, o.elements * sizeof *o.grads)) fail_msg("way %zu has other gradients", i);
        free(o.grads);
    }
    free(first.grads);
    free(params);
}

static void every_way_gives_the_same_bits(void **state)
{
    struct model_config c = config;
    struct frozen f;
    c.context = 128;  // 8 sequences: two passes of whole chunks
    c.batch = 8;
    c.adapter.targets = 1 << PROJECTION_Q | 1 << PROJECTION_V | 1 << PROJECTION_DOWN;
    const struct model_config more = with_more();
    frozen_open(&f);
    same_bits(&c, &f);
    frozen_more(&f);
    same_bits(&more, &f);
    frozen_close(&f);
    c.adapter = (struct adapter){0};
    same_bits(&c, NULL);
}

// An adapter that learns its second factors alone: the losses and their gradients are those of one that has the frozen
// ones among its parameters.
static void frozen_factors_lie_beside_the_vector(void **state)
{
    struct model_config c = config;
    uint32_t tokens[BATCH * (CONTEXT + 1)];
    struct frozen f;
    c.adapter.targets = 1 << PROJECTION_Q | 1 << PROJECTION_V | 1 << PROJECTION_GATE | 1 << PROJECTION_DOWN;
    frozen_open(&f);
    some_tokens(tokens, BATCH * (CONTEXT + 1), VOCAB);
    float *whole = some_adapter(&c);
    struct model_config half = c;
    half.adapter.first_frozen = true;
    float *factors = malloc(tensors_frozen(&half) * sizeof *factors);
    float *params = calloc(tensors_elements(&half), sizeof *params);
    tensors_freeze(&half, factors);
    for (uint32_t layer = 0; layer < LAYERS; layer++) {
        const struct tensors_layer all = tensors_of_layer(&c, layer), second = tensors_of_layer(&half, layer);
        for (enum projection p = 0; p < PROJECTIONS; p++) {
            if (!(c.adapter.targets >> p & 1)) continue;
            uint32_t rows, columns;
            config_projection(&c, p, &rows, &columns);
            memcpy(whole + all.adapter[p].a, factors + tensors_frozen_at(&half, layer, p),
                   (size_t)RANK * columns * sizeof *whole);
            memcpy(params + second.adapter[p].b, whole + all.adapter[p].b, (size_t)rows * RANK * sizeof *whole);
        }
    }
    const struct way way = {1, HIP_ISA_AUTO, {MODEL_ADAPTER_ROWS, KEEPS_PRODUCTS, false}, NULL};
    struct outcome wanted = gradient_of(&c, &f, whole, tokens, way), got = gradient_of(&half, &f, params, tokens, way);
    assert_memory_equal(wanted.losses, got.losses, BATCH * CONTEXT * sizeof *got.losses);
    assert_int_equal(2 * tensors_count(&half), tensors_count(&c));
    for (uint32_t i = 0; i < tensors_count(&half); i++) {
        const struct tensor t = tensors_at(&half, i), same = tensors_at(&c, 2 * i + 1);
        assert_string_equal(t.name, same.name);
        assert_memory_equal(got.grads + t.offset, wanted.grads + same.offset, t.count * sizeof *got.grads);
    }
    free(wanted.grads);
    free(got.grads);
    free(params);
    free(factors);
    free(whole);
    frozen_close(&f);
}

// Two windows of rows behind one opening: rows that begin alike, one with two answers, and a tail without a target.
enum { PACKED = 19, PACKED_ROWS = 6, PACKED_WINDOWS = 30 };
#define R(token)   ((token) | DATA_ONLY_READ)
#define ROW(token) (R(token) | DATA_ROW)
// clang-format off
static const uint32_t two_windows[2][PACKED + 1] = {
    {R(1) | DATA_WINDOW, R(2), R(3), ROW(4), R(5), 6, 7, ROW(4), R(5), R(8), 9, ROW(10), 11, R(12), 13, R(14),
     ROW(0), ROW(0), ROW(0), ROW(0)},
    {R(1) | DATA_WINDOW, R(2), ROW(3), R(4), 20, ROW(21), R(22), R(23), 24, 25, 26,
     ROW(3), R(4), R(5), R(8), R(30), R(31), 32, 33, 34}};
static const uint32_t apart[PACKED_ROWS][PACKED + 1] = {
    {R(1), R(2), R(3), R(4), R(5), 6, 7},
    {R(1), R(2), R(3), R(4), R(5), R(8), 9},
    {R(1), R(2), R(3), R(10), 11, R(12), 13},
    {R(1), R(2), R(3), R(4), 20},
    {R(1), R(2), R(21), R(22), R(23), 24, 25, 26},
    {R(1), R(2), R(3), R(4), R(5), R(8), R(30), R(31), 32, 33, 34}};
// clang-format on

// `copies` of both windows give the mean that the rows give, each in a window of its own.
static void packed_as_apart(struct model_config c, const struct frozen *f, uint32_t copies)
{
    uint32_t rows[PACKED_ROWS][PACKED + 1], windows[PACKED_WINDOWS][PACKED + 1];
    const struct way way = {1, HIP_ISA_AUTO, {MODEL_ADAPTER_ROWS, KEEPS_PRODUCTS, false}, NULL};
    for (uint32_t i = 0; i < PACKED_ROWS; i++)
        for (uint32_t k = 0; k <= PACKED; k++) rows[i][k] = apart[i][k] ? apart[i][k] : R(0);
    for (uint32_t i = 0; i < 2 * copies; i++) memcpy(windows[i], two_windows[i % 2], sizeof *windows);
    c.context = PACKED;
    c.batch = PACKED_ROWS;
    float *params = some_adapter(&c);
    struct outcome wanted = gradient_of(&c, f, params, rows[0], way);
    c.batch = 2 * copies;
    struct outcome got = gradient_of(&c, f, params, windows[0], way);
    assert_int_equal(got.learned, 12 * copies);
    for (uint32_t i = 0, k = 0; i < PACKED_ROWS * PACKED; i++) {
        if (wanted.losses[i] == 0) continue;
        while (got.losses[k] == 0) k++;
        assert_memory_equal(&wanted.losses[i], &got.losses[k++], sizeof(float));
    }
    for (uint32_t i = 0; i < tensors_count(&c); i++) {
        const struct tensor t = tensors_at(&c, i);
        float largest = 0;
        for (uint64_t k = t.offset; k < t.offset + t.count; k++) largest = fmaxf(largest, fabsf(wanted.grads[k]));
        for (uint64_t k = t.offset; k < t.offset + t.count; k++)
            if (!(fabsf(got.grads[k] - wanted.grads[k]) <= 1e-4f * largest + 1e-8f))
                fail_msg("%s: %g packed, %g apart", t.name, (double)got.grads[k], (double)wanted.grads[k]);
    }
    free(wanted.grads);
    free(got.grads);
    free(params);
}

static void packed_rows_learn_as_separate_ones(void **state)
{
    struct model_config more = with_more(), whole = config;
    struct frozen f;
    more.form.window = 4;
    whole.adapter = (struct adapter){0};
    frozen_open(&f);
    for (uint32_t copies = 1; 2 * copies <= PACKED_WINDOWS; copies += 14) {  // one pass, and two
        packed_as_apart(config, &f, copies);
        whole.tied = !whole.tied;
        packed_as_apart(whole, NULL, copies);
    }
    frozen_more(&f);
    packed_as_apart(more, &f, 1);
    frozen_close(&f);
}

static void the_opening_is_computed_once(void **state)
{
    struct model_config c = config;
    struct row_tree tree = {0};
    c.context = PACKED;
    assert_int_equal(row_tree_open(&tree, &c), 0);
    row_tree_make(&tree, &c, (const uint8_t *)two_windows, 2);
    // By row, its inputs that no earlier row has without a target: 1 2 3 4 5 6, 5 8, 10 11 12, 4, 21 22 23 24 25, and
    // 8 30 31 32 33.
    assert_int_equal(tree.node_count, 6 + 2 + 3 + 1 + 5 + 5);
    row_tree_close(&tree);
}

static bool packs;  // same_bits_on reads packed windows

static void same_bits_on(const char *gpu, struct model_plan plan, const struct model_config *c, const struct frozen *f)
{
    uint32_t tokens[8 * 129];
    some_tokens(tokens, 8 * 129, VOCAB);
    if (packs) memcpy(tokens, two_windows, sizeof two_windows);
    float *params = some_adapter(c);
    const struct way cpu = {1, HIP_ISA_AUTO, {MODEL_ADAPTER_ROWS, KEEPS_PRODUCTS, false}, NULL};
    struct outcome wanted = gradient_of(c, f, params, tokens, cpu);
    struct outcome got = gradient_of(c, f, params, tokens, (struct way){1, HIP_ISA_AUTO, plan, gpu});
    if (memcmp(wanted.losses, got.losses, (size_t)c->batch * c->context * sizeof *got.losses))
        fail_msg("%s, keeps %d: other losses", gpu, (int)plan.keeps);
    for (uint32_t i = 0; i < tensors_count(c); i++) {
        const struct tensor t = tensors_at(c, i);
        if (memcmp(wanted.grads + t.offset, got.grads + t.offset, t.count * sizeof *got.grads))
            fail_msg("%s, keeps %d: another gradient of %s", gpu, (int)plan.keeps, t.name);
    }
    free(got.grads);
    free(wanted.grads);
    free(params);
}

// An adapter, one whose first factors are frozen, and all parameters, each with something else kept of the layers.
static void every_kind_on(const char *gpu, struct model_config c)
{
    struct frozen f;
    frozen_open(&f);
    same_bits_on(gpu, (struct model_plan){512, KEEPS_PRODUCTS, false}, &c, &f);
    c.adapter.first_frozen = true;
    same_bits_on(gpu, (struct model_plan){4096, KEEPS_INPUT, false}, &c, &f);
    frozen_close(&f);
    c.adapter = (struct adapter){0};
    same_bits_on(gpu, (struct model_plan){8192, KEEPS_ALL, false}, &c, NULL);
}

static void gpus_give_the_cpus_bits(void **state)
{
    struct model_config c = config;
#ifdef MYCEL_TEST_DEVICE
    const struct hip_found *found;
    const uint32_t count = mirror_devices(&found);
    if (!count) skip();
    for (uint32_t i = 0; i < count; i++) {
        const bool emulated = mirror_is_emulated(found + i);
        c.context = emulated ? CONTEXT : 128;  // two passes of whole chunks
        c.batch = emulated ? BATCH : 8;
        every_kind_on(found[i].name, c);
    }
#else
    struct fake_control *control = fake_use();
    if (!control) skip();
    control->late = control->guard = true;
    every_kind_on("nvidia", c);
    const struct model_config more = with_more();
    struct frozen f;
    frozen_open(&f);
    frozen_more(&f);
    same_bits_on("nvidia", (struct model_plan){512, KEEPS_PRODUCTS, false}, &more, &f);
    frozen_close(&f);
    if (!getenv("MYCEL_FULL")) return;
    c.context = 128;
    c.batch = 8;
    every_kind_on("amd", c);
#endif
}

static void gpus_give_the_cpus_bits_for_packed_rows(void **state)
{
    struct model_config c = config;
    c.context = PACKED;
    c.batch = 2;
    packs = true;
#ifdef MYCEL_TEST_DEVICE
    const struct hip_found *found;
    const uint32_t count = mirror_devices(&found);
    if (!count) skip();
    for (uint32_t i = 0; i < count; i++) every_kind_on(found[i].name, c);
#else
    struct fake_control *control = fake_use();
    if (!control) skip();
    control->late = control->guard = true;
    every_kind_on("nvidia", c);
#endif
}

static int read_unpacked(void **state)
{
    packs = false;
    return 0;
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(gradients_agree_with_differences),
        cmocka_unit_test(all_parameters_agree_with_differences),
        cmocka_unit_test(every_way_gives_the_same_bits),
        cmocka_unit_test(frozen_factors_lie_beside_the_vector),
        cmocka_unit_test(gpus_give_the_cpus_bits),
        cmocka_unit_test(packed_rows_learn_as_separate_ones),
        cmocka_unit_test(the_opening_is_computed_once),
        cmocka_unit_test_teardown(gpus_give_the_cpus_bits_for_packed_rows, read_unpacked),
        cmocka_unit_test_teardown(the_divergence_agrees_with_differences, want_losses),
        cmocka_unit_test_teardown(rows_without_a_target_change_nothing, want_losses),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
