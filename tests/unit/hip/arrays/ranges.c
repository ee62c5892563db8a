// Long launches in a simulated world (world.h), whose blocks compute and also take time. No test forces a plan. Their
// totals show that each block counts once. MYCEL_SHOW=1 prints the times, which are the model's.
#include "hip/arrays/leader/ranges.h"
#include "programs.h"

enum { BLOCKS = ELEMENTS / (BLOCK_X * BLOCK_Y), WIDE_BLOCKS = ELEMENTS / BLOCK_X };

// Blocks in one row, each of which writes its own elements.
static const struct shape row = {{ELEMENTS, 1}, {[REPEATS] = 1, [WX] = 1, [RX] = 1}};

static void open_members(uint64_t seed, uint32_t count, const uint64_t *block_ns)
{
    world_open(seed, count, false, ELEMENTS, 0);
    w.recruits = true;
    for (uint32_t k = 0; k < count; k++) w.members[k].block_ns = block_ns[k];
    transfer(ARRAY_WRITE, 0, 0, BYTES, 0, 0);
}

// Returns the launch's time.
static double time_launch(uint32_t flags, bool writes)
{
    const struct shape search = {{ELEMENTS, 1}, {[REPEATS] = 1}};
    const uint64_t began_ns = w.now_ns;
    launch(PROVEN, 0, writes ? 1 : NO_ARRAY, writes ? row : search, flags, true);
    run_all();
    const double ns = (double)(w.now_ns - began_ns);
    read_whole(1);
    run_all();
    assert_string_equal(w.failure, "");
    return ns;
}

static double part_of_summed_speed(double ns)
{
    double work = 0, speed = 0;
    for (uint64_t block = 0; block <= WIDE_BLOCKS; block++) work += w.weight ? w.weight(block) : 1;
    for (uint32_t k = 0; k < w.count; k++) speed += 1 / (double)w.members[k].block_ns;
    if (getenv("MYCEL_SHOW")) print_message("%.1f s, %.0f %% of the summed speed\n", ns / 1e9, 100 * work / speed / ns);
    return work / speed / ns;
}

static double triangle(uint64_t block)
{
    return 2.0 * (double)block / WIDE_BLOCKS;
}

static double band(uint64_t block)
{
    return block > WIDE_BLOCKS / 3 && block < 2 * WIDE_BLOCKS / 3 ? 3 : 0.003;
}

static double heavy_start(uint64_t block)
{
    return block < WIDE_BLOCKS / 64 ? 64 : 0.001;
}

static double rugged(uint64_t block)
{
    return block * 2654435761u % 97 < 5 ? 16 : 0.2;
}

static void unequal_devices_and_blocks_end_together(void **state)
{
    double (*const weights[])(uint64_t) = {NULL, triangle, band, heavy_start, rugged};
    for (size_t k = 0; k < 4 * sizeof weights / sizeof *weights; k++) {
        open_members(k, 3, k % 2 ? (uint64_t[]){40 * MS, 20 * MS, 10 * MS} : (uint64_t[]){10 * MS, 20 * MS, 40 * MS});
        w.members[1].far_ns = 40 * MS;
        w.weight = weights[k / 4];
        // Holders that write each other's bytes can't get ahead, so chance doesn't even out between their ranges.
        const bool writes = k & 2;
        const double least = writes ? 0.6 : 0.75;
        assert_true(part_of_summed_speed(time_launch(MYCEL_CALL_PROGRAM, writes)) >= (w.weight ? least : 0.9));
        assert_int_equal(w.leader.counts.launches, 1);
        assert_int_equal(w.worked_blocks, WIDE_BLOCKS + 1);
        world_close();
    }
}

static void a_very_slow_member_holds_nobody_up(void **state)
{
    open_members(1, 2, (uint64_t[]){4 * MS, 2000 * MS});
    assert_true(part_of_summed_speed(time_launch(MYCEL_CALL_PROGRAM, true)) >= 0.9);
    world_close();
}

static void a_member_that_comes_later_takes_part(void **state)
{
    open_members(2, 2, (uint64_t[]){4 * MS, 4 * MS});
    w.members[1].away_until_ns = 10000 * MS;
    assert_true(time_launch(MYCEL_CALL_PROGRAM, true) < 23000.0 * MS);  // alone it takes 30.7 s
    assert_in_range(w.members[1].worked_blocks, WIDE_BLOCKS / 5, WIDE_BLOCKS / 2);
    world_close();
}

// The launch would lose 20 s of its 30 without checkpoints within it.
static void a_loss_costs_only_the_last_ranges(void **state)
{
    for (uint32_t k = 0; k < 4; k++) {
        open_members(k, 1 + k % 2, (uint64_t[]){(4 << k % 2) * MS, 8 * MS});
        launch(PROVEN, 0, 1, row, k < 2 ? MYCEL_CALL_PROGRAM : 0, true);
        run_until(20000 * MS, false);
        kill_member(&w.members[0], 100 * MS, false);
        read_whole(1);
        run_all();
        assert_string_equal(w.failure, "");
        assert_true(w.leader.counts.rollbacks > 0);
        assert_in_range(w.worked_blocks, WIDE_BLOCKS + 2, WIDE_BLOCKS + WIDE_BLOCKS / 5);
        world_close();
    }
}

