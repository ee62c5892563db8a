// The length of a lesson, by texts of different sizes.
#include "llm/node/train/lesson/lesson_length.h"

#include "unit_test.h"

// How often the text is read in the run, in hundredths.
static int times_of(uint64_t tokens, double wordings, uint32_t members)
{
    const struct lesson_size size = {
        .tokens = tokens, .wordings = wordings, .members = members, .step = 128, .steps = 10};
    return (int)(100.0 * lesson_length_rounds(&size) * 1280 * members / (double)tokens + 0.5);
}

static void few_wordings_are_read_often(void **state)
{
    // A page, a table of 55 rows, and one of 400, each answer with one wording.
    assert_in_range(times_of(640, 1, 1), 1400, 1600);
    assert_in_range(times_of(3840, 1, 1), 680, 720);
    assert_in_range(times_of(28160, 1, 1), 690, 710);
}

static void many_wordings_are_read_less(void **state)
{
    assert_in_range(times_of(40000, 20, 1), 290, 310);
    assert_in_range(times_of(40000, 100, 1), 240, 260);
    assert_int_equal(lesson_length_rounds(&(struct lesson_size){25600, 100, 1, 128, 10, .retains = true}), 90);
}

static void members_share_the_text(void **state)
{
    assert_in_range(times_of(7680, 1, 4), 750, 850);  // 15,360 tokens of each
    assert_in_range(times_of(38400, 1, 4), 690, 710);
    assert_in_range(times_of(100, 1, 16), 20480, 20480);  // one round at least
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(few_wordings_are_read_often),
        cmocka_unit_test(many_wordings_are_read_less),
        cmocka_unit_test(members_share_the_text),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
