// Competing jobs on simulated hosts that drop off the network, crash and return. Some jobs may restart, and some grow.
// As in a pinned link, the messages of a dropped host wait, and arrive in their order.
#include "sched/gang_patience.h"

#include <string.h>

#include "core/philox.h"
#include "sched/gang_shares.h"
#include "unit_test.h"

enum { SEEDS = 2000, JOBS = 3, HOSTS_MAX = 4, GPUS = 2, LETTERS_MAX = 4096 };
enum { STEP_MS = 500, TROUBLE_MS = 60000, DEADLINE_MS = 900000 };
enum { SHORT_DROP_MS = 120000 };                   // TCP's backoff doubles a drop of a minute.
enum { LONG_DROP_MS = GANG_PATIENCE_MS + 20000 };  // No job waits so long.

struct letter {
    uint32_t job;
    struct gang_request request;
};

struct sim_host {
    struct gang_host claims;
    uint64_t dropped_ms, back_ms, crashed_ms;
    uint32_t letter_count;
    struct letter letters[LETTERS_MAX];
};

struct sim_job {
    struct gang_leader leader;
    struct gang_shape shape;
    struct gang_policy policy;
    struct gang_request request;
    uint64_t begun_ms, work_ms;
    bool may_grow, has_run, is_over;
};

static struct {
    struct rng rng;
    uint64_t seed, now_ms;
    uint32_t host_count;
    struct sim_host hosts[HOSTS_MAX];
    struct sim_job jobs[JOBS];
} world;

static const struct sched_gpus idle_gpus;
static struct {
    uint32_t drops_sat_out, early_restarts, exhausted_waits, growths;
} seen;

static uint32_t draw(uint32_t bound)
{
    return (uint32_t)rng_below(&world.rng, bound);
}

static void require(bool holds, const char *what)
{
    if (!holds) fail_msg("seed %u, at %u ms: %s", (unsigned)world.seed, (unsigned)world.now_ms, what);
}

static uint64_t absence_ms(const struct sim_host *h)
{
    return world.now_ms < h->back_ms ? world.now_ms - h->dropped_ms : 0;
}

static void deliver(uint32_t host, const struct letter *l)
{
    struct gang_host *claims = &world.hosts[host].claims;
    struct sim_job *j = &world.jobs[l->job];
    struct gang_candidate *c = &j->leader.candidates[host];
    const enum gang_answer answer = gang_host_answer(claims, &l->request, &idle_gpus, 0, world.now_ms);
    if (!hash_equal(&l->request.job, &j->request.job)) return;
    if (answer == GANG_FREE || answer == GANG_BUSY) c->room = gang_host_find(claims, &l->request.job)->room;
    seen.drops_sat_out += c->answer == GANG_HELD && answer == GANG_HELD && world.now_ms > c->heard_ms + 60000;
    gang_leader_hear(&j->leader, host, l->request.serial, answer, world.now_ms);
}

static void run_host(uint32_t index)
{
    struct sim_host *h = &world.hosts[index];
    gang_host_expire(&h->claims, world.now_ms);
    if (world.now_ms < h->back_ms) return;
    for (uint32_t i = 0; i < h->letter_count; i++) deliver(index, &h->letters[i]);
    h->letter_count = 0;
    if (world.now_ms >= TROUBLE_MS || draw(150)) return;
    h->dropped_ms = world.now_ms;
    h->back_ms = world.now_ms + (draw(8) ? draw(SHORT_DROP_MS >> draw(4)) : LONG_DROP_MS);
    if (draw(4)) return;
    h->crashed_ms = world.now_ms;
    h->claims.count = 0;
}

static void ask(struct sim_job *j)
{
    for (uint32_t index; gang_leader_next(&j->leader, world.now_ms, &index);) {
        struct sim_host *h = &world.hosts[index];
        struct letter l = {(uint32_t)(j - world.jobs), j->request};
        l.request.serial = j->leader.serial;
        l.request.want = j->leader.candidates[index].want;
        if (j->shape.takes_turns) gang_shares_request(&j->leader, index, &l.request);
        require(h->letter_count < LETTERS_MAX, "the messages multiply");
        h->letters[h->letter_count++] = l;
    }
}

static void begin_attempt(struct sim_job *j)
{
    require(++j->request.job.bytes[1] < 100, "a job starts again and again");
    j->begun_ms = world.now_ms;
    j->has_run = false;
    gang_leader_begin(&j->leader, j->shape, world.now_ms);
    if (j->shape.takes_turns) gang_leader_park(&j->leader, false, world.now_ms);
}

struct census {
    uint32_t kept, confirmed, present, free_spares;
    uint64_t longest_absence_ms;
    bool has_crash;
};

