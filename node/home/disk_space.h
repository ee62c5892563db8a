// Disk space for the home. Without free space a peer can't vote, so a part of the disk stays free. When space runs
// short, the peer deletes data that it keeps only for convenience, one kind after the other, until there is enough.
// That data can be computed or fetched again, or enough other peers have it, or its owner is lost.
#ifndef NODE_HOME_DISK_SPACE_H
#define NODE_HOME_DISK_SPACE_H

#include <stdbool.h>
#include <stdint.h>

struct drivers;
struct home;
struct keeper;
struct runtime;
struct statvfs;

// Kinds of data that can be deleted, in this order.
enum disk_spare {
    DISK_OLD_ROUNDS,   // states of runs' earlier rounds, kept for replays and late members
    DISK_PROMPTS,      // prompt caches
    DISK_PEER_MODELS,  // model files cached for members that answer with them
    DISK_COPIES,       // objects of the mesh that no member wants, or that enough others have
    DISK_ORPHANS,      // objects and tasks' results of members that have been absent for a month
    DISK_SPARES
};

struct disk_space {
    uint64_t size, left;  // bytes; none are left on a file system that is about to run out of inodes
};

// The file system of `path`, as it is for a user without privileges. False: it can't be asked. Any thread.
bool disk_space_measure(const char *path, struct disk_space *out);
struct disk_space disk_space_from(const struct statvfs *fs);
// The unit in which files of the home take space, in bytes. Any thread.
uint32_t disk_space_block(const struct home *home);
// After writing `bytes` more, would less space be free than the reserve: 1 GiB, or a twentieth of a small disk? Any
// thread.
bool disk_space_lacks(struct disk_space disk, uint64_t bytes);
bool disk_space_short(const struct home *home, uint64_t bytes);
// Call it once a second. Loop's thread.
void disk_space_second(struct runtime *rt, const struct drivers *drivers, struct keeper *keeper);

#endif
