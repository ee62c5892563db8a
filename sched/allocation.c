#include "sched/allocation.h"

#include <ctype.h>
#include <stdlib.h>
#include <string.h>

enum { NUMBER_MAX = 1 << 30, MIB = 1 << 20 };

static uint32_t parse(const char *text, const char **end)
{
    char *after = (char *)(uintptr_t)text;
    const unsigned long number = isdigit((unsigned char)*text) ? strtoul(text, &after, 10) : 0;
    *end = after;
    return number <= NUMBER_MAX ? (uint32_t)number : 0;
}

// 0 for a variable that is missing or no number.
static uint32_t number_of(const char *name)
{
    const char *text = getenv(name), *end;
    const uint32_t number = text ? parse(text, &end) : 0;
    return text && !*end ? number : 0;
}

// The entry for one node in a list such as "2(x3),1": 2, 2, 2, 1.
static uint32_t entry_of(const char *list, uint32_t node)
{
    while (list && isdigit((unsigned char)*list)) {
        const uint32_t value = parse(list, &list);
        const uint32_t times = strncmp(list, "(x", 2) == 0 ? parse(list + 2, &list) : 1;
        if (node < times) return value;
        node -= times;
        list += strspn(list, "),");
    }
    return 0;
}

// Under mpirun, Slurm's variables describe the node's launcher, not this task.
static bool read_mpi(struct sched_allocation *a)
{
    static const char *const names[][2] = {{"OMPI_COMM_WORLD_LOCAL_RANK", "OMPI_COMM_WORLD_LOCAL_SIZE"},
                                           {"MPI_LOCALRANKID", "MPI_LOCALNRANKS"}};
    for (size_t i = 0; i < sizeof names / sizeof *names && !a->tasks; i++)
        *a = (struct sched_allocation){.task = number_of(names[i][0]), .tasks = number_of(names[i][1])};
    return a->tasks > 0;
}

// True if each task sees only its own GPUs. --gpu-bind is in SLURM_GPU_BIND ("verbose,single:1") until Slurm 23.02, and
// then in SLURM_TRES_BIND ("gres/nic:closest+gres/gpu:single:1"). Without it, GPUs that are counted per task are bound.
static bool binds_gpus(void)
{
    const char *all = getenv("SLURM_TRES_BIND"), *per_task = getenv("SLURM_TRES_PER_TASK");
    const char *binding = all && strstr(all, "gpu:") ? strstr(all, "gpu:") : getenv("SLURM_GPU_BIND");
    if (binding) return !memmem(binding, strcspn(binding, "+"), "none", strlen("none"));
    return getenv("SLURM_GPUS_PER_TASK") || getenv("SLURM_NTASKS_PER_GPU") || (per_task && strstr(per_task, "gpu"));
}

static void read_slurm(struct sched_allocation *a)
{
    const uint32_t tasks = entry_of(getenv("SLURM_STEP_TASKS_PER_NODE"), number_of("SLURM_NODEID"));
    *a = (struct sched_allocation){
        .task = number_of("SLURM_LOCALID"), .tasks = tasks ? tasks : 1, .own_gpus = binds_gpus()};
}

static uint64_t lower(uint64_t limit, uint64_t other)
{
    return other && (!limit || other < limit) ? other : limit;
}

void sched_allocation_read(struct sched_allocation *out, struct sched_facts *facts)
{
    *out = (struct sched_allocation){0};
    const bool mpi = read_mpi(out);
    if (!mpi && !getenv("SLURM_JOB_ID")) return;
    if (!mpi) read_slurm(out);
    out->task %= out->tasks;
    const uint32_t granted = number_of("SLURM_CPUS_ON_NODE");
    const uint32_t node_cpus = (uint32_t)lower(lower(facts->cpus, facts->cpus_quota), granted);
    const uint32_t part = node_cpus > out->tasks ? node_cpus / out->tasks : 1;
    facts->cpus_quota = (uint32_t)lower(part, mpi ? 0 : number_of("SLURM_CPUS_PER_TASK"));
    uint64_t memory = lower(facts->memory_bytes, facts->memory_limit_bytes);
    memory = lower(memory, (uint64_t)number_of("SLURM_MEM_PER_NODE") * MIB);
    const uint64_t by_cpus_mib = (uint64_t)number_of("SLURM_MEM_PER_CPU") * granted;
    if (by_cpus_mib < memory / MIB) memory = lower(memory, by_cpus_mib * MIB);
    facts->memory_limit_bytes = memory / out->tasks;
}

void sched_allocation_gpus(const struct sched_allocation *a, uint32_t gpus, struct sched_limits *limits)
{
    if (a->tasks < 2 || a->own_gpus || limits->gpus_named) return;
    const uint64_t first = ((uint64_t)gpus * a->task + a->tasks - 1) / a->tasks;
    uint64_t end = ((uint64_t)gpus * (a->task + 1) + a->tasks - 1) / a->tasks;
    if (limits->gpus_limited && end > first + limits->gpus) end = first + limits->gpus;
    limits->gpus_limited = limits->gpus_named = true;
    for (uint32_t i = 0; i < gpus; i++) limits->gpu_named[i] = i >= first && i < end;
}
