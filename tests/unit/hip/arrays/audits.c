// Audits of loops in a simulated world (world.h), in which members may compute wrongly. The caller compares each value
// with a serial run.
#include "hip/arrays/leader/audits.h"
#include "hip/arrays/leader/checkpoints.h"
#include "hip/arrays/leader/directory.h"
#include "hip/arrays/leader/log.h"
#include "hip/arrays/leader/plan.h"
#include "audited_loops.h"
#include "hip/user/compiler/queued.h"
#include "programs.h"

static void finish(void)
{
    for (int i = 0; i < 2 && !w.failure[0]; i++) read_whole(i);
    run_all();
    if (!w.failure[0]) conclude();
}

static void assert_only_outvoted(const struct member *wrong)
{
    for (const struct member *m = w.members; m < w.members + w.count; m++) {
        assert_int_equal(m->notes[WARM_AUDIT_OUTVOTED], m == wrong);
        assert_int_equal(leader_has_outvoted(&w.leader, m->who.id), wrong && !memcmp(m->who.id, wrong->who.id, 32));
    }
}

static void assert_verdict(const struct member *wrong, uint64_t first_launch)
{
    char text[ARRAY_WHY_SIZE];
    snprintf(text, sizeof text, "%s computed wrongly on its device %s: launch %llu of kernel k gave other bits",
             wrong->who.name, wrong->who.device, (unsigned long long)first_launch);
    assert_says(w.report, text);
    assert_only_outvoted(wrong);
}

// ---- random programs ----

static void open_random_world(uint64_t seed, uint32_t members, uint32_t holders)
{
    if (getenv("MYCEL_SHOW")) print_message("seed %llu\n", (unsigned long long)seed);
    open_with_audits(seed, members, holders, ELEMENTS, (uint32_t[]){5, 50, 100}[seed % 3]);
    w.loss_odds = seed % 2 ? 2000 * members : 0;
    w.cut_odds = seed % 4 == 3 ? 10 * w.loss_odds : 0;
    w.wipes = seed % 7 < 3;
    if (!w.wipes) w.leader.room = below(2) * 30 * BYTES;
}

static void sound_members_are_never_blamed(void **state)
{
    uint64_t passes = 0, rollbacks = 0;
    for (uint64_t seed = 0; seed < scaled(10); seed++) {
        open_random_world(seed, (uint32_t[]){2, 2, 3, 5, 4}[seed % 5], (uint32_t[]){1, 2, 3, 4, 2}[seed % 5]);
        if (seed % 10 == 2) w.memory = (ARRAYS + 2.0) * BYTES / 3 + 100000;
        w.is_tight = w.memory < 10 * (uint64_t)BYTES;
        run_random_program(16);
        conclude();
        if (w.failure[0] || w.reports) fail_msg("seed %llu: %s%s", (unsigned long long)seed, w.failure, w.report);
        assert_true(w.leader.counts.audits > 0);
        passes += w.leader.counts.audits;
        rollbacks += w.leader.counts.rollbacks;
        world_close();
    }
    assert_true((rollbacks > 0 || getenv("MYCEL_SAMPLE")) && passes > scaled(10));
}

// The caller fails the test at any wrong value. Launches write others' bytes, and some are trapped.
static void a_member_that_is_always_wrong_spoils_no_value(void **state)
{
    uint64_t verdicts = 0;
    for (uint64_t seed = 0; seed < scaled(10); seed++) {
        open_random_world(seed, (uint32_t[]){4, 3, 3, 4, 3}[seed % 5], (uint32_t[]){4, 2, 3, 3, 1}[seed % 5]);
        struct member *wrong = &w.members[below(w.count)];
        wrong->wrong_odds = 1;
        run_random_program(16);
        conclude();
        if (w.failure[0]) fail_msg("seed %llu: %s", (unsigned long long)seed, w.failure);
        for (const struct member *m = w.members; m < w.members + w.count; m++)
            assert_int_equal(leader_has_outvoted(&w.leader, m->who.id), m == wrong && m->mistakes);
        verdicts += w.leader.counts.verdicts;
        world_close();
    }
    assert_true(verdicts >= scaled(10) * 3 / 4);
}

