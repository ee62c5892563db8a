// The real protocol with up to 256 holders in a simulated world (world.h). Its times are the model's, so they don't
// depend on this machine. MYCEL_SHOW=1 prints them.
#include "hip/arrays/leader/checkpoints.h"
#include "hip/arrays/leader/plan.h"
#include "caller.h"

enum { WIDTH = 2048, STEP_NS = 2000000 };  // a row has 8 kB

// Each holder's share of the two arrays has 32 MB, and takes 2 ms. Returns the parallel efficiency.
static double run_model(uint32_t holders, uint64_t steps, uint64_t caller_ns)
{
    const uint64_t height = (uint64_t)WIDTH * holders, blocks = WIDTH / BLOCK_X * WIDTH / BLOCK_Y;
    const uint64_t block_ns = (STEP_NS + blocks / 2) / blocks, checkpoint_ns = 10000 * MS;
    world_open(1, holders, true, WIDTH * height, block_ns);
    w.caller_ns = caller_ns;
    w.leader.room = 0;
    for (uint64_t k = 0; k < 100 + steps; k++) launch(PROVEN, (int)(k % 2), !(k % 2), stencil(WIDTH, height), 0, false);
    for (drive_leader(); w.leader.counts.launches < 100;) tick();
    const uint64_t began_ns = w.now_ns, first = w.leader.counts.launches;
    w.to_caller = 0;
    // The first one comes in the middle of a shorter run.
    for (uint64_t due_ns = began_ns + MIN(checkpoint_ns, steps * STEP_NS) / 2; w.finished < w.serial; tick())
        if (w.now_ns >= due_ns) {
            leader_request_checkpoint(&w.leader);
            due_ns += checkpoint_ns;
        }
    const double ran = (double)(100 + steps - first),
                 efficiency = ran * (double)(block_ns * blocks) / (double)(w.now_ns - began_ns);
    print_message("%u holders, the caller %llu ms away: %.1f %% over %llu steps with %llu checkpoints; the caller gets "
                  "%.0f bytes a holder and step\n",
                  holders, (unsigned long long)(2 * caller_ns / MS), 100 * efficiency, (unsigned long long)steps,
                  (unsigned long long)w.leader.counts.checkpoints, (double)w.to_caller / ran / holders);
    assert_true(w.leader.counts.checkpoints >= 1 && !w.leader.counts.rollbacks);
    assert_true((double)w.to_caller < 1000 * ran * holders);
    world_close();
    return efficiency;
}

// A shorter run has its one checkpoint in less time, so it is the harder one.
static void many_holders_are_efficient(void **state)
{
    const bool is_full = getenv("MYCEL_FULL");
    assert_true(run_model(getenv("MYCEL_SAMPLE") ? 8 : 64, is_full ? 10000 : 1500, 0) >= 0.8);
    if (is_full) assert_true(run_model(256, 10000, 0) >= 0.7);
}

static void a_far_caller_costs_little(void **state)
{
    const double near = run_model(4, 3000, 0);
    assert_true(run_model(4, 3000, 25 * MS) > near / 1.1);
}

static void many_holders_give_one_result_through_losses(void **state)
{
    enum { SIDE = 64 };
    for (uint32_t holders = 64; holders <= (getenv("MYCEL_SAMPLE") ? 64 : 256); holders *= 4) {
        world_open(holders, holders, true, (uint64_t)SIDE * SIDE * holders, 0);
        w.leader.room = 0;
        transfer(ARRAY_WRITE, 0, 0, 4 * w.elements, 0, 0);
        for (int k = 0; k < 12; k++) {
            launch(k % 5 == 4 ? WRITES_PROVEN : PROVEN, k % 2, !(k % 2), stencil(SIDE, (uint64_t)SIDE * holders), 0,
                   k % 3 == 0);
            if (k % 4 == 1) leader_request_checkpoint(&w.leader);
            if (k % 4 < 3) continue;
            run_until(w.now_ns + (1 + below(300)) * MS, true);
            kill_member(&w.members[below(holders)], below(200 * MS), false);
        }
        read_whole(0);
        run_all();
        assert_string_equal(w.failure, "");
        assert_true(w.leader.counts.rollbacks > 0 && leader_places(&w.leader) >= holders - 3);
        world_close();
    }
}

// Two sites have 20 holders each, and the caller is in the first.
static void totals_cross_between_sites_once(void **state)
{
    enum { HOLDERS = 40, LAUNCHES = 5, MESSAGE_MOST = 40 };
    world_open(1, HOLDERS, true, (uint64_t)64 * 64 * HOLDERS, 0);
    w.caller.who.site = w.leader.site = 1;
    for (uint32_t k = 0; k < HOLDERS; k++) w.members[k].who.site = 1 + k % 2;
    for (int k = 0; k < LAUNCHES; k++) launch(PROVEN, k % 2, !(k % 2), stencil(64, (uint64_t)64 * HOLDERS), 0, true);
    run_all();
    assert_string_equal(w.failure, "");
    assert_int_equal(w.messages[MESSAGE_TOTALS], LAUNCHES * HOLDERS);
    assert_in_range(w.between_sites[MESSAGE_TOTALS], LAUNCHES, LAUNCHES * MESSAGE_MOST);
    assert_in_range(w.between_sites[MESSAGE_DATA], LAUNCHES, LAUNCHES * 2 * (4 * 64 + MESSAGE_MOST));  // one halo
    world_close();
}

// Each cell reads one that is a quarter of 16 MiB away. That quarter takes a gigabit port 34 ms.
static void a_launch_that_waits_for_bytes_says_so_once(void **state)
{
    enum { SIDE = 2048, HOLDERS = 2 };
    const struct shape far = {{SIDE, SIDE},
                              {[REPEATS] = 1, [WX] = 1, [WY] = SIDE, [RX] = 1, [RY] = SIDE, [APART] = SIDE * SIDE / 4}};
    for (int is_far = 0; is_far < 2; is_far++) {
        world_open(1, HOLDERS, true, (uint64_t)SIDE * SIDE, 1);
        for (int k = 0; k < 120; k++) launch(PROVEN, k % 2, !(k % 2), is_far ? far : stencil(SIDE, SIDE), 0, false);
        run_all();
        assert_int_equal(w.messages[MESSAGE_WARNING], is_far * HOLDERS);
        if (is_far) assert_int_equal(w.warning_kind, ARRAY_WARNING_URGENT);
        if (is_far) assert_says(w.warning, "kernel k mostly waits for other members' bytes: 4.0 MiB of 'p0' a launch");
        world_close();
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(many_holders_are_efficient),
        cmocka_unit_test(a_far_caller_costs_little),
        cmocka_unit_test(many_holders_give_one_result_through_losses),
        cmocka_unit_test(totals_cross_between_sites_once),
        cmocka_unit_test(a_launch_that_waits_for_bytes_says_so_once),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
