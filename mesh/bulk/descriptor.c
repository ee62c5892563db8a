#include "mesh/bulk/descriptor.h"

#include <stddef.h>
#include <fcntl.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

// Only shared memory has seals, and asking for them involves no file system.
bool descriptor_any_foreign(struct msghdr *m)
{
    const struct cmsghdr *head = CMSG_FIRSTHDR(m);
    if (!head || head->cmsg_type != SCM_RIGHTS) return false;
    for (size_t at = 0; CMSG_LEN(at + sizeof(int)) <= head->cmsg_len; at += sizeof(int)) {
        int file;
        memcpy(&file, CMSG_DATA(head) + at, sizeof file);
        if (fcntl(file, F_GET_SEALS) < 0) return true;
    }
    return false;
}

bool descriptor_take(struct msghdr *m, int *fd)
{
    bool one = !(m->msg_flags & MSG_CTRUNC);
    *fd = -1;
    for (struct cmsghdr *c = CMSG_FIRSTHDR(m); c; c = CMSG_NXTHDR(m, c)) {
        if (c->cmsg_level != SOL_SOCKET || c->cmsg_type != SCM_RIGHTS || c->cmsg_len < CMSG_LEN(0)) continue;
        const size_t count = (c->cmsg_len - CMSG_LEN(0)) / sizeof *fd;
        for (size_t i = 0; i < count; i++) {
            int came;
            memcpy(&came, CMSG_DATA(c) + i * sizeof came, sizeof came);
            if (*fd < 0 && one) {
                *fd = came;
                continue;
            }
            close(came);
            one = false;
        }
    }
    if (!one && *fd >= 0) {
        close(*fd);
        *fd = -1;
    }
    return one;
}
