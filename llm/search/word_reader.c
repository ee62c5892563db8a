#include "llm/search/word_reader.h"

#include <string.h>

#include "core/utf8.h"

enum { ELISION_MAX = 2 };

// Thai, Lao, Burmese, Khmer, and from Chinese on.
static bool is_unspaced(uint32_t point)
{
    return point >= 0xe00 && (point < 0xf00 || (point >= 0x1000 && point < 0x10a0) ||
                              (point >= 0x1780 && point < 0x1800) || point >= 0x2e80);
}

// The marks of India's and South-East Asia's scripts are vowels, not accents.
static bool is_vowel_sign(uint32_t point)
{
    return point >= 0x900 && point < 0x1ab0;
}

// Letters whose usual spelling without them isn't their decomposition.
static const char *spelled(uint32_t point)
{
    static const struct {
        uint32_t point;
        char text[3];
    } letters[] = {{0xdf, "ss"}, {0xe6, "a"},  {0xf0, "d"},  {0xf8, "o"}, {0x111, "d"},
                   {0x131, "i"}, {0x142, "l"}, {0x153, "o"}, {0x3c2, "σ"}};
    for (size_t i = 0; i < sizeof letters / sizeof *letters; i++)
        if (letters[i].point == point) return letters[i].text;
    return NULL;
}

static void append(struct word_form *form, const void *bytes, size_t count)
{
    if (form->size + count >= WORD_MAX) return;
    memcpy(form->text + form->size, bytes, count);
    form->size += (uint32_t)count;
    form->text[form->size] = 0;
}

static void append_point(struct word_form *form, uint32_t point)
{
    uint8_t bytes[4];
    append(form, bytes, utf8_write(bytes, point));
}

static void append_bare(const struct unicode *u, struct word_form *form, uint32_t point)
{
    uint32_t parts[UNICODE_PARTS] = {point};
    const char *usual = point < 0x80 ? NULL : spelled(point);
    const uint32_t count = usual ? 0 : point < 0x80 || is_unspaced(point) ? 1 : unicode_apart(u, point, parts);
    if (usual) append(form, usual, strlen(usual));
    for (uint32_t i = 0; i < count; i++)
        if (is_vowel_sign(parts[i]) || !unicode_is_accent(u, parts[i])) append_point(form, parts[i]);
}

// "ae", "oe" and "ue" stand for letters with an accent, which have lost it; not in "question".
static void join_vowels(struct word_form *form)
{
    char *word = form->text;
    uint32_t out = 0;
    for (uint32_t i = 0; i < form->size; i++) {
        const bool joined = word[i] == 'e' && out && i + 1 < form->size && strchr("aou", word[out - 1]);
        if (!joined || (out > 1 && word[out - 2] == 'q')) word[out++] = word[i];
    }
    word[form->size = out] = 0;
}

// The character at `at`, and its size; a space for invalid bytes.
static uint32_t point_at(struct slice text, size_t at, size_t *step)
{
    bool good;
    uint32_t length;
    *step = utf8_step((struct slice){text.data + at, text.size - at}, &good);
    return good ? utf8_point(text.data + at, &length) : ' ';
}

void word_fold(const struct unicode *u, struct slice lower, struct word_form *out)
{
    out->size = 0;
    for (size_t at = 0, step; at < lower.size; at += step) append_bare(u, out, point_at(lower, at, &step));
    join_vowels(out);
}

static void add_letter(struct word *word, uint32_t point)
{
    point = unicode_lower(point);
    if (!word->lower.size) word->first = point;
    word->accents |= point >= 0x80;
    append_point(&word->lower, point);
}

// Reads up to the end of a word, which is empty at the text's end. True: an apostrophe ends it.
static bool read_word(struct word_reader *r, struct word *word)
{
    for (size_t step; r->at < r->text.size;) {
        const uint32_t point = point_at(r->text, r->at, &step), before = r->pair[1];
        const unsigned class = r->unicode->classes[point] & UNICODE_CLASS;
        const bool letter = class == UNICODE_UPPER || class == UNICODE_LOWER || class == UNICODE_LETTER ||
                            (class == UNICODE_MARK && is_vowel_sign(point));
        const bool alone = letter && is_unspaced(point);
        if (alone && word->lower.size) return false;
        r->at += step;
        r->pair[0] = alone ? before : 0;
        r->pair[1] = alone ? point : 0;
        word->unspaced = alone;
        word->digits |= class == UNICODE_NUMBER;
        if (letter || class == UNICODE_NUMBER)
            add_letter(word, point);
        else if (class != UNICODE_MARK && word->lower.size)
            return point == '\'' || point == 0x2019;
        if (alone) return false;
    }
    return false;
}

bool word_next(struct word_reader *r, struct word *out)
{
    for (;;) {
        const bool behind = r->elided;
        *out = (struct word){0};
        if (r->pair[0]) {
            add_letter(out, r->pair[0]);
            add_letter(out, r->pair[1]);
            out->unspaced = 2;
            r->pair[0] = 0;
        } else {
            r->elided = read_word(r, out);
        }
        if (!out->lower.size) return false;
        word_fold(r->unicode, (struct slice){(const uint8_t *)out->lower.text, out->lower.size}, &out->folded);
        const uint32_t size = out->folded.size;
        const bool rest = behind && size == 1;                                 // "t" of "don't"
        const bool elided = r->elided && size <= ELISION_MAX && !out->digits;  // "l'", "qu'"
        if (size && !rest && !elided) return true;
    }
}
