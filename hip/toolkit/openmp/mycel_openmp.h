// Adapter from the OpenMP calls that Clang writes (__kmpc_*) to GCC's runtime, libgomp. The host's pass includes it for
// -fopenmp, in C and C++.
//
// Build systems link libgomp for the objects of g++. With LLVM's runtime beside it, a process would have two teams that
// don't know each other, and omp_get_thread_num() would answer 0 in one of them.
//
// Each file has its own copy, since no state here outlives one construct. A call that is missing here fails the link by
// name. The header includes nothing, so that the program's own first lines can still set _GNU_SOURCE.
#pragma once
#pragma clang system_header

#define MYCEL_IMPORT(type, name, parameters) extern type mycel_##name parameters __asm__(#name);
#define MYCEL_KMP(type, name, parameters)                                                        \
    static type mycel_kmp_##name parameters __asm__("__kmpc_" #name) __attribute__((used));      \
    static type mycel_kmp_##name parameters
#define MYCEL_AT void *place, int thread  // Clang's first two arguments, which libgomp doesn't need

typedef unsigned long long mycel_omp_count;
typedef unsigned char mycel_omp_bool;
#define MYCEL_LOOP_START(...) \
    (mycel_omp_bool, mycel_omp_count, mycel_omp_count, mycel_omp_count, __VA_ARGS__ mycel_omp_count *, mycel_omp_count *)
MYCEL_IMPORT(int, dprintf, (int, const char *, ...))
MYCEL_IMPORT(int, omp_get_thread_num, (void))
MYCEL_IMPORT(int, omp_get_num_threads, (void))
MYCEL_IMPORT(int, omp_get_cancellation, (void))
MYCEL_IMPORT(void, GOMP_parallel, (void (*)(void *), void *, unsigned, unsigned))
MYCEL_IMPORT(void, GOMP_parallel_start, (void (*)(void *), void *, unsigned))
MYCEL_IMPORT(void, GOMP_parallel_end, (void))
MYCEL_IMPORT(void, GOMP_barrier, (void))
MYCEL_IMPORT(void, GOMP_critical_start, (void))
MYCEL_IMPORT(void, GOMP_critical_end, (void))
MYCEL_IMPORT(void, GOMP_critical_name_start, (void **))
MYCEL_IMPORT(void, GOMP_critical_name_end, (void **))
MYCEL_IMPORT(mycel_omp_bool, GOMP_single_start, (void))
MYCEL_IMPORT(void *, GOMP_single_copy_start, (void))
MYCEL_IMPORT(void, GOMP_single_copy_end, (void *))
MYCEL_IMPORT(void, GOMP_ordered_start, (void))
MYCEL_IMPORT(void, GOMP_ordered_end, (void))
MYCEL_IMPORT(mycel_omp_bool, GOMP_loop_ull_static_start, MYCEL_LOOP_START(mycel_omp_count,))
MYCEL_IMPORT(mycel_omp_bool, GOMP_loop_ull_dynamic_start, MYCEL_LOOP_START(mycel_omp_count,))
MYCEL_IMPORT(mycel_omp_bool, GOMP_loop_ull_guided_start, MYCEL_LOOP_START(mycel_omp_count,))
MYCEL_IMPORT(mycel_omp_bool, GOMP_loop_ull_runtime_start, MYCEL_LOOP_START())
MYCEL_IMPORT(mycel_omp_bool, GOMP_loop_ull_ordered_static_start, MYCEL_LOOP_START(mycel_omp_count,))
MYCEL_IMPORT(mycel_omp_bool, GOMP_loop_ull_ordered_dynamic_start, MYCEL_LOOP_START(mycel_omp_count,))
MYCEL_IMPORT(mycel_omp_bool, GOMP_loop_ull_ordered_guided_start, MYCEL_LOOP_START(mycel_omp_count,))
MYCEL_IMPORT(mycel_omp_bool, GOMP_loop_ull_ordered_runtime_start, MYCEL_LOOP_START())
MYCEL_IMPORT(mycel_omp_bool, GOMP_loop_ull_runtime_next, (mycel_omp_count *, mycel_omp_count *))
MYCEL_IMPORT(mycel_omp_bool, GOMP_loop_ull_ordered_runtime_next, (mycel_omp_count *, mycel_omp_count *))
MYCEL_IMPORT(void, GOMP_loop_end_nowait, (void))
MYCEL_IMPORT(void, GOMP_task, (void (*)(void *), void *, void *, long, long, mycel_omp_bool, unsigned, void **, int, void *))
MYCEL_IMPORT(void, GOMP_taskwait, (void))
MYCEL_IMPORT(void, GOMP_taskgroup_start, (void))
MYCEL_IMPORT(void, GOMP_taskgroup_end, (void))

