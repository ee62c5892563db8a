// Prompt lookup decoding: guesses the next tokens from an earlier occurrence of the text's last tokens, so that one
// pass can process several. Texts often repeat earlier parts: an edited program, a name, a list. Guesses cost nothing,
// so the hit rate is measured after each token: by the length of the match, and by whether the guess continues near the
// end of the last one. Guesses only affect speed, never the answer. Pure; one thread an answer.
#ifndef LLM_MODEL_ANSWER_PROMPT_LOOKUP_H
#define LLM_MODEL_ANSWER_PROMPT_LOOKUP_H

#include <stdbool.h>
#include <stdint.h>

#include "llm/model/config.h"

enum {
    PROMPT_LOOKUP_MOST = 31,  // guesses of an answer in a pass
    PROMPT_LOOKUP_KINDS = 12,
};

struct prompt_lookup {
    uint32_t from;    // position of the guessed continuation in the text; 0: none
    uint32_t common;  // length of the match: tokens before that position that equal the text's last tokens
    uint32_t left;    // position at which the last guesses became wrong; 0: none yet
    bool near;        // `from` is near that position
    uint8_t right[PROMPT_LOOKUP_KINDS], all[PROMPT_LOOKUP_KINDS];
};

// Updates the guesses after the last of `count` tokens was added.
void prompt_lookup_follow(struct prompt_lookup *a, const uint32_t *tokens, uint32_t count);
// Probability that guess `i` (from 0) and all before it are right; 0: there is none.
float prompt_lookup_chance(const struct prompt_lookup *a, uint32_t i);
// Writes the first `guesses` guesses to `out`.
void prompt_lookup_guess(const struct prompt_lookup *a, const uint32_t *tokens, uint32_t count, uint32_t guesses,
                         uint32_t *out);

// Matrix parameters that one token uses; of experts only the selected ones.
double prompt_lookup_work(const struct model_config *config);

// Cost of a pass, relative to a pass over one row: 1, or `first` + `each` * rows.
struct prompt_lookup_cost {
    float first, each;
};
// For a GPU or a CPU.
struct prompt_lookup_cost prompt_lookup_cost(const struct model_config *config, bool gpu);
float prompt_lookup_cost_of(const struct prompt_lookup_cost *cost, uint32_t rows);

struct prompt_lookup_text {
    const struct prompt_lookup *ahead;
    uint32_t most;  // maximum number of guesses
    uint32_t guesses;
};
// Sets the number of guesses for each text of which only the last token is unprocessed, to maximise the expected tokens
// for the cost of the pass. `others`: further rows in the pass. `room`: limit for all guesses together.
void prompt_lookup_plan(const struct prompt_lookup_cost *cost, struct prompt_lookup_text *texts, uint32_t count,
                        uint32_t others, uint32_t room);

#endif
