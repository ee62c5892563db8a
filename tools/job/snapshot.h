// A job's code in `job ls ID`: its commit, and the files that differ from its snapshot (node/job/mount/snapshot.h).
#ifndef TOOLS_JOB_SNAPSHOT_H
#define TOOLS_JOB_SNAPSHOT_H

#include <jansson.h>

// Adds `changed` and `thawed` to the row, each a list of paths, if the folder `snapshot` has a manifest. For an ended
// job, the folder `record` has the changes that it has started with.
void job_snapshot_describe(json_t *row, const char *snapshot, const char *record);
// Prints these lists, and the row's `commit`, `dirty` and `frozen`. `print` gets an empty text for a missing fact.
void job_snapshot_print(const json_t *row, void (*print)(const char *label, const char *text));

#endif
