// A steward's archive of a run: it reads each decision once after a start, leases the objects that the run's record
// needs for good, and fetches those that it lacks, one at a time. Those are the decided lists and steps, and the model
// of every ARCHIVE_MODEL_ROUNDS-th round, from which any other follows by a few steps. Loop's thread.
#ifndef LLM_NODE_PUBLIC_ARCHIVE_H
#define LLM_NODE_PUBLIC_ARCHIVE_H

#include "llm/node/public/public_runs.h"

enum { ARCHIVE_MODEL_ROUNDS = 32 };

// Goes on for a bounded time. Call it once a second, when a round begins, and at once while `archive.is_behind`.
void public_archive_advance(struct public_run *run);

#endif
