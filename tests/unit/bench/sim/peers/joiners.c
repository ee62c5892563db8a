// Peers that join a run on thin lines, or return to it (runs/train/catch_up.h). At one byte a millisecond a state
// takes 12 s, and a round's sums take 3 s. All times are virtual.
#include "bench/sim/peers/sim.h"

#include "unit_test.h"
#include "core/sign.h"

static struct sim_report run(const struct sim_options *options)
{
    struct sim_report report;
    if (!sim_run(options, &report)) fail_msg("seed %u: %s", (unsigned)options->seed, report.what);
    return report;
}

// The newcomer downloads one state, and has a commit in every round from its first one on.
static struct sim_report joins(const struct sim_options *options)
{
    const struct sim_report report = run(options);
    assert_int_equal(report.newcomer.downloads, 1);
    assert_true(report.newcomer.commits > 0);
    assert_int_equal(options->newcomer + report.newcomer.rounds + report.newcomer.commits - 1, options->rounds);
    return report;
}

static void nobody_waits(struct sim_options options)
{
    const struct sim_report report = joins(&options);
    const struct sim_options without = {
        .nodes = options.nodes - 1, .rounds = 6, .seed = options.seed, .line = 1, .unit_ms = options.unit_ms};
    assert_true(10 * report.newcomer.round_ms <= 12 * run(&without).round_ms_median);
}

static void a_newcomer_trains_after_one_download(void **state)
{
    for (uint64_t seed = 1; seed <= 4; seed++)
        nobody_waits((struct sim_options){
            .nodes = 4, .rounds = 14, .seed = seed, .newcomer = 5, .line = 1, .unit_ms = 8000, .audits = seed % 2 * 5});
}

static void a_member_that_returns_trains_after_one_download(void **state)
{
    for (uint64_t seed = 1; seed <= 4; seed++)
        nobody_waits((struct sim_options){
            .nodes = 4, .rounds = 14, .seed = seed, .newcomer = 5, .returns = true, .line = 1, .unit_ms = 8000});
}

static void a_newcomer_catches_up_where_sums_take_most_of_a_round(void **state)
{
    for (uint64_t seed = 1; seed <= 2; seed++)
        joins(&(struct sim_options){.nodes = 4, .rounds = 26, .seed = seed, .newcomer = 5, .line = 1});
}

// Its rounds are shorter than their sums' transfer, and the download outlasts the states that a disk keeps anyway.
static void a_lone_trainer_waits_for_a_newcomer_that_it_outruns(void **state)
{
    joins(&(struct sim_options){.nodes = 2, .rounds = 40, .seed = 1, .newcomer = 5, .line = 1, .unit_ms = 600});
}

static void catching_up_holds_under_faults(void **state)
{
    for (uint64_t seed = 1; seed <= 4; seed++) {
        const uint32_t faults = seed % 2 ? FAULT_ALL : FAULT_HOSTILE;
        run(&(struct sim_options){.nodes = 5, .rounds = 14, .seed = seed, .newcomer = 3, .line = 2, .faults = faults});
    }
}

static int start(void **state)
{
    return sign_start() != CORE_ERR_OK;
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_newcomer_trains_after_one_download),
        cmocka_unit_test(a_member_that_returns_trains_after_one_download),
        cmocka_unit_test(a_newcomer_catches_up_where_sums_take_most_of_a_round),
        cmocka_unit_test(a_lone_trainer_waits_for_a_newcomer_that_it_outruns),
        cmocka_unit_test(catching_up_holds_under_faults),
    };
    return cmocka_run_group_tests(tests, start, NULL);
}
