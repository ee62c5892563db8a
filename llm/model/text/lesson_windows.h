// Training part of a lesson as whole windows, for runs with retention (llm/model/retention.h). Questions with answers
// are packed into conversations that begin with their window, as a user's conversation begins with the model's context;
// a window that begins anywhere cuts some answers off their questions. Other documents, and answers that no
// window has room for, are cut into overlapping windows. Pure: the same documents and tokenizer give the same bytes.
#ifndef LLM_MODEL_TEXT_LESSON_WINDOWS_H
#define LLM_MODEL_TEXT_LESSON_WINDOWS_H

#include "llm/model/text/corpus.h"

struct lesson_windows_count {
    uint32_t windows;
    uint32_t epochs;  // how often they have the documents, each time in another order
};

// Writes windows of context + 1 tokens to part 0 of the sink; each has a trained token, and is filled up with context
// tokens. `documents` as in documents.h. Errors as of corpus_make.
CORE_MUST_USE enum core_err lesson_windows_make(const struct chat *chat, struct slice documents, uint32_t context,
                                                const struct corpus_sink *sink, struct lesson_windows_count *count,
                                                char *why);

#endif
