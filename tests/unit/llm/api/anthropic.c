// Anthropic's Messages: Claude Code's own request is read, errors name the field, and a stream's events are those that
// its clients put together.
#include "llm/api/dialect.h"
#include "llm/api/read.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "unit_test.h"

// As claude 2.1 sends it in the middle of a task.
static const char claude_code[] =
    "{\"model\":\"claude-sonnet-4-6\",\"max_tokens\":32000,\"stream\":true,\"metadata\":{\"user_id\":\"u\"},"
    "\"system\":[{\"type\":\"text\",\"text\":\"x-anthropic-billing-header: cc_version=2.1.37.0d9; cch=fa690;\"},"
    "{\"type\":\"text\",\"text\":\"You are Claude Code.\",\"cache_control\":{\"type\":\"ephemeral\"}},"
    "{\"type\":\"text\",\"text\":\"Be "
    "brief.\"}],\"thinking\":{\"type\":\"adaptive\"},\"output_config\":{\"effort\":\"high\"},"
    "\"context_management\":{\"edits\":[]},\"tools\":[{\"name\":\"Bash\",\"description\":\"Runs\",\"input_schema\":{\"$"
    "schema\":"
    "\"x\",\"type\":\"object\",\"properties\":{\"command\":{\"type\":\"string\"}},\"required\":[\"command\"]}},{"
    "\"type\":"
    "\"web_search_20250305\",\"name\":\"web_search\"}],\"messages\":[{\"role\":\"user\",\"content\":[{\"type\":"
    "\"text\",\"text\":"
    "\"<system-reminder>\"},{\"type\":\"text\",\"text\":\"List\"}]},{\"role\":\"assistant\",\"content\":[{\"type\":"
    "\"thinking\","
    "\"thinking\":\"ls\",\"signature\":\"s\"},{\"type\":\"text\",\"text\":\"So.\"},{\"type\":\"tool_use\",\"id\":"
    "\"t1\",\"name\":"
    "\"Bash\",\"input\":{\"command\":\"ls\"}}]},{\"role\":\"user\",\"content\":[{\"type\":\"tool_result\",\"tool_use_"
    "id\":\"t1\","
    "\"content\":[{\"type\":\"text\",\"text\":\"a.txt\"}]},{\"type\":\"text\",\"text\":\"Go on\"}]}]}";

static bool read_text(struct request *r, const char *text, struct request_error *why)
{
    return request_read(r, &anthropic, (struct slice){(const uint8_t *)text, strlen(text)}, why);
}

static void claude_code_is_understood(void **state)
{
    struct request r;
    struct request_error why;
    if (!read_text(&r, claude_code, &why)) fail_msg("%s", why.message);
    char *text = json_dumps(r.conversation, JSON_COMPACT | JSON_SORT_KEYS);
    assert_string_equal(
        text, "[{\"content\":\"You are Claude Code.\\n\\nBe brief.\",\"role\":\"system\"},"
              "{\"content\":\"<system-reminder>\\n\\nList\",\"role\":\"user\"},"
              "{\"content\":\"So.\",\"reasoning_content\":\"ls\",\"role\":\"assistant\",\"thinking\":\"ls\",\"tool_"
              "calls\":[{\"function\":{\"arguments\":{\"command\":\"ls\"},\"name\":\"Bash\"},\"id\":\"t1\",\"type\":"
              "\"function\"}]},{\"content\":\"a.txt\",\"role\":\"tool\",\"tool_call_id\":\"t1\"},"
              "{\"content\":\"Go on\",\"role\":\"user\"}]");
    free(text);
    assert_int_equal(json_array_size(r.tools), 1);
    assert_true(r.stream && !r.no_thinking && r.max_tokens == 32000);
    request_free(&r);
    static const char plain[] =
        "{\"system\":\"x-anthropic-billing-header: c;\\nBe brief.\",\"messages\":[{\"role\":\"user\","
        "\"content\":\"a\"}]}";
    if (!read_text(&r, plain, &why)) fail_msg("%s", why.message);
    assert_string_equal(json_string_value(json_object_get(json_array_get(r.conversation, 0), "content")), "Be brief.");
    assert_true(r.no_thinking);  // who doesn't ask for thoughts gets none
    request_free(&r);
}

#define ASK            "\"messages\":[{\"role\":\"user\",\"content\":\"a\"}]"
#define BLOCK(content) "\"messages\":[{\"role\":\"user\",\"content\":[{\"type\":\"text\",\"text\":\"a\"}," content "]}]"

