#include "llm/search/sentences.h"

#include <string.h>

#include "core/check.h"
#include "core/utf8.h"

enum { SENTENCE_LEAST = 40 };  // bytes of a passage that says something

// Places to cut, the best last.
enum place { NOWHERE, CHARACTER, WORD, CLAUSE, LINE, DOUBTFUL_STOP, SENTENCE };

// Marks that end a sentence with or without a space: Chinese and Japanese, Indian, Arabic and Urdu, Armenian, Ethiopic,
// Burmese, Khmer, Tibetan and Greek ones.
static const char stops[] = "。！？｡।॥؟۔։።፧။។།\u037e";
static const char closers[] = "\"')]*_”“’»«」』）》";
static const char commas[] = "，、；：،؛";

static bool is_one_of(const char *list, struct slice character)
{
    return memmem(list, strlen(list), character.data, character.size) != NULL;
}

static bool is_digit(uint8_t c)
{
    return c >= '0' && c <= '9';
}

// May the full stop at `at` end an abbreviation or an ordinal: "z. B.", "Dr.", "19.", or "etc." before a small letter?
static bool is_doubtful(struct slice text, size_t at, size_t end)
{
    size_t size = 0;
    while (size < at && size < 3 && !strchr(" \n.(", text.data[at - size - 1])) size++;
    const uint8_t first = text.data[at - size], next = end + 1 < text.size ? text.data[end + 1] : 0;
    const bool small = size == 1 || (size == 2 && (is_digit(first) || (first >= 'A' && first <= 'Z') || first >= 0x80));
    return small || (next >= 'a' && next <= 'z');
}

// The place before `end`. `mark`: the last character before it that is no closing quote or bracket.
static enum place place_at(struct slice text, struct slice mark, size_t end)
{
    const uint8_t next = text.data[end];
    const bool space = next == ' ' || next == '\n' || next == '\t' || next == '\r';
    if (is_one_of(stops, mark) || (next == '\n' && end + 1 < text.size && text.data[end + 1] == '\n')) return SENTENCE;
    if (space && is_one_of(".", mark))
        return is_doubtful(text, (size_t)(mark.data - text.data), end) ? DOUBTFUL_STOP : SENTENCE;
    if (space && is_one_of("!?…", mark)) return SENTENCE;
    if (next == '\n') return LINE;
    if (is_one_of(commas, mark) || (space && is_one_of(",;:", mark))) return CLAUSE;
    return space ? WORD : CHARACTER;
}

// An empty slice where the bytes are no character.
static struct slice character_at(struct slice text, size_t at, size_t *step)
{
    bool good;
    *step = utf8_step((struct slice){text.data + at, text.size - at}, &good);
    return (struct slice){text.data + at, good ? *step : 0};
}

size_t sentences_cut(struct slice text, size_t most)
{
    check(most >= 2 * SENTENCE_LEAST && text.size > most);
    enum place best = NOWHERE;
    struct slice mark = {0};
    size_t cut = most, step, next_step;
    for (size_t at = 0; at < most; at += step) {
        const struct slice here = character_at(text, at, &step);
        const size_t end = at + step;
        if (!here.size || !is_one_of(closers, here)) mark = here;
        if (end > most || end < SENTENCE_LEAST) continue;
        const struct slice next = character_at(text, end, &next_step);
        if (next.size && is_one_of(closers, next)) continue;
        const enum place place = mark.size ? place_at(text, mark, end) : CHARACTER;
        if (place < best || (place < DOUBTFUL_STOP && end <= most / 2)) continue;
        best = place;
        cut = end;
    }
    return best ? cut : utf8_whole((struct slice){text.data, most});
}
