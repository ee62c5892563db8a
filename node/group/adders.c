#include "node/group/adders.h"

#include <stdlib.h>

#include "node/compute/devices.h"
#include "node/parts.h"
#include "node/runtime.h"

struct adder_job {
    struct worker_job job;
    struct group_pipeline *pipeline;
    struct segment_task *task;
};

static void run_task(struct worker_job *job, struct worker *worker)
{
    (void)worker;
    segment_task_run(((struct adder_job *)job)->task);
}

static void complete_task(struct worker_job *job)
{
    struct adder_job *own = (struct adder_job *)job;
    if (job->err) segment_task_run(own->task);  // its thread has stopped before it
    chunk_pipeline_complete(own->pipeline->machine, own->task);
    own->pipeline->has_news = true;
    free(own);
}

uint32_t adders_cores(const struct groups *all)
{
    const struct sched_placement *p = &all->parts->devices->placement;
    const uint32_t bound = sched_cpus_count(&p->services), half = ((bound ? bound : p->cpus) + 1) / 2;
    if (half > GROUP_ADDERS_MAX) return GROUP_ADDERS_MAX;
    return half ? half : 1;
}

// The least busy thread; equal ones take turns. Each further program brings as much work as two threads should have.
static struct worker *choose_adder(const struct group_pipeline *q)
{
    struct groups *all = q->all;
    const uint32_t wanted = adders_cores(all) + 2 * (q->program_count - 1);
    const uint32_t count = wanted < GROUP_ADDERS_MAX ? wanted : GROUP_ADDERS_MAX;
    struct worker *best = &all->adders[all->adder_turn++ % count];
    for (struct worker *w = all->adders; w < all->adders + count; w++)
        if (worker_load(w) < worker_load(best)) best = w;
    return best;
}

bool adders_take(struct group_pipeline *q, struct segment_task *task)
{
    // The task of one program is short, and without a spare core its way to a thread and back only adds to it.
    const bool gains = q->program_count > 1 || adders_cores(q->all) > 1;
    if (!gains || q->all->is_stopping) return false;
    struct worker *adder = choose_adder(q);
    if (!adder->started && worker_start(adder, "adder", &q->all->parts->rt->inbox, NULL, NULL, NULL)) return false;
    struct adder_job *own = malloc(sizeof *own);
    if (!own) return false;
    *own = (struct adder_job){{.name = "add", .run = run_task, .done = complete_task}, q, task};
    worker_submit(adder, &own->job);
    return true;
}

void adders_stop(struct groups *all)
{
    for (uint32_t i = 0; i < GROUP_ADDERS_MAX; i++) worker_stop(&all->adders[i]);
}
