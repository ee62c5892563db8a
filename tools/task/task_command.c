#include "tools/task/task_command.h"

#include <regex.h>
#include <stdlib.h>

#include "core/check.h"
#include "runs/task/task.h"
#include "node/task/placeholders.h"
#include "node/task/shell_script.h"
#include "tools/cli/client.h"

enum { NAME_SIZE = 64, NAMES_SIZE = 200 };

static void add_word(struct text_buffer *words, const char *word, const char *end)
{
    text_buffer_add(words, text_slice(word));
    text_buffer_add(words, (struct slice){(const uint8_t *)end, 1});
}

// As ssh and GNU parallel do, --shell joins the words to one script.
static void write_words(const struct args *args, struct text_buffer *words)
{
    const bool shell = args_has(args, "shell");
    if (shell) add_word(words, "bash", "");
    if (shell) add_word(words, "-c", "");
    for (size_t i = 0; i < args->rest_count; i++)
        add_word(words, args->rest[i], shell && i + 1 < args->rest_count ? " " : "");
}

// ---- braces that were meant as placeholders ----

static const char *list_columns(const struct part_row *row, bool by_first_cells, char out[NAMES_SIZE])
{
    out[0] = 0;
    for (size_t i = 0, used = 0; i < row->columns && used < NAMES_SIZE; i++)
        used += (size_t)snprintf(out + used, NAMES_SIZE - used, "%s%s", i ? ", " : "",
                                 by_first_cells ? row->cells[i] : row->names[i]);
    output_line(out);
    return out;
}

static bool is_column(const struct part_row *row, const char *name)
{
    for (uint32_t i = 0; i < row->columns; i++)
        if (strcmp(row->names[i], name) == 0) return true;
    return false;
}

// GNU parallel's replacement strings that may also be a program's own braces: {-1}, {2..}, {0#}, {:-text}, {/a/b}.
static bool may_be_parallels(const char *inside)
{
    static const char pattern[] = "^(-[0-9]+(\\.|/|//|/\\.)?|0[#%]|-?[0-9]+(/?\\.\\.\\.?|\\+[./]+|=.*=)|"
                                  "[0-9]*(:-.*|:[0-9]+(:[0-9]+)?|##?[^ ]+|%%?[^ ]+|/[^/ ]+/[^/ ]*))$";
    regex_t compiled;
    check(regcomp(&compiled, pattern, REG_EXTENDED | REG_NOSUB) == 0);
    const bool fits = regexec(&compiled, inside, 0, NULL, 0) == 0;
    regfree(&compiled);
    return fits;
}

// Other braces stay, since awk, Python and the shell have their own. Those stand among code; a word without spaces or
// commas has none.
static int check_braces(const struct call *call, const struct part_row *row, const char *word, struct slice inside,
                        struct slice column)
{
    static const char *const of_parallel[] = {"%", "##", "..", "...", "/..", "/...", "+.", "+/", "+..", "+..."};
    char whole[NAME_SIZE], name[NAME_SIZE], names[NAMES_SIZE];
    snprintf(whole, sizeof whole, "%.*s", (int)inside.size, (const char *)inside.data);
    snprintf(name, sizeof name, "%.*s", (int)column.size, (const char *)column.data);
    bool is_foreign = inside.size > 2 && text_begins(inside, "=") && text_ends(inside, "=");
    for (size_t i = 0; i < sizeof of_parallel / sizeof *of_parallel; i++)
        is_foreign |= strcmp(whole, of_parallel[i]) == 0;
    if (is_foreign)
        return task_refuse(call, "GNU parallel's {%s} isn't supported; if you mean the text, give --literal", whole);
    if (!is_column(row, name) && !is_column(row, whole) && may_be_parallels(whole))
        output_note(&call->out, "{%s} stays as it is: mycel doesn't know this placeholder of GNU parallel's.", whole);
    const bool is_place = !name[strspn(name, "0123456789#")],
               has_names = row->names[row->columns - 1][0] || row->names[0][0];
    if (!args_has(&call->args, "table") || is_place || is_column(row, name) || is_column(row, whole)) return 0;
    const bool is_alone = !strpbrk(word, " ,") && !strpbrk(name, "$(=;");
    const bool is_near = name[0] != ' ' && args_nearest(name, has_names ? row->names : row->cells, row->columns);
    if (!is_alone && !is_near) return 0;
    return task_refuse(call, "the table has no column '%s', only: %s; for a program's own braces write { %s }", name,
                       list_columns(row, !has_names, names), whole);
}

// A number names a column only where there are several, so that `grep -E 'a{1}'` keeps its braces. GNU parallel
// replaces {1} in any case, and its users expect that. True: it has warned.
static bool warn_of_unused_place(const struct call *call, const struct part_row *row, struct slice inside,
                                 struct slice column)
{
    char whole[NAME_SIZE], name[NAME_SIZE];
    snprintf(whole, sizeof whole, "%.*s", (int)inside.size, (const char *)inside.data);
    snprintf(name, sizeof name, "%.*s", (int)column.size, (const char *)column.data);
    const bool is_place = name[0] >= '1' && name[0] <= '9' && shell_text_is_integer(column);
    if (!is_place || is_column(row, name) || is_column(row, whole)) return false;
    if (row->columns > 1 && strtoull(name, NULL, 10) <= row->columns) return false;
    if (row->columns > 1)
        output_note(&call->out, "{%s} stays as it is: the parts have %u columns. If you mean the text, give -q.", whole,
                    row->columns);
    else
        output_note(&call->out,
                    "{%s} stays as it is: with one source of parts, write {%s}. If you mean the text, give --literal "
                    "or -q.",
                    whole, whole + strlen(name));
    return true;
}

