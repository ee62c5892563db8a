// What a request asks as tokens, and how many may follow; what its model can't read is named.
#include "llm/api/dialect.h"
#include "llm/api/prompt.h"
#include "llm/api/read.h"

#include <stdio.h>
#include <stdlib.h>

#include "unit_test.h"
#include "unit/llm/model/byte_tokenizer.h"

enum { CONTEXT = 12 };

static void read_request(struct request *r, enum request_kind kind, const char *text)
{
    struct request_error why;
    if (!request_read(r, kind == REQUEST_CHAT ? &openai_chat : &openai_completion,
                      (struct slice){(const uint8_t *)text, strlen(text)}, &why))
        fail_msg("%s", why.message);
}

static void texts_leave_room_for_an_answer(void **state)
{
    static const struct {
        const char *text;
        uint32_t count, wanted;
    } cases[] = {
        {"{\"prompt\":\"Hi\"}", 2, 10},  // 16 where it doesn't say, as far as there is room
        {"{\"prompt\":\"Hi\",\"max_tokens\":3}", 2, 3},
        {"{\"prompt\":\"elf letters\",\"max_tokens\":-1}", 11, 1},
        {"{\"prompt\":[104,105,33],\"max_tokens\":99}", 3, 9},
    };
    const struct prompt_model m = {
        .name = "m", .tokenizer = tokenizer_of_bytes(), .vocab = BYTES_TOKENS, .context = CONTEXT};
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        struct request r;
        struct request_error why;
        struct prompt p;
        read_request(&r, REQUEST_COMPLETION, cases[i].text);
        if (!prompt_read(&r, &m, &p, &why)) fail_msg("%s: %s", cases[i].text, why.message);
        assert_int_equal(p.count, cases[i].count);
        assert_int_equal(p.max_tokens, cases[i].wanted);
        free(p.tokens);
        request_free(&r);
    }
    tokenizer_close((struct tokenizer *)(uintptr_t)m.tokenizer);
}

static void what_a_model_cant_read_is_named(void **state)
{
    static const struct {
        enum request_kind kind;
        const char *text, *field, *code;
    } cases[] = {
        {REQUEST_COMPLETION, "{\"prompt\":\"twelve bytes\"}", "prompt", "context_length_exceeded"},
        {REQUEST_COMPLETION, "{\"prompt\":[257]}", "prompt", NULL},
        {REQUEST_CHAT, "{\"messages\":[{\"role\":\"user\",\"content\":\"Hi\"}]}", "model", "no_chat_template"},
    };
    const struct prompt_model m = {.name = "m",
                                   .tokenizer = tokenizer_of_bytes(),
                                   .no_chat = "it has no template",
                                   .vocab = BYTES_TOKENS,
                                   .context = CONTEXT};
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        struct request r;
        struct request_error why;
        struct prompt p;
        read_request(&r, cases[i].kind, cases[i].text);
        assert_false(prompt_read(&r, &m, &p, &why));
        assert_int_equal(why.status, 400);
        assert_string_equal(why.field, cases[i].field);
        if (cases[i].code) assert_string_equal(why.code, cases[i].code);
        free(p.tokens);
        request_free(&r);
    }
    tokenizer_close((struct tokenizer *)(uintptr_t)m.tokenizer);
}

