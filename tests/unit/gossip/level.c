// A mesh of old and new programs: each tells its level in bits that old ones only compare, what a new one says that an
// old one doesn't know goes around the old ones, and nobody is blamed.
#include "gossip/level.h"

#include "gossip/gossip_parts.h"
#include "unit/gossip/world.h"

enum { LATER_TOPIC = 200, PEERS = 24 };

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

static bool is_old(uint32_t i)
{
    return i % 3 == 1;
}

static void start(uint64_t seed)
{
    world_open(&world, PEERS, seed);
    for (uint32_t i = 0; i < PEERS; i++) {
        world.options.levels_behind = is_old(i) ? LEVEL_NOW : 0;
        world_start(&world, i, 1);
    }
    for (uint32_t i = 1; i < PEERS; i++) {
        world_run(&world, 20);
        sim_dial(&world.sim, i, 0, true);
    }
    world_run(&world, 20000);
}

static bool are_neighbors(uint32_t a, uint32_t b)
{
    struct gossip_member m;
    return gossip_member_find(world.peers[a].gossip, &world.peers[b].key.id, &m) && m.neighbor;
}

// Whom a way over new peers alone leads to.
static void reach(uint32_t from, bool *reached)
{
    reached[from] = true;
    for (uint32_t i = 0; i < PEERS; i++)
        if (!reached[i] && !is_old(i) && are_neighbors(from, i)) reach(i, reached);
}

static void what_old_peers_do_not_know_goes_around_them(void **state)
{
    for (uint64_t seed = 1; seed <= 6; seed++) {
        start(seed);
        bool reached[PEERS] = {false};
        reach(0, reached);
        static uint8_t payload[GOSSIP_PUSH_MAX + 500];
        payload[0] = (uint8_t)seed;
        const size_t size = seed % 2 ? 40 : sizeof payload;  // a large one is announced and pulled
        struct message_cast cast = {.origin = world.peers[0].key.id, .topic = LATER_TOPIC};
        cast.payload = (struct slice){payload, size};
        cast.repeat = UINT64_C(1) << 24 | ((world.peers[0].gossip->serial + 1) & 0xffffff);
        assert_int_equal(
            gossip_cast(world.peers[0].gossip, (enum cast_topic)LATER_TOPIC, cast.payload, world.now_ms, &world.out),
            CORE_ERR_OK);
        world_perform(&world, 0);
        world_run(&world, 10000);
        const struct core_hash id = cast_id_of(&cast);
        uint32_t count = 0;
        for (uint32_t i = 0; i < PEERS; i++) {
            struct gossip *g = world.peers[i].gossip;
            const bool seen = cast_store_seen(&g->broadcast.store, cast_key(id.bytes)) != NULL;
            if (is_old(i)) assert_false(seen);
            if (reached[i]) assert_true(seen);
            assert_int_equal(world.peers[i].got[seed], 0);  // passed on, not taken for something else
            assert_int_equal(g->counts.refused, 0);
            count += seen;
        }
        assert_true(count > PEERS / 3);
        world_close(&world);
    }
}

// Nobody can have a mesh pass on without end what nobody can judge.
static void one_neighbour_is_believed_so_much_only(void **state)
{
    world_open(&world, 2, 9);
    world_join_all(&world);
    world_run(&world, 5000);
    static uint8_t payload[GOSSIP_PUSH_MAX];
    for (uint32_t i = 0; i < 1000; i++) {
        memcpy(payload, &i, sizeof i);
        const enum core_err err = gossip_cast(world.peers[0].gossip, (enum cast_topic)LATER_TOPIC,
                                              (struct slice){payload, sizeof payload}, world.now_ms, &world.out);
        assert_int_equal(err, CORE_ERR_OK);
        world_perform(&world, 0);
    }
    world_run(&world, 1000);
    struct gossip_counts counts;
    gossip_counts_get(world.peers[1].gossip, &counts);
    assert_true(counts.limited > 0);
    assert_int_equal(counts.refused, 0);
    world_close(&world);
}

// Whether anybody reaches a member from outside is told by its record, also to those that know it already.
static void who_is_reached_by_nobody_says_so(void **state)
{
    world_open(&world, 4, 3);
    for (uint32_t i = 0; i < 4; i++) {
        world.options.levels_behind = i == 3 ? LEVEL_NOW - LEVEL_HIDDEN + 1 : 0;  // its program doesn't know of it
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
            assert_true(m.dialable);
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
        world.options.levels_behind = i == 2 ? LEVEL_NOW - LEVEL_STOPS + 1 : 0;  // its program doesn't know of it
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
            assert_int_equal(m.stopped, stops && i == 1);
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
        const char *runs, *needs;
    } cases[] = {{0, "0.1", "0.1"},    {4, "0.1", "0.2"},    {5, "0.2", "0.2"},  {17, "0.2", "0.3"}, {19, "0.3", "0.3"},
                 {21, "0.3", "1.0"},   {24, "1.0", "1.0"},   {25, "1.1", "1.1"}, {26, "1.2", "1.2"}, {27, "1.3", "1.3"},
                 {28, "1.4", "1.4"},   {29, "1.5", "1.5"},   {30, "1.6", "1.6"}, {31, "1.7", "1.7"}, {32, "1.8", "1.8"},
                 {33, ">1.8", ">1.8"}, {255, ">1.8", ">1.8"}};
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        assert_string_equal(level_version(cases[i].level), cases[i].runs);
        assert_string_equal(level_first_version(cases[i].level), cases[i].needs);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_level_is_read_back_and_seldom_guessed),
        cmocka_unit_test(what_old_peers_do_not_know_goes_around_them),
        cmocka_unit_test(one_neighbour_is_believed_so_much_only),
        cmocka_unit_test(who_is_reached_by_nobody_says_so),
        cmocka_unit_test(lines_are_told),
        cmocka_unit_test(levels_name_versions),
        cmocka_unit_test(who_is_stopped_is_no_loss),
        cmocka_unit_test(a_stop_is_heard_beside_a_torn_tree),
    };
    if (sign_start() != CORE_ERR_OK) return 1;
    return cmocka_run_group_tests(tests, NULL, NULL);
}
