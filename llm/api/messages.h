// Validation of a request's messages, and their texts by role for receipts of version 1 (llm/model/text/chat_v1.h):
// tool calls and results become text in the format of ChatML templates with <tool_call>. The input is untrusted.
#ifndef LLM_API_MESSAGES_H
#define LLM_API_MESSAGES_H

#include "llm/api/request.h"

// A field_reader. Sets r->talk and r->messages, and r->of_tools if a message has a tool call or result.
bool messages_read(struct request *r, const char *name, const json_t *value, struct request_error *why);

#endif
