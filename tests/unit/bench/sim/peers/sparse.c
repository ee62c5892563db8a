// Whole meshes with sparse updates: under all faults, and with a member whose shards or residuals are false or
// withheld. The simulator fails a run in which an audited cheat stays, or an honest member is accused. MYCEL_FULL takes
// 240 each.
#include "bench/sim/peers/sim.h"

#include "unit_test.h"

#include <stdlib.h>

enum { KINDS = WRONG_KINDS - WRONG_SHARD };

static uint64_t seeds(void)
{
    return getenv("MYCEL_FULL") ? 40 * KINDS : KINDS;
}

static struct sim_report run(struct sim_options options)
{
    struct sim_report report;
    if (!sim_run(&options, &report)) fail_msg("seed %u: %s", (unsigned)options.seed, report.what);
    return report;
}

static void each_audited_cheat_leaves(void **state)
{
    uint64_t removed[WRONG_KINDS] = {0}, convicted[WRONG_KINDS] = {0};
    for (uint64_t seed = 1; seed <= seeds(); seed++) {
        const enum sim_wrong wrong = (enum sim_wrong)(WRONG_SHARD + seed % KINDS);
        const struct sim_report report = run((struct sim_options){.nodes = 5 + (uint32_t)(seed / KINDS % 4),
                                                                  .rounds = 20,
                                                                  .seed = seed,
                                                                  .audits = 35,
                                                                  .byzantine = seed % 7 == 0,
                                                                  .wrong = wrong});
        assert_true(report.cheats_removed <= 2);  // only its earlier units can still be drawn
        removed[wrong] += report.cheats_removed > 0;
        convicted[wrong] += report.found > 0;
    }
    for (enum sim_wrong wrong = WRONG_SHARD; wrong < WRONG_KINDS; wrong++) {
        if (getenv("MYCEL_SHOW"))
            print_message("kind %d: %d removed, %d as liars\n", wrong, (int)removed[wrong], (int)convicted[wrong]);
        assert_int_equal(removed[wrong] > 0, wrong != WRONG_UNSERVED);
        if (wrong < WRONG_WITHHELD) assert_int_equal(convicted[wrong], removed[wrong]);
    }
}

static void sparse_runs_hold_under_all_faults(void **state)
{
    uint64_t residuals = 0;
    for (uint64_t seed = 1; seed <= seeds(); seed++) {
        const bool programs = seed % 6 == 2;
        residuals += run((struct sim_options){.nodes = 2 + (uint32_t)(seed % 7),
                                              .hosts = seed % 5 ? 0 : 2,
                                              .rounds = 8,
                                              .seed = seed,
                                              .faults = seed % 6 == 4 ? FAULT_HOSTILE : FAULT_ALL,
                                              .audits = programs ? 0 : 30,
                                              .programs = programs,
                                              .reach = seed % 6 == 3 ? REACH_HOMES : REACH_ALL,
                                              .sparse = true})
                         .residuals;
    }
    assert_true(residuals > 8 * seeds());
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(each_audited_cheat_leaves),
        cmocka_unit_test(sparse_runs_hold_under_all_faults),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
