// A model from a record's objects: its parameters as a flat vector, and as files for other programs. Pure; any thread.
#ifndef LLM_RECORD_RECORD_EXPORT_H
#define LLM_RECORD_RECORD_EXPORT_H

#include "llm/jobs/train/model_spec.h"
#include "llm/model/files/export.h"

// Has an object with these bytes the size of the run's parameters?
bool record_params_fit(const struct run_spec *spec, struct slice bytes);
// Copies the object into a zeroed flat vector. VERIFY_FAILED: its parts aren't the model's tensors.
CORE_MUST_USE enum core_err record_params_read(const struct run_spec *spec, const struct core_hash *root,
                                               struct slice bytes, float *params);
// The parts of the object for a flat vector, or with `is_packed` for tensors without padding. Returns their number.
uint32_t record_params_parts(const struct run_spec *spec, const void *params, bool is_packed,
                             struct slice parts[CONFIG_TENSORS_MAX]);

struct record_model {
    const struct run_spec *spec;
    const struct core_hash *run;
    uint64_t round;       // the rounds that had closed
    const float *params;  // a flat vector
    struct slice base;    // the pretrained model's file, if the run has one
};
// Errors and `why` as for export_model.
CORE_MUST_USE enum core_err record_model_export(const struct record_model *model, enum export_form form,
                                                enum hip_weight_type type, const struct export_sink *sink, char *why);

#endif
