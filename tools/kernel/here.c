// Blocks on this machine's cores: a child process for each, since a kernel may crash and an image runs one block at a
// time. The children take ranges of blocks from a counter. Their totals and `out` lie in memory shared with the parent.
// With arrays that are written anywhere each range is a part, as on the mesh, and its child merges its changes.
#include <pthread.h>
#include <signal.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

#include "hip/user/cpu/cpu_image.h"
#include "hip/user/cpu/guards.h"
#include "gossip/reduce/aggregate.h"
#include "node/task/kernel/kernel_task.h"
#include "tools/kernel/run.h"

enum { RANGE_MS = 20, LOOK_MS = 200, PARTS_OF_CORE = 4 };

struct worker {
    pid_t pid;                    // 0: it has ended
    struct kernel_guards guards;  // its own totals; the run's other buffers
    struct kernel_call call;
};

// In shared memory.
struct ranges {
    _Atomic uint64_t next, done;  // blocks; with arrays the former is a part
    pthread_mutex_t merging;
    struct {
        _Atomic uint32_t first, count;
        _Atomic double since;       // 0: it runs none
        char why[KERNEL_WHY_SIZE];  // of its fault
    } of[];                         // by worker
};

struct crew {
    struct call *call;
    struct kernel_run *run;
    const struct kernel_here *how;
    struct kernel_cpu cpu;
    struct worker *workers;
    uint32_t count, running;
    uint32_t parts;  // 0: there are no arrays
    struct ranges *ranges;
};

// Each worker goes on with the final image as soon as that is ready.
static void run_blocks(struct crew *c, struct kernel_call call, uint32_t count)
{
    const bool is_interim = c->run->request.interim_note_size && !c->how->reverse;
    for (; is_interim && count && c->cpu.next_look_ms != KERNEL_CPU_IS_FINAL; count--, call.first_block++) {
        kernel_cpu_run(&c->cpu, &call, 1, false);
        if (kernel_interim_is_due(&c->cpu.next_look_ms)) (void)kernel_interim_replace(&c->run->bundle, &c->cpu);
    }
    if (count) kernel_cpu_run(&c->cpu, &call, count, c->how->reverse);
}

// `first` counts from the end if the blocks run in reverse. Returns the seconds that they took.
static double run_range(struct crew *c, uint32_t own, uint64_t first, uint64_t count)
{
    struct worker *w = &c->workers[own];
    const double start = kernel_run_clock();
    w->call.first_block = (uint32_t)(c->how->reverse ? c->run->blocks - first - count : first);
    c->ranges->of[own].first = w->call.first_block;
    c->ranges->of[own].count = (uint32_t)count;
    c->ranges->of[own].since = start;
    run_blocks(c, w->call, (uint32_t)count);
    kernel_guards_check(&w->guards);
    c->ranges->of[own].since = 0;
    c->ranges->done += count;
    return kernel_run_clock() - start;
}

static void run_ranges(struct crew *c, uint32_t own)
{
    const uint32_t blocks = c->run->blocks;
    for (uint64_t count = 1, first; (first = atomic_fetch_add(&c->ranges->next, count)) < blocks;) {
        if (count > blocks - first) count = blocks - first;
        const uint64_t wanted = run_range(c, own, first, count) < RANGE_MS / 1e3 ? 2 * count : count / 2;
        const uint64_t fair = (blocks - first - count) / (4 * (uint64_t)c->count);
        count = wanted < fair ? wanted : fair;
        count += !count;
    }
}

