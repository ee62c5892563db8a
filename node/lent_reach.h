// Lent reach: the folders and the network that this peer's owner opens to programs (`--lend-folder`, `--lend-network`).
// It is a copy of these options for other threads. node/sandbox/shown.h has the rules. Any thread.
//
//   HOME/hidden   cluster files that this home has read or written, a path on each line: no program may see them
#ifndef NODE_LENT_REACH_H
#define NODE_LENT_REACH_H

#include "node/sandbox/sandbox.h"

struct node_options;

enum { LENT_WHY_SIZE = 512 };

struct lent_reach {
    char paths[SANDBOX_FOLDERS_MAX][SANDBOX_FOLDER_SIZE];
    bool writable[SANDBOX_FOLDERS_MAX];
    size_t count;
    bool network;
};

// Reads the options, and doesn't look at the disk. False: `why` has a sentence.
bool lent_reach_read(struct lent_reach *lent, const struct node_options *options, char why[LENT_WHY_SIZE]);
// The same, and refuses folders that must never be shown so. One that is missing may be mounted later, and passes.
bool lent_reach_check(const struct node_options *options, char why[LENT_WHY_SIZE]);
// Does `now` open all that `before` did?
bool lent_reach_keeps(const struct lent_reach *now, const struct lent_reach *before);

// Fills in all lent folders, read-only, and the hidden paths. `out` points into the arguments, and into `*text`, which
// the caller frees. Errors of home_read.
CORE_MUST_USE enum core_err lent_reach_show(const struct lent_reach *lent, const char *home, struct sandbox_reach *out,
                                            char **text);
// Adds a file to HOME/hidden. It needn't exist yet. Errors of home_write.
CORE_MUST_USE enum core_err lent_reach_hide(const char *home, const char *file);

#endif
