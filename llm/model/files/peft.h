// LoRA adapter in PEFT's files, adapter_config.json and adapter_model.safetensors, to be merged into its base model.
// Each tensor of the file must be a factor of one of the base's matrices, so nothing of the adapter is lost unnoticed.
// The input is untrusted. Pure; any thread once it is open.
#ifndef LLM_MODEL_FILES_PEFT_H
#define LLM_MODEL_FILES_PEFT_H

#include "core/error.h"
#include "llm/model/files/tensor_names.h"

enum { PEFT_NAME = 128 };

struct peft;

// PEFT's name for the factor 'A' or 'B' of a matrix.
void peft_factor_name(const struct place *place, char factor, char out[PEFT_NAME]);

// `factors` must outlive it. With `why`: UNSUPPORTED for more than plain LoRA, MALFORMED for another base's. NO_MEMORY.
CORE_MUST_USE enum core_err peft_open(struct peft **out, struct slice settings, struct slice factors,
                                      const struct model_config *base, char *why);
void peft_close(struct peft *peft);  // NULL is fine

bool peft_changes(const struct peft *peft, const struct place *place);
// Adds the adapter to a row of the matrix, in the order that forward passes use.
void peft_add_row(const struct peft *peft, const struct place *place, uint32_t row, float *out);

#endif
