// OpenAI's Responses: Codex' own request is read, a request goes on from an earlier one, and events come in the order
// of the reference however the answer was cut.
#include "llm/api/dialect.h"
#include "llm/api/read.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "unit_test.h"

static json_t *find(void *context, const char *id)
{
    return strcmp(id, "resp_ab") == 0 ? json_loads(context, 0, NULL) : NULL;
}

static bool read_text(struct request *r, const char *text, struct request_error *why)
{
    static char kept[] =
        "[{\"type\":\"message\",\"role\":\"user\",\"content\":\"one\"},{\"type\":\"message\",\"id\":"
        "\"msg_ab_0\",\"role\":\"assistant\",\"content\":[{\"type\":\"output_text\",\"text\":\"two\"}]}]";
    const struct request_history history = {.find = find, .context = kept};
    return request_read_on(r, &openai_responses, &history, (struct slice){(const uint8_t *)text, strlen(text)}, why);
}

static void assert_talk(const struct request *r, const char *expected)
{
    char *text = json_dumps(r->conversation, JSON_COMPACT | JSON_SORT_KEYS);
    assert_string_equal(text, expected);
    free(text);
}

#define PART(type, text) "[{\"type\":\"" type "\",\"text\":\"" text "\"}]"

// As codex 0.9x sends it in the middle of a task.
static const char codex[] =
    "{\"model\":\"gpt-5-codex\",\"instructions\":\"You are Codex.\",\"input\":["
    "{\"type\":\"message\",\"role\":\"developer\",\"content\":" PART(
        "input_text",
        "Sandboxed.") "},"
                      "{\"type\":\"message\",\"role\":\"user\",\"content\":" PART(
                          "input_text",
                          "<environment_context>") "},"
                                                   "{\"type\":\"message\",\"role\":\"user\",\"content\":" PART(
                                                       "input_text",
                                                       "List the files.") "},"
                                                                          "{\"type\":\"reasoning\",\"summary\":[],"
                                                                          "\"content\":" PART(
                                                                              "reasoning_text",
                                                                              "ls it is") ",\"encrypted_content\":"
                                                                                          "null},"
                                                                                          "{\"type\":\"function_"
                                                                                          "call\",\"name\":"
                                                                                          "\"shell\",\"arguments\":"
                                                                                          "\"{}\",\"call_id\":"
                                                                                          "\"call_1\"},"
                                                                                          "{\"type\":\"function_"
                                                                                          "call_output\",\"call_"
                                                                                          "id\":\"call_1\","
                                                                                          "\"output\":\"a.txt\"},"
                                                                                          "{\"type\":\"web_search_"
                                                                                          "call\",\"status\":"
                                                                                          "\"completed\"}],"
                                                                                          "\"tools\":[{\"type\":"
                                                                                          "\"web_search\"},{"
                                                                                          "\"type\":\"custom\","
                                                                                          "\"name\":\"apply_"
                                                                                          "patch\",\"format\":{"
                                                                                          "\"type\":\"grammar\"}},"
                                                                                          "{\"type\":\"function\","
                                                                                          "\"name\":\"shell\","
                                                                                          "\"description\":"
                                                                                          "\"Runs\",\"strict\":"
                                                                                          "false,\"parameters\":{"
                                                                                          "\"type\":\"object\","
                                                                                          "\"properties\":{"
                                                                                          "\"command\":{\"type\":"
                                                                                          "\"array\",\"items\":{"
                                                                                          "\"type\":\"string\"}}},"
                                                                                          "\"required\":["
                                                                                          "\"command\"],"
                                                                                          "\"additionalProperties\""
                                                                                          ":false}}],\"tool_"
                                                                                          "choice\":\"auto\","
                                                                                          "\"parallel_tool_calls\":"
                                                                                          "true,\"reasoning\":{"
                                                                                          "\"effort\":"
                                                                                          "\"medium\",\"summary\":"
                                                                                          "\"auto\"},\"store\":"
                                                                                          "false,\"stream\":true,"
                                                                                          "\"include\":["
                                                                                          "\"reasoning.encrypted_"
                                                                                          "content\"],"
                                                                                          "\"prompt_cache_key\":"
                                                                                          "\"k\",\"text\":{"
                                                                                          "\"verbosity\":"
                                                                                          "\"medium\"},\"client_"
                                                                                          "metadata\":{\"x\":\"y\"}"
                                                                                          "}";

