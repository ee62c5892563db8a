#include "llm/search/table_question.h"

#include <stdlib.h>
#include <string.h>

#include "core/utf8.h"
#include "llm/search/column_sum.h"

enum { COLUMNS_MAX = 256, VALUES_MAX = 16, VALUES_LISTED = 6, COLUMNS_LISTED = 12, SHOWN_BYTES = 40 };

// "The phone number of Anna" is no count.
static const char counts[] = "how many|the number of|total number of|count the|count all|count of|wie viele|wieviele|"
                             "anzahl|zähle|combien de|combien d|combien y a-t-il de|le nombre de|le nombre d";
static const char sums[] = "sum up|add up|in total|sum|total|altogether|summe|gesamtsumme|insgesamt|addiere|au total|"
                           "somme|totale";
static const char averages[] = "average|median|durchschnitt|durchschnittlich|durchschnittliche|mittelwert|moyenne";
static const char rows_words[] = "rows|row|entries|records|columns|zeilen|einträge|spalten|lignes|entrées|colonnes";
static const char neutral[] = "column|different|distinct|unique|spalte|verschiedene|colonne|différents|différentes";
static const char totals[] = "total|totals|subtotal|grand total|sum|summe|zwischensumme|gesamt|gesamtsumme|insgesamt|"
                             "sous-total|somme";

bool table_question_read(struct table_question *q, const char *question)
{
    const struct slice text = {(const uint8_t *)question, strlen(question)};
    if (!wording_read(&q->words, text, true) || !wording_read(&q->cased, text, false)) return false;
    q->sums = !wording_tick_all(&q->words, counts);
    q->names_rows = wording_tick_all(&q->words, rows_words);
    // The words for a sum stay, since they may name a column. Those for an average are never understood.
    return !q->sums || wording_find_any(&q->words, sums).size || wording_find_any(&q->words, averages).size;
}

// ---- lines and cells ----

// Takes the text up to the next separator off `rest`.
static struct slice take_until(struct slice *rest, char separator)
{
    const uint8_t *end = rest->size ? memchr(rest->data, separator, rest->size) : NULL;
    const struct slice part = {rest->data, end ? (size_t)(end - rest->data) : rest->size};
    if (rest->size) *rest = (struct slice){part.data + part.size + !!end, rest->size - part.size - !!end};
    return part;
}

static struct slice trimmed(struct slice s)
{
    while (s.size && s.data[0] <= ' ') s = (struct slice){s.data + 1, s.size - 1};
    while (s.size && s.data[s.size - 1] <= ' ') s.size--;
    return s;
}

static struct slice next_cell(struct slice *line)
{
    return trimmed(take_until(line, '\t'));
}

static struct slice cell_at(struct slice line, size_t column)
{
    for (; column; column--) take_until(&line, '\t');
    return next_cell(&line);
}

// Tabs that only indent a line don't make it a row.
static bool is_row(struct slice line)
{
    line = trimmed(line);
    return line.size && memchr(line.data, '\t', line.size);
}

// Names of columns are no numbers, except for years.
static bool is_header(struct slice line)
{
    while (line.size) {
        const struct slice cell = next_cell(&line);
        const bool year = cell.size == 4 && (!memcmp(cell.data, "19", 2) || !memcmp(cell.data, "20", 2));
        if (column_sum_is_number(cell) && cell.data[0] <= '9' && !year) return false;
    }
    return true;
}

// Takes the lines before the next row off the text. False: there is none, or only in another document.
static bool skip_to_row(struct slice *text, bool same_document)
{
    for (struct slice rest = *text; rest.size; *text = rest) {
        const struct slice line = take_until(&rest, '\n');
        if (is_row(line)) return true;
        if (same_document && line.size && line.data[0] == '\f') break;
    }
    return false;
}

// A row with a single cell has a tab before it, unless that is the first one.
static struct slice take_rows(struct slice *text, struct slice *next)
{
    const uint8_t *from = text->data;
    for (struct slice rest = *text; rest.size; *text = rest) {
        *next = take_until(&rest, '\n');
        if (!next->size || !memchr(next->data, '\t', next->size)) break;
        *next = (struct slice){0};
    }
    *next = trimmed(*next);
    return (struct slice){from, (size_t)(text->data - from)};
}

// Do these rows begin another table, with names of columns behind an empty line or above numbers? Text stands before
// them.
static bool begins_table(struct slice text)
{
    const bool apart = text.data[-2] == '\n';
    return is_header(take_until(&text, '\n')) && (apart || !is_header(take_until(&text, '\n')));
}

