// The world of the simulation of steps: its network, its faults, and the run from the caller's start to the empty mesh.
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

#include "core/check.h"
#include "bench/sim/peers/steps_world.h"

enum {
    NEAR_US = 100,
    FAR_US = 30000,
    SECOND_US = 1000000,
    NOTICED_US = 3 * SECOND_US,  // until gossip lists a crashed peer no more
    STUCK_S = 3600,              // without a finished step, beyond the step's own time
    HOST_PEERS = 4,
    CALM_AFTER = 100,  // failed steps; a lone lender that withdraws during each long step would never finish one
};

void steps_sim_fail(struct steps_world *w, const char *format, ...)
{
    if (w->report->failed) return;
    va_list args;
    va_start(args, format);
    vsnprintf(w->report->what, sizeof w->report->what, format, args);
    va_end(args);
    w->report->failed = true;
}

// ---- the network ----

static uint32_t site_of(const struct steps_world *w, uint32_t node)
{
    return w->options->sites ? node % w->options->sites : 0;
}

uint64_t steps_sim_latency_us(const struct steps_world *w, uint32_t from, uint32_t to)
{
    return site_of(w, from) == site_of(w, to) ? NEAR_US : FAR_US;
}

bool steps_sim_reaches(void *world, uint32_t from, uint32_t to)
{
    const struct steps_world *w = world;
    const bool is_cut = w->nodes[from].cut_us > w->sim.now_us || w->nodes[to].cut_us > w->sim.now_us;
    return w->sim.peers[from].up && w->sim.peers[to].up && !is_cut;
}

static bool leaves(void *world, uint32_t from, struct sim_link *link, struct wire *wire)
{
    struct steps_world *w = world;
    w->bytes += wire->size;
    w->leader_messages += from == 0 || link->other == 0;
    if (site_of(w, from) == 0 && site_of(w, link->other) != 0) w->crossed_down += wire->size;
    if (site_of(w, from) != 0 && site_of(w, link->other) == 0) w->crossed_up += wire->size;
    return w->nodes[from].cut_us <= w->sim.now_us && w->nodes[link->other].cut_us <= w->sim.now_us;
}

static uint64_t way_us(void *world, uint32_t from, uint32_t to, const struct wire *wire)
{
    return steps_sim_latency_us(world, from, to) + wire->size / 1000;
}

static uint64_t dial_us(void *world, uint32_t from, uint32_t to, bool right_address)
{
    (void)right_address;
    return 6 * steps_sim_latency_us(world, from, to);
}

// A crashed machine closes nothing; a killed process does.
static uint64_t close_us(void *world, uint32_t from, uint32_t to)
{
    const struct steps_world *w = world;
    const bool is_silent = w->options->faults && !w->sim.peers[from].up && (from + w->sim.peers[from].life) % 3 == 0;
    return is_silent ? SIM_NEVER : steps_sim_latency_us(w, from, to);
}

static struct steps_node *wake(struct steps_world *w, uint32_t node)
{
    steps_tick(w->nodes[node].machine, w->sim.now_us);
    return &w->nodes[node];
}

static void message(void *world, uint32_t at, uint32_t from, const struct wire *wire)
{
    struct steps_world *w = world;
    if (steps_message(wake(w, at)->machine, &w->sim.peers[from].id, &wire->message))
        steps_sim_fail(w, "peer %u takes a message of peer %u for malformed", at, from);
    steps_sim_perform(&w->nodes[at]);
}

static void gone(void *world, uint32_t at, uint32_t other)
{
    struct steps_world *w = world;
    steps_gone(wake(w, at)->machine, &w->sim.peers[other].id);
    steps_sim_perform(&w->nodes[at]);
}

static const struct sim_rules rules = {.leaves = leaves,
                                       .way_us = way_us,
                                       .dial_us = dial_us,
                                       .reaches = steps_sim_reaches,
                                       .close_us = close_us,
                                       .message = message,
                                       .unlinked = gone,
                                       .unreached = gone};

static bool send_message(void *node, const struct core_id *to, const struct message *m)
{
    const struct steps_node *n = node;
    struct sim_world *sim = &n->w->sim;
    const uint32_t other = sim_find(sim, to);
    const struct sim_link *link = sim_link_find(sim, n->index, other);
    if (!link || !link->up) {
        sim_dial(sim, n->index, other, true);
        return false;
    }
    if (n->w->options->faults && !sim_chance(sim, 50)) return false;
    sim_send(sim, n->index, other, m);
    return true;
}

// ---- peers ----

static struct steps_terms terms(void *node, const struct steps_caller *caller)
{
    const struct steps_node *n = node;
    const struct sim_steps_options *o = n->w->options;
    (void)caller;
    if (n->withdrawn_us > n->w->sim.now_us) return (struct steps_terms){.why = "rests"};
    return (struct steps_terms){.slots = n->slots, .memory = o->memory ? o->memory : (uint64_t)1 << 44};
}

