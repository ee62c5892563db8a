// The user's terminal on standard input, in raw mode for a session. A process has one. One thread.
#ifndef TOOLS_JOB_RAW_TERMINAL_H
#define TOOLS_JOB_RAW_TERMINAL_H

#include <jansson.h>
#include <sys/ioctl.h>

#include "core/bytes.h"

// The field `terminal` of a request (stream.h). Without a terminal, it has usual values.
json_t *raw_terminal_describe(void);
struct winsize raw_terminal_size(void);

// Notes the modes that `raw_terminal_restore` brings back, also in a parent whose child makes the terminal raw.
void raw_terminal_save(void);
// Saves the modes, and makes the terminal raw. The signals that end the process then restore it first.
void raw_terminal_enter(void);
void raw_terminal_follow(struct slice output);  // that the terminal gets
// Also ends what a full-screen program may have left on: its screen, a hidden cursor, reports of the mouse.
void raw_terminal_restore(void);

#endif
