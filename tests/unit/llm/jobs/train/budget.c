// Looking at what a run has learned takes a tenth of its time at most.
#include "llm/jobs/train/budget.h"

#include "unit_test.h"
#include "llm/jobs/train/model_spec.h"
#include "runs/train/measure_limit.h"

// By another way than the plan's: each round's work counted, in windows that are read.
static double part_of_looks(const struct run_spec *s, const struct budget *b)
{
    const uint32_t own = (b->windows + s->member_count - 1) / s->member_count;
    double steps = 0, looks = s->has_base ? own : 0;
    for (uint32_t round = 1; round <= s->rounds; round++) {
        for (uint32_t step = 0; step < s->hyper.inner_steps; step++)
            steps += spec_model(s)->adapter.rank ? 2.0 * spec_model(s)->batch : 3.0 * spec_model(s)->batch;
        if (round == s->rounds || round % b->every == 0) looks += own;
    }
    return looks / (steps + looks);
}

static void looks_take_a_tenth_at_most(void **state)
{
    static const uint32_t rounds[] = {4, 8, 20, 150, 5000};
    static const uint32_t batches[] = {1, 4, 64}, steps[] = {5, 10}, members[] = {1, 2, 64};
    for (uint32_t i = 0; i < 5 * 3 * 2 * 3 * 4; i++) {
        const uint32_t form = i / 90;
        struct run_spec s = {.rounds = rounds[i % 5],
                             .member_count = members[i / 30 % 3],
                             .has_base = form & 1,
                             .hyper = {.inner_steps = steps[i / 15 % 2]}};
        *spec_model(&s) = (struct model_config){.batch = batches[i / 5 % 3], .adapter = {.rank = form == 1 ? 8 : 0}};
        const struct budget plan = budget_plan(&s, form & 2, (struct budget){256, 2});
        const double part = part_of_looks(&s, &plan);
        if (part > (form & 2 ? 0.05 : 0.1) && plan.windows > 1)
            fail_msg("%u rounds, %u members: %u windows each %u rounds take %.0f %%", s.rounds, s.member_count,
                     plan.windows, plan.every, 100 * part);
        assert_true(plan.windows >= 1 && plan.windows <= 256 && plan.every >= 2);
    }
}

static void the_clock_limits_runs_that_go_by_it(void **state)
{
    const struct run_spec timed = {.time_ms = 180000}, counted = {0}, short_one = {.time_ms = 10};
    assert_true(budget_look_ms(&timed, true) + budget_look_ms(&timed, false) <= 18000);
    assert_true(budget_look_ms(&timed, true) > 0 && budget_look_ms(&short_one, true) > 0);
    assert_int_equal(budget_look_ms(&counted, true), 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(looks_take_a_tenth_at_most),
        cmocka_unit_test(the_clock_limits_runs_that_go_by_it),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
