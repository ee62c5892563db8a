// Binds the calling thread: the only part of placement with side effects.
#include <dirent.h>
#include <errno.h>
#include <linux/mempolicy.h>
#include <sched.h>
#include <stdlib.h>
#include <sys/resource.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "sched/placement.h"

enum { TURN_NS = 20000000 };

// An empty set means every cpu of the machine, which reverts an earlier binding.
static enum core_err run_on(const struct sched_topology *t, int thread, const struct sched_cpus *cpus)
{
    bool everywhere = sched_cpus_count(cpus) == 0;
    cpu_set_t set;
    CPU_ZERO(&set);
    for (uint32_t i = 0; i < t->cpus_count; i++) {
        uint32_t cpu = t->cpus[i].os_index;
        if (cpu < CPU_SETSIZE && (everywhere || sched_cpus_has(cpus, cpu))) CPU_SET(cpu, &set);
    }
    return sched_setaffinity(thread, sizeof set, &set) ? CORE_ERR_REFUSED : CORE_ERR_OK;
}

// Sets the thread's own memory policy. A machine without memory nodes, or a container that forbids the call, leaves no
// choice.
static enum core_err take_memory_from(const struct sched_topology *t, uint64_t nodes)
{
    enum { BITS = 1024, WORD = 8 * sizeof(unsigned long) };
    unsigned long mask[BITS / WORD] = {0};
    int mode = __builtin_popcountll(nodes) > 1 ? MPOL_INTERLEAVE : MPOL_PREFERRED;
    for (uint32_t i = 0; i < t->nodes_count; i++)
        if (nodes >> i & 1 && t->nodes[i].os_index < BITS)
            mask[t->nodes[i].os_index / WORD] |= 1ul << (t->nodes[i].os_index % WORD);
    if (!nodes) mode = MPOL_DEFAULT;
    long refused = syscall(SYS_set_mempolicy, mode, nodes ? mask : NULL, nodes ? BITS : 0);
    return refused && errno != ENOSYS ? CORE_ERR_REFUSED : CORE_ERR_OK;
}

enum core_err sched_lane_bind(const struct sched_topology *t, const struct sched_lane *lane, uint32_t thread)
{
    uint32_t count = sched_cpus_count(&lane->cpus);
    struct sched_cpus one = {{0}};
    if (count && lane->each_to_one) sched_cpus_add(&one, sched_cpus_at(&lane->cpus, thread % count));
    enum core_err err = run_on(t, 0, lane->each_to_one ? &one : &lane->cpus);
    enum core_err memory = t->nodes_count > 1 ? take_memory_from(t, lane->nodes) : CORE_ERR_OK;
    return err ? err : memory;
}

enum core_err sched_services_bind(const struct sched_topology *t, const struct sched_placement *p, int thread)
{
    const struct sched_cpus near = sched_services_near_network(t, &p->services);
    return run_on(t, thread, &near);
}

static bool is_bound_to(int thread, const struct sched_cpus *cpus)
{
    cpu_set_t set;
    bool same = sched_getaffinity(thread, sizeof set, &set) == 0;
    for (uint32_t cpu = 0; same && cpu < CPU_SETSIZE && cpu < SCHED_MAX_CPUS; cpu++)
        same = (CPU_ISSET(cpu, &set) != 0) == sched_cpus_has(cpus, cpu);
    return same;
}

void sched_services_follow(const struct sched_topology *t, const struct sched_placement *p,
                           const struct sched_cpus *before)
{
    const struct sched_cpus from = sched_services_near_network(t, before);
    const struct sched_cpus to = sched_services_near_network(t, &p->services);
    DIR *dir = opendir("/proc/self/task");
    const int normal = getpriority(PRIO_PROCESS, 0);
    for (struct dirent *e = dir ? readdir(dir) : NULL; e; e = readdir(dir)) {
        const int thread = (int)strtol(e->d_name, NULL, 10);
        if (thread > 0 && getpriority(PRIO_PROCESS, (id_t)thread) == normal && is_bound_to(thread, &from))
            (void)run_on(t, thread, &to);  // if refused, it is slower, not wrong
    }
    if (dir) closedir(dir);
}

// A thread that computes without end requests long time slices. Then Linux 6.12 and newer let a waking thread with
// shorter slices, such as links and the loop, run at once, and not at the slice's end; older versions ignore this.
static void take_long_turns(void)
{
    struct {
        uint32_t size, policy;
        uint64_t flags;
        int32_t nice;
        uint32_t priority;
        uint64_t runtime_ns, deadline_ns, period_ns;
    } turn = {0};
    if (syscall(SYS_sched_getattr, 0, &turn, sizeof turn, 0) || turn.policy != SCHED_OTHER) return;
    turn.flags = 0;
    turn.runtime_ns = TURN_NS;
    (void)!syscall(SYS_sched_setattr, 0, &turn, 0);
}

// SCHED_IDLE gets 1/340 of the time of other threads, and a waking thread replaces it at once. The niceness shows in
// /proc/stat, which tells other programs' needs (sched/rest.h). If refused, the thread only competes more.
void sched_run_last(void)
{
    enum { LAST = 19 };
    const struct sched_param none = {0};
    const int niced = setpriority(PRIO_PROCESS, (id_t)syscall(SYS_gettid), LAST);
    if (sched_setscheduler(0, SCHED_IDLE, &none) || niced) return;
}

void sched_lane_bind_callback(void *binding, uint32_t thread)
{
    const struct sched_lane_binding *b = binding;
    enum core_err err = sched_lane_bind(b->topology, b->lane, thread);
    (void)err;
    take_long_turns();
}
