// Cache of compiled kernels in $XDG_CACHE_HOME/mycel/kernels: a file for each key, which begins with the hash of the
// rest. Without it everything works, but slower. libmycel has it, too. Any thread or process.
//
// The file "size" counts the bytes that were put. Once they pass the limit, the folder is measured, and the entries
// that were used least recently go until an eighth of the limit is free. So only one of many puts reads the folder.
#ifndef HIP_USER_FORMATS_CACHE_H
#define HIP_USER_FORMATS_CACHE_H

#include "core/bytes.h"
#include "core/hash.h"

enum { KERNEL_CACHE_BYTES_MAX = 256 << 20 };

// With this variable, the cache is one that a peer has made for the parts of a task (node/task/compiler.h). The peer
// keeps other users out, and has one cache for each compiler.
#define KERNEL_CACHE_SHARED "MYCEL_SHARED_CACHE"

bool kernel_cache_is_shared(void);
void kernel_cache_create_no_folder(void);  // from now on, so that one which the user has removed stays away
// Takes the turn for some work, so that only one process does it. Closing the descriptor ends the turn. -1: there is no
// cache, or another process has the turn and this one doesn't wait for it.
int kernel_cache_take_turn(struct slice work, bool waits);

// False: it has none. The caller frees the bytes.
bool kernel_cache_get(const struct core_hash *key, struct slice *bytes);
bool kernel_cache_put(const struct core_hash *key, struct slice bytes);  // false: it isn't stored

#endif
