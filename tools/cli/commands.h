// Command table: the only source for parsing, help, suggestions and docs/reference/commands.md.
#ifndef TOOLS_CLI_COMMANDS_H
#define TOOLS_CLI_COMMANDS_H

#include "tools/cli/args.h"

// In the order of the reference. A verb's own row comes before its sub-verbs'.
extern struct command_table command_table;

// Rows of an application (tools/application.h), and the row of the table that they stand before.
struct command_rows {
    const char *before_verb, *before_sub;
    const struct command *rows;
    size_t count;
};

// Call it before anything reads the table.
void commands_insert(const struct command_rows *more);

// ---- for writing rows ----

#define FLAGS(array) .flags = (array), .flag_count = sizeof(array) / sizeof(array)[0]

#define REPLACE_FLAG                                                                   \
    {                                                                                  \
        "replace", 0, FLAG_SWITCH, NULL, "let -o overwrite existing files (no)", false \
    }

#define WITNESS_FLAG                                                                                 \
    {                                                                                                \
        "witness", 0, FLAG_TEXT, "KEY@URL", "ask this witness for its cosignature; repeatable", true \
    }

#endif
