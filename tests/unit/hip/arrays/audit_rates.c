// The rates of a loop's audits, their cost and the chance of a miss, in a simulated world (world.h).
// MYCEL_SHOW=1 prints the measured figures.
#include <math.h>

#include "audited_loops.h"

static uint64_t count_audits(uint64_t seed, struct standing standing, uint64_t intervals)
{
    open_with_audits(seed, 2, 1, TINY, 5);
    for (uint32_t k = 0; k < w.count; k++) w.members[k].who.standing = standing;
    const struct member *holder = holder_at(0);
    heat(1, true);
    // A launch is queued behind each checkpoint, so none may be the last.
    heat(1, false);
    for (run_all(); intervals; intervals--) {
        leader_request_checkpoint(&w.leader);
        heat(1, false);
        run_all();
        while (leader_is_saving(&w.leader)) tick();
    }
    const uint64_t audits = w.leader.counts.audits - 1;
    run_until(w.now_ns + 100 * MS, false);
    assert_int_equal(holder->notes[WARM_AUDIT_PASSED], w.leader.counts.audits);
    assert_ptr_equal(holder, holder_at(0));
    assert_int_equal(w.leader.counts.changes + w.leader.counts.rollbacks, 0);
    world_close();
    return audits;
}

// Beside its first audit, a device has one in each group of 20 intervals, of 10 while it is new, or of 5.
static void new_and_wrong_devices_are_audited_more_often(void **state)
{
    enum { SEEDS = 40 };
    uint64_t trusted = 0, fresh = 0, wrong = 0;
    for (uint64_t seed = 0; seed < SEEDS; seed++) {
        assert_in_range(count_audits(seed, (struct standing){.confirmed = seed % 2 * 100}, 40), 1, 3);
        trusted += count_audits(seed, (struct standing){.confirmed = 100}, 5);
        fresh += count_audits(seed, (struct standing){0}, 5);
        wrong += count_audits(seed, (struct standing){.was_wrong = true}, 5);
    }
    if (getenv("MYCEL_SHOW"))
        print_message("audits in %d intervals: %llu if trusted, %llu if new, %llu if it was wrong\n", 5 * SEEDS,
                      (unsigned long long)trusted, (unsigned long long)fresh, (unsigned long long)wrong);
    assert_true(trusted < fresh && fresh < wrong);
    assert_in_range(wrong, SEEDS * 3 / 4, SEEDS * 5 / 4);
}

// The model's clock ends the intervals here. A launch takes 40 ms on each holder, and all devices are new.
static void audits_repeat_under_a_tenth_of_40_intervals(void **state)
{
    enum { BLOCKS = (SMALL / WIDTH - 2) / BLOCK_Y };
    for (uint64_t seed = 0; seed < scaled(8); seed++) {
        const uint32_t holders = seed % 2 ? 4 : 1;
        world_open(seed, 4, true, SMALL, 40 * MS * holders / BLOCKS);
        set_audits(seed, holders, 5);
        while (w.leader.counts.checkpoints < 40) {
            heat(10, false);
            run_all();
        }
        conclude();
        const double ratio = (double)w.worked_blocks / (double)(launched * BLOCKS);
        if (getenv("MYCEL_SHOW"))
            print_message("%u holders: %.3f times the blocks of %llu launches\n", holders, ratio,
                          (unsigned long long)launched);
        assert_true(ratio > 1.02 && ratio < 1.1);
        world_close();
    }
}

// Of 40 intervals, a trusted member spoils so many, at random places. True: no audit has found one.
static bool is_missed(uint64_t seed, uint32_t spoiled)
{
    enum { INTERVALS = 40 };
    open_with_audits(seed, 3, 1, TINY, 5);
    trust_all();
    struct member *m = holder_at(0);
    pass_first_audits();
    for (uint32_t left = INTERVALS; left && spoiled && !w.reports; left--) {
        m->wrong_odds = below(left) < spoiled;
        m->wrong_from = m->wrong_until = launched + 1;
        spoiled -= (uint32_t)m->wrong_odds;
        run_intervals(1);
    }
    const bool has_missed = !w.reports;
    world_close();
    return has_missed;
}

// docs/arrays.md promises at most 0.95^m for m spoiled intervals. The tolerance is three standard deviations.
static void the_chance_of_a_miss_is_as_documented(void **state)
{
    static const uint32_t counts[] = {1, 5, 14, 40};
    const uint64_t loops = scaled(200);
    for (size_t k = 0; k < sizeof counts / sizeof *counts; k++) {
        uint64_t misses = 0;
        for (uint64_t seed = 0; seed < loops; seed++) misses += is_missed(1000000 * k + seed, counts[k]);
        const double bound = pow(0.95, counts[k]), tolerance = 3 * sqrt(bound * (1 - bound) / (double)loops);
        const double chance = (double)misses / (double)loops;
        if (getenv("MYCEL_SHOW"))
            print_message("%u of 40 intervals wrong: missed in %.1f %% of %llu loops, promised %.1f %%\n", counts[k],
                          100 * chance, (unsigned long long)loops, 100 * bound);
        assert_true(chance <= bound + tolerance);
        if (counts[k] == 1) assert_true(chance >= bound - tolerance);
        if (counts[k] == 40) assert_int_equal(misses, 0);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(new_and_wrong_devices_are_audited_more_often),
        cmocka_unit_test(audits_repeat_under_a_tenth_of_40_intervals),
        cmocka_unit_test(the_chance_of_a_miss_is_as_documented),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