bool text_table_next(struct slice *text, struct text_table *t)
{
    while (skip_to_row(text, false)) {
        struct slice first = t->lines = take_rows(text, &t->next), below;
        take_until(&first, '\n');
        for (t->goes_on = false; skip_to_row(text, true); t->goes_on = true) {
            if (begins_table(*text)) break;
            take_rows(text, &below);
        }
        if (first.size || t->goes_on) return true;
    }
    return false;
}

// A document's text within a sentence.
static void print_text(FILE *out, const char *lead, struct slice text)
{
    const size_t size = text.size > SHOWN_BYTES ? utf8_whole((struct slice){text.data, SHOWN_BYTES}) : text.size;
    fprintf(out, "%s\"%.*s%s\"", lead, (int)size, size ? (const char *)text.data : "", size < text.size ? ".." : "");
}

// ---- the question's words ----

struct value {
    size_t column;
    struct slice cell;
    struct wording_span span;
};

struct plan {
    const struct text_table *table;
    struct slice header, rows;  // `header` empty: none
    size_t columns;
    struct wording words;
    struct wording_span named[COLUMNS_MAX];
    struct value values[VALUES_MAX];  // that rows must have
    size_t value_count;
    size_t target;  // column; COLUMNS_MAX: none
    bool sums, names_table;
};

static bool is_total(struct slice row)
{
    struct wording w;
    if (!wording_read(&w, cell_at(trimmed(row), 0), true)) return false;
    return wording_tick_all(&w, totals) && !wording_rest(&w, 0).size;
}

static bool is_within(struct wording_span inner, struct wording_span outer)
{
    return inner.at >= outer.at && inner.at + inner.size <= outer.at + outer.size;
}

// Where the question has a cell's content. A number needs its column's name, and a filler its own case: "grade A".
static struct wording_span find_value(const struct table_question *q, const struct plan *p, size_t column,
                                      struct slice cell)
{
    const struct wording_span none = {0};
    struct wording own;
    if (!wording_read(&own, cell, true)) return none;
    const struct wording_span span = wording_find(&p->words, own.text, own.size);
    if (!span.size || (!p->named[column].size && column_sum_is_number(cell))) return none;
    for (size_t i = 0; i < p->columns; i++)
        if (is_within(span, p->named[i])) return none;
    wording_tick_fillers(&own);
    if (wording_rest(&own, 0).size) return span;
    return wording_read(&own, cell, false) && wording_find(&q->cased, own.text, own.size).size ? span : none;
}

// "New York" replaces "York", and a value in a column that is named replaces the same one in another.
static void add_value(struct plan *p, struct value added)
{
    for (size_t i = p->value_count; i--;) {
        const struct value *v = &p->values[i];
        const bool inner = is_within(added.span, v->span), outer = is_within(v->span, added.span);
        const int named = (p->named[added.column].size > 0) - (p->named[v->column].size > 0);
        if (inner && (!outer || v->column == added.column || named < 0)) return;
        if (outer && (!inner || named > 0)) p->values[i] = p->values[--p->value_count];
    }
    if (p->value_count < VALUES_MAX) p->values[p->value_count++] = added;
}

// False: a row has more cells than the header.
static bool find_values(const struct table_question *q, struct plan *p)
{
    bool regular = true;
    for (struct slice rest = p->rows; rest.size;) {
        struct slice row = take_until(&rest, '\n');
        if (is_total(row)) continue;
        for (size_t column = 0; row.size && column < p->columns; column++) {
            const struct slice cell = next_cell(&row);
            const struct wording_span span = find_value(q, p, column, cell);
            if (span.size) add_value(p, (struct value){column, cell, span});
        }
        regular &= !p->header.size || !trimmed(row).size;
    }
    return regular;
}

// False: two values are in one column, or one is in two.
static bool tick_values(struct plan *p)
{
    bool clear = true;
    for (size_t i = 0; i < p->value_count; i++) {
        const struct value *v = &p->values[i];
        clear &= !p->words.ticked[v->span.at];
        for (size_t k = 0; k < i; k++) clear &= p->values[k].column != v->column;
        wording_tick(&p->words, v->span);
    }
    for (size_t i = 0; i < p->value_count; i++) wording_tick(&p->words, p->named[p->values[i].column]);
    return clear;
}

