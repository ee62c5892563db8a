#include "hip/arrays/leader/plan.h"

#include <stdlib.h>
#include <sys/param.h>

#include "hip/arrays/leader/directory.h"
#include "hip/arrays/leader/log.h"
#include "hip/arrays/leader/ranges.h"
#include "hip/arrays/leader/steps.h"
#include "core/check.h"

struct leader_plan {
    struct spread spread;
    struct array_shares shares;
    struct spread_plan coming;
    uint64_t memory, largest_memory;  // of the holders that are ready
    uint64_t changed_ns;              // when a change began, after which no run has finished yet; or 0
    uint64_t ranged_ns;               // when the last range finished
    bool is_changing, is_return;
    bool awaits_more;     // a forced plan waits for its holders
    bool has_progressed;  // since the last review
    bool has_gpus;
};

struct leader_plan *leader_plan_new(void)
{
    return calloc(1, sizeof(struct leader_plan));
}

static struct spread_load load_of(const struct leader *l)
{
    return (struct spread_load){leader_open_bytes(l), leader_unsaved_bytes(l), leader_log_waiting(l),
                                leader_is_within_launch(l)};
}

// ---- candidates ----

void leader_force_holders(struct leader *l, uint32_t count, bool waits)
{
    l->plan->spread.forced = count;
    l->plan->awaits_more = waits;
}

void leader_settle(struct leader *l)
{
    l->plan->awaits_more = false;
}

bool leader_awaits_holders(const struct leader *l)
{
    return l->plan->awaits_more;
}

void leader_set_candidate(struct leader *l, uint32_t rank, struct spread_holder facts)
{
    l->plan->spread.holders[rank] = facts;
}

void leader_set_ready(struct leader *l, uint32_t rank, bool is_ready)
{
    struct spread *s = &l->plan->spread;
    s->count = l->rank_count;
    if (s->holders[rank].is_ready == is_ready) return;
    s->holders[rank].is_ready = is_ready;
    l->plan->memory = spread_memory(s);
    l->plan->largest_memory = 0;
    for (const struct spread_holder *h = s->holders; h < s->holders + s->count; h++)
        if (h->is_ready) l->plan->largest_memory = MAX(l->plan->largest_memory, h->memory);
}

const struct spread *leader_spread(const struct leader *l)
{
    return &l->plan->spread;
}

uint64_t leader_lent_memory(const struct leader *l)
{
    return l->plan->memory;
}

uint64_t leader_largest_memory(const struct leader *l)
{
    return l->plan->largest_memory;
}

double leader_reach_ns(const struct leader *l)
{
    struct spread_pace pace;
    if (!leader_log_pending(l)) return 0;
    const double by_launch_ns = leader_find_pace(l, &pace) ? spread_launch_reach_ns(&l->plan->spread, &pace) : 0;
    return MAX(spread_reach_ns(&l->plan->spread, load_of(l)), by_launch_ns);
}

bool leader_plan_without(struct leader *l, const bool *is_excluded, uint64_t bytes, struct spread_plan *plan)
{
    struct spread *s = &l->plan->spread;
    bool was_ready[WARM_RANKS_MAX] = {0};
    for (uint32_t rank = 0; rank < s->count; rank++) {
        was_ready[rank] = s->holders[rank].is_ready;
        s->holders[rank].is_ready &= !is_excluded[rank];
    }
    const bool is_found = spread_least(s, bytes, plan);
    for (uint32_t rank = 0; rank < s->count; rank++) s->holders[rank].is_ready = was_ready[rank];
    return is_found;
}

// ---- the present plan ----

uint32_t leader_places(const struct leader *l)
{
    return l->plan->shares.count;
}

const struct array_shares *leader_shares(const struct leader *l)
{
    return &l->plan->shares;
}

bool leader_has_gpus(const struct leader *l)
{
    return l->plan->has_gpus;
}

uint32_t leader_rank_at(const struct leader *l, uint32_t place)
{
    return l->plan->spread.plan.holders[place];
}

const struct spread_holder *leader_facts_at(const struct leader *l, uint32_t place)
{
    return &l->plan->spread.holders[leader_rank_at(l, place)];
}

bool leader_has_plan(struct leader *l)
{
    struct leader_plan *p = l->plan;
    l->needed = leader_open_bytes(l);
    if (spread_fits(&p->spread, &p->spread.plan, l->needed)) return !l->unsynced;
    const bool is_found = spread_least(&p->spread, l->needed, &p->coming);
    p->is_changing = is_found && !(p->awaits_more && p->coming.count < p->spread.forced);
    if (!is_found) l->lack = LACKS_MEMORY;
    return false;
}

// ---- changes ----

const struct spread_plan *leader_coming_plan(const struct leader *l)
{
    return l->plan->is_changing ? &l->plan->coming : NULL;
}

