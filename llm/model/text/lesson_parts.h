// Training part and held-out part of a short text, such as a table of questions and answers or a page of rules. Each
// answer is learned: what is held out are questions whose answers have other wordings in the training part, so that
// they can test whether the model answers in other words. Without such questions nothing is held out, and the loss is
// measured on a part of what is learned. Pure; any thread.
#ifndef LLM_MODEL_TEXT_LESSON_PARTS_H
#define LLM_MODEL_TEXT_LESSON_PARTS_H

#include <stdbool.h>

#include "core/bytes.h"
#include "core/error.h"

enum { LESSON_TESTS_MAX = 20, LESSON_SHORT = 1 << 18 /* bytes of a text that may be a lesson */ };

struct lesson_test {
    struct slice question, answer;
};

struct lesson_parts {
    uint8_t *bytes;                // memory of all that follows; the caller frees it
    struct slice train, held_out;  // files as in documents.h; empty: the text isn't short, and is split as usual
    struct slice apart;            // the same: each document of the training part once, without what is mixed in
    bool learned;                  // the held-out part is learned, too
    struct lesson_test tests[LESSON_TESTS_MAX];  // the held-out questions
    size_t test_count;
    uint32_t turns;   // how often the training part has the text
    double wordings;  // mean number of questions with the same answer; 1 in a text without questions
};

// Questions with answers that are learned among the lesson's, in the same conversations: `percent` of the answers'
// bytes.
struct lesson_mix {
    struct slice documents;  // as in documents.h; empty: none
    uint32_t percent;
};

// `documents` as in documents.h; `mix` may be NULL. Each part gets at least `least` bytes, by repetition, and the
// training part has all of `mix`. NO_MEMORY, MALFORMED.
CORE_MUST_USE enum core_err lesson_parts_make(struct lesson_parts *p, struct slice documents,
                                              const struct lesson_mix *mix, size_t least);

#endif
