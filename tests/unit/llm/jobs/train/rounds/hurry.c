// Who is slow gives what it has, and a run that goes by time takes that time, whoever still fetches the model.
#include "world.h"

void who_is_slow_gives_the_steps_that_it_has(void **state)
{
    more = (struct more){.hurries = true};
    open_world(3, 600000);
    world.train_ms[2] = 15 * world.train_ms[0];
    for (uint64_t round = 1; round < 4; round++) {
        uint64_t slots;
        struct manifest m;
        // One of its ten steps takes longer than all of the others'.
        assert_true(run_to(0, round, 10000) < 4 * world.train_ms[0]);
        cut_of(0, round, &m, &slots);
        assert_int_equal(slots, 7);
        assert_int_equal(m.tokens, round * (10 + 10 + 1) * 12 * 64);
    }
    close_world();
    more = (struct more){0};
}

// Windows that the slow member leaves, and those of the member that dies, are read by the others.
void an_epoch_is_read_whoever_is_slow_or_dies(void **state)
{
    enum { WINDOWS = 2000, BATCH = 12 };
    more = (struct more){.hurries = true, .level = LEVEL_NOW, .epoch_windows = WINDOWS};
    open_world(4, 5000);
    world.train_ms[2] = 3 * world.train_ms[0];
    run_to(0, 2, 20000);
    kill_node(3);
    const uint64_t until_ms = world.now_ms + 200000;
    while (status_of(0).head->state != RUN_DONE && world.now_ms < until_ms) step();
    const struct manifest *end = status_of(0).head;
    assert_int_equal(end->state, RUN_DONE);
    assert_true(end->round > 5);  // four members that read 120 windows a round would have been done
    // The last steps of the three aren't full.
    assert_in_range(end->tokens / 64, WINDOWS, WINDOWS + 2 * 3 * BATCH);
    close_world();
    more = (struct more){0};
}

void a_round_that_is_longer_than_the_run_ends_with_it(void **state)
{
    more = (struct more){.hurries = true, .time_ms = 30000};
    open_world(3, 600000);
    for (uint32_t i = 0; i < 3; i++) world.train_ms[i] = 20000;
    const uint64_t began_ms = world.now_ms, until_ms = began_ms + 100000;
    while (status_of(0).head->state != RUN_DONE && world.now_ms < until_ms) step();
    assert_true(world.now_ms - began_ms >= 29000 && world.now_ms - began_ms < 33000);
    assert_int_equal(status_of(0).head->round, 2);
    close_world();
    more = (struct more){0};
}

// Two of three fetch a model for 20 s, and say how far they are.
void time_counts_from_when_most_can_begin(void **state)
{
    more = (struct more){.hurries = true, .time_ms = 30000};
    open_world(3, 600000);
    for (uint32_t i = 0; i < 3; i++) {
        world.train_ms[i] = 1000;
        world.fetch_ms[i] = i ? 20000 : 0;
    }
    const uint64_t began_ms = world.now_ms, until_ms = began_ms + 100000;
    pass(3000);
    peer_run_set_readiness(world.nodes[1].peer, &world.run, 43);
    pass(10000);
    assert_true(status_of(0).preparing && status_of(0).percent[0] == 100 && status_of(0).percent[1] == 43);
    while (status_of(0).head->state != RUN_DONE && world.now_ms < until_ms) step();
    assert_true(!status_of(0).preparing);
    assert_true(world.now_ms - began_ms > 48000 && world.now_ms - began_ms < 55000);
    close_world();
    more = (struct more){0};
}
