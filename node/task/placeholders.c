#include "node/task/placeholders.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "node/task/shell_script.h"

struct expansion {
    enum task_placeholders which;  // without its flag, ..
    bool is_1_3;                   // .. which is here
    const struct part_row *row;
    struct part_command *command;
    struct writer out;
    char number[16];
};

struct placeholder {
    size_t size;  // in the word, with its braces
    struct slice value;
    bool is_path;
};

static struct slice slice_of(const char *text)
{
    return (struct slice){(const uint8_t *)text, strlen(text)};
}

static bool equals(struct slice text, const char *other)
{
    return text.size == strlen(other) && memcmp(text.data, other, text.size) == 0;
}

// ---- values ----

static struct slice without_folders(struct slice path)
{
    const uint8_t *slash = memrchr(path.data, '/', path.size);
    return slash ? (struct slice){slash + 1, (size_t)(path.data + path.size - slash - 1)} : path;
}

static struct slice without_extension(struct slice path)
{
    const struct slice name = without_folders(path);
    const uint8_t *dot = memrchr(name.data, '.', name.size);
    return dot ? (struct slice){path.data, (size_t)(dot - path.data)} : path;
}

// As dirname(1).
static struct slice folders_of(struct slice path)
{
    while (path.size > 1 && path.data[path.size - 1] == '/') path.size--;
    path.size -= without_folders(path).size;
    while (path.size > 1 && path.data[path.size - 1] == '/') path.size--;
    return path.size ? path : slice_of(".");
}

static struct slice modify(struct slice value, struct slice modifier)
{
    if (equals(modifier, "//")) return folders_of(value);
    if (modifier.size && modifier.data[0] == '/') value = without_folders(value);
    return modifier.size && modifier.data[modifier.size - 1] == '.' ? without_extension(value) : value;
}

// From 1; 0: there is no such column.
static uint32_t find_column(const struct part_row *row, struct slice name)
{
    char place[16];
    if (!name.size) return row->columns == 1;
    for (uint32_t i = 0; i < row->columns; i++)
        if (equals(name, row->names[i])) return i + 1;
    for (uint32_t i = 1; row->columns > 1 && name.data[0] <= '9' && i <= row->columns; i++) {
        snprintf(place, sizeof place, "%u", i);
        if (equals(name, place)) return i;
    }
    return 0;
}

// ---- finding them ----

static bool read_braces(const char *word, size_t at, struct slice *inside, struct slice *column)
{
    static const char *const modifiers[] = {"//", "/.", "/", "."};
    if (word[at] != '{') return false;
    const size_t size = strcspn(word + at + 1, "{}");
    const bool is_variable = size > 0 && at > 0 && word[at - 1] == '$';
    if (word[at + 1 + size] != '}' || is_variable) return false;
    *column = *inside = (struct slice){(const uint8_t *)word + at + 1, size};
    for (size_t i = 0; i < sizeof modifiers / sizeof *modifiers && column->size == size; i++) {
        const size_t length = strlen(modifiers[i]);
        if (size >= length && memcmp(inside->data + size - length, modifiers[i], length) == 0) column->size -= length;
    }
    return true;
}

bool placeholders_next_braces(const char *word, size_t *at, struct slice *inside, struct slice *column)
{
    while (word[*at])
        if (read_braces(word, (*at)++, inside, column)) return true;
    return false;
}

static bool read_placeholder(struct expansion *e, const char *word, size_t at, struct placeholder *p)
{
    struct slice inside, name;
    if (e->which == TASK_PLACEHOLDERS_NONE || !read_braces(word, at, &inside, &name)) return false;
    if (inside.size && e->which != TASK_PLACEHOLDERS_ALL) return false;
    *p = (struct placeholder){.size = inside.size + 2, .value = slice_of(e->number)};
    if (equals(inside, "#")) {
        e->command->numbered = true;
    } else {
        if (find_column(e->row, inside)) name = inside;  // a column's name may end with a dot
        const uint32_t column = find_column(e->row, name);
        if (!column && !name.size) e->command->wrong = "the parts have several columns, so name one, as in {1}";
        if (!column) return false;
        const struct slice modifier = {inside.data + name.size, inside.size - name.size};
        p->value = modify(slice_of(e->row->cells[column - 1]), modifier);
        p->is_path = column == e->row->file_column;
    }
    e->command->has_empty |= !p->value.size;
    return true;
}

static bool looks_like_option(const struct placeholder *p)
{
    return p->is_path && p->value.size && p->value.data[0] == '-';
}

// ---- writing words ----

static void write_text(struct writer *w, const char *text)
{
    write_bytes(w, text, strlen(text));
}

