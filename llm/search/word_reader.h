// Words of a text, in lower case and folded: "Öffnung", "OEFFNUNG" and "offnung" are the same word. In scripts without
// spaces each character is a word, and so is each pair of neighbours. Pure; any thread.
#ifndef LLM_SEARCH_WORD_READER_H
#define LLM_SEARCH_WORD_READER_H

#include "core/unicode.h"

enum { WORD_MAX = 48 };  // bytes; the rest of a longer word is left out

struct word_form {
    char text[WORD_MAX];  // with a final NUL
    uint32_t size;
};

struct word {
    struct word_form lower, folded;
    uint32_t first;     // code point
    bool accents;       // it has letters beyond ASCII
    bool digits;        // it has some
    uint32_t unspaced;  // 1: a character of a script without spaces; 2: a pair, which may belong to two words; else 0
};

struct word_reader {
    const struct unicode *unicode;
    struct slice text;  // untrusted bytes: what isn't UTF-8 separates words
    size_t at;
    bool elided;       // an apostrophe stands before the next word
    uint32_t pair[2];  // the last two characters of a script without spaces; 0: none
};

// False: the text ends.
bool word_next(struct word_reader *r, struct word *out);
// Writes lower-case letters without their accents.
void word_fold(const struct unicode *u, struct slice lower, struct word_form *out);

#endif
