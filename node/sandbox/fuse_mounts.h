// FUSE mounts in a sandbox, made without privileges. The sandbox's own program serves them. Worker threads.
//
//   the program waits -> a child of this process joins its namespaces, and mounts
//                     -> the child lets the program run, sends it the descriptors, and exits
//
// Invariants
//   1. Only the sandbox keeps the descriptors. A process that waits for an answer survives SIGKILL while one is open.
//   2. No symbolic link leads to a mount point, and none lies inside another. So mounting waits for no answer of the
//      program. The child itself answers for the overlay (overlay.h), until it has mounted all.
//   3. The child creates no user namespace, since Ubuntu's AppArmor would then take its capabilities.
#ifndef NODE_SANDBOX_FUSE_MOUNTS_H
#define NODE_SANDBOX_FUSE_MOUNTS_H

#include <stdint.h>
#include <sys/types.h>

#include "node/sandbox/lower_layer.h"
#include "node/sandbox/reach.h"

enum { FUSE_MOUNTS_MAX = 96, FUSE_MOUNTS_FD = 5 };  // the program finds its descriptors in this socket

// Marks a list's last lines: the first folders of the overlay's lower layer. It covers their top-level folders.
#define FUSE_MOUNTS_WATCHED "?"

struct fuse_mount_points {
    char paths[FUSE_MOUNTS_MAX][SANDBOX_FOLDER_SIZE];
    uint32_t count;
    struct lower_layer lower;
};

struct fuse_devices {
    uint32_t user, group;  // the program's, as the user namespace of the mounts knows them
    uint32_t count;
    struct lower_layer lower;
    // in the order of the mount points, and then the lower layer's, if it has a size
    int descriptors[FUSE_MOUNTS_MAX + 1];
};

// ---- False: `why` continues a sentence that begins with this machine's name ----
// Reads untrusted paths, joined by newlines. Pure.
bool fuse_mounts_read(struct fuse_mount_points *out, const char *list, char why[SANDBOX_WHY_SIZE]);
// Explains that errno of opening /dev/fuse, and returns false.
bool fuse_mounts_refuse_device(int error, char why[SANDBOX_WHY_SIZE]);
// May the user of this process's sandboxes open /dev/fuse?
bool fuse_mounts_have_device(char why[SANDBOX_WHY_SIZE]);
// Mounts in the sandbox of `process`, and lets the program run that waits at the other end of `socket`. It also
// gets a /dev/shm of `shared_bytes` in memory, which NCCL and data loaders expect.
bool fuse_mounts_make(pid_t process, const char *list, uint64_t shared_bytes, int socket, char why[SANDBOX_WHY_SIZE]);

// For the program: takes its descriptors, which close at an exec. It then closes FUSE_MOUNTS_FD. False: there are none.
bool fuse_mounts_receive(struct fuse_devices *out);

#endif
