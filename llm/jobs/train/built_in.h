// Functions of the built-in trainer, for its table in built_in.c. runs/train/trainer.h describes each.
#ifndef LLM_JOBS_TRAIN_BUILT_IN_H
#define LLM_JOBS_TRAIN_BUILT_IN_H

#include "llm/jobs/train/model_spec.h"
#include "runs/train/trainer.h"

// ---- model_spec.c ----
void built_in_write_field(struct writer *w, const struct run_spec *spec, enum run_field field);
enum core_err built_in_read_field(struct reader *r, struct run_spec *spec, enum run_field field);
bool built_in_is_sound(const struct run_spec *spec);

// ---- built_in_units.c ----
enum turn_need built_in_need(const struct run *r);
void built_in_advance_unit(struct run *r, struct round *round, uint64_t now_ms, struct outbox *out);
uint64_t built_in_deadline_ms(const struct run *r, bool quorum);
void built_in_complete_commit(const struct run *r, const struct round *round, const struct work_result *result,
                              struct commit *c);
bool built_in_commit_holds(const struct run *r, const struct round *round, const struct commit *c);

#endif
