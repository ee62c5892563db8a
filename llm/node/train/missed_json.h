// Trainers that missed a round of a run with a seed, whose parameters then differ from those of another such run.
// Loop's thread.
#ifndef LLM_NODE_TRAIN_MISSED_JSON_H
#define LLM_NODE_TRAIN_MISSED_JSON_H

#include "llm/node/models/runs.h"

// The names of the run's first members that aren't among `slots`, the cut which led to manifest `round`. The list is
// empty for a run without a seed.
json_t *missed_json(const struct runs *runs, const struct local_run *run, uint64_t round, uint64_t slots);

#endif
