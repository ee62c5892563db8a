// Texts that are only read: what clients of embeddings send is understood, errors name the field, and replies hold the
// vectors in each client's form.
#include "llm/api/read.h"
#include "llm/api/embeddings.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "unit_test.h"

static bool read_text(struct request *r, const struct dialect *d, const char *text, struct request_error *why)
{
    return request_read(r, d, (struct slice){(const uint8_t *)text, strlen(text)}, why);
}

static void texts_and_tokens_are_read(void **state)
{
    static const struct {
        const struct dialect *dialect;
        const char *text;
        size_t texts;
    } cases[] = {
        {&openai_vectors, "{\"model\":\"m\",\"input\":\"a\",\"encoding_format\":\"base64\"}", 1},
        {&openai_vectors, "{\"input\":[\"a\",\"\",[1,2]],\"dimensions\":4,\"user\":\"u\"}", 3},
        {&openai_vectors, "{\"input\":[1,2,3]}", 1},
        {&openai_vectors, "{\"input\":[[1],[2]],\"truncate\":true}", 2},
        {&ollama_vectors, "{\"model\":\"m\",\"input\":[\"a\",\"b\"],\"truncate\":false,\"options\":{\"num_ctx\":9}}",
         2},
        {&ollama_vectors, "{\"model\":\"m\",\"input\":\"\"}", 0},
        {&ollama_vectors, "{\"model\":\"m\"}", 0},
        {&ollama_vector, "{\"model\":\"m\",\"prompt\":\"a\",\"keep_alive\":\"5m\"}", 1},
    };
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        struct request r;
        struct request_error why;
        if (!read_text(&r, cases[i].dialect, cases[i].text, &why)) fail_msg("%s: %s", cases[i].text, why.message);
        assert_int_equal(json_array_size(r.texts), cases[i].texts);
        assert_int_equal(r.as_base64, strstr(cases[i].text, "base64") != NULL);
        const bool by_default = cases[i].dialect == &ollama_vectors && !strstr(cases[i].text, "truncate");
        assert_int_equal(!r.no_truncation, by_default || strstr(cases[i].text, "\"truncate\":true"));
        request_free(&r);
    }
}

static void what_is_wrong_is_named(void **state)
{
    static const char *const cases[][2] = {
        {"{}", "input"},
        {"{\"input\":[]}", "input"},
        {"{\"input\":7}", "input"},
        {"{\"input\":[\"a\",7]}", "input[1]"},
        {"{\"input\":[\"a\",[]]}", "input[1]"},
        {"{\"input\":[[1],[-2]]}", "input[1]"},
        {"{\"input\":\"a\",\"encoding_format\":\"int8\"}", "encoding_format"},
        {"{\"input\":\"a\",\"dimensions\":0}", "dimensions"},
        {"{\"input\":\"a\",\"colour\":0}", "colour"},
    };
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        struct request r;
        struct request_error why = {0};
        if (read_text(&r, &openai_vectors, cases[i][0], &why)) fail_msg("%s was read", cases[i][0]);
        assert_string_equal(why.field, cases[i][1]);
    }
    struct text many = {0};
    struct request r;
    struct request_error why = {0};
    assert_true(text_add(&many, "{\"input\":[\"a\"", 13));
    for (int i = 0; i < EMBEDDINGS_TEXTS_MAX; i++) assert_true(text_add(&many, ",\"a\"", 4));
    assert_true(text_add(&many, "]}", 3));
    assert_false(read_text(&r, &openai_vectors, many.data, &why));
    assert_non_null(strstr(why.message, "2048"));
    free(many.data);
}

static const float numbers[] = {0.6f, 0.8f, 0, -0.6f, 0, 0.8f};

static void assert_reply(const struct dialect *d, const char *asked, uint32_t count, const char *wanted)
{
    struct request r;
    struct request_error why;
    struct text out = {0};
    if (!read_text(&r, d, asked, &why)) fail_msg("%s: %s", asked, why.message);
    const struct embeddings_made made = {"embd-1", numbers, count, 3, 7, 5};
    assert_true(embeddings_write(&r, &made, &out) && text_add(&out, "", 1));
    assert_string_equal(out.data, wanted);
    json_t *whole = json_loads(out.data, 0, NULL);
    assert_non_null(whole);
    json_decref(whole);
    free(out.data);
    request_free(&r);
}

// 0.6 is 3f19999a, 0.8 is 3f4ccccd, by IEEE 754.
static void replies_hold_the_vectors(void **state)
{
    assert_reply(&openai_vectors, "{\"model\":\"m\",\"input\":[\"a\",\"b\"]}", 2,
                 "{\"object\":\"list\",\"id\":\"embd-1\",\"model\":\"m\",\"data\":["
                 "{\"object\":\"embedding\",\"index\":0,\"embedding\":[0.600000024,0.800000012,0]},"
                 "{\"object\":\"embedding\",\"index\":1,\"embedding\":[-0.600000024,0,0.800000012]}],"
                 "\"usage\":{\"prompt_tokens\":7,\"total_tokens\":7}}\n");
    assert_reply(&openai_vectors, "{\"model\":\"m\",\"input\":\"a\",\"encoding_format\":\"base64\",\"dimensions\":2}",
                 1,
                 "{\"object\":\"list\",\"id\":\"embd-1\",\"model\":\"m\",\"data\":["
                 "{\"object\":\"embedding\",\"index\":0,\"embedding\":\"mpkZP83MTD8=\"}],"
                 "\"usage\":{\"prompt_tokens\":7,\"total_tokens\":7}}\n");
    assert_reply(&openai_vectors, "{\"model\":\"m\",\"input\":\"a\",\"dimensions\":1}", 1,
                 "{\"object\":\"list\",\"id\":\"embd-1\",\"model\":\"m\",\"data\":[{\"object\":\"embedding\",\"index\":"
                 "0,\"embedding\":[1]}],"
                 "\"usage\":{\"prompt_tokens\":7,\"total_tokens\":7}}\n");
    assert_reply(&ollama_vectors, "{\"model\":\"m\",\"input\":\"a\"}", 1,
                 "{\"model\":\"m\",\"embeddings\":[[0.600000024,0.800000012,0]],\"total_duration\":5000,"
                 "\"load_duration\":0,\"prompt_eval_count\":7}\n");
    assert_reply(&ollama_vector, "{\"model\":\"m\",\"prompt\":\"a\"}", 1,
                 "{\"embedding\":[0.600000024,0.800000012,0]}\n");
    assert_reply(&ollama_vector, "{\"model\":\"m\"}", 0, "{\"embedding\":[]}\n");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(texts_and_tokens_are_read),
        cmocka_unit_test(what_is_wrong_is_named),
        cmocka_unit_test(replies_hold_the_vectors),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
