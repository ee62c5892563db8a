// The level and the flags in a member's session.
#include "gossip/level.h"

#include "gossip/gossip_parts.h"
#include "unit/gossip/world.h"

static struct world world;

static void a_level_is_read_back_and_seldom_guessed(void **state)
{
    struct rng rng = rng_from(5, 1);
    uint32_t guessed = 0;
    for (uint32_t i = 0; i < 200000; i++) {
        struct core_id id = {{0}};
        const uint64_t half = rng_u64(&rng);
        memcpy(id.bytes + 8, &half, sizeof half);
        const uint32_t random = rng_u32(&rng), level = 1 + i % 255;
        if (i < 20000) assert_int_equal(level_of_session(&id, level_session(&id, random, level)), level);
        guessed += level_of_session(&id, rng_u64(&rng)) > 0;
        id.bytes[0] ^= 1;  // another member's session says nothing of this one's level
        guessed += level_of_session(&id, half) > 0;
    }
    assert_in_range(guessed, 0, 1);
    const struct core_id id = {{1}};
    assert_int_equal(level_of_session(&id, level_session(&id, 7, 0)), 0);
}

// Whether anybody reaches a member from outside is told by its record, also to those that know it already.
static void who_is_reached_by_nobody_says_so(void **state)
{
    world_open(&world, 4, 3);
    for (uint32_t i = 0; i < 4; i++) {
        world_start(&world, i, 1);
    }
    for (uint32_t i = 1; i < 4; i++) sim_dial(&world.sim, i, 0, true);
    world_run(&world, 5000);
    for (int turn = 0; turn < 3; turn++) {
        const bool hidden = turn % 2 == 0;
        for (uint32_t i = 1; i < 4; i += 2) {
            gossip_hidden_set(world.peers[i].gossip, hidden, world.now_ms, &world.out);
            world_perform(&world, i);
        }
        world_run(&world, 5000);
        struct gossip_member m;
        for (uint32_t i = 0; i < 4; i++) {
            assert_true(gossip_member_find(world.peers[i].gossip, &world.peers[1].key.id, &m));
            assert_int_equal(m.dialable, !hidden);
            assert_int_equal(m.state, GOSSIP_ALIVE);
            assert_int_equal(m.level, LEVEL_NOW);
            assert_true(gossip_member_find(world.peers[i].gossip, &world.peers[3].key.id, &m));
            assert_int_equal(m.dialable, !hidden);
            assert_false(gossip_is_doubled(world.peers[i].gossip, world.now_ms));
        }
    }
    world_close(&world);
}

// The class of a member's line is told once it is known, and again where it is another one altogether.
static void lines_are_told(void **state)
{
    static const struct {
        uint32_t class, told;
    } steps[] = {{0, 0}, {4, 4}, {8, 4}, {16, 16}, {8, 16}, {4, 4}, {1, 1}, {32768, 16384}};
    world_open(&world, 2, 3);
    world_join_all(&world);
    world_run(&world, 5000);
    for (size_t i = 0; i < sizeof steps / sizeof steps[0]; i++) {
        struct gossip_member m;
        gossip_line_set(world.peers[0].gossip, steps[i].class, world.now_ms, &world.out);
        world_perform(&world, 0);
        world_run(&world, 1000);
        assert_true(gossip_member_find(world.peers[1].gossip, &world.peers[0].key.id, &m));
        assert_int_equal(m.line, steps[i].told);
        assert_true(m.dialable && !m.helper);
        assert_int_equal(m.level, LEVEL_NOW);
    }
    world_close(&world);
}

// A member that is stopped, or sleeps, says so before it is gone, and takes it back when it wakes.
static void who_is_stopped_is_no_loss(void **state)
{
    struct gossip_member m;
    world_open(&world, 3, 3);
    for (uint32_t i = 0; i < 3; i++) {
        world_start(&world, i, 1);
    }
    for (uint32_t i = 1; i < 3; i++) sim_dial(&world.sim, i, 0, true);
    world_run(&world, 5000);
    for (int turn = 0; turn < 3; turn++) {
        const bool stops = turn % 2 == 0;
        for (uint32_t i = 1; i < 3; i++) {
            gossip_stopped_set(world.peers[i].gossip, stops, world.now_ms, &world.out);
            world_perform(&world, i);
        }
        world_run(&world, 1000);
        for (uint32_t i = 1; i < 3; i++) {
            assert_true(gossip_member_find(world.peers[0].gossip, &world.peers[i].key.id, &m));
            assert_int_equal(m.stopped, stops);
            assert_true(m.state == GOSSIP_ALIVE && m.dialable && !m.helper && !m.line);
        }
    }
    world_close(&world);
}

// Its neighbour in the broadcast tree has just gone, and it answers nothing after its notice.
static void a_stop_is_heard_beside_a_torn_tree(void **state)
{
    enum { FEW = 4 };
    struct gossip_member m;
    for (uint32_t pair = 0; pair < FEW * FEW; pair++) {
        const uint32_t gone = pair / FEW, stops = pair % FEW;
        if (gone == stops) continue;
        world_open(&world, FEW, 3);
        world_join_all(&world);
        world_run(&world, 5000);
        for (uint32_t number = 0; number < FEW; number++) {
            world_cast(&world, 0, (uint8_t)number);
            world_run(&world, 500);
        }
        world_kill(&world, gone);
        gossip_stopped_set(world.peers[stops].gossip, true, world.now_ms, &world.out);
        world_perform(&world, stops);
        world.peers[stops].paused = true;
        world_run(&world, 1000);
        for (uint32_t i = 0; i < FEW; i++)
            if (i != gone)
                assert_true(gossip_member_find(world.peers[i].gossip, &world.peers[stops].key.id, &m) && m.stopped);
        world_close(&world);
    }
}

// The levels are LEVEL_NOW of each release's sources.
static void levels_name_versions(void **state)
{
    (void)state;
    static const struct {
        uint32_t level;
        const char *runs;
    } cases[] = {{0, "0.1"},  {4, "0.1"},  {5, "0.2"},  {17, "0.2"},  {19, "0.3"},  {21, "0.3"}, {24, "1.0"},
                 {25, "1.1"}, {26, "1.2"}, {27, "1.3"}, {28, "1.4"},  {29, "1.5"},  {30, "1.6"}, {31, "1.7"},
                 {32, "1.8"}, {33, "2.0"}, {34, "2.1"}, {35, ">2.1"}, {255, ">2.1"}};
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        assert_string_equal(level_version(cases[i].level), cases[i].runs);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_level_is_read_back_and_seldom_guessed),
        cmocka_unit_test(who_is_reached_by_nobody_says_so),
        cmocka_unit_test(lines_are_told),
        cmocka_unit_test(levels_name_versions),
        cmocka_unit_test(who_is_stopped_is_no_loss),
        cmocka_unit_test(a_stop_is_heard_beside_a_torn_tree),
    };
    if (sign_start() != CORE_ERR_OK) return 1;
    return cmocka_run_group_tests(tests, NULL, NULL);
}
