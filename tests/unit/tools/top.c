// What `top` shows on a usual terminal: whole sentences, and runs by their names.
#include "tools/look/top.h"

#include <stdlib.h>
#include <string.h>

#include "unit_test.h"

// The lines without their marks, each with a line's end; the caller frees it.
static char *plain(struct top_lines *l)
{
    char *text = calloc(1, 65536), *to = text;
    assert_non_null(text);
    for (uint32_t i = 0; i < l->count; i++) {
        for (const char *p = l->lines[i]; *p; p++) {
            if (*p == TOP_MARK)
                p++;
            else
                *to++ = *p;
        }
        *to++ = '\n';
    }
    top_lines_free(l);
    return text;
}

static void a_sentence_goes_on_below(void **state)
{
    struct top_lines l = {0};
    top_lines_say(&l, 20, 2, "! " BAD "dead for 3 s: start it again " DIM "there");
    top_lines_say(&l, 20, 2, "%s", "twenty letters it is");
    top_lines_say(&l, 8, 2, "%s", "ab \xc3\xa9\xc3\xa9\xc3\xa9\xc3\xa9\xc3\xa9\xc3\xa9\xc3\xa9\xc3\xa9");
    assert_string_equal(l.lines[1], "  " BAD "start it again");
    char *text = plain(&l);
    assert_string_equal(text, "! dead for 3 s:\n  start it again\n  there\ntwenty letters it is\n"
                              "ab\n  \xc3\xa9\xc3\xa9\xc3\xa9\xc3\xa9\xc3\xa9\xc3\xa9\n  \xc3\xa9\xc3\xa9\n");
    free(text);
}

static void eighty_columns_hold_what_matters(void **state)
{
    static const char cause[] = "dead for 3 s: nobody reaches it",
                      remedy[] = "start it again there, or check its network";
    struct top_data d = {0};
    d.last.status = json_pack("{s:s, s:[{s:s, s:s, s:s}]}", "name", "anna", "problems", "peer", "ben", "cause", cause,
                              "remedy", remedy);
    d.last.runs = json_pack("{s:[{s:s, s:s, s:s, s:i, s:i, s:i}]}", "runs", "id", "acb0713e8ab31f70", "state",
                            "running", "name", "evening-letters", "round", 1000, "rounds", 20000, "peers", 5);
    assert_non_null(d.last.status);
    assert_non_null(d.last.runs);
    const struct top_display display = {.tab = TOP_RUNS, .width = 80, .height = 24};
    struct top_lines l = {0};
    top_header(&d, &display, &l);
    top_view(&d, &display, &l);
    char *text = plain(&l);
    assert_non_null(strstr(text, "check its\n  network\n"));
    assert_non_null(strstr(text, "evening-letters"));
    for (const char *line = text; *line; line = strchr(line, '\n') + 1) assert_true(strcspn(line, "\n") <= 80);
    free(text);
    json_t *problems = json_object_get(d.last.status, "problems");
    for (int i = 0; i < 20; i++) assert_int_equal(json_array_append(problems, json_array_get(problems, 0)), 0);
    top_header(&d, &display, &l);
    assert_in_range(l.count, 10, 13);
    text = plain(&l);
    assert_non_null(strstr(text, "more: `mycel status`\n"));
    assert_non_null(strstr(text, "[4 work]"));
    free(text);
    top_data_close(&d);
}

static void work_has_its_hosts_or_its_reason(void **state)
{
    static struct top_data d;
    d.last.status = json_loads(
        "{\"work_omitted\": 4900, \"work\": ["
        "{\"kind\": \"task\", \"id\": \"aaaaaaaa11\", \"state\": \"running\", \"by\": \"anna\", \"title\": \"gzip {}\","
        " \"done\": 3, \"total\": 80, \"failed\": 1, \"left_s\": 100, \"busy\": 5, \"host_count\": 3,"
        " \"hosts\": [{\"peer\": \"ben\", \"busy\": 4}, {\"peer\": \"cleo\", \"busy\": 0}]},"
        "{\"kind\": \"calls\", \"id\": \"bbbbbbbb22\", \"state\": \"waiting\", \"by\": \"ben\", \"done\": null,"
        " \"waiting\": {\"cause\": \"cleo rests\", \"remedy\": \"wake her\"}}]}",
        0, NULL);
    struct top_display display = {.tab = TOP_RUNS, .width = 80, .height = 24};
    struct top_lines l = {0};
    top_view(&d, &display, &l);
    assert_string_equal(l.ids[1], "aaaaaaaa11");
    char *text = plain(&l);
    assert_non_null(strstr(text, "running  anna  3/80     5  1m40s  gzip {}\n"
                                 "        1 failed on ben (4), cleo and 1 more\n"));
    assert_non_null(strstr(text, "\n        cleo rests; wake her\nand 4900 more"));
    free(text);
    memcpy(display.filter, "CLEO", sizeof "CLEO");  // a host of the first
    top_view(&d, &display, &l);
    text = plain(&l);
    assert_true(strstr(text, "aaaaaaaa") && !strstr(text, "bbbbbbbb"));
    free(text);
    top_data_close(&d);
}

