// Shared objects between peers of one user on one host: finds a large object in another peer's store.
// /tmp/mycel-UID/objects has a symbolic link for each object to the store's folder. That is only a hint: the file is
// hashed before use. Any thread.
#ifndef NODE_STORE_HOST_FILES_H
#define NODE_STORE_HOST_FILES_H

#include "core/hash.h"
#include "mesh/store/object.h"

// Advertises an object. `store`: absolute path of the folder with the object's file.
void host_files_tell(const struct core_hash *root, const char *store);
// Opens another store's file of this object and reads its index; NOT_FOUND. The caller closes and frees them.
CORE_MUST_USE enum core_err host_files_find(const struct core_hash *root, int *fd, struct object_index *index);

#endif
