#include "node/compute/worker.h"

#include <errno.h>
#include <string.h>
#include <sys/eventfd.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "core/check.h"

enum core_err inbox_open(struct inbox *inbox)
{
    *inbox = (struct inbox){.last = NULL};
    inbox->fd = eventfd(0, EFD_NONBLOCK | EFD_CLOEXEC);
    if (inbox->fd < 0) return core_error_from_errno(errno);
    return CORE_ERR_OK;
}

void inbox_close(struct inbox *inbox)
{
    if (inbox->fd <= 0) return;
    close(inbox->fd);
    inbox->fd = -1;
}

// ---- lists to which any thread adds ----

static void push(struct worker_job *_Atomic *last, struct worker_job *job)
{
    job->next = atomic_load(last);
    while (!atomic_compare_exchange_weak(last, &job->next, job)) continue;
}

// All of them, the oldest first.
static struct worker_job *take_all(struct worker_job *_Atomic *from)
{
    struct worker_job *job = NULL;
    for (struct worker_job *last = atomic_exchange(from, NULL), *before; last; last = before) {
        before = last->next;
        last->next = job;
        job = last;
    }
    return job;
}

void inbox_post(struct inbox *inbox, struct worker_job *job)
{
    check(job->done);
    const uint64_t one = 1;
    push(&inbox->last, job);
    // Only a counter at its maximum could refuse the write, and then the loop wakes up anyway.
    if (write(inbox->fd, &one, sizeof one) < 0) return;
}

void inbox_take(struct inbox *inbox)
{
    uint64_t count;
    if (read(inbox->fd, &count, sizeof count) < 0 && errno != EAGAIN) return;
    for (struct worker_job *job = take_all(&inbox->last), *next; job; job = next) {
        next = job->next;
        job->done(job);
    }
}

// ---- the worker's thread ----

// Sorts new jobs into the queues.
static void sort_in(struct worker *w)
{
    for (struct worker_job *job = take_all(&w->submitted), *next; job; job = next) {
        next = job->next;
        job->next = NULL;
        if (w->first[job->priority])
            w->last[job->priority]->next = job;
        else
            w->first[job->priority] = job;
        w->last[job->priority] = job;
    }
}

static struct worker_job *take_first(struct worker *w, int priority)
{
    struct worker_job *job = w->first[priority];
    w->first[priority] = job->next;
    return job;
}

// The most urgent job, or NULL.
static struct worker_job *take_job(struct worker *w)
{
    sort_in(w);
    for (int p = 0; p < JOB_PRIORITIES; p++)
        if (w->first[p]) return take_first(w, p);
    return NULL;
}

uint32_t worker_take_alike(struct worker *w, struct worker_job *job, struct worker_job **out, uint32_t max)
{
    uint32_t count = 0;
    out[count++] = job;
    sort_in(w);
    check(!w->alike);
    for (struct worker_job **last = &w->alike; count < max; last = &(*last)->next) {
        const struct worker_job *next = w->first[job->priority];
        if (!next || next->run != job->run || atomic_load(&w->stopping) || atomic_load(&next->cancelled)) break;
        out[count++] = *last = take_first(w, job->priority);
        (*last)->next = NULL;
    }
    return count;
}

static void finish(struct worker *w, struct worker_job *job)
{
    atomic_fetch_sub(&w->load, 1);
    inbox_post(w->inbox, job);
}

static void *work(void *argument)
{
    struct worker *w = argument;
    atomic_store(&w->tid, (int)syscall(SYS_gettid));
    if (w->begin) w->begin(w);
    for (;;) {
        const bool stopping = atomic_load(&w->stopping);  // before the last look: nothing is submitted after that
        struct worker_job *job = take_job(w);
        if (!job && stopping) break;
        if (!job) {
            sem_wait(&w->wake);
            continue;
        }
        atomic_store(&w->current, job);
        if (atomic_load(&w->stopping) || atomic_load(&job->cancelled))
            job->err = CORE_ERR_INTERRUPTED;
        else
            job->run(job, w);
        atomic_store(&w->current, NULL);
        struct worker_job *alike = w->alike;
        w->alike = NULL;
        finish(w, job);
        while ((job = alike)) {
            alike = job->next;
            finish(w, job);
        }
    }
    if (w->end) w->end(w);
    return NULL;
}

enum core_err worker_start(struct worker *w, const char *name, struct inbox *inbox, void (*begin)(struct worker *),
                           void (*end)(struct worker *), void *state)
{
    check(inbox->fd >= 0);
    *w = (struct worker){.name = name, .inbox = inbox, .begin = begin, .end = end, .state = state};
    sem_init(&w->wake, 0, 0);
    int failed = pthread_create(&w->thread, NULL, work, w);
    if (failed) return core_error_from_errno(failed);
    w->started = true;
    pthread_setname_np(w->thread, name);
    return CORE_ERR_OK;
}

void worker_submit(struct worker *w, struct worker_job *job)
{
    check(job->run && job->done && job->priority < JOB_PRIORITIES);
    if (!w->started) {  // the peer is stopping
        job->err = CORE_ERR_INTERRUPTED;
        inbox_post(w->inbox, job);
        return;
    }
    atomic_fetch_add(&w->load, 1);
    push(&w->submitted, job);
    sem_post(&w->wake);
}

uint32_t worker_load(const struct worker *w)
{
    return atomic_load(&w->load);
}

void worker_stop(struct worker *w)
{
    if (!w->started) return;
    atomic_store(&w->stopping, true);
    struct worker_job *current = atomic_load(&w->current);
    if (current) atomic_store(&current->cancelled, true);  // only this thread frees it
    sem_post(&w->wake);
    pthread_join(w->thread, NULL);
    sem_destroy(&w->wake);
    w->started = false;
}

void worker_abandon(struct worker *w)
{
    if (!w->started) return;
    atomic_store(&w->stopping, true);
    pthread_detach(w->thread);
    w->started = false;
}
