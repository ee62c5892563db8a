// Shown folders: the lender's folders that a sandbox has at their own paths, without the secrets inside them. The plan
// is made anew for each sandbox, since links and mounts change. Any thread; it may block on a network's disk.
//
// Invariants
//   1. A hidden file is covered at each of its paths inside a shown folder (aliases.h).
//   2. No program can change where a lent or hidden path leads. So a writable folder holds no other lent folder, and no
//      symbolic link on the way to a lent or hidden one. Its folders above a hidden file become mount points, which
//      can't be renamed.
//   3. A writable folder holds nothing that its owner runs unawares: no user's home, and not this program.
#ifndef NODE_SANDBOX_SHOWN_H
#define NODE_SANDBOX_SHOWN_H

#include "node/sandbox/aliases.h"
#include "node/sandbox/reach.h"

enum { SHOWN_WHY_SIZE = 200 };
enum shown_verdict {
    SHOWN_FITS,
    SHOWN_ABSENT,   // this machine has no such folder now, or programs can't use it
    SHOWN_REFUSED,  // it would break an invariant
};

struct shown_folder {
    char real[PATH_MAX];
    enum shown_verdict verdict;
    char why[SHOWN_WHY_SIZE];  // unless it fits; it follows the folder's path in a sentence: "isn't a folder"
};

struct shown_mount {
    enum { SHOWN_READ, SHOWN_WRITE, SHOWN_LINK, SHOWN_HIDE_FOLDER, SHOWN_HIDE_FILE } how;
    size_t folder;   // index of the lent folder that holds `at`, or to which the link leads
    const char *at;  // a real path, but for a link
};

struct shown {
    struct shown_folder folders[SANDBOX_FOLDERS_MAX];  // as in the reach
    struct shown_mount *mounts;                        // in the order of mounting; only for folders that fit
    size_t mount_count;
    struct path_list hidden, guarded, places;  // internal
};

// NULL: no memory, or the machine's mounts can't be read.
struct shown *shown_plan(const struct sandbox_reach *reach);
void shown_free(struct shown *shown);
// Is a needed folder not shown? Then `why` says so, as "lends PATH, but it doesn't exist".
bool shown_lacks(const struct shown *shown, const struct sandbox_reach *reach, char *why, size_t size);

// Reads PATH, PATH:ro or PATH:rw, where PATH is absolute or begins with "~/". It doesn't look at the disk. Returns what
// is wrong, to follow the text in a sentence; NULL: nothing.
const char *shown_folder_read(const char *text, char path[SANDBOX_FOLDER_SIZE], bool *writable);
// Removes a final ":rw" or ":ro". True: it was ":rw".
bool shown_take_mode(char *text);

#endif
