// Names of runs as aliases for their model: programs and the chat page can ask for "krume" as for a model, and `serve
// krume` serves the model that the run trained. If several runs have the name, the owner's latest counts, else the
// latest of the others. Loop's thread.
#ifndef LLM_NODE_SERVE_RUN_ALIASES_H
#define LLM_NODE_SERVE_RUN_ALIASES_H

#include "llm/node/serve/http/api.h"

struct serving;

// Finds the run with that name and the model that it trained, which must have a name here. False: there is none.
bool run_aliases_find(const struct serving *all, const char *name, struct run_alias *out);
// Tells the API which runs it can answer with, if that has changed.
void run_aliases_tell(struct serving *all);

#endif
