#include "sched/spread_ranges.h"

#include <float.h>
#include <sys/param.h>

#include "sched/spread_parts.h"

enum {
    UNIT_THREADS = 2048,  // that a GPU's multiprocessor runs at once, ..
    UNIT_BLOCKS = 32,     // .. in at most so many blocks
    WAVES_LEAST = 4,      // of each holder, in a launch that is cut
    GROWTH = 8,           // of a range over the blocks that were measured, and of a speed by one range
    ROUND_TRIPS = 4,      // that a range lasts at least, so that the next one comes in time
    EXCHANGE_RATIO = 25,  // of a range to its fixed cost, and of a long one to the round trip for others' bytes
    GRID_PART = 32,       // of the grid that a range has at most, since its blocks may cost far more than the last ones
    BRIEF_PART = 4,       // of the shortest range, below which that limit doesn't go
    RANGES_LEAST = 4,     // of the shortest kind, in a launch that is cut
    AGE_PART = 4,         // of the launch's age that a range may last, so that a new plan needn't wait long
    REST_PART = 4,        // of the remaining time, so that later ranges can make up for its errors
    TRAFFIC_RATIO = 4,    // of a launch's time to that of its bytes
    CHANGE_RATIO = 2,     // of the gain from a new plan to the time of the change
    HISTORY_PART = 4,     // of the time in ranges so far, for which later launches are expected to follow
    MINOR_PART = 16,      // of the plan's speed, below which a holder's long waves don't lengthen the ranges
    BISECTIONS = 48,
};
#define RANGE_LEAST_NS 2e7
#define RANGE_MOST_NS  1e9
#define PROBED_NS      2e6  // a launch that is shorter isn't probed further
#define TRUSTED_NS     4e7  // of a launch, before which the start of a kernel may hide its pace
#define RECALLED_NS    8e9  // the weight of earlier ranges in a holder's speed

static const struct spread_holder *holder_at(const struct spread *s, uint32_t place)
{
    return &s->holders[s->plan.holders[place]];
}

static uint32_t wave_blocks(const struct spread_holder *h, const struct spread_pace *pace)
{
    const uint32_t of_unit = MIN(UNIT_THREADS / MAX(pace->block_threads, 1), UNIT_BLOCKS);
    return MAX(h->has_gpu ? h->gpu_units * of_unit : h->cores, 1);
}

static double wave_ns(const struct spread_holder *h, const struct spread_pace *pace)
{
    return wave_blocks(h, pace) * pace->block_ns / h->speed;
}

static uint64_t plan_wave_blocks(const struct spread *s, const struct spread_pace *pace)
{
    uint64_t blocks = 0;
    for (uint32_t place = 0; place < s->plan.count; place++) blocks += wave_blocks(holder_at(s, place), pace);
    return blocks;
}

double spread_plan_speed(const struct spread *s)
{
    double speed = 0;
    for (uint32_t place = 0; place < s->plan.count; place++) speed += holder_at(s, place)->speed;
    return speed;
}

double spread_round_trip_ns(const struct spread *s)
{
    return spread_farthest_ns(s, &s->plan);
}

static double rest_ns(const struct spread *s, const struct spread_pace *pace)
{
    return pace->left * pace->block_ns / spread_plan_speed(s);
}

// ---- launches that are cut ----

static double shortest_range_ns(const struct spread *s, const struct spread_pace *pace)
{
    return MAX(MAX(RANGE_LEAST_NS, EXCHANGE_RATIO * pace->fixed_ns), ROUND_TRIPS * spread_round_trip_ns(s));
}

// A byte that another holder writes travels to it and back.
static double traffic_ns(const struct spread_holder *h, const struct spread_pace *pace)
{
    return 2 * pace->bytes / h->bytes_per_ns;
}

double spread_traffic_ns(const struct spread *s, const struct spread_pace *pace)
{
    double ns = 0;
    for (uint32_t place = 0; s->plan.count > 1 && place < s->plan.count; place++)
        ns = MAX(ns, traffic_ns(holder_at(s, place), pace));
    return ns;
}

// The time of all the launch's blocks on the plan.
static double launch_ns(const struct spread *s, const struct spread_pace *pace)
{
    return MAX(pace->blocks * pace->block_ns, pace->work_ns) / spread_plan_speed(s);
}

bool spread_has_waves(const struct spread *s, const struct spread_pace *pace)
{
    return pace->blocks >= WAVES_LEAST * plan_wave_blocks(s, pace);
}

