// One user's tokens while another user's long prompt is read, by one batch (llm/model/answer/batch.h), and how much
// longer that takes than by itself. Of the prompt, some windows are read, evenly spaced: what lies before them comes
// from a made-up prompt cache, since only time counts. --full reads all of it.
#include <stdlib.h>
#include <string.h>

#include "bench/answer_model.h"
#include "core/check.h"
#include "llm/model/answer/batch.h"

enum { PROMPT = 16000, WINDOW = 256, WINDOWS = 4, WRITES = 16, TOKENS_MAX = 1 << 16 };

struct stand {
    struct batch *batch;
    uint32_t threads, known;  // tokens that the cache has
    struct question writer, reader;
    double alone, beside, gaps[TOKENS_MAX];
    uint32_t count;
};

static uint32_t find(void *context, const struct core_hash *adapter, const uint32_t *text, uint32_t before,
                     uint32_t count, uint32_t *tokens)
{
    const struct stand *s = context;
    (void)adapter, (void)text, (void)count;
    *tokens = before < s->known ? HIP_CHUNK : 0;
    return *tokens;
}

static bool load(void *context, uint8_t *out, size_t size)
{
    (void)context;
    memset(out, 0, size);
    return true;
}

static bool wants(void *context, const struct core_hash *adapter, const uint32_t *text, uint32_t before, uint32_t count,
                  size_t size)
{
    (void)context, (void)adapter, (void)text, (void)before, (void)count, (void)size;
    return false;
}

static void ask(struct question *q, uint32_t first, uint32_t prompt, uint32_t tokens)
{
    *q = (struct question){.prompt = prompt,
                           .max_tokens = tokens,
                           .allowance = tokens,
                           .ignore_end = true,
                           .allow_repetition = true,
                           .sampling = {.top_p = 1}};
    q->tokens = malloc((prompt + tokens) * sizeof *q->tokens);
    check(q->tokens);
    for (uint32_t i = 0; i < prompt; i++) q->tokens[i] = 100 + (first + i * 7) % 150;
}

// Seconds of a pass.
static double pass(struct stand *s)
{
    const double from = bench_work_now(s->threads);
    check(batch_pass(s->batch));
    const double taken = bench_work_now(s->threads) - from;
    batch_took(s->batch, (uint64_t)(taken * 1e6));
    return taken;
}

// Seconds until a new prompt is read, without loading.
static double read_prompt(struct stand *s, uint32_t first, uint32_t length, bool beside)
{
    double sum = 0, since = 0;
    ask(&s->reader, first, length, 1);
    batch_add(s->batch, &s->reader);
    while (s->reader.end == QUESTION_GOES_ON) {
        const uint32_t cached = s->reader.cached, written = s->writer.count;
        const double taken = pass(s);
        if (s->reader.cached > cached) continue;
        sum += taken;
        since += taken;
        if (!beside || s->writer.count == written) continue;
        check(s->count < TOKENS_MAX && s->writer.end == QUESTION_GOES_ON);
        s->gaps[s->count++] = since;
        since = 0;
    }
    check(!s->reader.err);
    question_free(&s->reader);
    return sum;
}

static int compare(const void *a, const void *b)
{
    const double x = *(const double *)a, y = *(const double *)b;
    return (x > y) - (x < y);
}

static void report(struct bench *b, struct stand *s)
{
    struct bench_row row = {.unit = "ms", .less_is_better = true};
    check(s->count);
    qsort(s->gaps, s->count, sizeof *s->gaps, compare);
    for (uint32_t part = 50; part <= 95; part += 45) {
        snprintf(row.name, sizeof row.name, "a token beside a prompt, %u of 100", part);
        row.value = 1e3 * s->gaps[s->count * part / 100];
        bench_report(b, &row);
    }
    row = (struct bench_row){
        .value = s->beside, .unit = "s", .beside = "by itself", .beside_value = s->alone, .less_is_better = true};
    snprintf(row.name, sizeof row.name, "reading the prompt beside tokens");
    bench_report(b, &row);
}

static int run(struct bench *b, void *context)
{
    const struct answer_model *m = context;
    struct stand *s = calloc(1, sizeof *s);
    struct model_config config = *model_base_config(m->base);
    struct hip_device *device;
    struct hip_stream *stream;
    const struct batch_cache cache = {.find = find, .load = load, .wants = wants, .context = s};
    const uint32_t windows = bench_full(b) ? 1 : WINDOWS;
    check(s);
    s->threads = bench_threads(b) ? bench_threads(b) : 1;
    config.context = PROMPT + HIP_CHUNK + 1;
    bench_device(s->threads, &device, &stream);
    const struct batch_options options = {.reader = {.config = &config,
                                                     .weights = model_base_weights(m->base),
                                                     .profile = HIP_PROFILE_ANSWER_Q8,
                                                     .context = config.context},
                                          .memory_bytes = UINT64_MAX / 2,
                                          .prompt_cache = &cache,
                                          .plain = true};
    enum core_err err = batch_open(&s->batch, device, &options);
    for (uint32_t i = 0; !err && i < windows; i++) {
        const uint32_t length = windows == 1 ? PROMPT : WINDOW;
        s->known = PROMPT / windows * i / HIP_CHUNK * HIP_CHUNK;
        s->alone += read_prompt(s, 2 * i, s->known + length, false);
        const uint32_t known = s->known;
        s->known = 0;
        ask(&s->writer, 50, 8, PROMPT);
        batch_add(s->batch, &s->writer);
        while (s->writer.count < s->writer.prompt + WRITES) (void)pass(s);
        s->known = known;
        s->beside += read_prompt(s, 2 * i + 1, s->known + length, true);
        batch_remove(s->batch, &s->writer);
        question_free(&s->writer);
    }
    if (!err) report(b, s);
    batch_close(s->batch);
    hip_stream_close(stream);
    hip_device_close(device);
    free(s);
    return core_error_exit(err);
}

int answer_beside(struct bench *b, const struct answer_model *m)
{
    return bench_apart(b, run, (void *)(uintptr_t)m);  // a thread is bound to its cpu for good
}
