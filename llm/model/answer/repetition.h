// Detection of endless repetition, which small models fall into. Depends only on the tokens, so that all machines end
// an answer at the same one. Pure; any thread.
#ifndef LLM_MODEL_ANSWER_REPETITION_H
#define LLM_MODEL_ANSWER_REPETITION_H

#include <stdint.h>

enum {
    REPETITION_TIMES = 8,     // minimum number of repetitions in a row
    REPETITION_PERIOD = 128,  // longest repeated sequence, in tokens
    // With so many repeated tokens, a text that was cut would probably not have ended,
    REPETITION_TOLD = 256,
    // and so many end the answer: tables of equal numbers, empty cells of a grid and choruses are shorter.
    REPETITION_MOST = 1024,
};

// Number of tokens at the end that repeat the ones before them; 0 if there are too few repetitions. Counts at most
// about REPETITION_MOST.
uint32_t repetition_of(const uint32_t *tokens, uint32_t count);

#endif
