// Invariants: a thread never calls a driver while it has its mutex, and a thread that outlives gpu_readings_close frees
// its own state.
#include "node/compute/gpu_readings.h"

#include <pthread.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <time.h>

#include "core/check.h"
#include "hip/foreign_cards.h"
#include "node/compute/devices.h"
#include "node/compute/gpu_sampler.h"

enum { VENDORS = 2, PERIOD_MS = 1000, PATIENCE_MS = 2000, WATCH_MS = 60000 };

struct vendor_thread {
    pthread_t thread;
    pthread_mutex_t mutex;
    pthread_cond_t changed;
    // ---- under the mutex ----
    uint64_t sampling_since_ms;  // 0: it is between two samples
    uint64_t watched_until_ms;
    bool is_due;  // the next sample shall begin at once
    bool has_sampled, shall_end, has_ended, is_abandoned;
    uint32_t count;
    struct published {
        char name[16];
        uint32_t number;  // in its name
        struct hip_facts facts;
        struct gpu_condition condition;
        struct gpu_reading reading;
        char why[HIP_WHY_SIZE];
    } gpus[HIP_MAX_DEVICES];
    // ---- the thread's ----
    struct gpu_sampler sampler;
};

struct gpu_readings {
    struct vendor_thread *_Atomic of[VENDORS];  // NVIDIA's and AMD's; NULL: it has no GPU here
};

// Unlike the loop's clock, it stands still while the machine sleeps, which is no hang.
static uint64_t clock_ms(void)
{
    struct timespec t;
    clock_gettime(CLOCK_MONOTONIC, &t);
    return (uint64_t)t.tv_sec * 1000 + (uint64_t)t.tv_nsec / 1000000;
}

// With the mutex.
static void await_flag(struct vendor_thread *v, const bool *flag, uint64_t wait_ms)
{
    const uint64_t until_ms = clock_ms() + wait_ms;
    const struct timespec until = {(time_t)(until_ms / 1000), (long)(until_ms % 1000) * 1000000};
    while (!*flag && pthread_cond_timedwait(&v->changed, &v->mutex, &until) == 0) continue;
}

static void free_thread(struct vendor_thread *v)
{
    pthread_cond_destroy(&v->changed);
    pthread_mutex_destroy(&v->mutex);
    free(v);
}

// ---- a vendor's thread ----

// With the mutex, which it releases while it asks the driver.
static void sample(struct vendor_thread *v)
{
    const uint64_t now_ms = clock_ms();
    const bool is_watched = now_ms < v->watched_until_ms;
    v->sampling_since_ms = now_ms;
    v->is_due = false;
    const uint32_t count = v->count;
    pthread_mutex_unlock(&v->mutex);
    // The facts of a counted GPU never change.
    while (v->sampler.count < count) gpu_sampler_add(&v->sampler, &v->gpus[v->sampler.count].facts, now_ms);
    gpu_sampler_sample(&v->sampler, is_watched, now_ms);
    pthread_mutex_lock(&v->mutex);
    for (uint32_t i = 0; i < count; i++) {
        v->gpus[i].condition = v->sampler.gpus[i].condition;
        v->gpus[i].reading = v->sampler.gpus[i].reading;
        memcpy(v->gpus[i].why, v->sampler.gpus[i].why, HIP_WHY_SIZE);
    }
    v->sampling_since_ms = 0;
    v->has_sampled = true;
    pthread_cond_broadcast(&v->changed);
}

static void *run_thread(void *context)
{
    struct vendor_thread *v = context;
    sigset_t signals;
    sigfillset(&signals);
    pthread_sigmask(SIG_BLOCK, &signals, NULL);
    prctl(PR_SET_NAME, "gpu-readings");
    pthread_mutex_lock(&v->mutex);
    while (!v->shall_end) {
        sample(v);
        await_flag(v, &v->is_due, PERIOD_MS);
    }
    pthread_mutex_unlock(&v->mutex);
    gpu_sampler_close(&v->sampler);

    pthread_mutex_lock(&v->mutex);
    const bool is_abandoned = v->is_abandoned;
    v->has_ended = true;
    pthread_cond_broadcast(&v->changed);
    pthread_mutex_unlock(&v->mutex);
    if (is_abandoned) free_thread(v);
    return NULL;
}

// NULL: no memory.
static struct vendor_thread *new_thread(bool amd)
{
    pthread_condattr_t monotonic;
    struct vendor_thread *v = calloc(1, sizeof *v);
    if (!v) return NULL;
    v->sampler.amd = amd;
    pthread_condattr_init(&monotonic);
    pthread_condattr_setclock(&monotonic, CLOCK_MONOTONIC);
    pthread_cond_init(&v->changed, &monotonic);
    pthread_condattr_destroy(&monotonic);
    pthread_mutex_init(&v->mutex, NULL);
    return v;
}

// NULL: there is no thread, and `v` is freed.
static struct vendor_thread *start_thread(struct vendor_thread *v, uint64_t wait_ms)
{
    if (pthread_create(&v->thread, NULL, run_thread, v)) {
        free_thread(v);
        return NULL;
    }
    pthread_mutex_lock(&v->mutex);
    await_flag(v, &v->has_sampled, wait_ms);
    pthread_mutex_unlock(&v->mutex);
    return v;
}

