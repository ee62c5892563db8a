// Texts for other members as bytes: they come back, and what no member may send is refused.
#include "llm/jobs/serve/texts.h"

#include "unit_test.h"

static uint8_t bytes[TEXTS_SIZE_MAX];
static uint32_t tokens[TEXTS_TOKENS_MAX];

static enum core_err read_back(const struct serve_text *texts, uint32_t count, struct serve_text *out, uint32_t *found)
{
    struct writer w = writer_over(bytes, sizeof bytes);
    texts_write(&w, texts, count);
    assert_false(w.overflowed);
    return texts_read((struct slice){bytes, w.size}, out, found, tokens);
}

static void texts_come_back(void **state)
{
    static const uint32_t words[] = {7, 8, 9, 10};
    static uint32_t many[TEXTS_TOKENS_MAX + 1];
    struct serve_text out[TEXTS_MAX], texts[] = {{words, 4, 2}, {words + 3, 1, 0}};
    uint32_t count;
    assert_int_equal(read_back(texts, 2, out, &count), CORE_ERR_OK);
    assert_true(count == 2 && out[0].count == 4 && out[0].second == 2 && out[1].count == 1);
    assert_memory_equal(out[0].tokens, words, sizeof words);
    assert_int_equal(out[1].tokens[0], 10);
    assert_int_equal(read_back(NULL, 0, out, &count), CORE_ERR_OK);
    assert_int_equal(count, 0);
    texts[0].second = 4;
    assert_int_equal(read_back(texts, 2, out, &count), CORE_ERR_MALFORMED);
    texts[0] = (struct serve_text){words, 0, 0};
    assert_int_equal(read_back(texts, 2, out, &count), CORE_ERR_MALFORMED);
    texts[0] = (struct serve_text){many, TEXTS_TOKENS_MAX, 0};  // and one more
    assert_int_equal(read_back(texts, 2, out, &count), CORE_ERR_MALFORMED);
    assert_int_equal(read_back(texts, 1, out, &count), CORE_ERR_OK);
    assert_int_equal(texts_read((struct slice){bytes, 12}, out, &count, tokens), CORE_ERR_MALFORMED);
    assert_int_equal(texts_read((struct slice){(const uint8_t *)"\x41\0\0", 4}, out, &count, tokens),
                     CORE_ERR_MALFORMED);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(texts_come_back)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