static void codex_is_understood(void **state)
{
    struct request r;
    struct request_error why;
    if (!read_text(&r, codex, &why)) fail_msg("%s", why.message);
    assert_talk(&r,
                "[{\"content\":\"You are Codex.\\n\\nSandboxed.\",\"role\":\"system\"},"
                "{\"content\":\"<environment_context>\\n\\nList the files.\",\"role\":\"user\"},"
                "{\"reasoning_content\":\"ls it is\",\"role\":\"assistant\",\"thinking\":\"ls it is\",\"tool_calls\":[{"
                "\"function\":{\"arguments\":\"{}\",\"name\":\"shell\"},\"id\":\"call_1\",\"type\":\"function\"}]},"
                "{\"content\":\"a.txt\",\"role\":\"tool\",\"tool_call_id\":\"call_1\"}]");
    assert_int_equal(json_array_size(r.tools), 1);
    assert_true(r.stream && !r.stored_state && r.grammar);
    request_free(&r);
}

static void a_request_goes_on_from_an_earlier_one(void **state)
{
    static const char *const cases[][2] = {
        {"\"previous_response_id\":\"resp_ab\",\"instructions\":\"new\",\"input\":\"three\"",
         "[{\"content\":\"new\",\"role\":\"system\"},{\"content\":\"one\",\"role\":\"user\"},{\"content\":\"two\","
         "\"role\":"
         "\"assistant\"},{\"content\":\"three\",\"role\":\"user\"}]"},
        {"\"input\":[{\"type\":\"item_reference\",\"id\":\"msg_ab_0\"},{\"role\":\"user\",\"content\":\"three\"}]",
         "[{\"content\":\"two\",\"role\":\"assistant\"},{\"content\":\"three\",\"role\":\"user\"}]"},
    };
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        char text[512];
        struct request r;
        struct request_error why;
        snprintf(text, sizeof text, "{%s}", cases[i][0]);
        if (!read_text(&r, text, &why)) fail_msg("%s", why.message);
        assert_talk(&r, cases[i][1]);
        assert_non_null(r.stored_state);
        request_free(&r);
    }
}

static void what_is_wrong_is_named(void **state)
{
    static const char *const cases[][2] = {
        {"\"model\":\"m\"", "input"},
        {"\"input\":7", "input"},
        {"\"input\":[]", "input"},
        {"\"input\":[7]", "input[0]"},
        {"\"input\":[{\"role\":\"king\"}]", "input[0].role"},
        {"\"input\":[{\"type\":\"compaction\"}]", "input[0].type"},
        {"\"input\":[{\"type\":\"function_call\"}]", "input[0].name"},
        {"\"input\":[{\"role\":\"user\",\"content\":[{\"type\":\"input_image\"}]}]", "input[0].content[0]"},
        {"\"input\":[{\"type\":\"item_reference\",\"id\":\"msg_cd_0\"}]", "input[0].id"},
        {"\"input\":\"a\",\"previous_response_id\":\"resp_cd\"", "previous_response_id"},
        {"\"input\":\"a\",\"background\":true", "background"},
        {"\"input\":\"a\",\"colour\":1", "colour"},
        {"\"input\":\"a\",\"text\":{\"format\":{\"type\":\"json_schema\"}}", "text.format.schema"},
        {"\"input\":\"a\",\"tools\":[{\"type\":\"web_search\"},{\"type\":\"function\",\"name\":\"a b\"}]",
         "tools[1].name"},
        {"\"input\":\"a\",\"tools\":[{\"type\":\"function\",\"name\":\"a\",\"parameters\":{\"type\":\"x\"}}]",
         "tools[0].parameters.type"},
    };
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        char text[256];
        struct request r;
        struct request_error why = {0};
        snprintf(text, sizeof text, "{%s}", cases[i][0]);
        if (read_text(&r, text, &why)) fail_msg("%s was read", text);
        assert_string_equal(why.field, cases[i][1]);
    }
}

