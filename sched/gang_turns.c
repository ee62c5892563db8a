#include "sched/gang_turns.h"

#include <sys/param.h>

#include "core/check.h"

enum { SETTLE_MS = 5000 };  // For so long, a reading may show an ended job's memory as another program's.

struct units {
    uint64_t suitable, reachable, vacant, free;  // Each is a part of the one before.
};

void gang_turns_note_bookings(struct gang_host *h, const struct sched_gpus *gpus, uint64_t now_ms)
{
    const uint64_t held = gang_host_cards(h);
    h->unsettled = 0;
    for (uint32_t i = 0; i < SCHED_MAX_DEVICES; i++) {
        const bool is_booked = MAX(gpus->gpu[i].own_booking, gpus->gpu[i].other_booking) == SCHED_BOOKED_ALONE;
        if (is_booked || held >> i & 1) h->settled_ms[i] = now_ms + SETTLE_MS;
        if (now_ms < h->settled_ms[i]) h->unsettled |= UINT64_C(1) << i;
    }
}

// With --gpu-memory, a job takes a GPU that other programs use if they leave so much.
static bool has_memory(const struct sched_gpu *g, uint64_t wanted_bytes, uint64_t freed_bytes)
{
    if (wanted_bytes) return g->total_bytes - g->used_bytes + freed_bytes >= wanted_bytes;
    return !sched_gpu_is_filled(g->outside_bytes, g->total_bytes);
}

static struct units find_units(const struct gang_host *h, const struct gang_request *r, const struct sched_gpus *gpus,
                               uint64_t left)
{
    const uint64_t processors = left & GANG_PROCESSORS;
    if (!r->card_count) return (struct units){GANG_PROCESSORS, GANG_PROCESSORS, processors, processors};

    struct units units = {.suitable = sched_gpus_large_enough(gpus, r->usable & ~GANG_PROCESSORS, r->gpu_memory)};
    for (uint64_t rest = units.suitable; rest; rest &= rest - 1) {
        const struct sched_gpu *g = &gpus->gpu[__builtin_ctzll(rest)];
        const uint64_t unit = rest & -rest;
        const bool will_have_memory = h->unsettled & unit || has_memory(g, r->gpu_memory, g->reclaimable_bytes);
        if (g->keeps_model || g->other_booking == SCHED_BOOKED_SHARED || !will_have_memory) continue;
        units.reachable |= unit;

        const bool is_others_turn = g->other_turn_ms && g->other_turn_ms < r->created_ms;
        if (g->other_booking || is_others_turn || !(left & unit)) continue;
        units.vacant |= unit;
        if (has_memory(g, r->gpu_memory, 0)) units.free |= unit;
    }
    return units;
}

static uint32_t count_wanted(const struct gang_request *r)
{
    return MAX(r->card_count, 1);
}

static uint64_t choose_units(const struct sched_gpus *gpus, uint64_t set, uint32_t most)
{
    if (sched_gpus_count(set) <= most) return set;
    return sched_gpus_choose(gpus, (struct sched_gpu_need){.usable = set, .count = most});
}

static uint64_t choose_promised(const struct gang_request *r, const struct sched_gpus *gpus, struct units units)
{
    const uint32_t wanted = count_wanted(r);
    const bool can_start = r->suffices && sched_gpus_count(units.vacant) >= wanted;
    if (!r->reserves && !can_start) return 0;
    return choose_units(gpus, sched_gpus_count(units.free) >= wanted ? units.free : units.vacant, wanted);
}

uint64_t gang_turns_promised(const struct gang_host *h, const struct gang_claim *c, const struct sched_gpus *gpus,
                             uint64_t left)
{
    check(c->request.takes_turns && !c->is_held);
    return choose_promised(&c->request, gpus, find_units(h, &c->request, gpus, left));
}

uint64_t gang_turns_assess(const struct gang_host *h, struct gang_claim *c, const struct sched_gpus *gpus,
                           uint64_t left)
{
    const struct gang_request *r = &c->request;
    const struct units units = find_units(h, r, gpus, left);
    const uint32_t wanted = count_wanted(r), vacant = sched_gpus_count(units.vacant);
    check(r->takes_turns && !c->is_held);
    c->room = (struct gang_room){.free = sched_gpus_count(units.free),
                                 .reachable = sched_gpus_count(units.reachable),
                                 .suitable = sched_gpus_count(units.suitable)};
    c->waits_for_outsiders = c->room.reachable < wanted;

    // Another peer would give a GPU that it frees to its own next job, so it must know beforehand.
    const bool gets_next_unit = r->reserves ? vacant < wanted : r->suffices && vacant + 1 == wanted;
    c->awaited = choose_promised(r, gpus, units);
    if (gets_next_unit) c->awaited |= units.reachable & ~units.vacant;
    if (c->waits_for_outsiders) c->awaited = 0;
    return c->room.free >= wanted ? choose_units(gpus, units.free, wanted) : 0;
}

uint64_t gang_turns_first(const struct gang_host *h, uint32_t gpu)
{
    for (const struct gang_claim *c = h->claims; c < h->claims + h->count; c++)
        if (!c->is_held && c->awaited >> gpu & 1) return MAX(c->request.created_ms, 1);
    return 0;
}
