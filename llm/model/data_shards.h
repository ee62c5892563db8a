// Data shards: the training part of a corpus that is larger than a trainer's disk, as objects of one part. The dataset
// then has their list as its first part. All trainers of a round read the same few shards, as one text. The shards
// stand in an order that follows from the seed, and each round moves on in it. Pure; any thread.
#ifndef LLM_MODEL_DATA_SHARDS_H
#define LLM_MODEL_DATA_SHARDS_H

#include "core/bytes.h"
#include "core/hash.h"

enum {
    DATA_SHARD_BYTES = 16 << 20,  // the last one takes the rest, too
    DATA_SHARD_LIMIT = 2 * DATA_SHARD_BYTES,
    DATA_SHARDS_LEAST = 8,  // a smaller training part stays whole
    DATA_SHARDS_MAX = 1 << 20,
    DATA_SHARDS_WIDTH_MAX = 64,
    DATA_SHARDS_HELD_OUT = 4 << 20,  // bytes of the held-out part, at most
    DATA_SHARDS_HEAD = 24,           // bytes of a list before its roots
};

// A run's way through the shards.
struct data_shards {
    uint32_t count;   // 0: the dataset is whole
    uint32_t width;   // shards that a round reads
    uint32_t stride;  // shards that the next round moves on, in units of 2^-16
    uint64_t bytes;   // in all of them
};

// For rounds whose trainers together read so many bytes.
void data_shards_plan(struct data_shards *shards, uint64_t round_bytes);
bool data_shards_are_sound(const struct data_shards *shards);

// A round reads the shards at `width` positions from this one on.
uint64_t data_shards_first(const struct data_shards *shards, uint64_t round);
// The position after those that a trainer fetches ahead in that round.
uint64_t data_shards_end(const struct data_shards *shards, uint64_t round);
// The last round that reads this position, or for which it is fetched.
uint64_t data_shards_last_round(const struct data_shards *shards, uint64_t position);
uint32_t data_shards_index(const struct data_shards *shards, uint64_t seed, uint64_t position);
// Bytes that a trainer keeps at most, with the list and the held-out part.
uint64_t data_shards_kept_bytes(const struct data_shards *shards);
uint64_t data_shards_round_bytes(const struct data_shards *shards);  // that it fetches in a round, on average

// A list is a mark, the u64 `bytes`, and the roots.
void data_shards_write_head(struct writer *w, uint64_t bytes);
// Gets `count` and `bytes`. False: it is no list.
bool data_shards_read(struct slice list, struct data_shards *out);
struct core_hash data_shards_root(struct slice list, uint32_t index);

#endif
