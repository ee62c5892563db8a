// What a GPU does for written tokens, in its own memory, with the bits of the CPU's kernels: a norm that quantises,
// attention of several texts in one launch, and experts that it chooses.
#include "llm/hip/kept.h"
#include "llm/hip/weight_random.h"
#include "unit/llm/hip/naive.h"

enum { HELD_MAX = 32 };

// A device with a stream, and the memory that a test has there.
struct side {
    struct hip_device *device;
    struct hip_stream *stream;
    void *held[HELD_MAX];
    uint32_t count;
};

static struct side side_open(const char *name)
{
    struct side s = {0};
    assert_int_equal(hip_device_open(name, NULL, &s.device), CORE_ERR_OK);
    assert_int_equal(hip_stream_open(s.device, &s.stream), CORE_ERR_OK);
    hip_stream_profile(s.stream, HIP_PROFILE_ANSWER_Q8);
    return s;
}

static void side_close(struct side *s)
{
    hip_stream_close(s->stream);
    while (s->count) hip_free(s->device, s->held[--s->count]);
    hip_device_close(s->device);
}

// `host` NULL: zeros.
static void *bring(struct side *s, const void *host, size_t size)
{
    assert_true(s->count < HELD_MAX);
    assert_int_equal(hip_alloc(s->device, size, &s->held[s->count]), CORE_ERR_OK);
    if (host) hip_upload(s->stream, s->held[s->count], host, size);
    assert_int_equal(hip_stream_wait(s->stream), CORE_ERR_OK);
    return s->held[s->count++];
}

static float *numbers(struct side *s, size_t count, uint64_t seed)
{
    float *host = naive_random(count, 2, seed), *there = bring(s, host, count * sizeof *host);
    free(host);
    return there;
}

static struct hip_weight matrix(struct side *s, enum hip_weight_type type, uint32_t rows, uint32_t columns,
                                uint64_t seed)
{
    const size_t size = rows * hip_weight_row_size(type, columns);
    if (type == HIP_WEIGHT_F32) return (struct hip_weight){numbers(s, size / 4, seed), type, rows, columns, 0};
    uint8_t *host = malloc(size);
    hip_weight_random(type, host, size, 0.1f, seed);
    const struct hip_weight w = {bring(s, host, size), type, rows, columns, 0};
    free(host);
    return w;
}

static void fetch(struct side *s, float *host, const float *there, size_t count)
{
    hip_download(s->stream, host, there, count * sizeof *host);
    assert_int_equal(hip_stream_wait(s->stream), CORE_ERR_OK);
}

// Runs `compute` on the CPU and on each GPU, for cases 0 to `cases` - 1; it returns how many numbers it gave.
static void compare(const char *what, size_t (*compute)(struct side *s, uint32_t which, float *out), uint32_t cases)
{
    static float expected[1 << 15], got[1 << 15];
    const char *names[2 * HIP_MAX_DEVICES] = {"nvidia", "amd"};
#ifdef MYCEL_TEST_DEVICE
    const struct hip_found *found;
    const uint32_t count = mirror_devices(&found);
    for (uint32_t i = 0; i < count; i++) names[i] = found[i].name;
#else
    const uint32_t count = fake_use() ? 2 : 0;
#endif
    if (!count) skip();
    for (uint32_t which = 0; which < cases; which++) {
        struct side s = side_open("cpu");
        const size_t size = compute(&s, which, expected);
        side_close(&s);
        for (uint32_t i = 0; i < count; i++) {
            char name[64];
            snprintf(name, sizeof name, "%s, case %u on %s", what, which, names[i]);
            s = side_open(names[i]);
            assert_int_equal(compute(&s, which, got), size);
            side_close(&s);
            naive_same(name, expected, got, size);
        }
    }
}

// ---- a norm and the products behind it ----

static size_t norm_and_products(struct side *s, uint32_t which, float *out)
{
    enum { OUT = 19 };
    static const uint32_t all_rows[] = {1, 3, 2}, widths[] = {256, 2304, 8448};
    const uint32_t rows = all_rows[which], width = widths[which];
    const size_t count = (size_t)rows * (width + 1 + 2 * OUT);
    float *y = bring(s, NULL, count * sizeof *y), *rstd = y + (size_t)rows * width, *products = rstd + rows;
    const struct hip_weight w[] = {matrix(s, HIP_WEIGHT_Q4_K, OUT, width, 1),
                                   matrix(s, HIP_WEIGHT_Q6_K, OUT, width, 2)};
    const float *x = numbers(s, (size_t)rows * width, 3), *weight = numbers(s, width, 4);
    hip_norm(s->stream, &(struct hip_norm){x, weight, y, rstd, rows, width, 1e-5f});
    for (size_t i = 0; i < 2; i++)
        hip_frozen(s->stream,
                   &(struct hip_frozen){
                       .weight = w[i], .x = y, .y = products + i * OUT, .ldx = width, .ldy = 2 * OUT, .rows = rows});
    fetch(s, out, y, count);
    return count;
}

