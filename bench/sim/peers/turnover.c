// The schedule of ephemeral members, its checks, and its command line.
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

#include "core/check.h"
#include "core/defaults.h"
#include "runs/council/council.h"
#include "bench/sim/peers/parse.h"
#include "bench/sim/peers/turnover_world.h"

enum {
    ARRIVE_US = 16000000,  // most time between two jobs
    STAY_US = 30000000,    // most time that a job runs
    JOB_PEERS = 4,
    SETTLE_MS = 2000,      // from a peer's start to its object and task
    LEAVE_MS = 15000,      // node/loop.c: LEAVE_LIMIT_MS
    LISTED_MS = 660000,    // ten minutes, and the time to find a member dead
    PROPOSAL_EVERY = 100,  // seconds
};
#define MONTH_MS (UINT64_C(31) * 86400 * 1000)

void turnover_fail(struct turnover *w, const char *format, ...)
{
    if (w->report->failed) return;
    va_list args;
    va_start(args, format);
    vsnprintf(w->report->what, sizeof w->report->what, format, args);
    va_end(args);
    w->report->failed = true;
}

// ---- jobs of the scheduler ----

static void arrive(struct turnover *w)
{
    const uint32_t from = w->arrived, size = 1 + sim_chance(&w->sim, JOB_PEERS);
    while (w->arrived < from + size && w->arrived < w->sim.count) turnover_boot(&w->peers[w->arrived++]);
    sim_push(&w->sim, (struct sim_event){.kind = TURNOVER_END, .node = from, .other = w->arrived},
             sim_chance(&w->sim, STAY_US));
    if (w->arrived < w->sim.count)
        sim_push(&w->sim, (struct sim_event){.kind = TURNOVER_ARRIVE}, sim_chance(&w->sim, ARRIVE_US));
}

static void go(struct turnover_peer *n)
{
    struct turnover *w = n->world;
    const struct core_hash root = turnover_object(n);
    struct keep_object o;
    bool known = false;
    for (uint32_t i = 0; i < TURNOVER_LASTING; i++) {
        n->safe |= !keep_find(w->peers[i].keep, &root, &o) && o.here;
        known |= peer_job_find(w->peers[i].peer, &n->task, NULL) != NULL;
    }
    n->counted |= !known;  // it went before anybody had heard of its task
    w->report->early += n->stored && !n->safe;
    uint32_t seen = 0, sees = 0;
    for (const struct turnover_peer *other = w->peers; other < w->peers + TURNOVER_LASTING; other++) {
        seen += gossip_state_of(peer_gossip(other->peer), &n->key.id) < GOSSIP_DEAD;
        sees += gossip_state_of(peer_gossip(n->peer), &other->key.id) < GOSSIP_DEAD;
    }
    if (n->leaving_ms && n->stored && !n->safe)
        turnover_fail(
            w, "objects: peer %u left before a copy, after %llu of its %llu ms; it sees %u lasting members, %u see it",
            n->index, (unsigned long long)(turnover_ms(w) - n->leaving_ms),
            (unsigned long long)(turnover_ms(w) - n->began_ms), sees, seen);
    turnover_stop(n);
}

static void end_job(struct turnover *w, uint32_t from, uint32_t to)
{
    const bool killed = sim_chance(&w->sim, 2);
    *(killed ? &w->report->killed : &w->report->left) += to - from;
    for (struct turnover_peer *n = w->peers + from; n < w->peers + to; n++) {
        if (killed) {
            go(n);
            continue;
        }
        n->leaving_ms = turnover_ms(w);
        peer_leave(n->peer, turnover_ms(w), &w->out);
        turnover_perform(n);
    }
}

static void ephemeral_second(struct turnover_peer *n)
{
    struct turnover *w = n->world;
    const uint64_t now_ms = turnover_ms(w);
    uint32_t coming;
    turnover_store_second(n, now_ms);
    turnover_jobs_second(n);
    if (!n->stored && !n->leaving_ms && now_ms >= n->began_ms + SETTLE_MS) {
        turnover_store_put(n);
        if (sim_chance(&w->sim, 8) == 0) turnover_task_make(n);
    }
    (void)keep_at_risk(n->keep, &coming);
    if (!n->leaving_ms || ((coming || !peer_left(n->peer)) && now_ms < n->leaving_ms + LEAVE_MS)) return;
    peer_goodbye(n->peer, now_ms, &w->out);
    turnover_perform(n);
    go(n);
}

// ---- lasting members ----