static void list_members(struct steps_world *w)
{
    struct steps_member *members = calloc(w->options->nodes, sizeof *members);
    uint32_t count = 0;
    check(members);
    for (uint32_t i = 0; i < w->options->nodes; i++) {
        const bool is_missed = !w->nodes[i].down_us || w->sim.now_us >= w->nodes[i].down_us + NOTICED_US;
        if (!w->sim.peers[i].up && is_missed) continue;
        const uint32_t sites = w->options->sites ? w->options->sites : 1;
        // Small meshes have a host for each peer.
        const uint32_t host[2] = {site_of(w, i), w->options->nodes > 8 ? i / sites / HOST_PEERS : i};
        members[count++] = (struct steps_member){.id = w->sim.peers[i].id,
                                                 .host = hash_bytes(host, sizeof host),
                                                 .site = site_of(w, i) + 1,
                                                 .reachable = i % 5 != 1};
    }
    steps_members(wake(w, 0)->machine, members, count);
    free(members);
}

void steps_sim_start(struct steps_world *w, uint32_t node)
{
    struct steps_node *n = &w->nodes[node];
    const uint64_t seed[3] = {w->options->seed, node, ++w->sim.peers[node].life};
    const struct steps_options options = {.self = w->sim.peers[node].id,
                                          .secret = hash_bytes(seed, sizeof seed),
                                          .send = send_message,
                                          .terms = terms,
                                          .context = n};
    n->machine = steps_open(&options);
    check(n->machine);
    w->sim.peers[node].up = true;
    w->sim.peers[node].tick_us = 0;
    if (w->steps) sim_push(&w->sim, (struct sim_event){.kind = STEPS_SIM_LIST}, NEAR_US);
}

void steps_sim_crash(struct steps_world *w, uint32_t node)
{
    struct steps_node *n = &w->nodes[node];
    struct sim_peer *p = &w->sim.peers[node];
    p->up = false;
    for (uint32_t i = 0; i < p->link_count; i++) sim_tell_down(&w->sim, node, p->links[i].other);
    sim_links_free(&w->sim, node);
    steps_close(n->machine);
    steps_sim_clear(n);
    n->machine = NULL;
    n->down_us = w->sim.now_us;
    sim_push(&w->sim, (struct sim_event){.kind = STEPS_SIM_LIST}, NOTICED_US);
}

// ---- faults ----

// A fault in a large mesh hits several peers.
static void cause_fault(struct steps_world *w)
{
    struct sim_world *sim = &w->sim;
    const uint32_t node = sim_chance(sim, w->options->nodes), kind = sim_chance(sim, 7);
    const uint64_t for_us = 1 + sim_chance(sim, (sim_chance(sim, 4) ? 2 : 40) * SECOND_US);
    struct sim_peer *p = &sim->peers[node];
    if (!p->up || p->paused_us > sim->now_us) return;
    struct steps_node *n = wake(w, node);
    if (kind <= 1 && node != 0) {
        steps_sim_crash(w, node);
        sim_push(sim, (struct sim_event){.kind = STEPS_SIM_RESTART, .other = node}, kind ? for_us : 10 * for_us);
        return;
    }
    if (kind == 2) p->paused_us = sim->now_us + for_us;
    if (kind == 3) n->cut_us = sim->now_us + for_us;
    if (kind == 4 && p->link_count) sim_unlink(sim, node, p->links[sim_chance(sim, p->link_count)].other);
    if (kind == 5) steps_sim_drop(n, 1 + sim_chance(sim, 4));
    if (kind == 6) n->withdrawn_us = sim->now_us + for_us;
    steps_sim_perform(n);
}

static void plan_fault(struct steps_world *w)
{
    // About one in each step, which may be much shorter than a second.
    const uint64_t usual_us = w->report->step_us ? w->report->step_us : SECOND_US;
    const uint64_t in_us = 1 + rng_below(&w->sim.rng, sim_chance(&w->sim, 2) ? 2 * usual_us : 20 * (uint64_t)SECOND_US);
    sim_push(&w->sim, (struct sim_event){.kind = STEPS_SIM_FAULT}, in_us);
}

// ---- the run ----

