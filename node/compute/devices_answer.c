#include "node/compute/devices.h"

#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "node/runtime.h"

enum { LOOK_MS = 10000 };

struct device *devices_called(struct devices *all, const char *name)
{
    for (uint32_t i = DEVICE_CPU + 1; i < all->count; i++)
        if (strcmp(all->device[i].name, name) == 0) return &all->device[i];
    return NULL;
}

uint64_t device_memory(const struct devices *all, const struct device *d)
{
    return d->number == SCHED_NO_LANE ? 0 : all->placement.lanes[d->number].memory_bytes;
}

// Of several free GPUs, the one with the most room. None is chosen before the processor has been measured.
struct device *devices_answer_on(struct devices *all, uint64_t bytes)
{
    const double processor = all->device[DEVICE_CPU].rates.gbytes_per_s;
    struct sched_gpu_need need = {.count = SCHED_ALL};
    for (uint32_t i = DEVICE_CPU + 1; i < all->count && processor > 0; i++) {
        struct device *d = &all->device[i];
        if (device_state(all, d) != DEVICE_UP || d->rates.gbytes_per_s <= processor || (d->wrong & HIP_USE_ANSWERS))
            continue;
        if (device_memory(all, d) >= bytes) need.usable |= UINT64_C(1) << (i - 1);
    }
    struct device *best = NULL;
    for (uint64_t chosen = gpu_bookings_choose(all, need); chosen; chosen &= chosen - 1) {
        struct device *d = &all->device[__builtin_ffsll((long long)chosen)];
        if (!best || device_memory(all, d) > device_memory(all, best)) best = d;
    }
    return best;
}

void devices_answer_with(struct devices *all, struct device *d, uint64_t bytes)
{
    if (d->answering_bytes == bytes) return;
    d->answering_bytes = bytes;
    devices_place(all);
}

// ---- the host's memory ----

// Memory that only this process has, excluding file pages.
static uint64_t own_memory(void)
{
    unsigned long long size, resident = 0, shared = 0;
    FILE *f = fopen("/proc/self/statm", "re");
    if (f && fscanf(f, "%llu %llu %llu", &size, &resident, &shared) != 3) resident = shared = 0;
    if (f) fclose(f);
    return resident > shared ? (resident - shared) * (uint64_t)sysconf(_SC_PAGESIZE) : 0;
}

void devices_look_at_memory(struct devices *all)
{
    if (all->spare.count && all->rt->now_ms < all->spare_ms) return;
    all->spare_ms = all->rt->now_ms + LOOK_MS;
    const uint64_t now = spare_now(""), own = own_memory();
    // Keys and values are a part of the lent memory, and would count twice.
    if (now != UINT64_MAX)
        spare_add(&all->spare, now + (own < all->texts_bytes ? own : all->texts_bytes), all->rt->now_ms);
}

uint64_t devices_lend(const struct devices *all)
{
    const uint64_t spare = spare_for_long(&all->spare), share = all->limits.share_percent;
    if (all->limits.memory_bytes || spare == UINT64_MAX) return all->memory_bytes;
    uint64_t part = spare / all->peers;
    if (part < SCHED_MEMORY_FLOOR) part = spare < SCHED_MEMORY_FLOOR ? spare : SCHED_MEMORY_FLOOR;
    return share ? part / 100 * share : part;
}
