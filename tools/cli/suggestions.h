// Suggestions for unknown commands, flags and keys. A suggestion must not do something else than was typed, so there is
// one only for a slip of one key, for an unambiguous abbreviation, and for a listed word of other programs. A word that
// mycel uses elsewhere is no slip. Pure.
#ifndef TOOLS_CLI_SUGGESTIONS_H
#define TOOLS_CLI_SUGGESTIONS_H

#include "tools/cli/args.h"

// The only candidate that `word` misspells or abbreviates, or NULL.
const char *suggest_word(const char *word, const char *const *candidates, size_t count);
// The flag of `command` that `name`, without its dashes, was meant to be, or NULL.
const struct flag *suggest_flag(const struct command_table *table, const struct command *command, const char *name);
// The command that `verb` and `sub` were meant to be, or NULL. `sub` may be NULL. `has_argument`: a word follows them.
const struct command *suggest_command(const struct command_table *table, const char *verb, const char *sub,
                                      bool has_argument);

#endif
