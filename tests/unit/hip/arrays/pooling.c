// Operands that no holder could cache, small launches, and totals with targets, in a simulated world (world.h). The
// caller compares all that it reads with a serial run.
#include "caller.h"

enum { HOLDERS = 4, PRIME = 1048573, SIZE = 4 * PRIME, STRIDE = 648047 };  // that stride scatters evenly

// The arrays take all that is lent.
static void open_full_world(uint64_t seed)
{
    world_open(seed, HOLDERS, true, PRIME, 0);
    w.memory = (uint64_t)ARRAYS * SIZE / HOLDERS + 1;
    transfer(ARRAY_WRITE, 0, 0, SIZE, 0, 0);
    for (int i = 1; i < ARRAYS; i++) transfer(ARRAY_FILL, i, 0, 4, 0, 0);
}

static void check_array(int index)
{
    read_whole(index);
    run_all();
    assert_string_equal(w.failure, "");
}

// Rows of threads write all over the array in order, and read elements at scattered places.
static struct shape gather(uint64_t count)
{
    const uint64_t rows = count / BLOCK_X;
    return (struct shape){
        {BLOCK_X, rows},
        {[REPEATS] = 1, [WX] = 1, [WY] = PRIME / rows, [RX] = STRIDE, [RY] = (uint64_t)BLOCK_X * STRIDE}};
}

// MPI sends an index and gets a value for three of four elements.
static void scattered_reads_come_in_batches(void **state)
{
    enum { COUNT = 1 << 15, MPI_BYTES = COUNT / 4 * 3 * 8 };
    open_full_world(1);
    launch(WRITES_PROVEN, 0, 1, gather(COUNT), 0, true);
    check_array(1);
    assert_in_range(w.leader.counts.exchanged, MPI_BYTES / 2, 3 * MPI_BYTES);
    assert_in_range(w.messages[MESSAGE_PICK], 1, COUNT / 16);
    assert_int_equal(w.messages[MESSAGE_WANT], 0);
    world_close();
}

// The changes don't fit, so the launch runs again in passes.
static void scattered_writes_outlive_losses(void **state)
{
    enum { COUNT = 3 << 13 };
    for (uint64_t seed = 0; seed < scaled(4); seed++) {
        open_full_world(seed);
        launch(UNPROVEN, 0, 1, (struct shape){{COUNT, 1}, {[REPEATS] = 1, [WX] = STRIDE, [RX] = 1 + seed % 2 * 777}}, 0,
               true);
        for (drive_leader(); !w.messages[MESSAGE_STORE];) tick();
        const uint64_t rollbacks = w.leader.counts.rollbacks;
        kill_member(&w.members[below(HOLDERS)], 10 * MS, false);
        check_array(1);
        assert_true(w.messages[MESSAGE_SPARSE] > 2 * HOLDERS && w.leader.counts.rollbacks > rollbacks);
        world_close();
    }
}

// The launch looks small, but its changes fill the element cache. A rollback would fail a loop without fixed bits.
static void long_loops_go_on_by_chunks(void **state)
{
    enum { COUNT = 1 << 10, EACH = 768 };
    open_full_world(1);
    w.memory *= 4;
    launch(UNPROVEN, 0, 1,
           (struct shape){{COUNT, 1}, {[REPEATS] = EACH, [WX] = STRIDE, [WR] = (uint64_t)COUNT * STRIDE, [RX] = 1}}, 0,
           true);
    check_array(1);
    assert_true(w.messages[MESSAGE_PICK] > 0);
    assert_true(w.messages[MESSAGE_PATCH] > 0);
    assert_int_equal(w.leader.counts.rollbacks, 0);
    world_close();
}

// Each rollback changes the bits, as a clock would. So a checkpoint must lie between the read and the full cache.
static void a_full_cache_repeats_no_value_that_was_read(void **state)
{
    open_full_world(0);
    w.has_race = true;
    w.codes[PROVEN]->traits |= KERNEL_TRAIT_READS_CLOCK;
    launch(PROVEN, 2, 3, stencil(64, 64), 0, true);
    launch(UNPROVEN, 0, 1, (struct shape){{3 << 13, 1}, {[REPEATS] = 1, [WX] = STRIDE, [RX] = 1}}, 0, true);
    check_array(1);
    assert_true(w.leader.counts.rollbacks > 0);
    world_close();
}

static void dense_reads_come_as_chunks(void **state)
{
    enum { COUNT = 1 << 17 };
    open_full_world(1);
    launch(WRITES_PROVEN, 0, 1,
           (struct shape){{COUNT, 1}, {[REPEATS] = 1, [WX] = PRIME / COUNT, [RX] = 1, [R0] = PRIME / 2}}, 0, false);
    check_array(1);
    assert_true(w.messages[MESSAGE_WANT] > 0);
    assert_in_range(w.messages[MESSAGE_PICK], 1, 10 * HOLDERS);
    world_close();
}

