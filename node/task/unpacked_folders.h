// Cache of unpacked folders: a folder of the store that tasks share, such as the packages of a Python program, is
// fetched and unpacked once. It lies in HOME/tasks/unpacked/HASH until no task has used it for an hour, or until the
// disk is nearly full. Tasks get links to its files, so it can be deleted while they run. The thread `files` of struct
// tasks.
#ifndef NODE_TASK_UNPACKED_FOLDERS_H
#define NODE_TASK_UNPACKED_FOLDERS_H

#include <stdbool.h>

#include "core/hash.h"

// Puts the folder at `path`, which mustn't exist; false: it isn't in the cache. `tasks`: HOME/tasks.
bool unpacked_folder_take(const char *tasks, const struct core_hash *object, const char *path);
// Adds the folder at `path`, as far as the disk allows.
void unpacked_folder_add(const char *tasks, const struct core_hash *object, const char *path);
// Deletes those that weren't used lately, or `all`; also of the caches of kernels (compiler.h).
void unpacked_folders_sweep(const char *tasks, bool all);

#endif
