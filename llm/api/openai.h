// OpenAI's chats and completions, with the fields that vLLM and llama.cpp add, and llama.cpp's paths that convert text
// to tokens and back. Unknown and unsupported fields are refused by name. The input is untrusted. Pure; any thread.
#ifndef LLM_API_OPENAI_H
#define LLM_API_OPENAI_H

#include "llm/api/dialect.h"

// Fills in `r` from its body. False, with `why`.
bool openai_read(struct request *r, struct request_error *why);
// A field_reader for a text, tokens, or for completions a list of these.
bool openai_read_prompt(struct request *r, const char *name, const json_t *value, struct request_error *why);

// ---- openai_reply.c ----
json_t *openai_error(const struct request_error *why);
// Writes a stream's comment with the request's place in the queue. False: no memory.
bool openai_wait(struct reply *r, uint32_t place, struct text *out);
// Responses of llama.cpp's paths for tokenising and detokenising. NULL: no memory.
json_t *openai_tokens(const struct tokenizer *t, struct slice text, bool specials, uint32_t context);
json_t *openai_text(const struct tokenizer *t, const uint32_t *tokens, size_t count);

#endif
