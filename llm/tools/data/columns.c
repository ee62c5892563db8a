#include "llm/tools/data/columns.h"

#include <ctype.h>
#include <stdio.h>
#include <string.h>

#include "core/utf8.h"
#include "llm/tools/data/labels.h"
#include "llm/tools/data/talk.h"

enum { NAME = 32, LIST_LEAST = 3 /* rows */, LABELLED_LEAST = 50 /* rows */, SENTENCE = 4 /* words */ };

// Those of mycel 1.1, and later ones: from the documentation of Hugging Face, OpenAI, axolotl and TRL. Of several
// labels the first in this list counts.
static const char *const names[COLUMNS][2] = {
    [COLUMN_SPEAKER] = {"|role|from|sender|author|speaker|who|user|username|name|sender name|from name|von|absender|"
                        "autor|remitente|auteur|"},
    [COLUMN_GROUP] = {"|conversation|conversation id|thread|chat|"},
    [COLUMN_DAY] = {"|date|time|timestamp|datum|fecha|created at|"},
    [COLUMN_SYSTEM] = {NULL, "|system|system prompt|"},
    [COLUMN_MESSAGE] = {"|text|message|content|body|value|what|nachricht|mensaje|"},
    [COLUMN_CONTEXT] = {NULL, "|context|passage|article|premise|sentence|sentence1|question1|query|problem|message 1|"},
    [COLUMN_QUESTION] = {"|instruction|prompt|"},
    [COLUMN_INPUT] = {"|input|"},
    [COLUMN_MORE] = {NULL, "|choices|options|hypothesis|sentence2|question2|"},
    [COLUMN_ANSWER] = {"|output|completion|response|", "|completions|answers.text|"},
    [COLUMN_LABEL] = {NULL, "|chosen|chosen response|chosen.content|preferred output|solution|message 2|label text|"
                            "label|target|summary|"},
    [COLUMN_MARK] = {NULL, "|label|labels|kto tag|"},
};
// Beside more columns than a text, these are seldom what is to be learned.
static const char labels_of_two[] = "|category|class|intent|sentiment|";

// ---- cells ----

static struct slice cell_at(struct columns_row row, int column)
{
    return column >= 0 && column < row.count ? label_trimmed(row.cells[column]) : (struct slice){0};
}

// Bytes of a cell's beginning, for "%.*s".
static int shown(struct slice cell, size_t most)
{
    return (int)(cell.size <= most ? cell.size : utf8_whole((struct slice){cell.data, most}));
}

static size_t count_words(struct slice cell)
{
    return (cell.size > 0) + text_count_of(cell, ' ');
}

// Whether a later row has the same cell.
static bool recurs(const struct columns_row *rows, size_t count, size_t row, int column)
{
    const struct slice cell = cell_at(rows[row], column);
    while (cell.size > 0 && ++row < count)
        if (label_same(cell, cell_at(rows[row], column))) return true;
    return false;
}

static int widest(const struct columns_row *rows, size_t count)
{
    int most = 0;
    for (size_t i = 0; i < count; i++)
        if (rows[i].count > most) most = rows[i].count;
    return most < COLUMNS_LOOKED_AT ? most : COLUMNS_LOOKED_AT;
}

// Of a table that nobody understood yet, the header is the first of the fullest rows: titles stand above it.
static size_t fullest(const struct columns_row *rows, size_t count)
{
    size_t best = 0, most = 0;
    for (size_t i = 0; i < count && i < COLUMNS_HEADER_ROWS; i++) {
        size_t filled = rows[i].count > 2 && !cell_at(rows[i], 0).size;  // pandas gives its index no name
        for (int k = 0; k < rows[i].count; k++) filled += cell_at(rows[i], k).size > 0;
        if (filled > most) best = i, most = filled;
    }
    return best;
}

const char *columns_letter(int column, char out[8])
{
    char *at = out + 7;
    *at = 0;
    for (int left = column + 1; left > 0; left = (left - 1) / 26) *--at = (char)('A' + (left - 1) % 26);
    return at;
}

