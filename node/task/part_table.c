#include "node/task/part_table.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "core/check.h"
#include "runs/task/task.h"

enum { HEAD_SIZE = 4 * 4 };

static void skip_texts(struct reader *r, uint32_t count)
{
    for (uint32_t i = 0; i < count && !r->failed; i++) {
        const uint8_t *end = memchr(r->data + r->at, 0, r->size - r->at);
        if (end) r->at = (size_t)(end - r->data) + 1;
        r->failed = !end;
    }
}

enum core_err part_table_read(struct slice bytes, struct part_table *t)
{
    struct reader r = reader_over(bytes.data, bytes.size);
    *t = (struct part_table){.size = bytes.size};
    t->columns = read_u32(&r);
    const uint32_t rows = read_u32(&r);
    t->file_column = read_u32(&r);
    t->naming_columns = read_u32(&r);
    const bool fits = t->columns <= PART_COLUMNS_MAX && rows <= TASK_PARTS_MAX && bytes.size <= UINT32_MAX;
    const bool has_columns = t->naming_columns > 0 && t->naming_columns <= t->columns && t->file_column <= t->columns;
    if (r.failed || !rows || !fits || !has_columns) return CORE_ERR_MALFORMED;
    t->bytes = malloc(bytes.size);
    t->row_at = malloc(rows * sizeof *t->row_at);
    if (!t->bytes || !t->row_at) return CORE_ERR_NO_MEMORY;
    memcpy(t->bytes, bytes.data, bytes.size);
    skip_texts(&r, t->columns);
    for (uint32_t i = 0; i < rows && !r.failed; i++) {
        t->row_at[i] = (uint32_t)r.at;
        (void)read_u32(&r);
        skip_texts(&r, t->columns);
    }
    if (!reader_finished(&r)) return CORE_ERR_MALFORMED;
    t->rows = rows;
    return CORE_ERR_OK;
}

void part_table_free(struct part_table *table)
{
    free(table->bytes);
    free(table->row_at);
    *table = (struct part_table){0};
}

static void find_texts(const uint8_t *first, uint32_t count, const char **texts)
{
    const char *text = (const char *)first;
    for (uint32_t i = 0; i < count; i++, text += strlen(text) + 1) texts[i] = text;
}

void part_table_row(const struct part_table *t, uint32_t part, const char *own_name, struct part_row *row)
{
    if (part >= t->rows) {
        check(own_name);
        row->number = part + 1;
        row->columns = row->file_column = 1;  // a number begins with no dash, so it may count as a file
        row->names[0] = "";
        row->cells[0] = own_name;
        return;
    }
    struct reader r = reader_over(t->bytes + t->row_at[part], sizeof row->number);
    row->number = read_u32(&r);
    row->columns = t->columns;
    row->file_column = t->file_column;
    find_texts(t->bytes + HEAD_SIZE, t->columns, row->names);
    find_texts(r.data + r.at, t->columns, row->cells);
    if (t->file_column && own_name) row->cells[t->file_column - 1] = own_name;
}

void part_table_name(const struct part_table *t, uint32_t part, char *out, size_t size)
{
    struct part_row row;
    part_table_row(t, part, NULL, &row);
    for (size_t i = 0, used = 0; i < t->naming_columns && used < size; i++)
        used += (size_t)snprintf(out + used, size - used, "%s%s", i ? " " : "", row.cells[i]);
}
