#include "llm/node/public/offered_objects.h"

#include <stdlib.h>

#include "core/check.h"

static int64_t find(const struct offered_objects *o, const struct core_hash *hash)
{
    return table_find(&o->by_hash, o->hashes, sizeof *o->hashes, hash);
}

bool offered_objects_has(const struct offered_objects *o, const struct core_hash *chunk_or_root)
{
    return find(o, chunk_or_root) != TABLE_NONE;
}

static bool add_hash(struct offered_objects *o, const struct core_hash *hash)
{
    const int64_t at = find(o, hash);
    if (at != TABLE_NONE) {
        o->hashes[at].times++;
        return true;
    }
    if (o->count == o->room) {
        struct offered_hash *grown = realloc(o->hashes, (2 * (size_t)o->room + 256) * sizeof *grown);
        if (!grown) return false;
        o->hashes = grown;
        o->room = 2 * o->room + 256;
    }
    o->hashes[o->count] = (struct offered_hash){*hash, 1};
    if (!table_enter(&o->by_hash, o->hashes, sizeof *o->hashes, o->count)) return false;
    o->count++;
    return true;
}

static void drop_hash(struct offered_objects *o, const struct core_hash *hash)
{
    const int64_t found = find(o, hash);
    check(found != TABLE_NONE);
    const uint32_t at = (uint32_t)found;
    if (--o->hashes[at].times) return;
    const uint32_t last = --o->count;
    table_remove(&o->by_hash, o->hashes, sizeof *o->hashes, at);
    if (at == last) return;
    o->hashes[at] = o->hashes[last];
    table_moved(&o->by_hash, o->hashes, sizeof *o->hashes, last, at);
}

// The hashes of an object: its chunks, and then its root.
static const struct core_hash *hash_at(const struct object_index *index, uint32_t i)
{
    return i < index->chunk_count ? &index->chunks[i] : &index->root;
}

static void drop_hashes(struct offered_objects *o, struct object_index *index, uint32_t count)
{
    for (uint32_t i = 0; i < count; i++) drop_hash(o, hash_at(index, i));
    object_index_free(index);
}

static void add_object(struct offered_objects *o, struct shared_store *store, const struct core_hash *root)
{
    for (uint32_t i = 0; i < o->object_count; i++)
        if (hash_equal(&o->objects[i].root, root)) return;
    struct object_index *index = &o->objects[o->object_count];
    pthread_mutex_lock(&store->mutex);
    const enum core_err err = object_open(store->store, root, index);
    pthread_mutex_unlock(&store->mutex);
    if (err) return;
    uint32_t added = 0;
    while (added <= index->chunk_count && add_hash(o, hash_at(index, added))) added++;
    if (added > index->chunk_count)
        o->object_count++;
    else
        drop_hashes(o, index, added);
}

void offered_objects_set(struct offered_objects *o, struct shared_store *store, const struct core_hash *roots,
                         uint32_t count)
{
    check(count <= OFFERED_OBJECTS_MAX);
    for (uint32_t i = o->object_count; i-- > 0;) {
        uint32_t k = 0;
        while (k < count && !hash_equal(&roots[k], &o->objects[i].root)) k++;
        if (k < count) continue;
        drop_hashes(o, &o->objects[i], o->objects[i].chunk_count + 1);
        o->objects[i] = o->objects[--o->object_count];
    }
    for (uint32_t k = 0; k < count && o->object_count < OFFERED_OBJECTS_MAX; k++)
        if (!hash_is_zero(&roots[k])) add_object(o, store, &roots[k]);
}

void offered_objects_close(struct offered_objects *o)
{
    while (o->object_count) object_index_free(&o->objects[--o->object_count]);
    table_close(&o->by_hash);
    free(o->hashes);
    *o = (struct offered_objects){0};
}
