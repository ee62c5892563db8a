// End tokens of an answer, besides the model's end-of-text token.
#ifndef LLM_MODEL_ANSWER_END_TOKENS_H
#define LLM_MODEL_ANSWER_END_TOKENS_H

#include <stdint.h>

enum { ANSWER_ENDS = 6 };

struct answer_ends {
    uint32_t tokens[ANSWER_ENDS], count;
};

#endif
