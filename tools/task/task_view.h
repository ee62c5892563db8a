// A task as the commands that take its id see it: the peer's description, with its record and its parts' names. After
// the peer has removed an ended task, the record stands in for it. One thread.
#ifndef TOOLS_TASK_TASK_VIEW_H
#define TOOLS_TASK_TASK_VIEW_H

#include "tools/task/task_record.h"

struct task_view {
    json_t *task, *names;
    struct task_record record;
    bool removed;  // the peer doesn't have it, or isn't running
    uint64_t parts;
};

// Returns the exit status, after printing an error. Close the view also then.
int task_view_open(struct call *call, const char *id, struct task_view *v);
void task_view_close(struct task_view *v);
json_t *task_view_request(const char *id);  // the fields of a `task_follow` whose results get into no JSON output
// Sends `task_follow` with these further `fields`, which it takes. `take` gets each answer, and returns false to stop.
int task_view_follow(struct call *call, const struct task_view *v, json_t *fields,
                     bool (*take)(void *context, json_t *answer), void *context);

#endif
