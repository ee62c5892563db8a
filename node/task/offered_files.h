// Offered files: the open files of an offer (docs/tables.md), and their way into a sandbox. A worker never gets the
// descriptors, with which it could change the owner's files. It gets a copy in memory, before its program starts:
//
//   the files --pread--> a thread --a tar stream in FOLDER/tmp/.offer, a named pipe--> tar --> SANDBOX_OFFER, a tmpfs
//
// Invariants
//   1. No byte of the files is written to a disk, unless the system swaps.
//   2. The stream's last entry is written only if no file has changed, and no program starts without it.
//
// One thread fills it. Then the rest never changes, and holding and releasing belong to the loop's thread.
#ifndef NODE_TASK_OFFERED_FILES_H
#define NODE_TASK_OFFERED_FILES_H

#include <limits.h>

#include "core/hash.h"
#include "node/sandbox/sandbox.h"

enum { OFFERED_FILES_MAX = 4096 };  // folders count, too

struct offered_file {
    char *name;  // below SANDBOX_OFFER. The first one is the offered file or folder, and has the others
    int file;
    bool is_folder;
    uint64_t size;
};

struct offered_files {
    uint32_t users, count;
    uint64_t bytes;
    struct core_hash salt;
    uint64_t version;     // a salted hash of the files' names, inodes, sizes and times; never 0
    char path[PATH_MAX];  // of the first one on this machine
    char shown[sizeof SANDBOX_OFFER + NAME_MAX + 1];  // .. and in a sandbox
    struct offered_file of[];
};

// Room for `count` files, without any yet, and with one user. NULL: no memory.
struct offered_files *offered_files_new(uint32_t count, const char *path, const struct core_hash *salt);
// Takes the descriptor over. False: it is no regular file or folder, or the name is invalid.
bool offered_files_add(struct offered_files *o, const char *name, int file);
// The version that they have now; 0: one can't be examined, or `path` leads to another file.
uint64_t offered_files_version(const struct offered_files *o);
struct offered_files *offered_files_hold(struct offered_files *o);  // NULL is fine for both
void offered_files_release(struct offered_files *o);

// As sandbox_run, for a program that sees the files.
CORE_MUST_USE enum core_err offered_files_run(const struct offered_files *o, const struct sandbox_order *order,
                                              struct sandbox_end *end);

#endif
