// The flags of `task run` for a part's reach (runs/task/reach.h): --folder, --network, --env and --workdir.
#ifndef TOOLS_TASK_TASK_REACH_H
#define TOOLS_TASK_TASK_REACH_H

#include <jansson.h>

#include "tools/cli/call.h"
#include "tools/task/task_parts.h"

// clang-format off
#define TASK_REACH_FLAGS                                                                                               \
    {"folder", 0, FLAG_FILE, "DIR[:rw]", "lent folder that parts need; repeatable", true},                             \
    {"workdir", 0, FLAG_FILE, "DIR", "run parts in this lent folder (their own)", false},                              \
    {"env", 0, FLAG_FILE, "NAME[=VALUE]", "variable for the parts (yours); repeatable", true},                         \
    {"network", 0, FLAG_SWITCH, NULL, "parts need the network", false}
// clang-format on

struct reach_flags {
    json_t *fields;  // of the request
    bool *in_place;  // for each part: its file is in one of the folders, and isn't copied; NULL: none is
};

// Reads the flags. Files that stay in place get the names by which a part finds them. Prints the error, and returns the
// exit status. Free it also after an error.
int task_reach_read(struct call *call, struct task_parts *parts, struct reach_flags *out);
void task_reach_free(struct reach_flags *flags);
bool task_reach_is_writable(const struct args *args);  // a folder has :rw
// Writes such a file's size and time to the stream (node/task/inputs.h).
bool task_reach_send(int to, const char *path, const char *name);

#endif
