// Earlier tasks of `task run --after`. The mesh forgets a task soon after its results were fetched, but its record
// (task_record.h) stays for weeks. So the command tells the peer which of them have succeeded. One thread.
#ifndef TOOLS_TASK_TASK_AFTER_H
#define TOOLS_TASK_TASK_AFTER_H

#include "tools/cli/client.h"

// Makes the lists `after` and `succeeded` of the request, which the caller releases. Returns the exit status, after
// printing an error.
int task_after_find(struct call *call, json_t **after, json_t **succeeded);

#endif
