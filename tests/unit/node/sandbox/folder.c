// Folders where somebody else puts a link in a folder's place while they are removed, opened or packed.
#include "unit_test.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "node/sandbox/folder.h"
#include "node/sandbox/pack.h"

enum { ROOM = 128, DEEP = 200 };

// TOP/outside/key is nobody's to touch; TOP/part/sub/key is a program's.
static char top[ROOM], part[ROOM], sub[ROOM], aside[ROOM], outside[ROOM], key[ROOM];

static void write_file(const char *folder, const char *text)
{
    char path[2 * ROOM];
    const struct timespec times[2] = {{.tv_sec = 1000}, {.tv_sec = 1000}};
    snprintf(path, sizeof path, "%s/key", folder);
    const int fd = open(path, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
    assert_true(fd >= 0 && write(fd, text, strlen(text)) == (ssize_t)strlen(text));
    assert_int_equal(futimens(fd, times), 0);  // so that a change of files can't be told by their times
    close(fd);
}

static int set_up(void **state)
{
    snprintf(top, sizeof top, "/tmp/mycel-folder-XXXXXX");
    assert_non_null(mkdtemp(top));
    snprintf(part, sizeof part, "%.60s/part", top);
    snprintf(sub, sizeof sub, "%.60s/part/sub", top);
    snprintf(aside, sizeof aside, "%.60s/aside", top);
    snprintf(outside, sizeof outside, "%.60s/outside", top);
    snprintf(key, sizeof key, "%.60s/outside/key", top);
    assert_int_equal(mkdir(part, 0700) | mkdir(sub, 0700) | mkdir(outside, 0700), 0);
    write_file(sub, "result");
    write_file(outside, "secret");
    return 0;
}

static int tear_down(void **state)
{
    folder_remove(top);
    return access(top, F_OK) ? 0 : 1;
}

// ---- the other one, who acts between two of the product's system calls ----

static enum { NEVER, BEFORE_MODE, BEHIND_REMOVAL } swaps;

static void swap(void)
{
    swaps = NEVER;
    assert_int_equal(rename(sub, aside), 0);
    assert_int_equal(symlink(outside, sub), 0);
}

// In place of libc's, for all that is linked here.
int chmod(const char *path, mode_t mode)
{
    if (swaps == BEFORE_MODE && strcmp(path, part) != 0) {
        struct stat now, its;
        if (stat(path, &now) == 0 && stat(sub, &its) == 0 && now.st_ino == its.st_ino) swap();
    }
    return (int)syscall(SYS_fchmodat, AT_FDCWD, path, mode);
}

int unlinkat(int at, const char *name, int flags)
{
    const int result = (int)syscall(SYS_unlinkat, at, name, flags), number = errno;
    if (swaps == BEHIND_REMOVAL && strcmp(name, "sub") == 0) swap();
    errno = number;
    return result;
}

static void assert_outside_is_whole(void)
{
    struct stat st;
    assert_int_equal(swaps, NEVER);  // it came to the swap
    assert_int_equal(stat(key, &st), 0);
    assert_int_equal(st.st_mode & 0777, 0600);
    assert_int_equal(stat(outside, &st), 0);
    assert_int_equal(st.st_mode & 0777, 0700);
}

static void removing_stays_inside(void **state)
{
    swaps = BEFORE_MODE;
    folder_remove(part);
    assert_outside_is_whole();
}

static void removing_opens_no_link(void **state)
{
    swaps = BEHIND_REMOVAL;
    folder_remove(part);
    assert_outside_is_whole();
}

static void opening_to_all_stays_inside(void **state)
{
    swaps = BEFORE_MODE;
    folder_open(part, true);
    assert_outside_is_whole();
}

static void packing_stays_inside(void **state)
{
    struct pack p;
    char trouble[256], packed[1024];
    assert_int_equal(pack_list(&p, part, trouble), CORE_ERR_OK);
    swap();
    const int fd = open(top, O_RDWR | O_TMPFILE | O_CLOEXEC, 0600);
    assert_true(fd >= 0);
    assert_int_equal(pack_write(&p, part, fd, trouble), CORE_ERR_VERIFY_FAILED);
    assert_string_equal(trouble, "sub/key");
    const ssize_t size = pread(fd, packed, sizeof packed, 0);
    assert_true(size > 0);
    assert_null(memmem(packed, (size_t)size, "secre", 5));
    close(fd);
    pack_free(&p);
}

// A pipe in a file's place holds nobody up.
static void packing_waits_for_no_pipe(void **state)
{
    struct pack p;
    char trouble[256], path[2 * ROOM];
    assert_int_equal(pack_list(&p, part, trouble), CORE_ERR_OK);
    snprintf(path, sizeof path, "%s/key", sub);
    assert_int_equal(unlink(path) | mkfifo(path, 0600), 0);
    const int fd = open(top, O_RDWR | O_TMPFILE | O_CLOEXEC, 0600);
    assert_int_equal(pack_write(&p, part, fd, trouble), CORE_ERR_VERIFY_FAILED);
    close(fd);
    pack_free(&p);
}

static void a_name_is_found_without_links(void **state)
{
    const char *name;
    const int at = open(part, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    int holding = folder_holding(at, "sub/key", &name);
    assert_true(holding >= 0);
    assert_string_equal(name, "key");
    assert_int_equal(faccessat(holding, name, F_OK, 0), 0);
    close(holding);
    swap();
    holding = folder_holding(at, "sub/key", &name);
    assert_int_equal(holding, -1);
    assert_int_equal(errno, ENOTDIR);
    close(at);
}

static void make_deep(const char *folder)
{
    int at = open(folder, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    for (int i = 0; i < DEEP; i++) {
        assert_int_equal(mkdirat(at, "d", 0700) | mkdirat(at, "e", 0700), 0);
        const int next = openat(at, "d", O_RDONLY | O_DIRECTORY | O_CLOEXEC);
        assert_int_equal(fchmod(at, i ? 0 : 0700), 0);
        close(at);
        at = next;
    }
    close(at);
}

static void deep_folders_go(void **state)
{
    make_deep(sub);
    folder_remove(part);
    assert_int_equal(access(part, F_OK), -1);
}

static void what_is_too_deep_for_a_result_goes_as_it_is_opened(void **state)
{
    make_deep(sub);
    folder_open(sub, true);
    int depth = 0, at = open(sub, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    for (int next; (next = openat(at, "d", O_RDONLY | O_DIRECTORY | O_CLOEXEC)) >= 0; depth++) {
        close(at);
        at = next;
    }
    close(at);
    assert_int_equal(depth, FOLDER_DEEP);
}

int main(void)
{
#define IN_A_FOLDER(test) cmocka_unit_test_setup_teardown(test, set_up, tear_down)
    const struct CMUnitTest tests[] = {
        IN_A_FOLDER(removing_stays_inside),
        IN_A_FOLDER(removing_opens_no_link),
        IN_A_FOLDER(opening_to_all_stays_inside),
        IN_A_FOLDER(packing_stays_inside),
        IN_A_FOLDER(packing_waits_for_no_pipe),
        IN_A_FOLDER(a_name_is_found_without_links),
        IN_A_FOLDER(deep_folders_go),
        IN_A_FOLDER(what_is_too_deep_for_a_result_goes_as_it_is_opened),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
