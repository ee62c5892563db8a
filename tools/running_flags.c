#include "tools/running_flags.h"

#include <stdlib.h>
#include <string.h>

enum { FLAGS_SIZE = 16384, LINE_SIZE = 512 };

bool running_flags_concern(const struct call *call, const struct flag *flag)
{
    static const char *const others[] = {"detach",    "at-login", "name",    "sponsor", "mine",
                                         "if-needed", "wait",     "cluster", "personal"};
    const struct command *command = call->args.command;
    if (flag < command->flags || flag >= command->flags + command->flag_count) return false;  // of every command
    for (size_t i = 0; i < sizeof others / sizeof *others; i++)
        if (strcmp(flag->name, others[i]) == 0) return false;
    return true;
}

static void format_line(char line[LINE_SIZE], const struct args *args, size_t index)
{
    const struct flag *flag = args->set[index].flag;
    const char *value = args->set[index].value;
    snprintf(line, LINE_SIZE, "\n%.40s=%.200s\n", flag->name, value);
}

const char *running_flags_text(const struct call *call)
{
    static char text[FLAGS_SIZE];
    char line[LINE_SIZE];
    size_t size = 0;
    text[0] = '\0';
    for (size_t i = 0; i < call->args.set_count && size < sizeof text; i++) {
        if (!running_flags_concern(call, call->args.set[i].flag)) continue;
        format_line(line, &call->args, i);
        size += (size_t)snprintf(text + size, sizeof text - size, "%s", line + 1);
    }
    return text;
}

const char *running_flags_differ(const struct call *call, int pid)
{
    const struct args *args = &call->args;
    struct home home = {.lock = -1};
    char line[LINE_SIZE];
    const char *differs = NULL;
    uint8_t *text;
    size_t size;
    memcpy(home.path, call->home, sizeof home.path);
    if (home_read(&home, "flags", 2 * FLAGS_SIZE, &text, &size)) return NULL;
    const bool own = strtol((const char *)text, NULL, 10) == pid;
    for (size_t i = 0; own && i < args->set_count && !differs; i++) {
        const struct flag *flag = args->set[i].flag;
        format_line(line, args, i);
        if (running_flags_concern(call, flag) && !strstr((const char *)text, line)) differs = flag->name;
    }
    free(text);
    return differs;
}
