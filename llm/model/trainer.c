#include "llm/model/trainer.h"

#include <math.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "core/check.h"
#include "runs/train/update/compress.h"
#include "runs/train/update/schedule.h"
#include "llm/model/muon.h"
#include "llm/model/trainer_parts.h"

// Parameters and residuals beyond this cannot be subtracted and scaled safely; training that gets here has diverged.
static const float magnitude_limit = 1e30f;

static uint64_t window_bytes(const struct model_config *c)
{
    return (uint64_t)c->batch * (c->context + 1) * data_token_size(c);
}

static uint64_t loss_bytes(const struct model_config *c)
{
    return (uint64_t)c->batch * c->context * sizeof(float);
}

enum { SCALAR_ROOM = 64 };  // floats, so that what follows is aligned

// Four vectors of fp32, the scalar, and Muon's buffers.
static uint64_t vector_bytes(const struct model_config *c)
{
    return tensors_elements(c) * 4 * sizeof(float) + SCALAR_ROOM * sizeof(float) +
           (c->adapter.rank ? 0 : muon_memory(c));
}

static uint64_t state_bytes(const struct model_config *c)
{
    return tensors_elements(c) * (2 * sizeof(float) + 1);
}

static uint64_t memory_with(const struct model_config *config, struct model_plan plan)
{
    return sizeof(struct trainer) + model_memory(config, plan) + vector_bytes(config) + window_bytes(config) +
           3 * loss_bytes(config);
}

static struct model_plan usual_plan(const struct model_config *config, enum hip_profile profile)
{
    const bool int8 = profile == HIP_PROFILE_REPRO_INT8;
    return config->family != FAMILY_BYTES ? (struct model_plan){MODEL_ADAPTER_ROWS, KEEPS_PRODUCTS, int8}
                                          : (struct model_plan){MODEL_PASS_ROWS, KEEPS_ALL, int8};
}

uint64_t trainer_memory(const struct model_config *config, enum hip_profile profile)
{
    return memory_with(config, usual_plan(config, profile));
}

// `limit`, no more than a GPU has; 0: all that the machine has.
static struct trainer_memory room_of(const struct hip_facts *facts, const struct model_config *config,
                                     const struct model_weights *frozen, uint64_t limit)
{
    struct trainer_memory r = {.all = limit, .gpu = facts->memory_bytes > 0};
    if (r.gpu && (!limit || limit > facts->memory_bytes)) r.all = facts->memory_bytes;
    if (!r.all) r.all = (uint64_t)sysconf(_SC_PHYS_PAGES) * (uint64_t)sysconf(_SC_PAGESIZE);
    if (r.gpu && frozen) r.weights = model_views_copy_size(config, frozen);
    snprintf(r.device, sizeof r.device, "%s", r.gpu ? facts->name : "this machine");
    return r;
}

static bool room_for(const struct trainer_memory *r, const struct model_config *config, struct model_plan plan,
                     uint64_t limit)
{
    return memory_with(config, plan) + r->weights <= limit;
}

// A GPU gets as many rows at once as half of that has room for, and keeps as much of each layer; layers of models that
// exist are computed again where what they made has none. The bits are the same.
static struct model_plan plan_for(const struct model_config *config, enum hip_profile profile,
                                  const struct trainer_memory *r)
{
    const bool exists = config->family != FAMILY_BYTES;
    struct model_plan plan = usual_plan(config, profile);
    for (uint32_t rows = MODEL_PASS_ROWS_GPU; r->gpu && rows > plan.pass_rows; rows /= 2) {
        for (enum workspace_keeps keeps = KEEPS_ALL; keeps <= (exists ? KEEPS_PRODUCTS : KEEPS_ALL); keeps++) {
            const struct model_plan larger = {rows, keeps, plan.int8};
            if (room_for(r, config, larger, r->all / 2)) return larger;
        }
    }
    if (exists && !room_for(r, config, plan, r->all)) plan.keeps = KEEPS_INPUT;
    return plan;
}

