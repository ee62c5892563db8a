// Tools: what a model is told of them and of earlier calls, which texts its answer may be, and that a client gets the
// same calls however the text was cut. Expected prompts are what Qwen 2.5's template writes.
#include "llm/api/dialect.h"
#include "llm/api/read.h"
#include "llm/api/tools.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "unit_test.h"

#include "llm/model/answer/grammar_mask.h"

#define WEATHER                                                                                                      \
    "{\"type\":\"function\",\"function\":{\"name\":\"weather\",\"parameters\":{\"type\":\"object\",\"properties\":{" \
    "\"town\":{\"type\":\"string\"}},\"required\":[\"town\"]}}}"
#define CLOCK                 "{\"type\":\"function\",\"function\":{\"name\":\"clock\"}}"
#define HELLO                 "\"model\":\"m\",\"messages\":[{\"role\":\"user\",\"content\":\"Hi\"}]"
#define CALL(name, arguments) "<tool_call>\n{\"name\": \"" name "\", \"arguments\": " arguments "}\n</tool_call>"

static bool read_text(struct request *r, const char *text, struct request_error *why)
{
    return request_read(r, &openai_chat, (struct slice){(const uint8_t *)text, strlen(text)}, why);
}

static void a_model_is_told_as_it_was_taught(void **state)
{
    struct request r;
    struct request_error why;
    static const char text[] =
        "{\"messages\":[{\"role\":\"user\",\"content\":\"Rain?\"},{\"role\":\"assistant\",\"content\":null,\"tool_"
        "calls\":["
        "{\"id\":\"a\",\"type\":\"function\",\"function\":{\"name\":\"weather\",\"arguments\":\"{\\\"town\\\":"
        "\\\"Ulm\\\"}\"}},"
        "{\"id\":\"b\",\"type\":\"function\",\"function\":{\"name\":\"clock\",\"arguments\":\"{}\"}}]},"
        "{\"role\":\"tool\",\"tool_call_id\":\"a\",\"content\":\"wet\"},{\"role\":\"tool\",\"tool_call_id\":\"b\","
        "\"content\":\"noon\"}],\"tools\":[" WEATHER "," CLOCK "]}";
    static const char *const told[][2] = {
        {"user", "Rain?"},
        {"assistant", CALL("weather", "{\"town\": \"Ulm\"}") "\n" CALL("clock", "{}")},
        {"user", "<tool_response>\nwet\n</tool_response>\n<tool_response>\nnoon\n</tool_response>"}};
    static const char system[] =
        "Be brief.\n\n# Tools\n\nYou may call one or more functions to assist with the user query.\n\nYou are provided "
        "with "
        "function signatures within <tools></tools> XML tags:\n<tools>\n{\"type\": \"function\", \"function\": "
        "{\"name\": "
        "\"weather\", \"parameters\": {\"type\": \"object\", \"properties\": {\"town\": {\"type\": \"string\"}}, "
        "\"required\": "
        "[\"town\"]}}}\n{\"type\": \"function\", \"function\": {\"name\": \"clock\"}}\n</tools>\n\nFor each function "
        "call, "
        "return a json object with function name and arguments within <tool_call></tool_call> XML tags:\n<tool_call>\n"
        "{\"name\": <function-name>, \"arguments\": <args-json-object>}\n</tool_call>";
    if (!read_text(&r, text, &why)) fail_msg("%s", why.message);
    assert_int_equal(r.message_count, 3);
    for (int i = 0; i < 3; i++) {
        assert_memory_equal(r.messages[i].role.data, told[i][0], strlen(told[i][0]));
        assert_int_equal(r.messages[i].content.size, strlen(told[i][1]));
        assert_memory_equal(r.messages[i].content.data, told[i][1], strlen(told[i][1]));
    }
    size_t size;
    char *said = tools_tell(&r, (struct slice){(const uint8_t *)"Be brief.", 9}, &size);
    assert_int_equal(size, sizeof system - 1);
    assert_memory_equal(said, system, size);
    free(said);
    request_free(&r);
}

static bool lets_through(const struct request *r, const char *text)
{
    struct grammar_state p;
    assert_int_equal(grammar_state_open(&p, r->grammar), CORE_ERR_OK);
    bool good = true;
    for (; *text && good; text++)
        good = grammar_state_advance(&p, (struct slice){(const uint8_t *)text, 1}) == CORE_ERR_OK;
    good = good && grammar_state_may_end(&p);
    grammar_state_close(&p);
    return good;
}