static void a_norm_quantises_for_the_products_behind_it(void **state)
{
    compare("a norm", norm_and_products, 3);
}

// ---- attention ----

// Three texts, one of which grows into its second chunk. Their beginnings are read text by text; then a GPU has all
// further rows in one launch.
static size_t texts_together(struct side *s, uint32_t which, float *out)
{
    enum { TEXTS = 3, DIM = 40, ROWS = 9 };
    static const uint32_t firsts[TEXTS] = {3, 510, 0}, rows[TEXTS] = {1, 5, 3}, all_heads[] = {1, 2, 5};
    const enum hip_kept type = (enum hip_kept)which;
    const uint32_t heads = all_heads[which];
    const size_t ld = (heads + 2) * DIM, ldy = heads * DIM, size = hip_kept_head(type, DIM).size;
    const float *x = numbers(s, (510 + ROWS) * ld, 1);
    float *y = bring(s, NULL, 510 * ldy * sizeof *y);
    struct hip_attend_kept a = {{.ld = ld, .heads = heads, .kv_heads = 1, .head_dim = DIM, .scale = 0.3f}, type};
    struct hip_place places[ROWS];
    a.of.window = which == 1 ? 200 : 0;
    float *const *lists[TEXTS];
    for (uint32_t i = 0; i < TEXTS; i++) {
        float *const chunks[] = {bring(s, NULL, size), bring(s, NULL, size)};
        struct hip_attend_kept begin = {a.of, type};
        lists[i] = begin.of.chunks = bring(s, chunks, sizeof chunks);
        begin.of.q = x + (i + ROWS - 2) * ld, begin.of.k = begin.of.q + ldy, begin.of.v = begin.of.k + DIM;
        begin.of.y = y, begin.of.heads = 1, begin.of.rows = firsts[i];
        if (firsts[i]) hip_attend_kept(s->stream, &begin);
    }
    for (uint32_t i = 0, row = 0; i < TEXTS; row += rows[i++]) {
        struct hip_attend_kept one = a;
        one.of.q = x + row * ld, one.of.k = one.of.q + ldy, one.of.v = one.of.k + DIM, one.of.y = y + row * ldy;
        one.of.chunks = lists[i], one.of.first = firsts[i], one.of.rows = rows[i];
        if (hip_stream_on_host(s->stream)) hip_attend_kept(s->stream, &one);
        for (uint32_t k = 0; k < rows[i]; k++)
            places[row + k] = (struct hip_place){lists[i], firsts[i] + k, firsts[i] + k + 1, k, rows[i] - 1 - k};
    }
    a.of.q = x, a.of.k = x + ldy, a.of.v = a.of.k + DIM, a.of.y = y, a.of.rows = ROWS;
    a.of.places = bring(s, places, sizeof places), a.of.longest = 515;
    if (!hip_stream_on_host(s->stream)) hip_attend_kept(s->stream, &a);
    fetch(s, out, y, ROWS * ldy);
    return ROWS * ldy;
}

static void several_texts_attend_in_one_launch(void **state)
{
    compare("attention", texts_together, 3);
}

// ---- experts ----

// The rule of struct hip_routing, by a search for the largest.
static void naive_choose(const struct hip_routing *r, const float *routes, bool *taken, float *weights)
{
    float sum = 0, most = 0;
    for (uint32_t e = 0; e < r->experts; e++) weights[e] = r->apart ? 1 / (1 + hip_math_exp(-routes[e])) : routes[e];
    for (uint32_t k = 0; k < r->used; k++) {
        uint32_t best = r->experts;
        float score = 0;
        for (uint32_t e = 0; e < r->experts; e++) {
            const float own = weights[e] + (r->biases ? r->biases[e] : 0);
            if (!taken[e] && (best == r->experts || own > score)) best = e, score = own;
        }
        taken[best] = true;
        if (!k) most = routes[best];
    }
    for (uint32_t e = 0; e < r->experts; e++) {
        if (!r->apart) weights[e] = hip_math_exp(routes[e] - most);
        if (taken[e]) sum = sum + weights[e];
    }
    for (uint32_t e = 0; e < r->experts; e++) {
        weights[e] = r->apart ? weights[e] / (sum + 1e-20f) * r->scale : weights[e] / sum;
        if (r->scales) weights[e] = weights[e] * r->scales[e];
    }
}

