// The fields that the plans of private and public runs share (docs/reference/json.md). Pure; any thread.
#ifndef LLM_RECORD_RUN_PLAN_H
#define LLM_RECORD_RUN_PLAN_H

#include <jansson.h>

struct run_spec;

// Sets `source`, `licence`, `shards`, `optimizer` and `continues`.
void run_plan_add_data(json_t *plan, const struct run_spec *spec);

#endif
