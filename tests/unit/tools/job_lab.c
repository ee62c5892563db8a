// A lab's week in small: three people's jobs, each with its supervisor's machine, on simulated peers and hosts. They
// have sweeps, large jobs, chains, limits, failures and cancellations. In half of the seeds, messages are lost and
// hosts and peers go down at first.
#include <signal.h>
#include <stdlib.h>
#include <string.h>

#include "core/philox.h"
#include "sched/gang_shares.h"
#include "sched/job_queue.h"
#include "tools/job/machine.h"
#include "unit_test.h"

enum { PEOPLE = 3, HOSTS = 3, JOBS_MAX = 64, LETTERS_MAX = 4096, FAILURE = 7, LOSS = 1 };
enum { STEP_MS = 100, START_MS = 1000000, TROUBLE_MS = START_MS + 12000, END_MS = START_MS + 1800000 };
enum { QUIET_MS = 1000, STEADY_MS = 2000, NEWS_STEPS = 4, LAST_SAVE_MS = 500 };

struct letter {
    uint32_t job, host;
    struct gang_request request;
    enum gang_answer answer;  // UNANSWERED: it goes to the host
    struct gang_room room;
};

struct sweep {
    uint32_t person, left, most_live;
};

struct job {
    struct job_machine machine;
    uint32_t person, gpus, most_hosts, failures;  // So many attempts fail.
    uint64_t work_ms, cancel_ms;
    const struct job *after;
    struct sweep *sweep;
    // Its peer's side
    struct gang_leader leader;
    struct job_queue_entry entry;
    struct core_hash id;
    bool has_session, stands_in, is_placed, is_restart;
    // Its Python
    enum { GONE, PLANS, ASKS, WORKS, EXITS } python;
    uint64_t python_ms;
    struct job_event exit;
    // What has happened
    uint32_t ends, starts;
    bool was_cancelled, has_succeeded, has_met_loss;
};

static struct {
    struct rng rng;
    uint64_t seed, now_ms, calm_ms, serial;
    uint32_t loss_percent, letter_count, job_count;
    struct {
        struct gang_host claims;
        uint32_t size;
        uint64_t back_ms;
    } hosts[HOSTS];
    struct person {
        struct job_queue queue;
        uint64_t back_ms, waits_since_ms;  // with a job of one GPU
        uint32_t holdings[NEWS_STEPS];     // at the latest steps
    } people[PEOPLE];
    struct sweep sweeps[PEOPLE];
    struct job jobs[JOBS_MAX];
    struct letter letters[LETTERS_MAX];
} world;

static uint32_t judged_grants, endings[JOB_BY_PEER + 1];

static uint32_t draw(uint32_t bound)
{
    return (uint32_t)rng_below(&world.rng, bound);
}

static void require(bool holds, const char *what)
{
    if (!holds) fail_msg("seed %u, at %u ms: %s", (unsigned)world.seed, (unsigned)(world.now_ms - START_MS), what);
}

// ---- hosts ----

static void post(struct letter l)
{
    if (world.now_ms < TROUBLE_MS && draw(100) < world.loss_percent) return;
    require(world.letter_count < LETTERS_MAX, "the messages multiply");
    world.letters[world.letter_count++] = l;
}

// The GPUs that the person holds, or may be about to take.
static uint32_t count_held_or_vacant(const struct person *p)
{
    uint32_t count = 0;
    for (uint32_t i = 0; i < HOSTS; i++) {
        count += world.hosts[i].size - sched_gpus_count(gang_host_cards(&world.hosts[i].claims));
        for (const struct job *j = world.jobs; j < world.jobs + world.job_count; j++) {
            const struct gang_claim *c = gang_host_find(&world.hosts[i].claims, &j->id);
            if (c && &world.people[j->person] == p) count += sched_gpus_count(c->cards);
        }
    }
    return count;
}

