// The Unix user at the other end of a TCP connection within this machine, as the kernel's sock_diag tells it.
#ifndef TOOLS_JOB_SOCKET_OWNER_H
#define TOOLS_JOB_SOCKET_OWNER_H

#include <stdbool.h>
#include <sys/types.h>

// For an accepted connection. False with errno; ENOENT: no process holds the other end any more.
bool socket_owner_find(int connection, uid_t *user);

#endif
