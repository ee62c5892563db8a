// Plans for loops whose times follow a model: two holders of one core each, and 128 MiB of arrays.
#include "unit_test.h"

#include <sys/param.h>

#include "sched/spread.h"

#define BYTES (UINT64_C(128) << 20)

struct loop {
    double run_ns, round_trip_ns;
    double second_speed, exchange_ns;  // which no holder announces
    uint32_t runs;
    uint32_t seed;  // of pauses in the holders; 0: there are none
    // ---- found ----
    double ratio;  // of its time to that on the first holder alone
    uint32_t changes;
    struct spread s;
};

// Other programs make a holder four times as slow, for 50 to 250 ms in every three seconds.
static double slowdown(const struct loop *l, uint32_t holder, double now_ns)
{
    const uint64_t period = (uint64_t)(now_ns / 3e9);
    const uint64_t drawn = (l->seed * 1000 + period * 2 + holder) * UINT64_C(0x9e3779b97f4a7c15) >> 32;
    const double since_ns = now_ns - 3e9 * (double)period - (double)(drawn % 2750) * 1e6;
    return l->seed && since_ns > 0 && since_ns < (double)(50 + drawn / 2750 % 200) * 1e6 ? 4 : 1;
}

static void simulate(struct loop *l)
{
    struct spread *s = &l->s;
    struct spread_plan plan;
    double all_ns = 0;
    s->holders[0] = (struct spread_holder){true, false, 1, 4 * BYTES, 5e4, 1, 1, .host = 0};
    s->holders[1] = (struct spread_holder){
        true, false, 1, 4 * BYTES, l->round_trip_ns, MIN(1, (1 << 20) / l->round_trip_ns), 1, .host = 0};
    s->count = 2;
    assert_true(spread_least(s, BYTES, &plan));
    spread_adopt(s, &plan);
    for (uint32_t run = 0; run < l->runs; run++) {
        double wall_ns = 0;
        for (uint32_t place = 0; place < s->plan.count; place++) {
            const uint32_t holder = s->plan.holders[place];
            const double took_ns = l->run_ns * spread_share(&s->plan, place) / (holder ? l->second_speed : 1) *
                                   slowdown(l, holder, all_ns);
            s->window.took_ns[holder] += took_ns;
            wall_ns = MAX(wall_ns, took_ns);
        }
        if (s->plan.count > 1) wall_ns += l->round_trip_ns + l->exchange_ns;
        s->window.runs++;
        s->window.wall_ns += wall_ns;
        s->window.alone_ns += l->run_ns;
        s->busy_ns += wall_ns;
        all_ns += wall_ns;
        if (!spread_review(s, (struct spread_load){BYTES, BYTES, MIN(l->runs - run, 4096), false}, &plan)) continue;
        const double change_ns = BYTES / 2.0 * (2 / s->holders[0].bytes_per_ns + 1 / s->holders[1].bytes_per_ns);
        s->spent_ns += change_ns;
        all_ns += change_ns;
        spread_adopt(s, &plan);
        l->changes++;
    }
    l->ratio = all_ns / (l->run_ns * l->runs);
}

static void a_long_stencil_spreads(void **state)
{
    struct loop l = {.run_ns = 8e6, .round_trip_ns = 2e5, .second_speed = 1, .runs = 2000};
    simulate(&l);
    assert_int_equal(l.s.plan.count, 2);
    assert_true(l.ratio < 1 / 1.7);
}

static void short_pauses_change_no_plan(void **state)
{
    for (uint32_t seed = 1; seed <= 50; seed++) {
        struct loop l = {.run_ns = 8e6, .round_trip_ns = 2e5, .second_speed = 1, .runs = 4000, .seed = seed};
        simulate(&l);
        if (l.changes != 1) fail_msg("seed %u: %u changes, and %.2f times as long", seed, l.changes, l.ratio);
    }
}

