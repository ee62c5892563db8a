// The peer's supply of open files. When it is used up, writes and sandboxes fail although disk and system are sound, so
// reports ask here before they blame those. Any thread.
#ifndef NODE_OPEN_FILES_H
#define NODE_OPEN_FILES_H

#include <stdbool.h>
#include <stdint.h>

enum {
    OPEN_FILES_LEAST = 64,  // to start with: a peer has about 25 open, and each link takes 3 or more
    OPEN_FILES_SPARE = 16,  // as many as the start of a sandbox may need
};

uint64_t open_files_limit(void);
// True if fewer than OPEN_FILES_SPARE more can be opened. It opens none to find out.
bool open_files_are_short(void);

#endif
