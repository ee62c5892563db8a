#include "node/compute/gpu_bookings.h"

#include <stdlib.h>
#include <sys/param.h>

#include "core/check.h"
#include "core/system_root.h"
#include "node/compute/devices.h"
#include "node/compute/gpu_readings.h"
#include "node/look/work_list.h"
#include "node/runtime.h"

enum { SETTLE_MS = 4000 };  // twice the age that a reading may have

static uint32_t count_gpus(const struct devices *all)
{
    return all->count + all->foreign_count - 1;
}

static uint32_t index_of(const struct device *d)
{
    check(d > d->all->device && d <= d->all->device + count_gpus(d->all));
    return (uint32_t)(d - d->all->device) - 1;
}

// ---- bookings ----

struct gpu_holder gpu_bookings_holder(const struct device *d)
{
    const struct gpu_holder *program = &d->all->bookings.programs[index_of(d)];
    if (program->booking) return *program;
    if (d->current && !hash_is_zero(&d->current->subject)) {
        const enum work_item_kind kind = d->current->kind == SCHED_CLASS_LENT ? WORK_OF_TASK : WORK_OF_RUN;
        return (struct gpu_holder){.booking = SCHED_BOOKED_SHARED, .kind = kind, .id = d->current->subject};
    }
    // A trainer's weights stay between its rounds. The device's thread owns `compute` only while it has a job.
    const bool keeps_weights = !d->current && d->compute.awaits_next_round && d->all->rt->now_ms < d->release_ms;
    if (keeps_weights) return (struct gpu_holder){.booking = SCHED_BOOKED_SHARED, .kind = WORK_OF_RUN};
    return (struct gpu_holder){.booking = d->answering_bytes ? SCHED_BOOKED_SHARED : SCHED_UNBOOKED};
}

enum sched_booking gpu_bookings_of_others(const struct device *d)
{
    return d->all->bookings.locks.gpu[index_of(d)].other;
}

// A test's imitation of a machine has its own bookings.
const char *gpu_bookings_folder(void)
{
    const char *root = system_root();
    return root[0] ? root : SCHED_GPU_LOCKS_FOLDER;
}

const char *gpu_bookings_address(const struct device *d)
{
    return d->facts.pci[0] ? hip_facts_id(&d->facts) : d->name;
}

static void update_locks(struct devices *all)
{
    struct sched_gpu_locks *locks = &all->bookings.locks;
    for (uint32_t i = 0; i < count_gpus(all); i++) {
        const struct device *d = &all->device[i + 1];
        if (i == locks->count) sched_gpu_locks_add(locks, gpu_bookings_folder(), gpu_bookings_address(d));
        sched_gpu_locks_set(locks, i, gpu_bookings_holder(d).booking);
    }
}

void gpu_bookings_set_programs(struct devices *all, const struct gpu_holder programs[SCHED_MAX_DEVICES])
{
    struct gpu_bookings *b = &all->bookings;
    for (uint32_t i = 0; i < count_gpus(all); i++) {
        if (b->programs[i].booking) b->settled_ms[i] = all->rt->now_ms + SETTLE_MS;
        b->programs[i] = programs[i];
    }
    update_locks(all);
}

void gpu_bookings_refresh(struct devices *all)
{
    update_locks(all);
    sched_gpu_locks_look(&all->bookings.locks);
}

// ---- the view ----

static void add_reading(const struct device *d, struct sched_gpu *g)
{
    const struct gpu_bookings *b = &d->all->bookings;
    const struct gpu_reading reading = gpu_readings_latest(d);
    // An integrated GPU's reading covers only its small reserve, and not the host's memory that it computes in.
    if (reading.total_bytes == GPU_UNKNOWN || d->facts.shares_memory) return;
    g->total_bytes = reading.total_bytes;
    g->used_bytes = MIN(reading.used_bytes, g->total_bytes);
    if (reading.other_bytes != GPU_UNKNOWN) g->outside_bytes = MIN(reading.other_bytes, g->used_bytes);

    const bool shows_program = b->programs[index_of(d)].booking || d->all->rt->now_ms < b->settled_ms[index_of(d)];
    const uint64_t lasting_bytes = MIN(g->outside_bytes + d->answering_bytes, g->used_bytes);
    if (shows_program) g->reclaimable_bytes = g->used_bytes - lasting_bytes;
}

void gpu_bookings_view(const struct devices *all, struct sched_gpus *out)
{
    const uint64_t spare = devices_spare_gpus(all);
    *out = (struct sched_gpus){.topology = all->topology};
    for (uint32_t i = 0; i < count_gpus(all); i++) {
        const struct device *d = &all->device[i + 1];
        out->gpu[i] = (struct sched_gpu){.place = sched_topology_pci(all->topology, d->facts.pci),
                                         .linked = d->linked,
                                         .is_spare = spare >> i & 1,
                                         .own_booking = gpu_bookings_holder(d).booking,
                                         .other_booking = gpu_bookings_of_others(d),
                                         .total_bytes = d->facts.memory_bytes};
        const bool trains = out->gpu[i].own_booking && !all->bookings.programs[i].booking;
        out->gpu[i].keeps_model = trains || d->answering_bytes;
        add_reading(d, &out->gpu[i]);
    }
}

uint64_t gpu_bookings_choose(const struct devices *all, struct sched_gpu_need need)
{
    struct sched_gpus view;
    if (!need.usable) return 0;
    gpu_bookings_view(all, &view);
    return sched_gpus_choose(&view, need);
}
