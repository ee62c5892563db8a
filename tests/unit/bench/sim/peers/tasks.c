// One task over a crowd: whoever leaves, each part counts once for everybody, and little is done twice.
#include "bench/sim/peers/tasks.h"

#include "unit_test.h"
#include "core/sign.h"

static struct tasks_report holds(const struct tasks_options *options)
{
    struct tasks_report report;
    if (!tasks_run(options, &report)) print_error("seed %llu: %s\n", (unsigned long long)options->seed, report.what);
    assert_false(report.failed);
    assert_true(report.decisions > 0);
    assert_true(report.ran >= options->parts);
    return report;
}

static void each_part_counts_once(void **state)
{
    for (uint64_t seed = 1; seed <= 4; seed++) {
        const struct tasks_report r =
            holds(&(struct tasks_options){.seed = seed, .nodes = 90, .parts = 5000, .leaving = 20, .part_ms = 200});
        assert_int_equal(r.left, 18);
    }
}

static void little_is_done_twice(void **state)
{
    const struct tasks_report r = holds(&(struct tasks_options){.seed = 1, .nodes = 90, .parts = 5000, .part_ms = 200});
    assert_int_equal(r.left, 0);
    assert_true(r.ran < 5000 + 5000 / 7);
}

// Told of short parts at the end, peers keep them for that, and all end sooner.
static void short_parts_come_last(void **state)
{
    uint64_t told_ms = 0, untold_ms = 0;
    for (uint64_t seed = 1; seed <= 40; seed++) {
        struct tasks_options o = {.seed = seed, .nodes = 5, .parts = 60, .part_ms = 5000, .last = 30};
        told_ms += holds(&o).took_ms;
        o.unsaid = true;
        untold_ms += holds(&o).took_ms;
    }
    print_message("%.1f s, untold %.1f s\n", (double)told_ms / 40000, (double)untold_ms / 40000);
    assert_true(told_ms < untold_ms);
}

// A total of 3 numbers stands in the decisions, and one of 2,000 is with its keepers.
static void the_total_is_the_checkers(void **state)
{
    for (uint64_t seed = 1; seed <= 4; seed++)
        holds(&(struct tasks_options){.seed = seed,
                                      .nodes = 60,
                                      .parts = 2000,
                                      .leaving = 20,
                                      .part_ms = 400,
                                      .reduce = seed % 2 ? 3 : 2000,
                                      .sites = 5});
}

// A sum has at most 17 bytes for each number. Each of a few cuts takes one over the link, and the total its copies.
static void sums_cross_between_sites_rarely(void **state)
{
    const struct tasks_report r = holds(
        &(struct tasks_options){.seed = 1, .nodes = 32, .parts = 1000, .part_ms = 200, .reduce = 5000, .sites = 2});
    assert_in_range(r.crossed_bytes, 5000, 10 * 17 * 5000);
}

// 19 slots need 2 s for a part, and one 20 ms: together 17 s for all. Waiting for a slow slot's last part would add 2
// to 4 s. A few seeds in a hundred end as late, so the bounds are for the sum of eight.
static void a_fast_slot_is_busy_until_the_end(void **state)
{
    enum { SEEDS = 8 };
    uint64_t work_us = 0, fast_us = 0;
    for (uint64_t seed = 1; seed <= SEEDS; seed++) {
        const struct tasks_report r = holds(&(struct tasks_options){
            .seed = seed, .nodes = 10, .parts = 1024, .part_ms = 2000, .reduce = 3, .fast = 100});
        work_us += r.work_us;
        fast_us += r.fast_us;
    }
    assert_in_range(work_us / SEEDS, 1, 1024 * UINT64_C(2000000) / 119 * 110 / 100);
    assert_in_range(fast_us, work_us * 95 / 100, work_us);
}

static void equal_slots_repeat_little_of_a_kernel(void **state)
{
    const struct tasks_report r =
        holds(&(struct tasks_options){.seed = 1, .nodes = 20, .parts = 4096, .part_ms = 300, .reduce = 3, .fast = 1});
    assert_in_range(r.ran, 4096, 4096 * 115 / 100);
}

