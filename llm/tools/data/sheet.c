#include "llm/tools/data/sheet.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "core/check.h"
#include "llm/tools/data/labels.h"

enum { KEPT_BYTES = 1 << 20, LINES_BYTES = 1 << 16, GAP_MOST = 256 /* tabs for empty cells */ };

void sheet_open(struct sheet *s, struct talks *talks, const struct columns_choice *choice, struct row_totals *totals,
                struct slice name)
{
    *s = (struct sheet){.talks = talks, .choice = choice, .totals = totals};
    snprintf(s->name, sizeof s->name, "%.*s", (int)(name.size < SHEET_NAME ? name.size : SHEET_NAME - 1),
             name.size ? (const char *)name.data : "");
}

static void add_cell(struct sheet *s, int column, struct slice text)
{
    if (s->cell_count == s->cell_room) {
        s->cell_room = 2 * s->cell_room + 64;
        s->cells = realloc(s->cells, s->cell_room * sizeof *s->cells);
        check(s->cells);
    }
    s->cells[s->cell_count++] = (struct sheet_cell){column, s->bytes.size, text.size};
    text_buffer_add(&s->bytes, text);
}

void sheet_cell(struct sheet *s, int column, struct slice text, uint64_t until)
{
    text = label_trimmed(text);
    if (text.size == 0 || column < 0 || column >= SHEET_COLUMNS) return;
    add_cell(s, column, text);
    if (until == 0 || column >= COLUMNS_LOOKED_AT) return;
    struct sheet_merged *m = &s->merged[column];
    m->text.size = 0;
    text_buffer_add(&m->text, text);
    m->until = until;
}

// ---- writing ----

static struct slice text_of(const struct sheet *s, const struct sheet_cell *cell)
{
    return (struct slice){s->bytes.data + cell->at, cell->size};
}

// The row's first cells, with the empty ones between them.
static struct columns_row spread(const struct sheet *s, const struct sheet_row *row,
                                 struct slice cells[COLUMNS_LOOKED_AT])
{
    struct columns_row spread = {cells, 0};
    memset(cells, 0, COLUMNS_LOOKED_AT * sizeof *cells);
    for (size_t i = row->first; i < row->first + row->count; i++) {
        const int column = s->cells[i].column;
        if (column >= COLUMNS_LOOKED_AT) continue;
        cells[column] = text_of(s, &s->cells[i]);
        if (column >= spread.count) spread.count = column + 1;
    }
    return spread;
}

// Texts are written in large pieces, each of which has a header in the file.
static void flush_lines(struct sheet *s)
{
    written_text(s->talks->out, text_buffer_from(&s->lines, 0));
    s->lines.size = 0;
}

static void write_line(struct sheet *s, const struct sheet_row *row)
{
    int before = -1;
    for (size_t i = row->first; i < row->first + row->count; i++) {
        const struct sheet_cell *cell = &s->cells[i];
        const int gap = before < 0 ? cell->column > s->left ? cell->column - s->left : 0 : cell->column - before;
        for (int k = gap < 0 ? 1 : gap < GAP_MOST ? gap : GAP_MOST; k > 0; k--)
            text_buffer_add(&s->lines, text_slice("\t"));
        uint8_t *text = s->bytes.data + cell->at;
        for (size_t k = 0; k < cell->size; k++)
            if (text[k] == '\n' || text[k] == '\r' || text[k] == '\t') text[k] = ' ';
        text_buffer_add(&s->lines, text_of(s, cell));
        before = cell->column;
    }
    text_buffer_add(&s->lines, text_slice("\n"));
    if (s->lines.size > LINES_BYTES) flush_lines(s);
}

static void write_row(struct sheet *s, const struct sheet_row *row)
{
    char why[COLUMNS_WHY];
    struct slice cells[COLUMNS_LOOKED_AT];
    if (!s->table) {
        write_line(s, row);
        return;
    }
    if (row_write(&s->columns, spread(s, row, cells), false, s->talks, why) || s->totals->broken++ > 0) return;
    snprintf(s->totals->first, sizeof s->totals->first, "row %llu of '%s': %.60s", (unsigned long long)row->number,
             s->name, why);
}

// ---- the columns ----

