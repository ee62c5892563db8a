// Packed floats lose no bit, are as small as their digits allow, and don't show single rows by their size.
#include "gossip/reduce/float_pack.h"

#include "float_twin.h"
#include "unit_test.h"

#include "core/philox.h"
#include "gossip/reduce/pipeline/packing_gauge.h"

enum { ROW = 768, ROWS = 64, COUNT = ROW * ROWS + 3 };

static float floats[COUNT];
static uint8_t packed[sizeof floats], restored[sizeof floats];

// Nearly normal, with the bits of `mask`.
static float drawn(struct rng *r, uint32_t mask)
{
    float value = (float)(((double)rng_u32(r) - rng_u32(r) + rng_u32(r) - rng_u32(r)) * 1e-13);
    uint32_t bits;
    memcpy(&bits, &value, sizeof bits);
    bits &= mask;
    memcpy(&value, &bits, sizeof value);
    return value;
}

static size_t packed_bytes(uint32_t divisor)
{
    const struct float_packing how = {.divisor = divisor, .least_bytes = FLOAT_PACK_LEAST};
    const size_t size = float_pack(&how, (struct slice){(uint8_t *)floats, sizeof floats}, (struct slice){0}, packed);
    if (!size) return sizeof floats;
    assert_int_equal(float_unpacked_size((struct slice){packed, size}), sizeof floats);
    assert_true(float_unpack((struct slice){packed, size}, restored, sizeof restored));
    assert_int_equal(memcmp(restored, (uint8_t *)floats, sizeof floats), 0);
    return size;
}

static void all_coders_agree_with_the_twin(void **state)
{
    static const uint32_t unusual[] = {0x80000000, 1, 0x007fffff, 0x7f7fffff, 0xff800000, 0x7f800001, 0xffc12345};
    uint32_t seen_flags = 0;
    for (uint32_t seed = 0; seed < 1500; seed++) {
        struct rng r = rng_from(seed, 0);
        const uint32_t width = 2u << seed % 3, divisor = 1 + seed % 7, mask = ~0u << rng_below(&r, 27);
        const uint64_t zeros = rng_below(&r, 5);  // of four
        uint8_t block[8 * FLOAT_BLOCK];
        for (size_t i = 0; i < FLOAT_BLOCK; i++) {
            float value = rng_below(&r, 4) < zeros ? 0 : drawn(&r, mask) / (float)divisor;
            if (rng_below(&r, 200) == 0) memcpy(&value, &unusual[rng_below(&r, 7)], sizeof value);
            const double wide = (double)value + (seed % 2 ? drawn(&r, mask) / (float)divisor : 0);
            const uint64_t noise = rng_u64(&r);
            memcpy(block + i * width, width == 8 ? (const uint8_t *)&wide : (uint8_t *)&value + 4 - width, width);
            if (rng_below(&r, 200) == 0) memcpy(block + i * width, &noise, width);
        }
        seen_flags |= 1u << check_encoders(block, width, divisor);
    }
    assert_int_equal(seen_flags, 1 << 0 | 1 << 1 | 1 << 3 | 1 << 5 | 1 << 7);
}

// A sign and the digits can't shrink, and an exponent should take at most five bits.
static void floats_take_little_more_than_their_digits(void **state)
{
    struct rng r = rng_from(1, 0);
    for (size_t i = 0; i < COUNT; i++) floats[i] = drawn(&r, ~0u);
    assert_in_range(8 * packed_bytes(3) / COUNT, 24, 28);
    for (uint32_t ranks = 1; ranks <= 7; ranks++) {
        for (size_t i = 0; i < COUNT; i++) floats[i] = drawn(&r, 0xffff0000) * (1.0f / (float)ranks);
        assert_in_range(8 * packed_bytes(ranks) / COUNT, 8, 13);
    }
    for (size_t i = 0; i < sizeof floats; i += 2)
        memcpy((uint8_t *)floats + i, (uint8_t *)&(float){drawn(&r, ~0u)} + 2, 2);
    assert_in_range(4 * packed_bytes(1) / COUNT, 8, 12);
    assert_false(float_unpack((struct slice){packed, sizeof floats / 2}, restored, sizeof restored));
    for (size_t i = 0; i < sizeof floats; i++) ((uint8_t *)floats)[i] = (uint8_t)rng_u32(&r);
    assert_int_equal(packed_bytes(1), sizeof floats);
}

static void an_embedding_has_one_size_for_few_rows_and_one_for_many(void **state)
{
    struct rng r = rng_from(2, 0);
    size_t sizes[ROWS + 1];
    memset(floats, 0, sizeof floats);
    sizes[0] = packed_bytes(1);
    for (size_t used = 1; used <= ROWS; used++) {
        for (size_t i = 0; i < ROW; i++) floats[used * 37 % ROWS * ROW + i] = drawn(&r, ~0u);
        sizes[used] = packed_bytes(1);
    }
    for (size_t used = 0; used <= ROWS; used++)
        assert_true(sizes[used] == sizes[0] || (used > ROWS / 3 && sizes[used] == sizes[ROWS]));
}

static bool pays(uint64_t mbit, uint64_t percent, uint64_t index, uint32_t cores)
{
    struct packing_gauge g = {0};
    packing_gauge_note_time(&g, true, 60000);  // the idle minute before doesn't count
    g.sent_bytes = mbit * 125000;
    packing_gauge_note_time(&g, false, 61000);
    for (int i = 0; i < 8; i++) packing_gauge_note_saving(&g, 100, percent);
    return packing_gauge_pays(&g, index, cores);
}

static void a_fast_connection_needs_a_large_saving(void **state)
{
    assert_true(pays(200, 100, 1, 1));
    assert_true(pays(1000, 88, 1, 1));
    assert_false(pays(2500, 88, 1, 1));
    assert_true(pays(2500, 88, 0, 1));
    assert_true(pays(2500, 88, 1, 4));
    assert_true(pays(2500, 45, 1, 1));
    assert_false(pays(40000, 45, 1, 1));
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(all_coders_agree_with_the_twin),
                                       cmocka_unit_test(floats_take_little_more_than_their_digits),
                                       cmocka_unit_test(an_embedding_has_one_size_for_few_rows_and_one_for_many),
                                       cmocka_unit_test(a_fast_connection_needs_a_large_saving)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
