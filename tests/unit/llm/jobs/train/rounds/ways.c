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
