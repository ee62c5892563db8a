// A range of blocks as launches of the driver, which are read as hip/user/formats/buffers.h defines them.
#include "hip/launcher/gpu_session.h"

#include "hip/gpu/driver.h"
#include "unit_test.h"

enum { PARTS = 7, REST = 5 };

static struct {
    uint32_t first, next;  // blocks of the range
    uint32_t launches;
    bool has_boxes;
} seen;

static int note_launch(void *function, unsigned gx, unsigned gy, unsigned gz, unsigned bx, unsigned by, unsigned bz,
                       unsigned shared, void *stream, void **args, void **extra)
{
    const struct kernel_call *call = args[0];
    const uint64_t origin = call->values[KERNEL_VALUE_ORIGIN], parts = call->values[KERNEL_VALUE_PARTS];
    seen.launches++;
    if (seen.has_boxes)
        assert_true(call->first_block + gx <= call->grid[0] && (uint32_t)origin + gy <= call->grid[1]);
    else
        assert_true(gy == 1 && gz == 1 && !origin);
    for (uint32_t k = 0; k < gx * gy * gz; k++) {
        const uint32_t y = (uint32_t)origin + k / gx % gy, z = (uint32_t)(origin >> 32) + k / gx / gy;
        const uint32_t block = (z * call->grid[1] + y) * call->grid[0] + call->first_block + k % gx;
        assert_int_equal(block, seen.next++);
        assert_int_equal((block - call->first_block) * (uint32_t)parts + (uint32_t)(parts >> 32),
                         (block - seen.first) * PARTS + REST);
    }
    return 0;
}

static uint32_t launches_of(const uint32_t grid[3], bool takes_boxes, uint32_t first, uint32_t count)
{
    struct gpu_driver driver = {.launch = note_launch};
    struct gpu_session g = {.device.driver = &driver, .streams = {{.device = &g.device, .handle = &seen}}};
    const struct kernel_call call = {.first_block = first,
                                     .blocks = grid[0] * grid[1] * grid[2],
                                     .values[KERNEL_VALUE_PARTS] = PARTS | (uint64_t)REST << 32,
                                     .grid = {grid[0], grid[1], grid[2]}};
    seen.first = seen.next = first;
    seen.launches = 0;
    launcher_image_launch(&g, &(struct launcher_image){.takes_boxes = takes_boxes, .tabled = 1}, 0, call, count);
    assert_int_equal(seen.next, first + count);
    return seen.launches;
}

static void boxes_cover_each_range_in_order(void **state)
{
    seen.has_boxes = true;
    for (uint32_t shape = 0; shape < 4 * 4 * 4; shape++) {
        const uint32_t grid[] = {1 + shape % 4, 1 + shape / 4 % 4, 1 + shape / 16}, all = grid[0] * grid[1] * grid[2];
        for (uint32_t first = 0; first < all; first++)
            for (uint32_t count = 1; first + count <= all; count++)
                assert_in_range(launches_of(grid, true, first, count), 1, count == all ? 1 : 5);
    }
}

static void old_images_and_long_axes_get_one_row(void **state)
{
    seen.has_boxes = false;
    assert_int_equal(launches_of((uint32_t[]){4, 3, 2}, false, 5, 17), 1);
    assert_int_equal(launches_of((uint32_t[]){2, 65536, 1}, true, 0, 2 * 65536), 1);
    assert_int_equal(launches_of((uint32_t[]){1, 2, 65536}, true, 3, 65536), 1);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(boxes_cover_each_range_in_order),
        cmocka_unit_test(old_images_and_long_axes_get_one_row),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
