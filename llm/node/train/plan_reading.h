// Fields of a run's plan (docs/reference/json.md) that say how much of the data it reads, and what its seed turned off.
// Pure; any thread.
#ifndef LLM_NODE_TRAIN_PLAN_READING_H
#define LLM_NODE_TRAIN_PLAN_READING_H

#include "llm/node/train/train_plan.h"

// `lesson_tokens`: of a lesson's text, which its training part repeats; 0: it is no lesson. `expected_s`: of the run.
void plan_reading_add(json_t *fields, const struct train_plan *plan, const struct run_spec *spec,
                      const struct dataset *data, uint64_t lesson_tokens, double expected_s);
// Adds `long_rows` and `labels`.
void plan_reading_add_rows(json_t *fields, const struct train_data *data);

#endif
