// The recruiter and its clock in a simulated world (world.h). MYCEL_SEEDS sets the number of random worlds, and
// MYCEL_SEED replays one.
#include <malloc.h>

#include "hip/arrays/leader/audits.h"
#include "programs.h"

static void open_recruiting(uint32_t members, uint64_t memory)
{
    world_open(1, members, false, ELEMENTS, 0);
    w.recruits = true;
    w.memory = memory;
}

static void reserve(uint64_t bytes, bool concludes)
{
    struct array_operation *op = array_operation_new(ARRAY_RESERVE, 0, 0);
    op->size = bytes;
    op->concludes = concludes;
    submit(op);
}

static void step(void)
{
    launch(PROVEN, 0, 1, stencil(10, 10), 0, true);
}

static void the_nearest_member_with_a_slot_holds_the_arrays(void **state)
{
    for (uint32_t busy = 0; busy < 2; busy++) {
        open_recruiting(4, 1 << 30);
        w.members->busy_until_ns = busy * UINT64_MAX;
        step();
        run_all();
        assert_int_equal(leader_places(&w.leader), 1);
        assert_int_equal((int)leader_rank_at(&w.leader, 0) == w.members->ranks[0], !busy);
        assert_int_equal(w.members[3].ranks[0], -1);
        world_close();
    }
}

static void an_array_that_all_members_cannot_hold_is_refused_at_once(void **state)
{
    open_recruiting(3, 10 << 20);
    reserve(31 << 20, false);
    run_all();
    assert_says(w.failure, "but the members lend 30 MiB");
    assert_true(w.now_ns < 1000 * MS);
    world_close();
}

static void a_silent_holder_is_given_up_after_15_seconds(void **state)
{
    open_recruiting(2, 1 << 30);
    step();
    run_all();
    run_until(5000 * MS, false);
    w.members->is_mute = true;
    step();
    run_until(19000 * MS, false);
    assert_int_equal(w.leader.counts.rollbacks, 0);
    run_until(23000 * MS, false);
    assert_int_equal(w.leader.counts.rollbacks, 1);
    run_all();
    assert_string_equal(w.failure, "");
    world_close();
}

static void a_call_says_why_it_waits_and_then_gives_up(void **state)
{
    open_recruiting(1, 1 << 30);
    w.leader.patience_ns = 20000 * MS;
    step();
    run_all();
    kill_member(w.members, UINT64_MAX, false);
    step();
    run_until(2500 * MS, false);
    assert_string_equal(w.waiting, "");
    run_all();
    assert_string_equal(w.waiting, "no member holds arrays; p0 can't be reached");
    assert_says(w.failure, "gave up after 20 s");
    assert_in_range(w.now_ns, 20000 * MS, 21000 * MS);
    world_close();
}

// Members go away and restart, with or without their disks; routes break; and in some audited loops one is wrong.
static void open_random_world(uint64_t seed)
{
    enum { FEW_ELEMENTS = 5119 };  // a prime
    const uint32_t members = 3 + seed % 2;
    world_open(seed, members, false, FEW_ELEMENTS, 0);
    leader_force_holders(&w.leader, 1 + (uint32_t)below(members), true);
    w.recruits = true;
    w.loss_odds = 50 * members;
    w.cut_odds = below(2) ? 10 * w.loss_odds : 0;
    w.wipes = below(2);
    if (!w.wipes) w.leader.room *= below(2);
    w.members[below(members)].busy_until_ns = below(2) * 1000 * MS;
    if (below(3)) return;
    w.leader.audit_rate = AUDIT_UNIT / (below(2) ? 2 : 20);
    memcpy(w.leader.secret, &seed, sizeof seed);
    w.loss_odds *= 4;
    w.members->wrong_odds = !below(4);
}

// A first audit and a dispute don't wait for members that are away.
static bool has_lacked_auditors(void)
{
    return strstr(w.failure, "MYCEL_AUDITS needs another member") || strstr(w.failure, "no third member");
}

static void random_worlds_equal_a_serial_run(void **state)
{
    const char *only = getenv("MYCEL_SEED"), *wanted = getenv("MYCEL_SEEDS");
    const uint64_t usual = getenv("MYCEL_FULL") ? 10000 : scaled(80),
                   count = wanted ? strtoull(wanted, NULL, 10) : usual;
    const uint64_t first = only ? strtoull(only, NULL, 10) : 0;
    unsigned long long rollbacks = 0, audits = 0, verdicts = 0, refusals = 0;
    for (uint64_t seed = first; seed < first + (only ? 1 : count); seed++) {
        if (getenv("MYCEL_SHOW")) print_message("seed %llu\n", (unsigned long long)seed);
        open_random_world(seed);
        run_random_program(4);
        if (w.leader.audit_rate && !w.failure[0]) reserve(0, true);
        run_all();
        if (w.failure[0] && !has_lacked_auditors()) fail_msg("seed %llu: %s", (unsigned long long)seed, w.failure);
        for (const struct member *m = w.members; m < w.members + w.count; m++)
            assert_true(m->wrong_odds || !leader_has_outvoted(&w.leader, m->who.id));
        refusals += has_lacked_auditors();
        rollbacks += w.leader.counts.rollbacks;
        audits += w.leader.counts.audits;
        verdicts += w.leader.counts.verdicts;
        world_close();
    }
    print_message("%llu rollbacks, %llu audits, %llu verdicts; %llu loops lacked auditors\n", rollbacks, audits,
                  verdicts, refusals);
    assert_true(only || (rollbacks && audits && refusals <= count / 20));
}

