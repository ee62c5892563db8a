// Taker of a task's results: follows the task, prints its parts' output, puts their files into a folder, records them,
// and ends the task once all have arrived. For `task run`, `task get` and --resume. One thread.
#ifndef TOOLS_TASK_TASK_TAKE_H
#define TOOLS_TASK_TASK_TAKE_H

#include "tools/task/task_repeat.h"
#include "tools/task/task_view.h"

struct task_take {
    struct call *call;
    uint64_t parts;
    const json_t *names;             // task_names.h
    const char *to;                  // the folder for their files
    bool detach, reduces;            // `detach`: it only waits for the id
    bool by_id;                      // the task was named, not given: it stays, whatever happens
    const struct task_watch *watch;  // NULL: the programs' output is printed
    json_t *order;                   // for the task's record (task_record.h), with the key `command`; NULL: no record
    const char *command;
    struct task_repeat repeat;  // of `task run`, if it has looked for outdated tasks
    const bool *skipped;        // by part: its result isn't wanted; NULL: all are
    bool silent;                // nothing goes to stdout
    bool resumes;               // the caller runs the failed parts again
};

// Prepares `to` for the flags of the call. Returns the exit status, after printing an error.
int task_take_prepare(struct task_take *take);
// Reads the peer's answers to `task_run` or `task_follow`. Returns the command's exit status.
int task_take_all(const struct task_take *take, struct client *c);
// The same for a task that exists, and hasn't ended. Sets the fields that the view gives.
int task_take_existing(struct task_take *take, const struct task_view *view);

#endif
