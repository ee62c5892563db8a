// Several peers on each simulated host place all kinds of work, beside outside programs, and crash. They use the real
// chooser, gang scheduler and locks. A peer learns of the others only by the locks, while the checks see all work.
#include <sys/param.h>

#include "core/philox.h"
#include "sched/gang.h"
#include "sched/gpu_locks.h"
#include "unit_test.h"

#include "files.h"

#define GIB (UINT64_C(1) << 30)

enum { SEEDS = 2000, STEPS = 80, HOSTS = 2, PEERS = 3, GPUS_MAX = 6, GPU_GIB = 24, DESKTOP_GIB = 1 };
enum kind { TASK, SCRIPT, RANKS, ARRAYS, KERNEL, MODEL, TRAINING, KINDS };

struct work {
    uint64_t gpus;  // 0: it doesn't run
    uint64_t gib;   // that it uses on each
};

struct sim_peer {
    struct sim_host *host;
    struct sched_gpu_locks locks;
    struct gang_host claims;
    struct work work[KINDS];
    // Other peers act between its choice and its booking.
    struct {
        enum kind kind;
        struct work work;
        uint64_t unbooked;  // those of its GPUs that no other peer's work had then
    } choice;
};

struct sim_host {
    uint32_t gpu_count;
    uint64_t outside_gib[GPUS_MAX];
    struct sim_peer peers[PEERS];
};

static struct sim_host hosts[HOSTS];
static struct rng rng;
static uint32_t seed;
static struct {
    uint32_t shares, waits, lost_races, crashes, passed_hosts;
} seen;

static uint32_t draw(uint32_t bound)
{
    return (uint32_t)rng_below(&rng, bound);
}

static void require(bool holds, const char *what)
{
    if (!holds) fail_msg("seed %u: %s", seed, what);
}

// ---- the truth ----

static uint64_t all_gpus(const struct sim_host *h)
{
    return (UINT64_C(1) << h->gpu_count) - 1;
}

// The GPUs of the peer's work, from the first kind to `last`.
static uint64_t gpus_of(const struct sim_peer *p, enum kind last)
{
    uint64_t gpus = 0;
    for (enum kind kind = TASK; kind <= last; kind++) gpus |= p->work[kind].gpus;
    return gpus;
}

static uint64_t gpus_of_others(const struct sim_peer *p, enum kind last)
{
    uint64_t gpus = 0;
    for (const struct sim_peer *other = p->host->peers; other < p->host->peers + PEERS; other++)
        if (other != p) gpus |= gpus_of(other, last);
    return gpus;
}

static uint64_t filled_gpus(const struct sim_host *h)
{
    uint64_t gpus = 0;
    for (uint32_t i = 0; i < h->gpu_count; i++) gpus |= (uint64_t)(h->outside_gib[i] > DESKTOP_GIB) << i;
    return gpus;
}

static uint64_t used_gib(const struct sim_host *h, uint32_t gpu)
{
    uint64_t gib = h->outside_gib[gpu];
    for (const struct sim_peer *p = h->peers; p < h->peers + PEERS; p++)
        for (const struct work *w = p->work; w < p->work + KINDS; w++) gib += (w->gpus >> gpu & 1) * w->gib;
    return MIN(gib, GPU_GIB);
}

static uint64_t free_gpus(const struct sim_peer *p, enum kind last)
{
    return all_gpus(p->host) & ~(gpus_of(p, last) | gpus_of_others(p, last) | filled_gpus(p->host));
}

static void check_choice(const struct sim_peer *p, struct sched_gpu_need need, uint64_t chosen)
{
    uint64_t allowed = need.usable;
    if (need.memory_bytes) allowed &= ~gpus_of_others(p, TRAINING);
    for (uint32_t i = 0; i < p->host->gpu_count; i++)
        if ((GPU_GIB - used_gib(p->host, i)) * GIB < need.memory_bytes) allowed &= ~(UINT64_C(1) << i);
    require(!(chosen & ~allowed), "work gets a GPU that doesn't suit it");
    if (need.count == SCHED_ALL) {
        const uint64_t open = free_gpus(p, RANKS) & allowed;
        require(chosen == (open ? open : allowed), "work spreads over a busy GPU beside a free one");
        return;
    }
    const bool must_wait = sched_gpus_count(allowed) < need.count;
    require(sched_gpus_count(chosen) == (must_wait ? 0 : need.count), "work waits although it fits");
    const uint64_t free = free_gpus(p, TRAINING) & allowed;
    require(!(chosen & ~free) || !(free & ~chosen), "a GPU is shared while a suitable one is free");
    seen.shares += (chosen & ~free) != 0;
    seen.waits += must_wait && need.memory_bytes;
}