// Layouts change meanwhile, and with them the cheapest cut of a launch.
static void a_member_that_adds_wrongly_spoils_no_audited_loop(void **state)
{
    uint64_t verdicts = 0;
    for (uint64_t seed = 0; seed < scaled(6); seed++) {
        const uint32_t members = 3 + seed % 2;
        open_random_world(seed, members, members - seed / 2 % 2);
        w.leader.audit_rate = AUDIT_UNIT;
        w.counts_wrong_values = true;
        struct member *wrong = holder_at(0);
        wrong->excess = 1;
        run_random_program(16);
        if (!w.failure[0]) conclude();
        if (w.wrong_values && !w.failure[0]) fail_msg("seed %llu has a wrong value", (unsigned long long)seed);
        for (const struct member *m = w.members; m < w.members + w.count; m++)
            assert_true(m == wrong || !leader_has_outvoted(&w.leader, m->who.id));
        verdicts += w.leader.counts.verdicts;
        world_close();
    }
    assert_true(verdicts >= scaled(6) / 2);
}

// With all intervals audited, the loop ends with right values or fails, whenever the member errs.
static void a_member_that_is_wrong_at_times_spoils_no_audited_loop(void **state)
{
    uint64_t verdicts = 0;
    for (uint64_t seed = 0; seed < scaled(8); seed++) {
        open_random_world(seed, 4, 1 + seed % 4);
        w.leader.audit_rate = AUDIT_UNIT;
        w.counts_wrong_values = true;
        struct member *wrong = holder_at(0);
        wrong->wrong_odds = 2 + below(20);
        run_random_program(16);
        if (!w.failure[0]) conclude();
        if (w.wrong_values && !w.failure[0]) fail_msg("seed %llu has a wrong value", (unsigned long long)seed);
        for (const struct member *m = w.members; m < w.members + w.count; m++)
            assert_true(m == wrong || !leader_has_outvoted(&w.leader, m->who.id));
        verdicts += w.leader.counts.verdicts;
        world_close();
    }
    assert_true(verdicts > 0);
}

static void garbled_messages_end_no_leader(void **state)
{
    for (uint64_t seed = 0; seed < scaled(8); seed++) {
        open_with_audits(seed, 3, 1 + seed % 3, ELEMENTS, 50);
        w.garbles = true;
        w.leader.room *= seed % 2;
        run_random_program(16);
        world_close();
    }
}

// ---- verdicts ----

// The loop is shorter than an interval, and gives a total at each launch or only its arrays at the end.
static void one_of_four_is_named_before_any_value(void **state)
{
    for (uint32_t seed = 0; seed < 8; seed++) {
        open_with_audits(seed, 4, seed % 4 + 1, SMALL, 5);
        struct member *wrong = holder_at(seed % 4);
        wrong->wrong_odds = 1;
        heat(6, seed / 4);
        read_whole(0);
        run_all();
        assert_string_equal(w.failure, "");
        assert_verdict(wrong, 1);
        assert_int_equal(wrong->ranks[0], -1);
        world_close();
    }
}

// The holders swap their shares, so the member takes part in both runs, and their totals are equally wrong.
static void an_error_that_is_the_same_in_each_share_is_found(void **state)
{
    for (uint32_t holders = 2; holders <= 4; holders++) {
        open_with_audits(holders, MAX(holders, 3), holders, SMALL, 5);
        struct member *wrong = holder_at(holders - 2);
        wrong->excess = 1 << 16;
        heat(3, true);
        finish();
        assert_string_equal(w.failure, "");
        assert_verdict(wrong, 1);
        world_close();
    }
}

// A later launch overwrites the wrong result, so the interval's seal is right.
static void a_first_launch_counts_though_it_is_overwritten(void **state)
{
    open_with_audits(1, 3, 1, SMALL, 5);
    struct member *wrong = holder_at(0);
    wrong->wrong_odds = 1;
    heat(1, false);
    transfer(ARRAY_FILL, 1, 0, 4 * (uint64_t)SMALL, 0, 0);
    finish();
    assert_verdict(wrong, 1);
    world_close();
}

