// What the profiles make of a text: their losses, and the likeliest token after each beside transformers'.
#include <math.h>
#include <stdlib.h>
#include <string.h>

#include "bench/answer_model.h"
#include "bench/rivals.h"
#include "core/check.h"
#include "llm/model/answer/answer.h"
#include "llm/model/model.h"

enum { WINDOW = 256, WINDOWS = 16, TEXTS = 50, TEXT = 60 };

// ---- loss ----

// Nats a token of `windows` windows, evenly spaced over the text.
static double loss_by(struct hip_device *device, struct hip_stream *stream, const struct answer_model *m,
                      enum hip_profile profile, const uint32_t *tokens, size_t count, uint32_t windows)
{
    struct model_config config = *model_base_config(m->base);
    config.context = WINDOW;
    config.adapter = (struct adapter){.rank = 1, .alpha = 1, .targets = 1};  // of zeros: it adds nothing
    const size_t size = tensors_elements(&config) * sizeof(float);
    struct model model;
    void *adapter;
    double sum = 0;
    hip_stream_profile(stream, profile);
    check(!hip_alloc(device, size, &adapter));
    check(!model_open(&model, device, stream, &config, model_base_weights(m->base),
                      (struct model_plan){MODEL_ADAPTER_ROWS, KEEPS_INPUT, false}));
    for (uint32_t w = 0; w < windows; w++) {
        float losses[WINDOW];
        const size_t from = (count - WINDOW - 1) / windows * w;
        check(!model_losses(&model, adapter, (const uint8_t *)(tokens + from), 1, losses));
        for (uint32_t i = 0; i < WINDOW; i++) sum += (double)losses[i];
    }
    model_close(&model);
    hip_free(device, adapter);
    return sum / WINDOW / windows;
}

int answer_loss(struct bench *b, const struct answer_model *m)
{
    uint32_t *tokens;
    size_t count;
    struct hip_device *device;
    struct hip_stream *stream;
    if (!answer_tokens(b, m, &tokens, &count)) return core_error_exit(CORE_ERR_FAILED);
    const size_t most = count / (WINDOW + 1), wanted = bench_full(b) ? 16 * WINDOWS : WINDOWS;
    const uint32_t windows = (uint32_t)(wanted < most ? wanted : most);
    if (!windows) {
        bench_say(b, "a text of more than %d tokens is needed", WINDOW);
        free(tokens);
        return core_error_exit(CORE_ERR_TOO_SHORT);
    }
    bench_device(bench_threads(b) ? bench_threads(b) : 1, &device, &stream);
    struct bench_row row = {.unit = "nats", .beside = "repro-fp32", .less_is_better = true};
    snprintf(row.name, sizeof row.name, "loss, %s, %u tokens", m->form, windows * WINDOW);
    row.value = loss_by(device, stream, m, HIP_PROFILE_ANSWER_Q8, tokens, count, windows);
    row.beside_value = loss_by(device, stream, m, HIP_PROFILE_REPRO_FP32, tokens, count, windows);
    bench_report(b, &row);
    hip_stream_close(stream);
    hip_device_close(device);
    free(tokens);
    return 0;
}

// ---- the next token ----

struct guess {
    uint32_t token;
    float lead;  // over the second
};

static struct guess guess_of(const float *logits, uint32_t vocab)
{
    uint32_t best = logits[1] > logits[0], second = !best;
    for (uint32_t i = 2; i < vocab; i++) {
        if (logits[i] > logits[best])
            second = best, best = i;
        else if (logits[i] > logits[second])
            second = i;
    }
    return (struct guess){best, logits[best] - logits[second]};
}

