#include "llm/tools/data/open_sheet.h"

#include <stdlib.h>
#include <string.h>

#include "core/check.h"
#include "llm/tools/data/markup.h"
#include "llm/tools/data/open_styles.h"
#include "llm/tools/data/styled.h"

enum { ROWS_MOST = 1 << 20 };

struct open_sheet {
    struct archive *archive;
    const struct document *document;
    uint64_t *left_out;  // counts
    struct open_styles styles;
    struct sheet sheet;
    struct look looks[MARKUP_DEPTH_MAX + 1];  // of the open elements
    // Depths of open elements; 0: none is.
    unsigned depth, skipped, table, cell, paragraph;
    struct open_column {
        struct look look;
        bool hidden, dropped;  // `dropped`: it is hidden and has text
    } columns[SHEET_COLUMNS];
    int declared;  // columns
    // The current row, which may be repeated.
    uint64_t row, repeated;
    bool row_hidden;
    int column;
    struct open_cell {
        int column;
        size_t at, size;
        uint64_t rows;  // that it spans
    } cells[SHEET_COLUMNS];
    size_t cell_count;
    struct styled text;
    // The current cell.
    bool any, formula, typed, error;  // it has a paragraph; .. a type of value
    size_t from;
    int wide;  // columns that have this cell
    uint64_t rows;
    struct text_buffer value;
};

static bool is_hidden(const char **attributes)
{
    const char *text = markup_attribute(attributes, "visibility");
    return text && !is(text, "visible");
}

// ---- sheets ----

static void start_table(struct open_sheet *s, const char **attributes)
{
    const struct document *d = s->document;
    const char *name = markup_attribute(attributes, "name");
    if (open_styles_look(&s->styles, OPEN_TABLE, markup_attribute(attributes, "style-name")).hidden == LOOK_ON) {
        s->left_out[LEFT_OUT_HIDDEN_SHEET]++;
        s->skipped = s->depth;
        return;
    }
    s->table = s->depth;
    s->row = s->cell_count = 0;
    s->declared = s->column = 0;
    markup_spend(s->archive, SHEET_COLUMNS);
    memset(s->columns, 0, sizeof s->columns);
    sheet_open(&s->sheet, d->talks, d->choice, d->totals, text_slice(name ? name : ""));
}

static void end_table(struct open_sheet *s)
{
    sheet_close(&s->sheet);
    for (size_t i = 0; i < SHEET_COLUMNS; i++) s->left_out[LEFT_OUT_HIDDEN_COLUMN] += s->columns[i].dropped;
    s->table = 0;
}

static void start_column(struct open_sheet *s, const char **attributes)
{
    const struct open_column column = {
        open_styles_look(&s->styles, OPEN_CELL, markup_attribute(attributes, "default-cell-style-name")),
        is_hidden(attributes), false};
    unsigned count = markup_number(markup_attribute(attributes, "number-columns-repeated"), 1, SHEET_COLUMNS);
    for (; count > 0 && s->declared < SHEET_COLUMNS; count--) s->columns[s->declared++] = column;
}

// ---- cells ----

static void start_cell(struct open_sheet *s, bool covered, const char **attributes)
{
    static const char *const values[] = {"value", "date-value", "time-value", "boolean-value", "string-value"};
    const char *style = markup_attribute(attributes, "style-name");
    struct look *look = &s->looks[s->depth];
    *look = s->column < SHEET_COLUMNS ? s->columns[s->column].look : (struct look){0};
    if (style) *look = open_styles_look(&s->styles, OPEN_CELL, style);
    look->hidden = covered ? LOOK_ON : 0;
    s->cell = s->depth;
    s->wide = (int)markup_number(markup_attribute(attributes, "number-columns-repeated"), 1, SHEET_COLUMNS);
    s->rows = markup_number(markup_attribute(attributes, "number-rows-spanned"), 1, ROWS_MOST);
    s->from = s->text.text.size;
    s->formula = markup_attribute(attributes, "formula") != NULL;
    s->any = s->typed = s->error = s->text.skipping = false;
    s->value.size = 0;
    for (size_t i = 0; i < sizeof values / sizeof *values && s->value.size == 0; i++) {
        const char *value = markup_attribute(attributes, values[i]);
        if (value) text_buffer_add(&s->value, text_slice(value));
    }
    for (; *attributes; attributes += 2) {  // LibreOffice has a type of its own beside the standard's
        s->typed |= is(markup_local(attributes[0]), "value-type");
        s->error |= is(markup_local(attributes[0]), "value-type") && is(attributes[1], "error");
    }
}

// Files without LibreOffice's type have only the error's text.
static bool is_error(struct open_sheet *s)
{
    static const char *const errors[] = {"#N/A", "#DIV/0!", "#VALUE!", "#REF!", "#NAME?", "#NUM!", "#NULL!"};
    const char *text = text_buffer_string(&s->text.text) + s->from;
    return s->error || (s->formula && markup_is_any(text, errors, sizeof errors / sizeof *errors));
}

