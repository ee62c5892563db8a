#include "llm/tools/data/pdf_tables.h"

#include <string.h>

enum {
    ROW_LINES = 16,  // of a row with wrapped cells
    APART = 4,       // font sizes between the lines of two tables
    MARK_BYTES = 4,
};
#define GUTTER  0.3f  // font sizes between two columns, at least
#define CENTRED 0.9f  // font sizes from a line to one of a cell that is centred beside it, at most
#define TIGHT   1.5f  // font sizes from one line of a cell to the next, at most

bool pdf_is_list_mark(struct slice text)
{
    const uint32_t first = pdf_first_point(text), last = pdf_last_point(text);
    if (text.size > MARK_BYTES) return false;
    if (first == last && text.size <= 3 && !pdf_is_letter(first) && !pdf_is_digit(first)) return true;
    return (last == ')' || last == '.' || last == ']') && (!pdf_is_letter(first) || text.size == 2);
}

// Two cells within a line's running text have no more than a space between them.
static bool has_cells(const struct pdf_pages *d, const struct pdf_line *l)
{
    const struct pdf_cell *cells = d->cells + l->first;
    uint32_t count = 1;
    for (uint32_t i = 1; i < l->count; i++) count += cells[i].left - cells[i - 1].right > GUTTER * l->style.size;
    return count > 2 || (count == 2 && !pdf_is_list_mark(pdf_cell_text(d, cells)));
}

// ---- columns ----

// The number of columns that a cell touches. *first: the first of them, or the one behind the cell.
static uint32_t touched(const struct pdf_table *t, const struct pdf_cell *c, uint32_t *first)
{
    const float gutter = GUTTER * c->style.size;
    uint32_t end;
    for (*first = 0; *first < t->count && t->columns[*first].right + gutter < c->left;) ++*first;
    for (end = *first; end < t->count && t->columns[end].left - gutter < c->right;) end++;
    return end - *first;
}

uint32_t pdf_table_column(const struct pdf_table *t, const struct pdf_cell *c)
{
    uint32_t first;
    touched(t, c, &first);
    return first < t->count ? first : t->count - 1;
}

// Does a line keep to the columns? A few cells may span several.
static bool fits(const struct pdf_pages *d, const struct pdf_table *t, const struct pdf_line *l)
{
    uint32_t spanning = 0, shared = 0, first, last = UINT32_MAX;
    for (uint32_t i = 0; i < l->count; i++) {
        const uint32_t count = touched(t, &d->cells[l->first + i], &first);
        spanning += count > 1;
        shared += count && first == last;
        if (count) last = first + count - 1;
    }
    return 2 * (spanning + shared) < l->count;
}

static void add_cells(const struct pdf_pages *d, struct pdf_table *t, const struct pdf_line *l)
{
    for (const struct pdf_cell *c = d->cells + l->first; c < d->cells + l->first + l->count; c++) {
        uint32_t at;
        const uint32_t count = touched(t, c, &at);
        struct pdf_column *column = t->columns + at;
        if (count == 1) {
            if (c->left < column->left) column->left = c->left;
            if (c->right > column->right) column->right = c->right;
        } else if (!count && t->count < PDF_COLUMNS_MAX) {
            memmove(column + 1, column, (t->count++ - at) * sizeof *column);
            *column = (struct pdf_column){c->left, c->right};
        }
    }
}

static bool is_near(const struct pdf_pages *d, uint32_t line, float sizes)
{
    const struct pdf_line *l = &d->lines[line];
    return l->column == l[-1].column && l->y - l[-1].y < sizes * l->style.size &&
           l->style.size < 1.25f * l[-1].style.size;
}

static uint64_t columns_of(const struct pdf_pages *d, const struct pdf_table *t, const struct pdf_line *l)
{
    uint64_t columns = 0;
    for (uint32_t i = 0; i < l->count; i++) columns |= (uint64_t)1 << pdf_table_column(t, &d->cells[l->first + i]);
    return columns;
}

// Joins two columns that no line has both of, if they nearly touch, or one has only a name and the other none: a name
// on the left may stand above numbers on the right.
static void join_columns(const struct pdf_pages *d, struct pdf_table *t, const struct pdf_line *names)
{
    const uint64_t named = columns_of(d, t, names);
    uint64_t filled = 0, both = 0;  // bit i of `both`: columns i and i + 1
    for (const struct pdf_line *l = d->lines + t->first; l < d->lines + t->end; l++) {
        const uint64_t columns = columns_of(d, t, l);
        filled |= l == names ? 0 : columns;
        both |= columns & columns >> 1;
    }
    uint32_t count = 0;
    for (uint32_t i = 0; i < t->count; i++) {
        struct pdf_column column = t->columns[i];
        if (i + 1 < t->count && !(both >> i & 1)) {
            const uint64_t has_name = named >> i & 3, has_rows = filled >> i & 3;
            const bool halves = (has_name ^ has_rows) == 3 && (has_name == 1 || (has_name == 2 && i > 0));
            if (halves || t->columns[i + 1].left - column.right < names->style.size)
                column.right = t->columns[++i].right;
        }
        t->columns[count++] = column;
    }
    t->count = count;
}

