// Ollama's chat and generate, the dialect of its own clients and of many programs for local models. The input is
// untrusted. Pure; any thread.
#ifndef LLM_API_OLLAMA_H
#define LLM_API_OLLAMA_H

#include "llm/api/dialect.h"
#include "llm/api/field.h"

json_t *ollama_error(const struct request_error *why);
// Reads sampling settings and token limits from Ollama's `options`.
field_reader ollama_options;

#endif
