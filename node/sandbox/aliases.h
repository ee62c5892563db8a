// Aliases of a file: the other paths at which this machine has it, by symbolic links and bind mounts. Any thread.
#ifndef NODE_SANDBOX_ALIASES_H
#define NODE_SANDBOX_ALIASES_H

#include <limits.h>
#include <stdbool.h>
#include <stddef.h>

struct path_entry {
    char *path;
    const char *what;  // a phrase for messages; static
};

struct path_list {
    struct path_entry *items;
    size_t count;
    bool failed;  // no memory: entries are missing
};

void path_list_add(struct path_list *list, const char *path, const char *what);
void path_list_sort(struct path_list *list);  // a folder comes before all that is inside it
void path_list_free(struct path_list *list);

// As realpath(3), and adds each symbolic link on the way to `links`, by its real path. False: there is no such file.
bool aliases_resolve(const char *path, char real[PATH_MAX], struct path_list *links, const char *what);

struct mount_entry {
    const char *device, *root, *at, *type;
};

struct mount_table {
    char *text;
    struct mount_entry *items;
    size_t count;
};

// Reads this process's mounts. Close it also after a failure.
bool mount_table_open(struct mount_table *table);
void mount_table_close(struct mount_table *table);
// Adds a real path and each other path of the same file; with `pieces`, also mounts of things inside it.
void aliases_add(const struct mount_table *table, const char *real, bool pieces, struct path_list *to,
                 const char *what);
bool aliases_are_same_file(const char *a, const char *b);

#endif
