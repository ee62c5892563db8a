// Ollama's chat and generate: what its clients send by default is read, errors name the field, and a stream's lines
// have the answer, its calls whole.
#include "llm/api/dialect.h"
#include "llm/api/read.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "unit_test.h"

#define ASK "\"messages\":[{\"role\":\"user\",\"content\":\"a\"}]"

static bool read_text(struct request *r, const struct dialect *d, const char *text, struct request_error *why)
{
    return request_read(r, d, (struct slice){(const uint8_t *)text, strlen(text)}, why);
}

static void its_clients_are_understood(void **state)
{
    // langchain-ollama's, with all options that nobody set.
    static const char chat[] =
        "{\"model\":\"m\",\"stream\":false,\"options\":{\"mirostat\":null,\"num_ctx\":4096,\"num_predict\":-2,"
        "\"temperature\":0.5,"
        "\"repeat_last_n\":0,\"repeat_penalty\":1.5,\"stop\":[\"x\"]},\"format\":\"\",\"keep_alive\":\"5m\",\"think\":"
        "false,\"tools\":"
        "[{\"type\":\"function\",\"function\":{\"name\":\"f\",\"parameters\":{\"type\":\"object\",\"properties\":{}}}}]"
        ",\"messages\":"
        "[{\"role\":\"user\",\"content\":\"a\",\"images\":[]},{\"role\":\"assistant\",\"content\":\"\",\"tool_calls\":["
        "{\"function\":{"
        "\"name\":\"f\",\"arguments\":{\"b\":1}}}]},{\"role\":\"tool\",\"tool_name\":\"f\",\"content\":\"c\"}]}";
    struct request r;
    struct request_error why;
    if (!read_text(&r, &ollama_chat, chat, &why)) fail_msg("%s", why.message);
    assert_true(!r.stream && r.no_thinking && r.max_tokens == REQUEST_TOKENS_MAX && r.message_count == 3 && r.tools &&
                !r.load_only);
    assert_true(r.bias.repeat == 1 && r.sampling.temperature == 0.5f && r.stops.count == 1);
    request_free(&r);
    if (!read_text(&r, &ollama_generate, "{\"model\":\"m\",\"prompt\":\"a\",\"system\":\"b\"}", &why))
        fail_msg("%s", why.message);
    assert_true(r.stream && r.kind == REQUEST_CHAT && r.message_count == 2);
    request_free(&r);
    if (!read_text(&r, &ollama_generate, "{\"prompt\":\"a\",\"raw\":true}", &why)) fail_msg("%s", why.message);
    assert_true(r.kind == REQUEST_COMPLETION && r.prompt.size == 1);
    request_free(&r);
    static const char *const idle[] = {"{\"model\":\"m\"}", "{\"model\":\"m\",\"prompt\":\"\",\"messages\":[]}"};
    for (int i = 0; i < 4; i++) {
        if (!read_text(&r, i % 2 ? &ollama_chat : &ollama_generate, idle[i / 2], &why)) fail_msg("%s", why.message);
        assert_true(r.load_only);
        request_free(&r);
    }
}

// As Ollama does with what it doesn't know; what the AI SDK says beside the options counts.
static void other_fields_are_ignored(void **state)
{
    struct request r;
    struct request_error why;
    static const char text[] = "{\"model\":\"m\"," ASK ",\"temperature\":0.5,\"top_p\":0.25,\"max_output_tokens\":7,"
                               "\"tool_choice\":\"auto\",\"colour\":1,\"options\":{\"colour\":2,\"seed\":3},\"\":4}";
    if (!read_text(&r, &ollama_chat, text, &why)) fail_msg("%s", why.message);
    assert_true(r.sampling.temperature == 0.5f && r.sampling.top_p == 0.25f && r.max_tokens == 7 &&
                r.sampling.seed == 3);
    assert_string_equal(r.ignored, "colour, options.colour, ?");
    request_free(&r);
}

