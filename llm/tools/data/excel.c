#include "llm/tools/data/excel.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "core/check.h"
#include "llm/tools/data/excel_text.h"
#include "llm/tools/data/format_date.h"
#include "llm/tools/data/labels.h"
#include "llm/tools/data/markup.h"
#include "llm/tools/data/number_format.h"
#include "llm/tools/data/package.h"
#include "llm/tools/data/workbook.h"

enum { MERGES_MOST = 1 << 18 };

struct excel_merge {
    uint64_t row, until;
    int column, last;
};

enum cell_type { CELL_NUMBER, CELL_SHARED, CELL_BOOLEAN, CELL_ERROR, CELL_DATE, CELL_TEXT };

struct excel {
    struct archive *archive;
    const struct workbook *workbook;
    struct sheet sheet;
    const struct document *document;
    uint64_t *left_out;  // counts
    // Merged cells by their first row; those up to `merges_begun` have reached their columns.
    struct excel_merge *merges;
    size_t merge_count, merges_begun;
    struct excel_column {
        const struct excel_merge *merge;
        bool hidden, dropped;  // `dropped`: it is hidden and has text
    } columns[SHEET_COLUMNS];
    uint64_t row;
    bool row_hidden;
    int column;
    // The current cell.
    bool open, formula, valued, within;  // `valued`: it has an element for its value; `within` that
    enum cell_type type;
    size_t style;
    struct text_buffer value;
    struct excel_text inline_text;
    struct styled shown;
};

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
    const char *ref = is(markup_local(name), "mergeCell") ? markup_attribute(attributes, "ref") : NULL;
    struct excel_merge m;
    if (!ref) return;
    read_place(ref, &m.column, &m.row, &ref);
    if (*ref != ':') return;
    read_place(ref + 1, &m.last, &m.until, &ref);
    if (m.last >= SHEET_COLUMNS) m.last = SHEET_COLUMNS - 1;
    if (m.until < m.row || m.column < 0 || m.last < m.column || e->merge_count == MERGES_MOST) return;
    markup_spend(e->archive, (uint64_t)(m.last - m.column));
    if (e->merge_count % 256 == 0) {
        e->merges = realloc(e->merges, (e->merge_count + 256) * sizeof *e->merges);
        check(e->merges);
    }
    e->merges[e->merge_count++] = m;
}

static int by_row(const void *a, const void *b)
{
    const struct excel_merge *x = a, *y = b;
    if (x->row != y->row) return x->row < y->row ? -1 : 1;
    return (x->column > y->column) - (x->column < y->column);
}

// The merged cells of which the current one is a part; NULL: none.
static const struct excel_merge *merge_here(struct excel *e)
{
    for (; e->merges_begun < e->merge_count && e->merges[e->merges_begun].row <= e->row; e->merges_begun++) {
        const struct excel_merge *m = &e->merges[e->merges_begun];
        for (int i = m->column; i <= m->last; i++) e->columns[i].merge = m;
    }
    const struct excel_merge *m = e->columns[e->column].merge;
    return m && m->row <= e->row && m->until >= e->row ? m : NULL;
}

// ---- cells ----

// False if the cell holds no number.
static bool read_number(struct excel *e, double *value)
{
    char *end;
    const char *text = text_buffer_string(&e->value);
    if (e->type == CELL_DATE) return format_date_number(text, e->workbook->since_1904, value);
    *value = strtod(text, &end);
    return e->type == CELL_NUMBER && end != text;
}

// Programs that only write formulas store no value, or a zero, and ask the spreadsheet to compute them when it opens.
static bool is_uncomputed(struct excel *e)
{
    const struct slice value = label_trimmed(text_buffer_from(&e->value, 0));
    if (!e->formula || e->inline_text.stored.size > 0) return false;
    if (value.size == 0) return e->type != CELL_TEXT || !e->valued || e->workbook->stale;
    return e->workbook->stale && e->type == CELL_NUMBER && value.size == 1 && value.data[0] == '0';
}

