// Competing jobs on simulated hosts. Messages are lost, doubled and reordered, and hosts and leaders crash.
#include "sched/gang.h"

#include <string.h>

#include "core/philox.h"
#include "unit_test.h"

enum { JOBS = 6, CARDS = 4, ALL_CARDS = (1 << CARDS) - 1, LETTERS_MAX = 8192, SEEDS = 2000 };
enum { STEP_MS = 100, DELAY_MS = 400, TROUBLE_MS = 30000, DEADLINE_MS = 300000 };

struct letter {
    uint64_t due_ms;
    uint32_t job, candidate;
    struct gang_request request;
    enum gang_answer answer;  // UNANSWERED: it goes to the host
};

struct sim_job {
    struct gang_leader leader;
    struct gang_shape shape;
    struct gang_request request;
    uint32_t first_host;
    uint64_t work_ms, placed_ms, crash_ms;
    bool has_begun, is_over;
};

static struct {
    struct rng rng;
    uint64_t seed, now_ms;
    uint32_t host_count, loss_percent, letter_count;
    struct gang_host hosts[GANG_HOSTS_MAX];
    uint64_t back_ms[GANG_HOSTS_MAX];  // of a crashed host
    struct sim_job jobs[JOBS];
    struct letter letters[LETTERS_MAX];
} world;

static const struct sched_gpus idle_gpus;
static uint32_t restarts, most_ranks;

static uint32_t draw(uint32_t bound)
{
    return (uint32_t)rng_below(&world.rng, bound);
}

static void require(bool holds, const char *what)
{
    if (!holds) fail_msg("seed %u, at %u ms: %s", (unsigned)world.seed, (unsigned)world.now_ms, what);
}

static uint32_t host_of(const struct sim_job *j, uint32_t candidate)
{
    return (j->first_host + candidate) % world.host_count;
}

static void post(struct letter l)
{
    if (world.now_ms < TROUBLE_MS && draw(100) < world.loss_percent) return;
    for (uint32_t copies = draw(20) ? 1 : 2; copies; copies--) {
        require(world.letter_count < LETTERS_MAX, "the messages multiply");
        l.due_ms = world.now_ms + 1 + draw(DELAY_MS);
        world.letters[world.letter_count++] = l;
    }
}

static void check_host(const struct gang_host *h)
{
    uint32_t held = 0, exclusive = 0, cards = 0;
    for (const struct gang_claim *c = h->claims; c < h->claims + h->count; c++) {
        if (!c->is_held) continue;
        held++;
        exclusive += c->request.is_exclusive;
        cards += c->request.card_count;
    }
    require(cards == (uint32_t)__builtin_popcountll(gang_host_cards(h) & ALL_CARDS), "a card is held twice");
    require(!exclusive || held == 1, "an exclusive claim shares its host");
}

static void deliver(struct letter l)
{
    struct sim_job *j = &world.jobs[l.job];
    const uint32_t host = host_of(j, l.candidate);
    if (l.answer && hash_equal(&l.request.job, &j->request.job))
        gang_leader_hear(&j->leader, l.candidate, l.request.serial, l.answer, world.now_ms);
    if (l.answer || world.now_ms < world.back_ms[host]) return;
    l.answer = gang_host_answer(&world.hosts[host], &l.request, &idle_gpus, 0, world.now_ms);
    check_host(&world.hosts[host]);
    const struct gang_claim *c = gang_host_find(&world.hosts[host], &l.request.job);
    if (l.answer && l.request.want == GANG_WAIT) require(!c || !c->is_held, "a waiting job holds a place");
    if (l.answer) post(l);
}

static void ask(struct sim_job *j)
{
    struct letter l = {.job = (uint32_t)(j - world.jobs), .request = j->request};
    while (gang_leader_next(&j->leader, world.now_ms, &l.candidate)) {
        l.request.serial = j->leader.serial;
        l.request.want = j->leader.candidates[l.candidate].want;
        post(l);
    }
}

