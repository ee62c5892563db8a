// When a text repeats itself without end, and what only looks like it.
#include "llm/model/answer/repetition.h"

#include "unit_test.h"

enum { ROOM = 6000 };

// `count` tokens: `before` unlike ones, then the same `period` over and over.
static const uint32_t *text(uint32_t before, uint32_t period, uint32_t count)
{
    static uint32_t tokens[ROOM];
    for (uint32_t i = 0; i < count; i++) tokens[i] = i < before ? 1000 + i : (i - before) % period;
    return tokens;
}

static void a_sentence_over_and_over(void **state)
{
    assert_int_equal(repetition_of(text(100, 20, 100 + 20 * 8), 260), 140);  // the first time is no repetition
    assert_int_equal(repetition_of(text(100, 20, 100 + 20 * 8), 259), 0);
    assert_int_equal(repetition_of(text(0, 1, 300), 300), 299);
    assert_int_equal(repetition_of(text(7, REPETITION_PERIOD, ROOM), ROOM), REPETITION_MOST);
    assert_int_equal(repetition_of(text(7, REPETITION_PERIOD + 1, ROOM), ROOM), 0);
}

// A list counts on, and a table's rows differ somewhere.
static void what_goes_on_with_something_new(void **state)
{
    static uint32_t tokens[ROOM];
    for (uint32_t i = 0; i < ROOM; i++) tokens[i] = i % 12 ? i % 12 : 1000 + i;
    assert_int_equal(repetition_of(tokens, ROOM), 0);
    assert_int_equal(repetition_of(tokens, 0), 0);
    assert_int_equal(repetition_of(tokens, 1), 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_sentence_over_and_over),
        cmocka_unit_test(what_goes_on_with_something_new),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