// A launch that isn't divided runs where its bytes lie. A new layout then gives them to the other place, which the
// repetition has on the wrong member again.
static void an_undivided_launch_is_repeated_on_another_member(void **state)
{
    const struct shape corner = {{1, 1}, {[REPEATS] = 1, [W0] = SMALL - 1, [R0] = SMALL - 1}};
    open_with_audits(1, 2, 2, SMALL, 5);
    struct member *wrong = holder_at(1);
    wrong->wrong_odds = 1;
    launch(PROVEN, 0, 1, corner, 0, false);
    run_all();
    assert_true(wrong->mistakes);
    for (int i = 0; i < 2; i++)
        leader_entry(&w.leader, w.arrays[i])->layout = (struct array_layout){4 * (int64_t)SMALL, 4, 2, 0};
    conclude();
    assert_says(w.failure, "launch 1 of kernel k gave different bits");
    world_close();
}

// The repetition takes longer than a lender keeps an idle holder.
static void holders_get_calls_during_a_long_audit(void **state)
{
    world_open(1, 2, true, TINY, 150000 * MS);
    set_audits(1, 1, 100);
    heat(1, false);
    run_all();
    const struct leader_rank *first = &w.leader.ranks[leader_rank_at(&w.leader, 0)];
    const uint64_t began_ns = w.now_ns;
    run_until(began_ns + 140000 * MS, false);
    assert_true(leader_is_repeating(&w.leader) && !first->is_listed);
    assert_true(first->heard_ns > began_ns + 100000 * MS);
    world_close();
}

// The auditor's slot may be taken by another loop, which in turn waits for this holder's. Only a marked one gives way.
static void a_holder_rests_while_its_loop_waits_for_an_auditor(void **state)
{
    open_with_audits(1, 2, 1, TINY, 5);
    w.members[1].away_until_ns = 10000 * MS;
    heat(1, true);
    run_until(5000 * MS, false);
    assert_true(leader_log_pending(&w.leader) && w.leader.lack == LACKS_AUDITORS);
    assert_true(w.nodes[leader_rank_at(&w.leader, 0)].holding.is_marked);
    finish();
    assert_string_equal(w.failure, "");
    world_close();
}

// 700 launches need two rounds of probes.
static void a_difference_is_bisected_to_its_launch(void **state)
{
    for (uint32_t holders = 1; holders <= 3; holders += 2) {
        open_with_audits(holders, 3, holders, SMALL, 100);
        leader_note_saving_speed(&w.leader, 1e9);  // no checkpoint is due by its time
        w.counts_wrong_values = true;
        struct member *wrong = holder_at(holders - 1);
        heat(1, true);
        run_all();
        wrong->wrong_odds = 1;
        wrong->wrong_from = 573;
        heat(700, false);
        conclude();
        finish();
        assert_verdict(wrong, 573);
        assert_true(!w.failure[0] && !w.wrong_values);
        world_close();
    }
}

// Unaudited checkpoints have the member's mistakes. The last audited one is the caller's, or lies with the keepers.
static void the_loop_goes_back_to_its_last_audited_state(void **state)
{
    uint64_t most_spoiled = 0;
    for (uint64_t seed = 0; seed < 8; seed++) {
        open_with_audits(seed, 4, seed / 2 + 1, SMALL, 10);
        trust_all();
        w.leader.room *= seed % 2;
        transfer(ARRAY_WRITE, 0, 0, 4 * (uint64_t)SMALL, 0, 0);
        struct member *wrong = holder_at(0);
        run_intervals(12);
        wrong->wrong_odds = 1;
        wrong->wrong_from = launched + 1;
        uint64_t spoiled = 0;
        for (; !w.reports; spoiled++) {
            assert_true(spoiled <= 20);  // two groups
            run_intervals(1);
        }
        finish();
        assert_string_equal(w.failure, "");
        assert_only_outvoted(wrong);
        most_spoiled = MAX(most_spoiled, spoiled);
        world_close();
    }
    assert_true(most_spoiled > 4);
}

// The last audit finds it, after the last value.
static void a_value_that_was_read_and_changes_fails_the_loop(void **state)
{
    open_with_audits(1, 3, 1, SMALL, 5);
    w.counts_wrong_values = true;
    struct member *wrong = holder_at(0);
    wrong->wrong_odds = 1;
    wrong->wrong_from = 4;
    heat(5, true);
    run_all();
    assert_true(w.wrong_values == 2 && !w.failure[0]);
    conclude();
    assert_verdict(wrong, 4);
    assert_says(w.failure, "a value that the program has already read has changed: launch 4 of kernel k gave another");
    assert_int_equal(w.loss, QUEUE_INVALIDATES);
    world_close();
}