// ---- a peer ----

static enum sched_booking booking_in(uint64_t alone, uint64_t any, uint32_t gpu)
{
    if (alone >> gpu & 1) return SCHED_BOOKED_ALONE;
    return any >> gpu & 1 ? SCHED_BOOKED_SHARED : SCHED_UNBOOKED;
}

// The vendors' drivers write an address in different cases.
static void start_peer(struct sim_peer *p, struct sim_host *h)
{
    *p = (struct sim_peer){.host = h};
    for (uint32_t i = 0; i < h->gpu_count; i++) {
        char address[16];
        snprintf(address, sizeof address, "%04u:0%c:00.0", (unsigned)(h - hosts), (draw(2) ? 'a' : 'A') + (int)i);
        sched_gpu_locks_add(&p->locks, root, address);
    }
}

static void look(struct sim_peer *p, struct sched_gpus *view)
{
    *view = (struct sched_gpus){0};
    sched_gpu_locks_look(&p->locks);
    for (uint32_t i = 0; i < p->host->gpu_count; i++) {
        const enum sched_booking truth = booking_in(gpus_of_others(p, RANKS), gpus_of_others(p, TRAINING), i);
        require(p->locks.gpu[i].other <= truth, "a GPU is left booked");
        require(p->locks.gpu[i].other == truth, "a booking is lost");
        view->gpu[i] = (struct sched_gpu){.own_booking = p->locks.gpu[i].own,
                                          .other_booking = p->locks.gpu[i].other,
                                          .total_bytes = GPU_GIB * GIB,
                                          .used_bytes = used_gib(p->host, i) * GIB,
                                          .outside_bytes = p->host->outside_gib[i] * GIB};
    }
}

static uint64_t draw_gpu_memory(void)
{
    return draw(2) ? 0 : (1 + draw(GPU_GIB - DESKTOP_GIB)) * GIB;
}

static void choose_for(struct sim_peer *p, enum kind kind)
{
    struct sched_gpus view;
    struct sched_gpu_need need = {.usable = all_gpus(p->host), .count = kind >= KERNEL ? SCHED_ALL : 1};
    if (!draw(3)) need.usable &= draw(1 << GPUS_MAX);
    if (kind <= RANKS) need.usable &= ~gpus_of(p, RANKS);
    if (kind == TASK) {
        need.count += draw(3);
        need.memory_bytes = draw_gpu_memory();
    }
    look(p, &view);
    uint64_t chosen = sched_gpus_choose(&view, need);
    check_choice(p, need, chosen);
    if (kind >= MODEL) chosen &= -chosen;
    p->choice.kind = kind;
    p->choice.work = (struct work){chosen, draw(GPU_GIB / 2)};
    p->choice.unbooked = chosen & ~gpus_of_others(p, TRAINING);
}

static void book_choice(struct sim_peer *p)
{
    const enum sched_booking booking = p->choice.kind <= RANKS ? SCHED_BOOKED_ALONE : SCHED_BOOKED_SHARED;
    if (sched_gpu_locks_try(&p->locks, p->choice.work.gpus, booking)) {
        require(!(p->choice.unbooked & gpus_of_others(p, TRAINING)), "two peers have taken one free GPU");
        p->work[p->choice.kind] = p->choice.work;
    } else {
        seen.lost_races++;
    }
    p->choice.work.gpus = 0;
}

static void end_work(struct sim_peer *p, enum kind kind)
{
    p->work[kind].gpus = 0;
    if (kind == RANKS) gang_host_expire(&p->claims, UINT64_MAX);
    for (uint32_t i = 0; i < p->host->gpu_count; i++)
        sched_gpu_locks_set(&p->locks, i, booking_in(gpus_of(p, RANKS), gpus_of(p, TRAINING), i));
}

// ---- a job of ranks, which needs one of the hosts ----

