#include "sched/spread.h"

#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "sched/spread_parts.h"

enum { WINDOW_RUNS = 6, FAILURES_MOST = 30, CHILDREN_MOST = 16 };
#define WINDOW_NS   1e8
#define PAUSE_NS    3e8  // for which another program may hold up a holder, without ending a plan
#define MEETING_NS  1e5  // that a run of several holders costs beside round trips
#define RECRUIT_NS  3e8  // of a loop, before others are asked
#define PATIENCE_NS 2e9
#define WORTHWHILE  0.85  // of the present time

double spread_share(const struct spread_plan *plan, uint32_t place)
{
    return plan->ends[place] - (place ? plan->ends[place - 1] : 0);
}

uint64_t spread_memory(const struct spread *s)
{
    uint64_t memory = 0;
    for (uint32_t h = 0; h < s->count; h++) memory += s->holders[h].is_ready ? s->holders[h].memory : 0;
    return memory;
}

bool spread_fits(const struct spread *s, const struct spread_plan *plan, uint64_t bytes)
{
    for (uint32_t i = 0; i < plan->count; i++)
        if (spread_share(plan, i) * (double)bytes > (double)s->holders[plan->holders[i]].memory + 1) return false;
    return plan->count;
}

// ---- making plans ----

struct candidate {
    double keys[3];  // the best one in its site, the best one on its host, and its own
    uint16_t holder;
};

static int by_keys(const void *a, const void *b)
{
    const double *x = ((const struct candidate *)a)->keys, *y = ((const struct candidate *)b)->keys;
    const int k = x[0] != y[0] ? 0 : x[1] != y[1] ? 1 : 2;
    return (x[k] > y[k]) - (x[k] < y[k]);
}

// Those of the present plan come first, and then the nearest. Each brings along the others of its host and site.
struct spread_plan spread_all_ready(const struct spread *s)
{
    struct candidate ready[SPREAD_CANDIDATES_MAX];
    struct spread_plan all = {0};
    uint32_t count = 0;
    for (uint32_t h = 0; h < s->count; h++) {
        double key = s->holders[h].round_trip_ns + (double)h / SPREAD_CANDIDATES_MAX;  // no two are equal
        for (uint32_t i = 0; i < s->plan.count; i++)
            if (s->plan.holders[i] == h) key = (double)i - ARRAY_HOLDERS_MAX;
        if (s->holders[h].is_ready) ready[count++] = (struct candidate){{key, key, key}, (uint16_t)h};
    }
    for (struct candidate *c = ready; c < ready + count; c++) {
        for (const struct candidate *other = ready; other < ready + count; other++) {
            const struct spread_holder *a = &s->holders[c->holder], *b = &s->holders[other->holder];
            if (a->site == b->site) c->keys[0] = MIN(c->keys[0], other->keys[2]);
            if (a->host && a->host == b->host) c->keys[1] = MIN(c->keys[1], other->keys[2]);
        }
    }
    qsort(ready, count, sizeof *ready, by_keys);
    for (; all.count < MIN(count, ARRAY_HOLDERS_MAX); all.count++) all.holders[all.count] = ready[all.count].holder;
    return all;
}

static void weigh(const struct spread *s, struct spread_plan *plan, bool by_memory)
{
    double sum = 0;
    for (uint32_t i = 0; i < plan->count; i++) {
        const struct spread_holder *h = &s->holders[plan->holders[i]];
        plan->ends[i] = sum += by_memory ? (double)h->memory + 1e-3 : s->forced ? 1 : h->speed;
    }
    for (uint32_t i = 0; i < plan->count; i++) plan->ends[i] /= sum;
}

bool spread_share_out(const struct spread *s, struct spread_plan *plan, uint64_t bytes)
{
    weigh(s, plan, false);
    if (!spread_fits(s, plan, bytes)) weigh(s, plan, true);
    return spread_fits(s, plan, bytes);
}

bool spread_least(const struct spread *s, uint64_t bytes, struct spread_plan *plan)
{
    const struct spread_plan all = spread_all_ready(s);
    *plan = all;
    for (uint32_t i = 0; i < all.count && s->forced <= 1; i++) {
        plan->count = 1;
        plan->holders[0] = all.holders[i];
        if (spread_share_out(s, plan, bytes)) return true;
    }
    *plan = all;
    for (plan->count = MIN(MAX(s->forced, 2), all.count); plan->count <= all.count; plan->count++)
        if (spread_share_out(s, plan, bytes)) return true;
    return false;
}

void spread_adopt(struct spread *s, const struct spread_plan *plan)
{
    s->plan = *plan;
    s->window = (struct spread_window){0};
    s->behind_ns = 0;
}

// ---- reviews ----

