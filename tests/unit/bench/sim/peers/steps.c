// Steps over resident shards in a simulated mesh: what they cost, where shards go, and how they fail.
#include "bench/sim/peers/steps.h"

#include <malloc.h>

#include "sched/steps/steps.h"
#include "unit_test.h"

enum { MIB = 1 << 20 };

static struct sim_steps_report run(struct sim_steps_options o)
{
    struct sim_steps_report report;
    if (!o.width) o.width = 3;
    if (!o.work_bytes) o.work_bytes = 100;
    if (!o.shard_us) o.shard_us = 10000;
    if (!sim_steps_run(&o, &report)) print_error("seed %llu: %s\n", (unsigned long long)o.seed, report.what);
    assert_false(report.failed);
    return report;
}

static void each_shard_counts_once_through_all_faults(void **state)
{
    for (uint64_t seed = 1; seed <= 12; seed++)
        run((struct sim_steps_options){
            .seed = seed, .nodes = 2 * (uint32_t)seed, .shards = 50, .steps = 20, .sites = 3, .faults = true});
}

static void data_travels_once_and_nothing_runs_twice(void **state)
{
    const struct sim_steps_report r =
        run((struct sim_steps_options){.nodes = 7, .shards = 245, .steps = 20, .script = SIM_STEPS_SUMS});
    assert_int_equal(r.outcome, STEPS_OK);
    assert_int_equal(r.fetched, 245);
    assert_int_equal(r.ran, 20 * 245);
    assert_int_equal(r.members, 7);
    assert_in_range(r.step_us, 35 * 10000, 35 * 10000 + 1000);  // no timer lies on the way
    assert_true(r.step_bytes < 10000);
}

static void arguments_cross_to_a_site_once_and_one_sum_comes_back(void **state)
{
    const struct sim_steps_report r = run((struct sim_steps_options){
        .nodes = 8, .shards = 8, .steps = 2, .sites = 2, .width = 150000, .work_bytes = MIB, .script = SIM_STEPS_SUMS});
    assert_int_equal(r.members, 8);
    assert_true(r.value_bytes > 1000000);
    assert_in_range(r.crossed_down, MIB, MIB + 5000);
    assert_in_range(r.crossed_up, r.value_bytes * 9 / 10, r.value_bytes + 5000);
    assert_true(r.step_us < 60000 + 20000);  // one round trip, however many pieces
}

static void a_thousand_peers_answer_through_few(void **state)
{
    const struct sim_steps_report r = run(
        (struct sim_steps_options){.nodes = 1000, .shards = 2000, .steps = 3, .sites = 10, .script = SIM_STEPS_SUMS});
    assert_int_equal(r.members, 1000);
    assert_true(r.leader_messages <= 2 * 3 * 16);  // an order and an answer for each child, on three levels
}

static uint64_t heap(void)
{
    const struct mallinfo2 m = mallinfo2();
    return m.uordblks + m.hblkhd;
}

// With one peer the chain is cut without a copy.
static void memory_is_flat_over_ten_thousand_steps(void **state)
{
    for (uint32_t nodes = 1; nodes <= 3; nodes += 2) {
        const struct sim_steps_report r = run((struct sim_steps_options){
            .nodes = nodes, .shards = 6, .steps = 10000, .shard_us = 500, .script = SIM_STEPS_CHAIN, .heap = heap});
        assert_int_equal(r.outcome, STEPS_OK);
        assert_true(r.heap_late <= r.heap_early + r.heap_early / 50);
        assert_true(r.step_us <= 6 * 500 / nodes + 500);
        assert_true(r.most_held <= 6 * 20);
    }
}

static void a_copy_bounds_the_repair_of_a_chain(void **state)
{
    // A step takes 4 s, so an anchor is at most 8 steps back; without one the crash would repeat 57 steps of 4 shards.
    const struct sim_steps_report r = run((struct sim_steps_options){.nodes = 4,
                                                                     .shards = 16,
                                                                     .steps = 60,
                                                                     .shard_us = 1000000,
                                                                     .script = SIM_STEPS_CHAIN,
                                                                     .trouble = SIM_STEPS_CRASH});
    assert_int_equal(r.outcome, STEPS_OK);
    assert_in_range(r.ran, 60 * 16, 60 * 16 + 8 * 4);
}

