#include "llm/tools/data/name_map.h"

#include <search.h>
#include <stdlib.h>
#include <string.h>

#include "core/check.h"

enum { NODE_BYTES = 64 /* of the tree and the allocator */ };

// The record and the name follow in the same allocation.
struct named {
    _Alignas(max_align_t) const char *name;
    char kind;
};

static int by_name(const void *a, const void *b)
{
    const struct named *x = a, *y = b;
    return x->kind != y->kind ? x->kind - y->kind : strcmp(x->name, y->name);
}

void *name_map_find(const struct name_map *m, char kind, const char *name)
{
    const struct named key = {name, kind};
    struct named **found = name ? tfind(&key, &m->root, by_name) : NULL;
    return found ? *found + 1 : NULL;
}

void *name_map_add(struct name_map *m, char kind, const char *name, size_t size)
{
    void *found = name_map_find(m, kind, name);
    if (found || !name) return found;
    const size_t length = strlen(name) + 1;
    struct named *made = calloc(1, sizeof *made + size + length);
    check(made);
    made->name = memcpy((char *)(made + 1) + size, name, length);
    made->kind = kind;
    const void *node = tsearch(made, &m->root, by_name);
    check(node);
    m->bytes += NODE_BYTES + sizeof *made + size + length;
    return made + 1;
}

void name_map_free(struct name_map *m)
{
    tdestroy(m->root, free);
    *m = (struct name_map){0};
}
