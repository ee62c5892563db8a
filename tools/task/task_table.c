// A table of parts, as people save one: divided by tabs, semicolons, commas, bars or spaces; in UTF-8, UTF-16 or
// Windows-1252; perhaps with a title, remarks and empty rows. A row that doesn't fit the header is an error, since its
// cells would go to the wrong placeholders.
#include <stdlib.h>

#include "core/check.h"
#include "runs/task/task.h"
#include "node/task/placeholders.h"
#include "tools/text/cells.h"
#include "tools/task/task_list.h"
#include "tools/text/converter.h"
#include "tools/text/kind.h"

enum { LOOKED_AT = 32 };  // records in which the header is sought

struct records {
    struct slice rest;
    uint8_t delimiter;
    uint64_t line, began;  // lines read, and the first of the present record
    struct text_buffer record;
    struct slice cells[PART_COLUMNS_MAX + 1];  // the last one tells that there are too many
    uint32_t count, filled;                    // of cells; of those up to the last one that isn't empty
    bool unclosed;                             // a quote of the record has no end
};

// The names in the command's braces.
struct wanted {
    struct slice names[PART_COLUMNS_MAX];
    size_t count;
};

// ---- records ----

static struct slice trimmed(struct slice text)
{
    while (text.size && text.data[0] == ' ') text = text_from(text, 1);
    while (text.size && text.data[text.size - 1] == ' ') text.size--;
    return text;
}

static void split_record(struct records *r)
{
    struct slice rest = text_buffer_from(&r->record, 0), cell;
    r->count = r->filled = 0;
    while (rest.data && r->count <= PART_COLUMNS_MAX) {
        while (rest.size && rest.data[0] == ' ') rest = text_from(rest, 1);
        const bool is_quoted = rest.size && rest.data[0] == '"';
        if (!cells_next(&rest, r->delimiter, &cell)) break;
        r->cells[r->count++] = is_quoted ? cell : trimmed(cell);
        if (r->cells[r->count - 1].size) r->filled = r->count;
    }
}

// Reads the next record that has any text. False: there is none.
static bool next_record(struct records *r)
{
    for (r->filled = 0; !r->filled && r->rest.size;) {
        enum cells found = CELLS_WHOLE;
        size_t looked = 0;
        r->record.size = 0;
        r->began = r->line + 1;
        do {
            struct slice line = text_next_line(&r->rest);
            if (text_ends(line, "\r")) line.size--;
            if (found == CELLS_OPEN) text_buffer_add(&r->record, text_slice("\n"));
            text_buffer_add(&r->record, line);
            r->line++;
            found = cells_look(text_buffer_from(&r->record, 0), r->delimiter, found == CELLS_OPEN, &looked);
        } while (found == CELLS_OPEN && r->rest.size);
        r->unclosed = found != CELLS_WHOLE;
        split_record(r);
    }
    return r->filled > 0;
}

static bool is_remark(const struct records *r)
{
    return text_begins(r->cells[0], "#");
}

// Some programs write their header as a remark: "#sample".
static struct slice name_at(const struct records *r, uint32_t column)
{
    return column == 0 && is_remark(r) && r->cells[0].size > 1 ? trimmed(text_from(r->cells[0], 1)) : r->cells[column];
}

// ---- the header ----

static void find_wanted(const struct args *args, struct wanted *w)
{
    struct slice inside, column;
    for (size_t i = 0; i < args->rest_count; i++) {
        for (size_t at = 0; placeholders_next_braces(args->rest[i], &at, &inside, &column);) {
            const bool is_place = strspn((const char *)column.data, "0123456789#") >= column.size;
            if (!is_place && w->count < PART_COLUMNS_MAX) w->names[w->count++] = column;
        }
    }
}

static size_t count_wanted(const struct records *r, const struct wanted *w)
{
    size_t found = 0;
    for (size_t i = 0; i < w->count; i++) {
        bool is_there = false;
        for (uint32_t k = 0; k < r->filled && !is_there; k++)
            is_there = name_at(r, k).size == w->names[i].size &&
                       memcmp(name_at(r, k).data, w->names[i].data, w->names[i].size) == 0;
        found += is_there;
    }
    return found;
}

struct layout {
    uint8_t delimiter;
    uint64_t header_line;  // 0: there is no header
    size_t names;          // wanted ones in the header
    size_t alike;          // records that have as many cells as the one before, and several
};

