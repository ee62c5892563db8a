#include "node/compute/compute.h"

#include <stdio.h>
#include <string.h>
#include <time.h>

#include "core/check.h"
#include "node/clock.h"

enum {
    PAUSE_US = 20000,
    ANSWERING_US = 300000,  // how long after a token an answer counts as still being written
    GIVE_WAY = 4,           // meanwhile, a trainer skips this many steps for each that it takes
    FIRST_US = 10000000,    // assumed maximum time of a first step
    STEPS_US = 1000000,     // .. and of the next ones, beyond twice the last
};

void compute_open(struct compute *c, const char *name, const struct sched_topology *topology,
                  const struct sched_lane *place)
{
    *c = (struct compute){.topology = topology, .wanted = *place, .changed = true};
    c->throttle.binding = &c->binding;
    snprintf(c->name, sizeof c->name, "%s", name);
    pthread_mutex_init(&c->mutex, NULL);
}

void compute_abandon(struct compute *c)
{
    c->left = NULL;
    c->device = NULL;
}

void compute_shut(struct compute *c)
{
    compute_leave(c, NULL, NULL);
    if (c->device) c->close_device(c->device);
    c->device = NULL;
}

void compute_close(struct compute *c)
{
    if (!c->topology) return;
    compute_shut(c);
    pthread_mutex_destroy(&c->mutex);
    c->topology = NULL;
}

void compute_place_set(struct compute *c, const struct sched_lane *place)
{
    pthread_mutex_lock(&c->mutex);
    if (!sched_lane_equal(place, &c->wanted)) {
        c->wanted = *place;
        c->changed = true;
    }
    pthread_mutex_unlock(&c->mutex);
}

void compute_renew(struct compute *c)
{
    pthread_mutex_lock(&c->mutex);
    c->changed = true;
    pthread_mutex_unlock(&c->mutex);
}

void compute_why(struct compute *c, char out[HIP_WHY_SIZE])
{
    pthread_mutex_lock(&c->mutex);
    memcpy(out, c->why, HIP_WHY_SIZE);
    pthread_mutex_unlock(&c->mutex);
}

uint32_t compute_threads(struct compute *c)
{
    pthread_mutex_lock(&c->mutex);
    uint32_t threads = c->wanted.threads;
    pthread_mutex_unlock(&c->mutex);
    return threads;
}

// ---- the device's thread ----

void compute_explain(struct compute *c, const char *why)
{
    pthread_mutex_lock(&c->mutex);
    snprintf(c->why, sizeof c->why, "%s", why);
    pthread_mutex_unlock(&c->mutex);
}

void compute_begin(struct compute *c)
{
    check(c->topology);
    pthread_mutex_lock(&c->mutex);
    bool changed = c->changed;
    c->changed = false;
    if (changed) c->place = c->wanted;
    pthread_mutex_unlock(&c->mutex);
    c->failed = false;
    if (!changed) return;
    compute_shut(c);
    c->binding = (struct sched_lane_binding){.topology = c->topology, .lane = &c->place};
    sched_lane_bind_callback(&c->binding, 0);
}

static void pause_for(uint64_t us)
{
    nanosleep(&(struct timespec){.tv_sec = (time_t)(us / 1000000), .tv_nsec = (long)(us % 1000000) * 1000}, NULL);
}

void compute_give_way(void *context)
{
    struct compute *c = context;
    struct throttle *t = &c->throttle;
    if (!t->cancelled) return;
    while (!c->trickles && atomic_load(&t->all->suspended) && !atomic_load(t->cancelled)) pause_for(PAUSE_US);
    throttle_wait(t);
}

// Announces a step that takes at most this long.
static void tell_training(const struct compute *c, uint64_t most_us)
{
    if (!c->place.gpu && c->trained_us) atomic_store(c->trained_us, c->step_end_us + most_us);
}

void compute_leave(struct compute *c, void *left, void (*close)(void *left))
{
    if (c->left) c->close_left(c->left);
    c->awaits_next_round = false;
    c->left = left;
    c->close_left = close;
}

void *compute_left(const struct compute *c, void (*close)(void *left))
{
    return c->close_left == close ? c->left : NULL;
}

void compute_steps(struct compute *c)
{
    c->step_end_us = node_clock_us();
    tell_training(c, FIRST_US);
}

// Is a model writing an answer for the owner on this processor?
static bool answers(const struct compute *c, uint64_t now)
{
    return !c->place.gpu && c->answered_us && now < atomic_load(c->answered_us) + ANSWERING_US;
}

void compute_pace(struct compute *c, const _Atomic bool *cancelled)
{
    const uint32_t duty = c->place.duty_percent ? c->place.duty_percent : 100;
    check(duty <= 100);
    uint64_t now = node_clock_us();
    const uint64_t busy = now - c->step_end_us, owned = now + busy * (100 - duty) / duty, lent = now + busy * GIVE_WAY;
    while (((now = node_clock_us()) < owned || (now < lent && answers(c, now))) && !atomic_load(cancelled)) {
        const uint64_t end = now < owned ? owned : lent, left = end - now < PAUSE_US ? end - now : PAUSE_US;
        pause_for(left);
    }
    c->step_end_us = node_clock_us();
    tell_training(c, 2 * busy + STEPS_US);
}