static void a_kernel_outlives_its_workers(void **state)
{
    for (uint32_t seed = 1; seed <= 6; seed++)
        holds(&(struct tasks_options){.seed = seed,
                                      .nodes = 12,
                                      .parts = 500,
                                      .leaving = 40,
                                      .part_ms = 1000,
                                      .reduce = 3,
                                      .fast = 30,
                                      .replicas = 1 + seed % 2});
}

enum { HOURS_MS = 5 * 3600 * 1000 + 1800 * 1000, SECONDS_MS = 55000 };  // parts of 1 to 10 h, and of 10 to 100 s

// task_hosts.c checks the scheduler's invariants in each of the following.
static void long_parts_end_as_with_a_central_scheduler(void **state)
{
    const struct tasks_report r =
        holds(&(struct tasks_options){.seed = 1, .nodes = 20, .parts = 1000, .part_ms = HOURS_MS, .unequal = 3});
    assert_in_range(r.took_ms, 1, r.list_ms * 110 / 100);
    assert_in_range(r.busy_ms, r.useful_ms, r.useful_ms * 103 / 100);
}

static void fewer_parts_than_slots_all_begin(void **state)
{
    for (uint32_t seed = 1; seed <= 12; seed++)
        holds(&(struct tasks_options){.seed = seed,
                                      .nodes = 3 + seed % 4,
                                      .parts = 2 * seed,
                                      .part_ms = seed % 4 ? SECONDS_MS : HOURS_MS,
                                      .unequal = 8});
}

static void parts_outlive_their_hosts(void **state)
{
    for (uint32_t seed = 1; seed <= 6; seed++)
        holds(&(struct tasks_options){
            .seed = seed, .nodes = 6, .parts = 60, .part_ms = SECONDS_MS, .unequal = 4, .leaving = 20, .cut = 2});
}

static void a_broken_host_costs_no_part(void **state)
{
    for (uint32_t seed = 1; seed <= 4; seed++) {
        const struct tasks_options o = {.seed = seed,
                                        .nodes = 6,
                                        .parts = 150,
                                        .part_ms = seed > 1 ? SECONDS_MS : HOURS_MS,
                                        .unequal = 2,
                                        .broken = 1 + seed % 2,
                                        .bad_parts = seed == 4};
        const struct tasks_report r = holds(&o);
        assert_int_equal(r.failed_parts, o.bad_parts ? o.parts / 10 : 0);
        assert_int_equal(r.left_out, o.broken);
    }
}

// A mistyped command fails everywhere at once, so several hosts often fail the same try of a part.
static void a_task_ends_though_every_host_fails_it(void **state)
{
    for (uint32_t seed = 1; seed <= 140; seed++) {
        const uint32_t nodes = 2 + seed % 7;
        const struct tasks_options o = {.seed = seed,
                                        .nodes = nodes,
                                        .parts = 1 + seed % 20,
                                        .part_ms = 100,
                                        .unequal = 1,
                                        .broken = nodes,
                                        .effects = seed % 9 == 0};
        assert_int_equal(holds(&o).failed_parts, o.parts);
    }
}

// A cut of up to 110 s outlasts a lease in some seeds.
static void a_part_with_side_effects_never_runs_twice_at_a_time(void **state)
{
    uint64_t repeated = 0;
    for (uint32_t seed = 1; seed <= 6; seed++) {
        const struct tasks_options o = {.seed = seed,
                                        .nodes = 4,
                                        .parts = 24,
                                        .part_ms = SECONDS_MS,
                                        .unequal = 4,
                                        .effects = true,
                                        .cut = seed > 1 ? 2 : 0};
        const struct tasks_report r = holds(&o);
        if (!o.cut) assert_int_equal(r.ran, o.parts);
        repeated += r.ran - o.parts;
    }
    assert_true(repeated > 0);
}

