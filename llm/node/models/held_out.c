#include "llm/node/models/held_out.h"

#include "llm/model/trainer.h"
#include "llm/node/models/base_models.h"
#include "node/clock.h"
#include "node/compute/devices.h"
#include "llm/node/models/model_kernels.h"

uint64_t work_memory(struct base_models *bases, const struct run_spec *spec, uint32_t windows)
{
    struct model_config c = *spec_model(spec);
    if (windows > c.batch) c.batch = windows;
    return trainer_memory(&c, spec_profile(spec)) + base_models_size(bases, run_spec_frozen(spec));
}

uint64_t work_whole_memory(const struct model_config *model, enum hip_profile profile)
{
    // Beside the trainer: the round's parameters 4, its update 1, the last round's shards and sums 5, others' shards 2.
    // The outer step needs less, since the trainer is closed then.
    enum { BESIDE = 12 };
    return trainer_memory(model, profile) + BESIDE * tensors_elements(model);
}

// ---- losses ----

struct measure_control {
    struct compute *compute;
    const _Atomic bool *cancelled;
    uint64_t until_us;  // 0: no limit
};

static bool go_on(void *context, uint32_t step, uint32_t steps, double loss)
{
    (void)step, (void)steps, (void)loss;
    const struct measure_control *g = context;
    compute_pace(g->compute, g->cancelled);
    return !atomic_load(g->cancelled);
}

static bool late(void *context)
{
    const struct measure_control *g = context;
    return g->until_us && node_clock_us() >= g->until_us;
}

enum core_err work_held_out_loss(struct compute *compute, const struct run_spec *spec, const struct held_out *h,
                                 uint64_t *read, double *loss)
{
    struct trainer *trainer;
    enum hip_profile profile;
    char why[CONFIG_WHY_SIZE];
    if (!hip_profile_of(&spec->kernel_spec, &profile)) return CORE_ERR_UNKNOWN_VERSION;
    enum core_err err = data_check(h->data, spec_model(spec), why);
    if (err) return err;
    err = compute_trainer(compute, spec_model(spec), run_spec_frozen(spec), profile, &trainer);
    if (err) return err;
    struct measure_control control = {compute, h->cancelled, h->most_ms ? node_clock_us() + 1000 * h->most_ms : 0};
    struct held_out_part part = h->part;
    part.enough = late;
    const struct dataset data = data_by_learned(h->data, spec_model(spec), spec->by_learned);
    return compute_judge(compute, trainer_evaluate_part(trainer, h->params, &data, &part, go_on, &control, read, loss));
}