static enum core_err check_memory(const struct model_config *config, struct model_plan plan,
                                  const struct trainer_memory *r, char *why)
{
    if (room_for(r, config, plan, r->all)) return CORE_ERR_OK;
    snprintf(why, CONFIG_WHY_SIZE,
             "model %s (%llu parameters, batch %u of context %u) needs %llu MiB to train; there are %llu MiB on %s. A "
             "smaller "
             "batch, context or model needs less",
             config->name, (unsigned long long)tensors_parameters(config), config->batch, config->context,
             (unsigned long long)((memory_with(config, plan) + r->weights) >> 20) + 1,
             (unsigned long long)(r->all >> 20), r->device);
    return CORE_ERR_NO_MEMORY;
}

// Models that can't be trained.
static enum core_err check_kind(const struct model_config *config, bool frozen, char *why)
{
    if (frozen != (config->adapter.rank > 0)) {
        snprintf(why, CONFIG_WHY_SIZE, "an adapter needs a base model, and only an adapter takes one");
        return CORE_ERR_USAGE;
    }
    if (config->context > HIP_MAX_CONTEXT) {
        snprintf(why, CONFIG_WHY_SIZE, "sequences of %u tokens are too long to train; at most %u", config->context,
                 HIP_MAX_CONTEXT);
        return CORE_ERR_UNSUPPORTED;
    }
    return CORE_ERR_OK;
}

static void close_model(struct trainer *t)
{
    if (t->model.memory) model_close(&t->model);
    free(t->losses);
    free(t->tokens);
    t->losses = NULL;
    t->tokens = NULL;
    t->room = 0;
}

// For steps of c->batch windows.
static enum core_err open_model(struct trainer *t, const struct model_config *c, struct model_plan plan)
{
    t->tokens = malloc(window_bytes(c));
    t->losses = malloc(loss_bytes(c));
    if (!t->tokens || !t->losses) return CORE_ERR_NO_MEMORY;
    enum core_err err = model_open(&t->model, t->device, t->stream, c, t->frozen, plan);
    if (!err) t->room = c->batch;
    return err;
}

enum core_err trainer_make_room(struct trainer *t, uint32_t windows)
{
    char why[CONFIG_WHY_SIZE];
    struct model_config c = t->config;
    if (windows <= t->room) return CORE_ERR_OK;
    if (windows > c.batch) c.batch = windows;
    const struct model_plan plan = plan_for(&c, t->profile, &t->budget);
    enum core_err err = check_memory(&c, plan, &t->budget, why);
    if (err) return err;
    close_model(t);
    err = open_model(t, &c, plan);
    if (err) close_model(t);
    return err;
}

static enum core_err open_state(struct trainer *t)
{
    void *memory;
    if (t->residual) return CORE_ERR_OK;
    enum core_err err = t->may_fail && !t->arriving.m ? inner_state_open(&t->arriving, &t->config) : CORE_ERR_OK;
    if (!err) err = hip_alloc(t->device, state_bytes(&t->config), &memory);
    if (err) return err;
    t->residual = memory;
    t->start = t->residual + t->elements;
    t->update = (int8_t *)(t->start + t->elements);
    return CORE_ERR_OK;
}

static enum core_err open_buffers(struct trainer *t, struct model_plan plan)
{
    const struct model_config *c = &t->config;
    enum core_err err = hip_alloc(t->device, vector_bytes(c), &t->memory);
    if (err) return err;
    float *at = t->memory;
    float **vectors[] = {&t->params, &t->grads, &t->m, &t->v};
    for (size_t i = 0; i < sizeof vectors / sizeof vectors[0]; i++, at += t->elements) *vectors[i] = at;
    t->scalar = at;
    t->muon = c->adapter.rank ? NULL : at + SCALAR_ROOM;
    err = hip_stream_open(t->device, &t->stream);
    if (err) return err;
    hip_stream_profile(t->stream, t->profile);
    return open_model(t, c, plan);
}

