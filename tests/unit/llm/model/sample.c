// Tokens drawn from likelihoods: what is kept, in which shares, and bad sampling.
#include "llm/model/answer/sample.h"

#include <math.h>

#include "unit_test.h"

#include <stdlib.h>

#include "core/philox.h"

enum { DRAWS = 20000 };

static struct sample_candidate room[300];

// How often each of `count` tokens is drawn.
static void draw(const struct sampling *s, const float *likelihoods, uint32_t count, uint32_t *times)
{
    struct rng r = rng_from(1, 2);
    for (uint32_t i = 0; i < count; i++) times[i] = 0;
    for (int i = 0; i < DRAWS; i++) times[sample_draw(s, likelihoods, count, rng_u64(&r), room)]++;
}

static void assert_share(uint32_t times, double share)
{
    const double error = 4 * sqrt(share * (1 - share) / DRAWS);
    if (fabs((double)times / DRAWS - share) > error) fail_msg("%u of %d, not %g", times, DRAWS, share);
}

static void tokens_come_as_often_as_they_are_likely(void **state)
{
    static const float likelihoods[] = {0.25f, 0, 1, 0.5f, 0.25f};
    uint32_t times[5];
    draw(&(struct sampling){1, 1, 0, 0, 0}, likelihoods, 5, times);
    assert_share(times[0], 0.125), assert_share(times[2], 0.5);
    assert_share(times[3], 0.25), assert_share(times[4], 0.125);
    assert_int_equal(times[1], 0);
}

static void top_p_keeps_the_fewest_with_its_share(void **state)
{
    static const float likelihoods[] = {0.25f, 0, 1, 0.5f, 0.25f};
    uint32_t times[5];
    draw(&(struct sampling){1, 0.75f, 0, 0, 0}, likelihoods, 5, times);
    assert_share(times[2], 2.0 / 3), assert_share(times[3], 1.0 / 3);
    draw(&(struct sampling){1, 0.8f, 0, 0, 0}, likelihoods, 5, times);  // of equals the lower
    assert_share(times[0], 1.0 / 7);
    assert_int_equal(times[4], 0);
    draw(&(struct sampling){1, 1e-9f, 0, 0, 0}, likelihoods, 5, times);
    assert_int_equal(times[2], DRAWS);
}

// The plain way: sort everything, add up, cut.
static void top_p_is_that_of_a_whole_sort(void **state)
{
    float likelihoods[300];
    struct rng r = rng_from(3, 4);
    for (int i = 0; i < 300; i++) likelihoods[i] = expf(-(float)rng_below(&r, 1000) / 90.0f);
    likelihoods[77] = 1;
    uint32_t order[300], times[300];
    for (uint32_t i = 0; i < 300; i++) {
        uint32_t at = i;
        for (; at && likelihoods[order[at - 1]] < likelihoods[i]; at--) order[at] = order[at - 1];
        order[at] = i;
    }
    double total = 0, sum = 0;
    for (int i = 0; i < 300; i++) total += (double)likelihoods[i];
    draw(&(struct sampling){1, 0.9f, 0, 0, 0}, likelihoods, 300, times);
    for (int i = 0; i < 300; i++) {
        if (sum > 0.9001 * total) assert_int_equal(times[order[i]], 0);
        if (sum < 0.85 * total) assert_true(times[order[i]] > 0);
        sum += (double)likelihoods[order[i]];
    }
}

static void min_p_leaves_out_what_is_far_from_the_likeliest(void **state)
{
    static const float likelihoods[] = {0.25f, 0.1f, 1, 0.5f, 0.25f};
    uint32_t times[5];
    draw(&(struct sampling){1, 1, 0.3f, 0, 0}, likelihoods, 5, times);
    assert_share(times[2], 2.0 / 3), assert_share(times[3], 1.0 / 3);
    draw(&(struct sampling){1, 1, 1, 0, 0}, likelihoods, 5, times);
    assert_int_equal(times[2], DRAWS);
}

