// Embeddings: the request and response formats of OpenAI and of Ollama's two paths. The model generates no text, so
// there are no streams and no receipts (request.h). Pure; any thread.
//
// Differences between the references and their clients:
// - A text over the model's limit is refused, as by OpenAI, unless `truncate` is true. That is /api/embed's default.
// - OpenAI's own clients request base64 and decode it; others get numbers.
#ifndef LLM_API_EMBEDDINGS_H
#define LLM_API_EMBEDDINGS_H

#include "llm/api/dialect.h"
#include "llm/api/field.h"

enum { EMBEDDINGS_TEXTS_MAX = 2048 };

// For request_read: these have only the functions `read` and `error`.
extern const struct dialect openai_vectors, ollama_vectors, ollama_vector;

struct embeddings_made {
    const char *id;        // id of the response, if its dialect has one
    const float *numbers;  // [count, width], each vector of length 1
    uint32_t count, width;
    uint64_t tokens, took_us;
};

// The reply to `r`, whose `dimensions` must not exceed `width`. False: no memory.
bool embeddings_write(const struct request *r, const struct embeddings_made *made, struct text *out);

// Reads a flag that allows cutting texts to the model's context.
field_reader embeddings_read_truncate;

#endif
