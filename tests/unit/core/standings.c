// Standings: the rates that follow from them, and a table that is full or damaged.
#include "core/standings.h"

#include <string.h>

#include "unit_test.h"

static const struct core_id ada = {{1}}, ben = {{2}};
static const struct core_hash work = {{7}}, other_work = {{8}};

static void new_and_wrong_devices_are_audited_more_often(void **state)
{
    assert_int_equal(standing_group_size((struct standing){0}, 500), 10);
    assert_int_equal(standing_group_size((struct standing){2, false}, 500), 20);
    assert_int_equal(standing_group_size((struct standing){19, true}, 500), 5);
    assert_int_equal(standing_group_size((struct standing){20, true}, 500), 20);
    assert_int_equal(standing_group_size((struct standing){0, true}, AUDIT_UNIT), 1);
}

static void a_verdict_counts_once_and_for_one_device(void **state)
{
    struct standings s = {0};
    standings_confirm(&s, &ada, "cpu", 30, 1);
    standings_confirm(&s, &ada, "amd:0", 30, 1);
    standings_blame(&s, &ada, "amd:0", &work, &ben, 2);
    standings_confirm(&s, &ada, "amd:0", 3, 3);
    standings_blame(&s, &ada, "amd:0", &work, &ben, 4);
    assert_true(standings_of(&s, &ada, "amd:0").was_wrong);
    assert_int_equal(standings_of(&s, &ada, "amd:0").confirmed, 3);
    assert_false(standings_of(&s, &ada, "cpu").was_wrong);
    assert_int_equal(standings_of(&s, &ben, "cpu").confirmed, 0);
    standings_blame(&s, &ada, "amd:0", &other_work, &ben, 5);
    assert_int_equal(standings_of(&s, &ada, "amd:0").confirmed, 0);
    standings_close(&s);
}

static void a_full_table_keeps_those_that_were_wrong(void **state)
{
    struct standings s = {0};
    standings_blame(&s, &ada, "cpu", &work, &ben, 1);
    standings_confirm(&s, &ben, "cpu", 5, 2);
    for (uint32_t i = 0; i < STANDINGS_MAX - 1; i++) {
        struct core_id member = {{3}};
        memcpy(member.bytes + 1, &i, sizeof i);
        standings_confirm(&s, &member, "cpu", 1, 3 + i);
    }
    assert_int_equal(s.count, STANDINGS_MAX);
    assert_true(standings_of(&s, &ada, "cpu").was_wrong);
    assert_int_equal(standings_of(&s, &ben, "cpu").confirmed, 0);
    standings_close(&s);
}

static void a_cut_file_keeps_its_whole_rows(void **state)
{
    uint8_t bytes[2 * STANDING_ROW_SIZE];
    struct writer w = writer_over(bytes, sizeof bytes);
    struct standings s = {0}, again = {0};
    standings_blame(&s, &ada, "nvidia:1", &work, &ben, 1);
    standings_confirm(&s, &ben, "cpu", 5, 2);
    standings_write(&w, &s);
    assert_int_equal(w.size, sizeof bytes);
    standings_read(&again, (struct slice){bytes, sizeof bytes - 1});
    assert_int_equal(again.count, 1);
    assert_true(standings_of(&again, &ada, "nvidia:1").was_wrong);
    standings_close(&s);
    standings_close(&again);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(new_and_wrong_devices_are_audited_more_often),
        cmocka_unit_test(a_verdict_counts_once_and_for_one_device),
        cmocka_unit_test(a_full_table_keeps_those_that_were_wrong),
        cmocka_unit_test(a_cut_file_keeps_its_whole_rows),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