static void end_cell(struct open_sheet *s)
{
    const int first = s->column;
    s->column = first + s->wide < SHEET_COLUMNS ? first + s->wide : SHEET_COLUMNS;
    // Some programs write the value alone. An empty paragraph beside it is a format that hides it.
    if (!s->any) styled_add(&s->text, &s->looks[s->cell], text_buffer_from(&s->value, 0), s->document->left_out);
    styled_settle(&s->text);
    s->cell = 0;
    const bool empty = s->text.text.size == s->from && !s->text.skipping;
    if (is_error(s)) {
        s->left_out[LEFT_OUT_ERROR] += (uint64_t)s->wide;
        s->text.text.size = s->from;
    } else if (empty && s->value.size > 0) {
        s->left_out[LEFT_OUT_HIDDEN_TEXT] += !is(text_buffer_string(&s->value), "0");
    } else if (empty) {
        s->left_out[LEFT_OUT_FORMULA] += s->formula && !s->any && !s->typed;
    }
    const size_t size = s->text.text.size - s->from;
    if (size > 0) markup_spend(s->archive, (uint64_t)s->wide);
    for (int column = first; size > 0 && column < s->column && s->cell_count < SHEET_COLUMNS; column++) {
        s->columns[column].dropped = s->columns[column].hidden;
        if (!s->columns[column].hidden) s->cells[s->cell_count++] = (struct open_cell){column, s->from, size, s->rows};
    }
}

static void end_row(struct open_sheet *s)
{
    uint64_t size = 1;
    for (size_t i = 0; i < s->cell_count; i++) size += s->cells[i].size;
    const uint64_t times = s->cell_count > 0 ? s->repeated : 1;
    if (s->cell_count > 0) markup_spend(s->archive, times * size);
    for (uint64_t k = 0; !s->archive->stop && k < times; k++) {
        for (size_t i = 0; i < s->cell_count; i++) {
            const struct open_cell *c = &s->cells[i];
            sheet_cell(&s->sheet, c->column, (struct slice){s->text.text.data + c->at, c->size},
                       c->rows > 1 ? s->row + k + c->rows : 0);
        }
        if (s->row_hidden) s->left_out[LEFT_OUT_HIDDEN_ROW] += sheet_row_drop(&s->sheet);
        markup_spend(s->archive, sheet_row(&s->sheet, s->row + k + 1));
    }
    s->row += s->repeated;
    s->cell_count = s->text.text.size = 0;
}

// ---- elements ----

// A cell's text is that of its own paragraphs. Comments, shapes and tables may be anchored in it.
static void start_in_cell(struct open_sheet *s, const char *name, const char **attributes)
{
    struct look *look = &s->looks[s->depth];
    size_t count;
    const char *space = open_styles_space(name, attributes, &count);
    if (s->depth == s->cell + 1 && (is(name, "text:p") || is(name, "text:h"))) {
        if (s->text.text.size > s->from) styled_put(&s->text, text_slice("\n"));
        s->paragraph = s->depth;
        s->any = true;
    } else if (!s->paragraph || strncmp(name, "text:", 5) != 0 || is(name, "text:ruby-text")) {
        s->skipped = s->depth;
    } else if (is(name, "text:span") && look->hidden != LOOK_ON) {
        *look = look_over(*look, open_styles_look(&s->styles, OPEN_TEXT, markup_attribute(attributes, "style-name")));
    } else if (space && look_is_shown(look)) {
        markup_spend(s->archive, count);
        for (size_t i = 0; i < count; i++) styled_put(&s->text, text_slice(space));
    }
}

static void start_in_table(struct open_sheet *s, const char *name, const char **attributes)
{
    if (is(name, "table:table-column")) {
        start_column(s, attributes);
    } else if (is(name, "table:table-row")) {
        s->repeated = markup_number(markup_attribute(attributes, "number-rows-repeated"), 1, ROWS_MOST);
        s->row_hidden = is_hidden(attributes);
        s->column = 0;
    } else if (is(name, "table:table-cell") || is(name, "table:covered-table-cell")) {
        start_cell(s, is(name, "table:covered-table-cell"), attributes);
    }
}

static void on_start(void *context, const char *name, const char **attributes)
{
    struct open_sheet *s = context;
    if (++s->depth > s->skipped && s->skipped) return;
    const bool shape = strncmp(name, "draw:", 5) == 0 && s->table;
    s->looks[s->depth] = s->looks[s->depth - 1];
    s->left_out[LEFT_OUT_COMMENT] += is(name, "office:annotation");
    s->left_out[LEFT_OUT_PICTURE] += shape;
    if (shape || is(name, "table:tracked-changes") || is(name, "table:dde-links"))
        s->skipped = s->depth;
    else if (s->cell)
        start_in_cell(s, name, attributes);
    else if (s->table)
        start_in_table(s, name, attributes);
    else if (is(name, "table:table"))
        start_table(s, attributes);
    else
        open_styles_element(&s->styles, name, attributes);
}

static void on_end(void *context, const char *name)
{
    struct open_sheet *s = context;
    if (s->depth == s->skipped)
        s->skipped = 0;
    else if (s->depth == s->paragraph)
        s->paragraph = 0;
    else if (s->depth == s->cell)
        end_cell(s);
    else if (s->depth == s->table)
        end_table(s);
    else if (!s->skipped && s->table && is(name, "table:table-row"))
        end_row(s);
    s->depth--;
}

static void on_text(void *context, struct slice text)
{
    struct open_sheet *s = context;
    if (s->paragraph && !s->skipped) styled_add(&s->text, &s->looks[s->depth], text, s->document->left_out);
}

enum core_err open_sheet_read(struct archive *a, const struct document *d)
{
    static const struct markup_reader reader = {on_start, on_end, on_text};
    struct open_sheet *s = calloc(1, sizeof *s);
    check(s);
    s->archive = a;
    s->document = d;
    s->left_out = d->left_out->counts;
    enum core_err err = open_styles_read(&s->styles, a, NULL);
    if (!err) err = markup_read(a, "content.xml", &reader, s);
    if (s->table) end_table(s);
    name_map_free(&s->styles.names);
    text_buffer_free(&s->text.text);
    text_buffer_free(&s->value);
    free(s);
    return err;
}
