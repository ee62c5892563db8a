// Grammar steps for JSON numbers between two limits. Pure.
#ifndef LLM_API_JSON_NUMBERS_H
#define LLM_API_JSON_NUMBERS_H

#include "llm/model/answer/grammar.h"

// Infinite values mean no limit.
struct number_limits {
    double low, high;
    bool above, below;  // the limits themselves are excluded
};

// First step for an integer between integer limits, which are included.
uint32_t json_whole_between(struct grammar *g, double low, double high);
// First step for any number with up to 15 digits after the decimal point. False: a limit has more digits.
bool json_number_between(struct grammar *g, const struct number_limits *l, uint32_t *out);

#endif
