// A list of shards that the input changes, and a way through it that the input chooses: a sound one stays within the
// list, and within the bytes that a trainer is said to keep.
#include <sys/param.h>

#include "core/check.h"
#include "fuzz/input.h"
#include "llm/model/data_shards.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    enum { COUNT = 9, ROUNDS_MOST = 1 << 24 };
    uint8_t bytes[DATA_SHARDS_HEAD + 100 * CORE_HASH_SIZE] = {0};
    struct reader in = reader_over(data, size);
    struct writer w = writer_over(bytes, sizeof bytes);
    struct data_shards shards;
    data_shards_write_head(&w, input_number(&in, COUNT * DATA_SHARD_BYTES));
    const struct slice list = {bytes, input_spoil(&in, bytes, w.size + COUNT * CORE_HASH_SIZE, sizeof bytes)};
    const bool is_list = data_shards_read(list, &shards);
    check(is_list || size);
    if (!is_list) return 0;
    check(list.size == DATA_SHARDS_HEAD + (size_t)shards.count * CORE_HASH_SIZE);
    data_shards_plan(&shards, input_number(&in, 1 << 20) % (UINT64_C(1) << 48));
    check(data_shards_are_sound(&shards) || shards.bytes > (uint64_t)shards.count * DATA_SHARD_LIMIT);
    shards.width = (uint32_t)input_number(&in, shards.width);
    shards.stride = (uint32_t)input_number(&in, shards.stride);
    if (!data_shards_are_sound(&shards)) return 0;
    const uint64_t round = input_number(&in, 0) % ROUNDS_MOST;
    const uint64_t seed = input_number(&in, 0);
    const uint64_t first = data_shards_first(&shards, round);
    const uint64_t end = data_shards_end(&shards, round);
    check(end >= data_shards_first(&shards, round + 1) + shards.width);
    check(MIN((end - first + 1) * DATA_SHARD_BYTES, shards.bytes) <= data_shards_kept_bytes(&shards));
    check(!first || data_shards_last_round(&shards, first - 1) < round);
    for (uint64_t position = first; position < end; position++) {
        check(data_shards_last_round(&shards, position) >= round);
        (void)data_shards_root(list, data_shards_index(&shards, seed, position));
    }
    return 0;
}
