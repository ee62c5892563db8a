// Runs of users' programs (bench/sim/peers/train_programs.c). The world checks that all agree, and that each step
// counts once.
#include "bench/sim/peers/sim.h"

#include "unit_test.h"
#include "core/sign.h"

static void run(struct sim_options options)
{
    struct sim_report report;
    options.programs = true;
    options.rounds = 6;
    if (!sim_run(&options, &report)) fail_msg("seed %u: %s", (unsigned)options.seed, report.what);
    assert_true(report.recomputed > 0);
}

static void programs_come_and_go_under_faults(void **state)
{
    for (uint32_t seed = 1; seed <= 8; seed++)
        run((struct sim_options){.nodes = 2 + seed % 4, .seed = seed, .faults = FAULT_ALL | FAULT_REST});
}

static void a_starter_without_its_program_admits_the_others(void **state)
{
    run((struct sim_options){.nodes = 4, .seed = 3});
}

static void unequal_programs_share_thin_lines(void **state)
{
    run((struct sim_options){.nodes = 3, .seed = 2, .faster = 50, .line = 10, .unit_ms = 5000});
}

static int start(void **state)
{
    return sign_start() != CORE_ERR_OK;
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(programs_come_and_go_under_faults),
        cmocka_unit_test(a_starter_without_its_program_admits_the_others),
        cmocka_unit_test(unequal_programs_share_thin_lines),
    };
    return cmocka_run_group_tests(tests, start, NULL);
}
