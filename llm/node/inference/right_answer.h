// Rule for a right answer: does a model's answer say the same as the expected one? It compares words, not meanings:
//   - each number of the answer is in the expected one or in the question, and the first expected one is there;
//   - both say no, or neither does;
//   - of the expected names (capitalised within a sentence) one at least is there, and no other name instead of one;
//   - half of the expected words that carry meaning and aren't in the question are there, too, or a third if it says
//     nothing else.
// An expected label, such as pending_top_up or card-arrival, must be the whole answer, white space apart.
// tests/unit/llm/node/inference/answers.txt has answers with verdicts, which show what the rule can't see. Pure; any
// thread.
#ifndef LLM_NODE_INFERENCE_RIGHT_ANSWER_H
#define LLM_NODE_INFERENCE_RIGHT_ANSWER_H

#include <stdbool.h>

bool right_answer(const char *question, const char *expected, const char *answer);
// Is one of `words`, separated by '|', a word (or words) of the answer, in any case?
bool right_answer_has(const char *words, const char *answer);

#endif
