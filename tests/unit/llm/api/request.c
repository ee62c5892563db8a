// Requests of the API: what clients send is read, what can't be done is refused by its field's name.
#include "llm/api/dialect.h"
#include "llm/api/read.h"

#include <stdio.h>
#include <string.h>

#include "llm/model/files/sampling_defaults.h"
#include "core/utf8.h"
#include "unit_test.h"

#define ASK "\"model\":\"m\",\"messages\":[{\"role\":\"user\",\"content\":\"Hi\"}]"

static bool read_text(struct request *r, enum request_kind kind, const char *text, struct request_error *why)
{
    static const struct dialect *const dialects[] = {[REQUEST_CHAT] = &openai_chat,
                                                     [REQUEST_COMPLETION] = &openai_completion,
                                                     [REQUEST_TOKENIZE] = &openai_tokenize,
                                                     [REQUEST_DETOKENIZE] = &openai_detokenize};
    return request_read(r, dialects[kind], (struct slice){(const uint8_t *)text, strlen(text)}, why);
}

static void a_chat_is_read(void **state)
{
    struct request r;
    struct request_error why;
    static const char text[] =
        "{\"model\":\"smollm2\",\"messages\":[{\"role\":\"developer\",\"content\":\"Be brief.\"},{\"role\":\"user\","
        "\"content\":[{\"type\":\"text\",\"text\":\"a\"},{\"type\":\"text\",\"text\":\"b\\u0000c\"}]}],\"stop\":[\"x\","
        "\"yy\"],"
        "\"max_completion_tokens\":7,\"temperature\":0,\"top_p\":0,\"seed\":-3,\"stream\":true,\"user\":\"me\",\"n\":1,"
        "\"stream_options\":{\"include_usage\":true},\"logprobs\":true,\"top_logprobs\":2,\"tools\":[],\"logit_bias\":"
        "null}";
    if (!read_text(&r, REQUEST_CHAT, text, &why)) fail_msg("%s", why.message);
    assert_string_equal(r.model, "smollm2");
    assert_int_equal(r.message_count, 2);
    assert_memory_equal(r.messages[0].role.data, "system", r.messages[0].role.size);
    assert_int_equal(r.messages[1].content.size, 4);
    assert_memory_equal(r.messages[1].content.data, "ab\0c", 4);
    assert_int_equal(r.stops.count, 2);
    assert_int_equal(r.max_tokens, 7);
    assert_true(r.stream && r.usage && r.seeded && r.logprobs && r.top_logprobs == 2);
    assert_int_equal(r.sampling.seed, (uint64_t)-3);
    const struct sampling_defaults usual = sampling_defaults_of(NULL);
    sampling_defaults_fill(&usual, &r.sampling, &r.bias);  // what isn't said is the model's
    assert_true(r.sampling.temperature == 0 && r.sampling.top_p < 1e-5f && r.sampling.min_p == usual.min_p);
    assert_int_equal(sampling_check(&r.sampling), CORE_ERR_OK);
    request_free(&r);
}

// What programs for llama.cpp, vLLM and others send beside OpenAI's own.
static void ways_to_draw_are_read(void **state)
{
    struct request r;
    struct request_error why;
    static const char text[] =
        "{" ASK ",\"n\":3,\"presence_penalty\":-2,\"frequency_penalty\":0.5,\"logit_bias\":{\"7\":-100,\"12\":1.5},"
        "\"top_k\":40,\"repeat_penalty\":1.1,\"typical_p\":1,\"mirostat\":0,\"max_tokens\":-1,\"cache_prompt\":true,"
        "\"reasoning_effort\":\"low\",\"stream_options\":{\"continuous_usage_stats\":false}}";
    if (!read_text(&r, REQUEST_CHAT, text, &why)) fail_msg("%s", why.message);
    assert_int_equal(r.n, 3);
    assert_true(r.bias.presence == -2 && r.bias.frequency == 0.5f && r.bias.repeat == 1.1f);
    assert_int_equal(r.bias.repeat_last, 64);
    assert_int_equal(r.bias.bias_count, 2);
    assert_true(r.bias.biases[0].token == 7 && r.bias.biases[0].by == -100 && r.bias.biases[1].by == 1.5f);
    assert_int_equal(r.sampling.top_k, 40);
    assert_int_equal(r.max_tokens, REQUEST_TOKENS_MAX);
    request_forget(&r);
    assert_string_equal(r.model, "m");
    request_free(&r);
    if (!read_text(&r, REQUEST_COMPLETION, "{\"prompt\":[\"a\",[4,5],\"c\"],\"n\":2,\"best_of\":2}", &why))
        fail_msg("%s", why.message);
    assert_int_equal(json_array_size(r.prompts), 3);
    assert_true(request_prompt(&r, 1, &why) && r.token_count == 2 && r.tokens[1] == 5);
    assert_true(request_prompt(&r, 2, &why) && !r.tokens && r.prompt.data[0] == 'c');
    request_free(&r);
}

