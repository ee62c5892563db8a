// Transfers of data shards (llm/model/data_shards.h) in a private run. Its starter has pinned them all. Any other
// member fetches those of a round and some ahead, and removes them when the run has passed them. Loop's thread.
#ifndef LLM_NODE_TRAIN_SHARD_FETCH_H
#define LLM_NODE_TRAIN_SHARD_FETCH_H

#include "llm/node/models/runs.h"
#include "node/parts.h"

// It stays the caller's, and must live until `done`.
struct shard_fetch {
    struct work_parts *parts;
    struct core_hash run;
    uint64_t position, end;
    void (*done)(void *context, enum core_err err);  // may be called before shard_fetch_start returns
    void *context;
};

// Fetches the shards that the round reads, if the run has any. The run's text is ready.
void shard_fetch_start(struct shard_fetch *f, struct work_parts *p, const struct local_run *run, uint64_t round,
                       void (*done)(void *context, enum core_err err), void *context);
void shard_fetch_cancel(struct shard_fetch *f);  // accepts a zeroed one; `done` isn't called
// Fetches those that later rounds read.
void shard_fetch_ahead(struct work_parts *p, struct local_run *run, uint64_t round);
// Removes the fetched shards that their run has passed. Call it once a second.
void shard_fetch_sweep(struct work_parts *p);
// These remove a shard, or all of a list as after a crash, but none that is pinned. Any thread.
void shard_fetch_remove(struct shared_store *store, const struct core_hash *root);
void shard_fetch_clear(struct shared_store *store, struct slice list);

#endif
