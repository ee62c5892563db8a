// The command of `task run`: its words, with a shell before them for --shell, and the placeholders that count in them.
// One thread.
#ifndef TOOLS_TASK_TASK_COMMAND_H
#define TOOLS_TASK_TASK_COMMAND_H

#include "runs/task/tail.h"
#include "tools/task/task_parts.h"

struct task_command {
    struct text_buffer words;  // each ends with a zero byte; the caller frees them
    enum task_placeholders placeholders;
    bool in_range, in_name;  // in any part (node/task/placeholders.h)
    bool numbered;           // it has {#}
};

// Tries the command on every part. Returns the exit status, after printing an error.
int task_command_read(const struct call *call, const struct task_parts *parts, struct task_command *command);
enum task_placeholders task_command_rules(const struct task_command *command);  // with their flag
// Prints each part's command, quoted for a shell.
void task_command_print(const struct task_command *command, const struct task_parts *parts);
json_t *task_command_json(const struct task_command *command);  // a list of the words; NULL: they aren't UTF-8

#endif