static void mycel_omp_fail(const char *why)
{
    mycel_dprintf(2, "mycel: OpenMP: %s\n", why);
    __builtin_abort();
}

static void *mycel_omp_allocate(__SIZE_TYPE__ size)
{
    void *at = __builtin_calloc(1, size);
    if (!at) mycel_omp_fail("out of memory");
    return at;
}

// ---- teams ----

// Clang passes each shared variable as one argument. A function ignores arguments beyond its own.
#define MYCEL_4(each, i)   each(i), each(i + 1), each(i + 2), each(i + 3)
#define MYCEL_16(each, i)  MYCEL_4(each, i), MYCEL_4(each, i + 4), MYCEL_4(each, i + 8), MYCEL_4(each, i + 12)
#define MYCEL_64(each, i)  MYCEL_16(each, i), MYCEL_16(each, i + 16), MYCEL_16(each, i + 32), MYCEL_16(each, i + 48)
#define MYCEL_256(each)    MYCEL_64(each, 0), MYCEL_64(each, 64), MYCEL_64(each, 128), MYCEL_64(each, 192)
#define MYCEL_POINTER(i)   void *
#define MYCEL_VARIABLE(i)  region->variables[i]
struct mycel_omp_region {
    void (*body)(int *, int *, MYCEL_256(MYCEL_POINTER));
    void *variables[256];
};
static __thread unsigned mycel_omp_threads;  // of the next team; 0: the default
// mycel_serial.h defines it in a program whose teams must have one thread.
extern void mycel_omp_refuse(int count) __asm__("mycel_omp_refuse_threads") __attribute__((weak, visibility("hidden")));

static void mycel_omp_run_region(void *context)
{
    const struct mycel_omp_region *region = (const struct mycel_omp_region *)context;
    int thread = 0;
    region->body(&thread, &thread, MYCEL_256(MYCEL_VARIABLE));
}

static void mycel_omp_fork(int count, void *body, __builtin_va_list list, int has_team)
{
    struct mycel_omp_region region = {(__typeof__(region.body))body};
    const unsigned threads = mycel_omp_refuse ? 1 : mycel_omp_threads;
    if (count > 256) mycel_omp_fail("a parallel region uses more than 256 variables");
    for (int i = 0; i < count; i++) region.variables[i] = __builtin_va_arg(list, void *);
    mycel_omp_threads = 0;
    has_team ? mycel_GOMP_parallel(mycel_omp_run_region, &region, threads, 0) : mycel_omp_run_region(&region);
}

#define MYCEL_FORK(name, has_team)                                    \
    MYCEL_KMP(void, name, (void *place, int count, void *body, ...)) \
    {                                                                 \
        __builtin_va_list list;                                       \
        __builtin_va_start(list, body);                               \
        mycel_omp_fork(count, body, list, has_team);                  \
        __builtin_va_end(list);                                       \
    }