void columns_list(struct columns_row row, bool fields, char why[COLUMNS_WHY])
{
    for (int i = 0; i < row.count && strlen(why) < COLUMNS_WHY - 64; i++) {
        char letter[8];
        const struct slice cell = cell_at(row, i);
        const char *lead = i > 0 ? "," : fields ? "; its fields:" : "; its columns:";
        snprintf(why + strlen(why), COLUMNS_WHY - strlen(why), "%s %s%s'%.*s'", lead,
                 fields ? "" : columns_letter(i, letter), fields ? "" : " ", shown(cell, fields ? 40 : 24),
                 cell.size ? (const char *)cell.data : "");
    }
}

static void clear(struct columns *c, int count)
{
    *c = (struct columns){.count = count};
    for (size_t i = 0; i < COLUMNS; i++) c->at[i] = -1;
}

static void ask(struct columns *c, int column)
{
    if (column >= 0 && c->asked_count < COLUMNS_NAMED) c->asked[c->asked_count++] = column;
}

bool columns_use(const struct columns *c, int column)
{
    if (c->asked_count == 0 && c->at[COLUMN_ANSWER] < 0) return c->at[COLUMN_SPEAKER] >= 0;
    for (int i = 0; i < c->asked_count; i++)
        if (c->asked[i] == column) return true;
    return column == c->at[COLUMN_ANSWER] || column == c->at[COLUMN_SYSTEM] || column == c->at[COLUMN_GROUP];
}

// ---- by name ----

// The place of the cell in a list of names, or NULL.
static const char *among(const char *list, struct slice cell)
{
    char name[NAME + 2] = "|";
    if (!list || cell.size == 0 || cell.size >= NAME || memchr(cell.data, '|', cell.size)) return NULL;
    for (size_t i = 0; i < cell.size; i++) name[i + 1] = strchr("_-", cell.data[i]) ? ' ' : (char)tolower(cell.data[i]);
    name[cell.size + 1] = '|';
    return strstr(list, name);
}

static int column_of(struct slice cell, bool earlier)
{
    for (int i = 0; i < COLUMN_MARK; i++)
        if (among(names[i][0], cell) || (!earlier && among(names[i][1], cell))) return i;
    const enum label label = label_of(cell);
    return label == LABEL_QUESTION ? COLUMN_QUESTION : label == LABEL_ANSWER ? COLUMN_ANSWER : -1;
}

bool columns_known(struct slice name)
{
    return column_of(label_trimmed(name), true) >= 0;
}

// Sets c->at by a header. `second`: another column for the same thing, or 0.
static void read_names(struct columns_row row, bool earlier, struct columns *c, int second[COLUMNS])
{
    clear(c, row.count);
    memset(second, 0, COLUMNS * sizeof *second);
    const char *best = NULL;
    for (int i = 0; i < row.count; i++) {
        const struct slice name = cell_at(row, i);
        const int column =
            !earlier && row.count == 2 && among(labels_of_two, name) ? COLUMN_LABEL : column_of(name, earlier);
        const char *label = column == COLUMN_LABEL ? among(names[COLUMN_LABEL][1], name) : NULL;
        if (among(names[COLUMN_MARK][1], name)) c->at[COLUMN_MARK] = i;
        if (column < 0) continue;
        if (c->at[column] >= 0) second[column] = i;
        if (c->at[column] < 0 || (label && best && label < best)) c->at[column] = i;
        if (label && c->at[column] == i) best = label;
    }
}

// The digit or letter that ends the name of a question's choice, as of "B", "choice2" or "Option B"; 0: it is none.
static int choice_mark(struct slice name)
{
    static const char stems[] = "|choice|option|ending|sol|choice |option |ending |";
    const int last = name.size > 0 && name.size < COLUMNS_CHOICE ? tolower(name.data[name.size - 1]) : 0;
    const bool is_letter = last >= 'a' && last <= 'j';
    if (name.size == 1) return is_letter ? last : 0;
    return (is_letter || isdigit(last)) && among(stems, (struct slice){name.data, name.size - 1}) ? last : 0;
}

