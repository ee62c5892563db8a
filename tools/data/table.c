#include "tools/data/table.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "core/check.h"
#include "tools/data/cells.h"
#include "tools/data/labels.h"
#include "tools/data/rows.h"

enum {
    HEADER_LINES = 10,
    CELLS_MOST = 256,
    LOOKED_AT = 64,         // records whose content is looked at
    ALIKE = 3,              // lines that make a table
    LETTER_OPEN = 1 << 20,  // bytes of a quoted cell whose quote may be a letter, and ..
    OPEN = 1 << 28          // .. of others
};

// ---- the header ----

// Splits a line into cells, in place. Returns their number, at most CELLS_MOST.
static int split(struct slice line, uint8_t delimiter, struct slice cells[CELLS_MOST])
{
    struct slice cell;
    int count = 0;
    while (cells_next(&line, delimiter, &cell))
        if (count < CELLS_MOST) cells[count++] = cell;
    return count;
}

// Whether the line is a header with this delimiter. `why`: two of its columns could be the same thing.
static bool header(struct data_table *t, struct slice line, uint8_t delimiter, char why[TABLE_WHY])
{
    struct slice cells[CELLS_MOST];
    uint8_t *copy = malloc(line.size + 1);
    check(copy);
    if (line.size > 0) memcpy(copy, line.data, line.size);
    t->delimiter = delimiter;
    const int count = split((struct slice){copy, line.size}, delimiter, cells);
    const bool is = columns_of_header((struct columns_row){cells, count}, &t->columns, why);
    free(copy);
    return is;
}

static struct slice next_line(struct slice *head)
{
    const uint8_t *end = memchr(head->data, '\n', head->size);
    const struct slice line = {head->data, end ? (size_t)(end - head->data) : head->size};
    *head = end ? (struct slice){end + 1, head->size - line.size - 1} : (struct slice){0};
    return line;
}

static bool all_known(struct slice line, uint8_t delimiter)
{
    while (line.data) {
        const uint8_t *end = memchr(line.data, delimiter, line.size);
        const size_t size = end ? (size_t)(end - line.data) : line.size;
        if (!columns_known((struct slice){line.data, size})) return false;
        line = end ? (struct slice){end + 1, line.size - size - 1} : (struct slice){0};
    }
    return true;
}

bool data_table_begins(struct slice head, struct data_table *t, char why[TABLE_WHY])
{
    why[0] = 0;
    for (uint64_t i = 1; i <= HEADER_LINES && head.size > 0; i++) {
        const struct slice line = next_line(&head);
        for (const char *delimiter = ",;\t|"; *delimiter && !why[0]; delimiter++) {
            *t = (struct data_table){.skip = i};
            if (header(t, line, (uint8_t)*delimiter, why)) return true;
        }
        if (why[0]) break;
    }
    return false;
}

// The first records of a table, by a delimiter.
struct first_records {
    size_t count;
    uint64_t ends[LOOKED_AT];  // their last lines
    struct columns_row rows[LOOKED_AT];
    struct slice cells[LOOKED_AT][COLUMNS_LOOKED_AT];
    uint8_t *copy;
};

// The next record, over several lines if a quoted cell is open. False if it doesn't end.
static bool next_record(struct slice *rest, uint8_t delimiter, struct slice *record, uint64_t *line)
{
    const struct slice from = *rest;
    enum cells found = CELLS_OPEN;
    size_t at = 0;
    for (bool open = false; found == CELLS_OPEN && rest->size > 0; open = true) {
        const struct slice last = next_line(rest);
        ++*line;
        size_t size = (size_t)(last.data + last.size - from.data);
        if (size > 0 && from.data[size - 1] == '\r') size--;
        *record = (struct slice){from.data, size};
        found = cells_look(*record, delimiter, open, &at);
    }
    return found == CELLS_WHOLE;
}

// False if it has no records of two or more cells. `alike`: all must have the same number of them.
static bool read_first(struct first_records *f, struct slice head, uint8_t delimiter, bool alike)
{
    uint64_t line = 0;
    int wide = 0;  // cells of the first record
    struct slice rest = {f->copy, head.size}, record;
    f->count = 0;
    memcpy(f->copy, head.data, head.size);
    while (rest.size > 0 && f->count < LOOKED_AT) {
        struct slice cells[CELLS_MOST];
        if (!next_record(&rest, delimiter, &record, &line)) return f->count > 1 && rest.size == 0;
        if (label_trimmed(record).size == 0) continue;
        const int count = split(record, delimiter, cells);
        if (f->count == 0) wide = count;
        const bool fits = count > 1 && count == wide;
        if (!fits && alike) return f->count > 1 && rest.size == 0;  // the head may end within a record
        const int kept = count < COLUMNS_LOOKED_AT ? count : COLUMNS_LOOKED_AT;
        memcpy(f->cells[f->count], cells, (size_t)kept * sizeof *cells);
        f->rows[f->count] = (struct columns_row){f->cells[f->count], kept};
        f->ends[f->count++] = line;
    }
    for (size_t i = 0; i < f->count; i++)
        if (f->rows[i].count > 1) return true;
    return false;
}

