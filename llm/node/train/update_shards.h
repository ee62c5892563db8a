// The shards of a trainer's update as blobs (struct work_train), and its residuals as files of the run, which other
// members fetch by their roots. The files go with the other files of their round.
#ifndef LLM_NODE_TRAIN_UPDATE_SHARDS_H
#define LLM_NODE_TRAIN_UPDATE_SHARDS_H

#include "runs/train/update_code.h"
#include "node/blobs.h"
#include "node/parts.h"

struct update_shards {
    struct buffer_pool *slabs;  // memory that peers of this host can read; NULL: not needed
    struct blob *blobs[TREE_SHARD_MAX];
    struct core_hash hashes[TREE_SHARD_MAX];  // for the commit
};

// Makes them, and writes a new residual to the disk. The caller releases them, also after an error. Any thread.
CORE_MUST_USE enum core_err update_shards_cut(const struct work_parts *p, const struct run_spec *spec,
                                              const struct work_train *work, const int8_t *update,
                                              struct update_shards *shards);
// Moves them into the blob store, offers the residual, and writes their hashes into the result. Loop's thread.
CORE_MUST_USE enum core_err update_shards_put(const struct work_parts *p, const struct run_spec *spec,
                                              const struct work_train *work, struct update_shards *shards,
                                              struct work_result *result);
void update_shards_release(struct update_shards *shards);

// The work's residual, which the caller frees. NULL: there is none, or it is missing or damaged. Any thread.
int8_t *update_shards_load_residual(const struct work_parts *p, const struct run_spec *spec,
                                    const struct work_train *work);
// Must the work's residual be fetched into the store before update_shards_digest? Loop's thread.
bool update_shards_lack_residual(const struct work_parts *p, const struct work_train *work);
// Computes the commit_digest of a repeated unit; zero: its residual isn't here. NO_MEMORY. Any thread.
CORE_MUST_USE enum core_err update_shards_digest(const struct work_parts *p, const struct run_spec *spec,
                                                 const struct work_train *work, const int8_t *update,
                                                 struct core_hash *digest);

#endif
