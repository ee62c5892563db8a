#include "arrays/spread.h"

#include <string.h>
#include <sys/param.h>

enum { WINDOW_RUNS = 6, FAILURES_MOST = 30 };
#define WINDOW_NS   1e8
#define MEETING_NS  1e5  // that a run of several holders costs beside round trips
#define RECRUIT_NS  3e8  // of a loop, before others are asked
#define PATIENCE_NS 2e9
#define WORTHWHILE  0.85  // of the present time

uint32_t spread_mask(const struct spread_plan *plan)
{
    uint32_t mask = 0;
    for (uint32_t i = 0; i < plan->count; i++) mask |= UINT32_C(1) << plan->holders[i];
    return mask;
}

double spread_share(const struct spread_plan *plan, uint32_t place)
{
    return plan->ends[place] - (place ? plan->ends[place - 1] : 0);
}

uint64_t spread_memory(const struct spread *s)
{
    uint64_t memory = 0;
    for (uint32_t h = 0; h < ARRAY_HOLDERS_MAX; h++) memory += s->holders[h].is_ready ? s->holders[h].memory : 0;
    return memory;
}

bool spread_fits(const struct spread *s, const struct spread_plan *plan, uint64_t bytes)
{
    for (uint32_t i = 0; i < plan->count; i++)
        if (spread_share(plan, i) * (double)bytes > (double)s->holders[plan->holders[i]].memory + 1) return false;
    return plan->count;
}

// ---- making plans ----

// Those of the present plan keep their order, and so their chunks. The others follow, the nearest first.
static struct spread_plan all_ready(const struct spread *s)
{
    struct spread_plan all = {0};
    for (uint32_t i = 0; i < s->plan.count; i++)
        if (s->holders[s->plan.holders[i]].is_ready) all.holders[all.count++] = s->plan.holders[i];
    for (;;) {
        const uint32_t taken = spread_mask(&all);
        const struct spread_holder *nearest = NULL;
        for (const struct spread_holder *h = s->holders; h < s->holders + ARRAY_HOLDERS_MAX; h++)
            if (h->is_ready && !(taken >> (h - s->holders) & 1) &&
                (!nearest || h->round_trip_ns < nearest->round_trip_ns))
                nearest = h;
        if (!nearest) return all;
        all.holders[all.count++] = (uint8_t)(nearest - s->holders);
    }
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

// By speed, or else by memory. False: neither fits.
static bool share_out(const struct spread *s, struct spread_plan *plan, uint64_t bytes)
{
    weigh(s, plan, false);
    if (!spread_fits(s, plan, bytes)) weigh(s, plan, true);
    return spread_fits(s, plan, bytes);
}

bool spread_least(const struct spread *s, uint64_t bytes, struct spread_plan *plan)
{
    const struct spread_plan all = all_ready(s);
    *plan = all;
    for (uint32_t i = 0; i < all.count && s->forced <= 1; i++) {
        plan->count = 1;
        plan->holders[0] = all.holders[i];
        if (share_out(s, plan, bytes)) return true;
    }
    *plan = all;
    for (plan->count = MIN(MAX(s->forced, 2), all.count); plan->count <= all.count; plan->count++)
        if (share_out(s, plan, bytes)) return true;
    return false;
}

void spread_adopt(struct spread *s, const struct spread_plan *plan)
{
    s->plan = *plan;
    s->window = (struct spread_window){0};
    s->windows = 0;
    s->is_beaten = false;
}

// ---- reviews ----

static double farthest_ns(const struct spread *s, const struct spread_plan *plan)
{
    double ns = 0;
    for (uint32_t i = 0; i < plan->count; i++) ns = MAX(ns, s->holders[plan->holders[i]].round_trip_ns);
    return ns;
}

// Several holders meet after each run, and one only when the caller waits.
static double waiting_ns(const struct spread *s, const struct spread_plan *plan)
{
    return plan->count > 1 ? s->window.runs * (2 * farthest_ns(s, plan) + MEETING_NS)
                           : s->window.waits * farthest_ns(s, plan);
}

static double computing_ns(const struct spread *s, const struct spread_plan *plan, double work)
{
    double ns = 0;
    for (uint32_t i = 0; i < plan->count; i++)
        ns = MAX(ns, work * spread_share(plan, i) / s->holders[plan->holders[i]].speed);
    return ns;
}

// The speeds keep their sum. Returns the window's work: its time at a speed of 1.
static double measure_speeds(struct spread *s)
{
    const struct spread_plan *plan = &s->plan;
    double speeds = 0, rates = 0, work = 0;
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
        work += took_ns * *speed;
    }
    return work;
}