// Hosts hear of a change of holdings within NEWS_STEPS, so the doubt goes to the winner.
static void judge_grant(const struct job *j, bool is_reserved)
{
    if (world.now_ms < world.calm_ms || j->is_restart || is_reserved) return;
    const struct person *winner = &world.people[j->person];
    for (const struct person *other = world.people; other < world.people + PEOPLE; other++) {
        uint32_t least = UINT32_MAX, most = count_held_or_vacant(other);
        if (other == winner || !other->waits_since_ms || world.now_ms < other->waits_since_ms + STEADY_MS) continue;
        for (uint32_t i = 0; i < NEWS_STEPS; i++) {
            least = winner->holdings[i] < least ? winner->holdings[i] : least;
            most = other->holdings[i] > most ? other->holdings[i] : most;
        }
        require(least <= most, "a GPU goes to a starter who holds more than another that waits");
        judged_grants++;
    }
}

static void deliver(struct letter l)
{
    static const struct sched_gpus idle_gpus;
    struct job *j = &world.jobs[l.job];
    struct gang_host *host = &world.hosts[l.host].claims;
    if (l.answer && j->has_session && hash_equal(&l.request.job, &j->id)) {
        if (l.answer == GANG_FREE || l.answer == GANG_BUSY) j->leader.candidates[l.host].room = l.room;
        gang_leader_hear(&j->leader, l.host, l.request.serial, l.answer, world.now_ms);
    }
    if (l.answer || world.now_ms < world.hosts[l.host].back_ms) return;
    l.answer = gang_host_answer(host, &l.request, &idle_gpus, 0, world.now_ms);
    const struct gang_claim *c = gang_host_find(host, &l.request.job);
    if (c) l.room = c->room;
    if (l.answer) post(l);
}

// Answers come within the step, as on a LAN, but each request waits for the next one.
static void deliver_letters(void)
{
    for (uint32_t i = 0; i < world.letter_count; i++) deliver(world.letters[i]);
    world.letter_count = 0;
}

// ---- peers, as node/job/leader.c ----

static void ask(struct job *j)
{
    struct letter l = {.job = (uint32_t)(j - world.jobs)};
    while (gang_leader_next(&j->leader, world.now_ms, &l.host)) {
        l.request = (struct gang_request){.job = j->id,
                                          .created_ms = j->entry.turn_ms,
                                          .serial = j->leader.serial,
                                          .want = j->leader.candidates[l.host].want,
                                          .usable = (1u << world.hosts[l.host].size) - 1,
                                          .is_restart = j->is_restart};
        gang_shares_request(&j->leader, l.host, &l.request);
        l.request.holdings = job_queue_holdings(&world.people[j->person].queue, &j->entry, l.request.reserves);
        post(l);
    }
}

static void tell_holdings(uint32_t person)
{
    for (struct job *j = world.jobs; j < world.jobs + world.job_count; j++) {
        if (j->person != person || !j->has_session || j->leader.phase != GANG_QUEUED || j->leader.is_parked) continue;
        gang_leader_ask_again(&j->leader, world.now_ms);
        ask(j);
    }
}

static void follow_queue(uint32_t person)
{
    job_queue_tick(&world.people[person].queue, world.now_ms);
    for (struct job *j = world.jobs; j < world.jobs + world.job_count; j++) {
        if (j->person != person || !j->has_session || j->leader.phase != GANG_QUEUED) continue;
        gang_leader_park(&j->leader, !j->entry.asks, world.now_ms);
        ask(j);
    }
}

static void close_session(struct job *j)
{
    if (!j->has_session) return;
    job_queue_remove(&world.people[j->person].queue, &j->entry);
    j->has_session = false;
    if (world.now_ms < world.people[j->person].back_ms) return;
    if (j->is_placed) tell_holdings(j->person);
    gang_leader_end(&j->leader, world.now_ms);
    ask(j);
}

