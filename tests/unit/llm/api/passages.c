// Passages of documents: only a plain chat gets them, and every template sees the question that quotes them.
#include "llm/api/passages.h"

#include <string.h>

#include "llm/api/dialect.h"
#include "llm/api/read.h"
#include "unit_test.h"

#define ASK                                                                                                     \
    "\"messages\":[{\"role\":\"system\",\"content\":\"a\"},{\"role\":\"user\",\"content\":[{\"type\":\"text\"," \
    "\"text\":\"When?\"}]}]"

static bool read_text(struct request *r, const struct dialect *d, const char *text)
{
    struct request_error why;
    const bool good = request_read(r, d, (struct slice){(const uint8_t *)text, strlen(text)}, &why);
    if (!good) fail_msg("%s: %s", text, why.message);
    return good;
}

static void only_plain_chats_get_passages(void **state)
{
    static const struct {
        const char *text;
        bool gets;
    } cases[] = {
        {"{" ASK "}", true},
        {"{" ASK ",\"stream\":true,\"n\":1,\"logprobs\":false,\"tools\":[]}", true},
        {"{" ASK ",\"document_search\":\"quote\"}", true},
        {"{" ASK ",\"document_search\":\"off\"}", false},
        {"{" ASK ",\"n\":2}", false},
        {"{" ASK ",\"logprobs\":true}", false},
        {"{" ASK ",\"ignore_eos\":true,\"max_tokens\":9}", false},
        {"{" ASK ",\"response_format\":{\"type\":\"json_object\"}}", false},
        {"{" ASK ",\"tools\":[{\"type\":\"function\",\"function\":{\"name\":\"f\"}}]}", false},
        {"{\"messages\":[{\"role\":\"user\",\"content\":\"a\"},{\"role\":\"assistant\",\"content\":\"b\"}]}", false},
    };
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        struct request r;
        read_text(&r, &openai_chat, cases[i].text);
        if ((passages_question(&r).size > 0) != cases[i].gets) fail_msg("%s", cases[i].text);
        request_free(&r);
    }
    struct request r;
    read_text(&r, &openai_completion, "{\"prompt\":\"When?\"}");
    assert_int_equal(passages_question(&r).size, 0);
    request_free(&r);
}

static void the_newest_question_quotes_them(void **state)
{
    struct request r;
    read_text(&r, &openai_chat, "{" ASK "}");
    const struct slice asked = passages_question(&r);
    assert_int_equal(asked.size, 5);
    assert_memory_equal(asked.data, "When?", 5);
    assert_true(passages_ask(&r, "At five. When?"));
    assert_string_equal(json_string_value(json_object_get(json_array_get(r.conversation, 1), "content")),
                        "At five. When?");
    assert_string_equal(json_string_value(json_object_get(json_array_get(r.conversation, 0), "content")), "a");
    assert_int_equal(r.messages[1].content.size, 14);
    request_free(&r);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(only_plain_chats_get_passages),
        cmocka_unit_test(the_newest_question_quotes_them),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
