// A public run's outer step beside a naive twin of its specification, with wrong updates and hostile steps.
#include "llm/record/public_step.h"

#include <string.h>

#include "unit_test.h"

#include <math.h>
#include <stdlib.h>

#include "core/philox.h"
#include "llm/model/outer.h"
#include "unit/llm/model/tiny_bytes.h"
#include "unit/llm/record/tiny_public.h"

enum { UNITS_AT = 1, TENSORS_AT = 2, SCALES_AT = 6, FIRST_EXPONENT = -10 };

struct fixture {
    struct run_spec training;
    struct public_model model;
    float *params, *momentum;
    int8_t *updates[PUBLIC_UNITS_MAX];
    uint8_t *step;  // with a byte to spare
    size_t size;
};

static struct fixture *fixture_open(const struct model_config *config)
{
    struct fixture *f = calloc(1, sizeof *f);
    f->training = tiny_public(config).training;
    f->params = calloc(f->training.elements, sizeof(float));
    f->momentum = calloc(f->training.elements, sizeof(float));
    for (uint32_t u = 0; u < PUBLIC_UNITS_MAX; u++) f->updates[u] = calloc(f->training.elements, 1);
    f->size = public_step_size(&f->training);
    f->step = calloc(f->size + 1, 1);
    memset(f->model.exponents, FIRST_EXPONENT, f->training.tensors);
    return f;
}

static void fixture_close(struct fixture *f)
{
    for (uint32_t u = 0; u < PUBLIC_UNITS_MAX; u++) free(f->updates[u]);
    free(f->step);
    free(f->momentum);
    free(f->params);
    free(f);
}

// Each tensor of each update gets a range of its own. The padding gets a value that no element may have.
static void draw_updates(struct fixture *f, uint32_t units, uint64_t seed)
{
    struct rng rng = rng_from(seed, units);
    for (uint32_t u = 0; u < units; u++) {
        memset(f->updates[u], INT8_MIN, f->training.elements);
        for (uint32_t t = 0; t < f->training.tensors; t++) {
            const struct tensor tensor = tensors_at(spec_model(&f->training), t);
            const int reach = (int)(rng_u64(&rng) % (128u >> t % 8));
            for (uint64_t i = 0; i < tensor.count; i++)
                f->updates[u][tensor.offset + i] = (int8_t)((int)(rng_u64(&rng) % (uint64_t)(2 * reach + 1)) - reach);
        }
    }
}

static void fill_updates(struct fixture *f, uint32_t units, int value)
{
    for (uint32_t u = 0; u < units; u++) memset(f->updates[u], value, f->training.elements);
}

static void make_step(struct fixture *f, uint32_t units)
{
    struct public_sum sum;
    assert_int_equal(public_sum_open(&sum, &f->training), CORE_ERR_OK);
    for (uint32_t u = 0; u < units; u++) assert_int_equal(public_sum_add(&sum, f->updates[u]), CORE_ERR_OK);
    public_step_make(&sum, f->step);
    public_sum_close(&sum);
}

static enum core_err apply_step(struct fixture *f, size_t size)
{
    return public_step_apply(&f->training, (struct slice){f->step, size}, &f->model, f->params, f->momentum, NULL);
}

static void take_round(struct fixture *f, uint32_t units)
{
    make_step(f, units);
    assert_int_equal(apply_step(f, f->size), CORE_ERR_OK);
}

// ---- the twin ----

static double twin_sum(const struct fixture *f, uint32_t units, uint64_t at)
{
    double sum = 0;
    for (uint32_t u = 0; u < units; u++) sum += f->updates[u][at];
    return sum;
}

static int twin_shift(const struct fixture *f, uint32_t units, const struct tensor *t)
{
    int shift = 0;
    for (uint64_t i = 0; i < t->count; i++)
        while (fabs(twin_sum(f, units, t->offset + i)) > ldexp(127, shift)) shift++;
    return shift;
}

// The least value that more than half of the updates stay within.
static int twin_peak(const struct fixture *f, uint32_t units, const struct tensor *t)
{
    uint32_t with_peak[128] = {0};
    for (uint32_t u = 0; u < units; u++) {
        int peak = 0;
        for (uint64_t i = 0; i < t->count; i++) peak = (int)fmax(peak, abs(f->updates[u][t->offset + i]));
        with_peak[peak]++;
    }
    int peak = 0;
    for (uint32_t within = with_peak[0]; 2 * within <= units;) within += with_peak[++peak];
    return peak;
}