static void open_session(struct job *j, bool stands_in)
{
    const bool was_placed = j->has_session && j->is_placed;
    const bool adopts = was_placed && j->stands_in && j->leader.phase == GANG_PLACED;
    const bool is_restart = was_placed && !j->stands_in && !stands_in;
    j->stands_in = stands_in;
    if (adopts) return;
    close_session(j);
    if (world.now_ms < world.people[j->person].back_ms) return;
    j->has_session = true;
    j->is_placed = false;
    j->is_restart = is_restart;
    j->id = hash_bytes(&(uint64_t){++world.serial}, sizeof(uint64_t));
    j->entry = (struct job_queue_entry){.created_ms = j->entry.created_ms,
                                        .needs = j->gpus << 8 | j->most_hosts,
                                        .priority = is_restart ? UINT64_MAX : 0,
                                        .gpus = j->gpus};
    const struct gang_shape shape = {
        .candidates = HOSTS, .least = 1, .most = j->most_hosts, .takes_turns = true, .gpus = j->gpus};
    gang_leader_begin(&j->leader, shape, world.now_ms);
    for (uint32_t i = 0; i < HOSTS; i++) j->leader.candidates[i].room.suitable = world.hosts[i].size;
    job_queue_add(&world.people[j->person].queue, &j->entry);
    follow_queue(j->person);
}

// ---- supervisors, as tools/job/job.c ----

static void exit_python(struct job *j, uint64_t delay_ms, int status, enum job_sequel sequel)
{
    if (j->python == EXITS) return;
    j->python = EXITS;
    j->python_ms = world.now_ms + delay_ms;
    j->exit = (struct job_event){.kind = JOB_PYTHON_ENDED, .status = status, .sequel = sequel};
}

static void carry_out(struct job *j, unsigned effects)
{
    if (effects & JOB_KILL_PLANNER) exit_python(j, 0, JOB_SIGNALLED + SIGKILL, JOB_FINAL);
    if (effects & JOB_STOP_ATTEMPT) exit_python(j, draw(LAST_SAVE_MS), j->machine.status, JOB_FINAL);
    if (effects & JOB_ASK_FOR_PLACES) open_session(j, false);
    if (effects & JOB_ENTER_QUEUE) open_session(j, true);
    if (effects & JOB_RELEASE_PLACES) close_session(j);
    if (!(effects & JOB_START_PYTHON)) return;
    require(j->python == GONE, "a job has two Pythons");
    require(!j->was_cancelled, "a cancelled job goes on");
    j->python = PLANS;
    j->python_ms = world.now_ms + draw(400);
}

static void step(struct job *j, struct job_event event)
{
    const struct job_machine before = j->machine;
    carry_out(j, job_machine_step(&j->machine, event, world.now_ms));
    j->ends += j->machine.state == JOB_ENDED && before.state != JOB_ENDED;
    const bool restarts_at_once = j->machine.restarts > before.restarts && !event.has_lost_peer;
    require(!restarts_at_once || j->machine.places == JOB_PLACES_HELD, "a restart gives up its places");
}

static void step_by(struct job *j, enum job_event_kind kind)
{
    step(j, (struct job_event){.kind = kind});
}

static void lose_places(struct job *j, bool has_lost_peer)
{
    if (j->machine.state != JOB_RUNNING || j->python == EXITS) return;
    j->has_met_loss = true;
    exit_python(j, draw(LAST_SAVE_MS), LOSS, j->python == WORKS ? JOB_RESTART : JOB_RETRY);
    j->exit.has_lost_peer = has_lost_peer;
}

static void hear_peer(struct job *j)
{
    struct person *p = &world.people[j->person];
    if (world.now_ms < p->back_ms) {
        close_session(j);
        lose_places(j, true);
        step_by(j, JOB_BUSY);
        return;
    }
    step_by(j, JOB_PEER_IS_BACK);
    if (!j->has_session) step_by(j, JOB_BUSY);
    if (!j->has_session && j->machine.places == JOB_PLACES_QUEUED) open_session(j, true);
    if (!j->has_session) return;
    const enum gang_phase before = j->leader.phase;
    ask(j);
    const bool is_protected = j->gpus > 1 || j->entry.overtakers == JOB_QUEUE_OVERTAKERS;
    if (before == GANG_TAKING && j->leader.phase == GANG_PLACED) judge_grant(j, is_protected);
    if (j->leader.phase == GANG_PLACED && !j->is_placed) {
        j->is_placed = true;
        job_queue_start(&p->queue, &j->entry, world.now_ms);
        tell_holdings(j->person);
    }
    if (j->leader.phase == GANG_PLACED) step_by(j, JOB_PLACED);
    if (j->leader.phase == GANG_FAILED) lose_places(j, false);
    if (j->leader.phase == GANG_QUEUED && world.now_ms >= j->leader.since_ms + QUIET_MS) step_by(j, JOB_BUSY);
}