enum core_err trainer_open(struct trainer **out, struct hip_device *device, const struct model_config *config,
                           const struct model_weights *frozen, enum hip_profile profile, uint64_t memory_limit,
                           char *why)
{
    struct hip_facts facts;
    hip_device_facts(device, &facts);
    enum core_err err = config_check(config, why);
    if (!err) err = check_kind(config, frozen, why);
    if (err) return err;
    const struct trainer_memory budget = room_of(&facts, config, frozen, memory_limit);
    const struct model_plan plan = plan_for(config, profile, &budget);
    err = check_memory(config, plan, &budget, why);
    if (err) return err;
    struct trainer *t = calloc(1, sizeof *t);
    if (t) {
        t->config = *config;
        t->device = device;
        t->elements = tensors_elements(config);
        t->may_fail = facts.memory_bytes > 0;
        t->frozen = frozen;
        t->budget = budget;
        t->profile = profile;
        err = open_buffers(t, plan);
    } else {
        err = CORE_ERR_NO_MEMORY;
    }
    if (err) {
        char said[HIP_WHY_SIZE];
        hip_device_why(device, said, sizeof said);
        snprintf(
            why, CONFIG_WHY_SIZE, "out of memory: cannot allocate the %llu MiB that model %s needs to train%s%.120s",
            (unsigned long long)(trainer_memory(config, profile) >> 20) + 1, config->name, said[0] ? ": " : "", said);
        trainer_close(t);
        return err;
    }
    *out = t;
    return CORE_ERR_OK;
}

void trainer_close(struct trainer *trainer)
{
    if (!trainer) return;
    close_model(trainer);
    subspace_close(trainer->protected.subspace);
    if (trainer->stream) hip_stream_close(trainer->stream);
    if (trainer->memory) hip_free(trainer->device, trainer->memory);
    if (trainer->residual) hip_free(trainer->device, trainer->residual);
    if (trainer->arriving.m) inner_state_close(&trainer->arriving);
    free(trainer);
}

void trainer_set_profile(struct trainer *trainer, enum hip_profile profile)
{
    hip_stream_profile(trainer->stream, profile);
    trainer->profile = profile;
    if (trainer->model.int8 != usual_plan(&trainer->config, profile).int8) close_model(trainer);
}

double trainer_sum_losses(const float *losses, uint64_t count)
{
    double sum = 0;
    for (uint64_t i = 0; i < count; i++) sum += (double)losses[i];
    return sum;
}

static enum core_err gradient_norm(struct trainer *t, bool is_projected, float *norm)
{
    float squares = t->model.host_squares;
    enum core_err err = CORE_ERR_OK;
    if (is_projected || !t->model.has_squares) {
        hip_sum_squares(t->stream, &(struct hip_sum_squares){.x = t->grads, .out = t->scalar, .count = t->elements});
        hip_download(t->stream, &squares, t->scalar, sizeof squares);
        err = hip_stream_wait(t->stream);
    }
    *norm = sqrtf(squares);
    return err ? err : isfinite(*norm) ? CORE_ERR_OK : CORE_ERR_NON_FINITE;
}

static bool is_muons(const struct trainer *t, const struct hyper_parameters *hyper, const struct tensor *tensor)
{
    return hyper->muon_factor > 0 && muon_trains(&t->config, tensor);
}

