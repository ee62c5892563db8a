// Cache of compiled kernels in $XDG_CACHE_HOME/mycel/kernels: a file for each key, which begins with the hash of the
// rest. Without it everything works, but slower. libmycel has it, too. Any thread or process.
//
// The file "size" counts the bytes that were put. Once they pass the limit, the folder is measured, and the entries
// that were used least recently go until an eighth of the limit is free. So only one of many puts reads the folder.
#ifndef HIP_USER_CACHE_H
#define HIP_USER_CACHE_H

#include "core/bytes.h"
#include "core/hash.h"

enum { KERNEL_CACHE_BYTES_MAX = 256 << 20 };

// False: it has none. The caller frees the bytes.
bool kernel_cache_get(const struct core_hash *key, struct slice *bytes);
void kernel_cache_put(const struct core_hash *key, struct slice bytes);

#endif
