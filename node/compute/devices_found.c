// Detection of devices: the machine's devices, the owner's limits, this peer's part among the peers of its host, and
// the measured rates.
#include <stdlib.h>
#include <stdio.h>
#include <string.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "core/check.h"
#include "hip/foreign_cards.h"
#include "hip/gpu/gpu_system.h"
#include "node/clock.h"
#include "node/compute/devices.h"
#include "node/compute/gpu_readings.h"
#include "node/node.h"
#include "node/runtime.h"
#include "sched/division.h"

enum { FOUND_MAX = SCHED_MAX_DEVICES };

// `called`: the name for the user; `name`: the driver's name.
static void device_open(struct devices *all, struct device *d, const char *called, const char *name,
                        const struct sched_lane *place)
{
    *d = (struct device){.all = all, .number = SCHED_NO_LANE};
    snprintf(d->name, sizeof d->name, "%s", called);
    sched_fair_open(&d->fair);
    compute_open(&d->compute, name, all->topology, place);
    d->compute.bases = &all->bases;
    d->compute.answered_us = &all->answered_us;
    d->compute.trained_us = &all->trained_us;
    d->compute.throttle.all = &all->throttles;
}

// ---- assigned devices ----

static void shut_run(struct device_job *j, struct compute *c)
{
    (void)j;
    compute_shut(c);
}

static void shut_finished(struct worker_job *job)
{
    free(job);
}

static void shut(struct devices *all, struct device *d)
{
    struct device_job *j = d->worker.started ? calloc(1, sizeof *j) : NULL;
    if (!j) return;
    *j = (struct device_job){
        .job = {.name = "shut"}, .kind = SCHED_CLASS_OTHER, .run = shut_run, .finished = shut_finished};
    device_submit_to(all, d, j);
}

bool device_is_shutting(const struct device *d)
{
    return d->current && d->current->run == shut_run;
}

// The device belongs to another peer now: moves its waiting jobs to other devices, and closes it.
static void leave(struct devices *all, struct device *d)
{
    d->number = SCHED_NO_LANE;
    device_evacuate(all, d);
    shut(all, d);
}

void device_release(struct devices *all, struct device *d)
{
    if (d == &all->device[DEVICE_CPU] || (!d->current && !d->release_ms)) return;
    // The device's thread owns `compute` while it has a job.
    const bool trains = d->current || (d->compute.awaits_next_round && all->rt->now_ms < d->release_ms);
    if (d->facts.exclusive || !trains) shut(all, d);
}

bool devices_shut(struct devices *all)
{
    for (uint32_t i = 0; i < all->count; i++)
        if (all->device[i].current) return false;
    for (uint32_t i = 0; i < all->count; i++) shut(all, &all->device[i]);
    return true;
}

static uint32_t number_of(const struct sched_placement *p, uint32_t device)
{
    for (uint32_t i = 0; i < p->lanes_count; i++)
        if (device == DEVICE_CPU ? !p->lanes[i].gpu : p->lanes[i].gpu && p->lanes[i].device == device - 1) return i;
    return SCHED_NO_LANE;
}

static void take_devices(const struct devices *all, struct sched_device *devices)
{
    for (uint32_t i = 1; i < all->count + all->foreign_count; i++) {
        const struct device *d = &all->device[i];
        struct sched_device *out = &devices[i - 1];
        *out = (struct sched_device){.memory_bytes = d->facts.memory_bytes,
                                     .shares_memory = d->facts.shares_memory,
                                     .taken_bytes = d->answering_bytes,
                                     .rate = d->rates.gflops};
        memcpy(out->name, d->name, sizeof out->name);
        memcpy(out->pci, d->facts.pci, sizeof out->pci);
    }
}

// The loop, the sums and the disk don't use cpus on which devices compute. Their threads inherit the binding; a
// device's thread binds itself again. If the kernel refuses, it is slower, not wrong.
static void place_services(struct devices *all, const struct sched_cpus *before)
{
    sched_services_follow(all->topology, &all->placement, before);
    const int threads[] = {(int)syscall(SYS_gettid), atomic_load(&all->rt->sums.tid), atomic_load(&all->rt->io.tid)};
    for (size_t i = 0; i < sizeof threads / sizeof *threads; i++)
        if (threads[i] && sched_services_bind(all->topology, &all->placement, threads[i])) return;
}