static struct slice stored_text(struct excel *e)
{
    struct slice text = text_buffer_from(e->inline_text.stored.size > 0 ? &e->inline_text.stored : &e->value, 0);
    if (e->type != CELL_SHARED || e->value.size == 0) return text;
    text = workbook_text(e->workbook, strtoul(text_buffer_string(&e->value), NULL, 10));
    if (e->workbook->start_count == 0) {
        snprintf(e->archive->why, ARCHIVE_WHY, "its texts are missing; open it in its program and save it again");
        markup_stop(e->archive, CORE_ERR_MALFORMED);
    }
    markup_spend(e->archive, text.size);  // many cells may show one long text
    return text;
}

static void show_cell(struct excel *e, const struct workbook_style *style)
{
    char out[NUMBER_TEXT];
    double value;
    struct left_out *left_out = e->document->left_out;
    if (e->type == CELL_BOOLEAN) {
        const bool set = markup_true(text_buffer_string(&e->value));
        styled_add(&e->shown, &style->look, text_slice(set ? "TRUE" : "FALSE"), left_out);
    } else if (read_number(e, &value)) {
        number_format(style->code ? style->code : "General", value, e->workbook->since_1904, e->workbook->region, out);
        e->left_out[LEFT_OUT_HIDDEN_TEXT] += !out[0] && value != 0;
        styled_add(&e->shown, &style->look, text_slice(out), left_out);
    } else {
        excel_text_show(stored_text(e), &style->look, &e->shown, left_out);
        styled_settle(&e->shown);
        if (!style->code || e->shown.text.size == 0) return;
        const size_t before = e->shown.text.size;
        e->left_out[LEFT_OUT_HIDDEN_TEXT] += !number_format_text(style->code, &e->shown.text);
        if (e->shown.text.size > before) markup_spend(e->archive, e->shown.text.size - before);
    }
}

static void end_cell(struct excel *e)
{
    const bool filled = e->value.size > 0 || e->inline_text.stored.size > 0;
    e->open = false;
    if ((!filled && !e->formula) || e->column < 0 || e->column >= SHEET_COLUMNS) return;
    const struct excel_merge *m = merge_here(e);
    if (e->columns[e->column].hidden) {
        e->columns[e->column].dropped = true;
    } else if (m && (m->row != e->row || m->column != e->column)) {
        e->left_out[LEFT_OUT_HIDDEN_TEXT]++;
    } else if (is_uncomputed(e)) {
        e->left_out[LEFT_OUT_FORMULA]++;
    } else if (e->type == CELL_ERROR) {
        e->left_out[LEFT_OUT_ERROR]++;
    } else if (filled) {
        e->shown.text.size = 0;
        e->shown.skipping = false;
        show_cell(e, workbook_style(e->workbook, e->style));
        styled_settle(&e->shown);
        if (!e->archive->stop)
            sheet_cell(&e->sheet, e->column, text_buffer_from(&e->shown.text, 0),
                       m && m->until > m->row ? m->until : 0);
    }
}

// ---- elements ----

// A row or column without a size is hidden, too.
static bool is_hidden(const char **attributes, const char *size)
{
    const char *text = markup_attribute(attributes, size);
    return markup_true(markup_attribute(attributes, "hidden")) || (text && *text == '0' && strtod(text, NULL) == 0);
}

static void hide_columns(struct excel *e, const char **attributes)
{
    const char *min = markup_attribute(attributes, "min"), *max = markup_attribute(attributes, "max");
    if (!min || !max || !is_hidden(attributes, "width")) return;
    const unsigned first = markup_number(min, 1, SHEET_COLUMNS), last = markup_number(max, first, SHEET_COLUMNS);
    markup_spend(e->archive, last - first);
    for (unsigned i = first; i <= last; i++) e->columns[i - 1].hidden = true;
}

static void start_cell(struct excel *e, const char **attributes)
{
    const char *place = markup_attribute(attributes, "r"), *type = markup_attribute(attributes, "t"), *end;
    uint64_t row;
    e->column += e->column < SHEET_COLUMNS;
    if (place) read_place(place, &e->column, &row, &end);
    e->type = !type || is(type, "n") ? CELL_NUMBER
              : is(type, "s")        ? CELL_SHARED
              : is(type, "b")        ? CELL_BOOLEAN
              : is(type, "e")        ? CELL_ERROR
              : is(type, "d")        ? CELL_DATE
                                     : CELL_TEXT;
    e->style = markup_number(markup_attribute(attributes, "s"), 0, INT32_MAX);
    e->value.size = e->inline_text.stored.size = 0;
    e->formula = e->valued = false;
    e->open = true;
}