static void run_parts(struct crew *c, uint32_t own)
{
    struct worker *w = &c->workers[own];
    const uint64_t blocks = c->run->blocks, most = kernel_changes_most(&c->run->launch);
    uint8_t *memory = kernel_memory_map(most, false);
    char why[KERNEL_WHY_SIZE];
    if (!memory) kernel_guards_fail(&w->guards, KERNEL_FAULT_OTHER, "out of memory for the changes of its arrays");
    for (uint64_t part; (part = c->ranges->next++) < c->parts;) {
        const uint64_t first = blocks * part / c->parts, count = blocks * (part + 1) / c->parts - first;
        struct writer changes = writer_over(memory, most);
        (void)run_range(c, own, first, count);
        kernel_guards_take_changes(&w->guards, &c->run->bundle.signature, &changes);
        pthread_mutex_lock(&c->ranges->merging);  // if its holder ends, the parent ends all
        if (kernel_merge_add(&c->run->merge, (struct slice){memory, changes.size}, w->call.first_block, (uint32_t)count,
                             why))
            kernel_guards_fail(&w->guards, KERNEL_FAULT_RACE, why);
        pthread_mutex_unlock(&c->ranges->merging);
    }
}

__attribute__((noreturn)) static void work(struct crew *c, uint32_t own, pid_t parent)
{
    const struct kernel_launch *l = &c->run->launch;
    if (prctl(PR_SET_PDEATHSIG, SIGKILL) || getppid() != parent) _exit(1);
    for (uint32_t i = 0; i < l->count; i++)
        if (kernel_is_sent(&l->arguments[i])) (void)kernel_memory_seal(c->run->buffers[i], l->arguments[i].value);
    kernel_guards_catch(&c->workers[own].guards);
    (c->parts ? run_parts : run_ranges)(c, own);
    _exit(0);
}

// As many parts as on the mesh, so that the same races show, unless the cores need more.
static void prepare_parts(struct crew *c)
{
    static struct launcher_plan plan;
    pthread_mutexattr_t attributes;
    (void)kernel_run_cut(c->run, &plan, KERNEL_TASK_PARTS);  // a part may have any size here
    c->parts = c->count > 1 && plan.parts < PARTS_OF_CORE * c->count ? PARTS_OF_CORE * c->count : plan.parts;
    if (c->parts > c->run->blocks) c->parts = c->run->blocks;
    pthread_mutexattr_init(&attributes);
    pthread_mutexattr_setpshared(&attributes, PTHREAD_PROCESS_SHARED);
    pthread_mutex_init(&c->ranges->merging, &attributes);
    pthread_mutexattr_destroy(&attributes);
}

static enum core_err prepare_worker(struct crew *c, uint32_t own)
{
    struct worker *w = &c->workers[own];
    if (kernel_guards_open(&w->guards, &c->run->launch, c->run->buffers, c->run->room)) return CORE_ERR_NO_MEMORY;
    w->guards.why = c->ranges->of[own].why;
    w->call = kernel_guards_begin(&w->guards, 0, c->run->room);
    return CORE_ERR_OK;
}

static enum core_err start_worker(struct crew *c, uint32_t own)
{
    struct worker *w = &c->workers[own];
    const pid_t parent = getpid();
    const pid_t pid = fork();
    if (pid < 0) return CORE_ERR_NO_MEMORY;
    if (!pid) work(c, own, parent);
    w->pid = pid;
    c->running++;
    return CORE_ERR_OK;
}

static enum core_err merge_totals(const struct crew *c)
{
    struct aggregate all;
    enum core_err err = CORE_ERR_OK;
    aggregate_open(&all, 0);
    for (uint32_t w = 0; w < c->count && !err; w++) {
        struct slice part = {0};
        err = kernel_totals_write(&c->run->launch, c->workers[w].guards.buffers, w, 1, &part);
        if (!err) err = aggregate_add(&all, part);
        free((void *)(uintptr_t)part.data);
    }
    free((void *)(uintptr_t)c->run->totals.data);
    c->run->totals = (struct slice){0};
    if (!err) err = aggregate_take(&all, &c->run->totals);
    aggregate_clear(&all);
    return err;
}

static int report_worker(const struct crew *c, uint32_t own, const char *why)
{
    return kernel_run_failed(c->call, c->run, c->ranges->of[own].first, c->ranges->of[own].count, why);
}

