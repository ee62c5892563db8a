// What a long text loses and gains with keys and values in 16 and 8 bits (llm/hip/kept.h): how well the model guesses
// its tokens, and how long one takes behind them, beside fp32. With --full the tokens are 32,000: as many texts as the
// model's context asks for.
#include <stdlib.h>

#include "bench/answer_model.h"
#include "core/check.h"
#include "llm/model/answer/answer.h"
#include "llm/model/answer/state.h"

enum { TYPES = HIP_KEPT_Q8 + 1, WRITTEN = 12, TEXT = 2048, FULL = 32000 };

// A text that was read, with its keys and values so.
struct kept {
    struct answer_reader *reader;
    struct answer *text, *next;
    double loss, seconds;  // nats a token; the shortest for a token behind them
};

static void read_text(struct kept *k, struct hip_device *device, const struct answer_model *m, enum hip_kept type,
                      const uint32_t *tokens, uint32_t count)
{
    float *losses = malloc(count * sizeof *losses);
    const struct answer_options options = {.config = model_base_config(m->base),
                                           .weights = model_base_weights(m->base),
                                           .profile = HIP_PROFILE_ANSWER_Q8,
                                           .context = count + WRITTEN,
                                           .kv_type = type};
    *k = (struct kept){.seconds = 1e9};
    check(losses && !answer_reader_open(&k->reader, device, &options));
    check(!answer_open(&k->text, k->reader, NULL) && !answer_open(&k->next, k->reader, NULL));
    answer_guess(k->text, &(struct text_outputs){.next = tokens + 1, .losses = losses});
    check(!answer_add(k->text, tokens, count));
    while (answer_read(k->text) < count) check(!answers_read(k->reader, &k->text, 1));
    for (uint32_t i = 0; i < count; i++) k->loss += (double)losses[i] / count;
    check(!answer_begin_as(k->next, k->text, count));
    free(losses);
}

static void write_token(struct kept *k)
{
    uint32_t token;
    const double from = bench_cpu_now();
    check(!answers_read(k->reader, &k->next, 1) && !answer_next(k->next, &token));
    if (bench_cpu_now() - from < k->seconds) k->seconds = bench_cpu_now() - from;
}

static void kept_close(struct kept *k)
{
    answer_close(k->text);
    answer_close(k->next);
    answer_reader_close(k->reader);
}

// One text after another, the last of which stays for each type; their mean losses.
static void read_texts(struct bench *b, struct kept kept[TYPES], struct hip_device *device,
                       const struct answer_model *m, const uint32_t *tokens, uint32_t length, uint32_t texts)
{
    double sums[TYPES] = {0};
    for (uint32_t t = 0; t < texts; t++) {
        for (int i = 0; i < TYPES; i++) {
            if (t) kept_close(&kept[i]);
            read_text(&kept[i], device, m, (enum hip_kept)i, tokens + (size_t)t * length, length);
            sums[i] += kept[i].loss;
        }
        if (texts > 1)
            bench_say(b, "text %u of %u, %u tokens: f32 %.5f, f16 %.5f, q8 %.5f nats", t + 1, texts, length,
                      kept[HIP_KEPT_F32].loss, kept[HIP_KEPT_F16].loss, kept[HIP_KEPT_Q8].loss);
    }
    for (int i = 0; i < TYPES; i++) kept[i].loss = sums[i] / texts;
}

int answer_cache(struct bench *b, const struct answer_model *m)
{
    const struct model_config *c = model_base_config(m->base);
    const uint32_t wanted = bench_full(b) ? FULL : TEXT, most = c->context - WRITTEN;
    const uint32_t texts = bench_full(b) ? (wanted + most - 1) / most : 1;
    const uint32_t length = wanted / texts < most ? wanted / texts : most;
    uint32_t *tokens;
    size_t count;
    struct hip_device *device;
    struct hip_stream *stream;
    struct kept kept[TYPES];
    if (!answer_tokens(b, m, &tokens, &count)) return core_error_exit(CORE_ERR_FAILED);
    if (count <= (size_t)texts * length) {
        bench_say(b, "a text of more than %u tokens is needed", texts * length);
        free(tokens);
        return core_error_exit(CORE_ERR_TOO_SHORT);
    }
    bench_device(bench_threads(b) ? bench_threads(b) : 1, &device, &stream);
    read_texts(b, kept, device, m, tokens, length, texts);
    for (uint32_t turn = 0; turn < WRITTEN; turn++)
        for (int i = 0; i < TYPES; i++) write_token(&kept[i]);
    for (int i = 1; i < TYPES; i++) {
        const char *name = hip_kept_name((enum hip_kept)i);
        struct bench_row row = {.value = kept[i].loss, .unit = "nats", .beside = "f32", .less_is_better = true};
        snprintf(row.name, sizeof row.name, "loss, cache %s, %u tokens", name, texts * length);
        row.beside_value = kept[0].loss;
        bench_report(b, &row);
        snprintf(row.name, sizeof row.name, "a token behind them, cache %s", name);
        row.value = 1e3 * kept[i].seconds, row.beside_value = 1e3 * kept[0].seconds, row.unit = "ms";
        bench_report(b, &row);
    }
    for (int i = 0; i < TYPES; i++) kept_close(&kept[i]);
    hip_stream_close(stream);
    hip_device_close(device);
    free(tokens);
    return 0;
}
