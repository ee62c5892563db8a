#include "core/pool.h"

#include <limits.h>
#include <linux/futex.h>
#include <sched.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>

#include "core/check.h"

enum {
    // A call is one word, so that a helper can sleep on it: its number | whether all must come | its width.
    CALL_WIDTH = POOL_THREADS_MAX,
    CALL_IS_FOR_ALL = CALL_WIDTH + 1,
    CALL_NUMBER = 2 * CALL_IS_FOR_ALL,
    GATE_OPEN = 1 << 30,  // beside the number of helpers within
    PAUSES_PER_CLOCK = 32,
};

struct helper {
    struct pool *pool;
    pthread_t thread;
    uint32_t seen;  // the last call before its start
};

// Words that threads spin on have cache lines of their own.
struct pool {
    struct pool_options options;
    uint32_t started;  // threads, with the caller
    struct helper *helpers;
    _Atomic bool is_closing;
    _Alignas(128) _Atomic uint32_t call;
    _Atomic uint32_t sleeping_groups;
    _Atomic int caller_cpu;  // at its last call
    pool_job *job;           // these three are fixed while the gate is open or counts a helper
    void *context;
    uint32_t width;
    _Alignas(128) _Atomic uint32_t gate;
    _Atomic bool is_awaited;  // the caller sleeps on the gate
    _Alignas(128) _Atomic uint32_t arrived;
    _Alignas(128) _Atomic uint32_t passed;  // counts barriers
    _Atomic uint32_t barrier_sleepers;
};

// ---- waiting ----

void pool_pause(void)
{
#if defined(__x86_64__)
    __builtin_ia32_pause();
#elif defined(__aarch64__)
    __asm__ volatile("yield");
#endif
}

// One turn of a spinning loop, whose struct starts zeroed. False: it is time to sleep.
struct spin {
    uint32_t turns;
    uint64_t until_ns;
};

static bool spin(const struct pool *p, struct spin *s)
{
    struct timespec now;
    pool_pause();
    if (++s->turns % PAUSES_PER_CLOCK) return true;
    clock_gettime(CLOCK_MONOTONIC, &now);
    const uint64_t now_ns = (uint64_t)now.tv_sec * 1000000000 + (uint64_t)now.tv_nsec;
    if (!s->until_ns) s->until_ns = now_ns + p->options.spin_ns;
    return now_ns < s->until_ns;
}

static void sleep_while(_Atomic uint32_t *word, uint32_t value, uint32_t group)
{
    (void)syscall(SYS_futex, word, FUTEX_WAIT_BITSET_PRIVATE, value, NULL, NULL, group);
}

static void wake(_Atomic uint32_t *word, uint32_t groups)
{
    (void)syscall(SYS_futex, word, FUTEX_WAKE_BITSET_PRIVATE, INT_MAX, NULL, NULL, groups);
}

// Helpers sleep in the groups 1, 2 .. 3, 4 .. 7 and so on, each of which has a bit.
static uint32_t group_of(uint32_t thread)
{
    return UINT32_C(1) << (31 - __builtin_clz(thread));
}

// ---- helpers ----

// Returns the next call that asks for this thread. Narrower ones don't keep it spinning. On a busy machine it may have
// got the caller's CPU, where it would spin in the caller's time.
static uint32_t await_call(struct pool *p, uint32_t thread, uint32_t seen)
{
    struct spin s = {0};
    for (bool spins = sched_getcpu() != p->caller_cpu;; spins = spins && spin(p, &s)) {
        const uint32_t call = p->call;
        if (call != seen && thread < (call & CALL_WIDTH)) return call;
        if (spins) continue;
        p->sleeping_groups |= group_of(thread);
        sleep_while(&p->call, call, group_of(thread));
    }
}

static bool enter_gate(struct pool *p)
{
    uint32_t gate = GATE_OPEN;
    while (!atomic_compare_exchange_weak(&p->gate, &gate, gate + 1))
        if (!(gate & GATE_OPEN)) return false;
    return true;
}

static void help(void *context)
{
    const struct helper *h = context;
    struct pool *p = h->pool;
    const uint32_t thread = (uint32_t)(h - p->helpers);
    if (p->options.begin) p->options.begin(p->options.context, thread);
    for (uint32_t call = await_call(p, thread, h->seen); !p->is_closing; call = await_call(p, thread, call)) {
        if (!(call & CALL_IS_FOR_ALL) && !enter_gate(p)) continue;
        if (thread < p->width) p->job(p->context, thread);  // the gate may be that of a later, narrower job
        if (!--p->gate && p->is_awaited) wake(&p->gate, FUTEX_BITSET_MATCH_ANY);
    }
}