// All texts side by side, a token of each in a pass.
static void guess_ours(struct hip_device *device, const struct answer_model *m, const uint32_t *texts[TEXTS],
                       struct guess out[TEXTS][TEXT])
{
    struct answer *answers[TEXTS];
    struct answer_reader *reader;
    const struct answer_options options = {.config = model_base_config(m->base),
                                           .weights = model_base_weights(m->base),
                                           .profile = HIP_PROFILE_REPRO_FP32,
                                           .context = TEXT};
    check(!answer_reader_open(&reader, device, &options));
    for (uint32_t i = 0; i < TEXTS; i++) check(!answer_open(&answers[i], reader, NULL));
    for (uint32_t t = 0; t < TEXT; t++) {
        for (uint32_t i = 0; i < TEXTS; i++) check(!answer_add(answers[i], &texts[i][t], 1));
        check(!answers_read(reader, answers, TEXTS));
        for (uint32_t i = 0; i < TEXTS; i++)
            out[i][t] = guess_of(answer_logits(answers[i]), model_base_config(m->base)->vocab);
    }
    for (uint32_t i = 0; i < TEXTS; i++) answer_close(answers[i]);
    answer_reader_close(reader);
}

static bool guess_theirs(struct rival_process *p, const uint32_t *text, struct guess out[TEXT])
{
    for (uint32_t t = 0; t < TEXT; t++) fprintf(p->to, "%u%c", text[t], t + 1 < TEXT ? ' ' : '\n');
    if (fflush(p->to)) return false;
    for (uint32_t t = 0; t < TEXT; t++) {
        char line[128];
        if (!fgets(line, sizeof line, p->from) || sscanf(line, "%u %f", &out[t].token, &out[t].lead) != 2) return false;
    }
    return true;
}

int answer_next_tokens(struct bench *b, const struct answer_model *m)
{
    static struct guess ours[TEXTS][TEXT], theirs[TEXT];
    char folder[RIVALS_PATH_MAX], python[RIVALS_PATH_MAX + 64], script[RIVALS_PATH_MAX], file[RIVALS_PATH_MAX];
    char log[RIVALS_PATH_MAX + 64];
    uint32_t *tokens, same = 0, ties = 0;
    size_t count;
    const uint32_t *texts[TEXTS];
    struct rival_process p;
    struct hip_device *device;
    struct hip_stream *stream;
    rivals_folder(folder);
    snprintf(python, sizeof python, "%s/torch/bin/python", folder);
    snprintf(log, sizeof log, "%s/next.log", folder);
    if (!rivals_script("next.py", script) || !realpath(bench_model(b), file))
        return core_error_exit(CORE_ERR_NOT_FOUND);
    if (!answer_tokens(b, m, &tokens, &count)) return core_error_exit(CORE_ERR_FAILED);
    check(count > (size_t)TEXTS * TEXT);
    for (uint32_t i = 0; i < TEXTS; i++) texts[i] = tokens + (count - TEXT) / TEXTS * i;
    char *argv[] = {python, script, file, NULL};
    rivals_start(&p, argv, log);
    bench_device(bench_threads(b) ? bench_threads(b) : 1, &device, &stream);
    guess_ours(device, m, texts, ours);
    for (uint32_t i = 0; i < TEXTS; i++) {
        if (!guess_theirs(&p, texts[i], theirs)) {
            bench_say(b, "transformers is left out: see %s", log);
            break;
        }
        for (uint32_t t = 0; t < TEXT; t++) {
            const bool equal = ours[i][t].token == theirs[t].token, tie = theirs[t].lead < 1e-4f;
            same += equal;
            ties += !equal && tie;
            if (!equal)
                bench_say(b, "text %u, token %u: %u, transformers %u (leads by %g)%s", i, t, ours[i][t].token,
                          theirs[t].token, (double)theirs[t].lead, tie ? ": a tie" : "");
        }
    }
    struct bench_row row = {
        .value = same, .unit = "alike", .beside = "transformers", .beside_value = TEXTS * TEXT - ties};
    snprintf(row.name, sizeof row.name, "next tokens, %s", m->form);
    bench_report(b, &row);
    rivals_end(&p);
    hip_stream_close(stream);
    hip_device_close(device);
    free(tokens);
    return same + ties == TEXTS * TEXT ? 0 : core_error_exit(CORE_ERR_VERIFY_FAILED);
}
