#include "tools/data/open_sheet.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "core/check.h"
#include "tools/data/markup.h"
#include "tools/data/open_text.h"

enum { STYLES_MOST = 256, HIDDEN_MOST = 256, CELL_MOST = 1 << 20, CELLS_MOST = 1 << 14, ROWS_MOST = 1 << 20 };

struct open_sheet {
    struct archive *archive;
    const struct document *document;
    uint64_t *left_out;  // counts
    struct sheet sheet;
    bool open;                  // a visible sheet is being read
    char *style;                // that is being read
    char *styles[STYLES_MOST];  // of hidden sheets
    size_t style_count;
    unsigned skipped, tables;  // elements that are open
    struct {
        int from, to;
    } hidden[HIDDEN_MOST];  // columns
    size_t hidden_count;
    int columns;                         // that were declared
    uint8_t dropped[SHEET_COLUMNS / 8];  // hidden columns with text
    // The current row, which may be repeated.
    uint64_t row, repeated;
    bool row_hidden;
    int column;
    struct open_cell {
        int column;
        size_t at, size;
        uint64_t rows;  // that it spans
    } cells[CELLS_MOST];
    size_t cell_count;
    uint8_t *text;
    size_t size, capacity;
    // The current cell.
    bool within, covered, any;
    size_t from;
    int wide;  // columns that have this cell
    uint64_t rows;
    char value[64];
};

static uint64_t number_of(const char **attributes, const char *name, uint64_t most)
{
    const char *text = markup_attribute(attributes, name);
    const uint64_t number = text ? strtoull(text, NULL, 10) : 1;
    return number < 1 ? 1 : number < most ? number : most;
}

static bool is_hidden(const char **attributes)
{
    const char *text = markup_attribute(attributes, "visibility");
    return text && strcmp(text, "visible") != 0;
}

static bool is_left_out(const char *name)
{
    return strcmp(name, "office:annotation") == 0 || strcmp(name, "table:shapes") == 0 ||
           strcmp(name, "table:tracked-changes") == 0 || strcmp(name, "draw:frame") == 0;
}

// ---- sheets ----

static void read_style(struct open_sheet *s, const char *name, const char **attributes)
{
    const char *called = markup_attribute(attributes, "name"), *display = markup_attribute(attributes, "display");
    if (strcmp(name, "style:style") == 0) {
        free(s->style);
        s->style = called ? strdup(called) : NULL;
    } else if (strcmp(name, "style:table-properties") == 0 && display && !markup_true(display) && s->style &&
               s->style_count < STYLES_MOST) {
        s->styles[s->style_count++] = s->style;
        s->style = NULL;
    }
}

static void start_table(struct open_sheet *s, const char **attributes)
{
    const char *style = markup_attribute(attributes, "style-name"), *name = markup_attribute(attributes, "name");
    if (s->tables++ > 0) return;
    for (size_t i = 0; style && i < s->style_count; i++) {
        if (strcmp(style, s->styles[i]) != 0) continue;
        s->left_out[LEFT_OUT_HIDDEN_SHEET]++;
        return;
    }
    s->open = true;
    s->row = s->hidden_count = 0;
    s->columns = 0;
    memset(s->dropped, 0, sizeof s->dropped);
    sheet_open(&s->sheet, s->document->talks, s->document->choice, s->document->totals,
               (struct slice){(const uint8_t *)name, name ? strlen(name) : 0});
}

static void end_table(struct open_sheet *s)
{
    if (--s->tables > 0 || !s->open) return;
    sheet_close(&s->sheet);
    for (size_t i = 0; i < SHEET_COLUMNS; i++) s->left_out[LEFT_OUT_HIDDEN_COLUMN] += s->dropped[i / 8] >> i % 8 & 1;
    s->open = false;
}

static void start_column(struct open_sheet *s, const char **attributes)
{
    const int count = (int)number_of(attributes, "number-columns-repeated", SHEET_COLUMNS);
    if (is_hidden(attributes) && s->hidden_count < HIDDEN_MOST) {
        s->hidden[s->hidden_count].from = s->columns;
        s->hidden[s->hidden_count++].to = s->columns + count - 1;
    }
    s->columns = s->columns < SHEET_COLUMNS ? s->columns + count : s->columns;
}

// ---- cells ----

static void start_cell(struct open_sheet *s, const char *name, const char **attributes)
{
    const char *value = markup_attribute(attributes, "value");
    if (!value) value = markup_attribute(attributes, "date-value");
    if (!value) value = markup_attribute(attributes, "time-value");
    if (!value) value = markup_attribute(attributes, "boolean-value");
    if (!value) value = markup_attribute(attributes, "string-value");
    s->covered = strcmp(name, "table:covered-table-cell") == 0;
    s->wide = (int)number_of(attributes, "number-columns-repeated", SHEET_COLUMNS);
    s->rows = number_of(attributes, "number-rows-spanned", ROWS_MOST);
    s->from = s->size;
    s->any = false;
    s->value[0] = 0;
    if (value) snprintf(s->value, sizeof s->value, "%s", value);
    if (!value && markup_attribute(attributes, "formula")) s->value[0] = '=';
}

