// The plan of a public run (llm/record/public_plan.h) as text. One thread.
#ifndef TOOLS_PUBLIC_PLAN_TEXT_H
#define TOOLS_PUBLIC_PLAN_TEXT_H

#include <jansson.h>
#include <stdio.h>

// Prints a label in a column of ten characters, and a text that is wrapped beside it and is safe for a terminal.
__attribute__((format(printf, 3, 4))) void public_line_print(FILE *to, const char *label, const char *format, ...);
// Prints the lines `model`, `units`, `risk`, `guest`, `steward` and `time`.
void public_plan_print(FILE *to, const json_t *plan);

#endif
