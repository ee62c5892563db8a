#include "hip/arrays/cores/cores.h"

#include <errno.h>
#include <setjmp.h>
#include <signal.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <sys/param.h>

#include "hip/arrays/cores/placement.h"
#include "hip/arrays/cores/signals.h"
#include "core/check.h"
#include "core/pool.h"

enum {
    CORE_NS = 4000,    // of work that pays for one more core
    WAKE_NS = 50000,   // of work that pays for waking one
    ALONE_NS = 20000,  // after which a job that was expected to be short gets help
    SPIN_NS = 100000,  // before a thread sleeps
    PIECES = 32,       // of a core's share
    PIECES_ALONE = 4,
    INTERRUPT = SIGFPE,  // it has the handler anyway, and debuggers pass it on
    INTERRUPT_MS = 20,   // between the signals for helpers that stay in a job that has ended
};

struct core {
    _Alignas(128) _Atomic uint64_t share;  // its first block that nobody has taken | their end << 32
    // ---- its own thread's, apart from the line that the caller writes for each job ----
    _Alignas(128) struct array_cores *all;
    uint64_t begun;   // number of the last job for which `begin` was called
    uint64_t blocks;  // that it has run
    _Atomic uint64_t ended_blocks;
    uintptr_t forgiven;  // the last address in this piece
    volatile sig_atomic_t is_inside;
    sigjmp_buf escape;
    pthread_t thread;
    _Atomic bool takes_signals;  // so `thread` is set
};

struct array_cores {
    array_trap *trap;
    void *context;
    uint32_t count;
    struct core *of;
    struct pool *pool;
    // ---- the job; fixed while it is offered ----
    struct array_job *job;
    uint64_t jobs;
    uint32_t width, piece;
    _Alignas(128) _Atomic int end;  // enum array_job_end
    _Atomic bool is_interrupted;
    _Atomic uint64_t gpus_blocks;
    // ---- the caller's ----
    _Alignas(128) _Atomic bool is_running;
    _Atomic pthread_t caller;
    uint64_t busy_ns;    // of core 0 in this job
    uint64_t wanted_ns;  // when the last job ended that was long enough to be shared
    struct array_placement placement;
};

static pthread_once_t key_once = PTHREAD_ONCE_INIT;
static pthread_key_t own_core;  // a handler may read it, but not a library's thread-local variable

// ---- faults ----

// True: it is the job's first end.
static bool end_job(struct array_cores *all, enum array_job_end end)
{
    int expected = JOB_RAN;
    return atomic_compare_exchange_strong(&all->end, &expected, end);
}

static bool has_ended(const struct array_cores *all)
{
    return all->end != JOB_RAN || all->is_interrupted;
}

// Without _FORTIFY_SOURCE's variant: ThreadSanitizer doesn't follow that, and takes the thread to stay in its handler.
_Noreturn void plain_siglongjmp(sigjmp_buf target, int value) __asm__("siglongjmp");

__attribute__((noreturn)) static void escape(struct core *c)
{
    c->is_inside = false;
    plain_siglongjmp(c->escape, 1);
}

static bool may_repeat(struct core *c, uintptr_t address)
{
    const struct array_cores *all = c->all;
    if (all->trap && all->trap(all->context, address)) return true;
    const bool is_new = address != c->forgiven;
    c->forgiven = address;
    return is_new && all->job->forgive && all->job->forgive(all->job->context, address);
}

static bool on_signal(int number, const siginfo_t *info)
{
    struct core *c = pthread_getspecific(own_core);
    const bool is_interrupt = c && number == INTERRUPT && info->si_code == SI_TKILL;
    if (is_interrupt && c->is_inside && has_ended(c->all)) escape(c);
    if (is_interrupt) return true;
    if (!c || !c->is_inside) return false;
    struct array_cores *all = c->all;
    const int error = errno;
    c->is_inside = false;
    if (number == SIGSEGV && may_repeat(c, (uintptr_t)info->si_addr)) {
        errno = error;
        c->is_inside = true;
        return true;
    }
    if (end_job(all, JOB_FAULTED)) {
        all->job->signal = number;
        all->job->address = (uintptr_t)info->si_addr;
        all->job->core = (uint32_t)(c - all->of);
    }
    escape(c);
}

static void create_key(void)
{
    check(!pthread_key_create(&own_core, NULL));
}

void array_cores_claim_signals(void)
{
    array_signals_claim(on_signal);
}

_Noreturn void array_cores_leave(void)
{
    struct core *c = pthread_getspecific(own_core);
    check(c && c->is_inside);
    (void)end_job(c->all, JOB_LEFT);
    escape(c);
}

_Noreturn void array_cores_lack_memory(void)
{
    const struct core *c = pthread_getspecific(own_core);
    check(c);
    (void)end_job(c->all, JOB_NO_MEMORY);
    array_cores_leave();
}

void array_cores_pause(void)
{
    struct core *c = pthread_getspecific(own_core);
    c->is_inside = false;
}

