// The flag --audits, as `task run` and `kernel run` share it (docs/tasks.md).
#ifndef TOOLS_TASK_TASK_AUDITS_H
#define TOOLS_TASK_TASK_AUDITS_H

#include <jansson.h>

#include "tools/cli/verbs.h"

const char *task_audits_check_flags(const struct args *args);           // what is wrong; NULL: nothing
void task_audits_note(const struct output *out, const json_t *audits);  // one line about the peer's `audits`

#endif
