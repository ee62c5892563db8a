// The schedule of a long life, its checks, and its command line.
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "core/check.h"
#include "core/defaults.h"
#include "bench/sim/peers/life_world.h"
#include "bench/sim/peers/parse.h"

enum {
    MAKE_US = 100000,
    CRASH_US = 15000000,   // from a restart to the next crash
    AWAY_US = 80000000,    // a long absence: the others forget a group after a minute
    PROPOSAL_EVERY = 250,  // jobs
    CALM_MS = 200000,      // after the last job: everything must end
    STALL_MS = 600000,     // without a new job
};
#define YEAR_MS  (UINT64_C(365) * 86400 * 1000)
#define TODAY_MS (56 * YEAR_MS)

void life_fail(struct life *w, const char *format, ...)
{
    if (w->report->failed) return;
    va_list args;
    va_start(args, format);
    vsnprintf(w->report->what, sizeof w->report->what, format, args);
    va_end(args);
    w->report->failed = true;
}

static uint64_t key_of(const struct core_hash *run)
{
    struct reader r = reader_over(run->bytes, sizeof run->bytes);
    return read_u64(&r);
}

bool life_has(const struct key_map *set, const struct core_hash *run)
{
    return key_map_find(set, key_of(run)) != NULL;
}

void life_put(struct key_map *set, const struct core_hash *run)
{
    const bool put = key_map_put(set, key_of(run), 0);
    check(put);
}

// ---- events ----

static bool is_calm(const struct life *w)
{
    return w->made >= w->options->jobs;
}

static void make(struct life *w)
{
    struct life_peer *n = &w->peers[sim_chance(&w->sim, LIFE_PEERS)];
    const uint64_t before = w->made;
    if (is_calm(w)) return;
    sim_push(&w->sim, (struct sim_event){.kind = LIFE_MAKE}, MAKE_US);
    if (n->peer) life_make(n);
    if (w->made == before) return;
    if (w->made == PROPOSAL_EVERY / 2 || w->made == w->options->jobs / 2) life_flood(n);
    if (w->made % PROPOSAL_EVERY == 0) life_propose(n);
}

// One peer at a time, so that jobs keep their quorum. It may come back with a clock that is years off.
static void crash(struct life *w)
{
    struct life_peer *n = &w->peers[sim_chance(&w->sim, LIFE_PEERS)];
    const uint64_t clocks_ms[] = {TODAY_MS, TODAY_MS, TODAY_MS, TODAY_MS, YEAR_MS, 2 * TODAY_MS};
    const uint64_t down_us = w->report->restarts % 4 == 1 ? AWAY_US : 1000 + sim_chance(&w->sim, 2000000);
    if (is_calm(w)) return;
    life_crash(n);
    for (uint32_t i = 1; i < LIFE_PEERS; i++)  // the council needs a quorum of right clocks
        if (w->peers[(n->index + i) % LIFE_PEERS].unix_ms != TODAY_MS) n->unix_ms = 0;
    n->unix_ms = n->unix_ms ? clocks_ms[sim_chance(&w->sim, sizeof clocks_ms / sizeof *clocks_ms)] : TODAY_MS;
    w->report->restarts++;
    sim_push(&w->sim, (struct sim_event){.kind = LIFE_BOOT, .node = n->index}, down_us);
    sim_push(&w->sim, (struct sim_event){.kind = LIFE_CRASH}, down_us + CRASH_US);
}

static void second(struct life *w)
{
    struct life_state *most = &w->report->halves[2 * w->made >= w->options->jobs];
    sim_push(&w->sim, (struct sim_event){.kind = LIFE_SECOND}, 1000000);
    for (struct life_peer *n = w->peers; n < w->peers + LIFE_PEERS; n++) {
        if (!n->peer) continue;
        life_use(n);
        life_sweep(n);
        const struct life_state s = life_state_of(n);
        if (s.jobs > most->jobs) most->jobs = s.jobs;
        if (s.bytes > most->bytes) most->bytes = s.bytes;
    }
}

static void handle(struct life *w, const struct sim_event *e)
{
    struct life_peer *n = &w->peers[e->node];
    switch (e->kind) {
    case SIM_TICK:
        if (!sim_tick_due(&w->sim, e)) break;
        peer_tick(n->peer, life_ms(w), &w->out);
        life_perform(n);
        break;
    case LIFE_WORK:
        if (sim_lives(&w->sim, e)) life_work_done(n, e->data);
        break;
    case LIFE_BOOT:
        n->booted_ms = life_ms(w);
        life_boot(n);
        break;
    case LIFE_SECOND: second(w); break;
    case LIFE_MAKE: make(w); break;
    case LIFE_CRASH: crash(w); break;
    default: sim_handle(&w->sim, e);
    }
}

// ---- a life ----