static void *help_on_plain_thread(void *helper)
{
    help(helper);
    return NULL;
}

uint32_t pool_grow(struct pool *p, uint32_t threads)
{
    for (; p->started < threads && p->started < p->options.threads; p->started++) {
        struct helper *h = &p->helpers[p->started];
        *h = (struct helper){.pool = p, .seen = p->call};
        const bool runs = p->options.start ? p->options.start(&h->thread, help, h)
                                           : !pthread_create(&h->thread, NULL, help_on_plain_thread, h);
        if (!runs) break;
    }
    return p->started;
}

// ---- the caller ----

// A sleeper names its group before the system compares the call once more, so none is missed. Groups are
// cleared before the call: afterwards, a name may be that of a helper which has served it and sleeps until the next.
static void call_helpers(struct pool *p, uint32_t width, uint32_t flags)
{
    const uint32_t groups = width > 1 ? 2 * group_of(width - 1) - 1 : 0;
    const uint32_t cleared = p->sleeping_groups & groups;
    if (cleared) p->sleeping_groups &= ~cleared;
    p->call = (p->call / CALL_NUMBER + 1) * CALL_NUMBER | flags | width;
    if (cleared || p->sleeping_groups & groups) wake(&p->call, groups);
}

static void begin_job(struct pool *p, uint32_t width, pool_job *job, void *context, uint32_t gate)
{
    check(!p->gate && width <= p->started);
    p->job = job;
    p->context = context;
    p->width = width;
    atomic_store_explicit(&p->caller_cpu, sched_getcpu(), memory_order_relaxed);
    atomic_store_explicit(&p->gate, gate, memory_order_release);
    call_helpers(p, width, gate == GATE_OPEN ? 0 : CALL_IS_FOR_ALL);
}

// `limit` may be NULL. False: it should be called again.
static bool await_gate(struct pool *p, const struct timespec *limit)
{
    for (struct spin s = {0}; p->gate;) {
        if (spin(p, &s)) continue;
        p->is_awaited = true;
        const uint32_t within = p->gate;
        if (within) (void)syscall(SYS_futex, &p->gate, FUTEX_WAIT_PRIVATE, within, limit, NULL, 0);
        p->is_awaited = false;
        return !p->gate;
    }
    return true;
}

void pool_run(struct pool *p, pool_job *job, void *context)
{
    begin_job(p, p->started, job, context, p->started - 1);
    job(context, 0);
    while (!await_gate(p, NULL)) continue;
}

void pool_barrier(struct pool *p)
{
    const uint32_t round = p->passed;
    if (++p->arrived == p->started) {
        p->arrived = 0;
        p->passed++;
        if (p->barrier_sleepers) wake(&p->passed, FUTEX_BITSET_MATCH_ANY);
        return;
    }
    for (struct spin s = {0}; p->passed == round;) {
        if (spin(p, &s)) continue;
        p->barrier_sleepers++;
        while (p->passed == round) sleep_while(&p->passed, round, FUTEX_BITSET_MATCH_ANY);
        p->barrier_sleepers--;
    }
}

void pool_offer(struct pool *p, uint32_t width, pool_job *job, void *context)
{
    begin_job(p, width, job, context, GATE_OPEN);
}

bool pool_await(struct pool *p, uint32_t limit_ms)
{
    p->gate &= ~(uint32_t)GATE_OPEN;
    return await_gate(p, &(struct timespec){.tv_nsec = limit_ms * 1000000L});
}

// ---- opening and closing ----

enum core_err pool_open(struct pool_options options, struct pool **out)
{
    if (!options.threads || options.threads > POOL_THREADS_MAX) return CORE_ERR_USAGE;
    struct pool *p = aligned_alloc(_Alignof(struct pool), sizeof *p);
    if (!p) return CORE_ERR_NO_MEMORY;
    *p = (struct pool){.options = options, .started = 1, .helpers = calloc(options.threads, sizeof *p->helpers)};
    if (!p->helpers || (!options.is_lazy && pool_grow(p, options.threads) < options.threads)) {
        pool_close(p);
        return CORE_ERR_NO_MEMORY;
    }
    *out = p;
    return CORE_ERR_OK;
}

void pool_close(struct pool *p)
{
    if (!p) return;
    p->is_closing = true;
    call_helpers(p, p->started, CALL_IS_FOR_ALL);
    for (uint32_t i = 1; i < p->started; i++) pthread_join(p->helpers[i].thread, NULL);
    free(p->helpers);
    free(p);
}