// AdamW over all that Muon doesn't train: neighbouring tensors that are treated alike go in one launch, padding
// included (it stays zero).
static enum core_err update_params(struct trainer *t, const struct hyper_parameters *hyper, float rate, float norm,
                                   uint64_t adam_step)
{
    uint32_t count = tensors_count(&t->config);
    struct hip_adamw args = {
        .grad_scale = hyper->clip > 0 && norm > hyper->clip ? hyper->clip / norm : 1,
        .beta1 = hyper->beta1,
        .beta2 = hyper->beta2,
        .eps = hyper->epsilon,
        .rate = rate,
        .correct1 = (float)(1 / schedule_bias_correction(hyper->beta1, adam_step)),
        .correct2 = (float)(1 / schedule_bias_correction(hyper->beta2, adam_step)),
    };
    args.v = t->v;  // without room for Muon's matrices, so that a processor needs no memory for the rest
    for (uint32_t i = 0, last; i < count; i = last) {
        struct tensor first = tensors_at(&t->config, i);
        uint64_t end = t->elements;
        for (last = i + 1; last < count; last++) {
            struct tensor next = tensors_at(&t->config, last);
            if (next.decays == first.decays && is_muons(t, hyper, &next) == is_muons(t, hyper, &first)) continue;
            end = next.offset;
            break;
        }
        args.params = t->params + first.offset;
        args.grads = t->grads + first.offset;
        args.m = t->m + first.offset;
        args.count = end - first.offset;
        args.keep = first.decays ? 1.0f - rate * hyper->weight_decay : 1.0f;
        if (is_muons(t, hyper, &first)) continue;
        hip_adamw(t->stream, &args);
        args.v += args.count;
    }
    if (!(hyper->muon_factor > 0)) return CORE_ERR_OK;
    check(t->muon);
    const float own_rate = rate * hyper->muon_factor;
    return muon_take_step(&(struct muon_step){.config = &t->config,
                                              .stream = t->stream,
                                              .memory = t->muon,
                                              .params = t->params,
                                              .grads = t->grads,
                                              .momentum = t->m,
                                              .grad_scale = args.grad_scale,
                                              .beta = hyper->muon_beta,
                                              .rate = own_rate,
                                              .keep = 1.0f - own_rate * hyper->weight_decay});
}

// Reads the step's windows, and computes their losses and t->grads. At the end of a share, c->batch shrinks.
static enum core_err find_gradient(struct trainer *t, const struct train_task *task, struct model_config *c,
                                   uint32_t step)
{
    const struct retention *r = &task->retention;
    if (task->share)
        c->batch = epoch_batch(task->share, task->data, c, task->seed, step, t->tokens);
    else if (!r->general)
        data_batch(task->data, c, task->seed, task->round, step, task->slot, t->tokens);
    else if (retention_batch(r, task->data, c, task->first_step + step, task->slot, t->tokens))
        return model_divergence_gradient(&t->model, t->params, t->tokens, c->batch, (float)r->weight, t->grads,
                                         t->losses);
    return model_gradient(&t->model, t->params, t->tokens, c->batch, t->grads, t->losses);
}

// Rule 3 of retention.h, if it applies.
static void project(const struct trainer *t, const struct train_task *task, float *vector)
{
    if (task->retention.directions) subspace_project(t->protected.subspace, vector);
}

static enum core_err take_step(struct trainer *t, const struct train_task *task, uint32_t step, uint64_t adam_step,
                               double *loss, float *norm)
{
    struct model_config c = t->config;
    if (task->windows) c.batch = task->windows;
    enum core_err err = find_gradient(t, task, &c, step);
    if (err) return err;
    *loss = trainer_sum_losses(t->losses, (uint64_t)c.batch * c.context);
    if (t->model.learned) *loss /= t->model.learned;  // else there was nothing to learn, and it is 0
    if (!isfinite(*loss)) return CORE_ERR_NON_FINITE;
    project(t, task, t->grads);
    err = gradient_norm(t, task->retention.directions > 0, norm);
    if (err) return err;
    const float scheduled = schedule_rate(task->hyper, task->first_step + step, task->total_steps);
    const float rate = schedule_ramp(scheduled, step, task->steps, task->ramp);
    err = update_params(t, task->hyper, rate, *norm, adam_step);
    if (!err) project(t, task, t->params);
    return err;
}

