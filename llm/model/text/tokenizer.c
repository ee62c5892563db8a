// A text goes through four steps: invalid UTF-8 is repaired; special tokens are extracted; the text between them is
// normalised, if the model requires it, and split into words (split.h, pieces.h); each word is merged (merge.h).
#include "llm/model/text/tokenizer.h"

#include <stdlib.h>
#include <string.h>

#include "core/check.h"
#include "llm/model/files/error_text.h"
#include "llm/model/text/merge.h"
#include "llm/model/text/pieces.h"
#include "llm/model/text/split.h"
#include "llm/model/text/unigram.h"
#include "core/utf8.h"
#include "llm/model/text/wordpiece.h"

struct tokenizer {
    struct vocabulary vocabulary;
    struct splitter splitter;  // its rule is NULL for pieces and WordPiece's words
    struct unicode *unicode;
    struct unigram unigram;  // `scores` NULL: it is none
    uint32_t begin, end;
    bool adds_space;
};

enum { CUT_TRIES = 1000 };  // more are needed by vocabularies that are made for it

// A short word and its tokens, TOKEN_NONE behind the last. `text` is padded with zeros and ends with the word's size.
enum { WORD_BYTES = 15, WORD_TOKENS = 4 };
struct word {
    uint64_t text[2];
    uint32_t tokens[WORD_TOKENS];
};

struct buffer {
    uint8_t *data;
    size_t capacity;
};

struct encoder {
    const struct tokenizer *t;
    struct word *words;
    unsigned word_bits;
    uint32_t *tokens;
    size_t count, capacity;
    struct merger merger;
    struct buffer repaired, prepared, steps;
    bool goes_on;
};

enum core_err tokenizer_new(struct tokenizer **out, const struct tokenizer_keys *keys, char *why)
{
    *out = NULL;
    const bool ruled = !keys->vocabulary.scores && !keys->vocabulary.words;
    const struct split_rule *rule = ruled ? split_find(keys->pre) : NULL;
    if (!rule && ruled) {
        if (keys->pre.size == 0)
            return error_text_say(why, CORE_ERR_UNSUPPORTED,
                                  "its pre-tokenizer type is missing (tokenizer.ggml.pre); convert the model again");
        return error_text_say(why, CORE_ERR_UNSUPPORTED, "unknown pre-tokenizer type '%s'",
                              error_text_name(keys->pre).text);
    }
    struct tokenizer *t = calloc(1, sizeof *t);
    if (!t) return CORE_ERR_NO_MEMORY;
    t->unicode = unicode_new();
    enum core_err err = t->unicode ? vocabulary_open(&t->vocabulary, &keys->vocabulary, why) : CORE_ERR_NO_MEMORY;
    if (!err && rule) err = splitter_open(&t->splitter, rule, t->unicode);
    if (!err && keys->vocabulary.unigram)
        err = unigram_open(&t->unigram, &t->vocabulary, keys->vocabulary.scores, keys->letters, why);
    if (err) {
        tokenizer_close(t);
        return err;
    }
    t->begin = keys->adds_begin && keys->begin < t->vocabulary.count ? keys->begin : TOKEN_NONE;
    t->end = keys->end < t->vocabulary.count ? keys->end : TOKEN_NONE;
    t->adds_space = keys->adds_space;
    *out = t;
    return CORE_ERR_OK;
}

void tokenizer_close(struct tokenizer *t)
{
    if (!t) return;
    vocabulary_close(&t->vocabulary);
    splitter_close(&t->splitter);
    unigram_close(&t->unigram);
    unicode_free(t->unicode);
    free(t);
}

// ---- words ----

struct encoder *encoder_new(const struct tokenizer *t, size_t expected)
{
    struct encoder *e = calloc(1, sizeof *e);
    if (!e) return NULL;
    e->t = t;
    for (e->word_bits = 6; e->word_bits < 15 && (size_t)8 << e->word_bits < expected;) e->word_bits++;
    e->words = calloc((size_t)1 << e->word_bits, sizeof *e->words);
    if (e->words) return e;
    free(e);
    return NULL;
}