// Adds the columns of multiple choice, if there are the first two. The answer names one, so each keeps its name.
static void ask_choices(struct columns_row header, struct columns *c)
{
    bool has[UINT8_MAX + 1] = {0};
    for (int i = 0; i < header.count; i++) has[choice_mark(cell_at(header, i))] |= i != c->at[COLUMN_ANSWER];
    const bool are_choices = (has['a'] && has['b']) || (has['1'] && (has['0'] || has['2']));
    for (int i = 0; are_choices && i < header.count && c->asked_count < COLUMNS_NAMED; i++) {
        const struct slice name = cell_at(header, i);
        if (i == c->at[COLUMN_ANSWER] || !choice_mark(name)) continue;
        snprintf(c->choices[c->asked_count], COLUMNS_CHOICE, "%.*s", (int)name.size, (const char *)name.data);
        ask(c, i);
    }
}

// Adds all columns that an answer depends on, by their names in the first row. Training programs keep the question in
// their model's template as "text": that is none.
static void ask_named(const struct columns_row *rows, size_t count, bool earlier, struct columns *c)
{
    const struct columns_row first = count > 1 ? rows[1] : (struct columns_row){0};
    const struct slice question = cell_at(first, c->at[COLUMN_QUESTION]), text = cell_at(first, c->at[COLUMN_MESSAGE]);
    const bool rendered = question.size && text.size && memmem(text.data, text.size, question.data, question.size);
    const bool textless = earlier || rendered || c->at[COLUMN_INPUT] >= 0;
    for (int kind = textless ? COLUMN_CONTEXT : COLUMN_MESSAGE; kind <= COLUMN_MORE; kind++)
        for (int i = c->at[kind]; i >= 0 && i < rows[0].count; i++)
            if (i != c->at[COLUMN_ANSWER] && column_of(cell_at(rows[0], i), earlier) == kind) ask(c, i);
    if (!earlier && c->asked_count > 0) ask_choices(rows[0], c);
}

// Whether the speakers and messages below the header are a list instead, as "Name | Value" may be. In a chat people
// speak again, and in words.
static bool are_values(const struct columns_row *rows, size_t count, const struct columns *c)
{
    const int speaker = c->at[COLUMN_SPEAKER], message = c->at[COLUMN_MESSAGE];
    bool again = false, words = false;
    size_t roles = 0;
    if (!among("|value|", cell_at(rows[0], message)) &&
        !(among("|name|", cell_at(rows[0], speaker)) && count > LIST_LEAST))
        return false;
    for (size_t i = 1; i < count; i++) {
        const struct slice text = cell_at(rows[i], message);
        roles += talk_role(cell_at(rows[i], speaker)) != NULL;
        for (size_t k = 0; k < text.size; k++) words |= text.data[k] >= 'A';
        again |= recurs(rows, count, i, speaker);
    }
    return roles < count - 1 && !(again && words);
}

