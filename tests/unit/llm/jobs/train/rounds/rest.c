// Members that rest: they give what they have, then votes alone, and nobody waits for them.
#include "world.h"

static void rests(uint32_t index, bool rests, uint64_t gives_ms)
{
    peer_rests_set(world.nodes[index].peer, rests, world.now_ms + gives_ms, world.now_ms, &world.out);
    perform(index);
}

static void open_long(void)
{
    open_world(3, 600000);
    run_to(0, 3, 10000);  // the short run that begins with the world
    begin_run(7, 40, 600000);
}

static uint64_t slots_of(uint64_t round)
{
    uint64_t slots;
    struct manifest m;
    cut_of(0, round, &m, &slots);
    return slots;
}

void who_rests_gives_what_it_has_and_then_its_vote(void **state)
{
    more = (struct more){.hurries = true};
    open_long();
    for (uint32_t i = 0; i < 3; i++) world.train_ms[i] = 2000;
    run_to(0, 1, 10000);
    pass(1000);
    rests(2, true, 10000);
    assert_true(run_to(0, 2, 10000) < 3000);
    assert_int_equal(slots_of(2), 7);  // half of its steps
    uint32_t votes = 0;
    for (uint64_t round = 3; round < 15; round++) {
        assert_true(run_to(0, round, 10000) < 3000);
        assert_int_equal(slots_of(round), 3);
        votes += status_of(0).head->member_count == 3;
    }
    assert_true(votes >= 8);  // who was absent for long is counted in anew
    while (status_of(0).head->member_count < 3) step();
    kill_node(1);  // who is left has a quorum by its vote alone
    assert_true(run_to(0, status_of(0).head->round + 2, 60000) < 30000);
    assert_int_equal(slots_of(status_of(0).head->round), 1);
    rests(2, false, 0);
    run_to(0, status_of(0).head->round + 3, 20000);
    assert_int_equal(slots_of(status_of(0).head->round), 5);
    close_world();
    more = (struct more){0};
}

// What can't be ended isn't waited for either.
void who_rests_at_once_holds_up_nobody(void **state)
{
    open_long();
    run_to(0, 1, 10000);
    world.train_ms[2] = 500000;
    run_to(0, 1, 10);
    pass(200);
    rests(2, true, 0);
    assert_true(run_to(0, 3, 20000) < 5000);
    assert_int_equal(slots_of(3), 3);
    world.train_ms[2] = world.train_ms[0];
    rests(2, false, 0);
    run_to(0, 8, 20000);
    assert_int_equal(slots_of(8), 7);
    close_world();
}

void its_owners_runs_go_on_while_a_peer_rests(void **state)
{
    open_world(3, 600000);
    rests(0, true, 0);  // who made the run
    run_to(0, 3, 10000);
    assert_int_equal(slots_of(3), 7);
    close_world();
}
