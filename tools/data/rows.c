#include "tools/data/rows.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "tools/data/labels.h"

static bool has(const struct columns *c, enum column column)
{
    return c->at[column] >= 0;
}

static bool is_digit(struct slice text, size_t at)
{
    return at < text.size && text.data[at] >= '0' && text.data[at] <= '9';
}

// Where a time of day begins, "9:05" or "18.05"; the text's size where there is none.
static size_t time_at(struct slice text)
{
    for (size_t at = 1; at < text.size; at++) {
        const size_t from = at > 1 && is_digit(text, at - 2) ? at - 2 : at - 1;
        if ((text.data[at] == ':' || text.data[at] == '.') && is_digit(text, at - 1) && is_digit(text, at + 1) &&
            is_digit(text, at + 2) && !is_digit(text, at + 3) && (at + 3 >= text.size || text.data[at + 3] != '.') &&
            (from == 0 || !is_digit(text, from - 1)))
            return from;
    }
    return text.size;
}

// A spreadsheet's days since 1900, and seconds or milliseconds since 1970, as a number of days; false for another text.
static bool counted_day(struct slice date, char day[TALK_DAY])
{
    char number[TALK_DAY], *end;
    if (date.size == 0 || date.size >= sizeof number) return false;
    memcpy(number, date.data, date.size);
    number[date.size] = 0;
    const unsigned long long whole = strtoull(number, &end, 10);
    const size_t digits = (size_t)(end - number);
    if (!is_digit(date, 0) || digits < 5 ||
        ((*end == '.' || *end == ',') ? strspn(end + 1, "0123456789") + 1 : 0) != date.size - digits)
        return false;
    snprintf(day, TALK_DAY, "%llu", digits > 11 ? whole / 86400000 : digits > 8 ? whole / 86400 : whole);
    return true;
}

// A date without its time, however it is written: "12.03.2024 18:05", "2024-03-12T18:05Z", "12 Mar 2024 6:05 PM".
static struct slice day_of(struct slice date, char day[TALK_DAY])
{
    size_t size = 0, parts = 0;
    date = label_trimmed(date);
    for (; size < date.size && !strchr(" ,T", date.data[size]); size++) parts += strchr("-./", date.data[size]) != NULL;
    if (parts >= 2) return (struct slice){date.data, size};
    if (counted_day(date, day)) return (struct slice){(const uint8_t *)day, strlen(day)};
    const struct slice before = label_trimmed((struct slice){date.data, time_at(date)});
    return before.size > 0 ? before : (struct slice){(const uint8_t *)"-", 1};
}

// False with the reason where a question has no answer, or the other way round; a record with neither says nothing.
static bool write_pair(const struct columns *c, const struct slice cells[COLUMNS], struct talks *talks,
                       char why[COLUMNS_WHY])
{
    const struct slice question = cells[COLUMN_QUESTION], answer = cells[COLUMN_ANSWER];
    if (question.size == 0 && answer.size == 0) return true;
    if (question.size == 0 || answer.size == 0) {
        snprintf(why, COLUMNS_WHY, "it has no %s", answer.size == 0 ? "answer" : "question");
        return false;
    }
    if (has(c, COLUMN_GROUP)) talks_group(talks, cells[COLUMN_GROUP]);
    talks_pair(talks, question, cells[COLUMN_MORE], answer);
    if (!has(c, COLUMN_GROUP)) talks_end(talks);
    return true;
}

bool row_write(const struct columns *c, struct columns_row row, struct talks *talks, char why[COLUMNS_WHY])
{
    char day[TALK_DAY];
    struct slice cells[COLUMNS] = {{0}};
    for (size_t i = 0; i < COLUMNS; i++)
        if (c->at[i] >= 0 && c->at[i] < row.count) cells[i] = label_trimmed(row.cells[c->at[i]]);
    if (has(c, COLUMN_QUESTION) && has(c, COLUMN_ANSWER)) return write_pair(c, cells, talks, why);
    if (cells[COLUMN_MESSAGE].size == 0) return true;
    if (has(c, COLUMN_GROUP))
        talks_group(talks, cells[COLUMN_GROUP]);
    else
        talks_day(talks, day_of(cells[COLUMN_DAY], day));
    talks_say(talks, cells[COLUMN_SPEAKER], cells[COLUMN_MESSAGE]);
    return true;
}