static void check_placed(const struct sim_job *j)
{
    uint32_t hosts = 0;
    for (uint32_t i = 0; i < j->shape.candidates; i++) {
        if (!gang_is_chosen(&j->leader.candidates[i])) continue;
        const struct gang_claim *c = gang_host_find(&world.hosts[host_of(j, i)], &j->request.job);
        require((c && c->is_held) || world.back_ms[host_of(j, i)], "a job runs without its place");
        hosts++;
    }
    require(hosts >= j->shape.least && hosts <= j->shape.most, "a job has a wrong number of hosts");
    require(!j->shape.needs_first || gang_is_chosen(&j->leader.candidates[0]), "a job lacks its first host");
    if (hosts * j->request.card_count > most_ranks) most_ranks = hosts * j->request.card_count;
}

// A failed job begins again with a new id, and keeps its age.
static void run_job(struct sim_job *j)
{
    j->is_over |= world.now_ms >= j->crash_ms;
    if (j->is_over || world.now_ms < j->request.created_ms) return;
    if (!j->has_begun) gang_leader_begin(&j->leader, j->shape, world.now_ms);
    j->has_begun = true;
    ask(j);
    if (j->leader.phase == GANG_PLACED) {
        check_placed(j);
        j->placed_ms = j->leader.since_ms;
        j->is_over = world.now_ms >= j->placed_ms + j->work_ms;
    }
    if (!j->is_over && j->leader.phase != GANG_FAILED) return;
    restarts += !j->is_over;
    gang_leader_end(&j->leader, world.now_ms);
    ask(j);
    j->has_begun = false;
    j->request.job.bytes[1]++;
}

static void draw_world(uint64_t seed, uint32_t host_count)
{
    memset(&world, 0, sizeof world);
    world.seed = seed;
    world.rng = rng_from(seed, 0);
    world.host_count = host_count;
    world.loss_percent = draw(30);
    for (uint32_t i = 0; i < JOBS; i++) {
        struct sim_job *j = &world.jobs[i];
        j->first_host = draw(host_count);
        j->shape.candidates = 1 + draw(host_count);
        j->shape.most = 1 + draw(j->shape.candidates);
        j->shape.least = 1 + draw(j->shape.most);
        j->shape.needs_first = draw(2);
        j->request = (struct gang_request){.job = {{(uint8_t)i}}, .created_ms = 1000 * draw(4), .usable = ALL_CARDS};
        j->request.card_count = draw(CARDS + 1);
        j->request.is_exclusive = !j->request.card_count;
        j->work_ms = draw(8000);
        j->crash_ms = draw(8) ? UINT64_MAX : draw(TROUBLE_MS);
    }
}

static void want_everything(struct sim_job *j)
{
    j->shape = (struct gang_shape){world.host_count, world.host_count, world.host_count, .needs_first = true};
    j->request.card_count = CARDS;
    j->request.is_exclusive = false;
    j->crash_ms = UINT64_MAX;
}

static void run_world(bool hosts_crash)
{
    for (bool goes_on = true; goes_on; world.now_ms += STEP_MS) {
        require(world.now_ms < DEADLINE_MS, "the jobs are deadlocked");
        if (hosts_crash && world.now_ms < TROUBLE_MS && !draw(150)) {
            const uint32_t host = draw(world.host_count);
            world.hosts[host].count = 0;
            world.back_ms[host] = world.now_ms + 1 + draw(2 * GANG_SILENT_MS);
        }
        for (uint32_t i = world.letter_count; i > 0; i--) {
            const struct letter l = world.letters[i - 1];
            if (l.due_ms > world.now_ms) continue;
            world.letters[i - 1] = world.letters[--world.letter_count];
            deliver(l);
        }
        for (uint32_t i = 0; i < JOBS; i++) run_job(&world.jobs[i]);
        goes_on = world.letter_count > 0;
        for (uint32_t i = 0; i < JOBS; i++) goes_on |= !world.jobs[i].is_over;
    }
    for (uint32_t i = 0; i < world.host_count; i++) {
        gang_host_expire(&world.hosts[i], world.now_ms + GANG_LEASE_MS);
        require(!world.hosts[i].count, "a place is left held");
    }
}

