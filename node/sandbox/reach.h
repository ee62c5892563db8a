// A sandbox's reach, and the user who has it. sandbox.h orders it; shown.h and network.h provide it.
#ifndef NODE_SANDBOX_REACH_H
#define NODE_SANDBOX_REACH_H

#include <stdbool.h>
#include <stddef.h>

enum {
    SANDBOX_WHY_SIZE = 120,
    SANDBOX_FOLDERS_MAX = 40,  // the owner's 16, and those of a lent Python
    SANDBOX_FOLDER_SIZE = 1024,
    SANDBOX_HIDDEN_MAX = 64,
    SANDBOX_UID = 65534,  // nobody, if this peer runs as root
};

struct sandbox_folder {
    const char *path;    // clean and absolute (core/path.h)
    bool lent_writable;  // some programs may write there, ..
    bool writable;       // .. and this one does
    bool needed;         // the program doesn't run without it; other folders are shown if they can be
};

// The parts of this machine that a program reaches beyond its own folder (shown.h, network.h).
struct sandbox_reach {
    struct sandbox_folder folders[SANDBOX_FOLDERS_MAX];
    size_t folder_count;
    const char *hidden[SANDBOX_HIDDEN_MAX];  // the peer's home and cluster files; absolute
    size_t hidden_count;
    bool network;
};

#endif