static enum gang_answer answer_leader(struct sim_peer *p, struct gang_request request)
{
    struct sched_gpus view;
    look(p, &view);
    request.usable = all_gpus(p->host);
    const enum gang_answer answer = gang_host_answer(&p->claims, &request, &view, gpus_of(p, SCRIPT), 0);
    if (answer != GANG_BUSY && request.want != GANG_TAKE) return answer;
    const uint64_t chosen = gang_host_cards(&p->claims);
    const struct sched_gpu_need need = {.usable = request.usable & ~gpus_of(p, SCRIPT),
                                        .count = request.card_count,
                                        .memory_bytes = request.gpu_memory};
    check_choice(p, need, chosen);
    require(sched_gpu_locks_try(&p->locks, chosen, SCHED_BOOKED_ALONE), "a booking fails without a rival");
    p->work[RANKS] = (struct work){chosen, request.gpu_memory / GIB};
    return answer;
}

static void place_ranks(void)
{
    struct gang_request request = {.card_count = 1 + draw(2)};
    struct sim_peer *candidates[HOSTS];
    struct gang_leader leader;
    bool has_free_host = false;
    request.gpu_memory = draw_gpu_memory();
    for (uint32_t i = 0; i < HOSTS; i++) {
        candidates[i] = &hosts[i].peers[draw(PEERS)];
        if (candidates[i]->work[RANKS].gpus || candidates[i]->choice.work.gpus) return;
        has_free_host |= sched_gpus_count(free_gpus(candidates[i], TRAINING)) >= request.card_count;
    }
    gang_leader_begin(&leader, (struct gang_shape){.candidates = HOSTS, .least = 1, .most = 1}, 0);
    for (uint32_t i; gang_leader_next(&leader, 0, &i);) {
        request.serial = leader.serial;
        request.want = leader.candidates[i].want;
        gang_leader_hear(&leader, i, request.serial, answer_leader(candidates[i], request), 0);
    }
    require(!has_free_host || leader.phase == GANG_PLACED, "a job waits beside a free host");
    for (uint32_t i = 0; i < HOSTS; i++) {
        struct sim_peer *p = candidates[i];
        const uint64_t contended = filled_gpus(p->host) | gpus_of_others(p, TRAINING);
        require(!has_free_host || !(p->work[RANKS].gpus & contended), "a job shares a GPU beside a free host");
        if (!p->work[RANKS].gpus) end_work(p, RANKS);
    }
    seen.passed_hosts += gang_is_chosen(&leader.candidates[1]);
}

// ---- the world ----

static void step(void)
{
    static const uint64_t outside_gib[] = {0, 0, DESKTOP_GIB, 6, 22};
    struct sim_host *h = &hosts[draw(HOSTS)];
    struct sim_peer *p = &h->peers[draw(PEERS)];
    const enum kind kind = (enum kind)draw(KINDS);
    const uint32_t gpu = draw(h->gpu_count);
    if (!draw(4)) h->outside_gib[gpu] = outside_gib[draw(5)];
    if (!draw(12)) {
        seen.crashes += gpus_of(p, TRAINING) != 0;
        close(p->locks.folder);  // as Linux does for a killed process
        start_peer(p, h);
    } else if (p->choice.work.gpus) {
        book_choice(p);
    } else if (p->work[kind].gpus) {
        end_work(p, kind);
    } else if (kind == RANKS) {
        place_ranks();
    } else {
        choose_for(p, kind);
    }
}

static void empty_host(struct sim_host *h)
{
    struct sched_gpus view;
    for (uint32_t i = 0; i < PEERS; i++)
        for (enum kind kind = TASK; kind < KINDS; kind++) end_work(&h->peers[i], kind);
    for (uint32_t i = 0; i < PEERS; i++) look(&h->peers[i], &view);
    for (uint32_t i = 0; i < PEERS; i++) sched_gpu_locks_close(&h->peers[i].locks);
}

static void no_gpu_is_shared_beside_a_free_one(void **state)
{
    for (seed = 0; seed < SEEDS; seed++) {
        rng = rng_from(seed, 0);
        for (struct sim_host *h = hosts; h < hosts + HOSTS; h++) {
            *h = (struct sim_host){.gpu_count = 1 + draw(GPUS_MAX)};
            for (uint32_t i = 0; i < PEERS; i++) start_peer(&h->peers[i], h);
        }
        for (uint32_t i = 0; i < STEPS; i++) step();
        for (uint32_t i = 0; i < HOSTS; i++) empty_host(&hosts[i]);
    }
    const uint32_t counts[] = {seen.shares, seen.waits, seen.lost_races, seen.crashes, seen.passed_hosts};
    for (size_t i = 0; i < sizeof counts / sizeof *counts; i++) assert_in_range(counts[i], SEEDS / 4, UINT32_MAX);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(no_gpu_is_shared_beside_a_free_one)};
    return cmocka_run_group_tests(tests, make_root, drop_root);
}
