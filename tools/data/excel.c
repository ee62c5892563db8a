#include "tools/data/excel.h"

#include <stdlib.h>
#include <string.h>

#include "core/check.h"
#include "model/text/utf8.h"
#include "tools/data/markup.h"
#include "tools/data/number_format.h"
#include "tools/data/workbook.h"

enum { MERGES_MOST = 1 << 18, HIDDEN_MOST = 256, CELL_MOST = 1 << 20 };

struct excel_merge {
    uint64_t row, until;
    int column;
};

struct excel {
    struct archive *archive;
    const struct workbook *workbook;
    struct sheet sheet;
    const struct document *document;
    uint64_t *left_out;  // counts
    // Cells that are merged with some below, by row and column.
    struct excel_merge *merges;
    size_t merge_count;
    struct {
        int from, to;
    } hidden[HIDDEN_MOST];
    size_t hidden_count;
    uint8_t dropped[SHEET_COLUMNS / 8];  // hidden columns with text
    uint64_t row;
    bool row_hidden;
    int column;
    // The current cell.
    char type;  // first letter of its type, 'i' for a text in the cell, 'n' for a number
    size_t style;
    bool within, formula, phonetic;
    uint8_t *text;
    size_t size, capacity;
};

static bool is(const char *name, const char *local)
{
    return strcmp(markup_local(name), local) == 0;
}

// "BC12": the column from 0, and the row from 1; *end is behind it.
static void read_place(const char *text, int *column, uint64_t *row, const char **end)
{
    int letters = 0;
    for (; (*text | 0x20) >= 'a' && (*text | 0x20) <= 'z' && letters <= SHEET_COLUMNS; text++)
        letters = 26 * letters + (*text | 0x20) - 'a' + 1;
    *column = letters - 1;
    *row = strtoull(text, (char **)end, 10);
}

// ---- merged cells, which a sheet names behind its rows ----

static void start_merges(void *context, const char *name, const char **attributes)
{
    struct excel *e = context;
    const char *ref = is(name, "mergeCell") ? markup_attribute(attributes, "ref") : NULL;
    struct excel_merge m;
    int unused;
    if (!ref) return;
    read_place(ref, &m.column, &m.row, &ref);
    if (*ref != ':') return;
    read_place(ref + 1, &unused, &m.until, &ref);
    if (m.until <= m.row || e->merge_count == MERGES_MOST) return;
    if (e->merge_count % 256 == 0) {
        e->merges = realloc(e->merges, (e->merge_count + 256) * sizeof *e->merges);
        check(e->merges);
    }
    e->merges[e->merge_count++] = m;
}

static int by_place(const void *a, const void *b)
{
    const struct excel_merge *x = a, *y = b;
    if (x->row != y->row) return x->row < y->row ? -1 : 1;
    return (x->column > y->column) - (x->column < y->column);
}

static uint64_t merged_until(const struct excel *e)
{
    const struct excel_merge here = {.row = e->row, .column = e->column};
    const struct excel_merge *m =
        e->merge_count > 0 ? bsearch(&here, e->merges, e->merge_count, sizeof here, by_place) : NULL;
    return m ? m->until : 0;
}

// ---- cells ----

// "_x000D_" stands for a character that XML can't have; in place.
static struct slice unescaped(uint8_t *text, size_t size)
{
    size_t to = 0;
    for (size_t i = 0; i < size; i++) {
        char digits[5] = "";
        if (text[i] == '_' && i + 7 <= size && text[i + 1] == 'x' && text[i + 6] == '_')
            memcpy(digits, text + i + 2, 4);
        const unsigned long point = strspn(digits, "0123456789abcdefABCDEF") == 4 ? strtoul(digits, NULL, 16) : 0;
        if (point == 0 || (point >= 0xd800 && point < 0xe000)) {
            text[to++] = text[i];
            continue;
        }
        if (point != '\r') to += utf8_write(text + to, (uint32_t)point);
        i += 6;
    }
    return (struct slice){text, to};
}

static struct slice shown_number(struct excel *e, char out[NUMBER_TEXT])
{
    char *end;
    e->text[e->size] = 0;
    const double value = strtod((const char *)e->text, &end);
    if (end == (char *)e->text) return (struct slice){e->text, e->size};
    const char *code = workbook_code(e->workbook, e->style);
    number_format(code ? code : "General", value, e->workbook->since_1904, e->workbook->region, out);
    return (struct slice){(const uint8_t *)out, strlen(out)};
}

static struct slice shown_text(struct excel *e, char out[NUMBER_TEXT])
{
    switch (e->type) {
    case 's':
        e->text[e->size] = 0;
        const struct slice text = workbook_text(e->workbook, strtoul((const char *)e->text, NULL, 10));
        if (!text.data || !memmem(text.data, text.size, "_x", 2)) return text;
        e->size = 0;
        markup_keep(&e->text, &e->size, &e->capacity, text);
        return unescaped(e->text, e->size);
    case 'b':
        return e->text[0] == '1' ? (struct slice){(const uint8_t *)"TRUE", 4}
                                 : (struct slice){(const uint8_t *)"FALSE", 5};
    case 'n': return shown_number(e, out);
    default: return unescaped(e->text, e->size);
    }
}

static bool is_hidden(const struct excel *e, int column)
{
    for (size_t i = 0; i < e->hidden_count; i++)
        if (column >= e->hidden[i].from && column <= e->hidden[i].to) return true;
    return false;
}

