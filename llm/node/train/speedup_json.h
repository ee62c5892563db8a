// A run's speed-up (runs/train/speedup.h) as JSON (docs/reference/json.md); null where it is unknown. Loop's
// thread.
#ifndef LLM_NODE_TRAIN_SPEEDUP_JSON_H
#define LLM_NODE_TRAIN_SPEEDUP_JSON_H

#include "llm/node/models/runs.h"
#include "runs/train/speedup.h"

json_t *speedup_plan_json(const struct run_spec *spec, double step_s);
// Of the last few rounds up to `round`; after the run's last round, of all.
json_t *speedup_json(const struct runs *runs, const struct local_run *run, uint64_t round);
// Of the last rounds up to `last`.
struct member_speeds speedup_recent_speeds(const struct peer *peer, const struct local_run *run, uint64_t last);

#endif