static bool outweighs_traffic(const struct spread *s, const struct spread_pace *pace)
{
    return launch_ns(s, pace) >= TRAFFIC_RATIO * spread_traffic_ns(s, pace);
}

bool spread_pays_ranges(const struct spread *s, const struct spread_pace *pace)
{
    return launch_ns(s, pace) >= RANGES_LEAST * shortest_range_ns(s, pace) && outweighs_traffic(s, pace);
}

bool spread_fits_one_range(const struct spread *s, const struct spread_pace *pace)
{
    return launch_ns(s, pace) <= RANGE_MOST_NS;
}

// ---- the next range ----

bool spread_knows_pace(const struct spread *s, const struct spread_pace *pace)
{
    for (uint32_t place = 0; place < s->plan.count; place++)
        if (holder_at(s, place)->measured_ns <= 0) return false;
    return pace->block_ns > 0;
}

// A holder gets nothing of a range that is much shorter than its wave.
static double range_ns(const struct spread *s, const struct spread_pace *pace)
{
    if (!spread_knows_pace(s, pace)) return shortest_range_ns(s, pace);
    const double longest_ns = rest_ns(s, pace) / REST_PART, least_speed = spread_plan_speed(s) / MINOR_PART;
    double ns = MIN(pace->age_ns / AGE_PART, MAX(RANGE_MOST_NS, EXCHANGE_RATIO * spread_round_trip_ns(s)));
    for (uint32_t place = 0; place < s->plan.count; place++) {
        const struct spread_holder *h = holder_at(s, place);
        if (h->speed >= least_speed) ns = MAX(ns, wave_ns(h, pace));
    }
    return MAX(MIN(ns, longest_ns), shortest_range_ns(s, pace));
}

// A holder that has shown no speed gets one wave, since it may be a thousand times slower than the others.
static double timed_blocks(const struct spread *s, const struct spread_pace *pace)
{
    const double ns = range_ns(s, pace);
    double blocks = 0;
    for (uint32_t place = 0; place < s->plan.count; place++) {
        const struct spread_holder *h = holder_at(s, place);
        const double waves = h->measured_ns > 0 ? (double)(uint64_t)MIN(ns / wave_ns(h, pace) + 0.5, UINT32_MAX) : 1;
        blocks += waves * wave_blocks(h, pace);
    }
    return blocks;
}

// The first blocks of a picture or of a triangle may cost far less than the others, and so may a stretch of later ones.
uint32_t spread_next_range(const struct spread *s, const struct spread_pace *pace)
{
    const double least = (double)plan_wave_blocks(s, pace);
    if (pace->block_ns <= 0) return (uint32_t)MIN(least, pace->left);
    if (launch_ns(s, pace) < PROBED_NS + spread_round_trip_ns(s) + RANGES_LEAST * pace->fixed_ns ||
        !outweighs_traffic(s, pace))
        return pace->left;
    const double grown = pace->measured ? (double)GROWTH * pace->measured : pace->left;
    const double brief = shortest_range_ns(s, pace) / BRIEF_PART * spread_plan_speed(s) / pace->block_ns;
    const double most = MAX(MIN(grown, MAX((double)pace->blocks / GRID_PART, brief)), least);
    const double timed = timed_blocks(s, pace), blocks = MIN(timed > 0 ? timed : least, most);
    return 2.0 * pace->left <= 3 * blocks ? pace->left : (uint32_t)blocks;
}

// ---- its parts ----

struct division {
    const struct spread *s;
    const struct spread_pace *pace;
    uint32_t slice_blocks;
    bool limits_newcomers;   // to one wave, since others have shown their speed
    double longest_wave_ns;  // of a holder that takes part; the others would wait for a longer one
    struct spread_part *parts;
};

// The slices that a holder ends by that time. A part of a wave takes as long as a whole one.
static uint64_t slices_until(const struct division *d, uint32_t place, double end_ns)
{
    const struct spread_holder *h = holder_at(d->s, place);
    const double free_ns = MAX(end_ns - d->parts[place].backlog_ns, 0);
    if (d->limits_newcomers && h->measured_ns <= 0) return howmany(wave_blocks(h, d->pace), d->slice_blocks);
    const bool keeps_up = wave_ns(h, d->pace) <= d->longest_wave_ns;
    uint64_t waves = keeps_up ? (uint64_t)MIN(free_ns / wave_ns(h, d->pace), UINT32_MAX) : 0;
    // Cheap blocks on another holder may have made this one look too slow for any part, which nothing would correct.
    if (!waves && h->last_wave_ns > 0 && h->last_wave_ns <= MIN(free_ns, d->longest_wave_ns)) waves = 1;
    return waves * wave_blocks(h, d->pace) / d->slice_blocks;
}

