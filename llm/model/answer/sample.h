// Sampling of a token from a model's probabilities. Weights are integers, whose sums don't depend on their order: the
// same probabilities and the same random number give the same token on every machine. Pure; any thread.
#ifndef LLM_MODEL_ANSWER_SAMPLE_H
#define LLM_MODEL_ANSWER_SAMPLE_H

#include <stdint.h>

#include "core/error.h"

#define SAMPLING_COLDEST 0x1p-10f

struct sampling {
    float temperature;  // below SAMPLING_COLDEST: greedy (the lowest of equal tokens), and the other settings don't
                        // matter
    float top_p;        // keeps the most likely tokens with this total probability; 1 keeps all
    float min_p;        // then keeps tokens with at least this fraction of the highest probability; 0 keeps all
    uint64_t seed;
    uint32_t top_k;  // keeps that many of the most likely tokens (the lowest of equals), before `top_p`; 0 keeps all
};

struct sample_candidate {
    uint64_t weight;
    uint32_t token;
};

// USAGE: a temperature below 0, a fraction outside (0, 1] or [0, 1], or NaN.
CORE_MUST_USE enum core_err sampling_check(const struct sampling *s);

// The token with the highest of `count` logits, the lowest of equals. NON_FINITE if one isn't finite.
CORE_MUST_USE enum core_err sample_likeliest(const float *logits, uint32_t count, uint32_t *token);

// `likelihoods`: each token's probability relative to the highest, 0 to 1, at the temperature (struct hip_likelihood).
// `random`: any 64 bits. `room` is for `count` candidates.
uint32_t sample_draw(const struct sampling *s, const float *likelihoods, uint32_t count, uint64_t random,
                     struct sample_candidate *room);

// Sampling for byte-level models: `likeliest` at a temperature of 0; above, inverts the distribution of `count` logits,
// at most CONFIG_VOCAB, at `random`.
uint32_t sample_byte(const float *logits, uint32_t count, uint32_t likeliest, float temperature, uint32_t random);

#endif
