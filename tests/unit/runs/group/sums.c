// Which vectors fit: a sum's shards are messages of GROUP_PIECE at most.
#include "runs/group/group_job.h"
#include "unit_test.h"

enum { MIB = 1 << 20 };

// Bytes of the largest shard of a sum by so many members.
static uint64_t largest_shard(uint32_t members, uint64_t elements, uint32_t sum_bytes)
{
    struct tree_plan plan;
    struct tree_member list[REDUCE_SLOTS];
    uint64_t most = 0, first;
    for (uint32_t i = 0; i < members; i++) list[i] = (struct tree_member){.slot = i, .reachable = true};
    assert_int_equal(tree_plan_open(&plan, REDUCE_SLOTS), CORE_ERR_OK);
    assert_int_equal(tree_plan_make(&plan, list, members, elements, &(struct core_hash){{1}}, 1, 0), CORE_ERR_OK);
    for (uint32_t shard = 0; shard < plan.shards; shard++) {
        const uint64_t bytes = tree_shard_range(elements, plan.shards, shard, &first) * sum_bytes;
        if (bytes > most) most = bytes;
    }
    tree_plan_close(&plan);
    return most;
}

static void vectors_of_256_mib_fit_every_group(void **state)
{
    for (uint32_t members = 1; members <= REDUCE_SLOTS; members++) {
        assert_true(largest_shard(members, 64 * MIB, 8) <= GROUP_PIECE);   // i32, whose sums may have 64 bits
        assert_true(largest_shard(members, 128 * MIB, 4) <= GROUP_PIECE);  // f16, above 256 programs
    }
    assert_true(largest_shard(4, 256 * MIB, 4) <= GROUP_PIECE);  // a GiB of f32 fits some ..
    assert_true(largest_shard(3, 256 * MIB, 4) > GROUP_PIECE);   // .. but not others
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(vectors_of_256_mib_fit_every_group)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
