// From what programs print to the text of their total. The expected sums are worked out by hand, or by the compiler.
#include "node/task/total/part_value.h"

#include <jansson.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "core/philox.h"
#include "core/sign.h"
#include "gossip/reduce/aggregate_text.h"
#include "unit_test.h"

#define LINES(...) ((const char *const[]){__VA_ARGS__, NULL})

static struct slice slice_of(const char *text)
{
    return (struct slice){(const uint8_t *)text, strlen(text)};
}

static struct slice value_of(const char *how, uint32_t part, const char *output)
{
    struct part_value v = {.part = part};
    assert_true(aggregate_op_parse(how, &v.op, &v.best));
    assert_int_equal(part_value_of_output(&v, slice_of(output)), CORE_ERR_OK);
    return v.bytes;
}

// Frees both.
static struct slice merged(struct slice a, struct slice b)
{
    struct aggregate sum;
    struct slice out = {0};
    uint32_t parts;
    aggregate_open(&sum, 1);
    assert_true(aggregate_valid(a, &parts) && aggregate_valid(b, &parts));
    assert_true(!aggregate_add(&sum, a) && !aggregate_add(&sum, b) && !aggregate_take(&sum, &out));
    free((void *)(uintptr_t)a.data);
    free((void *)(uintptr_t)b.data);
    return out;
}

static struct aggregate_text text_of(struct slice bytes)
{
    struct aggregate_text text;
    assert_int_equal(aggregate_text_make(bytes, &(struct aggregate_text_options){.first = 1}, &text), CORE_ERR_OK);
    free((void *)(uintptr_t)bytes.data);
    return text;
}

static struct aggregate_text gives(const char *how, const char *const *outputs, const char *expected)
{
    struct slice total = value_of(how, 0, outputs[0]);
    for (uint32_t i = 1; outputs[i]; i++) total = merged(total, value_of(how, i, outputs[i]));
    const struct aggregate_text text = text_of(total);
    assert_string_equal(text.text, expected);
    free(text.text);
    return text;
}

static void floats_are_rounded_once(void **state)
{
    gives("sum", LINES("1e100", "1.0", "-1e100"), "1.0");
    gives("sum", LINES("1.7e308", "1.7e308", "5e-324", "-1.7e308", "-1.7e308"), "4.94065645841247e-324");
    gives("sum", LINES("1.7e308", "1.7e308"), "1e999");
    // 2^53 + 1 is a tie, which goes to the even neighbour, unless anything is added.
    gives("sum", LINES("9007199254740992.0", "1.0"), "9007199254740992.0");
    gives("sum", LINES("9007199254740992.0", "1.0", "1e-300"), "9007199254740994.0");
    gives("sum", LINES("9007199254740994.0", "1.0"), "9007199254740996.0");
    gives("sum", LINES("-9007199254740994.0", "-1.0", "1e-300"), "-9007199254740994.0");
    gives("mean", LINES("1", "2"), "1.5");
    gives("mean", LINES("1e308", "1e308"), "1e+308");
    gives("mean", LINES("-1.7976931348623157e308", "-1.7976931348623157e308", "0", "0"), "-8.988465674311579e+307");
}

static void integers_do_not_overflow(void **state)
{
    gives("sum", LINES("9223372036854775807", "9223372036854775807", "2"), "18446744073709551616");
    gives("sum", LINES("-9223372036854775808", "-9223372036854775808"), "-18446744073709551616");
    gives("sum", LINES("3", "-3"), "0");
    gives("max", LINES("9007199254740993", "9007199254740992.0"), "9007199254740993");
}

static void lists_and_keys_merge(void **state)
{
    gives("sum", LINES("working\n[1, 2.5]\r\n\n", "[10, 0.25]"), "[11, 2.75]");
    gives("min", LINES("[1, -2]", "[0, 3]"), "[0, -2]");
    gives("sum", LINES("{\"b\": 1, \"a\": [1, 2]}", "{}", "{\"b\": 2, \"\\u001b\": 5}"),
          "{\"\\u001b\": 5, \"a\": [1, 2], \"b\": 3}");
    gives("mean", LINES("{\"a\": 1, \"b\": 5}", "{\"a\": 2}"), "{\"a\": 1.5, \"b\": 5.0}");
}

static void the_best_keep_their_parts(void **state)
{
    gives("top:2", LINES("1", "7", "7", "7.5"), "[{\"value\": 7.5, \"part\": 4}, {\"value\": 7, \"part\": 2}]");
    gives("bottom:3", LINES("[4, 2]", "2"),
          "[{\"value\": 2, \"part\": 1}, {\"value\": 2, \"part\": 2}, {\"value\": 4, \"part\": 1}]");
}

