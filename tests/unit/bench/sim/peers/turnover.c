// Ephemeral members come and go, and the checks of that simulation find faults.
#include "unit_test.h"

#include <stdlib.h>
#include <string.h>

#include "core/sign.h"
#include "bench/sim/peers/turnover.h"

static void nothing_is_lost(void **state)
{
    const uint64_t count = getenv("MYCEL_FULL") ? 1000 : 30;
    struct turnover_report r;
    if (!turnover_run(&(struct turnover_options){.seed = 1, .count = count}, &r)) fail_msg("%s", r.what);
    assert_int_equal(r.left + r.killed, count);
    assert_true(r.left > 0 && r.killed > 0 && r.objects - r.early > count / 2 && r.tasks > 0 && r.proposals > 0);
}

static void finds(enum turnover_break broken, const char *what)
{
    struct turnover_report r;
    assert_false(turnover_run(&(struct turnover_options){.seed = 1, .count = 6, .broken = broken}, &r));
    if (!strstr(r.what, what)) fail_msg("expected %s, found %s", what, r.what);
}

static void faults_are_found(void **state)
{
    finds(TURNOVER_INHERITS_NOTHING, "objects:");
    finds(TURNOVER_UNMARKED, "votes:");
    finds(TURNOVER_NEVER_FORGETS, "members:");
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(nothing_is_lost), cmocka_unit_test(faults_are_found)};
    if (sign_start() != CORE_ERR_OK) return 1;
    return cmocka_run_group_tests(tests, NULL, NULL);
}