MYCEL_FORK(fork_call, 1)
MYCEL_FORK(fork_teams, 0)  // a league has one team
MYCEL_KMP(int, global_thread_num, (void *place)) { return 0; }
MYCEL_KMP(void, push_num_threads, (MYCEL_AT, int count))
{
    mycel_omp_threads = count > 0 ? count : 0;
    if (!mycel_omp_refuse) return;
    mycel_omp_refuse(count);
    mycel_omp_threads = 1;
}
MYCEL_KMP(void, push_num_teams, (MYCEL_AT, int most_teams, int most_threads)) {}
MYCEL_KMP(void, push_proc_bind, (MYCEL_AT, int binding)) {}
MYCEL_KMP(void, serialized_parallel, (MYCEL_AT)) { mycel_omp_threads = 0, mycel_GOMP_parallel_start(0, 0, 1); }
MYCEL_KMP(void, end_serialized_parallel, (MYCEL_AT)) { mycel_GOMP_parallel_end(); }

// ---- synchronisation ----

MYCEL_KMP(void, barrier, (MYCEL_AT)) { mycel_GOMP_barrier(); }
MYCEL_KMP(void, flush, (void *place)) { __atomic_thread_fence(__ATOMIC_SEQ_CST); }
MYCEL_KMP(int, master, (MYCEL_AT)) { return mycel_omp_get_thread_num() == 0; }
MYCEL_KMP(void, end_master, (MYCEL_AT)) {}
MYCEL_KMP(int, masked, (MYCEL_AT, int chosen)) { return mycel_omp_get_thread_num() == chosen; }
MYCEL_KMP(void, end_masked, (MYCEL_AT)) {}
MYCEL_KMP(int, single, (MYCEL_AT)) { return mycel_GOMP_single_start(); }
MYCEL_KMP(void, end_single, (MYCEL_AT)) {}
MYCEL_KMP(void, ordered, (MYCEL_AT)) { mycel_GOMP_ordered_start(); }
MYCEL_KMP(void, end_ordered, (MYCEL_AT)) { mycel_GOMP_ordered_end(); }

// Without OMP_CANCELLATION, the standard says to ignore these.
MYCEL_KMP(int, cancel, (MYCEL_AT, int kind))
{
    if (mycel_omp_get_cancellation()) mycel_omp_fail("cancellation isn't offered: unset OMP_CANCELLATION");
    return 0;
}
MYCEL_KMP(int, cancellationpoint, (MYCEL_AT, int kind)) { return 0; }
MYCEL_KMP(int, cancel_barrier, (MYCEL_AT)) { return mycel_GOMP_barrier(), 0; }

// libgomp may choose another thread than the one that has the values, so the chosen one lends a place for them.
MYCEL_KMP(void, copyprivate, (MYCEL_AT, __SIZE_TYPE__ size, void *own, void (*copy)(void *, void *), int has_values))
{
    void *lent, **values = (void **)mycel_GOMP_single_copy_start();
    if (!values) mycel_GOMP_single_copy_end(values = &lent);
    if (has_values) *values = own;
    mycel_GOMP_barrier();
    if (!has_values) copy(own, *values);
    mycel_GOMP_barrier();
}

// A critical section without a name must exclude those of g++, too. Only such a section tells the address of its lock.
static __thread void *mycel_omp_unnamed;
static __thread int mycel_omp_is_probing;
static int mycel_omp_is_unnamed(void *lock)
{
    if (!mycel_omp_unnamed) {
        mycel_omp_is_probing = 1;
#pragma omp critical
        {}
        mycel_omp_is_probing = 0;
    }
    return lock == mycel_omp_unnamed;
}
MYCEL_KMP(void, critical, (MYCEL_AT, void *lock))
{
    if (mycel_omp_is_probing) mycel_omp_unnamed = lock;
    else mycel_omp_is_unnamed(lock) ? mycel_GOMP_critical_start() : mycel_GOMP_critical_name_start((void **)lock);
}
MYCEL_KMP(void, critical_with_hint, (MYCEL_AT, void *lock, unsigned hint)) { mycel_kmp_critical(place, thread, lock); }
MYCEL_KMP(void, end_critical, (MYCEL_AT, void *lock))
{
    if (!mycel_omp_is_probing) mycel_omp_is_unnamed(lock) ? mycel_GOMP_critical_end() : mycel_GOMP_critical_name_end((void **)lock);
}

