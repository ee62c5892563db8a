// Tables of hits: their records come back whole and in one core's order, or not at all.
#include "unit_test.h"

#include <stdlib.h>

#include "unit/hip/toolkit/hit_tables.h"

// Record k of any order is the thread's second one in block k / 8, behind k / 4 % 2 barriers.
static uint64_t *fill_table(uint64_t shape, uint32_t count)
{
    uint64_t *table = calloc(hit_table_words((uint32_t)shape), sizeof *table);
    for (uint64_t turn = 0; turn < count; turn++) {
        const uint32_t k = (uint32_t)(turn * 7919 % count);
        add_record(table, shape,
                   (struct hit_record){k / 8, k / 4 % 2, k % 2, (uint16_t)(k / 2 % 2 * 1023), 5, {k, ~(uint64_t)k}});
    }
    return table;
}

static void a_full_table_gives_all_its_records_in_order(void **state)
{
    const uint32_t third = 20000, count = (uint32_t)hit_table_capacity(third);
    struct hit_record *records;
    uint64_t *table = fill_table(third, count);
    assert_int_equal(hit_table_read(table, third, &records), CORE_ERR_OK);
    for (uint32_t k = 0; k < count; k++) {
        assert_int_equal(records[k].inputs[0], k);
        assert_int_equal(records[k].inputs[1], ~(uint64_t)k);
        assert_int_equal(records[k].site, 5);
    }
    free(records);
    free(table);
}

static void records_that_it_cannot_part_are_never_left_out(void **state)
{
    const uint32_t sizes[][2] = {{1000, 2251}, {1, 2}};  // one too many; two that share all their cells
    for (size_t k = 0; k < sizeof sizes / sizeof *sizes; k++) {
        struct hit_record *records;
        uint64_t *table = fill_table(sizes[k][0], sizes[k][1]);
        assert_int_equal(hit_table_read(table, sizes[k][0], &records), CORE_ERR_TOO_LARGE);
        assert_null(records);
        free(table);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_full_table_gives_all_its_records_in_order),
        cmocka_unit_test(records_that_it_cannot_part_are_never_left_out),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
