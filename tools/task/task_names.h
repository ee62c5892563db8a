// Names of a task's parts, as people see them. One thread.
#ifndef TOOLS_TASK_TASK_NAMES_H
#define TOOLS_TASK_TASK_NAMES_H

#include "tools/task/task_parts.h"

// They are a JSON object, since a task's record keeps them: {"names", "numbers"}, each a list by part, or
// {"first", "digits"} for a range. `numbers` are those of {#}, if they aren't the parts' places.
json_t *task_names_of_parts(const struct task_parts *parts);
// From the peer's description of a task; fetches its list of inputs. If that was deleted with the task, the parts are
// named "#1", "#2". Returns the exit status; `*names` is the caller's also after an error.
int task_names_fetch(struct call *call, const json_t *task, json_t **names);

// Returns the name unchanged. It may point into `number`.
const char *task_names_get(const json_t *names, uint64_t part, char number[TEXT_SIZE]);
uint64_t task_names_number(const json_t *names, uint64_t part);

#endif
