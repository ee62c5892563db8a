// A folder of `task run --send`, packed for the task's parts (tools/store/sent_folder.h). A withheld .env file becomes
// a stand-in that fails a part which reads it (node/sandbox/withheld.h). One thread.
#ifndef TOOLS_TASK_TASK_FOLDER_H
#define TOOLS_TASK_TASK_FOLDER_H

#include "core/hash.h"

struct call;

// Packs the folder into a nameless file, since its size comes first in the stream. The caller closes `fd` if it is set.
// `version` changes with the folder's files; it may be NULL. Returns the exit status, after printing an error.
int task_folder_pack(const struct call *call, const char *path, int *fd, struct core_hash *version);

#endif
