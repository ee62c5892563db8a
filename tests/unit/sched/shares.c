// Shares of shards against a naive twin, which gives each shard to the member that finishes it first.
#include "sched/shares.h"

#include "core/philox.h"
#include "unit_test.h"

enum { MEMBERS = 6 };

static void shares_end_as_early_as_the_naive_ones(void **state)
{
    struct rng rng = rng_from(1, 1);
    for (uint32_t trial = 0; trial < 2000; trial++) {
        struct sched_share m[MEMBERS];
        uint32_t gets[MEMBERS] = {0};
        const uint32_t shards = (uint32_t)rng_below(&rng, 100);
        for (uint32_t i = 0; i < MEMBERS; i++) {
            m[i] = (struct sched_share){.slots = (uint32_t)rng_below(&rng, 4), .slot_ns = 6 * rng_below(&rng, 9)};
            m[i].has = (uint32_t)rng_below(&rng, 20);
            m[i].room = (uint32_t)rng_below(&rng, 40);
        }
        (void)sched_shares_price(m, MEMBERS);
        (void)sched_shares_fill(m, MEMBERS, shards);
        for (uint32_t shard = 0; shard < shards; shard++) {
            uint64_t best_ns = UINT64_MAX;
            uint32_t best = MEMBERS;
            for (uint32_t i = 0; i < MEMBERS; i++) {
                const uint64_t ns = (m[i].has + gets[i] + 1) * m[i].cost_ns;
                if (!m[i].slots || gets[i] == m[i].room || ns >= best_ns) continue;
                best_ns = ns;
                best = i;
            }
            if (best < MEMBERS) gets[best]++;
        }
        for (uint32_t i = 0; i < MEMBERS; i++) assert_int_equal(m[i].gets, gets[i]);
    }
}

static void noise_is_no_difference_in_speed(void **state)
{
    struct sched_share m[] = {
        {.slots = 2, .slot_ns = 1000}, {.slots = 2, .slot_ns = 1250}, {.slots = 2, .slot_ns = 3750}, {.slots = 1}};
    assert_true(sched_shares_price(m, 4));
    assert_int_equal(m[1].cost_ns, m[0].cost_ns);
    assert_int_equal(m[2].cost_ns, 3750 / 2);
    assert_int_equal(m[3].cost_ns, (1000 + 1250 + 3750) / 3);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(shares_end_as_early_as_the_naive_ones),
        cmocka_unit_test(noise_is_no_difference_in_speed),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
