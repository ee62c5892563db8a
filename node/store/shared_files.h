// Large objects in the shared store (node/store/shared_store.h): local files become objects, and objects are mapped
// into memory. A host stores each of them once if its disk supports it: a file put into the store shares its blocks
// with the user's file (reflink), and peers of one user link to the same file, so that its pages are in memory once.
// Each peer removes its own link; the last one frees the space.
//
// Every process hashes the data once before it uses it. That takes long, so call these functions on worker threads
// only. They hold the store's lock only briefly.
#ifndef NODE_STORE_SHARED_FILES_H
#define NODE_STORE_SHARED_FILES_H

#include "core/bytes.h"
#include "node/store/shared_store.h"
#include "mesh/store/files.h"

// Makes an object with one part from an open file; the object is kept (object_keep) and durable. Small files are stored
// as chunks, like other data. The caller closes `fd`; `progress` may be NULL. UNSUPPORTED: not a regular file;
// VERIFY_FAILED: it changed while it was read; INTERRUPTED, TOO_LARGE, NO_SPACE, IO.
//
// The object is held (mesh/store/holds.h) whenever `root` is written, which may be before an error. So zero it first,
// and pass it to keeper_release in any case.
CORE_MUST_USE enum core_err shared_store_put_file(struct shared_store *s, int fd, struct file_progress *progress,
                                                  struct core_hash *root);
// The same, but a small object is durable only after shared_store_sync, so that several of them need one sync.
// `readers` restrict it (mesh/store/object.h).
CORE_MUST_USE enum core_err shared_store_put_soon(struct shared_store *s, int fd, struct slice readers,
                                                  struct file_progress *progress, struct core_hash *root);
// As shared_store_put_soon, for bytes in memory.
CORE_MUST_USE enum core_err shared_store_put_bytes(struct shared_store *s, struct slice bytes, struct slice readers,
                                                   struct core_hash *root);
// As shared_store_put_file, for a pipe that delivers `size` bytes; TRUNCATED: it ended early, TIMED_OUT: no data for a
// minute.
CORE_MUST_USE enum core_err shared_store_put_pipe(struct shared_store *s, int fd, uint64_t size, struct slice readers,
                                                  struct file_progress *progress, struct core_hash *root);
// Creates an unnamed file on the store's disk for data produced here: once you have written it, shared_store_put_file
// takes it without copying. Don't write to it afterwards.
CORE_MUST_USE enum core_err shared_store_new_file(struct shared_store *s, int *fd);
// Makes an object with several parts from such a file, which has them one after the other; pinned (object_pin) and
// durable.
CORE_MUST_USE enum core_err shared_store_put_parts(struct shared_store *s, int fd, const uint64_t *sizes,
                                                   uint32_t parts, struct core_hash *root);

// Maps the object's parts, one after the other, for reading until shared_store_unmap, even if the object is removed
// meanwhile. Chunks that arrived separately are first joined into one file. NOT_FOUND: a part is missing; fetch it
// (node/store/transfers.h) and try again. TOO_SHORT: it is empty.
CORE_MUST_USE enum core_err shared_store_map(struct shared_store *s, const struct core_hash *root, struct slice *bytes);
void shared_store_unmap(struct slice bytes);

// Writes the object's parts, one after the other, to a file for `member`. NOT_FOUND: a part is missing or damaged, or
// that member isn't among the object's readers.
CORE_MUST_USE enum core_err shared_store_write(struct shared_store *s, const struct core_hash *root,
                                               const struct core_id *member, int fd, struct file_progress *progress);

#endif
