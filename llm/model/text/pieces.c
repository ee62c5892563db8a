#include "llm/model/text/pieces.h"

#include <math.h>
#include <stdlib.h>
#include <string.h>

#include "llm/model/files/error_text.h"
#include "core/utf8.h"

static const uint8_t bar[3] = {0xe2, 0x96, 0x81};  // U+2581

size_t pieces_spaced(struct slice text, uint8_t *out)
{
    size_t size = 0;
    for (size_t at = 0; at < text.size;) {
        if (text.size - at >= sizeof bar && memcmp(text.data + at, bar, sizeof bar) == 0) {
            out[size++] = ' ';
            at += sizeof bar;
        } else {
            out[size++] = text.data[at++];
        }
    }
    return size;
}

static int digit_of(uint8_t c)
{
    static const char digits[] = "0123456789ABCDEF";
    const char *found = c ? strchr(digits, c) : NULL;
    return found ? (int)(found - digits) : -1;
}

size_t pieces_unspell(enum token_type type, struct slice spelled, uint8_t *out)
{
    if (type == TOKEN_NORMAL) return pieces_spaced(spelled, out);
    if (type == TOKEN_BYTE && spelled.size == 6 && memcmp(spelled.data, "<0x", 3) == 0) {
        const int high = digit_of(spelled.data[3]), low = digit_of(spelled.data[4]);
        if (high >= 0 && low >= 0) {
            out[0] = (uint8_t)(high << 4 | low);
            return 1;
        }
    }
    memcpy(out, spelled.data, spelled.size);
    return spelled.size;
}

// ---- merges ----

struct ranked {
    float score;
    uint32_t token;
};

static int by_score(const void *a, const void *b)
{
    const struct ranked *x = a, *y = b;
    if (x->score != y->score) return x->score > y->score ? -1 : 1;
    return (x->token > y->token) - (x->token < y->token);
}

// Whether text can begin with the token or get it by joining.
static bool joins(const struct vocabulary *v, uint32_t token)
{
    return token != TOKEN_NONE && v->types[token] != TOKEN_CONTROL && v->types[token] != TOKEN_UNKNOWN;
}

// Ordinary tokens of more than one character, the best first.
static enum core_err rank(const struct vocabulary *v, const float *scores, struct ranked *out, uint32_t *count,
                          uint64_t *splits, char *why)
{
    *count = 0;
    *splits = 0;
    for (uint32_t i = 0; i < v->count; i++) {
        const struct slice bytes = vocabulary_bytes(v, i);
        if (v->types[i] != TOKEN_NORMAL || bytes.size < 2) continue;
        if (!isfinite(scores[i])) return error_text_say(why, CORE_ERR_MALFORMED, "the score of its token %u is NaN", i);
        if (bytes.size > VOCABULARY_ADDED_MAX)
            return error_text_say(why, CORE_ERR_TOO_LARGE, "its token %u has %zu bytes; at most %d are supported", i,
                                  bytes.size, VOCABULARY_ADDED_MAX);
        out[(*count)++] = (struct ranked){scores[i], i};
        *splits += bytes.size - 1;
    }
    qsort(out, *count, sizeof *out, by_score);
    return CORE_ERR_OK;
}

enum core_err pieces_merges(const struct vocabulary *v, const float *scores, struct piece_merge **merges,
                            uint32_t *count, char *why)
{
    uint32_t ranks;
    uint64_t splits;
    *merges = NULL;
    *count = 0;
    struct ranked *ranked = malloc((v->count + 1) * sizeof *ranked);
    enum core_err err = ranked ? rank(v, scores, ranked, &ranks, &splits, why) : CORE_ERR_NO_MEMORY;
    if (!err && !(*merges = malloc((splits + 1) * sizeof **merges))) err = CORE_ERR_NO_MEMORY;
    for (uint32_t i = 0; !err && i < ranks; i++) {
        const struct slice whole = vocabulary_bytes(v, ranked[i].token);
        for (size_t cut = 1; cut < whole.size; cut++) {
            if ((whole.data[cut] & 0xc0) == 0x80) continue;  // within a character
            const uint32_t left = vocabulary_find(v, (struct slice){whole.data, cut});
            const uint32_t right = vocabulary_find(v, (struct slice){whole.data + cut, whole.size - cut});
            if (joins(v, left) && joins(v, right))
                (*merges)[(*count)++] = (struct piece_merge){left, right, ranked[i].token};
        }
    }
    free(ranked);
    return err;
}

// ---- texts ----

size_t pieces_begin(const struct vocabulary *v, struct slice word, uint32_t *out)
{
    size_t count = 0;
    for (size_t at = 0; at < word.size;) {
        uint32_t size;
        utf8_point(word.data + at, &size);
        const uint32_t token = vocabulary_find(v, (struct slice){word.data + at, size});
        bool spelled = true;
        for (uint32_t i = 0; i < size; i++) spelled &= v->byte_token[word.data[at + i]] != TOKEN_NONE;
        if (joins(v, token))
            out[count++] = token;
        else if (spelled)
            for (uint32_t i = 0; i < size; i++) out[count++] = v->byte_token[word.data[at + i]];
        else if (v->unknown != TOKEN_NONE && (count == 0 || out[count - 1] != v->unknown))
            out[count++] = v->unknown;
        at += size;
    }
    return count;
}

size_t pieces_word(const struct vocabulary *v, const uint8_t *at, const uint8_t *end)
{
    const uint8_t *past = at;
    while (past < end && *past == ' ') past++;
    while (past < end && (*past != ' ' || v->goes_on[past[-1]])) past++;
    return (size_t)(past - at);
}

size_t pieces_cut(const struct vocabulary *v, struct slice text)
{
    for (size_t at = text.size; at-- > 1;) {
        const uint8_t before = text.data[at - 1];
        if (text.data[at] != ' ' || before == ' ' || v->goes_on[before]) continue;
        if (at < sizeof bar || memcmp(text.data + at - sizeof bar, bar, sizeof bar) != 0) return at;
    }
    return 0;
}
