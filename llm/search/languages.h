// Languages of the word index: their function words, by which a text's language is recognised, and Snowball's stemmers
// (libstemmer). Pure; any thread, but each with its own `struct stemmers`.
#ifndef LLM_SEARCH_LANGUAGES_H
#define LLM_SEARCH_LANGUAGES_H

#include "llm/search/word_reader.h"

enum { LANGUAGES = 20, LANGUAGE_USUAL = 0 /* English */, FUNCTION_WORDS_MAX = 1024, FUNCTION_WORD_SIZE = 16 };

// Words such as "the", "wie" and "est", which say little about a text's subject.
struct function_words {
    uint32_t count;
    struct function_word {
        char text[FUNCTION_WORD_SIZE];  // folded
        uint32_t languages;             // a bit for each that has it
        uint32_t personal;              // .. as a possessive such as "my" or "your"
    } items[FUNCTION_WORDS_MAX];
};

void function_words_fill(struct function_words *f, const struct unicode *u);
// Never NULL: another word has no bits.
const struct function_word *function_words_find(const struct function_words *f, const struct word *word);
// The language with the most function words in these texts, if it has `lead` more than `usual`; else that one.
unsigned language_of_texts(const struct function_words *f, const struct unicode *u, const struct slice *texts,
                           size_t count, unsigned usual, unsigned lead);
// The language of a word in a text of that language: Russian for Cyrillic letters, English for Latin ones among those.
unsigned language_of_word(const struct word *word, unsigned of_text);

// Zeroed at first.
struct stemmers {
    struct sb_stemmer *opened[LANGUAGES];
    bool failed;  // there was no memory, and a word kept its ending
};

enum { STEMS_MAX = 2 };
// Writes a word's folded stem, and that of its spelling without accents if it differs. Returns their number.
unsigned stemmers_stem(struct stemmers *s, const struct unicode *u, unsigned language, const struct word *word,
                       struct word_form out[STEMS_MAX]);
void stemmers_close(struct stemmers *s);
// Does libstemmer give the stems of Snowball 2.2? With another release, searches find passages in another order.
bool stemmers_are_usual(void);

#endif
