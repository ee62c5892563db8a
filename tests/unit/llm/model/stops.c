// Text that ends before a string, however it is cut into pieces.
#include "llm/model/answer/stops.h"

#include <stdio.h>
#include <string.h>

#include "unit_test.h"

static struct slice slice_of(const char *text)
{
    return (struct slice){(const uint8_t *)text, strlen(text)};
}

// What is shown of `text` that comes in pieces of `piece` bytes.
static void show(struct stops s, const char *text, size_t piece, char out[256])
{
    size_t used = 0;
    bool found = false;
    const size_t size = strlen(text);
    for (size_t at = 0; at < size && !found; at += piece) {
        const size_t now = size - at < piece ? size - at : piece;
        uint8_t shown[256 + STOP_SIZE];
        const size_t count =
            stops_pass(&s, (struct slice){(const uint8_t *)text + at, now}, at + now == size, shown, &found);
        memcpy(out + used, shown, count);
        used += count;
    }
    out[used] = 0;
}

static void a_text_ends_before_the_first_stop(void **state)
{
    static const struct {
        const char *text, *shown;
    } cases[] = {
        {"To be, or not\nUser: what", "To be, or not"},
        {"aab aaab and more", "aab "},  // a stop that begins within a false start
        {"no stop here, but almost: aa", "no stop here, but almost: aa"},
        {"\nUse", "\nUse"},
        {"\nUser:", ""},
        {"", ""},
    };
    struct stops s = {0};
    assert_true(stops_add(&s, slice_of("\nUser:")));
    assert_true(stops_add(&s, slice_of("aaab")));
    assert_false(stops_add(&s, slice_of("")));
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++)
        for (size_t piece = 1; piece < 30; piece++) {
            char out[256];
            show(s, cases[i].text, piece, out);
            assert_string_equal(out, cases[i].shown);
        }
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(a_text_ends_before_the_first_stop)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