double spread_farthest_ns(const struct spread *s, const struct spread_plan *plan)
{
    double ns = 0;
    for (uint32_t i = 0; i < plan->count; i++) ns = MAX(ns, s->holders[plan->holders[i]].round_trip_ns);
    return ns;
}

double spread_distance_ns(const struct spread_holder *a, const struct spread_holder *b)
{
    const bool share_host = a->host && a->host == b->host;
    const double least_ns = MAX(a->round_trip_ns, b->round_trip_ns) - MIN(a->round_trip_ns, b->round_trip_ns);
    return share_host ? 0 : a->site == b->site ? least_ns : MAX(a->round_trip_ns, b->round_trip_ns);
}

// Neighbours exchange borders for each run. The caller takes part only when it waits for a result.
static double waiting_ns(const struct spread *s, const struct spread_plan *plan)
{
    double exchange_ns = 0;
    for (uint32_t i = 1; i < plan->count; i++)
        exchange_ns = MAX(exchange_ns, MEETING_NS + spread_distance_ns(&s->holders[plan->holders[i - 1]],
                                                                       &s->holders[plan->holders[i]]));
    return s->window.runs * exchange_ns + s->window.waits * spread_farthest_ns(s, plan);
}

static double computing_ns(const struct spread *s, const struct spread_plan *plan, double work)
{
    double ns = 0;
    for (uint32_t i = 0; i < plan->count; i++)
        ns = MAX(ns, work * spread_share(plan, i) / s->holders[plan->holders[i]].speed);
    return ns;
}

// The window's time at a speed of 1.
static double work_ns(const struct spread *s)
{
    double ns = 0;
    for (const uint16_t *h = s->plan.holders; h < s->plan.holders + s->plan.count; h++)
        ns += s->window.took_ns[*h] * s->holders[*h].speed;
    return ns;
}

// The speeds keep their sum.
static void measure_speeds(struct spread *s)
{
    const struct spread_plan *plan = &s->plan;
    double speeds = 0, rates = 0;
    bool have_all_run = true;
    for (uint32_t i = 0; i < plan->count; i++) {
        have_all_run &= s->window.took_ns[plan->holders[i]] > 0;
        speeds += s->holders[plan->holders[i]].speed;
        rates += spread_share(plan, i) / (s->window.took_ns[plan->holders[i]] + 1);
    }
    for (uint32_t i = 0; i < plan->count; i++) {
        double *speed = &s->holders[plan->holders[i]].speed;
        const double took_ns = s->window.took_ns[plan->holders[i]] + 1;
        if (have_all_run) *speed = (*speed + speeds * spread_share(plan, i) / took_ns / rates) / 2;
    }
}

double spread_change_ns(const struct spread *s, const struct spread_plan *to, struct spread_load load)
{
    double ns = 4 * spread_farthest_ns(s, to);
    for (uint32_t i = 0; i < s->plan.count; i++)
        ns += spread_share(&s->plan, i) * (double)load.dirty_bytes / s->holders[s->plan.holders[i]].bytes_per_ns;
    for (uint32_t i = 0; i < to->count; i++)
        ns += spread_share(to, i) * (double)load.bytes / s->holders[to->holders[i]].bytes_per_ns;
    return ns;
}

double spread_stake_ns(const struct spread *s)
{
    return PAUSE_NS * (double)(UINT32_C(1) << s->failures);
}

static double allowance_ns(const struct spread *s, uint64_t waiting)
{
    return (s->busy_ns + (double)waiting * s->run_ns) * SPREAD_PERCENT / 100 - s->spent_ns;
}

// Among each holder alone, and the first two, three ..
static bool find_better(const struct spread *s, struct spread_load load, struct spread_plan *best)
{
    const struct spread_plan all = spread_all_ready(s);
    const double work = work_ns(s);
    // What the window took beyond this model: exchanges of data, and the like.
    const double rest_ns = MAX(s->window.wall_ns - computing_ns(s, &s->plan, work) - waiting_ns(s, &s->plan), 0);
    double best_ns = WORTHWHILE * s->window.wall_ns;
    bool is_found = false;
    for (uint32_t k = 0; k + 1 < 2 * all.count; k++) {
        struct spread_plan plan = all;
        plan.count = k < all.count ? 1 : k - all.count + 2;
        if (plan.count == 1) plan.holders[0] = all.holders[k];
        if (!spread_share_out(s, &plan, load.bytes)) continue;
        const double ns = computing_ns(s, &plan, work) + waiting_ns(s, &plan) + rest_ns;
        // If it fails: the way there and back, the stake, and the run that exceeds that.
        const double risk_ns = 2 * spread_change_ns(s, &plan, load) + spread_stake_ns(s) + 2 * s->run_ns;
        if (ns >= best_ns || risk_ns > allowance_ns(s, load.waiting)) continue;
        *best = plan;
        best_ns = ns;
        is_found = true;
    }
    return is_found;
}

