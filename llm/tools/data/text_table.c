#include "llm/tools/data/text_table.h"

enum { MERGED_MOST = 1 << 16 /* bytes of a text that is repeated */ };

static void add_cell(struct text_table *t, struct slice text, unsigned columns)
{
    if (t->column < TEXT_TABLE_COLUMNS)
        t->cells[t->count++] = (struct text_cell){t->column, columns, t->text.size, 0};
    else if (text.size > 0)
        text_buffer_add(&t->text, text_slice(" "));
    text_buffer_add(&t->text, text);
    t->cells[t->count - 1].size = t->text.size - t->cells[t->count - 1].at;
    t->column = columns < TEXT_TABLE_COLUMNS - t->column ? t->column + columns : TEXT_TABLE_COLUMNS;
}

static void repeat_merged(struct text_table *t, unsigned columns, uint64_t *spare)
{
    struct slice text = text_buffer_from(&t->merged[t->column].text, 0);
    if (text.size > *spare) text.size = 0;
    *spare -= text.size;
    add_cell(t, text, columns);
}

static bool is_covered(const struct text_table *t)
{
    return t->column < t->merged_end && t->merged[t->column].until > t->row;
}

void text_table_cell(struct text_table *t, struct slice text, struct text_cell_span span, uint64_t *spare)
{
    while (is_covered(t)) repeat_merged(t, t->merged[t->column].columns, spare);
    if (t->column < TEXT_TABLE_COLUMNS && span.continues && text.size == 0) {
        repeat_merged(t, span.columns, spare);
        return;
    }
    if (t->column < TEXT_TABLE_COLUMNS) {
        struct text_merged *m = &t->merged[t->column];
        m->text.size = 0;
        m->columns = span.columns;
        m->until = t->row + span.rows;
        if (span.rows != 1 && text.size <= MERGED_MOST) text_buffer_add(&m->text, text);
        if (span.rows != 1 && t->column >= t->merged_end) t->merged_end = t->column + 1;
    }
    t->own |= text.size > 0;
    add_cell(t, text, span.columns);
}

// A border that was dragged by a hair gets a column of its own. So rows with as many cells as the fullest one have its
// columns, and narrow columns don't count.
static void align(struct text_table *t)
{
    for (unsigned i = 0; i < t->count; i++) {
        if (t->count > t->fullest_count) t->fullest[i] = t->cells[i].column;
        if (t->count == t->fullest_count) t->cells[i].column = t->fullest[i];
    }
    if (t->count > t->fullest_count) t->fullest_count = t->count;
}

struct columns_row text_table_row(struct text_table *t, struct slice cells[TEXT_TABLE_COLUMNS], uint64_t *spare)
{
    struct columns_row row = {cells, 0};
    while (t->own && t->column < t->merged_end) {
        if (is_covered(t))
            repeat_merged(t, t->merged[t->column].columns, spare);
        else
            t->column++;
    }
    if (t->own) align(t);
    // A column with text isn't narrow, whatever the file says.
    for (unsigned i = 0; i < t->count; i++)
        if (t->cells[i].size > 0 && t->cells[i].columns == 1) t->narrow[t->cells[i].column] = false;
    int column = 0;
    for (unsigned i = 0, passed = 0; t->own && i < t->count; i++) {
        const struct text_cell *c = &t->cells[i];
        for (; passed < c->column; passed++) column += !t->narrow[passed];
        if (c->size == 0) continue;
        while (row.count < column) cells[row.count++] = (struct slice){0};
        cells[row.count++] = (struct slice){t->text.data + c->at, c->size};
    }
    t->row++;
    t->text.size = t->count = t->column = 0;
    t->own = false;
    return row;
}

void text_table_close(struct text_table *t)
{
    for (unsigned i = 0; i < t->merged_end; i++) text_buffer_free(&t->merged[i].text);
    text_buffer_free(&t->text);
}
