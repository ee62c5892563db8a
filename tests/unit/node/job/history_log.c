// A host's job history on its disk: pages, crashes, torn slots, a full disk, floods and old files.
#include <fcntl.h>
#include <limits.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

#include "node/job/history_log.h"
#include "node/sandbox/folder.h"
#include "unit_test.h"

#define DAY_MS UINT64_C(86400000)

static char home[32];
static struct history_log history;
static uint64_t today_ms;  // its beginning

static int begin(void **state)
{
    (void)state;
    snprintf(home, sizeof home, "/tmp/mycel-history-XXXXXX");
    history = (struct history_log){.home = home};
    today_ms = 1000 * (uint64_t)time(NULL) / DAY_MS * DAY_MS;
    return !mkdtemp(home);
}

static int end(void **state)
{
    (void)state;
    history_log_close(&history);
    folder_remove(home);
    return 0;
}

static const char *path_of(uint64_t time_ms)
{
    static char path[PATH_MAX];
    snprintf(path, sizeof path, "%s/job-history/%u", home, (unsigned)(time_ms / DAY_MS));
    return path;
}

static struct history_entry *start_job(uint8_t person, uint64_t at_ms)
{
    const struct history_line line = {.person = {{person}},
                                      .claim.state = HISTORY_RUNNING,
                                      .started_ms = at_ms,
                                      .ended_ms = at_ms,
                                      .percent = 50,
                                      .name = "anna",
                                      .title = "python train.py"};
    return history_log_add(&history, &line);
}

static void advance_job(struct history_entry *e, uint64_t ms)
{
    e->line.ended_ms += ms;
    e->line.gpu_ms += ms;
}

static void finish_job(struct history_entry *e, uint64_t ms)
{
    advance_job(e, ms);
    e->line.claim.state = HISTORY_DONE;
    history_log_finish(&history, e);
}

struct totals {
    uint64_t lines, folded, gpu_ms, states[HISTORY_STATES];
};

// Another process, with an empty memory, reads only the disk.
static struct totals read_all(bool is_another_process, uint64_t since_ms, uint64_t now_ms)
{
    static struct history_page page;
    const struct history_log fresh = {.home = home};
    struct totals t = {0};
    uint64_t position = 0;
    do {
        assert_true(history_log_read(is_another_process ? &fresh : &history, position, since_ms, now_ms, &page));
        assert_true((!page.next || page.next > position) && page.bytes <= HISTORY_PAGE_BYTES);
        for (uint32_t i = 0; i < page.count; i++, t.lines++) {
            t.folded += page.lines[i].folded;
            t.gpu_ms += page.lines[i].gpu_ms;
            t.states[page.lines[i].claim.state]++;
        }
        position = page.next;
    } while (position);
    return t;
}

static void pages_have_each_line_of_the_period_once(void **state)
{
    (void)state;
    for (uint64_t day = 0; day < 80; day++)
        for (int job = 0; job < 13; job++) finish_job(start_job(1, today_ms - day * DAY_MS), 1000);
    assert_int_equal(read_all(true, 0, today_ms).lines, 80 * 13);
    assert_int_equal(read_all(false, today_ms - 6 * DAY_MS, today_ms).gpu_ms, 7 * 13 * 1000);
    assert_int_equal(read_all(false, 0, today_ms + 20 * DAY_MS).lines, 71 * 13);
}

static void a_crash_leaves_a_lost_job_with_its_time(void **state)
{
    (void)state;
    struct history_entry *e = start_job(1, today_ms);
    advance_job(e, 70000);
    history_log_tend(&history, today_ms + 70000);
    advance_job(e, 5000);
    const struct totals live = read_all(false, 0, today_ms), later = read_all(true, 0, today_ms);
    assert_true(live.states[HISTORY_RUNNING] == 1 && live.gpu_ms == 75000);
    assert_true(later.states[HISTORY_LOST] == 1 && later.gpu_ms == 70000);
}

static void torn_slots_cost_no_other_line(void **state)
{
    (void)state;
    for (int job = 0; job < 4; job++) finish_job(start_job(1, today_ms), 1 << job);
    const int file = open(path_of(today_ms), O_WRONLY | O_CLOEXEC);
    assert_int_equal(pwrite(file, "x", 1, HISTORY_SLOT_BYTES + 70), 1);
    assert_int_equal(ftruncate(file, 3 * HISTORY_SLOT_BYTES + 100), 0);
    close(file);
    history = (struct history_log){.home = home};
    finish_job(start_job(1, today_ms), 16);
    assert_int_equal(read_all(true, 0, today_ms).gpu_ms, 1 + 4 + 16);
}

static void lines_wait_in_memory_while_the_disk_is_full(void **state)
{
    (void)state;
    struct rlimit before;
    struct history_entry *earlier = start_job(1, today_ms);
    signal(SIGXFSZ, SIG_IGN);
    assert_int_equal(getrlimit(RLIMIT_FSIZE, &before), 0);
    assert_int_equal(setrlimit(RLIMIT_FSIZE, &(struct rlimit){HISTORY_SLOT_BYTES, before.rlim_max}), 0);
    finish_job(start_job(1, today_ms), 2);
    finish_job(start_job(1, today_ms), 4);
    finish_job(earlier, 1);
    history_log_tend(&history, today_ms);
    assert_int_equal(setrlimit(RLIMIT_FSIZE, &before), 0);
    assert_int_equal(read_all(true, 0, today_ms).gpu_ms, 1);
    assert_int_equal(read_all(false, 0, today_ms).gpu_ms, 7);
    history_log_tend(&history, today_ms + HISTORY_SAVE_MS);
    assert_int_equal(read_all(true, 0, today_ms).gpu_ms, 7);
    assert_null(history.entries);
}

static void a_flood_of_short_jobs_is_folded_and_still_counts(void **state)
{
    (void)state;
    finish_job(start_job(1, today_ms), 1);
    assert_int_equal(truncate(path_of(today_ms), (off_t)HISTORY_DAY_SLOTS * HISTORY_SLOT_BYTES), 0);
    history = (struct history_log){.home = home};
    for (int job = 0; job < 500; job++) finish_job(start_job(1 + job % 2, today_ms), 10);
    finish_job(start_job(1, today_ms), HISTORY_SHORT_MS);
    const struct totals t = read_all(true, 0, today_ms);
    assert_true(t.lines == 4 && t.folded == 500 && t.gpu_ms == 1 + 5000 + HISTORY_SHORT_MS);
    history_log_tend(&history, today_ms + DAY_MS);
    assert_null(history.entries);
}

static void files_go_90_days_after_their_last_change(void **state)
{
    (void)state;
    finish_job(start_job(1, today_ms), 1);
    history_log_tend(&history, today_ms + 89 * DAY_MS);
    assert_int_equal(access(path_of(today_ms), F_OK), 0);
    history_log_tend(&history, today_ms + 92 * DAY_MS);
    assert_int_equal(access(path_of(today_ms), F_OK), -1);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(pages_have_each_line_of_the_period_once, begin, end),
        cmocka_unit_test_setup_teardown(a_crash_leaves_a_lost_job_with_its_time, begin, end),
        cmocka_unit_test_setup_teardown(torn_slots_cost_no_other_line, begin, end),
        cmocka_unit_test_setup_teardown(lines_wait_in_memory_while_the_disk_is_full, begin, end),
        cmocka_unit_test_setup_teardown(a_flood_of_short_jobs_is_folded_and_still_counts, begin, end),
        cmocka_unit_test_setup_teardown(files_go_90_days_after_their_last_change, begin, end),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
