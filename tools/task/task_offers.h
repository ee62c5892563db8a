// `task run --data`: one step that runs the command on each member's offer (node/steps/command_order.h). It lasts as
// long as this process, and leaves no task, record or object. Both return the exit status. One thread.
#ifndef TOOLS_TASK_TASK_OFFERS_H
#define TOOLS_TASK_TASK_OFFERS_H

#include <limits.h>

#include "tools/task/task_command.h"

int task_offers_check_flags(const struct call *call);  // refuses those that only a task can keep
// `sent`: the names of the files of --send.
int task_offers_run(struct call *call, const struct task_command *command, char (*sent)[NAME_MAX + 1], size_t count);

#endif