void spread_give_up(struct spread *s, double lost_ns)
{
    s->spent_ns += lost_ns;
    s->failures = MIN(s->failures + 1, FAILURES_MOST);
}

// The first holder of the plan that has the memory for all arrays; false: there is none.
static bool find_single(const struct spread *s, uint64_t bytes, struct spread_plan *alone)
{
    alone->count = 1;
    alone->ends[0] = 1;
    for (uint32_t i = 0; i < s->plan.count; i++) {
        alone->holders[0] = s->plan.holders[i];
        if (spread_fits(s, alone, bytes)) return true;
    }
    return false;
}

// By how much the window took longer than on the holder `alone`; 0 if the arrays need several.
static double lost_ns(const struct spread *s, struct spread_load load, struct spread_plan *alone)
{
    const struct spread_window *w = &s->window;
    if (s->plan.count == 1 || !find_single(s, load.bytes, alone)) return 0;
    return w->wall_ns - MIN(w->alone_ns, work_ns(s) / s->holders[alone->holders[0]].speed) - waiting_ns(s, alone);
}

// Shares that are changed for a pause would have to be changed back, so several holders are watched for longer.
static bool is_window_long(const struct spread *s, struct spread_load load)
{
    const struct spread_window *w = &s->window;
    const double least_ns = s->plan.count > 1 ? 4 * (PAUSE_NS + spread_change_ns(s, &s->plan, load)) : WINDOW_NS;
    return w->wall_ns >= least_ns && (w->runs >= WINDOW_RUNS || w->wall_ns >= PATIENCE_NS);
}

bool spread_review(struct spread *s, struct spread_load load, struct spread_plan *plan)
{
    const struct spread_window *w = &s->window;
    uint32_t ready = 0;
    for (uint32_t h = 0; s->plan.count < s->forced && h < s->count; h++) ready += s->holders[h].is_ready;
    if (s->forced) return ready > s->plan.count && spread_least(s, load.bytes, plan) && plan->count > s->plan.count;
    if (!w->runs) return false;
    const double lost = lost_ns(s, load, plan);
    const bool is_beaten = lost > 0 && s->behind_ns + lost > spread_stake_ns(s);
    if (!is_beaten && (load.is_within_launch || !is_window_long(s, load))) return false;
    measure_speeds(s);
    s->spent_ns += lost;
    s->behind_ns = MAX(s->behind_ns + lost, 0);
    // It rises slowly, since the allowance multiplies it by all waiting operations.
    const double mean_ns = w->wall_ns / w->runs;
    s->run_ns = s->run_ns > 0 ? MIN(mean_ns, (7 * s->run_ns + mean_ns) / 8) : mean_ns;
    if (is_beaten) spread_give_up(s, 0);
    const bool changes = is_beaten || find_better(s, load, plan);
    s->window = (struct spread_window){0};
    return changes;
}

double spread_patience_ns(const struct spread *s, uint64_t bytes, double alone_ns)
{
    struct spread_plan alone;
    if (s->forced || s->plan.count < 2 || alone_ns <= 0 || !find_single(s, bytes, &alone)) return 0;
    return 4 * alone_ns + MAX(PATIENCE_NS, s->busy_ns * SPREAD_PERCENT / 200);
}

double spread_reach_ns(const struct spread *s, struct spread_load load)
{
    const double known_ns = s->busy_ns + (double)load.waiting * s->run_ns;
    if (s->forced) return s->plan.count < s->forced ? 1e18 : 0;
    return known_ns < RECRUIT_NS * (double)(UINT32_C(1) << s->failures)
               ? 0
               : MAX(s->run_ns * WORTHWHILE - MEETING_NS, 0) / 2;
}

// ---- the tree ----

void spread_seat_holders(const struct spread *s, uint64_t callers_site, struct spread_seat seats[ARRAY_HOLDERS_MAX])
{
    const struct spread_plan *plan = &s->plan;
    for (uint32_t head = 0, end; head < plan->count; head = end) {
        const uint64_t site = s->holders[plan->holders[head]].site;
        for (end = head; end < plan->count && s->holders[plan->holders[end]].site == site;) end++;
        const bool is_star = site == callers_site && end - head <= CHILDREN_MOST;
        seats[head] = (struct spread_seat){0, true};
        for (uint32_t place = head + 1; place < end; place++)
            seats[place] = (struct spread_seat){(uint16_t)(head + (place - head - 1) / CHILDREN_MOST), is_star};
    }
}
