// The runtime's queue, lock and errors, and the calls that must not wait for that lock.
#include "hip/toolkit/host.h"

#include <dlfcn.h>
#include <pthread.h>
#include <signal.h>
#include <stdarg.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <time.h>
#include <unistd.h>

#include "hip/arrays/cores/cores.h"
#include "hip/arrays/gpus/devices.h"
#include "hip/arrays/queue/queue.h"
#include "client/profiler.h"
#include "hip/toolkit/host_memory.h"

enum {
    SHAPES_MAX = 16,
    EXIT_FAULT = 1,
    EXIT_PATIENCE_S = 1,  // for another thread's call, which may wait for a kernel that never ends
};

// An argument of Free that came while another call had the lock.
struct freed {
    struct freed *next;
    void *at;
    unsigned kinds;  // as for host_free
};

static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
static struct host host;
static _Atomic bool has_failed, has_unasked_error;
static struct freed *_Atomic freed;
static _Atomic bool is_reset_deferred;  // a DeviceReset has come in the same way
static _Atomic pid_t owner;
static _Atomic size_t hints[MYCEL_HOST_HINTS];     // each 1 more than its value; 0: it has none
static _Thread_local volatile sig_atomic_t depth;  // of calls; above 1, a signal's handler has interrupted one
static _Thread_local int last_error;
static _Thread_local bool is_exiting, has_launched_late;  // it has called exit(0); and launched since
static _Thread_local struct mycel_host_shape shapes[SHAPES_MAX];
static _Thread_local unsigned shape_count;

// ---- errors ----

int host_refuse(int error, const char *format, ...)
{
    char text[1024];
    va_list list;
    va_start(list, format);
    vsnprintf(text, sizeof text, format, list);
    va_end(list);
    fflush(stdout);
    fprintf(stderr, "mycel: %s\n", text);
    if (error == MYCEL_HOST_FAULT) has_failed = true;
    return error;
}

int host_refuse_launch(int error)
{
    has_unasked_error = true;
    return error;
}

int host_check(int mycel_error)
{
    host_print_warnings(&host);
    return mycel_error ? host_report_fault(&host, mycel_explain()) : MYCEL_HOST_OK;
}

bool host_has_failed(void)
{
    return has_failed;
}

static int keep_error(int error)
{
    if (error) last_error = error;
    return host_name_fault(error);
}

int mycel_host_fail(int error, const char *why)
{
    return keep_error(why ? host_refuse(error, "%s", why) : error);
}

int mycel_host_reject(int error, const char *call, const char *condition)
{
    return keep_error(host_refuse(error, "%s got an invalid argument: it needs %s", call, condition));
}

int mycel_host_last_error(int clears)
{
    const int error = has_failed ? MYCEL_HOST_FAULT : last_error;
    if (error) has_unasked_error = false;
    if (clears) last_error = MYCEL_HOST_OK;
    return host_name_fault(error);
}

// A launch may still be running, and fail. A call that is under way may wait for it, but exit() must not wait for that.
static void await_last_launches(void)
{
    struct timespec until;
    clock_gettime(CLOCK_REALTIME, &until);
    until.tv_sec += EXIT_PATIENCE_S;
    if (depth || pthread_mutex_timedlock(&lock, &until)) return;
    depth++;
    if (!has_failed) (void)host_run_held_launches(&host);
    if (host_finish_backlog(EXIT_PATIENCE_S) && !has_failed && host.queue && !host_check(mycel_queue_wait(host.queue)))
        (void)host_check(mycel_queue_finish_audits(host.queue));
    (void)host_leave(MYCEL_HOST_OK);
}

static void end_process(int status, void *unused)
{
    (void)unused;
    if (status || getpid() != owner) return;
    is_exiting = true;
    await_last_launches();
    if (!has_failed && !has_unasked_error) return;
    profiler_print();
    fflush(NULL);
    _exit(EXIT_FAULT);
}

// Exit handlers and destructors of globals that are older than the queue run after end_process.
__attribute__((destructor(101))) static void end_late_launches(void)
{
    if (has_launched_late || (is_exiting && has_failed)) end_process(0, NULL);
}

// ---- the queue ----

static void run_deferred(struct host *h);

struct host *host_lock(void)
{
    if (!depth++) pthread_mutex_lock(&lock);
    return &host;
}

int host_leave(int error)
{
    if (depth == 1) {
        run_deferred(&host);
        pthread_mutex_unlock(&lock);
    }
    depth--;
    return keep_error(error);
}

bool host_sleep(pthread_cond_t *condition, const struct timespec *until)
{
    return !(until ? pthread_cond_timedwait(condition, &lock, until) : pthread_cond_wait(condition, &lock));
}

// The queue chooses by them.
static bool names_devices(const char *text)
{
    return !*text || strcmp(text, "cpu") == 0 || strcmp(text, "gpu") == 0 || strcmp(text, "all") == 0;
}

