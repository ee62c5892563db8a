#include "sched/gpu_choice.h"

#include <sys/param.h>

#include "core/check.h"

#define GIB           (UINT64_C(1) << 30)
#define DESKTOP_BYTES (2 * GIB)

enum { UNLINKED = 1 << 24 };  // a distance that outweighs those of all pairs by PCI together

// As numbered in the header.
enum gpu_class { CLASS_FREE, CLASS_SHARED, CLASS_FILLED, CLASS_BOOKED_BY_OTHER, CLASS_BOOKED_HERE };

static uint64_t first_of(uint64_t set)
{
    return set & -set;
}

static const struct sched_gpu *first_gpu(const struct sched_gpus *host, uint64_t set)
{
    return &host->gpu[__builtin_ctzll(set)];
}

// ---- bookings and memory ----

bool sched_gpu_is_filled(uint64_t outside_bytes, uint64_t total_bytes)
{
    return outside_bytes > MIN(DESKTOP_BYTES, total_bytes / 4);
}

static uint64_t free_bytes(const struct sched_gpu *g)
{
    check(g->used_bytes <= g->total_bytes && g->reclaimable_bytes <= g->used_bytes);
    return g->total_bytes - g->used_bytes;
}

static enum gpu_class class_of(const struct sched_gpu *g)
{
    if (g->own_booking == SCHED_BOOKED_ALONE) return CLASS_BOOKED_HERE;
    if (g->other_booking == SCHED_BOOKED_ALONE) return CLASS_BOOKED_BY_OTHER;
    if (sched_gpu_is_filled(g->outside_bytes, g->total_bytes)) return CLASS_FILLED;
    if (g->own_booking || g->other_booking || g->workers) return CLASS_SHARED;
    return CLASS_FREE;
}

// The class is in the highest bits, and the order within it in the lower half. Memory counts in whole GiB, so that a
// small difference doesn't outweigh nearness.
static uint64_t cost_of(const struct sched_gpu *g)
{
    const enum gpu_class class = class_of(g);
    uint32_t order = 2 * g->workers + (g->other_booking != SCHED_UNBOOKED);
    if (class == CLASS_FILLED || class == CLASS_BOOKED_BY_OTHER) order = UINT32_MAX - (uint32_t)(free_bytes(g) / GIB);
    return (uint64_t) class << 33 | (uint64_t)g->is_spare << 32 | order;
}

static uint64_t find_cheapest(const struct sched_gpus *host, uint64_t set)
{
    uint64_t cheapest = 0, least = UINT64_MAX;
    for (; set; set &= set - 1) {
        const uint64_t cost = cost_of(first_gpu(host, set));
        if (cost > least) continue;
        if (cost < least) cheapest = 0;
        cheapest |= first_of(set);
        least = cost;
    }
    return cheapest;
}

uint64_t sched_gpus_suitable(const struct sched_gpus *host, struct sched_gpu_need need)
{
    uint64_t suitable = 0;
    if (!need.memory_bytes) return need.usable;
    for (uint64_t rest = need.usable; rest; rest &= rest - 1) {
        const struct sched_gpu *g = first_gpu(host, rest);
        const uint64_t bytes = free_bytes(g) + (need.counts_reclaimable ? g->reclaimable_bytes : 0);
        if (!g->other_booking && bytes >= need.memory_bytes) suitable |= first_of(rest);
    }
    return suitable;
}

bool sched_gpus_wait_for_outsiders(const struct sched_gpus *host, struct sched_gpu_need need)
{
    need.counts_reclaimable = true;
    return sched_gpus_count(sched_gpus_suitable(host, need)) < need.count;
}

uint64_t sched_gpus_contended(const struct sched_gpus *host, uint64_t set)
{
    uint64_t contended = 0;
    for (; set; set &= set - 1) {
        const struct sched_gpu *g = first_gpu(host, set);
        if (g->other_booking || sched_gpu_is_filled(g->outside_bytes, g->total_bytes)) contended |= first_of(set);
    }
    return contended;
}

uint64_t sched_gpus_large_enough(const struct sched_gpus *host, uint64_t set, uint64_t memory_bytes)
{
    uint64_t large = 0;
    for (; set; set &= set - 1)
        if (first_gpu(host, set)->total_bytes >= memory_bytes) large |= first_of(set);
    return large;
}

// ---- nearness ----

// The distance of their memory nodes counts first, then the number of bridges that they don't share.
static uint32_t gpu_distance(const struct sched_topology *t, const struct sched_pci *a, const struct sched_pci *b)
{
    uint32_t nodes = UINT8_MAX, shared = 0;
    if (a && b) {
        for (uint32_t i = 0; i < t->nodes_count; i++)
            for (uint32_t k = 0; a->nodes >> i & 1 && k < t->nodes_count; k++)
                if (b->nodes >> k & 1) nodes = MIN(nodes, t->distance[i][k]);
        while (shared < SCHED_MAX_BRIDGES && a->bridges[shared] && a->bridges[shared] == b->bridges[shared]) shared++;
    }
    return nodes * (SCHED_MAX_BRIDGES + 1) + SCHED_MAX_BRIDGES - shared;
}