// At least as many as update_params uses.
static uint64_t count_second_moments(const struct trainer *t, const struct hyper_parameters *hyper)
{
    uint64_t count = t->elements;
    for (uint32_t i = 0; i < tensors_count(&t->config); i++) {
        const struct tensor tensor = tensors_at(&t->config, i);
        if (is_muons(t, hyper, &tensor)) count -= tensor.count;
    }
    return count;
}

// Moments and residual on the device; NULL: no moments, and the residual isn't read.
static void give_state(struct trainer *t, const struct hyper_parameters *hyper, const struct inner_state *state)
{
    const size_t bytes = t->elements * sizeof(float);
    if (!state) {
        hip_zero(t->stream, t->m, bytes);
        hip_zero(t->stream, t->v, count_second_moments(t, hyper) * sizeof(float));
        return;
    }
    check(state->elements == t->elements);
    hip_upload(t->stream, t->m, state->m, bytes);
    hip_upload(t->stream, t->v, state->v, bytes);
    hip_upload(t->stream, t->residual, state->residual, bytes);
}

static enum core_err find_subspace(struct trainer *t, const struct train_task *task)
{
    const uint32_t directions = task->retention.directions;
    if (!directions) return CORE_ERR_OK;
    const struct model_plan plan = plan_for(&t->model.config, t->profile, &t->budget);
    const uint64_t size = subspace_memory(&t->config, directions);
    if (size > t->budget.all || !room_for(&t->budget, &t->model.config, plan, t->budget.all - size))
        return CORE_ERR_NO_MEMORY;
    return subspace_find(&t->protected, &t->model, t->profile, &task->retention, task->data, task->preparing,
                         task->hook_context);
}

// Starts from t->params. `before`: steps since the moments were fresh.
static enum core_err take_steps(struct trainer *t, const struct train_task *task, uint64_t before,
                                struct train_result *result)
{
    const struct model_config *c = &t->config;
    const uint32_t windows = task->windows ? task->windows : c->batch;
    double sum = 0;
    const uint32_t most = task->most && task->most < task->steps ? task->most : task->steps;
    check(most > 0);
    enum core_err err = trainer_make_room(t, windows);
    if (!err) err = find_subspace(t, task);
    if (err) return err;
    project(t, task, t->params);
    for (result->steps = 0; result->steps < most;) {
        const uint32_t step = result->steps;
        double loss = 0;
        err = take_step(t, task, step, before + step + 1, &loss, &result->gradient_norm);
        if (err) return err;
        sum += loss;
        result->steps++;
        if (task->hook && !task->hook(task->hook_context, step + 1, most, loss)) return CORE_ERR_INTERRUPTED;
        if (task->enough && task->enough(task->hook_context)) break;
    }
    result->loss = sum / result->steps;
    result->weight = (uint64_t)windows * c->context;
    result->tokens = result->weight * result->steps;
    return CORE_ERR_OK;
}

// NON_FINITE unless every element is a number within magnitude_limit.
static enum core_err check_vector(struct trainer *t, const float *x)
{
    uint32_t bad = 0;
    float largest = 0;
    hip_count_nonfinite(
        t->stream, &(struct hip_count_nonfinite){.x = x, .out = (uint32_t *)(void *)t->scalar, .count = t->elements});
    hip_download(t->stream, &bad, t->scalar, sizeof bad);
    enum core_err err = hip_stream_wait(t->stream);
    if (err || bad) return err ? err : CORE_ERR_NON_FINITE;
    hip_max_abs(t->stream, &(struct hip_max_abs){.x = x, .out = t->scalar, .count = t->elements});
    hip_download(t->stream, &largest, t->scalar, sizeof largest);
    err = hip_stream_wait(t->stream);
    return err ? err : largest <= magnitude_limit ? CORE_ERR_OK : CORE_ERR_NON_FINITE;
}

