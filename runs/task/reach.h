// A part's reach: the folders, network and variables that it needs beyond an empty sandbox. A task names them in its
// description (tail.h), and only members that lend all of them take part. Pure; any thread.
#ifndef RUNS_TASK_REACH_H
#define RUNS_TASK_REACH_H

#include "core/bytes.h"

enum {
    REACH_PATH_SIZE = 1024,  // including the final zero
    REACH_FOLDERS_MAX = 32,
    REACH_FOLDERS_BYTES = 3072,
    REACH_VARIABLES_MAX = 64,
    REACH_NAMES_BYTES = 1536,
    REACH_READS = 'r',
    REACH_WRITES = 'w',
};

// Paths are absolute and clean (core/path.h). Lists ascend by strcmp of path or name.
struct task_reach {
    struct slice folders;      // each: REACH_READS or REACH_WRITES, the path, a zero byte
    uint64_t network;          // 1: it needs the network
    struct slice variables;    // each: the name, a zero byte
    struct slice values_hash;  // salted hash of the variables' values, which no description holds
    struct slice workdir;      // a path in one of the folders, and a zero byte; empty: the part's own folder
};

struct task_folder {
    const char *path;
    bool writable;
};

// For untrusted bytes. The other functions need a sound reach.
bool task_reach_is_sound(const struct task_reach *reach);
bool task_reach_is_empty(const struct task_reach *reach);
// Can a part change anything outside its own folder? Then two runs of it must never overlap.
bool task_reach_has_side_effects(const struct task_reach *reach);
// Iterates; begin with `*at` 0. False or NULL: there are no more.
bool task_reach_next_folder(const struct task_reach *reach, size_t *at, struct task_folder *folder);
const char *task_reach_next_variable(const struct task_reach *reach, size_t *at);
// Is the clean, absolute path one of the folders, or inside one?
bool task_reach_covers(const struct task_reach *reach, const char *path);
// Letters, digits and '_', not beginning with a digit.
bool task_variable_name_is_sound(const char *name);

#endif