static void calls_fit_their_tools(void **state)
{
    static const char rain[] = CALL("weather", "{\"town\":\"Ulm\"}"), noon[] = CALL("clock", "{\"any\": 1}"),
                      wrong[] = CALL("weather", "{}"), both[] = "Wait.\n" CALL("clock", "{}") "\n" CALL("clock", "{}");
    static const struct {
        const char *more;
        bool text, rain, noon, both, object;
    } cases[] = {
        {"", true, true, true, true, true},
        {",\"tool_choice\":\"required\"", false, true, true, false, false},
        {",\"tool_choice\":{\"type\":\"function\",\"function\":{\"name\":\"clock\"}}", false, false, true, false,
         false},
        {",\"parallel_tool_calls\":false", true, true, true, false, true},
        {",\"response_format\":{\"type\":\"json_object\"}", false, true, true, false, true},
    };
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        char text[1024];
        struct request r;
        struct request_error why;
        snprintf(text, sizeof text, "{" HELLO ",\"tools\":[" WEATHER "," CLOCK "]%s}", cases[i].more);
        if (!read_text(&r, text, &why)) fail_msg("%s", why.message);
        assert_int_equal(lets_through(&r, "It is <tool<tool_cal l> noon."), cases[i].text);
        assert_int_equal(lets_through(&r, rain), cases[i].rain);
        assert_int_equal(lets_through(&r, noon), cases[i].noon);
        assert_int_equal(lets_through(&r, both), cases[i].both);
        assert_int_equal(lets_through(&r, "{\"a\": 1}"), cases[i].object);
        assert_false(lets_through(&r, wrong));
        request_free(&r);
    }
}

// Anthropic allows 128 letters, MCP and Ollama dots; what a client speaks says nothing of where its tools come from.
static void names_are_as_tools_have_them(void **state)
{
    static const char *const names[] = {
        "calendar.read", "files/read:all", "\xe6\x9d\xb1",
        "mcp__8b383b1d-b46a-4b70-994c-c7c26b866287__check_domain_availability_and_price"};
    static const struct {
        const struct dialect *dialect;
        const char *request;
    } cases[] = {
        {&openai_chat, "{" HELLO ",\"tools\":[{\"function\":{\"name\":\"%s\"}}]}"},
        {&ollama_chat, "{" HELLO ",\"tools\":[{\"function\":{\"name\":\"%s\"}}]}"},
        {&anthropic, "{" HELLO ",\"tools\":[{\"name\":\"%s\"}]}"},
        {&openai_responses, "{\"input\":\"a\",\"tools\":[{\"type\":\"function\",\"name\":\"%s\"}]}"},
    };
    for (size_t i = 0; i < 4 * sizeof cases / sizeof *cases; i++) {
        char text[512], call[512];
        struct request r;
        struct request_error why;
        snprintf(text, sizeof text, cases[i / 4].request, names[i % 4]);
        snprintf(call, sizeof call, CALL("%s", "{}"), names[i % 4]);
        if (!request_read(&r, cases[i / 4].dialect, (struct slice){(const uint8_t *)text, strlen(text)}, &why))
            fail_msg("%s: %s", text, why.message);
        assert_true(lets_through(&r, call));
        request_free(&r);
    }
}

static void what_is_wrong_is_named(void **state)
{
    static const char *const cases[][2] = {
        {",\"tools\":7", "tools"},
        {",\"tools\":[{}]", "tools[0].function.name"},
        {",\"tools\":[{\"function\":{\"name\":\"a b\"}}]", "tools[0].function.name"},
        {",\"tools\":[{\"function\":{\"name\":\"a\",\"parameters\":{\"type\":\"x\"}}}]",
         "tools[0].function.parameters.type"},
        {",\"tool_choice\":\"required\"", "tool_choice"},
        {",\"tools\":[" CLOCK "],\"tool_choice\":{\"function\":{\"name\":\"cloc\"}}", "tool_choice"},
    };
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        char text[1024];
        struct request r;
        struct request_error why;
        snprintf(text, sizeof text, "{" HELLO "%s}", cases[i][0]);
        if (read_text(&r, text, &why)) fail_msg("%s was read", text);
        assert_string_equal(why.field, cases[i][1]);
    }
}

// Agents bring dozens of tools with schemas that are together more than a grammar holds: then any object is good,
// unless one of them is strict.
static void too_many_schemas_hold_no_arguments(void **state)
{
    enum { TOOLS = 60, SIZE = 1 << 20 };
    char *text = malloc(SIZE);
    assert_non_null(text);
    for (int strict = 0; strict < 2; strict++) {
        size_t size = (size_t)snprintf(text, SIZE, "{" HELLO ",\"tools\":[");
        for (int i = 0; i < TOOLS; i++) {
            size += (size_t)snprintf(text + size, SIZE - size,
                                     "%s{\"function\":{\"name\":\"t%d\",\"strict\":%s,\"parameters\":{\"type\":"
                                     "\"object\",\"properties\":{",
                                     i ? "," : "", i, strict && i == 7 ? "true" : "false");
            for (int k = 0; k < 40; k++)
                size += (size_t)snprintf(text + size, SIZE - size, "%s\"a_property_of_many_%d\":{\"type\":\"string\"}",
                                         k ? "," : "", k);
            size += (size_t)snprintf(text + size, SIZE - size, "}}}}");
        }
        snprintf(text + size, SIZE - size, "]}");
        struct request r;
        struct request_error why;
        const bool read = read_text(&r, text, &why);
        assert_int_equal(read, !strict);
        if (!read) continue;
        assert_true(lets_through(&r, CALL("t3", "{\"any\": 1}")));
        assert_false(lets_through(&r, CALL("t99", "{}")));
        request_free(&r);
    }
    free(text);
}