static void write_word(struct expansion *e, const char *word)
{
    struct placeholder p;
    for (size_t at = 0; word[at];) {
        if (!read_placeholder(e, word, at, &p)) {
            write_u8(&e->out, (uint8_t)word[at++]);
            continue;
        }
        if (at == 0 && looks_like_option(&p)) write_text(&e->out, "./");
        write_bytes(&e->out, p.value.data, p.value.size);
        e->command->replaced++;
        at += p.size;
    }
}

static void write_assignment(struct expansion *e, const struct shell_scan *scan, const struct placeholder *p,
                             const char *variable)
{
    write_text(&e->out, "export ");  // for a function that the script passes to another shell
    write_text(&e->out, variable);
    write_text(&e->out, looks_like_option(p) && shell_scan_begins_word(scan) ? "='./" : "='");
    for (size_t i = 0; i < p->value.size; i++) {
        if (p->value.data[i] == '\'') write_text(&e->out, "'\\'");
        write_u8(&e->out, p->value.data[i]);
    }
    write_text(&e->out, "'; ");
}

static void write_use(struct expansion *e, const struct shell_scan *scan, const struct placeholder *p,
                      const char *variable)
{
    struct part_command *c = e->command;
    const enum shell_place place = shell_scan_place(scan, p->size);
    const bool is_integer = shell_text_is_integer(p->value) && !looks_like_option(p);
    const bool pastes = e->is_1_3 && is_integer && (place == SHELL_RANGE || place == SHELL_NAME);
    c->replaced++;
    c->in_range |= pastes && place == SHELL_RANGE;
    c->in_name |= pastes && place == SHELL_NAME;
    if (shell_may_evaluate(scan->script, p->value))
        c->wrong = "the shell could run a command in this name as arithmetic; give it to a script instead";
    if (e->is_1_3 && place == SHELL_RANGE && !is_integer) c->wrong = "a range such as {1..{}} takes only integers";
    if (place == SHELL_LITERAL && !shell_text_is_plain(p->value))
        c->wrong = "a name with spaces or signs can't stand in this here-document; assign it before";
    if (pastes || place == SHELL_LITERAL)
        write_bytes(&e->out, p->value.data, p->value.size);
    else
        shell_write_variable(scan, variable, &e->out);
}

// The first pass writes the assignments, the second the script.
static void write_script(struct expansion *e, const char *script, bool assigns)
{
    struct shell_scan scan = {.script = script, .reads_documents = e->is_1_3};
    struct placeholder p;
    char variable[32];
    for (uint32_t count = 0; script[scan.at];) {
        const size_t at = scan.at;
        if (!read_placeholder(e, script, at, &p)) {
            shell_scan_step(&scan);
            if (!assigns) write_bytes(&e->out, script + at, scan.at - at);
            continue;
        }
        snprintf(variable, sizeof variable, "mycel_%u", ++count);
        (assigns ? write_assignment : write_use)(e, &scan, &p, variable);
        scan.at += p.size;
    }
}

static bool is_users_command(struct expansion *e, const char *script)
{
    struct placeholder p;
    return read_placeholder(e, script, 0, &p) && !script[p.size] && !p.is_path;
}

bool placeholders_replace(struct slice program, enum task_placeholders which, const struct part_row *row,
                          struct part_command *command)
{
    struct expansion e = {.which = which & ~(unsigned)TASK_PLACEHOLDERS_1_3,
                          .is_1_3 = which & TASK_PLACEHOLDERS_1_3,
                          .row = row,
                          .command = command};
    struct shell_call shell = {0};
    size_t count = 0;
    memset(command, 0, offsetof(struct part_command, text));
    e.out = writer_over(command->text, sizeof command->text);
    snprintf(e.number, sizeof e.number, "%u", row->number);
    for (size_t at = 0; at < program.size && !command->wrong; count++) {
        const char *word = (const char *)program.data + at;
        const bool is_script = shell_call_takes(&shell, word) && e.which != TASK_PLACEHOLDERS_1_1;
        at += strlen(word) + 1;
        if (count < COMMAND_WORDS_MAX) command->words[count] = command->text + e.out.size;
        if (is_script && !is_users_command(&e, word)) {
            write_script(&e, word, true);
            write_script(&e, word, false);
        } else {
            write_word(&e, word);
        }
        write_u8(&e.out, 0);
        if (count >= COMMAND_WORDS_MAX) command->wrong = "the command has more than 255 words";
        if (e.out.overflowed) command->wrong = "the command has more than 100 KB with its values";
    }
    return !command->wrong;
}
