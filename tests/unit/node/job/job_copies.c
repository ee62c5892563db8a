// The copies of frozen files in a home: they stay while a record or a submission needs them.
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

#include "node/job/records.h"
#include "node/sandbox/folder.h"
#include "unit_test.h"

static char home[32];

static const char *id_of(int record)
{
    static char id[JOB_ID_DIGITS + 1];
    snprintf(id, sizeof id, "%016x", record);
    return id;
}

static const char *copy_path(int copy)
{
    static char path[PATH_MAX];
    char hash[64];
    snprintf(hash, sizeof hash, "%040x", copy);
    return job_record_path(path, home, "copies", hash);
}

static void touch(const char *path)
{
    assert_int_equal(close(open(path, O_WRONLY | O_CREAT, 0600)), 0);
}

static bool has_copy(int copy)
{
    return access(copy_path(copy), F_OK) == 0;
}

static bool has_record(int record)
{
    char path[PATH_MAX];
    return access(job_record_path(path, home, id_of(record), ""), F_OK) == 0;
}

// Its manifest has `count` files of 1 MB.
static void add_record(int record, int first_copy, int count, int age_days)
{
    char path[PATH_MAX];
    assert_int_equal(mkdir(job_record_path(path, home, id_of(record), ""), 0700), 0);
    FILE *manifest = fopen(job_record_path(path, home, id_of(record), "manifest"), "w");
    fprintf(manifest, "mycel-snapshot-1%c/project%c", 0, 0);
    for (int copy = first_copy; copy < first_copy + count; copy++) {
        fprintf(manifest, "F 100644 1000000 1 %040x file%d%c", copy, copy, 0);
        touch(copy_path(copy));
    }
    assert_int_equal(fclose(manifest), 0);
    const struct timespec then = {.tv_sec = time(NULL) - (time_t)age_days * 86400};
    assert_int_equal(
        utimensat(AT_FDCWD, job_record_path(path, home, id_of(record), ""), (struct timespec[]){then, then}, 0), 0);
}

static int begin(void **state)
{
    char path[PATH_MAX];
    snprintf(home, sizeof home, "/dev/shm/mycel-copies-XXXXXX");
    if (!mkdtemp(home) || mkdir(job_record_path(path, home, "", ""), 0700)) return -1;
    if (mkdir(job_record_path(path, home, "copies", ""), 0700)) return -1;
    touch(job_record_path(path, home, "copies", "lock"));
    return 0;
}

static int end(void **state)
{
    folder_remove(home);
    return 0;
}

static void a_copy_goes_with_its_last_record_but_not_during_a_submission(void **state)
{
    char path[PATH_MAX];
    add_record(1, 1, 2, JOB_RECORDS_DAYS + 1);
    add_record(2, 2, 1, 0);
    const int lock = open(job_record_path(path, home, "copies", "lock"), O_RDONLY);
    assert_int_equal(flock(lock, LOCK_SH), 0);
    job_records_sweep(home);
    assert_true(!has_record(1) && has_copy(1));
    close(lock);
    job_records_sweep(home);
    assert_true(!has_copy(1) && has_copy(2));
}

static void shared_copies_count_once_toward_the_records_bytes(void **state)
{
    add_record(1, 0, 600, 1);
    add_record(2, 0, 600, 2);
    add_record(3, 500, 600, 3);
    job_records_sweep(home);
    assert_true(has_record(1) && has_record(2) && !has_record(3));
    assert_true(has_copy(599) && !has_copy(600));
}

static void a_job_that_is_frozen_on_change_keeps_its_copies_only_until_it_ends(void **state)
{
    char path[PATH_MAX];
    add_record(1, 1, 2, 0);
    add_record(2, 2, 1, 0);
    touch(job_record_path(path, home, id_of(1), "on-change"));
    assert_int_equal(truncate(path, 1), 0);
    const int lock = open(job_record_path(path, home, id_of(1), JOB_RECORD_LOCK), O_RDWR | O_CREAT, 0600);
    assert_int_equal(flock(lock, LOCK_EX), 0);
    job_records_sweep(home);
    assert_true(has_copy(1));
    close(lock);
    job_records_sweep(home);
    assert_true(has_record(1) && !has_copy(1) && has_copy(2));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(a_copy_goes_with_its_last_record_but_not_during_a_submission, begin, end),
        cmocka_unit_test_setup_teardown(shared_copies_count_once_toward_the_records_bytes, begin, end),
        cmocka_unit_test_setup_teardown(a_job_that_is_frozen_on_change_keeps_its_copies_only_until_it_ends, begin, end),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
