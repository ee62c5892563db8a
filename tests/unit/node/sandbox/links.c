// Links that a program leaves become what they lead to in its folder, and nothing of this machine comes along.
#include "unit_test.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "node/sandbox/folder.h"
#include "node/sandbox/links.h"

enum { ROOM = 128, MUCH = 1 << 20 };

static char top[ROOM], files[ROOM];  // TOP/secret is nobody's to read; TOP/files is what the program calls /task

static void path_of(const char *name, char out[2 * ROOM])
{
    snprintf(out, 2 * ROOM, "%s/%s", files, name);
}

static void save(const char *name, const char *text)
{
    char path[2 * ROOM];
    path_of(name, path);
    FILE *file = fopen(path, "w");
    assert_non_null(file);
    fputs(text, file);
    fclose(file);
}

static void lead(const char *name, const char *to)
{
    char path[2 * ROOM];
    path_of(name, path);
    assert_int_equal(symlink(to, path), 0);
}

static void make(const char *name)
{
    char path[2 * ROOM];
    path_of(name, path);
    assert_int_equal(mkdir(path, 0700), 0);
}

// What is called so is a file with this text; NULL: still a link.
static void is(const char *name, const char *text)
{
    char path[2 * ROOM], got[64] = "";
    struct stat st;
    path_of(name, path);
    assert_int_equal(lstat(path, &st), 0);
    if (!text != S_ISLNK(st.st_mode)) fail_msg("%s", name);
    if (!text) return;
    const int fd = open(path, O_RDONLY | O_NOFOLLOW);
    assert_true(fd >= 0 && read(fd, got, sizeof got - 1) >= 0);
    close(fd);
    assert_string_equal(got, text);
}

static int set_up(void **state)
{
    snprintf(top, sizeof top, "/tmp/mycel-links-XXXXXX");
    assert_non_null(mkdtemp(top));
    snprintf(files, sizeof files, "%.60s/files", top);
    assert_int_equal(mkdir(files, 0700), 0);
    save("../secret", "secret");
    make("run-2");
    make("run-2/deep");
    save("run-2/loss", "0.5");
    save("run-2/deep/steps", "9");
    return 0;
}

static int tear_down(void **state)
{
    folder_remove(top);
    return 0;
}

static void links_become_files(void **state)
{
    lead("near", "run-2/loss");
    lead("whole", "/task/run-2/loss");
    lead("over", "near");
    lead("run-2/deep/up", "../loss");
    lead("through", "latest/deep/steps");
    lead("latest", "run-2");
    links_settle(files, "/task", MUCH);
    is("near", "0.5");
    is("whole", "0.5");
    is("over", "0.5");
    is("run-2/deep/up", "0.5");
    is("through", "9");
    is("latest/loss", "0.5");
    is("latest/deep/steps", "9");
    is("latest/deep/up", "0.5");  // the deepest first
    is("run-2/loss", "0.5");
}

static void nothing_comes_from_outside(void **state)
{
    static const char *const outside[] = {"../secret",       "run-2/../../secret", "/etc/passwd", "/tasks",
                                          "/task/../secret", "/proc/self/environ", "/",           "..",
                                          "nothing"};
    char name[16], secret[2 * ROOM];
    for (size_t i = 0; i < sizeof outside / sizeof *outside; i++) {
        snprintf(name, sizeof name, "out-%zu", i);
        lead(name, outside[i]);
        snprintf(name, sizeof name, "over-%zu", i);
        lead(name, "out-0");
    }
    path_of("../secret", secret);
    lead("real", secret);
    lead("passing", "out-7/secret");  // through a link to the folder above
    links_settle(files, "/task", MUCH);
    for (size_t i = 0; i < sizeof outside / sizeof *outside; i++) {
        snprintf(name, sizeof name, "out-%zu", i);
        is(name, NULL);
        snprintf(name, sizeof name, "over-%zu", i);
        is(name, NULL);
    }
    is("real", NULL);
    is("passing", NULL);
}

static void links_without_end_stay(void **state)
{
    lead("a", "b");
    lead("b", "a");
    lead("here", ".");
    lead("run-2/again", "../run-2");
    lead("run-2/deep/above", "..");
    links_settle(files, "/task", MUCH);
    is("a", NULL);
    is("here", NULL);
    is("run-2/again", NULL);
    is("run-2/deep/above", NULL);
}

static void what_has_no_room_stays_a_link(void **state)
{
    save("large", "0123456789");
    lead("first", "large");
    lead("second", "large");
    lead("small", "run-2/loss");
    lead("third", "run-2");
    links_settle(files, "/task", 14);
    is("first", "0123456789");
    is("second", NULL);
    is("small", "0.5");
    is("third", NULL);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(links_become_files, set_up, tear_down),
        cmocka_unit_test_setup_teardown(nothing_comes_from_outside, set_up, tear_down),
        cmocka_unit_test_setup_teardown(links_without_end_stay, set_up, tear_down),
        cmocka_unit_test_setup_teardown(what_has_no_room_stays_a_link, set_up, tear_down),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
