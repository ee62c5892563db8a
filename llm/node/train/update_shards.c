#include "llm/node/train/update_shards.h"

#include "gossip/reduce/sum.h"
#include "gossip/reduce/tree.h"

enum core_err update_shards_cut(const struct run_spec *spec, const struct work_train *work, const int8_t *update,
                                struct buffer_pool *slabs, struct blob **shards, struct core_hash *hashes)
{
    const uint32_t bits = sum_bits_of(run_spec_wire_bits(spec), 1);
    for (uint32_t s = 0; s < work->shards; s++) {
        uint64_t first, count = tree_shard_range(work->elements, work->shards, s, &first);
        shards[s] = blob_new(sum_bytes(bits, count), slabs);
        if (!shards[s]) return CORE_ERR_NO_MEMORY;
        sum_pack(shards[s]->data, bits, update + first, count);
        hashes[s] = hash_bytes(shards[s]->data, sum_bytes(bits, count));
    }
    return CORE_ERR_OK;
}

enum core_err update_shards_put(struct blobs *blobs, const struct work_train *work, struct blob **shards)
{
    enum core_err err = CORE_ERR_OK;
    for (uint32_t s = 0; s < work->shards; s++) {
        const struct blob_key key = {.run = work->run,
                                     .round = work->round,
                                     .attempt = work->attempt,
                                     .kind = BLOB_CONTRIBUTION,
                                     .shard = s,
                                     .slot = work->slot};
        if (blobs_put(blobs, &key, shards[s])) err = CORE_ERR_NO_MEMORY;
        shards[s] = NULL;
    }
    return err;
}
