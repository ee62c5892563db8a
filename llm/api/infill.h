// Fill-in-the-middle: support for models that complete a gap in a text, mostly code. Control tokens mark the text
// before the gap, the text after it, and the gap. Pure.
#ifndef LLM_API_INFILL_H
#define LLM_API_INFILL_H

#include "llm/model/answer/end_tokens.h"
#include "llm/model/text/tokenizer.h"

struct infill {
    uint32_t before, behind, missing;  // the control tokens for these
    struct answer_ends ends;           // end of the gap, or beginning of the next file
};

// Finds the tokens by name. False: the model has none.
bool infill_find(const struct tokenizer *t, struct infill *out);

#endif
