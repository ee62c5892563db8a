// The scheduler's checker, under a scheduler that the test plays.
#include "bench/sim/peers/task_hosts.h"

#include "unit_test.h"

enum { MINUTE_MS = 60000 };

static uint64_t last_serial;

static void ignore_reply(void *context, uint32_t host, const struct task_reply *reply)
{
    (void)context, (void)host, (void)reply;
}

static void note_timer(void *context, uint32_t host, uint64_t serial, uint64_t in_ms)
{
    (void)context, (void)host, (void)in_ms;
    last_serial = serial;
}

// The only part ends on a host that is cut off, which returns in minute 3. Then another host gets `kind` of work.
static bool is_blamed(uint32_t kind, uint64_t at_minute)
{
    const struct tasks_options o = {.nodes = 2, .parts = 1, .part_ms = 1000, .unequal = 1, .cut = 1, .effects = true};
    const struct task_work part = {0};
    struct tasks_report report = {0};
    struct task_hosts *all = task_hosts_open(&o, &report, (struct task_hosts_world){ignore_reply, note_timer, NULL});
    task_hosts_work(all, 0, TASK_WORK_PART, &part, 1);
    task_hosts_set(all, 0, HOST_CUT_OFF, MINUTE_MS);
    task_hosts_timer(all, 0, last_serial, 2 * MINUTE_MS);
    task_hosts_set(all, 0, HOST_LINKED, 3 * MINUTE_MS);
    task_hosts_work(all, 1, kind, &part, at_minute * MINUTE_MS);
    task_hosts_close(all);
    return report.failed;
}

// A lease lasts less than 11 minutes.
static void a_part_that_ended_apart_counts_or_runs_again_in_time(void **state)
{
    assert_false(is_blamed(TASK_WORK_LEND, 60));
    assert_false(is_blamed(TASK_WORK_PART, 10));
    assert_true(is_blamed(TASK_WORK_PART, 60));
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(a_part_that_ended_apart_counts_or_runs_again_in_time)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