void array_cores_go_on(void)
{
    struct core *c = pthread_getspecific(own_core);
    c->is_inside = true;
    if (has_ended(c->all)) escape(c);
}

void array_cores_interrupt(struct array_cores *all)
{
    all->is_interrupted = true;
    if (!all->is_running) return;
    array_cores_claim_signals();
    pthread_kill(all->caller, INTERRUPT);
}

bool array_cores_are_interrupted(const struct array_cores *all)
{
    return all->is_interrupted;
}

void array_cores_resume(struct array_cores *all)
{
    if (all->is_interrupted) all->is_interrupted = false;
}

// ---- work ----

static void run_piece(struct core *c, uint32_t first, uint32_t count)
{
    struct array_cores *all = c->all;
    const struct array_job *job = all->job;
    const uint32_t index = (uint32_t)(c - all->of);
    if (c->begun != all->jobs && job->begin && !job->begin(job->context, index)) (void)end_job(all, JOB_NO_MEMORY);
    c->begun = all->jobs;
    c->blocks += count;
    c->forgiven = 0;
    c->is_inside = true;
    if (!has_ended(all)) job->run(job->context, index, first, count);
    c->is_inside = false;
    const uint64_t ended = atomic_load_explicit(&c->ended_blocks, memory_order_relaxed);
    atomic_store_explicit(&c->ended_blocks, ended + count, memory_order_relaxed);
}

void array_cores_count_gpu_blocks(struct array_cores *all, uint32_t blocks)
{
    all->gpus_blocks += blocks;
}

void array_cores_reset_ended_blocks(struct array_cores *all, uint64_t blocks)
{
    all->gpus_blocks -= array_cores_ended_blocks(all) - blocks;
}

uint64_t array_cores_ended_blocks(const struct array_cores *all)
{
    uint64_t blocks = all->gpus_blocks;
    for (uint32_t k = 0; k < all->count; k++)
        blocks += atomic_load_explicit(&all->of[k].ended_blocks, memory_order_relaxed);
    return blocks;
}

static uint32_t blocks_in(uint64_t share)
{
    return (uint32_t)(share >> 32) - (uint32_t)share;
}

// False: nothing is left of that core's share.
static bool take_piece(struct core *c, struct core *owner)
{
    for (uint64_t share = owner->share; blocks_in(share) && !has_ended(c->all);) {
        const uint32_t count = MIN(c->all->piece, blocks_in(share));
        const uint64_t rest = c == owner ? share + count : share - ((uint64_t)count << 32);
        if (!atomic_compare_exchange_weak(&owner->share, &share, rest)) continue;
        run_piece(c, (uint32_t)(c == owner ? share : rest >> 32), count);
        return true;
    }
    return false;
}

// `until_ns` 0: until no block is left.
static void take_pieces(struct core *c, uint64_t until_ns)
{
    struct array_cores *all = c->all;
    for (uint32_t k = 0; k < all->width; k++) {
        struct core *owner = &all->of[((uint32_t)(c - all->of) + k) % all->width];
        while (take_piece(c, owner))
            if (until_ns && blocks_in(owner->share) && array_clock_ns() > until_ns) return;
    }
}

static void work(struct core *c, uint64_t until_ns)
{
    if (!sigsetjmp(c->escape, 0)) take_pieces(c, until_ns);
}

static void help(void *cores, uint32_t core)
{
    const struct array_cores *all = cores;
    work(&all->of[core], all->job->help_until_ns);
}

static void begin_helper(void *cores, uint32_t core)
{
    struct array_cores *all = cores;
    struct core *c = &all->of[core];
    array_placement_bind(&all->placement, core);
    pthread_setspecific(own_core, c);
    c->thread = pthread_self();
    c->takes_signals = true;
}

// ---- jobs ----

static void share_out(struct array_cores *all, uint64_t first, uint64_t count, uint32_t width, uint64_t pieces)
{
    all->job->width = all->width = width;
    all->piece = (uint32_t)((count + width * pieces - 1) / (width * pieces));
    for (uint32_t i = 0; i < width; i++) {
        const uint64_t begin = first + count * i / width, end = first + count * (i + 1) / width;
        atomic_store_explicit(&all->of[i].share, begin | end << 32, memory_order_relaxed);
    }
}

// The cores that so many blocks of the job pay for. Measured times vary, and another width would move all shares.
static uint32_t width_for(const struct array_cores *all, uint32_t count, uint64_t expected_ns)
{
    const struct array_job *job = all->job;
    const uint32_t most = job->is_serial ? 1 : MIN(MIN(all->count, count), job->widest ? job->widest : UINT32_MAX);
    if (!expected_ns) return most;
    const uint64_t last_ns = (uint64_t)job->last_width * CORE_NS;
    const bool is_about_right = expected_ns >= last_ns * 3 / 4 && expected_ns < last_ns * 2;
    const uint64_t paying = is_about_right && expected_ns / CORE_NS < most ? job->last_width : expected_ns / CORE_NS;
    return (uint32_t)MIN(most, MAX(paying, 1));
}

