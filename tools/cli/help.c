#include "tools/cli/help.h"

#include <string.h>

#include "tools/cli/examples.h"
#include "tools/cli/output.h"

enum { NAME_COLUMN = 12, FLAG_COLUMN = 24, STEP_COLUMN = 28 };

static const char *const exit_statuses[][2] = {
    {"0", "done"},
    {"1", "failed, or unhealthy"},
    {"2", "wrong usage"},
    {"3", "no daemon runs in this home"},
    {"4", "refused"},
    {"5", "unreachable, or timed out"},
    {"6", "verification failed"},
    {"7", "partly done"},
    {"130", "interrupted"},
};

const char *help_exit_status(size_t index, int part)
{
    return index < sizeof exit_statuses / sizeof exit_statuses[0] ? exit_statuses[index][part] : NULL;
}

static void write_form(FILE *file, const struct command *command)
{
    fprintf(file, "mycel %s", command->verb);
    if (command->sub) fprintf(file, " %s", command->sub);
    if (!command->run) fputs(" COMMAND", file);
    if (command->words[0] != '\0')
        fprintf(file, command->min_words || *command->words == '[' ? " %s" : " [%s]", command->words);
    if (command->flag_count && strcmp(command->words, ARGS_SCRIPT_WORDS) != 0) fputs(" [FLAGS]", file);
    if (command->takes_rest) fputs(args_needs_rest(command) ? " -- COMMAND" : " [-- COMMAND]", file);
}

static const char *flag_text(const struct flag *flag, char *out, size_t size)
{
    char letter[8] = "";
    if (flag->letter) snprintf(letter, sizeof letter, "-%c, ", flag->letter);
    snprintf(out, size, "%s--%s%s%s", letter, flag->name, flag->kind == FLAG_SWITCH ? "" : " ",
             flag->kind == FLAG_SWITCH ? "" : flag->value);
    return out;
}

static void write_flags(FILE *file, const struct flag *flags, size_t count)
{
    char text[96];
    for (size_t i = 0; i < count; i++)
        fprintf(file, "  %-*s %s\n", FLAG_COLUMN, flag_text(&flags[i], text, sizeof text), flags[i].about);
}

// A command and its effect, in two columns.
static void write_step(FILE *file, const char *mycel, const char *words, const char *about)
{
    char line[96];
    int length = snprintf(line, sizeof line, "%s %s", mycel, words);
    if (length <= STEP_COLUMN)
        fprintf(file, "  %-*s  %s\n", STEP_COLUMN, line, about);
    else
        fprintf(file, "  %s %s\n  %*s  %s\n", mycel, words, STEP_COLUMN, "", about);
}

void help_first_page(FILE *file, const char *mycel, const char *home, bool lives, int pid, bool machine)
{
    fputs("mycel: " HELP_SUMMARY "\n\n", file);
    if (lives && pid > 0) {
        fprintf(file, "A peer runs here: process %d, home %s\n\n", pid, home);
        write_step(file, mycel, "open", "a page in your browser for all of this");
        write_step(file, mycel, "invite", "let another machine in");
        write_step(file, mycel, "help task run", "run a program on the members' machines");
        write_step(file, mycel, "chat MODEL", "talk to a language model");
        write_step(file, mycel, "train --data FILE", "train a model on your texts, on all machines");
    } else if (lives) {
        fprintf(file, "A peer lives in %s, but it does not run:\n\n", home);
        write_step(file, mycel, "up --detach", "run it");
        write_step(file, mycel, "conf", "what it will use of this machine");
    } else {
        fputs(machine ? "This machine runs a peer: 'sudo mycel' speaks of it. For one of your own:\n\n"
                      : "No peer lives here yet. Begin with one of these:\n\n",
              file);
        write_step(file, mycel, "open", "a page in your browser that begins with you");
        write_step(file, mycel, "init NAME", "start a mesh of your own");
        write_step(file, mycel, "join TOKEN --detach", "join one; a member's 'mycel invite' prints TOKEN");
        write_step(file, mycel, "lab up 4 --lend tasks", "try it first: four peers on this machine");
    }
    fputs("\nAll commands: mycel help\n", file);
}