// With the answer 1, each thread adds its own part while it holds the lock.
#define MYCEL_REDUCTION (MYCEL_AT, int count, __SIZE_TYPE__ size, void *parts, void *combine, void *lock)
MYCEL_KMP(int, reduce_nowait, MYCEL_REDUCTION) { return mycel_GOMP_critical_name_start((void **)lock), 1; }
MYCEL_KMP(int, reduce, MYCEL_REDUCTION) { return mycel_GOMP_critical_name_start((void **)lock), 1; }
MYCEL_KMP(void, end_reduce_nowait, (MYCEL_AT, void *lock)) { mycel_GOMP_critical_name_end((void **)lock); }
MYCEL_KMP(void, end_reduce, (MYCEL_AT, void *lock)) { mycel_GOMP_critical_name_end((void **)lock), mycel_GOMP_barrier(); }

// ---- loops. Clang numbers their iterations from `first` to `last` in steps of 1 ----

enum {
    MYCEL_OMP_CHUNKED = 33, MYCEL_OMP_STATIC, MYCEL_OMP_DYNAMIC, MYCEL_OMP_GUIDED, MYCEL_OMP_RUNTIME, MYCEL_OMP_AUTO,
    MYCEL_OMP_ORDERED = 32,  // is added to those
    MYCEL_OMP_DISTRIBUTE = 91, MYCEL_OMP_KIND = 0xff
};

// A loop whose chunks libgomp deals out. Its body may start another team, and so another loop.
struct mycel_omp_loop {
    struct mycel_omp_loop *outer;
    mycel_omp_count first, count, begin, end;
    int is_ordered, is_new, has_chunk;
};
static __thread struct mycel_omp_loop *mycel_omp_innermost;

