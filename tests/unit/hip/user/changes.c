// Changes of arrays: any cut merges to what one pass leaves, and only what was written travels.
#include "hip/user/formats/changes.h"

#include <string.h>

#include "unit_test.h"

struct cell {
    uint8_t mark;
    float heat;
    double mass[2];
};
enum { CELLS = 1000, PARTS = 7 };

static const struct kernel_signature signature = {
    .parameters = {{.name = "cells", .size = sizeof(struct cell), .field_count = 3}},
    .fields = {{"mark", 0, 1, KERNEL_U8, false}, {"heat", 4, 1, KERNEL_F32, false}, {"mass", 8, 2, KERNEL_F64, false}}};
static const struct kernel_launch launch = {.over = 1,
                                            .block_x = 1,
                                            .block_y = 1,
                                            .count = 1,
                                            .arguments = {{.name = "cells",
                                                           .kind = KERNEL_INOUT,
                                                           .value = CELLS * sizeof(struct cell),
                                                           .record = sizeof(struct cell),
                                                           .granule = 1}}};
static struct cell given[CELLS], now[CELLS];

// Of `now`, which is `given` afterwards.
static struct slice changes(void)
{
    static uint8_t bytes[2 * sizeof given];
    struct writer w = writer_over(bytes, kernel_changes_most(&launch));
    const uint64_t cut = 1000;  // within a tile, as a page's end may be
    kernel_changes_find(&w, &launch, &signature, 0, (uint8_t *)now, (uint8_t *)given, 0, cut);
    kernel_changes_find(&w, &launch, &signature, 0, (uint8_t *)now, (uint8_t *)given, cut, sizeof now);
    assert_false(w.overflowed);
    memcpy(now, given, sizeof now);
    return (struct slice){bytes, w.size};
}

static void open_merge(struct kernel_merge *m)
{
    memset(given, 0x11, sizeof given);
    memcpy(&given[3].heat, &(uint32_t){0xffc00001}, 4);
    memcpy(now, given, sizeof now);
    assert_int_equal(kernel_merge_open(m, &launch, &signature, (void *[]){given}), CORE_ERR_OK);
}

static void write_part(struct cell *cells, uint32_t part)
{
    for (uint32_t i = 4; i < CELLS; i++) {
        if (i % PARTS == part) cells[i].mark = (uint8_t)i;
        if (i / 3 % PARTS == part) cells[i].heat = (float)i;
        if (i * i % (2 * PARTS) == part) cells[i].mass[i % 2] = -(double)i;
    }
    cells[0].mass[0] = 1;
}

static void parts_merge_by_field_without_padding(void **state)
{
    static struct cell wanted[CELLS];
    struct kernel_merge m;
    char why[KERNEL_WHY_SIZE];
    open_merge(&m);
    memcpy(wanted, given, sizeof wanted);
    for (uint32_t part = PARTS; part-- > 0;) {
        write_part(wanted, part);
        write_part(now, part);
        memset(&now[9].mark + 1, (int)part, 3);
        memcpy(&now[3].heat, &(uint32_t){0x7fffff00 + part}, 4);
        assert_int_equal(kernel_merge_add(&m, changes(), part, 1, why), CORE_ERR_OK);
    }
    assert_memory_equal(kernel_merge_finish(&m, 0).data, wanted, sizeof wanted);
    kernel_merge_close(&m);
}

// Each part changes another byte of the float, which a merge by bytes would take.
static void different_bits_are_named(void **state)
{
    struct kernel_merge m;
    char why[KERNEL_WHY_SIZE];
    open_merge(&m);
    ((uint8_t *)&now[700].heat)[0] = 1;
    const struct slice first = changes();
    assert_in_range(first.size, 4, 20);
    for (size_t size = 1; size < first.size; size++)
        assert_int_equal(kernel_merge_add(&m, (struct slice){first.data, size}, 0, 1, why), CORE_ERR_MALFORMED);
    assert_int_equal(kernel_merge_add(&m, first, 40, 10, why), CORE_ERR_OK);
    ((uint8_t *)&now[700].heat)[1] = 1;
    assert_int_equal(kernel_merge_add(&m, changes(), 3, 1, why), CORE_ERR_VERIFY_FAILED);
    assert_string_equal(why, "a race: block 3 and one of blocks 40 to 49 give cells[700].heat different values");
    const uint8_t beyond[] = {0, 375 % 256, 375 / 256, 0, 0, 1, 0, 0, 0, 0, 0, 0, 0, 9};  // 24,000 bytes are 375 tiles
    assert_int_equal(kernel_merge_add(&m, (struct slice){beyond, sizeof beyond}, 0, 1, why), CORE_ERR_MALFORMED);
    kernel_merge_close(&m);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(parts_merge_by_field_without_padding),
        cmocka_unit_test(different_bits_are_named),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
