// UTF-8 with mistakes, and composed forms: examples from the standard, and what must hold for any text.
#include <stdlib.h>
#include <string.h>

#include "core/philox.h"
#include "core/unicode.h"
#include "core/utf8.h"
#include "unit/llm/model/text/parts.h"

static void mistakes_are_replaced_one_by_one(void **state)
{
    // The standard's table 3-8 to 3-11: what counts as one mistake.
    static const struct {
        const char *text, *mended;
    } cases[] = {
        {"a\xc0\xaf\xe0\x80\xbf\xf0\x81\x82"
         "A",
         "a\ufffd\ufffd\ufffd\ufffd\ufffd\ufffd\ufffd\ufffdA"},
        {"\xed\xa0\x80\xed\xbf\xbf\xed\xaf"
         "A",
         "\ufffd\ufffd\ufffd\ufffd\ufffd\ufffd\ufffd\ufffdA"},
        {"\xf4\x91\x92\x93\xff"
         "A\x80\xbf"
         "B",
         "\ufffd\ufffd\ufffd\ufffd\ufffdA\ufffd\ufffdB"},
        {"\xe1\x80\xe2\xf0\x91\x92\xf1\xbf"
         "A",
         "\ufffd\ufffd\ufffd\ufffdA"},
        {"good: \u00e9\u4e2d\U0001f600", "good: \u00e9\u4e2d\U0001f600"},
    };
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        uint8_t out[128];
        size_t size = utf8_repair(of(cases[i].text), out);
        assert_int_equal(size, strlen(cases[i].mended));
        assert_memory_equal(out, cases[i].mended, size);
    }
    assert_int_equal(utf8_whole(of("a\xe4\xb8")), 1);  // the rest may still come
    assert_int_equal(utf8_whole(of("a\xe4\xb8\xad")), 4);
    assert_int_equal(utf8_whole(of("a\xff")), 2);
    assert_int_equal(utf8_whole(of("a\x80\x80\x80\x80")), 5);
}

static void every_point_survives_utf8(void **state)
{
    for (uint32_t point = 0; point < UNICODE_POINTS; point++) {
        if (point >= 0xd800 && point < 0xe000) continue;
        uint8_t bytes[4];
        const uint32_t size = utf8_write(bytes, point);
        uint32_t read;
        assert_int_equal(utf8_good((struct slice){bytes, size}), size);
        assert_int_equal(utf8_point(bytes, &read), point);
        assert_int_equal(read, size);
    }
}

static void texts_are_composed(void **state)
{
    static const struct {
        const char *text, *composed;
    } cases[] = {
        {"e\u0301", "\u00e9"},
        {"s\u0307\u0323", "\u1e69"},  // marks in their order first
        {"s\u0323\u0307", "\u1e69"},
        {"\u1e0b\u0323", "\u1e0d\u0307"},  // taken apart and joined another way (annex 15, figure 5)
        {"\u212b\u2126", "\u00c5\u03a9"},  // one for one
        {"\u1112\u1161\u11ab", "\ud55c"},
        {"\ud558\u11ab", "\ud55c"},
        {"\u0958", "\u0915\u093c"},  // never composed again
        {"a\u0315\u0300\u05ae"
         "b",
         "\u00e0\u05ae\u0315b"},
        {"\u0301a", "\u0301a"},
        {"a\u0346\u0301", "a\u0346\u0301"},  // the first mark stands in the second's way
        {"a\u0300\u0301\u0302", "\u00e0\u0301\u0302"},
    };
    struct unicode *u = unicode_new();
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        uint8_t out[64];
        size_t size;
        assert_int_equal(unicode_compose(u, of(cases[i].text), out, &size), CORE_ERR_OK);
        assert_int_equal(size, strlen(cases[i].composed));
        assert_memory_equal(out, cases[i].composed, size);
    }
    unicode_free(u);
}

// Whatever it is made from, a composed text stays as it is.
static void composing_twice_changes_nothing(void **state)
{
    struct unicode *u = unicode_new();
    struct rng r = rng_from(7, 0);
    static const uint32_t marks[] = {0x300, 0x301, 0x308, 0x323, 0x327, 0x345, 0x5b0, 0x1161, 0x11a8, 0x93c};
    for (int round = 0; round < 300; round++) {
        uint8_t text[400], once[1200], twice[3600];
        size_t size = 0, first, second;
        while (size < 390) {
            uint32_t point = rng_below(&r, 3) ? marks[rng_below(&r, 10)] : (uint32_t)rng_below(&r, 0x3000);
            size += utf8_write(text + size, point);
        }
        assert_int_equal(unicode_compose(u, (struct slice){text, size}, once, &first), CORE_ERR_OK);
        assert_int_equal(utf8_good((struct slice){once, first}), first);
        assert_int_equal(unicode_compose(u, (struct slice){once, first}, twice, &second), CORE_ERR_OK);
        assert_int_equal(first, second);
        assert_memory_equal(once, twice, first);
    }
    unicode_free(u);
}

const struct CMUnitTest unicode_tests[] = {
    cmocka_unit_test(mistakes_are_replaced_one_by_one),
    cmocka_unit_test(every_point_survives_utf8),
    cmocka_unit_test(texts_are_composed),
    cmocka_unit_test(composing_twice_changes_nothing),
    {0},
};
