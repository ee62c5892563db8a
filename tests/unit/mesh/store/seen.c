// The sum by which a chunk is known again: every flipped bit changes it, and so does a length.
#include "unit_test.h"

#include <stdlib.h>

#include "core/philox.h"
#include "mesh/store/seen.h"

static void any_flipped_bit_is_noticed(void **state)
{
    struct rng rng = rng_from(3, 1);
    for (size_t size = 0; size < 200; size++) {
        uint8_t *data = malloc(size + 1);
        for (size_t i = 0; i <= size; i++) data[i] = (uint8_t)rng_u32(&rng);
        const uint64_t sum = seen_sum(data, size);
        assert_true(seen_sum(data, size) == sum);
        for (size_t bit = 0; bit < 8 * size; bit++) {
            data[bit / 8] ^= (uint8_t)(1 << bit % 8);
            assert_true(seen_sum(data, size) != sum);
            data[bit / 8] ^= (uint8_t)(1 << bit % 8);
        }
        data[size] = 0;  // a zero more is another text
        assert_true(seen_sum(data, size + 1) != sum);
        free(data);
    }
}

static void only_what_was_noted_is_known(void **state)
{
    struct seen *s = calloc(1, sizeof *s);
    for (uint32_t n = 0; n < 4 * SEEN_CHUNKS; n++) {
        const struct core_hash chunk = hash_bytes(&n, sizeof n);
        assert_false(seen_is(s, &chunk, n));
        seen_note(s, &chunk, n);
        assert_true(seen_is(s, &chunk, n));
        assert_false(seen_is(s, &chunk, n + 1));
    }
    free(s);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(any_flipped_bit_is_noticed),
        cmocka_unit_test(only_what_was_noted_is_known),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
