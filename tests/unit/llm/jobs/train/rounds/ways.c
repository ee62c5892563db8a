// Who sums among homes that nobody reaches from outside.
#include "gossip/level.h"
#include "world.h"

enum { HOMES = 14, PEERS = 4 };  // all but the first are at home

static uint64_t summing(uint64_t round)
{
    uint64_t slots = 0, sums = 0;
    struct manifest m;
    run_to(0, round, 20000);
    cut_of(0, round, &m, &slots);
    assert_int_equal(slots, (1 << PEERS) - 1);
    for (uint32_t i = 0; i < m.member_count; i++) sums |= (uint64_t)m.members[i].dialable << m.members[i].slot;
    return sums;
}

// What the maker of a run can know of its first round.
void the_first_round_goes_by_its_makers_links(void **state)
{
    static const struct {
        uint64_t apart;
        uint32_t by, sum;
    } cases[] = {{0, 0, 15}, {0, 1, 15}, {8, 1, 7}, {8, 3, 1}};
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        more = (struct more){.level = LEVEL_NOW, .hidden = HOMES, .apart = cases[i].apart};
        open_world(PEERS, 600000);
        struct run_member members[RUN_MEMBERS_MAX];
        const struct peer *by = world.nodes[cases[i].by].peer;
        const uint32_t count = peer_electorate(by, members);
        uint32_t sum = 0;
        assert_int_equal(count, PEERS);
        peer_electorate_ways(by, members, count);
        for (uint32_t k = 0; k < count; k++)
            sum |= (uint32_t)members[k].dialable << sim_find(&world.sim, &members[k].id);
        assert_int_equal(sum, cases[i].sum);
        close_world();
    }
    more = (struct more){0};
}

void those_sum_whom_all_reach(void **state)
{
    static const struct {
        uint32_t level;
        uint64_t apart, sum;
    } cases[] = {
        {LEVEL_NOW, 0, 15},               // each has links to all
        {LEVEL_NOW, 8, 7},                // others carry what the last one sends to those at home
        {RUN_SPEC_LEVEL_WAYS - 1, 0, 1},  // a member doesn't know of it
    };
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        more = (struct more){.level = cases[i].level, .hidden = HOMES, .apart = cases[i].apart};
        open_world(PEERS, 600000);
        for (uint64_t round = 1; round < 3; round++) assert_int_equal(summing(round), cases[i].sum);
        close_world();
    }
    more = (struct more){0};
}

// Its address says that it could, and its program can't say otherwise.
void an_older_member_that_nobody_reaches_sums_for_nobody(void **state)
{
    static const struct {
        uint64_t older, doubted, at_home, hidden, in, sum;
    } cases[] = {
        {8, 0, 0, 0, 15, 15},    // it was reached
        {8, 8, 0, 0, 15, 7},     // it was not
        {8, 8, 0, 6, 15, 1},     // nor are two others, who say so
        {8, 8, 0, 7, 15, 7},     // nor anybody: newer ones reach each other by others
        {14, 14, 0, 0, 15, 15},  // nobody else would keep a copy of what the newer one gives
        {8, 0, 8, 0, 15, 7},     // it is at home, and reaches the others
        {8, 0, 8, 6, 7, 1},      // it reaches one of them, and could decide nothing
    };
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        more = (struct more){.older = cases[i].older,
                             .doubted = cases[i].doubted,
                             .at_home = cases[i].at_home,
                             .hidden = cases[i].hidden};
        open_world(PEERS, 600000);
        struct run_member members[RUN_MEMBERS_MAX];
        const uint32_t count = peer_electorate(world.nodes[0].peer, members);
        uint64_t in = 0, sum = 0;
        for (uint32_t k = 0; k < count; k++) {
            const uint32_t at = sim_find(&world.sim, &members[k].id);
            in |= UINT64_C(1) << at;
            sum |= (uint64_t)members[k].dialable << at;
        }
        assert_int_equal(in, cases[i].in);
        assert_int_equal(sum, cases[i].sum);
        assert_int_equal(peer_common_level(world.nodes[0].peer), cases[i].in == 15 ? 0 : LEVEL_NOW);
        close_world();
    }
    more = (struct more){0};
}

// world.c looks at each message that comes to it.
void an_older_member_is_sent_nothing_that_it_cannot_read(void **state)
{
    more = (struct more){.level = LEVEL_NOW, .hidden = 6, .apart = 4, .older = 8, .outside = 8};
    open_world(PEERS, 600000);
    run_to(0, 3, 20000);
    assert_true(world.ways_told > 0);
    close_world();
    more = (struct more){0};
}