static void the_shape_of_most_parts_counts(void **state)
{
    assert_int_equal(gives("sum", LINES("[1]", "2", "3", "{\"a\": 1}"), "5").parts, 2);
    gives("sum", LINES("[1]", "[1, 2]"), "[1]");
    assert_int_equal(gives("sum", LINES("{\"a\": 1}", "{\"a\": [1]}", "{\"a\": 2}"), "{\"a\": 3}").odd.first, 1);
}

static void invalid_values_say_why(void **state)
{
    static const char *const cases[][2] = {
        {"", "printed nothing"},
        {"12 words", "invalid JSON"},
        {"NaN", "invalid JSON"},
        {"1e999", "overflow"},
        {"\"1\"", "expected a number"},
        {"[[1]]", "expected a number"},
        {"{\"a\": null}", "key 'a'"},
        {"{\"a\":1,\"a\":2}", "duplicate"},
        {"9223372036854775808", "too big"},
        {"[1,]", "invalid JSON"},
        {"[1 2]", "invalid JSON"},
        {"[1", "invalid JSON"},
        {"[1]]", "invalid JSON"},
        {"{\"a\" 1}", "invalid JSON"},
        {"{\"a\":1,}", "invalid JSON"},
        {"{1:1}", "invalid JSON"},
        {"{\"a\":1", "invalid JSON"},
        {"01", "invalid JSON"},
        {"{\"a\\u0000\":1}", "invalid JSON"},
        {"{\"a\":1,\"\\u0061\":[2]}", "duplicate"},
        {"{\"a\":[1,{}]}", "key 'a'"},
    };
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        struct part_value v = {.op = AGGREGATE_SUM};
        assert_int_equal(part_value_of_output(&v, slice_of(cases[i][0])), CORE_ERR_MALFORMED);
        assert_non_null(strstr(v.why, cases[i][1]));
    }
}

static size_t blocks, most_blocks;  // that jansson has allocated

static void *counted_malloc(size_t size)
{
    if (++blocks > most_blocks) most_blocks = blocks;
    return malloc(size);
}

static void counted_free(void *block)
{
    blocks -= block != NULL;
    free(block);
}

// `head`, `item` so many times, and `tail`.
static enum core_err read_repeated(struct part_value *v, const char *head, const char *item, size_t times,
                                   const char *tail)
{
    char *line = malloc(strlen(head) + times * strlen(item) + strlen(tail) + 1), *at = stpcpy(line, head);
    while (times--) at = stpcpy(at, item);
    stpcpy(at, tail);
    *v = (struct part_value){.op = AGGREGATE_SUM};
    const enum core_err err = part_value_of_output(v, slice_of(line));
    free(line);
    return err;
}

static void a_line_is_checked_while_it_is_read(void **state)
{
    struct part_value v;
    json_set_alloc_funcs(counted_malloc, counted_free);
    assert_int_equal(read_repeated(&v, "[", "{},", 100000, "{}]"), CORE_ERR_MALFORMED);
    assert_int_equal(read_repeated(&v, "[", "1,", AGGREGATE_NUMBERS_MAX, "1]"), CORE_ERR_MALFORMED);
    assert_non_null(strstr(v.why, "more than 2097152 numbers"));
    assert_int_equal(read_repeated(&v, "0.", "0", 100000, "1"), CORE_ERR_MALFORMED);
    assert_non_null(strstr(v.why, "too long"));
    assert_int_equal(read_repeated(&v, "{\"", "\\u0041", AGGREGATE_KEY_MAX + 1, "\":1}"), CORE_ERR_MALFORMED);
    assert_int_equal(read_repeated(&v, "{\"", "\\u0041", AGGREGATE_KEY_MAX, "\":1}"), CORE_ERR_OK);
    free((void *)(uintptr_t)v.bytes.data);
    json_set_alloc_funcs(malloc, free);
    assert_in_range(most_blocks, 1, 8);
    gives("sum", LINES(" { \"]\" : [ ] , \"b,\" : [ 1 , -2e0 ] }"), "{\"]\": [], \"b,\": [1, -2.0]}");
}

static enum core_err npy(struct part_value *v, const char *head, const void *data, size_t size)
{
    uint8_t file[256];
    struct writer w = writer_over(file, sizeof file);
    write_bytes(&w, "\x93NUMPY\1", 8);
    write_u16(&w, (uint16_t)strlen(head));
    write_bytes(&w, head, strlen(head));
    write_bytes(&w, data, size);
    *v = (struct part_value){.op = AGGREGATE_SUM};
    return part_value_of_npy(v, (struct slice){file, w.size});
}

