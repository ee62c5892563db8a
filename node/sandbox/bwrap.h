// Command line of bubblewrap: the files and namespaces for a program. Any thread.
#ifndef NODE_SANDBOX_BWRAP_H
#define NODE_SANDBOX_BWRAP_H

#include "node/sandbox/etc.h"
#include "node/sandbox/sandbox.h"
#include "node/sandbox/shown.h"

// File descriptors for bubblewrap: it reports to the first, and reads the system call filter (calls.h) from the second.
enum { BWRAP_TELLS_FD = 3, BWRAP_CALLS_FD = 4, BWRAP_ASKS_FD = 5, BWRAP_WORDS_MAX = 2048 };
enum { BWRAP_ETC_FD = 6 };  // the first of bwrap.etc

// Root's programs run as nobody, who may not reach a lent folder by its path. The new process mounts each at this path
// and its index, as one byte from 'a' on.
#define BWRAP_STAGE "/run"

// Stops programs from creating namespaces. bubblewrap supports it since 0.8; before, only the filter prevents them.
#define BWRAP_NO_NAMESPACES "--disable-userns"

// Options that a machine may not support, as bits. Linux mounts no new /proc where a part of the outer one is covered,
// as in NVIDIA's containers. Programs then get none: the outer one would show them this machine's processes.
enum { BWRAP_WITHOUT_NO_NAMESPACES = 1, BWRAP_WITHOUT_PROC = 2 };
// The program is the namespace's first process in place of bubblewrap's: the runner (runner.h), in the order's folder.
enum { BWRAP_WITHOUT_INIT = 4 };
#define BWRAP_RUNNER "runner"
// Before 0.5 bubblewrap can't make a folder without rights. One beside the order's folder then covers the hidden ones.
enum { BWRAP_WITHOUT_PERMS = 8 };
bool bwrap_make_cover(const char *folder);  // false and errno
// The option that bubblewrap's error message complains of, or 0.
unsigned bwrap_lacks(const char *message);
const char *bwrap_find(void);  // its path; NULL: it isn't installed

struct bwrap {
    char *words[BWRAP_WORDS_MAX];  // ends with NULL
    size_t count;
    struct etc_files etc;
    struct shown *shown;  // NULL: no folder is lent
    bool failed;          // too many words, or no memory
};

// `folder` and `sent` are the order's paths as the new process sees them. `program` is bubblewrap, `without` has the
// options to leave out.
void bwrap_fill(struct bwrap *b, const struct sandbox_order *order, const char *program, unsigned without,
                const char *folder, const char *sent);
void bwrap_free(struct bwrap *b);

#endif