static void show_demand(struct devices *all)
{
    const uint32_t gpus = all->count - 1 + all->foreign_count;
    const char *addresses[SCHED_MAX_DEVICES];
    for (uint32_t i = 0; i < gpus; i++) addresses[i] = gpu_bookings_address(&all->device[i + 1]);
    host_demands_show(&all->demands, gpu_bookings_folder(), addresses, gpus, sched_limits_demand(&all->limits, gpus));
}

void devices_place(struct devices *all)
{
    struct sched_device devices[SCHED_MAX_DEVICES];
    static const struct sched_placement none;
    struct sched_placement *fresh = malloc(sizeof *fresh);
    if (!fresh) return;
    *fresh = none;
    take_devices(all, devices);
    show_demand(all);
    struct sched_request request = {.topology = all->topology,
                                    .devices = devices,
                                    .devices_count = all->count - 1,
                                    .limits = all->limits,
                                    .peer = all->index,
                                    .peers = all->peers,
                                    .cpu_rate = all->device[DEVICE_CPU].rates.gflops,
                                    .demands = host_demands_list(&all->demands)};
    sched_allocation_gpus(&all->allocation, request.devices_count, &request.limits);
    const struct sched_cpus services = all->placement.services;
    sched_claims_plan(&all->claims, all->is_dormant ? NULL : atomic_load(&all->throttles.root), &request, fresh);
    all->claims_ms = all->rt->now_ms;
    atomic_store(&all->throttles.peers, all->peers);
    struct sched_lanes load, before = all->load;
    sched_lanes_open(&load, fresh);
    uint32_t was[SCHED_MAX_LANES];
    for (uint32_t i = 0; i < all->count; i++) {
        struct device *d = &all->device[i];
        was[i] = d->number;
        d->number = number_of(fresh, i);
        if (d->number == SCHED_NO_LANE) continue;
        // Keeps the learned rate; before there is one, the measured rate counts.
        const double measured = d->rates.gflops;
        if (was[i] != SCHED_NO_LANE) load.lanes[d->number] = before.lanes[was[i]];
        if (load.lanes[d->number].rate <= 0) load.lanes[d->number].rate = measured;
        compute_place_set(&d->compute, &fresh->lanes[d->number]);
    }
    all->load = load;
    all->placement = *fresh;
    for (uint32_t i = 0; i < all->count; i++)
        if (was[i] != SCHED_NO_LANE && all->device[i].number == SCHED_NO_LANE) leave(all, &all->device[i]);
    compute_place_set(&all->aside.compute, &fresh->lanes[all->device[DEVICE_CPU].number]);
    compute_place_set(&all->lent.compute, &fresh->lanes[all->device[DEVICE_CPU].number]);
    all->memory_bytes = fresh->memory_bytes;
    free(fresh);
    place_services(all, &services);
}

void devices_share(struct devices *all, const struct host_peers *peers)
{
    if (all->allocation.tasks || !host_peers_differ(&all->demands, peers)) return;
    host_demands_take(&all->demands, peers);
    all->index = peers->index;
    all->peers = peers->count;
    devices_place(all);
    devices_measure_unknown(all);
}

bool devices_own_foreign(const struct devices *all, uint32_t device)
{
    struct sched_limits limits = all->limits;
    const uint32_t index = device - all->count;
    check(index < all->foreign_count);
    if (limits.gpus_named) return limits.gpu_named[device - 1];
    for (uint32_t i = 1; i < all->count && limits.gpus; i++) limits.gpus -= all->device[i].number != SCHED_NO_LANE;
    sched_allocation_gpus(&all->allocation, all->foreign_count, &limits);
    if (limits.gpus_named) return limits.gpu_named[index];

    uint32_t order[SCHED_MAX_DEVICES];
    for (uint32_t i = 0; i < all->foreign_count; i++) order[i] = all->count - 1 + i;
    const uint64_t card = UINT64_C(1) << (device - 1);
    const uint64_t part =
        division_gpus_of_peer(host_demands_list(&all->demands), all->index, all->peers, order, all->foreign_count);
    const uint32_t earlier_cards = sched_gpus_count(part & (card - 1));
    return (part & card) && (!limits.gpus_limited || earlier_cards < limits.gpus);
}