static void run_python(struct job *j)
{
    if (j->python == ASKS && j->machine.state == JOB_RUNNING) {
        require(!j->after || j->after->has_succeeded, "a job runs before its predecessor has succeeded");
        j->python = WORKS;
        j->python_ms = world.now_ms + j->work_ms;
        j->starts++;
        step_by(j, JOB_STARTED);
    }
    if (j->python == GONE || j->python == ASKS || world.now_ms < j->python_ms) return;
    if (j->python == PLANS) {
        j->python = ASKS;
        step_by(j, JOB_PLANNED);
    } else if (j->python == WORKS) {
        j->has_succeeded = j->starts > j->failures;
        exit_python(j, 0, j->has_succeeded ? 0 : FAILURE, j->has_succeeded ? JOB_FINAL : JOB_RESTART);
    } else {
        j->python = GONE;
        step(j, j->exit);
    }
}

static void run_job(struct job *j)
{
    if (j->machine.state == JOB_ENDED) return;
    const bool is_free = j->after && j->after->machine.state == JOB_ENDED;
    if (is_free && !j->after->machine.status) step_by(j, JOB_UNBLOCKED);
    if ((is_free && j->after->machine.status) || (j->cancel_ms && world.now_ms >= j->cancel_ms)) {
        step_by(j, JOB_CANCEL);
        j->was_cancelled = true;
    }
    hear_peer(j);
    run_python(j);
    step_by(j, JOB_TICK);
    const uint64_t limit_ms = j->machine.policy.timeout_ms, started_ms = j->machine.started_ms;
    const uint64_t ran_ms = j->machine.ran_ms + (started_ms ? world.now_ms - started_ms : 0);
    require(!limit_ms || ran_ms <= limit_ms + LAST_SAVE_MS + 2 * STEP_MS, "a job outlasts its limit");
}

// ---- people ----

static struct job *submit(uint32_t person, uint32_t gpus, struct sweep *sweep, const struct job *after)
{
    require(world.job_count < JOBS_MAX, "the test has too many jobs");
    struct job *j = &world.jobs[world.job_count++];
    *j = (struct job){.person = person, .gpus = gpus, .sweep = sweep, .after = after, .entry.created_ms = world.now_ms};
    j->most_hosts = gpus > 4 || (gpus > 1 && draw(2)) ? 3 : 1;
    j->work_ms = 1000 + draw(9000);
    j->failures = draw(5) ? 0 : 1 + draw(2);
    j->cancel_ms = draw(10) ? 0 : world.now_ms + 1 + draw(15000);
    const struct job_policy policy = {.takes_turns = true, .max_restarts = draw(3), .timeout_ms = draw(6) ? 0 : 5000};
    carry_out(j, job_machine_begin(&j->machine, policy, sweep, after));
    return j;
}

// As tools/job/supervisor.c does.
static void advance_sweep(struct sweep *w)
{
    uint32_t live = 0;
    for (const struct job *j = world.jobs; j < world.jobs + world.job_count; j++) {
        if (j->sweep != w || j->machine.state == JOB_ENDED) continue;
        if (j->machine.places != JOB_PLACES_HELD) return;
        live++;
    }
    if (!w->left || live == w->most_live) return;
    w->left--;
    submit(w->person, 1, w, NULL);
}

