// Tags of the fields in a run's description (run_spec.h).
#ifndef RUNS_TRAIN_RUN_FIELDS_H
#define RUNS_TRAIN_RUN_FIELDS_H

#include "runs/description.h"

// These numbers never change; docs/specs/run-format.md lists them.
enum run_field {
    FIELD_MODEL = 1,
    FIELD_HYPER,
    FIELD_SEED,
    FIELD_DATASET,
    FIELD_PARAMS,
    FIELD_OUTER,
    FIELD_KERNELS,
    FIELD_ELEMENTS,
    FIELD_ROUNDS,
    FIELD_DEADLINE,
    FIELD_VAL_EVERY,
    FIELD_VAL_WINDOWS,
    FIELD_FAULT_MODEL,
    FIELD_MEMBERS,
    FIELD_EXPONENTS,
    FIELDS_NEEDED,  // all fields above are required
    FIELD_TIME = FIELDS_NEEDED,
    FIELD_FROM,
    FIELD_RAMP,
    FIELD_BASE,
    FIELD_OWN_TEXT,
    FIELD_SUMS,
    FIELD_AUDITS,
    FIELD_WINDOWS,
    FIELD_CHOICE,
    FIELD_HURRIES,
    FIELD_YIELDS,
    FIELD_RETENTION,
    FIELD_LINE,
    FIELD_PACKED = 30,
    FIELD_EPOCHS,
    FIELD_PROGRAM,  // in place of FIELD_MODEL and FIELD_EPOCHS
    FIELD_SPARSE,
    FIELD_PROGRAM_RULES,
    FIELD_JURY,
    FIELD_FIRST_AUDITS,
    FIELD_MUON,
    FIELD_BLANK,
    FIELD_DATA_SHARDS,
    FIELDS_KNOWN,
    FIELD_NAME = DESCRIPTION_SHOWN + 1,
    FIELD_HELD_OUT,
    FIELD_CLAIMS,
    FIELD_WEIGHT,
    FIELD_DOCUMENTS,
};

#define RUN_FIELD_BIT(tag) (UINT64_C(1) << (tag))  // below FIELDS_KNOWN

#endif
