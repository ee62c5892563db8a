// Output text of an answer so far, as UTF-8, with each token's log-probability. One thread.
#ifndef LLM_MODEL_ANSWER_OUTPUT_TEXT_H
#define LLM_MODEL_ANSWER_OUTPUT_TEXT_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "core/error.h"

enum { LIKELIEST_MAX = 20 };

enum question_end {
    QUESTION_GOES_ON,
    QUESTION_STOPPED,  // the model ended its text, or a stop string did
    QUESTION_CUT,      // at `max_tokens`, or at the end of the model's context
    QUESTION_REPEATS,  // as QUESTION_CUT, but it repeats itself (repetition.h) and would probably not have ended
    QUESTION_FAILED,   // with `err`
};

// A generated token, with its most likely alternatives.
struct output_text_token {
    uint32_t token, count;
    float logprob;  // its log-probability
    struct {
        uint32_t token;
        float logprob;
    } alternatives[LIKELIEST_MAX];
};

// Output since the last output_text_move.
struct output_text {
    uint8_t *text;
    size_t size, capacity;
    struct output_text_token *tokens;  // if the request asks for log-probabilities
    size_t count, room;
};

// Makes room for further output. False: no memory.
bool output_text_grow(struct output_text *w, size_t bytes, size_t tokens);
void output_text_free(struct output_text *w);
// Appends `from` to `to` and empties `from`. NO_MEMORY: both are unchanged.
CORE_MUST_USE enum core_err output_text_move(struct output_text *to, struct output_text *from);

#endif
