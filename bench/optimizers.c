#include "bench/optimizers.h"

#include <stdlib.h>

#include "bench/base.h"
#include "bench/rounds.h"
#include "runs/train/update/schedule.h"

enum { SHARE_PERCENT = 60, HELD_OUT_TOKENS = 16384 };

static const struct setting {
    const char *name;
    bool has_tokens;
    uint32_t steps, trainers;  // of the run with AdamW
} settings[] = {
    {"small", false, 1500, 1},
    {"8-trainers", false, 1500, 8},
    {"12m", true, 600, 1},
};

struct outcome {
    double loss, seconds;
};

static double env(const char *n, double d) { return getenv(n) ? atof(getenv(n)) : d; }
static enum core_err train(struct bench_rounds *r, const struct bench_base *base, uint64_t seed, uint32_t steps,
                           const struct hyper_parameters *hyper, struct outcome *out)
{
    struct train_task task = {.data = &base->data,
                              .seed = seed,
                              .steps = hyper->inner_steps,
                              .total_steps = steps,
                              .ramp = (uint32_t)env("RAMP", schedule_ramp_steps(hyper->inner_steps)),
                              .hyper = hyper};
    bench_rounds_begin(r, &base->config, seed);
    trainer_set_profile(r->trainer, HIP_PROFILE_REPRO_INT8);
    const double start = bench_now();
    const enum core_err err = bench_rounds_take(r, &task, steps);
    const uint64_t windows = HELD_OUT_TOKENS / base->config.context;
    out->seconds = bench_now() - start;
    return err ? err : trainer_evaluate(r->trainer, r->params, &base->data, windows, NULL, NULL, &out->loss);
}

static enum core_err compare(struct bench *b, const struct setting *s, struct bench_rounds *r,
                             const struct bench_base *base)
{
    const uint64_t seed = bench_seed(b) ? bench_seed(b) : 1;
    struct hyper_parameters hyper = hyper_defaults();
    struct outcome adamw;
    hyper_outer_carries(&hyper);
    hyper.muon_factor = (float)env("F", 0);
    hyper.muon_beta = (float)env("MB", 0.8);
    hyper.inner_rate = (float)env("LR", 0.002);
    hyper.inner_steps = (uint32_t)env("H", 10);
    hyper.warmup_steps = (uint32_t)env("WU", 100);
    hyper.weight_decay = (float)env("WD", 0.1);
    hyper.final_fraction = (float)env("FF", 0.1);
    hyper.beta1 = (float)env("B1", 0.9);
    hyper.outer_rate = (float)env("OR", 0.65);
    hyper.outer_momentum = (float)env("OM", 0.35);
    r->trainers = (uint32_t)env("T", s->trainers);
    enum core_err err = train(r, base, seed, (uint32_t)env("N", s->steps), &hyper, &adamw);
    printf("%.4f %.0fs\n", adamw.loss, adamw.seconds);
    return err;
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
        if (!err) err = compare(b, s, &rounds, &base);
        if (err) (void)fprintf(stderr, "bench optimizers: %s %s\n", core_error_text(err), why);
        bench_rounds_close(&rounds);
        bench_base_close(&base);
    }
    hip_stream_close(stream);
    hip_device_close(device);
    return err ? core_error_exit(err) : 0;
}