static int check_all_braces(const struct call *call, const struct task_parts *parts, const struct part_row *row)
{
    struct slice inside, column;
    int status = 0;
    bool may_warn = !parts->single;  // a single job has no placeholders
    for (size_t i = 0; i < call->args.rest_count; i++) {
        for (size_t at = 0; !status && placeholders_next_braces(call->args.rest[i], &at, &inside, &column);) {
            status = check_braces(call, row, call->args.rest[i], inside, column);
            if (may_warn && warn_of_unused_place(call, row, inside, column)) may_warn = false;
        }
    }
    return status;
}

static int refuse_unused(const struct call *call, const struct part_row *row)
{
    char cells[NAMES_SIZE];
    if (row->columns == 1) return task_refuse(call, "the command lacks {}, the placeholder for a part's name");
    return task_refuse(call, "the command lacks a placeholder, such as {1} or a column's {name}; the first part is: %s",
                       list_columns(row, true, cells));
}

// ---- trying it ----

static int try_parts(const struct call *call, const struct task_parts *parts, struct task_command *c,
                     struct part_command *tried)
{
    char number[TEXT_SIZE], name[INPUT_NAME_MAX + 1];
    struct part_row row;
    size_t empty = 0, first_empty = 0;
    task_parts_row(parts, 0, number, &row);
    const int status = c->placeholders == TASK_PLACEHOLDERS_ALL ? check_all_braces(call, parts, &row) : 0;
    if (status) return status;
    // Numbers are plain text, and the last one is the longest.
    for (uint64_t i = parts->numbered ? parts->count - 1 : 0; i < parts->count; i++) {
        task_parts_row(parts, i, number, &row);
        if (!placeholders_replace(text_buffer_from(&c->words, 0), task_command_rules(c), &row, tried)) {
            task_parts_name(parts, i, name);
            output_line(name);
            return task_refuse(call, "part '%.100s': %s", name, tried->wrong);
        }
        if (!tried->replaced && !parts->single) return refuse_unused(call, &row);
        c->in_range |= tried->in_range;
        c->in_name |= tried->in_name;
        if (tried->has_empty && !empty++) first_empty = i + 1;
    }
    if (empty)  // such as a table's row of units or totals
        output_note(&call->out, "A placeholder is empty in %zu part%s, first in #%zu.", empty, empty == 1 ? "" : "s",
                    first_empty);
    if (parts->single && tried->replaced)
        return task_refuse(call, "missing --each: give the parts as --each '*.wav', --each 1-240, --list a,b,c or "
                                 "--lines FILE (- for a pipe); for one command with braces, give --literal");
    c->numbered = tried->numbered;
    return 0;
}

int task_command_read(const struct call *call, const struct task_parts *parts, struct task_command *c)
{
    const bool literal = args_has(&call->args, "literal");
    c->placeholders = !literal        ? TASK_PLACEHOLDERS_ALL
                      : parts->single ? TASK_PLACEHOLDERS_NONE
                                      : TASK_PLACEHOLDERS_NAME;
    if (!call->args.rest[0][0]) return task_refuse(call, "the program's name is empty");
    for (size_t i = 0; parts->single && !literal && i < call->args.rest_count; i++)
        if (strcmp(call->args.rest[i], ":::") == 0 || strcmp(call->args.rest[i], "::::") == 0)
            return task_refuse(call,
                               "give the parts before the command: --list a,b for ::: a b, --lines FILE for ::::");
    write_words(&call->args, &c->words);
    if (c->words.size > TASK_PROGRAM_MAX)
        return task_refuse(call, "the command has more than %d bytes; --send it as a script", TASK_PROGRAM_MAX);
    struct part_command *tried = calloc(1, sizeof *tried);
    check(tried);
    const int status = try_parts(call, parts, c, tried);
    free(tried);
    return status;
}

enum task_placeholders task_command_rules(const struct task_command *c)
{
    return c->placeholders == TASK_PLACEHOLDERS_NONE ? c->placeholders : c->placeholders | TASK_PLACEHOLDERS_1_3;
}

// ---- showing it ----

static void print_word(const char *word)
{
    const bool is_plain = shell_text_is_plain(text_slice(word));
    if (!is_plain) putchar('\'');
    for (size_t size; *word; word += size + (word[size] != 0)) {
        size = strcspn(word, "'");
        output_written(stdout, word, size);
        if (word[size]) fputs("'\\''", stdout);
    }
    if (!is_plain) putchar('\'');
}

void task_command_print(const struct task_command *c, const struct task_parts *parts)
{
    char number[TEXT_SIZE];
    struct part_row row;
    struct part_command *command = calloc(1, sizeof *command);
    check(command);
    for (uint64_t p = 0; p < parts->count; p++) {
        task_parts_row(parts, p, number, &row);
        if (!placeholders_replace(text_buffer_from(&c->words, 0), task_command_rules(c), &row, command)) continue;
        for (size_t i = 0; command->words[i]; i++) {
            print_word(command->words[i]);
            putchar(command->words[i + 1] ? ' ' : '\n');
        }
    }
    free(command);
}

json_t *task_command_json(const struct task_command *c)
{
    json_t *words = json_array();
    for (size_t at = 0; at < c->words.size; at += strlen((const char *)c->words.data + at) + 1) {
        if (json_array_append_new(words, json_string((const char *)c->words.data + at)) == 0) continue;
        json_decref(words);
        return NULL;
    }
    return words;
}
