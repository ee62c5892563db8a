#include "llm/model/text/unigram.h"

#include <math.h>
#include <stdlib.h>
#include <string.h>

#include "llm/model/files/error_text.h"
#include "core/utf8.h"

enum { TOKEN_BYTES = 128 };  // SentencePiece makes none of more than 16 letters

#define UNKNOWN_PENALTY 10.0  // SentencePiece's

enum core_err unigram_open(struct unigram *g, const struct vocabulary *v, const float *scores, struct slice letters,
                           char *why)
{
    *g = (struct unigram){.scores = malloc(v->count * sizeof *scores)};
    enum core_err err = g->scores ? charsmap_open(&g->letters, letters, why) : CORE_ERR_NO_MEMORY;
    for (uint32_t i = 0; i < v->count && !err; i++) {
        const uint32_t size = (uint32_t)vocabulary_bytes(v, i).size;
        g->scores[i] = scores[i];
        if (v->types[i] != TOKEN_NORMAL) continue;
        if (!isfinite(scores[i]))
            err = error_text_say(why, CORE_ERR_MALFORMED, "the score of its token %u is NaN", i);
        else if (size > TOKEN_BYTES)
            err = error_text_say(why, CORE_ERR_TOO_LARGE, "its token %u has %u bytes; at most %d are supported", i,
                                 size, TOKEN_BYTES);
        if (size > g->longest) g->longest = size;
        if ((double)scores[i] < g->unknown) g->unknown = (double)scores[i];
    }
    g->unknown -= UNKNOWN_PENALTY;
    if (err) unigram_close(g);
    return err;
}

void unigram_close(struct unigram *g)
{
    charsmap_close(&g->letters);
    free(g->scores);
    *g = (struct unigram){0};
}

size_t unigram_room(const struct unigram *g, size_t size)
{
    // A letter becomes itself or an entry of the table, and either may have a space before each of its characters.
    return 2 * (g->letters.longest > 1 ? g->letters.longest : 1) * size + 1;
}

size_t unigram_words(const struct unigram *g, const struct unicode *u, struct slice text, bool spaced, uint8_t *out)
{
    enum { BAR = 0x2581 };
    size_t size = 0, read, alone = 0;
    for (size_t at = 0; at < text.size; at += read) {
        const struct slice letter =
            charsmap_next(&g->letters, u, (struct slice){text.data + at, text.size - at}, &read, &alone);
        uint32_t step;
        for (size_t i = 0; i < letter.size; i += step) {
            const uint32_t point = utf8_point(letter.data + i, &step);
            if ((u->classes[point] & UNICODE_CLASS) == UNICODE_SPACE) {
                spaced = true;
                continue;
            }
            if (spaced || point == BAR) out[size++] = ' ';
            spaced = false;
            if (point == BAR) continue;
            memcpy(out + size, letter.data + i, step);
            size += step;
        }
    }
    return size;
}

static void offer(struct unigram_step *to, double score, uint32_t from, uint32_t token)
{
    if (to->from == UINT32_MAX || score > to->score) *to = (struct unigram_step){score, from, token};
}

// Tokens that begin at `at`, and the letter there if none is.
static uint32_t go_on(const struct unigram *g, const struct vocabulary *v, struct slice word, uint32_t at,
                      struct unigram_step *steps)
{
    uint32_t letter;
    bool known = false;
    utf8_point(word.data + at, &letter);
    for (uint32_t size = letter; size <= g->longest && at + size <= word.size; size++) {
        if (at + size < word.size && (word.data[at + size] & 0xc0) == 0x80) continue;  // within a letter
        const uint32_t token = vocabulary_find(v, (struct slice){word.data + at, size});
        if (token == TOKEN_NONE || v->types[token] != TOKEN_NORMAL) continue;
        offer(&steps[at + size], steps[at].score + (double)g->scores[token], at, token);
        known |= size == letter;
    }
    if (!known) offer(&steps[at + letter], steps[at].score + g->unknown, at, TOKEN_NONE);
    return letter;
}

// Unknown text up to `end`: byte tokens, if there are any, else one token for all of it. Written backwards.
static size_t add_unknown_text(const struct vocabulary *v, struct slice letters, uint32_t *out)
{
    bool spelled = true;
    for (size_t i = 0; i < letters.size; i++) spelled &= v->byte_token[letters.data[i]] != TOKEN_NONE;
    for (size_t i = 0; i < letters.size && spelled; i++) out[i] = v->byte_token[letters.data[letters.size - 1 - i]];
    if (!spelled) out[0] = v->unknown;
    return spelled ? letters.size : v->unknown != TOKEN_NONE;
}

size_t unigram_cut(const struct unigram *g, const struct vocabulary *v, struct slice word, struct unigram_step *steps,
                   uint32_t *out)
{
    size_t count = 0;
    for (size_t i = 1; i <= word.size; i++) steps[i] = (struct unigram_step){0, UINT32_MAX, TOKEN_NONE};
    steps[0] = (struct unigram_step){0, 0, TOKEN_NONE};
    for (uint32_t at = 0; at < word.size;) at += go_on(g, v, word, at, steps);
    for (uint32_t end = (uint32_t)word.size; end > 0;) {
        uint32_t from = steps[end].from;
        if (steps[end].token != TOKEN_NONE) {
            out[count++] = steps[end].token;
        } else {
            while (from > 0 && steps[from].token == TOKEN_NONE) from = steps[from].from;
            count += add_unknown_text(v, (struct slice){word.data + from, end - from}, out + count);
        }
        end = from;
    }
    for (size_t i = 0; i < count / 2; i++) {
        const uint32_t token = out[i];
        out[i] = out[count - 1 - i];
        out[count - 1 - i] = token;
    }
    return count;
}
