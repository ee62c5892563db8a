// Converts the messages of a request for chat templates (llm/model/text/chat.h): OpenAI's format, with missing and
// unusual fields normalised to the form that the model's template expects. Pure; any thread.
#ifndef LLM_API_TALK_H
#define LLM_API_TALK_H

#include "llm/api/request.h"

// A new list, from messages that messages_read accepted. NULL: no memory.
json_t *talk_new(const json_t *messages);
// Adapts the list to a template. False: no memory.
bool talk_fit(json_t *talk, const struct chat_habits *habits);

#endif
