// Unicode tables for tokenizers: character classes, and NFC normalisation (Unicode annex 15). The tables are part of
// the program, so that every peer gets the same tokens, independent of its system (build/tables/unicode_tables.py).
#ifndef CORE_UNICODE_H
#define CORE_UNICODE_H

#include "core/bytes.h"
#include "core/error.h"

// In the order of unicode_tables.py. Title case counts as upper case; letters without case are UNICODE_LETTER.
enum unicode_class {
    UNICODE_OTHER,
    UNICODE_UPPER,
    UNICODE_LOWER,
    UNICODE_LETTER,
    UNICODE_MARK,
    UNICODE_NUMBER,
    UNICODE_SPACE,
    UNICODE_PUNCTUATION,
    UNICODE_SYMBOL,
};

enum {
    UNICODE_POINTS = 0x110000,
    UNICODE_CLASS = 0x0f,     // mask for the class in a byte of `classes`
    UNICODE_UNSTABLE = 0x80,  // the character may change in NFC
    UNICODE_PARTS = 4,        // longest decomposition of a character
    UNICODE_GROWTH = 3,       // largest growth of a text in NFC
};

struct unicode {
    uint8_t classes[UNICODE_POINTS];
    struct unicode_form *forms;  // composed pairs, by code point
};

// One for each tokenizer: only some hundred kB are used. NULL without memory.
struct unicode *unicode_new(void);
void unicode_free(struct unicode *u);

// True if `text` is certainly in NFC.
bool unicode_is_composed(const struct unicode *u, struct slice text);
// Writes well-formed `text` in NFC to `out`, which holds UNICODE_GROWTH * size bytes. NO_MEMORY.
CORE_MUST_USE enum core_err unicode_compose(const struct unicode *u, struct slice text, uint8_t *out, size_t *size);

// The full decomposition of a code point; returns its length.
uint32_t unicode_apart(const struct unicode *u, uint32_t point, uint32_t out[UNICODE_PARTS]);
// The lower-case form of a letter; other code points stay.
uint32_t unicode_lower(uint32_t point);
// True for the digits 0 to 9 of any script.
bool unicode_is_digit(uint32_t point);
// True for a non-spacing mark, such as an accent.
bool unicode_is_accent(const struct unicode *u, uint32_t point);

#endif
