// OpenAI's Responses, the dialect of Codex and of OpenAI's newer clients. The input is untrusted. Pure; any thread.
#ifndef LLM_API_RESPONSES_H
#define LLM_API_RESPONSES_H

#include "llm/api/dialect.h"

bool responses_read(struct request *r, struct request_error *why);

#endif