bool data_table_choose(struct slice head, const struct columns_choice *choice, struct data_table *t,
                       char why[TABLE_WHY], char told[TABLE_WHY])
{
    struct first_records *f = malloc(sizeof *f);
    const bool chosen = choice->question || choice->answer;
    bool found = false;
    check(f);
    f->copy = malloc(head.size + 1);
    check(f->copy);
    why[0] = told[0] = 0;
    for (const char *delimiter = ",;\t|"; *delimiter && !found; delimiter++) {
        char missing[TABLE_WHY] = "";
        size_t rows = 0;
        *t = (struct data_table){.delimiter = (uint8_t)*delimiter};
        if (!read_first(f, head, t->delimiter, !chosen)) continue;
        found = chosen ? columns_chosen(f->rows, f->count, choice, &t->columns, &rows, missing)
                       : columns_guess(f->rows, f->count, &t->columns, &rows, told);
        t->skip = rows > 0 ? f->ends[rows - 1] : 0;
        if (!why[0]) memcpy(why, missing, sizeof missing);
    }
    free(f->copy);
    free(f);
    if (!found) *t = (struct data_table){0};
    if (t->columns.count == COLUMNS_LOOKED_AT) t->columns.count = CELLS_MOST;  // there may be more
    if (!found && chosen && !why[0]) snprintf(why, TABLE_WHY, "it has no columns");
    if (found) why[0] = 0;
    return found;
}

bool data_table_lists_values(struct slice head, struct data_table *t)
{
    struct first_records *f = malloc(sizeof *f);
    size_t header = 0;
    check(f);
    f->copy = malloc(head.size + 1);
    check(f->copy);
    const bool read = read_first(f, head, t->delimiter, false);
    while (header < f->count && f->ends[header] < t->skip) header++;
    const bool values =
        read && header < f->count && columns_are_values(f->rows + header, f->count - header, &t->columns);
    free(f->copy);
    free(f);
    if (values) *t = (struct data_table){0};
    return values;
}

// Do most records have the same number of cells, as the one in the middle?
static bool are_alike(const struct first_records *f)
{
    const int cells = f->count ? f->rows[f->count / 2].count : 0;
    size_t alike = 0;
    for (size_t i = 0; i < f->count; i++) alike += f->rows[i].count == cells;
    return cells > 1 && alike > 1 && 2 * alike > f->count;
}

bool data_table_plain(struct slice head, struct data_table *t, struct sheet *sheet)
{
    struct first_records *f = malloc(sizeof *f);
    check(f);
    f->copy = malloc(head.size + 1);
    check(f->copy);
    // Excel's line that names the delimiter is no record.
    *t = (struct data_table){.sheet = sheet, .skip = head.size > 4 && memcmp(head.data, "sep=", 4) == 0};
    for (const char *delimiter = ";\t|,"; *delimiter && !t->delimiter; delimiter++)
        if (read_first(f, head, (uint8_t)*delimiter, false) && are_alike(f)) t->delimiter = (uint8_t)*delimiter;
    free(f->copy);
    free(f);
    if (!t->delimiter) *t = (struct data_table){0};
    return t->delimiter;
}

void data_table_name(struct slice head, const struct data_table *t, struct columns_named *out)
{
    struct first_records *f = malloc(sizeof *f);
    const char own[2] = {t ? (char)t->delimiter : 0, 0};
    check(f);
    f->copy = malloc(head.size + 1);
    check(f->copy);
    *out = (struct columns_named){0};
    for (const char *delimiter = t ? own : ",;\t|"; *delimiter; delimiter++) {
        size_t header = 0;
        if (!read_first(f, head, (uint8_t)*delimiter, !t)) continue;
        while (t && header < f->count && f->ends[header] <= t->skip) header++;
        columns_name(f->rows, f->count, t ? header : 1, t ? &t->columns : NULL, out);
        break;
    }
    free(f->copy);
    free(f);
}

// The next line that isn't empty, and no remark as programs put before a table.
static struct slice next_of_table(struct slice *head, uint64_t *number)
{
    struct slice line;
    do {
        line = next_line(head);
        ++*number;
    } while (head->size > 0 && (label_trimmed(line).size == 0 || line.data[0] == '#'));
    return line;
}