static void start_sheet(void *context, const char *name, const char **attributes)
{
    struct excel *e = context;
    name = markup_local(name);
    if (e->open) {
        e->within = is(name, "v");
        e->valued |= e->within;
        e->formula |= is(name, "f");
        excel_text_start(&e->inline_text, name, attributes);
    } else if (is(name, "c")) {
        start_cell(e, attributes);
    } else if (is(name, "row")) {
        const char *number = markup_attribute(attributes, "r");
        e->row = number ? strtoull(number, NULL, 10) : e->row + 1;
        e->row_hidden = is_hidden(attributes, "ht");
        e->column = -1;
    } else if (is(name, "col")) {
        hide_columns(e, attributes);
    }
}

static void end_sheet(void *context, const char *name)
{
    struct excel *e = context;
    name = markup_local(name);
    e->within = false;
    if (e->open) {
        excel_text_end(&e->inline_text, name);
        if (is(name, "c")) end_cell(e);
    } else if (is(name, "row")) {
        if (e->row_hidden) e->left_out[LEFT_OUT_HIDDEN_ROW] += sheet_row_drop(&e->sheet);
        markup_spend(e->archive, sheet_row(&e->sheet, e->row));
    }
}

static void text_sheet(void *context, struct slice text)
{
    struct excel *e = context;
    if (e->within) text_buffer_add(&e->value, text);
    excel_text_add(&e->inline_text, text);
}

// ---- sheets ----

// Comments, and pictures, charts and text boxes, lie above the cells.
static enum core_err count_above(struct excel *e, const char *path)
{
    struct package_links links;
    enum core_err err = package_read(e->archive, path, &links);
    if (!err)
        err = markup_count(e->archive, package_by_type(&links, "comments"), "comment", &e->left_out[LEFT_OUT_COMMENT]);
    if (!err)
        err =
            markup_count(e->archive, package_by_type(&links, "drawing"), "clientData", &e->left_out[LEFT_OUT_PICTURE]);
    package_close(&links);
    return err;
}

static enum core_err read_sheet(struct excel *e, const struct workbook_sheet *sheet)
{
    static const struct markup_reader merges = {.start = start_merges};
    static const struct markup_reader cells = {start_sheet, end_sheet, text_sheet};
    const struct document *d = e->document;
    const uint64_t left = e->archive->left;
    e->merge_count = e->merges_begun = 0;
    e->row = 0;
    memset(e->columns, 0, sizeof e->columns);
    enum core_err err = markup_read(e->archive, sheet->path, &merges, e);
    if (err) return err;
    e->archive->left = left;  // it is read twice, and counts once
    if (e->merge_count > 0) qsort(e->merges, e->merge_count, sizeof *e->merges, by_row);
    sheet_open(&e->sheet, d->talks, d->choice, d->totals, text_slice(sheet->name));
    err = markup_read(e->archive, sheet->path, &cells, e);
    sheet_close(&e->sheet);
    for (size_t i = 0; i < SHEET_COLUMNS; i++) e->left_out[LEFT_OUT_HIDDEN_COLUMN] += e->columns[i].dropped;
    return err ? err : count_above(e, sheet->path);
}

enum core_err excel_read(struct archive *a, const char *path, const struct document *d)
{
    struct workbook w;
    struct excel *e = calloc(1, sizeof *e);
    check(e);
    e->archive = a;
    e->workbook = &w;
    e->document = d;
    e->left_out = d->left_out->counts;
    enum core_err err = workbook_open(&w, a, path);
    e->left_out[LEFT_OUT_PICTURE] += w.charts;
    for (size_t i = 0; !err && i < w.sheet_count; i++) {
        if (w.sheets[i].hidden)
            e->left_out[LEFT_OUT_HIDDEN_SHEET]++;
        else
            err = read_sheet(e, &w.sheets[i]);
    }
    workbook_close(&w);
    free(e->merges);
    text_buffer_free(&e->value);
    text_buffer_free(&e->inline_text.stored);
    text_buffer_free(&e->shown.text);
    free(e);
    return err;
}
