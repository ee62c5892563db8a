// The checks of a long life find a driver's faults. ./run-tests runs a whole life (`mycel sim life`).
#include "unit_test.h"

#include <string.h>

#include "core/sign.h"
#include "bench/sim/peers/life.h"

static void finds(enum life_break broken, uint64_t jobs, const char *what)
{
    struct life_report report;
    assert_false(life_run(&(struct life_options){.seed = 1, .jobs = jobs, .broken = broken}, &report));
    if (!strstr(report.what, what)) fail_msg("expected %s, found %s", what, report.what);
}

static void jobs_that_are_never_forgotten_are_found(void **state)
{
    finds(LIFE_KEEPS_ENDED, 100, "growth:");
}

static void a_job_that_comes_back_after_a_restart_is_found(void **state)
{
    finds(LIFE_LOSES_TOMBSTONES, 2000, "forgotten:");
}

static void a_missed_end_that_nobody_tells_is_found(void **state)
{
    finds(LIFE_DROPS_NOTICES, 500, "progress:");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(jobs_that_are_never_forgotten_are_found),
        cmocka_unit_test(a_job_that_comes_back_after_a_restart_is_found),
        cmocka_unit_test(a_missed_end_that_nobody_tells_is_found),
    };
    if (sign_start() != CORE_ERR_OK) return 1;
    return cmocka_run_group_tests(tests, NULL, NULL);
}
