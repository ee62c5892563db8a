#include "llm/tools/data/table.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "core/check.h"
#include "tools/text/cells.h"
#include "llm/tools/data/labels.h"

enum {
    CELLS_MOST = 256,
    LOOKED_AT = 64,         // records whose content is looked at
    ALIKE = 3,              // lines that make a table
    LETTER_OPEN = 1 << 20,  // bytes of a quoted cell whose quote may be a letter, and ..
    OPEN = 1 << 28          // .. of others
};

// ---- the beginning ----

// As cells_next. A space divides only the first cell from the rest.
static bool next_cell(struct slice *record, const struct data_table *t, int number, struct slice *cell)
{
    const uint8_t *tab =
        (t->unquoted || t->is_bare) && record->size > 0 ? memchr(record->data, '\t', record->size) : NULL;
    *cell = (struct slice){record->data, tab ? (size_t)(tab - record->data) : record->size};
    const bool own_quotes = t->is_bare || (t->unquoted && text_count_of(*cell, '"') == 2 && !text_holds(*cell, "\n"));
    if (!own_quotes && (t->delimiter != ' ' || number == 0)) return cells_next(record, t->delimiter, cell);
    *record = tab ? text_from(*record, cell->size + 1) : (struct slice){0};
    return cell->data != NULL;
}

// Programs that quote cells leave no single quotation mark in the middle of one.
static bool has_bare_quote(struct slice head)
{
    for (size_t i = 1; i + 1 < head.size; i++)
        if (head.data[i] == '"' && !strchr("\t\n\"\\", head.data[i - 1]) && !strchr("\t\r\n\"", head.data[i + 1]))
            return true;
    return false;
}

// The first records of a table, by a delimiter.
struct first_records {
    size_t count, used;        // bytes of `copy`
    int usual;                 // number of cells, if over one, that ..
    size_t alike;              // .. most records have
    uint64_t ends[LOOKED_AT];  // their last lines
    struct columns_row rows[LOOKED_AT];
    struct slice cells[LOOKED_AT][CELLS_MOST];
    uint8_t copy[];
};

static void add_first(struct first_records *f, const struct data_table *t)
{
    struct slice record = {memcpy(f->copy + f->used, t->record.data, t->record.size), t->record.size};
    struct slice *cells = f->cells[f->count];
    int count = 0, alike = 1;
    bool filled = false;
    f->used += record.size;
    while (count < CELLS_MOST && next_cell(&record, t, count, &cells[count]))
        filled |= label_trimmed(cells[count++]).size > 0;
    if (!filled) return;
    for (size_t i = 0; i < f->count; i++) alike += f->rows[i].count == count;
    if (count > 1 && (size_t)alike > f->alike) f->usual = count, f->alike = (size_t)alike;
    f->rows[f->count] = (struct columns_row){cells, count};
    f->ends[f->count++] = t->line;
}

static void read_first(struct first_records *f, struct slice head, uint8_t delimiter)
{
    struct data_table t = {.delimiter = delimiter, .first = f};
    f->count = f->alike = f->used = 0;
    while (head.size > 0 && f->count < LOOKED_AT) data_table_line(&t, text_next_line(&head), NULL);
    data_table_end(&t, NULL);  // the head may end within a record
    data_table_close(&t);
}

// Whether each line begins with a label and a space, as TREC's "NUM:date" or fastText's "__label__spam".
static bool has_label_words(const struct first_records *f)
{
    for (size_t i = 0; i < f->count; i++) {
        char word[COLUMNS_NAME];
        int size = 0;
        snprintf(word, sizeof word, "%.*s", (int)f->rows[i].cells[0].size, (const char *)f->rows[i].cells[0].data);
        sscanf(word, word[0] == '_' ? "__label__%*s%n" : "%*[A-Z]:%*[a-z]%n", &size);
        if ((size == 0 || word[size]) && (i + 1 < f->count || i < ALIKE)) return false;  // the last may be cut
    }
    return true;
}

// Reads the first records with the delimiter that gives the most of them the same number of cells. Among equals, one
// that a space follows is the texts' own. 0: there is none.
static uint8_t choose_delimiter(struct first_records *f, struct slice head, bool plain)
{
    uint8_t best = 0;
    size_t most = 0;
    for (const char *delimiter = plain ? ";\t|, " : "\t;|, "; *delimiter; delimiter++) {
        read_first(f, head, (uint8_t)*delimiter);
        if (f->alike == 0 || (*delimiter == ' ' && (plain || !has_label_words(f)))) continue;
        const struct columns_row row = f->rows[f->count / 2];
        const bool spaced = !plain && row.count > 1 && row.cells[1].size > 0 && row.cells[1].data[0] == ' ';
        const size_t score = 2 * (LOOKED_AT * f->alike / f->count) + !spaced;
        if (score > most) best = (uint8_t)*delimiter, most = score;
    }
    if (best) read_first(f, head, best);
    return best;
}

