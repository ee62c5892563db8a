// Client of a session: it copies between this process's standard streams and a stream to a job (stream.h), until the
// process there has ended. One thread.
#ifndef TOOLS_JOB_SESSION_H
#define TOOLS_JOB_SESSION_H

#include <stdbool.h>

enum session_ending {
    SESSION_GOES_ON,
    SESSION_EXITED,
    SESSION_LEFT,        // The user has typed the escape sequence, or has lost the terminal.
    SESSION_LOST,        // The job or its host has gone, or has sent invalid bytes.
    SESSION_BLOCKED,     // Its output can't be written; `error` says why.
    SESSION_UNREADABLE,  // The same for its input.
};

struct session_result {
    enum session_ending ending;
    int status;  // if it has EXITED
    int error;   // as errno
};

// With `has_terminal`, a terminal on standard input is raw meanwhile.
struct session_result session_run(int socket, bool has_terminal);
// Returns the text that goes before `error`. NULL: the user needs none, as after a broken pipe.
const char *session_name_fault(struct session_result result);

#endif
