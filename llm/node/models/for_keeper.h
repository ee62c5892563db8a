// Objects of runs and models that the mesh's store should keep (node/store/keeper.h). Loop's thread.
#ifndef LLM_NODE_MODELS_FOR_KEEPER_H
#define LLM_NODE_MODELS_FOR_KEEPER_H

#include "core/effect.h"
#include "node/store/keeper.h"

// ---- for_jobs.c ----
void keeper_request(struct keeper *k, const struct keep_request *request);  // EFFECT_KEEP
// releases objects that no run on this peer has any more
void keeper_jobs_over(struct keeper *k);
extern const struct keeper_runs keeper_of_runs;

// ---- for_models.c ----
void keeper_models(struct keeper *k);  // announces models that have a name here, and withdraws others
// Withdraws the announcement of a model that has lost its name, also one that is still being written.
void keeper_model_let_go(struct keeper *k, const struct core_hash *root, const char *name);

#endif
