// Held launches, by which a program's kernels are compiled side by side. A kernel can be compiled only when a launch
// has told its blocks' size. So its first launch with each size starts a compiler and returns, and further launches
// line up behind it. Any other call of the runtime, a full list and the exit run them all, in order.
//
// Invariants
//   1. A held launch has no effect that the program could see before that call. So no launch is held that prints or
//      reads a texture reference, nor any while kernels may reach memory of the host.
//   2. Held launches come before all tasks of the backlog: they begin only while that is empty, and adding a task runs
//      them.
//   3. Compiling threads use only the queue's cache of kernels, and never the runtime's lock.
#include <sched.h>
#include <semaphore.h>
#include <stddef.h>
#include <stdlib.h>
#include <string.h>

#include "hip/arrays/cores/threads.h"
#include "hip/arrays/queue/queue.h"
#include "core/check.h"
#include "hip/toolkit/host_memory.h"

enum { HELD_MAX = 64 };

struct held_launch {
    struct host_saved_launch *launch;
    // ---- of a kernel's first launch ----
    bool is_compiling;
    pthread_t thread;
    struct mycel_queue *queue;
    struct mycel_kernel *kernel;
    struct mycel_shape shape;
    struct mycel_code *code;  // NULL if compiling has failed; the launch then tries again, and reports the cause
};

static struct held_launch held[HELD_MAX];
static uint32_t held_count;
static sem_t free_cores;
static int core_count;  // 0: unknown

static void compile_kernel(void *context)
{
    struct held_launch *l = context;
    while (sem_wait(&free_cores)) continue;
    (void)mycel_kernel_code(l->queue, l->kernel, &l->shape, &l->code);
    sem_post(&free_cores);
}

static bool has_several_cores(void)
{
    cpu_set_t cores;
    if (!core_count) {
        core_count = sched_getaffinity(0, sizeof cores, &cores) ? 1 : CPU_COUNT(&cores);
        check(!sem_init(&free_cores, 0, (unsigned)core_count));
    }
    return core_count > 1;
}

static bool prints(const struct host_unit *u, const struct host_kernel *k)
{
    for (const struct host_parameter *p = k->parameters; p < k->parameters + k->parameter_count; p++)
        if (p->source == UNIT_ARRAY && u->arrays[p->index].prints) return true;
    return false;
}

// One image serves all sizes of dynamic memory, so a compiler for another size would repeat the work.
static bool needs_compiler(struct host *h, const struct host_kernel *k, enum host_variant variant,
                           const struct mycel_shape *shape)
{
    const size_t compared = variant == HOST_ANY_BLOCK ? sizeof shape->axes : offsetof(struct mycel_shape, shared);
    if (!k->opened[variant]) return true;
    for (const struct held_launch *l = held; l < held + held_count; l++)
        if (l->kernel == k->opened[variant] && memcmp(&l->shape, shape, compared) == 0) return false;
    return !queue_has_code(h->queue, k->opened[variant], shape);
}

bool host_has_held_launches(void)
{
    return held_count;
}

bool host_hold_launch(struct host *h, struct host_unit *u, struct host_kernel *k, const struct mycel_host_shape *shape,
                      const struct mycel_shape *compiled, void **arguments)
{
    const enum host_variant variant = host_choose_variant(h, k, shape);
    const bool is_first = has_several_cores() && needs_compiler(h, k, variant, compiled);
    if (!is_first && !held_count) return false;
    const bool is_unseen = !prints(u, k) && !host_has_references(k) && !host_has_shared_memory();
    if (!is_unseen || held_count == HELD_MAX || !host_is_backlog_empty()) return false;
    struct held_launch *l = &held[held_count];
    *l =
        (struct held_launch){.launch = host_save_launch(u, k, shape, arguments), .queue = h->queue, .shape = *compiled};
    if (!l->launch) return false;
    held_count++;
    if (is_first && (k->opened[variant] || !host_open_kernel(h, u, k, variant))) {
        l->kernel = k->opened[variant];
        l->is_compiling = array_thread_start(&l->thread, compile_kernel, l);
    }
    return true;
}

int host_run_held_launches(struct host *h)
{
    int error = MYCEL_HOST_OK;
    check(!held_count || host_is_backlog_empty());
    for (struct held_launch *l = held; l < held + held_count; l++) {
        // A forked child doesn't have the thread, and its launch is refused.
        if (l->is_compiling && !queue_is_inherited(h->queue)) pthread_join(l->thread, NULL);
        if (!error) error = host_run_launch(h, l->launch);
        mycel_code_close(l->code);
        free(l->launch);
    }
    held_count = 0;
    return error;
}