// A checkpoint, the chunks that move, half as much again for the way back, and a run that may show it to be wrong.
static double change_ns(const struct spread *s, const struct spread_plan *to, struct spread_load load)
{
    double fetching = 0, moving = 0;
    for (uint32_t i = 0; i < s->plan.count; i++)
        fetching += spread_share(&s->plan, i) * (double)load.dirty_bytes / s->holders[s->plan.holders[i]].bytes_per_ns;
    for (uint32_t i = 0; i < to->count; i++) {
        const double begin = i ? to->ends[i - 1] : 0;
        const bool stays = i < s->plan.count && s->plan.holders[i] == to->holders[i];
        const double kept = stays ? MIN(to->ends[i], s->plan.ends[i]) - MAX(begin, i ? s->plan.ends[i - 1] : 0) : 0;
        moving += (to->ends[i] - begin - MAX(kept, 0)) * (double)load.bytes / s->holders[to->holders[i]].bytes_per_ns;
    }
    return 1.5 * (fetching + moving) + 8 * farthest_ns(s, to) + s->run_ns;
}

static double allowance_ns(const struct spread *s, uint64_t waiting)
{
    return (s->busy_ns + (double)waiting * s->run_ns) * SPREAD_PERCENT / 100 - s->spent_ns;
}

// Among each holder alone, and the first two, three ..
static bool find_better(const struct spread *s, struct spread_load load, double work, struct spread_plan *best)
{
    const struct spread_plan all = all_ready(s);
    // What the window took beyond this model: exchanges of data, and the like.
    const double rest_ns = MAX(s->window.wall_ns - computing_ns(s, &s->plan, work) - waiting_ns(s, &s->plan), 0);
    double best_ns = WORTHWHILE * (s->is_beaten ? MIN(s->window.alone_ns, s->window.wall_ns) : s->window.wall_ns);
    bool is_found = false;
    for (uint32_t k = 0; k + 1 < 2 * all.count; k++) {
        struct spread_plan plan = all;
        plan.count = k < all.count ? 1 : k - all.count + 2;
        if (plan.count == 1) plan.holders[0] = all.holders[k];
        if (!share_out(s, &plan, load.bytes)) continue;
        const double ns = computing_ns(s, &plan, work) + waiting_ns(s, &plan) + rest_ns;
        const double cost_ns = change_ns(s, &plan, load) * (double)(UINT32_C(1) << s->failures);
        if (ns >= best_ns || cost_ns > allowance_ns(s, load.waiting)) continue;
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

// One more run like these, and the way back, would cost more than is left.
static bool is_unaffordable(const struct spread *s, struct spread_load load)
{
    const struct spread_window *w = &s->window;
    return s->plan.count > 1 && w->wall_ns > w->alone_ns &&
           (w->wall_ns - w->alone_ns) * (w->runs + 1) / w->runs + change_ns(s, &s->plan, load) >
               allowance_ns(s, load.waiting);
}

// True: one holder would have been faster, twice in a row or by much. In a plan's first window chunks still move.
static bool is_beaten(struct spread *s, struct spread_load load, double work, struct spread_plan *alone)
{
    const struct spread_window *w = &s->window;
    if (s->plan.count == 1 || !spread_least(s, load.bytes, alone) || alone->count > 1) return false;
    const double alone_ns = MIN(w->alone_ns, work / s->holders[alone->holders[0]].speed) + waiting_ns(s, alone);
    const bool must_end = s->is_beaten || is_unaffordable(s, load);
    s->spent_ns += w->wall_ns - alone_ns;
    s->is_beaten = w->wall_ns > alone_ns && s->windows;
    return w->wall_ns > alone_ns && must_end;
}

bool spread_review(struct spread *s, struct spread_load load, struct spread_plan *plan)
{
    const struct spread_window *w = &s->window;
    if (s->forced) return s->plan.count < s->forced && spread_least(s, load.bytes, plan) && plan->count > s->plan.count;
    const bool is_long = w->wall_ns >= WINDOW_NS && (w->runs >= WINDOW_RUNS || w->wall_ns >= PATIENCE_NS);
    if (!w->runs || (!is_long && !is_unaffordable(s, load))) return false;
    const double work = measure_speeds(s);
    bool changes = is_beaten(s, load, work, plan);
    if (s->plan.count == 1 || s->windows) s->run_ns = w->wall_ns / w->runs;
    if (changes) spread_give_up(s, 0);
    if (!changes && (s->plan.count == 1 || s->windows)) changes = find_better(s, load, work, plan);
    s->window = (struct spread_window){0};
    s->windows++;
    return changes;
}

double spread_patience_ns(const struct spread *s, uint64_t bytes, double alone_ns)
{
    struct spread_plan alone;
    if (s->forced || s->plan.count < 2 || alone_ns <= 0 || !spread_least(s, bytes, &alone) || alone.count > 1) return 0;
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
