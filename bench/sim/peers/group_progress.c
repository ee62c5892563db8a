// Progress of simulated groups (sim_options.late): programs join a group that is summing, and none may wait long.
//
// The group begins with one or two members, so that newcomers become deciders whose HELD is needed. Its timeout is
// long, so that a stall can't pass for a delay: without these checks the next epoch would heal it unseen. Once the
// faults are over, programs join on one node after another. At last one node is slower than the timeout.
#include "bench/sim/peers/group_state.h"

enum {
    TIMEOUT_US = 10000000,
    RECOVER_US = 30000000,  // after the faults: links are back, and the dead are known
    RANK_US = 1500000,      // the longest wait for a rank ..
    RESULT_US = 3000000,    // .. and for a result, if no program is slow
    JOINS = 3,
};

uint32_t group_progress_open(struct world *w, struct rng *rng)
{
    struct group_kept *kept = kept_of(w);
    if (!w->options.late) return 0;
    kept->ranks = 0;
    kept->members = w->options.nodes > 1 && rng_below(rng, 3) == 0 ? 2 : 1;
    const uint32_t others = w->options.nodes - kept->members, joins = 1 + (uint32_t)rng_below(rng, JOINS);
    kept->changes = 1 + (others < joins ? others : joins);
    return TIMEOUT_US / 1000;
}

bool group_progress_is_over(const struct world *w)
{
    return !kept_of(w)->changes && kept_of(w)->count >= kept_of(w)->change;
}

static bool stays(const struct node *n)
{
    const struct world *w = n->world;
    return n->index != w->leaver && n->index != w->victim && !n->hostile;
}

struct node *group_progress_result(struct world *w)
{
    struct group_kept *kept = kept_of(w);
    if (!kept->changes || !w->calm || w->sim.now_us < w->calm_us + (w->options.faults ? RECOVER_US : 0)) return NULL;
    if (!kept->quiet_us) kept->quiet_us = w->sim.now_us;
    for (uint32_t i = 0; i < kept->members; i++) {
        const bool ranked = w->nodes[i].sim->up && kept->programs[i].count && !kept->programs[i].came_us;
        if (!ranked && stays(&w->nodes[i])) kept->change = kept->count + 3 + sim_chance(&w->sim, 5);
    }
    if (kept->count < kept->change) return NULL;
    kept->change = kept->count + 5;
    if (--kept->changes == 0) {
        kept->slow_us = UINT64_MAX;
        return NULL;
    }
    struct node *n = &w->nodes[kept->members++];
    return stays(n) ? n : NULL;
}

uint64_t group_progress_pause_us(struct node *n)
{
    struct world *w = n->world;
    struct group_kept *kept = kept_of(w);
    if (kept->changes && w->calm && !kept->quiet_us) return 1000000;  // saves events
    if (kept->slow_us != UINT64_MAX) return 0;
    kept->slow_us = w->sim.now_us + TIMEOUT_US + 2 * RESULT_US;
    return kept->slow_us - w->sim.now_us;
}

static void check_wait(struct node *n, uint64_t since_us, uint64_t most_us, const char *what)
{
    struct world *w = n->world;
    const struct group_kept *kept = kept_of(w);
    const uint64_t waited_us = w->sim.now_us - (since_us > kept->quiet_us ? since_us : kept->quiet_us);
    if (kept->quiet_us && kept->state == RUN_RUNNING && stays(n) && waited_us > most_us)
        world_fail(w, "progress: peer %u waited %.1f s for %s, although nothing was wrong", n->index,
                   (double)waited_us / 1e6, what);
}

void group_progress_ranked(struct node *n)
{
    struct programs *p = &kept_of(n->world)->programs[n->index];
    if (p->came_us) check_wait(n, p->came_us, RANK_US, "ranks");
    p->came_us = 0;
}

void group_progress_answered(struct node *n)
{
    const struct group_kept *kept = kept_of(n->world);
    const uint64_t called_us = kept->programs[n->index].called_us;
    check_wait(n, called_us, RESULT_US + (called_us < kept->slow_us ? TIMEOUT_US : 0), "a result");
}