// Editors write control tokens into a prompt, or give what is to follow the answer, where the model was taught so.
static void code_is_completed(void **state)
{
    static const char *const controls[] = {"<|fim_prefix|>", "<|fim_suffix|>", "<|fim_middle|>", "<|fim_pad|>"};
    enum { PREFIX = BYTES_TOKENS, SUFFIX, MIDDLE, PAD };
    static const struct {
        const char *text;
        uint32_t version, tokens[6], count, told, ends;
    } cases[] = {
        {"{\"prompt\":\"ab\"}", 0, {'a', 'b'}, 2, 0, 0},
        {"{\"prompt\":\"a<|fim_pad|>b\"}", 0, {'a', PAD, 'b'}, 3, 2, 0},
        {"{\"prompt\":\"<|fim_pad|>b\"}", 0, {PAD, 'b'}, 2, 2, 0},
        {"{\"prompt\":\"a<|fim_pad|>b\"}", 1, {'a', '<', '|', 'f', 'i', 'm'}, 13, 1, 0},  // peers had it that know no
                                                                                          // other
        {"{\"prompt\":\"a\",\"suffix\":\"b\"}", 0, {PREFIX, 'a', SUFFIX, 'b', MIDDLE}, 5, 2, 1},
        {"{\"prompt\":\"\",\"suffix\":\"b\"}", 0, {PREFIX, SUFFIX, 'b', MIDDLE}, 4, 2, 1},
        {"{\"prompt\":\"<|fim_suffix|>b<|fim_prefix|>a<|fim_middle|>\"}",
         0,
         {SUFFIX, 'b', PREFIX, 'a', MIDDLE},
         5,
         2,
         1},
        {"{\"prompt\":[257,98,258,259]}", 0, {PREFIX, 'b', SUFFIX, MIDDLE}, 4, 2, 1},
    };
    struct tokenizer *t = tokenizer_with(controls, 4), *plain = tokenizer_of_bytes();
    struct prompt_model m = {.name = "m", .tokenizer = t, .vocab = BYTES_TOKENS + 4, .context = 99};
    struct request r;
    struct request_error why;
    struct prompt p;
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        read_request(&r, REQUEST_COMPLETION, cases[i].text);
        r.version = cases[i].version;
        if (!prompt_read(&r, &m, &p, &why)) fail_msg("%s", why.message);
        assert_int_equal(p.count, cases[i].count);
        for (size_t k = 0; k < p.count && k < 6; k++) assert_int_equal(p.tokens[k], cases[i].tokens[k]);
        assert_int_equal(r.version, cases[i].told);
        assert_int_equal(p.ends.count, cases[i].ends);
        if (p.ends.count) assert_int_equal(p.ends.tokens[0], PAD);
        free(p.tokens);
        request_free(&r);
    }
    m.tokenizer = plain;
    read_request(&r, REQUEST_COMPLETION, "{\"prompt\":\"a\",\"suffix\":\"b\"}");
    assert_false(prompt_read(&r, &m, &p, &why));
    assert_string_equal(why.field, "suffix");
    request_free(&r);
    tokenizer_close(t);
    tokenizer_close(plain);
}