// Whether the first row names a question and its answer, or speaker and message. `why`: in two ways.
static bool by_names(const struct columns_row *rows, size_t count, const struct columns_choice *choice,
                     struct columns *c, char why[COLUMNS_WHY])
{
    static const char *const what[COLUMNS] = {[COLUMN_SPEAKER] = "speaker",
                                              [COLUMN_MESSAGE] = "message",
                                              [COLUMN_QUESTION] = "question",
                                              [COLUMN_ANSWER] = "answer"};
    int second[COLUMNS], *at = c->at;
    read_names(rows[0], choice->earlier, c, second);
    c->plain = at[COLUMN_QUESTION] >= 0 && at[COLUMN_ANSWER] >= 0;
    const bool talk = !c->plain && !choice->fields && at[COLUMN_SPEAKER] >= 0 && at[COLUMN_MESSAGE] >= 0;
    if (at[COLUMN_ANSWER] < 0) at[COLUMN_MARK] = -1;
    if (at[COLUMN_ANSWER] < 0 || talk) at[COLUMN_ANSWER] = talk ? -1 : at[COLUMN_LABEL];
    if (choice->fields || !(c->plain || talk)) at[COLUMN_GROUP] = -1;
    if (at[COLUMN_ANSWER] >= 0 && (c->plain || !choice->earlier)) ask_named(rows, count, choice->earlier, c);
    if (!talk && c->asked_count == 0) return false;
    for (int i = 0; i < COLUMNS; i++) {
        if (!second[i] || !what[i] || talk != (i < COLUMN_QUESTION)) continue;
        const struct slice a = cell_at(rows[0], at[i]), b = cell_at(rows[0], second[i]);
        snprintf(why, COLUMNS_WHY, "in its header both '%.*s' and '%.*s' could hold the %s; %s", shown(a, NAME),
                 (const char *)a.data, shown(b, NAME), (const char *)b.data, what[i],
                 talk ? "rename one of them" : "choose by --question COLUMN and --answer COLUMN");
        return false;
    }
    return !talk || choice->speaker || !are_values(rows, count, c);
}

// Rows up to the end of a header with known names; 0: there is none.
static size_t find_header(const struct columns_row *rows, size_t count, const struct columns_choice *choice,
                          struct columns *c, char why[COLUMNS_WHY])
{
    for (size_t i = 0; i < count && i < (choice->fields ? 1 : COLUMNS_HEADER_ROWS); i++)
        if (by_names(rows + i, count - i, choice, c, why)) return i + 1;
    return 0;
}

// ---- by content ----

// Number of the column's cells that are questions, if most are from the row *first on; else 0.
static size_t count_questions(const struct columns_row *rows, size_t count, int column, size_t *first)
{
    size_t filled = 0, asked = 0;
    for (size_t i = 0; i < count; i++) {
        const struct slice cell = cell_at(rows[i], column);
        const bool asks = text_ends(cell, "?") || text_ends(cell, "？") || text_ends(cell, "؟") ||
                          text_ends(cell, "?)") || text_begins(cell, "¿");
        if (asks && asked++ == 0) *first = i;
        filled += cell.size > 0 && asked > 0;
    }
    return asked >= 2 && 10 * asked >= 6 * filled ? asked : 0;
}

// The column with the longest texts beside the questions: no addresses, and few are missing. -1: none, or, with `why`,
// two whose texts are about as long.
static int longest_beside(const struct columns_row *rows, size_t count, int question, bool earlier,
                          char why[COLUMNS_WHY])
{
    int answer = -1;
    size_t most = 0, second = 0;
    for (int column = 0; column < widest(rows, count); column++) {
        size_t total = 0, all = 0, filled = 0;
        for (size_t i = 0; i < count && column != question; i++) {
            const struct slice cell = cell_at(rows[i], column);
            if (cell_at(rows[i], question).size == 0) continue;
            all++;
            filled += cell.size > 0;
            total += cell.size > 8 && memcmp(cell.data, "http", 4) == 0 && count_words(cell) == 1 ? 0 : cell.size;
        }
        if (10 * filled < 7 * all) continue;
        if (total > second) second = total < most ? total : most;
        if (total > most) answer = column, most = total;
    }
    if (earlier || 3 * second <= 2 * most) return answer;
    snprintf(why, COLUMNS_WHY, "several of its columns could hold the answers; choose by --answer COLUMN");
    return -1;
}

