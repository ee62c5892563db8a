// The text of a public mesh's mirrors, and the tags by which a guest keeps those that the stewards still list.
#include "core/mirrors.h"

#include <string.h>

#include "unit_test.h"

static struct mirrors mirrors;

static bool reads(const char *text)
{
    return mirrors_read((struct slice){(const uint8_t *)text, strlen(text)}, &mirrors);
}

static void addresses_come_in_their_order(void **state)
{
    assert_true(reads("") && mirrors.count == 0);
    assert_true(reads("https://example.org/a-b_c/%7e~ http://[2001:db8::1]:8080") && mirrors.count == 2);
    assert_string_equal(mirrors.urls[0], "https://example.org/a-b_c/%7e~");
    assert_string_equal(mirrors.urls[1], "http://[2001:db8::1]:8080");
}

static void only_plain_web_addresses_count(void **state)
{
    static const char *const bad[] = {
        "example.org",   "file:///a",    "ftp://a",    "http://",   "https://",   "http:///a",          "http:/a",
        "httpx://a",     "HTTP://a",     "http",       " http://a", "http://a?b", "http://a  http://b", "http://u@a",
        "http://a/#top", "http://a\033", "http://a\n", " ",         "http://a b", "http://\xc3\xa4",    "http://a\\b"};
    for (size_t i = 0; i < sizeof bad / sizeof *bad; i++)
        if (reads(bad[i])) fail_msg("'%s' was read", bad[i]);
    assert_false(mirrors_read((struct slice){(const uint8_t *)"http://a\0b", 10}, &mirrors));
}

static void there_are_at_most_four_of_127_bytes(void **state)
{
    char text[4 * 128 + 1] = "";
    memset(text, 'a', 4 * 128 - 1);
    for (size_t i = 0; i < 4; i++) memcpy(text + 128 * i, "http://", 7);
    assert_false(mirrors_read((struct slice){(const uint8_t *)text, 128}, &mirrors));
    for (size_t i = 1; i < 4; i++) text[128 * i - 1] = ' ';
    assert_true(reads(text) && mirrors.count == 4 && strlen(mirrors.urls[3]) == 127);
    text[4 * 128 - 1] = ' ';  // the text would have no room for its NUL
    assert_false(reads(text));
    assert_false(reads("http://a http://b http://c http://d http://e"));
}

static void tags_keep_only_the_listed_mirrors(void **state)
{
    uint8_t expected[32] = {0};
    assert_true(reads("http://d http://x http://b"));
    const struct core_hash tags = mirrors_tags(&mirrors);
    for (size_t i = 0; i < 3; i++) memcpy(expected + 8 * i, hash_bytes(mirrors.urls[i], 8).bytes, 8);
    assert_memory_equal(tags.bytes, expected, sizeof expected);
    assert_true(reads("http://a http://b http://c http://d"));
    mirrors_keep(&mirrors, &tags);
    assert_int_equal(mirrors.count, 2);
    assert_string_equal(mirrors.urls[0], "http://b");
    assert_string_equal(mirrors.urls[1], "http://d");
    mirrors_keep(&mirrors, &(struct core_hash){0});
    assert_int_equal(mirrors.count, 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(addresses_come_in_their_order),
        cmocka_unit_test(only_plain_web_addresses_count),
        cmocka_unit_test(there_are_at_most_four_of_127_bytes),
        cmocka_unit_test(tags_keep_only_the_listed_mirrors),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
