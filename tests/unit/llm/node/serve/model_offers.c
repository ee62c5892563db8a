// Lists of models that members tell each other, and places in answers: what is written is read, and what no peer writes
// is refused.
#include "llm/node/serve/remote/model_offers.h"

#include <stdio.h>
#include <string.h>

#include "unit_test.h"

static struct model_offers two(void)
{
    struct model_offers all = {.count = 2};
    all.items[0] = (struct model_offer){.name = "smollm2",
                                        .root = {{7}},
                                        .text = {{9}},
                                        .bytes = 5000000000,
                                        .parameters = 135000000,
                                        .since_s = 1800000000,
                                        .weights = "Q8_0",
                                        .facts = {.ready = true, .context = 8192, .family = "llama", .chats = true}};
    all.items[1] = (struct model_offer){.name = "minilm", .facts = {.ready = true, .width = 384, .embeds = true}};
    return all;
}

static void lists_are_read_as_written(void **state)
{
    static struct model_offers got;
    const struct model_offers all = two();
    uint8_t bytes[MODEL_OFFERS_BYTES];
    const size_t size = model_offers_write(&all, bytes);
    assert_int_equal(model_offers_read((struct slice){bytes, size}, &got), CORE_ERR_OK);
    assert_int_equal(got.count, 2);
    assert_string_equal(got.items[0].name, "smollm2");
    assert_true(got.items[0].bytes == 5000000000 && got.items[0].facts.context == 8192 && got.items[0].facts.chats);
    assert_true(hash_equal(&got.items[0].text, &all.items[0].text) && !got.items[0].facts.embeds);
    assert_true(got.items[1].facts.embeds && got.items[1].facts.width == 384 && !got.items[1].facts.chats);
    for (size_t cut = 0; cut < size; cut++)
        assert_int_not_equal(model_offers_read((struct slice){bytes, cut}, &got), CORE_ERR_OK);
    bytes[1] = MODEL_OFFERS_MAX + 1;
    assert_int_equal(model_offers_read((struct slice){bytes, size}, &got), CORE_ERR_MALFORMED);
    assert_int_equal(got.count, 0);
}

static void names_that_mean_something_else_are_refused(void **state)
{
    static const char *const bad[] = {"", "anna/tiny", "two words", "a\"b", "line\nbreak", "\xe2\x80\xaetxt"};
    static struct model_offers got;
    assert_true(model_offer_name_valid("Qwen3-0.6b", 10));
    assert_true(model_offer_name_valid("qwen3:0.6b", 10));  // as Ollama calls its models
    for (size_t i = 0; i < sizeof bad / sizeof *bad; i++) {
        struct model_offers all = {.count = 1};
        uint8_t bytes[MODEL_OFFERS_BYTES];
        snprintf(all.items[0].name, sizeof all.items[0].name, "%s", bad[i]);
        const size_t size = model_offers_write(&all, bytes);
        assert_int_equal(model_offers_read((struct slice){bytes, size}, &got), CORE_ERR_MALFORMED);
    }
}

static void places_are_read_as_written(void **state)
{
    struct answer_place place = {.events = 12, .question = {{5}}, .prompt = 39, .written = 57}, got;
    uint8_t bytes[ANSWER_PLACE_MAX + 4] = {0};
    for (place.count = 0; place.count <= REQUEST_CHOICES_MAX; place.count++) {
        if (place.count) place.tokens[place.count - 1] = place.count | ANSWER_PLACE_ENDED;
        const size_t size = answer_place_write(&place, bytes);
        assert_int_equal(answer_place_read((struct slice){bytes, size}, &got), CORE_ERR_OK);
        assert_memory_equal(&got, &place, sizeof got);
        assert_int_equal(answer_place_read((struct slice){bytes, size - 1}, &got), CORE_ERR_MALFORMED);
    }
    assert_int_equal(answer_place_read((struct slice){bytes, ANSWER_PLACE_MIN - 4}, &got), CORE_ERR_MALFORMED);
    assert_int_equal(answer_place_read((struct slice){NULL, 0}, &got), CORE_ERR_OK);
    assert_int_equal(got.count, 0);
    assert_int_equal(answer_place_read((struct slice){bytes, sizeof bytes}, &got), CORE_ERR_MALFORMED);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(lists_are_read_as_written),
        cmocka_unit_test(names_that_mean_something_else_are_refused),
        cmocka_unit_test(places_are_read_as_written),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