// Threads and handlers run the runtime's code until the process ends, also if a plugin has brought it along.
// A later call could wait for the loader's lock while a plugin's constructor waits for that call.
__attribute__((constructor)) static void keep_runtime_loaded(void)
{
    Dl_info own;
    if (dladdr(&host, &own)) (void)dlopen(own.dli_fname, RTLD_LAZY | RTLD_NOLOAD | RTLD_NODELETE);
    (void)dlerror();  // the program itself isn't found by its name
}

static int open_queue(void)
{
    const char *on = getenv("MYCEL_ON");
    const bool is_on_mesh = on && strncmp(on, "mesh", 4) == 0;
    if (on && *on && !names_devices(on + (is_on_mesh ? 4 + (on[4] == ',') : 0)))
        return host_refuse(MYCEL_HOST_FAULT, "MYCEL_ON is '%.40s', but it takes mesh, cpu, gpu or all", on);
    int error = is_on_mesh ? host_check(mycel_open(&host.mesh, NULL)) : MYCEL_HOST_OK;
    if (!error) error = host_check(mycel_queue_open(host.mesh, &host.queue));
    if (error) return error;
    host.queue->forgives = true;
    host.queue->takes_help = !host.mesh;
    return MYCEL_HOST_OK;
}

// The handler is registered last, so that it runs while the GPUs are still there (hip/arrays/queue/evacuation.h).
static int start_runtime(void)
{
    const int error = open_queue();
    owner = getpid();
    return on_exit(end_process, NULL) ? host_refuse(MYCEL_HOST_FAULT, "out of memory") : error;
}

static int prepare_launch(struct host *h)
{
    run_deferred(h);
    if (has_failed) return MYCEL_HOST_FAULT;
    return h->queue ? MYCEL_HOST_OK : start_runtime();
}

static int prepare_call(struct host *h)
{
    const int error = has_failed ? MYCEL_HOST_FAULT : host_run_held_launches(h);
    const int later_error = prepare_launch(h);
    host_close_unloaded_units(h);
    return error ? error : later_error;
}

int host_enter_closed(struct host **h)
{
    *h = host_lock();
    if (depth > 1) return host_refuse(MYCEL_HOST_VALUE, "a signal's handler can't use the device during another call");
    return MYCEL_HOST_OK;
}

int host_enter_launch(struct host **h)
{
    const int error = host_enter_closed(h);
    has_launched_late = is_exiting;
    return error ? error : prepare_launch(*h);
}

int host_enter_early(struct host **h)
{
    const int error = host_enter_closed(h);
    return error ? error : prepare_call(*h);
}

int host_enter(struct host **h)
{
    const int error = host_enter_closed(h);
    if (!error) host_await_backlog();
    return error ? error : prepare_call(*h);
}

int host_wait(struct host *h)
{
    int error = has_failed ? MYCEL_HOST_FAULT : host_check(mycel_queue_wait(h->queue));
    if (!error) error = host_settle(h);
    if (!error) h->stray[0] = 0;
    host_close_unloaded_units(h);
    return error;
}

int mycel_host_wait(void)
{
    struct host *h;
    const int error = host_enter(&h);
    return host_leave(error ? error : host_wait(h));
}

int mycel_host_time(double *ms)
{
    const int error = mycel_host_wait();
    *ms = 1e-6 * (double)array_clock_ns();
    return error;
}

// The cores have half of this machine's memory, since the host's arrays are mostly as large.
static size_t memory_of(const struct mycel_queue *q)
{
    const uint64_t of_gpus = q && q->devices ? array_devices_total_memory(q->devices) : 0;
    return of_gpus ? of_gpus : (size_t)sysconf(_SC_PHYS_PAGES) * (size_t)getpagesize() / 2;
}

// Each array has a home in this machine's memory, so no more is free than Malloc takes.
int mycel_host_device(const char **name, size_t *free_bytes, size_t *bytes)
{
    struct host *h;
    const int error = host_enter_early(&h);
    const uint64_t used = error ? 0 : h->queue->bytes;
    *name = h->mesh ? "mycel (the mesh)" : "mycel (this machine)";
    *bytes = memory_of(h->queue);
    const uint64_t usable = !error && h->queue->devices ? MIN(*bytes, h->queue->capacity - 1) : *bytes;
    *free_bytes = usable > used ? usable - used : 0;
    return host_leave(error);
}

static const struct gpu_device *enter_for_only_gpu(void)
{
    struct host *h;
    return !host_enter_early(&h) && h->queue->devices ? array_devices_only_gpu(h->queue->devices) : NULL;
}

const char *mycel_host_true_name(const char *usual)
{
    const struct gpu_device *gpu = enter_for_only_gpu();
    (void)host_leave(MYCEL_HOST_OK);
    return gpu ? gpu->facts.name : usual;
}

long long mycel_host_true_property(const char *field, long long usual)
{
    const struct gpu_device *gpu = enter_for_only_gpu();
    int value = 0;
    const bool is_known = gpu && gpu_device_property(gpu, field, &value);
    (void)host_leave(MYCEL_HOST_OK);
    if (strcmp(field, "sharedMemPerBlockOptin") == 0) value = MIN(value, KERNEL_SHARED_MAX);
    return is_known ? value : usual;
}

