// Examples of the commands: the line that each command's help opens with. Every command of the table needs one, also an
// application's; tests/unit/llm/tools/args.c parses them all.
#ifndef TOOLS_CLI_EXAMPLES_H
#define TOOLS_CLI_EXAMPLES_H

#include "tools/cli/args.h"

// The words behind "mycel", as a shell takes them. A row that groups others has the example of one of them. NULL: the
// command has none.
const char *example_of(const struct command *command);

#endif