// The first letters of the table's rows.
static void expect_order(const struct top_data *d, const struct top_display *display, const char *letters)
{
    struct top_lines l = {0};
    char order[8] = "";
    top_view(d, display, &l);
    for (uint32_t i = l.fixed; i < l.count; i++) order[i - l.fixed] = l.ids[i][0];
    assert_string_equal(order, letters);
    top_lines_free(&l);
}

static void rows_are_sorted_and_filtered(void **state)
{
    struct top_data d = {0};
    struct top_display display = {.width = 80, .height = 24, .sort = SORT_CPU};
    d.last.peers = json_loads("{\"peers\": [{\"id\": \"a\", \"state\": \"alive\", \"health\": \"healthy\"},"
                              "{\"id\": \"b\", \"state\": \"alive\", \"health\": \"healthy\"},"
                              "{\"id\": \"c\", \"state\": \"alive\", \"health\": \"failing\","
                              " \"problems\": [{\"trouble\": \"disk-full\"}]}]}",
                              0, NULL);
    top_data_take_load(
        &d,
        json_loads("{\"rows\": [{\"id\": \"a\", \"private\": true}, {\"id\": \"b\", \"cpus\": 2, \"cpus_busy\": 1.5},"
                   "{\"id\": \"c\", \"cpus\": 64, \"cpus_busy\": 8}]}",
                   0, NULL),
        NULL);
    expect_order(&d, &display, "bca");
    display.reversed = true;
    expect_order(&d, &display, "cba");
    display = (struct top_display){.width = 200, .height = 24, .sort = SORT_STATE};
    expect_order(&d, &display, "cab");
    memcpy(display.filter, "DISK", sizeof "DISK");
    expect_order(&d, &display, "c");
    top_data_close(&d);
}

static void failures_of_members_come_first(void **state)
{
    static struct top_data d;
    json_t *told = json_array();
    for (int i = 0; i < 9; i++)
        json_array_append_new(told, json_pack("{s:s, s:s, s:s}", "peer", i < 8 ? "ben" : "cleo", "cause",
                                              "its disk is full", "state", i < 8 ? "warn" : "fail"));
    d.last.status = json_pack("{s:o}", "member_problems", told);
    struct top_lines l = {0};
    top_header(&d, &(struct top_display){.width = 80, .height = 24}, &l);
    char *text = plain(&l);
    assert_non_null(
        strstr(text, "! cleo: its disk is full\n! ben: its disk is full\n! ben: its disk is full\n  and 6 more"));
    free(text);
    top_data_close(&d);
}

static void closed_rounds_take_one_line(void **state)
{
    static struct top_data d;
    for (int round = 0; round <= 2 * TOP_EVENTS_MAX; round++) {
        const struct top_answers answers = {.status = json_pack("{s:s}", "name", "anna"),
                                            .runs = json_pack("{s:[{s:s, s:i}]}", "runs", "id", "ab", "round", round)};
        top_data_take(&d, &answers, 1);
    }
    assert_int_equal(d.event_count, 2);
    assert_non_null(strstr(d.events[0].text, "closed round 400 "));
    assert_string_equal(d.events[1].text, "looking at anna");
    top_data_close(&d);
}

static void a_cut_line_ends_with_a_mark(void **state)
{
    char line[TOP_LINE_SIZE];
    assert_string_equal(top_fit(line, "12345678", 8), "12345678");
    assert_string_equal(top_fit(line, "12345678   " PLAIN, 8), "12345678   " PLAIN);
    assert_string_equal(top_fit(line, "123456789", 8), "123456..");
    assert_string_equal(top_fit(line, BOLD "■■■■■■" PLAIN "■■■", 8), BOLD "■■■■■■..");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(rows_are_sorted_and_filtered),     cmocka_unit_test(failures_of_members_come_first),
        cmocka_unit_test(closed_rounds_take_one_line),      cmocka_unit_test(a_sentence_goes_on_below),
        cmocka_unit_test(work_has_its_hosts_or_its_reason), cmocka_unit_test(eighty_columns_hold_what_matters),
        cmocka_unit_test(a_cut_line_ends_with_a_mark)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