// Whatever clients leave out or write in another way, the model's template gets what it knows.
static void templates_get_what_they_know(void **state)
{
#define CALL(arguments) "\"tool_calls\":[{\"id\":\"a\",\"function\":{\"name\":\"f\",\"arguments\":" arguments "}}]"
    static const struct {
        struct chat_habits habits;
        const char *template, *request, *text;
    } cases[] = {
        {{0}, "{{ messages[0].role }}", "[{\"role\":\"developer\",\"content\":\"x\"}]", "system"},
        {{.developer = true}, "{{ messages[0].role }}", "[{\"role\":\"developer\",\"content\":\"x\"}]", "developer"},
        {{0},
         "{{ messages[0].content }}",
         "[{\"role\":\"user\",\"content\":[{\"type\":\"text\",\"text\":\"a\"},{\"type\":\"text\",\"text\":\"b\"}]}]",
         "ab"},
        {{.writes_calls = true},
         "{{ messages[0].content is none }}{{ messages[0].tool_calls[0].function.arguments | tojson }}",
         "[{\"role\":\"assistant\",\"content\":\"\"," CALL("\"{\\\"x\\\":1}\"") "}]",
         "True{\"x\": 1}"},
        {{.writes_calls = true, .arguments_text = true, .content_text = true},
         "[{{ messages[0].content }}]{{ messages[0].tool_calls[0].function.arguments }}",
         "[{\"role\":\"assistant\",\"content\":null," CALL("{\"x\":1}") "}]",
         "[]{\"x\": 1}"},
        {{.writes_calls = true},
         "{{ messages[0].tool_calls[0].function.arguments }}",  // cut off by max_tokens
         "[{\"role\":\"assistant\",\"content\":null," CALL("\"{\\\"x\"") "}]",
         "{\"x"},
        {{0},
         "{{ messages[0].reasoning_content }}{{ messages[0].thinking }}{{ messages[0].tool_calls is defined }}",
         "[{\"role\":\"assistant\",\"content\":\"a\",\"reasoning\":\"r\",\"tool_calls\":null}]",
         "rrFalse"},
        {{0},
         "{{ enable_thinking }}{{ day }}{{ reasoning_effort }}{{ tools is none }}{{ add_generation_prompt }}",
         "[{\"role\":\"user\",\"content\":\"a\"}],\"chat_template_kwargs\":{\"enable_thinking\":false,\"day\":"
         "\"Monday\"},"
         "\"reasoning_effort\":\"high\"",
         "FalseMondayhighTrueTrue"},
    };
#undef CALL
    struct tokenizer *t = tokenizer_of_bytes();
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        struct chat chat = {.tokenizer = t, .habits = cases[i].habits};
        const struct prompt_model m = {
            .name = "m", .tokenizer = t, .chat = &chat, .vocab = BYTES_TOKENS, .context = 999};
        struct request r;
        struct request_error why;
        struct jinja_text text;
        struct prompt p;
        char asked[1024], wrong[CONFIG_WHY_SIZE];
        snprintf(asked, sizeof asked, "{\"messages\":%s}", cases[i].request);
        read_request(&r, REQUEST_CHAT, asked);
        const struct slice template = {(const uint8_t *)cases[i].template, strlen(cases[i].template)};
        if (jinja_open(&chat.program, template, wrong)) fail_msg("%s", wrong);
        if (!prompt_write(&r, &m, &text, &why)) fail_msg("%s", why.message);
        if (text.size != strlen(cases[i].text) || memcmp(text.text, cases[i].text, text.size) != 0)
            fail_msg("%.*s instead of %s", (int)text.size, (char *)text.text, cases[i].text);
        jinja_text_free(&text);
        assert_true(prompt_read(&r, &m, &p, &why) && p.count == strlen(cases[i].text));
        assert_int_equal(r.version, 2);  // no rules of version 1 know it
        free(p.tokens);
        request_free(&r);
        jinja_close(chat.program);
    }
    tokenizer_close(t);
}

#define TOOLS    "\"tools\":[{\"type\":\"function\",\"function\":{\"name\":\"clock\"}}]"
#define ASKS     "{\"role\":\"system\",\"content\":\"Be brief.\"},{\"role\":\"user\",\"content\":\"Noon?\"}"
#define CALLS    "{\"role\":\"assistant\",\"tool_calls\":[{\"function\":{\"name\":\"clock\",\"arguments\":\"{}\"}}]}"
#define RESULTS  "{\"role\":\"tool\",\"content\":\"noon\"},{\"role\":\"user\",\"content\":\"Sure?\"}"
#define TOLD     "Be brief.\n\n# Tools\n"
#define CALLED   "<tool_call>\n{\"name\": \"clock\", \"arguments\": {}}\n</tool_call>"
#define ANSWERED "<tool_response>\nnoon\n</tool_response>\n\nSure?"

// Writes each message as [role:content], and refuses or leaves out what it doesn't know.
#define ROLES   "{% for m in messages %}[{{ m.role }}:{{ m.content }}]{% endfor %}"
#define NO_ROLE "{% if messages[0].role == 'system' %}{{ raise_exception('no') }}{% endif %}" ROLES
#define SILENT  "{% for m in messages if m.role != 'system' %}[{{ m.role }}:{{ m.content }}]{% endfor %}"

