// Holds on objects: counts in memory that keep object_let_go from removing them. A writer holds an object from its put
// until the mesh's inventory names it, since the removal of an earlier copy may be under way. Any thread, without the
// store's lock; take a hold under that lock, together with the put.
#ifndef MESH_STORE_HOLDS_H
#define MESH_STORE_HOLDS_H

#include <pthread.h>

#include "mesh/store/chunks.h"
#include "mesh/store/keep/table.h"

struct hold {
    struct core_hash root;  // first, for the table
    uint32_t count;
};

struct holds {
    pthread_mutex_t mutex;
    struct hold *list;
    uint32_t count, room;
    struct key_table by_root;
};

void holds_open(struct holds *h);
void holds_close(struct holds *h);

CORE_MUST_USE enum core_err object_hold(struct store *s, const struct core_hash *root);  // NO_MEMORY
void object_release(struct store *s, const struct core_hash *root);                      // once for each hold
bool object_is_held(struct store *s, const struct core_hash *root);

#endif