// Finds a column of questions, and their answers. Above the first question a header may stand, but also rows that ask
// without a question mark: those end as sentences do, or have an answer that recurs.
static bool by_content(const struct columns_row *rows, size_t count, bool earlier, struct columns *c, size_t *header,
                       char why[COLUMNS_WHY])
{
    size_t most = 0, first = 0;
    int *question = &c->at[COLUMN_QUESTION], *answer = &c->at[COLUMN_ANSWER];
    clear(c, widest(rows, count));
    for (int i = 0; i < c->count; i++) {
        const size_t asked = count_questions(rows, count, i, &first);
        if (asked <= most) continue;
        most = asked;
        *header = first <= COLUMNS_HEADER_ROWS ? first : 0;
        *question = i;
    }
    if (most > 0) *answer = longest_beside(rows + *header, count - *header, *question, earlier, why);
    for (; most > 0 && *header > 0 && (*answer < 0 || cell_at(rows[*header - 1], *answer).size > 0); --*header) {
        const struct slice above = cell_at(rows[*header - 1], *question);
        if (!text_ends(above, ".") && !text_ends(above, "!") && !recurs(rows, count, *header - 1, *answer)) break;
    }
    ask(c, *question);
    return c->guessed = *answer >= 0;
}

// Whether most of the column's cells are short and recur.
static bool holds_labels(const struct columns_row *rows, size_t count, int column)
{
    size_t again = 0;
    for (size_t i = 0; i < count; i++) again += cell_at(rows[i], column).size < NAME && recurs(rows, count, i, column);
    return 3 * again > count;
}

// Whether it is the header of a list, as of products: three names or more, and none as data sets have them.
static bool heads_list(struct columns_row row)
{
    static const char words[] = "|label|labels|class|class index|sentiment|intent|target|text|sentence|tweet|review|";
    int filled = 0;
    for (int i = 0; i < row.count; i++) {
        const struct slice cell = cell_at(row, i);
        if (cell.size > 0 && (isdigit(*cell.data) || count_words(cell) > SENTENCE || among(words, cell))) return false;
        filled += cell.size > 0;
    }
    return filled > 2;
}

// Whether it is a data set of sentences and their labels. As a text it would teach no labels.
static bool looks_labelled(const struct columns_row *rows, size_t count)
{
    bool labels = false, sentences = false;
    for (int column = 0; count >= LABELLED_LEAST && column < widest(rows, count); column++) {
        size_t long_ones = 0;
        for (size_t i = 0; i < count; i++) long_ones += count_words(cell_at(rows[i], column)) >= SENTENCE;
        const bool few = holds_labels(rows, count, column);
        labels |= few;
        sentences |= !few && 2 * long_ones > count;
    }
    return labels && sentences && !heads_list(rows[fullest(rows, count)]);
}

// ---- by choice ----

// The column of that name in the first rows, whose number *header gets; or of that letter. Letters are answers, too, as
// in multiple choice: they are names only in the header.
static int find(const struct columns_row *rows, size_t count, bool fields, struct slice name, size_t *header)
{
    int letter = 0;
    name = label_trimmed(name);
    for (size_t i = 0; i < name.size && letter >= 0; i++)
        letter = i < 3 && isalpha(name.data[i]) ? 26 * letter + tolower(name.data[i]) - 'a' + 1 : -1;
    const int column = fields || letter <= 0 || letter > widest(rows, count) ? -1 : letter - 1;
    for (size_t i = 0; name.size > 0 && i < count && i < (fields ? 1 : COLUMNS_HEADER_ROWS); i++)
        for (int k = 0; k < rows[i].count; k++) {
            if (!label_same(cell_at(rows[i], k), name)) continue;
            const bool answer = i > 0 || recurs(rows, count, i, k) || (count > 1 && cell_at(rows[1], k).size == 1);
            if (column >= 0 && (*header ? i + 1 != *header : answer)) continue;
            if (i + 1 > *header) *header = i + 1;
            return k;
        }
    return column;
}

