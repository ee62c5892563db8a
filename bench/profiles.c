#include "bench/profiles.h"

#include "bench/base.h"
#include "bench/rounds.h"
#include "core/defaults.h"
#include "llm/model/files/merged.h"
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
    struct bench_rounds rounds;
    char why[CONFIG_WHY_SIZE];
};

static enum core_err train(struct study *s, uint64_t seed, enum hip_profile profile, double losses[QUARTERS])
{
    const struct model_config *c = &s->base.config;
    const uint32_t quarter = s->setting->steps / QUARTERS;
    const uint32_t windows = (s->setting->start == FROM_NOTHING ? HELD_OUT_BYTES : HELD_OUT_TOKENS) / c->context;
    struct train_task task = {
        .data = &s->base.data, .seed = seed, .hyper = &s->hyper, .total_steps = s->setting->steps};
    task.steps = s->setting->trainers > 1 ? DEFAULT_STEPS : quarter;
    task.ramp = s->setting->trainers > 1 ? schedule_ramp_steps(task.steps) : 0;
    struct bench_rounds *r = &s->rounds;
    bench_rounds_begin(r, c, seed);
    enum core_err err =
        s->setting->start == FROM_WHOLE ? merged_begin(s->base.base, c, r->params, s->why) : CORE_ERR_OK;
    for (uint32_t i = 0; i < QUARTERS && !err; i++) {
        trainer_set_profile(r->trainer, profile);
        err = bench_rounds_take(r, &task, (uint64_t)(i + 1) * quarter);
        trainer_set_profile(r->trainer, HIP_PROFILE_REPRO_FP32);
        if (!err) err = trainer_evaluate(r->trainer, r->params, &s->base.data, windows, NULL, NULL, &losses[i]);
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
    return true;
}

static enum core_err compare_setting(struct bench *b, struct study *s, struct hip_device *device)
{
    const struct model_weights *frozen = s->setting->start == FROM_FROZEN ? s->base.weights : NULL;
    s->rounds.trainers = s->setting->trainers > 1 ? s->setting->trainers : 0;
    enum core_err err = bench_rounds_open(&s->rounds, device, &s->base.config, frozen, s->why);
    const uint32_t only = bench_seed(b);
    for (uint32_t seed = only ? only : 1; seed <= (only ? only : SEEDS) && !err; seed++) err = compare_seed(b, s, seed);
    bench_rounds_close(&s->rounds);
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
