// Penalties and biases beside their formulas, written out for every token of the vocabulary.
#include "llm/model/answer/logit_bias.h"

#include "unit_test.h"

#include <stdlib.h>
#include <string.h>

#include "core/philox.h"

enum { VOCAB = 40, TEXT = 60 };

// OpenAI's: mu[j] - c[j] * alpha_frequency - float(c[j] > 0) * alpha_presence.
static float expected(const struct logit_bias *l, const int32_t *tokens, uint32_t written, int32_t j, float logit)
{
    uint32_t times = 0;
    bool lately = false;
    for (uint32_t i = written; i < TEXT; i++) times += tokens[i] == j;
    for (uint32_t i = l->repeat_last ? TEXT - l->repeat_last : 0; i < TEXT; i++) lately |= tokens[i] == j;
    if (lately && l->repeat != 0) logit = logit > 0 ? logit / l->repeat : logit * l->repeat;
    logit = logit - (float)times * l->frequency;
    logit = logit - (times > 0 ? l->presence : 0);
    for (uint32_t i = 0; i < l->bias_count; i++)
        if (l->biases[i].token == (uint32_t)j) logit = logit + l->biases[i].by;
    return logit;
}

static void tokens_are_weighed_as_the_formulas_say(void **state)
{
    static const struct logit_bias cases[] = {
        {.presence = 0.7f},
        {.frequency = 0.3f},
        {.presence = -1.1f, .frequency = 1.9f},
        {.repeat = 1.3f, .repeat_last = 7},
        {.repeat = 0.6f},
        {.bias_count = 2, .biases = {{3, -100}, {39, 0.3f}}},
        {.presence = 0.2f, .frequency = 0.1f, .repeat = 1.1f, .repeat_last = 20, .bias_count = 1, .biases = {{1, 5}}},
    };
    struct rng r = rng_from(7, 8);
    float room[VOCAB];
    for (size_t k = 0; k < sizeof cases / sizeof *cases; k++) {
        int32_t tokens[TEXT];
        float logits[VOCAB], before[VOCAB];
        for (int i = 0; i < TEXT; i++) tokens[i] = (int32_t)rng_below(&r, 1 + rng_below(&r, VOCAB));
        for (int j = 0; j < VOCAB; j++) before[j] = logits[j] = ((float)rng_below(&r, 2000) - 1000) / 77;
        for (int j = 0; j < VOCAB; j++) room[j] = 5;
        const uint32_t written = (uint32_t)rng_below(&r, TEXT);
        assert_true(logit_bias_is_set(&cases[k]));
        logit_bias_apply(&cases[k], tokens, written, TEXT, logits, room);
        for (int32_t j = 0; j < VOCAB; j++) {
            const float wanted = expected(&cases[k], tokens, written, j, before[j]);
            if (memcmp(&wanted, &logits[j], sizeof wanted))
                fail_msg("case %zu, token %d: %g, not %g", k, j, logits[j], wanted);
        }
    }
    assert_false(logit_bias_is_set(&(struct logit_bias){.repeat = 1, .repeat_last = 64}));
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(tokens_are_weighed_as_the_formulas_say)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