static void stop_thread(struct vendor_thread *v)
{
    const pthread_t thread = v->thread;
    pthread_mutex_lock(&v->mutex);
    v->shall_end = v->is_due = true;
    pthread_cond_broadcast(&v->changed);
    await_flag(v, &v->has_ended, PATIENCE_MS);
    const bool hangs = !v->has_ended;
    v->is_abandoned = hangs;
    pthread_mutex_unlock(&v->mutex);
    if (hangs) {
        pthread_detach(thread);
    } else {
        pthread_join(thread, NULL);
        free_thread(v);
    }
}

// ---- all GPUs ----

// `threads` gets a new one, which isn't started yet, for a vendor's first GPU.
static void add_gpu(struct vendor_thread *threads[VENDORS], const struct hip_found *gpu)
{
    bool amd;
    uint32_t number;
    if (!hip_gpu_name_parse(gpu->name, &amd, &number)) return;
    if (!threads[amd]) threads[amd] = new_thread(amd);
    struct vendor_thread *v = threads[amd];
    if (!v) return;
    pthread_mutex_lock(&v->mutex);
    check(v->count < HIP_MAX_DEVICES);
    struct published *p = &v->gpus[v->count++];
    *p = (struct published){
        .number = number, .facts = gpu->facts, .reading = GPU_READING_UNKNOWN, .why = "its driver hasn't answered yet"};
    memcpy(p->name, gpu->name, sizeof p->name);
    pthread_mutex_unlock(&v->mutex);
}

struct gpu_readings *gpu_readings_open(const struct hip_found *found, uint32_t count)
{
    struct hip_found foreign[HIP_MAX_DEVICES];
    struct vendor_thread *threads[VENDORS] = {0};
    const uint32_t foreign_count = foreign_cards_find(found, count, foreign);
    struct gpu_readings *all = calloc(1, sizeof *all);
    if (!all) return NULL;
    for (uint32_t i = 0; i < count; i++)
        if (found[i].usable) add_gpu(threads, &found[i]);
    for (uint32_t i = 0; i < foreign_count; i++) add_gpu(threads, &foreign[i]);
    for (int i = 0; i < VENDORS; i++)
        if (threads[i]) all->of[i] = start_thread(threads[i], PATIENCE_MS);
    return all;
}

void gpu_readings_add(struct gpu_readings *all, const struct hip_found *gpu)
{
    if (!all) return;
    struct vendor_thread *threads[VENDORS] = {all->of[0], all->of[1]};
    add_gpu(threads, gpu);
    for (int i = 0; i < VENDORS; i++)
        if (threads[i] && !all->of[i]) all->of[i] = start_thread(threads[i], 0);
}

void gpu_readings_close(struct gpu_readings *all)
{
    for (int i = 0; all && i < VENDORS; i++)
        if (all->of[i]) stop_thread(all->of[i]);
    free(all);
}

uint64_t gpu_readings_hang_ms(struct gpu_readings *all, bool amd)
{
    struct vendor_thread *v = all ? all->of[amd] : NULL;
    if (!v) return 0;
    pthread_mutex_lock(&v->mutex);
    const uint64_t taken_ms = v->sampling_since_ms ? clock_ms() - v->sampling_since_ms : 0;
    pthread_mutex_unlock(&v->mutex);
    return taken_ms < GPU_READINGS_HANG_MS ? 0 : taken_ms;
}

struct gpu_reading gpu_readings_find(struct gpu_readings *all, const char *name, char why[HIP_WHY_SIZE])
{
    struct gpu_reading reading = GPU_READING_UNKNOWN;
    bool amd;
    uint32_t index;
    why[0] = 0;
    if (!all || !hip_gpu_name_parse(name, &amd, &index) || !all->of[amd]) return reading;
    if (gpu_readings_hang_ms(all, amd)) {
        snprintf(why, HIP_WHY_SIZE, "its driver doesn't answer");
        return reading;
    }
    struct vendor_thread *v = all->of[amd];
    pthread_mutex_lock(&v->mutex);
    for (const struct published *p = v->gpus; p < v->gpus + v->count; p++) {
        if (strcmp(p->name, name) != 0) continue;
        reading = p->reading;
        memcpy(why, p->why, HIP_WHY_SIZE);
    }
    pthread_mutex_unlock(&v->mutex);
    return reading;
}

struct gpu_reading gpu_readings_latest(const struct device *d)
{
    char why[HIP_WHY_SIZE];
    return gpu_readings_find(d->all ? d->all->readings : NULL, d->name, why);
}

void gpu_readings_condition(struct gpu_readings *all, const char *name, struct gpu_condition *out)
{
    bool amd;
    uint32_t number;
    *out = (struct gpu_condition){0};
    if (!all || !hip_gpu_name_parse(name, &amd, &number) || !all->of[amd]) return;
    struct vendor_thread *v = all->of[amd];
    pthread_mutex_lock(&v->mutex);
    for (const struct published *p = v->gpus; p < v->gpus + v->count; p++) {
        if (p->number != number) continue;
        *out = p->condition;
        out->linked = 0;
        for (uint64_t rest = p->condition.linked; rest; rest &= rest - 1)
            out->linked |= UINT64_C(1) << v->gpus[__builtin_ctzll(rest)].number;
    }
    pthread_mutex_unlock(&v->mutex);
}

void gpu_readings_watch(struct gpu_readings *all)
{
    const uint64_t now_ms = clock_ms();
    for (int i = 0; all && i < VENDORS; i++) {
        struct vendor_thread *v = all->of[i];
        if (!v) continue;
        pthread_mutex_lock(&v->mutex);
        v->is_due |= now_ms >= v->watched_until_ms;
        v->watched_until_ms = now_ms + WATCH_MS;
        pthread_cond_broadcast(&v->changed);
        pthread_mutex_unlock(&v->mutex);
    }
}
