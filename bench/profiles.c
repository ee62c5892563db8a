#include "bench/profiles.h"

#include <stdlib.h>
#include <string.h>

#include "bench/base.h"
#include "core/defaults.h"
#include "llm/model/files/merged.h"
#include "llm/model/trainer.h"
#include "runs/train/update/schedule.h"

enum { QUARTERS = 4, SEEDS = 3, HELD_OUT_BYTES = 32768, HELD_OUT_TOKENS = 4096 };

enum start { FROM_NOTHING, FROM_WHOLE, FROM_FROZEN };

static const struct setting {
    const char *name;
    enum start start;
    uint32_t layers, width, heads, inner;  // of a model from nothing
    uint32_t context, batch, steps, trainers;
    double rate;
} settings[] = {
    {"small", FROM_NOTHING, 4, 128, 4, 344, 64, 12, 1600, 1, DEFAULT_RATE},
    {"3m", FROM_NOTHING, 4, 256, 4, 624, 128, 8, 600, 1, DEFAULT_RATE},
    {"10m", FROM_NOTHING, 6, 384, 6, 1024, 256, 4, 600, 1, DEFAULT_RATE / 2},
    {"16-trainers", FROM_NOTHING, 4, 128, 4, 344, 64, 4, 600, 16, DEFAULT_RATE},
    {"whole", FROM_WHOLE, 0, 0, 0, 0, 256, 1, 100, 1, DEFAULT_FULL_RATE},
    {"adapter", FROM_FROZEN, 0, 0, 0, 0, 256, 1, 100, 1, DEFAULT_RATE},
};

struct study {
    const struct setting *setting;
    struct bench_base base;
    struct hyper_parameters hyper;
    struct trainer *trainer;
    struct inner_state state;
    size_t elements;
    float *params;
    float *own, *change, *momentum;  // for several trainers
    char why[CONFIG_WHY_SIZE];
};

// Each trainer begins with the shared parameters and without moments. The outer step takes their mean, in floats.
static enum core_err train_round(struct study *s, struct train_task task)
{
    const uint32_t trainers = s->setting->trainers;
    struct train_result result;
    if (trainers == 1) return trainer_train_local(s->trainer, &task, &s->state, s->params, &result);
    memset(s->change, 0, s->elements * sizeof *s->change);
    task.ramp = schedule_ramp_steps(task.steps);
    for (task.slot = 0; task.slot < trainers; task.slot++) {
        memcpy(s->own, s->params, s->elements * sizeof *s->own);
        inner_state_reset(&s->state);
        const enum core_err err = trainer_train_local(s->trainer, &task, &s->state, s->own, &result);
        if (err) return err;
        for (size_t i = 0; i < s->elements; i++) s->change[i] += (s->params[i] - s->own[i]) / (float)trainers;
    }
    for (size_t i = 0; i < s->elements; i++) {
        s->momentum[i] = s->hyper.outer_momentum * s->momentum[i] + s->change[i];
        s->params[i] -= s->hyper.outer_rate * (s->change[i] + s->hyper.outer_momentum * s->momentum[i]);
    }
    return CORE_ERR_OK;
}

static enum core_err train(struct study *s, uint64_t seed, enum hip_profile profile, double losses[QUARTERS])
{
    const struct model_config *c = &s->base.config;
    const uint32_t quarter = s->setting->steps / QUARTERS;
    const uint32_t windows = (s->setting->start == FROM_NOTHING ? HELD_OUT_BYTES : HELD_OUT_TOKENS) / c->context;
    struct train_task task = {
        .data = &s->base.data, .seed = seed, .hyper = &s->hyper, .total_steps = s->setting->steps};
    task.steps = s->setting->trainers > 1 ? DEFAULT_STEPS : quarter;
    tensors_init(c, seed, s->params);
    inner_state_reset(&s->state);
    if (s->momentum) memset(s->momentum, 0, s->elements * sizeof *s->momentum);
    enum core_err err =
        s->setting->start == FROM_WHOLE ? merged_begin(s->base.base, c, s->params, s->why) : CORE_ERR_OK;
    for (uint32_t i = 0; i < QUARTERS && !err; i++) {
        trainer_set_profile(s->trainer, profile);
        for (; task.first_step < (uint64_t)(i + 1) * quarter && !err; task.first_step += task.steps) {
            task.round++;
            err = train_round(s, task);
        }
        trainer_set_profile(s->trainer, HIP_PROFILE_REPRO_FP32);
        if (!err) err = trainer_evaluate(s->trainer, s->params, &s->base.data, windows, NULL, NULL, &losses[i]);
    }
    return err;
}

