// The map of an array's places, beside a twin with a mask for each byte.
#include "hip/arrays/gpus/mirror.h"

#include "core/philox.h"
#include "unit_test.h"

enum { SIZE = 200 };

static void a_mirror_equals_its_twin(void **state)
{
    struct rng rng = {0};
    struct mirror m;
    uint32_t twin[SIZE];
    assert_true(mirror_open(&m, SIZE, 1));
    for (uint32_t k = 0; k < SIZE; k++) twin[k] = 1;
    for (int change = 0; change < 5000; change++) {
        const uint64_t begin = rng_below(&rng, SIZE + 1), longest = change % 50 && SIZE - begin > 9 ? 9 : SIZE - begin;
        const struct kernel_range r = {begin, begin + rng_below(&rng, longest + 1)};
        const uint32_t kept = (uint32_t)rng_below(&rng, 8), added = (uint32_t)rng_below(&rng, 8);
        assert_true(mirror_change(&m, r, kept, added));
        for (uint64_t k = r.begin; k < r.end; k++) twin[k] = (twin[k] & kept) | added;
        for (uint64_t at = 0; at < SIZE;) {
            const struct mirror_segment s = mirror_first(&m, (struct kernel_range){at, SIZE});
            assert_true(s.end > at && (!at || twin[at - 1] != s.places));
            while (at < s.end) assert_int_equal(twin[at++], s.places);
        }
    }
    mirror_close(&m);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(a_mirror_equals_its_twin)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
