// Replies as clients read them: places in a text are counted in letters, also where one takes several tokens.
#include "llm/api/dialect.h"

#include <stdlib.h>
#include <string.h>

#include "unit_test.h"

#include "unit/llm/model/byte_tokenizer.h"

static void offsets_are_letters_of_the_text(void **state)
{
    // "grün 東!" and bytes that are no text; each token's letter:
    static const uint32_t tokens[] = {BYTES_WORD, 'n', ' ', 0xe6, 0x9d, 0xb1, '!', 0xff, '.', 0xe6, '.'};
    static const json_int_t expected[] = {0, 3, 4, 5, 5, 5, 6, 7, 8, 9, 10};
    enum { COUNT = sizeof tokens / sizeof *tokens };
    struct output_text_token written[COUNT] = {{0}};
    for (size_t i = 0; i < COUNT; i++) written[i].token = tokens[i];
    struct tokenizer *t = tokenizer_of_bytes();
    const struct core_hash root = {{0}};
    for (size_t step = 1; step <= COUNT; step++) {
        const struct request asked = {
            .dialect = &openai_completion, .kind = REQUEST_COMPLETION, .model = "m", .logprobs = true};
        struct reply r;
        reply_begin(&r, &asked, &root, (const uint8_t[REPLY_SERIAL_SIZE]){0});
        r.tokenizer = t;
        struct reply_choice so_far = {0};
        for (size_t at = 0; at < COUNT; at += step) {
            const struct output_text w = {.tokens = written + at, .count = COUNT - at < step ? COUNT - at : step};
            const struct reply_delta delta = {.choice = &so_far, .output = &w};
            struct text out = {0};
            assert_true(openai_completion.write_delta(&r, &delta, &out));
            json_t *piece = json_loadb(out.data + strlen("data: "), out.size - strlen("data: "), 0, NULL);
            free(out.data);
            const json_t *choice = json_array_get(json_object_get(piece, "choices"), 0);
            const json_t *offsets = json_object_get(json_object_get(choice, "logprobs"), "text_offset");
            assert_int_equal(json_array_size(offsets), w.count);
            for (size_t i = 0; i < w.count; i++)
                assert_int_equal(json_integer_value(json_array_get(offsets, i)), expected[at + i]);
            json_decref(piece);
        }
    }
    tokenizer_close(t);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(offsets_are_letters_of_the_text),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
