#include "llm/record/inner_steps.h"

#include "core/check.h"
#include "llm/jobs/train/model_spec.h"

enum core_err inner_steps_by(const struct inner_steps *s, struct trainer *trainer, trainer_hook *hook, void *context,
                             struct train_result *result)
{
    const struct run_spec *spec = s->spec;
    char why[CONFIG_WHY_SIZE];
    check(s->params && s->update && (s->state || !run_spec_carries(spec)));
    check(!s->data->list.size);
    // The run's creator chose the text: it may be too short, or for another model.
    enum core_err err = data_check(s->data, spec_model(spec), why);
    if (err) return err;
    if (spec_retention(spec)->general && !retention_fits(spec_retention(spec), s->data, spec_model(spec)))
        return CORE_ERR_MALFORMED;
    if (data_packed(s->data, spec_model(spec)) && !spec->packed) return CORE_ERR_MALFORMED;
    if (spec->epochs.count && spec->epochs.windows != data_windows(s->data, spec_model(spec)))
        return CORE_ERR_MALFORMED;
    if (s->state && !spec->hyper.carry_state) inner_state_reset_moments(s->state);
    const struct dataset data = data_by_learned(s->data, spec_model(spec), spec->by_learned);
    struct hyper_parameters hyper = spec->hyper;
    hyper.bits = run_spec_update_bits(spec, s->sparse);
    struct train_task task = {.params = s->params,
                              .data = &data,
                              .retention = *spec_retention(spec),
                              .seed = spec->seed,
                              .round = (uint32_t)s->round,
                              .slot = s->slot,
                              .windows = s->windows,
                              .steps = s->steps.count,
                              .most = s->most,
                              .first_step = s->steps.first,
                              .total_steps = s->steps.total,
                              .ramp = s->steps.ramp,
                              .hyper = &hyper,
                              .exponents = s->exponents,
                              .hook = hook,
                              .hook_context = context,
                              .enough = s->enough,
                              .preparing = s->preparing};
    if (spec->epochs.count) {
        task.share = &s->share;
        task.first_step = s->share.first_step;
        task.total_steps = s->share.total_steps;
        if (!task.most || task.most > s->share.steps) task.most = s->share.steps;
    }
    return trainer_train(trainer, &task, s->state, s->update, NULL, result);
}
