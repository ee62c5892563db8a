// Values of Python's steps: exact totals in any order, and refusals of what a worker must not send.
#include <math.h>
#include <stdlib.h>
#include <string.h>

#include "node/steps/python.h"
#include "unit_test.h"

enum { ROOM = 256 };

// One call's value, a single block without a key, by the table in node/steps/python.h.
static void write_value(struct writer *w, uint32_t place, enum python_block shape, char type, const void *numbers,
                        uint32_t count)
{
    write_u32(w, place);
    write_u32(w, 1);
    write_u8(w, (uint8_t)shape);
    write_u8(w, false);
    write_u32(w, count);
    write_u32(w, 0);
    write_u8(w, (uint8_t)type);
    write_bytes(w, numbers, 8 * (size_t)count);
    assert_false(w->overflowed);
}

struct total {
    uint8_t bytes[ROOM], type;
    uint32_t count;
    struct reader numbers;
};

static enum core_err add_up(struct slice values, enum aggregate_op op, uint32_t best, struct total *out)
{
    struct aggregate sum;
    struct slice aggregate, total;
    aggregate_open(&sum, 1);
    const enum core_err err = python_values_add(&sum, values, op, best);
    assert_int_equal(aggregate_take(&sum, &aggregate), CORE_ERR_OK);
    if (!err) {
        assert_int_equal(python_total_make(aggregate, &total), CORE_ERR_OK);
        assert_true(total.size <= ROOM);
        memcpy(out->bytes, total.data, total.size);
        out->numbers = reader_over(out->bytes, total.size);
        out->numbers.at = 2;
        out->count = read_u32(&out->numbers);
        out->numbers.at += 8;  // no key, and the first call that has the field
        out->type = read_u8(&out->numbers);
        free((void *)(uintptr_t)total.data);
    }
    free((void *)(uintptr_t)aggregate.data);
    return err;
}

static struct slice written(const struct writer *w)
{
    return (struct slice){w->data, w->size};
}

static double next_double(struct total *t)
{
    const uint64_t bits = read_u64(&t->numbers);
    double x;
    memcpy(&x, &bits, sizeof x);
    return x;
}

// Doubles alone give 0 for two of these three orders.
static void a_sum_is_exact_in_any_order(void **state)
{
    static const double terms[] = {1e100, 1, -1e100};
    for (enum python_block shape = PYTHON_NUMBER; shape <= PYTHON_LIST; shape += PYTHON_LIST - PYTHON_NUMBER) {
        for (uint32_t first = 0; first < 3; first++) {
            uint8_t bytes[ROOM];
            struct writer w = writer_over(bytes, sizeof bytes);
            struct total t;
            for (uint32_t i = 0; i < 3; i++) write_value(&w, i, shape, 'd', &terms[(first + i) % 3], 1);
            assert_int_equal(add_up(written(&w), AGGREGATE_SUM, 0, &t), CORE_ERR_OK);
            assert_int_equal(t.type, 'd');
            assert_true(t.count == 1 && next_double(&t) == 1);
        }
    }
}

static void integers_beyond_64_bits_come_as_text(void **state)
{
    static const char twice[] = "36893488147419103230";  // 2^65 - 2
    const uint64_t most = UINT64_MAX;
    uint8_t bytes[ROOM];
    struct writer w = writer_over(bytes, sizeof bytes);
    struct total t;
    for (uint32_t i = 0; i < 2; i++) write_value(&w, i, PYTHON_NUMBER, 'Q', &most, 1);
    assert_int_equal(add_up(written(&w), AGGREGATE_SUM, 0, &t), CORE_ERR_OK);
    assert_int_equal(t.type, 't');
    const struct slice text = read_slice(&t.numbers, ROOM);
    assert_int_equal(text.size, strlen(twice));
    assert_memory_equal(text.data, twice, text.size);
}

static void a_mean_of_integers_is_a_double(void **state)
{
    static const int64_t rows[2][2] = {{1, -7}, {2, 3}};
    uint8_t bytes[ROOM];
    struct writer w = writer_over(bytes, sizeof bytes);
    struct total t;
    for (uint32_t i = 0; i < 2; i++) write_value(&w, i, PYTHON_LIST, 'q', rows[i], 2);
    assert_int_equal(add_up(written(&w), AGGREGATE_MEAN, 0, &t), CORE_ERR_OK);
    assert_int_equal(t.type, 'd');
    assert_true(next_double(&t) == 1.5);
    assert_true(next_double(&t) == -2);
}

static void a_ranking_names_the_calls(void **state)
{
    static const int64_t scores[] = {5, 9, -1, 7};
    uint8_t bytes[ROOM];
    struct writer w = writer_over(bytes, sizeof bytes);
    struct total t;
    for (uint32_t i = 0; i < 4; i++) write_value(&w, 10 + i, PYTHON_NUMBER, 'q', &scores[i], 1);
    assert_int_equal(add_up(written(&w), AGGREGATE_TOP, 2, &t), CORE_ERR_OK);
    assert_int_equal(t.count, 2);
    assert_int_equal(read_u64(&t.numbers), 9);
    assert_int_equal(read_u64(&t.numbers), 7);
    assert_int_equal(read_u32(&t.numbers), 11);
    assert_int_equal(read_u32(&t.numbers), 13);
}

static void invalid_values_are_refused(void **state)
{
    const double pair[] = {1, 2}, not_a_number = NAN;
    uint8_t bytes[ROOM];
    struct writer w = writer_over(bytes, sizeof bytes);
    struct total t;
    write_value(&w, 0, PYTHON_LIST, 'd', pair, 2);
    for (size_t size = 1; size < w.size; size++)
        assert_int_equal(add_up((struct slice){bytes, size}, AGGREGATE_SUM, 0, &t), CORE_ERR_MALFORMED);
    w.size = 0;
    write_value(&w, 0, PYTHON_NUMBER, 'd', &not_a_number, 1);
    assert_int_equal(add_up(written(&w), AGGREGATE_MAX, 0, &t), CORE_ERR_MALFORMED);
    w.size = 0;
    write_value(&w, 0, PYTHON_NUMBER, 'x', pair, 1);
    assert_int_equal(add_up(written(&w), AGGREGATE_SUM, 0, &t), CORE_ERR_MALFORMED);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_sum_is_exact_in_any_order),    cmocka_unit_test(integers_beyond_64_bits_come_as_text),
        cmocka_unit_test(a_mean_of_integers_is_a_double), cmocka_unit_test(a_ranking_names_the_calls),
        cmocka_unit_test(invalid_values_are_refused),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
