// Rows of tasks and kernels in the list of work (node/look/work_list.h), and the load that their programs put on this
// peer's devices. Loop's thread.
#ifndef NODE_TASK_TASK_ROWS_H
#define NODE_TASK_TASK_ROWS_H

#include "node/look/work_list.h"
#include "node/task/tasks.h"

void task_rows_list(const struct tasks *all, struct work_list *l);
// Tells tasks of parts that wait for a slot, and sets each device's `programs`.
// It measures nothing while no part is here.
void task_rows_second(struct tasks *all);

#endif
