// The verb train in a public mesh, where it proposes a public run (runs/train/public/). Loop's thread.
#ifndef LLM_NODE_TRAIN_TRAIN_PUBLIC_H
#define LLM_NODE_TRAIN_TRAIN_PUBLIC_H

#include "llm/node/train/train_plan.h"
#include "node/parts.h"

struct session;

// Does the request fit the mesh, whether that is public or private? Fails the session otherwise.
bool train_public_allows(const struct work_parts *p, struct session *s, const struct train_request *r);
// Finds the finished public run that the request continues, and sets `from`, `from_round` and `params` of `spec`. The
// result lives until the next event. NULL: the session has failed.
const struct run_spec *train_public_parent(const struct work_parts *p, struct session *s, const struct train_request *r,
                                           struct run_spec *spec);
// Changes an ordinary run's plan so that every unit is the same work on every machine. False: the session has failed.
bool train_public_plan(const struct work_parts *p, struct session *s, const struct train_request *r,
                       struct run_spec *spec, struct train_plan *plan);
// Puts the run to the stewards' vote, unless the request is a dry run, and ends the session with its plan. Errors of
// drivers_propose, with details in `why` (CONFIG_WHY_SIZE bytes).
CORE_MUST_USE enum core_err train_public_propose(struct work_parts *p, struct session *s, const struct train_request *r,
                                                 const struct run_spec *training, char *why);

#endif
