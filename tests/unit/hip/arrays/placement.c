// Placement on the machines of tests/fixtures/topology, and its effects on this one.
#include "unit_test.h"

#include <linux/mempolicy.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "hip/arrays/cores/placement.h"
#include "native_kernel.h"
#include "sched/topology.h"

#define SERVER "tests/fixtures/topology/server-2x64-8gpu.xml"
#define APU    "tests/fixtures/topology/apu-mi300a.xml"

enum { MIB = 1 << 20 };

static struct array_placement plan;

// Returns the machine as a peer sees it, by hwloc's own header.
static struct sched_topology *use_machine(const char *path, cpu_set_t *all)
{
    struct sched_topology *t;
    assert_int_equal(sched_topology_open_file(path, &t, NULL), CORE_ERR_OK);
    assert_int_equal(setenv("HWLOC_XMLFILE", path, 1), 0);
    CPU_ZERO(all);
    for (uint32_t i = 0; i < t->cpus_count; i++) CPU_SET(t->cpus[i].os_index, all);
    return t;
}

static void each_socket_gets_a_row_of_threads_and_its_part_of_an_array(void **state)
{
    static const char *const paths[] = {SERVER, APU};
    for (uint32_t machine = 0, sockets = 2; machine < 2; machine++, sockets *= 2) {
        cpu_set_t all;
        struct sched_topology *t = use_machine(paths[machine], &all);
        const struct sched_cpu *home = &t->cpus[t->cpus_count - 1];
        array_placement_plan(&plan, t->cpus_count, &all, (int)home->os_index);
        assert_int_equal(plan.count, sockets);
        for (uint32_t k = 0; k < sockets; k++) {
            const uint32_t node = (home->node + k) % sockets;
            assert_int_equal(plan.nodes[k].number, t->nodes[node].os_index);
            assert_int_equal(plan.nodes[k].end, (k + 1) * t->cpus_count / sockets);
            for (const struct sched_cpu *cpu = t->cpus; cpu < t->cpus + t->cpus_count; cpu++)
                assert_int_equal(!!CPU_ISSET(cpu->os_index, &plan.nodes[k].cpus), cpu->node == node);
            assert_int_equal(array_placement_halo(&plan, k, 0, 64 * MIB), (k + 1) * 64 * MIB / sockets);
        }
        assert_int_equal(array_placement_halo(&plan, 0, 4096, 64 * MIB), 64 * MIB / sockets - 4096);
        sched_topology_close(t);
    }
}

static void threads_stay_on_the_cpus_of_a_batch_job(void **state)
{
    cpu_set_t all, job, both;
    struct sched_topology *t = use_machine(SERVER, &all);
    uint32_t wanted[] = {12, 0};
    CPU_ZERO(&job);
    for (uint32_t node = 0; node < 2; node++, wanted[1] = 4) {
        for (const struct sched_cpu *cpu = t->cpus; cpu < t->cpus + t->cpus_count && wanted[node]; cpu++) {
            if (cpu->node != node) continue;
            CPU_SET(cpu->os_index, &job);
            wanted[node]--;
        }
        array_placement_plan(&plan, (uint32_t)CPU_COUNT(&job), &job, -1);
        assert_int_equal(plan.count, node ? 2 : 0);  // within one socket nothing is bound
    }
    CPU_OR(&both, &plan.nodes[0].cpus, &plan.nodes[1].cpus);
    assert_true(CPU_EQUAL(&both, &job) && plan.nodes[0].end == 12 && plan.nodes[1].end == 16);
    assert_int_equal(array_placement_halo(&plan, 0, 0, 64 * MIB), 48 * MIB);
    array_placement_plan(&plan, 4, &job, -1);
    assert_true(plan.count == 2 && plan.nodes[0].end == 3 && plan.nodes[1].end == 4);
    array_placement_plan(&plan, 1, &job, -1);
    assert_int_equal(plan.count, 0);
    sched_topology_close(t);
}

static cpu_set_t bound[2];
static _Atomic uint32_t arrived;

// The two blocks wait for each other, so each has a core.
static void note_binding(const struct kernel_call *call, uint32_t count, void *stacks, uint32_t reverse)
{
    (void)sched_getaffinity(0, sizeof *bound, &bound[call->first_block]);
    for (arrived += count; arrived < 2;) sched_yield();
}

// Returns -1 if the system doesn't say.
static int policy_at(const uint8_t *address)
{
    int policy;
    return syscall(SYS_get_mempolicy, &policy, NULL, 0, address, address ? MPOL_F_ADDR : 0) ? -1 : policy;
}

// hwloc is told that this machine's first two CPUs are a socket each. The system may know only the first node.
static void a_queue_binds_its_threads_and_pages(void **state)
{
    cpu_set_t usable, after;
    int cpus[2] = {CPU_SETSIZE - 2, CPU_SETSIZE - 1}, found = 0;
    char machine[96];
    struct mycel_queue *q;
    struct mycel_array *a;
    assert_int_equal(sched_getaffinity(0, sizeof usable, &usable), 0);
    for (int cpu = 0; cpu < CPU_SETSIZE && found < 2; cpu++)
        if (CPU_ISSET(cpu, &usable)) cpus[found++] = cpu;
    snprintf(machine, sizeof machine, "package:2 [numa] pu:1(indexes=%d,%d)", cpus[0], cpus[1]);
    assert_false(unsetenv("HWLOC_XMLFILE") || setenv("HWLOC_SYNTHETIC", machine, 1) || setenv("MYCEL_CORES", "2", 1));
    assert_false(mycel_queue_open(NULL, &q) || mycel_array_open(q, 8 * MIB, 0, &a) || mycel_array_fill(a, 0, 1, 1));
    const struct mycel_call call = native_call(q, note_binding, 2);
    assert_false(mycel_queue_call(q, &call) || mycel_queue_wait(q));
    assert_true(!sched_getaffinity(0, sizeof after, &after) && CPU_EQUAL(&after, &usable));  // the caller stays free
    const struct array_placement *p = array_cores_placement(array_engine_cores(q->engine));
    assert_int_equal(p->count, found == 2 ? 2 : 0);
    for (uint32_t k = 0; k < p->count; k++) {
        assert_true(CPU_COUNT(&bound[k]) == 1 && CPU_ISSET(cpus[p->nodes[k].number], &bound[k]));
        if (p->nodes[k].number == 0 && policy_at(NULL) == MPOL_DEFAULT)
            assert_int_equal(policy_at(a->memory.bytes + (2 + 4 * k) * MIB), MPOL_PREFERRED);
    }
    mycel_code_close(call.code);
    mycel_array_close(a);
    mycel_queue_close(q);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(each_socket_gets_a_row_of_threads_and_its_part_of_an_array),
        cmocka_unit_test(threads_stay_on_the_cpus_of_a_batch_job),
        cmocka_unit_test(a_queue_binds_its_threads_and_pages),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