static void decide(struct sheet *s)
{
    struct slice(*cells)[COLUMNS_LOOKED_AT] = malloc(SHEET_KEPT * sizeof *cells);
    struct columns_row rows[SHEET_KEPT];
    char why[COLUMNS_WHY];
    size_t header = 0;
    check(cells);
    for (size_t i = 0; i < s->row_count; i++) rows[i] = spread(s, &s->rows[i], cells[i]);
    s->left = s->cell_count ? s->cells[0].column : 0;
    for (size_t i = 0; i < s->cell_count; i++)
        if (s->cells[i].column < s->left) s->left = s->cells[i].column;
    if (s->row_count > 0 && !s->plain) {
        s->table = columns_find(rows, s->row_count, s->choice, &s->columns, &header, why);
        // A list may have the columns "Name", "Author" and "Text": only a choice of flags is left to the user.
        const bool open = s->choice->question || s->choice->answer || (!s->choice->earlier && strstr(why, "--answer"));
        if (open && why[0]) s->table = false;
        if (open && !s->totals->missing[0]) memcpy(s->totals->missing, why, sizeof why);
        s->totals->chosen += s->table;
        rows_note(s->totals, rows, s->row_count, header, &s->columns, s->table);
    }
    s->decided = true;
    free(cells);
    for (size_t i = s->table ? header : 0; i < s->row_count; i++) write_row(s, &s->rows[i]);
    s->row_count = s->cell_count = s->bytes.size = 0;
}

// ---- rows ----

static int by_column(const void *a, const void *b)
{
    const struct sheet_cell *x = a, *y = b;
    return (x->column > y->column) - (x->column < y->column);
}

// Adds the texts of cells above that reach into this row.
static uint64_t add_merged(struct sheet *s, uint64_t number, size_t first)
{
    const size_t own = s->cell_count, size = s->bytes.size;
    for (int i = 0; i < COLUMNS_LOOKED_AT; i++) {
        if (s->merged[i].until < number) continue;
        size_t at = first;
        while (at < own && s->cells[at].column != i) at++;
        if (at == own) add_cell(s, i, text_buffer_from(&s->merged[i].text, 0));
    }
    if (s->cell_count > own) qsort(s->cells + first, s->cell_count - first, sizeof *s->cells, by_column);
    return s->bytes.size - size;
}

// The tabs for the empty cells within the row.
static uint64_t count_tabs(const struct sheet *s, size_t first)
{
    uint64_t tabs = 0;
    for (size_t i = first; i < s->cell_count; i++) {
        const int gap = s->cells[i].column - (i > first ? s->cells[i - 1].column + 1 : 0);
        tabs += gap < 0 ? 0 : gap < GAP_MOST ? (uint64_t)gap : GAP_MOST;
    }
    return tabs;
}

static size_t first_of_row(const struct sheet *s)
{
    const struct sheet_row *last = s->row_count > 0 ? &s->rows[s->row_count - 1] : NULL;
    return last ? last->first + last->count : 0;
}

bool sheet_row_drop(struct sheet *s)
{
    const size_t first = first_of_row(s);
    if (s->cell_count == first) return false;
    s->bytes.size = s->cells[first].at;
    s->cell_count = first;
    return true;
}

uint64_t sheet_row(struct sheet *s, uint64_t number)
{
    const size_t first = first_of_row(s);
    if (s->cell_count == first) return 0;
    const uint64_t repeated = add_merged(s, number, first) + count_tabs(s, first);
    s->rows[s->row_count++] = (struct sheet_row){number, first, s->cell_count - first};
    if (!s->decided && s->row_count < SHEET_KEPT && s->bytes.size < KEPT_BYTES) return repeated;
    if (s->decided)
        write_row(s, &s->rows[0]);
    else
        decide(s);
    s->row_count = s->cell_count = s->bytes.size = 0;
    return repeated;
}

void sheet_close(struct sheet *s)
{
    if (!s->decided) decide(s);
    flush_lines(s);
    talks_end(s->talks);
    s->talks->documents += s->talks->out->open;
    written_end(s->talks->out, true);
    for (size_t i = 0; i < COLUMNS_LOOKED_AT; i++) text_buffer_free(&s->merged[i].text);
    free(s->cells);
    text_buffer_free(&s->bytes);
    text_buffer_free(&s->lines);
    *s = (struct sheet){0};
}
