// Results go to any folder that a person names, also on file servers that know no hard links, and replace nothing.
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "unit_test.h"

#include "node/sandbox/folder.h"
#include "tools/task/task_result.h"

// What the file system of both folders can't do.
static enum { ALL_KNOWN, NO_LINKS, NO_LINKS_NOR_FLAGS, REPLACES_NOTHING } knows;

// In place of libc's, for all that is linked here.
int link(const char *from, const char *to)
{
    errno = ENOSYS;  // as sshfs says it; others say EPERM or EOPNOTSUPP
    return knows ? -1 : (int)syscall(SYS_linkat, AT_FDCWD, from, AT_FDCWD, to, 0);
}

int renameat2(int from_at, const char *from, int to_at, const char *to, unsigned flags)
{
    errno = EINVAL;
    return knows >= NO_LINKS_NOR_FLAGS ? -1 : (int)syscall(SYS_renameat2, from_at, from, to_at, to, flags);
}

int rename(const char *from, const char *to)
{
    errno = EPERM;
    if (knows == REPLACES_NOTHING && access(to, F_OK) == 0) return -1;
    return (int)syscall(SYS_renameat2, AT_FDCWD, from, AT_FDCWD, to, 0);
}

static void save(const char *folder, const char *name, const char *text)
{
    char path[256];
    snprintf(path, sizeof path, "%s/%s", folder, name);
    FILE *file = fopen(path, "w");
    assert_non_null(file);
    fputs(text, file);
    fclose(file);
}

static void holds(const char *folder, const char *name, const char *text)
{
    char path[256], got[32] = "";
    snprintf(path, sizeof path, "%s/%s", folder, name);
    FILE *file = fopen(path, "r");
    assert_non_null(file);
    assert_int_equal(fread(got, 1, sizeof got - 1, file), strlen(text));
    fclose(file);
    assert_string_equal(got, text);
}

static void results_are_placed_on_any_file_system(void **state)
{
    for (knows = ALL_KNOWN; knows <= REPLACES_NOTHING; knows++) {
        char top[] = "/tmp/mycel-result-XXXXXX", to[64], files[64], inner[80], taken[TASK_PATH];
        struct task_result r = {0};
        enum core_err err;
        assert_non_null(mkdtemp(top));
        snprintf(to, sizeof to, "%s/to", top);
        snprintf(files, sizeof files, "%s/part", top);
        assert_int_equal(mkdir(to, 0700) | mkdir(files, 0700), 0);
        snprintf(files, sizeof files, "%s/part/files", top);
        snprintf(inner, sizeof inner, "%s/part/files/in", top);
        assert_int_equal(mkdir(files, 0700) | mkdir(inner, 0700), 0);
        snprintf(r.folder, sizeof r.folder, "%s", top);
        save(files, "new", "1");
        save(files, "same", "2");
        save(inner, "deep", "3");
        save(to, "same", "2");
        assert_true(task_result_place(&r, to, taken, &err));
        holds(to, "new", "1");
        holds(to, "same", "2");
        holds(to, "in/deep", "3");
        save(to, "mine", "a person's");
        save(files, "mine", "4");
        assert_false(task_result_place(&r, to, taken, &err));
        assert_int_equal(err, CORE_ERR_EXISTS);
        holds(to, "mine", "a person's");
        folder_remove(top);
    }
}

static void the_end_of_long_lines_is_told(void **state)
{
    char top[] = "/tmp/mycel-result-XXXXXX", part[64], text[4096], words[TASK_WORDS];
    struct task_result r = {0};
    assert_non_null(mkdtemp(top));
    snprintf(r.folder, sizeof r.folder, "%s", top);
    snprintf(part, sizeof part, "%s/part", top);
    assert_int_equal(mkdir(part, 0700), 0);
    memset(text, 'x', sizeof text);
    memcpy(text + sizeof text - 17, "\nValueError: no\n", 17);
    save(part, "err", text);
    task_result_last_words(&r, words);
    assert_int_equal(strlen(words), TASK_WORDS - 1);
    assert_string_equal(words + TASK_WORDS - 17, "\nValueError: no\n");
    save(part, "err", "1\n2\n3\n4\n5\n6\n7\n8\n9\n10\n11\n");
    task_result_last_words(&r, words);
    assert_string_equal(words, "2\n3\n4\n5\n6\n7\n8\n9\n10\n11\n");
    folder_remove(top);
}

// The result has the folder files/, and a file of one byte at `path`. `cut` bytes are missing at its end.
static bool stays_packed(const char *path, size_t cut)
{
    uint8_t bytes[256];
    char digits[2 * sizeof bytes + 1];
    struct task_result r;
    struct writer w = writer_over(bytes, sizeof bytes);
    write_bytes(&w, "mycel folder v1\n", 16);
    write_u32(&w, 2);
    for (uint8_t is_file = 0; is_file < 2; is_file++) {
        const char *name = is_file ? path : "files";
        write_u8(&w, is_file ? 0 : 2);
        write_u64(&w, is_file);
        write_slice(&w, (struct slice){(const uint8_t *)name, strlen(name)});
    }
    write_u8(&w, 'x');
    hex_encode(digits, bytes, w.size - cut);
    json_t *result = json_pack("{s:s}", "carried", digits);
    const bool stays = task_result_open_packed(result, &r);
    if (stays) task_result_drop(&r);
    json_decref(result);
    return stays;
}

static void only_plain_results_stay_packed(void **state)
{
    static const char *const others[] = {"files/../x", "files/..", "files/", "files//x", "files/a/b", "/x", "left"};
    assert_true(stays_packed("files/x", 0) && stays_packed("out", 0));
    for (size_t i = 0; i < sizeof others / sizeof *others; i++) assert_false(stays_packed(others[i], 0));
    for (size_t cut = 1; cut < 40; cut++) assert_false(stays_packed("files/x", cut));
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(results_are_placed_on_any_file_system),
                                       cmocka_unit_test(only_plain_results_stay_packed),
                                       cmocka_unit_test(the_end_of_long_lines_is_told)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