// ---- detection ----

static void take_facts(struct device *d, const struct hip_facts *facts)
{
    d->facts = *facts;
    d->is_integrated = facts->shares_memory || gpu_system_is_integrated(facts->pci);
}

static void add_foreign_card(struct devices *all, const struct hip_found *card)
{
    if (all->count + all->foreign_count == SCHED_MAX_LANES) return;
    struct device *d = &all->device[all->count + all->foreign_count];
    *d = (struct device){.all = all, .is_late = card->usable, .number = SCHED_NO_LANE};
    memcpy(d->name, card->name, sizeof d->name);
    take_facts(d, &card->facts);
    all->foreign_count++;
    event_emit(&all->rt->events, "device.for_scripts", EV_TEXT("device", d->name), EV_TEXT("name", d->facts.name));
}

static void announce_gpu(struct devices *all, struct device *d, const struct hip_facts *facts)
{
    take_facts(d, facts);
    rates_recall(&all->rt->home, d->name, &d->facts, &d->rates);
    device_read_checks(d);
    event_emit(&all->rt->events, "device.found", EV_TEXT("device", d->name), EV_TEXT("name", d->facts.name),
               EV_TEXT("image", d->facts.isa), EV_U64("memory_bytes", d->facts.memory_bytes));
}

// It is usable or missing.
static void add_gpu(struct devices *all, const struct hip_found *gpu)
{
    static const struct sched_lane nowhere = {.gpu = true, .threads = 1, .duty_percent = 100};
    check(!all->foreign_count);
    if (all->count == SCHED_MAX_LANES) return;
    struct device *d = &all->device[all->count++];
    device_open(all, d, gpu->name, gpu->name, &nowhere);
    if (gpu->usable) {
        announce_gpu(all, d, &gpu->facts);
        return;
    }
    d->health = (struct gpu_health){.fault = GPU_FAULT_UNOPENED, .is_missing = true};
    memcpy(d->health.why, gpu->why, sizeof d->health.why);
    gpu_retry_defer(&d->health.retry, node_clock_ms());
}

// The missing ones come last, so that a number in --gpus takes the working ones.
static void open_gpus(struct devices *all, const struct hip_found *found, uint32_t count)
{
    for (const struct hip_found *f = found; f < found + count; f++) {
        if (f->usable)
            add_gpu(all, f);
        else
            event_emit(&all->rt->events, "device.unusable", EV_TEXT("device", f->name), EV_TEXT("why", f->why));
    }
    for (const struct hip_found *f = found; f < found + count; f++)
        if (hip_found_is_missing(f)) add_gpu(all, f);
}

static void take_new_gpus(struct devices *all)
{
    char addresses[HIP_MAX_DEVICES][16];
    all->render_node_count = gpu_system_list_amd(addresses, HIP_MAX_DEVICES);
    all->health_changes++;
    gpu_health_tick(all);
    show_demand(all);
    host_demands_renew(&all->demands);
    if (all->count == 1) return;
    devices_place(all);
    devices_measure_unknown(all);
}

static void found(struct devices *all, const struct hip_found *found, uint32_t count)
{
    struct hip_found cards[HIP_MAX_DEVICES];
    check(all->looked != DEVICES_LOOKED && all->count == 1);
    all->looked = DEVICES_LOOKED;
    all->found = calloc(count + 1, sizeof *found);
    if (!all->found) return;
    memcpy(all->found, found, count * sizeof *found);
    all->found_count = count;
    open_gpus(all, found, count);
    const uint32_t foreign_count = foreign_cards_find(found, count, cards);
    for (uint32_t i = 0; i < foreign_count; i++) add_foreign_card(all, &cards[i]);
    take_new_gpus(all);
}

// ---- GPUs that come later ----

// Removes the record of a GPU or a driver that didn't work at the start.
static void forget_failure(struct devices *all, const char *name)
{
    for (uint32_t i = all->found_count; i-- > 0;) {
        if (strcmp(all->found[i].name, name) != 0) continue;
        memmove(&all->found[i], &all->found[i + 1], (--all->found_count - i) * sizeof *all->found);
    }
}

