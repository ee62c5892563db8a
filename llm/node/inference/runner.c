#include "llm/node/inference/runner.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/resource.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "core/check.h"
#include "core/pool.h"
#include "node/clock.h"
#include "node/compute/devices.h"
#include "llm/node/inference/memory.h"

enum { ASIDE_NICE = 10, APART_SPIN_NS = 20000 };

// ---- the thread ----

// Called on each thread that computes.
static void take_rank(void *context, uint32_t thread)
{
    struct runner *r = context;
    if (r->binding.topology) sched_lane_bind_callback(&r->binding, thread);
    if (r->options.rank == RUN_LAST) sched_run_last();
    if (r->options.rank != RUN_ASIDE) return;
    if (setpriority(PRIO_PROCESS, (id_t)syscall(SYS_gettid), ASIDE_NICE)) return;  // then it only competes more
}

// The pool's other thread takes the place of the runner's own in the lane.
static void begin_apart(void *runner, uint32_t thread)
{
    if (thread) take_rank(runner, 0);
}

struct call {
    void (*call)(void *context);
    void *context;
};

static void compute_apart(void *context, uint32_t thread)
{
    const struct call *c = context;
    if (thread) c->call(c->context);
}

void runner_compute(struct runner *r, void (*call)(void *context), void *context)
{
    if (r->last)
        pool_run(r->last, compute_apart, &(struct call){call, context});
    else
        call(context);
}

static enum core_err load(struct runner *r, char *why)
{
    const struct hip_options o = {.threads = r->options.lane.threads,
                                  .bind = take_rank,
                                  .bind_context = r,
                                  .wait = r->options.rank == RUN_LAST ? throttle_wait : NULL,
                                  .wait_context = &r->throttle};
    enum core_err err = CORE_ERR_OK;
    r->binding = (struct sched_lane_binding){.topology = r->options.devices->topology, .lane = &r->options.lane};
    r->throttle =
        (struct throttle){.all = &r->options.devices->throttles, .binding = &r->binding, .cancelled = &r->closing};
    if (r->options.rank == RUN_LAST)
        err =
            pool_open((struct pool_options){.threads = 2, .spin_ns = APART_SPIN_NS, .begin = begin_apart, .context = r},
                      &r->last);
    else
        take_rank(r, 0);
    if (!err) err = loaded_open(&r->model, &r->options.source, why);
    if (!err) err = hip_device_open("cpu", &o, &r->device);
    r->placement.owner = r;
    return err ? err : r->kind->open(r, why);
}

static void set_state(struct runner *r, enum core_err err, const char *why)
{
    pthread_mutex_lock(&r->mutex);
    r->state = err ? RUNNER_FAILED : RUNNER_READY;
    if (err) snprintf(r->why, sizeof r->why, "%s", why[0] ? why : core_error_text(err));
    pthread_mutex_unlock(&r->mutex);
    r->options.told(r->options.context);
}

static void move(struct runner *r, struct model_device *to)
{
    if (!model_device_is_gpu(to) && !r->placement.gpu.device) {
        pthread_mutex_lock(&r->mutex);
        *to = r->place;  // it stays, and has the reason
        pthread_mutex_unlock(&r->mutex);
    } else if (!r->kind->move(r, to)) {
        pthread_mutex_lock(&r->mutex);
        if (!r->wanted.device[0]) r->wanted = *to;
        pthread_mutex_unlock(&r->mutex);
        return;
    }
    runner_set_place(r, to);
}

// Does an owner's request wait, or is one in the passes?
static bool owner_asks(void *context)
{
    struct runner *r = context;
    pthread_mutex_lock(&r->mutex);
    bool asks = r->closing;
    for (const struct runner_request *q = r->first; q && !asks; q = q->next)
        asks = !q->guest && !q->dropped && r->kind->waits(q);
    pthread_mutex_unlock(&r->mutex);
    return asks;
}

static bool pass(struct runner *r)
{
    const uint64_t began_us = node_clock_us();
    struct finished_pass done = {.use = r->options.use, .hurry = owner_asks, .context = r};
    const bool busy = r->kind->pass(r, &done);
    done.took_us = node_clock_us() - began_us;
    pthread_mutex_lock(&r->mutex);
    const bool news = r->kind->collect(r);
    pthread_mutex_unlock(&r->mutex);
    if (news) r->options.told(r->options.context);
    done.on_gpu = r->placement.gpu.device != NULL;
    if (busy) yield_after_pass(r->options.devices, &done);
    return busy;
}

static void work(struct runner *r)
{
    pthread_mutex_lock(&r->mutex);
    while (!r->closing) {
        struct model_device wanted = r->wanted;
        r->wanted.device[0] = 0;
        r->called = false;
        r->kind->exchange(r);
        pthread_mutex_unlock(&r->mutex);
        if (wanted.device[0]) move(r, &wanted);
        const bool busy = pass(r);
        pthread_mutex_lock(&r->mutex);
        while (!busy && !r->called && !r->closing) pthread_cond_wait(&r->wake, &r->mutex);
    }
    pthread_mutex_unlock(&r->mutex);
}

