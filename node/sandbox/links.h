// Resolves symbolic links that a program left in its folder. A result consists of files that are sent to other
// machines. So a link to a file or folder inside becomes that file or folder; any other link stays, and isn't part of
// the result. Links are read but never followed, so nothing outside the folder is opened. Any thread.
#ifndef NODE_SANDBOX_LINKS_H
#define NODE_SANDBOX_LINKS_H

#include <stdint.h>

// `shown`: the folder's path inside the sandbox. At most `most` bytes are used for files behind links; the remaining
// links stay.
void links_settle(const char *folder, const char *shown, uint64_t most);

#endif
