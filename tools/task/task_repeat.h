// Repeated commands. The peer gives `task run` an unfetched task with the same description, which covers sent files but
// no named ones (task_named_files.h). So the command tells it which tasks are outdated, and tells the user which task
// it got. One thread.
//
// Any changed file outdates a task, unless the task may have written the file itself, or has waited for one that may:
//
//   the file                     the task runs               it has ended
//   is the program or script     outdated                    outdated
//   is new                       followed                    followed, unless all parts have failed
//   is any other                 followed, with a warning    outdated
//
// A task that still waits for another has read nothing, and is followed. A task that was passed over stays outdated.
// The description has the times of the parts' own files. So the peer can't follow a running task that has changed one,
// and the command is refused.
#ifndef TOOLS_TASK_TASK_REPEAT_H
#define TOOLS_TASK_TASK_REPEAT_H

#include "tools/task/task_named_files.h"

// Starts zeroed.
struct task_repeat {
    json_t *outdated;  // by the task's id: the path of a changed file, or ""
    json_t *doubtful;  // the same for tasks that are followed with a warning
};

// `key`: as `repeat_key` of task_run, or "". `versions`: of the command's named files. Returns the exit status, after
// printing an error.
int task_repeat_find(struct call *call, const struct task_command *command, const char *key, json_t *versions,
                     struct task_repeat *r);
void task_repeat_free(struct task_repeat *r);
// Takes the peer's list of equal tasks that it hasn't followed.
void task_repeat_pass_over(const struct call *call, const struct task_repeat *r, const json_t *ids);
// Says that the command follows an earlier task.
void task_repeat_follow(const struct call *call, const struct task_repeat *r, const json_t *task);

#endif
