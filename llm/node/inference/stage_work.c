#include "llm/node/inference/stage_work.h"

#include <stdlib.h>

#include "llm/model/files/base.h"
#include "llm/node/models/base_models.h"
#include "node/clock.h"
#include "node/compute/devices.h"
#include "llm/node/inference/yield_rule.h"
#include "node/parts.h"
#include "node/runtime.h"

enum { RESET_US = 10000000 };  // interval at which a full GPU may drop its texts and be tried again

// ---- the thread ----

static void come_last(struct worker *w)
{
    (void)w;
    sched_run_last();
}

bool stages_start(struct stages *all)
{
    const struct devices *devices = all->parts->devices;
    if (all->worker.started) return true;
    all->lane = devices_cpu_lane(devices);
    all->binding = (struct sched_lane_binding){.topology = devices->topology, .lane = &all->lane};
    all->throttle = (struct throttle){
        .all = &all->parts->devices->throttles, .binding = &all->binding, .cancelled = &all->worker.stopping};
    return worker_start(&all->worker, "layers", &devices->rt->inbox, come_last, NULL, NULL) == CORE_ERR_OK;
}

static enum core_err open_device(struct stages *all)
{
    if (all->device) return CORE_ERR_OK;
    const struct hip_options options = {.threads = all->lane.threads,
                                        .bind = sched_lane_bind_callback,
                                        .bind_context = &all->binding,
                                        .wait = throttle_wait,
                                        .wait_context = &all->throttle};
    sched_lane_bind_callback(&all->binding, 0);
    return hip_device_open("cpu", &options, &all->device);
}

// ---- the model ----

void stage_shut(struct stage *s)
{
    placement_close(&s->placement);
    base_release(s->all->parts->bases, s->base);
    if (s->partial) partial_file_close(s->partial);
    free(s->partial);
    s->base = NULL;
    s->partial = NULL;
}

static bool has_partial_file(struct stage *s)
{
    if (!s->partial && !(s->partial = calloc(1, sizeof *s->partial))) return false;
    s->partial->store = s->all->parts->store;
    s->partial->root = s->model;
    return true;
}

// Opens the whole file, if this peer or another one of this host has it; otherwise the needed parts. NOT_FOUND: they
// have to be fetched.
static enum core_err open_model(struct stage *s, uint32_t from, uint32_t end)
{
    char why[CONFIG_WHY_SIZE];
    enum core_err err = s->base || s->partial ? CORE_ERR_OK : base_hold(s->all->parts->bases, &s->model, &s->base, why);
    if (s->base || (err && err != CORE_ERR_NOT_FOUND)) return err;
    return has_partial_file(s) ? partial_file_load(s->partial, from, end, why) : CORE_ERR_NO_MEMORY;
}

void stage_plan(struct worker_job *job, struct worker *w)
{
    const struct stage_job *j = (struct stage_job *)job;
    char why[CONFIG_WHY_SIZE];
    (void)w;
    job->err =
        has_partial_file(j->stage) ? partial_file_plan(j->stage->partial, j->from, j->end, why) : CORE_ERR_NO_MEMORY;
}

// ---- choosing the device ----

static const struct model_base *model_of(const struct stage *s)
{
    return s->base ? s->base->model : s->partial->model;
}

// Opens the reader for the unchanged model. On the processor, it may use all of the stage's memory.
static enum core_err open_readers(void *context, const struct gpu_place *gpu)
{
    struct stage *s = context;
    const struct answer_options *o = &s->placement.reader;
    struct cached_adapter *cached;
    s->adapters = (struct adapter_cache){.model = model_of(s),
                                         .device = gpu ? gpu->device : s->all->device,
                                         .weights = gpu ? &gpu->weights.weights : o->weights,
                                         .part = s->base && !gpu ? config_whole(o->config) : o->part,
                                         .context = o->context,
                                         .store = s->all->parts->store};
    return adapter_cache_find(&s->adapters, &(struct pass_adapter){0}, 0, &cached);
}

static void close_readers(void *context)
{
    adapter_cache_close(&((struct stage *)context)->adapters);
}

void stage_open(struct worker_job *job, struct worker *w)
{
    struct stage_job *j = (struct stage_job *)job;
    struct stage *s = j->stage;
    (void)w;
    placement_close(&s->placement);  // readers have copies of the old state
    job->err = open_device(s->all);
    if (!job->err) job->err = open_model(s, j->from, j->end);
    if (job->err) return;
    s->placement = (struct placement){.reader = {.config = model_base_config(model_of(s)),
                                                 .weights = model_base_weights(model_of(s)),
                                                 .context = j->longest,
                                                 .part = {j->from, j->end, false}},
                                      .open = open_readers,
                                      .close = close_readers,
                                      .owner = s};
    job->err = placement_move(&s->placement, &j->place);
}

// ---- passes ----

uint32_t stage_context(const struct stage *s)
{
    const uint32_t asked = s->adapters.context ? s->adapters.context : ANSWER_CONTEXT,
                   most = model_base_config(s->adapters.model)->context;
    return asked < most ? asked : most;
}

static enum core_err compute(struct stage *s, struct stage_job *j)
{
    struct answer_rows texts[PASS_TEXTS_MAX];
    const struct pass_part *part = &j->path.parts[j->at];
    // It may have waited for its adapter while other layers were opened, or for shorter texts.
    const struct model_part *there = &s->adapters.part;
    if (part->from < there->from || part->end > there->end) return CORE_ERR_NOT_FOUND;
    for (uint32_t i = 0; i < j->texts.count; i++) {
        const struct pass_text *t = &j->texts.texts[i];
        if (t->first + t->rows > stage_context(s)) return CORE_ERR_NOT_FOUND;
        texts[i] = (struct answer_rows){t->number, t->first, t->rows};
    }
    struct cached_adapter *cached;
    const enum core_err err = adapter_cache_find(&s->adapters, &j->path.adapter, j->session, &cached);
    return err ? err
               : answers_pass(cached->reader, cached->adapter, cached->texts, texts, j->texts.count, part->from,
                              part->end, j->rows);
}

// NOT_FOUND: the texts must be sent again, in a new session. Texts that aren't used any more can fill a GPU; after the
// reset only the others return, and have room. If that isn't enough, or the GPU failed, the processor continues.
static enum core_err recover(struct stage *s, struct stage_job *j, enum core_err err)
{
    const uint64_t now_us = node_clock_us();
    if (err == CORE_ERR_NO_MEMORY && now_us - s->reset_us > RESET_US) {
        s->reset_us = now_us;
        return CORE_ERR_NOT_FOUND;
    }
    err = placement_leave(&s->placement, &j->place, err);
    return err ? err : CORE_ERR_NOT_FOUND;
}

void stage_pass(struct worker_job *job, struct worker *w)
{
    struct stage_job *j = (struct stage_job *)job;
    struct stage *s = j->stage;
    const uint64_t began_us = node_clock_us();
    (void)w;
    job->err = compute(s, j);
    if (s->placement.gpu.device && (job->err == CORE_ERR_IO || job->err == CORE_ERR_NO_MEMORY))
        job->err = recover(s, j, job->err);
    const struct finished_pass pass = {
        .use = &s->use, .took_us = node_clock_us() - began_us, .on_gpu = s->placement.gpu.device != NULL};
    yield_after_pass(s->all->parts->devices, &pass);
}

void stage_shut_by_job(struct worker_job *job, struct worker *w)
{
    (void)w;
    stage_shut(((struct stage_job *)job)->stage);
}
