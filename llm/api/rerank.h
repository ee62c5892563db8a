// Reranking replies, in the form that Jina's, Cohere's and llama.cpp's clients share. Pure; any thread.
#ifndef LLM_API_RERANK_H
#define LLM_API_RERANK_H

#include "llm/api/embeddings.h"

extern const struct dialect ranks;  // for request_read: it has only the functions `read` and `error`

// The reply to `r`, with the best text first. `made` has one score for each text. False: no memory.
bool rerank_write(const struct request *r, const struct embeddings_made *made, struct text *out);

#endif
