// Help and the command reference, written from the command table.
#ifndef TOOLS_CLI_HELP_H
#define TOOLS_CLI_HELP_H

#include <stdio.h>

#include "tools/cli/args.h"

#define HELP_SUMMARY "a peer-to-peer runtime for tasks, GPU kernels and language models"

// Output of `mycel` without arguments: a description and the next commands. They depend on whether `home` has a peer
// (`lives`), and on the process that runs it (0: none); `mycel` is the beginning of commands for that home
// (call.mycel). `machine`: a system-wide peer runs here, too.
void help_first_page(FILE *file, const char *mycel, const char *home, bool lives, int pid, bool machine);
// The row of the first verb in `*verbs` (struct command_group), which moves on to the next; NULL at the end.
const struct command *help_group_verb(const struct command_table *table, const char **verbs);
// All verbs by group, with one line each.
void help_overview(FILE *file, const struct command_table *table);
// Help for a verb with its sub-verbs, or for one sub-verb (`sub` not NULL): usage, flags, description. False if there
// is none.
bool help_command(FILE *file, const struct command_table *table, const char *verb, const char *sub);
// The whole command reference as Markdown: docs/reference/commands.md.
void help_markdown(FILE *file, const struct command_table *table);
// A manual page in roff: mycel(1), a verb's page, or mycel.conf(5) for "mycel.conf". False if there is none.
bool help_man(FILE *file, const struct command_table *table, const char *verb);
// An exit status (`part` 0) or its meaning (`part` 1), NULL past the last.
const char *help_exit_status(size_t index, int part);

#endif
