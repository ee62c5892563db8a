// Runs a program, mostly this one as another peer, and collects its output for error messages. Any thread.
#ifndef TOOLS_CLI_SPAWN_H
#define TOOLS_CLI_SPAWN_H

#include <stdbool.h>
#include <stddef.h>
#include <sys/types.h>

#include "core/error.h"

struct spawn {
    pid_t pid;
    int output;  // its output on stdout and stderr: in memory, because a daemon that it starts would keep a pipe open
};

// Starts `program` with `words` (NULL-terminated, words[0] its name) and `input` on its standard input.
CORE_MUST_USE enum core_err spawn_start(struct spawn *s, const char *program, char *const *words, const char *input);
// The same in the network namespace of the descriptor `network` (-1: the current one); searches the PATH for a
// `program` without a slash.
CORE_MUST_USE enum core_err spawn_start_in(struct spawn *s, int network, const char *program, char *const *words,
                                           const char *input);
// Waits for its end; `said` gets the end of its output, NUL-terminated, without the final newline. Returns its exit
// status, 128 + number for a signal.
int spawn_wait(struct spawn *s, char *said, size_t size);

#endif
