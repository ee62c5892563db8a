// A pinned step's shards run on their own members or nowhere, and its orders and values pass no third member.
#include "unit/sched/steps/trio.h"
#include "unit_test.h"

static struct core_id holders[2];
static uint32_t between_holders;

static void watch(struct trio_message *m)
{
    between_holders += m->from && m->to;
}

// Shard 0 is peer 2's, and shard 1 peer 1's. Both lend only to pinned steps.
static struct steps_step begin(void)
{
    static const uint32_t table = 2;
    trio_open();
    trio.tamper = watch;
    between_holders = 0;
    holders[0] = trio_id(2);
    holders[1] = trio_id(1);
    trio.terms[1] = trio.terms[2] = (struct steps_terms){1, 1 << 20, "lends nothing"};
    return (struct steps_step){.number = 1,
                               .work = {(const uint8_t *)"work", 4},
                               .shards = 2,
                               .inputs = &table,
                               .input_count = 1,
                               .only = holders,
                               .only_count = 2,
                               .pinned = true};
}

static void only_pinned_steps_reach_such_members(void **state)
{
    struct steps_step step = begin();
    assert_true(trio_step(&step, 2));
    assert_true(trio.outcome == STEPS_OK && trio.total == 3 && !between_holders);
    assert_true(trio.ran[0] == 0 && trio.ran[1] == 1 && trio.ran[2] == 1);
    step = (struct steps_step){.number = 2, .work = step.work, .shards = TRIO_SHARDS};
    assert_true(trio_step(&step, 2));
    assert_true(trio.ran[0] == TRIO_SHARDS && trio.ran[1] == 1 && trio.ran[2] == 1);
    trio_close();
}

static void an_output_stays_and_is_made_again_in_place(void **state)
{
    const struct steps_collection output = {.number = 3, .shards = 2};
    const struct steps_caller caller = {trio_id(0), TRIO_CONNECTION};
    struct steps_step step = begin();
    step.outputs = &output;
    step.output_count = 1;
    assert_true(trio_step(&step, 2));
    step.number = 2;
    step.output_count = 0;
    step.inputs = &output.number;
    step.pinned = false;
    assert_int_equal(steps_start(trio.machines[0], TRIO_CONNECTION, &step), CORE_ERR_USAGE);
    step.pinned = true;
    steps_dropped(trio.machines[2], &caller, output.number, (struct steps_range){0, 1});
    assert_true(trio_step(&step, 5));
    assert_true(trio.outcome == STEPS_OK && trio.total == 3 && !between_holders);
    assert_true(trio.ran[0] == 0 && trio.ran[1] == 2 && trio.ran[2] == 3);
    trio_close();
}

static void silence_peer_2(struct trio_message *m)
{
    if (m->to == 2) m->m.bulk.size = 0;  // it drops such a message
}

static void a_missing_member_is_named_or_skipped(void **state)
{
    for (uint32_t way = 0; way < 4; way++) {
        const bool is_silent = way & 1;
        struct steps_step step = begin();
        assert_true(trio_step(&step, 2));
        step.number = 2;
        step.partial = way & 2;
        if (is_silent)
            trio.tamper = silence_peer_2;
        else
            trio.terms[2].slots = 0;
        assert_true(trio_step(&step, 120));
        assert_true(trio.ran[0] == 0 && trio.ran[1] == 2 && trio.ran[2] == 1);
        if (step.partial)
            assert_true(trio.outcome == STEPS_OK && trio.total == 2 && trio.skipped == 1);
        else
            assert_true(trio.outcome == (is_silent ? STEPS_LOST : STEPS_REFUSED) && id_equal(&trio.blamed, holders));
        trio_close();
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(only_pinned_steps_reach_such_members),
        cmocka_unit_test(an_output_stays_and_is_made_again_in_place),
        cmocka_unit_test(a_missing_member_is_named_or_skipped),
    };
    if (sign_start() != CORE_ERR_OK) return 1;
    return cmocka_run_group_tests(tests, NULL, NULL);
}