// The leader reviews a plan while a launch is in flight, too.
static void a_window_lasts_until_a_run_has_ended(void **state)
{
    struct spread s = {.count = 1, .holders = {{true, false, 1, BYTES, 1, 1, 1, .host = 0}}};
    struct spread_plan plan;
    assert_true(spread_least(&s, BYTES, &plan));
    spread_adopt(&s, &plan);
    s.window.wall_ns = 5e9;
    assert_false(spread_review(&s, (struct spread_load){BYTES, BYTES, 10, false}, &plan));
    assert_true(s.window.wall_ns == 5e9 && s.run_ns == 0);
}

static void shares_follow_measured_speeds(void **state)
{
    struct loop l = {.run_ns = 8e6, .round_trip_ns = 2e5, .second_speed = 3, .runs = 5000};
    simulate(&l);
    assert_true(spread_share(&l.s.plan, 0) < 0.33 && l.ratio < 0.4);
}

static void a_second_holder_never_costs_a_tenth(void **state)
{
    for (int k = 0; k < 4 * 3 * 3 * 3 * 3; k++) {
        struct loop l = {.run_ns = (double[]){2e4, 1e6, 8e6, 3e8}[k % 4],
                         .round_trip_ns = (double[]){1e5, 2e6, 6e7}[k / 4 % 3],
                         .second_speed = (double[]){0.1, 0.5, 1}[k / 12 % 3],
                         .runs = (uint32_t[]){100, 1000, 30000}[k / 36 % 3]};
        l.exchange_ns = l.run_ns * (double[]){0, 0.6, 3}[k / 108];
        simulate(&l);
        if (l.ratio > 1.1) fail_msg("loop %d takes %.2f times as long", k, l.ratio);
    }
}

static void arrays_that_fit_no_holder_are_shared_by_memory(void **state)
{
    struct spread s = {.count = 2,
                       .holders = {{true, false, 1, BYTES / 4, 1, 1, 1, .host = 0},
                                   {true, false, 1, BYTES / 4 * 3, 2, 1, 1, .host = 0}}};
    struct spread_plan plan;
    assert_true(spread_least(&s, BYTES / 2, &plan) && plan.count == 1 && plan.holders[0] == 1);
    assert_true(spread_least(&s, BYTES, &plan) && plan.count == 2 && spread_share(&plan, 1) > 0.74);
    assert_false(spread_least(&s, BYTES + 4096, &plan));
}

// Neighbours in a plan exchange borders. The holders' round trips alone would alternate between the sites.
static void a_plan_fills_a_host_and_then_its_site(void **state)
{
    enum { COUNT = 5 };
    static const uint64_t hosts[COUNT] = {1, 2, 3, 2, 1}, sites[COUNT] = {1, 2, 1, 2, 1};
    static const uint16_t expected[COUNT] = {0, 4, 2, 1, 3};
    static struct spread s = {.count = COUNT};
    struct spread_plan plan;
    for (int k = 0; k < COUNT; k++)
        s.holders[k] =
            (struct spread_holder){true, false, 1, BYTES, 1e5 * (k + 1), 1, 1, .host = hosts[k], .site = sites[k]};
    for (uint32_t count = 1; count <= COUNT; count++) {
        assert_true(spread_least(&s, (uint64_t)BYTES * count, &plan));
        assert_int_equal(plan.count, count);
        assert_memory_equal(plan.holders, expected, count * sizeof *expected);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_long_stencil_spreads),
        cmocka_unit_test(short_pauses_change_no_plan),
        cmocka_unit_test(a_window_lasts_until_a_run_has_ended),
        cmocka_unit_test(shares_follow_measured_speeds),
        cmocka_unit_test(a_second_holder_never_costs_a_tenth),
        cmocka_unit_test(arrays_that_fit_no_holder_are_shared_by_memory),
        cmocka_unit_test(a_plan_fills_a_host_and_then_its_site),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
