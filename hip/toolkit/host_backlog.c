// Backlog: host functions, and the calls that came after one that hasn't ended. One thread runs them in order, without
// the lock. Its own calls of the runtime never join the backlog, nor wait for it.
//
//   a call that CUDA only queues    joins the backlog, unless that is empty
//   a call that synchronises        waits until the tasks that were there at its beginning have ended
//   Malloc, and questions           do neither
//
// A caller that fills the backlog waits for room. The first task may wait for that very caller, so a backlog that
// stands still gets more room, with a warning.
#include <malloc.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>

#include "hip/arrays/cores/cores.h"
#include "hip/arrays/cores/signals.h"
#include "hip/arrays/queue/queue.h"
#include "hip/toolkit/host_memory.h"

enum { ROOM_BYTES = 32 << 20, STALL_S = 2 };

struct task {
    struct task *next;
    size_t bytes;      // with its context, unless that is the program's
    bool is_programs;  // a host function: all earlier operations end first
    void (*function)(void *context);
    void (*callback)(void *stream, int error, void *context);
    void *stream, *context;
};

static pthread_cond_t changed = PTHREAD_COND_INITIALIZER;
static struct task *first, *last;  // that haven't begun
static _Atomic uint64_t added, ended;
static size_t queued_bytes, room_bytes = ROOM_BYTES;
static uint32_t waiters;
static bool has_thread, is_in_function;
static _Thread_local bool is_own_thread;

// ---- its thread ----

// The lock is free during the wait, so that the program can queue further work.
static int settle_for_function(struct host *h)
{
    const int failure = host_has_failed() ? MYCEL_OK : mycel_queue_wait(h->queue);
    (void)host_lock();
    const int error = host_has_failed() ? MYCEL_HOST_FAULT : failure ? host_check(failure) : host_settle(h);
    is_in_function = true;
    return host_leave(error);
}

static void *run_tasks(void *context)
{
    is_own_thread = true;
    for (struct host *h = host_lock();;) {
        while (!first) (void)host_sleep(&changed, NULL);
        struct task *t = first;
        if (!(first = t->next)) last = NULL;
        (void)host_leave(MYCEL_HOST_OK);
        const int error = t->is_programs ? settle_for_function(h) : MYCEL_HOST_OK;
        if (t->callback) t->callback(t->stream, error, t->context);
        if (t->function && !error) t->function(t->context);
        (void)host_lock();
        queued_bytes -= t->bytes;
        if (queued_bytes <= ROOM_BYTES) room_bytes = ROOM_BYTES;
        free(t);
        is_in_function = false;
        ended++;
        pthread_cond_broadcast(&changed);
    }
    return context;
}

// It has the stack of an ordinary thread, and leaves asynchronous signals to the program's threads.
static bool start_thread(void)
{
    sigset_t others, before;
    pthread_t thread;
    array_signals_fill_others(&others);
    pthread_sigmask(SIG_SETMASK, &others, &before);
    const bool has_started = !pthread_create(&thread, NULL, run_tasks, NULL);
    pthread_sigmask(SIG_SETMASK, &before, NULL);
    if (has_started) pthread_detach(thread);
    return has_started;
}

// ---- tasks ----

// False: no task has been added or ended in that time.
static bool await_change(time_t patience_s)
{
    struct timespec until;
    clock_gettime(CLOCK_REALTIME, &until);
    until.tv_sec += patience_s;
    return host_sleep(&changed, &until);
}

static void await_room(void)
{
    static bool has_warned;
    waiters++;
    while (queued_bytes > room_bytes && !is_own_thread) {
        if (await_change(STALL_S)) continue;
        room_bytes = queued_bytes + ROOM_BYTES;
        if (!has_warned)
            (void)host_refuse(MYCEL_HOST_OK,
                              "warning: calls with %zu MiB are queued behind a host function. While none of them "
                              "ends, each further %d MiB wait for %d s",
                              queued_bytes >> 20, ROOM_BYTES >> 20, STALL_S);
        has_warned = true;
    }
    waiters--;
}

// `ticket` may be NULL.
static int add_task(struct task like, unsigned long long *ticket)
{
    if (!has_thread && !(has_thread = start_thread())) return host_refuse(MYCEL_HOST_FAULT, "cannot start a thread");
    struct task *t = malloc(sizeof *t);
    if (!t) return host_refuse(MYCEL_HOST_FAULT, "out of memory");
    *t = like;
    t->bytes += sizeof *t;
    queued_bytes += t->bytes;
    *(last ? &last->next : &first) = t;
    last = t;
    added++;
    if (ticket) *ticket = added;
    pthread_cond_broadcast(&changed);
    await_room();
    return MYCEL_HOST_OK;
}

bool host_is_backlog_empty(void)
{
    return ended == added;
}

bool host_has_backlog(void)
{
    return !host_is_backlog_empty() && !is_own_thread;
}

int host_postpone(void (*function)(void *context), void *context)
{
    if (!context) return host_refuse(MYCEL_HOST_FAULT, "out of memory");
    const struct task later = {.bytes = malloc_usable_size(context), .function = function, .context = context};
    const int error = add_task(later, NULL);
    if (error) free(context);
    return error;
}