static void arrays_keep_their_dimensions(void **state)
{
    struct part_value rows, columns, v;
    assert_false(npy(&rows, "{'descr': '|i1', 'fortran_order': False, 'shape': (2, 3), }", "\1\2\3\4\5\xfa", 6));
    assert_false(npy(&columns, "{'descr': '>u2', 'fortran_order': True, 'shape': (2, 3), }",
                     "\0\12\0\50\0\24\0\62\0\36\1\0", 12));
    struct aggregate_text text = text_of(merged(rows.bytes, columns.bytes));
    assert_string_equal(text.text, "[[11, 22, 33], [44, 55, 250]]");
    free(text.text);
    assert_false(npy(&v, "{'descr': '<f2', 'fortran_order': False, 'shape': (2,), }", "\0\x3e\0\xc0", 4));
    text = text_of(v.bytes);
    assert_string_equal(text.text, "[1.5, -2.0]");
    free(text.text);
    assert_int_equal(npy(&v, "{'descr': '<f2', 'fortran_order': False, 'shape': (1,), }", "\0\x7c", 2),
                     CORE_ERR_MALFORMED);
    assert_int_equal(npy(&v, "{'descr': '<f8', 'fortran_order': False, 'shape': (1,), }", "1234", 4),
                     CORE_ERR_MALFORMED);
    assert_int_equal(npy(&v, "{'descr': '|O', 'fortran_order': False, 'shape': (), }", "", 0), CORE_ERR_MALFORMED);
}

enum { PARTS = 24 };

// Merges the parts' values in a random tree.
static struct slice any_tree(const char *how, char lines[PARTS][96], struct rng *rng)
{
    struct slice all[PARTS];
    for (uint32_t i = 0; i < PARTS; i++) all[i] = value_of(how, i, lines[i]);
    for (uint32_t left = PARTS; left > 1;) {
        const uint32_t a = rng_below(rng, left);
        const struct slice one = all[a];
        all[a] = all[--left];
        const uint32_t b = rng_below(rng, left);
        all[b] = merged(one, all[b]);
    }
    return all[0];
}

static double any_double(struct rng *rng)
{
    const uint64_t bits = ((uint64_t)rng_u32(rng) << 32 | rng_u32(rng)) % 0x7ff0000000000000;
    double x;
    memcpy(&x, &bits, sizeof x);
    return x;
}

// Under `z` all but the last two cancel, and the sum of two doubles is the processor's.
static void any_order_gives_the_same_bytes(void **state)
{
    static const char *const ways[] = {"sum", "mean", "min", "max", "top:5", "bottom:30"};
    for (uint64_t seed = 0; seed < 120; seed++) {
        struct rng rng = rng_from(seed, 1);
        char lines[PARTS][96];
        double z[PARTS];
        for (uint32_t i = 0; i < PARTS; i++) {
            z[i] = i == PARTS - 1 ? z[i - 1] / (1 + rng_u32(&rng)) : i % 2 ? -z[i - 1] : any_double(&rng) / 2;
            snprintf(lines[i], sizeof lines[i], "{\"k%u\": %u%s, \"z\": %.17e}", rng_u32(&rng) % 5, rng_u32(&rng) % 4,
                     i % 3 ? "" : ".0", z[i]);
        }
        const struct slice a = any_tree(ways[seed % 6], lines, &rng), b = any_tree(ways[seed % 6], lines, &rng);
        assert_int_equal(a.size, b.size);
        assert_memory_equal(a.data, b.data, a.size);
        free((void *)(uintptr_t)b.data);
        const struct aggregate_text text = text_of(a);
        if (seed % 6 == 0) assert_true(strtod(strstr(text.text, "\"z\": ") + 5, NULL) == z[PARTS - 2] + z[PARTS - 1]);
        free(text.text);
    }
}

static void a_total_beyond_the_limits_says_so(void **state)
{
    char line[4096] = "{\"\": 1";
    for (uint32_t key = 0; key < AGGREGATE_NUMBERS_MAX / AGGREGATE_BEST_MAX / 2 + 5; key++)
        snprintf(line + strlen(line), sizeof line - strlen(line), ",\"a%u\":1", key);
    memcpy(line + strlen(line), "}", 2);
    const struct slice first = value_of("top:10000", 0, line);
    for (char *c = line; (c = strchr(c, 'a'));) *c = 'b';
    const struct aggregate_text text =
        text_of(merged(merged(first, value_of("top:10000", 1, line)), value_of("top:10000", 2, "{}")));
    assert_true(text.too_large);
    free(text.text);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(floats_are_rounded_once),
        cmocka_unit_test(integers_do_not_overflow),
        cmocka_unit_test(lists_and_keys_merge),
        cmocka_unit_test(the_best_keep_their_parts),
        cmocka_unit_test(the_shape_of_most_parts_counts),
        cmocka_unit_test(invalid_values_say_why),
        cmocka_unit_test(a_line_is_checked_while_it_is_read),
        cmocka_unit_test(arrays_keep_their_dimensions),
        cmocka_unit_test(any_order_gives_the_same_bytes),
        cmocka_unit_test(a_total_beyond_the_limits_says_so),
    };
    if (sign_start() != CORE_ERR_OK) return 1;
    return cmocka_run_group_tests(tests, NULL, NULL);
}
