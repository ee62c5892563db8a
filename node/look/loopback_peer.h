// Finds the user at the other end of a loopback connection, as the kernel knows it. Any thread.
// It needs no sock_diag, which some kernels lack; a job's ports use that, since they ask for every connection.
#ifndef NODE_LOOK_LOOPBACK_PEER_H
#define NODE_LOOK_LOOPBACK_PEER_H

#include <stdbool.h>
#include <stdint.h>
#include <stdio.h>
#include <sys/types.h>

// Does the socket at 127.0.0.1:`port`, connected to 127.0.0.1:`own`, belong to `user` or root? `file`: /proc/net/tcp.
// Returns `unknown` if it isn't listed, since in WSL2 a browser in Windows connects through a relay.
bool loopback_peer_is(FILE *file, uint16_t port, uint16_t own, uid_t user, bool unknown);

#endif
