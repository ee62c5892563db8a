// Trial of one device for `mycel hw --test`, with the kernels and models of training and inference.
//
// `hw --test` compares ragged shapes and every type of matrix and cache, then the tokens of two small models, one
// with experts, and training steps. It measures on random weights in Q4_K without a head: 4 layers of Llama 8B, or
// less on a small device. Each device has its own process, so a crash or a hang is a line of the report. A missing
// sandbox or compiler fails no test, nor does an unusable GPU beside one that works.
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "llm/model/answer/answer.h"
#include "llm/model/synthetic.h"
#include "llm/model/trainer.h"
#include "llm/model/weights_copy.h"
#include "node/clock.h"
#include "llm/hip/compare.h"
#include "node/compute/hw_trial.h"
#include "llm/node/models/model_kernels.h"

enum {
    VOCAB = 256,  // so that the figures are the layers'
    PROMPT_MOST = 512,
    WARM_TOKENS = 3,  // until a pass is a graph
    STEPS = 2,
    TEXT_TOKENS = 32 * PROMPT_MOST,
    LARGE_GFLOPS = 450,
};

// Models by falling size. A device gets the first that it is fast enough for, and has memory for.
static const struct size {
    const char *name;
    double least_gflops;
    uint32_t layers, width, heads, kv_heads, inner, tokens, written, experts;
} sizes[] = {
    {"4 layers of Llama 8B", LARGE_GFLOPS, 4, 4096, 32, 8, 14336, PROMPT_MOST, 64, 0},
    {"1 layer of Llama 1B", 10, 1, 2048, 32, 8, 8192, 128, 16, 0},
    {"1 layer of width 256", 0, 1, 256, 4, 2, 256, 12, 3, 0},
};
// Only its answers are compared.
static const struct size mixture = {"experts", 0, 1, 256, 4, 2, 256, 2, 1, 4};
enum { SIZES = sizeof sizes / sizeof *sizes };

// A model on a device, and what it has computed.
struct work {
    struct hip_device *device;
    const struct size *size;
    struct model_config config;
    struct synthetic_model model;
    uint32_t text[TEXT_TOKENS];
    float logits[VOCAB];
    struct core_hash params[2];  // after steps in lesson-q8, and in repro-fp32
    struct hw_trial *figures;
};

static void report(void *context, const char *name, bool differs)
{
    struct hw_trial *t = context;
    snprintf(t->doing, sizeof t->doing, "%s", name);
    for (uint32_t i = 0; i < t->count; i++) differs = differs && strcmp(t->differing[i], name) != 0;
    if (differs && t->count < HIP_CHECKS_MAX) snprintf(t->differing[t->count++], sizeof *t->differing, "%s", name);
}

static double each_second(double count, uint64_t since_us)
{
    return count * 1e6 / (double)(node_clock_us() - since_us + 1);
}

// ---- answers ----

static enum core_err read_tokens(struct answer_reader *reader, struct answer *a, const uint32_t *tokens, uint32_t count)
{
    enum core_err err = answer_add(a, tokens, count);
    while (!err && !answer_ready(a)) err = answers_read(reader, &a, 1);
    return err;
}

// The prompt twice, since the first pass allocates memory; then token by token.
static enum core_err read_and_write(struct work *w, struct answer_reader *reader, struct answer *a)
{
    const struct size *size = w->size;
    enum core_err err = read_tokens(reader, a, w->text, size->tokens);
    answer_keep(a, 0);
    uint64_t since_us = node_clock_us();
    if (!err) err = read_tokens(reader, a, w->text, size->tokens);
    if (!err) w->figures->prompt_tokens_per_s = each_second(size->tokens, since_us);
    for (uint32_t i = 0; i < WARM_TOKENS + size->written && !err; i++) {
        if (i == WARM_TOKENS) since_us = node_clock_us();
        err = read_tokens(reader, a, w->text + size->tokens + i, 1);
    }
    if (err) return err;
    w->figures->written_tokens_per_s = each_second(size->written, since_us);
    memcpy(w->logits, answer_logits(a), sizeof w->logits);
    return CORE_ERR_OK;
}

