// Test questions of one's own, for `train` on a terminal: where each answer of the data has one wording, nothing else
// tests whether the model has learned it.
#ifndef LLM_TOOLS_TRAIN_TEST_QUESTIONS_H
#define LLM_TOOLS_TRAIN_TEST_QUESTIONS_H

#include <jansson.h>

struct call;

// Asks for up to five questions and their answers if the documents in `file` need that and somebody can answer; an
// empty line skips the rest. Returns a list of {question, answer}; NULL: none.
json_t *test_questions_ask(const struct call *call, int file);

#endif
