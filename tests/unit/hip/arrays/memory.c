// The addresses of arrays.
#include "unit_test.h"

#include "hip/arrays/common/memory.h"

enum { OPEN = 200, TURNS = 3000, SIZE = 4 << 20 };

#define REACH (UINT64_C(16) << 32)  // of an unsigned index into float4

// ThreadSanitizer and small address spaces don't grant the wished addresses; the regions are the same there.
static bool lies_in_span(const struct array_memory *m)
{
    return (uintptr_t)m->bytes >> 45 == 1;
}

static void no_index_reaches_another_array(void **state)
{
    static struct array_memory all[OPEN];
    uint32_t seed = 1;
    for (uint32_t turn = 0; turn < TURNS; turn++) {
        seed = seed * 1664525 + 1013904223;
        struct array_memory *m = &all[turn < OPEN ? turn : (seed >> 8) % (OPEN / 2)];  // half of them stay for ever
        array_memory_unmap(m);
        assert_true(array_memory_map(m, SIZE, SIZE, 0, MEMORY_ADDRESS));
        for (const struct array_memory *other = all; other < all + OPEN; other++) {
            if (other == m || !other->bytes) continue;
            assert_int_not_equal(other->region, m->region);
            if (!lies_in_span(m) || !lies_in_span(other)) continue;
            const uintptr_t one = (uintptr_t)m->bytes, two = (uintptr_t)other->bytes;
            assert_true((one < two ? two - one : one - two) > REACH + SIZE);
        }
    }
    for (struct array_memory *m = all; m < all + OPEN; m++) array_memory_unmap(m);
}

static void a_freed_address_rests(void **state)
{
    struct array_memory m;
    assert_true(array_memory_map(&m, SIZE, SIZE, 0, MEMORY_ADDRESS));
    const uint32_t first = m.region;
    for (int turn = 0; turn < OPEN; turn++) {
        array_memory_unmap(&m);
        assert_true(array_memory_map(&m, SIZE, SIZE, 0, MEMORY_ADDRESS));
        assert_int_not_equal(m.region, first);
    }
    array_memory_unmap(&m);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(no_index_reaches_another_array),
        cmocka_unit_test(a_freed_address_rests),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
