// Ends of sentences in any script, at which prose is cut. Pure; any thread.
#ifndef LLM_SEARCH_SENTENCES_H
#define LLM_SEARCH_SENTENCES_H

#include "core/bytes.h"

// The size of a beginning of `text`, which has more than `most` bytes: up to the last sentence that fits. Without one,
// up to the last line, clause, word or character. Never 0.
size_t sentences_cut(struct slice text, size_t most);

#endif