const struct command *help_group_verb(const struct command_table *table, const char **verbs)
{
    // A program without the application lacks some verbs.
    while (**verbs) {
        const char *verb = *verbs;
        const size_t length = strcspn(verb, " ");
        *verbs += length + (verb[length] == ' ');
        for (size_t i = 0; i < table->count; i++) {
            const struct command *command = &table->commands[i];
            if (!command->sub && strlen(command->verb) == length && memcmp(command->verb, verb, length) == 0)
                return command;
        }
    }
    return NULL;
}

void help_overview(FILE *file, const struct command_table *table)
{
    fputs("mycel: " HELP_SUMMARY "\n", file);
    for (size_t i = 0; i < table->group_count; i++) {
        const char *verbs = table->groups[i].verbs;
        if (help_group_verb(table, &(const char *){verbs})) fprintf(file, "\n%s:\n", table->groups[i].title);
        for (const struct command *command; (command = help_group_verb(table, &verbs));)
            fprintf(file, "  %-*s %s\n", NAME_COLUMN, command->verb, command->about);
    }
    fputs("\nFlags of every command:\n", file);
    write_flags(file, table->common, table->common_count);
    fputs("\nTo try it on this machine:  mycel lab up 4 --lend tasks\n"
          "A command's flags:          mycel help task run\n",
          file);
}

// Whether `sub` is one of the commands that `command` groups.
static bool lies_under(const struct command *sub, const struct command *command)
{
    if (!sub->sub || strcmp(sub->verb, command->verb) != 0) return false;
    const char *gap = strchr(sub->sub, ' ');
    if (!command->sub) return gap == NULL;
    size_t length = strlen(command->sub);
    return gap == sub->sub + length && strncmp(sub->sub, command->sub, length) == 0;
}

static void write_command(FILE *file, const struct command_table *table, const struct command *command)
{
    if (example_of(command)) fprintf(file, "example: mycel %s\n", example_of(command));
    fputs("usage: ", file);
    write_form(file, command);
    fprintf(file, "\n\n%s\n", command->about);
    if (command->more) {
        fputc('\n', file);
        output_wrapped(file, 0, "", command->more);
    }
    bool heading = false;
    for (size_t i = 0; i < table->count; i++) {
        const struct command *sub = &table->commands[i];
        if (!lies_under(sub, command) || sub->more == args_internal) continue;
        if (!heading) fputs("\nCommands:\n", file);
        heading = true;
        char text[96];
        const char *group = sub->run ? "" : " COMMAND";
        snprintf(text, sizeof text, "%s%s%s%s", sub->sub + (command->sub ? strlen(command->sub) + 1 : 0),
                 sub->words[0] ? " " : "", sub->words, args_needs_rest(sub) ? " -- COMMAND" : group);
        fprintf(file, "  %-*s %s\n", FLAG_COLUMN, text, sub->about);
    }
    if (command->flag_count) fputs("\nFlags:\n", file);
    write_flags(file, command->flags, command->flag_count);
    fputs("\nFlags of every command:\n", file);
    write_flags(file, table->common, table->common_count);
}

bool help_command(FILE *file, const struct command_table *table, const char *verb, const char *sub)
{
    for (size_t i = 0; i < table->count; i++) {
        const struct command *command = &table->commands[i];
        if (strcmp(command->verb, verb) != 0) continue;
        if (sub ? !command->sub || strcmp(command->sub, sub) != 0 : command->sub != NULL) continue;
        write_command(file, table, command);
        return true;
    }
    return false;
}

// Table cells: a bar would end them.
static void write_cell(FILE *file, const char *text)
{
    for (; *text != '\0'; text++) {
        if (*text == '|') fputc('\\', file);
        fputc(*text, file);
    }
}