static void what_is_wrong_is_named(void **state)
{
    static const char *const cases[][2] = {
        {"\"model\":\"m\"", "messages"},
        {"\"messages\":7", "messages"},
        {"\"messages\":[]", "messages"},
        {"\"messages\":[{\"role\":\"king\",\"content\":\"a\"}]", "messages[0].role"},
        {"\"messages\":[{\"role\":\"user\"}]", "messages[0].content"},
        {BLOCK("{\"type\":\"image\",\"source\":{}}"), "messages[0].content[1]"},
        {BLOCK("{\"type\":\"document\",\"source\":{\"type\":\"base64\"}}"), "messages[0].content[1]"},
        {ASK ",\"safeguards\":{}", "safeguards"},
        {ASK ",\"thread\":{\"type\":\"new\"}", "thread"},
        {ASK ",\"system\":7", "system"},
        {ASK ",\"system\":[{\"type\":\"image\"}]", "system[0]"},
        {ASK ",\"temperature\":3", "temperature"},
        {ASK ",\"colour\":1", "colour"},
        {ASK ",\"thinking\":true", "thinking"},
        {ASK ",\"mcp_servers\":[{}]", "mcp_servers"},
        {ASK ",\"tool_choice\":{\"type\":\"any\"}", "tool_choice"},
        {ASK ",\"tools\":[{\"type\":\"bash_20250124\",\"name\":\"bash\"},{\"name\":\"a\",\"input_schema\":{\"type\":"
             "\"x\"}}]",
         "tools[1].input_schema.type"},
        {ASK ",\"output_config\":{\"format\":{\"type\":\"json_schema\"}}", "output_config.format"},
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

// The client's runner of tools reads there that it must send the whole conversation instead.
static void a_thread_is_refused_as_its_clients_know(void **state)
{
    struct request r;
    struct request_error why = {0};
    assert_false(read_text(&r, "{" ASK ",\"thread\":{\"type\":\"new\"}}", &why));
    json_t *told = anthropic.error(&why), *details = json_object_get(json_object_get(told, "error"), "details");
    char *text = json_dumps(details, JSON_COMPACT);
    assert_string_equal(text, "{\"error_code\":\"thread_unsupported_request\",\"unsupported\":[\"thread\"]}");
    free(text);
    json_decref(told);
}

// ---- streams ----

// Puts the blocks together as clients do; what they are doesn't depend on where the answer was cut.
static void add_event(const json_t *event, char all[512], int *blocks)
{
    const char *type = json_string_value(json_object_get(event, "type"));
    const json_t *delta = json_object_get(event, "delta"), *block = json_object_get(event, "content_block"), *text;
    const size_t had = strlen(all), room = 512 - had;
    static const char *const keys[] = {"thinking", "text", "partial_json", "stop_reason"};
    if (strcmp(type, "content_block_start") == 0) {
        assert_int_equal(json_integer_value(json_object_get(event, "index")), (*blocks)++);
        snprintf(all + had, room, "%s:", json_string_value(json_object_get(block, "type")));
    } else if (strcmp(type, "content_block_delta") == 0 || strcmp(type, "message_delta") == 0) {
        for (int i = 0; i < 4; i++)
            if ((text = json_object_get(delta, keys[i]))) snprintf(all + had, room, "%s", json_string_value(text));
    } else {
        snprintf(all + had, room, strcmp(type, "content_block_stop") == 0 ? ";" : "%s ", type);
    }
}

static void events_are_the_answer(void **state)
{
    static const struct chat_marks marks = {"<think>", "</think>"};
    static const char said[] =
        "<think>Hm.</think>Wait.\n<tool_call>\n{\"name\": \"clock\", \"arguments\": {\"a\": 1}}\n</tool_call>";
    for (size_t step = 1; step < sizeof said; step++) {
        struct request r;
        struct request_error why;
        if (!read_text(&r, "{\"model\":\"m\"," ASK ",\"tools\":[{\"name\":\"clock\"}]}", &why))
            fail_msg("%s", why.message);
        r.output_form =
            (struct answer_form){.calls = CALLS_TAGGED, .thoughts = &marks, .tools = json_incref((json_t *)r.tools)};
        struct reply reply;
        struct reply_choice one = {0};
        struct text out = {0};
        reply_begin(&reply, &r, &(struct core_hash){{0}}, (const uint8_t[REPLY_SERIAL_SIZE]){7});
        assert_true(anthropic.begin(&reply, &out));
        for (size_t at = 0; at < sizeof said - 1; at += step) {
            const size_t left = sizeof said - 1 - at, size = left < step ? left : step;
            const struct output_text w = {.text = (uint8_t *)(uintptr_t)said + at, .size = size};
            const struct reply_delta delta = {
                .choice = &one, .output = &w, .end = size == left ? QUESTION_STOPPED : QUESTION_GOES_ON};
            assert_true(anthropic.write_delta(&reply, &delta, &out));
        }
        text_add(&out, "", 1);
        char all[512] = "";
        int blocks = 0;
        for (const char *at = out.data; (at = strstr(at, "data: "));) {
            json_t *event = json_loads(at + strlen("data: "), JSON_DISABLE_EOF_CHECK, NULL);
            assert_non_null(event);
            add_event(event, all, &blocks);
            json_decref(event);
            at++;
        }
        assert_string_equal(all, "message_start thinking:Hm.;text:Wait.;tool_use:{\"a\": 1};tool_usemessage_stop ");
        free(out.data);
        output_parser_free(&one.parser);
        reply_free(&reply);
        request_free(&r);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(claude_code_is_understood),
        cmocka_unit_test(what_is_wrong_is_named),
        cmocka_unit_test(a_thread_is_refused_as_its_clients_know),
        cmocka_unit_test(events_are_the_answer),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
