// How many slots a part with needs takes, and which processors it gets.
#include "unit_test.h"

#include <string.h>

#include "sched/parts.h"
#include "synthetic.h"

static const struct sched_part_room room = {.slots = 8, .cpus = 8, .gpus = 1, .memory_bytes = UINT64_C(16) << 30};

static uint32_t slots(struct sched_part_need need, const char *why)
{
    char is[SCHED_WHY_SIZE];
    const uint32_t count = sched_part_slots(&need, &room, is);
    assert_string_equal(is, why);
    return count;
}

static void a_part_takes_as_many_slots_as_its_largest_need(void **state)
{
    const uint64_t gib = 1 << 30;
    assert_int_equal(slots((struct sched_part_need){0}, ""), 1);
    assert_int_equal(slots((struct sched_part_need){.cpus = 3}, ""), 3);
    assert_int_equal(slots((struct sched_part_need){.memory_bytes = 5 * gib}, ""), 3);
    assert_int_equal(slots((struct sched_part_need){.cpus = 4, .memory_bytes = 5 * gib, .gpus = 1}, ""), 4);
    assert_int_equal(slots((struct sched_part_need){.cpus = 8, .memory_bytes = 16 * gib}, ""), 8);
    assert_int_equal(slots((struct sched_part_need){.cpus = 9}, "lends 8 processors, and a part needs 9"), 0);
    assert_int_equal(slots((struct sched_part_need){.memory_bytes = 17 * gib},
                           "lends 16.0 GiB of memory, and a part needs 17.0 GiB"),
                     0);
}

static void a_peer_without_gpus_says_so(void **state)
{
    char why[SCHED_WHY_SIZE];
    const struct sched_part_room none = {.slots = 1, .cpus = 1, .memory_bytes = 1};
    assert_int_equal(sched_part_slots(&(struct sched_part_need){.gpus = 1}, &none, why), 0);
    assert_string_equal(why, "lends no GPU");
    assert_int_equal(sched_part_slots(&(struct sched_part_need){.cpus = 2}, &none, why), 0);
    assert_string_equal(why, "lends 1 processor, and a part needs 2");
}

static void assert_cpus(const struct sched_cpus *s, const char *text)
{
    char is[256];
    sched_cpus_text(s, is, sizeof is);
    assert_string_equal(is, text);
}

// Two nodes with four cores each: 0-3 and 4-7.
static void a_part_stays_on_one_memory_node(void **state)
{
    struct sched_topology *t = synthetic_machine("package:2 numa:1 core:4 pu:1");
    const struct sched_cpus all = {{0}};
    struct sched_cpus taken = {{0}}, out;
    sched_cpus_add(&taken, 0);
    sched_part_cpus(t, &all, &taken, NULL, 3, &out);
    assert_cpus(&out, "1-3");  // the node with the fewest left that suffice
    sched_part_cpus(t, &all, &taken, NULL, 4, &out);
    assert_cpus(&out, "4-7");
    sched_part_cpus(t, &all, &taken, NULL, 6, &out);
    assert_cpus(&out, "1-2,4-7");  // no node has so many
    sched_part_cpus(t, &all, &taken, NULL, 8, &out);
    assert_cpus(&out, "0-7");  // then it shares
    const struct sched_cpus allowed = {{0xe0}};
    sched_part_cpus(t, &allowed, &taken, NULL, 9, &out);
    assert_cpus(&out, "5-7");
    sched_topology_close(t);
}

static void a_part_with_a_gpu_lies_near_it(void **state)
{
    struct sched_topology *t = synthetic_machine("package:2 numa:1 core:4 pu:1");
    const struct sched_cpus none = {{0}}, taken = {{0x10}};
    const struct sched_pci gpu = {.nodes = 2};
    struct sched_cpus out;
    sched_part_cpus(t, &none, &taken, &gpu, 2, &out);
    assert_cpus(&out, "5-6");
    sched_part_cpus(t, &none, &taken, &gpu, 4, &out);
    assert_cpus(&out, "0,5-7");
    sched_topology_close(t);
}

static void threads_of_one_core_come_last(void **state)
{
    struct sched_topology *t = synthetic_machine("package:1 numa:1 core:2 pu:2");
    const struct sched_cpus none = {{0}};
    struct sched_cpus out;
    sched_part_cpus(t, &none, &none, NULL, 2, &out);
    assert_cpus(&out, "0,2");
    sched_topology_close(t);
}

// Two nodes with four cores each; both GPUs are near the second.
static void slots_of_a_kernel_spread_over_the_nodes(void **state)
{
    struct sched_topology *t = synthetic_machine("package:2 numa:1 core:4 pu:1");
    const struct sched_pci near = {.nodes = 2}, *const gpus[] = {&near, &near};
    const struct sched_cpus all = {{0}}, first = {{0x06}};
    struct sched_cpus out;
    static const char *const wanted[] = {"4-7", "4-7", "0-3", "0-3", "0-3", "4-7", "0-3", "4-7"};
    for (uint32_t slot = 0; slot < 8; slot++) {
        sched_slot_cpus(t, &all, gpus, 2, slot, &out);
        assert_cpus(&out, wanted[slot]);
    }
    sched_slot_cpus(t, &first, gpus, 2, 0, &out);
    assert_cpus(&out, "1-2");  // the owner lends no core near the GPU
    sched_topology_close(t);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_part_takes_as_many_slots_as_its_largest_need),
        cmocka_unit_test(a_peer_without_gpus_says_so),
        cmocka_unit_test(a_part_stays_on_one_memory_node),
        cmocka_unit_test(a_part_with_a_gpu_lies_near_it),
        cmocka_unit_test(threads_of_one_core_come_last),
        cmocka_unit_test(slots_of_a_kernel_spread_over_the_nodes),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