// A checkpoint becomes due behind the last launch, while the program fetches its results, or clears an array.
static void a_checkpoint_does_not_hide_the_last_launches(void **state)
{
    for (uint64_t seed = 0; seed < 8; seed++) {
        open_with_audits(seed, 3, 1, SMALL, 5);
        w.counts_wrong_values = true;
        struct member *wrong = holder_at(0);
        wrong->wrong_odds = 1;
        wrong->wrong_from = 4;
        heat(5, true);
        run_all();
        leader_request_checkpoint(&w.leader);
        if (seed % 3) transfer(seed % 3 == 1 ? ARRAY_FILL : ARRAY_WRITE, 1, 0, 4, 0, 0);
        finish();
        assert_verdict(wrong, 4);
        assert_says(w.failure, "a value that the program has already read has changed");
        world_close();
    }
}

// The log runs again on a new member that is wrong. That changes a total, but the first one was right.
static void a_wrong_successor_changes_no_value(void **state)
{
    open_with_audits(1, 4, 1, SMALL, 5);
    struct member *first = holder_at(0);
    heat(4, true);
    run_all();
    kill_member(first, UINT64_MAX, false);
    run_until(w.now_ns + 10 * MS, false);
    struct spread_plan next;
    assert_true(spread_least(leader_spread(&w.leader), 1, &next));
    struct member *wrong = w.nodes[next.holders[0]].member;
    wrong->wrong_odds = 1;
    heat(2, true);
    finish();
    assert_string_equal(w.failure, "");
    assert_verdict(wrong, 2);
    world_close();
}

static void two_members_that_differ_fail_the_loop(void **state)
{
    for (uint32_t holders = 1; holders <= 2; holders++) {
        open_with_audits(holders, 2, holders, SMALL, 5);
        w.members[1].wrong_odds = 1;
        heat(3, false);
        finish();
        assert_says(w.failure, "an audit found that launch 1 of kernel k gave different bits on the members p");
        assert_says(w.failure, ", and there is no third member");
        assert_int_equal(w.loss, QUEUE_INVALIDATES);
        assert_only_outvoted(NULL);
        world_close();
    }
}

static void three_results_blame_nobody(void **state)
{
    open_with_audits(1, 3, 1, SMALL, 5);
    w.members[0].wrong_odds = w.members[1].wrong_odds = 1;
    heat(3, true);
    run_all();
    assert_says(w.failure, "8 audits in a row had no verdict, the last since no two members agree");
    assert_only_outvoted(NULL);
    world_close();
}

// Only one member's run shows who was wrong. After that of several, every interval is audited.
static void a_mistake_that_does_not_come_again_is_undone(void **state)
{
    for (uint32_t holders = 1; holders <= 3; holders += 2) {
        open_with_audits(holders, 3, holders, SMALL, 5);
        struct member *wrong = holder_at(0);
        wrong->wrong_odds = 1;
        wrong->wrong_from = wrong->wrong_until = 2;
        heat(3, false);
        run_all();
        wrong->wrong_odds = 0;
        finish();
        assert_true(wrong->mistakes && !w.failure[0]);
        assert_says(w.report, "the work from launch 1 of kernel k to launch 3 of kernel k gave");
        assert_only_outvoted(holders == 1 ? wrong : NULL);
        const uint64_t passes = w.leader.counts.audits;
        run_intervals(10);
        assert_int_equal(w.leader.counts.audits - passes >= 10, holders > 1);
        world_close();
    }
}

// Its last work lies under a state that others' audit has made the base, so it can't be undone.
static void work_that_is_beyond_the_log_fails_the_loop(void **state)
{
    open_with_audits(1, 4, 4, SMALL, 1);
    trust_all();
    w.counts_wrong_values = true;
    struct member *wrong = holder_at(0);
    pass_first_audits();
    wrong->wrong_odds = 1;
    run_intervals(2);
    run_until(w.now_ns + 100 * MS, false);
    assert_int_equal(w.reports, 0);
    kill_member(wrong, 10000 * MS, false);
    w.leader.audit_rate = AUDIT_UNIT;
    run_intervals(2);
    run_until(w.now_ns + 11000 * MS, false);
    run_intervals(3);
    assert_says(w.failure, "its earlier work is no longer in the log");
    assert_only_outvoted(wrong);
    world_close();
}

