// Reference counts of chunks, so that an object is removed without reading the indices of all others. Missing counts
// only cost that reading. Internal to the store; guarded by the store's lock.
#ifndef MESH_STORE_USES_H
#define MESH_STORE_USES_H

#include "mesh/store/keep/table.h"
#include "mesh/store/object.h"

struct used_chunk {
    struct core_hash hash;  // first, for the table
    uint32_t times;
};

struct uses {
    struct used_chunk *chunks;
    struct core_hash *roots;  // roots of the counted objects
    uint32_t chunk_count, chunk_room, root_count, root_room;
    struct key_table by_chunk, by_root;
    struct core_hash *unread;  // roots of objects from before this process
    uint32_t unread_count;
    enum { USES_UNKNOWN, USES_READING, USES_KNOWN, USES_LOST } state;  // LOST: there was no memory
};

void uses_close(struct uses *u);
void uses_add(struct uses *u, const struct object_index *index);
// Removes an object from the counts. True if no other object uses one of its chunks.
bool uses_drop(struct uses *u, const struct object_index *index);

#endif
