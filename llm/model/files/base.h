// A pretrained model in a GGUF file: its configuration and its frozen weights. A file is opened only if it has all
// tensors of its architecture, with sizes that match each other and the tokenizer. The bytes must outlive the base. An
// open base is immutable: any number of threads may read it.
#ifndef LLM_MODEL_FILES_BASE_H
#define LLM_MODEL_FILES_BASE_H

#include "core/bytes.h"
#include "core/error.h"
#include "llm/model/config.h"
#include "llm/model/files/gguf.h"
#include "llm/model/files/draft_layer.h"
#include "llm/model/weights.h"

struct model_base;

// UNSUPPORTED for an architecture or an option that this program can't compute, otherwise as gguf_open; `why`
// (CONFIG_WHY_SIZE bytes) gets the reason and its place.
CORE_MUST_USE enum core_err model_base_open(struct model_base **out, struct slice file, char *why);
// The same, but it also opens a blank model (blank.h), whose weights nothing may read.
CORE_MUST_USE enum core_err model_base_open_any(struct model_base **out, struct slice file, char *why);
bool model_base_is_blank(const struct model_base *base);
void model_base_close(struct model_base *base);  // NULL is fine

// Checks that an adapter for `trained` fits this model. Call it before using both together, because a run's description
// can combine any model with any sizes. MALFORMED, with `why`.
CORE_MUST_USE enum core_err model_base_fits(const struct model_base *base, const struct model_config *trained,
                                            char *why);

// `context` is the model's maximum text length, `batch` 1, and there is no adapter.
const struct model_config *model_base_config(const struct model_base *base);
const struct model_weights *model_base_weights(const struct model_base *base);
// Its draft layer (multi-token prediction); NULL: it has none.
const struct draft_layer *model_base_next(const struct model_base *base);
const struct gguf *model_base_file(const struct model_base *base);  // contains the tokenizer's keys

#endif
