// Texts for a row of the list of work (docs/reference/json.md, work), as `status` and `top` print it. Pure; the row's
// texts must have been made safe for a terminal.
#ifndef TOOLS_LOOK_WORK_TEXT_H
#define TOOLS_LOOK_WORK_TEXT_H

#include <jansson.h>
#include <stdbool.h>

enum { WORK_TEXT_SIZE = 1024 };

// Each returns `out`.
// "3 of 8 parts, 1 failed", "41 steps"; with `brief` "3/8", "41". "": it isn't known.
char *work_text_progress(char out[WORK_TEXT_SIZE], const json_t *row, bool brief);
// "on anna (2), ben (1) and 3 more"; "": no host works on it.
char *work_text_hosts(char out[WORK_TEXT_SIZE], const json_t *row);
// The reason why it doesn't run, and the remedy; "": it runs.
char *work_text_reason(char out[WORK_TEXT_SIZE], const json_t *row);

#endif
