// Peers behind home routers, which can't connect to each other, and one peer that can connect to all. That peer is
// honest and never leaves, since it alone connects the others. A peer with a program without levels (gossip/level.h)
// receives no statements, which members use for indirect requests, so it can connect to all, too. With half of the
// seeds, the unreachable peers announce that, and the reachable one computes all sums; with the others, they don't know
// it.
#include "bench/sim/peers/kind.h"

static bool stays(const struct world *w, uint32_t node)
{
    return node != w->joiner && node != w->leaver && node != w->victim && !w->nodes[node].hostile;
}

static bool hides(const struct world *w)
{
    return w->options.reach == REACH_HOMES || (w->options.reach != REACH_ALL && w->options.seed % 4 >= 2);
}

// The second relay may be hostile, leave or die like any peer.
static uint32_t second(const struct world *w)
{
    return w->options.reach == REACH_HOMES ? w->options.nodes / 2 : 0;
}

bool reach_is_told(const struct world *w, uint32_t node)
{
    return !hides(w) || node == 0 || node == second(w);
}

static bool passes_on(const struct world *w, uint32_t by, uint32_t a, uint32_t b)
{
    return w->nodes[by].sim->up && !w->blocked[a][by] && !w->blocked[by][a] && !w->blocked[b][by] && !w->blocked[by][b];
}

bool reach_has_way(const struct world *w, uint32_t from, uint32_t to)
{
    if (!w->apart[from][to]) return true;
    return w->options.reach == REACH_HOMES && (passes_on(w, 0, from, to) || passes_on(w, second(w), from, to));
}

void reach_gone(struct world *w, uint32_t node)
{
    if (w->options.reach != REACH_HOMES || (node != 0 && node != second(w))) return;
    for (uint32_t a = 0; a < w->options.nodes; a++)
        for (uint32_t b = a + 1; b < w->options.nodes; b++) {
            const bool over_it = ((a + b) % 2 == 0) == (node == 0) || !reach_has_way(w, a, b);
            if (!w->apart[a][b] || !over_it || !sim_link_find(&w->sim, a, b)) continue;
            sim_tell_down(&w->sim, a, b);  // later: a step may be under way
            sim_tell_down(&w->sim, b, a);
        }
}

void reach_begin(struct world *w)
{
    if (w->options.reach == REACH_ALL) return;
    const uint32_t nodes = w->options.nodes;
    struct rng rng = rng_from(w->options.seed, 0x7265616368);  // whatever else a seed draws stays as it is
    uint32_t middle = hides(w) ? 0 : (uint32_t)rng_below(&rng, nodes);
    while (!stays(w, middle)) middle = (middle + 1) % nodes;  // node 0 does
    for (uint32_t i = 0; i < nodes; i++)
        for (uint32_t k = i + 1; k < nodes; k++) {
            const bool met = w->options.reach == REACH_SOME && rng_below(&rng, 3) == 0;
            const bool others = i == second(w) || k == second(w);
            const bool reached = i == middle || k == middle || others;
            w->apart[i][k] = w->apart[k][i] = !reached && !met;
        }
}