// What a template has no place for is said in words, by whom it lets speak.
static void any_model_is_told_of_tools(void **state)
{
    static const struct {
        struct chat_habits habits;
        const char *template, *request, *begins, *ends;
        enum chat_calls calls;
        bool grammar;
    } cases[] = {
        {{0}, ROLES, ASKS "]," TOOLS, "[system:" TOLD, "</tool_call>][user:Noon?]", CALLS_TAGGED, true},
        {{0}, NO_ROLE, ASKS "]," TOOLS, "[user:" TOLD, "</tool_call>\n\nNoon?]", CALLS_TAGGED, true},
        {{0}, SILENT, ASKS "]," TOOLS, "[user:" TOLD, "</tool_call>\n\nNoon?]", CALLS_TAGGED, true},
        {{0},
         ROLES,
         ASKS "," CALLS "," RESULTS "]",
         "[system:Be brief.][user:Noon?][assistant:" CALLED "]",
         "[user:" ANSWERED "]",
         CALLS_UNKNOWN,
         false},
        // A form that isn't known here is as good as none; one that is known stays, unless a call is wanted or strict.
        {{.tools = true}, ROLES, ASKS "]," TOOLS, "[system:" TOLD, "[user:Noon?]", CALLS_TAGGED, true},
        {{.tools = true, .writes_calls = true, .calls = CALLS_LISTED},
         ROLES,
         ASKS "]," TOOLS,
         "[system:Be brief.]",
         "[user:Noon?]",
         CALLS_LISTED,
         false},
        {{.tools = true, .writes_calls = true, .calls = CALLS_LISTED},
         ROLES,
         ASKS "],\"tools\":[{\"type\":\"function\",\"function\":{\"name\":\"now\",\"strict\":true}}]",
         "[system:Be brief.\n",
         "</tool_call>][user:Noon?]",
         CALLS_TAGGED,
         true},
        {{.tools = true, .writes_calls = true, .calls = CALLS_BRACED},
         ROLES,
         ASKS "]," TOOLS ",\"tool_choice\":\"required\"",
         "[system:Be brief.]",
         "[user:Noon?]",
         CALLS_TAGGED,
         true},
    };
    struct tokenizer *t = tokenizer_of_bytes();
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        struct chat chat = {.tokenizer = t, .habits = cases[i].habits};
        const struct prompt_model m = {
            .name = "m", .tokenizer = t, .chat = &chat, .vocab = BYTES_TOKENS, .context = 999};
        const size_t begins = strlen(cases[i].begins), ends = strlen(cases[i].ends);
        struct request r;
        struct request_error why;
        struct jinja_text text;
        char asked[1024], wrong[CONFIG_WHY_SIZE];
        snprintf(asked, sizeof asked, "{\"messages\":[%s}", cases[i].request);
        read_request(&r, REQUEST_CHAT, asked);
        const struct slice template = {(const uint8_t *)cases[i].template, strlen(cases[i].template)};
        if (jinja_open(&chat.program, template, wrong)) fail_msg("%s", wrong);
        if (!prompt_write(&r, &m, &text, &why)) fail_msg("%s", why.message);
        if (text.size < begins + ends || memcmp(text.text, cases[i].begins, begins) != 0 ||
            memcmp(text.text + text.size - ends, cases[i].ends, ends) != 0)
            fail_msg("case %zu: %.*s", i, (int)text.size, (char *)text.text);
        assert_int_equal(r.output_form.calls, cases[i].calls);
        assert_int_equal(r.grammar != NULL, cases[i].grammar);
        jinja_text_free(&text);
        request_free(&r);
        jinja_close(chat.program);
    }
    tokenizer_close(t);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(texts_leave_room_for_an_answer), cmocka_unit_test(what_a_model_cant_read_is_named),
        cmocka_unit_test(templates_get_what_they_know),   cmocka_unit_test(code_is_completed),
        cmocka_unit_test(any_model_is_told_of_tools),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
