// Audits and the third member, over a crowd with wrong peers. bench/sim/peers/tasks_audits.c checks the invariants in
// each run, and the total wherever no wrong result stands.
#include <math.h>

#include "unit_test.h"
#include "core/sign.h"
#include "bench/sim/peers/tasks.h"

static struct tasks_report holds(struct tasks_options o)
{
    struct tasks_report report;
    if (!o.wrong_percent) o.wrong_percent = 100;
    if (o.fast && !o.reduce) o.reduce = 3;
    if (!tasks_run(&o, &report)) print_error("seed %llu: %s\n", (unsigned long long)o.seed, report.what);
    assert_false(report.failed);
    return report;
}

// Four new peers have two groups of 10 parts each, and the other 120 parts are in groups of 20.
static void audits_of_sound_peers_stay_below_a_tenth(void **state)
{
    for (uint32_t seed = 1; seed <= 10; seed++) {
        const struct tasks_report r = holds((struct tasks_options){
            .seed = seed, .nodes = 4, .parts = 200, .part_ms = 500, .fast = seed % 2, .audits = 5});
        assert_in_range(r.audited, 11, 17);
        assert_int_equal(r.differing + r.convicted, 0);
    }
}

static void a_kernel_ends_rightly_without_its_wrong_peer(void **state)
{
    for (uint32_t seed = 1; seed <= 12; seed++) {
        const struct tasks_report r = holds((struct tasks_options){.seed = seed,
                                                                   .nodes = 3 + seed % 3,
                                                                   .parts = seed % 4 ? 200 : 12,
                                                                   .part_ms = 300,
                                                                   .reduce = seed % 5 ? 3 : 2000,
                                                                   .fast = 1,
                                                                   .audits = seed % 2 ? 5 : 0,
                                                                   .replicas = seed % 2 ? 1 : 2,
                                                                   .wrong = 1});
        assert_int_equal(r.convicted, 1);
        assert_int_equal(r.differing + r.missed, 0);
    }
}

// It passes its first audits in most seeds, so the total has its parts when it is convicted.
static void a_total_with_wrong_parts_is_rebuilt(void **state)
{
    uint32_t rebuilt = 0;
    for (uint32_t seed = 1; seed <= 8; seed++) {
        const struct tasks_options o = {.seed = seed,
                                        .nodes = 4,
                                        .parts = 600,
                                        .part_ms = 300,
                                        .fast = 1,
                                        .audits = 20,
                                        .wrong = 1,
                                        .wrong_percent = 10};
        const struct tasks_report r = holds(o);
        if (r.convicted) assert_int_equal(r.missed, 0);
        rebuilt += r.ran > 600 + 600 / 2;
    }
    assert_true(rebuilt > 0);
}

static void a_program_that_differs_convicts_nobody(void **state)
{
    for (uint32_t seed = 1; seed <= 6; seed++) {
        const struct tasks_report r = holds((struct tasks_options){.seed = seed,
                                                                   .nodes = 4,
                                                                   .parts = 60,
                                                                   .part_ms = 300,
                                                                   .reduce = seed % 3 ? 0 : 3,
                                                                   .audits = seed % 2 ? 5 : 0,
                                                                   .replicas = seed % 2 ? 1 : 2,
                                                                   .wrong = 1});
        assert_true(r.caught > 0);
        assert_int_equal(r.convicted, 0);
    }
}

static void two_peers_cannot_decide(void **state)
{
    for (uint32_t seed = 1; seed <= 4; seed++) {
        const struct tasks_report r = holds((struct tasks_options){.seed = seed,
                                                                   .nodes = 2,
                                                                   .parts = 40,
                                                                   .part_ms = 300,
                                                                   .fast = 1,
                                                                   .audits = seed % 2 ? 5 : 0,
                                                                   .replicas = 2 - seed % 2,
                                                                   .wrong = 1});
        assert_true(r.differing > 0);
        assert_int_equal(r.convicted, 0);
    }
}

static void audits_outlive_their_workers(void **state)
{
    for (uint32_t seed = 1; seed <= 12; seed++) {
        const struct tasks_report r = holds((struct tasks_options){.seed = seed,
                                                                   .nodes = 12,
                                                                   .parts = 400,
                                                                   .leaving = 40,
                                                                   .part_ms = 400,
                                                                   .reduce = seed % 4 ? 3 : 0,
                                                                   .fast = seed % 2 ? 10 : 0,
                                                                   .audits = 10,
                                                                   .wrong = seed % 3 ? 0 : 8});
        if (seed % 3) assert_int_equal(r.differing, 0);
    }
}

// docs/tasks.md: a peer that is wrong in the fraction q of its parts passes a audits with the chance (1 - q)^a.
static void misses_are_as_frequent_as_documented(void **state)
{
    enum { SEEDS = 200 };
    double expected = 0, variance = 0, unnoticed = 0;
    for (uint32_t seed = 1; seed <= SEEDS; seed++) {
        const struct tasks_report r = holds((struct tasks_options){
            .seed = seed, .nodes = 3, .parts = 150, .part_ms = 20, .audits = 5, .wrong = 1, .wrong_percent = 20});
        const double chance = pow(0.8, r.wrong_audited);
        assert_in_range(r.wrong_audited, r.wrong_parts / 20, r.wrong_parts / 20 + 2);
        expected += chance;
        variance += chance * (1 - chance);
        unnoticed += !r.caught;
    }
    print_message("%.0f of %d runs, expected %.1f\n", unnoticed, SEEDS, expected);
    assert_true(fabs(unnoticed - expected) < 3 * sqrt(variance));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(audits_of_sound_peers_stay_below_a_tenth),
        cmocka_unit_test(a_kernel_ends_rightly_without_its_wrong_peer),
        cmocka_unit_test(a_total_with_wrong_parts_is_rebuilt),
        cmocka_unit_test(a_program_that_differs_convicts_nobody),
        cmocka_unit_test(two_peers_cannot_decide),
        cmocka_unit_test(audits_outlive_their_workers),
        cmocka_unit_test(misses_are_as_frequent_as_documented),
    };
    if (sign_start() != CORE_ERR_OK) return 1;
    return cmocka_run_group_tests(tests, NULL, NULL);
}
