#include "tools/data/columns.h"

#include <stdio.h>
#include <string.h>
#include <strings.h>

#include "tools/data/labels.h"
#include "tools/data/talk.h"

enum { NAME = 32, NAMES_TOLD = 6, LIST_LEAST = 3 /* rows */ };

static const struct {
    const char *name;
    enum column column;
} names[] = {
    {"role", COLUMN_SPEAKER},
    {"from", COLUMN_SPEAKER},
    {"sender", COLUMN_SPEAKER},
    {"author", COLUMN_SPEAKER},
    {"speaker", COLUMN_SPEAKER},
    {"who", COLUMN_SPEAKER},
    {"user", COLUMN_SPEAKER},
    {"username", COLUMN_SPEAKER},
    {"name", COLUMN_SPEAKER},
    {"sender name", COLUMN_SPEAKER},
    {"from name", COLUMN_SPEAKER},
    {"von", COLUMN_SPEAKER},
    {"absender", COLUMN_SPEAKER},
    {"autor", COLUMN_SPEAKER},
    {"remitente", COLUMN_SPEAKER},
    {"auteur", COLUMN_SPEAKER},
    {"text", COLUMN_MESSAGE},
    {"message", COLUMN_MESSAGE},
    {"content", COLUMN_MESSAGE},
    {"body", COLUMN_MESSAGE},
    {"value", COLUMN_MESSAGE},
    {"what", COLUMN_MESSAGE},
    {"nachricht", COLUMN_MESSAGE},
    {"mensaje", COLUMN_MESSAGE},
    {"conversation", COLUMN_GROUP},
    {"conversation id", COLUMN_GROUP},
    {"thread", COLUMN_GROUP},
    {"chat", COLUMN_GROUP},
    {"date", COLUMN_DAY},
    {"time", COLUMN_DAY},
    {"timestamp", COLUMN_DAY},
    {"datum", COLUMN_DAY},
    {"fecha", COLUMN_DAY},
    {"created at", COLUMN_DAY},
    {"instruction", COLUMN_QUESTION},
    {"prompt", COLUMN_QUESTION},
    {"input", COLUMN_MORE},
    {"output", COLUMN_ANSWER},
    {"completion", COLUMN_ANSWER},
    {"response", COLUMN_ANSWER},
};

static int column_of(struct slice cell)
{
    char name[NAME];
    cell = label_trimmed(cell);
    if (cell.size == 0) return -1;
    const enum label label = label_of(cell);
    if (label) return label == LABEL_QUESTION ? COLUMN_QUESTION : COLUMN_ANSWER;
    if (cell.size >= sizeof name) return -1;
    for (size_t i = 0; i <= cell.size; i++)
        name[i] = i == cell.size ? 0 : strchr("_-", cell.data[i]) ? ' ' : (char)cell.data[i];
    for (size_t i = 0; i < sizeof names / sizeof *names; i++)
        if (strcasecmp(name, names[i].name) == 0) return (int)names[i].column;
    return -1;
}

bool columns_known(struct slice name)
{
    return column_of(name) >= 0;
}

static void clear(struct columns *c, int count)
{
    c->count = count;
    for (size_t i = 0; i < COLUMNS; i++) c->at[i] = -1;
}

static void say_two(char why[COLUMNS_WHY], struct slice first, struct slice second, enum column column)
{
    snprintf(why, COLUMNS_WHY, "both '%.*s' and '%.*s' could hold %s; %s", first.size < NAME ? (int)first.size : NAME,
             (const char *)first.data, second.size < NAME ? (int)second.size : NAME, (const char *)second.data,
             column == COLUMN_SPEAKER ? "the speaker" : "the message",
             column == COLUMN_QUESTION || column == COLUMN_ANSWER ? "choose by --question COLUMN and --answer COLUMN"
                                                                  : "rename one of them");
}

bool columns_of_header(struct columns_row row, struct columns *c, char why[COLUMNS_WHY])
{
    char two[COLUMNS_WHY] = "";
    clear(c, row.count);
    for (int i = 0; i < row.count; i++) {
        const int column = column_of(row.cells[i]);
        if (column < 0) continue;
        if (c->at[column] >= 0 && column != COLUMN_DAY && column != COLUMN_GROUP)
            say_two(two, label_trimmed(row.cells[c->at[column]]), label_trimmed(row.cells[i]), (enum column)column);
        if (c->at[column] < 0) c->at[column] = i;
    }
    const bool talk = c->at[COLUMN_SPEAKER] >= 0 && c->at[COLUMN_MESSAGE] >= 0;
    const bool pair = c->at[COLUMN_QUESTION] >= 0 && c->at[COLUMN_ANSWER] >= 0;
    if ((talk || pair) && two[0]) snprintf(why, COLUMNS_WHY, "%s", two);
    return (talk || pair) && !two[0];
}

