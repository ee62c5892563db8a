#include "node/job/mount/memory.h"

#include <stdlib.h>
#include <string.h>

#include "core/check.h"
#include "core/warm_frames.h"

void *folder_allocate(size_t size)
{
    void *enough_memory = calloc(1, size ? size : 1);
    check(enough_memory);
    return enough_memory;
}

char *folder_copy_text(const char *text)
{
    const size_t size = strlen(text) + 1;
    return memcpy(folder_allocate(size), text, size);
}

void folder_replace_text(char **text, const char *by)
{
    char *copy = by ? folder_copy_text(by) : NULL;
    free(*text);
    *text = copy;
}

void folder_append(struct writer *growing, const void *data, size_t size)
{
    const bool enough_memory = warm_bytes_add(growing, (struct slice){data, size});
    check(enough_memory);
}

void *folder_tree_find(void *const *tree, const void *key, folder_compare_fn *compare)
{
    void **found = tfind(key, tree, compare);
    return found ? *found : NULL;
}

void folder_tree_add(void **tree, void *item, folder_compare_fn *compare)
{
    void **added = tsearch(item, tree, compare);
    check(added && *added == item);
}

int folder_compare_texts(const void *a, const void *b)
{
    return strcmp(*(char *const *)a, *(char *const *)b);
}

int folder_compare_numbers(const void *a, const void *b)
{
    const uint64_t x = *(const uint64_t *)a, y = *(const uint64_t *)b;
    return (x > y) - (x < y);
}
