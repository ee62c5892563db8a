// Pins and garbage collection: a chunk is removed if no pinned or kept object uses it.
#include <stdlib.h>

#include "mesh/store/disk.h"

struct hash_set {
    struct core_hash *hashes;  // sorted once filled
    uint32_t count, capacity;
};

static int by_hash(const void *a, const void *b)
{
    return hash_compare(a, b);
}

static bool set_has(const void *context, const struct core_hash *hash)
{
    const struct hash_set *set = context;
    return set->count && bsearch(hash, set->hashes, set->count, sizeof *hash, by_hash);
}

static enum core_err set_add(struct hash_set *set, const struct core_hash *hashes, uint32_t count)
{
    if (set->capacity - set->count < count) {
        uint32_t room = 2 * set->capacity > set->count + count ? 2 * set->capacity : set->count + count;
        struct core_hash *more = realloc(set->hashes, room * sizeof *more);
        if (!more) return CORE_ERR_NO_MEMORY;
        set->hashes = more;
        set->capacity = room;
    }
    for (uint32_t i = 0; i < count; i++) set->hashes[set->count++] = hashes[i];
    return CORE_ERR_OK;
}

// The chunks of every pinned object but `except` (NULL: of all), and the pins.
static enum core_err reachable(struct store *s, const struct core_hash *except, struct hash_set *chunks,
                               struct hash_set *pins)
{
    *chunks = *pins = (struct hash_set){0};
    struct core_hash *kept;
    uint32_t kept_count;
    enum core_err err = disk_list(s, DISK_PIN, &pins->hashes, &pins->count);
    pins->capacity = pins->count;
    if (!err) err = disk_list(s, DISK_KEPT, &kept, &kept_count);
    if (!err) {
        err = set_add(pins, kept, kept_count);
        free(kept);
    }
    for (uint32_t i = 0; !err && i < pins->count; i++) {
        struct object_index index;
        if (except && hash_equal(&pins->hashes[i], except)) continue;
        enum core_err opened = object_open_any(s, &pins->hashes[i], &index);
        // Pinned and not fetched yet, or spoilt: it names nothing. Any other error must not cost a chunk.
        if (opened == CORE_ERR_NOT_FOUND || opened == CORE_ERR_VERIFY_FAILED) continue;
        err = opened ? opened : set_add(chunks, index.chunks, index.chunk_count);
        object_index_free(&index);
    }
    if (chunks->count) qsort(chunks->hashes, chunks->count, sizeof *chunks->hashes, by_hash);
    if (pins->count) qsort(pins->hashes, pins->count, sizeof *pins->hashes, by_hash);
    if (err) {
        free(chunks->hashes);
        free(pins->hashes);
        *chunks = *pins = (struct hash_set){0};
    }
    return err;
}

enum core_err object_pin(struct store *s, const struct core_hash *root)
{
    if (disk_has(s, DISK_PIN, root)) return CORE_ERR_OK;
    return disk_write(s, DISK_PIN, root, "", 0);
}

static enum core_err object_unpin(struct store *s, const struct core_hash *root)
{
    return disk_remove(s, DISK_PIN, root);
}

bool object_pinned(struct store *s, const struct core_hash *root)
{
    return disk_has(s, DISK_PIN, root) || disk_has(s, DISK_KEPT, root);
}

enum core_err object_keep(struct store *s, const struct core_hash *root)
{
    if (disk_has(s, DISK_KEPT, root)) return CORE_ERR_OK;
    return disk_write(s, DISK_KEPT, root, "", 0);
}

enum core_err object_let_go(struct store *s, const struct core_hash *root)
{
    if (object_is_held(s, root)) return CORE_ERR_IN_USE;
    enum core_err err = disk_remove(s, DISK_KEPT, root);
    return err || disk_has(s, DISK_PIN, root) ? err : object_remove(s, root);
}

// Removes chunks that aren't in `kept`. The pin is deleted first and the index last: after a crash in between, the next
// removal or collection finds the rest.
static enum core_err remove_chunks(struct store *s, const struct object_index *index, const struct hash_set *kept)
{
    enum core_err err = index->chunk_count ? files_release(s, index, set_has, kept) : CORE_ERR_OK;
    for (uint32_t i = 0; !err && i < index->chunk_count; i++) {
        if (!set_has(kept, &index->chunks[i])) err = store_remove(s, &index->chunks[i]);
    }
    return err;
}

enum core_err object_remove(struct store *s, const struct core_hash *root)
{
    if (disk_has(s, DISK_KEPT, root)) return object_unpin(s, root);
    struct hash_set kept = {0}, pins = {0};
    struct object_index index;
    enum core_err err = object_open_any(s, root, &index);
    const bool here = !err;
    if (err == CORE_ERR_NOT_FOUND || err == CORE_ERR_VERIFY_FAILED) err = CORE_ERR_OK;
    if (here && !uses_drop(&s->uses, &index)) err = reachable(s, root, &kept, &pins);
    if (!err) err = object_unpin(s, root);
    if (!err) err = remove_chunks(s, &index, &kept);
    if (!err) err = disk_remove(s, DISK_OBJECT, root);
    if (err && here) uses_add(&s->uses, &index);
    object_index_free(&index);
    free(kept.hashes);
    free(pins.hashes);
    return err;
}