void encoder_free(struct encoder *e)
{
    if (!e) return;
    free(e->words);
    free(e->tokens);
    free(e->repaired.data);
    free(e->prepared.data);
    free(e->steps.data);
    merger_free(&e->merger);
    free(e);
}

static bool reserve(struct buffer *b, size_t size)
{
    if (size <= b->capacity) return true;
    free(b->data);
    b->data = malloc(size);
    b->capacity = b->data ? size : 0;
    return b->data;
}

static bool reserve_tokens(struct encoder *e, size_t more)
{
    if (more <= e->capacity - e->count) return true;
    size_t capacity = 2 * e->capacity > e->count + more ? 2 * e->capacity : e->count + more;
    uint32_t *grown = realloc(e->tokens, capacity * sizeof *grown);
    if (!grown) return false;
    e->tokens = grown;
    e->capacity = capacity;
    return true;
}

static enum core_err merge_whole(struct encoder *e, struct slice word, size_t *count)
{
    uint32_t *out = e->tokens + e->count;
    if (e->t->vocabulary.words) {
        *count = wordpiece_cut(&e->t->vocabulary, word, out);
        return CORE_ERR_OK;
    }
    if (e->t->unigram.scores) {
        if (!reserve(&e->steps, (word.size + 1) * sizeof(struct unigram_step))) return CORE_ERR_NO_MEMORY;
        *count = unigram_cut(&e->t->unigram, &e->t->vocabulary, word, (void *)e->steps.data, out);
        return CORE_ERR_OK;
    }
    if (e->t->splitter.rule && e->t->splitter.rule->whole_words) {
        const uint32_t token = vocabulary_find(&e->t->vocabulary, word);
        if (token != TOKEN_NONE && e->t->vocabulary.types[token] == TOKEN_NORMAL) {
            out[0] = token;
            *count = 1;
            return CORE_ERR_OK;
        }
    }
    return merge_word(&e->merger, &e->t->vocabulary, word, out, count);
}

// A word of at most WORD_BYTES; the bytes up to `end` are readable.
static void key_of(struct slice word, const uint8_t *end, uint64_t text[2])
{
    text[0] = text[1] = 0;
    if (word.data + 16 <= end) {
        memcpy(text, word.data, 16);
        const unsigned bits = 8 * (unsigned)(word.size & 7);
        const uint64_t mask = ((uint64_t)1 << bits) - 1;
        if (word.size < 8) {
            text[0] &= mask;
            text[1] = 0;
        } else {
            text[1] &= mask;
        }
    } else {
        memcpy(text, word.data, word.size);
    }
    text[1] |= (uint64_t)word.size << 56;
}

static enum core_err add_word(struct encoder *e, struct slice word, const uint8_t *end)
{
    size_t count = 0;
    if (word.size > WORD_BYTES) {
        enum core_err err = merge_whole(e, word, &count);
        e->count += count;
        return err;
    }
    uint64_t text[2];
    key_of(word, end, text);
    const uint64_t hash = (text[0] ^ text[1] * 0xc2b2ae3d27d4eb4fu) * 0x9e3779b97f4a7c15u;
    struct word *known = &e->words[hash >> (64 - e->word_bits)];
    uint32_t *out = e->tokens + e->count;
    if (known->text[0] == text[0] && known->text[1] == text[1]) {
        for (; count < WORD_TOKENS && known->tokens[count] != TOKEN_NONE; count++) out[count] = known->tokens[count];
        e->count += count;
        return CORE_ERR_OK;
    }
    enum core_err err = merge_whole(e, word, &count);
    e->count += count;
    if (err || count > WORD_TOKENS) return err;
    memcpy(known->text, text, sizeof text);
    for (size_t i = 0; i < WORD_TOKENS; i++) known->tokens[i] = i < count ? out[i] : TOKEN_NONE;
    return CORE_ERR_OK;
}

// ---- texts ----

