// The thread that makes the kernel drop names and pages. That waits for locks which unanswered calls hold, so the
// thread that answers calls can't do it.
#ifndef NODE_JOB_MOUNT_FUSE_REVOKER_H
#define NODE_JOB_MOUNT_FUSE_REVOKER_H

#include <limits.h>
#include <stdbool.h>
#include <stdint.h>

struct folder_revocation {
    void *session;
    uint64_t node, parent;  // parent 0: its name must stay
    bool ends_name;         // else its pages go
    char name[NAME_MAX + 1];
};

struct folder_revoker;

// The thread calls `revoke` for each, in their order. NULL and errno.
struct folder_revoker *folder_revoker_start(void (*revoke)(const struct folder_revocation *r));
void folder_revoker_add(struct folder_revoker *r, const struct folder_revocation *revocation);  // never waits for one
int folder_revoker_descriptor(const struct folder_revoker *r);  // It can be read when some have finished, ..
uint64_t folder_revoker_collect(struct folder_revoker *r);      // .. and this gives their number since its last call.

#endif
