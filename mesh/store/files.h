// Objects stored in a single file, so that a model can be mapped, and its chunks served, from the same bytes. A file
// starts as a draft, is hashed without the store's lock, and is then stored under its object's root. Its parts follow
// one another without gaps.
//
//   DIR/files/ab/abcdef..   mode 0400, never written again; peers of one host may hold links to the same file
//
// A table in memory lists all chunks of such files (48 bytes a chunk). A chunk that the disk has corrupted is removed
// from the table, so that it is fetched again.
#ifndef MESH_STORE_FILES_H
#define MESH_STORE_FILES_H

#include <stdatomic.h>

#include "mesh/store/object.h"

// Smaller objects are stored as chunks, each in a file of its own, which need no table.
enum { STORE_FILE_LEAST = 4 * STORE_CHUNK_SIZE };

// Progress of reading a large file, for the caller to read from another thread.
struct file_progress {
    _Atomic uint64_t done;  // bytes
    const _Atomic bool *cancelled;
};

static inline bool file_cancelled(const struct file_progress *progress)
{
    return progress && progress->cancelled && atomic_load(progress->cancelled);
}

struct store_draft {
    int fd;  // read and write
    char name[32];
};

// Creates an empty draft. It disappears when it is dropped, or after a crash.
CORE_MUST_USE enum core_err store_draft_new(struct store *s, struct store_draft *draft);
// Makes a draft of the open file `fd` by a hard link, without a copy; the file must not change any more. After any
// error, copy it instead.
CORE_MUST_USE enum core_err store_draft_link(struct store *s, int fd, struct store_draft *draft);
void store_draft_drop(struct store *s, struct store_draft *draft);
// Stores the draft as this object's file. The caller has verified its bytes and synced them. Ends the draft, also after
// an error; also stores the index, and removes chunks of the object that had files of their own.
CORE_MUST_USE enum core_err store_draft_keep(struct store *s, struct store_draft *draft,
                                             const struct object_index *index);
// Creates an unnamed file on the store's disk, in which the caller can write an object's bytes for store_draft_link.
CORE_MUST_USE enum core_err store_nameless(struct store *s, int *fd);

// The object's file, open for reading. `checked`: its bytes were verified since the store was opened, as
// store_file_checked reported, or before they were stored. NOT_FOUND.
CORE_MUST_USE enum core_err store_file_open(struct store *s, const struct core_hash *root, int *fd, bool *checked);
void store_file_checked(struct store *s, const struct core_hash *root);
// Bytes of the object that were sent to others since the store was opened, as reported by store_gave for each chunk; 0
// for objects without a file.
uint64_t store_given(const struct store *s, const struct core_hash *root);
void store_gave(struct store *s, const struct core_hash *chunk);
// Opens the file of a chunk that has its own. NOT_FOUND.
CORE_MUST_USE enum core_err store_chunk_open(struct store *s, const struct core_hash *hash, int *fd);

// ---- without a store ----
// Reads a file as an object whose parts have these sizes and follow one another, and writes them to `copy` (-1:
// nowhere). TRUNCATED when the file is shorter, INTERRUPTED, TOO_LARGE, IO, NO_SPACE. The caller frees the index.
CORE_MUST_USE enum core_err object_index_parts(int fd, const uint64_t *sizes, uint32_t parts, int copy,
                                               struct file_progress *progress, struct object_index *index);
// The same for an object with one part.
CORE_MUST_USE enum core_err object_index_file(int fd, uint64_t size, int copy, struct file_progress *progress,
                                              struct object_index *index);
// Verifies that the file has the bytes of this index. VERIFY_FAILED, INTERRUPTED, IO.
CORE_MUST_USE enum core_err object_check_file(int fd, const struct object_index *index, struct file_progress *progress);

#endif