static const char markdown_flag_head[] = "\n| flag | what it does |\n|---|---|\n";

static void markdown_flag(FILE *file, const struct flag *flag)
{
    char text[96];
    fputs("| `", file);
    write_cell(file, flag_text(flag, text, sizeof text));
    fputs("` | ", file);
    write_cell(file, flag->about);
    fputs(" |\n", file);
}

// Whether the command's help has the same line as that of `flag`.
static bool has_equal_flag(const struct command *command, const struct flag *flag)
{
    char wanted[96], text[96];
    flag_text(flag, wanted, sizeof wanted);
    for (size_t i = 0; i < command->flag_count; i++) {
        const struct flag *own = &command->flags[i];
        if (strcmp(own->about, flag->about) == 0 && strcmp(flag_text(own, text, sizeof text), wanted) == 0) return true;
    }
    return false;
}

// The command under which the reference explains a flag of `command`: the first one that has it.
static const struct command *find_explainer(const struct command_table *table, const struct command *command,
                                            const struct flag *flag)
{
    for (const struct command *earlier = table->commands; earlier < command; earlier++)
        if (earlier->more != args_internal && has_equal_flag(earlier, flag)) return earlier;
    return command;
}

// Names the flags of `command` that are explained under `earlier`, if there are any.
static void markdown_shared_flags(FILE *file, const struct command_table *table, const struct command *command,
                                  const struct command *earlier)
{
    size_t named = 0;
    for (size_t i = 0; i < command->flag_count; i++) {
        const struct flag *flag = &command->flags[i];
        if (!has_equal_flag(earlier, flag) || find_explainer(table, command, flag) != earlier) continue;
        fprintf(file, "%s`--%s`", named ? ", " : "\nIt takes ", flag->name);
        named++;
    }
    if (named == 0) return;
    fprintf(file, " as `%s", earlier->verb);
    if (earlier->sub) fprintf(file, " %s", earlier->sub);
    fputs("` does.\n", file);
}

static void markdown_flags(FILE *file, const struct command_table *table, const struct command *command)
{
    bool has_head = false;
    for (size_t i = 0; i < command->flag_count; i++) {
        if (find_explainer(table, command, &command->flags[i]) != command) continue;
        if (!has_head) fputs(markdown_flag_head, file);
        has_head = true;
        markdown_flag(file, &command->flags[i]);
    }
    for (const struct command *earlier = table->commands; earlier < command; earlier++)
        markdown_shared_flags(file, table, command, earlier);
}

void help_markdown(FILE *file, const struct command_table *table)
{
    fputs("# Commands\n\nWritten by `mycel help --markdown` from the command table in `tools/cli/commands.c`.\n"
          "Data goes to standard output, progress and errors to standard error. A default stands in brackets.\n\n"
          "## Flags of every command\n",
          file);
    fputs(markdown_flag_head, file);
    for (size_t i = 0; i < table->common_count; i++) markdown_flag(file, &table->common[i]);
    fputs("\n## Exit status\n\n| status | meaning |\n|---|---|\n", file);
    for (size_t i = 0; i < sizeof exit_statuses / sizeof exit_statuses[0]; i++)
        fprintf(file, "| %s | %s |\n", exit_statuses[i][0], exit_statuses[i][1]);
    for (size_t i = 0; i < table->count; i++) {
        const struct command *command = &table->commands[i];
        if (command->more == args_internal) continue;
        fputs(command->sub ? "\n### `" : "\n## `", file);
        write_form(file, command);
        fprintf(file, "`\n\n%c%s.\n",
                command->about[0] >= 'a' && command->about[0] <= 'z' ? command->about[0] - 32 : command->about[0],
                command->about + 1);
        if (example_of(command)) fprintf(file, "\nExample: `mycel %s`\n", example_of(command));
        if (command->more) fprintf(file, "\n%s\n", command->more);
        markdown_flags(file, table, command);
    }
}
