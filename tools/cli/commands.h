// Command table: the only source for parsing, help, suggestions and docs/reference/commands.md.
#ifndef TOOLS_CLI_COMMANDS_H
#define TOOLS_CLI_COMMANDS_H

#include "tools/cli/args.h"

// In the order of the reference. A verb's own row comes before its sub-verbs'.
extern const struct command_table command_table;

#endif