// Brings text to the form in which the model's tokens are written. `anew`: it follows nothing, or a special token.
static enum core_err prepare(struct encoder *e, struct slice *text, bool anew)
{
    const struct tokenizer *t = e->t;
    const struct split_rule *rule = t->splitter.rule;
    size_t size = 0;
    if (t->vocabulary.words) {
        if (!reserve(&e->prepared, WORDPIECE_GROWTH * text->size)) return CORE_ERR_NO_MEMORY;
        size = wordpiece_words(t->unicode, *text, e->prepared.data);
    } else if (t->unigram.scores) {
        if (!reserve(&e->prepared, unigram_room(&t->unigram, text->size))) return CORE_ERR_NO_MEMORY;
        size = unigram_words(&t->unigram, t->unicode, *text, anew && t->adds_space, e->prepared.data);
    } else if (!rule) {
        if (!reserve(&e->prepared, text->size + 1)) return CORE_ERR_NO_MEMORY;
        if (anew && t->adds_space) e->prepared.data[size++] = ' ';
        size += pieces_spaced(*text, e->prepared.data + size);
    } else if (rule->composed && !unicode_is_composed(t->unicode, *text)) {
        if (!reserve(&e->prepared, UNICODE_GROWTH * text->size)) return CORE_ERR_NO_MEMORY;
        enum core_err err = unicode_compose(t->unicode, *text, e->prepared.data, &size);
        if (err) return err;
    } else {
        return CORE_ERR_OK;
    }
    *text = (struct slice){e->prepared.data, size};
    return CORE_ERR_OK;
}

// Text without special tokens.
static enum core_err add_plain(struct encoder *e, struct slice text, bool anew)
{
    const struct tokenizer *t = e->t;
    if (text.size == 0) return CORE_ERR_OK;
    enum core_err err = prepare(e, &text, anew);
    if (!err && !reserve_tokens(e, text.size + WORD_TOKENS)) err = CORE_ERR_NO_MEMORY;
    const uint8_t *end = text.data + text.size;
    struct split_walk walk = {0};
    for (const uint8_t *at = text.data; at < end && !err;) {
        const size_t size = t->splitter.rule                           ? split_next(&t->splitter, &walk, at, end)
                            : t->vocabulary.words || t->unigram.scores ? wordpiece_next(at, end)
                                                                       : pieces_word(&t->vocabulary, at, end);
        err = add_word(e, (struct slice){at, size}, end);
        at += size;
    }
    return err;
}

void encoder_go_on(struct encoder *e)
{
    e->goes_on = true;
}

enum core_err encoder_encode(struct encoder *e, struct slice text, bool specials, const uint32_t **tokens,
                             size_t *count)
{
    const struct vocabulary *v = &e->t->vocabulary;
    bool anew = !e->goes_on;
    e->count = 0;
    e->goes_on = false;
    if (utf8_good(text) < text.size) {
        if (!reserve(&e->repaired, UTF8_GROWTH * text.size)) return CORE_ERR_NO_MEMORY;
        text = (struct slice){e->repaired.data, utf8_repair(text, e->repaired.data)};
    }
    size_t plain = 0;  // where text without special tokens begins
    enum core_err err = CORE_ERR_OK;
    for (size_t at = 0; (specials || v->own_count > 0) && at < text.size && !err;) {
        const uint8_t first = text.data[at];
        const uint32_t token = v->added_first[first] == v->added_first[first + 1]
                                   ? TOKEN_NONE
                                   : vocabulary_added(v, (struct slice){text.data + at, text.size - at}, specials);
        if (token == TOKEN_NONE) {
            at++;
            continue;
        }
        err = add_plain(e, (struct slice){text.data + plain, at - plain}, anew);
        anew = true;
        if (!err && !reserve_tokens(e, 1)) err = CORE_ERR_NO_MEMORY;
        if (!err) e->tokens[e->count++] = token;
        at += vocabulary_bytes(v, token).size;
        plain = at;
    }
    if (!err) err = add_plain(e, (struct slice){text.data + plain, text.size - plain}, anew);
    *tokens = e->tokens;
    *count = e->count;
    return err;
}

