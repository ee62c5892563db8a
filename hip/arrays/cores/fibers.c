#include "hip/arrays/cores/fibers.h"

#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/param.h>
#include <ucontext.h>

#include "hip/arrays/common/messages.h"
#include "hip/arrays/common/totals.h"
#include "core/check.h"
#include "hip/user/device/operations.inc"

enum {
    FIBERS_MAX = 1024,
    SAVED_MOST = 2 << 20,  // bytes of all fibers, from which no further one begins
    STACK_BYTES = 8 << 20,
    FRAME_MOST = 512,       // bytes of `suspend` and swapcontext below the former's frame address
    TRIAL_WAITS_MOST = 64,  // round trips
};

// The sanitizers would keep notes on frames that other fibers then overwrite.
#define ON_SHARED_STACK __attribute__((noinline, no_sanitize("address", "thread")))

struct fiber {
    ucontext_t context;
    struct element_access access;  // its last one
    struct writer saved;           // the regions, while it waits
    size_t stack_used;
    bool is_waiting;
};

// Memory that all fibers use in turn.
struct fiber_region {
    uint8_t *bytes;
    size_t size;
};

struct fibers {
    const struct kernel_launch *launch;
    struct array_slice slice;
    struct kernel_cpu image;
    struct kernel_call call;
    uint8_t *stack, *totals;  // the latter of the fibers that have ended
    uint8_t *const *buffers;
    struct fiber_region regions[4 + KERNEL_PARAMETERS_MAX];  // the first is the running fiber's part of the stack
    uint32_t region_count, count;
    uint64_t next_thread, threads, accesses, saved_bytes;
    struct fiber *running;
    ucontext_t scheduler;
    struct fiber *of[FIBERS_MAX];
};

// The image's calls have no argument for these.
static _Thread_local struct fibers *fibers;
static _Thread_local struct {
    const struct element_source *source;
    void (*tracer)(const uint8_t *at, uint64_t size, uint32_t kind);
    struct element_access access;
} served;

// ---- accesses ----

// False: the report is of no access. A write may be the second half of a memcpy, so it keeps the read before it.
static bool note_access(struct element_access *a, const uint8_t *at, uint64_t size, uint32_t kind)
{
    if (kind >= MYCEL_TRACE_THREAD || !size) return false;
    const bool writes = kind & MYCEL_TRACE_WRITE;
    if (!writes)
        a->read = at;
    else if (a->written || a->size != size)
        a->read = NULL;
    a->written = writes ? at : NULL;
    a->size = size;
    return true;
}

// False: the access must wait.
static bool touch(const struct element_source *source, const struct element_access *access)
{
    if (!source->lacks(source->context, access)) return true;
    array_cores_pause();
    const enum array_trap_answer answer = source->touch(source->context, access);
    array_cores_go_on();
    if (answer == TRAP_STRAY) array_cores_leave();
    return answer == TRAP_REPEAT;
}

static void fetch_batch(const struct element_source *source)
{
    array_cores_pause();
    const bool has_come = source->fetch(source->context);
    array_cores_go_on();
    if (!has_come) array_cores_leave();
}

static void serve_report(const uint8_t *at, uint64_t size, uint32_t kind)
{
    const bool is_access = note_access(&served.access, at, size, kind);
    while (is_access && !touch(served.source, &served.access)) {
        if (++served.access.waits > TRIAL_WAITS_MOST) array_cores_leave();
        fetch_batch(served.source);
    }
    served.tracer(at, size, kind);
}

void fibers_serve_trial(const struct element_source *source)
{
    served.source = source;
    served.tracer = kernel_cpu_tracer;
    served.access = (struct element_access){.is_trial = true};
    kernel_cpu_tracer = serve_report;
}

// ---- within a fiber ----

ON_SHARED_STACK static void suspend(struct fibers *f, struct fiber *own)
{
    own->stack_used = (size_t)(f->stack + STACK_BYTES - (uint8_t *)__builtin_frame_address(0)) + FRAME_MOST;
    own->is_waiting = true;
    own->access.waits++;
    swapcontext(&own->context, &f->scheduler);
    own->is_waiting = false;
}

ON_SHARED_STACK static void take_report(const uint8_t *at, uint64_t size, uint32_t kind)
{
    struct fibers *f = fibers;
    struct fiber *own = f->running;
    if (!note_access(&own->access, at, size, kind)) return;
    f->accesses++;
    while (!touch(f->slice.elements, &own->access)) suspend(f, own);  // invariant 1
}

// A fiber takes one thread after the other.
ON_SHARED_STACK static void run_threads(void)
{
    struct fibers *f = fibers;
    const uint64_t each = f->threads / f->slice.blocks.count;
    while (f->next_thread < f->threads) {
        const uint64_t thread = f->next_thread++;
        f->running->access.waits = 0;
        f->running->access.read = NULL;
        f->call.first_block = array_block_at(&f->slice.blocks, (uint32_t)(thread / each));
        ((struct mycel_block_turn *)(void *)f->image.stacks)->only_thread = (uint32_t)(thread % each) + 1;
        kernel_cpu_run(&f->image, &f->call, 1, false);
    }
}

// ---- the scheduler ----

static void reset_totals(const struct fibers *f)
{
    for (uint32_t i = 0; i < f->launch->count; i++)
        if (f->buffers[i]) kernel_buffer_reset(f->launch, i, 0, f->buffers[i]);
}

