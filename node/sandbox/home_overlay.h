// The home overlay: a job's home in its sandbox, which logs each name that the job looks up and doesn't find. Neither
// inotify nor fanotify reports such lookups.
//
//   upper layer   a folder on the lender's disk, so pipes, mappings and locks work as in any folder
//   lower layer   a FUSE file system of empty folders, which the overlay asks for each name that the upper one lacks
//
// Invariants
//   1. The lower layer has only the folders that the starter has named. So the lender learns of no other.
//   2. It keeps no state, since two processes answer in turn: the mounting one, and then one of the sandbox.
//   3. The overlay is optional, and HOME_OVERLAY_LOG exists only with it. It needs Linux 5.11, a disk with extended
//      attributes that is neither NFS nor an overlay, and a path that the sandbox doesn't have yet.
//
// No function takes a lock, so all may run after a fork.
#ifndef NODE_SANDBOX_HOME_OVERLAY_H
#define NODE_SANDBOX_HOME_OVERLAY_H

#include <stdbool.h>
#include <stdint.h>

// The missed paths, each with a zero byte behind it (python/mycel/_ranks/_missed.py).
#define HOME_OVERLAY_LOG "/tmp/mycel-missed"

enum { HOME_OVERLAY_PATHS_SIZE = 8192, HOME_OVERLAY_LOG_MAX = 1 << 20 };

struct home_overlay {
    // Clean absolute paths, each with its zero byte: the home, and then folders within it.
    char paths[HOME_OVERLAY_PATHS_SIZE];
    uint32_t size;         // 0: the job has no overlay
    uint32_t user, group;  // the folders' owner
};

// Adds the home, and after that a folder with its ancestors. It ignores a path outside of the home. False: no room.
bool home_overlay_add(struct home_overlay *overlay, const char *path);

// Both run in the sandbox's mount namespace. The second waits for answers on `device`, and needs the home's folder.
bool home_overlay_mount_lower(const struct home_overlay *overlay, int device);
void home_overlay_mount(const struct home_overlay *overlay);

// Answers one request of the kernel, and appends a missed path to `log`, unless that is -1. False: it is unmounted.
bool home_overlay_answer(const struct home_overlay *overlay, int device, int log);

#endif