static void end_cell(struct excel *e)
{
    char out[NUMBER_TEXT];
    const bool known = e->column >= 0 && e->column < SHEET_COLUMNS;
    e->left_out[LEFT_OUT_FORMULA] += e->formula && e->size == 0 && e->type == 'n';
    if (e->size == 0 || !known) return;
    if (is_hidden(e, e->column)) {
        e->dropped[e->column / 8] |= (uint8_t)(1 << e->column % 8);
        return;
    }
    const struct slice text = shown_text(e, out);
    if (e->type == 's') markup_spend(e->archive, text.size);  // many cells may show one long text
    if (!e->archive->stop) sheet_cell(&e->sheet, e->column, text, merged_until(e));
}

// ---- elements ----

static void hide_columns(struct excel *e, const char **attributes)
{
    const char *min = markup_attribute(attributes, "min"), *max = markup_attribute(attributes, "max");
    if (!markup_true(markup_attribute(attributes, "hidden")) || !min || !max || e->hidden_count == HIDDEN_MOST) return;
    e->hidden[e->hidden_count].from = (int)strtol(min, NULL, 10) - 1;
    e->hidden[e->hidden_count++].to = (int)strtol(max, NULL, 10) - 1;
}

static void start_cell(struct excel *e, const char **attributes)
{
    const char *place = markup_attribute(attributes, "r"), *type = markup_attribute(attributes, "t"), *end;
    const char *style = markup_attribute(attributes, "s");
    uint64_t row;
    e->column++;
    if (place) read_place(place, &e->column, &row, &end);
    e->type = !type                    ? 'n'
              : strcmp(type, "s") == 0 ? 's'
              : strcmp(type, "b") == 0 ? 'b'
              : strcmp(type, "n") == 0 ? 'n'
                                       : 'i';
    e->style = style ? strtoul(style, NULL, 10) : 0;
    e->size = 0;
    e->formula = e->within = false;
}

static void start_sheet(void *context, const char *name, const char **attributes)
{
    struct excel *e = context;
    name = markup_local(name);
    if (strcmp(name, "c") == 0) {
        start_cell(e, attributes);
    } else if (strcmp(name, "v") == 0 || strcmp(name, "t") == 0) {
        e->within = true;
    } else if (strcmp(name, "f") == 0) {
        e->formula = true;
    } else if (strcmp(name, "rPh") == 0) {
        e->phonetic = true;
    } else if (strcmp(name, "row") == 0) {
        const char *number = markup_attribute(attributes, "r");
        e->row = number ? strtoull(number, NULL, 10) : e->row + 1;
        e->row_hidden = markup_true(markup_attribute(attributes, "hidden"));
        e->column = -1;
    } else if (strcmp(name, "col") == 0) {
        hide_columns(e, attributes);
    }
}

static void end_sheet(void *context, const char *name)
{
    struct excel *e = context;
    name = markup_local(name);
    if (strcmp(name, "v") == 0 || strcmp(name, "t") == 0)
        e->within = false;
    else if (strcmp(name, "rPh") == 0)
        e->phonetic = false;
    else if (strcmp(name, "c") == 0)
        end_cell(e);
    else if (strcmp(name, "row") == 0 && e->row_hidden)
        e->left_out[LEFT_OUT_HIDDEN_ROW] += sheet_row_drop(&e->sheet);
    else if (strcmp(name, "row") == 0)
        markup_spend(e->archive, sheet_row(&e->sheet, e->row));
}

static void text_sheet(void *context, struct slice text)
{
    struct excel *e = context;
    if (e->within && !e->phonetic && e->size + text.size <= CELL_MOST)
        markup_keep(&e->text, &e->size, &e->capacity, text);
}

// ---- sheets ----

static enum core_err read_sheet(struct excel *e, const struct workbook_sheet *sheet)
{
    static const struct markup_reader merges = {.start = start_merges};
    static const struct markup_reader cells = {start_sheet, end_sheet, text_sheet};
    const uint64_t left = e->archive->left;
    e->merge_count = e->hidden_count = 0;
    e->row = 0;
    memset(e->dropped, 0, sizeof e->dropped);
    enum core_err err = markup_read(e->archive, sheet->path, &merges, e);
    if (err) return err == CORE_ERR_NOT_FOUND ? CORE_ERR_OK : err;
    e->archive->left = left;  // it is read twice, and counts once
    if (e->merge_count > 0) qsort(e->merges, e->merge_count, sizeof *e->merges, by_place);
    sheet_open(&e->sheet, e->document->talks, e->document->choice, e->document->totals,
               (struct slice){(const uint8_t *)sheet->name, strlen(sheet->name)});
    err = markup_read(e->archive, sheet->path, &cells, e);
    sheet_close(&e->sheet);
    for (size_t i = 0; i < SHEET_COLUMNS; i++) e->left_out[LEFT_OUT_HIDDEN_COLUMN] += e->dropped[i / 8] >> i % 8 & 1;
    return err;
}

enum core_err excel_read(struct archive *a, const char *path, const struct document *d)
{
    struct workbook w;
    struct excel *e = calloc(1, sizeof *e);
    check(e);
    *e = (struct excel){.archive = a, .workbook = &w, .document = d, .left_out = d->left_out->counts, .capacity = 64};
    e->text = malloc(e->capacity + 1);
    check(e->text);
    enum core_err err = workbook_open(&w, a, path);
    for (size_t i = 0; !err && i < w.sheet_count; i++) {
        if (w.sheets[i].hidden)
            e->left_out[LEFT_OUT_HIDDEN_SHEET]++;
        else
            err = read_sheet(e, &w.sheets[i]);
    }
    workbook_close(&w);
    free(e->merges);
    free(e->text);
    free(e);
    return err;
}