// "A" for 0, "AB" for 27, as spreadsheets call them.
static void letter_of(int column, char out[8])
{
    char back[8];
    size_t size = 0;
    for (int left = column + 1; left > 0 && size < sizeof back - 1; left = (left - 1) / 26)
        back[size++] = (char)('A' + (left - 1) % 26);
    for (size_t i = 0; i < size; i++) out[i] = back[size - 1 - i];
    out[size] = 0;
}

// ---- by content ----

static bool ends_in(struct slice text, const char *mark)
{
    const size_t size = strlen(mark);
    return text.size >= size && memcmp(text.data + text.size - size, mark, size) == 0;
}

static bool asks(struct slice cell)
{
    cell = label_trimmed(cell);
    return ends_in(cell, "?") || ends_in(cell, "？") || ends_in(cell, "؟") || ends_in(cell, "?)") ||
           (cell.size > 2 && memcmp(cell.data, "¿", 2) == 0);
}

static struct slice cell_at(struct columns_row row, int column)
{
    return column < row.count ? label_trimmed(row.cells[column]) : (struct slice){0};
}

static bool is_called(struct columns_row header, int column, const char *name)
{
    return label_same(cell_at(header, column), (struct slice){(const uint8_t *)name, strlen(name)});
}

static bool has_letters(struct slice cell)
{
    for (size_t i = 0; i < cell.size; i++)
        if (cell.data[i] >= 'A') return true;
    return false;
}

// In a chat people speak again, and in words.
bool columns_are_values(const struct columns_row *rows, size_t count, const struct columns *c)
{
    const int speaker = c->at[COLUMN_SPEAKER], message = c->at[COLUMN_MESSAGE];
    bool again = false, words = false;
    if (speaker < 0 || message < 0 || (c->at[COLUMN_QUESTION] >= 0 && c->at[COLUMN_ANSWER] >= 0)) return false;
    if (!is_called(rows[0], message, "value") && !(is_called(rows[0], speaker, "name") && count > LIST_LEAST))
        return false;
    size_t roles = 0;
    for (size_t i = 1; i < count; i++) {
        const struct slice name = cell_at(rows[i], speaker);
        roles += talk_role(name) != NULL;
        words |= has_letters(cell_at(rows[i], message));
        for (size_t k = 1; k < i && name.size > 0; k++) again |= label_same(name, cell_at(rows[k], speaker));
    }
    return roles < count - 1 && !(again && words);
}

unsigned columns_unused(struct columns_row header, const struct columns *c)
{
    unsigned unused = 0;
    if (c->at[COLUMN_QUESTION] < 0 || c->at[COLUMN_ANSWER] < 0) return 0;
    for (int i = 0; i < header.count; i++)
        unused += cell_at(header, i).size > 0 && i != c->at[COLUMN_QUESTION] && i != c->at[COLUMN_ANSWER] &&
                  i != c->at[COLUMN_MORE] && i != c->at[COLUMN_GROUP];
    return unused;
}

// Whether the column's cells are questions, but for the first rows, which *header gets.
static bool column_asks(const struct columns_row *rows, size_t count, int column, size_t *header, size_t *asked)
{
    size_t filled = 0, first = count;
    *asked = 0;
    for (size_t i = 0; i < count; i++) {
        const struct slice cell = cell_at(rows[i], column);
        if (asks(cell) && first == count) first = i;
        *asked += asks(cell);
        filled += cell.size > 0 && first < count;
    }
    *header = first <= COLUMNS_HEADER_ROWS ? first : 0;
    return *asked >= 2 && 10 * *asked >= 6 * filled;
}

// Bytes of the column's texts beside questions; 0 if many are missing or are numbers, dates or addresses.
static size_t size_of_answers(const struct columns_row *rows, size_t count, size_t from, int question, int column)
{
    size_t total = 0, all = 0, filled = 0;
    for (size_t i = from; i < count; i++) {
        const struct slice cell = cell_at(rows[i], column);
        if (cell_at(rows[i], question).size == 0) continue;
        all++;
        filled += cell.size > 0;
        const bool address = cell.size > 8 && memcmp(cell.data, "http", 4) == 0 && !memchr(cell.data, ' ', cell.size);
        if (!address) total += cell.size;
    }
    return 10 * filled >= 7 * all ? total : 0;
}

