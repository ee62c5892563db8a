// Text that a model of bytes writes, past its context's end: a batch against whole passes over what is in the context.
#include "llm/model/answer/batch.h"

#include <string.h>

#include "unit_test.h"

#include <math.h>
#include <stdlib.h>

#include "llm/hip/device.h"
#include "llm/hip/math.h"
#include "llm/model/model.h"
#include "runs/train/update/streams.h"
#include "llm/model/tensors.h"
#include "llm/model/views.h"
#include "unit/llm/model/tiny_bytes.h"

// What the model says of the bytes after `text`, from a whole forward pass; the last row of the logits.
static void last_logits(struct model *model, const float *params, const uint8_t *text, uint32_t count, float *logits)
{
    uint8_t window[13] = {0};
    float losses[12];
    memcpy(window, text, count);
    assert_int_equal(model_losses(model, params, window, 1, losses), 0);
    hip_download(model->stream, logits, model->head.logits + (size_t)(count - 1) * CONFIG_VOCAB,
                 CONFIG_VOCAB * sizeof(float));
    assert_int_equal(hip_stream_wait(model->stream), 0);
}

static uint8_t naive_draw(const float *logits, float temperature, uint64_t seed, uint64_t number)
{
    float most = -INFINITY;
    double total = 0;
    for (int i = 0; i < CONFIG_VOCAB; i++) most = fmaxf(most, logits[i]);
    for (int i = 0; i < CONFIG_VOCAB; i++) {
        if (temperature == 0 && logits[i] == most) return (uint8_t)i;
        if (temperature > 0) total += (double)hip_math_exp((logits[i] - most) / temperature);
    }
    double left = ldexp(stream_block(seed, STREAM_GENERATE, number, 0).word[0], -32) * total;
    for (int i = 0;; i++) {
        double weight = (double)hip_math_exp((logits[i] - most) / temperature);
        if (left < weight) return (uint8_t)i;
        left -= weight;
    }
}

struct fixture {
    float *numbers;
    struct hip_device *device;
    struct hip_stream *stream;
    struct model model;
    struct model_views views;
    void *params;
};

static void fixture_open(struct fixture *f)
{
    const uint64_t elements = tensors_elements(&tiny);
    const struct model_plan plan = {MODEL_PASS_ROWS, KEEPS_ALL, false};
    f->numbers = malloc(elements * sizeof *f->numbers);
    assert_non_null(f->numbers);
    tensors_init(&tiny, 5, f->numbers);
    for (uint64_t i = 0; i < elements; i++) f->numbers[i] *= f->numbers[i] == 1.0f ? 1 : 12;
    assert_int_equal(hip_device_open("cpu", &(struct hip_options){.threads = 1}, &f->device), 0);
    assert_int_equal(hip_stream_open(f->device, &f->stream), 0);
    assert_int_equal(model_open(&f->model, f->device, f->stream, &tiny, NULL, plan), 0);
    assert_int_equal(hip_alloc(f->device, elements * sizeof(float), &f->params), 0);
    hip_upload(f->stream, f->params, f->numbers, elements * sizeof(float));
    assert_int_equal(model_views_open(&f->views, &tiny, NULL), 0);
    model_views_point(&f->views, &tiny, f->numbers);
}

static void fixture_close(struct fixture *f)
{
    model_views_close(&f->views);
    model_close(&f->model);
    hip_free(f->device, f->params);
    hip_stream_close(f->stream);
    hip_device_close(f->device);
    free(f->numbers);
}

enum { ASKED = 3, WRITTEN = 40 };

static struct question ask(const char *text, float temperature)
{
    struct question q = {.prompt = (uint32_t)strlen(text), .max_tokens = WRITTEN, .allowance = WRITTEN, .raw = true};
    q.sampling = (struct sampling){.temperature = temperature, .top_p = 1, .seed = 99};
    q.tokens = malloc((q.prompt + WRITTEN) * sizeof *q.tokens);
    assert_non_null(q.tokens);
    for (uint32_t i = 0; i < q.prompt; i++) q.tokens[i] = (uint8_t)text[i];
    return q;
}

static void expect_whole_passes(struct fixture *f, const char *prompt, const struct question *q)
{
    uint8_t text[13];
    float logits[CONFIG_VOCAB];
    uint32_t count = q->prompt < tiny.context ? q->prompt : tiny.context - 1;
    memcpy(text, prompt + q->prompt - count, count);
    assert_int_equal(q->output.size, WRITTEN);
    for (uint64_t i = 0; i < WRITTEN; i++) {
        last_logits(&f->model, f->params, text, count, logits);
        const uint8_t byte = naive_draw(logits, q->sampling.temperature, 99, i);
        assert_int_equal(q->output.text[i], byte);
        if (count == 12) {
            memmove(text, text + 6, 6);
            count = 6;
        }
        text[count++] = byte;
    }
}

// Side by side, with room for all of them and with room for one.
static void text_is_what_whole_passes_give(void **state)
{
    static const char *const prompts[ASKED] = {"abc", "abc", "longer than the context"};
    static const float temperatures[ASKED] = {0, 0.8f, 0.8f};
    struct fixture f;
    fixture_open(&f);
    for (int room = 0; room < 2; room++) {
        struct question asked[ASKED];
        struct batch *b;
        const struct batch_options options = {
            .reader = {.config = &tiny, .weights = &f.views.weights, .slides = true, .draws_bytes = true},
            .memory_bytes = room << 20};
        assert_int_equal(batch_open(&b, f.device, &options), CORE_ERR_OK);
        for (int i = 0; i < ASKED; i++) {
            asked[i] = ask(prompts[i], temperatures[i]);
            batch_add(b, &asked[i]);
        }
        while (batch_pass(b)) continue;
        for (int i = 0; i < ASKED; i++) {
            expect_whole_passes(&f, prompts[i], &asked[i]);
            question_free(&asked[i]);
        }
        batch_close(b);
    }
    fixture_close(&f);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(text_is_what_whole_passes_give),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