static uint64_t all_slices_until(const struct division *d, double end_ns)
{
    uint64_t slices = 0;
    for (uint32_t place = 0; place < d->s->plan.count; place++) slices += slices_until(d, place, end_ns);
    return slices;
}

static void divide_by_shares(const struct spread *s, uint32_t slices, uint32_t slice_blocks, struct spread_part *parts)
{
    for (uint32_t place = 0, begin = 0, end; place < s->plan.count; place++, begin = end) {
        end = place + 1 < s->plan.count ? (uint32_t)(slices * s->plan.ends[place] + 0.5) : slices;
        parts[place].blocks = (end - begin) * slice_blocks;
    }
}

// Bisects the earliest time by which the holders can end all slices.
static void divide_by_time(const struct division *d, uint32_t slices)
{
    double early_ns = 0, late_ns = RANGE_LEAST_NS;
    while (all_slices_until(d, late_ns) < slices) late_ns *= 2;
    for (uint32_t k = 0; k < BISECTIONS; k++) {
        const double middle_ns = (early_ns + late_ns) / 2;
        if (all_slices_until(d, middle_ns) < slices)
            early_ns = middle_ns;
        else
            late_ns = middle_ns;
    }
    for (uint32_t place = 0; place < d->s->plan.count; place++) d->parts[place].blocks = 0;
    const double ends_ns[] = {early_ns, late_ns};
    for (uint32_t k = 0; k < 2; k++) {
        for (uint32_t place = 0; place < d->s->plan.count; place++) {
            const uint32_t has = d->parts[place].blocks / d->slice_blocks;
            const uint32_t more = (uint32_t)MIN(slices_until(d, place, ends_ns[k]) - has, slices);
            d->parts[place].blocks += more * d->slice_blocks;
            slices -= more;
        }
    }
}

static void divide_by_waves(const struct spread *s, const struct spread_pace *pace, uint32_t slices,
                            uint32_t slice_blocks, struct spread_part *parts)
{
    const uint64_t all = plan_wave_blocks(s, pace);
    uint64_t waves = 0;
    for (uint32_t place = 0, begin = 0, end; place < s->plan.count; place++, begin = end) {
        waves += wave_blocks(holder_at(s, place), pace);
        end = (uint32_t)(slices * waves / all);
        parts[place].blocks = (end - begin) * slice_blocks;
    }
}

void spread_divide_range(const struct spread *s, const struct spread_pace *pace, uint32_t slices, uint32_t slice_blocks,
                         struct spread_part *parts)
{
    struct division d = {.s = s, .pace = pace, .slice_blocks = slice_blocks, .parts = parts};
    double shortest_wave_ns = DBL_MAX;
    for (uint32_t place = 0; place < s->plan.count; place++) d.limits_newcomers |= holder_at(s, place)->measured_ns > 0;
    for (uint32_t place = 0; place < s->plan.count; place++)
        if (!d.limits_newcomers || holder_at(s, place)->measured_ns > 0)
            shortest_wave_ns = MIN(shortest_wave_ns, wave_ns(holder_at(s, place), pace));
    d.longest_wave_ns =
        1.5 * MAX((double)slices * slice_blocks * pace->block_ns / spread_plan_speed(s), shortest_wave_ns);
    if (pace->block_ns <= 0)
        divide_by_waves(s, pace, slices, slice_blocks, parts);
    else if (!outweighs_traffic(s, pace))
        divide_by_shares(s, slices, slice_blocks, parts);
    else
        divide_by_time(&d, slices);
}

// ---- measurements ----

// The time of a part's block, if the holder had been full all the time.
static double part_block_ns(const struct spread_holder *h, const struct spread_pace *pace,
                            const struct spread_part *part)
{
    return (part->took_ns + 1) / MAX(part->blocks, wave_blocks(h, pace));
}

// The cost of the range's blocks by the holders with known speeds, or else by all; 0: none of them had a part.
static double range_block_ns(const struct spread *s, const struct spread_pace *pace, const struct spread_part *parts,
                             bool needs_speed)
{
    double ns = 0, blocks = 0;
    for (uint32_t place = 0; place < s->plan.count; place++) {
        const struct spread_holder *h = holder_at(s, place);
        if (needs_speed && h->measured_ns <= 0) continue;
        ns += parts[place].blocks * part_block_ns(h, pace, &parts[place]) * h->speed;
        blocks += parts[place].blocks;
    }
    return blocks > 0 ? ns / blocks : 0;
}