static void quantise(struct trainer *t, const struct train_task *task, const float *start, float *residual,
                     int8_t *update)
{
    hip_zero(t->stream, update, t->elements);  // the gaps between tensors
    for (uint32_t i = 0; i < tensors_count(&t->config); i++) {
        struct tensor tensor = tensors_at(&t->config, i);
        hip_quantise(t->stream, &(struct hip_quantise){.before = start + tensor.offset,
                                                       .after = t->params + tensor.offset,
                                                       .residual = residual + tensor.offset,
                                                       .q = update + tensor.offset,
                                                       .count = tensor.count,
                                                       .exponent = task->exponents[i],
                                                       .limit = compress_limit(task->hyper->bits),
                                                       .decay = task->hyper->residual_decay});
    }
}

// Brings the moments, and the residual where `residual`, to `state`, and waits for these and for what was asked before.
// On an error the state is as it was.
static enum core_err bring_state(struct trainer *t, uint32_t steps, bool residual, struct inner_state *state)
{
    size_t bytes = t->elements * sizeof(float);
    struct inner_state *to = t->may_fail ? &t->arriving : state;
    if (t->may_fail) inner_state_copy(to, state);
    hip_download(t->stream, to->m, t->m, bytes);
    hip_download(t->stream, to->v, t->v, bytes);
    if (residual) hip_download(t->stream, to->residual, t->residual, bytes);
    enum core_err err = hip_stream_wait(t->stream);
    if (err) return err;
    if (t->may_fail) inner_state_copy(state, to);
    state->steps += steps;
    return CORE_ERR_OK;
}

enum core_err trainer_train(struct trainer *trainer, const struct train_task *task, struct inner_state *state,
                            int8_t *update, float *end, struct train_result *result)
{
    struct trainer *t = trainer;
    size_t bytes = t->elements * sizeof(float);
    memset(result, 0, sizeof *result);
    enum core_err err = state ? open_state(t) : CORE_ERR_OK;
    if (err) return err;
    hip_upload(t->stream, t->params, task->params, bytes);
    give_state(t, task->hyper, state);
    err = check_vector(t, t->params);
    if (!err && state) err = check_vector(t, t->residual);
    if (!err) err = take_steps(t, task, state ? state->steps : 0, result);
    if (!err) err = check_vector(t, t->params);
    if (err) return err;
    // Without a state nothing is left over from before: the gradients' room, which is free again, holds nothing.
    if (!state) hip_zero(t->stream, t->grads, bytes);
    float *start = state ? t->start : t->v;
    int8_t *quantised = state ? t->update : (int8_t *)t->m;
    if (t->may_fail) hip_upload(t->stream, start, task->params, bytes);  // a CPU reads the caller's memory
    quantise(t, task, t->may_fail ? start : task->params, state ? t->residual : t->grads, quantised);
    hip_download(t->stream, update, quantised, t->elements);
    if (end) hip_download(t->stream, end, t->params, bytes);
    return state ? bring_state(t, result->steps, true, state) : hip_stream_wait(t->stream);
}

enum core_err trainer_train_local(struct trainer *trainer, const struct train_task *task, struct inner_state *state,
                                  float *params, struct train_result *result)
{
    struct trainer *t = trainer;
    size_t bytes = t->elements * sizeof(float);
    memset(result, 0, sizeof *result);
    enum core_err err = open_state(t);
    if (err) return err;
    hip_upload(t->stream, t->params, params, bytes);
    give_state(t, task->hyper, state);
    err = take_steps(t, task, state->steps, result);
    if (!err) err = check_vector(t, t->params);
    float *before = t->may_fail ? malloc(bytes) : NULL;
    if (!err && t->may_fail && !before) err = CORE_ERR_NO_MEMORY;
    if (!err) {
        if (before) memcpy(before, params, bytes);
        hip_download(t->stream, params, t->params, bytes);
        err = bring_state(t, result->steps, false, state);
        if (err && before) memcpy(params, before, bytes);
    }
    free(before);
    return err;
}
