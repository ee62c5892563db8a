// The objects that the other end of a guest's link may fetch, as a set of their roots and their chunks' hashes. Loop's
// thread.
#ifndef LLM_NODE_PUBLIC_OFFERS_H
#define LLM_NODE_PUBLIC_OFFERS_H

#include "mesh/store/keep/table.h"
#include "mesh/store/object.h"
#include "node/store/shared_store.h"

enum { OFFERS_MAX = 40 };  // objects

struct offered_hash {
    struct core_hash hash;  // first, for the table
    uint32_t times;
};

// It starts zeroed.
struct offers {
    struct object_index objects[OFFERS_MAX];
    uint32_t object_count;
    struct offered_hash *hashes;
    uint32_t count, room;
    struct key_table by_hash;
};

// Offers at most OFFERS_MAX objects in place of the earlier ones. An object whose index isn't in the store is left out,
// so call it again once it is.
void offers_set(struct offers *o, struct shared_store *store, const struct core_hash *roots, uint32_t count);
bool offers_has(const struct offers *o, const struct core_hash *chunk_or_root);
void offers_close(struct offers *o);

#endif
