// JSON path of an error, as messages name it.
#ifndef LLM_API_JSON_PLACE_H
#define LLM_API_JSON_PLACE_H

#include "core/bytes.h"

enum { JSON_PLACE_SIZE = 64 };

// Finds the field that contains byte `at` of the text, such as "messages[0].content"; the text after it doesn't matter.
// Empty: there is none, or its name is too long or has unusual characters.
void json_place(struct slice text, size_t at, char out[JSON_PLACE_SIZE]);

#endif
