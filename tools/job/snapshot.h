// A job's snapshot (node/job/mount/snapshot.h) in the command line: the commit and the changed files for `job ls ID`,
// and a sweep's words for its planner, which freezes the files that they name.
#ifndef TOOLS_JOB_SNAPSHOT_H
#define TOOLS_JOB_SNAPSHOT_H

#include <jansson.h>
#include <stdbool.h>

#include "core/bytes.h"

// The different words of a sweep's jobs. It starts zeroed.
struct job_words {
    json_t *seen;
    struct writer texts;  // For each word: the short flag before it or "", and the word. Each has a zero at its end.
};

void job_words_add(struct job_words *w, const char *const *words);  // They end with NULL.
// Writes them into the open folder of a record, unless there are none, and frees them. False with errno.
bool job_words_save(struct job_words *w, int record);

// Adds `changed` and `thawed` to the row, each a list of paths, if the folder `snapshot` has a manifest. For an ended
// job, the folder `record` has the changes that it has started with.
void job_snapshot_describe(json_t *row, const char *snapshot, const char *record);
// Prints these lists, and the row's `commit`, `dirty` and `frozen`. `print` gets an empty text for a missing fact.
void job_snapshot_print(const json_t *row, void (*print)(const char *label, const char *text));

#endif