static void competing_jobs_all_run(void **state)
{
    for (uint32_t seed = 0; seed < SEEDS; seed++) {
        draw_world(seed, 2 + seed % 7);
        run_world(true);
    }
    assert_true(restarts > SEEDS / 4);
}

static void two_jobs_of_256_ranks_both_run(void **state)
{
    for (uint32_t seed = 0; seed < 20; seed++) {
        draw_world(seed, GANG_HOSTS_MAX);
        want_everything(&world.jobs[0]);
        want_everything(&world.jobs[1]);
        run_world(true);
    }
    assert_int_equal(most_ranks, 256);
}

static void small_jobs_dont_overtake_a_large_one(void **state)
{
    draw_world(1, 4);
    world.loss_percent = 0;
    for (uint32_t i = 0; i < JOBS; i++) {
        want_everything(&world.jobs[i]);
        world.jobs[i].request.card_count = i == 1 ? CARDS : 1;
        world.jobs[i].request.created_ms = 3000 * i;
        world.jobs[i].work_ms = 10000;
    }
    run_world(false);
    for (uint32_t i = 2; i < JOBS; i++) assert_true(world.jobs[i].placed_ms > world.jobs[1].placed_ms);
    assert_true(world.jobs[3].placed_ms < world.jobs[2].placed_ms + 10000);  // these share the hosts
}

// Jobs are numbered in their order. `usable` is 0 for one on processors.
static enum gang_answer ask_host(struct gang_host *h, uint8_t job, enum gang_want want, uint64_t usable)
{
    const struct gang_request request = {.job = {{job}},
                                         .created_ms = job,
                                         .want = want,
                                         .card_count = usable != 0,
                                         .usable = usable,
                                         .takes_turns = true,
                                         .suffices = true};
    return gang_host_answer(h, &request, &idle_gpus, 0, 0);
}

static bool is_awaited(const struct gang_host *h, uint8_t job)
{
    return gang_host_is_awaited(h, gang_host_find(h, &(struct core_hash){{job}}));
}

static void a_place_is_awaited_only_by_a_job_that_it_holds_up(void **state)
{
    static struct gang_host host;
    assert_int_equal(ask_host(&host, 1, GANG_TAKE, 0x1), GANG_HELD);
    assert_int_equal(ask_host(&host, 2, GANG_TAKE, 0x2), GANG_HELD);
    assert_int_equal(ask_host(&host, 3, GANG_TAKE, 0), GANG_HELD);
    assert_int_equal(ask_host(&host, 4, GANG_WAIT, 0x7), GANG_FREE);
    assert_false(is_awaited(&host, 1) || is_awaited(&host, 2) || is_awaited(&host, 3));

    assert_int_equal(ask_host(&host, 5, GANG_WAIT, 0x2), GANG_BUSY);
    assert_true(is_awaited(&host, 2));
    assert_false(is_awaited(&host, 1) || is_awaited(&host, 3));

    assert_int_equal(ask_host(&host, 5, GANG_LEAVE, 0x2), GANG_UNANSWERED);
    assert_int_equal(ask_host(&host, 6, GANG_WAIT, 0), GANG_BUSY);
    assert_true(is_awaited(&host, 3));
    assert_false(is_awaited(&host, 1) || is_awaited(&host, 2));
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(competing_jobs_all_run),
                                       cmocka_unit_test(two_jobs_of_256_ranks_both_run),
                                       cmocka_unit_test(small_jobs_dont_overtake_a_large_one),
                                       cmocka_unit_test(a_place_is_awaited_only_by_a_job_that_it_holds_up)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
