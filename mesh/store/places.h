// Chunk index of the files that contain whole objects: a table by hash, with one entry for each file that has the
// chunk. Internal to the store.
#ifndef MESH_STORE_PLACES_H
#define MESH_STORE_PLACES_H

#include "mesh/store/object.h"

struct place {
    struct core_hash hash;
    uint64_t offset;
    uint32_t size;  // 0: corrupted on disk
    uint32_t file;  // in `files`
};

struct place_file {
    struct core_hash root;
    bool checked;
    uint64_t given;  // bytes sent to others since the store was opened
};

struct places {
    struct place *items;
    uint32_t count, capacity;
    uint32_t *slots;  // 1 + an item's number; 0: free. A power of two, at least twice as many as items
    uint32_t slot_count;
    struct place_file *files;
    uint32_t file_count, file_room;
};

void places_close(struct places *p);
// NO_MEMORY leaves the table as it was.
CORE_MUST_USE enum core_err places_add(struct places *p, const struct object_index *index, bool checked);
void places_remove(struct places *p, const struct core_hash *root);
// Finds an intact chunk outside the file of `except` (NULL: in any file); NULL if there is none. Valid until the table
// changes.
struct place *places_find(const struct places *p, const struct core_hash *hash, const struct core_hash *except);
struct place_file *places_file(const struct places *p, const struct core_hash *root);

#endif
