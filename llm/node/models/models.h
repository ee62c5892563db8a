// Models with a name given by this peer's owner: HOME/models/NAME is a JSON object with the root of the model's file in
// the store, and the properties that users and runs need, so that the file needn't be mapped for them. Loop's thread.
#ifndef LLM_NODE_MODELS_MODELS_H
#define LLM_NODE_MODELS_MODELS_H

#include <jansson.h>

#include "core/hash.h"
#include "llm/model/config.h"

enum { MODELS_MAX = 1024, MODEL_TEXT_SIZE = 96 };

struct model_entry {
    struct core_hash root;
    uint64_t size;  // size of its file
    uint64_t parameters;
    struct model_config config;                             // `name` is the model's; no adapter
    char weights[16];                                       // type of most of its weights: "Q4_1"
    char title[MODEL_TEXT_SIZE], licence[MODEL_TEXT_SIZE];  // from its file; "": not stated
    char hub[2 * MODEL_TEXT_SIZE];                          // OWNER/NAME on Hugging Face; "": unknown
};

struct models {
    struct runtime *rt;
    struct model_entry *items;  // sorted by name
    uint32_t count;
};

// Loads the models in the home; unreadable ones are skipped.
void models_load(struct models *all);
void models_close(struct models *all);

const struct model_entry *models_find(const struct models *all, const char *name);
// Adds a model, or assigns its name to another file. TOO_LARGE: there are too many; errors of home_write.
CORE_MUST_USE enum core_err models_put(struct models *all, const struct model_entry *entry);
void models_remove(struct models *all, const char *name);
// Does a name refer to this object?
bool models_has(const struct models *all, const struct core_hash *root);

// A model's name must be valid for model_config, and no preset.
bool model_name_valid(const char *name);
// In the form of docs/reference/json.md.
json_t *model_json(const struct model_entry *entry);

#endif
