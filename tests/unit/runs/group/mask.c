// Masks of private sums cancel out in the sum of all members, and in no other one.
#include <string.h>

#include "unit_test.h"

#include "runs/group/mask.h"

enum { MEMBERS = 3, COUNT = 1300 };  // more than two tiles

static void mask_all(uint64_t numbers[MEMBERS][COUNT], uint64_t round)
{
    const struct core_hash run = {{7}};
    for (uint32_t a = 0; a < MEMBERS; a++)
        for (uint32_t b = 0; b < MEMBERS; b++) {
            const uint8_t secret[GROUP_SECRET_SIZE] = {(uint8_t)(a < b ? a : b), (uint8_t)(a < b ? b : a)};
            if (a != b) group_mask(numbers[a], COUNT, secret, &run, round, a > b);
        }
}

static void masks_cancel_in_the_sum_of_all(void **state)
{
    static uint64_t first[MEMBERS][COUNT], second[MEMBERS][COUNT];
    for (uint32_t m = 0; m < MEMBERS; m++)
        for (uint32_t i = 0; i < COUNT; i++) first[m][i] = second[m][i] = 1000 * m + i;
    mask_all(first, 5);
    mask_all(second, 6);
    uint32_t same = 0;
    for (uint32_t i = 0; i < COUNT; i++) {
        assert_true(first[0][i] + first[1][i] + first[2][i] == 3000 + 3 * i);
        same += first[0][i] + first[1][i] == 1000 + 2 * i;  // without the third
        same += first[0][i] == second[0][i] || (i && first[0][i] - first[0][i - 1] == 1);
    }
    assert_int_equal(same, 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(masks_cancel_in_the_sum_of_all)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
