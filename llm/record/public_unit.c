#include "llm/record/public_unit.h"

#include "core/check.h"
#include "llm/jobs/train/model_spec.h"
#include "llm/model/tensors.h"

struct inner_steps public_unit_steps(const struct public_unit *unit)
{
    const struct run_spec *training = &unit->spec->training;
    const uint32_t count = training->hyper.inner_steps;
    check(unit->unit < PUBLIC_UNITS_MAX && unit->rounds > 0);
    // The rate follows the outer steps, not the rounds: a round without a counted unit teaches nothing.
    const struct round_steps steps = {.first = (uint64_t)unit->model->trained * count,
                                      .total = (uint64_t)unit->rounds * count,
                                      .count = count,
                                      .ramp = training->ramp};
    return (struct inner_steps){.spec = training,
                                .data = unit->data,
                                .round = unit->round,
                                .steps = steps,
                                .slot = unit->unit,
                                .windows = spec_model(training)->batch,
                                .params = unit->params,
                                .exponents = unit->model->exponents,
                                .update = unit->update};
}

struct public_result public_unit_result(const struct public_unit *unit, const struct train_result *trained)
{
    const struct run_spec *training = &unit->spec->training;
    check(trained->steps == training->hyper.inner_steps);
    return (struct public_result){.update = tensors_hash_update(spec_model(training), unit->update, NULL),
                                  .loss = trained->loss};
}