static void run_together(struct array_cores *all, uint32_t first, uint32_t count, uint32_t width, uint64_t expected_ns)
{
    const uint32_t started = pool_grow(all->pool, width);
    width = MIN(width, started);
    share_out(all, first, count, width, expected_ns ? MAX(1, MIN(PIECES, expected_ns / CORE_NS / width)) : PIECES);
    pool_offer(all->pool, width, help, all);
    const uint64_t began_ns = array_clock_ns();
    work(all->of, 0);
    all->wanted_ns = array_clock_ns();
    all->busy_ns += all->wanted_ns - began_ns;
    do {
        for (uint32_t i = 1; i < width && has_ended(all); i++)
            if (all->of[i].takes_signals) pthread_kill(all->of[i].thread, INTERRUPT);
    } while (!pool_await(all->pool, INTERRUPT_MS));
}

static void run_job(struct array_cores *all, const struct array_job *job)
{
    const uint32_t width = width_for(all, job->count, job->expected_ns);
    const uint64_t began_ns = array_clock_ns();
    const bool is_brief = job->expected_ns && job->expected_ns < WAKE_NS;
    const bool is_in_loop = began_ns - all->wanted_ns < SPIN_NS;
    if (width > 1 && (!is_brief || is_in_loop)) {
        run_together(all, job->first, job->count, width, job->expected_ns);
        return;
    }
    const bool may_get_help = width_for(all, job->count, 0) > 1;
    share_out(all, job->first, job->count, 1, may_get_help ? PIECES_ALONE : 1);
    work(all->of, may_get_help ? began_ns + MAX(ALONE_NS, 2 * job->expected_ns) : 0);
    all->busy_ns = array_clock_ns() - began_ns;
    if (width > 1) all->wanted_ns = began_ns + all->busy_ns;
    const uint64_t rest = all->of->share;
    if (blocks_in(rest) && !has_ended(all))
        run_together(all, (uint32_t)rest, blocks_in(rest), width_for(all, blocks_in(rest), 0), 0);
}

void array_cores_run(struct array_cores *all, struct array_job *job)
{
    check(!all->is_running && job->count <= UINT32_MAX - job->first);
    pthread_setspecific(own_core, all->of);
    all->job = job;
    all->jobs++;
    all->busy_ns = all->of->blocks = 0;
    if (all->end != JOB_RAN) all->end = JOB_RAN;  // a store would take the line from all helpers' caches
    atomic_store_explicit(&all->caller, pthread_self(), memory_order_relaxed);
    all->is_running = true;
    if (job->count) run_job(all, job);
    atomic_store_explicit(&all->is_running, false, memory_order_release);
    job->block_ns = all->of->blocks ? (double)all->busy_ns / (double)all->of->blocks : 0;
    job->end = all->end == JOB_RAN && all->is_interrupted ? JOB_INTERRUPTED : (enum array_job_end)all->end;
}

void array_cores_release_thread(void)
{
    pthread_setspecific(own_core, NULL);
}

// ---- opening and closing ----

struct array_cores *array_cores_open(array_trap *trap, void *context)
{
    const char *limit = getenv("MYCEL_CORES");
    const unsigned long wanted = limit ? strtoul(limit, NULL, 10) : 0;
    cpu_set_t allowed;
    const uint32_t usable = sched_getaffinity(0, sizeof allowed, &allowed) ? 1 : (uint32_t)CPU_COUNT(&allowed);
    const uint32_t count = (uint32_t)MIN(wanted ? wanted : usable, ARRAY_CORES_MAX);
    struct array_cores *all = aligned_alloc(_Alignof(struct array_cores), sizeof *all);
    struct core *of = aligned_alloc(_Alignof(struct core), count * sizeof *of);
    const struct pool_options options = {.threads = count,
                                         .spin_ns = count <= usable ? SPIN_NS : 0,
                                         .is_lazy = true,
                                         .begin = begin_helper,
                                         .context = all,
                                         .start = array_thread_start};
    struct pool *pool;
    if (!all || !of || pool_open(options, &pool)) {
        free(all);
        free(of);
        return NULL;
    }
    pthread_once(&key_once, create_key);
    array_cores_claim_signals();
    *all = (struct array_cores){.trap = trap, .context = context, .count = count, .of = of, .pool = pool};
    for (uint32_t i = 0; i < count; i++) of[i] = (struct core){.all = all};
    return all;
}

uint32_t array_cores_count(const struct array_cores *all)
{
    return all->count;
}

void array_cores_place(struct array_cores *all)
{
    cpu_set_t usable;
    check(!all->jobs);
    if (!sched_getaffinity(0, sizeof usable, &usable))
        array_placement_plan(&all->placement, all->count, &usable, sched_getcpu());
}

const struct array_placement *array_cores_placement(const struct array_cores *all)
{
    return &all->placement;
}

void array_cores_close(struct array_cores *all)
{
    if (!all) return;
    pool_close(all->pool);
    free(all->of);
    free(all);
}
