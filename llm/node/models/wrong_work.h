// Wrong work in the runs that this peer knows (runs/train/taint.h): its report, the refusal to hand out such a model,
// and the latest clean round, from which a user can go on. A run that continues another one inherits the wrong work in
// the round that it began with, if this peer knows that run.
//
//   HOME/runs/RUN/clean-ROUND   a hard link to that round's parameters (snapshot.h). It stays until the run is removed
//
// Loop's thread.
#ifndef LLM_NODE_MODELS_WRONG_WORK_H
#define LLM_NODE_MODELS_WRONG_WORK_H

#include "llm/node/models/runs.h"

struct session;

// The run's `wrong_work` (docs/reference/json.md); NULL: it has none.
json_t *wrong_work_json(struct runs *runs, const struct run_status *status);
// Has the request's user accepted wrong work (--allow-wrong-work)?
bool wrong_work_allowed(const struct session *s);
// Are the parameters of that round clean, or has the user accepted them? Otherwise it fails the session, and offers
// `way`, such as "--allow-wrong-work". `run` may be NULL, for a model that no run has trained.
bool wrong_work_check(struct runs *runs, struct session *s, const struct local_run *run, uint64_t round,
                      const char *way);
// Keeps the latest clean round once the run has wrong work; cheap.
void wrong_work_watch(struct runs *runs, struct local_run *run, const struct run_status *status);

#endif