static void check_table(struct turnover_peer *n)
{
    struct turnover *w = n->world;
    const struct gossip *g = peer_gossip(n->peer);
    uint32_t jobs = 0;
    while (peer_job_at(n->peer, jobs, NULL)) jobs++;
    if (jobs > w->report->jobs_most) w->report->jobs_most = jobs;
    if (gossip_member_count(g) > w->report->listed_most) w->report->listed_most = gossip_member_count(g);
    for (uint32_t i = 0; i < gossip_member_count(g); i++) {
        struct gossip_member m;
        gossip_member_at(g, i, &m);
        const struct turnover_peer *other = &w->peers[sim_find(&w->sim, &m.id)];
        if (other->gone_ms && turnover_ms(w) > other->gone_ms + LISTED_MS)
            turnover_fail(w, "members: peer %u still lists peer %u, as %s", n->index, other->index,
                          gossip_state_name(m.state));
    }
}

static void second(struct turnover *w)
{
    const uint64_t now_ms = turnover_ms(w);
    const bool busy = w->first < w->sim.count && w->arrived > TURNOVER_LASTING;
    sim_push(&w->sim, (struct sim_event){.kind = TURNOVER_SECOND}, 1000000);
    for (struct turnover_peer *n = w->peers; n < w->peers + TURNOVER_LASTING; n++) {
        const struct job *own = peer_job_find(n->peer, &n->task, NULL);
        turnover_store_second(n, now_ms);
        turnover_jobs_second(n);
        check_table(n);
        if (busy && (!own || job_ended(own)) && sim_chance(&w->sim, 500) == 0) turnover_task_make(n);
    }
    if (busy && now_ms / 1000 % PROPOSAL_EVERY == 20)
        turnover_propose(&w->peers[sim_chance(&w->sim, TURNOVER_LASTING)]);
    for (uint32_t i = w->first; i < w->arrived; i++)
        if (w->peers[i].peer) ephemeral_second(&w->peers[i]);
    while (w->first < w->arrived && !w->peers[w->first].peer) w->first++;
}

static void handle(struct turnover *w, const struct sim_event *e)
{
    struct turnover_peer *n = &w->peers[e->node];
    switch (e->kind) {
    case SIM_TICK:
        if (!sim_tick_due(&w->sim, e)) break;
        peer_tick(n->peer, turnover_ms(w), &w->out);
        turnover_perform(n);
        break;
    case TURNOVER_WORK:
        if (n->peer) turnover_work_done(n, e->data);
        break;
    case TURNOVER_COPIED:
        if (n->peer) turnover_store_copied(n, &((const struct turnover_work *)e->data)->root);
        break;
    case TURNOVER_ARRIVE: arrive(w); break;
    case TURNOVER_END: end_job(w, e->node, e->other); break;
    case TURNOVER_SECOND: second(w); break;
    default: sim_handle(&w->sim, e);
    }
}

// ---- the end ----

static void check_object(struct turnover *w, const struct turnover_peer *owner)
{
    const struct core_hash root = turnover_object(owner);
    struct core_hash named;
    struct keep_claim c, same;
    uint32_t copies = 0, names = 0;
    for (uint32_t i = 0; keep_claim_at(w->peers[0].keep, &root, i, &c); i++) {
        uint32_t at = 0;
        if (sim_find(&w->sim, &c.member) >= TURNOVER_LASTING) continue;
        copies += c.holds;
        // The name must lead to this object alone.
        names += !c.holds && keep_named(w->peers[0].keep, c.name, &c.member, &at, &named, &same) &&
                 !keep_named(w->peers[0].keep, c.name, &c.member, &at, &named, &same);
    }
    if (copies < KEEP_COPIES || !names)
        turnover_fail(w, "objects: that of peer %u has %u copies and %u names", owner->index, copies, names);
}

static void check_end(struct turnover *w)
{
    for (struct turnover_peer *n = w->peers; n < w->peers + TURNOVER_LASTING; n++) {
        const struct job *council = peer_job_find(n->peer, &w->council, &council_kind);
        const struct council_item *item;
        uint32_t closed = 0;
        for (uint32_t i = 0; council && (item = council_at(council, i)); i++)
            closed += item->closed && item->count == TURNOVER_LASTING;
        if (closed != w->report->proposals)
            turnover_fail(w, "council: peer %u has seen %u proposals close", n->index, closed);
        if (gossip_member_count(peer_gossip(n->peer)) != TURNOVER_LASTING)
            turnover_fail(w, "members: peer %u lists %u", n->index, gossip_member_count(peer_gossip(n->peer)));
        for (uint64_t minute = 0; minute < 2; minute++)
            turnover_store_second(n, turnover_ms(w) + MONTH_MS + 60000 * minute);
    }
    for (const struct turnover_peer *n = w->peers; n < w->peers + w->sim.count; n++) {
        if (n->safe) check_object(w, n);
        if (!hash_is_zero(&n->task) && !n->counted) turnover_fail(w, "tasks: that of peer %u never counts", n->index);
    }
}