// Takes a round, and compares every byte of its step and every bit of its model with the twin's.
static void take_round_beside_twin(struct fixture *f, uint32_t units)
{
    const struct model_config *config = spec_model(&f->training);
    const size_t bytes = f->training.elements * sizeof(float);
    const struct public_model before = f->model;
    const float rate = f->training.hyper.outer_rate;
    const float mu = fminf(f->training.hyper.outer_momentum, (float)(before.trained + 1) / (float)(before.trained + 7));
    float *params = memcpy(malloc(bytes), f->params, bytes), *momentum = memcpy(malloc(bytes), f->momentum, bytes);
    take_round(f, units);
    const uint8_t head[] = {1, (uint8_t)units, (uint8_t)f->training.tensors, 0, 0, 0};
    const uint8_t *element = f->step + SCALES_AT + (size_t)2 * f->training.tensors;
    assert_memory_equal(f->step, head, sizeof head);
    for (uint32_t t = 0; t < f->training.tensors; t++) {
        const struct tensor tensor = tensors_at(config, t);
        const int shift = twin_shift(f, units, &tensor), peak = twin_peak(f, units, &tensor);
        assert_int_equal(f->step[SCALES_AT + 2 * t], shift);
        assert_int_equal(f->step[SCALES_AT + 2 * t + 1], peak);
        assert_int_equal(f->model.exponents[t], before.exponents[t] + (peak ? (int)ceil(log2(2 * peak / 127.0)) : -1));
        for (uint64_t i = tensor.offset; i < tensor.offset + tensor.count; i++) {
            const int rounded = (int)nearbyint(ldexp(twin_sum(f, units, i), -shift));
            const float mean = (float)ldexp(ldexp(rounded, shift) / (units + 1), before.exponents[t]);
            assert_int_equal((int8_t)*element++, rounded);
            momentum[i] = fmaf(mu, momentum[i], mean);
            params[i] = fmaf(-rate, fmaf(mu, momentum[i], mean), params[i]);
        }
    }
    const struct core_hash roots[] = {tensors_hash(config, params, NULL), tensors_hash(config, momentum, NULL)};
    assert_ptr_equal(element, f->step + f->size);
    assert_memory_equal(f->params, params, bytes);
    assert_memory_equal(f->momentum, momentum, bytes);
    assert_true(hash_equal(&f->model.params, &roots[0]) && hash_equal(&f->model.outer, &roots[1]));
    assert_true(f->model.trained == before.trained + 1 && f->model.units == before.units + units);
    free(momentum);
    free(params);
}

static void steps_follow_their_specification(void **state)
{
    static const uint32_t counts[] = {1, 2, 3, 64, 1, 64, 16, 63};
    struct fixture *f = fixture_open(&tiny);
    for (uint32_t round = 0; round < sizeof counts / sizeof *counts; round++) {
        memset(f->model.exponents, FIRST_EXPONENT - (int)round, f->training.tensors);
        draw_updates(f, counts[round], round);
        take_round_beside_twin(f, counts[round]);
    }
    f->model.trained = 1000;  // the momentum has warmed up
    // The largest sums need the largest shift.
    for (uint32_t units = 61; units <= PUBLIC_UNITS_MAX; units++) {
        fill_updates(f, units, units % 2 ? 127 : -127);
        take_round_beside_twin(f, units);
    }
    fixture_close(f);
}

static void a_large_tensor_is_applied_in_blocks(void **state)
{
    struct model_config wide = tiny;
    wide.layers = 1;
    wide.inner = 1401;  // 67,248 elements for gate and up
    struct fixture *f = fixture_open(&wide);
    draw_updates(f, 3, 1);
    take_round_beside_twin(f, 3);
    fixture_close(f);
}

// A tie away from zero, for one, would lengthen every step.
static void rounding_has_no_bias(void **state)
{
    enum { UNITS = 4, SUMS = 496 };
    struct fixture *f = fixture_open(&tiny);
    const int8_t *elements = (const int8_t *)f->step + SCALES_AT + (size_t)2 * f->training.tensors;
    int error = 0;
    for (int sum = 0; sum < SUMS; sum++)
        for (int u = 0; u < UNITS; u++) f->updates[u][sum] = (int8_t)((sum + u) / UNITS);
    make_step(f, UNITS);
    for (int sum = 0; sum < SUMS; sum++) error += UNITS * elements[sum] - sum;
    assert_int_equal(error, 0);
    fixture_close(f);
}

static void neither_order_nor_a_refused_update_changes_a_step(void **state)
{
    enum { UNITS = 9 };
    struct fixture *f = fixture_open(&tiny);
    const struct tensor last = tensors_at(&tiny, tensors_count(&tiny) - 1);
    uint8_t *again = malloc(f->size);
    struct public_sum sum;
    draw_updates(f, UNITS + 1, 5);
    f->updates[UNITS][last.offset + last.count - 1] = INT8_MIN;
    make_step(f, UNITS);
    assert_int_equal(public_sum_open(&sum, &f->training), CORE_ERR_OK);
    for (uint32_t u = 0; u < UNITS; u++) {
        assert_int_equal(public_sum_add(&sum, f->updates[UNITS]), CORE_ERR_MALFORMED);
        assert_int_equal(public_sum_add(&sum, f->updates[(4 * u + 2) % UNITS]), CORE_ERR_OK);
    }
    public_step_make(&sum, again);
    assert_memory_equal(again, f->step, f->size);
    public_sum_close(&sum);
    free(again);
    fixture_close(f);
}

