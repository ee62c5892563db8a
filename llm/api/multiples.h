// Grammar steps for a schema's multipleOf. Pure.
#ifndef LLM_API_MULTIPLES_H
#define LLM_API_MULTIPLES_H

#include "llm/model/answer/grammar.h"

// First step for the multiples of `by` from `low` to `high`, limits included; infinite values mean no limit. False: not
// supported.
bool multiples_rule(struct grammar *g, double by, double low, double high, uint32_t *out);

#endif
