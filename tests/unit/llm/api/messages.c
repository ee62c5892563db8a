// Conversations that clients send back: whatever an answer had can be part of the next question.
#include "llm/api/dialect.h"
#include "llm/api/read.h"

#include <stdio.h>
#include <string.h>

#include "unit_test.h"

#define CALL(arguments) "{\"id\":\"a\",\"type\":\"function\",\"function\":{\"name\":\"f\",\"arguments\":" arguments "}}"
#define TOLD(arguments) "<tool_call>\n{\"name\": \"f\", \"arguments\": " arguments "}\n</tool_call>"

static bool read_text(struct request *r, const char *message, struct request_error *why)
{
    char text[1024];
    const int size = snprintf(text, sizeof text, "{\"messages\":[{\"role\":\"user\",\"content\":\"Hi\"},%s]}", message);
    return request_read(r, &openai_chat, (struct slice){(const uint8_t *)text, (size_t)size}, why);
}

static void what_was_answered_can_be_sent_back(void **state)
{
    static const struct {
        const char *message, *role, *content;
    } cases[] = {
        // A call that ended at `max_tokens`: no arguments, half an object, half a name.
        {"{\"role\":\"assistant\",\"content\":null,\"tool_calls\":[" CALL("\"\"") "]}", "assistant", TOLD("{}")},
        {"{\"role\":\"assistant\",\"tool_calls\":[" CALL("null") "]}", "assistant", TOLD("{}")},
        {"{\"role\":\"assistant\",\"content\":null,\"tool_calls\":[" CALL("\"{\\\"town\\\": \\\"K\xc3\xb6\"") "]}",
         "assistant", TOLD("{\"town\": \"K\xc3\xb6")},
        {"{\"role\":\"assistant\",\"content\":\"So\",\"tool_calls\":[" CALL("\"{}\"") "," CALL("\"{\"") "]}",
         "assistant", "So\n" TOLD("{}") "\n" TOLD("{")},
        // Numbers and letters that would be others, or none, if they were read and written again.
        {"{\"role\":\"assistant\",\"tool_calls\":[" CALL("\"{\\\"id\\\":18446744073709551615}\"") "]}", "assistant",
         TOLD("{\"id\":18446744073709551615}")},
        {"{\"role\":\"assistant\",\"tool_calls\":[" CALL("\"{\\\"a\\\":\\\"\\\\u0000\\\"}\"") "]}", "assistant",
         TOLD("{\"a\":\"\\u0000\"}")},
        // Some send the object itself.
        {"{\"role\":\"assistant\",\"tool_calls\":[" CALL("{\"a\":[1]}") "]}", "assistant", TOLD("{\"a\": [1]}")},
        {"{\"role\":\"assistant\",\"content\":\"\",\"refusal\":null,\"tool_calls\":[]}", "assistant", ""},
        {"{\"role\":\"assistant\",\"content\":null,\"refusal\":\"No.\",\"tool_calls\":null}", "assistant", "No."},
        {"{\"role\":\"assistant\",\"content\":[]}", "assistant", ""},
        {"{\"role\":\"tool\",\"tool_call_id\":\"a\",\"content\":[{\"type\":\"text\",\"text\":\"w\"},{\"type\":\"text\","
         "\"text\":\"et\"}]}",
         "user", "<tool_response>\nwet\n</tool_response>"},
        {"{\"role\":\"tool\",\"tool_call_id\":\"a\",\"content\":null}", "user", "<tool_response>\n\n</tool_response>"},
        {"{\"role\":\"tool\",\"tool_call_id\":\"a\",\"content\":\"\"}", "user", "<tool_response>\n\n</tool_response>"},
    };
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        struct request r;
        struct request_error why;
        if (!read_text(&r, cases[i].message, &why)) fail_msg("%s: %s", cases[i].message, why.message);
        assert_int_equal(r.message_count, 2);
        const struct chat_message *m = &r.messages[1];
        assert_int_equal(m->role.size, strlen(cases[i].role));
        assert_memory_equal(m->role.data, cases[i].role, m->role.size);
        if (m->content.size != strlen(cases[i].content) ||
            memcmp(m->content.data, cases[i].content, m->content.size) != 0)
            fail_msg("%.*s instead of %s", (int)m->content.size, (const char *)m->content.data, cases[i].content);
        request_free(&r);
    }
}

static void what_no_answer_had_is_refused(void **state)
{
    static const char *const cases[][2] = {
        {"{\"role\":\"user\",\"content\":null}", "messages[1].content"},
        {"{\"role\":\"assistant\",\"tool_calls\":[{\"id\":\"a\"}]}", "messages[1].tool_calls[0].function"},
        {"{\"role\":\"assistant\",\"tool_calls\":{}}", "messages[1].tool_calls"},
    };
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        struct request r;
        struct request_error why;
        if (read_text(&r, cases[i][0], &why)) fail_msg("%s was read", cases[i][0]);
        assert_int_equal(why.status, 400);
        assert_string_equal(why.field, cases[i][1]);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(what_was_answered_can_be_sent_back),
        cmocka_unit_test(what_no_answer_had_is_refused),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
