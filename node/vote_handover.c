#include "node/vote_handover.h"

#include <stdlib.h>

#include "core/system_root.h"
#include "node/home/clone_check.h"
#include "sched/rest.h"

enum { GOING_LOOK_MS = 10000 };

struct job_availability vote_handover_open(struct vote_handover *g, struct runtime *rt, struct protocol *protocol)
{
    *g = (struct vote_handover){.rt = rt,
                                .protocol = protocol,
                                .bus = sleep_bus_open(),
                                .root = system_root(),
                                .look_ms = rt->now_ms + GOING_LOOK_MS};
    g->copied = clone_check_look(&rt->home);
    g->announced = (struct job_availability){.battery = rest_on_battery(g->root)};
    return g->announced;
}

void vote_handover_close(struct vote_handover *g)
{
    sleep_bus_close(g->bus);
}

static bool wants(const struct vote_handover *g)
{
    return g->rt->state == NODE_GOING || sleep_bus_coming(g->bus);
}

bool vote_handover_waits(const struct vote_handover *g)
{
    return wants(g) && g->since_ms;
}

static void say(struct vote_handover *g, const struct job_availability *now)
{
    const struct job_availability *said = &g->announced;
    if (now->battery == said->battery && now->leaving_soon == said->leaving_soon && now->since_ms == said->since_ms)
        return;
    g->announced = *now;
    peer_availability_set(g->protocol->peer, now, g->rt->now_ms, &g->protocol->out);
    protocol_perform(g->protocol);
}

void vote_handover_tick(struct vote_handover *g)
{
    const uint64_t now_ms = g->rt->now_ms;
    struct job_availability availability = g->announced;
    if (g->bus) sleep_bus_process(g->bus);
    if (now_ms >= g->look_ms) {
        availability.battery = rest_on_battery(g->root);
        g->look_ms = now_ms + GOING_LOOK_MS;
        if (g->copied && !peer_recalls(g->protocol->peer)) {
            g->copied = false;
            clone_check_over(&g->rt->home);
        }
    }
    const bool goes = wants(g);
    // the lock may have been released already: the machine is shutting down
    const bool stops = g->rt->state == NODE_GOING;
    if (goes && (!availability.leaving_soon || (stops && !g->since_ms))) g->since_ms = now_ms;
    if (!goes && availability.leaving_soon) availability.since_ms = now_ms;  // the machine has slept
    availability.leaving_soon = goes;
    say(g, &availability);
    if (!goes || !g->since_ms || (stops && g->rt->awaits_saves)) return;
    const bool may_go = peer_may_go(g->protocol->peer) && !(stops && g->rt->owes_chunks);
    if (!may_go && now_ms < g->since_ms + VOTE_HANDOVER_LIMIT_MS) return;
    g->since_ms = 0;
    if (g->rt->state == NODE_GOING)
        g->rt->state = NODE_STOPPING;
    else
        sleep_bus_let(g->bus);
}