// Hermes Agent's options for Ollama, and a field of jupyter-ai's.
static void options_of_ollama_are_read(void **state)
{
    struct request r;
    struct request_error why;
    static const char text[] = "{" ASK ",\"temperature\":0.5,\"api_key_name\":\"KEY\",\"options\":{\"num_ctx\":65536,"
                               "\"temperature\":1,\"top_k\":7,\"colour\":1}}";
    if (!read_text(&r, REQUEST_CHAT, text, &why)) fail_msg("%s", why.message);
    assert_true(r.sampling.temperature == 0.5f && r.sampling.top_k == 7);  // a field of its own counts more
    assert_string_equal(r.ignored, "options.colour");
    request_free(&r);
}

// What is told of stays within a header, whatever names strangers choose.
static void a_list_of_ignored_places_fits_a_header(void **state)
{
    char ignored[REQUEST_IGNORED_SIZE] = "", name[200];
    request_ignore(ignored, "a\r\nX: b");
    request_ignore(ignored, "a,b");
    request_ignore(ignored, "a");
    request_ignore(ignored, "a?b");
    assert_string_equal(ignored, "a??X:?b, a?b, a");
    memset(name, 'x', sizeof name);
    name[sizeof name - 1] = 0;
    for (int i = 0; i < 9; i++) {
        name[0] = (char)('0' + i);
        request_ignore(ignored, name);
    }
    assert_true(strlen(ignored) < REQUEST_IGNORED_SIZE);
    assert_string_equal(ignored + strlen(ignored) - 5, ", ...");
}

// All that vLLM's own request holds where nobody has changed it, and what turns thoughts off.
static void what_asks_for_nothing_is_passed_over(void **state)
{
    static const struct {
        const char *more;
        bool at_once;
    } cases[] = {
        {",\"use_beam_search\":false,\"length_penalty\":1.0,\"stop_token_ids\":[],\"ignore_eos\":false,\"min_tokens\":"
         "0,"
         "\"skip_special_tokens\":true,\"truncate_prompt_tokens\":null,\"bad_words\":[],\"add_special_tokens\":false,"
         "\"priority\":0,\"vllm_xargs\":null,\"grammar\":\"\",\"seed\":-1,\"reasoning_effort\":\"low\"",
         false},
        {",\"chat_template_kwargs\":{\"enable_thinking\":false}", true},
        {",\"chat_template_kwargs\":{\"enable_thinking\":true},\"reasoning_effort\":\"none\"", false},
        {",\"reasoning_effort\":\"none\"", true},
        {",\"reasoning\":{\"effort\":\"none\"}", true},
    };
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        char text[1024];
        struct request r;
        struct request_error why;
        snprintf(text, sizeof text, "{" ASK "%s}", cases[i].more);
        if (!read_text(&r, REQUEST_CHAT, text, &why)) fail_msg("%s", why.message);
        assert_int_equal(r.no_thinking, cases[i].at_once);
        assert_false(r.seeded || r.grammar);
        request_free(&r);
    }
}

