#include "llm/node/models/model_kernels.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "llm/hip/compare.h"
#include "llm/model/files/base.h"
#include "llm/node/models/base_models.h"

// Number of weights in the matrices that each token passes through.
static double frozen_numbers(const struct model_config *config)
{
    double layer = 0;
    for (int p = 0; p < PROJECTIONS; p++) {
        uint32_t rows, columns;
        config_projection(config, (enum projection)p, &rows, &columns);
        layer += (double)rows * columns;
    }
    return layer * config->layers + (double)config->vocab * config->width;
}

double compute_gflop(const struct model_config *config, uint64_t steps)
{
    const double tokens = (double)config->batch * config->context * (double)steps;
    const double frozen = config->adapter.rank ? frozen_numbers(config) : 0;
    return (6e-9 * (double)tensors_parameters(config) + 4e-9 * frozen) * tokens;
}

double compute_reading_gflop(const struct model_config *config, uint64_t tokens)
{
    const double frozen = config->adapter.rank ? frozen_numbers(config) : 0;
    return 2e-9 * ((double)tensors_parameters(config) + frozen) * (double)tokens;
}

// ---- the device's thread ----

enum core_err compute_judge(struct compute *c, enum core_err err)
{
    if (!c->place.gpu || c->failed) return err;
    if (err != CORE_ERR_IO && err != CORE_ERR_NO_MEMORY && err != CORE_ERR_UNSUPPORTED && err != CORE_ERR_NOT_FOUND &&
        err != CORE_ERR_VERIFY_FAILED)
        return err;
    char why[HIP_WHY_SIZE] = "";
    if (c->device) hip_device_why(c->device, why, sizeof why);
    if (err == CORE_ERR_VERIFY_FAILED) snprintf(why, sizeof why, HIP_COMPARE_DIFFERS);
    if (!why[0] && !c->why[0])
        snprintf(why, sizeof why, "%s", err == CORE_ERR_NO_MEMORY ? "out of memory" : "it does not answer");
    if (why[0]) compute_explain(c, why);
    c->failed = true;
    return err;
}

enum core_err compute_device(struct compute *c, uint32_t uses, struct hip_device **out)
{
    *out = NULL;
    if (!c->device) {
        char why[HIP_WHY_SIZE] = "";
        struct hip_options options = {.threads = c->place.threads};
        if (!c->place.gpu) {
            options.bind = sched_lane_bind_callback;
            options.bind_context = &c->binding;
            options.wait = compute_give_way;
            options.wait_context = c;
        }
        enum core_err err = hip_device_open_told(c->name, &options, &c->device, why, sizeof why);
        c->close_device = hip_device_close;
        compute_explain(c, why);
        if (!err && c->place.gpu) err = hip_compare_opened(c->device, &c->wrong);
        if (err) return compute_judge(c, err);
    }
    if (c->wrong & uses) return compute_judge(c, CORE_ERR_VERIFY_FAILED);
    *out = c->device;
    return CORE_ERR_OK;
}

static bool same_model(const struct model_config *a, const struct model_config *b)
{
    uint8_t x[CONFIG_ENCODED_MAX + CONFIG_NAME_SIZE], y[sizeof x];
    struct writer v = writer_over(x, sizeof x), w = writer_over(y, sizeof y);
    config_encode(&v, a);
    config_encode(&w, b);
    return v.size == w.size && memcmp(x, y, v.size) == 0;
}

// ---- the trainer, which stays on its device between jobs ----

struct kept_trainer {
    struct trainer *trainer;
    struct model_config config;
    enum hip_profile profile;
    struct base_models *bases;
    struct base *base;  // the trainer's model, held; NULL: none
};

static void close_trainer(void *left)
{
    struct kept_trainer *k = left;
    if (k->trainer) trainer_close(k->trainer);
    base_release(k->bases, k->base);
    free(k);
}

static bool same_base(const struct kept_trainer *k, const struct core_hash *base)
{
    return base ? k->base && hash_equal(&k->base->root, base) : !k->base;
}

static enum core_err open_trainer(struct compute *c, const struct model_config *config, const struct core_hash *base,
                                  enum hip_profile profile)
{
    char why[CONFIG_WHY_SIZE] = "";
    compute_leave(c, NULL, NULL);
    struct kept_trainer *k = malloc(sizeof *k);
    if (!k) return CORE_ERR_NO_MEMORY;
    *k = (struct kept_trainer){.config = *config, .profile = profile, .bases = base ? *c->bases : NULL};
    enum core_err err = base ? base_hold(k->bases, base, &k->base, why) : CORE_ERR_OK;
    if (!err && base) err = model_base_fits(k->base->model, config, why);
    const struct model_weights *frozen = !err && base ? model_base_weights(k->base->model) : NULL;
    if (!err) err = trainer_open(&k->trainer, c->device, config, frozen, profile, c->place.memory_bytes, why);
    compute_explain(c, err ? why : "");
    if (err) {
        k->trainer = NULL;
        close_trainer(k);
        return compute_judge(c, err);
    }
    compute_leave(c, k, close_trainer);
    c->awaits_next_round = true;
    return CORE_ERR_OK;
}

enum core_err compute_trainer(struct compute *c, const struct model_config *config, const struct core_hash *base,
                              enum hip_profile profile, struct trainer **out)
{
    *out = NULL;
    struct hip_device *device;
    enum core_err err = compute_device(c, HIP_USE_TRAINING, &device);
    if (err) return err;
    const struct kept_trainer *k = compute_left(c, close_trainer);
    if (!k || !same_model(config, &k->config) || !same_base(k, base) || k->profile != profile)
        err = open_trainer(c, config, base, profile);
    if (err) return err;
    k = compute_left(c, close_trainer);
    compute_steps(c);
    *out = k->trainer;
    return CORE_ERR_OK;
}

// ---- measuring ----

static enum core_err measure(struct compute *c, double seconds, struct hip_facts *facts, struct rates *out)
{
    struct hip_device *device;
    enum core_err err = compute_device(c, 0, &device);
    if (!err) err = compute_judge(c, rates_measure(device, seconds, out));
    if (!err) hip_device_facts(device, facts);
    return err;
}

static void measure_found(const struct hip_found *found, struct rates *out, char *why)
{
    struct hip_device *device;
    const struct hip_options options = {.threads = found->facts.threads};
    if (hip_device_open_told(found->name, &options, &device, why, HIP_WHY_SIZE)) return;
    const enum core_err err = rates_measure(device, 0.5, out);
    if (err) snprintf(why, HIP_WHY_SIZE, "measuring it failed: %s", core_error_text(err));
    hip_device_close(device);
}

const struct device_kernels model_kernels = {.measure = measure, .measure_found = measure_found, .trial = hw_trial_run};
