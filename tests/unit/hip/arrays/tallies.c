// Launches with tallies in a simulated world (world.h). The caller compares each tally with that of a serial run.
#include "programs.h"

enum { BLOCKS = ELEMENTS / BLOCK_X + 1 };

// Threads far apart add to the same bins.
static struct shape scatter(uint64_t threads)
{
    return (struct shape){{threads, 1}, {[REPEATS] = 3, [WX] = 1 + below(ELEMENTS - 1), [WR] = 4099, [RX] = 1}};
}

static void open_members(uint64_t seed, uint32_t count, bool is_forced, uint64_t block_ns)
{
    world_open(seed, count, is_forced, ELEMENTS, 0);
    w.recruits = !is_forced;
    for (uint32_t k = 0; k < count; k++) w.members[k].block_ns = block_ns;
    transfer(ARRAY_WRITE, 0, 0, BYTES, 0, 0);
    transfer(ARRAY_WRITE, 1, 0, BYTES, 0, 0);
}

static void tally_and_compare(uint64_t threads)
{
    launch(TALLYING, 0, 1, scatter(threads), MYCEL_CALL_PROGRAM, true);
    read_whole(1);
    run_all();
    assert_string_equal(w.failure, "");
}

static void a_long_launch_shares_its_tally(void **state)
{
    open_members(1, 3, false, 4 * MS);
    tally_and_compare(ELEMENTS);
    assert_int_equal(w.worked_blocks, BLOCKS);
    for (uint32_t k = 0; k < w.count; k++) assert_true(w.members[k].worked_blocks > BLOCKS / 5);
    world_close();
}

// A dense copy from each of the 40 holders would have 40 times the array's size.
static void lists_merge_up_the_tree_and_follow_the_touched_bins(void **state)
{
    open_members(2, 40, true, 0);
    run_all();
    const uint64_t before = w.to_caller;
    launch(TALLYING, 0, 1, (struct shape){{ELEMENTS, 1}, {[REPEATS] = 50, [WR] = 1000, [RX] = 1}}, MYCEL_CALL_PROGRAM,
           false);
    run_all();
    assert_true(w.messages[MESSAGE_TALLY] >= w.count);
    assert_in_range(w.to_caller - before, 1, BYTES / 10);
    read_whole(1);
    run_all();
    world_close();
}

static void audits_leave_a_tally_on_one(void **state)
{
    world_open(3, 4, false, ELEMENTS, 0);
    leader_force_holders(&w.leader, 2, true);
    w.leader.audit_rate = AUDIT_UNIT / 4;
    transfer(ARRAY_WRITE, 0, 0, BYTES, 0, 0);
    tally_and_compare(ELEMENTS);
    assert_int_equal(w.messages[MESSAGE_TALLY], 0);
    world_close();
}

// Members have unequal speeds, come late, and are killed. Other launches give the tallies their layouts.
static void each_block_adds_once_whatever_is_lost(void **state)
{
    uint64_t rollbacks = 0, lists = 0;
    for (uint64_t seed = 0; seed < scaled(50); seed++) {
        if (getenv("MYCEL_SHOW")) print_message("seed %llu\n", (unsigned long long)seed);
        open_members(seed, 2 + seed % 3, seed % 5 == 4, 0);
        w.loss_odds = seed % 2 ? 500 : 0;
        w.wipes = seed % 3 > 0;
        for (struct member *m = w.members; m < w.members + w.count; m++) m->block_ns = below(5) * MS / 2;
        w.members[w.count - 1].away_until_ns = below(3000) * MS;
        for (int loop = 0; loop < 2 && !w.failure[0]; loop++) {
            if (below(2)) launch(PROVEN, 0, 1, random_shape(), 0, false);
            launch(TALLYING, 0, 1, below(3) ? scatter(1 + below(ELEMENTS)) : random_shape(),
                   below(4) ? MYCEL_CALL_PROGRAM : 0, below(2));
            if (!below(3)) leader_request_checkpoint(&w.leader);
            if (below(2)) launch(PROVEN, 1, 2, random_shape(), 0, true);
            if (!below(3)) run_all();
        }
        for (int i = 0; i < ARRAYS && !w.failure[0]; i++) read_whole(i);
        run_all();
        if (w.failure[0]) fail_msg("seed %llu: %s", (unsigned long long)seed, w.failure);
        rollbacks += w.leader.counts.rollbacks;
        lists += w.messages[MESSAGE_TALLY];
        world_close();
    }
    assert_true(rollbacks && lists);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_long_launch_shares_its_tally),
        cmocka_unit_test(lists_merge_up_the_tree_and_follow_the_touched_bins),
        cmocka_unit_test(audits_leave_a_tally_on_one),
        cmocka_unit_test(each_block_adds_once_whatever_is_lost),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
