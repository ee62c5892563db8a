// Send backlog of a client: sent bytes that it hasn't read yet, as far as this machine can tell. That is the unsent
// queue and, for a local client, its receive queue (sock_diag). A remote client seems to have read everything until its
// machine accepts no more data. That can happen after 100 kB or only after megabytes, since Linux enlarges the buffer
// for slow data, and doesn't reduce the window afterwards. One thread.
#ifndef LLM_NODE_SERVE_HTTP_BACKLOG_H
#define LLM_NODE_SERVE_HTTP_BACKLOG_H

#include <stdint.h>

// Opens a descriptor for the queries; -1: the kernel doesn't support them, which backlog_bytes accepts.
int backlog_open(void);
uint64_t backlog_bytes(int teller, int connection);

#endif
