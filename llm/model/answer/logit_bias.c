#include "llm/model/answer/logit_bias.h"

bool logit_bias_is_set(const struct logit_bias *l)
{
    return l->presence != 0 || l->frequency != 0 || (l->repeat != 0 && l->repeat != 1) || l->bias_count;
}

// Tokens that come more than once are divided once.
static void punish_repeats(const struct logit_bias *l, const int32_t *tokens, uint32_t count, float *logits,
                           float *room)
{
    const uint32_t last = l->repeat_last && l->repeat_last < count ? l->repeat_last : count;
    for (uint32_t i = count - last; i < count; i++) room[tokens[i]] = 1;
    for (uint32_t i = count - last; i < count; i++) {
        float *logit = &logits[tokens[i]];
        if (room[tokens[i]] == 0) continue;
        *logit = *logit > 0 ? *logit / l->repeat : *logit * l->repeat;
        room[tokens[i]] = 0;
    }
}

void logit_bias_apply(const struct logit_bias *l, const int32_t *tokens, uint32_t written, uint32_t count,
                      float *logits, float *room)
{
    if (l->repeat != 0 && l->repeat != 1) punish_repeats(l, tokens, count, logits, room);
    for (uint32_t i = written; i < count; i++) room[tokens[i]] = 0;
    for (uint32_t i = written; i < count; i++) room[tokens[i]]++;
    for (uint32_t i = written; i < count; i++) {
        const float times = room[tokens[i]];
        if (times == 0) continue;
        logits[tokens[i]] -= l->frequency * times;
        logits[tokens[i]] -= l->presence;
        room[tokens[i]] = 0;
    }
    for (uint32_t i = 0; i < l->bias_count; i++) logits[l->biases[i].token] += l->biases[i].by;
}
