// The notes below the tables of `task ls` and `job ls`, with the reasons why their rows wait.
#ifndef TOOLS_LOOK_WORK_CAUSES_H
#define TOOLS_LOOK_WORK_CAUSES_H

#include "tools/cli/output.h"

// A row's `waiting` is a text, or an object with a `cause`.
void work_say_causes(const struct output *out, json_t *rows, const char *details_verb);

#endif
