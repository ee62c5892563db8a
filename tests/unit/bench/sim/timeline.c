// Events come up by their time, and those of one time in the order of their making.
#include "bench/sim/timeline.h"

#include "unit_test.h"

struct event {
    uint64_t at;
    uint32_t number;
};

static void take(struct timeline *t, struct event *last, uint64_t *at)
{
    struct event e;
    assert_int_equal(timeline_next(t), t->keys[0].at);
    assert_true(timeline_take(t, at, &e));
    assert_int_equal(*at, e.at);
    assert_true(e.at > last->at || (e.at == last->at && e.number > last->number));
    *last = e;
}

static void the_earliest_comes_first(void **state)
{
    struct timeline t = {.event_size = sizeof(struct event)};
    struct event last = {0};
    uint64_t at = 0;
    uint32_t number = 1;
    // Places that are free again are taken by later events.
    for (uint32_t turn = 0; turn < 5; turn++) {
        for (uint32_t i = 0; i < 1000; i++, number++) {
            const struct event e = {last.at + i * 7919 % 101, number};
            timeline_add(&t, e.at, &e);
        }
        for (uint32_t i = 0; i < 700; i++) take(&t, &last, &at);
    }
    while (t.count) take(&t, &last, &at);
    assert_int_equal(t.used, 2200);
    assert_int_equal(timeline_next(&t), UINT64_MAX);
    assert_false(timeline_take(&t, &at, &last));
    timeline_close(&t);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(the_earliest_comes_first)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
