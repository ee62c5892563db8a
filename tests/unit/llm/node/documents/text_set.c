// Texts that a request names: their names are shown, and never say where they are.
#include "llm/node/documents/text_set.h"

#include <stdlib.h>
#include <string.h>

#include "unit_test.h"

static void assert_named(const char *sent, const char *expected)
{
    const struct home home = {0};
    json_t *sources = json_pack("[{s:s, s:i}]", "name", sent, "bytes", 1);
    assert_non_null(sources);
    struct text_set *t = text_set_new(&home, sources, &(struct stat){0}, CUTTING_NEWEST);
    assert_non_null(t);
    assert_string_equal(t->sources[0].name, expected);
    text_set_free(t);
    json_decref(sources);
}

static void names_are_no_paths(void **state)
{
    assert_named("/home/ann/rules.md", "rules.md");
    assert_named("a\x1b[2J\n.md", "a[2J.md");
}

static void long_names_end_with_a_whole_character(void **state)
{
    for (size_t lead = 0; lead < 4; lead++) {
        char name[256] = "", expected[256] = "";
        memset(name, 'a', lead);
        for (size_t i = 0; i < 60; i++) memcpy(name + lead + 3 * i, "\u20ac", 3);
        memcpy(expected, name, lead + (TEXT_SOURCE_NAME - 1 - lead) / 3 * 3);
        assert_named(name, expected);
    }
}

// Sizes come from programs: a sum beyond 64 bits would begin again at 0.
static void sizes_that_overflow_are_too_large(void **state)
{
    const struct home home = {0};
    const char *object = "74251f61829e506fefe285ade22e26f0931850cd50b0079f232a6c6a416d329a";
    const json_int_t sizes[] = {INT64_MAX, INT64_MAX, 3};
    json_t *sources = json_array();
    for (size_t i = 0; i < 3; i++)
        json_array_append_new(sources, json_pack("{s:s, s:I, s:s}", "name", "a", "bytes", sizes[i], "object", object));
    struct text_set *t = text_set_new(&home, sources, &(struct stat){0}, CUTTING_NEWEST);
    assert_non_null(t);
    assert_int_equal(text_set_read(t, &home, NULL, -1), CORE_ERR_TOO_LARGE);
    text_set_free(t);
    json_decref(sources);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(names_are_no_paths),
        cmocka_unit_test(long_names_end_with_a_whole_character),
        cmocka_unit_test(sizes_that_overflow_are_too_large),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
