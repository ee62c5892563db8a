// The objects that the other end of a guest's link may fetch, as a set of their roots and their chunks' hashes. Loop's
// thread.
#ifndef LLM_NODE_PUBLIC_OFFERED_OBJECTS_H
#define LLM_NODE_PUBLIC_OFFERED_OBJECTS_H

#include "mesh/store/keep/table.h"
#include "mesh/store/object.h"
#include "node/store/shared_store.h"

enum { OFFERED_OBJECTS_MAX = 240 };  // objects

struct offered_hash {
    struct core_hash hash;  // first, for the table
    uint32_t times;
};

// It starts zeroed.
struct offered_objects {
    struct object_index objects[OFFERED_OBJECTS_MAX];
    uint32_t object_count;
    struct offered_hash *hashes;
    uint32_t count, room;
    struct key_table by_hash;
};

// Offers at most OFFERED_OBJECTS_MAX objects in place of the earlier ones.
// An object whose index isn't in the store is left out, so call it again once it is.
void offered_objects_set(struct offered_objects *o, struct shared_store *store, const struct core_hash *roots,
                         uint32_t count);
bool offered_objects_has(const struct offered_objects *o, const struct core_hash *chunk_or_root);
void offered_objects_close(struct offered_objects *o);

#endif
