// What --each names: files by their place below this folder, others by what distinguishes them; numbers as typed.
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "unit_test.h"

#include "node/sandbox/folder.h"
#include "tools/task/task_parts.h"

static char top[64];  // TOP/here is the current folder

static int set_up(void **state)
{
    static const char *const folders[] = {"here", "here/sub", "far", "far/a", "far/b"};
    static const char *const files[] = {"here/1.wav", "here/2.wav", "here/sub/1.wav", "far/a/1.wav", "far/b/1.wav"};
    char path[128];
    snprintf(path, sizeof path, "/tmp/mycel-parts-XXXXXX");
    if (!mkdtemp(path) || !realpath(path, top)) return 1;
    for (size_t i = 0; i < sizeof folders / sizeof *folders; i++) {
        snprintf(path, sizeof path, "%s/%s", top, folders[i]);
        if (mkdir(path, 0700)) return 1;
    }
    for (size_t i = 0; i < sizeof files / sizeof *files; i++) {
        snprintf(path, sizeof path, "%s/%s", top, files[i]);
        FILE *file = fopen(path, "w");
        if (!file || fclose(file)) return 1;
    }
    snprintf(path, sizeof path, "%s/here", top);
    return chdir(path);
}

static int tear_down(void **state)
{
    folder_remove(top);
    return chdir("/");
}

// The parts' names, a space behind each; TOP in a pattern stands for that folder.
static void are(const char *first, const char *second, const char *expected)
{
    static const struct flag each = {.name = "each", .kind = FLAG_FILE, .repeat = true};
    const char *const given[] = {first, second};
    char values[2][128], names[256] = "";
    struct call call = {.out.quiet = true};
    struct task_parts parts;
    for (size_t i = 0; i < 2 && given[i]; i++) {
        const bool whole = strncmp(given[i], "TOP", 3) == 0;
        snprintf(values[i], sizeof values[i], "%s%s", whole ? top : "", given[i] + (whole ? 3 : 0));
        call.args.set[i].flag = &each;
        call.args.set[i].value = values[i];
        call.args.set_count++;
    }
    assert_int_equal(task_parts_find(&call, &parts), 0);
    for (size_t i = 0; i < parts.count; i++) {
        assert_int_equal(access(parts.paths[i], R_OK), 0);
        snprintf(names + strlen(names), sizeof names - strlen(names), "%s ", parts.names[i]);
    }
    assert_string_equal(names, expected);
    task_parts_free(&parts);
}

static void files_may_lie_anywhere(void **state)
{
    are("*.wav", NULL, "1.wav 2.wav ");
    are("./*.wav", "sub/*.wav", "1.wav 2.wav sub/1.wav ");
    are("TOP/here/*.wav", "2.wav", "1.wav 2.wav ");  // one file is one part
    are("sub/../2.wav", NULL, "2.wav ");
    are("../far/a/1.wav", NULL, "1.wav ");
    are("TOP/far/*/*.wav", NULL, "a/1.wav b/1.wav ");
    are("1.wav", "TOP/far/a/1.wav", "here/1.wav far/a/1.wav ");
}

static void zeros_before_a_number_are_meant(void **state)
{
    static const struct {
        const char *text;
        uint64_t from, to;
        uint32_t digits;
    } cases[] = {
        {"1-240", 1, 240, 0}, {"001-240", 1, 240, 3}, {"08-12", 8, 12, 2}, {"0-10", 0, 10, 0}, {"1-010", 1, 10, 3}};
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        uint64_t from, to;
        uint32_t digits;
        assert_true(task_range(cases[i].text, &from, &to, &digits));
        assert_true(from == cases[i].from && to == cases[i].to && digits == cases[i].digits);
    }
    assert_false(task_range("001", &(uint64_t){0}, &(uint64_t){0}, NULL));
}

// The cells of a table's parts, with a | behind each; "" if it is refused.
static void table_is(const char *text, const char *word, const char *expected)
{
    static const struct flag table = {.name = "table", .kind = FLAG_FILE};
    char *words[] = {strdup(word), NULL}, cells[256] = "", number[TEXT_SIZE];
    struct call call = {.out.quiet = true,
                        .args = {.set = {{&table, "t"}}, .set_count = 1, .rest = words, .rest_count = 1}};
    struct task_parts parts;
    struct part_row row;
    FILE *file = fopen("t", "w");
    assert_true(file && fputs(text, file) >= 0 && fclose(file) == 0);
    const int status = task_parts_find(&call, &parts);
    for (size_t i = 0; !status && i < parts.count; i++) {
        task_parts_row(&parts, i, number, &row);
        for (size_t k = 0; k < row.columns; k++)
            snprintf(cells + strlen(cells), sizeof cells - strlen(cells), "%s|", row.cells[k]);
    }
    assert_string_equal(cells, expected);
    task_parts_free(&parts);
    free(words[0]);
}

static void tables_are_read_as_people_save_them(void **state)
{
    table_is("id,n\na,1\nb,2", "{id}", "a|1|b|2|");
    table_is("Runs of May;;\r\n;;\r\nid;n;\r\na;0,5;\r\n;;\r\n\"b\r\n;\"\"\";2;\r\n", "{n}", "a|0,5|b\n;\"|2|");
    table_is("# a remark\n#id\tn\n#5\ta, b\n# another\n5\"\t\n", "{id}", "#5|a, b|5\"||");
    table_is("sep=|\nid|n\rx\n", "{id}", "");  // it has no row
    table_is("id, n\r a , \"b, c\"\r", "{n}", "a|b, c|");
    table_is("id   n\na    1\n", "{n}", "a|1|");
    table_is("the id\nx, y\n", "{the id}", "x, y|");
    table_is("id,n\nK\xf6ln,1\n", "{id}", "Köln|1|");
    table_is("a,1\nb,2\n", "{1}", "a|1|b|2|");
    table_is("id,n\na,1,5\n", "{n}", "");
    table_is("id,n\na\n", "{n}", "");
    table_is("id,n\na,\"1\nb,2\n", "{n}", "");
    table_is("id,id\na,b\n", "{id}", "");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(files_may_lie_anywhere, set_up, tear_down),
        cmocka_unit_test(zeros_before_a_number_are_meant),
        cmocka_unit_test_setup_teardown(tables_are_read_as_people_save_them, set_up, tear_down),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
