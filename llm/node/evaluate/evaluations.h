// Evaluations: the kind of a task's parts in which a model reads a file (node/task/builtin.h), and the scoring of
// runs by such tasks. Loop's thread, except where noted.
#ifndef LLM_NODE_EVALUATE_EVALUATIONS_H
#define LLM_NODE_EVALUATE_EVALUATIONS_H

#include "llm/node/models/model_choice.h"
#include "node/parts.h"
#include "node/task/builtin.h"

struct evaluations {
    const struct work_parts *parts;
    struct run_scoring *scorings;  // run_scores.h
};

// ---- model_order.c; the first two as in struct model_parts ----
bool model_order_choose(struct tasks *all, struct session *s, const char *name, struct task_order *o);
CORE_MUST_USE enum core_err model_order_send(struct tasks *all, struct task_draft *d);
// The order `mycel score NAME {}`. `run`: the one in whose folder the model's parameters are, if it has any.
void model_order_score(struct task_order *o, const struct model_choice *model, const struct core_hash *run,
                       const char *name);
// The order's model as its workers would read it; free it also after an error. NO_MEMORY, errors of snapshot_load. Any
// thread.
CORE_MUST_USE enum core_err model_order_load(struct tasks *all, const struct task_order *o, struct model_sent **out);

// ---- model_parts.c, as in struct model_parts ----
void model_part_read_model(struct task *t);
void model_part_start(struct task_part *p);

#endif
