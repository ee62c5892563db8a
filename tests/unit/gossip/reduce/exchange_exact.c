// Exact sums of floats: every tree gives the bits of one flat sum, sums by hand, and false partial sums.
// tests/e2e/groups/cases_group_exact.py judges the flat sum against fractions.
#include <float.h>
#include <stdlib.h>
#include <string.h>

#include "unit_test.h"
#include "gossip/reduce/exchange.h"

enum { COUNT = 1100, PROGRAMS = 7, TERM_BYTES = 9 };

static uint64_t draw(uint64_t *state)
{
    *state = *state * UINT64_C(6364136223846793005) + UINT64_C(1442695040888963407);
    return *state >> 32;
}

// The caller frees its data.
static struct slice partial_sum(const struct all_reduce *x, const struct slice *inputs, uint32_t count)
{
    const size_t heads = 2 * x->count * exchange_element_bytes(x->type);
    struct exchange_terms terms = {.limit = SIZE_MAX};
    uint8_t *sum = malloc(heads + x->count * 70 * TERM_BYTES);
    assert_non_null(sum);
    assert_int_equal(exchange_exact_add(x, inputs, count, x->count, sum, &terms), CORE_ERR_OK);
    if (terms.size) memcpy(sum + heads, terms.data, terms.size);
    free(terms.data);
    return (struct slice){sum, heads + terms.size};
}

static void compare_trees(const struct all_reduce *x, const struct slice *vectors)
{
    static uint8_t flat[8 * COUNT], by_tree[8 * COUNT];
    assert_int_equal(exchange_exact_round(x, vectors, PROGRAMS, COUNT, PROGRAMS, flat), CORE_ERR_OK);
    for (uint32_t cut = 1; cut < PROGRAMS - 1; cut++) {
        const struct slice low[2] = {partial_sum(x, vectors + 1, cut),
                                     partial_sum(x, vectors + 1 + cut, PROGRAMS - 1 - cut)};
        const struct slice top[2] = {partial_sum(x, low, 2), vectors[0]};
        assert_int_equal(exchange_exact_round(x, top, 2, COUNT, PROGRAMS, by_tree), CORE_ERR_OK);
        assert_memory_equal(flat, by_tree, vectors[0].size);
        free((void *)low[0].data);
        free((void *)low[1].data);
        free((void *)top[0].data);
    }
}

// Elements are any bits, NaN too; in every second column they share their sign and most of their exponent.
static void every_tree_gives_the_same_bits(void **state)
{
    static uint8_t data[PROGRAMS][8 * COUNT];
    uint64_t seed = 1;
    (void)state;
    for (uint32_t type = EXCHANGE_F16; type <= EXCHANGE_F64; type++) {
        const uint32_t bytes = exchange_element_bytes(type);
        struct slice vectors[PROGRAMS];
        for (uint32_t k = 0; k < PROGRAMS; k++) {
            for (uint32_t i = 0; i < COUNT * bytes; i++)
                data[k][i] = k && i % (2 * bytes) == bytes - 1 ? data[0][i] : (uint8_t)draw(&seed);
            vectors[k] = (struct slice){data[k], (size_t)COUNT * bytes};
        }
        for (uint32_t op = EXCHANGE_SUM; op <= EXCHANGE_MEAN; op++)
            compare_trees(&(struct all_reduce){type, op, EXCHANGE_EXACT | EXCHANGE_NAN, PROGRAMS, COUNT}, vectors);
    }
}

// Numbers around one exponent, which may be the lowest or the highest, with zeros, opposites, and a few of any bits.
static void draw_near_floats(uint8_t data[PROGRAMS][4 * COUNT], size_t bytes, uint64_t *seed)
{
    static const uint32_t exponents[] = {0, 1, 20, 120, 251};
    const uint32_t exponent = exponents[draw(seed) % 5];
    for (size_t i = 0; i < COUNT; i++)
        for (uint32_t k = 0, bits = 0; k < PROGRAMS; k++) {
            const uint32_t any = (uint32_t)draw(seed), kind = (uint32_t)draw(seed) % 600;
            bits = kind < 100 ? bits ^ 0x80000000 : (any & 0x81ffffff) + (exponent << 23);
            if (kind > 500) bits &= 0x80000000;
            if (kind < 2) bits = kind ? any : any | 0x7f800000;
            memcpy(data[k] + i * bytes, (uint8_t *)&bits + 4 - bytes, bytes);
        }
}

