// Rule for the early end of a lesson: each result of its test questions (lesson_tests.h) is compared with the best ones
// before. Pure; any thread.
#ifndef LLM_NODE_TRAIN_LESSON_LESSON_END_H
#define LLM_NODE_TRAIN_LESSON_LESSON_END_H

#include <jansson.h>
#include <stdbool.h>

// True: all test questions are answered rightly, or the last two results brought nothing, neither more of them nor more
// right answers in all. Never before the model has learned one, nor if it could answer all of them untaught. `tested`
// as in lesson_tests.c; `state` keeps {best, best_right, stale} between calls.
bool lesson_end_due(json_t *state, const json_t *tested);

#endif