static void open_world(struct turnover *w)
{
    const uint32_t count = TURNOVER_LASTING + (uint32_t)w->options->count;
    sim_open(&w->sim, &turnover_rules, w, count, rng_from(w->options->seed, 62));
    w->sim.waiting_max = 64;
    w->sim.idle_us = 5000000;
    w->sim.now_us = 1000000;
    w->peers = calloc(count, sizeof *w->peers);
    enum core_err err =
        outbox_open(&w->out, PEER_OUTBOX_EFFECTS + PEER_OUTBOX_JOB_EFFECTS * TURNOVER_JOBS_MAX, PEER_OUTBOX_BYTES);
    if (!err) err = record_pool_open(&w->pool);
    check(!err && w->peers);
    key_map_open(&w->decided, 1);
    for (uint32_t i = 0; i < count; i++) {
        const uint64_t seed[4] = {w->options->seed, i, 6, 2};
        w->peers[i] = (struct turnover_peer){.world = w, .index = i, .key = sign_key_from_seed((const uint8_t *)seed)};
        sim_name(&w->sim, i, &w->peers[i].key.id);
    }
    while (w->arrived < TURNOVER_LASTING) turnover_boot(&w->peers[w->arrived++]);
    w->first = w->arrived;
    sim_push(&w->sim, (struct sim_event){.kind = TURNOVER_SECOND}, 1000000);
    sim_push(&w->sim, (struct sim_event){.kind = TURNOVER_ARRIVE}, 10000000);
}

bool turnover_run(const struct turnover_options *options, struct turnover_report *report)
{
    struct turnover w = {.options = options, .report = report};
    struct sim_event e;
    *report = (struct turnover_report){0};
    open_world(&w);
    for (uint64_t busy_ms = 0; !report->failed && turnover_ms(&w) <= busy_ms + LISTED_MS && sim_take(&w.sim, &e);) {
        handle(&w, &e);
        sim_done(&e);
        if (w.first < w.sim.count) busy_ms = turnover_ms(&w);
    }
    if (!report->failed) check_end(&w);
    report->virtual_ms = turnover_ms(&w);
    for (uint32_t i = 0; i < w.arrived; i++) {
        peer_close(w.peers[i].peer);
        keep_close(w.peers[i].keep);
    }
    key_map_close(&w.decided);
    record_pool_close(w.pool);
    outbox_close(&w.out);
    sim_close(&w.sim);
    free(w.peers);
    return !report->failed;
}

int turnover_main(int argc, char **argv)
{
    uint64_t count = DEFAULT_SIM_EPHEMERAL, seed = DEFAULT_SEED, seeds = DEFAULT_SIM_SEEDS, failed = 0;
    const struct sim_flag flags[] = {
        {"--count", 1, 100000, &count}, {"--seed", 0, UINT64_MAX, &seed}, {"--seeds", 1, 1000000, &seeds}, {0}};
    const char *wrong = sim_parse_flags(argc, argv, flags);
    if (wrong) {
        fprintf(stderr,
                "mycel sim ephemeral: unknown flag or invalid value: %s\n"
                "usage: mycel sim ephemeral [--count 1000] [--seed 1] [--seeds 1]\n",
                wrong);
        return core_error_exit(CORE_ERR_USAGE);
    }
    if (sign_start()) return core_error_exit(CORE_ERR_FAILED);
    for (const uint64_t last = seed + seeds; seed < last; seed++) {
        struct turnover_report r;
        if (!turnover_run(&(struct turnover_options){.seed = seed, .count = count}, &r)) {
            failed++;
            fprintf(stderr, "FAIL seed %llu: %s\nreplay: mycel sim ephemeral --count %llu --seed %llu\n",
                    (unsigned long long)seed, r.what, (unsigned long long)count, (unsigned long long)seed);
            continue;
        }
        printf("seed %llu: %llu members left and %llu were killed in %.1f h\n"
               "  %llu objects: %llu are kept, the owners of %llu were killed before a copy was made\n"
               "  %llu tasks and %llu proposals, by %llu decisions\n"
               "  most on a lasting member: %llu members, %llu jobs\n",
               (unsigned long long)seed, (unsigned long long)r.left, (unsigned long long)r.killed,
               (double)r.virtual_ms / 3.6e6, (unsigned long long)r.objects, (unsigned long long)(r.objects - r.early),
               (unsigned long long)r.early, (unsigned long long)r.tasks, (unsigned long long)r.proposals,
               (unsigned long long)r.decisions, (unsigned long long)r.listed_most, (unsigned long long)r.jobs_most);
    }
    return failed ? core_error_exit(CORE_ERR_FAILED) : 0;
}