static const struct {
    enum request_kind kind;
    const char *text, *field;
} wrongs[] = {
    {REQUEST_CHAT, "{", ""},
    {REQUEST_CHAT, "[1]", ""},
    {REQUEST_CHAT, "{\"model\":\"\xff\"}", "model"},
    {REQUEST_CHAT, "{" ASK ",\"stop\":[\"a\\\"],\",\"\xff\"]}", "stop[1]"},
    {REQUEST_CHAT, "{\"messages\":[{},{\"role\":\"user\",\"content\":\"a\xff\"}]}", "messages[1].content"},
    {REQUEST_CHAT, "{" ASK ",\"\xff\":1}", ""},
    {REQUEST_CHAT, "{" ASK ",\"seed\":123456789012345678901}", "seed"},
    {REQUEST_CHAT, "{\"model\":\"m\"}", "messages"},
    {REQUEST_CHAT, "{\"messages\":[]}", "messages"},
    {REQUEST_CHAT, "{\"messages\":[7]}", "messages[0]"},
    {REQUEST_CHAT, "{\"messages\":[{\"role\":\"king\",\"content\":\"\"}]}", "messages[0].role"},
    {REQUEST_CHAT, "{\"messages\":[{\"role\":\"user\"}]}", "messages[0].content"},
    {REQUEST_CHAT, "{\"messages\":[{\"role\":\"user\",\"content\":[{\"type\":\"image_url\"}]}]}",
     "messages[0].content"},
    {REQUEST_CHAT, "{" ASK ",\"temprature\":1}", "temprature"},
    {REQUEST_CHAT, "{" ASK ",\"temperature\":\"hot\"}", "temperature"},
    {REQUEST_CHAT, "{" ASK ",\"max_tokens\":0}", "max_tokens"},
    {REQUEST_CHAT, "{" ASK ",\"max_tokens\":1.5}", "max_tokens"},
    {REQUEST_CHAT, "{" ASK ",\"stop\":\"\"}", "stop"},
    {REQUEST_CHAT, "{" ASK ",\"n\":0}", "n"},
    {REQUEST_CHAT, "{" ASK ",\"n\":33}", "n"},
    {REQUEST_CHAT, "{" ASK ",\"presence_penalty\":2.1}", "presence_penalty"},
    {REQUEST_CHAT, "{" ASK ",\"frequency_penalty\":\"x\"}", "frequency_penalty"},
    {REQUEST_CHAT, "{" ASK ",\"logit_bias\":[1]}", "logit_bias"},
    {REQUEST_CHAT, "{" ASK ",\"logit_bias\":{\"the\":1}}", "logit_bias"},
    {REQUEST_CHAT, "{" ASK ",\"logit_bias\":{\"7\":101}}", "logit_bias"},
    {REQUEST_CHAT, "{" ASK ",\"mirostat\":2}", "mirostat"},
    {REQUEST_CHAT, "{" ASK ",\"skip_special_tokens\":false}", "skip_special_tokens"},
    {REQUEST_CHAT, "{" ASK ",\"guided_grammar\":\"root ::= x\"}", "guided_grammar"},
    {REQUEST_CHAT, "{" ASK ",\"structured_outputs\":{\"grammar\":\"x\"}}", "structured_outputs.grammar"},
    {REQUEST_CHAT, "{" ASK ",\"structured_outputs\":{\"jsn\":{}}}", "structured_outputs"},
    {REQUEST_CHAT, "{" ASK ",\"guided_choice\":[]}", "guided_choice"},
    {REQUEST_CHAT, "{" ASK ",\"guided_choice\":[\"a\",7]}", "guided_choice"},
    {REQUEST_CHAT, "{" ASK ",\"guided_regex\":\"(?=a)\"}", "guided_regex"},
    {REQUEST_CHAT, "{" ASK ",\"guided_regex\":\"a\\u0000b\"}", "guided_regex"},
    {REQUEST_CHAT, "{" ASK ",\"guided_json\":\"{\"}", "guided_json"},
    {REQUEST_CHAT, "{" ASK ",\"guided_regex\":\"a\",\"guided_choice\":[\"a\"]}", "guided_choice"},
    {REQUEST_CHAT, "{" ASK ",\"chat_template_kwargs\":{\"tools\":[]}}", "chat_template_kwargs"},
    {REQUEST_CHAT, "{" ASK ",\"chat_template_kwargs\":{\"enable_thinking\":\"no\"}}",
     "chat_template_kwargs.enable_thinking"},
    {REQUEST_CHAT, "{" ASK ",\"top_k\":-2}", "top_k"},
    {REQUEST_COMPLETION, "{\"prompt\":\"a\",\"best_of\":2}", "best_of"},
    {REQUEST_COMPLETION, "{\"prompt\":[\"a\",\"b\"],\"n\":17}", "n"},
    {REQUEST_CHAT, "{" ASK ",\"top_logprobs\":2}", "top_logprobs"},
    {REQUEST_CHAT, "{" ASK ",\"stream_options\":{\"include_usage\":true}}", "stream_options"},
    {REQUEST_CHAT, "{" ASK ",\"stream_options\":{\"chunk\":1}}", "stream_options"},
    {REQUEST_CHAT, "{" ASK ",\"ignore_eos\":1}", "ignore_eos"},
    {REQUEST_CHAT, "{" ASK ",\"thinking\":1}", "thinking"},
    {REQUEST_COMPLETION, "{\"prompt\":\"a\",\"suffix\":7}", "suffix"},
    {REQUEST_TOKENIZE, "{\"content\":\"a\",\"parse_special\":7}", "parse_special"},
    {REQUEST_CHAT, "{" ASK ",\"prompt\":\"x\"}", "prompt"},
    {REQUEST_COMPLETION, "{\"model\":\"m\"}", "prompt"},
    {REQUEST_COMPLETION, "{\"prompt\":[\"a\",7]}", "prompt"},
    {REQUEST_COMPLETION, "{\"prompt\":[1,-2]}", "prompt"},
    {REQUEST_DETOKENIZE, "{}", "tokens"},
};

