#include "bench/optimizers.h"

#include "bench/base.h"
#include "bench/rounds.h"
#include "runs/train/update/schedule.h"

enum { SHARE_PERCENT = 60, HELD_OUT_TOKENS = 16384 };

static const struct setting {
    const char *name;
    bool has_tokens;
    uint32_t steps, trainers;  // of the run with AdamW
} settings[] = {
    {"small", false, 1000, 1},
    {"8-trainers", false, 500, 8},
    {"12m", true, 500, 1},
    {"plain", false, 850, 0},
};

struct outcome {
    double loss, seconds;
};

static enum core_err train(struct bench_rounds *r, const struct bench_base *base, uint64_t seed, uint32_t steps,
                           const struct hyper_parameters *hyper, struct outcome *out)
{
    struct train_task task = {.data = &base->data,
                              .seed = seed,
                              .steps = hyper->inner_steps,
                              .total_steps = steps,
                              .ramp = schedule_ramp_steps(hyper->inner_steps),
                              .hyper = hyper};
    bench_rounds_begin(r, &base->config, seed);
    trainer_set_profile(r->trainer, HIP_PROFILE_REPRO_INT8);
    const double start = bench_now();
    const enum core_err err = bench_rounds_take(r, &task, steps);
    const uint64_t windows = HELD_OUT_TOKENS / base->config.context;
    out->seconds = bench_now() - start;
    return err ? err : trainer_evaluate(r->trainer, r->params, &base->data, windows, NULL, NULL, &out->loss);
}

static void report(struct bench *b, const struct setting *s, const char *unit, double muon, double adamw)
{
    struct bench_row row = {
        .value = muon, .unit = unit, .beside = "AdamW", .beside_value = adamw, .less_is_better = true};
    (void)snprintf(row.name, sizeof row.name, "%s, %u steps beside %u", s->name, s->steps * SHARE_PERCENT / 100,
                   s->steps);
    bench_report(b, &row);
}

static enum core_err compare(struct bench *b, const struct setting *s, struct bench_rounds *r,
                             const struct bench_base *base)
{
    const uint64_t seed = bench_seed(b) ? bench_seed(b) : 1;
    struct hyper_parameters muon_hyper = hyper_of_muon(&base->config);
    struct hyper_parameters adamw_hyper = hyper_defaults();
    struct outcome muon;
    struct outcome adamw;
    hyper_outer_of_muon(&muon_hyper, s->trainers);
    hyper_outer_carries(&adamw_hyper);
    enum core_err err = train(r, base, seed, s->steps * SHARE_PERCENT / 100, &muon_hyper, &muon);
    if (!err) err = train(r, base, seed, s->steps, &adamw_hyper, &adamw);
    if (!err) report(b, s, "nats", muon.loss, adamw.loss);
    if (!err) report(b, s, "s", muon.seconds, adamw.seconds);
    return err;
}

// AdamW as PyTorch's users run it: without rounds, and at several rates.
static enum core_err tune_plain(struct bench *b, const struct setting *s, struct bench_rounds *r,
                                const struct bench_base *base)
{
    static const float rates[] = {0.0013f, 0.002f, 0.003f};
    struct hyper_parameters hyper = hyper_defaults();
    for (size_t i = 0; i < sizeof rates / sizeof *rates; i++) {
        struct outcome got;
        hyper.inner_rate = rates[i];
        const enum core_err err = train(r, base, bench_seed(b) ? bench_seed(b) : 1, s->steps, &hyper, &got);
        if (err) return err;
        struct bench_row row = {.value = got.loss, .unit = "nats", .less_is_better = true};
        (void)snprintf(row.name, sizeof row.name, "plain AdamW, %u steps at %g", s->steps, (double)rates[i]);
        bench_report(b, &row);
    }
    return CORE_ERR_OK;
}

static bool open_model(const struct bench *b, const struct setting *s, struct bench_base *base)
{
    if (!s->has_tokens) return bench_base_open_small(base);
    if (!bench_base_open_tokens(base, bench_model(b))) return false;
    base->config = (struct model_config){.name = "12m",
                                         .family = FAMILY_LLAMA,
                                         .layers = 6,
                                         .width = 256,
                                         .heads = 4,
                                         .kv_heads = 2,
                                         .head_width = 64,
                                         .inner = 640,
                                         .vocab = base->config.vocab,
                                         .context = 128,
                                         .batch = 8,
                                         .tied = true,
                                         .rope_base = 10000,
                                         .norm_epsilon = 1e-5f};
    return true;
}

int bench_optimizers(struct bench *b)
{
    struct hip_device *device;
    struct hip_stream *stream;
    enum core_err err = CORE_ERR_OK;
    bench_device(bench_threads(b) ? bench_threads(b) : 2, &device, &stream);
    for (const struct setting *s = settings; s < settings + sizeof settings / sizeof *s && !err; s++) {
        char why[CONFIG_WHY_SIZE] = "";
        struct bench_base base;
        struct bench_rounds rounds = {.trainers = s->trainers};
        if (!bench_wants(b, s->name) || s->has_tokens != (bench_model(b) != NULL)) continue;
        err = open_model(b, s, &base) ? bench_rounds_open(&rounds, device, &base.config, NULL, why) : CORE_ERR_FAILED;
        if (!err) err = s->trainers ? compare(b, s, &rounds, &base) : tune_plain(b, s, &rounds, &base);
        if (err) (void)fprintf(stderr, "bench optimizers: %s %s\n", core_error_text(err), why);
        bench_rounds_close(&rounds);
        bench_base_close(&base);
    }
    hip_stream_close(stream);
    hip_device_close(device);
    return err ? core_error_exit(err) : 0;
}