static enum core_err multiply(struct work *w, const struct hip_weight *matrix)
{
    const uint32_t rows = w->size->tokens, times = w->size->layers * w->size->layers;
    struct hip_stream *s = NULL;
    void *memory = NULL;
    enum core_err err = hip_alloc(w->device, sizeof(float) * rows * (matrix->columns + matrix->rows), &memory);
    if (!err) err = hip_stream_open(w->device, &s);
    for (int turn = 0; turn < 2 && !err; turn++) {
        const uint64_t since_us = node_clock_us();
        float *x = memory;
        hip_stream_profile(s, HIP_PROFILE_ANSWER_Q8);
        for (uint32_t i = 0; i < times; i++)
            hip_frozen(s, &(struct hip_frozen){.weight = *matrix,
                                               .x = x,
                                               .y = x + (size_t)rows * matrix->columns,
                                               .ldx = matrix->columns,
                                               .ldy = matrix->rows,
                                               .rows = rows});
        err = hip_stream_wait(s);
        if (!err)
            w->figures->integer_gops = each_second(2e-9 * times * rows * matrix->rows * matrix->columns, since_us);
    }
    hip_stream_close(s);
    if (memory) hip_free(w->device, memory);
    return err;
}

static enum core_err answer(struct work *w)
{
    struct weights_copy copy;
    struct answer_reader *reader = NULL;
    struct answer *a = NULL;
    const struct answer_options options = {
        .config = &w->config, .weights = &copy.weights, .profile = HIP_PROFILE_ANSWER_Q8, .rows = w->size->tokens};
    enum core_err err = weights_copy_open(&copy, w->device, &w->model.weights, &w->config, config_whole(&w->config));
    if (err) return err;
    err = multiply(w, &copy.weights.layers->up);
    if (!err) err = answer_reader_open(&reader, w->device, &options);
    if (!err) err = answer_open(&a, reader, NULL);
    if (!err) err = read_and_write(w, reader, a);
    if (a) answer_close(a);
    if (reader) answer_reader_close(reader);
    weights_copy_close(&copy);
    return err;
}

// ---- training ----

static bool step_ended(void *context, uint32_t step, uint32_t steps, double loss)
{
    uint64_t *end_us = context;
    (void)steps, (void)loss;
    end_us[step - 1] = node_clock_us();
    return true;
}

// The last step is timed.
static enum core_err take_steps(struct work *w, struct trainer *trainer, const struct model_config *config,
                                enum hip_profile profile)
{
    const bool exact = profile == HIP_PROFILE_REPRO_FP32;
    const size_t size = tensors_elements(config) * sizeof(float);
    const struct hyper_parameters hyper = hyper_of_adapter();
    const struct dataset data = data_split((const uint8_t *)w->text, sizeof w->text);
    uint64_t end_us[STEPS];
    struct train_task task = {.data = &data, .seed = 1, .round = 1, .steps = STEPS, .total_steps = 100};
    task.hyper = &hyper, task.hook = step_ended, task.hook_context = end_us;
    struct train_result result;
    struct inner_state state;
    float *params = malloc(size);
    enum core_err err = params ? inner_state_open(&state, config) : CORE_ERR_NO_MEMORY;
    if (!err) {
        tensors_init(config, 1, params);
        trainer_set_profile(trainer, profile);
        err = trainer_train_local(trainer, &task, &state, params, &result);
        inner_state_close(&state);
    }
    if (!err) {
        w->params[exact] = hash_bytes(params, size);
        *(exact ? &w->figures->fp32_tokens_per_s : &w->figures->lesson_tokens_per_s) =
            config->context * 1e6 / (double)(end_us[STEPS - 1] - end_us[STEPS - 2] + 1);
    }
    free(params);
    return err;
}

static enum core_err train(struct work *w)
{
    struct model_config config = w->config;
    struct trainer *trainer;
    char why[CONFIG_WHY_SIZE];
    config.context = w->size->tokens;
    config.adapter = (struct adapter){.rank = 8, .alpha = 16, .targets = PROJECTIONS_ALL};
    enum core_err err = trainer_open(&trainer, w->device, &config, &w->model.weights, HIP_PROFILE_REPRO_FP32, 0, why);
    if (err) return err;
    err = take_steps(w, trainer, &config, HIP_PROFILE_LESSON_Q8);
    if (!err) err = take_steps(w, trainer, &config, HIP_PROFILE_REPRO_FP32);
    trainer_close(trainer);
    return err;
}

// ---- both ----

static const char *answers_name(const struct size *size)
{
    return size->experts ? "experts" : "written-tokens";
}

// Answers and trains; `t` is told which of them it does, `figures` gets the speeds.
static enum core_err work_run(struct work *w, struct hip_device *device, const struct size *size, struct hw_trial *t,
                              struct hw_trial *figures)
{
    *w = (struct work){.device = device, .size = size, .figures = figures};
    w->config = synthetic_llama_8b(size->layers, VOCAB);
    w->config.width = size->width, w->config.inner = size->inner;
    w->config.heads = size->heads, w->config.kv_heads = size->kv_heads,
    w->config.head_width = size->width / size->heads;
    if (size->experts)
        w->config.family = FAMILY_MIXTRAL,
        w->config.form = (struct model_form){.experts = size->experts, .experts_used = 2};
    for (uint32_t i = 0; i < TEXT_TOKENS; i++) w->text[i] = i * i / 7 % VOCAB;
    snprintf(figures->model, sizeof figures->model, "%s in Q4_K", size->name);
    figures->tokens = size->tokens;
    enum core_err err = synthetic_open(&w->model, &w->config, HIP_WEIGHT_Q4_K);
    if (err) return err;
    report(t, answers_name(size), false);
    err = answer(w);
    if (!err && !size->experts) {
        report(t, "training-steps", false);
        err = train(w);
    }
    synthetic_close(&w->model);
    return err;
}

