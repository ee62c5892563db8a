// Patches give the array that changing each granule gives, and invalid ones are found.
#include "gossip/reduce/patch.h"

#include <string.h>

#include "core/philox.h"
#include "unit_test.h"

enum { LENGTH_MOST = 4096, ROOM = 1 << 18 };

static void patches_in_a_row_equal_the_changed_array(void **state)
{
    static uint8_t room[ROOM];
    for (uint64_t seed = 0; seed < 300; seed++) {
        struct rng rng = rng_from(seed, 0);
        const uint32_t granule = 1u << seed % 4,
                       granules = 1 + (uint32_t)rng_below(&rng, seed % 3 ? 512 : 2) * (seed % 3 ? 1 : 127);
        uint8_t wanted[LENGTH_MOST] = {0}, copied[LENGTH_MOST] = {0}, patched[LENGTH_MOST] = {0};
        uint64_t first = LENGTH_MOST, last = 0, begin, end;
        struct writer w = writer_over(room, sizeof room);
        for (int launch = 0; launch < 3; launch++) {
            uint8_t bytes[LENGTH_MOST];
            struct tile tiles[LENGTH_MOST / TILE_GRANULES] = {0};
            const struct tiled_array a = {memset(bytes, 0xee, sizeof bytes), (uint64_t)granules * granule, granule,
                                          tiles};
            const uint64_t odds = rng_below(&rng, 11);
            for (uint64_t k = 0; k < granules; k++) {
                if (rng_below(&rng, 10) >= odds) continue;
                tiles[k / TILE_GRANULES].changed |= UINT64_C(1) << k % TILE_GRANULES;
                for (uint64_t i = k * granule; i < (k + 1) * granule; i++)
                    wanted[i] = bytes[i] = (uint8_t)rng_below(&rng, 256);
                if (k * granule < first) first = k * granule;
                if ((k + 1) * granule > last) last = (k + 1) * granule;
            }
            patch_write(&w, &a);
            patch_copy_changed(copied, &a);
        }
        const struct slice patch = {room, w.size};
        assert_false(w.overflowed);
        assert_true(patch_find_span(patch, (uint64_t)granules * granule, &begin, &end));
        patch_apply(patch, patched);
        assert_memory_equal(patched, wanted, sizeof wanted);
        assert_memory_equal(copied, wanted, sizeof wanted);
        if (!last) continue;
        assert_true(begin == first && end == last);
        assert_false(patch_find_span(patch, last - 1, &begin, &end));
        assert_false(patch_find_span((struct slice){room, w.size - 1}, LENGTH_MOST, &begin, &end));
    }
}

static void an_offset_that_wraps_is_invalid(void **state)
{
    uint8_t room[14];
    uint64_t begin, end;
    struct writer w = writer_over(room, sizeof room);
    write_u64(&w, UINT64_MAX);
    write_slice(&w, (struct slice){(const uint8_t *)"ab", 2});
    assert_false(patch_find_span((struct slice){room, w.size}, LENGTH_MOST, &begin, &end));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(patches_in_a_row_equal_the_changed_array),
        cmocka_unit_test(an_offset_that_wraps_is_invalid),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