static void tell(const struct columns_row *rows, size_t header, const struct columns *c, char told[COLUMNS_WHY])
{
    char letters[2][8];
    const int at[2] = {c->at[COLUMN_QUESTION], c->at[COLUMN_ANSWER]};
    char called[2][NAME + 16] = {"", ""};
    for (size_t i = 0; i < 2; i++) {
        letter_of(at[i], letters[i]);
        const struct slice name = header > 0 ? cell_at(rows[header - 1], at[i]) : (struct slice){0};
        if (name.size > 0 && name.size < NAME)
            snprintf(called[i], sizeof called[i], " '%.*s'", (int)name.size, (const char *)name.data);
    }
    snprintf(told, COLUMNS_WHY,
             "by their content, column %s%s was read as questions and column %s%s as answers (--question and --answer "
             "choose others)",
             letters[0], called[0], letters[1], called[1]);
}

static int widest(const struct columns_row *rows, size_t count)
{
    int most = 0;
    for (size_t i = 0; i < count; i++)
        if (rows[i].count > most) most = rows[i].count;
    return most < COLUMNS_LOOKED_AT ? most : COLUMNS_LOOKED_AT;
}

static int longest_beside(const struct columns_row *rows, size_t count, size_t from, int question)
{
    int answer = -1;
    size_t most = 0;
    for (int i = 0; i < widest(rows, count); i++) {
        const size_t size = i == question ? 0 : size_of_answers(rows, count, from, question, i);
        if (size > most) {
            most = size;
            answer = i;
        }
    }
    return answer;
}

bool columns_guess(const struct columns_row *rows, size_t count, struct columns *c, size_t *header,
                   char told[COLUMNS_WHY])
{
    size_t most = 0, asked, first;
    clear(c, widest(rows, count));
    for (int i = 0; i < c->count; i++) {
        if (!column_asks(rows, count, i, &first, &asked) || asked <= most) continue;
        most = asked;
        *header = first;
        c->at[COLUMN_QUESTION] = i;
    }
    if (most == 0) return false;
    c->at[COLUMN_ANSWER] = longest_beside(rows, count, *header, c->at[COLUMN_QUESTION]);
    if (c->at[COLUMN_ANSWER] < 0) return false;
    tell(rows, *header, c, told);
    return true;
}

// ---- by choice ----

static int by_letter(const char *name)
{
    int column = 0;
    const size_t size = strlen(name);
    if (size == 0 || size > 3) return -1;
    for (size_t i = 0; i < size; i++) {
        const int letter = name[i] | 0x20;
        if (letter < 'a' || letter > 'z') return -1;
        column = 26 * column + letter - 'a' + 1;
    }
    return column - 1;
}

// The column of that name in the first rows, whose number *header gets; or of that letter.
static int find(const struct columns_row *rows, size_t count, const char *name, size_t *header)
{
    const struct slice wanted = label_trimmed((struct slice){(const uint8_t *)name, strlen(name)});
    for (size_t i = 0; i < count && i < COLUMNS_HEADER_ROWS; i++)
        for (int k = 0; k < rows[i].count; k++) {
            if (!label_same(cell_at(rows[i], k), wanted)) continue;
            *header = i + 1;
            return k;
        }
    const int column = by_letter(name);
    return column < widest(rows, count) ? column : -1;
}

static void say_missing(const struct columns_row *rows, size_t count, const char *name, char why[COLUMNS_WHY])
{
    size_t used = (size_t)snprintf(why, COLUMNS_WHY, "it has no column '%.40s'; its columns: ", name);
    const struct columns_row row = count > 0 ? rows[0] : (struct columns_row){0};
    for (int i = 0; i < row.count && i < NAMES_TOLD && used < COLUMNS_WHY - 64; i++) {
        char letter[8];
        const struct slice cell = cell_at(row, i);
        size_t size = cell.size < 24 ? cell.size : 24;
        while (size < cell.size && size > 0 && (cell.data[size] & 0xc0) == 0x80) size--;
        letter_of(i, letter);
        used += (size_t)snprintf(why + used, COLUMNS_WHY - used, "%s%s '%.*s'", i ? ", " : "", letter, (int)size,
                                 size ? (const char *)cell.data : "");
    }
}

static int named_in(struct columns_row row, enum column column)
{
    for (int i = 0; i < row.count; i++)
        if (column_of(row.cells[i]) == (int)column) return i;
    return -1;
}