static void handle(struct steps_world *w, struct sim_event *e)
{
    struct sim_world *sim = &w->sim;
    const bool is_peers = e->kind <= STEPS_SIM_RAN || e->kind == STEPS_SIM_LIST || e->kind == STEPS_SIM_CALL;
    if (is_peers && sim_put_off(sim, e, sim->peers[e->node].paused_us)) return;
    if (e->kind == STEPS_SIM_RAN ? sim_lives(sim, e) : e->kind == SIM_TICK && sim_tick_due(sim, e)) {
        struct steps_node *n = wake(w, e->node);
        if (e->kind == STEPS_SIM_RAN) steps_sim_ran(n, e->number, e->other);
        if (n->machine) steps_sim_perform(n);
    } else if (e->kind < SIM_OWN && e->kind != SIM_TICK) {
        sim_handle(sim, e);
    } else if (e->kind == STEPS_SIM_LIST && sim->peers[0].up) {
        list_members(w);
        steps_sim_perform(w->nodes);
    } else if (e->kind == STEPS_SIM_CALL) {
        (void)wake(w, 0);
        steps_sim_call(w);
        steps_sim_perform(w->nodes);
    } else if (e->kind == STEPS_SIM_RESTART) {
        steps_sim_start(w, e->other);
    } else if (e->kind == STEPS_SIM_FAULT && !w->ended && w->report->given_up < CALM_AFTER) {
        for (uint32_t i = 0; i <= w->options->nodes / 100; i++) cause_fault(w);
        plan_fault(w);
    }
}

static void run_steps(struct steps_world *w)
{
    const uint64_t stuck_us = (uint64_t)STUCK_S * SECOND_US + 10 * (uint64_t)w->options->shard_us * w->options->shards;
    list_members(w);
    check(!steps_connect(w->nodes[0].machine, STEPS_SIM_CONNECTION));
    steps_sim_call(w);
    steps_sim_perform(w->nodes);
    if (w->options->faults) plan_fault(w);
    for (struct sim_event e; !w->ended && !w->report->failed; sim_done(&e)) {
        check(sim_take(&w->sim, &e));  // the leader always has a timer
        handle(w, &e);
        if (w->sim.now_us > w->began_us + stuck_us)
            steps_sim_fail(w, "step %llu never ends", (unsigned long long)w->steps);
    }
}

// The caller ends, or its peer is killed. Then all events must run out, and all memory be free.
static void run_out(struct steps_world *w)
{
    const uint64_t until_us = w->sim.now_us + (uint64_t)STUCK_S * SECOND_US + w->options->shard_us;
    if (w->options->faults && w->options->seed % 2) {
        steps_sim_crash(w, 0);
    } else {
        steps_disconnect(w->nodes[0].machine, STEPS_SIM_CONNECTION);
        steps_sim_perform(w->nodes);
    }
    for (struct sim_event e; !w->report->failed && sim_take(&w->sim, &e); sim_done(&e)) {
        handle(w, &e);
        if (w->sim.now_us > until_us) steps_sim_fail(w, "peers are still busy long after the caller's end");
    }
    for (uint32_t i = 0; i < w->options->nodes; i++)
        if (w->nodes[i].contents.count || w->nodes[i].tickets) steps_sim_fail(w, "peer %u still holds shards", i);
}

bool sim_steps_run(const struct sim_steps_options *o, struct sim_steps_report *report)
{
    struct steps_world w = {.options = o, .report = report, .nodes = calloc(o->nodes, sizeof *w.nodes)};
    check(w.nodes && o->work_bytes >= 8);
    *report = (struct sim_steps_report){0};
    sim_open(&w.sim, &rules, &w, o->nodes, rng_from(o->seed, 74));
    w.sim.now_us = SECOND_US;
    w.sim.resets = true;
    // A large mesh sends more messages for each step, and a step must have a chance.
    for (int i = 0; i < SIM_MISHAPS && o->faults; i++) w.sim.odds[i] = 1 + sim_chance(&w.sim, o->nodes > 100 ? 3 : 20);
    for (uint32_t i = 0; i < o->nodes; i++) {
        const struct core_hash hash = hash_bytes(&i, sizeof i);
        sim_name(&w.sim, i, (const struct core_id *)&hash);
        w.nodes[i] =
            (struct steps_node){.w = &w, .index = i, .slots = o->faults ? 1 + sim_chance(&w.sim, STEPS_SIM_SLOTS) : 1};
        if (i + 1 < o->nodes || o->trouble != SIM_STEPS_JOINER) steps_sim_start(&w, i);
    }
    if (o->trouble == SIM_STEPS_DEADLY_SHARD || (o->faults && o->nodes > 3 && o->seed % 5 == 0))
        w.nodes[0].withdrawn_us = SIM_NEVER;
    run_steps(&w);
    w.ended = true;
    if (!report->failed) run_out(&w);
    for (uint32_t i = 0; i < o->nodes; i++) {
        steps_close(w.nodes[i].machine);
        steps_sim_clear(&w.nodes[i]);
    }
    for (uint32_t i = 0; i < STEPS_SIM_CALLS; i++) free(w.calls[i].answered);
    key_map_close(&w.supplied);
    key_map_close(&w.expected);
    sim_close(&w.sim);
    free(w.nodes);
    return !report->failed;
}
