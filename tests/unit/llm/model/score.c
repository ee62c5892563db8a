// Texts that are only read: how well they are guessed, and what the guesses are made of, have the bits of whole passes
// over each piece (llm/model/model.h), however many are read side by side.
#include "llm/model/answer/score.h"

#include "unit_test.h"

#include <math.h>
#include <stdlib.h>
#include <string.h>

#include "fake/fake.h"
#include "llm/model/data.h"
#include "llm/model/files/base.h"
#include "llm/model/model.h"
#include "llm/model/weights_copy.h"
#include "unit/llm/model/tiny.h"
#include "unit/llm/model/tiny_bytes.h"

enum { TEXT = 5 * 12 + 7 };

struct fixture {
    struct model_config config;
    struct hip_device *device;
    struct hip_stream *stream;
    struct slice file;  // of a language model
    struct model_base *base;
    struct weights_copy weights;
    float *params;  // what is learned: all of it, or an adapter
    void *on_device;
    uint8_t *text;            // [TEXT] tokens
    double loss, states[64];  // of all in their order, by whole passes
};

static void open_weights(struct fixture *f, const struct model_weights **frozen)
{
    char why[CONFIG_WHY_SIZE];
    const uint64_t elements = tensors_elements(&f->config);
    struct rng r = rng_from(7, 0);
    f->params = malloc(elements * sizeof *f->params);
    assert_non_null(f->params);
    for (uint64_t i = 0; i < elements; i++) f->params[i] = (float)(int32_t)rng_u32(&r) * 0x1p-32f;
    *frozen = NULL;
    if (f->config.family == FAMILY_BYTES) {
        assert_int_equal(weights_copy_taught(&f->weights, f->device, f->params, &f->config), CORE_ERR_OK);
        return;
    }
    f->file = tiny_model(&f->config, HIP_WEIGHT_Q8_0, 3);
    assert_int_equal(model_base_open(&f->base, f->file, why), CORE_ERR_OK);
    *frozen = model_base_weights(f->base);
    assert_int_equal(weights_copy_open(&f->weights, f->device, *frozen, &f->config, config_whole(&f->config)), 0);
}

// Each piece by a pass of its own, filled up with what isn't learned.
static void read_by_passes(struct fixture *f, const struct model_weights *frozen)
{
    const uint32_t context = f->config.context, width = f->config.width, unit = data_token_size(&f->config);
    const enum workspace_keeps keeps = frozen ? KEEPS_PRODUCTS : KEEPS_ALL;
    struct model model;
    float *losses = malloc(context * sizeof *losses), *states = malloc((size_t)context * width * sizeof *states);
    uint8_t *piece = malloc((context + 1) * unit);
    assert_true(losses && states && piece);
    assert_int_equal(model_open(&model, f->device, f->stream, &f->config, frozen,
                                (struct model_plan){MODEL_PASS_ROWS, keeps, false}),
                     0);
    for (uint32_t at = 0; at < TEXT - 1; at += context) {
        const uint32_t rows = TEXT - 1 - at < context ? TEXT - 1 - at : context;
        memset(piece, 0, (context + 1) * unit);
        memcpy(piece, f->text + at * unit, (rows + 1) * unit);
        assert_int_equal(model_losses(&model, f->on_device, piece, 1, losses), CORE_ERR_OK);
        hip_download(f->stream, states, model.head.normed, (size_t)rows * width * sizeof *states);
        assert_int_equal(hip_stream_wait(f->stream), CORE_ERR_OK);
        for (uint32_t i = 0; i < rows; i++) {
            f->loss += (double)losses[i];
            for (uint32_t k = 0; k < width; k++) f->states[k] += (double)states[i * width + k];
        }
    }
    model_close(&model);
    free(piece);
    free(states);
    free(losses);
}

static void fixture_open(struct fixture *f, const char *device, const struct model_config *config)
{
    const struct model_weights *frozen;
    const uint64_t unit = data_token_size(config);
    *f = (struct fixture){.config = *config};
    assert_int_equal(hip_device_open(device, &(struct hip_options){.threads = 2}, &f->device), 0);
    assert_int_equal(hip_stream_open(f->device, &f->stream), 0);
    open_weights(f, &frozen);
    const uint64_t size = tensors_elements(config) * sizeof(float);
    assert_int_equal(hip_alloc(f->device, size, &f->on_device), 0);
    hip_upload(f->stream, f->on_device, f->params, size);
    f->text = calloc(TEXT, unit);
    assert_non_null(f->text);
    for (uint32_t i = 0; i < TEXT; i++) f->text[i * unit] = (uint8_t)(i * i + 3 * i);
    read_by_passes(f, frozen);
}

static void fixture_close(struct fixture *f)
{
    if (f->on_device) hip_free(f->device, f->on_device);
    weights_copy_close(&f->weights);
    model_base_close(f->base);
    hip_stream_close(f->stream);
    hip_device_close(f->device);
    free((void *)(uintptr_t)f->file.data);
    free(f->params);
    free(f->text);
}

static bool go_on(void *context)
{
    int *passes = context;  // that may be taken; NULL: all
    return !passes || --*passes > 0;
}

