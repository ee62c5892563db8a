// Exact sums against a naive twin, which adds each double bit by bit: in 128 bits and in the long accumulator, from
// doubles, from written numbers and from written sums.
#include "gossip/reduce/exact.h"

#include <math.h>
#include <string.h>

#include "core/philox.h"
#include "unit_test.h"

enum { TERMS = 40 };

static void add_naively(uint64_t words[EXACT_WORDS], double x)
{
    int exponent;
    const uint64_t m = (uint64_t)ldexp(fabs(frexp(x, &exponent)), 53);
    for (int bit = 0; bit < 53; bit++) {
        if (!(m >> bit & 1)) continue;
        // Flips bits upwards until the carry, or the borrow, is taken.
        for (int at = exponent - 53 + bit + 1074; at < 64 * EXACT_WORDS; at++) {
            words[at / 64] ^= UINT64_C(1) << at % 64;
            if ((words[at / 64] >> at % 64 & 1) == (x > 0)) break;
        }
    }
}

// A double with 1 to 53 digits, whose exponent lies up to `spread` below `top`.
static double random_double(struct rng *rng, int top, uint32_t spread)
{
    const double digits = (double)(rng_u64(rng) >> (11 + rng_below(rng, 53)));
    return ldexp(rng_below(rng, 2) ? digits : -digits, top - 53 - (int)rng_below(rng, spread));
}

// Adds `x` by way of its bytes, which end where the buffer does, or long before.
static void add_written(struct exact *sum, const struct exact *x, bool tight)
{
    uint8_t bytes[EXACT_SIZE_MAX + 32] = {0};
    struct writer w = writer_over(bytes, tight ? exact_size_most(x) : sizeof bytes);
    exact_write(&w, x);
    struct reader r = reader_over(bytes, tight ? w.size : sizeof bytes), checked = r;
    exact_skip(&checked, false);
    assert_false(w.overflowed || checked.failed);
    assert_int_equal(exact_add(sum, 1, &r), CORE_ERR_OK);
    assert_int_equal(r.at, w.size);
}

static void expect_bytes(struct exact *sum, const uint64_t words[EXACT_WORDS])
{
    uint8_t got[EXACT_SIZE_MAX], expected[EXACT_SIZE_MAX];
    struct writer a = writer_over(got, sizeof got), b = writer_over(expected, sizeof expected);
    exact_write(&a, sum);
    exact_write_words(&b, words, true);
    assert_int_equal(a.size, b.size);
    assert_memory_equal(got, expected, a.size);
    exact_free(sum);
}

static void sums_equal_the_naive_ones(void **state)
{
    static const uint32_t spreads[] = {1, 20, 70, 140, 2100};
    struct rng rng = rng_from(1, 1);
    for (uint32_t trial = 0; trial < 3000; trial++) {
        const int top = trial % 7 ? 1024 - (int)rng_below(&rng, 2100) : 1024;
        uint64_t words[EXACT_WORDS] = {0};
        struct exact direct = {0}, written = {0}, partial = {0}, of_partials = {0};
        for (uint32_t i = 1; i <= TERMS; i++) {
            const double x = random_double(&rng, top, spreads[trial % 5]);
            const struct exact single = exact_of_double(x);
            add_naively(words, x);
            assert_int_equal(exact_add_doubles(&direct, 1, (const uint8_t *)&x), CORE_ERR_OK);
            add_written(&written, &single, i % 2);
            add_written(&partial, &single, false);
            if (i % 5) continue;
            add_written(&of_partials, &partial, i % 2);
            exact_free(&partial);
        }
        expect_bytes(&direct, words);
        expect_bytes(&written, words);
        expect_bytes(&of_partials, words);
    }
}

// The processor rounds the sum of two doubles correctly, too.
static void a_sum_of_two_rounds_as_the_processors(void **state)
{
    struct rng rng = rng_from(2, 1);
    for (uint32_t trial = 0; trial < 100000; trial++) {
        const int top = trial % 3 ? 1024 - (int)rng_below(&rng, 2100) : trial % 2 ? 1024 : -1000;
        const double two[2] = {random_double(&rng, top, 2), random_double(&rng, top, 150)};
        struct exact sum = {0};
        uint8_t bytes[EXACT_SIZE_MAX];
        for (int i = 0; i < 2; i++) assert_int_equal(exact_add_doubles(&sum, 1, (const uint8_t *)&two[i]), CORE_ERR_OK);
        struct writer w = writer_over(bytes, sizeof bytes);
        exact_write(&w, &sum);
        struct reader r = reader_over(bytes, sizeof bytes);
        assert_true(exact_read_double(&r) == two[0] + two[1]);
        exact_free(&sum);
    }
    assert_int_equal(exact_add_doubles(&(struct exact){0}, 1, (const uint8_t *)&(double){NAN}), CORE_ERR_NON_FINITE);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(sums_equal_the_naive_ones),
        cmocka_unit_test(a_sum_of_two_rounds_as_the_processors),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