void devices_adopt_missing(struct devices *all, struct device *d, const struct hip_found *found)
{
    const uint32_t index = (uint32_t)(d - all->device) - 1;
    check(d->health.is_missing && found->usable);
    d->health.is_missing = false;
    d->was_missing = true;
    forget_failure(all, d->name);
    announce_gpu(all, d, &found->facts);
    if (index < all->bookings.locks.count && d->facts.pci[0])
        sched_gpu_locks_rename(&all->bookings.locks, index, hip_facts_id(&d->facts));
    gpu_readings_add(all->readings, found);
    gpu_health_restore(d);
    take_new_gpus(all);
}

bool devices_has_vendor(const struct devices *all, bool amd)
{
    for (uint32_t i = 1; i < all->count + all->foreign_count; i++)
        if ((all->device[i].name[0] == 'a') == amd) return true;
    return false;
}

// Sets of GPUs are in use by now, so no device may move. Behind a foreign GPU, a new one is foreign, too.
void devices_adopt_late(struct devices *all, const struct hip_found *found, uint32_t count, bool opens_here)
{
    const bool get_lanes = opens_here && !all->foreign_count;
    if (get_lanes) open_gpus(all, found, count);
    for (const struct hip_found *f = found; f < found + count; f++) {
        if (!f->facts.name[0]) continue;
        if (!get_lanes || !f->usable) add_foreign_card(all, f);
        if (f->usable) forget_failure(all, f->name[0] == 'a' ? "amd" : "nvidia");
        gpu_readings_add(all->readings, f);
    }
    take_new_gpus(all);
}

uint64_t devices_spare_gpus(const struct devices *all)
{
    uint64_t spare = 0;
    bool has_discrete = false;
    for (uint32_t i = 1; i < all->count + all->foreign_count; i++) {
        const struct device *d = &all->device[i];
        const bool is_named = all->limits.gpus_named && all->limits.gpu_named[i - 1];
        has_discrete |= !d->is_integrated;
        if (d->is_integrated && !is_named) spare |= UINT64_C(1) << (i - 1);
    }
    return has_discrete ? spare : 0;
}

// ---- the start ----

struct find_job {
    struct worker_job job;
    struct devices *all;
    struct hip_found found[FOUND_MAX];
    uint32_t count;
    struct gpu_readings *readings;
};

static void find_run(struct worker_job *job, struct worker *w)
{
    (void)w;
    struct find_job *f = (struct find_job *)job;
    f->count = hip_devices_find(f->found, FOUND_MAX);
    f->readings = gpu_readings_open(f->found, f->count);
}

static void find_done(struct worker_job *job)
{
    struct find_job *f = (struct find_job *)job;
    f->all->readings = f->readings;
    if (!job->err) found(f->all, f->found, f->count);
    free(f);
}

// Opening every device takes seconds on some machines, so the peer starts meanwhile.
static enum core_err look_aside(struct devices *all)
{
    struct find_job *f = calloc(1, sizeof *f);
    if (!f) return CORE_ERR_NO_MEMORY;
    f->job = (struct worker_job){.name = "find", .priority = JOB_NORMAL, .run = find_run, .done = find_done};
    f->all = all;
    all->looked = DEVICES_LOOKING;
    all->looking_since_ms = node_clock_ms();
    worker_submit(&all->aside.worker, &f->job);
    return CORE_ERR_OK;
}

