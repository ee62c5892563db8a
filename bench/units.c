#include "bench/units.h"

#include <math.h>
#include <stdlib.h>

#include "bench/base.h"
#include "llm/jobs/train/model_spec.h"
#include "llm/model/tensors.h"
#include "llm/record/public_step.h"
#include "llm/record/public_unit.h"
#include "runs/train/update/compress.h"
#include "runs/train/update/schedule.h"

enum {
    JUMPING = 0,  // in place of a number of units: rounds have 64 and 1 in turns
    HELD_OUT_WINDOWS = 1000,
};

static const uint32_t unit_counts[] = {1, 16, PUBLIC_UNITS_MAX};

struct part {
    const char *name;
    uint32_t layers, width, rounds, steps;
};

struct contest {
    struct bench *bench;
    const struct part *part;
    const struct dataset *data;
    struct public_spec spec;  // with the default settings
    struct trainer *trainer;
};

// One run of a contest.
struct trial {
    struct public_spec spec;
    struct public_model model;
    float *params, *momentum;
    int8_t *update;
    uint8_t *step;
};

static void describe(struct contest *c)
{
    struct run_spec *s = &c->spec.training;
    struct model_config *config = spec_model(s);
    *config = *config_preset("small");
    config->layers = c->part->layers;
    config->width = c->part->width;
    config->heads = config->width / 16;
    config->inner = 2 * config->width;
    config->context = 16;
    config->batch = 4;
    s->level = LEVEL_NOW;
    s->seed = bench_seed(c->bench) ? bench_seed(c->bench) : 1;
    s->rounds = bench_full(c->bench) ? c->part->rounds : c->part->rounds / 10;
    s->elements = tensors_elements(config);
    s->tensors = tensors_count(config);
    s->ramp = schedule_ramp_steps(c->part->steps);
    s->hyper = hyper_defaults();
    s->hyper.carry_state = false;
    s->hyper.inner_steps = c->part->steps;
    s->hyper.warmup_steps = s->rounds * c->part->steps / 15;  // the share that a default run has
    s->hyper.inner_rate *= 4;                                 // for so narrow a model
    public_plan_outer(s, 1);                                  // with AdamW, it is the same for all numbers of units
}

static enum core_err train_round(const struct contest *c, struct trial *t, uint32_t units)
{
    const struct run_spec *s = &t->spec.training;
    struct public_unit unit = {.spec = &t->spec,
                               .model = &t->model,
                               .round = t->model.trained,
                               .params = t->params,
                               .data = c->data,
                               .update = t->update};
    struct public_sum sum;
    enum core_err err = public_sum_open(&sum, s);
    for (; !err && unit.unit < units; unit.unit++) {
        const struct inner_steps steps = public_unit_steps(&unit);
        struct train_result result;
        err = inner_steps_by(&steps, c->trainer, NULL, NULL, &result);
        if (!err) err = public_sum_add(&sum, t->update);
    }
    if (!err) public_step_make(&sum, t->step);
    public_sum_close(&sum);
    const struct slice step = {t->step, public_step_size(s)};
    return err ? err : public_step_apply(s, step, &t->model, t->params, t->momentum, NULL);
}

static enum core_err train_run(const struct contest *c, const struct hyper_parameters *hyper, uint32_t units,
                               double *loss)
{
    const struct run_spec *s = &c->spec.training;
    struct trial t = {.spec = c->spec,
                      .params = calloc(s->elements, sizeof(float)),
                      .momentum = calloc(s->elements, sizeof(float)),
                      .update = malloc(s->elements),
                      .step = malloc(public_step_size(s))};
    enum core_err err = t.params && t.momentum && t.update && t.step ? CORE_ERR_OK : CORE_ERR_NO_MEMORY;
    t.spec.training.hyper = *hyper;
    if (!err) tensors_init(spec_model(s), s->seed, t.params);
    compress_first_exponents(s->tensors, hyper, (uint64_t)s->rounds * hyper->inner_steps, t.model.exponents);
    for (uint32_t round = 0; !err && round < s->rounds; round++) {
        const uint32_t in_turn = round % 2 ? 1 : PUBLIC_UNITS_MAX;
        err = train_round(c, &t, units == JUMPING ? in_turn : units);
    }
    if (!err) err = trainer_evaluate(c->trainer, t.params, c->data, HELD_OUT_WINDOWS, NULL, NULL, loss);
    free(t.step);
    free(t.update);
    free(t.momentum);
    free(t.params);
    return err;
}