static int check_worker(struct crew *c, uint32_t own)
{
    int status = 0;
    if (!c->workers[own].pid) return 0;
    if (!waitpid(c->workers[own].pid, &status, WNOHANG)) {
        const double since = c->ranges->of[own].since;
        const bool late = c->how->timeout_s && since > 0 && kernel_run_clock() - since > (double)c->how->timeout_s;
        return late ? report_worker(c, own, NULL) : 0;
    }
    c->workers[own].pid = 0;
    c->running--;
    char *why = c->ranges->of[own].why;
    why[KERNEL_WHY_SIZE - 1] = 0;
    if (!status) return 0;
    if (WIFEXITED(status) && WEXITSTATUS(status) == KERNEL_FAULT_RACE) return kernel_run_raced(c->call, c->run, why);
    return report_worker(c, own, *why ? why : WIFSIGNALED(status) ? strsignal(WTERMSIG(status)) : "its process ended");
}

static int watch_workers(struct crew *c, const sigset_t *ended)
{
    int status = 0;
    while (c->running && !status) {
        const bool idle = sigtimedwait(ended, NULL, &(struct timespec){.tv_nsec = LOOK_MS * 1000000L}) < 0;
        for (uint32_t w = 0; w < c->count && !status; w++) status = check_worker(c, w);
        if (idle && !status && !c->call->out.quiet && !merge_totals(c))
            kernel_run_progress(c->call, c->run, c->ranges->done, c->run->totals);
    }
    return status;
}

static void stop_workers(struct crew *c)
{
    for (struct worker *w = c->workers; w && w < c->workers + c->count; w++) {
        if (w->pid && !kill(w->pid, SIGKILL)) waitpid(w->pid, NULL, 0);
        kernel_guards_close(&w->guards);
    }
    free(c->workers);
}

int kernel_run_here(struct call *call, struct kernel_run *run, const struct kernel_here *how)
{
    const uint32_t most = run->undivided[0] ? 1 : run->blocks;
    struct crew c = {.call = call, .run = run, .how = how, .count = how->cores < most ? how->cores : most};
    const size_t shared = sizeof *c.ranges + c.count * sizeof *c.ranges->of;
    sigset_t ended, before;
    char device[KERNEL_NAME_SIZE + TEXT_SIZE + 16], cores[TEXT_SIZE];
    c.workers = calloc(c.count, sizeof *c.workers);
    c.ranges = kernel_memory_map(shared, true);
    enum core_err err = c.workers && c.ranges ? kernel_cpu_open(&c.cpu, how->image->code) : CORE_ERR_NO_MEMORY;
    if (!err && kernel_launch_has_arrays(&run->launch)) prepare_parts(&c);
    (void)signal(SIGCHLD, SIG_DFL);
    sigemptyset(&ended);
    sigaddset(&ended, SIGCHLD);
    sigprocmask(SIG_BLOCK, &ended, &before);
    const double start = kernel_run_clock();
    // All before the first starts, since each fills the margins of `out`.
    for (uint32_t w = 0; w < c.count && !err; w++) err = prepare_worker(&c, w);
    for (uint32_t w = 0; w < c.count && !err; w++) err = start_worker(&c, w);
    const int status = err ? 0 : watch_workers(&c, &ended);
    snprintf(device, sizeof device, "cpu (%s, %s)", how->image->target, text_things(cores, c.count, "core"));
    kernel_run_add_device(run, NULL, device, run->blocks, kernel_run_clock() - start);
    if (!err && !status) err = merge_totals(&c);
    stop_workers(&c);
    sigprocmask(SIG_SETMASK, &before, NULL);
    kernel_cpu_close(&c.cpu);
    kernel_memory_unmap(c.ranges, shared);
    if (err) output_error(&call->out, core_error_name(err), "can't start the kernel: %s", core_error_text(err));
    return err ? core_error_exit(err) : status;
}