// ---- streams ----

static const char *after(const char *text, const char *what)
{
    const char *found = strstr(text, what);
    if (!found) fail_msg("'%s' is missing in %s", what, text);
    return found + strlen(what);
}

// The names of events, the same ones in a row once.
static void names_of(struct text *out, char names[1024])
{
    char last[64] = "";
    text_add(out, "", 1);
    names[0] = 0;
    for (const char *at = out->data; (at = strstr(at, "event: response."));) {
        char name[64];
        at += strlen("event: response.");
        snprintf(name, sizeof name, "%.*s", (int)strcspn(at, "\n"), at);
        if (strcmp(name, last) != 0) snprintf(names + strlen(names), 1024 - strlen(names), "%s ", name);
        snprintf(last, sizeof last, "%s", name);
    }
}

static void events_come_in_order(void **state)
{
    static const struct chat_marks marks = {"<think>", "</think>"};
    static const char said[] =
        "<think>Hm.</think>Wait.\n<tool_call>\n{\"name\": \"clock\", \"arguments\": {\"a\": 1}}\n</tool_call>";
#define ITEM(part) "output_item.added " part "output_item.done "
    static const char expected[] =
        "created in_progress " ITEM("content_part.added reasoning_text.delta reasoning_text.done content_part.done ")
            ITEM("content_part.added output_text.delta output_text.done content_part.done ")
                ITEM("function_call_arguments.delta function_call_arguments.done ") "completed ";
    for (size_t step = 1; step < sizeof said; step++) {
        struct request r;
        struct request_error why;
        if (!read_text(&r, "{\"model\":\"m\",\"input\":\"a\",\"tools\":[{\"type\":\"function\",\"name\":\"clock\"}]}",
                       &why))
            fail_msg("%s", why.message);
        r.output_form =
            (struct answer_form){.calls = CALLS_TAGGED, .thoughts = &marks, .tools = json_incref((json_t *)r.tools)};
        struct reply reply;
        struct reply_choice one = {0};
        struct text out = {0};
        reply_begin(&reply, &r, &(struct core_hash){{0}}, (const uint8_t[REPLY_SERIAL_SIZE]){7});
        assert_true(openai_responses.begin(&reply, &out));
        for (size_t at = 0; at < sizeof said - 1; at += step) {
            const size_t left = sizeof said - 1 - at, size = left < step ? left : step;
            const struct output_text w = {.text = (uint8_t *)(uintptr_t)said + at, .size = size};
            const struct reply_delta delta = {
                .choice = &one, .output = &w, .end = size == left ? QUESTION_STOPPED : QUESTION_GOES_ON};
            assert_true(openai_responses.write_delta(&reply, &delta, &out));
        }
        char names[1024];
        names_of(&out, names);
        assert_string_equal(names, expected);
        const char *last = after(out.data, "event: response.completed");
        (void)after(after(after(last, "\"text\":\"Hm.\""), "\"text\":\"Wait.\""), "\"arguments\":\"{\\\"a\\\": 1}\"");
        text_add(&reply.stored_state, "", 1);
        (void)after(after(reply.stored_state.data, "\"content\":\"a\"}"), "\"type\":\"function_call\"");
        free(out.data);
        output_parser_free(&one.parser);
        reply_free(&reply);
        request_free(&r);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(codex_is_understood),
        cmocka_unit_test(a_request_goes_on_from_an_earlier_one),
        cmocka_unit_test(what_is_wrong_is_named),
        cmocka_unit_test(events_come_in_order),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