enum core_err tokenizer_encode(const struct tokenizer *t, struct slice text, bool specials, uint32_t **tokens,
                               size_t *count)
{
    struct encoder *e = encoder_new(t, text.size);
    const uint32_t *made;
    *tokens = NULL;
    *count = 0;
    if (!e) return CORE_ERR_NO_MEMORY;
    enum core_err err = encoder_encode(e, text, specials, &made, count);
    if (!err) {
        uint32_t *exact = realloc(e->tokens, (*count + 1) * sizeof *exact);
        *tokens = exact ? exact : e->tokens;
        e->tokens = NULL;
        if (!*tokens) err = CORE_ERR_NO_MEMORY;
    }
    encoder_free(e);
    return err;
}

size_t tokenizer_cut(const struct tokenizer *t, struct slice text)
{
    const struct vocabulary *v = &t->vocabulary;
    size_t size = utf8_good(text);
    if (size < text.size) return 0;
    size_t cut = size > v->added_longest ? size - v->added_longest : 0;
    // A special token that lies across the cut would be lost: cut before it then. Behind one, pieces begin anew.
    const size_t least = t->adds_space ? 0 : 1;
    for (int tries = 0; cut > 0 && tries < CUT_TRIES; tries++) {
        while (cut > 0 && cut < text.size && (text.data[cut] & 0xc0) == 0x80) cut--;
        const struct slice before = {text.data, cut};
        cut = t->splitter.rule ? split_cut(&t->splitter, before) : pieces_cut(v, before);
        bool across = false;
        const size_t from = cut > v->added_longest ? cut - v->added_longest : 0;
        for (size_t at = from; at < cut && !across; at++) {
            const uint32_t token = vocabulary_added(v, (struct slice){text.data + at, size - at}, true);
            across = token != TOKEN_NONE && at + vocabulary_bytes(v, token).size >= cut + least;
        }
        if (!across) return cut;
    }
    return 0;
}

// ---- tokens ----

size_t tokenizer_piece(const struct tokenizer *t, uint32_t token, uint8_t *out, size_t capacity)
{
    if (token >= t->vocabulary.count) return 0;
    const struct slice bytes = vocabulary_bytes(&t->vocabulary, token);
    if (capacity > 0) memcpy(out, bytes.data, bytes.size < capacity ? bytes.size : capacity);
    return bytes.size;
}

uint32_t tokenizer_count(const struct tokenizer *t)
{
    return t->vocabulary.count;
}

const struct vocabulary *tokenizer_vocabulary(const struct tokenizer *t)
{
    return &t->vocabulary;
}

bool tokenizer_adds_space(const struct tokenizer *t)
{
    return t->adds_space;
}

bool tokenizer_is_pieces(const struct tokenizer *t)
{
    return t->vocabulary.pieces;
}

bool tokenizer_is_control(const struct tokenizer *t, uint32_t token)
{
    return token < t->vocabulary.count && t->vocabulary.types[token] == TOKEN_CONTROL;
}

uint32_t tokenizer_special(const struct tokenizer *t, struct slice text, size_t *size)
{
    const uint32_t token = vocabulary_added(&t->vocabulary, text, true);
    *size = token == TOKEN_NONE ? 0 : vocabulary_bytes(&t->vocabulary, token).size;
    return token;
}

uint32_t tokenizer_control(const struct tokenizer *t, const char *name)
{
    const uint32_t token = vocabulary_added(&t->vocabulary, (struct slice){(const uint8_t *)name, strlen(name)}, true);
    return token != TOKEN_NONE && vocabulary_bytes(&t->vocabulary, token).size == strlen(name) ? token : TOKEN_NONE;
}

uint32_t tokenizer_find(const struct tokenizer *t, const char *name)
{
    return vocabulary_find(&t->vocabulary, (struct slice){(const uint8_t *)name, strlen(name)});
}

uint32_t tokenizer_begin(const struct tokenizer *t)
{
    return t->begin;
}

uint32_t tokenizer_end(const struct tokenizer *t)
{
    return t->end;
}