// Whether the records up to `end` have the same number of cells, two or more, but for remarks as programs put before a
// table. Lines that begin with white space are code.
static bool begin_alike(const struct first_records *f, size_t end, size_t least)
{
    int cells = 0;
    size_t alike = 0;
    for (size_t i = 0; i < f->count && (i < end || alike < least); i++) {
        const struct slice first = f->rows[i].cells[0];
        if (first.size > 0 && first.data[0] == '#') continue;
        if (f->rows[i].count == 1 || (alike++ > 0 && f->rows[i].count != cells)) return false;
        if (end == 0 && (first.size == 0 || first.data[0] == ' ')) return false;
        cells = f->rows[i].count;
    }
    return alike >= least;
}

// Whether a delimiter gives a header of known names; the table then has it. In a file of any name, other delimiters
// than tabs count only in a first line of nothing but such names.
static bool find_header(struct data_table *t, struct first_records *f, struct slice head, bool named,
                        const struct columns_choice *choice)
{
    char why[TABLE_WHY];
    size_t header;
    for (const char *delimiter = ",;\t|"; *delimiter; delimiter++) {
        read_first(f, head, t->delimiter = (uint8_t)*delimiter);
        if (f->count == 0) continue;
        const bool found = columns_find(f->rows, f->count, choice, &t->columns, &header, why);
        if (named && strstr(why, "in its header")) return true;
        bool known = found && !t->columns.guessed && (named || begin_alike(f, header, 1));
        for (int i = 0; known && !named && *delimiter != '\t' && i < f->rows[header - 1].count; i++)
            known = columns_known(f->rows[header - 1].cells[i]) && (header == 1 || f->copy[0] == '#');
        if (known) return true;
    }
    return false;
}

// Cells of a table without a header. What a comma and a space divide from the usual ones is a text without quotes.
static int count_cells(const struct first_records *f, int widest)
{
    for (size_t i = 0; i < f->count; i++) {
        const struct slice more = f->rows[i].count > f->usual ? f->rows[i].cells[f->usual] : (struct slice){0};
        if (more.size > 0 && more.data[0] == ' ') return f->usual;
    }
    return widest == COLUMNS_LOOKED_AT ? CELLS_MOST : widest;  // there may be more
}

static enum table_kind open_table(struct data_table *t, struct first_records *f, struct slice head, bool named,
                                  const struct document *d, char why[TABLE_WHY])
{
    struct columns_choice unchosen = *d->choice;
    const bool chosen = unchosen.question || unchosen.answer;
    size_t header;
    unchosen.question = unchosen.answer = NULL;
    const bool headed = find_header(t, f, head, named, &unchosen);
    if (!headed && !(t->delimiter = choose_delimiter(f, head, false))) return TABLE_NONE;
    const bool resembled = t->delimiter == ' ' || (t->delimiter == '\t' && begin_alike(f, 0, ALIKE));
    if (!headed && !named && !chosen && !resembled) return TABLE_NONE;
    const bool found = columns_find(f->rows, f->count, d->choice, &t->columns, &header, why);
    const bool alike = f->alike > 1 && 2 * f->alike > f->count;
    const bool as_text = t->delimiter == ' ' && unchosen.earlier && !chosen;  // 1.1 knew no such tables
    const bool known = found && !why[0] && (headed || chosen || alike) && !as_text;
    t->columns.outdated |= as_text;
    const bool unquoted = known && t->delimiter == '\t' && has_bare_quote(head);
    t->columns.outdated |= unquoted && unchosen.earlier;
    t->unquoted = unquoted && !unchosen.earlier;
    t->counts_tabs = known && t->delimiter == '\t' && !unchosen.earlier;
    rows_note(d->totals, f->rows, f->count, header, &t->columns, known);
    if (known) {
        d->totals->chosen++;
        t->skip = header > 0 ? f->ends[header - 1] : 0;
        if (chosen || t->columns.guessed) t->columns.count = count_cells(f, t->columns.count);
        return TABLE_KNOWN;
    }
    if (chosen && !named && !resembled) why[0] = 0;
    t->delimiter = choose_delimiter(f, head, true);
    if (f->alike < 2 || 2 * f->alike <= f->count) t->delimiter = 0;
    return named || resembled ? TABLE_UNKNOWN : TABLE_NONE;
}

enum table_kind data_table_open(struct data_table *t, struct slice head, bool named, const struct document *d,
                                char why[TABLE_WHY])
{
    struct first_records *f = malloc(sizeof *f + head.size + 1);
    check(f);
    // Excel's line that names the delimiter is no record.
    const bool declared = head.size > 4 && memcmp(head.data, "sep=", 4) == 0;
    *t = (struct data_table){0};
    why[0] = 0;
    if (declared) text_next_line(&head);
    const enum table_kind kind = head.size > 0 ? open_table(t, f, head, named, d, why) : TABLE_NONE;
    if (kind != TABLE_KNOWN) t->columns = (struct columns){0};
    t->skip += declared;
    free(f);
    return kind;
}

// ---- records ----

