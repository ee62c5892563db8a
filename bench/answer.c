#include "bench/answer.h"

#include <stdlib.h>

#include "bench/answer_model.h"
#include "bench/rivals.h"
#include "core/check.h"
#include "llm/model/answer/answer.h"

enum { PROMPT = 512, WRITTEN = 32, TURNS_MAX = 64, LEAST_TURNS = 3, TIMES = 2 };

// One thread's time is the processor's, which other programs hardly touch; else the clock's.
struct speed {
    const char *part;
    uint32_t tokens;
    double seconds[TIMES][TURNS_MAX];  // ours, llama.cpp's
};

struct stand {
    const struct answer_model *model;
    uint32_t threads;
    struct answer_reader *reader;
    struct rival_process llama;
    bool beside;
};

static void read_all(struct stand *s, struct answer *a)
{
    while (!answer_ready(a)) check(!answers_read(s->reader, &a, 1));
}

// Both read the same tokens, any that are none of the model's signs.
static double ours(struct stand *s, const struct speed *speed)
{
    uint32_t prompt[PROMPT], token;
    const bool writes = speed->tokens == WRITTEN;
    const uint32_t length = writes ? 8 : PROMPT;
    struct answer *a;
    for (uint32_t i = 0; i < length; i++) prompt[i] = 100 + i * 7 % 150;
    check(!answer_open(&a, s->reader, NULL) && !answer_add(a, prompt, length));
    if (writes) read_all(s, a);
    const double from = bench_work_now(s->threads);
    for (uint32_t i = 0; writes && i < WRITTEN; i++) {
        check(!answer_next(a, &token));
        read_all(s, a);
    }
    if (!writes) read_all(s, a);
    const double taken = bench_work_now(s->threads) - from;
    answer_close(a);
    return taken;
}

static double theirs(struct stand *s, const struct speed *speed)
{
    char line[128];
    double wall = 0, processor = 0;
    if (fprintf(s->llama.to, "%s %u\n", speed->part, speed->tokens) < 0 || fflush(s->llama.to)) return 0;
    while (fgets(line, sizeof line, s->llama.from))
        if (sscanf(line, "TIME %lf %lf", &wall, &processor) == 2) return s->threads > 1 ? wall : processor;
    return 0;
}

static bool open_llama(struct bench *b, struct stand *s)
{
    char folder[RIVALS_PATH_MAX], script[RIVALS_PATH_MAX], log[RIVALS_PATH_MAX + 64], threads[16],
        file[RIVALS_PATH_MAX];
    rivals_folder(folder);
    snprintf(log, sizeof log, "%s/llama.log", folder);
    snprintf(threads, sizeof threads, "%u", s->threads);
    if (!rivals_script("llama.mjs", script) || !realpath(bench_model(b), file)) return false;
    char *argv[] = {"/usr/bin/env", "node", script, folder, file, threads, NULL};
    rivals_start(&s->llama, argv, log);
    const struct speed warm = {.part = "writing", .tokens = 2};
    if (theirs(s, &warm) > 0) return true;
    bench_say(b, "llama.cpp is left out: not installed (bench/rivals/compute.sh), or see %s", log);
    rivals_end(&s->llama);
    return false;
}

static void report(struct bench *b, const struct stand *s, struct speed *speed, uint32_t turns)
{
    double *samples[TIMES] = {speed->seconds[0], speed->seconds[1]};
    struct bench_time times[TIMES];
    bench_summary(samples, s->beside ? 2 : 1, turns, times);
    struct bench_row row = {.value = speed->tokens / times[0].median, .unit = "tokens/s", .spread = times[0].spread};
    snprintf(row.name, sizeof row.name, "%s, %s, %u thread%s", speed->part, s->model->form, s->threads,
             s->threads == 1 ? "" : "s");
    if (s->beside) {
        row.beside = "llama.cpp", row.beside_value = speed->tokens / times[1].median;
        row.ratio = times[1].ratio, row.ratio_spread = times[1].ratio_spread;
    }
    bench_report(b, &row);
}

static int speeds(struct bench *b, const struct answer_model *m, uint32_t threads)
{
    struct speed all[] = {{.part = "writing", .tokens = WRITTEN}, {.part = "reading", .tokens = PROMPT}};
    struct stand s = {.model = m, .threads = threads};
    struct hip_device *device;
    struct hip_stream *stream;
    if (bench_compare(b)) s.beside = open_llama(b, &s);  // before this thread is bound to a cpu
    bench_device(threads, &device, &stream);
    const struct answer_options options = {.config = model_base_config(m->base),
                                           .weights = model_base_weights(m->base),
                                           .profile = HIP_PROFILE_ANSWER_Q8,
                                           .rows = PROMPT,
                                           .context = 2 * PROMPT};
    enum core_err err = answer_reader_open(&s.reader, device, &options);
    for (size_t i = 0; !err && i < sizeof all / sizeof *all; i++) {
        uint32_t turns = 0;
        if (!bench_wants(b, all[i].part)) continue;
        (void)ours(&s, &all[i]);
        for (double end = bench_now() + 10 * bench_seconds(b);
             turns < TURNS_MAX && (turns < LEAST_TURNS || bench_now() < end); turns++) {
            all[i].seconds[0][turns] = ours(&s, &all[i]);
            if (s.beside) all[i].seconds[1][turns] = theirs(&s, &all[i]);
        }
        report(b, &s, &all[i], turns);
    }
    answer_reader_close(s.reader);
    if (s.beside) rivals_end(&s.llama);
    hip_stream_close(stream);
    hip_device_close(device);
    return core_error_exit(err);
}

struct one {
    const struct answer_model *model;
    uint32_t threads;
};

static int speeds_apart(struct bench *b, void *context)
{
    const struct one *one = context;
    const int status = bench_wants(b, "writing") || bench_wants(b, "reading") ? speeds(b, one->model, one->threads) : 0;
    return !status && bench_wants(b, "ahead") ? answer_ahead(b, one->model, one->threads) : status;
}

int bench_answer(struct bench *b)
{
    struct answer_model m;
    int status = 0;
    if (!answer_model_open(b, &m)) return core_error_exit(CORE_ERR_USAGE);
    const uint32_t given = bench_threads(b), from = given ? given : 1, to = given ? given : 2;
    for (uint32_t threads = from; threads <= to; threads++) {
        if (!bench_wants(b, "writing") && !bench_wants(b, "reading") && !bench_wants(b, "ahead")) break;
        struct one one = {&m, threads};
        const int got = bench_apart(b, speeds_apart, &one);  // a thread is bound to its cpu for good
        status = got ? got : status;
    }
    if (!status && bench_wants(b, "beside")) status = answer_beside(b, &m);
    if (!status && bench_wants(b, "cache")) status = answer_cache(b, &m);
    if (!status && bench_wants(b, "loss")) status = answer_loss(b, &m);
    if (!status && bench_wants(b, "next") && bench_compare(b)) status = answer_next_tokens(b, &m);
    answer_model_close(&m);
    return status;
}
