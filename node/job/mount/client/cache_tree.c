#include "node/job/mount/client/cache_tree.h"

#include <fcntl.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#include "core/file.h"
#include "node/job/mount/memory.h"

enum { PAIR_SIZE = 16, DEPTH_MAX = 2048, FILE_BYTES_MAX = 1 << 30 };

struct cache_item *cache_tree_find(const struct cache_tree *t, uint64_t id)
{
    return folder_tree_find(&t->by_id, &id, folder_compare_numbers);
}

struct cache_item *cache_tree_find_or_add(struct cache_tree *t, uint64_t id)
{
    struct cache_item *item = cache_tree_find(t, id);
    if (item) return item;
    item = folder_allocate(sizeof *item);
    item->id = id;
    folder_tree_add(&t->by_id, item, folder_compare_numbers);
    return item;
}

static bool is_kept(const struct cache_item *item)
{
    return item->pins || !LIST_EMPTY(&item->blocks) || !LIST_EMPTY(&item->children);
}

void cache_tree_prune(struct cache_tree *t, struct cache_item *item)
{
    while (item && !is_kept(item)) {
        struct cache_item *parent = item->parent;
        if (parent) LIST_REMOVE(item, sibling);
        (void)tdelete(item, &t->by_id, folder_compare_numbers);
        free(item);
        item = parent;
    }
}

// Stale pairs, or a damaged file, could close a circle.
static bool may_hold(const struct cache_tree *t, uint64_t parent_id, const struct cache_item *item)
{
    const struct cache_item *above = cache_tree_find(t, parent_id);
    for (int depth = 0; above && above != item && depth < DEPTH_MAX; depth++) above = above->parent;
    return !above;
}

// Returns the item's former folder in `left`, which the caller may prune. False: nothing has changed.
static bool attach(struct cache_tree *t, struct cache_item *item, uint64_t parent_id, struct cache_item **left)
{
    *left = item->parent;
    if ((item->parent && item->parent->id == parent_id) || !may_hold(t, parent_id, item)) return false;
    if (item->parent) LIST_REMOVE(item, sibling);
    item->parent = cache_tree_find_or_add(t, parent_id);
    LIST_INSERT_HEAD(&item->parent->children, item, sibling);
    return true;
}

static void write_pair(struct writer *growing, const struct cache_item *item)
{
    uint8_t pair[PAIR_SIZE];
    struct writer w = writer_over(pair, sizeof pair);
    write_u64(&w, item->id);
    write_u64(&w, item->parent->id);
    folder_append(growing, pair, sizeof pair);
}

static void append_pairs(struct cache_tree *t, struct writer *pairs)
{
    if (pairs->size && !file_write_at(t->file, (struct slice){pairs->data, pairs->size}, t->file_bytes))
        t->file_bytes += pairs->size;
    free(pairs->data);
}

bool cache_tree_set_parent(struct cache_tree *t, uint64_t id, uint64_t parent_id)
{
    struct writer pairs = {0};
    struct cache_item *item = cache_tree_find(t, id), *left;
    if (!item || !attach(t, item, parent_id, &left)) return false;
    cache_tree_prune(t, left);
    write_pair(&pairs, item);
    append_pairs(t, &pairs);
    return true;
}

// ---- its life ----

// It is empty if the file can't be read.
static struct writer read_pairs(int file)
{
    struct stat st;
    if (fstat(file, &st) || st.st_size < PAIR_SIZE || st.st_size > FILE_BYTES_MAX) return (struct writer){0};
    struct writer pairs = {.size = (size_t)st.st_size / PAIR_SIZE * PAIR_SIZE};
    pairs.data = folder_allocate(pairs.size);
    if (file_read_at(file, pairs.data, pairs.size, 0)) pairs.size = 0;
    return pairs;
}

void cache_tree_load(struct cache_tree *t, int folder)
{
    enum { WRITTEN = 1 };
    struct writer kept = {0};
    struct cache_item *left;
    t->file = openat(folder, "parents", O_RDWR | O_CREAT | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC, 0600);
    const struct writer pairs = read_pairs(t->file);
    for (struct reader r = reader_over(pairs.data, pairs.size); r.at < r.size;) {
        struct cache_item *item = cache_tree_find_or_add(t, read_u64(&r));
        (void)attach(t, item, read_u64(&r), &left);
    }
    for (struct reader r = reader_over(pairs.data, pairs.size); r.at < r.size;)
        cache_tree_prune(t, cache_tree_find(t, read_u64(&r)));
    for (struct reader r = reader_over(pairs.data, pairs.size); r.at < r.size;) {
        struct cache_item *item = cache_tree_find(t, read_u64(&r));
        if (!item || !item->parent || item->sweep == WRITTEN) continue;
        item->sweep = WRITTEN;
        write_pair(&kept, item);
    }
    free(pairs.data);
    (void)!ftruncate(t->file, 0);
    append_pairs(t, &kept);
}

void cache_tree_close(struct cache_tree *t)
{
    tdestroy(t->by_id, free);
    if (t->file >= 0) close(t->file);
}
