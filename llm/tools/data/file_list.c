#include "llm/tools/data/file_list.h"

#include <string.h>

static const char *base_of(const char *path)
{
    const char *slash = strrchr(path, '/');
    return slash && slash[1] ? slash + 1 : path;
}

// Where the folders begin that tell a file from the others: below the named folder, or with that one if there are
// several. A file that is named itself has none, unless another one has its name: then from where they differ.
static const char *folders_of(const struct file_list *list, const char *path)
{
    const char *from = base_of(path);
    for (size_t i = 0; i < list->count; i++) {
        const char *word = list->paths[i];
        size_t size = strlen(word);
        while (size && word[size - 1] == '/') size--;
        if (strncmp(word, path, size) == 0 && path[size] == '/') {
            const char *slash = memrchr(path, '/', size);
            from = list->count == 1 ? path + size : slash ? slash : path;
            break;
        }
        size_t same = 0;
        while (word[same] && word[same] == path[same]) same++;
        while (same && path[same - 1] != '/') same--;
        if (strcmp(base_of(word), base_of(path)) == 0 && path + same < from) from = path + same;
    }
    for (size_t dots; from[dots = strspn(from, ".")] == '/';) from += dots + 1;
    return from;
}

void file_list_add(void *context, const char *path, uint64_t end)
{
    struct file_list *list = context;
    const char *base = base_of(path), *folders = folders_of(list, path);
    if (end == list->end) return;  // such as a page of pictures
    json_t *name = json_string(base);
    json_t *folder = folders < base ? json_stringn(folders, (size_t)(base - 1 - folders)) : NULL;
    if (!name) name = json_string("document");  // its name isn't UTF-8
    json_array_append_new(list->files, json_pack("{s:o, s:o*, s:I}", "name", name, "folder", folder, "bytes",
                                                 (json_int_t)(end - list->end)));
    list->end = end;
}