static void choose_stack(struct fibers *f, const struct fiber *one)
{
    const size_t used = MIN(one->stack_used, STACK_BYTES);
    f->regions[0] = (struct fiber_region){f->stack + STACK_BYTES - used, used};
}

static void save_regions(struct fibers *f, struct fiber *one)
{
    size_t size = 0;
    choose_stack(f, one);
    for (uint32_t k = 0; k < f->region_count; k++) size += f->regions[k].size;
    f->saved_bytes += size - one->saved.size;
    one->saved.size = 0;
    array_cores_pause();
    const bool has_room = array_writer_grow(&one->saved, size);
    array_cores_go_on();
    if (!has_room) array_cores_lack_memory();
    for (uint32_t k = 0; k < f->region_count; k++) write_bytes(&one->saved, f->regions[k].bytes, f->regions[k].size);
}

static void restore_regions(struct fibers *f, const struct fiber *one)
{
    struct reader r = reader_over(one->saved.data, one->saved.size);
    choose_stack(f, one);
    for (uint32_t k = 0; k < f->region_count; k++) read_bytes(&r, f->regions[k].bytes, f->regions[k].size);
    check(reader_finished(&r));
}

// True: the fiber waits. Otherwise it has ended, since no thread is left.
static bool take_turn(struct fibers *f, struct fiber *one)
{
    f->running = one;
    swapcontext(&f->scheduler, &one->context);
    if (one->is_waiting) save_regions(f, one);
    for (uint32_t i = 0; !one->is_waiting && i < f->launch->count; i++)
        if (f->buffers[i]) array_total_merge(f->launch, i, f->totals, f->buffers[i]);
    return one->is_waiting;
}

static struct fiber *add_fiber(struct fibers *f)
{
    array_cores_pause();
    struct fiber *one = f->of[f->count] = calloc(1, sizeof *one);
    f->count += one != NULL;
    array_cores_go_on();
    if (!one || getcontext(&one->context)) array_cores_lack_memory();
    one->context.uc_stack = (stack_t){.ss_sp = f->stack, .ss_size = STACK_BYTES};
    one->context.uc_link = &f->scheduler;
    makecontext(&one->context, run_threads, 0);
    reset_totals(f);  // invariant 2
    return one;
}

static void list_regions(struct fibers *f)
{
    f->regions[1] = (struct fiber_region){f->image.stacks, sizeof(struct mycel_block_turn)};
    f->regions[2] = (struct fiber_region){(uint8_t *)&f->call.first_block, sizeof f->call.first_block};
    f->region_count = 3;
    if (f->image.variables)
        f->regions[f->region_count++] = (struct fiber_region){f->image.variables, f->image.variables_size};
    for (uint32_t i = 0; i < f->launch->count; i++)
        if (f->buffers[i])
            f->regions[f->region_count++] = (struct fiber_region){f->buffers[i], kernel_buffer_size(f->launch, i, 0)};
}

void fibers_run(struct fibers *f, const struct kernel_call *call, uint8_t *const *totals)
{
    uint32_t waiting = 0;
    f->call = *call;
    f->buffers = totals;
    *(struct mycel_block_turn *)(void *)f->image.stacks = (struct mycel_block_turn){.counts_totals = true};
    list_regions(f);
    fibers = f;
    kernel_cpu_tracer = take_report;
    while (f->next_thread < f->threads && f->count < FIBERS_MAX && f->saved_bytes < SAVED_MOST)
        waiting += take_turn(f, add_fiber(f));
    while (waiting) {
        fetch_batch(f->slice.elements);
        for (uint32_t k = 0; k < f->count; k++) {
            if (!f->of[k]->is_waiting) continue;
            restore_regions(f, f->of[k]);
            waiting -= !take_turn(f, f->of[k]);
        }
    }
    check(f->next_thread == f->threads);
    reset_totals(f);
}

// ---- opening and closing ----

struct fibers *fibers_open(const struct array_operation *op, const struct kernel_launch *launch,
                           struct array_slice slice, uint8_t *stacks)
{
    struct fibers *f = calloc(1, sizeof *f);
    check(op->code->traces_all);
    if (!f) return NULL;
    f->launch = launch;
    f->slice = slice;
    f->threads = (uint64_t)slice.blocks.count * kernel_launch_threads(launch);
    f->stack = kernel_memory_map(STACK_BYTES, false);
    f->totals = malloc(array_totals_offset(launch, launch->count) + 1);
    if (!f->stack || !f->totals || kernel_cpu_open_on(&f->image, op->code->traced, stacks)) {
        fibers_close(f);
        return NULL;
    }
    (void)madvise(f->stack, STACK_BYTES, MADV_NOHUGEPAGE);  // a page or two are used
    array_totals_reset(launch, f->totals);
    return f;
}

const uint8_t *fibers_totals(const struct fibers *f)
{
    return f->totals;
}

uint64_t fibers_accesses(const struct fibers *f)
{
    return f->accesses;
}

void fibers_close(struct fibers *f)
{
    if (!f) return;
    kernel_cpu_tracer = NULL;
    if (f->image.stacks) memset(f->image.stacks, 0, sizeof(struct mycel_block_turn));
    for (uint32_t k = 0; k < f->count; k++) {
        free(f->of[k]->saved.data);
        free(f->of[k]);
    }
    kernel_cpu_close(&f->image);
    kernel_memory_unmap(f->stack, STACK_BYTES);
    free(f->totals);
    free(f);
}