bool data_table_within(struct slice head, struct data_table *t)
{
    char why[TABLE_WHY];
    size_t cells = 0;
    for (uint64_t i = 0; i < HEADER_LINES && head.size > 0;) {
        const struct slice line = next_of_table(&head, &i);
        const size_t count = cells_count_plain(line, '\t');
        for (const char *delimiter = ",;|"; cells == 0 && *delimiter; delimiter++) {
            *t = (struct data_table){.skip = i};
            if (header(t, line, (uint8_t)*delimiter, why) && all_known(line, (uint8_t)*delimiter)) return true;
        }
        if (count == 1 || (cells > 0 && count != cells)) break;
        cells = count;
        *t = (struct data_table){.skip = i};
        if (header(t, line, '\t', why)) return true;
    }
    *t = (struct data_table){0};
    return false;
}

bool data_table_resembled(struct slice head)
{
    size_t cells = 0;
    uint64_t number = 0;
    for (size_t i = 0; i < ALIKE; i++) {
        if (head.size == 0) return false;
        const struct slice line = next_of_table(&head, &number);
        const size_t count = cells_count_plain(line, '\t');
        if (count == 1 || (i > 0 && count != cells) || strchr("\t ", line.data[0])) return false;
        cells = count;
    }
    return true;
}

// ---- records ----

static void keep(struct data_table *t, struct slice line)
{
    if (t->size + line.size + 1 > t->capacity) {
        t->capacity = 2 * (t->size + line.size + 1);
        t->record = realloc(t->record, t->capacity);
        check(t->record);
    }
    if (line.size > 0) memcpy(t->record + t->size, line.data, line.size);
    t->size += line.size;
}

static void read_record(struct data_table *t, struct talks *talks)
{
    struct slice cells[CELLS_MOST], field, record = {t->record, t->size};
    char why[TABLE_WHY] = "";
    int count = 0, wanted = 0;
    bool more = false;  // than the header
    if (label_trimmed(record).size == 0) return;
    for (; cells_next(&record, t->delimiter, &field); count++) {
        if (t->sheet) sheet_cell(t->sheet, count, field, 0);
        more |= count >= t->columns.count && label_trimmed(field).size > 0;
        if (count < CELLS_MOST) cells[count] = field;
    }
    if (t->sheet) {
        sheet_row(t->sheet, t->began);
        return;
    }
    for (size_t i = 0; i < COLUMNS; i++)
        if (t->columns.at[i] > wanted && i != COLUMN_GROUP && i != COLUMN_DAY && i != COLUMN_MORE)
            wanted = t->columns.at[i];
    const struct columns_row row = {cells, count < CELLS_MOST ? count : CELLS_MOST};
    if (count <= wanted || more)
        snprintf(why, sizeof why, "it has %d cell%s, and the header %d", count, count == 1 ? "" : "s",
                 t->columns.count);
    else if (row_write(&t->columns, row, talks, why))
        return;
    if (t->broken++ > 0) return;
    t->broken_line = t->began;
    memcpy(t->why, why, sizeof why);
}

// Whether each of the record's first two lines is one of its own: the mark between them is a letter, then.
static bool are_two(const struct data_table *t)
{
    struct slice rest = {t->record, t->size};
    for (size_t i = 0; i < 2; i++) {
        struct slice line = next_line(&rest);
        if (cells_count_plain(line, t->delimiter) != (size_t)t->columns.count) return false;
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
    uint8_t *lines = t->record;
    struct slice rest = {lines, t->size};
    const struct slice first = next_line(&rest);
    t->record = NULL;
    t->size = t->capacity = 0;
    t->open = false;
    t->line = t->began;
    keep(t, first);
    read_record(t, talks);
    while (rest.data) read_line(t, next_line(&rest), talks);
    free(lines);
}

// Is a quote that has no end a letter, and no mistake? Between tabs it often is, and a file without known columns may
// be any text.
static bool quotes_are_letters(const struct data_table *t)
{
    return t->delimiter == '\t' || t->sheet;
}

static void read_line(struct data_table *t, struct slice line, struct talks *talks)
{
    const bool letters = quotes_are_letters(t), before = t->open;
    t->line++;
    if (!before) {
        t->size = t->looked = 0;
        t->began = t->line;
    }
    if (before) keep(t, (struct slice){(const uint8_t *)"\n", 1});
    keep(t, line);
    const enum cells found = cells_look((struct slice){t->record, t->size}, t->delimiter, before, &t->looked);
    t->open = found == CELLS_OPEN;
    if (found == CELLS_WRONG || (t->open && t->size > (letters ? LETTER_OPEN : OPEN)) ||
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
    free(t->record);
    *t = (struct data_table){0};
}
