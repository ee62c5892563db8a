// A shell on another machine, through the system's ssh, so that the user's configuration, jump hosts and hardware keys
// work. One connection carries all commands:
//
//   we                                    the shell
//   { COMMAND; } </dev/null 2>&1; echo    its output, then a line with a random mark and the exit status
//   the same behind `head -c SIZE |`      the mark first; only then we send the input, which the shell would else read
//
// ssh never prompts, since many run at a time. A session belongs to one thread at a time.
#ifndef TOOLS_CLUSTER_SSH_H
#define TOOLS_CLUSTER_SSH_H

#include <stdbool.h>
#include <sys/types.h>

#include "core/bytes.h"

enum { SSH_LOST = -1, SSH_WHY_SIZE = 512, SSH_HOST_SIZE = 256 };

struct ssh {
    const char *destination;  // the caller's text
    pid_t pid;                // 0: there is no connection
    int socket;               // the shell's input and output
    int errors;               // ssh's own messages, in memory
    char mark[40];
    char *output;  // of the last command, without final newlines; valid until the next one
    size_t capacity;
    char why[SSH_WHY_SIZE];  // the cause after false or SSH_LOST, with a remedy if there is one
};

// Connects. Call ssh_close whatever it returns.
bool ssh_open(struct ssh *s, const char *destination);
// Runs a command of POSIX sh with that input, and returns its exit status, or SSH_LOST. Variables that a command
// without input sets stay for the next.
int ssh_run(struct ssh *s, const char *command, struct slice input);
void ssh_close(struct ssh *s);
// The host name that ssh's configuration gives to a destination. False: unknown.
bool ssh_host_name(const char *destination, char out[SSH_HOST_SIZE]);
// The last line of a text, which has no final newline.
const char *ssh_last_line(const char *text);

#endif