static bool is_numeric(const struct plan *p, size_t column)
{
    for (struct slice rest = p->rows; rest.size;)
        if (column_sum_is_number(cell_at(take_until(&rest, '\n'), column))) return true;
    return false;
}

// The column that is counted or added up. Beside another, the first column names the rows ("the amount of all orders")
// and "total" the operation. "How many seats" is a sum if "seats" has numbers. False: there are several.
static bool find_target(struct plan *p)
{
    const struct wording_span operation = wording_find_any(&p->words, sums);
    size_t strong = 0;
    p->target = COLUMNS_MAX;
    for (size_t i = 0; i < p->columns; i++) {
        bool longer = false;  // "price" within "unit price"
        for (size_t k = 0; k < p->columns; k++)
            longer |= is_within(p->named[i], p->named[k]) && p->named[k].size > p->named[i].size;
        if (!p->named[i].size || longer || p->words.ticked[p->named[i].at]) continue;
        const bool weak = !i || is_within(p->named[i], operation);
        if (!weak || !strong) p->target = i;
        strong += !weak;
    }
    bool exact = false;
    if (p->target && p->target < COLUMNS_MAX) wording_find_name(&p->words, cell_at(p->header, p->target), &exact);
    p->sums |= exact && is_numeric(p, p->target);
    for (size_t i = 0; i < p->columns; i++) wording_tick(&p->words, p->named[i]);
    return strong < 2;
}

static void print_columns(const struct plan *p, FILE *out)
{
    struct slice names = p->header;
    for (size_t i = 0; i < p->columns && i < COLUMNS_LISTED; i++) print_text(out, i ? ", " : "", next_cell(&names));
    if (p->columns > COLUMNS_LISTED) fputs(" and more", out);
}

// False after writing the reason.
static bool make_plan(const struct table_question *q, struct plan *p, FILE *out)
{
    const char *file = p->table->file;
    struct slice below = p->table->lines, names = take_until(&below, '\n');
    p->header = is_header(names) ? names : (struct slice){0};
    p->rows = p->header.size ? below : p->table->lines;
    for (; names.size && p->columns < COLUMNS_MAX; p->columns++) {
        const struct slice name = next_cell(&names);
        if (p->header.size) p->named[p->columns] = wording_find_name(&p->words, name, NULL);
        p->names_table |= p->named[p->columns].size > 0;
    }
    const bool regular = find_values(q, p), clear = tick_values(p), single = find_target(p);
    p->names_table |= wording_tick_file(&p->words, file) || p->value_count;
    wording_tick_all(&p->words, sums);
    wording_tick_all(&p->words, neutral);
    wording_tick_fillers(&p->words);
    const struct wording_span rest = wording_rest(&p->words, 0);
    if (rest.size) {
        print_text(out, "", (struct slice){(const uint8_t *)p->words.text + rest.at, rest.size});
        fprintf(out, " is neither a column of %s nor a whole cell of one", file);
    } else if (!regular || p->table->goes_on) {
        fprintf(out, regular ? "other text interrupts the table in %s" : "the rows of %s don't fit its header", file);
    } else if (!clear || !single) {
        fprintf(out, "the question fits %s in several ways: name one column, and one value of any other", file);
    } else if (p->sums ? p->target == COLUMNS_MAX : !p->names_table) {
        fprintf(out, p->header.size ? "name a column of %s: " : "the columns of %s have no names", file);
        if (p->header.size) print_columns(p, out);
    } else {
        return true;
    }
    return false;
}

// ---- computing ----

static bool is_chosen(const struct plan *p, struct slice row)
{
    for (size_t i = 0; i < p->value_count; i++) {
        const struct value *v = &p->values[i];
        struct wording own;
        if (!wording_read(&own, cell_at(row, v->column), true) || own.size != v->span.size ||
            memcmp(own.text, p->words.text + v->span.at, own.size) != 0)
            return false;
    }
    return true;
}

// The target's cells in the chosen rows.
struct chosen {
    struct slice *cells;  // those that aren't empty
    size_t count, rows, totals;
};

static bool choose_rows(const struct plan *p, struct chosen *c)
{
    size_t lines = 1;
    for (size_t i = 0; i < p->rows.size; i++) lines += p->rows.data[i] == '\n';
    if (!(c->cells = malloc(lines * sizeof *c->cells))) return false;
    for (struct slice rest = p->rows; rest.size;) {
        const struct slice row = take_until(&rest, '\n');
        if (!trimmed(row).size || !is_chosen(p, row)) continue;
        const bool total = is_total(row);
        const struct slice cell = total || p->target == COLUMNS_MAX ? (struct slice){0} : cell_at(row, p->target);
        c->totals += total;
        c->rows += !total;
        if (cell.size) c->cells[c->count++] = cell;
    }
    return true;
}

