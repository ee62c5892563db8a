// General questions in several languages. A model answers them before a lesson: its answers to `mixed` are learned
// along with the lesson, and those to `tests` show whether it still knows what it knew. No question is in both lists.
// Pure; any thread.
#ifndef LLM_NODE_TRAIN_LESSON_GENERAL_QUESTIONS_H
#define LLM_NODE_TRAIN_LESSON_GENERAL_QUESTIONS_H

#include <stddef.h>

#include "core/bytes.h"

enum { GENERAL_MIXED_MAX = 100, GENERAL_TESTS_MAX = 24, GENERAL_LANGUAGE_SAMPLE = 1 << 16 };

struct general_test {
    const char *question;
    const char *words;  // one of them, separated by '|', is in each right answer
};

struct general_language {
    const char *name;    // in English
    const char *common;  // words that are frequent in it, separated by spaces
    const char *const *mixed;
    const struct general_test *tests;
    size_t mixed_count, test_count;
};

// The language of a text by its most frequent words, at most GENERAL_LANGUAGE_SAMPLE bytes of it; English if it is none
// of these.
const struct general_language *general_language_of(struct slice text);
// The questions for a lesson in that language, half of them in English, which small models know best. Return their
// number.
size_t general_mixed(const struct general_language *language, const char *out[GENERAL_MIXED_MAX]);
size_t general_tests(const struct general_language *language, struct general_test out[GENERAL_TESTS_MAX]);

#endif
