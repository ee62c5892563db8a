// Bytes that other members send to a holder: the order of a command, and a list of offers.
#include <stdio.h>
#include <string.h>

#include "runs/task/task.h"
#include "node/steps/command_order.h"
#include "node/steps/offer_list.h"
#include "unit_test.h"

static const char words[] = "grep\0two words\0{}";
static uint8_t bytes[2 * OFFER_LIST_MAX];

static struct command_order valid_order(void)
{
    return (struct command_order){.words = {(const uint8_t *)words, sizeof words},
                                  .placeholders = TASK_PLACEHOLDERS_ALL,
                                  .seconds = 60,
                                  .op = AGGREGATE_TOP,
                                  .best = 3,
                                  .sent_count = 2,
                                  .sent_names = {"run.sh", "blob"}};
}

static struct slice encode(const struct command_order *o)
{
    struct writer w = writer_over(bytes, sizeof bytes);
    command_order_write(&w, o);
    return (struct slice){bytes, w.size};
}

static bool is_accepted(const struct command_order *o)
{
    struct command_order read;
    return command_order_read(encode(o), &read);
}

static void an_order_is_read_whole_or_not_at_all(void **state)
{
    const struct command_order order = valid_order();
    const struct slice whole = encode(&order);
    struct command_order read;
    assert_true(command_order_read(whole, &read));
    assert_true(read.seconds == 60 && read.op == AGGREGATE_TOP && read.best == 3 && read.sent_count == 2);
    assert_string_equal(read.sent_names[1], "blob");
    for (size_t size = 0; size <= whole.size + 1; size++)
        assert_int_equal(command_order_read((struct slice){bytes, size}, &read), size == whole.size);
}

static void sent_files_stay_in_the_folder(void **state)
{
    static const char *const names[] = {"..", "../x", "/etc/passwd", "a/b", ""};
    for (size_t i = 0; i < sizeof names / sizeof *names; i++) {
        struct command_order order = valid_order();
        order.sent_names[0] = names[i];
        if (is_accepted(&order)) fail_msg("the name '%s' is accepted", names[i]);
    }
}

static void limits_are_checked(void **state)
{
    struct command_order wrong[5];
    for (int i = 0; i < 5; i++) wrong[i] = valid_order();
    wrong[0].seconds = TASK_SECONDS_MAX + 1;
    wrong[1].cpus = TASK_CPUS_MAX + 1;
    wrong[2].best = 0;
    wrong[3].op = AGGREGATE_SUM;
    wrong[4].words.size--;  // its last word has no end
    for (int i = 0; i < 5; i++)
        if (is_accepted(&wrong[i])) fail_msg("order %d is accepted", i);
}

static void the_owners_log_shows_words_and_texts(void **state)
{
    const struct command_order order = valid_order();
    const struct slice sent[] = {{(const uint8_t *)"echo hi\n", 8}, {(const uint8_t *)"a\0b", 3}};
    char text[4096] = "";
    struct writer w = writer_over((uint8_t *)text, sizeof text - 1);
    command_order_source(&w, &order, sent);
    assert_non_null(strstr(text, "grep 'two words' "));
    assert_non_null(strstr(text, "run.sh (8 bytes) <==\necho hi\n"));
    assert_non_null(strstr(text, "blob (3 bytes, not shown)"));
}

static bool list_is_accepted(const struct offer_list *list, struct offer_list *read)
{
    struct writer w = writer_over(bytes, sizeof bytes);
    offer_list_write(&w, list);
    return offer_list_read((struct slice){bytes, w.size}, read);
}

static void offers_have_plain_ascending_names(void **state)
{
    static const struct offer_row wrong[] = {
        {.name = "heart"}, {.name = "blood"}, {.name = "lung/x"}, {.name = ""}, {.name = "lung", .state = OFFER_ABSENT},
    };
    struct offer_list list = {2, {{"heart", OFFER_READY, 10, 1}, {"lung", OFFER_CHANGED, 20, 2}}}, read;
    assert_true(list_is_accepted(&list, &read));
    assert_true(read.count == 2 && read.of[1].state == OFFER_CHANGED && read.of[1].bytes == 20);
    for (size_t i = 0; i < sizeof wrong / sizeof *wrong; i++) {
        list.of[1] = wrong[i];
        if (list_is_accepted(&list, &read)) fail_msg("row %zu is accepted", i);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(an_order_is_read_whole_or_not_at_all),
        cmocka_unit_test(sent_files_stay_in_the_folder),
        cmocka_unit_test(limits_are_checked),
        cmocka_unit_test(the_owners_log_shows_words_and_texts),
        cmocka_unit_test(offers_have_plain_ascending_names),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