static void drop_column(struct open_sheet *s, int column)
{
    if (column < SHEET_COLUMNS) s->dropped[column / 8] |= (uint8_t)(1 << column % 8);
}

static void end_cell(struct open_sheet *s)
{
    const int first = s->column;
    s->column = first + s->wide < SHEET_COLUMNS ? first + s->wide : SHEET_COLUMNS;
    s->left_out[LEFT_OUT_FORMULA] += s->size == s->from && strcmp(s->value, "=") == 0;
    if (s->size == s->from && s->value[0] && s->value[0] != '=')  // some programs write the value alone
        markup_keep(&s->text, &s->size, &s->capacity, (struct slice){(const uint8_t *)s->value, strlen(s->value)});
    if (s->covered) s->size = s->from;
    for (int column = first; s->size > s->from && column < s->column && s->cell_count < CELLS_MOST; column++) {
        bool hidden = false;
        for (size_t i = 0; i < s->hidden_count; i++) hidden |= column >= s->hidden[i].from && column <= s->hidden[i].to;
        if (hidden)
            drop_column(s, column);
        else
            s->cells[s->cell_count++] = (struct open_cell){column, s->from, s->size - s->from, s->rows};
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
            sheet_cell(&s->sheet, c->column, (struct slice){s->text + c->at, c->size},
                       c->rows > 1 ? s->row + k + c->rows : 0);
        }
        if (s->row_hidden) s->left_out[LEFT_OUT_HIDDEN_ROW] += sheet_row_drop(&s->sheet);
        markup_spend(s->archive, sheet_row(&s->sheet, s->row + k + 1));
    }
    s->row += s->repeated;
    s->cell_count = s->size = 0;
}

// ---- elements ----

static void on_start(void *context, const char *name, const char **attributes)
{
    struct open_sheet *s = context;
    size_t count;
    s->skipped += is_left_out(name);
    if (s->skipped > 0) return;
    read_style(s, name, attributes);
    if (strcmp(name, "table:table") == 0) start_table(s, attributes);
    if (!s->open) return;
    if (strcmp(name, "table:table-column") == 0) {
        start_column(s, attributes);
    } else if (strcmp(name, "table:table-row") == 0) {
        s->repeated = number_of(attributes, "number-rows-repeated", ROWS_MOST);
        s->row_hidden = is_hidden(attributes);
        s->column = 0;
    } else if (strcmp(name, "table:table-cell") == 0 || strcmp(name, "table:covered-table-cell") == 0) {
        start_cell(s, name, attributes);
    } else if (strcmp(name, "text:p") == 0) {
        if (s->any) markup_keep(&s->text, &s->size, &s->capacity, (struct slice){(const uint8_t *)"\n", 1});
        s->within = s->any = true;
    } else if (s->within) {
        const char *space = open_text_space(name, attributes, &count);
        if (space) markup_spend(s->archive, count);
        for (size_t i = 0; space && i < count; i++)
            markup_keep(&s->text, &s->size, &s->capacity, (struct slice){(const uint8_t *)space, 1});
    }
}

static void on_end(void *context, const char *name)
{
    struct open_sheet *s = context;
    const bool left_out = s->skipped > 0;
    s->skipped -= is_left_out(name);
    if (left_out) return;
    if (strcmp(name, "text:p") == 0)
        s->within = false;
    else if (s->open && (strcmp(name, "table:table-cell") == 0 || strcmp(name, "table:covered-table-cell") == 0))
        end_cell(s);
    else if (s->open && strcmp(name, "table:table-row") == 0)
        end_row(s);
    else if (strcmp(name, "table:table") == 0)
        end_table(s);
}

static void on_text(void *context, struct slice text)
{
    struct open_sheet *s = context;
    if (s->open && s->within && s->skipped == 0 && s->size - s->from + text.size <= CELL_MOST)
        markup_keep(&s->text, &s->size, &s->capacity, text);
}

enum core_err open_sheet_read(struct archive *a, const struct document *d)
{
    static const struct markup_reader reader = {on_start, on_end, on_text};
    struct open_sheet *s = calloc(1, sizeof *s);
    check(s);
    s->archive = a;
    s->document = d;
    s->left_out = d->left_out->counts;
    const enum core_err err = markup_read(a, "content.xml", &reader, s);
    if (s->open) sheet_close(&s->sheet);
    for (size_t i = 0; i < s->style_count; i++) free(s->styles[i]);
    free(s->style);
    free(s->text);
    free(s);
    return err;
}
