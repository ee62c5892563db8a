#include "hip/arrays/cores/threads.h"

#include <fenv.h>
#include <signal.h>
#include <stdlib.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>

#include "hip/arrays/cores/signals.h"

enum {
    THREAD_STACK = 8 << 20,
    BORROWED_STACK = 6 << 20,  // a warp's local arrays take up to 2 MiB
    SIGNAL_STACK = 128 << 10,
};

uint64_t array_clock_ns(void)
{
    struct timespec now;
    clock_gettime(CLOCK_MONOTONIC, &now);
    return (uint64_t)now.tv_sec * 1000000000 + (uint64_t)now.tv_nsec;
}

// ---- own threads ----

struct start {
    void (*function)(void *context);
    void *context;
    char signal_stack[SIGNAL_STACK];
};

static void *run_thread(void *context)
{
    struct start *s = context;
    stack_t before = {.ss_flags = SS_DISABLE};
    fesetenv(FE_DFL_ENV);
    (void)sigaltstack(&(stack_t){.ss_sp = s->signal_stack, .ss_size = sizeof s->signal_stack}, &before);
    s->function(s->context);
    (void)sigaltstack(&before, NULL);
    free(s);
    return NULL;
}

bool array_thread_start(pthread_t *thread, void (*function)(void *context), void *context)
{
    struct start *s = malloc(sizeof *s);
    pthread_attr_t attributes;
    sigset_t blocked, before;
    if (!s || pthread_attr_init(&attributes)) {
        free(s);
        return false;
    }
    s->function = function;
    s->context = context;
    array_signals_fill_others(&blocked);
    pthread_sigmask(SIG_SETMASK, &blocked, &before);
    const bool runs =
        !pthread_attr_setstacksize(&attributes, THREAD_STACK) && !pthread_create(thread, &attributes, run_thread, s);
    pthread_sigmask(SIG_SETMASK, &before, NULL);
    pthread_attr_destroy(&attributes);
    if (!runs) free(s);
    return runs;
}

// ---- the main thread ----

// Its size is 0 unless this is the main thread, and that has a stack for signals.
struct borrowed_stack {
    bool is_known;
    void *lowest;
    size_t size;
};

static struct borrowed_stack prepare_stacks(void)
{
    static char signal_stack[SIGNAL_STACK];
    const struct borrowed_stack none = {.is_known = true};
    struct borrowed_stack found = none;
    pthread_attr_t attributes;
    stack_t present;
    if (syscall(SYS_gettid) != getpid() || sigaltstack(NULL, &present)) return none;
    if (present.ss_flags & SS_DISABLE &&
        sigaltstack(&(stack_t){.ss_sp = signal_stack, .ss_size = sizeof signal_stack}, NULL))
        return none;
    if (pthread_getattr_np(pthread_self(), &attributes)) return none;
    if (pthread_attr_getstack(&attributes, &found.lowest, &found.size)) found = none;
    pthread_attr_destroy(&attributes);
    return found;
}

bool array_thread_can_be_borrowed(void)
{
    static _Thread_local struct borrowed_stack stack;
    if (!stack.is_known) stack = prepare_stacks();
    // A coroutine's or a handler's frame lies outside of the stack.
    const uintptr_t free_bytes = (uintptr_t)__builtin_frame_address(0) - (uintptr_t)stack.lowest;
    return free_bytes >= BORROWED_STACK && free_bytes < stack.size && !array_signals_are_blocked();
}

void array_thread_borrow(void (*function)(void *context), void *context)
{
    fenv_t before;
    fegetenv(&before);
    fesetenv(FE_DFL_ENV);
    function(context);
    fesetenv(&before);
}

// The x87's state takes a tenth of a short launch's time to save and to load.
void array_thread_borrow_briefly(void (*function)(void *context), void *context)
{
#ifdef __x86_64__
    enum { DEFAULT_MXCSR = 0x1f80 };
    const unsigned before = __builtin_ia32_stmxcsr();
    __builtin_ia32_ldmxcsr(DEFAULT_MXCSR);
    function(context);
    __builtin_ia32_ldmxcsr(before);
#else
    array_thread_borrow(function, context);
#endif
}