// The limits contain names of devices, so these are detected before the peer starts.
static enum core_err look_now(struct devices *all, char *why)
{
    struct hip_found *each = calloc(FOUND_MAX, sizeof *each);
    if (!each) return CORE_ERR_NO_MEMORY;
    uint32_t count = hip_devices_find(each, FOUND_MAX), usable = 0;
    struct sched_device devices[SCHED_MAX_DEVICES];
    for (uint32_t i = 0; i < count; i++)
        if (each[i].usable) memcpy(devices[usable++].name, each[i].name, sizeof each[i].name);
    for (uint32_t i = 0; i < count; i++)
        if (hip_found_is_missing(&each[i])) memcpy(devices[usable++].name, each[i].name, sizeof each[i].name);
    struct hip_found foreign[HIP_MAX_DEVICES];
    const uint32_t foreign_count = foreign_cards_find(each, count, foreign);
    for (uint32_t i = 0; i < foreign_count && usable < SCHED_MAX_DEVICES; i++)
        memcpy(devices[usable++].name, foreign[i].name, sizeof foreign[i].name);
    enum core_err err = sched_limits_gpus(all->options->gpus, devices, usable, &all->limits, why);
    for (uint32_t i = 0; err && i < count; i++) {
        size_t used = strlen(why);
        if (!each[i].usable) snprintf(why + used, SCHED_WHY_SIZE - used, "; %s: %s", each[i].name, each[i].why);
    }
    if (!err) {
        all->readings = gpu_readings_open(each, count);
        found(all, each, count);
    }
    free(each);
    return err;
}

// Names and numbers of GPUs refer to the detected ones.
static enum core_err limit_gpus(const struct devices *all, const char *gpus, struct sched_limits *limits, char *why)
{
    struct sched_device devices[SCHED_MAX_DEVICES];
    if (all->looked != DEVICES_LOOKED && strcmp(gpus, "all") != 0 && strcmp(gpus, "none") != 0) {
        snprintf(why, SCHED_WHY_SIZE, "--gpus %.32s: GPU detection hasn't finished; use --gpus all, or try again later",
                 gpus);
        return CORE_ERR_USAGE;
    }
    take_devices(all, devices);
    return sched_limits_gpus(gpus, devices, all->count - 1 + all->foreign_count, limits, why);
}

enum core_err devices_limit(struct devices *all, const struct node_options *o, char *why)
{
    const char *gpus = o->gpus ? o->gpus : "all";
    struct sched_limits limits = {.cpus = o->cpus, .memory_bytes = o->memory_bytes, .share_percent = o->share_percent};
    enum core_err err = sched_limits_check(&limits, all->topology, why);
    if (!err) err = limit_gpus(all, gpus, &limits, why);
    if (err) return err;
    all->limits = limits;
    if (all->looked == DEVICES_NOT_LOOKED && strcmp(gpus, "none") != 0) err = look_aside(all);
    devices_place(all);
    devices_measure_unknown(all);
    return err;
}

enum core_err devices_open(struct devices *all, char *why)
{
    const struct node_options *o = all->options;
    all->limits =
        (struct sched_limits){.cpus = o->cpus, .memory_bytes = o->memory_bytes, .share_percent = o->share_percent};
    enum core_err err = sched_limits_check(&all->limits, all->topology, why);
    if (err) return err;
    static const struct sched_lane nowhere = {.threads = 1, .duty_percent = 100};
    device_open(all, &all->device[DEVICE_CPU], "cpu", "cpu", &nowhere);
    device_open(all, &all->aside, "aside", "cpu", &nowhere);
    device_open(all, &all->lent, "lent", "cpu", &nowhere);
    all->count = all->peers = all->demands.peers.count = 1;
    devices_look_at_memory(all);
    struct hip_facts *cpu = &all->device[DEVICE_CPU].facts;
    devices_place(all);
    (void)hip_cpu_facts(compute_threads(&all->device[DEVICE_CPU].compute), cpu);
    rates_recall(&all->rt->home, "cpu", cpu, &all->device[DEVICE_CPU].rates);
    err = device_start(all, &all->device[DEVICE_CPU]);
    if (!err) err = device_start(all, &all->aside);
    if (!err) err = device_start(all, &all->lent);
    if (err) return err;
    if (!o->gpus || !strcmp(o->gpus, "all")) return look_aside(all);
    if (!strcmp(o->gpus, "none")) return sched_limits_gpus("none", NULL, 0, &all->limits, why);
    return look_now(all, why);
}

void devices_close(struct devices *all)
{
    for (uint32_t i = 0; i < all->count; i++) compute_close(&all->device[i].compute);
    compute_close(&all->aside.compute);
    compute_close(&all->lent.compute);
    sched_claims_release(&all->claims);
    sched_gpu_locks_close(&all->bookings.locks);
    sched_demand_withdraw(&all->demands.locks);
    free(all->found);
    all->found = NULL;
    gpu_readings_close(all->readings);
    all->readings = NULL;
}