static void a_newcomer_gets_its_share(void **state)
{
    const struct sim_steps_report r = run((struct sim_steps_options){
        .nodes = 4, .shards = 60, .steps = 10, .script = SIM_STEPS_SUMS, .trouble = SIM_STEPS_JOINER});
    assert_int_equal(r.members, 4);
    assert_int_equal(r.fetched, 60 + 15);
    assert_true(r.step_us < 16 * 10000);
}

static void shares_follow_speed(void **state)
{
    // Peer 1 does 10 of 13 parts. In equal shares 130 shards would take 330 ms, at best 100 ms.
    struct sim_steps_options o = {.nodes = 4, .shards = 130, .steps = 10, .fast = 10, .script = SIM_STEPS_SUMS};
    assert_true(run(o).step_us < 110000);
    // Parts are dealt out, so that the first step is short already.
    o.steps = 1;
    o.script = SIM_STEPS_PARTS;
    const struct sim_steps_report r = run(o);
    assert_int_equal(r.ran, 130);
    assert_true(r.step_us < 200000);
}

static void too_much_data_is_refused_before_it_is_sent(void **state)
{
    struct sim_steps_options o = {.nodes = 3, .shards = 31, .steps = 2, .memory = 10 * MIB, .script = SIM_STEPS_SUMS};
    const struct sim_steps_report r = run(o);
    assert_int_equal(r.outcome, STEPS_FULL);
    assert_int_equal(r.needed, 31 * MIB);
    assert_int_equal(r.available, 30 * MIB);
    assert_int_equal(r.fetched, 0);
    o.shards = 30;
    o.fast = 10;
    o.steps = 10;
    assert_int_equal(run(o).outcome, STEPS_OK);
}

static void failures_name_their_shard(void **state)
{
    struct sim_steps_options o = {.nodes = 6, .shards = 12, .steps = 5, .script = SIM_STEPS_SUMS};
    o.trouble = SIM_STEPS_CHANGED_ARRAY;
    assert_int_equal(run(o).outcome, STEPS_CHANGED);
    o.trouble = SIM_STEPS_BAD_SHARD;
    struct sim_steps_report r = run(o);
    assert_int_equal(r.outcome, STEPS_FAULT);
    assert_int_equal(r.shard, 5);
    o.trouble = SIM_STEPS_DEADLY_SHARD;
    o.shards = 6;
    r = run(o);
    assert_int_equal(r.outcome, STEPS_LOST);
    assert_int_equal(r.shard, 5);
}

static void a_shard_may_take_an_hour(void **state)
{
    const struct sim_steps_report r = run((struct sim_steps_options){
        .nodes = 3, .shards = 3, .steps = 1, .shard_us = 3600000000, .script = SIM_STEPS_PARTS});
    assert_int_equal(r.outcome, STEPS_OK);
    assert_int_equal(r.ran, 3);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(each_shard_counts_once_through_all_faults),
        cmocka_unit_test(data_travels_once_and_nothing_runs_twice),
        cmocka_unit_test(arguments_cross_to_a_site_once_and_one_sum_comes_back),
        cmocka_unit_test(a_thousand_peers_answer_through_few),
        cmocka_unit_test(memory_is_flat_over_ten_thousand_steps),
        cmocka_unit_test(a_copy_bounds_the_repair_of_a_chain),
        cmocka_unit_test(a_newcomer_gets_its_share),
        cmocka_unit_test(shares_follow_speed),
        cmocka_unit_test(too_much_data_is_refused_before_it_is_sent),
        cmocka_unit_test(failures_name_their_shard),
        cmocka_unit_test(a_shard_may_take_an_hour),
    };
    if (sign_start() != CORE_ERR_OK) return 1;
    return cmocka_run_group_tests(tests, NULL, NULL);
}
