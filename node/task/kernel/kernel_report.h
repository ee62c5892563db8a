// Reports about a kernel's task for clients (docs/reference/json.md, kernel). Loop's thread.
#ifndef NODE_TASK_KERNEL_KERNEL_REPORT_H
#define NODE_TASK_KERNEL_KERNEL_REPORT_H

#include <jansson.h>

#include "node/task/tasks.h"

// "kernel primes over 1000000000". False: the program is no kernel.
bool kernel_report_title(struct slice program, char *out, size_t size);
// The totals so far, as a line of text; null if they are large or invalid.
json_t *kernel_report_preview(const struct task_spec *spec, struct slice total);
// Adds them as `totals`, an aggregate in hex digits, if the task is a kernel and they are small.
void kernel_report_progress(const struct job *job, json_t *progress);
// For each device with a result that counts: its peer, its name, its parts, their blocks and their seconds.
json_t *kernel_report_devices(const struct tasks *all, const struct job *job);
// "count = 664579", if each of the kernel's totals is one number; else NULL.
json_t *kernel_report_numbers(struct slice program, struct slice total);

#endif
