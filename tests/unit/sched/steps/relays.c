// A member in the middle of a step's tree can neither give orders in the leader's name, nor make a shard count twice.
#include "sched/steps/letter.h"
#include "unit/sched/steps/trio.h"
#include "unit_test.h"

enum { ALL_ONCE = (1 << TRIO_SHARDS) - 1 };
enum { ANSWER_FIRST_SHARD = LETTER_PREFIX + 8 + 1 + 4 + 4 };  // its offset in a letter (letter.h)

static uint32_t tampered;

static void run_with(void (*tamper)(struct trio_message *m))
{
    static const uint32_t rows = 1;
    struct steps_step step = {.number = 1, .shards = TRIO_SHARDS, .inputs = &rows, .input_count = 1};
    trio_open();
    assert_true(trio_step(&step, 1));
    step.number = 2;
    step.work = (struct slice){(const uint8_t *)"work", 4};
    trio.tamper = tamper;
    tampered = 0;
    assert_true(trio_step(&step, 20));
    assert_int_equal(trio.outcome, STEPS_OK);
    assert_int_equal(trio.total, ALL_ONCE);
    assert_int_equal(tampered, 1);
    trio_close();
}

static bool is_first(const struct trio_message *m, enum letter_kind kind, uint32_t from, uint32_t to)
{
    return m->bytes[0] == kind && m->from == from && m->to == to && !tampered && ++tampered;
}

static void change_work(struct trio_message *m)
{
    if (!is_first(m, LETTER_ORDER, 1, 2)) return;
    m->bytes[m->m.bulk.size - 1] ^= 1;
    trio_deliver(m);
    assert_int_equal(trio.ran[2], 0);
}

static void a_changed_order_does_not_run(void **state)
{
    run_with(change_work);
    assert_int_equal(trio.ran[2], 2);  // by the leader's own order
}

static void repeat_answer(struct trio_message *m)
{
    if (is_first(m, LETTER_ANSWER, 2, 1)) trio_deliver(m);
}

static void a_repeated_answer_counts_once(void **state)
{
    run_with(repeat_answer);
    assert_int_equal(trio.ran[2], 2);
}

// Peer 2 has shards 4 and 5, and names 0 and 1, which are the leader's.
static void claim_others_shards(struct trio_message *m)
{
    if (!is_first(m, LETTER_ANSWER, 2, 1)) return;
    assert_int_equal(m->bytes[ANSWER_FIRST_SHARD], 4);
    m->bytes[ANSWER_FIRST_SHARD] = 0;
}

static void a_sum_of_others_shards_is_dropped(void **state)
{
    run_with(claim_others_shards);
    assert_int_equal(trio.ran[2], 4);
}

static void only_the_named_member_may_fetch(void **state)
{
    const struct steps_caller caller = {trio_id(0), TRIO_CONNECTION};
    const struct core_id named = trio_id(1), other = trio_id(2);
    static const uint32_t rows = 1;
    struct steps_effect e = {0};
    trio_open();
    assert_int_equal(
        steps_start(trio.machines[0], TRIO_CONNECTION,
                    &(struct steps_step){.number = 1, .shards = TRIO_SHARDS, .inputs = &rows, .input_count = 1}),
        CORE_ERR_OK);
    trio_perform(0);
    while (e.kind != STEPS_FETCH) {
        assert_true(trio.delivered < trio.sent);
        struct trio_message m = trio.queue[trio.delivered++];
        m.m.bulk.data = m.bytes;
        if (m.bytes[0] != LETTER_ORDER || m.to != 1) {
            trio_deliver(&m);
            continue;
        }
        assert_int_equal(steps_message(trio.machines[1], &caller.leader, &m.m), CORE_ERR_OK);
        assert_true(steps_next(trio.machines[1], &e));
    }
    assert_true(steps_may_fetch(trio.machines[0], &caller, &named, e.pass));
    assert_false(steps_may_fetch(trio.machines[0], &caller, &other, e.pass));
    assert_false(steps_may_fetch(trio.machines[2], &caller, &named, e.pass));
    trio_close();
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_changed_order_does_not_run),
        cmocka_unit_test(a_repeated_answer_counts_once),
        cmocka_unit_test(a_sum_of_others_shards_is_dropped),
        cmocka_unit_test(only_the_named_member_may_fetch),
    };
    if (sign_start() != CORE_ERR_OK) return 1;
    return cmocka_run_group_tests(tests, NULL, NULL);
}
