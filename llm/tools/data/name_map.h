// Records by name, such as a document's styles: a balanced tree, so that no choice of names slows it down. A zeroed one
// is empty. One thread.
#ifndef LLM_TOOLS_DATA_NAME_MAP_H
#define LLM_TOOLS_DATA_NAME_MAP_H

#include <stddef.h>

struct name_map {
    void *root;
    size_t bytes;  // of memory, which the caller limits
};

// The record of `name` among those of one `kind`; NULL: none, or `name` is NULL.
void *name_map_find(const struct name_map *m, char kind, const char *name);
// The same, but adds a zeroed one of `size` bytes if there is none. It stays in its place until the map is freed.
void *name_map_add(struct name_map *m, char kind, const char *name, size_t size);
void name_map_free(struct name_map *m);

#endif
