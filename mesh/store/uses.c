#include "mesh/store/uses.h"

#include <stdlib.h>

#include "mesh/store/disk.h"

void uses_close(struct uses *u)
{
    free(u->chunks);
    free(u->roots);
    free(u->unread);
    table_close(&u->by_chunk);
    table_close(&u->by_root);
    *u = (struct uses){0};
}

static void lose(struct uses *u)
{
    uses_close(u);
    u->state = USES_LOST;
}

static bool grow(void **array, uint32_t *room, uint32_t count, size_t element)
{
    if (count < *room) return true;
    const uint32_t more = *room ? 2 * *room : 256;
    void *grown = realloc(*array, more * element);
    if (!grown) return false;
    *array = grown;
    *room = more;
    return true;
}

static bool add_root(struct uses *u, const struct core_hash *root)
{
    void *roots = u->roots;
    const bool fits = grow(&roots, &u->root_room, u->root_count, sizeof *u->roots);
    u->roots = roots;
    if (!fits) return false;
    u->roots[u->root_count] = *root;
    return table_enter(&u->by_root, u->roots, sizeof *u->roots, u->root_count++);
}

static bool add_chunk(struct uses *u, const struct core_hash *hash)
{
    const int64_t found = table_find(&u->by_chunk, u->chunks, sizeof *u->chunks, hash);
    if (found >= 0) {
        u->chunks[found].times++;
        return true;
    }
    void *chunks = u->chunks;
    const bool fits = grow(&chunks, &u->chunk_room, u->chunk_count, sizeof *u->chunks);
    u->chunks = chunks;
    if (!fits) return false;
    u->chunks[u->chunk_count] = (struct used_chunk){*hash, 1};
    return table_enter(&u->by_chunk, u->chunks, sizeof *u->chunks, u->chunk_count++);
}

void uses_add(struct uses *u, const struct object_index *index)
{
    if (u->state == USES_LOST || table_find(&u->by_root, u->roots, sizeof *u->roots, &index->root) >= 0) return;
    bool good = add_root(u, &index->root);
    for (uint32_t i = 0; good && i < index->chunk_count; i++) good = add_chunk(u, &index->chunks[i]);
    if (!good) lose(u);
}

// The last element takes the place of one that goes.
static void drop_chunk(struct uses *u, uint32_t number)
{
    const uint32_t last = --u->chunk_count;
    table_remove(&u->by_chunk, u->chunks, sizeof *u->chunks, number);
    if (number == last) return;
    table_moved(&u->by_chunk, u->chunks, sizeof *u->chunks, last, number);
    u->chunks[number] = u->chunks[last];
}

static void drop_root(struct uses *u, uint32_t number)
{
    const uint32_t last = --u->root_count;
    table_remove(&u->by_root, u->roots, sizeof *u->roots, number);
    if (number == last) return;
    table_moved(&u->by_root, u->roots, sizeof *u->roots, last, number);
    u->roots[number] = u->roots[last];
}

bool uses_drop(struct uses *u, const struct object_index *index)
{
    const int64_t root = table_find(&u->by_root, u->roots, sizeof *u->roots, &index->root);
    if (root < 0) return false;
    drop_root(u, (uint32_t)root);
    bool alone = u->state == USES_KNOWN;
    for (uint32_t i = 0; i < index->chunk_count; i++) {
        const int64_t found = table_find(&u->by_chunk, u->chunks, sizeof *u->chunks, &index->chunks[i]);
        if (found >= 0 && --u->chunks[found].times == 0) drop_chunk(u, (uint32_t)found);
    }
    for (uint32_t i = 0; alone && i < index->chunk_count; i++)
        alone = table_find(&u->by_chunk, u->chunks, sizeof *u->chunks, &index->chunks[i]) < 0;
    return alone;
}

bool store_learn(struct store *s, uint32_t count)
{
    struct uses *u = &s->uses;
    if (u->state == USES_UNKNOWN) {
        if (disk_list(s, DISK_OBJECT, &u->unread, &u->unread_count)) return false;  // tried again the next time
        u->state = USES_READING;
    }
    for (; u->state == USES_READING && u->unread_count && count; count--) {
        struct object_index index;
        const enum core_err err = object_open_any(s, &u->unread[--u->unread_count], &index);
        if (!err) uses_add(u, &index);
        if (err && err != CORE_ERR_NOT_FOUND && err != CORE_ERR_VERIFY_FAILED) lose(u);
        object_index_free(&index);
    }
    if (u->state != USES_READING) return false;
    if (u->unread_count) return true;
    free(u->unread);
    u->unread = NULL;
    u->state = USES_KNOWN;
    return false;
}
