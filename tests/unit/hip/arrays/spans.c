// Spans, layouts and patches, against counting byte by byte.
#include "unit_test.h"

#include <string.h>

#include "hip/arrays/holder/patches.h"
#include "core/philox.h"

enum { SIZE = 600, TURNS = 3000 };

static struct rng rng;

static bool has(const struct kernel_span *s, uint64_t x)
{
    return x >= s->begin && x < s->end && (!s->period || (x + s->period - s->phase) % s->period < s->width);
}

static struct kernel_span random_span(void)
{
    struct kernel_span s = {.begin = rng_below(&rng, SIZE)};
    s.end = s.begin + rng_below(&rng, SIZE - s.begin + 1);
    if (!rng_below(&rng, 4)) return s;
    s.period = rng_below(&rng, 2) ? 24 : 2 + rng_below(&rng, 2 * (uint64_t)SIZE);
    s.phase = rng_below(&rng, s.period);
    s.width = 1 + rng_below(&rng, s.period - 1);
    return s;
}

static void spans_count_and_walk_their_bytes(void **state)
{
    for (int turn = 0; turn < TURNS; turn++) {
        const struct kernel_span a = random_span(), b = random_span();
        struct span_walk walk = {a, b, 0};
        struct kernel_range run = {0};
        uint64_t size = 0, common = 0;
        for (uint64_t x = 0; x < SIZE; x++) {
            assert_int_equal(span_size_below(&a, x), size);
            if (has(&a, x)) assert_int_equal(span_offset_of(&a, size++), x);
            if (!has(&a, x) || !has(&b, x)) continue;
            if (run.begin == run.end) run = span_walk_next(&walk, 1 + rng_below(&rng, 30));
            assert_true(run.begin < run.end && run.begin++ == x);
            common++;
        }
        assert_true(run.begin == run.end && !span_walk_next(&walk, 1).end);
        assert_int_equal(span_common_size(&a, &b), common);
    }
}

static void each_byte_has_one_owner(void **state)
{
    for (int turn = 0; turn < TURNS; turn++) {
        struct array_shares shares = {.count = 1 + (uint32_t)rng_below(&rng, 6)};
        struct array_layout layout = {(int64_t)rng_below(&rng, 200) - 100, 1 + rng_below(&rng, 40), rng_below(&rng, 30),
                                      0};
        uint8_t owners[SIZE] = {0};
        if (turn % 2) {
            layout.period = 1 + rng_below(&rng, SIZE);
            layout.origin = (int64_t)rng_below(&rng, layout.period);
        }
        for (uint32_t place = shares.count, end = 1 << ARRAY_SHARE_BITS; place-- > 0;
             end = (uint32_t)rng_below(&rng, end + 1))
            shares.ends[place] = end;
        for (uint32_t place = 0; place < shares.count; place++) {
            const struct kernel_span part = array_layout_part(&layout, SIZE, &shares, place);
            assert_true(array_layout_is_valid(&layout) && span_is_valid(&part, SIZE));
            for (uint64_t x = 0; x < SIZE; x++) owners[x] += has(&part, x);
        }
        for (uint64_t x = 0; x < SIZE; x++) assert_int_equal(owners[x], 1);
    }
}

static enum array_patch_end patch_number(uint32_t *owners, uint32_t before, uint32_t now, bool has_old)
{
    const struct array_patch_form form = {4, 4, has_old};
    uint8_t bytes[16];
    struct writer w = writer_over(bytes, sizeof bytes);
    uint64_t clash;
    array_patch_write(&w, form, (const uint8_t *)&now, (const uint8_t *)&before);
    return array_patch_apply((struct slice){bytes, w.size}, form, (uint8_t *)owners, &clash);
}

// 1 and 256 differ from 0 in different bytes.
static void two_patches_never_tear_a_number(void **state)
{
    uint32_t number = 1;
    assert_int_equal(patch_number(&number, 0, 256, true), PATCH_CLASHES);
    assert_int_equal(patch_number(&number, 0, 1, true), PATCH_APPLIED);
    assert_int_equal(patch_number(&number, 0, 256, false), PATCH_APPLIED);
    assert_int_equal(number, 256);
}

static void the_largest_patch_fits_a_message(void **state)
{
    static uint8_t before[ARRAY_PATCHED_MAX], now[ARRAY_PATCHED_MAX], bytes[ARRAY_BLOCK];
    for (uint32_t gap = 2; gap < 5; gap++) {
        const struct array_patch_form form = {sizeof now, 1, true};
        struct writer w = writer_over(bytes, sizeof bytes);
        uint64_t clash;
        for (size_t k = 0; k < sizeof now; k++) now[k] = (uint8_t)(before[k] + (k % gap != 0));
        array_patch_write(&w, form, now, before);
        assert_false(w.overflowed);
        assert_int_equal(array_patch_apply((struct slice){bytes, w.size}, form, before, &clash), PATCH_APPLIED);
        assert_memory_equal(before, now, sizeof now);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(spans_count_and_walk_their_bytes),
        cmocka_unit_test(each_byte_has_one_owner),
        cmocka_unit_test(two_patches_never_tear_a_number),
        cmocka_unit_test(the_largest_patch_fits_a_message),
    };
    rng = rng_from(1, 0);
    return cmocka_run_group_tests(tests, NULL, NULL);
}
