// A task's part of its node, from variables as Slurm 22.05 and Open MPI 4.1 set them.
#include "unit_test.h"

#include <stdlib.h>

#include "sched/allocation.h"

#define GIB (UINT64_C(1) << 30)

static struct sched_allocation allocation;

// On a node with 64 CPUs and 256 GiB; `variables` end with NULL.
static struct sched_facts read_with(const char *const *variables)
{
    struct sched_facts facts = {.cpus = 64, .memory_bytes = 256 * GIB};
    clearenv();
    for (; *variables; variables++) putenv((char *)(uintptr_t)*variables);
    sched_allocation_read(&allocation, &facts);
    return facts;
}
#define READ(...) read_with((const char *const[]){__VA_ARGS__, NULL})

// The GPUs that the task takes of so many, as bits.
static uint32_t gpus_of(uint32_t count, struct sched_limits limits)
{
    uint32_t set = 0;
    sched_allocation_gpus(&allocation, count, &limits);
    for (uint32_t i = 0; i < count; i++) set |= (uint32_t)(!limits.gpus_named || limits.gpu_named[i]) << i;
    return set;
}

static void without_a_job_nothing_is_limited(void **state)
{
    const struct sched_facts f = READ("SLURM_CPUS_PER_TASK=2");
    assert_true(!allocation.tasks && !f.cpus_quota && !f.memory_limit_bytes);
}

static void tasks_divide_the_jobs_part_of_the_node(void **state)
{
    struct sched_facts f = READ("SLURM_JOB_ID=7", "SLURM_STEP_TASKS_PER_NODE=4(x2),2", "SLURM_NODEID=2",
                                "SLURM_LOCALID=1", "SLURM_CPUS_ON_NODE=16", "SLURM_MEM_PER_NODE=8192");
    assert_int_equal(f.cpus_quota, 8);
    assert_int_equal(f.memory_limit_bytes, 4 * GIB);
    assert_int_equal(gpus_of(4, (struct sched_limits){0}), 0xc);
    assert_int_equal(gpus_of(4, (struct sched_limits){.gpus_limited = true, .gpus = 1}), 0x4);
    assert_int_equal(gpus_of(4, (struct sched_limits){.gpus_limited = true}), 0);
    f = READ("SLURM_JOB_ID=7", "SLURM_STEP_TASKS_PER_NODE=4(x2),2", "SLURM_NODEID=1", "SLURM_LOCALID=3",
             "SLURM_CPUS_ON_NODE=16", "SLURM_CPUS_PER_TASK=2", "SLURM_MEM_PER_CPU=1024", "SLURM_GPUS_PER_TASK=1");
    assert_int_equal(f.cpus_quota, 2);
    assert_int_equal(f.memory_limit_bytes, 4 * GIB);
    assert_int_equal(gpus_of(1, (struct sched_limits){0}), 1);
}

static void bound_gpus_are_all_the_tasks_own(void **state)
{
#define SECOND_OF_TWO(binding)                                                          \
    (READ("SLURM_JOB_ID=7", "SLURM_STEP_TASKS_PER_NODE=2", "SLURM_LOCALID=1", binding), \
     gpus_of(2, (struct sched_limits){0}))
    assert_int_equal(SECOND_OF_TWO("SLURM_GPU_BIND=closest"), 3);
    assert_int_equal(SECOND_OF_TWO("SLURM_TRES_BIND=gres/gpu:verbose,per_task:2"), 3);
    assert_int_equal(SECOND_OF_TWO("SLURM_TRES_BIND=gres/gpu:closest+gres/nic:none"), 3);
    assert_int_equal(SECOND_OF_TWO("SLURM_TRES_BIND=gres/nic:closest"), 2);
    assert_int_equal(SECOND_OF_TWO("SLURM_TRES_BIND=gres/gpu:none"), 2);
    assert_int_equal(SECOND_OF_TWO("SLURM_GPU_BIND=verbose,none"), 2);
}

static void mpirun_counts_before_slurm(void **state)
{
    const struct sched_facts f = READ("SLURM_JOB_ID=7", "SLURM_STEP_TASKS_PER_NODE=1", "SLURM_CPUS_PER_TASK=1",
                                      "OMPI_COMM_WORLD_LOCAL_RANK=0", "OMPI_COMM_WORLD_LOCAL_SIZE=4");
    assert_int_equal(f.cpus_quota, 16);
    assert_int_equal(f.memory_limit_bytes, 64 * GIB);
    assert_int_equal(gpus_of(2, (struct sched_limits){0}), 1);
}

static void nonsense_limits_nothing(void **state)
{
    const struct sched_facts f = READ("SLURM_JOB_ID=7", "SLURM_STEP_TASKS_PER_NODE=(x", "SLURM_LOCALID=9",
                                      "SLURM_CPUS_ON_NODE=-1", "SLURM_MEM_PER_NODE=99999999999999999999");
    assert_true(allocation.task == 0 && allocation.tasks == 1);
    assert_true(f.cpus_quota == 64 && f.memory_limit_bytes == 256 * GIB);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(without_a_job_nothing_is_limited), cmocka_unit_test(tasks_divide_the_jobs_part_of_the_node),
        cmocka_unit_test(bound_gpus_are_all_the_tasks_own), cmocka_unit_test(mpirun_counts_before_slurm),
        cmocka_unit_test(nonsense_limits_nothing),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