static struct layout try_delimiter(struct slice text, uint8_t delimiter, const struct wanted *w)
{
    struct records r = {.rest = text, .delimiter = delimiter};
    struct layout found = {.delimiter = delimiter};
    for (uint32_t i = 0, before = 0; i < LOOKED_AT && next_record(&r); i++, before = r.count) {
        const size_t names = count_wanted(&r, w);
        if (names > found.names) found = (struct layout){delimiter, r.began, names, 0};
        found.alike += r.count > 1 && (r.count == before || !before);
    }
    text_buffer_free(&r.record);
    return found;
}

// Spaces divide only where nothing else does: they are part of many cells.
static struct layout find_layout(struct slice text, const char *delimiters, const struct wanted *w)
{
    struct layout best = try_delimiter(text, (uint8_t)delimiters[0], w);
    for (const char *d = delimiters + 1; *d; d++) {
        const struct layout other = try_delimiter(text, (uint8_t)*d, w);
        const bool is_divided = *d == ' ' && best.alike > 0;
        if (!is_divided && (other.names > best.names || (other.names == best.names && other.alike > best.alike)))
            best = other;
    }
    return best;
}

static int take_header(const struct call *call, const char *path, const struct records *r, struct task_list *list)
{
    list->columns = r->filled;
    for (uint32_t i = 0; i < r->filled; i++) {
        list->names[i] = strndup((const char *)name_at(r, i).data, name_at(r, i).size);
        check(list->names[i]);
        for (uint32_t k = 0; k < i && list->names[i][0]; k++)
            if (strcmp(list->names[i], list->names[k]) == 0)
                return task_refuse(call, "%s has two columns called '%s'", path, list->names[i]);
    }
    return 0;
}

// ---- rows ----

static int take_row(const struct call *call, const char *path, const struct records *r, bool has_header,
                    struct task_list *list)
{
    const unsigned long long line = r->began;
    if (is_remark(r) && (r->filled == 1 || r->count != list->columns || !has_header)) return 0;
    if (!list->columns) list->columns = r->count;
    if (r->unclosed) return task_refuse(call, "%s, line %llu: a quoted cell has no end", path, line);
    if (r->count < list->columns || r->filled > list->columns)
        return task_refuse(call, "%s, line %llu has %u cell%s, and the %s %u", path, line, r->count,
                           r->count == 1 ? "" : "s", has_header ? "header" : "first row", list->columns);
    for (uint32_t i = 0; i < list->columns; i++) task_list_add(list, r->cells[i]);
    return 0;
}

static int take_rows(const struct call *call, const char *path, struct slice text, struct task_list *list)
{
    struct wanted wanted = {0};
    char declared[2] = "";
    const bool declares = text_begins(text, "sep=") && text.size > 4;  // Excel's line that names the delimiter
    if (declares) declared[0] = (char)text_next_line(&text).data[4];
    find_wanted(&call->args, &wanted);
    const struct layout layout = find_layout(text, declares ? declared : "\t;,| ", &wanted);
    struct records r = {.rest = text, .delimiter = layout.delimiter, .line = declares};
    const uint64_t header_line = layout.header_line ? layout.header_line + declares : 0;
    int status = 0;
    while (!status && task_list_rows(list) <= TASK_PARTS_MAX && next_record(&r)) {
        if (r.count > PART_COLUMNS_MAX)
            status = task_refuse(call, "%s has more than %d columns", path, PART_COLUMNS_MAX);
        else if (r.began == header_line)
            status = take_header(call, path, &r, list);
        else if (r.began > header_line)
            status = take_row(call, path, &r, header_line > 0, list);
    }
    text_buffer_free(&r.record);
    if (!status && !list->cell_count) return task_refuse(call, "%s has no rows of parts", path);
    if (!status && !header_line && !wanted.count)
        output_note(&call->out, "The command names no column, so the first row of %s is a part, too.", path);
    return status;
}

int task_list_of_table(const struct call *call, const char *path, struct task_list *list)
{
    struct text_buffer text = {0};
    int status = task_list_read(call, path, &text);
    if (!status && memchr(text.data, 0, text.size))
        status = task_refuse(call, "'%s' isn't a text; save the table as CSV", path);
    if (!status && kind_is_western(text_buffer_from(&text, 0)) && !converter_replace(&text, 0, KIND_WESTERN))
        status = task_refuse(call, "'%s' is " CONVERTER_MISSING, path, KIND_WESTERN);
    const bool ends_lines_by_returns = !status && !memchr(text.data, '\n', text.size);
    for (size_t i = 0; ends_lines_by_returns && i < text.size; i++)
        if (text.data[i] == '\r') text.data[i] = '\n';
    if (!status) status = take_rows(call, path, text_buffer_from(&text, 0), list);
    text_buffer_free(&text);
    return status;
}
