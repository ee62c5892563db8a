// Stops all peers except one at the same moment, each as by `mycel down`: it announces that it stops, waits some
// seconds at most until the others have what they need from it, and ends. The last peer must continue alone.
//
// Or kills all ephemeral peers at the same moment, without notice: the lasting ones must continue, however few.
#include "bench/sim/peers/kind.h"

enum {
    STOPS_ROUNDS = 2,           // before them
    STOPS_SPREAD_MS = 400,      // between the first and the last of them, at most
    STOPS_WAIT_MS = 4000,       // node/vote_handover.h: VOTE_HANDOVER_LIMIT_MS
    STOPS_PATIENCE_MS = 45000,  // until the others are taken for dead and a round is over
};

void stops_begin(struct world *w)
{
    w->last = w->options.down ? sim_chance(&w->sim, w->options.nodes) : UINT32_MAX;
}

static void begin(struct world *w)
{
    const uint32_t spread_ms = 1 + sim_chance(&w->sim, STOPS_SPREAD_MS);
    for (uint32_t i = 0; i < w->options.nodes; i++)
        if (i != w->last)
            sim_push(&w->sim, (struct sim_event){.kind = WORLD_STOP, .node = i},
                     UINT64_C(1000) * sim_chance(&w->sim, spread_ms));
}

void stops_event(struct node *n)
{
    n->going_ms = node_ms(n);
    const struct job_availability availability = nights_here(n);
    peer_availability_set(n->peer, &availability, node_ms(n), &n->world->out);
    node_finish(n);
}

static void end(struct node *n)
{
    struct world *w = n->world;
    const bool late = node_ms(n) >= n->going_ms + STOPS_WAIT_MS;
    if (!peer_may_go(n->peer) && !late) return;
    w->report->nights++;
    w->report->held += late;
    n->down_ms = WORLD_FOR_EVER;
    disk_sync(&n->disk);
    node_crash(n);
}

void stops_watch(struct world *w)
{
    const uint64_t round = w->options.kind->round(w);
    if (w->last == UINT32_MAX || round < STOPS_ROUNDS || w->options.kind->state(w) >= RUN_DONE) return;
    if (!w->night_us) {
        begin(w);
        w->night_us = w->sim.now_us;
    }
    for (uint32_t i = 0; i < w->options.nodes; i++) {
        struct node *n = &w->nodes[i];
        if (!n->sim->up || i == w->last) continue;
        if (n->going_ms) end(n);
        w->night_us = w->sim.now_us;
    }
    if (round != w->night_round) w->night_us = w->sim.now_us;
    w->night_round = round;
    if (w->sim.now_us > w->night_us + STOPS_PATIENCE_MS * UINT64_C(1000))
        world_fail(w, "stops: all others have gone in order, and peer %u can't go on after round %llu", w->last,
                   (unsigned long long)round);
}

void stops_kill_ephemeral(struct world *w)
{
    if (!w->options.ephemeral || w->options.kind->round(w) < STOPS_ROUNDS) return;
    for (uint32_t i = w->options.nodes - w->options.ephemeral; i < w->options.nodes; i++) {
        w->report->nights += w->nodes[i].sim->up;
        w->nodes[i].down_ms = WORLD_FOR_EVER;
        node_crash(&w->nodes[i]);
    }
}