static struct census take_census(const struct sim_job *j)
{
    struct census census = {0};
    for (uint32_t i = 0; i < j->leader.shape.candidates; i++) {
        const struct gang_candidate *c = &j->leader.candidates[i];
        const struct sim_host *h = &world.hosts[i];
        census.free_spares += gang_is_free_spare(c, world.now_ms);
        if (c->want != GANG_KEEP) continue;
        const struct gang_claim *claim = gang_host_find(&h->claims, &j->request.job);
        const bool has_crashed = h->crashed_ms >= j->begun_ms;
        require(has_crashed || (claim && claim->is_held), "a host has freed a place that its leader counts on");
        census.kept++;
        census.confirmed += c->answer == GANG_HELD;
        census.present += !absence_ms(h);
        census.has_crash |= has_crashed;
        if (absence_ms(h) > census.longest_absence_ms) census.longest_absence_ms = absence_ms(h);
    }
    return census;
}

static void check_failure(const struct sim_job *j, struct census census)
{
    if (!j->has_run || census.has_crash) return;
    if (census.longest_absence_ms > SHORT_DROP_MS) {
        seen.exhausted_waits++;
        return;
    }
    const bool has_other_hosts = j->shape.candidates > j->shape.least || j->may_grow;
    require(j->policy.may_restart && has_other_hosts, "a short drop has ended a job that can't recover");
    seen.early_restarts++;
}

// True: it starts again to grow.
static bool run_placed(struct sim_job *j, struct census census)
{
    const bool can_shrink = j->policy.may_restart && !j->shape.gpus && census.present >= j->shape.least;
    const bool waits = j->leader.is_patient && census.longest_absence_ms >= 3000;
    require(!can_shrink || !waits, "a job waits although it could go on with fewer hosts");
    j->has_run |= census.confirmed == census.kept;
    if (j->has_run && census.present == census.kept) j->work_ms -= STEP_MS;
    j->is_over = !j->work_ms;
    j->policy.grows = j->may_grow && census.kept < j->shape.most;
    if (j->policy.grows && j->shape.candidates < world.host_count) j->shape.candidates += gang_add_spare(&j->leader);
    return j->policy.grows && census.free_spares;
}

static void run_job(struct sim_job *j)
{
    ask(j);
    gang_patience_review(&j->leader, j->policy, world.now_ms);
    const struct census census = take_census(j);
    const bool has_failed = j->leader.phase == GANG_FAILED;
    const bool grows = j->leader.phase == GANG_PLACED && run_placed(j, census);
    if (has_failed) check_failure(j, census);
    if (!has_failed && !grows && !j->is_over) return;
    seen.growths += grows;
    gang_leader_end(&j->leader, world.now_ms);
    ask(j);
    if (!j->is_over) begin_attempt(j);
}

static void draw_job(struct sim_job *j, uint8_t number)
{
    *j = (struct sim_job){.request = {.job = {{number}}, .created_ms = 1 + number, .can_wait = true}};
    j->shape.candidates = 1 + draw(world.host_count);
    j->shape.least = 1 + draw(j->shape.candidates);
    j->shape.most = j->shape.least + draw(3);
    j->shape.takes_turns = draw(2);
    j->request.card_count = draw(GPUS + 1);
    j->request.usable = j->request.card_count ? (1 << GPUS) - 1 : 0;
    j->request.is_exclusive = !j->request.card_count;
    if (j->shape.takes_turns) j->shape.gpus = j->request.card_count * j->shape.least;
    j->policy = (struct gang_policy){.may_restart = draw(2)};
    j->may_grow = !j->shape.gpus && draw(2);
    j->work_ms = STEP_MS * (1 + draw(80));
    begin_attempt(j);
}

static void run_world(uint64_t seed)
{
    world.seed = seed;
    world.rng = rng_from(seed, 0);
    world.now_ms = STEP_MS;
    world.host_count = 2 + draw(HOSTS_MAX - 1);
    for (uint32_t i = 0; i < world.host_count; i++) memset(&world.hosts[i], 0, offsetof(struct sim_host, letters));
    for (uint32_t i = 0; i < JOBS; i++) draw_job(&world.jobs[i], (uint8_t)i);
    for (bool goes_on = true; goes_on; world.now_ms += STEP_MS) {
        require(world.now_ms < DEADLINE_MS, "a job is starved, or an abandoned place is kept");
        goes_on = false;
        for (uint32_t i = 0; i < world.host_count; i++) {
            run_host(i);
            goes_on |= world.hosts[i].claims.count > 0;
        }
        for (struct sim_job *j = world.jobs; j < world.jobs + JOBS; j++) {
            goes_on |= !j->is_over;
            if (!j->is_over) run_job(j);
        }
    }
}

static void jobs_last_through_drops_losses_and_growth(void **state)
{
    for (uint32_t seed = 0; seed < SEEDS; seed++) run_world(seed);
    print_message("%u long drops sat out, %u early restarts, %u exhausted waits, %u growths\n", seen.drops_sat_out,
                  seen.early_restarts, seen.exhausted_waits, seen.growths);
    assert_true(seen.drops_sat_out > 20 && seen.early_restarts > 20);
    assert_true(seen.exhausted_waits > 20 && seen.growths > 20);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(jobs_last_through_drops_losses_and_growth)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
