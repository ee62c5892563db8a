// The open file that came with a message of a local socket (SCM_RIGHTS). All other descriptors are closed: because of
// alignment, room for one may be room for two, and a descriptor that the program doesn't take would stay open for ever.
#ifndef MESH_BULK_DESCRIPTOR_H
#define MESH_BULK_DESCRIPTOR_H

#include <stdbool.h>

struct msghdr;

// After recvmsg with MSG_CMSG_CLOEXEC. `fd` gets -1 for none. False, and no descriptor, if more than one came.
bool descriptor_take(struct msghdr *m, int *fd);
// Has the received message an open file other than shared memory? It leaves them open.
bool descriptor_any_foreign(struct msghdr *m);

#endif