static void check_end(struct life *w)
{
    const struct life_report *r = w->report;
    for (struct life_peer *n = w->peers; n < w->peers + LIFE_PEERS; n++) {
        const uint32_t unfinished = life_unfinished(n, NULL), closed = life_proposals_closed(n);
        if (unfinished) life_fail(w, "progress: peer %u has %u jobs that never end", n->index, unfinished);
        if (closed != r->proposals)
            life_fail(w, "council: peer %u has seen %u of %llu proposals close", n->index, closed,
                      (unsigned long long)r->proposals);
    }
    if (2 * r->halves[1].jobs > 3 * r->halves[0].jobs || 2 * r->halves[1].bytes > 3 * r->halves[0].bytes)
        life_fail(w, "growth: from %llu to %llu jobs, and from %llu to %llu bytes",
                  (unsigned long long)r->halves[0].jobs, (unsigned long long)r->halves[1].jobs,
                  (unsigned long long)r->halves[0].bytes, (unsigned long long)r->halves[1].bytes);
}

static struct life *open_life(const struct life_options *options, struct life_report *report)
{
    struct life *w = calloc(1, sizeof *w);
    check(w);
    *w = (struct life){.options = options, .report = report};
    sim_open(&w->sim, &life_rules, w, LIFE_PEERS, rng_from(options->seed, 58));
    w->sim.waiting_max = 64;
    const enum core_err err =
        outbox_open(&w->out, PEER_OUTBOX_EFFECTS + PEER_OUTBOX_JOB_EFFECTS * LIFE_JOBS_MAX, PEER_OUTBOX_BYTES);
    check(!err);
    key_map_open(&w->flood, 1);
    for (uint32_t i = 0; i < LIFE_PEERS; i++) {
        const uint64_t seed[4] = {options->seed, i, 5, 8};
        w->peers[i] = (struct life_peer){
            .world = w, .index = i, .key = sign_key_from_seed((const uint8_t *)seed), .unix_ms = TODAY_MS};
        key_map_open(&w->peers[i].forgot, 1);
        sim_name(&w->sim, i, &w->peers[i].key.id);
        sim_push(&w->sim, (struct sim_event){.kind = LIFE_BOOT, .node = i}, 1000 + i);
    }
    sim_push(&w->sim, (struct sim_event){.kind = LIFE_SECOND}, 1000000);
    sim_push(&w->sim, (struct sim_event){.kind = LIFE_MAKE}, 3000000);
    sim_push(&w->sim, (struct sim_event){.kind = LIFE_CRASH}, CRASH_US);
    return w;
}

bool life_run(const struct life_options *options, struct life_report *report)
{
    *report = (struct life_report){0};
    struct life *w = open_life(options, report);
    struct sim_event e;
    uint64_t made = 0, made_ms = 0;
    while (!report->failed && life_ms(w) < made_ms + (is_calm(w) ? CALM_MS : STALL_MS) && sim_take(&w->sim, &e)) {
        handle(w, &e);
        sim_done(&e);
        if (made != w->made) made_ms = life_ms(w);
        made = w->made;
    }
    if (!is_calm(w)) life_fail(w, "progress: no job after number %llu", (unsigned long long)made);
    if (!report->failed) check_end(w);
    report->virtual_ms = life_ms(w);
    for (uint32_t i = 0; i < LIFE_PEERS; i++) life_close(&w->peers[i]);
    key_map_close(&w->flood);
    outbox_close(&w->out);
    sim_close(&w->sim);
    free(w);
    return !report->failed;
}

int life_main(int argc, char **argv)
{
    uint64_t jobs = DEFAULT_SIM_LIFE_JOBS, seed = DEFAULT_SEED, seeds = DEFAULT_SIM_SEEDS, failed = 0;
    const struct sim_flag flags[] = {
        {"--count", 2000, 100000000, &jobs}, {"--seed", 0, UINT64_MAX, &seed}, {"--seeds", 1, 1000000, &seeds}, {0}};
    const char *wrong = sim_parse_flags(argc, argv, flags);
    if (wrong) {
        fprintf(stderr,
                "mycel sim life: unknown flag or invalid value: %s\n"
                "usage: mycel sim life [--count 100000] [--seed 1] [--seeds 1]\n",
                wrong);
        return core_error_exit(CORE_ERR_USAGE);
    }
    if (sign_start()) return core_error_exit(CORE_ERR_FAILED);
    for (const uint64_t last = seed + seeds; seed < last; seed++) {
        struct life_report r;
        if (!life_run(&(struct life_options){.seed = seed, .jobs = jobs}, &r)) {
            failed++;
            fprintf(stderr, "FAIL seed %llu: %s\nreplay: mycel sim life --count %llu --seed %llu\n",
                    (unsigned long long)seed, r.what, (unsigned long long)jobs, (unsigned long long)seed);
            continue;
        }
        printf("seed %llu: %llu groups, %llu tasks, %llu runs, %llu proposals in %.1f h\n"
               "  %llu restarts; %llu jobs were forgotten after a missed end\n"
               "  most on one peer: %llu jobs and %.0f kB in the first half, %llu and %.0f kB in the second\n",
               (unsigned long long)seed, (unsigned long long)r.groups, (unsigned long long)r.tasks,
               (unsigned long long)r.runs, (unsigned long long)r.proposals, (double)r.virtual_ms / 3.6e6,
               (unsigned long long)r.restarts, (unsigned long long)r.abandoned, (unsigned long long)r.halves[0].jobs,
               (double)r.halves[0].bytes / 1000, (unsigned long long)r.halves[1].jobs,
               (double)r.halves[1].bytes / 1000);
    }
    return failed ? core_error_exit(CORE_ERR_FAILED) : 0;
}
