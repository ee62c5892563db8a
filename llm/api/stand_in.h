// Placeholder texts for images, audio and files in a conversation. Models get only text, but clients send the whole
// conversation each time, so one image would make all later requests fail. An image in the latest question is still
// refused, because the question is about it. Pure.
#ifndef LLM_API_STAND_IN_H
#define LLM_API_STAND_IN_H

#include <jansson.h>
#include <stdbool.h>
#include <stdio.h>

// The text in a content part, in any client's format; NULL: it has none.
const json_t *part_find_text(const json_t *part);
// Writes that text, nested ones, or a placeholder that names the missing part.
void part_write(FILE *out, const json_t *part);

// Inserts placeholders into OpenAI's and Ollama's messages, except for an image in the last one if it is the user's.
// False: no memory.
bool stand_in_messages(json_t *messages);

#endif