// Sets the columns that the user names. False with `why` if one is missing.
static bool find_chosen(const struct columns_row *rows, size_t count, const struct columns_choice *choice,
                        struct columns *c, size_t *header, char why[COLUMNS_WHY])
{
    struct slice name = {0};
    int found = 0;
    for (const char *rest = choice->question; rest && found >= 0;
         rest = rest[name.size] ? rest + name.size + 1 : NULL) {
        name = text_slice(rest);  // a name may have commas
        if (find(rows, count, choice->fields, name, &(size_t){*header}) < 0) name.size = strcspn(rest, ",");
        ask(c, found = find(rows, count, choice->fields, name, header));
    }
    if (choice->answer && found >= 0)
        c->at[COLUMN_ANSWER] = found = find(rows, count, choice->fields, name = text_slice(choice->answer), header);
    if (found >= 0) return true;
    snprintf(why, COLUMNS_WHY, "it has no %s '%.*s'", choice->fields ? "field" : "column", shown(name, 40),
             (const char *)name.data);
    return false;
}

// The header of a table whose columns were chosen by letters. Above labels or numbers it has short names that are none.
static size_t header_above(const struct columns_row *rows, size_t count, const struct columns_choice *choice,
                           const struct columns *c)
{
    char unused[COLUMNS_WHY];
    struct columns known;
    size_t header = find_header(rows, count, choice, &known, unused);
    if (header > 0 || (by_content(rows, count, true, &known, &header, unused) && header > 0)) return header;
    const size_t top = fullest(rows, count);
    const int question = c->asked_count ? c->asked[0] : -1, answer = c->at[COLUMN_ANSWER];
    const struct slice name = cell_at(rows[top], question), label = cell_at(rows[top], answer);
    size_t longer = 0, numbers = 0;
    if (!name.size || !label.size || isdigit(*label.data) || strchr(".!?", name.data[name.size - 1])) return 0;
    for (size_t i = top + 1; i < count; i++) {
        longer += count_words(cell_at(rows[i], question)) > count_words(name);
        numbers += cell_at(rows[i], answer).size > 0 && isdigit(*cell_at(rows[i], answer).data);
    }
    const bool labels = 2 * numbers > count || holds_labels(rows, count, answer);
    return labels && 2 * longer > count && count_words(name) < SENTENCE && !recurs(rows, count, top, answer) ? top + 1
                                                                                                             : 0;
}

// What the user left out is found by its name or its content.
static bool by_choice(const struct columns_row *rows, size_t count, const struct columns_choice *choice,
                      struct columns *c, size_t *header, char why[COLUMNS_WHY])
{
    struct columns named;
    int second[COLUMNS], *answer = &c->at[COLUMN_ANSWER];
    size_t first;
    clear(c, widest(rows, count));
    if (!find_chosen(rows, count, choice, c, header, why)) return false;
    if (*header == 0) *header = header_above(rows, count, choice, c);
    read_names(*header ? rows[*header - 1] : (struct columns_row){0}, choice->earlier, &named, second);
    const int called = named.at[COLUMN_ANSWER];
    if (*answer < 0) *answer = called >= 0 ? called : named.at[COLUMN_LABEL];
    named.at[COLUMN_ANSWER] = *answer;
    if (!choice->question && choice->earlier) ask(c, named.at[COLUMN_QUESTION]);
    if (!choice->question && !choice->earlier && *header)
        ask_named(rows + *header - 1, count - *header + 1, false, &named);
    if (named.asked_count > 0) memcpy(c->choices, named.choices, sizeof c->choices);
    for (int i = 0; i < named.asked_count; i++) ask(c, named.asked[i]);
    for (int i = 0; c->asked_count == 0 && i < c->count; i++)
        if (i != *answer && count_questions(rows, count, i, &first)) ask(c, i);
    c->guessed = *answer < 0 && c->asked_count == 1 && !choice->fields;
    if (c->guessed) *answer = longest_beside(rows + *header, count - *header, c->asked[0], choice->earlier, why);
    if (c->asked_count == 1) c->at[COLUMN_QUESTION] = c->asked[0];
    if (!columns_use(c, named.at[COLUMN_SYSTEM])) c->at[COLUMN_SYSTEM] = named.at[COLUMN_SYSTEM];
    if (*answer == called && !columns_use(c, named.at[COLUMN_MARK])) c->at[COLUMN_MARK] = named.at[COLUMN_MARK];
    bool same = false;
    for (int i = 0; i < c->asked_count; i++) same |= c->asked[i] == *answer;
    const bool text = choice->fields || *answer == named.at[COLUMN_MESSAGE];  // may stand without a question
    if (*answer >= 0 && !same && (c->asked_count > 0 || text)) return true;
    snprintf(why, COLUMNS_WHY, "%s",
             same          ? "--question and --answer name the same column"
             : *answer < 0 ? "which column holds the answers? Name it by --answer COLUMN"
                           : "which column holds the questions? Name it by --question COLUMN");
    return false;
}

