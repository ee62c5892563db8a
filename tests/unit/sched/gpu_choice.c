// The choice of GPUs: by bookings and memory, and by nearness on the machines of tests/fixtures/topology.
#include "sched/gpu_choice.h"

#include "machines.h"
#include "sched/gang.h"

#define GIB (UINT64_C(1) << 30)

static uint64_t choose(const struct sched_gpus *host, uint64_t usable, uint32_t count)
{
    return sched_gpus_choose(host, (struct sched_gpu_need){.usable = usable, .count = count});
}

static struct sched_gpu gpu_with_outsider(uint64_t bytes)
{
    return (struct sched_gpu){.total_bytes = 24 * GIB, .used_bytes = bytes, .outside_bytes = bytes};
}

static struct sched_gpus gpus_of(const struct sched_topology *t)
{
    struct sched_gpus host = {.topology = t};
    for (uint32_t i = 0; i < t->pci_count; i++) host.gpu[i].place = &t->pci[i];
    return host;
}

static void busy_gpus_come_last(void **state)
{
    // The worst comes first, and the last one drives a desktop.
    const struct sched_gpus host = {.gpu = {{.own_booking = SCHED_BOOKED_ALONE},
                                            {.other_booking = SCHED_BOOKED_ALONE},
                                            gpu_with_outsider(20 * GIB),
                                            gpu_with_outsider(5 * GIB),
                                            {.workers = 2},
                                            {.workers = 1},
                                            gpu_with_outsider(GIB)}};
    for (uint32_t count = 1; count <= 7; count++) assert_int_equal(choose(&host, 0x7f, count), 0x80 - (0x80 >> count));
    assert_int_equal(choose(&host, 0x7f, 8), 0);
    assert_int_equal(choose(&host, 0x7f, SCHED_ALL), 0x70);
    assert_int_equal(choose(&host, 0x0f, SCHED_ALL), 0x0f);
    assert_int_equal(sched_gpus_contended(&host, 0x7f), 0x0e);
}

static void memory_must_be_free_and_unbooked(void **state)
{
    const struct sched_gpus host = {
        .gpu = {gpu_with_outsider(8 * GIB),
                {.total_bytes = 24 * GIB, .other_booking = SCHED_BOOKED_SHARED},
                {.total_bytes = 24 * GIB, .used_bytes = 20 * GIB, .reclaimable_bytes = 18 * GIB}}};
    struct sched_gpu_need need = {.usable = 7, .count = 1, .memory_bytes = 16 * GIB};
    assert_int_equal(sched_gpus_choose(&host, need), 1);
    need.memory_bytes++;
    assert_int_equal(sched_gpus_choose(&host, need), 0);
    assert_false(sched_gpus_wait_for_outsiders(&host, need));
    need.memory_bytes = 23 * GIB;
    assert_true(sched_gpus_wait_for_outsiders(&host, need));
}

static void a_job_that_waits_for_outsiders_holds_up_no_other(void **state)
{
    static struct gang_host claims;
    struct sched_gpus host = {.gpu = {gpu_with_outsider(20 * GIB), gpu_with_outsider(0)}};
    struct gang_request older = {.job = {{1}}, .want = GANG_WAIT, .card_count = 2, .usable = 3, .gpu_memory = 8 * GIB};
    const struct gang_request younger = {
        .job = {{2}}, .created_ms = 1, .want = GANG_WAIT, .card_count = 1, .usable = 3};
    assert_int_equal(gang_host_answer(&claims, &older, &host, 0, 0), GANG_BUSY);
    assert_int_equal(gang_host_answer(&claims, &younger, &host, 0, 0), GANG_FREE);

    // Now the reading only shows the memory of a job that has just ended, so the older one keeps its turn.
    host.gpu[0].outside_bytes = 0;
    host.gpu[0].reclaimable_bytes = 20 * GIB;
    assert_int_equal(gang_host_answer(&claims, &older, &host, 0, 0), GANG_BUSY);
    assert_int_equal(gang_host_answer(&claims, &younger, &host, 0, 0), GANG_BUSY);
    older.gpu_memory = 25 * GIB;
    assert_int_equal(gang_host_answer(&claims, &older, &host, 0, 0), GANG_REFUSED);
}

