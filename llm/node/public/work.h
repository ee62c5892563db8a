// The work of public_work.h, for stewards and guests alike. Each kind is a sequence of a task's stages (task.h). Loop's
// thread.
#ifndef LLM_NODE_PUBLIC_WORK_H
#define LLM_NODE_PUBLIC_WORK_H

#include "llm/node/public/task.h"

// Starts the work of one EFFECT_WORK. The run's role gets the result, perhaps before this returns.
void public_work_start(struct public_run *run, struct slice payload);

// ---- one file each ----
void public_inputs_start(struct public_task *t);
void public_train_start(struct public_task *t);
void public_sum_start(struct public_task *t);

// ---- work_shards.c ----
// Gets the shards of the request's round into the store.
void public_task_get_shards(struct public_task *t, public_stage *then);
// On a guest: starts to fetch those of the next round, in a task of its own.
void public_task_fetch_ahead(const struct public_task *t);
// On a steward: gets all of them, by the list of `t->text`.
void public_task_get_all_shards(struct public_task *t, public_stage *then);

// ---- work_model.c ----
// Gets the model of the request's round into the store, and except for a MODEL also into `t->model`.
void public_task_get_model(struct public_task *t, public_stage *then);
// Gives up the run's reference to `t->model`, so that a step needs no copy of it.
void public_task_claim_model(struct public_task *t);
// On a worker: applies a step to that model, or to a copy if others hold it. `t->made` is the result.
CORE_MUST_USE enum core_err public_task_apply_step(struct public_task *t, struct slice step);
// Makes `t->made` the task's model, and the run's latest.
void public_task_adopt_model(struct public_task *t);

#endif
