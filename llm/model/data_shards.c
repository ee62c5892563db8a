#include "llm/model/data_shards.h"

#include <string.h>
#include <sys/param.h>

#include "core/check.h"
#include "runs/train/update/epoch_order.h"

enum {
    STRIDE_BITS = 16,
    WIDTH_LEAST = 4,
    // Windows are drawn at random, so a run passes over more text than it reads. At 4 times as much, an eighth of the
    // draws are repetitions, and at 2 times a fifth.
    PASSED_USUAL = 4,
    PASSED_LEAST = 2,
};

static const uint8_t mark[16] = "mycel shards v1";

void data_shards_plan(struct data_shards *shards, uint64_t round_bytes)
{
    const uint64_t width = MAX(howmany(PASSED_LEAST * round_bytes, DATA_SHARD_BYTES), WIDTH_LEAST);
    const uint64_t stride = howmany(PASSED_USUAL * round_bytes, DATA_SHARD_BYTES >> STRIDE_BITS);
    shards->width = (uint32_t)MIN(MIN(width, DATA_SHARDS_WIDTH_MAX), shards->count);
    shards->stride = (uint32_t)MIN(MAX(stride, 1), (uint64_t)shards->width << STRIDE_BITS);
}

bool data_shards_are_sound(const struct data_shards *shards)
{
    const bool has_width = shards->width && shards->width <= MIN(shards->count, DATA_SHARDS_WIDTH_MAX);
    const bool has_size =
        shards->count <= DATA_SHARDS_MAX && shards->bytes <= (uint64_t)shards->count * DATA_SHARD_LIMIT;
    return has_width && has_size && shards->stride && shards->stride <= shards->width << STRIDE_BITS;
}

uint64_t data_shards_first(const struct data_shards *shards, uint64_t round)
{
    return round * shards->stride >> STRIDE_BITS;
}

uint64_t data_shards_end(const struct data_shards *shards, uint64_t round)
{
    return MAX(data_shards_first(shards, round + 1), data_shards_first(shards, round) + 1) + shards->width;
}

uint64_t data_shards_last_round(const struct data_shards *shards, uint64_t position)
{
    return (((position + 1) << STRIDE_BITS) - 1) / shards->stride;
}

uint32_t data_shards_index(const struct data_shards *shards, uint64_t seed, uint64_t position)
{
    return epoch_window(seed, shards->count, (uint32_t)position);
}

uint64_t data_shards_kept_bytes(const struct data_shards *shards)
{
    const uint64_t count = shards->width + howmany(shards->stride, 1 << STRIDE_BITS) + 1;
    return MIN(count * DATA_SHARD_BYTES, shards->bytes) + (uint64_t)shards->count * CORE_HASH_SIZE +
           DATA_SHARDS_HELD_OUT;
}

uint64_t data_shards_round_bytes(const struct data_shards *shards)
{
    return (uint64_t)shards->stride * (DATA_SHARD_BYTES >> STRIDE_BITS);
}

void data_shards_write_head(struct writer *w, uint64_t bytes)
{
    write_bytes(w, mark, sizeof mark);
    write_u64(w, bytes);
}

bool data_shards_read(struct slice list, struct data_shards *out)
{
    if (list.size <= DATA_SHARDS_HEAD || memcmp(list.data, mark, sizeof mark) != 0) return false;
    const size_t roots = list.size - DATA_SHARDS_HEAD;
    if (roots % CORE_HASH_SIZE || roots / CORE_HASH_SIZE > DATA_SHARDS_MAX) return false;
    struct reader r = reader_over(list.data + sizeof mark, sizeof out->bytes);
    *out = (struct data_shards){.count = (uint32_t)(roots / CORE_HASH_SIZE), .bytes = read_u64(&r)};
    return true;
}

struct core_hash data_shards_root(struct slice list, uint32_t index)
{
    struct core_hash root;
    const size_t at = DATA_SHARDS_HEAD + (size_t)index * CORE_HASH_SIZE;
    check(at + CORE_HASH_SIZE <= list.size);
    memcpy(root.bytes, list.data + at, CORE_HASH_SIZE);
    return root;
}
