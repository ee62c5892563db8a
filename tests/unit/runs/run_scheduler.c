// Runs that take turns on one peer: the bounds that runs/run_scheduler.h states, with units and rests of all lengths,
// runs that come late, and runs that are given a turn and don't use it.
#include "runs/run_scheduler.h"

#include <string.h>

#include "unit_test.h"
#include "core/philox.h"

enum { RUNS = 4 };

// A run: it works for `unit_ms`, then rests for `rest_ms`, again and again.
struct actor {
    struct turn turn;
    uint32_t weight;
    uint64_t unit_ms, rest_ms, until_ms;
    uint64_t used_ms, wanted_ms, waited_ms;  // waited_ms: the longest that it had to
    bool absent, idles;                      // idles: it wants, and begins nothing
};

static struct actor actors[RUNS];
static uint64_t served, now_ms;

static void setup(const struct actor *from)
{
    memcpy(actors, from, sizeof actors);
    served = now_ms = 0;
}

static void look_at(struct actor *a)
{
    enum turn_need need = a->turn.need;
    if (need == TURN_WORKS && now_ms >= a->until_ms) {
        need = TURN_RESTS;
        a->until_ms = now_ms + a->rest_ms;
    }
    if (need == TURN_RESTS && now_ms >= a->until_ms && !a->absent) need = TURN_WANTS;
    if (need == TURN_WANTS && a->turn.need != need) a->wanted_ms = now_ms;
    if (a->turn.need == TURN_WANTS && a->turn.given && !a->idles) {
        need = TURN_WORKS;
        a->until_ms = now_ms + a->unit_ms;
        a->used_ms += a->unit_ms;
        if (now_ms - a->wanted_ms > a->waited_ms) a->waited_ms = now_ms - a->wanted_ms;
    }
    turn_needs(&a->turn, need, a->weight, &served, now_ms);
}

static void pass(uint64_t ms)
{
    struct turn *turns[RUNS];
    for (const uint64_t until = now_ms + ms; now_ms < until; now_ms++) {
        uint32_t count = 0, working = 0;
        uint64_t wake_ms;
        for (uint32_t i = 0; i < RUNS; i++) {
            if (!actors[i].weight) continue;
            look_at(&actors[i]);
            turns[count++] = &actors[i].turn;
            working += actors[i].turn.need == TURN_WORKS;
        }
        assert_true(working <= 1);
        const struct turn *next = turn_next(turns, count, now_ms, &wake_ms);
        assert_true(!next || (next->given && next->need == TURN_WANTS));
        assert_true(wake_ms > now_ms);
    }
}

// How much more of the time one had for its weight; bounded for runs that come back within the patience.
static void are_even(uint32_t a, uint32_t b)
{
    const int64_t x = (int64_t)(actors[a].used_ms / actors[a].weight),
                  y = (int64_t)(actors[b].used_ms / actors[b].weight);
    const int64_t bound = (int64_t)(actors[a].unit_ms / actors[a].weight + actors[b].unit_ms / actors[b].weight) + 1;
    assert_true(x - y <= bound && y - x <= bound);
}

static void time_is_shared_by_weight_whatever_the_units(void **state)
{
    setup((struct actor[RUNS]){{.weight = 1, .unit_ms = 1000, .rest_ms = 100},
                               {.weight = 1, .unit_ms = 60000, .rest_ms = 300},
                               {.weight = 4, .unit_ms = 7000, .rest_ms = 900}});
    for (uint32_t i = 0; i < 40; i++) {
        pass(50000);
        are_even(0, 1);
        are_even(1, 2);
        are_even(0, 2);
    }
    assert_true(actors[1].used_ms >= 4 * 60000);
}

// The others use what a run leaves that waits for its members; it loses no turn by a pause between two rounds.
static void who_rests_for_long_holds_up_nobody(void **state)
{
    setup((struct actor[RUNS]){{.weight = 1, .unit_ms = 1000, .rest_ms = 30000}, {.weight = 1, .unit_ms = 1000}});
    pass(320000);
    assert_true(actors[0].used_ms >= 10 * 1000 && actors[0].waited_ms <= 1000);
    assert_true(actors[1].used_ms >= 320000 - actors[0].used_ms - 11 * (TURN_PATIENCE_MS + 5));
    assert_true(actors[1].waited_ms <= 1000 + TURN_PATIENCE_MS + 5);
}

static void nobody_saves_up(void **state)
{
    setup((struct actor[RUNS]){{.weight = 1, .unit_ms = 1000}, {.weight = 1, .unit_ms = 1000, .absent = true}});
    pass(600000);
    actors[1].absent = false;
    const uint64_t before_ms = actors[0].used_ms;
    pass(100000);
    assert_true(actors[1].used_ms >= 49000 && actors[1].used_ms <= 51000);
    assert_true(actors[0].used_ms - before_ms >= 49000);
}

static void a_turn_that_is_not_used_is_lost(void **state)
{
    setup((struct actor[RUNS]){{.weight = 1, .unit_ms = 1000, .idles = true}, {.weight = 1, .unit_ms = 1000}});
    pass(100000);
    assert_int_equal(actors[0].used_ms, 0);
    assert_true(actors[1].used_ms >= 97000);
}

// How long run `i` may wait at most: until each other one has had as much for its weight as its own last unit was, and
// a unit more, with a pause before each.
static uint64_t longest_wait(uint32_t i)
{
    enum { PAUSE_MS = TURN_PATIENCE_MS + 5 };
    uint64_t ms = PAUSE_MS;
    for (uint32_t k = 0; k < RUNS; k++) {
        if (k == i) continue;
        const uint64_t even_ms = actors[i].unit_ms * actors[k].weight / actors[i].weight;
        const uint64_t units = even_ms / actors[k].unit_ms + 2;
        ms += units * (actors[k].unit_ms + PAUSE_MS);
    }
    return ms;
}

static void nobody_starves(void **state)
{
    for (uint64_t seed = 0; seed < 200; seed++) {
        struct rng rng = rng_from(seed, 0);
        struct actor drawn[RUNS] = {0};
        for (uint32_t i = 0; i < RUNS; i++) {
            drawn[i].weight = 1 + (uint32_t)rng_below(&rng, 4);
            drawn[i].unit_ms = 50 + rng_below(&rng, 5000);
            drawn[i].rest_ms = rng_below(&rng, 4000);
        }
        setup(drawn);
        pass(300000);
        for (uint32_t i = 0; i < RUNS; i++) {
            const uint64_t waits_ms = actors[i].turn.need == TURN_WANTS ? now_ms - actors[i].wanted_ms : 0;
            assert_true(actors[i].waited_ms <= longest_wait(i) && waits_ms <= longest_wait(i));
        }
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(time_is_shared_by_weight_whatever_the_units),
        cmocka_unit_test(who_rests_for_long_holds_up_nobody),
        cmocka_unit_test(nobody_saves_up),
        cmocka_unit_test(a_turn_that_is_not_used_is_lost),
        cmocka_unit_test(nobody_starves),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
