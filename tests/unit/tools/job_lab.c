// A lab's week in small: three people's commands, each a real supervisor with its records, among simulated Pythons,
// peers and hosts. These talk to it through its sockets. The people have sweeps, large jobs, chains, limits, failures
// and cancellations. In half of the seeds, messages are lost and hosts and peers go down at first.
#include <sys/mman.h>
#include <sys/wait.h>

#include "job_lab_commands.h"
#include "test_folder.h"
#include "unit_test.h"

static void submit_sometimes(void)
{
    if (draw(10) || world.command_count == COMMANDS_MAX) return;
    const uint32_t person = draw(PEOPLE), gpus = draw(3) ? 1 : 2 + draw(5);
    const struct lab_command *earlier = draw(2) ? &world.commands[draw(world.command_count)] : NULL;
    const bool may_follow = earlier && earlier->person == person && !earlier->sweep_size && earlier->registration;
    submit(person, gpus, 0, may_follow ? earlier : NULL);
}

static void make_trouble(void)
{
    if (!world.loss_percent || draw(40)) return;
    const uint32_t host = draw(HOSTS);
    if (draw(2)) {
        world.people[draw(PEOPLE)].back_ms = world.now_ms + 1000 + draw(4000);
        return;
    }
    world.hosts[host].claims.count = 0;
    world.hosts[host].back_ms = world.now_ms + draw(2 * GANG_SILENT_MS);
}

static bool run_lab_step(void)
{
    const bool is_early = world.now_ms < TROUBLE_MS;
    if (is_early) make_trouble();
    if (is_early) submit_sometimes();
    return run_step() || is_early;
}

// ---- the records, as `mycel job ls` reads them ----

static void check_failure(const struct job *j, int status)
{
    const struct lab_command *c = j->command;
    if (status == JOB_TIMED_OUT_STATUS) {
        const uint64_t limit_ms = c->supervisor.policy.timeout_ms;
        require(limit_ms && j->ran_ms >= limit_ms, "a job ends before its limit");
        counts->timed_out++;
        return;
    }
    require(j->restarts == c->max_restarts, "a job fails with a restart left");
    require(status == LOSS ? j->has_met_loss : status == FAILURE && j->failures, "a job fails for no cause");
    counts->failed++;
}

static void check_end(const struct job *j)
{
    const struct lab_command *c = j->command;
    struct job_watch watch;
    char id[2 * JOB_ID_SIZE];
    require(j->python == GONE && !j->has_session, "an ended job has a Python or places");
    if (c->sweep_size && !j->number) return;
    snprintf(id, sizeof id, j->number ? "%s.%u" : "%s", c->id, j->number);
    job_watch_open(&watch, world.home, id);
    const json_t *row = job_watch_row(&watch);
    const char *state = field_text(row, "state", "");
    const int status = (int)field_number(row, "status", -1);
    job_watch_close(&watch);
    require(j->number || c->supervisor.ending == W_EXITCODE(status, 0), "a command's status isn't its record's");
    require(j->has_succeeded || c->supervisor.ending, "a command hides a failure");
    require((strcmp(state, "done") == 0) == j->has_succeeded, "a job's state hides its result");
    require(j->starts <= c->max_restarts + 1, "a job has too many restarts");
    counts->restarts += j->restarts;
    counts->done += j->has_succeeded;
    if (strcmp(state, "cancelled") == 0) {
        require(j->cancelled_ms || (j->after && !j->after->has_succeeded), "a job counts as cancelled, and wasn't");
        counts->cancelled++;
    } else if (!j->has_succeeded) {
        require(strcmp(state, "failed") == 0, "a job's record has no end");
        check_failure(j, status);
    }
}

static void run_seed(uint32_t seed, const char *home)
{
    world.seed = seed;
    world.home = home;
    world.rng = rng_from(seed, 0);
    world.now_ms = START_MS;
    world.loss_percent = seed % 2 ? 1 + draw(25) : 0;
    world.calm_ms = world.loss_percent ? TROUBLE_MS + 2 * GANG_SILENT_MS + GANG_LEASE_MS : 0;
    for (uint32_t i = 0; i < HOSTS; i++) world.hosts[i].size = i ? 2 : 4;
    for (uint32_t i = 0; i < PEOPLE; i++) submit(i, 1, draw(14), NULL);
    while (run_lab_step()) require(world.now_ms < END_MS, "a job starves");
    for (uint32_t i = 0; i < world.job_count; i++) check_end(&world.jobs[i]);
}

static void a_lab_shares_its_gpus(void **state)
{
    const uint32_t seeds = getenv("MYCEL_FULL") ? 1000 : 60;
    counts = mmap(NULL, sizeof *counts, PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);
    assert_ptr_not_equal(counts, MAP_FAILED);
    for (uint32_t seed = 0; seed < seeds; seed++) {
        char home[] = "/dev/shm/mycel-job-lab-XXXXXX";
        int ending = -1;
        assert_non_null(mkdtemp(home));
        const pid_t pid = fork();
        if (pid == 0) {
            run_seed(seed, home);
            _exit(0);
        }
        assert_int_equal(waitpid(pid, &ending, 0), pid);
        assert_int_equal(test_folder_remove(home), 0);
        assert_int_equal(ending, 0);
    }
    assert_true(counts->judged_grants > seeds && counts->done > seeds && counts->restarts > seeds);
    assert_true(counts->failed > seeds / 2 && counts->cancelled > seeds / 2 && counts->timed_out > seeds / 2);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(a_lab_shares_its_gpus)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
