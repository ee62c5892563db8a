// Properties of a chat template, found by rendering messages of our own. Pure; any thread.
#ifndef LLM_MODEL_TEXT_CHAT_HABITS_H
#define LLM_MODEL_TEXT_CHAT_HABITS_H

#include "llm/model/text/chat.h"

// Sets c->habits and c->stops of a chat whose program is open. UNSUPPORTED with `why` if it refuses a user message.
CORE_MUST_USE enum core_err chat_find_habits(struct chat *c, struct slice template, char *why);
// Cuts the first `size` bytes before a mark, <like this>, that continues after them; returns the remaining length.
size_t chat_whole_marks(const uint8_t *text, size_t size);

#endif