static void what_is_wrong_is_named(void **state)
{
    for (size_t i = 0; i < sizeof wrongs / sizeof *wrongs; i++) {
        struct request r;
        struct request_error why = {0};
        if (read_text(&r, wrongs[i].kind, wrongs[i].text, &why)) fail_msg("%s was read", wrongs[i].text);
        assert_int_equal(why.status, 400);
        assert_string_equal(why.field, wrongs[i].field);
        assert_true(why.message[0]);
    }
}

static void a_prompt_that_is_too_long_is_named(void **state)
{
    static char text[REQUEST_TEXT_MAX + 64] = "{\"prompt\":\"";
    struct request r;
    struct request_error why;
    memset(text + 11, 'a', REQUEST_TEXT_MAX + 1);
    memcpy(text + 11 + REQUEST_TEXT_MAX + 1, "\"}", 3);
    assert_false(read_text(&r, REQUEST_COMPLETION, text, &why));
    assert_string_equal(why.field, "prompt");
}

// Names of other languages are cut to the error's room, not to half a letter, which no JSON could tell.
static void errors_are_whole_letters(void **state)
{
    for (size_t shift = 0; shift < 3; shift++) {
        char name[181] = "abc", text[1024];
        for (size_t i = shift; i + 3 < sizeof name; i += 3) memcpy(name + i, "\xe6\x9d\xb1", 4);
        const int size = snprintf(text, sizeof text,
                                  "{" ASK ",\"response_format\":{\"type\":\"json_schema\",\"json_schema\":{\"schema\":{"
                                  "\"type\":\"object\",\"properties\":{\"%s\":{\"type\":\"x\"}}}}}}",
                                  name);
        assert_true(size < (int)sizeof text);
        struct request r;
        struct request_error why;
        assert_false(read_text(&r, REQUEST_CHAT, text, &why));
        const struct slice field = {(const uint8_t *)why.field, strlen(why.field)};
        const struct slice message = {(const uint8_t *)why.message, strlen(why.message)};
        assert_int_equal(utf8_good(field), field.size);
        assert_int_equal(utf8_good(message), message.size);
        // A name that is cut in the middle of a sentence leaves the rest of it.
        request_refuse(&why, 404, "model", NULL, "'%.64s' isn't here", name);
        assert_string_equal(why.message + strlen(why.message) - 11, " isn't here");
        assert_int_equal(utf8_good((struct slice){(const uint8_t *)why.message, strlen(why.message)}),
                         strlen(why.message));
    }
}

// Seeds are any 64 bits; OpenAI's own limit is written as more than 63.
static void seeds_are_of_any_size(void **state)
{
    static const struct {
        const char *seed;
        uint64_t value;
    } cases[] = {{"7", 7},
                 {"-2", UINT64_MAX - 1},
                 {"9223372036854776000", 1ull << 63},
                 {"-9223372036854776000", 1ull << 63},
                 {"18446744073709551615", UINT64_MAX}};
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        char text[256];
        struct request r;
        struct request_error why;
        snprintf(text, sizeof text, "{" ASK ",\"seed\":%s}", cases[i].seed);
        if (!read_text(&r, REQUEST_CHAT, text, &why)) fail_msg("%s", why.message);
        assert_true(r.seeded && r.sampling.seed == cases[i].value);
        request_free(&r);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_chat_is_read),
        cmocka_unit_test(ways_to_draw_are_read),
        cmocka_unit_test(options_of_ollama_are_read),
        cmocka_unit_test(a_list_of_ignored_places_fits_a_header),
        cmocka_unit_test(what_asks_for_nothing_is_passed_over),
        cmocka_unit_test(what_is_wrong_is_named),
        cmocka_unit_test(a_prompt_that_is_too_long_is_named),
        cmocka_unit_test(errors_are_whole_letters),
        cmocka_unit_test(seeds_are_of_any_size),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