static void an_update_keeps_to_the_bits_of_its_run(void **state)
{
    struct fixture *f = fixture_open(&tiny);
    struct public_sum sum;
    f->training.hyper.bits = 4;
    assert_int_equal(public_sum_open(&sum, &f->training), CORE_ERR_OK);
    for (int value = -9; value <= 9; value++) {
        f->updates[0][100] = (int8_t)value;
        assert_int_equal(public_update_in_range(&f->training, f->updates[0], 101), abs(value) <= 7);
        assert_int_equal(public_sum_add(&sum, f->updates[0]), abs(value) <= 7 ? CORE_ERR_OK : CORE_ERR_MALFORMED);
    }
    public_sum_close(&sum);
    // 21 updates at the limit sum to 147, which rounds to 148.
    fill_updates(f, 21, 7);
    take_round(f, 21);
    fixture_close(f);
}

static void scales_fit_single_updates_whatever_a_minority_sends(void **state)
{
    struct fixture *f = fixture_open(&tiny);
    // These fill between a quarter and half of the range, as they should, and their mean is almost nothing.
    for (uint32_t u = 0; u < PUBLIC_UNITS_MAX; u++) memset(f->updates[u], u % 2 ? 50 : -50, f->training.elements);
    for (int wrong = 0; wrong <= 127; wrong += 127) {
        fill_updates(f, 31, wrong);
        take_round(f, PUBLIC_UNITS_MAX);
        assert_int_equal(f->model.exponents[0], FIRST_EXPONENT);
    }
    // A wrong unit alone doubles the range, and the next right one takes that back.
    take_round(f, 1);
    assert_int_equal(f->model.exponents[0], FIRST_EXPONENT + 1);
    fill_updates(f, 1, 25);
    take_round(f, 1);
    assert_int_equal(f->model.exponents[0], FIRST_EXPONENT);
    fixture_close(f);
}

static void a_run_without_momentum_needs_no_vector_for_it(void **state)
{
    struct fixture *f = fixture_open(&tiny);
    const struct core_hash nothing = hash_bytes(NULL, 0);
    f->training.hyper.outer_rate = 1;
    f->training.hyper.outer_momentum = 0;
    free(f->momentum);
    f->momentum = NULL;
    fill_updates(f, 3, 16);
    take_round(f, 3);
    assert_true(f->params[0] == -12.0f / 1024 && hash_equal(&f->model.outer, &nothing));
    fixture_close(f);
}

static void a_hostile_step_changes_nothing(void **state)
{
    struct fixture *f = fixture_open(&tiny);
    const size_t last_scale = SCALES_AT + (size_t)2 * (f->training.tensors - 1);
    const struct core_hash zeros = tensors_hash(&tiny, f->params, NULL);
    const struct {
        size_t at;
        uint8_t value;
    } lies[] = {{UNITS_AT, 0},       {UNITS_AT, 65},     {UNITS_AT, 1},     {TENSORS_AT, 1},
                {TENSORS_AT + 3, 1}, {last_scale, 1},    {last_scale, 200}, {last_scale + 1, 8},
                {f->size - 1, 15},   {f->size - 1, 241}, {f->size - 1, 128}};
    f->training.hyper.bits = 4;
    fill_updates(f, 2, 7);
    for (size_t i = 0; i < sizeof lies / sizeof *lies; i++) {
        make_step(f, 2);
        f->step[lies[i].at] = lies[i].value;
        assert_int_equal(apply_step(f, f->size), CORE_ERR_MALFORMED);
    }
    f->training.hyper.bits = 8;
    assert_int_equal(apply_step(f, f->size), CORE_ERR_MALFORMED);  // -128, although two updates can sum to it
    make_step(f, 2);
    assert_int_equal(apply_step(f, f->size + 1), CORE_ERR_MALFORMED);
    assert_int_equal(apply_step(f, f->size - 1), CORE_ERR_TRUNCATED);
    assert_int_equal(apply_step(f, 0), CORE_ERR_TRUNCATED);
    f->step[0] = 2;
    assert_int_equal(apply_step(f, f->size), CORE_ERR_UNKNOWN_VERSION);
    const struct core_hash params = tensors_hash(&tiny, f->params, NULL);
    const struct core_hash momentum = tensors_hash(&tiny, f->momentum, NULL);
    assert_true(hash_equal(&params, &zeros) && hash_equal(&momentum, &zeros));
    assert_true(f->model.trained == 0 && f->model.exponents[0] == FIRST_EXPONENT);
    fixture_close(f);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(steps_follow_their_specification),
        cmocka_unit_test(a_large_tensor_is_applied_in_blocks),
        cmocka_unit_test(rounding_has_no_bias),
        cmocka_unit_test(neither_order_nor_a_refused_update_changes_a_step),
        cmocka_unit_test(an_update_keeps_to_the_bits_of_its_run),
        cmocka_unit_test(scales_fit_single_updates_whatever_a_minority_sends),
        cmocka_unit_test(a_run_without_momentum_needs_no_vector_for_it),
        cmocka_unit_test(a_hostile_step_changes_nothing),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
