// Length of a lesson (llm/model/text/lesson_parts.h): how many steps a round has, and how many rounds follow from the
// text. Pure; any thread.
#ifndef LLM_NODE_TRAIN_LESSON_LESSON_LENGTH_H
#define LLM_NODE_TRAIN_LESSON_LESSON_LENGTH_H

#include <stdbool.h>
#include <stdint.h>

#include "core/defaults.h"

enum {
    LESSON_STEPS = DEFAULT_LESSON_STEPS,              // in a round of several members, which sum updates often
    LESSON_STEPS_ALONE = DEFAULT_LESSON_STEPS_ALONE,  // of one: fresh moments make a round's first steps small
};

struct lesson_size {
    uint64_t tokens;  // of the text, once
    double wordings;  // mean number of questions with the same answer
    uint32_t members;
    uint64_t step;   // tokens that each of them reads in a step
    uint32_t steps;  // in a round
    bool retains;    // some steps read general windows in place of the text (llm/model/retention.h)
};

// Number of rounds, at least 1.
uint32_t lesson_length_rounds(const struct lesson_size *size);

#endif
