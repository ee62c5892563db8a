// Anthropic's Messages, the dialect of its clients and of Claude Code. The input is untrusted. Pure; any thread.
#ifndef LLM_API_ANTHROPIC_H
#define LLM_API_ANTHROPIC_H

#include "llm/api/dialect.h"

bool anthropic_read(struct request *r, struct request_error *why);

#endif