void mycel_host_keep_hint(int hint, size_t value)
{
    hints[(unsigned)hint % MYCEL_HOST_HINTS] = value + 1;
}

size_t mycel_host_hint(int hint, size_t usual)
{
    const size_t kept = hints[(unsigned)hint % MYCEL_HOST_HINTS];
    return kept ? kept - 1 : usual;
}

void mycel_host_push(const struct mycel_host_shape *shape)
{
    shapes[shape_count++ % SHAPES_MAX] = *shape;
}

void mycel_host_pop(struct mycel_host_shape *shape)
{
    *shape = shapes[--shape_count % SHAPES_MAX];
}

// ---- freeing ----

enum { FREED_BY_FREE = 1u << MYCEL_HOST_ON_THE_DEVICE | 1u << MYCEL_HOST_MANAGED | 1u << MYCEL_HOST_PINNED };

static int reset_device(struct host *h)
{
    const int error = host_wait(h);
    if (error) return error;
    host_reset_variables(h);
    host_free_all();
    h->nothing[0] = h->nothing[1] = NULL;
    while (h->queue->arrays) mycel_array_close(h->queue->arrays);
    return MYCEL_HOST_OK;
}

// Tasks of the backlog and held launches may still use the memory.
static void run_deferred(struct host *h)
{
    if ((!freed && !is_reset_deferred) || !host_is_backlog_empty() || host_has_held_launches()) return;
    for (struct freed *one = atomic_exchange(&freed, NULL), *next; one; one = next) {
        next = one->next;
        (void)host_free(h, one->at, one->kinds);
        free(one);
    }
    const bool resets = is_reset_deferred && atomic_exchange(&is_reset_deferred, false);
    if (resets && h->queue && !has_failed) (void)reset_device(h);
}

static int defer_free(void *at, unsigned kinds)
{
    if (has_failed) return MYCEL_HOST_FAULT;
    if (!at) return MYCEL_HOST_OK;
    struct freed *one = malloc(sizeof *one);
    if (!one) return host_refuse(MYCEL_HOST_MEMORY, "out of memory");
    *one = (struct freed){freed, at, kinds};
    while (!atomic_compare_exchange_weak(&freed, &one->next, one)) continue;
    return MYCEL_HOST_OK;
}

// Takes the lock, unless a call is under way: another thread's, or one that a signal's handler has interrupted. The
// caller synchronises, so it does wait for the lock if the program could tell.
static bool try_lock(void)
{
    if (depth) return false;
    if (host.is_unsettled || host_has_backlog()) {
        (void)host_lock();
    } else {
        if (pthread_mutex_trylock(&lock)) return false;
        depth++;
    }
    host_await_backlog();
    return true;
}

// Destructors call it within exit(), so it doesn't wait for a call that is under way: that call frees the memory.
static int free_memory(void *at, unsigned kinds)
{
    if (!try_lock()) return keep_error(defer_free(at, kinds));
    int error = kinds == FREED_BY_FREE ? prepare_call(&host) : MYCEL_HOST_OK;
    if (!error && at) error = host_settle(&host);
    return host_leave(error || !at ? error : host_free(&host, at, kinds));
}

int mycel_host_free(void *at)
{
    return free_memory(at, FREED_BY_FREE);
}

int mycel_host_free_pinned(void *at)
{
    return free_memory(at, 1u << MYCEL_HOST_PINNED);
}

// The program may register the same bytes again at once, so this is deferred only in a signal's handler.
int mycel_host_unregister_memory(void *at)
{
    if (!at) return mycel_host_fail(MYCEL_HOST_VALUE, "HostUnregister needs a pointer");
    if (depth) return keep_error(defer_free(at, 1u << MYCEL_HOST_REGISTERED));
    struct host *h = host_lock();
    host_await_backlog();
    return host_leave(host_free(h, at, 1u << MYCEL_HOST_REGISTERED));
}

static void free_later(void *context)
{
    (void)mycel_host_free_async(*(void **)context);
    free(context);
}

int mycel_host_free_async(void *at)
{
    struct host *h;
    if (depth || (!host.is_unsettled && host_is_backlog_empty())) return mycel_host_free(at);
    const int error = host_enter_early(&h);
    if (error || !at) return host_leave(error);
    if (!host_has_backlog()) return host_leave(host_free(h, at, FREED_BY_FREE));
    void **later = (void **)malloc(sizeof *later);
    if (later) *later = at;
    return host_leave(host_postpone(free_later, (void *)later));
}

// Programs call it before exit(), and in handlers of atexit(), so it is deferred as Free is.
int mycel_host_reset(void)
{
    if (!try_lock()) {
        is_reset_deferred = true;
        return keep_error(has_failed ? MYCEL_HOST_FAULT : MYCEL_HOST_OK);
    }
    const int error = prepare_call(&host);
    return host_leave(error ? error : reset_device(&host));
}
