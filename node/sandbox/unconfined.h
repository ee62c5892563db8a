// Unconfined mode: a closed lab's peer runs its own user's programs without a sandbox
// (node/closed_lab.h). A program gets what it would find in a sandbox, but at the real paths, and nothing stops it from
// reaching more. Its limits of time, memory and disk are watched as usual. Any thread.
//
//   in a sandbox     unconfined
//   /task            FOLDER/files, the working folder and $HOME; sent files are symbolic links in it
//   /tmp             FOLDER/tmp, $TMPDIR
#ifndef NODE_SANDBOX_UNCONFINED_H
#define NODE_SANDBOX_UNCONFINED_H

#include <stdbool.h>
#include <stddef.h>

#include "core/error.h"
#include "node/sandbox/reach.h"

// From now on sandbox_run confines no program of this process. Call it before the first thread starts.
void unconfined_begin(void);
bool unconfined_is_on(void);

// Links the entries `names` of the folder `sent` into FOLDER/files.
CORE_MUST_USE enum core_err unconfined_link_sent(const char *folder, const char *sent, const char *const *names,
                                                 size_t count);
// The command line that runs `words` from an empty environment; both end with NULL. A word that is a path in /task or
// /tmp, also as NAME=PATH, gets the real path, unless it is in a folder of `reach`. NULL: no memory.
char **unconfined_command(const char *folder, const char *const *words, const struct sandbox_reach *reach);
void unconfined_command_free(char **command);

#endif