// The column that the user left out, by its name or its content.
static void find_other(const struct columns_row *rows, size_t count, size_t header, struct columns *c)
{
    const struct columns_row called = header > 0 ? rows[header - 1] : (struct columns_row){0};
    int *question = &c->at[COLUMN_QUESTION], *answer = &c->at[COLUMN_ANSWER];
    size_t first, asked;
    if (*question < 0) *question = named_in(called, COLUMN_QUESTION);
    for (int i = 0; *question < 0 && i < c->count; i++)
        if (i != *answer && column_asks(rows, count, i, &first, &asked)) *question = i;
    if (*answer < 0) *answer = named_in(called, COLUMN_ANSWER);
    if (*answer < 0 && *question >= 0) *answer = longest_beside(rows, count, header, *question);
}

bool columns_chosen(const struct columns_row *rows, size_t count, const struct columns_choice *choice,
                    struct columns *c, size_t *header, char why[COLUMNS_WHY])
{
    char unused[COLUMNS_WHY];
    struct columns known;
    size_t first = 0;
    clear(c, widest(rows, count));
    *header = 0;
    const char *const wanted[] = {choice->question, choice->answer};
    const enum column column[] = {COLUMN_QUESTION, COLUMN_ANSWER};
    for (size_t i = 0; i < 2; i++) {
        size_t found = 0;
        if (!wanted[i]) continue;
        c->at[column[i]] = find(rows, count, wanted[i], &found);
        if (found > *header) *header = found;
        if (c->at[column[i]] >= 0) continue;
        say_missing(rows, count, wanted[i], why);
        return false;
    }
    // Chosen by letters: the table may have a header nevertheless.
    for (size_t i = 0; *header == 0 && i < count && i < COLUMNS_HEADER_ROWS; i++)
        if (columns_of_header(rows[i], &known, unused)) *header = i + 1;
    if (*header == 0 && columns_guess(rows, count, &known, &first, unused)) *header = first;
    find_other(rows, count, *header, c);
    const int question = c->at[COLUMN_QUESTION], answer = c->at[COLUMN_ANSWER];
    if (question >= 0 && answer >= 0 && question != answer) return true;
    snprintf(why, COLUMNS_WHY, "%s",
             question >= 0 && question == answer ? "--question and --answer name the same column"
             : question < 0                      ? "which column holds the questions? Name it by --question COLUMN"
                                                 : "which column holds the answers? Name it by --answer COLUMN");
    return false;
}

// ---- to choose from ----

static void copy_name(struct slice cell, char out[COLUMNS_NAME])
{
    size_t size = cell.size < COLUMNS_NAME ? cell.size : COLUMNS_NAME - 1;
    while (size < cell.size && size > 0 && (cell.data[size] & 0xc0) == 0x80) size--;  // a character stays whole
    if (size > 0) memcpy(out, cell.data, size);
    out[size] = 0;
}

// The word by which --question finds this column: its name, with which the header is known, or else its letter.
static void word_for(const struct columns_row *rows, size_t count, const char *name, int column, char out[COLUMNS_NAME])
{
    size_t header;
    letter_of(column, out);
    if (name[0] && find(rows, count, name, &header) == column) snprintf(out, COLUMNS_NAME, "%s", name);
}

// Of a table that nobody understood yet, the header is the first of the fullest rows: titles stand above it.
static size_t fullest(const struct columns_row *rows, size_t count)
{
    size_t best = 0, most = 0;
    for (size_t i = 0; i < count && i < COLUMNS_HEADER_ROWS; i++) {
        size_t filled = 0;
        for (int k = 0; k < rows[i].count; k++) filled += cell_at(rows[i], k).size > 0;
        if (filled > most) best = i;
        if (filled > most) most = filled;
    }
    return best;
}

void columns_name(const struct columns_row *rows, size_t count, size_t header, const struct columns *c,
                  struct columns_named *out)
{
    const int wide = widest(rows, count);
    if (!c) header = fullest(rows, count) + 1;
    *out = (struct columns_named){.count = wide < COLUMNS_NAMED ? wide : COLUMNS_NAMED, .question = -1, .answer = -1};
    for (int i = 0; i < out->count; i++) {
        copy_name(cell_at(rows[header > 0 ? header - 1 : 0], i), out->names[i]);
        word_for(rows, count, header > 0 ? out->names[i] : "", i, out->words[i]);
    }
    if (c && c->at[COLUMN_QUESTION] < out->count) out->question = c->at[COLUMN_QUESTION];
    if (c && c->at[COLUMN_ANSWER] < out->count) out->answer = c->at[COLUMN_ANSWER];
}