static void jobs_and_halt_hold_for_the_whole_mesh(void **state)
{
    struct tasks_options o = {.seed = 1, .nodes = 4, .parts = 30, .part_ms = 11000, .unequal = 2, .jobs = 3};
    holds(&o);
    o.cut = 2;
    holds(&o);
    // Part 9 is the first bad one.
    struct tasks_report r;
    o = (struct tasks_options){
        .seed = 1, .nodes = 4, .parts = 30, .part_ms = 11000, .unequal = 2, .jobs = 1, .halt = 1, .bad_parts = true};
    assert_true(tasks_run(&o, &r));
    assert_int_equal(r.failed_parts, 1);
    assert_in_range(r.ran, 9 + 3, 20);
}

// The small hosts would take parts whose claims they miss. Five large hosts' leases don't fit into one decision.
static void large_hosts_use_all_slots(void **state)
{
    struct tasks_options o = {.seed = 1, .nodes = 3, .large = 1, .parts = 600, .part_ms = SECONDS_MS, .unequal = 1};
    assert_int_equal(holds(&o).most_at_once, 512);
    o = (struct tasks_options){
        .seed = 1, .nodes = 5, .large = 5, .parts = 2700, .part_ms = SECONDS_MS, .unequal = 1, .effects = true};
    const struct tasks_report r = holds(&o);
    assert_int_equal(r.most_at_once, 512);
    assert_int_equal(r.ran, o.parts);
}

// In the first two worlds a host returns, and its offer arrives before the others notice that. In the third, a retry
// comes while the only host that hasn't failed the part pauses. In the others, a part ends on a host that is cut off.
static void rare_worlds_keep_the_rules(void **state)
{
    static const struct tasks_options worlds[] = {
        {.seed = 375, .nodes = 7, .parts = 50, .part_ms = SECONDS_MS, .unequal = 3, .cut = 2},
        {.seed = 2130, .nodes = 3, .parts = 28, .part_ms = SECONDS_MS, .unequal = 4, .cut = 1},
        {.seed = 2, .nodes = 3, .parts = 43, .part_ms = SECONDS_MS, .unequal = 8, .bad_parts = true},
        {.seed = 59, .nodes = 5, .parts = 43, .part_ms = SECONDS_MS, .unequal = 7, .cut = 2, .effects = true},
        {.seed = 2239, .nodes = 7, .parts = 2, .part_ms = SECONDS_MS, .unequal = 7, .cut = 2},
        {.seed = 2266, .nodes = 4, .parts = 10, .part_ms = SECONDS_MS, .unequal = 1, .cut = 2, .bad_parts = true},
    };
    for (size_t i = 0; i < sizeof worlds / sizeof *worlds; i++) holds(&worlds[i]);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(each_part_counts_once),
        cmocka_unit_test(little_is_done_twice),
        cmocka_unit_test(short_parts_come_last),
        cmocka_unit_test(the_total_is_the_checkers),
        cmocka_unit_test(sums_cross_between_sites_rarely),
        cmocka_unit_test(a_fast_slot_is_busy_until_the_end),
        cmocka_unit_test(equal_slots_repeat_little_of_a_kernel),
        cmocka_unit_test(a_kernel_outlives_its_workers),
        cmocka_unit_test(long_parts_end_as_with_a_central_scheduler),
        cmocka_unit_test(fewer_parts_than_slots_all_begin),
        cmocka_unit_test(parts_outlive_their_hosts),
        cmocka_unit_test(a_broken_host_costs_no_part),
        cmocka_unit_test(a_task_ends_though_every_host_fails_it),
        cmocka_unit_test(a_part_with_side_effects_never_runs_twice_at_a_time),
        cmocka_unit_test(jobs_and_halt_hold_for_the_whole_mesh),
        cmocka_unit_test(large_hosts_use_all_slots),
        cmocka_unit_test(rare_worlds_keep_the_rules),
    };
    if (sign_start() != CORE_ERR_OK) return 1;
    return cmocka_run_group_tests(tests, NULL, NULL);
}
