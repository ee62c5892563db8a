// The sparse code: words worked out by hand from docs/specs/replay.md, and its guarantees on drawn vectors.
#include "gossip/reduce/sparse.h"

#include "unit_test.h"

#include <stdlib.h>
#include <string.h>

#include "core/philox.h"

enum { ELEMENTS = 37 * SPARSE_BLOCK, EXACT = 2 * SPARSE_BLOCK };

static void two_blocks_have_the_documented_bytes(void **state)
{
    int8_t values[2 * SPARSE_BLOCK] = {[64 + 9] = 3, [64 + 63] = -20};
    for (int i = 0; i < SPARSE_BLOCK; i += 4) memcpy(values + i, (int8_t[]){2, -7, 7, 0}, 4);
    // First block: 8/7 of 7 is level 7, and each group has position 1 with a minus: 101.
    // Second: 8/7 of 11.5 is level 9, or 16; then 63 with a minus, and five times 9.
    const uint8_t expected[] = {0xd7, 0xb6, 0x6d, 0xdb, 0xb6, 0x6d, 0x0b, 0xf9, 0x4f, 0x24, 0x12, 0x89, 0x04};
    uint8_t bytes[sizeof expected];
    assert_int_equal(sparse_bytes(sizeof values, 0), sizeof expected);
    sparse_encode(bytes, values, sizeof values, 0, SPARSE_AHEAD);
    assert_memory_equal(bytes, expected, sizeof expected);
    assert_memory_equal(values, ((int8_t[]){2, 1, 7, 0}), 4);
    assert_int_equal(values[64 + 9], 3 - 16);
    assert_int_equal(values[64 + 63], -20 + 16);
}

static void draw(struct rng *rng, int8_t *values)
{
    const uint64_t range = 1 + rng_below(rng, 128), one_in = UINT64_C(1) << rng_below(rng, 7);
    for (size_t i = 0; i < ELEMENTS; i++) {
        const int value = (int)rng_below(rng, 2 * range) - (int)range;
        values[i] = (int8_t)(rng_below(rng, one_in) ? 0 : value);
    }
}

static void nothing_is_lost_and_zeros_stay(void **state)
{
    struct rng rng = rng_from(1, 0);
    int8_t input[ELEMENTS], rest[ELEMENTS], sent[ELEMENTS];
    uint8_t bytes[ELEMENTS];
    for (int turn = 0; turn < 300; turn++) {
        draw(&rng, input);
        memcpy(rest, input, sizeof rest);
        sparse_encode(bytes, rest, ELEMENTS, EXACT, SPARSE_AHEAD);
        sparse_decode(sent, bytes, EXACT, 0, ELEMENTS);
        assert_memory_equal(sent, input, EXACT);
        for (size_t i = EXACT; i < ELEMENTS; i++) {
            assert_int_equal(sent[i] + rest[i], input[i]);
            assert_true(!sent[i] || sent[i] * input[i] > 0);
        }
    }
}

static void a_steady_change_arrives(void **state)
{
    enum { ROUNDS = 200, LARGEST = 10 };
    int8_t rest[SPARSE_BLOCK] = {0}, sent[SPARSE_BLOCK];
    uint8_t bytes[SPARSE_BLOCK];
    int arrived[SPARSE_BLOCK] = {0};
    for (int round = 0; round < ROUNDS; round++) {
        for (int i = 0; i < SPARSE_BLOCK; i++) rest[i] = (int8_t)(rest[i] + i * 7 % (2 * LARGEST) - LARGEST);
        sparse_encode(bytes, rest, SPARSE_BLOCK, 0, SPARSE_AHEAD);
        sparse_decode(sent, bytes, 0, 0, SPARSE_BLOCK);
        for (int i = 0; i < SPARSE_BLOCK; i++) arrived[i] += sent[i];
    }
    for (int i = 0; i < SPARSE_BLOCK; i++)
        assert_true(abs(arrived[i] - ROUNDS * (i * 7 % (2 * LARGEST) - LARGEST)) <= 5 * LARGEST);
}

static void sums_are_exact(void **state)
{
    enum { INPUTS = 5 };
    struct rng rng = rng_from(2, 0);
    uint8_t bytes[INPUTS][ELEMENTS], out[2 * ELEMENTS];
    int64_t expected[ELEMENTS] = {0}, sums[ELEMENTS];
    struct sum_input inputs[INPUTS];
    for (uint32_t k = 0; k < INPUTS; k++) {
        int8_t input[ELEMENTS], rest[ELEMENTS];
        draw(&rng, input);
        memcpy(rest, input, sizeof rest);
        sparse_encode(bytes[k], rest, ELEMENTS, EXACT, SPARSE_AHEAD);
        inputs[k] = (struct sum_input){bytes[k], SPARSE_BITS, k + 1};
        for (size_t i = 0; i < ELEMENTS; i++) expected[i] += (int64_t)(k + 1) * (input[i] - (i < EXACT ? 0 : rest[i]));
    }
    const uint32_t bits = sum_bits_of(SPARSE_VALUE_BITS, 15);
    assert_int_equal(sparse_reduce(out, bits, inputs, INPUTS, ELEMENTS, EXACT), CORE_ERR_OK);
    assert_int_equal(sum_unpack(sums, out, bits, ELEMENTS), CORE_ERR_OK);
    assert_memory_equal(sums, expected, sizeof sums);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(two_blocks_have_the_documented_bytes),
        cmocka_unit_test(nothing_is_lost_and_zeros_stay),
        cmocka_unit_test(a_steady_change_arrives),
        cmocka_unit_test(sums_are_exact),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