static void naive_product(struct side *s, const struct hip_weight *all, uint32_t experts, uint32_t e,
                          const float *biases, const float *x, float *y)
{
    struct hip_weight w = *all;
    w.rows /= experts;
    w.data = (const char *)w.data + (size_t)e * w.rows * hip_weight_row_size(w.type, w.columns);
    hip_frozen(s->stream,
               &(struct hip_frozen){.weight = w, .x = x, .y = y, .ldx = w.columns, .ldy = w.rows, .rows = 1});
    for (uint32_t j = 0; biases && j < w.rows; j++) y[j] = y[j] + biases[e * w.rows + j];
}

static void naive_experts(struct side *s, const struct hip_experts *a)
{
    const struct hip_routing *r = &a->routing;
    const uint32_t width = a->gate.columns, inner = a->down.columns;
    for (size_t i = 0; i < a->rows; i++) {
        bool taken[512] = {false};
        float weights[512], gate[256], up[256], gated[256], given[256];
        naive_choose(r, r->routes + i * r->ld, taken, weights);
        for (uint32_t e = 0; e < r->experts; e++) {
            if (!taken[e]) continue;
            naive_product(s, &a->gate, r->experts, e, a->gate_biases, a->x + i * width, gate);
            naive_product(s, &a->up, r->experts, e, a->up_biases, a->x + i * width, up);
            hip_activate(s->stream, &(struct hip_activate){gate, up, inner, gated, 1, inner, a->gelu, a->clamped});
            naive_product(s, &a->down, r->experts, e, a->down_biases, gated, given);
            for (size_t j = 0; j < width; j++) a->y[i * width + j] = fmaf(weights[e], given[j], a->y[i * width + j]);
        }
    }
}

// Routes are few different numbers, so that many are equal; one of them is no number, and isn't chosen.
static size_t mixture(struct side *s, uint32_t which, float *out)
{
    static const struct {
        enum hip_weight_type type, down;
        uint32_t width, rows, experts, used;
        bool apart, biased;
    } cases[] = {{HIP_WEIGHT_Q4_K, HIP_WEIGHT_Q6_K, 256, 1, 5, 2, false, false},
                 {HIP_WEIGHT_Q4_K, HIP_WEIGHT_Q5_K, 256, 7, 4, 3, true, true},
                 {HIP_WEIGHT_Q8_0, HIP_WEIGHT_Q4_0, 32, 3, 300, 8, true, false},
                 {HIP_WEIGHT_F32, HIP_WEIGHT_Q8_0, 64, 2, 6, 2, false, true}};
    const __typeof__(*cases) c = cases[which];
    const size_t all = (size_t)c.experts * c.width, count = (size_t)c.rows * c.width;
    float routes[1024];
    for (uint32_t i = 0; i < c.rows * c.experts; i++) routes[i] = (float)(i * i % 7) * 0.37f - 1;
    routes[c.experts - 1] = NAN;
    struct hip_experts a = {.routing = {.ld = c.experts, .experts = c.experts, .used = c.used, .apart = c.apart},
                            .gate = matrix(s, c.type, (uint32_t)all, c.width, 1),
                            .up = matrix(s, c.type, (uint32_t)all, c.width, 2),
                            .down = matrix(s, c.down, (uint32_t)all, c.width, 3),
                            .x = numbers(s, count, 4),
                            .y = numbers(s, count, 5),
                            .rows = c.rows,
                            .gelu = which == 2,
                            .clamped = which == 3};
    a.routing.routes = bring(s, routes, sizeof routes);
    a.routing.scale = 1.5f;
    if (c.biased) *(c.apart ? &a.routing.biases : &a.routing.scales) = numbers(s, c.experts, 6);
    if (c.biased) a.gate_biases = numbers(s, all, 7), a.up_biases = numbers(s, all, 8);
    if (c.biased) a.down_biases = numbers(s, all, 9);
    assert_int_equal(hip_experts(s->stream, &a), !hip_stream_on_host(s->stream));
    if (hip_stream_on_host(s->stream)) naive_experts(s, &a);
    fetch(s, out, a.y, count);
    for (size_t i = 0; i < count; i++) assert_true(isfinite(out[i]));
    return count;
}

static void experts_are_chosen_by_the_rule(void **state)
{
    compare("experts", mixture, 4);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(a_norm_quantises_for_the_products_behind_it),
                                       cmocka_unit_test(several_texts_attend_in_one_launch),
                                       cmocka_unit_test(experts_are_chosen_by_the_rule)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