static void print_rows(const struct plan *p, size_t count, FILE *out)
{
    fprintf(out, "%zu row%s", count, count == 1 ? "" : "s");
    for (size_t i = 0; i < p->value_count; i++) {
        const struct slice name = cell_at(p->header, p->values[i].column);
        print_text(out, i ? " and " : " with ", p->values[i].cell);
        if (name.size) print_text(out, " in ", name);
    }
}

static bool print_sum(const struct plan *p, const struct chosen *c, FILE *out)
{
    const struct slice name = cell_at(p->header, p->target);
    struct column_sum sum = {0};
    size_t good = 0;
    while (good < c->count && column_sum_add(&sum, c->cells[good])) good++;
    if (good < c->count || !good) {
        print_text(out, "the column ", name);
        fprintf(out, " of %s has %s", p->table->file, c->count ? "a cell that can't be added" : "no such numbers");
        if (c->count) print_text(out, ": ", c->cells[good]);
        return false;
    }
    print_text(out, "The sum of ", name);
    fputs(" is ", out);
    column_sum_print(&sum, out);
    fputs(", over ", out);
    print_rows(p, c->count, out);
    fprintf(out, " in %s.", p->table->file);
    if (c->rows > c->count) fprintf(out, " The cell is empty in %zu more.", c->rows - c->count);
    if (column_sum_ends_with_total(&sum))
        print_text(out, " The last row may be a total itself, since the others add up to its ", c->cells[good - 1]);
    if (column_sum_ends_with_total(&sum)) fputc('.', out);
    return true;
}

static int by_bytes(const void *left, const void *right)
{
    const struct slice *a = left, *b = right;
    const int order = memcmp(a->data, b->data, a->size < b->size ? a->size : b->size);
    return order ? order : (a->size > b->size) - (a->size < b->size);
}

static void print_count(const struct plan *p, const struct chosen *c, FILE *out)
{
    size_t different = 0;
    fprintf(out, "%s has ", p->table->file);
    print_rows(p, c->rows, out);
    if (p->header.size && !p->value_count && p->target == COLUMNS_MAX) {
        fprintf(out, " below the names of its %zu columns: ", p->columns);
        print_columns(p, out);
    }
    fputc('.', out);
    if (p->target == COLUMNS_MAX) return;
    qsort(c->cells, c->count, sizeof *c->cells, by_bytes);
    for (size_t i = 0; i < c->count; i++) different += !i || by_bytes(&c->cells[i - 1], &c->cells[i]);
    if (different == c->rows) return;
    print_text(out, " The column ", cell_at(p->header, p->target));
    if (c->count < c->rows) fprintf(out, " is filled in %zu of them, and", c->count);
    fprintf(out, " has %zu different value%s", different, different == 1 ? "" : "s");
    for (size_t i = 0, end = 0; i < c->count && different <= VALUES_LISTED; i = end) {
        while (end < c->count && !by_bytes(&c->cells[i], &c->cells[end])) end++;
        print_text(out, i ? ", " : ": ", c->cells[i]);
        fprintf(out, " (%zu)", end - i);
    }
    fputc('.', out);
}

enum table_outcome table_question_answer(const struct table_question *q, const struct text_table *t, FILE *out)
{
    struct plan p = {.table = t, .words = q->words, .sums = q->sums, .names_table = q->names_rows};
    struct chosen c = {0};
    if (!make_plan(q, &p, out)) return p.names_table ? TABLE_DECLINED : TABLE_UNNAMED;
    bool good = choose_rows(&p, &c);
    if (!good)
        fputs("there is no memory", out);
    else if (p.sums)
        good = print_sum(&p, &c, out);
    else
        print_count(&p, &c, out);
    if (good && c.totals) fprintf(out, " Left out: %zu row%s with a total.", c.totals, c.totals == 1 ? "" : "s");
    if (good && t->next.size) print_text(out, " The table ends before the line ", t->next);
    if (good && t->next.size) fputc('.', out);
    free(c.cells);
    return good ? TABLE_COMPUTED : TABLE_DECLINED;
}
