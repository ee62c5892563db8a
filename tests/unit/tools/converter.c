// Conversions to UTF-8. The expected texts follow Unicode's chapter 3.9, and its table of Windows-1252.
#include "tools/text/converter.h"

#include "unit_test.h"

#define BYTES(text) ((struct slice){(const uint8_t *)(text), sizeof(text) - 1})
#define BAD         "\xef\xbf\xbd"

// In pieces of each size.
static void assert_converts(const char *encoding, struct slice in, const char *expected)
{
    for (size_t step = 1; step <= in.size; step++) {
        struct converter c;
        uint8_t out[256] = {0};
        size_t size = 0;
        assert_true(converter_open(&c, encoding));
        for (size_t at = 0; at < in.size; at += step)
            size +=
                converter_read(&c, (struct slice){in.data + at, step < in.size - at ? step : in.size - at}, out + size);
        size += converter_read(&c, (struct slice){0}, out + size);
        converter_close(&c);
        assert_int_equal(size, strlen(expected));
        assert_memory_equal(out, expected, size);
    }
}

static void pieces_may_end_within_a_character(void **state)
{
    assert_converts("UTF-16LE", BYTES("a\0\xac\x20\x3d\xd8\x00\xde"), "a€😀");
    assert_converts("UTF-16BE", BYTES("\0a\x20\xac\xd8\x3d\xde\x00"), "a€😀");
}

static void a_lone_surrogate_costs_only_itself(void **state)
{
    assert_converts("UTF-16LE", BYTES("\x3d\xd8x\0\x00\xdey\0"), BAD "x" BAD "y");
    assert_converts("UTF-16LE", BYTES("\x3d\xd8\x3d\xd8\x00\xde"), BAD "😀");
    assert_converts("UTF-16LE", BYTES("x\0\x3d\xd8"), "x" BAD);
    assert_converts("UTF-16LE", BYTES("x\0\x3d\xd8\x00"), "x" BAD);
    assert_converts("UTF-16LE", BYTES("x\0y"), "x" BAD);
}

static void windows_1252_leaves_five_bytes_undefined(void **state)
{
    assert_converts("WINDOWS-1252", BYTES("\x80\x81\x8d\x8f\x90\x9d\x9f\xf1"), "€" BAD BAD BAD BAD BAD "Ÿñ");
}

static void a_short_text_needs_a_mark_and_keeps_to_its_room(void **state)
{
    char marked[] = "\xfe\xff\x20\xac\x20\xac\x20\xac", plain[] = "a\0b\0", empty[] = "\xff\xfe";
    size_t size = 8;
    assert_true(converter_settle(marked, &size, 8) && size == 8);
    assert_memory_equal(marked, "€€\xe2\x82", 8);
    size = 4;
    assert_true(converter_settle(plain, &size, 4) && size == 4);
    assert_memory_equal(plain, "a\0b\0", 4);
    size = 2;
    assert_true(converter_settle(empty, &size, 2) && size == 0);
    assert_false(converter_open(&(struct converter){0}, "NO-SUCH-ENCODING"));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(pieces_may_end_within_a_character),
        cmocka_unit_test(a_lone_surrogate_costs_only_itself),
        cmocka_unit_test(windows_1252_leaves_five_bytes_undefined),
        cmocka_unit_test(a_short_text_needs_a_mark_and_keeps_to_its_room),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
