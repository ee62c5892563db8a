#include "tools/task/task_parts.h"

#include <stdlib.h>
#include <unistd.h>

#include "core/check.h"
#include "runs/task/task.h"
#include "tools/task/task_files.h"

enum { SOURCES_MAX = 16 };
static const uint64_t NUMBER_MAX = UINT64_C(1) << 53;  // JSON's whole numbers

struct sources {
    struct task_list lists[SOURCES_MAX];
    size_t count;
    size_t of_each;  // the list of --each and --files, from 1; 0: none
};

// ---- writing the table ----

static void add_number(struct text_buffer *b, uint32_t number)
{
    uint8_t bytes[sizeof number];
    struct writer w = writer_over(bytes, sizeof bytes);
    write_u32(&w, number);
    text_buffer_add(b, (struct slice){bytes, sizeof bytes});
}

static void add_texts(struct text_buffer *b, const char *const *texts, uint32_t count)
{
    for (uint32_t i = 0; i < count; i++)
        text_buffer_add(b, (struct slice){(const uint8_t *)texts[i], strlen(texts[i]) + 1});
}

static void add_head(struct text_buffer *b, const struct part_row *row, uint64_t rows, uint32_t naming_columns)
{
    const uint32_t head[] = {row->columns, (uint32_t)rows, row->file_column, naming_columns};
    for (size_t i = 0; i < sizeof head / sizeof *head; i++) add_number(b, head[i]);
    add_texts(b, row->names, row->columns);
}

static void add_row(struct text_buffer *b, const struct part_row *row)
{
    add_number(b, row->number);
    add_texts(b, row->cells, row->columns);
}

static void set_table(struct task_parts *p, struct text_buffer *b)
{
    part_table_free(&p->table);
    const enum core_err err = part_table_read(text_buffer_from(b, 0), &p->table);
    check(!err);
    text_buffer_free(b);
    p->numbered = false;
    p->first = p->digits = 0;
}

// ---- sources ----

static bool is_file(const char *each)
{
    return access(each, F_OK) == 0;
}

static int take_range(struct call *call, struct task_parts *p, const char *each, uint64_t to)
{
    const uint64_t count = to >= p->first ? to - p->first + 1 : 0;
    if (!count || count > TASK_PARTS_MAX)
        return task_refuse(call, "invalid --each %s: expected 1 to 100000 parts, ascending", each);
    if (to > NUMBER_MAX)
        return task_refuse(call, "invalid --each %s: the largest number is %llu", each, (unsigned long long)NUMBER_MAX);
    p->numbered = true;
    p->count = count;
    return 0;
}

// All of --each and --files are one source.
static int take_each(struct call *call, struct task_parts *p, struct task_list *list)
{
    const bool is_alone = !args_nth(&call->args, "each", 1) && !args_has(&call->args, "files");
    const char *each;
    uint64_t to;
    for (size_t i = 0; (each = args_nth(&call->args, "each", i)); i++) {
        const bool is_range = task_range(each, &p->first, &to, &p->digits);
        if (!is_range && (!task_list_is_numbers(each) || is_file(each))) continue;
        if (!is_alone) return task_refuse(call, "numbers can't be mixed with files: --each %s", each);
        const int status = is_range ? take_range(call, p, each, to) : 0;
        return status ? status : task_list_of_numbers(call, each, list);
    }
    const int status = task_files_find(call, p);
    for (size_t i = 0; !status && i < p->count; i++) task_list_add(list, text_slice(p->names[i]));
    return status;
}

static int take_sources(struct call *call, struct task_parts *p, struct sources *s)
{
    static const struct {
        const char *flag;
        int (*read)(const struct call *call, const char *value, struct task_list *list);
    } readers[] = {{"list", task_list_of_commas}, {"lines", task_list_of_lines}, {"table", task_list_of_table}};
    int status = 0;
    for (size_t i = 0; !status && i < call->args.set_count; i++) {
        const char *flag = call->args.set[i].flag->name, *value = call->args.set[i].value;
        if (s->count == SOURCES_MAX) return task_refuse(call, "the parts have too many lists; write them as a --table");
        if (!s->of_each && (strcmp(flag, "each") == 0 || strcmp(flag, "files") == 0)) {
            status = take_each(call, p, &s->lists[s->count++]);
            s->of_each = s->count;
        }
        for (size_t k = 0; k < sizeof readers / sizeof *readers; k++)
            if (strcmp(flag, readers[k].flag) == 0) status = readers[k].read(call, value, &s->lists[s->count++]);
    }
    return status;
}

// ---- combinations ----

static int by_text(const void *a, const void *b)
{
    return strcmp(*(char *const *)a, *(char *const *)b);
}

static bool first_cells_differ(const struct task_list *list)
{
    const size_t rows = task_list_rows(list);
    char **cells = calloc(rows + 1, sizeof *cells);
    bool differ = true;
    check(cells);
    for (size_t i = 0; i < rows; i++) cells[i] = list->cells[i * list->columns];
    qsort(cells, rows, sizeof *cells, by_text);
    for (size_t i = 1; i < rows; i++) differ &= strcmp(cells[i - 1], cells[i]) != 0;
    free(cells);
    return differ;
}

