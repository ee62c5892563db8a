// Follow-up questions: "And on Sundays?" is about the same subject as the question before it, but replaces a part of
// it. Pure; any thread.
#ifndef LLM_SEARCH_FOLLOW_UP_H
#define LLM_SEARCH_FOLLOW_UP_H

#include "llm/search/word_index.h"

enum { FOLLOW_UP_BEFORE = 512 };  // bytes of earlier questions, with the final NUL

// Can the question be one? It begins with "and" or "but" in one of a dozen languages, or has two words at most.
bool follow_up_is(struct slice question);
// Does it mean nothing by itself? Three words at most follow its "and".
bool follow_up_is_fragment(struct slice question);

struct follow_up {
    char *text;         // the whole question, which the caller frees
    uint32_t repeated;  // a passage that answered the question before, and has no word of this one; UINT32_MAX: none
};

// Puts the earlier questions before it, without the words that it replaces: those that their best passage has, and that
// the best passage for both lacks. `before`: a line for each, the oldest first. `count`: of the index's passages.
// NO_MEMORY.
CORE_MUST_USE enum core_err follow_up_join(const struct word_index *w, uint32_t count, const char *before,
                                           const char *question, struct follow_up *out);

#endif
