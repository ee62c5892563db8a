// Choices in how a text is read, as JSON: which columns of a table hold questions and answers, and which speaker's part
// of a conversation is learned. The page offers them. Pure.
#ifndef LLM_TOOLS_DATA_CHOICES_H
#define LLM_TOOLS_DATA_CHOICES_H

#include <jansson.h>

#include "llm/tools/data/source.h"

// {columns: [{name, word}], question: INDEX, answer: INDEX, speakers: [{name, messages}]}, with null for what the text
// hasn't. The speakers who said most come first.
json_t *choices_json(const struct source_summary *summary, const struct talks *talks);

#endif
