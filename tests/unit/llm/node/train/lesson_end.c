// The rule by which a lesson ends early, on made-up results.
#include "llm/node/train/lesson/lesson_end.h"

#include "unit_test.h"

struct result {
    int right, general;
};

// Number of the result after which it ends; 0: never. Of 10 questions the untaught model answered `before`.
static size_t ends_after(int before, const struct result *results, size_t count)
{
    json_t *state = json_object();
    size_t at = 0;
    for (size_t i = 0; i < count && !at; i++) {
        json_t *tested = json_pack("{s:i, s:i, s:i, s:i}", "questions", 10, "right", results[i].right, "before", before,
                                   "general_right", results[i].general);
        if (lesson_end_due(state, tested)) at = i + 1;
        json_decref(tested);
    }
    json_decref(state);
    return at;
}

static void it_ends_when_it_no_longer_helps(void **state)
{
    const struct result all[] = {{3, 20}, {10, 18}, {10, 18}}, stays[] = {{3, 20}, {8, 18}, {8, 18}, {7, 18}, {8, 18}};
    assert_int_equal(ends_after(0, all, 3), 2);
    assert_int_equal(ends_after(0, stays, 5), 4);
}

static void it_goes_on_while_it_may_help(void **state)
{
    const struct result nothing_yet[] = {{0, 20}, {0, 18}, {0, 17}, {0, 17}, {2, 17}},
                        forgets[] = {{1, 20}, {3, 16}, {5, 13}, {7, 12}, {8, 12}},
                        known[] = {{10, 20}, {10, 20}, {10, 20}};
    assert_int_equal(ends_after(0, nothing_yet, 5), 0);
    assert_int_equal(ends_after(0, forgets, 5), 0);
    assert_int_equal(ends_after(10, known, 3), 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(it_ends_when_it_no_longer_helps),
        cmocka_unit_test(it_goes_on_while_it_may_help),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