// The second launch asks each owner once for each array. The third one has another footprint, and is right, too.
static void a_small_launch_asks_for_its_last_footprint_at_once(void **state)
{
    struct shape wall = {{1024, 1}, {[REPEATS] = 1, [WX] = STRIDE, [RX] = STRIDE, [APART] = 1}};
    uint64_t picks[3];
    open_full_world(1);
    for (int k = 0; k < 3; k++) {
        w.messages[MESSAGE_PICK] = 0;
        wall.numbers[R0] = wall.numbers[W0] = k == 2;
        launch(UNPROVEN, 0, 1, wall, 0, false);
        transfer(ARRAY_WRITE, 0, 0, SIZE, 0, 0);
        check_array(1);
        picks[k] = w.messages[MESSAGE_PICK];
    }
    assert_int_equal(picks[1], 2 * HOLDERS * (HOLDERS - 1));
    assert_true(picks[0] > picks[1] && picks[2] > picks[1]);
    world_close();
}

static void two_holders_that_store_one_element_have_a_race(void **state)
{
    open_full_world(1);
    w.has_race = true;
    launch(UNPROVEN, 0, 1, (struct shape){{64, 1}, {[REPEATS] = 1, [W0] = 77, [RX] = STRIDE}}, 0, false);
    run_all();
    assert_says(w.failure, "blocks on two holders give to[77] different values");
    assert_true(w.messages[MESSAGE_STORE] > 0);
    world_close();
}

// Each row of the grid reads all of the array, as in a product of matrices. MPI would pass it round a ring.
static void an_operand_that_does_not_fit_passes_each_holder_once(void **state)
{
    enum { WIDTH = 1 << 16, HEIGHT = HOLDERS * BLOCK_Y - 1 };
    open_full_world(1);
    launch(PROVEN, 0, 1, (struct shape){{WIDTH - 1, HEIGHT}, {[REPEATS] = 1, [WX] = 1, [WY] = WIDTH, [RX] = 16}}, 0,
           false);
    check_array(1);
    assert_true(w.leader.counts.exchanged < 1.05 * (HOLDERS - 1) * SIZE);
    assert_int_equal(w.messages[MESSAGE_TRAP], 0);
    world_close();
}

static void totals_and_events_stay_with_the_holders(void **state)
{
    enum { STEPS = 20 };
    double ms[STEPS];
    world_open(1, HOLDERS, true, 4096, 0);
    for (int k = 0; k < STEPS; k++) {
        launch_into(PROVEN, k % 2, !(k % 2), stencil(64, 64), 2, (uint64_t)k % HOLDERS * ARRAY_PAGE);
        record_event(&ms[k]);
    }
    run_all();
    assert_int_equal(w.messages[MESSAGE_READ], 0);
    assert_int_equal(w.messages[MESSAGE_GATHER], 0);
    assert_true(w.leader.counts.overlaps > STEPS / 2);
    for (int k = 1; k < STEPS; k++) assert_true(ms[k] > ms[k - 1]);
    check_array(2);
    world_close();
}

// The first launches read it by elements. Then its chunks come, and stay.
static void a_table_that_fits_ends_up_in_the_caches(void **state)
{
    open_full_world(1);
    w.memory *= 2;
    launch(WRITES_PROVEN, 0, 1, gather(1 << 13), 0, false);
    run_all();
    assert_true(w.leader.counts.exchanged < SIZE / 10);
    for (int k = 0; k < 10; k++) launch(WRITES_PROVEN, 0, 1, gather(1 << 13), 0, false);
    run_all();
    const uint64_t picks = w.messages[MESSAGE_PICK], wants = w.messages[MESSAGE_WANT];
    launch(WRITES_PROVEN, 0, 1, gather(1 << 13), 0, false);
    check_array(1);
    assert_true(w.messages[MESSAGE_PICK] == picks && w.messages[MESSAGE_WANT] == wants);
    world_close();
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(scattered_reads_come_in_batches),
        cmocka_unit_test(scattered_writes_outlive_losses),
        cmocka_unit_test(long_loops_go_on_by_chunks),
        cmocka_unit_test(a_full_cache_repeats_no_value_that_was_read),
        cmocka_unit_test(dense_reads_come_as_chunks),
        cmocka_unit_test(a_small_launch_asks_for_its_last_footprint_at_once),
        cmocka_unit_test(two_holders_that_store_one_element_have_a_race),
        cmocka_unit_test(an_operand_that_does_not_fit_passes_each_holder_once),
        cmocka_unit_test(totals_and_events_stay_with_the_holders),
        cmocka_unit_test(a_table_that_fits_ends_up_in_the_caches),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
