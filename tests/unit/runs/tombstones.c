// The bounded set of forgotten jobs, beside a list of all that were ever added.
#include "unit_test.h"

#include <stdlib.h>

#include "core/philox.h"
#include "runs/tombstones.h"

enum { MAX = 8, DAY_MS = 86400000 };
#define NOW_MS (UINT64_C(20000) * DAY_MS)

static struct tombstone row_of(uint64_t number, uint32_t maker, uint64_t created_ms)
{
    return (struct tombstone){.run = hash_bytes(&number, sizeof number),
                              .origin = {.maker = {{1, (uint8_t)maker, (uint8_t)(maker >> 8)}}, 2, created_ms}};
}

static void add(struct tombstones *t, struct tombstone row)
{
    tombstones_add(t, &row, NOW_MS);
}

static bool refuses(const struct tombstones *t, struct tombstone row)
{
    return tombstones_has(t, &row.run) || tombstones_cover(t, &row.origin);
}

static void restart(struct tombstones *t)
{
    static uint8_t bytes[(3 * MAX + 1) * TOMBSTONE_SIZE];
    struct writer w = writer_over(bytes, sizeof bytes);
    tombstones_write(t, &w);
    assert_false(w.overflowed);
    assert_int_equal(w.size, tombstones_size(t));
    tombstones_close(t);
    assert_int_equal(tombstones_open(t, MAX), CORE_ERR_OK);
    assert_int_equal(tombstones_read(t, (struct slice){bytes, w.size}, NOW_MS), CORE_ERR_OK);
}

static void whatever_was_added_stays_refused(void **state)
{
    enum { COUNT = 400 };
    for (uint64_t seed = 1; seed <= 40; seed++) {
        struct rng rng = rng_from(seed, 1);
        struct tombstone all[COUNT];
        struct tombstones t;
        const uint32_t makers = 1 + (uint32_t)rng_below(&rng, 6 * MAX);
        // Only makers that have a series of their own may be less than a day old.
        const uint64_t latest_ms = makers <= 2 * MAX ? UINT64_MAX : NOW_MS - DAY_MS - 1;
        assert_int_equal(tombstones_open(&t, MAX), CORE_ERR_OK);
        for (uint32_t i = 0; i < COUNT; i++) {
            const uint64_t dates[] = {0, latest_ms, latest_ms - rng_below(&rng, 1000), i, rng_below(&rng, latest_ms)};
            all[i] = row_of(i, (uint32_t)rng_below(&rng, makers), dates[rng_below(&rng, seed % 5 + 1)]);
            add(&t, all[i]);
            if (rng_below(&rng, 10) == 0) restart(&t);
            for (uint32_t k = 0; k <= i; k++) assert_true(refuses(&t, all[k]));
        }
        tombstones_close(&t);
    }
}

static void one_makers_jobs_and_clock_leave_others_alone(void **state)
{
    struct tombstones t;
    assert_int_equal(tombstones_open(&t, MAX), CORE_ERR_OK);
    add(&t, row_of(0, 1, NOW_MS));
    for (uint32_t i = 1; i < 1000; i++) add(&t, row_of(i, 2, 2 * NOW_MS + i));
    restart(&t);
    assert_false(refuses(&t, row_of(1000, 1, NOW_MS - 5)));  // an earlier job that this peer hadn't heard of
    assert_true(refuses(&t, row_of(1000, 2, NOW_MS)));
    assert_int_equal(tombstones_after(&t, &(struct job_origin){row_of(0, 2, 0).origin.maker, 2, 0}), 2 * NOW_MS + 1000);
    struct tombstone other_kind = row_of(1000, 2, NOW_MS);
    other_kind.origin.kind = 1;
    assert_false(refuses(&t, other_kind));

    // Invented makers, dated in the future.
    for (uint32_t i = 1000; i < 2000; i++) add(&t, row_of(i, i, 2 * NOW_MS));
    assert_false(refuses(&t, row_of(2000, 3, NOW_MS - DAY_MS)));
    tombstones_close(&t);
}

static void a_few_jobs_from_the_future_raise_no_watermark(void **state)
{
    struct tombstones t;
    assert_int_equal(tombstones_open(&t, MAX), CORE_ERR_OK);
    for (uint32_t i = 0; i < 100; i++) add(&t, row_of(i, 1, i < 3 ? 2 * NOW_MS : NOW_MS + i));
    assert_false(refuses(&t, row_of(100, 1, NOW_MS + 100)));
    assert_true(refuses(&t, row_of(0, 1, 2 * NOW_MS)));
    tombstones_close(&t);
}

static void ids_of_earlier_versions_stay(void **state)
{
    struct core_hash ids[100];
    struct tombstones t;
    assert_int_equal(tombstones_open(&t, MAX), CORE_ERR_OK);
    for (uint32_t i = 0; i < 100; i++) ids[i] = row_of(i, 1, 0).run;
    assert_int_equal(tombstones_add_undated(&t, (struct slice){ids[0].bytes, sizeof ids}), CORE_ERR_OK);
    for (uint32_t i = 100; i < 200; i++) add(&t, row_of(i, 2, i));
    for (uint32_t i = 0; i < 100; i++) assert_true(refuses(&t, row_of(i, 1, NOW_MS)));
    assert_false(refuses(&t, row_of(200, 1, NOW_MS)));
    assert_int_equal(tombstones_read(&t, (struct slice){ids[0].bytes, TOMBSTONE_SIZE + 1}, NOW_MS), CORE_ERR_MALFORMED);
    tombstones_close(&t);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(whatever_was_added_stays_refused),
        cmocka_unit_test(one_makers_jobs_and_clock_leave_others_alone),
        cmocka_unit_test(a_few_jobs_from_the_future_raise_no_watermark),
        cmocka_unit_test(ids_of_earlier_versions_stay),
    };
    if (sign_start() != CORE_ERR_OK) return 1;
    return cmocka_run_group_tests(tests, NULL, NULL);
}
