// Allocation and search trees for the two processes of a mount. A process without memory aborts, which ends its job:
// an error in its place could look like a missing file.
#ifndef NODE_JOB_MOUNT_MEMORY_H
#define NODE_JOB_MOUNT_MEMORY_H

#include <search.h>

#include "core/bytes.h"

typedef int folder_compare_fn(const void *a, const void *b);

void *folder_allocate(size_t size);  // zeroed
char *folder_copy_text(const char *text);
void folder_replace_text(char **text, const char *by);  // `by` may be NULL
void folder_append(struct writer *growing, const void *data, size_t size);

// Trees of tsearch(3).
void *folder_tree_find(void *const *tree, const void *key, folder_compare_fn *compare);  // NULL: there is none
void folder_tree_add(void **tree, void *item, folder_compare_fn *compare);               // its key must be new
int folder_compare_texts(const void *a, const void *b);    // for items that begin with a `char *`
int folder_compare_numbers(const void *a, const void *b);  // for items that begin with a uint64_t

#endif
