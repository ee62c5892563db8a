// A client's order for a task: a program's words, or built-in code (jobs/task/builtin.h) requested as if it were a
// program: `mycel hash {}`, `mycel evaluate MODEL {}`. Loop's thread, except where noted.
#ifndef NODE_TASK_TASK_ORDER_H
#define NODE_TASK_TASK_ORDER_H

#include "jobs/task/builtin.h"
#include "node/models/model_choice.h"
#include "node/task/inputs.h"

struct model_sent;
struct session;
struct task_draft;
struct tasks;

struct task_order {
    uint8_t program[TASK_PROGRAM_MAX];  // the words, each followed by a zero byte
    size_t program_size;
    enum task_builtin builtin;
    struct model_choice model;  // model for an evaluation; for a run:
    struct core_hash run, kernel_spec;
};

// Fails the session if the order isn't possible.
bool task_order_read(struct tasks *all, struct session *s, struct task_order *o);
// The order `mycel score NAME {}`. `run`: the one in whose folder the model's parameters are, if it has any.
void task_order_score(struct task_order *o, const struct model_choice *model, const struct core_hash *run,
                      const char *name);
// The order's model as its workers would read it; free it also after an error. NO_MEMORY, errors of snapshot_load. Any
// thread.
CORE_MUST_USE enum core_err task_order_load(struct tasks *all, const struct task_order *o, struct model_sent **out);
// Call it when the files are known: adds those that built-in code needs. USAGE: it can't process these files; errors of
// the store. Any thread.
CORE_MUST_USE enum core_err task_order_finish(struct tasks *all, struct task_draft *d);

#endif
