// The list of a dataset's shards, and a run's way through them.
#include "llm/model/data_shards.h"

#include <stdlib.h>
#include <string.h>

#include "unit_test.h"

enum { MIB = 1 << 20, ONE = 1 << 16 };  // ONE: a stride of one shard
#define GB UINT64_C(1000000000)

static struct data_shards planned(uint64_t bytes, uint64_t round_bytes)
{
    struct data_shards shards = {.count = (uint32_t)(bytes / DATA_SHARD_BYTES), .bytes = bytes};
    data_shards_plan(&shards, round_bytes);
    assert_true(data_shards_are_sound(&shards));
    return shards;
}

static void a_list_has_the_specified_bytes(void **state)
{
    uint8_t bytes[24 + 3 * 32];
    struct writer w = writer_over(bytes, sizeof bytes);
    struct data_shards back;
    data_shards_write_head(&w, UINT64_C(0x0102030405));
    assert_int_equal(w.size, 24);
    assert_memory_equal(bytes, "mycel shards v1\0\5\4\3\2\1\0\0\0", 24);
    for (uint8_t i = 1; i <= 3; i++) write_bytes(&w, (uint8_t[32]){i}, 32);
    for (size_t size = 0; size <= sizeof bytes; size++)
        assert_int_equal(data_shards_read((struct slice){bytes, size}, &back), size == 56 || size == 88 || size == 120);
    assert_true(back.count == 3 && back.bytes == UINT64_C(0x0102030405));
    for (uint32_t i = 0; i < 3; i++)
        assert_int_equal(data_shards_root((struct slice){bytes, sizeof bytes}, i).bytes[0], i + 1);
    bytes[14] = '2';
    assert_false(data_shards_read((struct slice){bytes, sizeof bytes}, &back));
}

static void a_list_has_a_limit(void **state)
{
    const size_t size = DATA_SHARDS_HEAD + (size_t)DATA_SHARDS_MAX * CORE_HASH_SIZE;
    struct writer w = writer_over(calloc(1, size + CORE_HASH_SIZE), DATA_SHARDS_HEAD);
    struct data_shards back;
    data_shards_write_head(&w, 1);
    assert_true(data_shards_read((struct slice){w.data, size}, &back));
    assert_false(data_shards_read((struct slice){w.data, size + CORE_HASH_SIZE}, &back));
    free(w.data);
}

static void unsound_ways_are_refused(void **state)
{
    static const struct data_shards ways[] = {
        {8, 0, ONE, MIB},
        {8, 9, ONE, MIB},
        {100, DATA_SHARDS_WIDTH_MAX + 1, ONE, MIB},
        {8, 4, 0, MIB},
        {8, 4, 4 * ONE + 1, MIB},  // it would pass over shards
        {8, 4, ONE, 8 * 32 * MIB + 1},
        {DATA_SHARDS_MAX + 1, 4, ONE, MIB},
    };
    assert_true(data_shards_are_sound(&(struct data_shards){8, 4, 4 * ONE, 8 * 32 * MIB}));
    for (size_t i = 0; i < sizeof ways / sizeof *ways; i++) assert_false(data_shards_are_sound(&ways[i]));
}

static void each_pass_has_every_shard_once_in_the_seeds_order(void **state)
{
    enum { COUNT = 37 };
    const struct data_shards shards = planned((uint64_t)COUNT * DATA_SHARD_BYTES, MIB);
    uint32_t same_as_next_pass = 0;
    uint32_t same_as_other_seed = 0;
    uint32_t seen[COUNT] = {0};
    for (uint32_t position = 0; position < 3 * COUNT; position++) {
        const uint32_t index = data_shards_index(&shards, 5, position);
        assert_true(index < COUNT);
        assert_int_equal(seen[index]++, position / COUNT);
        same_as_next_pass += index == data_shards_index(&shards, 5, position + COUNT);
        same_as_other_seed += index == data_shards_index(&shards, 6, position);
    }
    assert_true(same_as_next_pass < COUNT / 2 && same_as_other_seed < COUNT / 2);  // 3 by chance
}

// A round of 1 MiB passes over 4 MiB, so a trainer fetches one shard in four rounds.
static void the_window_moves_slowly_and_reads_all_positions_alike(void **state)
{
    const struct data_shards shards = planned(2 * GB, MIB);
    uint32_t rounds_of[64 + 4] = {0};
    assert_int_equal(shards.width, 4);
    for (uint64_t round = 0; round < 4 * 64; round++) {
        assert_int_equal(data_shards_first(&shards, round), round / 4);
        for (uint32_t i = 0; i < shards.width; i++) rounds_of[round / 4 + i]++;
    }
    for (uint32_t position = 3; position < 64; position++) {
        assert_int_equal(rounds_of[position], 16);
        assert_int_equal(data_shards_last_round(&shards, position), 4 * position + 3);
    }
}

// A trainer fetches up to data_shards_end, and drops a shard after its last round.
static void a_trainer_has_the_next_rounds_shards_within_its_bound(void **state)
{
    static const uint64_t reads[] = {0, 1, 70000, MIB, 5 * MIB + 1, 16 * MIB, 100 * MIB, 10 * GB};
    for (size_t i = 0; i < sizeof reads / sizeof *reads; i++) {
        const struct data_shards shards = planned(2000 * GB, reads[i]);
        const uint64_t start = i % 2 ? 0 : (1 << 24) - 500;  // the last rounds of the longest run
        uint64_t from = data_shards_first(&shards, start);
        assert_true((uint64_t)shards.width * DATA_SHARD_BYTES >= 2 * reads[i] || shards.width == DATA_SHARDS_WIDTH_MAX);
        for (uint64_t round = start; round < start + 500; round++) {
            const uint64_t end = data_shards_end(&shards, round);
            while (data_shards_last_round(&shards, from) < round) from++;
            assert_int_equal(from, data_shards_first(&shards, round));
            assert_in_range(data_shards_first(&shards, round + 1), from, from + shards.width);
            assert_true(end >= data_shards_first(&shards, round + 1) + shards.width);
            // The last shard of the list can be twice as large.
            const uint64_t kept = (end - from + 1) * DATA_SHARD_BYTES + shards.count * 32 + 4 * MIB;
            assert_true(kept <= data_shards_kept_bytes(&shards));
        }
    }
}

static void a_guest_keeps_200_mb_of_2_gb_or_2_tb(void **state)
{
    for (uint64_t reads = 1024; reads <= 32 * MIB; reads *= 2) {
        const struct data_shards small = planned(2 * GB, reads);
        const struct data_shards large = planned(2000 * GB, reads);
        assert_true(data_shards_kept_bytes(&small) <= GB / 5 && data_shards_kept_bytes(&large) <= GB / 5);
    }
    const struct data_shards least = planned((uint64_t)DATA_SHARDS_LEAST * DATA_SHARD_BYTES, 10 * GB);
    assert_int_equal(least.width, DATA_SHARDS_LEAST);
    assert_true(data_shards_kept_bytes(&least) < least.bytes + 5 * MIB);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_list_has_the_specified_bytes),
        cmocka_unit_test(a_list_has_a_limit),
        cmocka_unit_test(unsound_ways_are_refused),
        cmocka_unit_test(each_pass_has_every_shard_once_in_the_seeds_order),
        cmocka_unit_test(the_window_moves_slowly_and_reads_all_positions_alike),
        cmocka_unit_test(a_trainer_has_the_next_rounds_shards_within_its_bound),
        cmocka_unit_test(a_guest_keeps_200_mb_of_2_gb_or_2_tb),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