// A part counts by its time. Too high a speed costs more than too low a one, so only growth is limited.
static void measure_speed(struct spread_holder *h, const struct spread_pace *pace, const struct spread_part *part)
{
    const double shown = MIN(pace->block_ns / part_block_ns(h, pace, part), GROWTH * h->speed);
    const double weight = (part->took_ns + 1) / (part->took_ns + 1 + h->measured_ns);
    h->speed += weight * (shown - h->speed);
    h->measured_ns = MIN(h->measured_ns + part->took_ns + 1, RECALLED_NS);
    h->last_wave_ns = part_block_ns(h, pace, part) * wave_blocks(h, pace);
}

double spread_measure_range(struct spread *s, struct spread_pace *pace, const struct spread_part *parts)
{
    const double known_ns = range_block_ns(s, pace, parts, true);
    uint32_t blocks = 0;
    double slowest_ns = 0;
    pace->block_ns = known_ns > 0 ? known_ns : range_block_ns(s, pace, parts, false);
    for (uint32_t place = 0; place < s->plan.count; place++) {
        if (parts[place].blocks) measure_speed(&s->holders[s->plan.holders[place]], pace, &parts[place]);
        blocks += parts[place].blocks;
        slowest_ns = MAX(slowest_ns, parts[place].took_ns);
    }
    pace->measured += MIN(blocks, UINT32_MAX - pace->measured);
    pace->work_ns += pace->block_ns * blocks;
    pace->age_ns += slowest_ns;
    s->ranged_ns += slowest_ns;
    return pace->block_ns * blocks;
}

// ---- more holders ----

static double expected_ns(const struct spread *s, const struct spread_pace *pace)
{
    return rest_ns(s, pace) + s->ranged_ns / HISTORY_PART;
}

static bool is_planned(const struct spread *s, uint32_t holder)
{
    for (uint32_t place = 0; place < s->plan.count; place++)
        if (s->plan.holders[place] == holder) return true;
    return false;
}

// Its link must carry the launch's bytes, and the longer ranges that its distance needs must fit the launch.
static bool can_help(const struct spread *s, const struct spread_pace *pace, const struct spread_holder *h)
{
    const double whole_ns = launch_ns(s, pace);
    const bool takes_tallies = (1 + SPREAD_TALLY_COPIES) * pace->tally_bytes <= (double)h->memory;
    if (pace->tally_bytes > 0 && !takes_tallies) return false;
    return TRAFFIC_RATIO * traffic_ns(h, pace) <= whole_ns && RANGES_LEAST * ROUND_TRIPS * h->round_trip_ns <= whole_ns;
}

bool spread_review_launch(const struct spread *s, const struct spread_pace *pace, struct spread_load load,
                          struct spread_plan *plan)
{
    if (s->forced || pace->age_ns < TRUSTED_NS) return false;
    const struct spread_plan all = spread_all_ready(s);
    const double speed = spread_plan_speed(s);
    double added = 0;
    plan->count = 0;
    for (uint32_t k = 0; k < all.count; k++) {
        const struct spread_holder *h = &s->holders[all.holders[k]];
        const bool is_new = !is_planned(s, all.holders[k]);
        if (is_new && !can_help(s, pace, h)) continue;
        if (!is_new && pace->needs_cores && h->has_gpu) return false;
        if (!is_new && TRAFFIC_RATIO * traffic_ns(h, pace) > launch_ns(s, pace)) return false;
        plan->holders[plan->count++] = all.holders[k];
        if (is_new) added += h->speed;
    }
    if (added <= 0 || !spread_share_out(s, plan, load.bytes)) return false;
    const double gain_ns = expected_ns(s, pace) * added / (speed + added);
    return gain_ns > CHANGE_RATIO * spread_change_ns(s, plan, load) + spread_stake_ns(s);
}

double spread_launch_reach_ns(const struct spread *s, const struct spread_pace *pace)
{
    if (s->forced || pace->age_ns < TRUSTED_NS || expected_ns(s, pace) < spread_stake_ns(s)) return 0;
    return can_help(s, pace, holder_at(s, 0)) ? launch_ns(s, pace) / (RANGES_LEAST * ROUND_TRIPS) : 0;
}