static void judge(const struct hip_facts *gpu, struct hw_trial *t, const char *name, bool differs, enum hip_use use)
{
    if (differs && gpu) hip_checks_note_wrong(gpu, name, use);
    if (differs) report(t, name, true);
}

// `gpu`: the device's facts, or NULL for the CPU. `t` gets the speeds, too.
static enum core_err compare_model(struct hip_device *device, const struct hip_facts *gpu, const struct size *size,
                                   struct hw_trial *t)
{
    static struct work got, expected;
    static struct hw_trial unused;
    struct hip_device *cpu;
    enum core_err err =
        hip_device_open("cpu", &(struct hip_options){.isa = gpu ? HIP_ISA_AUTO : HIP_ISA_PORTABLE}, &cpu);
    if (!err) err = work_run(&expected, cpu, size, t, &unused);
    hip_device_close(cpu);
    if (!err) err = work_run(&got, device, size, t, size->experts ? &unused : t);
    if (err) return err;
    judge(gpu, t, answers_name(size), memcmp((void *)got.logits, (void *)expected.logits, sizeof got.logits) != 0,
          HIP_USE_ANSWERS);
    judge(gpu, t, "training-steps", memcmp(got.params, expected.params, sizeof got.params) != 0, HIP_USE_TRAINING);
    return CORE_ERR_OK;
}

static enum core_err compare(struct hip_device *device, const struct hip_facts *gpu, struct hw_trial *t)
{
    struct hip_compare_options o = {.reference = gpu ? HIP_ISA_AUTO : HIP_ISA_PORTABLE, .report = report, .context = t};
    o.size = gpu && t->rates.gflops >= LARGE_GFLOPS ? HIP_COMPARE_LARGE : HIP_COMPARE_MEDIUM;
    uint32_t wrong;
    // Training has other kernels for integers on a GPU that counts as tested.
    o.only = "lesson";
    enum core_err err = gpu ? hip_compare(device, &o, &wrong) : CORE_ERR_OK;
    o.only = "int8";
    if (gpu && !err) err = hip_compare(device, &o, &wrong);
    o.only = NULL;
    hip_checks_assume_tested(true);
    if (!err) err = hip_compare(device, &o, &wrong);
    if (!err) err = compare_model(device, gpu, &mixture, t);
    return err ? err : compare_model(device, gpu, &sizes[SIZES - 1], t);
}

// The smallest model's figures are there already.
static enum core_err measure(struct hip_device *device, struct hw_trial *t)
{
    static struct work w;
    const struct hw_trial smallest = *t;
    for (const struct size *size = sizes; size < sizes + SIZES - 1; size++) {
        if (t->rates.gflops < size->least_gflops) continue;
        t->integer_gops = t->prompt_tokens_per_s = t->written_tokens_per_s = 0;
        t->lesson_tokens_per_s = t->fp32_tokens_per_s = 0;
        const enum core_err err = work_run(&w, device, size, t, t);
        if (err != CORE_ERR_NO_MEMORY) return err;
    }
    *t = smallest;
    return CORE_ERR_OK;
}

void hw_trial_run(const char *name, uint32_t threads, struct hw_trial *t)
{
    struct hip_device *device;
    struct hip_facts facts;
    report(t, "opening", false);
    enum core_err err =
        hip_device_open_told(name, &(struct hip_options){.threads = threads}, &device, t->why, sizeof t->why);
    if (!err) {
        hip_device_facts(device, &facts);
        report(t, "rates", false);
        err = rates_measure(device, 0.5, &t->rates);
        if (err == CORE_ERR_VERIFY_FAILED) {
            judge(strcmp(name, "cpu") ? &facts : NULL, t, "products", true, HIP_USES);
            err = CORE_ERR_OK;
        }
        if (!err) err = compare(device, strcmp(name, "cpu") ? &facts : NULL, t);
        t->compared = !err;
        if (!err) err = measure(device, t);
        if (err) hip_device_why(device, t->why, sizeof t->why);
        hip_device_close(device);
    }
    if (err && !t->why[0]) snprintf(t->why, sizeof t->why, "%s", core_error_text(err));
    t->finished = !err;
}
