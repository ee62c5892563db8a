#include "bench/rounds.h"

#include <stdlib.h>
#include <string.h>

#include "llm/model/tensors.h"

enum core_err bench_rounds_open(struct bench_rounds *r, struct hip_device *device, const struct model_config *config,
                                const struct model_weights *frozen, char *why)
{
    r->elements = tensors_elements(config);
    r->params = calloc(r->elements, (r->trainers ? 4 : 1) * sizeof *r->params);
    if (!r->params) return CORE_ERR_NO_MEMORY;
    if (r->trainers) {
        r->own = r->params + r->elements;
        r->change = r->own + r->elements;
        r->momentum = r->change + r->elements;
    }
    const enum core_err err = inner_state_open(&r->state, config);
    return err ? err : trainer_open(&r->trainer, device, config, frozen, HIP_PROFILE_REPRO_FP32, 0, why);
}

void bench_rounds_close(struct bench_rounds *r)
{
    trainer_close(r->trainer);
    inner_state_close(&r->state);
    free(r->params);
}

void bench_rounds_begin(struct bench_rounds *r, const struct model_config *config, uint64_t seed)
{
    tensors_init(config, seed, r->params);
    inner_state_reset(&r->state);
    if (r->momentum) memset(r->momentum, 0, r->elements * sizeof *r->momentum);
}

static enum core_err take_round(struct bench_rounds *r, struct train_task task)
{
    struct train_result result;
    if (!r->trainers) return trainer_train_local(r->trainer, &task, &r->state, r->params, &result);
    memset(r->change, 0, r->elements * sizeof *r->change);
    for (task.slot = 0; task.slot < r->trainers; task.slot++) {
        memcpy(r->own, r->params, r->elements * sizeof *r->own);
        inner_state_reset(&r->state);
        const enum core_err err = trainer_train_local(r->trainer, &task, &r->state, r->own, &result);
        if (err) return err;
        for (size_t i = 0; i < r->elements; i++) r->change[i] += (r->params[i] - r->own[i]) / (float)r->trainers;
    }
    for (size_t i = 0; i < r->elements; i++) {
        r->momentum[i] = task.hyper->outer_momentum * r->momentum[i] + r->change[i];
        r->params[i] -= task.hyper->outer_rate * (r->change[i] + task.hyper->outer_momentum * r->momentum[i]);
    }
    return CORE_ERR_OK;
}

enum core_err bench_rounds_take(struct bench_rounds *r, struct train_task *task, uint64_t end)
{
    enum core_err err = CORE_ERR_OK;
    for (; task->first_step < end && !err; task->first_step += task->steps) {
        task->round++;
        err = take_round(r, *task);
    }
    return err;
}
