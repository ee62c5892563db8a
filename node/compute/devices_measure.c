// Measures devices on their own threads, between their other work. Measuring a lost device is also the test whether it
// works again.
#include <stdlib.h>

#include "core/check.h"
#include "node/compute/devices.h"
#include "node/runtime.h"

static const double try_seconds = 0.25;

struct try_job {
    struct device_job device_job;
    struct devices *devices;
    struct hip_facts facts;
    struct rates rates;
};

static void try_run(struct device_job *device_job, struct compute *c)
{
    struct try_job *t = (struct try_job *)device_job;
    device_job->job.err = t->devices->kernels->measure(c, try_seconds, &t->facts, &t->rates);
    if (device_job->job.err) return;
    // An error only means that the rate is measured again after the next start.
    if (rates_keep(&t->devices->rt->home, c->name, &t->facts, &t->rates)) return;
}

const struct device *devices_measured(const struct devices *all)
{
    for (uint32_t i = 0; i < all->count; i++)
        if (all->device[i].trying) return &all->device[i];
    return NULL;
}

static void tell_idle(struct devices *all)
{
    while (all->watches && !all->closing && !devices_measured(all)) {
        struct devices_watch *w = all->watches;
        all->watches = w->next;
        w->idle(w);
    }
}

static void try_finished(struct worker_job *job)
{
    struct try_job *t = (struct try_job *)job;
    struct devices *all = t->devices;
    struct device *d = t->device_job.device;
    check(d->trying);
    d->trying = false;
    device_read_checks(d);
    bool probing = device_state(all, d) == DEVICE_PROBING;
    if (!job->err) {
        d->was_missing = false;
        d->rates = t->rates;
        d->facts = t->facts;
        if (d->number != SCHED_NO_LANE && (probing || all->load.lanes[d->number].rate <= 0))
            all->load.lanes[d->number].rate = t->rates.gflops;
        event_emit(&all->rt->events, "device.measured", EV_TEXT("device", d->name), EV_F64("gflops", t->rates.gflops),
                   EV_F64("gbytes_per_s", t->rates.gbytes_per_s));
    }
    if (!job->err && probing) {
        sched_lanes_returned(&all->load, d->number, all->rt->now_ms);
        d->why[0] = 0;
        event_emit(&all->rt->events, "device.back", EV_TEXT("device", d->name));
    } else if (probing && !all->closing) {
        device_lose(all, d, d->why);
    }
    free(t);
    devices_measure_unknown(all);
    tell_idle(all);
}

void device_measure(struct devices *all, struct device *d)
{
    if (d->health.fault) gpu_health_suspect(d);
    if (d->health.is_missing) return;  // A probe opens it first.
    if (!all->kernels || d->trying || d->number == SCHED_NO_LANE || all->closing) return;
    struct try_job *t = calloc(1, sizeof *t);
    if (!t) return;
    struct sched_lane_load *load = &all->load.lanes[d->number];
    if (load->state == SCHED_LANE_LOST) load->state = SCHED_LANE_PROBING;
    d->trying = d->tried = true;
    t->device_job = (struct device_job){
        .job = {.name = "measure"}, .kind = SCHED_CLASS_OTHER, .run = try_run, .finished = try_finished};
    t->devices = all;
    device_submit_to(all, d, &t->device_job);
}

void devices_measure_unknown(struct devices *all)
{
    struct device *next = NULL;
    bool choice = false;
    for (uint32_t i = 0; i < all->count; i++) {
        struct device *d = &all->device[i];
        if (d->trying) return;
        if (device_state(all, d) != DEVICE_UP) continue;
        choice = choice || i != DEVICE_CPU;
        if (!next && !d->tried && d->rates.gflops <= 0) next = d;
    }
    if (choice && next) device_measure(all, next);
}

void devices_watch(struct devices *all, struct devices_watch *w)
{
    check(w->idle);
    w->next = all->watches;
    all->watches = w;
    tell_idle(all);
}

void devices_unwatch(struct devices *all, struct devices_watch *w)
{
    struct devices_watch **at = &all->watches;
    while (*at != w) at = &(*at)->next;
    *at = w->next;
}