// ---- all ways ----

static bool find_columns(const struct columns_row *rows, size_t count, const struct columns_choice *choice,
                         struct columns *c, size_t *header, char why[COLUMNS_WHY])
{
    *header = why[0] = 0;
    const bool chosen = choice->question || choice->answer;
    if (chosen ? by_choice(rows, count, choice, c, header, why) : (*header = find_header(rows, count, choice, c, why)))
        return !(why[0] = 0);
    if (!chosen && !choice->fields && by_content(rows, count, choice->earlier, c, header, why)) return true;
    if (!why[0] && !choice->earlier && !choice->lenient && looks_labelled(rows, count))
        snprintf(why, COLUMNS_WHY,
                 "its rows seem to have labels; name the columns by --question COLUMN and --answer "
                 "COLUMN, or read it as a text by --no-labels");
    if (chosen || strstr(why, "--answer"))
        columns_list(rows[choice->fields ? 0 : fullest(rows, count)], choice->fields, why);
    return false;
}

bool columns_find(const struct columns_row *rows, size_t count, const struct columns_choice *choice, struct columns *c,
                  size_t *header, char why[COLUMNS_WHY])
{
    char other[COLUMNS_WHY];
    struct columns_choice today = *choice;
    struct columns t;
    size_t above;
    const bool found = find_columns(rows, count, choice, c, header, why);
    if (!choice->earlier) return found;
    today.earlier = false;
    const bool also = find_columns(rows, count, &today, &t, &above, other);
    const bool same = found && also && above == *header && t.at[COLUMN_ANSWER] == c->at[COLUMN_ANSWER] &&
                      t.at[COLUMN_SYSTEM] == c->at[COLUMN_SYSTEM] && t.asked_count == c->asked_count &&
                      memcmp(t.asked, c->asked, sizeof t.asked) == 0;
    c->outdated = !same && (found || also || other[0]);
    return found;
}

void columns_name(const struct columns_row *rows, size_t count, size_t header, const struct columns *c,
                  struct columns_named *out)
{
    const int wide = widest(rows, count);
    if (!c) header = fullest(rows, count) + 1;
    *out = (struct columns_named){.count = wide < COLUMNS_NAMED ? wide : COLUMNS_NAMED, .question = -1, .answer = -1};
    for (int i = 0; i < out->count; i++) {
        char letter[8];
        const struct slice name = cell_at(rows[header > 0 ? header - 1 : 0], i);
        if (name.size > 0) memcpy(out->names[i], name.data, (size_t)shown(name, COLUMNS_NAME - 1));
        // --question finds a column by its name, with which the header is known, or else by its letter.
        const bool found = header > 0 && find(rows, count, false, text_slice(out->names[i]), &(size_t){header}) == i;
        snprintf(out->words[i], COLUMNS_NAME, "%s", found ? out->names[i] : columns_letter(i, letter));
    }
    if (c && c->asked_count > 0 && c->asked[0] < out->count) out->question = c->asked[0];
    if (c && c->at[COLUMN_ANSWER] < out->count) out->answer = c->at[COLUMN_ANSWER];
}
