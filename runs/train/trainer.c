#include "runs/train/trainer.h"

#include "core/check.h"

static const struct run_trainer *const trainers[TRAINER_KINDS] = {
    [TRAINER_BUILT_IN] = &built_in_trainer,
    [TRAINER_PROGRAM] = &program_trainer,
};

const struct run_trainer *run_trainer(const struct run_spec *spec)
{
    check(spec->trainer < TRAINER_KINDS);
    return trainers[spec->trainer];
}

bool trainer_of_field(uint32_t tag, enum trainer_kind *kind)
{
    for (*kind = 0; *kind < TRAINER_KINDS && tag < FIELDS_KNOWN; ++*kind)
        if (trainers[*kind]->fields & RUN_FIELD_BIT(tag)) return true;
    return false;
}