static void observe(uint32_t person)
{
    struct person *p = &world.people[person];
    uint32_t holdings = 0;
    bool waits = false;
    for (const struct job *j = world.jobs; j < world.jobs + world.job_count; j++) {
        if (j->person != person || !j->has_session) continue;
        holdings += j->is_placed ? j->gpus : 0;
        waits |= !j->is_placed && j->gpus == 1;
    }
    p->holdings[world.now_ms / STEP_MS % NEWS_STEPS] = holdings;
    if (!waits) p->waits_since_ms = 0;
    if (waits && !p->waits_since_ms) p->waits_since_ms = world.now_ms;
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

static void submit_sometimes(void)
{
    if (draw(10) || world.job_count > JOBS_MAX / 3) return;
    const uint32_t person = draw(PEOPLE), gpus = draw(3) ? 1 : 2 + draw(5);
    const struct job *earlier = world.job_count && !draw(4) ? &world.jobs[draw(world.job_count)] : NULL;
    submit(person, gpus, NULL, earlier && earlier->person == person ? earlier : NULL);
}

static bool run_step(void)
{
    bool goes_on = world.now_ms < TROUBLE_MS;
    if (goes_on) make_trouble();
    if (goes_on) submit_sometimes();
    deliver_letters();
    for (uint32_t i = 0; i < world.job_count; i++) run_job(&world.jobs[i]);
    for (uint32_t i = 0; i < PEOPLE; i++) advance_sweep(&world.sweeps[i]);
    for (uint32_t i = 0; i < PEOPLE; i++) follow_queue(i);
    for (uint32_t i = 0; i < PEOPLE; i++) observe(i);
    for (uint32_t i = 0; i < world.job_count; i++) goes_on |= world.jobs[i].machine.state != JOB_ENDED;
    world.now_ms += STEP_MS;
    return goes_on;
}

static void check_end(const struct job *j)
{
    const struct job_machine *m = &j->machine;
    const char *state = job_machine_state_name(m);
    require(j->ends == 1 && j->python == GONE && !j->has_session, "a job hasn't ended once, with nothing left");
    require((strcmp(state, "done") == 0) == j->has_succeeded, "a job's state hides its result");
    require(strcmp(state, "cancelled") != 0 || j->was_cancelled, "a job counts as cancelled, and wasn't");
    require(j->starts <= m->policy.max_restarts + 1, "a job has too many restarts");
    endings[m->ending]++;
    if (strcmp(state, "failed") != 0) return;
    if (m->ending == JOB_BY_TIMEOUT) {
        require(m->policy.timeout_ms && m->ran_ms >= m->policy.timeout_ms, "a job ends before its limit");
        require(m->status == JOB_TIMED_OUT_STATUS, "a limit gives another status");
        return;
    }
    require(m->restarts == m->policy.max_restarts, "a job fails with a restart left");
    require(m->status == LOSS ? j->has_met_loss : m->status == FAILURE && j->failures, "a job fails for no cause");
}

static void run_seed(uint32_t seed)
{
    memset(&world, 0, sizeof world);
    world.seed = seed;
    world.rng = rng_from(seed, 0);
    world.now_ms = START_MS;
    world.loss_percent = seed % 2 ? 1 + draw(25) : 0;
    world.calm_ms = world.loss_percent ? TROUBLE_MS + 2 * GANG_SILENT_MS + GANG_LEASE_MS : 0;
    for (uint32_t i = 0; i < HOSTS; i++) world.hosts[i].size = i ? 2 : 4;
    for (uint32_t i = 0; i < PEOPLE; i++) world.sweeps[i] = (struct sweep){i, draw(14), 1 + draw(8)};
    while (run_step()) require(world.now_ms < END_MS, "a job starves");
    for (uint32_t i = 0; i < PEOPLE; i++) require(!world.sweeps[i].left, "a sweep leaves jobs out");
    for (uint32_t i = 0; i < world.job_count; i++) check_end(&world.jobs[i]);
}

static void a_lab_shares_its_gpus(void **state)
{
    const uint32_t seeds = getenv("MYCEL_FULL") ? 2000 : 300;
    for (uint32_t seed = 0; seed < seeds; seed++) run_seed(seed);
    assert_true(judged_grants > seeds);
    assert_true(endings[JOB_BY_PYTHON] > seeds && endings[JOB_BY_CANCELLATION] > seeds / 2);
    assert_true(endings[JOB_BY_TIMEOUT] > seeds / 2);
}

// ---- single endings ----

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
    return job_machine_step(m, (struct job_event){JOB_PYTHON_ENDED, status, sequel, has_lost_peer, 0}, START_MS + 1);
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

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_lab_shares_its_gpus), cmocka_unit_test(only_the_users_interruption_is_a_cancellation),
        cmocka_unit_test(a_signal_between_attempts_ends_the_job),
        cmocka_unit_test(a_hosts_limit_stops_the_attempt_once), cmocka_unit_test(a_job_gives_up_on_its_peer)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