// `a` and `b` are sets whose first GPUs count. Partitions of one card have the same place.
static bool are_linked(const struct sched_gpus *host, uint64_t a, uint64_t b)
{
    const struct sched_pci *from = first_gpu(host, a)->place, *to = first_gpu(host, b)->place;
    if (first_gpu(host, a)->linked & first_of(b)) return true;
    return from && to && (from == to || from->linked >> (to - host->topology->pci) & 1);
}

// The distances from each GPU of one set to each of another, without those below a bound.
struct distances {
    uint64_t sum, least;
    uint32_t nearest_pairs;
};

static struct distances measure_distances(const struct sched_gpus *host, uint64_t one, uint64_t other, uint64_t bound)
{
    struct distances d = {.least = UINT64_MAX};
    for (; one; one &= one - 1) {
        for (uint64_t rest = other; rest; rest &= rest - 1) {
            uint64_t distance = gpu_distance(host->topology, first_gpu(host, one)->place, first_gpu(host, rest)->place);
            if (!are_linked(host, one, rest)) distance += UNLINKED;
            if (distance < bound) continue;
            if (distance < d.least) d.nearest_pairs = 0;
            d.sum += distance;
            d.least = MIN(d.least, distance);
            d.nearest_pairs += distance == d.least;
        }
    }
    return d;
}

// The sum of the distances within the group.
static uint64_t measure_spread(const struct sched_gpus *host, uint64_t group)
{
    uint64_t spread = 0;
    for (; group; group &= group - 1) spread += measure_distances(host, first_of(group), group & (group - 1), 0).sum;
    return spread;
}

// Of two equally near groups, the better one leaves fewer neighbours among the candidates. The nearest count first.
static bool is_better(const struct sched_gpus *host, uint64_t a, uint64_t b, uint64_t candidates)
{
    const uint64_t spread_a = measure_spread(host, a), spread_b = measure_spread(host, b);
    if (spread_a != spread_b) return spread_a < spread_b;
    for (uint64_t bound = 0;;) {
        const struct distances from_a = measure_distances(host, a, candidates & ~a, bound);
        const struct distances from_b = measure_distances(host, b, candidates & ~b, bound);
        if (from_a.least != from_b.least) return from_a.least > from_b.least;
        if (from_a.nearest_pairs != from_b.nearest_pairs) return from_a.nearest_pairs < from_b.nearest_pairs;
        if (!from_a.nearest_pairs) return false;
        bound = from_a.least + 1;
    }
}

// Adds the nearest candidate to the group until it has `count` GPUs.
static uint64_t grow_group(const struct sched_gpus *host, uint64_t group, uint64_t candidates, uint32_t count)
{
    while (sched_gpus_count(group) < count) {
        uint64_t nearest = 0, least = UINT64_MAX;
        for (uint64_t rest = candidates & ~group; rest; rest &= rest - 1) {
            const uint64_t distance = measure_distances(host, group, first_of(rest), 0).sum;
            if (distance >= least) continue;
            least = distance;
            nearest = first_of(rest);
        }
        check(nearest);
        group |= nearest;
    }
    return group;
}

static uint64_t add_nearest(const struct sched_gpus *host, uint64_t chosen, uint64_t candidates, uint32_t count)
{
    uint64_t best = 0;
    for (uint64_t seeds = candidates; seeds; seeds &= seeds - 1) {
        const uint64_t group = grow_group(host, chosen | first_of(seeds), candidates, count);
        if (!best || is_better(host, group, best, candidates)) best = group;
    }
    return best;
}

// ---- the choice ----

static uint64_t choose_all(const struct sched_gpus *host, uint64_t suitable)
{
    uint64_t open = 0;
    for (uint64_t rest = suitable; rest; rest &= rest - 1)
        if (class_of(first_gpu(host, rest)) <= CLASS_SHARED) open |= first_of(rest);
    return open ? open : suitable;
}

uint64_t sched_gpus_choose(const struct sched_gpus *host, struct sched_gpu_need need)
{
    const uint64_t suitable = sched_gpus_suitable(host, need);
    if (need.count == SCHED_ALL) return choose_all(host, suitable);
    if (sched_gpus_count(suitable) < need.count) return 0;
    uint64_t chosen = 0;
    while (sched_gpus_count(chosen) < need.count) {
        const uint64_t equals = find_cheapest(host, suitable & ~chosen);
        if (sched_gpus_count(chosen | equals) > need.count) return add_nearest(host, chosen, equals, need.count);
        chosen |= equals;
    }
    return chosen;
}