static void what_is_wrong_is_named(void **state)
{
    static const char *const cases[][2] = {
        {"{\"messages\":7}", "messages"},
        {"{\"messages\":[{\"role\":\"user\",\"content\":\"a\",\"images\":[\"aa\"]}]}", "messages[0].images"},
        {"{" ASK ",\"options\":7}", "options"},
        {"{" ASK ",\"options\":{\"temperature\":9}}", "options.temperature"},
        {"{" ASK ",\"options\":{\"mirostat\":2}}", "options.mirostat"},
        {"{" ASK ",\"temperature\":9}", "temperature"},
        {"{" ASK ",\"tool_choice\":\"required\"}", "tool_choice"},
        {"{" ASK ",\"format\":\"xml\"}", "format"},
        {"{" ASK ",\"format\":{\"type\":\"x\"}}", "format.type"},
        {"{" ASK ",\"think\":3}", "think"},
        {"{" ASK ",\"template\":\"x\"}", "template"},
    };
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        struct request r;
        struct request_error why = {0};
        if (read_text(&r, &ollama_chat, cases[i][0], &why)) fail_msg("%s was read", cases[i][0]);
        assert_string_equal(why.field, cases[i][1]);
    }
}

static void lines_are_the_answer(void **state)
{
    static const char said[] = "Wait.\n<tool_call>\n{\"name\": \"clock\", \"arguments\": {\"a\": 1}}\n</tool_call>";
    for (size_t step = 1; step < sizeof said; step++) {
        struct request r;
        struct request_error why;
        if (!read_text(&r, &ollama_chat, "{\"model\":\"m\"," ASK ",\"tools\":[{\"function\":{\"name\":\"clock\"}}]}",
                       &why))
            fail_msg("%s", why.message);
        r.output_form = (struct answer_form){.calls = CALLS_TAGGED, .tools = json_incref((json_t *)r.tools)};
        struct reply reply;
        struct reply_choice one = {0};
        struct text out = {0};
        reply_begin(&reply, &r, &(struct core_hash){{0}}, (const uint8_t[REPLY_SERIAL_SIZE]){7});
        for (size_t at = 0; at < sizeof said - 1; at += step) {
            const size_t left = sizeof said - 1 - at, size = left < step ? left : step;
            const struct output_text w = {.text = (uint8_t *)(uintptr_t)said + at, .size = size};
            const struct reply_delta delta = {
                .choice = &one, .output = &w, .end = size == left ? QUESTION_STOPPED : QUESTION_GOES_ON};
            assert_true(ollama_chat.write_delta(&reply, &delta, &out));
        }
        char text[64] = "";
        int calls = 0, ends = 0;
        for (const char *at = out.data, *end = at + out.size; at < end;
             at = (const char *)memchr(at, '\n', (size_t)(end - at)) + 1) {
            assert_int_equal(ends, 0);  // nothing follows the last one
            json_t *line = json_loadb(at, (size_t)(end - at), JSON_DISABLE_EOF_CHECK, NULL);
            const json_t *message = json_object_get(line, "message"),
                         *call = json_array_get(json_object_get(message, "tool_calls"), 0),
                         *arguments = json_object_get(json_object_get(call, "function"), "arguments");
            snprintf(text + strlen(text), sizeof text - strlen(text), "%s",
                     json_string_value(json_object_get(message, "content")));
            calls += json_integer_value(json_object_get(arguments, "a")) == 1;
            ends += json_is_true(json_object_get(line, "done"));
            json_decref(line);
        }
        assert_string_equal(text, "Wait.");
        assert_true(calls == 1 && ends == 1);
        free(out.data);
        output_parser_free(&one.parser);
        reply_free(&reply);
        request_free(&r);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(its_clients_are_understood),
        cmocka_unit_test(other_fields_are_ignored),
        cmocka_unit_test(what_is_wrong_is_named),
        cmocka_unit_test(lines_are_the_answer),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