bool pdf_table_find(const struct pdf_pages *d, uint32_t line, struct pdf_table *t)
{
    // A wrapped cell begins above the centred ones beside it.
    const uint32_t first =
        line + (!has_cells(d, &d->lines[line]) && line + 1 < d->line_count && is_near(d, line + 1, CENTRED));
    const struct pdf_line *names = &d->lines[first];
    uint32_t rows = 1;
    if (!has_cells(d, names)) return false;
    *t = (struct pdf_table){.first = line, .end = first + 1};
    // The first line joins the columns after the second, since a name may span several.
    for (uint32_t i = first + 1; i < d->line_count && i < t->end + ROW_LINES && is_near(d, i, APART); i++) {
        const struct pdf_line *l = &d->lines[i];
        if (rows == 1) {
            struct pdf_table own = {0};
            add_cells(d, &own, has_cells(d, l) && l->count > names->count ? l : names);
            if (!fits(d, &own, l) || !fits(d, &own, names)) break;
        }
        if (t->count && !fits(d, t, l)) break;
        if (has_cells(d, l)) {
            add_cells(d, t, l);
            if (rows++ == 1) add_cells(d, t, names);
            if (t->end < i) add_cells(d, t, l - 1);
            t->end = i + 1;
        } else if (t->end == i && rows > 1 && is_near(d, i, TIGHT) &&
                   (columns_of(d, t, l) > 1 || is_near(d, i, CENTRED) ||
                    pdf_is_lower(pdf_first_point(pdf_cell_text(d, &d->cells[l->first]))))) {
            t->end = i + 1;
        }
    }
    if (rows > 1) join_columns(d, t, names);
    return t->count > 1;
}

// ---- rows ----

// The distance from the line above a row to its first one; of the first row, the largest among the next lines.
static float row_step(const struct pdf_pages *d, const struct pdf_table *t, uint32_t first)
{
    float most = 0;
    if (first > t->first) return d->lines[first].y - d->lines[first - 1].y;
    for (uint32_t i = first + 1; i < t->end && i < first + ROW_LINES; i++)
        if (d->lines[i].y - d->lines[i - 1].y > most) most = d->lines[i].y - d->lines[i - 1].y;
    return most;
}

// Does a line continue the row that begins with `first` and has the columns `row`? The lines of a cell are nearer to
// each other than rows are, or go on in lower case, or lie between those of centred cells.
static bool continues(const struct pdf_pages *d, const struct pdf_table *t, uint32_t first, uint32_t line, uint64_t row)
{
    const struct pdf_line *l = &d->lines[line];
    const uint64_t columns = columns_of(d, t, l);
    const float step = l->y - l[-1].y;
    bool lower = true, some_lower = false, number = false;
    if (is_near(d, line, CENTRED)) return true;
    if (!is_near(d, line, TIGHT)) return false;
    for (const struct pdf_cell *c = d->cells + l->first; c < d->cells + l->first + l->count; c++) {
        const uint32_t point = pdf_first_point(pdf_cell_text(d, c));
        if (!(row >> pdf_table_column(t, c) & 1)) continue;
        lower &= pdf_is_lower(point) || point == '(';
        some_lower |= pdf_is_lower(point);
        number |= pdf_is_digit(point);
    }
    const bool padded = row_step(d, t, first) > step + 0.12f * l->style.size;
    const bool fewer = (columns & ~row) == 0 && (columns != row || l->count == 1);
    if (!(columns & row)) return true;
    if (fewer && (!(columns & 1) || l->count == 1) && (lower || padded)) return true;
    return padded && !number && (fewer || some_lower);
}

uint32_t pdf_table_row_end(const struct pdf_pages *d, const struct pdf_table *t, uint32_t line)
{
    uint64_t row = columns_of(d, t, &d->lines[line]);
    uint32_t end = line + 1;
    while (end < t->end && end < line + ROW_LINES && continues(d, t, line, end, row))
        row |= columns_of(d, t, &d->lines[end++]);
    return end;
}
