// Plan of a new run as JSON (docs/reference/json.md): its data, model, length and members. Loop's thread.
#ifndef LLM_NODE_TRAIN_PLAN_JSON_H
#define LLM_NODE_TRAIN_PLAN_JSON_H

#include <jansson.h>

struct local_run;
struct peer;
struct run_spec;

// {plan: {..}}, without what only the request tells.
json_t *plan_json(const struct local_run *run);
// Limits of a run whose rounds follow the line; null for other runs.
json_t *plan_line_json(const struct run_spec *spec);
// Bytes that a member sends in a sparse round; null: these members won't have any.
json_t *plan_sparse_json(const struct run_spec *spec);
// The most trainers whose sums can travel; null: that is no limit.
json_t *plan_places_json(const struct run_spec *spec);

#endif
