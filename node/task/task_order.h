// A client's order for a task: a program's words, or built-in code (runs/task/builtin.h) requested as if it were a
// program: `mycel hash {}`, `mycel evaluate MODEL {}`. Loop's thread, except where noted.
#ifndef NODE_TASK_TASK_ORDER_H
#define NODE_TASK_TASK_ORDER_H

#include "runs/task/builtin.h"
#include "node/task/inputs.h"

struct session;
struct task_draft;
struct tasks;

enum { TASK_ORDER_MODEL_WORDS = 256 };

struct task_order {
    uint8_t program[TASK_PROGRAM_MAX];  // the words, each followed by a zero byte
    size_t program_size;
    enum task_builtin builtin;
    uint64_t model[TASK_ORDER_MODEL_WORDS];  // belongs to the parts that have a model (builtin.h)
};

// Fails the session if the order isn't possible.
bool task_order_read(struct tasks *all, struct session *s, struct task_order *o);
// Call it when the files are known: adds those that built-in code needs. USAGE: it can't process these files; errors of
// the store. Any thread.
CORE_MUST_USE enum core_err task_order_finish(struct tasks *all, struct task_draft *d);

#endif