// Fills the cells of a combination, and returns its row in the source of --each.
static size_t combine(const struct sources *s, size_t part, struct part_row *row)
{
    size_t of_each = 0;
    row->number = (uint32_t)part + 1;
    for (size_t i = s->count, column = row->columns; i-- > 0;) {
        const struct task_list *list = &s->lists[i];
        const size_t rows = task_list_rows(list), at = part % rows;
        part /= rows;
        column -= list->columns;
        for (uint32_t k = 0; k < list->columns; k++) row->cells[column + k] = list->cells[at * list->columns + k];
        if (i + 1 == s->of_each) of_each = at;
    }
    return of_each;
}

static void free_files(struct task_parts *p)
{
    for (size_t i = 0; p->names && i < p->count; i++) {
        free(p->paths[i]);
        free(p->names[i]);
    }
    free(p->paths);
    free(p->names);
}

// `files` has the index of each new part's file.
static void pick_files(struct task_parts *p, const size_t *files, size_t count)
{
    char **paths = p->paths ? calloc(count, sizeof *paths) : NULL,
         **names = paths ? calloc(count, sizeof *names) : NULL;
    check(names || !p->paths);
    for (size_t i = 0; names && i < count; i++) {
        paths[i] = strdup(p->paths[files[i]]);
        names[i] = strdup(p->names[files[i]]);
        check(paths[i] && names[i]);
    }
    free_files(p);
    p->paths = paths;
    p->names = names;
    p->count = count;
}

static int combine_all(struct call *call, const struct sources *s, struct task_parts *p)
{
    struct part_row row = {0};
    struct text_buffer bytes = {0};
    size_t count = 1;
    for (const struct task_list *list = s->lists; list < s->lists + s->count; list++) {
        count *= task_list_rows(list);
        if (count > TASK_PARTS_MAX) return task_refuse(call, "a task has %d parts at most", TASK_PARTS_MAX);
        if (row.columns + list->columns > PART_COLUMNS_MAX) return task_refuse(call, "the parts have too many columns");
        if (p->paths && list == &s->lists[s->of_each - 1]) row.file_column = row.columns + 1;
        for (uint32_t k = 0; k < list->columns; k++) row.names[row.columns++] = list->names[k] ? list->names[k] : "";
    }
    size_t *files = calloc(count + 1, sizeof *files);
    check(files);
    add_head(&bytes, &row, count, s->count == 1 && first_cells_differ(s->lists) ? 1 : row.columns);
    for (size_t i = 0; i < count && bytes.size <= INPUTS_LIMIT / 2; i++) {
        files[i] = combine(s, i, &row);
        add_row(&bytes, &row);
    }
    const bool fits = bytes.size <= INPUTS_LIMIT / 2;
    if (fits) pick_files(p, files, count);
    if (fits) set_table(p, &bytes);
    text_buffer_free(&bytes);
    free(files);
    return fits ? 0 : task_refuse(call, "the parts' texts have more than %d MB", INPUTS_LIMIT >> 21);
}

int task_parts_find(struct call *call, struct task_parts *p)
{
    struct sources *s = calloc(1, sizeof *s);
    check(s);
    *p = (struct task_parts){0};
    int status = take_sources(call, p, s);
    const bool needs_table = s->count > 1 || (s->count == 1 && !p->numbered && !p->paths);
    if (!status && needs_table) status = combine_all(call, s, p);
    if (!s->count) *p = (struct task_parts){.count = 1, .numbered = true, .first = 1, .single = true};
    for (size_t i = 0; i < s->count; i++) task_list_free(&s->lists[i]);
    free(s);
    return status;
}

void task_parts_free(struct task_parts *p)
{
    free_files(p);
    part_table_free(&p->table);
    *p = (struct task_parts){0};
}

// ---- single parts ----

void task_parts_row(const struct task_parts *p, uint64_t part, char number[TEXT_SIZE], struct part_row *row)
{
    if (p->numbered) snprintf(number, TEXT_SIZE, "%0*llu", (int)p->digits, (unsigned long long)(p->first + part));
    part_table_row(&p->table, (uint32_t)part, p->names ? p->names[part] : p->numbered ? number : NULL, row);
    if (!p->names) row->file_column = 0;
}

const char *task_parts_name(const struct task_parts *p, uint64_t part, char out[INPUT_NAME_MAX + 1])
{
    struct part_row row;
    char number[TEXT_SIZE];
    task_parts_row(p, part, number, &row);
    snprintf(out, INPUT_NAME_MAX + 1, "%s", row.cells[0]);
    if (p->table.rows) part_table_name(&p->table, (uint32_t)part, out, INPUT_NAME_MAX + 1);
    return out;
}

void task_parts_drop(struct task_parts *p, const bool *dropped)
{
    struct text_buffer bytes = {0};
    struct part_row row;
    char number[TEXT_SIZE];
    size_t *kept = calloc(p->count, sizeof *kept), count = 0;
    check(kept);
    for (size_t i = 0; i < p->count; i++)
        if (!dropped[i]) kept[count++] = i;
    check(count > 0);
    for (size_t i = 0; i < count; i++) {
        task_parts_row(p, kept[i], number, &row);
        if (i == 0) add_head(&bytes, &row, count, p->table.rows ? p->table.naming_columns : 1);
        add_row(&bytes, &row);
    }
    pick_files(p, kept, count);
    set_table(p, &bytes);
    free(kept);
}