void leader_propose_plan(struct leader *l, const struct spread_plan *plan, bool is_return)
{
    l->plan->coming = *plan;
    l->plan->is_changing = true;
    l->plan->is_return = is_return;
}

void leader_replan(struct leader *l)
{
    leader_propose_plan(l, &l->plan->spread.plan, l->plan->is_return);
}

void leader_review_plan(struct leader *l)
{
    struct leader_plan *p = l->plan;
    struct spread_pace pace;
    const bool may_change = !p->is_changing && p->shares.count && !leader_is_midway(l);
    if (may_change && p->has_progressed) p->is_changing = spread_review(&p->spread, load_of(l), &p->coming);
    // After a loss the plan is the least one, which shouldn't repeat the ranges of many holders.
    const bool has_news = p->has_progressed || !leader_log_flight(l).count;
    if (may_change && !p->is_changing && has_news && leader_find_pace(l, &pace))
        p->is_changing = spread_review_launch(&p->spread, &pace, load_of(l), &p->coming);
    p->has_progressed = false;
}

bool leader_time_change(struct leader *l)
{
    struct leader_plan *p = l->plan;
    const bool is_change = p->shares.count && !p->is_return;
    if (is_change && !p->changed_ns) p->changed_ns = l->now_ns;
    return is_change;
}

void leader_forget_change(struct leader *l)
{
    l->plan->changed_ns = 0;
}

static bool is_coming_ready(const struct leader_plan *p)
{
    for (uint32_t place = 0; place < p->coming.count; place++)
        if (!p->spread.holders[p->coming.holders[place]].is_ready) return false;
    return p->coming.count > 0;
}

bool leader_confirm_plan(struct leader *l)
{
    l->plan->is_changing = l->plan->is_return = false;
    return is_coming_ready(l->plan);
}

void leader_drop_plan(struct leader *l)
{
    struct leader_plan *p = l->plan;
    p->shares.count = 0;
    p->is_changing = p->is_return = false;
    spread_adopt(&p->spread, &(struct spread_plan){0});
}

void leader_adopt_plan(struct leader *l)
{
    struct leader_plan *p = l->plan;
    spread_adopt(&p->spread, &p->coming);
    p->shares.count = p->coming.count;
    p->has_gpus = p->awaits_more = false;
    for (uint32_t place = 0; place < p->shares.count; place++) {
        p->shares.ends[place] = (uint32_t)(p->coming.ends[place] * (1 << ARRAY_SHARE_BITS) + 0.5);
        p->has_gpus |= leader_facts_at(l, place)->has_gpu;
    }
    check(is_coming_ready(p) && p->shares.ends[p->shares.count - 1] == 1u << ARRAY_SHARE_BITS);  // the invariant
}

void leader_give_up_plan(struct leader *l, uint64_t lost_ns)
{
    spread_give_up(&l->plan->spread, (double)lost_ns);
}

// ---- measurements ----

void leader_measure_wall(struct leader *l, uint64_t ns)
{
    l->plan->spread.window.wall_ns += (double)ns;
    l->plan->spread.busy_ns += (double)ns;
}

void leader_measure_holder(struct leader *l, uint32_t rank, double ns)
{
    l->plan->spread.window.took_ns[rank] += ns;
}

void leader_measure_run(struct leader *l, double alone_ns)
{
    l->plan->spread.window.runs++;
    l->plan->spread.window.alone_ns += alone_ns;
}

// The window gets the times that the plan's own shares would have taken. One holder's loop is judged by whole launches.
// Checkpoints count, too: without bytes, one is being made nearly all the time.
void leader_measure_range(struct leader *l, struct spread_pace *pace, const struct spread_part *parts, bool is_last)
{
    struct spread *s = &l->plan->spread;
    const double work_ns = spread_measure_range(s, pace, parts);
    const uint64_t began_ns = MAX(leader_progress_ns(l), l->plan->ranged_ns);
    l->plan->ranged_ns = l->now_ns;
    if (!leader_has_loaded(l)) return;
    leader_measure_wall(l, l->now_ns - began_ns);
    for (uint32_t place = 0; place < s->plan.count; place++)
        leader_measure_holder(l, leader_rank_at(l, place),
                              work_ns * spread_share(&s->plan, place) / leader_facts_at(l, place)->speed);
    s->window.alone_ns += work_ns / leader_facts_at(l, 0)->speed;
    s->window.runs += is_last || s->plan.count > 1;
}

void leader_measure_wait(struct leader *l)
{
    l->plan->spread.window.waits++;
}

void leader_measure_links(struct leader *l, double factor)
{
    for (uint32_t place = 0; place < leader_places(l); place++)
        l->plan->spread.holders[leader_rank_at(l, place)].bytes_per_ns *= factor;
}

void leader_measure_progress(struct leader *l)
{
    struct leader_plan *p = l->plan;
    if (p->changed_ns) p->spread.spent_ns += (double)(l->now_ns - p->changed_ns);
    p->changed_ns = 0;
    p->has_progressed = true;
}
