// The division of a host's GPUs by its peers' demands, and the locks that show these demands.
#include "unit_test.h"

#include <stdlib.h>
#include <unistd.h>

#include "core/philox.h"
#include "sched/division.h"
#include "sched/gpu_demands.h"

enum { GPUS = 8, PEERS = 5, ALL_GPUS = 0xff };

static const uint32_t order[GPUS] = {0, 1, 2, 3, 4, 5, 6, 7};
static const struct sched_gpu_demand none = {0}, all = {.usable = ALL_GPUS, .most = SCHED_MAX_DEVICES};

static struct sched_gpu_demand at_most(uint32_t count)
{
    return (struct sched_gpu_demand){.usable = ALL_GPUS, .most = count};
}

static void expect_parts(uint32_t gpus, struct sched_gpu_demand first, struct sched_gpu_demand second,
                         uint64_t of_first, uint64_t of_second)
{
    const struct sched_gpu_demand demands[] = {first, second};
    assert_int_equal(division_gpus_of_peer(demands, 0, 2, order, gpus), of_first);
    assert_int_equal(division_gpus_of_peer(demands, 1, 2, order, gpus), of_second);
}

static void a_peer_leaves_the_gpus_that_it_does_not_want(void **state)
{
    expect_parts(1, none, all, 0, 0x01);
    expect_parts(1, all, none, 0x01, 0);
    expect_parts(8, at_most(1), all, 0x01, 0xfe);
    expect_parts(8, all, at_most(2), 0x3f, 0xc0);
    expect_parts(8, at_most(7), all, 0x0f, 0xf0);
    expect_parts(8, at_most(1), at_most(1), 0x0f, 0xf0);  // Each takes the first one of its half, near its cores.
}

static void named_gpus_are_not_divided(void **state)
{
    expect_parts(4, (struct sched_gpu_demand){.named = 0x6}, all, 0, 0x9);
    expect_parts(1, all, (struct sched_gpu_demand){.named = 0x1}, 0, 0);
}

// As with CUDA_VISIBLE_DEVICES.
static void a_gpu_goes_to_a_peer_that_sees_it(void **state)
{
    const struct sched_gpu_demand low = {.usable = 0x3, .most = GPUS}, high = {.usable = 0xc, .most = GPUS};
    expect_parts(4, high, low, 0xc, 0x3);
    expect_parts(4, low, all, 0x1, 0xe);
}

static void equal_demands_give_the_nominal_parts(void **state)
{
    const struct sched_gpu_demand demands[PEERS] = {all, all, all, all, all};
    for (uint32_t gpus = 0; gpus <= GPUS; gpus++)
        for (uint32_t peers = 1; peers <= PEERS; peers++)
            for (uint32_t peer = 0; peer < peers; peer++)
                assert_int_equal(division_gpus_of_peer(demands, peer, peers, order, gpus),
                                 division_gpus_of_peer(NULL, peer, peers, order, gpus));
}

// Each peer computes its part from the GPUs that it sees, as a real one must.
static uint64_t part_by_own_view(const struct sched_gpu_demand *demands, uint32_t peer)
{
    struct sched_gpu_demand seen[PEERS];
    uint32_t own_order[GPUS], count = 0;
    for (uint32_t gpu = 0; gpu < GPUS; gpu++)
        if (demands[peer].usable >> gpu & 1) own_order[count++] = gpu;
    for (uint32_t p = 0; p < PEERS; p++) {
        seen[p] = demands[p];
        seen[p].usable &= demands[peer].usable;
    }
    return division_gpus_of_peer(seen, peer, PEERS, own_order, count);
}

static void each_wanted_gpu_goes_to_one_peer(void **state)
{
    struct rng rng = rng_from(1, 0);
    for (uint32_t trial = 0; trial < 2000; trial++) {
        struct sched_gpu_demand demands[PEERS];
        uint64_t wanted = 0, named = 0, given = 0;
        for (uint32_t p = 0; p < PEERS; p++) {
            demands[p] = at_most(1 + (uint32_t)rng_below(&rng, GPUS));
            if (rng_below(&rng, 3) == 0) demands[p].usable = rng_below(&rng, ALL_GPUS + 1);
            if (rng_below(&rng, 8) == 0) demands[p] = (struct sched_gpu_demand){.named = rng_below(&rng, ALL_GPUS)};
            wanted |= demands[p].usable;
            named |= demands[p].named;
        }
        for (uint32_t p = 0; p < PEERS; p++) {
            const uint64_t part = part_by_own_view(demands, p);
            assert_int_equal(part & (given | ~demands[p].usable), 0);
            given |= part;
        }
        assert_int_equal(given, wanted & ~named);
    }
}

static void a_demand_lasts_as_long_as_its_locks(void **state)
{
    char folder[] = "/tmp/mycel-demands-XXXXXX";
    assert_non_null(mkdtemp(folder));
    const struct core_id anna = {{1, 1, 1, 1, 1, 1, 1, 1}}, ben = {{2, 2, 2, 2, 2, 2, 2, 2}};
    const char *const annas_gpus[] = {"0000:0a:00.0", "0000:0b:00.0"}, *const bens_gpus[] = {"0000:0B:00.0"};
    struct sched_demand_locks annas = {0}, bens = {0};
    struct sched_gpu_demand read = none;
    sched_demand_show(&annas, folder, &anna, annas_gpus, 2, at_most(2));
    assert_false(sched_demand_read(&annas, &ben, &read));

    sched_demand_show(&bens, folder, &ben, bens_gpus, 1, all);
    assert_true(sched_demand_read(&annas, &ben, &read));
    assert_true(read.usable == 0x2 && read.named == 0 && read.most == SCHED_MAX_DEVICES);
    sched_demand_show(&bens, folder, &ben, bens_gpus, 1, (struct sched_gpu_demand){.named = 0x1});
    assert_true(sched_demand_read(&annas, &ben, &read));
    assert_true(read.usable == 0 && read.named == 0x2 && read.most == 0);

    sched_demand_withdraw(&bens);
    assert_false(sched_demand_read(&annas, &ben, &read));
    assert_int_equal(read.named, 0x2);
    sched_demand_withdraw(&annas);
    assert_int_equal(rmdir(folder), 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_peer_leaves_the_gpus_that_it_does_not_want),
        cmocka_unit_test(named_gpus_are_not_divided),
        cmocka_unit_test(a_gpu_goes_to_a_peer_that_sees_it),
        cmocka_unit_test(equal_demands_give_the_nominal_parts),
        cmocka_unit_test(each_wanted_gpu_goes_to_one_peer),
        cmocka_unit_test(a_demand_lasts_as_long_as_its_locks),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
