// Running sums, against the exact sums of gossip/reduce, which have another method.
#include "hip/arrays/cores/running_sums.h"

#include <float.h>
#include <math.h>
#include <string.h>

#include "core/philox.h"
#include "gossip/reduce/exact.h"
#include "unit_test.h"

enum { ELEMENTS = 3000, TERMS = 40 };

static struct rng rng;

// With few bits, so that ties are usual.
static double random_term(int range)
{
    const double digits = (double)(rng_below(&rng, 2) ? rng_below(&rng, 4) : rng_below(&rng, UINT64_C(1) << 53));
    return ldexp(rng_below(&rng, 2) ? digits : -digits, (int)rng_below(&rng, (uint64_t)range) - range / 2 - 53);
}

static double exact_sum(const double *terms, uint32_t count)
{
    uint8_t bytes[EXACT_SIZE_MAX + 16];
    struct exact sum = {0};
    struct writer w = writer_over(bytes, sizeof bytes);
    for (uint32_t k = 0; k < count; k++) assert_int_equal(exact_add_doubles(&sum, 1, (const uint8_t *)&terms[k]), 0);
    exact_write(&w, &sum);
    exact_free(&sum);
    struct reader r = reader_over(bytes, w.size);
    return exact_read_double(&r);
}

static void each_element_has_its_exact_total(void **state)
{
    static double terms[2][ELEMENTS][TERMS], doubles[ELEMENTS];
    static float floats[ELEMENTS];
    struct running_sums s = {0};
    for (int k = 0; k < TERMS; k++) {
        for (int i = 0; i < ELEMENTS; i++) {
            const bool cancels = k >= TERMS / 2 && k < TERMS - 2 && i % 2;
            terms[0][i][k] = cancels ? -terms[0][i][k - TERMS / 2] : (float)random_term(1 + i % 200);
            terms[1][i][k] = cancels ? -terms[1][i][k - TERMS / 2] : random_term(1 + i % 3 * 60 + i % 7 / 6 * 1800);
            assert_true(running_sums_add(&s, &floats[i], terms[0][i][k], sizeof *floats, 0));
            assert_true(running_sums_add(&s, &doubles[i], terms[1][i][k], sizeof *doubles, 0));
            if (k % 13) continue;
            assert_true(floats[i] == (float)exact_sum(terms[0][i], k + 1));
            assert_true(doubles[i] == exact_sum(terms[1][i], k + 1));
        }
    }
    running_sums_close(&s);
}

static float after(struct running_sums *s, float *element, double x, uint32_t block)
{
    assert_true(running_sums_add(s, element, x, sizeof *element, block));
    return *element;
}

// 2^24 + 1 is no float, so each of these additions of 1 leaves a rest.
static void a_rest_lasts_until_a_store_or_the_end(void **state)
{
    float shared = 0x1p24f, element = 0x1p24f;
    struct running_sums s = {.image = (uintptr_t)&shared, .image_size = sizeof shared};
    assert_true(after(&s, &element, 1, 0) == 0x1p24f && after(&s, &element, -0x1p24, 1) == 1);
    element = 0x1p24f;
    (void)after(&s, &element, 1, 0);
    element = 5;
    assert_true(after(&s, &element, 1, 0) == 6);
    for (uint32_t block = 0; block < 70000; block++) assert_true(after(&s, &shared, 1, block) == 0x1p24f);
    assert_true(after(&s, &shared, 1, 69999) == 0x1p24f + 2);
    element = 0x1p24f;
    (void)after(&s, &element, 1, 0);
    running_sums_clear(&s);
    assert_true(after(&s, &element, 1, 0) == 0x1p24f);
    running_sums_close(&s);
}

static void only_infinite_terms_make_a_total_infinite(void **state)
{
    struct running_sums s = {0};
    float element = FLT_MAX;
    assert_true(isinf(after(&s, &element, FLT_MAX, 0)) && after(&s, &element, -FLT_MAX, 0) == FLT_MAX);
    assert_true(isinf(after(&s, &element, FLT_MAX, 0)) && after(&s, &element, -INFINITY, 0) == -INFINITY);
    assert_true(after(&s, &element, 1, 0) == -INFINITY && isnan(after(&s, &element, INFINITY, 0)));
    assert_true(isnan(after(&s, &element, 1, 0)) && !signbit(element));
    element = -0.0f;
    assert_true(signbit(after(&s, &element, -0.0, 0)) && !signbit(after(&s, &element, 0.0, 0)));
    running_sums_close(&s);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(each_element_has_its_exact_total),
        cmocka_unit_test(a_rest_lasts_until_a_store_or_the_end),
        cmocka_unit_test(only_infinite_terms_make_a_total_infinite),
    };
    rng = rng_from(1, 0);
    return cmocka_run_group_tests(tests, NULL, NULL);
}
