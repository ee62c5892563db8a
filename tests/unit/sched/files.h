// A folder with files that stand for a machine's: make_root and drop_root begin and end a group of tests. Included
// after cmocka.h.
#ifndef TESTS_UNIT_SCHED_FILES_H
#define TESTS_UNIT_SCHED_FILES_H

#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "test_folder.h"

static char root[64];

static inline void put(const char *path, const char *text)
{
    char whole[256];
    snprintf(whole, sizeof whole, "%s/%s", root, path);
    for (char *at = whole + strlen(root) + 1; (at = strchr(at, '/')) != NULL; at++) {
        *at = 0;
        if (mkdir(whole, 0700)) (void)0;  // it is there already
        *at = '/';
    }
    int fd = open(whole, O_WRONLY | O_CREAT | O_TRUNC, 0600);
    assert_true(fd >= 0);
    assert_int_equal(write(fd, text, strlen(text)), (ssize_t)strlen(text));
    close(fd);
}

static int make_root(void **state)
{
    snprintf(root, sizeof root, "/tmp/mycel-machine-XXXXXX");
    return mkdtemp(root) == NULL;
}

static int drop_root(void **state)
{
    return test_folder_remove(root);
}

#endif