// The first two holders are GPUs of one member, and the second is wrong. The others come after so many milliseconds.
static void run_with_two_gpus(uint32_t count, uint32_t holders, uint64_t others_ms)
{
    struct member *gpus = w.members;
    open_with_audits(count, count, holders, SMALL, 5);
    gpus[1].who = gpus[0].who;
    gpus[1].has_no_keeper = true;
    gpus[1].wrong_odds = 1;
    for (int k = 0; k < 2; k++) snprintf(gpus[k].who.device, sizeof gpus[k].who.device, "amd:%d", k);
    for (uint32_t k = 2; k < count; k++) w.members[k].away_until_ns = (k - 1) * others_ms * MS;
    heat(3, false);
    finish();
}

// If one other member has to repeat both shares, the verdict can't tell the GPUs apart.
static void a_members_devices_do_not_audit_each_other(void **state)
{
    run_with_two_gpus(4, 4, 0);
    assert_verdict(&w.members[1], 1);
    world_close();
    run_with_two_gpus(4, 2, 500);
    assert_says(w.report, "p0 computed wrongly on one of its devices amd:");
    assert_string_equal(w.failure, "");
    world_close();
    run_with_two_gpus(3, 2, 500);
    assert_says(w.failure, "there is no third member");
    world_close();
}

// ---- launches without fixed bits ----

// Such a kernel runs in each step. Here it is the one whose accesses aren't proven, and it has only one block.
static void launches_without_fixed_bits_are_named_and_skipped(void **state)
{
    const struct shape clock = {{1, 1}, {[REPEATS] = 1}};
    for (uint32_t is_wrong = 0; is_wrong < 2; is_wrong++) {
        open_with_audits(is_wrong, 3, 1, SMALL, 100);
        w.codes[UNPROVEN]->traits |= KERNEL_TRAIT_READS_CLOCK;
        struct member *holder = holder_at(0);
        holder->wrong_odds = is_wrong;
        for (int step = 0; step < 5; step++) {
            launch(UNPROVEN, 2, 3, clock, 0, false);
            heat(1, true);
        }
        read_whole(3);
        finish();
        assert_string_equal(w.failure, "");
        assert_string_equal(w.warning,
                            "audits skip the launches of kernel k: its bits aren't fixed, since it reads the clock");
        assert_only_outvoted(is_wrong ? holder : NULL);
        if (!is_wrong) assert_int_equal(w.worked_blocks, 5 * (1 + 2 * (SMALL / WIDTH - 2) / BLOCK_Y));
        world_close();
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(one_of_four_is_named_before_any_value),
        cmocka_unit_test(an_error_that_is_the_same_in_each_share_is_found),
        cmocka_unit_test(a_first_launch_counts_though_it_is_overwritten),
        cmocka_unit_test(an_undivided_launch_is_repeated_on_another_member),
        cmocka_unit_test(holders_get_calls_during_a_long_audit),
        cmocka_unit_test(a_holder_rests_while_its_loop_waits_for_an_auditor),
        cmocka_unit_test(a_difference_is_bisected_to_its_launch),
        cmocka_unit_test(the_loop_goes_back_to_its_last_audited_state),
        cmocka_unit_test(a_value_that_was_read_and_changes_fails_the_loop),
        cmocka_unit_test(a_checkpoint_does_not_hide_the_last_launches),
        cmocka_unit_test(a_wrong_successor_changes_no_value),
        cmocka_unit_test(two_members_that_differ_fail_the_loop),
        cmocka_unit_test(three_results_blame_nobody),
        cmocka_unit_test(a_mistake_that_does_not_come_again_is_undone),
        cmocka_unit_test(work_that_is_beyond_the_log_fails_the_loop),
        cmocka_unit_test(a_members_devices_do_not_audit_each_other),
        cmocka_unit_test(launches_without_fixed_bits_are_named_and_skipped),
        cmocka_unit_test(sound_members_are_never_blamed),
        cmocka_unit_test(a_member_that_is_always_wrong_spoils_no_value),
        cmocka_unit_test(a_member_that_is_wrong_at_times_spoils_no_audited_loop),
        cmocka_unit_test(a_member_that_adds_wrongly_spoils_no_audited_loop),
        cmocka_unit_test(garbled_messages_end_no_leader),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