// As a program's runtime does for lists of hits: a few blocks, one in order, and the rest, which is long.
static void a_caller_may_divide_its_launch(void **state)
{
    const uint32_t ends[] = {16, 17, WIDE_BLOCKS + 1};
    open_members(4, 2, (uint64_t[]){4 * MS, 4 * MS});
    struct array_operation *whole = make_launch(PROVEN, 0, 1, row, MYCEL_CALL_PROGRAM, NULL);
    for (uint32_t k = 0, first = 0; k < 3; first = ends[k++]) {
        struct array_operation *op = array_operation_new(ARRAY_LAUNCH, whole->count, 0);
        memcpy(op, whole, whole->weight);
        op->code->users++;
        for (uint32_t i = 0; i < op->count; i++) (void)array_hold(op->operands[i].array);
        op->first_block = first;
        op->blocks = ends[k] - first;
        op->is_part = true;
        op->keeps_order = k == 1;
        if (op->keeps_order) op->flags |= MYCEL_CALL_SERIAL;
        submit(op);
    }
    array_operation_free(whole);
    read_whole(1);
    run_all();
    assert_string_equal(w.failure, "");
    assert_int_equal(w.worked_blocks, WIDE_BLOCKS + 1);
    assert_in_range(w.members[1].worked_blocks, WIDE_BLOCKS / 3, 2 * WIDE_BLOCKS / 3);
    world_close();
}

static void short_launches_stay_whole(void **state)
{
    enum { LAUNCHES = 200 };
    open_members(3, 1, (uint64_t[]){10});
    for (int k = 0; k < LAUNCHES; k++) {
        struct shape s = row;
        s.numbers[APART] = (uint64_t)k % 2;
        launch(PROVEN, k % 2, !(k % 2), s, 0, false);
    }
    run_all();
    assert_in_range(w.messages[MESSAGE_RUN], LAUNCHES, LAUNCHES + LAUNCHES / 8);
    world_close();
}

// Each takes a third of a second on one member. Ranges cost such launches more than they save, unless blocks differ.
static void repeated_launches_are_cut_only_if_they_are_uneven(void **state)
{
    enum { LAUNCHES = 18 };
    for (int is_uneven = 0; is_uneven < 2; is_uneven++) {
        open_members(3, 2, (uint64_t[]){MS / 20, MS / 20});
        w.weight = is_uneven ? triangle : NULL;
        for (int k = 0; k < LAUNCHES; k++) (void)time_launch(MYCEL_CALL_PROGRAM, false);
        const uint64_t runs = w.messages[MESSAGE_RUN];
        for (int k = 0; k < LAUNCHES; k++) (void)time_launch(MYCEL_CALL_PROGRAM, false);
        assert_int_equal(w.messages[MESSAGE_RUN] - runs > (uint64_t)2 * w.count * LAUNCHES, is_uneven);
        world_close();
    }
}

static void a_long_launch_spreads_after_short_ones(void **state)
{
    open_members(4, 2, (uint64_t[]){10, 10});
    for (int k = 0; k < 20; k++) launch(PROVEN, 0, 1, stencil(100, 100), 0, false);
    run_all();
    w.members[0].block_ns = w.members[1].block_ns = 4 * MS;
    assert_true(part_of_summed_speed(time_launch(0, true)) >= 0.85);
    world_close();
}

static void a_cancelled_launch_leaves_no_trace(void **state)
{
    static uint32_t before[ELEMENTS];
    for (uint64_t seed = 0; seed < scaled(8); seed++) {
        open_members(seed, 1 + seed % 3, (uint64_t[]){4 * MS, 4 * MS, 4 * MS});
        launch(PROVEN, 0, 1, stencil(30, 30), 0, false);
        run_all();
        memcpy(before, w.twins[1], BYTES);
        launch_into(PROVEN, 0, 1, row, 1, 0);
        run_until(w.now_ns + below(9000) * MS, false);
        leader_fail(&w.leader, QUEUE_DROPS, MYCEL_CANCELLED, "cancelled");
        assert_string_equal(w.failure, "cancelled; the arrays are as launch 1 of kernel k left them");
        assert_int_equal(w.loss, QUEUE_DROPS);
        w.failure[0] = 0;
        memcpy(w.twins[1], before, BYTES);
        read_whole(1);
        (void)time_launch(0, true);
        world_close();
    }
}

static void a_programs_launch_that_is_given_up_leaves_invalid_arrays(void **state)
{
    open_members(5, 1, (uint64_t[]){4 * MS});
    launch(PROVEN, 0, 1, row, MYCEL_CALL_PROGRAM, false);
    run_until(10000 * MS, false);
    leader_fail(&w.leader, QUEUE_KEEPS, MYCEL_UNREACHABLE, "gave up");
    assert_says(w.failure, "gave up; a launch has run in part");
    assert_int_equal(w.loss, QUEUE_INVALIDATES);
    world_close();
}

