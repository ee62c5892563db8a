// Objects for files with a long name (node/store/long_name.h). Worker threads.
#ifndef NODE_STORE_LONG_OBJECT_H
#define NODE_STORE_LONG_OBJECT_H

#include "node/store/shared_store.h"
#include "mesh/store/files.h"

// Copies a regular file's bytes, with the name before them, into an unnamed file of the store, which the caller closes.
// VERIFY_FAILED: it changed meanwhile; INTERRUPTED, NO_SPACE, IO.
CORE_MUST_USE enum core_err long_object_wrap(struct shared_store *s, const char *name, int file,
                                             struct file_progress *progress, int *wrapped);
// Number of bytes that the name adds to the file; 0: the name is short.
uint64_t long_object_more(const char *name);

#endif
