// Pictures in a conversation, for models on other servers that see them (upstream.h). A message has them in
// "pictures", a list of [bytes of text before it, data: URL]. Addresses of pictures are refused: a server would fetch
// them for the asker. Pure.
#ifndef LLM_API_PICTURE_H
#define LLM_API_PICTURE_H

#include "llm/api/request.h"

// May the model that the request names see pictures? If not, they are refused or replaced (stand_in.h).
bool request_sees(const struct request *r);
// Is it a data: URL with a picture, and nothing else?
bool picture_is_data(const json_t *url);
// The picture in a content part of OpenAI's or Anthropic's, as a data: URL: a new reference. NULL: it isn't one.
json_t *picture_of(const json_t *part);
// Moves the pictures of OpenAI's and Ollama's messages from their content to "pictures". False, with `why`.
bool pictures_separate(json_t *messages, const char *field, struct request_error *why);

#endif