static enum core_err compare_seed(struct bench *b, struct study *s, uint32_t seed)
{
    static const enum hip_profile profiles[] = {HIP_PROFILE_REPRO_INT8, HIP_PROFILE_LESSON_Q8};
    double exact[QUARTERS];
    double losses[QUARTERS];
    enum core_err err = train(s, seed, HIP_PROFILE_REPRO_FP32, exact);
    for (size_t p = 0; p < (s->setting->start == FROM_FROZEN ? 2 : 1) && !err; p++) {
        err = train(s, seed, profiles[p], losses);
        for (uint32_t i = 0; i < QUARTERS && !err; i++) {
            struct bench_row row = {.value = losses[i], .unit = "nats", .less_is_better = true};
            row.beside = hip_profile_name(HIP_PROFILE_REPRO_FP32);
            row.beside_value = exact[i];
            (void)snprintf(row.name, sizeof row.name, "%s, %s, seed %u, step %u", s->setting->name,
                           hip_profile_name(profiles[p]), seed, (i + 1) * s->setting->steps / QUARTERS);
            bench_report(b, &row);
        }
    }
    return err;
}

static bool open_model(const struct bench *b, struct study *s)
{
    const struct setting *t = s->setting;
    struct model_config *c = &s->base.config;
    const bool is_new = t->start == FROM_NOTHING;
    if (!(is_new ? bench_base_open_small(&s->base) : bench_base_open(&s->base, bench_model(b), t->context, t->batch)))
        return false;
    if (is_new) {
        c->layers = t->layers;
        c->width = t->width;
        c->heads = t->heads;
        c->inner = t->inner;
        c->context = t->context;
        c->batch = t->batch;
    }
    if (t->start == FROM_WHOLE) c->adapter = (struct adapter){0};
    s->hyper = is_new ? hyper_defaults() : hyper_of_adapter();
    s->hyper.inner_rate = (float)t->rate;
    hyper_outer_carries(&s->hyper);
    s->elements = tensors_elements(c);
    return true;
}

static enum core_err compare_setting(struct bench *b, struct study *s, struct hip_device *device)
{
    const bool is_shared = s->setting->trainers > 1;
    const struct model_weights *frozen = s->setting->start == FROM_FROZEN ? s->base.weights : NULL;
    s->params = calloc(s->elements, (is_shared ? 4 : 1) * sizeof *s->params);
    if (!s->params) return CORE_ERR_NO_MEMORY;
    if (is_shared) {
        s->own = s->params + s->elements;
        s->change = s->own + s->elements;
        s->momentum = s->change + s->elements;
    }
    enum core_err err = inner_state_open(&s->state, &s->base.config);
    if (!err) err = trainer_open(&s->trainer, device, &s->base.config, frozen, HIP_PROFILE_REPRO_FP32, 0, s->why);
    const uint32_t only = bench_seed(b);
    for (uint32_t seed = only ? only : 1; seed <= (only ? only : SEEDS) && !err; seed++) err = compare_seed(b, s, seed);
    trainer_close(s->trainer);
    inner_state_close(&s->state);
    free(s->params);
    return err;
}

int bench_profiles(struct bench *b)
{
    struct hip_device *device;
    struct hip_stream *stream;
    enum core_err err = CORE_ERR_OK;
    bench_device(bench_threads(b) ? bench_threads(b) : 2, &device, &stream);
    for (size_t i = 0; i < sizeof settings / sizeof *settings && !err; i++) {
        struct study s = {.setting = &settings[i]};
        if (!bench_wants(b, s.setting->name) || (s.setting->start == FROM_NOTHING) != !bench_model(b)) continue;
        err = open_model(b, &s) ? compare_setting(b, &s, device) : CORE_ERR_FAILED;
        if (err) (void)fprintf(stderr, "bench profiles: %s %s\n", core_error_text(err), s.why);
        bench_base_close(&s.base);
    }
    hip_stream_close(stream);
    hip_device_close(device);
    return err ? core_error_exit(err) : 0;
}
