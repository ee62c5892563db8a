// Files of the store: written atomically, named by hash, with the errors that a disk can give. Internal to the store.
#ifndef MESH_STORE_DISK_H
#define MESH_STORE_DISK_H

#include "mesh/store/holds.h"
#include "mesh/store/object.h"
#include "mesh/store/places.h"
#include "mesh/store/uses.h"

// Folders of the store, each with files named by a hash.
enum disk_kind { DISK_CHUNK, DISK_OBJECT, DISK_PIN, DISK_FILE, DISK_KEPT, DISK_KINDS };

enum { DISK_PENDING_MAX = 1 << 16 };  // files written since the last sync; one more causes a sync

struct disk_pending {
    enum disk_kind kind;
    struct core_hash hash;
};

struct store {
    int dir_fd;  // every path is relative to it
    int (*fail)(void *context, enum store_io what);
    void *fail_context;
    uint64_t temporary;  // number of the next file in tmp/
    struct disk_pending *pending;
    uint32_t pending_count;
    uint64_t synced;       // files before pending[0], in total
    uint8_t *buffer;       // STORE_CHUNK_SIZE, for reads inside the store
    struct places places;  // chunks inside of files (mesh/store/files.h)
    struct uses uses;
    struct holds holds;
};

// Writes a temporary file and renames it; leaves nothing behind on failure.
CORE_MUST_USE enum core_err disk_write(struct store *s, enum disk_kind kind, const struct core_hash *hash,
                                       const void *data, size_t size);
// Moves a file from tmp/ to its final name.
CORE_MUST_USE enum core_err disk_adopt(struct store *s, enum disk_kind kind, const struct core_hash *hash,
                                       const char *temporary);
CORE_MUST_USE enum core_err disk_open(struct store *s, enum disk_kind kind, const struct core_hash *hash, int *fd);
// NOT_FOUND; TOO_LARGE when the file has more than `capacity` bytes.
CORE_MUST_USE enum core_err disk_read(struct store *s, enum disk_kind kind, const struct core_hash *hash, void *out,
                                      size_t capacity, size_t *size);
bool disk_has(struct store *s, enum disk_kind kind, const struct core_hash *hash);
CORE_MUST_USE enum core_err disk_remove(struct store *s, enum disk_kind kind, const struct core_hash *hash);

// Lists the hashes of all files of a kind, unordered; `hashes` is malloc'd (NULL for none).
CORE_MUST_USE enum core_err disk_list(struct store *s, enum disk_kind kind, struct core_hash **hashes, uint32_t *count);
// Size of a file in bytes; 0 if it doesn't exist.
uint64_t disk_size(struct store *s, enum disk_kind kind, const struct core_hash *hash);

// ---- object.c ----
CORE_MUST_USE enum core_err object_write_index(struct store *s, const struct object_index *index);

// ---- files.c ----
// Fills the chunk index of object files. Files that are cut short or have no object index are removed.
CORE_MUST_USE enum core_err files_restore(struct store *s);
// Reads the bytes at a place, without verifying them.
CORE_MUST_USE enum core_err files_read(struct store *s, const struct place *at, void *out, size_t capacity,
                                       size_t *size);
// As store_get, of a chunk inside a file.
CORE_MUST_USE enum core_err files_get(struct store *s, const struct core_hash *hash, void *out, size_t capacity,
                                      size_t *size);
// Removes an object's file (OK if it has none). Chunks that are `kept` and exist only there first get files of their
// own.
CORE_MUST_USE enum core_err files_release(struct store *s, const struct object_index *index,
                                          bool (*kept)(const void *context, const struct core_hash *hash),
                                          const void *context);

#endif
