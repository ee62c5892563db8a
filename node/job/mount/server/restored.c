// Restored paths: those that an earlier attempt's unfinished files have left again. A restart that writes on in such a
// file continues an older run's rows, or none, and its own earlier rows are in the kept folder.
#include <fcntl.h>
#include <stdlib.h>

#include "node/job/mount/server/state.h"

struct restored {
    char *path;
    struct folder_entry entry;  // at the attempt's start; all zero: the path has no file
};

void folder_server_guard_restored(struct folder_server *s, const char *path)
{
    if (folder_tree_find(&s->restored, &path, folder_compare_texts)) return;
    struct restored *item = folder_allocate(sizeof *item);
    item->path = folder_copy_text(path);
    (void)folder_entry_stat(AT_FDCWD, item->path, &item->entry);
    folder_tree_add(&s->restored, item, folder_compare_texts);
}

bool folder_is_restored(const struct folder_server *s, const char *path, const struct folder_entry *found)
{
    const struct restored *item = folder_tree_find(&s->restored, &path, folder_compare_texts);
    if (!item || item->entry.id != found->id) return false;
    return item->entry.size == found->size && item->entry.mtime_ns == found->mtime_ns;
}

static void free_item(void *item)
{
    free(((struct restored *)item)->path);
    free(item);
}

void folder_restored_free(struct folder_server *s)
{
    tdestroy(s->restored, free_item);
}
