// Boxes that are cut from a grid, beside a search through all boxes.
#include "unit_test.h"

#include <stdbool.h>

#include "hip/user/formats/box.h"

// Consecutive blocks form a box if the smallest box around them has no others.
static bool is_box(const uint32_t grid[3], uint32_t first, uint32_t count)
{
    uint32_t around = 1;
    for (uint32_t axis = 0, step = 1; axis < 3; step *= grid[axis++]) {
        uint32_t low = UINT32_MAX, high = 0;
        for (uint32_t block = first; block < first + count; block++) {
            const uint32_t at = block / step % grid[axis];
            if (at < low) low = at;
            if (at > high) high = at;
        }
        around *= high - low + 1;
    }
    return around == count;
}

static void check_cuts(const uint32_t grid[3], uint32_t first, uint32_t left)
{
    for (uint32_t most = 1, largest = 1; most <= left; most++) {
        if (is_box(grid, first, most)) largest = most;
        const struct kernel_box box = kernel_box_cut(grid, first, most);
        assert_int_equal(kernel_box_blocks(&box), largest);
        assert_int_equal(box.begin[0] + grid[0] * (box.begin[1] + grid[1] * box.begin[2]), first);
        for (uint32_t slice_most = 0; slice_most <= left; slice_most++)
            assert_true(is_box(grid, first, kernel_box_cut_near(grid, first, left, most, slice_most)));
    }
}

static void each_cut_is_the_largest_box(void **state)
{
    (void)state;
    for (uint32_t k = 0; k < 27; k++) {
        const uint32_t grid[3] = {k % 3 + 1, k / 3 % 3 + 1, k / 9 + 1}, blocks = grid[0] * grid[1] * grid[2];
        for (uint32_t first = 0; first < blocks; first++) check_cuts(grid, first, blocks - first);
    }
}

static void near_cuts_round_to_slices(void **state)
{
    static const uint32_t grid[3] = {10, 10, 10};
    (void)state;
    assert_int_equal(kernel_box_cut_near(grid, 0, 1000, 260, 100), 300);
    assert_int_equal(kernel_box_cut_near(grid, 0, 1000, 260, 99), 100);
    assert_int_equal(kernel_box_cut_near(grid, 10, 990, 24, 500), 20);
    assert_int_equal(kernel_box_cut_near(grid, 0, 1000, 24, 9), 10);
    assert_int_equal(kernel_box_cut_near(grid, 7, 993, 24, 500), 3);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(each_cut_is_the_largest_box),
                                       cmocka_unit_test(near_cuts_round_to_slices)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
