// Single endings of a job's machine. job_lab.c runs it through whole lives.
#include <signal.h>

#include "tools/job/machine.h"
#include "unit_test.h"

enum { START_MS = 1000000, FAILURE = 7, LOSS = 1 };

static struct job_machine start_attempt(struct job_policy policy, uint64_t hosts_limit_ms)
{
    struct job_machine m;
    (void)job_machine_begin(&m, policy, false, false);
    (void)job_machine_step(&m, (struct job_event){.kind = JOB_PLANNED}, START_MS);
    (void)job_machine_step(&m, (struct job_event){.kind = JOB_PLACED, .limit_ms = hosts_limit_ms}, START_MS);
    (void)job_machine_step(&m, (struct job_event){.kind = JOB_STARTED}, START_MS);
    return m;
}

static unsigned end_python(struct job_machine *m, int status, enum job_sequel sequel, bool has_lost_peer)
{
    const struct job_event end = {
        .kind = JOB_PYTHON_ENDED, .status = status, .sequel = sequel, .has_lost_peer = has_lost_peer};
    return job_machine_step(m, end, START_MS + 1);
}

static void only_the_users_interruption_is_a_cancellation(void **state)
{
    struct job_machine own = start_attempt((struct job_policy){0}, 0), interrupted = own;
    (void)end_python(&own, JOB_CANCELLED_STATUS, JOB_RESTART, false);
    assert_string_equal(job_machine_state_name(&own), "failed");
    (void)job_machine_step(&interrupted, (struct job_event){.kind = JOB_SIGNAL, .status = SIGINT}, START_MS);
    (void)end_python(&interrupted, JOB_CANCELLED_STATUS, JOB_FINAL, false);
    assert_string_equal(job_machine_state_name(&interrupted), "cancelled");
}

static void a_signal_between_attempts_ends_the_job(void **state)
{
    struct job_machine m = start_attempt((struct job_policy){.max_restarts = 3}, 0);
    (void)job_machine_step(&m, (struct job_event){.kind = JOB_SIGNAL, .status = SIGTERM}, START_MS);
    assert_int_equal(end_python(&m, FAILURE, JOB_RESTART, false), JOB_RELEASE_PLACES);
    assert_int_equal(m.status, JOB_SIGNALLED + SIGTERM);
}

static void a_hosts_limit_stops_the_attempt_once(void **state)
{
    const struct job_event tick = {.kind = JOB_TICK};
    struct job_machine m = start_attempt((struct job_policy){.max_restarts = 3, .timeout_ms = 9000}, 5000);
    assert_int_equal(job_machine_step(&m, tick, START_MS + 4999), 0);
    assert_int_equal(job_machine_step(&m, tick, START_MS + 5000), JOB_STOP_ATTEMPT);
    assert_int_equal(job_machine_step(&m, tick, START_MS + 9000), 0);
    assert_int_equal(end_python(&m, JOB_TIMED_OUT_STATUS, JOB_FINAL, false), JOB_RELEASE_PLACES);
    assert_int_equal(m.ending, JOB_BY_HOSTS_LIMIT);
}

static void a_job_gives_up_on_its_peer(void **state)
{
    struct job_machine m = start_attempt((struct job_policy){.max_restarts = 1}, 0);
    assert_int_equal(end_python(&m, LOSS, JOB_RESTART, true), JOB_RELEASE_PLACES);
    (void)job_machine_step(&m, (struct job_event){.kind = JOB_TICK}, START_MS + JOB_PEER_PATIENCE_MS);
    assert_int_equal(m.state, JOB_RESTARTING);
    (void)job_machine_step(&m, (struct job_event){.kind = JOB_TICK}, START_MS + JOB_PEER_PATIENCE_MS + 1);
    assert_int_equal(m.ending, JOB_BY_PEER);
}

static void lost_output_fails_only_a_job_that_ended_well(void **state)
{
    const struct job_event loss = {.kind = JOB_OUTPUT_LOST};
    struct job_machine good = start_attempt((struct job_policy){0}, 0), bad = good;
    (void)end_python(&good, 0, JOB_FINAL, false);
    (void)end_python(&bad, FAILURE, JOB_FINAL, false);
    assert_int_equal(job_machine_step(&good, loss, START_MS + 2) | job_machine_step(&bad, loss, START_MS + 2), 0);
    assert_string_equal(job_machine_state_name(&good), "failed");
    assert_int_equal(good.status, 1);
    assert_int_equal(bad.status, FAILURE);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(lost_output_fails_only_a_job_that_ended_well),
                                       cmocka_unit_test(only_the_users_interruption_is_a_cancellation),
                                       cmocka_unit_test(a_signal_between_attempts_ends_the_job),
                                       cmocka_unit_test(a_hosts_limit_stops_the_attempt_once),
                                       cmocka_unit_test(a_job_gives_up_on_its_peer)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
