// Built-in parts (runs/task/builtin.h), which need no sandbox. Files are hashed by a worker. Parts in which a model
// reads a file are a kind that the application registers. Results are reported at once. Loop's thread, except where
// noted.
#ifndef NODE_TASK_BUILTIN_H
#define NODE_TASK_BUILTIN_H

#include "runs/task/builtin.h"

struct model_sent;
struct session;
struct task;
struct task_draft;
struct task_order;
struct task_part;
struct tasks;

// The kind of parts that have a model (task_builtin_has_model).
struct model_parts {
    // ---- on the peer that gives the task ----
    // Fills order->model with the model of this name; fails the session otherwise.
    bool (*choose)(struct tasks *all, struct session *s, const char *name, struct task_order *order);
    // Adds the model to the files that every part gets. Errors of the store. Any thread.
    enum core_err (*send)(struct tasks *all, struct task_draft *d);
    // ---- on a worker ----
    void (*read)(struct task *t);  // reads the task's model, which has arrived as a file, and calls task_prepared
    void (*start)(struct task_part *p);
    void (*free)(struct model_sent *model);
};

// Result of a part. If it failed, the cause is the file (`fault`), or this peer (`err`).
struct builtin_outcome {
    struct task_sum sum;
    enum task_builtin_fault fault;
};

// Number of such parts that this peer takes at a time; 0: its owner lends nothing, or its program lacks the kind.
uint32_t builtin_slots(const struct tasks *all, enum task_builtin what);
void builtin_start(struct task_part *p);            // call it when its file has arrived
int builtin_open_input(const struct task_part *p);  // any thread
// Ends the part, and frees it. `o` may be NULL after an error.
void builtin_report(struct task_part *p, enum core_err err, const struct builtin_outcome *o);

#endif