static void close_model(struct runner *r)
{
    r->kind->close(r);
    hip_device_close(r->device);
    pool_close(r->last);
    loaded_close(&r->model);
}

static void *run(void *context)
{
    struct runner *r = context;
    char why[CONFIG_WHY_SIZE] = "";
    const enum core_err err = load(r, why);
    set_state(r, err, why);
    if (err)
        close_model(r);
    else
        work(r);
    pthread_mutex_lock(&r->mutex);
    while (!r->closing) {  // only after an error
        r->kind->exchange(r);
        pthread_cond_wait(&r->wake, &r->mutex);
    }
    r->kind->exchange(r);
    pthread_mutex_unlock(&r->mutex);
    if (!err) close_model(r);
    pthread_mutex_lock(&r->mutex);
    r->ended = true;
    pthread_mutex_unlock(&r->mutex);
    return NULL;
}

void runner_set_place(struct runner *r, struct model_device *place)
{
    pthread_mutex_lock(&r->mutex);
    place->moving = r->wanted.device[0] != 0;
    r->place = *place;
    pthread_mutex_unlock(&r->mutex);
}

struct runner_request *runner_remove(struct runner_request **at)
{
    struct runner_request *q = *at;
    *at = q->next;
    return q;
}

// ---- its owner ----

enum core_err runner_open(struct runner **out, const struct runner_kind *kind, const struct runner_options *options)
{
    check(options->told && kind->size >= sizeof(struct runner));
    struct runner *r = *out = calloc(1, kind->size);
    if (!r) return CORE_ERR_NO_MEMORY;
    r->kind = kind;
    r->options = *options;
    if (kind->options_size) memcpy((char *)r + kind->options_at, options->own, kind->options_size);
    r->place = (struct model_device){.device = "cpu"};
    pthread_mutex_init(&r->mutex, NULL);
    pthread_cond_init(&r->wake, NULL);
    if (pthread_create(&r->thread, NULL, run, r) == 0) return CORE_ERR_OK;
    free(r);
    *out = NULL;
    return CORE_ERR_NO_MEMORY;
}

bool runner_end(struct runner *r)
{
    pthread_mutex_lock(&r->mutex);
    r->closing = true;
    pthread_cond_signal(&r->wake);
    const bool ended = r->ended;
    pthread_mutex_unlock(&r->mutex);
    return ended;
}

void runner_close(struct runner *r)
{
    if (!r) return;
    (void)runner_end(r);
    pthread_join(r->thread, NULL);
    check(!r->first);
    pthread_cond_destroy(&r->wake);
    pthread_mutex_destroy(&r->mutex);
    free(r);
}

void runner_choose_place(struct runner *r, struct placement_choice *c, const char *name)
{
    struct model_use *use = r->options.use;
    struct model_device to = {.device = "cpu"};
    runner_place(r, &use->place);
    if (use->place.moving || runner_state(r, NULL) != RUNNER_READY) return;
    if (placement_choose(c, r->options.devices, name, &use->place, use->weights, &to)) runner_move(r, &to);
}

// ---- any thread ----

enum runner_state runner_state(struct runner *r, char *why)
{
    pthread_mutex_lock(&r->mutex);
    const enum runner_state state = r->state;
    if (why) memcpy(why, r->why, CONFIG_WHY_SIZE);
    pthread_mutex_unlock(&r->mutex);
    return state;
}

struct runner_counts runner_counts(struct runner *r)
{
    pthread_mutex_lock(&r->mutex);
    const struct runner_counts counts = r->counts;
    pthread_mutex_unlock(&r->mutex);
    return counts;
}

void runner_place(struct runner *r, struct model_device *out)
{
    pthread_mutex_lock(&r->mutex);
    *out = r->place;
    pthread_mutex_unlock(&r->mutex);
}

// Call it under the mutex.
static void call(struct runner *r)
{
    r->called = true;
    pthread_cond_signal(&r->wake);
}

void runner_move(struct runner *r, const struct model_device *to)
{
    pthread_mutex_lock(&r->mutex);
    r->wanted = *to;
    r->place.moving = true;
    call(r);
    pthread_mutex_unlock(&r->mutex);
}

bool runner_is_idle(struct runner *r)
{
    pthread_mutex_lock(&r->mutex);
    const bool idle = r->state != RUNNER_LOADING && !r->first;
    pthread_mutex_unlock(&r->mutex);
    return idle;
}

void runner_wake(struct runner *r)
{
    pthread_mutex_lock(&r->mutex);
    call(r);
    pthread_mutex_unlock(&r->mutex);
}

void runner_ask(struct runner *r, struct runner_request *q)
{
    pthread_mutex_lock(&r->mutex);
    struct runner_request **end = &r->first;
    while (*end) end = &(*end)->next;
    *end = q;
    q->next = NULL;
    call(r);
    pthread_mutex_unlock(&r->mutex);
}

void runner_drop(struct runner *r, struct runner_request *q)
{
    pthread_mutex_lock(&r->mutex);
    check(!q->dropped);
    q->dropped = true;
    call(r);
    pthread_mutex_unlock(&r->mutex);
}
