// One forward pass, two ways through it: a text read piece by piece with a cache of keys and values, the layers in two
// ranges, has the logits of the whole text in one pass, bit for bit, on every device.
#include "llm/model/forward.h"

#include <string.h>

#include "unit_test.h"

#include <stdio.h>
#include <stdlib.h>

#include "fake/fake.h"
#include "llm/model/model.h"

enum { CONTEXT = 530, PIECE = 64 };

// Attention over more than HIP_CHUNK keys; widths that no vector divides.
static const struct model_config config = {.name = "forward",
                                           .layers = 2,
                                           .width = 24,
                                           .heads = 2,
                                           .inner = 20,
                                           .vocab = CONFIG_VOCAB,
                                           .context = CONTEXT,
                                           .batch = 1,
                                           .tied = false,
                                           .rope_base = 10000,
                                           .norm_epsilon = 1e-5f};

struct fixture {
    struct hip_device *device;
    struct hip_stream *stream;
    float *params;  // the device's
    uint8_t text[CONTEXT + 1];
};

static void fixture_open(struct fixture *f, const char *name, enum hip_isa isa)
{
    const uint64_t n = tensors_elements(&config);
    float *params = malloc(n * sizeof *params);
    void *at;
    assert_non_null(params);
    assert_int_equal(hip_device_open(name, &(struct hip_options){.threads = 2, .isa = isa}, &f->device), 0);
    assert_int_equal(hip_stream_open(f->device, &f->stream), 0);
    assert_int_equal(hip_alloc(f->device, n * sizeof *params, &at), 0);
    tensors_init(&config, 3, params);
    // Larger than a run's first parameters, so that every part of the model matters.
    for (uint64_t i = 0; i < n; i++) params[i] = params[i] == 1.0f ? 1.0f + 0.01f * (float)(i % 13) : params[i] * 12;
    hip_upload(f->stream, at, params, n * sizeof *params);
    assert_int_equal(hip_stream_wait(f->stream), 0);
    f->params = at;
    for (size_t i = 0; i < sizeof f->text; i++) f->text[i] = (uint8_t)((i * i * 7 + i / 3) % 251);
    free(params);
}

static void fixture_close(struct fixture *f)
{
    hip_free(f->device, f->params);
    hip_stream_close(f->stream);
    hip_device_close(f->device);
}

static void read_whole(const struct fixture *f, float *logits)
{
    struct model model;
    float losses[CONTEXT];
    assert_int_equal(
        model_open(&model, f->device, f->stream, &config, NULL, (struct model_plan){MODEL_PASS_ROWS, KEEPS_ALL, false}),
        0);
    assert_int_equal(model_losses(&model, f->params, f->text, 1, losses), 0);
    hip_download(f->stream, logits, model.head.logits, (size_t)CONTEXT * CONFIG_VOCAB * sizeof *logits);
    assert_int_equal(hip_stream_wait(f->stream), 0);
    model_close(&model);
}

struct buffers {
    float *cosines, *sines, *logits;
    int32_t *tokens;
    struct layer_activations shared;
};

static struct buffers take(struct workspace *w)
{
    struct buffers b;
    b.cosines = workspace_take(w, forward_table_elements(&config));
    b.sines = workspace_take(w, forward_table_elements(&config));
    b.logits = workspace_take(w, (uint64_t)PIECE * CONFIG_VOCAB);
    b.tokens = workspace_take(w, PIECE);
    b.shared = workspace_take_shared(w, &config, PIECE);
    return b;
}

static void read_in_pieces(const struct fixture *f, float *logits)
{
    static const uint32_t pieces[] = {1, 5, PIECE, 1, 33};
    struct workspace w = {0};
    struct kv_cache cache;
    void *memory;
    (void)take(&w);
    assert_int_equal(hip_alloc(f->device, w.used, &memory), 0);
    assert_int_equal(kv_cache_open(&cache, f->device, f->stream, &config, config_whole(&config), HIP_KEPT_F32), 0);
    w = (struct workspace){.base = memory};
    const struct buffers b = take(&w);
    const struct layer_activations layers[2] = {b.shared, b.shared};
    const struct head_activations head = {b.shared.x, b.shared.feed_rstd, b.shared.feed_in, b.logits, NULL};
    struct model_views views;
    struct forward_span span = {.sequences = 1, .cache = &cache};
    const struct forward pass = {&config, f->stream, &views.weights, b.cosines, b.sines, layers, &span,
                                 1,       NULL,      NULL,           NULL,      NULL,    NULL};
    assert_int_equal(model_views_open(&views, &config, NULL), 0);
    model_views_point(&views, &config, f->params);
    assert_int_equal(forward_tables(f->stream, &config, NULL, b.cosines, b.sines), 0);
    for (uint32_t i = 0; span.first < CONTEXT; i++, span.first += span.rows) {
        int32_t tokens[PIECE];
        const uint32_t left = CONTEXT - span.first, piece = pieces[i % 5];
        span.rows = piece < left ? piece : left;
        for (uint32_t t = 0; t < span.rows; t++) tokens[t] = f->text[span.first + t];
        hip_upload(f->stream, b.tokens, tokens, span.rows * sizeof *tokens);
        forward_embed(&pass, b.tokens);
        assert_int_equal(forward_layers(&pass, 0, 1, layers[1].x), 0);
        assert_int_equal(forward_layers(&pass, 1, 2, head.x), 0);
        forward_head(&pass, &head, span.rows);
        hip_download(f->stream, logits + (size_t)span.first * CONFIG_VOCAB, head.logits,
                     (size_t)span.rows * CONFIG_VOCAB * sizeof *logits);
        assert_int_equal(hip_stream_wait(f->stream), 0);
    }
    model_views_close(&views);
    kv_cache_close(&cache);
    hip_free(f->device, memory);
}

static void pieces_give_the_whole(const char *name, enum hip_isa isa)
{
    struct fixture f;
    float *whole = calloc((size_t)CONTEXT * CONFIG_VOCAB, sizeof *whole);
    float *pieces = calloc((size_t)CONTEXT * CONFIG_VOCAB, sizeof *pieces);
    assert_true(whole && pieces);
    fixture_open(&f, name, isa);
    read_whole(&f, whole);
    read_in_pieces(&f, pieces);
    for (size_t t = 0; t < CONTEXT; t++)
        if (memcmp(whole + t * CONFIG_VOCAB, pieces + t * CONFIG_VOCAB, CONFIG_VOCAB * sizeof *whole))
            fail_msg("%s %s: other logits after %zu bytes", name, hip_isa_name(isa), t + 1);
    assert_true(whole[0] != whole[CONFIG_VOCAB]);
    fixture_close(&f);
    free(pieces), free(whole);
}

static void a_prompt_in_pieces_has_the_whole_pass_logits(void **state)
{
    for (enum hip_isa isa = HIP_ISA_PORTABLE; isa < HIP_ISA_COUNT; isa++)
        if (hip_isa_built(isa) && hip_isa_available(isa)) pieces_give_the_whole("cpu", isa);
}

// At their most unlike the CPU: work is done when somebody waits, and the host can't touch a device's memory.
static void emulated_gpus_agree(void **state)
{
    struct fake_control *control = fake_use();
    if (!control) skip();
    control->late = control->guard = true;
    pieces_give_the_whole("nvidia:0", HIP_ISA_AUTO);
    pieces_give_the_whole("amd:1", HIP_ISA_AUTO);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(a_prompt_in_pieces_has_the_whole_pass_logits),
                                       cmocka_unit_test(emulated_gpus_agree)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