static void append(char to[64], const char *text)
{
    const size_t size = strlen(to);
    assert_true(size + strlen(text) < 64);
    snprintf(to + size, 64 - size, "%s", text);
}

// Puts a stream's pieces together as clients do: by their index.
static void add_piece(const json_t *delta, char *content, char calls[2][2][64])
{
    const json_t *call;
    size_t i;
    const char *text = json_string_value(json_object_get(delta, "content"));
    append(content, text ? text : "");
    json_array_foreach(json_object_get(delta, "tool_calls"), i, call)
    {
        const json_int_t index = json_integer_value(json_object_get(call, "index"));
        const json_t *function = json_object_get(call, "function"), *name = json_object_get(function, "name");
        assert_true(index >= 0 && index < 2);
        if (name) assert_string_equal(json_string_value(json_object_get(call, "type")), "function");
        if (name) append(calls[index][0], json_string_value(name));
        append(calls[index][1], json_string_value(json_object_get(function, "arguments")));
    }
}

// A piece of an answer, which ends behind a letter, as its client gets it: in JSON.
static void pass_on(struct calls *c, const char *text, size_t size, bool last, char *content, char calls[2][2][64])
{
    json_t *delta = json_object();
    assert_true(calls_read(c, "chatcmpl-7", (struct slice){(const uint8_t *)text, size}, last, delta));
    char *sent = json_dumps(delta, 0);
    if (!sent) fail_msg("a piece behind '%.*s' is cut within a letter", (int)c->size, c->text);
    free(sent);
    add_piece(delta, content, calls);
    json_decref(delta);
}

static size_t whole(const char *text, size_t size)
{
    while ((text[size] & 0xc0) == 0x80) size++;
    return size;
}

static void calls_are_the_same_in_all_pieces(void **state)
{
    static const char text[] = "S\xc3\xb6 <tool> it\n is.\n" CALL(
        "weather", "{\"town\": \"\xe6\x9d\xb1\xe4\xba\xac a}\\\"\xc3\xa9\"}") "\n" CALL("clock", "{}");
    for (size_t step = 1; step <= sizeof text; step++) {
        struct calls c = {0};
        char content[64] = "", calls[2][2][64] = {{""}};
        for (size_t at = 0, size; at < sizeof text - 1; at += size) {
            const size_t left = sizeof text - 1 - at;
            size = left < step ? left : whole(text + at, step);
            pass_on(&c, text + at, size, size == left, content, calls);
        }
        assert_string_equal(content, "S\xc3\xb6 <tool> it\n is.");
        assert_string_equal(calls[0][0], "weather");
        assert_string_equal(calls[0][1], "{\"town\": \"\xe6\x9d\xb1\xe4\xba\xac a}\\\"\xc3\xa9\"}");
        assert_string_equal(calls[1][0], "clock");
        assert_string_equal(calls[1][1], "{}");
        assert_int_equal(c.count, 2);
        calls_free(&c);
    }
}

// Where an answer ends at `max_tokens`, its client has all that was written of the arguments, and nothing else.
static void a_call_that_is_cut_has_what_was_written(void **state)
{
    static const char arguments[] = "{\"a\": {\"town\": \"K\xc3\xb6ln \\\"}\", \"in\": {}}, \"b\": \"\xe4\xba\xac\"}";
    static const char head[] = "<tool_call>\n{\"name\": \"weather\", \"arguments\": ";
    char text[256];
    const size_t from = sizeof head - 1, all = sizeof arguments - 1;
    snprintf(text, sizeof text, "%s%s}\n</tool_call>", head, arguments);
    for (size_t end = from; end <= strlen(text); end = whole(text, end + 1))
        for (size_t begun = 0; begun < end; begun = whole(text, begun + 1)) {
            struct calls c = {0};
            char content[64] = "", calls[2][2][64] = {{""}};
            if (begun) pass_on(&c, text, begun, false, content, calls);
            pass_on(&c, text + begun, end - begun, true, content, calls);
            const size_t written = end - from < all ? end - from : all;
            assert_int_equal(strlen(calls[0][1]), written);
            assert_memory_equal(calls[0][1], arguments, written);
            calls_free(&c);
        }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_model_is_told_as_it_was_taught),
        cmocka_unit_test(calls_fit_their_tools),
        cmocka_unit_test(names_are_as_tools_have_them),
        cmocka_unit_test(what_is_wrong_is_named),
        cmocka_unit_test(too_many_schemas_hold_no_arguments),
        cmocka_unit_test(calls_are_the_same_in_all_pieces),
        cmocka_unit_test(a_call_that_is_cut_has_what_was_written),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
