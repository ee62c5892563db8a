// Files as a task's parts: finds them, and names them for the program's folder. One thread.
#ifndef TOOLS_TASK_TASK_FILES_H
#define TOOLS_TASK_TASK_FILES_H

#include "tools/task/task_parts.h"

// Fills `count`, `paths` and `names` with the files of every --each and --files. Returns the exit status, after
// printing an error.
int task_files_find(struct call *call, struct task_parts *parts);

#endif
