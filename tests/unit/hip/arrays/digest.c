// Digests of arrays: they add up over any pieces, show each wrong bit, and don't show which device made a NaN.
#include "hip/arrays/common/digest.h"

#include <string.h>

#include "core/philox.h"
#include "unit_test.h"

enum { SIZE = 203, KEY = 7 };

static uint64_t digest_of(const void *bytes, size_t size)
{
    return array_digest(bytes, (struct kernel_range){0, size}, KEY);
}

static void fill_randomly(uint8_t bytes[SIZE])
{
    struct rng rng = rng_from(1, 0);
    for (size_t k = 0; k < SIZE; k++) bytes[k] = k < 40 ? 0xff : (uint8_t)rng_below(&rng, 256);
}

static void pieces_add_up(void **state)
{
    const struct kernel_span all = span_solid(0, SIZE), stripes[] = {{0, SIZE, 10, 0, 3}, {0, SIZE, 10, 3, 7}};
    uint8_t bytes[SIZE], packed[SIZE];
    uint64_t sum = 0;
    fill_randomly(bytes);
    for (uint64_t cut = 0; cut <= SIZE; cut++)
        assert_int_equal(digest_of(bytes, cut) + array_digest(bytes + cut, (struct kernel_range){cut, SIZE}, KEY),
                         digest_of(bytes, SIZE));
    for (size_t k = 0; k < 2; k++) {
        uint64_t size = 0;
        for (size_t at = 0; at < SIZE; at++)
            if ((at % 10 >= 3) == k) packed[size++] = bytes[at];
        sum += array_digest_packed(packed, (struct span_walk){stripes[k], all, 0}, size, KEY);
    }
    assert_int_equal(sum, digest_of(bytes, SIZE));
}

static void wrong_bits_show(void **state)
{
    const double numbers[] = {1, 2, 3}, negated[] = {-1, -2, 3}, swapped[] = {2, 1, 3};
    uint8_t bytes[SIZE];
    fill_randomly(bytes);
    const uint64_t right = digest_of(bytes, SIZE);
    for (size_t bit = 8 * (size_t)40; bit < 8 * (size_t)SIZE; bit++) {
        bytes[bit / 8] ^= (uint8_t)(1 << bit % 8);
        assert_int_not_equal(digest_of(bytes, SIZE), right);
        bytes[bit / 8] ^= (uint8_t)(1 << bit % 8);
    }
    assert_int_not_equal(digest_of(numbers, sizeof numbers), digest_of(negated, sizeof negated));
    assert_int_not_equal(digest_of(numbers, sizeof numbers), digest_of(swapped, sizeof swapped));
    assert_int_not_equal(array_digest(bytes, (struct kernel_range){0, SIZE}, KEY + 1), right);
}

// x86 sets the sign of the NaN that it makes, Arm doesn't, and NVIDIA sets all bits of a float's payload.
static void the_nans_of_all_devices_are_one(void **state)
{
    const uint32_t x86[] = {0xffc00000, 5, 0, 0xfff80000, 0xffc00000};
    const uint32_t arm[] = {0x7fc00000, 5, 0, 0x7ff80000, 0x7fc00000};
    const uint32_t nvidia[] = {0x7fffffff, 5, 0, 0xfff80000, 0x7fffffff};
    const int32_t small[] = {-2, -3};
    assert_int_equal(digest_of(x86, sizeof x86), digest_of(arm, sizeof arm));
    assert_int_equal(digest_of(x86, sizeof x86), digest_of(nvidia, sizeof nvidia));
    assert_int_not_equal(digest_of(small, 4), digest_of(small + 1, 4));  // as floats, these would be NaNs
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(pieces_add_up),
        cmocka_unit_test(wrong_bits_show),
        cmocka_unit_test(the_nans_of_all_devices_are_one),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
