// The shards of a trainer's update, as blobs (struct work_train).
#ifndef LLM_NODE_TRAIN_UPDATE_SHARDS_H
#define LLM_NODE_TRAIN_UPDATE_SHARDS_H

#include "llm/jobs/train/work.h"
#include "node/blobs.h"

// Makes them and their hashes; `slabs` may be NULL. The caller releases them, also after NO_MEMORY. Any thread.
CORE_MUST_USE enum core_err update_shards_cut(const struct run_spec *spec, const struct work_train *work,
                                              const int8_t *update, struct buffer_pool *slabs, struct blob **shards,
                                              struct core_hash *hashes);
// Moves them into the blob store. Loop's thread.
CORE_MUST_USE enum core_err update_shards_put(struct blobs *blobs, const struct work_train *work, struct blob **shards);

#endif
