// Stop strings: ends a text that arrives in pieces before the first stop string. Bytes that could begin one are held
// back until the next piece. Pure; one thread.
#ifndef LLM_MODEL_ANSWER_STOPS_H
#define LLM_MODEL_ANSWER_STOPS_H

#include "core/bytes.h"

enum { STOPS_MAX = 8, STOP_SIZE = 128 };

struct stops {
    struct {
        uint8_t bytes[STOP_SIZE];
        size_t size;
    } texts[STOPS_MAX];
    uint32_t count;
    uint8_t held[STOP_SIZE];
    size_t held_size;
    uint32_t met;  // number of the stop string that was found, from 1; 0: none yet
};

// False if it is empty or too long, or there are too many.
bool stops_add(struct stops *s, struct slice text);
// Writes the bytes that can be output to `out`, which holds in.size + STOP_SIZE bytes, and returns their size. `last`:
// holds nothing back. `found`: the text ends here.
size_t stops_pass(struct stops *s, struct slice in, bool last, uint8_t *out, bool *found);

#endif