static void report(const struct contest *c, uint32_t units, const char *settings, double loss)
{
    struct bench_row row = {.value = loss, .unit = "nats/byte"};
    if (units == JUMPING)
        snprintf(row.name, sizeof row.name, "units %s: 64 and 1 in turns, %s", c->part->name, settings);
    else
        snprintf(row.name, sizeof row.name, "units %s: %u, %s", c->part->name, units, settings);
    bench_report(c->bench, &row);
}

struct best {
    struct hyper_parameters hyper;
    double loss;
};

static enum core_err try_settings(const struct contest *c, struct hyper_parameters hyper, uint32_t units,
                                  struct best *best)
{
    double loss;
    const enum core_err err = train_run(c, &hyper, units, &loss);
    if (err) return err;
    bench_say(c->bench, "  %2u units, inner rate %g, outer rate %.3g, momentum %g: %.4f", units,
              (double)hyper.inner_rate, (double)hyper.outer_rate, (double)hyper.outer_momentum, loss);
    if (loss < best->loss) *best = (struct best){hyper, loss};
    return CORE_ERR_OK;
}

static enum core_err search(const struct contest *c, uint32_t units)
{
    // The rates apply to the mean update, although the step divides the sum by units + 1.
    static const struct {
        float rate, momentum;
    } pairs[] = {{1, 0}, {0.65f, 0.35f}, {0.5f, 0.7f}, {0.25f, 0.9f}, {0.7f, 0.9f}};
    static const float inner_factors[] = {0.5f, 2};
    struct hyper_parameters hyper = c->spec.training.hyper;
    struct best best = {hyper, INFINITY};
    enum core_err err = CORE_ERR_OK;
    for (size_t i = 0; !err && i < sizeof pairs / sizeof *pairs; i++) {
        hyper.outer_rate = pairs[i].rate * (float)(units + 1) / (float)units;
        hyper.outer_momentum = pairs[i].momentum;
        err = try_settings(c, hyper, units, &best);
    }
    hyper = best.hyper;
    for (size_t i = 0; !err && i < sizeof inner_factors / sizeof *inner_factors; i++) {
        hyper.inner_rate = c->spec.training.hyper.inner_rate * inner_factors[i];
        err = try_settings(c, hyper, units, &best);
    }
    if (!err) report(c, units, "tuned", best.loss);
    return err;
}

static enum core_err try_defaults(const struct contest *c, uint32_t units)
{
    double loss;
    const enum core_err err = train_run(c, &c->spec.training.hyper, units, &loss);
    if (!err) report(c, units, "defaults", loss);
    return err;
}

static enum core_err run_part(struct contest *c, struct hip_device *device, bool searches, char *why)
{
    describe(c);
    const struct run_spec *s = &c->spec.training;
    enum core_err err = trainer_open(&c->trainer, device, spec_model(s), NULL, HIP_PROFILE_REPRO_FP32, 0, why);
    bench_say(c->bench, "  %s: %llu parameters, %u rounds of %u steps", c->part->name,
              (unsigned long long)tensors_parameters(spec_model(s)), s->rounds, s->hyper.inner_steps);
    if (!err && !searches) err = search(c, 1);
    for (size_t i = 0; !err && i < sizeof unit_counts / sizeof *unit_counts; i++)
        err = searches ? search(c, unit_counts[i]) : try_defaults(c, unit_counts[i]);
    if (!err && !searches) err = try_defaults(c, JUMPING);
    trainer_close(c->trainer);
    return err;
}

int bench_units(struct bench *b)
{
    static const struct part parts[] = {
        {"search", 1, 32, 100, 10}, {"defaults", 1, 32, 100, 10}, {"wider", 2, 48, 50, 20}};
    struct bench_base base;
    struct hip_device *device = NULL;
    char why[CONFIG_WHY_SIZE] = "";
    if (!bench_base_open_small(&base)) return core_error_exit(CORE_ERR_FAILED);
    const struct hip_options options = {.threads = bench_threads(b) ? bench_threads(b) : 1};
    enum core_err err = hip_device_open_told("cpu", &options, &device, why, sizeof why);
    for (size_t i = 0; !err && i < sizeof parts / sizeof *parts; i++)
        if (bench_wants(b, parts[i].name))
            err = run_part(&(struct contest){.bench = b, .part = &parts[i], .data = &base.data}, device, i == 0, why);
    if (err) fprintf(stderr, "bench units: %s\n", why[0] ? why : core_error_text(err));
    hip_device_close(device);
    bench_base_close(&base);
    return core_error_exit(err);
}
