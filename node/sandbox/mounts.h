// Mount propagation into a sandbox, and its end. bubblewrap lets the machine's later mounts appear in a sandbox with
// their own rights: a disk that is mounted in a read-only folder would be writable, and its secrets not hidden.
// Worker threads.
//
//   mounts_fingerprint -> bubblewrap mounts, the program waits -> mounts_make_private -> the same fingerprint: it runs
//
// Invariants
//   1. A program runs only with the mounts that its sandbox was planned for. If they change first, it is made anew.
//   2. Where the system refuses mounts_make_private, a change of the fingerprint ends the program at the next look.
//
// Root needs none of this: it makes the mounts private before bubblewrap starts. Another user would need a user
// namespace for that, which Ubuntu allows only to bubblewrap.
#ifndef NODE_SANDBOX_MOUNTS_H
#define NODE_SANDBOX_MOUNTS_H

#include <sys/types.h>

#include "core/hash.h"
#include "node/sandbox/reach.h"

// A hash of this machine's mounts inside the folders that a sandbox shows. `reach` may be NULL; `shows` is
// sandbox_shows.
struct core_hash mounts_fingerprint(const struct sandbox_reach *reach, bool gpus, bool (*shows)(const char *, bool));
// No later mount of the machine reaches the sandbox of this process. False: the system refuses.
bool mounts_make_private(pid_t process);
// These files below /dev can't be opened there any more, unless the system refuses. `names` ends with NULL.
void mounts_disable_devices(pid_t process, const char *const *names);

#endif
