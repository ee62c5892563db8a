// The health of the devices that are GPUs (gpu_health.h).
#include <stdio.h>
#include <string.h>
#include <sys/param.h>

#include "client/refusal.h"
#include "core/check.h"
#include "hip/gpu/driver_library.h"
#include "node/compute/devices.h"
#include "node/compute/gpu_readings.h"
#include "node/compute/gpu_sampler.h"
#include "node/runtime.h"

enum { FIRST_RETRY_MS = 2000, LONGEST_RETRY_MS = 30000, DOUBLINGS = 4 };

void gpu_retry_defer(struct gpu_retry *r, uint64_t now_ms)
{
    r->due_ms = now_ms + MIN(FIRST_RETRY_MS << r->count, LONGEST_RETRY_MS);
    if (r->count < DOUBLINGS) r->count++;
}

bool gpu_health_bars(const struct device *d, enum gpu_user user)
{
    switch (d->health.fault) {
    case GPU_FAULT_NONE: return false;
    case GPU_FAULT_SANDBOX: return user >= GPU_USER_PART;
    case GPU_FAULT_HIDDEN_NODES: return user == GPU_USER_MEMBER;
    default: return true;
    }
}

uint64_t gpu_health_barred(const struct devices *all, enum gpu_user user)
{
    uint64_t barred = 0;
    for (uint32_t i = 1; i < all->count + all->foreign_count; i++)
        if (gpu_health_bars(&all->device[i], user)) barred |= UINT64_C(1) << (i - 1);
    return barred;
}

bool gpu_health_is_problem(const struct device *d)
{
    const struct devices *all = d->all;
    const uint32_t device = (uint32_t)(d - all->device);
    if (!gpu_health_bars(d, GPU_USER_PART)) return false;
    return device < all->count ? d->number != SCHED_NO_LANE : devices_own_foreign(all, device);
}

void gpu_health_explain(const char *name, enum gpu_fault fault, char *why, size_t why_size)
{
    snprintf(why, why_size, "%s %s: %s", refusal_words(REFUSAL_GPU_WITHDRAWN), name, gpu_fault_text(fault));
}

// ---- transitions ----

void gpu_health_withdraw(struct device *d, enum gpu_fault fault, const char *why)
{
    struct devices *all = d->all;
    struct gpu_health *h = &d->health;
    check(fault != GPU_FAULT_NONE && d != &all->device[DEVICE_CPU]);
    gpu_retry_defer(&h->retry, all->rt->now_ms);
    if (h->nvml_says_lost && h->fault == GPU_FAULT_LOST) return;
    const bool is_news = fault != h->fault;
    h->fault = fault;
    h->has_passed = false;
    snprintf(h->why, sizeof h->why, "%s", why);
    if (!is_news) return;
    all->health_changes++;
    event_emit(&all->rt->events, "device.withdrawn", EV_TEXT("device", d->name), EV_TEXT("why", h->why));
    if (device_state(all, d) != DEVICE_LOST) return;
    all->load.lanes[d->number].queued = d->current ? d->current->gflop : 0;
    device_evacuate(all, d);
}

void gpu_health_restore(struct device *d)
{
    struct gpu_health *h = &d->health;
    check(!h->is_missing);
    if (!h->fault) return;
    if (h->nvml_says_lost) {
        gpu_retry_defer(&h->retry, d->all->rt->now_ms);
        return;
    }
    h->fault = GPU_FAULT_NONE;
    h->why[0] = 0;
    d->all->health_changes++;
    event_emit(&d->all->rt->events, "device.back", EV_TEXT("device", d->name));
}

void gpu_health_suspect(struct device *d)
{
    d->health.is_suspect = true;
    d->health.has_passed = false;
}

// ---- signs of trouble ----

static bool is_amd(const struct device *d)
{
    return strncmp(d->name, "amd", strlen("amd")) == 0;
}

// `numbers` are those in the names of the vendor's GPUs.
static uint64_t find_numbered(const struct devices *all, bool of_amd, uint64_t numbers)
{
    uint64_t set = 0;
    for (uint32_t i = 1; numbers && i < all->count + all->foreign_count; i++) {
        bool amd;
        uint32_t number;
        if (hip_gpu_name_parse(all->device[i].name, &amd, &number) && amd == of_amd && numbers >> number & 1)
            set |= UINT64_C(1) << (i - 1);
    }
    return set;
}

static void take_condition(struct device *d)
{
    struct gpu_health *h = &d->health;
    struct gpu_condition condition;
    gpu_readings_condition(d->all->readings, d->name, &condition);
    d->linked = find_numbered(d->all, is_amd(d), condition.linked);
    const bool is_lost = condition.loss[0];
    if (is_lost && !h->nvml_says_lost) {
        char why[HIP_WHY_SIZE];
        snprintf(why, sizeof why, "NVML reports: %s", condition.loss);
        gpu_health_withdraw(d, GPU_FAULT_LOST, why);
    } else if (!is_lost && (h->nvml_says_lost || condition.alarms != h->alarms)) {
        gpu_health_suspect(d);
    }
    h->nvml_says_lost = is_lost;
    h->alarms = condition.alarms;
}

void gpu_health_tick(struct devices *all)
{
    bool is_replaced[2];
    if (all->looked != DEVICES_LOOKED) return;
    for (int amd = 0; amd < 2; amd++) {
        const uint64_t stamp = driver_file_stamp(amd);
        is_replaced[amd] = all->library_stamps[amd] && stamp != all->library_stamps[amd];
        all->library_stamps[amd] = stamp;
    }
    for (struct device *d = all->device + 1; d < all->device + all->count + all->foreign_count; d++) {
        take_condition(d);
        if (is_replaced[is_amd(d)]) gpu_health_suspect(d);
    }
}
