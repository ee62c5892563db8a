// The meaning of a run's record (runs/ledger/record/record.h): its entries are the run's description and every decided
// value. story.c checks them and reports their content. One thread at a time.
#ifndef LLM_RECORD_STORY_H
#define LLM_RECORD_STORY_H

#include <jansson.h>

#include "runs/ledger/record/record.h"
#include "llm/jobs/train/model_spec.h"
#include "runs/train/history.h"

// Checks all entries in order and reports them (docs/reference/json.md). VERIFY_FAILED, with the first error and its
// height in `why`; NO_MEMORY.
CORE_MUST_USE enum core_err record_tell(const struct record *r, json_t **story, char why[RECORD_WHY_SIZE]);
json_t *record_claims_json(const struct run_claims *claims);

// One trainer's part of a round, as it stands in the record.
struct record_unit {
    struct run_spec spec;
    struct manifest manifest;  // the manifest that the round started from
    struct commit commit;
    struct slice signed_commit;       // the trainer's signed commit; lives as long as the record
    const struct core_hash *tensors;  // roots of the committed update's tensors, ..
    uint32_t tensor_count;            // .. 0: not known
};
// Finds the unit of round `round` (from 1 on) and of a slot; -1: the first that can be replayed. NOT_FOUND.
CORE_MUST_USE enum core_err record_unit_find(const struct record *r, uint64_t round, int slot,
                                             struct record_unit *unit);
// NULL: the units of such a run can be replayed, given their objects; else the reason why not.
const char *record_run_lacks(const struct run_spec *spec);
// NULL: the unit can be replayed with the available objects; else the reason why not.
const char *record_unit_lacks(const struct record *r, const struct run_spec *spec, const struct core_hash *params,
                              const struct commit *commit);

#endif