// Beside a count of how many are likelier.
static void top_k_keeps_so_many(void **state)
{
    float likelihoods[300];
    struct rng r = rng_from(9, 4);
    for (int round = 0; round < 20; round++) {
        const uint32_t most = 1 + (uint32_t)rng_below(&r, 40);
        uint32_t times[300], kept = 0;
        for (int i = 0; i < 300; i++) likelihoods[i] = (float)rng_below(&r, 200) / 200;
        likelihoods[rng_below(&r, 300)] = 1;
        draw(&(struct sampling){.temperature = 1, .top_p = 1, .top_k = most}, likelihoods, 300, times);
        for (int i = 0; i < 300; i++) {
            uint32_t before = 0;  // likelier ones, and equals with a lower number
            for (int k = 0; k < 300; k++)
                before += likelihoods[k] > likelihoods[i] || (likelihoods[k] == likelihoods[i] && k < i);
            assert_true((times[i] > 0) == (before < most));
            kept += times[i] > 0;
        }
        assert_int_equal(kept, most);
    }
    // Half of what is left is the likeliest, of the four that there were, a third.
    static const float some[] = {0.5f, 0.5f, 1, 0.4f};
    uint32_t times[4];
    draw(&(struct sampling){.temperature = 1, .top_p = 0.5f, .top_k = 3}, some, 4, times);
    assert_int_equal(times[2], DRAWS);
    draw(&(struct sampling){.temperature = 1, .top_p = 1, .min_p = 0.9f, .top_k = 3}, some, 4, times);
    assert_int_equal(times[2], DRAWS);
}

static void the_likeliest_is_the_lowest_of_equals(void **state)
{
    float logits[] = {-3, 2, 1, 2};
    uint32_t token;
    assert_int_equal(sample_likeliest(logits, 4, &token), CORE_ERR_OK);
    assert_int_equal(token, 1);
    logits[2] = NAN;
    assert_int_equal(sample_likeliest(logits, 4, &token), CORE_ERR_NON_FINITE);
    logits[2] = -INFINITY;
    assert_int_equal(sample_likeliest(logits, 4, &token), CORE_ERR_NON_FINITE);
}

// One after the other, over more tokens than are passed at a time.
static void many_tokens_are_looked_at_as_few_are(void **state)
{
    static float likelihoods[5003];
    struct rng r = rng_from(5, 6);
    for (int round = 0; round < 300; round++) {
        const uint32_t count = 1 + (uint32_t)rng_below(&r, 5003);
        uint32_t best = 0, expected = 0, token;
        uint64_t total = 0;
        for (uint32_t i = 0; i < count; i++) {
            likelihoods[i] = rng_below(&r, 3) ? 0 : (float)rng_below(&r, 50) / 49.0f;
            if (likelihoods[i] > likelihoods[best]) best = i;
        }
        assert_int_equal(sample_likeliest(likelihoods, count, &token), CORE_ERR_OK);
        assert_int_equal(token, best);
        likelihoods[best] = 1;
        for (uint32_t i = 0; i < count; i++) total += (uint64_t)(likelihoods[i] * 0x1p44f);
        const uint64_t random = rng_u64(&r);
        uint64_t point = (uint64_t)(((unsigned __int128)random * total) >> 64);
        while (point >= (uint64_t)(likelihoods[expected] * 0x1p44f))
            point -= (uint64_t)(likelihoods[expected++] * 0x1p44f);
        assert_int_equal(sample_draw(&(struct sampling){1, 1, 0, 0, 0}, likelihoods, count, random, NULL), expected);
    }
}

static void impossible_sampling_is_refused(void **state)
{
    static const struct sampling bad[] = {{-1, 1, 0, 0, 0},    {NAN, 1, 0, 0, 0},  {INFINITY, 1, 0, 0, 0},
                                          {1, 0, 0, 0, 0},     {1, 1.5f, 0, 0, 0}, {1, NAN, 0, 0, 0},
                                          {1, 1, -0.1f, 0, 0}, {1, 1, 2, 0, 0},    {1, 1, NAN, 0, 0}};
    for (size_t i = 0; i < sizeof bad / sizeof *bad; i++) assert_int_equal(sampling_check(&bad[i]), CORE_ERR_USAGE);
    assert_int_equal(sampling_check(&(struct sampling){0, 1, 0, 0, 0}), CORE_ERR_OK);
    assert_int_equal(sampling_check(&(struct sampling){1.5f, 0.9f, 0.05f, 7, 0}), CORE_ERR_OK);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(tokens_come_as_often_as_they_are_likely),
        cmocka_unit_test(top_p_keeps_the_fewest_with_its_share),
        cmocka_unit_test(top_p_is_that_of_a_whole_sort),
        cmocka_unit_test(min_p_leaves_out_what_is_far_from_the_likeliest),
        cmocka_unit_test(top_k_keeps_so_many),
        cmocka_unit_test(the_likeliest_is_the_lowest_of_equals),
        cmocka_unit_test(many_tokens_are_looked_at_as_few_are),
        cmocka_unit_test(impossible_sampling_is_refused),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
