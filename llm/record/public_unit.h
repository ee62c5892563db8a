// A unit of a public run: the built-in trainer's inner steps from a round's model, on the windows that the round's and
// the unit's numbers draw, with fresh moments. Guests, stewards and readers of a record all compute it here, so equal
// inputs give them equal bits. Pure; any thread.
#ifndef LLM_RECORD_PUBLIC_UNIT_H
#define LLM_RECORD_PUBLIC_UNIT_H

#include "llm/record/inner_steps.h"
#include "runs/train/public/public_manifest.h"

// All of it must outlive the steps.
struct public_unit {
    const struct public_spec *spec;
    const struct public_model *model;  // of the manifest that opened the round
    uint32_t rounds;                   // public_rounds of that manifest
    uint64_t round;
    uint32_t unit;               // below PUBLIC_UNITS_MAX
    const float *params;         // that `model` names, as a flat vector
    const struct dataset *data;  // with both indices, unless its tokens are bytes
    int8_t *update;              // output: training.elements values
};

// The steps for inner_steps_by, or for inner_steps_take once `cancelled` is set. Leave `hurried` and `enough` NULL,
// since a unit has all its steps.
struct inner_steps public_unit_steps(const struct public_unit *unit);
// The result after those steps. Its root is that of the store's object with one part for each tensor of the update,
// without padding.
struct public_result public_unit_result(const struct public_unit *unit, const struct train_result *trained);

#endif