static void read_record(struct data_table *t, struct talks *talks)
{
    struct slice cells[CELLS_MOST], field, record = text_buffer_from(&t->record, 0);
    char why[TABLE_WHY] = "";
    int count = 0;
    bool more = false;  // than the header
    if (t->first && t->first->count < LOOKED_AT && record.size > 0) add_first(t->first, t);
    if (t->first || label_trimmed(record).size == 0) return;
    for (; next_cell(&record, t, count, &field); count++) {
        if (t->sheet) sheet_cell(t->sheet, count, field, 0);
        more |= count >= t->columns.count && label_trimmed(field).size > 0;
        if (count < CELLS_MOST) cells[count] = field;
    }
    if (t->sheet) {
        sheet_row(t->sheet, t->began);
        return;
    }
    const int *at = t->columns.at;
    const int wanted = t->columns.asked_count ? MAX(at[COLUMN_QUESTION], at[COLUMN_ANSWER])
                                              : MAX(at[COLUMN_SPEAKER], at[COLUMN_MESSAGE]);
    const struct columns_row row = {cells, count < CELLS_MOST ? count : CELLS_MOST};
    if (count <= wanted || more)
        snprintf(why, sizeof why, "it has %d cell%s, and the header %d", count, count == 1 ? "" : "s",
                 t->columns.count);
    else if (row_write(&t->columns, row, false, talks, why))
        return;
    if (t->broken++ > 0) return;
    t->broken_line = t->began;
    memcpy(t->why, why, sizeof why);
}

// Whether each of the record's first two lines is one of its own: the mark between them is a letter, then.
static bool are_two(const struct data_table *t)
{
    struct slice rest = text_buffer_from(&t->record, 0);
    for (size_t i = 0; i < 2; i++) {
        struct slice line = text_next_line(&rest);
        if (text_count_of(line, t->delimiter) + 1 != (size_t)t->columns.count) return false;
        for (const uint8_t *end; (end = memchr(line.data, t->delimiter, line.size)) != NULL;) {
            const size_t size = (size_t)(end - line.data);
            if (label_trimmed((struct slice){line.data, size}).size == 0) return false;
            line = (struct slice){end + 1, line.size - size - 1};
        }
    }
    return rest.size == 0;
}

static void read_line(struct data_table *t, struct slice line, struct talks *talks);

// The mark that opened a cell is a letter: its line is a record, and so may each be that followed.
static void read_apart(struct data_table *t, struct talks *talks)
{
    struct text_buffer lines = t->record;
    struct slice rest = text_buffer_from(&lines, 0);
    const struct slice first = text_next_line(&rest);
    t->record = (struct text_buffer){0};
    t->open = false;
    t->line = t->began;
    text_buffer_add(&t->record, first);
    read_record(t, talks);
    while (rest.data) read_line(t, text_next_line(&rest), talks);
    text_buffer_free(&lines);
}

// Is a quote that has no end a letter, and no mistake? Between tabs it often is, and a file without known columns may
// be any text.
static bool quotes_are_letters(const struct data_table *t)
{
    return t->delimiter == '\t' || t->sheet;
}

// Is the line a whole row, whose quotation marks are letters? It has as many tabs as the header, and its marks would
// join some of its cells; or they would join it to the next line, although the file's writer quotes no cells.
static bool is_bare_row(const struct data_table *t, struct slice line, enum cells found)
{
    if (!t->counts_tabs || text_count_of(line, '\t') + 1 != (size_t)t->columns.count) return false;
    return found == CELLS_OPEN ? t->unquoted : cells_hide_delimiter(line, '\t');
}

static void read_line(struct data_table *t, struct slice line, struct talks *talks)
{
    const bool letters = quotes_are_letters(t), before = t->open;
    t->line++;
    if (!before) {
        t->record.size = t->looked = 0;
        t->began = t->line;
    }
    if (before) text_buffer_add(&t->record, text_slice("\n"));
    text_buffer_add(&t->record, line);
    const enum cells found = cells_look(text_buffer_from(&t->record, 0), t->delimiter, before, &t->looked);
    t->is_bare = !before && is_bare_row(t, line, found);
    t->open = found == CELLS_OPEN && !t->is_bare;
    if (found == CELLS_WRONG || (t->open && t->record.size > (letters ? LETTER_OPEN : OPEN)) ||
        (letters && before && t->line == t->began + 1 && are_two(t)))
        read_apart(t, talks);
    else if (!t->open)
        read_record(t, talks);
}

void data_table_line(struct data_table *t, struct slice line, struct talks *talks)
{
    t->broken = 0;
    if (t->line < t->skip) {
        t->line++;
        return;
    }
    if (line.size > 0 && line.data[line.size - 1] == '\r') line.size--;
    read_line(t, line, talks);
}

bool data_table_end(struct data_table *t, struct talks *talks)
{
    t->broken = 0;
    while (t->open && quotes_are_letters(t)) read_apart(t, talks);
    if (t->sheet) sheet_close(t->sheet);
    t->sheet = NULL;
    return !t->open;
}

void data_table_close(struct data_table *t)
{
    if (t->sheet) sheet_close(t->sheet);
    text_buffer_free(&t->record);
    *t = (struct data_table){0};
}