// The number of whole groups of `size` GPUs in the set. On a DGX-2, 2 and 4 neighbours share a switch, and 8 a socket.
static uint32_t count_groups(uint64_t set, uint32_t size)
{
    const uint64_t group = (UINT64_C(1) << size) - 1;
    uint32_t count = 0;
    for (; set; set >>= size) count += (set & group) == group;
    return count;
}

static void near_groups_are_taken_and_left_whole(void **state)
{
    struct sched_topology *t = machine_open("server-16gpu-switches");
    const struct sched_gpus host = gpus_of(t);
    assert_int_equal(t->pci_count, 16);
    for (uint64_t free = 0xffff; free >= 29; free -= 29) {
        for (uint32_t size = 2; size <= 8; size *= 2) {
            const uint32_t groups = count_groups(free, size);
            if (groups) assert_int_equal(count_groups(choose(&host, free, size), size), 1);
            const bool has_odd_gpu = sched_gpus_count(free) > groups * size;
            if (has_odd_gpu) assert_int_equal(count_groups(free & ~choose(&host, free, 1), size), groups);
        }
    }
    sched_topology_close(t);
}

static void a_jobs_gpus_share_a_socket(void **state)
{
    static struct gang_host claims;
    struct sched_topology *t = machine_open("server-2x64-8gpu");
    struct sched_gpus host = gpus_of(t);
    const struct gang_request job = {.want = GANG_TAKE, .card_count = 4, .usable = 0xff};
    assert_int_equal(gang_host_answer(&claims, &job, &host, 0x01, 0), GANG_HELD);
    assert_int_equal(gang_host_cards(&claims), 0xf0);
    assert_int_equal(choose(&host, 0x58, 2), 0x50);
    assert_int_equal(choose(&host, 0x11, 2), 0x11);

    // The only free GPU gets a busy one of its own socket as its partner.
    for (uint32_t i = 0; i < 7; i++) host.gpu[i].other_booking = SCHED_BOOKED_ALONE;
    assert_int_equal(choose(&host, 0x9f, 2), 0x90);
    sched_topology_close(t);
}

static void linked_gpus_go_before_near_ones(void **state)
{
    struct sched_topology *t = machine_open("server-4gpu-nvlink");
    struct sched_gpus host = gpus_of(t);
    assert_int_equal(choose(&host, 0x7, 2), 0x5);
    assert_int_equal(choose(&host, 0xb, 2), 0xa);
    assert_int_equal(choose(&host, 0x7, 1), 0x2);  // which leaves a linked pair
    sched_topology_close(t);

    // A driver tells of a link across the sockets.
    t = machine_open("server-2x64-8gpu");
    host = gpus_of(t);
    host.gpu[1].linked = 0x40;
    host.gpu[6].linked = 0x02;
    assert_int_equal(choose(&host, 0xff, 2), 0x42);
    sched_topology_close(t);
}

static void partitions_have_their_cards_place(void **state)
{
    struct sched_topology *t = machine_open("apu-mi300a");
    assert_ptr_equal(sched_topology_pci(t, "0000:81:00.5"), &t->pci[2]);
    assert_null(sched_topology_pci(t, "0000:81:01.0"));
    assert_null(sched_topology_pci(t, ""));
    sched_topology_close(t);
}

static void a_spare_gpu_comes_last(void **state)
{
    const struct sched_gpus host = {.gpu = {{.is_spare = true}}};
    assert_int_equal(choose(&host, 0x7, 2), 0x6);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(busy_gpus_come_last),
        cmocka_unit_test(memory_must_be_free_and_unbooked),
        cmocka_unit_test(a_job_that_waits_for_outsiders_holds_up_no_other),
        cmocka_unit_test(near_groups_are_taken_and_left_whole),
        cmocka_unit_test(a_jobs_gpus_share_a_socket),
        cmocka_unit_test(linked_gpus_go_before_near_ones),
        cmocka_unit_test(partitions_have_their_cards_place),
        cmocka_unit_test(a_spare_gpu_comes_last),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
