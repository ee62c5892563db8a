// Support check of a model before its weights are fetched. Pure; any thread.
#ifndef LLM_MODEL_FILES_SUPPORT_CHECK_H
#define LLM_MODEL_FILES_SUPPORT_CHECK_H

#include "core/bytes.h"
#include "core/error.h"

// From a folder's config.json. UNSUPPORTED, MALFORMED with `why` (CONFIG_WHY_SIZE bytes).
CORE_MUST_USE enum core_err support_check_config(struct slice text, char *why);
// From its architecture in GGUF files (general.architecture).
CORE_MUST_USE enum core_err support_check_architecture(const char *name, char *why);

#endif
