// The Unix user at the other end of a TCP connection within this machine. It reads the kernel's tables in /proc, since
// some kernels lack sock_diag. Any thread.
#ifndef NODE_LOOK_SOCKET_OWNER_H
#define NODE_LOOK_SOCKET_OWNER_H

#include <stdbool.h>
#include <sys/types.h>

enum socket_owner {
    SOCKET_OWNER_FOUND,
    SOCKET_OWNER_GONE,      // No process holds the other end any more.
    SOCKET_OWNER_UNLISTED,  // This kernel doesn't have the other end.
    SOCKET_OWNER_NO_TABLE,  // with errno
};

// For an accepted connection. Only FOUND sets `user`.
enum socket_owner socket_owner_find(int connection, uid_t *user);
// Does the other end belong to this process's user, or to root? In WSL a browser of Windows connects through a relay,
// so an unknown socket counts there.
bool socket_owner_is_own(int connection);

#endif