static void await_task(uint64_t ticket)
{
    waiters++;
    while (ended < ticket && !is_own_thread) (void)host_sleep(&changed, NULL);
    waiters--;
}

void host_await_backlog(void)
{
    await_task(added);
}

// A host function may wait for the thread that exits.
bool host_finish_backlog(time_t patience_s)
{
    while (host_has_backlog() && !waiters) {
        const uint64_t before = ended;
        const bool was_in_function = is_in_function;
        if (!await_change(patience_s) && was_in_function && ended == before) break;
    }
    return !host_has_backlog();
}

int mycel_host_enqueue(void (*function)(void *context), void *context)
{
    struct host *h;
    int error = host_enter_early(&h);
    if (!error && !function) error = host_refuse(MYCEL_HOST_VALUE, "a host function is null");
    if (!error) error = add_task((struct task){.is_programs = true, .function = function, .context = context}, NULL);
    return host_leave(error);
}

// A callback also runs after a failure, and gets the error.
int mycel_host_enqueue_callback(void (*callback)(void *stream, int error, void *context), void *stream, void *context)
{
    struct host *h;
    const int error = host_enter_early(&h);
    if (error && error != MYCEL_HOST_FAULT) return host_leave(error);
    if (!callback) return host_leave(host_refuse(MYCEL_HOST_VALUE, "a callback is null"));
    return host_leave(
        add_task((struct task){.is_programs = true, .callback = callback, .stream = stream, .context = context}, NULL));
}

// ---- launches ----

enum { ARGUMENT_ALIGNMENT = 16 };

static void launch_later(void *context)
{
    struct host *h;
    const int error = host_enter_early(&h);
    (void)host_leave(error ? error : host_run_launch(h, context));
    free(context);
}

struct host_saved_launch *host_save_launch(struct host_unit *u, struct host_kernel *k,
                                           const struct mycel_host_shape *shape, void **arguments)
{
    struct reader sizes = reader_over(k->argument_sizes.data, k->argument_sizes.size), again = sizes;
    size_t at = sizeof(struct host_saved_launch) + k->argument_count * sizeof(void *), size = at;
    for (uint32_t i = 0; i < k->argument_count; i++) size += read_u32(&sizes) + (size_t)ARGUMENT_ALIGNMENT;
    struct host_saved_launch *l = malloc(size);
    if (l) *l = (struct host_saved_launch){u, k, *shape};
    for (uint32_t i = 0; l && i < k->argument_count; i++) {
        const size_t bytes = read_u32(&again);
        at += -at % ARGUMENT_ALIGNMENT;
        l->arguments[i] = memcpy((uint8_t *)l + at, arguments[i], bytes);
        at += bytes;
    }
    return l;
}

int host_postpone_launch(struct host_unit *u, struct host_kernel *k, const struct mycel_host_shape *shape,
                         void **arguments)
{
    return host_postpone(launch_later, host_save_launch(u, k, shape, arguments));
}

// ---- events ----

// In a ticket: the queue times the event, so it has its time only after a synchronisation.
#define TICKET_IS_QUEUED (1ull << 62)

static bool queues_events(const struct host *h)
{
    return h->queue->devices || queue_defers_results(h->queue);
}

static int read_clock(struct host *h, double *ms)
{
    if (queues_events(h)) return host_check(queue_mark(h->queue, ms, NULL));
    const int error = host_check(mycel_queue_wait(h->queue));
    *ms = 1e-6 * (double)array_clock_ns();
    return error;
}

static void record_later(void *ms)
{
    struct host *h;
    const int error = host_enter_early(&h);
    (void)host_leave(error ? error : read_clock(h, ms));
}

int mycel_host_record(double *ms, unsigned long long *ticket)
{
    struct host *h;
    int error = host_enter_early(&h);
    if (error) return host_leave(error);
    const struct task later = {.function = record_later, .context = ms};
    unsigned long long task = 0;
    error = host_has_backlog() ? add_task(later, &task) : read_clock(h, ms);
    *ticket = task | (queues_events(h) ? TICKET_IS_QUEUED : 0);
    return host_leave(error);
}

int mycel_host_await(unsigned long long ticket, int waits)
{
    struct host *h;
    const int error = host_enter_early(&h);
    if (error) return host_leave(error);
    if ((ticket &= ~TICKET_IS_QUEUED) > added) ticket = added;
    if (!waits && ended < ticket && !is_own_thread) return (void)host_leave(MYCEL_HOST_OK), MYCEL_HOST_NOT_READY;
    await_task(ticket);
    return host_leave(host_wait(h));
}

// A signal's handler can't use the queue, and leaves the event's memory alone.
void mycel_host_discard(void *event)
{
    struct host *h;
    const bool can_free = !host_enter_closed(&h);
    if (can_free && host_has_backlog())
        (void)add_task((struct task){.function = mycel_host_discard, .context = event}, NULL);
    else if (can_free && queues_events(h))
        (void)host_check(queue_mark(h->queue, NULL, event));
    else if (can_free)
        free(event);
    (void)host_leave(MYCEL_HOST_OK);
}