static void mycel_omp_start_loop(int kind, mycel_omp_count first, mycel_omp_count count, mycel_omp_count chunk)
{
    struct mycel_omp_loop *l = (struct mycel_omp_loop *)mycel_omp_allocate(sizeof *l);
    l->outer = mycel_omp_innermost, mycel_omp_innermost = l;
    l->first = first, l->count = count, l->is_new = 1;
    l->is_ordered = kind >= MYCEL_OMP_CHUNKED + MYCEL_OMP_ORDERED;
    if (l->is_ordered) kind -= MYCEL_OMP_ORDERED;
#define MYCEL_START(name, ...) \
    (l->is_ordered ? mycel_GOMP_loop_ull_ordered_##name##_start : mycel_GOMP_loop_ull_##name##_start)(1, 0, count, 1, __VA_ARGS__ &l->begin, &l->end)
    l->has_chunk = kind == MYCEL_OMP_RUNTIME   ? MYCEL_START(runtime,)
                   : kind == MYCEL_OMP_DYNAMIC ? MYCEL_START(dynamic, chunk,)
                   : kind == MYCEL_OMP_GUIDED  ? MYCEL_START(guided, chunk,)
                                               : MYCEL_START(static, kind == MYCEL_OMP_CHUNKED ? chunk : 0,);
}

static const struct mycel_omp_loop *mycel_omp_next_chunk(void)
{
    struct mycel_omp_loop *l = mycel_omp_innermost;
    if (!l->is_new)
        l->has_chunk = (l->is_ordered ? mycel_GOMP_loop_ull_ordered_runtime_next : mycel_GOMP_loop_ull_runtime_next)(&l->begin, &l->end);
    l->is_new = 0;
    if (l->has_chunk) return l;
    mycel_GOMP_loop_end_nowait();
    mycel_omp_innermost = l->outer;
    __builtin_free(l);
    return 0;
}

// A thread's first chunk of a static loop, and the distance to its next. A thread without work begins at `count`.
struct mycel_omp_share {
    mycel_omp_count begin, size, stride;
    int has_last;
};
static struct mycel_omp_share mycel_omp_share_loop(int kind, mycel_omp_count count, mycel_omp_count chunk)
{
    const int is_alone = kind >= MYCEL_OMP_DISTRIBUTE;
    const mycel_omp_count threads = is_alone ? 1 : mycel_omp_get_num_threads(), own = is_alone ? 0 : mycel_omp_get_thread_num();
    struct mycel_omp_share s;
    if (kind == MYCEL_OMP_STATIC || is_alone) {
        const mycel_omp_count each = count / threads, more = count % threads;
        s.begin = own * each + (own < more ? own : more), s.size = each + (own < more), s.stride = count;
        s.has_last = s.size && s.begin + s.size == count;
    } else {
        s.size = chunk < count ? chunk : count, s.begin = own * s.size < count ? own * s.size : count;
        s.stride = threads * s.size < count ? threads * s.size : count;
        s.has_last = count && (count - 1) / s.size % threads == own;
    }
    return s;
}

#define MYCEL_LOOPS(suffix, T, Step)                                                                                          \
    MYCEL_KMP(void, for_static_init_##suffix, (MYCEL_AT, int kind, int *has_last, T *first, T *last, Step *stride, Step step, Step chunk)) \
    {                                                                                                                         \
        const mycel_omp_count count = *last < *first ? 0 : (mycel_omp_count)*last - *first + 1;                               \
        const struct mycel_omp_share s = mycel_omp_share_loop(kind & MYCEL_OMP_KIND, count, chunk > 0 ? chunk : 1);           \
        if (count) *first += s.begin, *last = *first + s.size - 1;                                                            \
        *stride = s.stride, *has_last = s.has_last;                                                                           \
    }                                                                                                                         \
    MYCEL_KMP(void, dispatch_init_##suffix, (MYCEL_AT, int kind, T first, T last, Step step, Step chunk))                     \
    {                                                                                                                         \
        mycel_omp_start_loop(kind & MYCEL_OMP_KIND, first, last < first ? 0 : (mycel_omp_count)last - first + 1, chunk > 0 ? chunk : 1); \
    }                                                                                                                         \
    MYCEL_KMP(int, dispatch_next_##suffix, (MYCEL_AT, int *has_last, T *first, T *last, Step *step))                          \
    {                                                                                                                         \
        const struct mycel_omp_loop *l = mycel_omp_next_chunk();                                                              \
        if (l) *first = l->first + l->begin, *last = l->first + l->end - 1, *step = 1, *has_last = l->end == l->count;        \
        return l != 0;                                                                                                        \
    }                                                                                                                         \
    MYCEL_KMP(void, dispatch_fini_##suffix, (MYCEL_AT)) {}
MYCEL_LOOPS(4, int, int)
MYCEL_LOOPS(4u, unsigned, int)
MYCEL_LOOPS(8, long, long)
MYCEL_LOOPS(8u, unsigned long, long)
MYCEL_KMP(void, for_static_fini, (MYCEL_AT)) {}
MYCEL_KMP(void, dispatch_deinit, (MYCEL_AT)) {}

// ---- tasks. One that is untied, has dependences or is a loop runs at once, which the standard allows ----

// Clang's own fields. The private variables follow them, and our two lie in front.
struct mycel_omp_task {
    void *shared;
    int (*body)(int, struct mycel_omp_task *);
    int part;
    int (*destroy)(int, struct mycel_omp_task *);
};
struct mycel_omp_task_state {
    void *memory;
    int flags, has_started;
};
enum { MYCEL_OMP_TIED = 1, MYCEL_OMP_FINAL = 2, MYCEL_OMP_DESTROYS = 8, MYCEL_OMP_ALIGNMENT = 128 };
#define MYCEL_STATE(task) ((struct mycel_omp_task_state *)(task) - 1)

MYCEL_KMP(void *, omp_task_alloc, (MYCEL_AT, int flags, __SIZE_TYPE__ size, __SIZE_TYPE__ shared, void *body))
{
    char *memory = (char *)mycel_omp_allocate(size + shared + 3 * MYCEL_OMP_ALIGNMENT);
    struct mycel_omp_task *task = (struct mycel_omp_task *)__builtin_align_up(memory + MYCEL_OMP_ALIGNMENT, (int)MYCEL_OMP_ALIGNMENT);
    task->shared = __builtin_align_up((char *)task + size, 16), task->body = (__typeof__(task->body))body;
    MYCEL_STATE(task)->memory = memory, MYCEL_STATE(task)->flags = flags;
    return task;
}
MYCEL_KMP(void, omp_task_begin_if0, (MYCEL_AT, struct mycel_omp_task *task)) { MYCEL_STATE(task)->has_started = 1; }
MYCEL_KMP(void, omp_task_complete_if0, (MYCEL_AT, struct mycel_omp_task *task))
{
    if (MYCEL_STATE(task)->flags & MYCEL_OMP_DESTROYS) task->destroy(0, task);
    __builtin_free(MYCEL_STATE(task)->memory);
}

static void mycel_omp_run_task(void *context)
{
    struct mycel_omp_task *task = *(struct mycel_omp_task **)context;
    mycel_kmp_omp_task_begin_if0(0, 0, task);
    task->body(0, task);
    mycel_kmp_omp_task_complete_if0(0, 0, task);
}

static int mycel_omp_start_task(struct mycel_omp_task *task, int may_wait)
{
    const unsigned flags = MYCEL_STATE(task)->flags & MYCEL_OMP_FINAL;
    return mycel_GOMP_task(mycel_omp_run_task, &task, 0, sizeof task, sizeof task, may_wait, flags, 0, 0, 0), 0;
}

// An untied task submits itself again for each of its parts.
MYCEL_KMP(int, omp_task, (MYCEL_AT, struct mycel_omp_task *task))
{
    return MYCEL_STATE(task)->has_started ? task->body(0, task) : mycel_omp_start_task(task, MYCEL_STATE(task)->flags & MYCEL_OMP_TIED);
}
MYCEL_KMP(int, omp_task_with_deps, (MYCEL_AT, struct mycel_omp_task *task, int count, void *all, int more, void *others))
{
    return mycel_omp_start_task(task, 0);
}
MYCEL_KMP(void, omp_wait_deps, (MYCEL_AT, int count, void *all, int more, void *others)) {}
MYCEL_KMP(void, omp_taskwait_deps_51, (MYCEL_AT, int count, void *all, int more, void *others, int goes_on)) {}
MYCEL_KMP(int, omp_taskwait, (MYCEL_AT)) { return mycel_GOMP_taskwait(), 0; }
MYCEL_KMP(int, omp_taskyield, (MYCEL_AT, int part)) { return 0; }
MYCEL_KMP(void, taskgroup, (MYCEL_AT)) { mycel_GOMP_taskgroup_start(); }
MYCEL_KMP(void, end_taskgroup, (MYCEL_AT)) { mycel_GOMP_taskgroup_end(); }

// Behind the loop's bounds and step, the task has the flag that it does the last iteration.
MYCEL_KMP(void, taskloop, (MYCEL_AT, struct mycel_omp_task *task, int may_wait, mycel_omp_count *first, mycel_omp_count *last, long step,
                           int has_no_group, int kind, mycel_omp_count grain, void *duplicate))
{
    *(int *)(last + 2) = 1;
    mycel_omp_start_task(task, 0);
}
