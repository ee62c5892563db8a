// The size limit of a run with several members.
#include "runs/train/wire_limit.h"

#include "unit_test.h"
#include "gossip/reduce/sum.h"
#include "gossip/reduce/tree.h"

static bool shards_fit(uint64_t elements, uint32_t members, uint32_t packed)
{
    const uint32_t shards = tree_shard_count(members, elements);
    for (uint32_t shard = 0; shard < shards; shard++) {
        uint64_t first;
        if (sum_bytes(sum_bits_of(packed, members), tree_shard_range(elements, shards, shard, &first)) > 256 << 20)
            return false;
    }
    return true;
}

static void the_limit_is_where_a_shard_outgrows_its_message(void **state)
{
    for (uint32_t packed = 0; packed <= 8; packed += 4)
        for (uint32_t members = 2; members <= RUN_MEMBERS_MAX; members++) {
            const struct run_spec spec = {.steps_most = packed, .hyper.bits = (uint8_t)packed};
            const uint64_t most = wire_limit_elements(&spec, members);
            assert_true(shards_fit(most, members, packed));
            assert_false(shards_fit(most + TREE_SHARD_ALIGN, members, packed));
        }
}

static void a_run_admits_members_only_within_the_limit(void **state)
{
    assert_int_equal(wire_limit_places(&(struct run_spec){.elements = 6800000000}, 1), 1);
    assert_int_equal(wire_limit_places(&(struct run_spec){.elements = 1976000000}, 1), 5);
    assert_int_equal(wire_limit_places(&(struct run_spec){.elements = 1200000000}, 1), RUN_MEMBERS_MAX);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_limit_is_where_a_shard_outgrows_its_message),
        cmocka_unit_test(a_run_admits_members_only_within_the_limit),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
