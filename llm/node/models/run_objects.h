// Objects of the store that training runs use: their texts, documents and models. They are deleted with the last run
// or name that refers to them. Loop's thread.
#ifndef LLM_NODE_MODELS_RUN_OBJECTS_H
#define LLM_NODE_MODELS_RUN_OBJECTS_H

#include "llm/node/models/runs.h"

// Does a run other than a public one use this text, or train this model? Or has the model a name?
bool run_objects_is_used(const struct runs *runs, const struct core_hash *object);
// Removes a text or a model's file from the store, unless a run or a name refers to it. True: it was removed.
bool run_objects_release(struct runs *runs, const struct core_hash *object);
// Frees a run that is being removed (node/runs/removed_runs.h), and releases its objects.
void run_objects_remove_run(struct runs *runs, const struct core_hash *run);

#endif