static void a_new_array_waits_for_busy_members(void **state)
{
    open_recruiting(2, 10 << 20);
    w.members[1].busy_until_ns = 100000 * MS;
    reserve((15 << 20) - 1, false);
    run_all();
    assert_string_equal(w.failure, "");
    assert_string_equal(
        w.waiting, "the arrays need 15 MiB, but the members that are ready lend 10 MiB; p1 is busy with other work");
    world_close();
}

static void an_array_that_no_idle_mesh_could_hold_is_refused_at_once(void **state)
{
    for (uint32_t busy = 1; busy < 8; busy++) {  // a bit for each member
        open_recruiting(3, 10 << 20);
        for (uint32_t k = 0; k < 3; k++) w.members[k].busy_until_ns = (busy >> k & 1) * (100000 * MS);
        reserve((30 << 20) + 1, false);
        run_all();
        assert_true(w.now_ns < 2000 * MS);
        assert_says(w.failure, "the arrays need 31 MiB, but the members lend at most 30 MiB");
        world_close();
    }
}

// The first of two members gets a holder, and the second one is busy.
static void open_with_holder(void)
{
    open_recruiting(2, 10 << 20);
    w.members[1].busy_until_ns = 100000 * MS;
    reserve(1 << 20, false);
    run_all();
    w.recruiter.has_had_holder = true;
}

static void later_growth_is_refused_at_once_too(void **state)
{
    for (int loses_slot = 0; loses_slot < 2; loses_slot++) {
        open_with_holder();
        if (loses_slot) {
            w.members->busy_until_ns = 100000 * MS;
            kill_node(w.members->ranks[0], 0);
        }
        reserve(21 << 20, false);
        run_all();
        assert_true(w.now_ns < 5000 * MS);
        assert_says(w.failure, "but the members lend at most 20 MiB");
        world_close();
    }
}

static void an_array_that_just_fits_waits(void **state)
{
    open_with_holder();
    reserve(20 << 20, false);
    run_all();
    assert_string_equal(w.failure, "");
    world_close();
}

static void growth_waits_for_a_lost_holder(void **state)
{
    open_with_holder();
    kill_member(w.members, 20000 * MS, false);
    reserve(15 << 20, false);
    run_all();
    assert_string_equal(w.failure, "");
    world_close();
}

static void a_member_without_a_valid_bound_is_awaited(void **state)
{
    const char *texts[] = {"", "1 MiB", "-1", "18446744073709551615", "99999999999999999999999"};
    for (size_t i = 0; i < sizeof texts / sizeof *texts; i++) {
        open_recruiting(2, 10 << 20);
        w.members[1].busy_until_ns = 100000 * MS;
        w.members[1].announced = texts[i];
        reserve(15 << 20, false);
        run_all();
        assert_string_equal(w.failure, "");
        world_close();
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_nearest_member_with_a_slot_holds_the_arrays),
        cmocka_unit_test(an_array_that_all_members_cannot_hold_is_refused_at_once),
        cmocka_unit_test(a_silent_holder_is_given_up_after_15_seconds),
        cmocka_unit_test(a_call_says_why_it_waits_and_then_gives_up),
        cmocka_unit_test(random_worlds_equal_a_serial_run),
        cmocka_unit_test(a_new_array_waits_for_busy_members),
        cmocka_unit_test(an_array_that_no_idle_mesh_could_hold_is_refused_at_once),
        cmocka_unit_test(later_growth_is_refused_at_once_too),
        cmocka_unit_test(an_array_that_just_fits_waits),
        cmocka_unit_test(growth_waits_for_a_lost_holder),
        cmocka_unit_test(a_member_without_a_valid_bound_is_awaited),
    };
    // Otherwise most of the time goes for the pages of the long PINGs.
    (void)mallopt(M_MMAP_THRESHOLD, 16 << 20);
    (void)mallopt(M_TRIM_THRESHOLD, 256 << 20);
    return cmocka_run_group_tests(tests, NULL, NULL);
}