// A sum of one element never takes the way of exchange_vectors.h.
static void vectors_give_the_bits_of_single_elements(void **state)
{
    static uint8_t data[PROGRAMS][4 * COUNT], together[4 * COUNT], single[4 * COUNT];
    uint64_t seed = 2;
    for (uint32_t turn = 0; turn < 240; turn++) {
        const uint32_t count = 2 + turn / 4 % (PROGRAMS - 1);
        const struct all_reduce x = {EXCHANGE_BF16 + turn % 2, EXCHANGE_SUM + turn / 2 % 2, .count = COUNT};
        const size_t bytes = exchange_element_bytes(x.type);
        struct slice inputs[PROGRAMS];
        draw_near_floats(data, bytes, &seed);
        for (size_t i = 0; i < COUNT; i++) {
            for (uint32_t k = 0; k < count; k++) inputs[k] = (struct slice){data[k] + i * bytes, bytes};
            assert_int_equal(exchange_exact_round(&x, inputs, count, 1, count, single + i * bytes), CORE_ERR_OK);
        }
        for (uint32_t k = 0; k < PROGRAMS; k++) inputs[k] = (struct slice){data[k], COUNT * bytes};
        assert_int_equal(exchange_exact_round(&x, inputs, count, COUNT, count, together), CORE_ERR_OK);
        assert_memory_equal(together, single, COUNT * bytes);
        if (count == PROGRAMS) compare_trees(&x, inputs);
    }
}

static void the_least_number_survives_the_largest(void **state)
{
    const struct all_reduce x = {EXCHANGE_F64, EXCHANGE_SUM, EXCHANGE_EXACT, 5, 2};
    const double rows[5][2] = {{DBL_MAX, 1}, {DBL_MAX, 0x1p-53}, {0x1p-1074, 0x1p-1074}, {-DBL_MAX, 0}, {-DBL_MAX, 0}};
    const double wanted[2] = {0x1p-1074, 1 + 0x1p-52};  // the least number breaks the tie
    struct slice inputs[5];
    double got[2];
    (void)state;
    for (uint32_t k = 0; k < 5; k++) inputs[k] = (struct slice){(const uint8_t *)rows[k], sizeof rows[k]};
    inputs[2] = partial_sum(&x, inputs, 3);
    assert_int_equal(exchange_exact_round(&x, inputs + 2, 3, 2, 5, (uint8_t *)got), CORE_ERR_OK);
    assert_memory_equal(got, wanted, sizeof got);
    free((void *)inputs[2].data);

    struct exchange_terms terms = {.limit = TERM_BYTES};
    uint8_t heads[32];
    assert_int_equal(exchange_exact_add(&x, inputs, 2, 2, heads, &terms), CORE_ERR_LIMIT);
    free(terms.data);
}

static void a_mean_is_finite_where_its_sum_is_not(void **state)
{
    const double wide[2] = {1e308, -DBL_MAX};
    const float narrow[2] = {3e38f, -FLT_MAX};
    const uint16_t halves[2] = {0x7bff, 0xfbff}, brains[2] = {0x7f7f, 0xff7f};  // the largest f16 and bf16
    const void *const vectors[] = {
        [EXCHANGE_F16] = halves, [EXCHANGE_BF16] = brains, [EXCHANGE_F32] = narrow, [EXCHANGE_F64] = wide};
    (void)state;
    for (uint32_t type = EXCHANGE_F16; type <= EXCHANGE_F64; type++) {
        for (uint32_t programs = 2; programs <= 3; programs++) {
            const struct all_reduce x = {type, EXCHANGE_MEAN, EXCHANGE_EXACT, programs, 2};
            const struct slice one = {vectors[type], 2 * (size_t)exchange_element_bytes(type)};
            uint8_t got[sizeof wide];
            assert_int_equal(exchange_exact_round(&x, (struct slice[]){one, one, one}, programs, 2, programs, got),
                             CORE_ERR_OK);
            assert_memory_equal(got, one.data, one.size);
        }
    }
}

static void false_partial_sums_are_refused(void **state)
{
    const struct all_reduce x = {EXCHANGE_F32, EXCHANGE_SUM, EXCHANGE_EXACT, 1, 2};
    static const struct {
        uint8_t element[2], limb[2];
        size_t size;
        enum core_err err;
    } cases[] = {
        {{0, 1}, {66, 0}, 34, CORE_ERR_OK},        {{1, 0}, {0, 0}, 34, CORE_ERR_MALFORMED},
        {{0, 0}, {3, 3}, 34, CORE_ERR_MALFORMED},  {{0, 2}, {0, 0}, 34, CORE_ERR_MALFORMED},
        {{0, 1}, {0, 67}, 34, CORE_ERR_MALFORMED}, {{0, 1}, {0, 0}, 33, CORE_ERR_MALFORMED},
        {{0, 1}, {0, 0}, 7, CORE_ERR_MALFORMED},
    };
    (void)state;
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        uint8_t sum[16 + 2 * TERM_BYTES] = {0}, out[8];
        for (uint32_t k = 0; k < 2; k++) {
            uint8_t *term = sum + 16 + k * TERM_BYTES;
            term[0] = cases[i].element[k];
            term[4] = cases[i].limb[k];
            term[8] = 0x80;
        }
        assert_int_equal(exchange_exact_round(&x, &(struct slice){sum, cases[i].size}, 1, 2, 1, out), cases[i].err);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(every_tree_gives_the_same_bits),
        cmocka_unit_test(vectors_give_the_bits_of_single_elements),
        cmocka_unit_test(the_least_number_survives_the_largest),
        cmocka_unit_test(a_mean_is_finite_where_its_sum_is_not),
        cmocka_unit_test(false_partial_sums_are_refused),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
