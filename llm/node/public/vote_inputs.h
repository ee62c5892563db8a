// A steward's preparation for its vote on a run: it fetches and checks all the run's inputs first, so that a quorum can
// train without the proposer. Loop's thread.
#ifndef LLM_NODE_PUBLIC_VOTE_INPUTS_H
#define LLM_NODE_PUBLIC_VOTE_INPUTS_H

#include <stdbool.h>

#include "core/bytes.h"

struct session;

// As `public_prepare` of node/voted_runs.h; `own` is the struct public_runs.
bool vote_inputs_prepare(void *own, struct session *s, struct slice description, bool is_first);

#endif