// All blocks write one element, as a search does with its find. If no races are sought, one holder runs that in order.
// In every second turn, the racing launch has no ranges, and follows a long one.
static void a_race_between_holders_fails_unless_none_are_sought(void **state)
{
    for (int turn = 0; turn < 4; turn++) {
        const bool is_whole = turn % 2, seeks_races = turn / 2;
        const uint32_t flags = (is_whole ? ARRAY_TRACE_ALL : 0) | (seeks_races ? 0 : MYCEL_CALL_UNTRACED);
        const struct shape racing = {{ELEMENTS, 1}, {[REPEATS] = 1, [W0] = 77, [RX] = 1}};
        open_members(6, 2, (uint64_t[]){4 * MS, 4 * MS});
        if (is_whole) launch(PROVEN, 0, 1, row, MYCEL_CALL_PROGRAM, false);
        run_all();
        w.has_race = true;
        launch(PROVEN, 0, 1, racing, MYCEL_CALL_PROGRAM | flags, false);
        run_all();
        if (seeks_races) {
            assert_says(w.failure, "has a race: blocks on two holders give to[77]");
        } else {
            assert_string_equal(w.failure, "");
            assert_says(w.warning, "kernel k stays on one device while others idle: blocks on two holders give to[77]");
        }
        world_close();
    }
}

static void audits_cover_all_ranges_of_a_first_launch(void **state)
{
    for (uint64_t seed = 0; seed < scaled(4); seed++) {
        open_members(seed, 4, (uint64_t[]){4 * MS, 4 * MS, 4 * MS, 4 * MS});
        w.leader.audit_rate = AUDIT_UNIT / 100;
        launch(PROVEN, 0, 1, row, seed % 2 ? MYCEL_CALL_PROGRAM : 0, true);
        read_whole(1);
        run_until((2000 + below(8000)) * MS, false);
        // It errs for a moment, long after its first audit.
        for (w.members[0].wrong_odds = 1; !w.members[0].mistakes;) tick();
        w.members[0].wrong_odds = 0;
        run_all();
        assert_string_equal(w.failure, "");
        assert_true(w.reports > 0);
        world_close();
    }
}

// Members have unequal speeds, come late, and are killed. Some launches have totals, also with targets.
static void random_long_programs_equal_a_serial_run(void **state)
{
    const char *only = getenv("MYCEL_SEED");
    uint64_t rollbacks = 0, changes = 0, extra_steps = 0;
    for (uint64_t seed = only ? strtoull(only, NULL, 10) : 0; seed < scaled(50) || only; seed++) {
        if (getenv("MYCEL_SHOW")) print_message("seed %llu\n", (unsigned long long)seed);
        world_open(seed, 2 + seed % 3, seed % 7 == 6, ELEMENTS, 0);
        w.recruits = seed % 7 < 6;
        w.weight = seed % 4 ? NULL : rugged;
        w.loss_odds = seed % 2 ? 1500 : 0;
        w.wipes = seed % 3 > 0;
        if (!w.wipes) w.leader.room = below(2) * 3 * BYTES;
        if (seed % 5 == 4 && w.count > 2) w.leader.audit_rate = AUDIT_UNIT / 4;
        for (struct member *m = w.members; m < w.members + w.count; m++) m->block_ns = (1 + below(4)) * MS / 2;
        w.members[w.count - 1].away_until_ns = below(5000) * MS;
        run_random_program(3);
        if (w.failure[0]) fail_msg("seed %llu: %s", (unsigned long long)seed, w.failure);
        rollbacks += w.leader.counts.rollbacks;
        changes += w.leader.counts.changes;
        extra_steps += w.messages[MESSAGE_RUN] > 10 * w.serial;
        world_close();
        if (only) return;
    }
    assert_true(rollbacks && changes && extra_steps);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(unequal_devices_and_blocks_end_together),
        cmocka_unit_test(a_very_slow_member_holds_nobody_up),
        cmocka_unit_test(a_member_that_comes_later_takes_part),
        cmocka_unit_test(a_loss_costs_only_the_last_ranges),
        cmocka_unit_test(a_caller_may_divide_its_launch),
        cmocka_unit_test(short_launches_stay_whole),
        cmocka_unit_test(repeated_launches_are_cut_only_if_they_are_uneven),
        cmocka_unit_test(a_long_launch_spreads_after_short_ones),
        cmocka_unit_test(a_cancelled_launch_leaves_no_trace),
        cmocka_unit_test(a_programs_launch_that_is_given_up_leaves_invalid_arrays),
        cmocka_unit_test(a_race_between_holders_fails_unless_none_are_sought),
        cmocka_unit_test(audits_cover_all_ranges_of_a_first_launch),
        cmocka_unit_test(random_long_programs_equal_a_serial_run),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
