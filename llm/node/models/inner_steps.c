#include "llm/node/models/inner_steps.h"

#include <unistd.h>

#include "core/check.h"
#include "core/philox.h"
#include "core/signed.h"
#include "llm/jobs/train/model_spec.h"
#include "node/compute/compute.h"
#include "llm/node/models/model_kernels.h"

struct step_control {
    struct compute *compute;
    const _Atomic bool *cancelled, *hurried;
    const struct inner_steps *steps;
    struct hash_state trace;
};

static bool go_on(void *context, uint32_t step, uint32_t steps, double loss)
{
    struct step_control *g = context;
    if (g->steps->step) g->steps->step(g->steps->step_context);
    uint8_t bytes[8];
    struct writer w = writer_over(bytes, sizeof bytes);
    write_f64(&w, loss);
    hash_add(&g->trace, bytes, w.size);
    if (step < steps) compute_pace(g->compute, g->cancelled);
    return !atomic_load(g->cancelled);
}

static bool preparing(void *context)
{
    const struct step_control *g = context;
    compute_pace(g->compute, g->cancelled);
    return !atomic_load(g->cancelled);
}

static bool hurried(void *context)
{
    const struct step_control *g = context;
    return g->hurried && atomic_load(g->hurried);
}

enum core_err inner_steps_take(struct inner_steps *s, struct compute *compute, struct train_result *result)
{
    const struct run_spec *spec = s->spec;
    struct trainer *trainer;
    enum hip_profile profile;
    check(s->cancelled);
    if (!hip_profile_of(&spec->kernel_spec, &profile)) return CORE_ERR_UNKNOWN_VERSION;
    enum core_err err = compute_trainer(compute, spec_model(spec), run_spec_frozen(spec), profile, &trainer);
    if (err) return err;
    struct step_control control = {.compute = compute, .cancelled = s->cancelled, .hurried = s->hurried, .steps = s};
    s->enough = hurried;
    s->preparing = preparing;
    hash_begin(&control.trace);
    err = compute_judge(compute, inner_steps_by(s, trainer, go_on, &control, result));
    if (!err) hash_add(&control.trace, &result->gradient_norm, sizeof result->gradient_norm);
    // The sums and the outer step need the memory of a whole model's gradients and moments.
    if (run_spec_is_large(spec) && !compute->place.gpu) compute_leave(compute, NULL, NULL);
    s->trace = hash_end(&control.trace);
    return err;
}

enum core_err inner_steps_pretend(struct inner_steps *s, uint32_t step_ms, struct train_result *result)
{
    const struct run_spec *spec = s->spec;
    const uint32_t dealt = spec->epochs.count ? s->share.steps : s->steps.count;
    *result = (struct train_result){.loss = 1, .weight = (uint64_t)s->windows * spec_model(spec)->context};
    do {
        usleep((useconds_t)(UINT64_C(1000) * step_ms * s->windows / spec_model(spec)->batch));
        if (atomic_load(s->cancelled)) return CORE_ERR_INTERRUPTED;
    } while (++result->steps < (s->most ? s->most : dealt) && !atomic_load(s->hurried));
    result->tokens = result->weight * result->steps;
    struct rng rng = rng_from(s->round, s->slot);
    for (int8_t *block = s->update; block < s->update + spec->elements; block += TENSORS_ALIGN) {
        const uint64_t bits = rng_u64(&rng);
        for (uint32_t i = 0; i < TENSORS_ALIGN; i++) block[i] = (int8_t)(2 * (int)(bits >> i & 7) - 7);
    }
    s->trace = hash_bytes(s->update, TENSORS_ALIGN);
    return CORE_ERR_OK;
}

void inner_steps_spoil(const struct inner_steps *s)
{
    int8_t *element = s->update + tensors_at(spec_model(s->spec), 3).offset;
    *element += *element > 0 ? -1 : 1;
}
