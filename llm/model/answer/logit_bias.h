// Logit changes before sampling: repetition penalties, and a bias for single tokens. Depends only on the text, and
// computes in a fixed order, so that all machines sample the same token. Pure; any thread.
//
//   logit' = (logit / `repeat` where logit > 0, else logit * `repeat`)  of tokens among the last `repeat_last`
//            - `frequency` * how often it was written - `presence` if it was at all  + what `biases` add
#ifndef LLM_MODEL_ANSWER_LOGIT_BIAS_H
#define LLM_MODEL_ANSWER_LOGIT_BIAS_H

#include <stdbool.h>
#include <stdint.h>

enum { LOGIT_BIASES_MAX = 512 };

struct logit_bias {
    float presence, frequency;
    float repeat;          // 0 and 1: none
    uint32_t repeat_last;  // tokens of the text, including the prompt; 0: all
    uint32_t bias_count;
    struct {
        uint32_t token;
        float by;
    } biases[LOGIT_BIASES_MAX];
};

// Whether it changes any logits.
bool logit_bias_is_set(const struct logit_bias *l);
// `tokens` are the text so far, of which those from `written` on were generated. `room`: scratch memory for one number
// for each logit.
void logit_bias_apply(const struct logit_bias *l, const int32_t *tokens, uint32_t written, uint32_t count,
                      float *logits, float *room);

#endif
