#include "bench/sim/peers/world.h"

#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "core/check.h"
#include "bench/sim/peers/lines.h"

uint64_t world_ms(const struct world *w)
{
    return w->sim.now_us / 1000;
}

uint64_t node_ms(const struct node *n)
{
    return world_ms(n->world) + n->ahead_ms;
}

void world_fail(struct world *w, const char *format, ...)
{
    if (w->report->failed) return;  // the first is the cause
    if (w->forked && strncmp(format, "progress", 8) != 0)
        return;  // two runs now: it only matters that this is detected
    w->report->failed = true;
    int size = snprintf(w->report->what, sizeof w->report->what, "at %llu ms: ", (unsigned long long)world_ms(w));
    va_list args;
    va_start(args, format);
    vsnprintf(w->report->what + size, sizeof w->report->what - (size_t)size, format, args);
    va_end(args);
}

// ---- runs ----

uint32_t world_look_at(struct world *w, uint32_t index)
{
    const uint32_t before = w->looked_at;
    if (index == before) return before;
    w->runs[before] = (struct world_run){w->run, w->kept, w->watch, w->running};
    const struct world_run *r = &w->runs[index];
    w->run = r->run;
    w->kept = r->kept;
    w->watch = r->watch;
    w->running = r->running;
    w->looked_at = index;
    return before;
}

uint32_t world_look(struct world *w, const struct core_hash *run)
{
    for (uint32_t i = 0; i < w->run_count && run; i++)
        if (i != w->looked_at && hash_equal(&w->runs[i].run, run)) return world_look_at(w, i);
    return w->looked_at;
}

const struct core_hash *message_run(const struct message *m)
{
    switch (m->type) {
    case MESSAGE_DATA: return &m->data.run;
    case MESSAGE_DATA_PULL: return &m->data_pull.run;
    case MESSAGE_DATA_ACK: return &m->data_ack.run;
    case MESSAGE_RUN_HEAD: return &m->run_head.run;
    case MESSAGE_RUN_VOTE: return &m->run_vote.run;
    case MESSAGE_RUN_PROPOSAL: return &m->run_proposal.run;
    case MESSAGE_RUN_DECISION: return &m->run_decision.run;
    case MESSAGE_RUN_COMMIT: return &m->run_commit.run;
    default: return NULL;
    }
}

// ---- the network between them (bench/sim/world.h) ----

static bool leaves(void *context, uint32_t from, struct sim_link *link, struct wire *wire)
{
    struct world *w = context;
    w->report->messages++;
    wire_trace(&w->trace, &wire->message);
    hostile_hears(w, wire);
    return !w->blocked[from][link->other] && (!w->apart[from][link->other] || reach_has_way(w, from, link->other));
}

static uint64_t way_us(void *context, uint32_t from, uint32_t to, const struct wire *wire)
{
    struct world *w = context;
    const size_t bulk = wire->message.bulk.size;
    const uint64_t bulk_us = w->options.line && bulk ? lines_transfer_us(w, from, to, bulk) : bulk / 10;
    return 150 + sim_chance(&w->sim, 600) + w->options.apart_ms * UINT64_C(1000) + bulk_us;
}

static bool reaches(void *context, uint32_t from, uint32_t to)
{
    const struct world *w = context;
    return w->nodes[to].sim->up && !w->blocked[from][to] && !w->blocked[to][from] && reach_has_way(w, from, to);
}

static uint64_t dial_us(void *context, uint32_t from, uint32_t to, bool right_address)
{
    struct world *w = context;
    (void)right_address;
    return reaches(w, from, to) ? 1000 + sim_chance(&w->sim, 3000) : 400000 + sim_chance(&w->sim, 400000);
}

static uint64_t close_us(void *context, uint32_t from, uint32_t to)
{
    struct world *w = context;
    return w->blocked[from][to] ? SIM_NEVER : 500 + sim_chance(&w->sim, 3000) + w->options.apart_ms * UINT64_C(1000);
}

static void comes(void *context, uint32_t at, uint32_t from, const struct wire *wire)
{
    struct world *w = context;
    node_message(&w->nodes[at], from, &wire->message);
}

static void linked(void *context, uint32_t at, uint32_t other)
{
    struct world *w = context;
    struct node *n = &w->nodes[at];
    peer_link_up(n->peer, &w->nodes[other].key.id, node_ms(n), &w->out);
    node_finish(n);
}

static void unlinked(void *context, uint32_t at, uint32_t other)
{
    struct world *w = context;
    struct node *n = &w->nodes[at];
    peer_link_down(n->peer, &w->nodes[other].key.id, node_ms(n), &w->out);
    node_finish(n);
}

static void unreached(void *context, uint32_t at, uint32_t other)
{
    struct world *w = context;
    struct node *n = &w->nodes[at];
    peer_dial_failed(n->peer, &w->nodes[other].key.id, node_ms(n), &w->out);
    node_finish(n);
}

const struct sim_rules world_rules = {
    .leaves = leaves,
    .way_us = way_us,
    .dial_us = dial_us,
    .reaches = reaches,
    .close_us = close_us,
    .message = comes,
    .linked = linked,
    .unlinked = unlinked,
    .unreached = unreached,
};
