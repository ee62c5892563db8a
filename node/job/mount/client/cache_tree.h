// The tree of a cache's files and folders (cache.h), by their ids. It lets a folder's listing show which cached files
// were deleted between two jobs. An item lasts while it has a block, a pin or a child.
#ifndef NODE_JOB_MOUNT_CLIENT_CACHE_TREE_H
#define NODE_JOB_MOUNT_CLIENT_CACHE_TREE_H

#include <sys/queue.h>

#include "core/bytes.h"

struct cache_item {
    uint64_t id;
    struct cache_item *parent;  // NULL: it is a mount, or its folder is unknown
    LIST_HEAD(, cache_item) children;
    LIST_ENTRY(cache_item) sibling;
    LIST_HEAD(, cache_block) blocks;
    uint32_t pins;
    uint64_t sweep;  // the number of the latest one that has confirmed it
};

struct cache_tree {
    void *by_id;
    int file;  // a descriptor of the pairs on the disk; -1: none
    uint64_t file_bytes;
};

struct cache_item *cache_tree_find(const struct cache_tree *t, uint64_t id);  // NULL: there is none
struct cache_item *cache_tree_find_or_add(struct cache_tree *t, uint64_t id);
// Frees the item if nothing keeps it, and then the folders above it likewise.
void cache_tree_prune(struct cache_tree *t, struct cache_item *item);
bool cache_tree_set_parent(struct cache_tree *t, uint64_t id, uint64_t parent_id);  // as folder_cache_set_parent
// Links the present items to their folders, and writes the file anew without the other pairs.
void cache_tree_load(struct cache_tree *t, int folder);
void cache_tree_close(struct cache_tree *t);

#endif
