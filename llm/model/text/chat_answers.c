// Finds the parts of a conversation that a model is trained on: those that it would write itself.
#include <string.h>

#include "llm/model/text/chat_habits.h"

// Where the template opened an answer last, before `to`: behind as much of its opening as is there, since thoughts that
// it opens, too, are often left out of what was said. SIZE_MAX: nowhere behind `from`.
static size_t find_opening(const struct chat_habits *h, const struct jinja_text *t, size_t from, size_t to)
{
    if (!h->anchor || to < h->anchor) return SIZE_MAX;
    for (size_t at = to - h->anchor + 1; at-- > from;) {
        size_t same = 0;
        if (t->marks[at] & JINJA_GIVEN || memcmp(t->text + at, h->opens, h->anchor) != 0) continue;
        while (same < h->opens_size && at + same < to && t->text[at + same] == h->opens[same]) same++;
        return at + chat_whole_marks(h->opens, same);
    }
    return SIZE_MAX;
}

// Beginning of the answer whose first word is at `said`. Without an opening, that is after the last control token, or
// after the previous speaker's text.
static size_t begin_of(const struct chat *c, const struct jinja_text *t, size_t from, size_t said)
{
    size_t begin = find_opening(&c->habits, t, from, said), size;
    if (begin != SIZE_MAX) return begin;
    begin = from;
    for (size_t at = from; at < said; at++) {
        const struct slice rest = {t->text + at, said - at};
        const bool given = t->marks[at] & JINJA_GIVEN;
        const uint32_t token = given ? TOKEN_NONE : tokenizer_special(c->tokenizer, rest, &size);
        if (given) begin = at + 1;
        if (token != TOKEN_NONE && tokenizer_is_control(c->tokenizer, token)) begin = at + size;
    }
    return begin;
}

// Behind the token that ends the answer; where there is none, behind its last word.
static size_t end_of(const struct chat *c, const struct jinja_text *t, size_t said)
{
    size_t end = said, size;
    for (size_t at = said; at < t->size; at++) {
        if (t->marks[at] & JINJA_SAID) {
            end = at + 1;
            continue;
        }
        if (t->marks[at] & JINJA_GIVEN) break;
        const uint32_t token = tokenizer_special(c->tokenizer, (struct slice){t->text + at, t->size - at}, &size);
        if (token != TOKEN_NONE &&
            (token == c->habits.closes || token == tokenizer_end(c->tokenizer) || chat_stops(c, token)))
            return at + size;
    }
    return end;
}

void chat_mark_answers(const struct chat *c, struct jinja_text *t)
{
    for (size_t at = 0, done = 0; at < t->size; at++) {
        if (!(t->marks[at] & JINJA_SAID)) continue;
        const size_t begin = begin_of(c, t, done, at);
        done = end_of(c, t, at);
        for (size_t i = begin; i < done; i++) t->marks[i] |= JINJA_ANSWER;
        at = done - 1;
    }
}
