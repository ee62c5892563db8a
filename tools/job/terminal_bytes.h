// Filters for the bytes of a session's terminal: ssh's escape sequence in the keys, and the screen that the output has
// chosen. Both states start zeroed. Pure.
#ifndef TOOLS_JOB_TERMINAL_BYTES_H
#define TOOLS_JOB_TERMINAL_BYTES_H

#include "core/bytes.h"

enum terminal_keys { KEYS_AT_LINE_START, KEYS_IN_LINE, KEYS_AFTER_TILDE, KEYS_LEFT };

struct terminal_screen {
    uint8_t matched;  // bytes of the sequence that switches screens
    bool is_alternate;
};

// Writes the keys that the job gets, at most one byte more than `typed` has. At a line's start, "~." leads to
// KEYS_LEFT, and "~~" stands for one tilde.
void terminal_keys_filter(enum terminal_keys *state, struct slice typed, struct writer *out);
void terminal_screen_follow(struct terminal_screen *screen, struct slice output);

#endif