static void expect_bits_of_passes(const char *device, const struct model_config *config)
{
    static const uint32_t rows[] = {1, 12, 40, 1024};
    struct fixture f;
    fixture_open(&f, device, config);
    for (size_t i = 0; i < sizeof rows / sizeof *rows; i++) {
        struct scorer *s;
        struct score score = {0}, made = {.states = (double[64]){0}};
        const struct answer_options options = {.config = &f.config, .weights = &f.weights.weights, .rows = rows[i]};
        const struct answer_adapter adapter = {.form = f.config.adapter, .params = f.base ? f.params : NULL};
        assert_int_equal(scorer_open(&s, f.device, &options, &adapter), CORE_ERR_OK);
        assert_int_equal(scorer_read(s, f.text, TEXT - 1, go_on, NULL, &score), CORE_ERR_OK);
        assert_memory_equal(&score.loss, &f.loss, sizeof f.loss);
        assert_int_equal(scorer_read(s, f.text, TEXT - 1, go_on, NULL, &made), CORE_ERR_OK);
        assert_memory_equal(made.states, f.states, sizeof f.states);
        scorer_close(s);
    }
    fixture_close(&f);
}

static void a_model_of_bytes_is_read_as_by_whole_passes(void **state)
{
    expect_bits_of_passes("cpu", &tiny);
}

static void a_language_model_is_read_as_by_whole_passes(void **state)
{
    struct model_config config = tiny_config(FAMILY_QWEN3);
    config.context = 12;
    config.adapter = (struct adapter){.rank = 4, .alpha = 8, .targets = PROJECTIONS_ALL};
    expect_bits_of_passes("cpu", &config);
    struct fake_control *control = fake_use();
    if (!control) skip();
    control->late = control->guard = true;
    expect_bits_of_passes("nvidia", &config);
    expect_bits_of_passes("nvidia", &tiny);
    assert_int_equal(control->live, 0);
}

// What the next token costs by the logits that answers are drawn from, in double.
static double loss_of_next(struct answer_reader *reader, struct answer *a, uint32_t token, uint32_t next)
{
    double sum = 0;
    assert_int_equal(answer_add(a, &token, 1), CORE_ERR_OK);
    while (!answer_ready(a)) assert_int_equal(answers_read(reader, &a, 1), CORE_ERR_OK);
    for (uint32_t i = 0; i < TINY_VOCAB; i++) sum += exp((double)answer_logits(a)[i]);
    return log(sum) - (double)answer_logits(a)[next];
}

// Also those that can't be taught.
static void all_families_are_read(void **state)
{
    enum { TOKENS = 40 };
    uint32_t text[TOKENS + 1];
    for (uint32_t i = 0; i <= TOKENS; i++) text[i] = (i * i + 3 * i) % TINY_VOCAB;
    for (enum model_family family = FAMILY_LLAMA; family < FAMILY_COUNT; family++) {
        struct fixture f = {.config = tiny_config(family)};
        const struct model_weights *frozen;
        struct answer_reader *reader;
        struct answer *a;
        struct scorer *s;
        struct score score = {0};
        double loss = 0;
        if (f.config.form.reads) continue;  // it guesses nothing
        f.config.adapter = (struct adapter){.rank = 1, .alpha = 1, .targets = 1 << PROJECTION_Q};
        assert_int_equal(hip_device_open("cpu", &(struct hip_options){.threads = 1}, &f.device), 0);
        open_weights(&f, &frozen);
        const struct answer_options options = {.config = &f.config, .weights = &f.weights.weights};
        const struct answer_adapter adapter = {.form = f.config.adapter, .params = f.params};
        assert_int_equal(answer_reader_open(&reader, f.device, &options), CORE_ERR_OK);
        assert_int_equal(answer_open(&a, reader, f.params), CORE_ERR_OK);
        for (uint32_t i = 0; i < TOKENS; i++) loss += loss_of_next(reader, a, text[i], text[i + 1]);
        assert_int_equal(scorer_open(&s, f.device, &options, &adapter), CORE_ERR_OK);
        assert_int_equal(scorer_read(s, (const uint8_t *)text, TOKENS, go_on, NULL, &score), CORE_ERR_OK);
        if (!(fabs(score.loss - loss) < 1e-3)) fail_msg("family %d: %g, not %g", family, score.loss, loss);
        scorer_close(s);
        answer_close(a);
        answer_reader_close(reader);
        fixture_close(&f);
    }
}

// What ends early or can't be read leaves nothing behind for the next text.
static void a_text_that_fails_shows_in_no_other(void **state)
{
    struct model_config config = tiny_config(FAMILY_LLAMA);
    config.context = 12;
    config.adapter = (struct adapter){.rank = 4, .alpha = 8, .targets = PROJECTIONS_ALL};
    struct fixture f;
    struct scorer *s;
    struct score score = {0};
    int passes = 2;
    uint32_t strange[] = {1, 2, TINY_VOCAB};
    fixture_open(&f, "cpu", &config);
    struct answer_options options = {.config = &f.config, .weights = &f.weights.weights, .rows = 40};
    const struct answer_adapter adapter = {.form = f.config.adapter, .params = f.params};
    assert_int_equal(scorer_open(&s, f.device, &options, &adapter), CORE_ERR_OK);
    assert_int_equal(scorer_read(s, f.text, TEXT - 1, go_on, &passes, &score), CORE_ERR_INTERRUPTED);
    assert_int_equal(scorer_read(s, (uint8_t *)strange, 2, go_on, NULL, &score), CORE_ERR_MALFORMED);
    assert_int_equal(scorer_read(s, f.text, TEXT - 1, go_on, NULL, &score), CORE_ERR_OK);
    assert_memory_equal(&score.loss, &f.loss, sizeof f.loss);
    scorer_close(s);
    f.config.context = ANSWER_CONTEXT + 1;
    assert_int_equal(scorer_open(&s, f.device, &options, &adapter), CORE_ERR_UNSUPPORTED);
    f.config.context = 12;
    fixture_close(&f);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_model_of_bytes_is_read_as_by_whole_passes),
        cmocka_unit_test(a_language_model_is_read_as_by_whole_passes),
        cmocka_unit_test(all_families_are_read),
        cmocka_unit_test(a_text_that_fails_shows_in_no_other),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
