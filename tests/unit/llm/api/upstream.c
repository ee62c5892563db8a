// Requests to other servers and their replies: in the forms that llama.cpp, vLLM, LM Studio and Ollama document, cut at
// any byte, and written for clients of every API.
#include "llm/api/upstream.h"
#include "llm/api/dialect.h"
#include "llm/api/read.h"

#include <math.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "unit_test.h"

static struct slice of(const char *text)
{
    return (struct slice){(const uint8_t *)text, strlen(text)};
}

static bool sees(void *context, const char *model)
{
    (void)context;
    return strcmp(model, "m") == 0;
}

static json_t *none(void *context, const char *id)
{
    (void)context;
    (void)id;
    return NULL;
}

// ---- requests ----

// The request that the server gets for this one; NULL, with `why`.
static json_t *written(const struct dialect *dialect, const char *body, enum upstream_format format,
                       struct request_error *why)
{
    const struct request_history history = {.find = none, .sees = sees};
    struct request r;
    struct text out = {0};
    *why = (struct request_error){0};
    if (!request_read_on(&r, dialect, &history, of(body), why)) fail_msg("%s", why->message);
    const bool good = upstream_write(&r, format, "there", 1, &out, why);
    json_t *json = good ? json_loadb(out.data, out.size, 0, NULL) : NULL;
    assert_true(good == (json != NULL));
    free(out.data);
    request_free(&r);
    return json;
}

static void assert_json(json_t *json, const char *expected)
{
    json_t *other = json_loads(expected, 0, NULL);
    assert_non_null(other);
    if (!json_equal(json, other)) {
        char *text = json_dumps(json, JSON_COMPACT | JSON_SORT_KEYS);
        fail_msg("%s\nisn't %s", text, expected);
    }
    json_decref(json);
    json_decref(other);
}

static const char picture[] = "data:image/png;base64,iVBORw0KGgo=";

static void a_request_is_written_anew(void **state)
{
    struct request_error why;
    // Fields that the server isn't meant to get: `user`, `metadata`, and a message's own.
    assert_json(written(&openai_chat,
                        "{\"model\":\"m\",\"user\":\"u\",\"metadata\":{\"url\":\"http://x\"},\"temperature\":0.2,"
                        "\"top_k\":5,\"seed\":7,\"stop\":[\"END\"],\"max_tokens\":9,\"messages\":[{\"role\":"
                        "\"developer\",\"content\":\"Be brief.\",\"url\":\"http://x\"},{\"role\":\"user\",\"content\":"
                        "[{\"type\":\"text\",\"text\":\"Hi\"}]}]}",
                        UPSTREAM_OPENAI, &why),
                "{\"model\":\"there\",\"temperature\":0.2,\"top_k\":5,\"seed\":8,\"stop\":[\"END\"],\"max_tokens\":9,"
                "\"stream\":true,\"stream_options\":{\"include_usage\":true},\"messages\":[{\"role\":\"system\","
                "\"content\":\"Be brief.\"},{\"role\":\"user\",\"content\":\"Hi\"}]}");
    // The same question by another API, for a server with Ollama's.
    assert_json(written(&anthropic,
                        "{\"model\":\"m\",\"system\":\"Be brief.\",\"temperature\":0.2,\"max_tokens\":9,\"messages\":[{"
                        "\"role\":\"user\",\"content\":\"Hi\"}]}",
                        UPSTREAM_OLLAMA, &why),
                "{\"model\":\"there\",\"stream\":true,\"think\":false,\"options\":{\"temperature\":0.2,\"num_predict\":"
                "9},\"messages\":[{\"role\":\"system\",\"content\":\"Be brief.\"},{\"role\":\"user\",\"content\":"
                "\"Hi\"}]}");
}

#define TOOL                                                                                                     \
    "{\"type\":\"function\",\"function\":{\"name\":\"look\",\"description\":\"Looks\",\"parameters\":{\"type\":" \
    "\"object\"}}}"

static void tools_and_formats_go_along(void **state)
{
    struct request_error why;
    json_t *json = written(&openai_chat,
                           "{\"model\":\"m\",\"tools\":[" TOOL "],\"tool_choice\":\"required\",\"parallel_tool_calls\":"
                           "false,\"messages\":[{\"role\":\"user\",\"content\":\"Look\"},{\"role\":\"assistant\","
                           "\"content\":null,\"tool_calls\":[{\"id\":\"c1\",\"type\":\"function\",\"function\":{"
                           "\"name\":\"look\",\"arguments\":\"{\\\"at\\\":1}\"}}]},{\"role\":\"tool\",\"tool_call_id\":"
                           "\"c1\",\"content\":\"A hen\"}]}",
                           UPSTREAM_OPENAI, &why);
    assert_string_equal(json_string_value(json_object_get(json, "tool_choice")), "required");
    assert_true(json_is_false(json_object_get(json, "parallel_tool_calls")));
    assert_json(json_incref(json_object_get(json, "tools")), "[" TOOL "]");
    assert_json(json_incref(json_object_get(json, "messages")),
                "[{\"role\":\"user\",\"content\":\"Look\"},{\"role\":\"assistant\",\"content\":null,\"tool_calls\":[{"
                "\"id\":\"c1\",\"type\":\"function\",\"function\":{\"name\":\"look\",\"arguments\":\"{\\\"at\\\":1}\"}}"
                "]},{\"role\":\"tool\",\"tool_call_id\":\"c1\",\"content\":\"A hen\"}]");
    json_decref(json);
    json = written(&openai_chat,
                   "{\"model\":\"m\",\"messages\":[{\"role\":\"user\",\"content\":\"Hi\"}],\"response_format\":{"
                   "\"type\":\"json_schema\",\"json_schema\":{\"name\":\"x\",\"schema\":{\"type\":\"integer\"}}}}",
                   UPSTREAM_OPENAI, &why);
    assert_json(json_incref(json_object_get(json, "response_format")),
                "{\"type\":\"json_schema\",\"json_schema\":{\"name\":\"answer\",\"strict\":true,\"schema\":{\"type\":"
                "\"integer\"}}}");
    json_decref(json);
    json = written(&ollama_chat,
                   "{\"model\":\"m\",\"format\":\"json\",\"messages\":[{\"role\":\"user\",\"content\":\"Hi\"}]}",
                   UPSTREAM_OLLAMA, &why);
    assert_json(json_incref(json_object_get(json, "format")), "{\"type\":\"object\"}");
    json_decref(json);
}

static void pictures_go_along_whole_or_not_at_all(void **state)
{
    struct request_error why;
    char body[1024], expected[512];
    snprintf(body, sizeof body,
             "{\"model\":\"m\",\"messages\":[{\"role\":\"user\",\"content\":[{\"type\":\"text\",\"text\":\"What is "
             "\"},{\"type\":\"image_url\",\"image_url\":{\"url\":\"%s\"}},{\"type\":\"text\",\"text\":\"?\"}]}]}",
             picture);
    snprintf(expected, sizeof expected,
             "[{\"role\":\"user\",\"content\":[{\"type\":\"text\",\"text\":\"What is \"},{\"type\":\"image_url\","
             "\"image_url\":{\"url\":\"%s\"}},{\"type\":\"text\",\"text\":\"?\"}]}]",
             picture);
    json_t *json = written(&openai_chat, body, UPSTREAM_OPENAI, &why);
    assert_json(json_incref(json_object_get(json, "messages")), expected);
    json_decref(json);
    json = written(&openai_chat, body, UPSTREAM_OLLAMA, &why);
    assert_json(json_incref(json_object_get(json, "messages")),
                "[{\"role\":\"user\",\"content\":\"What is ?\",\"images\":[\"iVBORw0KGgo=\"]}]");
    json_decref(json);
    json = written(&ollama_chat,
                   "{\"model\":\"m\",\"messages\":[{\"role\":\"user\",\"content\":\"Hi\",\"images\":[\"/9j/\"],"
                   "\"pictures\":[[0,\"http://x\"]]}]}",
                   UPSTREAM_OPENAI, &why);
    assert_json(json_incref(json_object_get(json, "messages")),
                "[{\"role\":\"user\",\"content\":[{\"type\":\"text\",\"text\":\"Hi\"},{\"type\":\"image_url\","
                "\"image_url\":{\"url\":\"data:image/jpeg;base64,/9j/\"}}]}]");
    json_decref(json);
    json = written(&anthropic,
                   "{\"model\":\"m\",\"max_tokens\":9,\"messages\":[{\"role\":\"user\",\"content\":[{\"type\":"
                   "\"image\",\"source\":{\"type\":\"base64\",\"media_type\":\"image/png\",\"data\":\"iVBORw0KGgo=\"}}"
                   ",{\"type\":\"text\",\"text\":\"What is it?\"}]}]}",
                   UPSTREAM_OLLAMA, &why);
    assert_json(json_incref(json_object_get(json, "messages")),
                "[{\"role\":\"user\",\"content\":\"What is it?\",\"images\":[\"iVBORw0KGgo=\"]}]");
    json_decref(json);
    // The server would fetch an address for the asker.
    static const char *const addresses[] = {"http://169.254.169.254/x.png", "file:///etc/passwd",
                                            "data:image/png;base64,iVB\\u0000x", "data:text/html;base64,iVBO"};
    for (size_t i = 0; i < sizeof addresses / sizeof *addresses; i++) {
        const struct request_history history = {.find = none, .sees = sees};
        struct request r;
        snprintf(body, sizeof body,
                 "{\"model\":\"m\",\"messages\":[{\"role\":\"user\",\"content\":[{\"type\":\"image_url\","
                 "\"image_url\":{\"url\":\"%s\"}}]}]}",
                 addresses[i]);
        assert_false(request_read_on(&r, &openai_chat, &history, of(body), &why));
        assert_int_equal(why.status, 400);
        assert_string_equal(why.field, "messages[0].content");
    }
}

static void what_the_server_can_not_answer_is_refused(void **state)
{
    static const struct {
        const struct dialect *dialect;
        const char *body, *field;
    } cases[] = {
        {&openai_chat, "{\"messages\":[{\"role\":\"user\",\"content\":\"x\"}],\"logprobs\":true,\"model\":\"m\"}",
         "logprobs"},
        {&openai_chat, "{\"messages\":[{\"role\":\"user\",\"content\":\"x\"}],\"guided_regex\":\"a+\",\"model\":\"m\"}",
         "guided_regex"},
        {&openai_completion, "{\"prompt\":[1,2],\"model\":\"m\"}", "prompt"},
        {&openai_vectors, "{\"input\":[1,2],\"model\":\"m\"}", "input"},
    };
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        struct request_error why;
        assert_null(written(cases[i].dialect, cases[i].body, UPSTREAM_OPENAI, &why));
        assert_int_equal(why.status, 400);
        assert_string_equal(why.field, cases[i].field);
    }
}

// The request after a refusal with this message; NULL: it isn't cut.
static json_t *cut(const char *request, uint32_t context, unsigned status, const char *message)
{
    struct text body = {0};
    char reply[256];
    snprintf(reply, sizeof reply, "{\"error\":{\"message\":\"%s\"}}", message);
    assert_true(text_add(&body, request, strlen(request)));
    const bool changed = upstream_cut(&body, context, status, of(reply));
    assert_true(changed || (body.size == strlen(request) && memcmp(body.data, request, body.size) == 0));
    json_t *json = changed ? json_loadb(body.data, body.size, 0, NULL) : NULL;
    free(body.data);
    return json;
}

static void a_refused_request_is_cut_to_size(void **state)
{
    static const char full[] = "This model's maximum context length is 64 tokens.";
    assert_json(cut("{\"think\":\"max\"}", 0, 400, "invalid think value"), "{\"think\":\"high\"}");
    assert_json(cut("{\"think\":\"high\"}", 0, 400, "think value is not supported"), "{\"think\":true}");
    assert_json(cut("{\"think\":\"high\"}", 0, 400, "m does not support thinking"), "{}");
    assert_json(cut("{\"reasoning_effort\":\"minimal\"}", 0, 400, "reasoning_effort"),
                "{\"reasoning_effort\":\"low\"}");
    assert_json(cut("{\"reasoning_effort\":\"none\"}", 0, 422, "reasoning_effort"), "{}");
    assert_json(cut("{\"max_tokens\":99,\"messages\":[]}", 0, 400, full), "{\"messages\":[]}");
    assert_json(cut("{\"max_tokens\":99,\"prompt\":\"a\"}", 0, 400, full), "{\"max_tokens\":null,\"prompt\":\"a\"}");
    assert_json(cut("{\"max_tokens\":99}", 64, 400, "too many tokens"), "{}");
    assert_null(cut("{\"max_tokens\":9}", 64, 400, "max_tokens is unknown"));  // the answer would have no limit
    assert_null(cut("{\"max_tokens\":null,\"prompt\":\"a\"}", 64, 400, full));
    assert_null(cut("{\"think\":\"high\"}", 0, 400, "m does not support tools"));
    assert_null(cut("{\"think\":\"high\"}", 0, 500, "m does not support thinking"));
}

// ---- replies ----

// As each server documents or sends it.
static const char llama_cpp[] =
    "data: {\"choices\":[{\"finish_reason\":null,\"index\":0,\"delta\":{\"role\":\"assistant\",\"content\":null}}],"
    "\"object\":\"chat.completion.chunk\"}\n\n"
    "data: {\"choices\":[{\"finish_reason\":null,\"index\":0,\"delta\":{\"reasoning_content\":\"Hm\"}}]}\n\n"
    "data: {\"choices\":[{\"finish_reason\":null,\"index\":0,\"delta\":{\"content\":\"Gr\xc3\xbc\"}}]}\n\n"
    "data: {\"choices\":[{\"finish_reason\":null,\"index\":0,\"delta\":{\"content\":\"n\"}}]}\n\n"
    "data: {\"choices\":[{\"finish_reason\":\"stop\",\"index\":0,\"delta\":{}}]}\n\n"
    "data: {\"choices\":[],\"usage\":{\"completion_tokens\":4,\"prompt_tokens\":11,\"total_tokens\":15,"
    "\"prompt_tokens_details\":{\"cached_tokens\":8}},\"timings\":{\"prompt_n\":3}}\n\n"
    "data: [DONE]\n\n";
static const char vllm[] =
    ": ping\r\n\r\n"
    "data: {\"choices\":[{\"index\":0,\"delta\":{\"role\":\"assistant\",\"content\":\"\"},\"logprobs\":null,"
    "\"finish_reason\":null}]}\r\n\r\n"
    "data: {\"choices\":[{\"index\":0,\"delta\":{\"reasoning\":\"Hm\"},\"finish_reason\":null}]}\r\n\r\n"
    "data: "
    "{\"choices\":[{\"index\":0,\"delta\":{\"content\":\"Gr\\u00fcn\"},\"finish_reason\":\"stop\",\"stop_reason\":"
    "\"END\"}]}\r\n\r\n"
    "data: {\"choices\":[],\"usage\":{\"prompt_tokens\":11,\"total_tokens\":15,\"completion_tokens\":4,"
    "\"prompt_tokens_details\":{\"cached_tokens\":8}}}\r\n\r\ndata: [DONE]\r\n\r\n";
static const char ollama[] =
    "{\"model\":\"q\",\"created_at\":\"2026-01-01T00:00:00Z\",\"message\":{\"role\":\"assistant\",\"content\":\"\","
    "\"thinking\":\"Hm\"},\"done\":false}\n"
    "{\"model\":\"q\",\"message\":{\"role\":\"assistant\",\"content\":\"Gr\xc3\xbcn\"},\"done\":false}\n"
    "{\"model\":\"q\",\"message\":{\"role\":\"assistant\",\"content\":\"\"},\"done\":true,\"done_reason\":\"stop\","
    "\"total_duration\":5,\"prompt_eval_count\":11,\"eval_count\":4}\n";
static const char whole[] =
    "{\"choices\":[{\"index\":0,\"message\":{\"role\":\"assistant\",\"content\":\"Gr\xc3\xbcn\",\"reasoning_content\":"
    "\"Hm\"},\"finish_reason\":\"stop\"}],\"usage\":{\"prompt_tokens\":11,\"completion_tokens\":4}}";

// Everything that `stream` says, in pieces of `step` bytes. NULL, with `why`.
static json_t *heard(const char *stream, size_t step, struct upstream_reply *u, struct request_error *why)
{
    const size_t size = strlen(stream);
    *u = (struct upstream_reply){0};
    *why = (struct request_error){0};
    bool good = true;
    for (size_t at = 0; at < size && good; at += step) {
        // A copy, so that AddressSanitizer sees a read behind it.
        const size_t piece = size - at < step ? size - at : step;
        uint8_t *copy = malloc(piece);
        memcpy(copy, stream + at, piece);
        good = upstream_hear(u, (struct slice){copy, piece}, why);
        free(copy);
    }
    return good && upstream_finish(u, why) ? upstream_take(u) : NULL;
}

static void all_servers_are_understood(void **state)
{
    const char *const streams[] = {llama_cpp, vllm, ollama, whole};
    for (size_t i = 0; i < sizeof streams / sizeof *streams; i++) {
        for (size_t step = 1; step <= strlen(streams[i]); step += step < 8 ? 1 : 97) {
            struct upstream_reply u;
            struct request_error why;
            json_t *said = heard(streams[i], step, &u, &why);
            if (!said) fail_msg("%s", why.message);
            assert_json(said, "{\"reasoning_content\":\"Hm\",\"content\":\"Gr\xc3\xbcn\"}");
            assert_int_equal(u.end, QUESTION_STOPPED);
            assert_int_equal(u.usage.prompt, 11);
            assert_int_equal(u.usage.output, 4);
            assert_int_equal(u.usage.cached, i < 2 ? 8 : 0);
            assert_true(i != 1 || strcmp(json_string_value(u.stop), "END") == 0);
            upstream_reply_free(&u);
        }
    }
}

#define CALL(id, name, arguments)                                                                                   \
    "data: {\"choices\":[{\"index\":0,\"delta\":{\"tool_calls\":[{\"index\":0,\"id\":" id ",\"type\":\"function\"," \
    "\"function\":{\"name\":" name ",\"arguments\":\"" arguments "\"}}]},\"finish_reason\":null}]}\n\n"
#define CALLED "data: {\"choices\":[{\"index\":0,\"delta\":{},\"finish_reason\":\"tool_calls\"}]}\n\ndata: [DONE]\n\n"

static void calls_are_told_apart(void **state)
{
    struct upstream_reply u;
    struct request_error why;
    // Two calls, both with the number 0, as Ollama has it; the second has no arguments.
    json_t *said = heard(CALL("\"a\"", "\"look\"", "") CALL("null", "null", "{\\\"at\\\":") CALL("null", "null", "1}")
                             CALL("\"b\"", "\"stop\"", "") CALLED,
                         31, &u, &why);
    if (!said) fail_msg("%s", why.message);
    assert_json(said,
                "{\"tool_calls\":[{\"index\":0,\"function\":{\"name\":\"look\",\"arguments\":\"{\\\"at\\\":1}\"}},"
                "{\"index\":1,\"function\":{\"name\":\"stop\",\"arguments\":\"{}\"}}]}");
    upstream_reply_free(&u);
    // Ollama's own format has them whole.
    said = heard("{\"message\":{\"role\":\"assistant\",\"content\":\"\",\"tool_calls\":[{\"function\":{\"name\":"
                 "\"look\",\"arguments\":{\"at\":1}}},{\"function\":{\"name\":\"look\",\"arguments\":{}}}]},\"done\":"
                 "false}\n{\"message\":{},\"done\":true,\"done_reason\":\"stop\"}\n",
                 1000, &u, &why);
    if (!said) fail_msg("%s", why.message);
    assert_json(said,
                "{\"tool_calls\":[{\"index\":0,\"function\":{\"name\":\"look\",\"arguments\":\"{\\\"at\\\": 1}\"}}"
                ",{\"index\":1,\"function\":{\"name\":\"look\",\"arguments\":\"{}\"}}]}");
    upstream_reply_free(&u);
}

// What a client gets of the stream, if it is read in pieces of `step` bytes.
static char *told(const struct dialect *dialect, const char *stream, size_t step, bool streams)
{
    const struct core_hash root = {{0}};
    struct request asked = {.dialect = dialect, .kind = dialect->kind, .model = "m", .stream = streams};
    struct reply reply;
    struct reply_choice choice = {0};
    const struct output_text nothing = {0};
    struct upstream_reply u = {0};
    struct request_error why;
    struct text out = {0};
    reply_begin(&reply, &asked, &root, (const uint8_t[REPLY_SERIAL_SIZE]){0});
    if (streams && dialect->begin) assert_true(dialect->begin(&reply, &out));
    for (size_t at = 0, size = strlen(stream); at < size; at += step) {
        assert_true(
            upstream_hear(&u, (struct slice){(const uint8_t *)stream + at, size - at < step ? size - at : step}, &why));
        const bool last = at + step >= size;
        if (last) assert_true(upstream_finish(&u, &why));
        if (!streams && !last) continue;
        json_t *parsed = upstream_take(&u);
        const struct reply_delta delta = {
            .choice = &choice, .output = &nothing, .parsed = parsed, .end = last ? u.end : QUESTION_GOES_ON};
        reply.usage = u.usage;
        assert_true(streams ? dialect->write_delta(&reply, &delta, &out)
                            : dialect->write_response(&reply, &delta, 1, &out));
        json_decref(parsed);
    }
    if (streams && dialect->end) assert_true(dialect->end(&reply, &out));
    assert_true(text_add(&out, "", 1));
    reply_free(&reply);
    output_parser_free(&choice.parser);
    upstream_reply_free(&u);
    return out.data;
}

static void every_client_gets_its_own_format(void **state)
{
    static const char calls[] = CALL("\"a\"", "\"look\"", "{\\\"at\\\":1}") CALLED;
    char *text = told(&openai_chat, llama_cpp, 4096, false);
    assert_non_null(strstr(text, "\"content\":\"Gr\xc3\xbcn\""));
    assert_non_null(strstr(text, "\"reasoning_content\":\"Hm\""));
    assert_non_null(strstr(text, "\"finish_reason\":\"stop\""));
    free(text);
    text = told(&openai_chat, calls, 40, true);
    assert_non_null(strstr(text, "\"id\":\"call_000000000000000000000000_0\""));
    assert_non_null(strstr(text, "\"finish_reason\":\"tool_calls\""));
    free(text);
    text = told(&anthropic, calls, 40, true);
    assert_non_null(strstr(text, "\"type\":\"tool_use\""));
    assert_non_null(strstr(text, "\"stop_reason\":\"tool_use\""));
    assert_non_null(strstr(text, "\"partial_json\":\"{\\\"at\\\":1}\""));
    free(text);
    text = told(&anthropic, ollama, 100, true);
    assert_non_null(strstr(text, "\"thinking_delta\""));
    assert_non_null(strstr(text, "\"text\":\"Gr\xc3\xbcn\""));
    assert_non_null(strstr(text, "\"stop_reason\":\"end_turn\""));
    free(text);
    text = told(&ollama_chat, vllm, 100, true);
    assert_non_null(strstr(text, "\"content\":\"Gr\xc3\xbcn\""));
    assert_non_null(strstr(text, "\"eval_count\":4"));
    free(text);
    text = told(&ollama_chat, calls, 4096, false);
    assert_non_null(strstr(text, "\"arguments\":{\"at\":1}"));
    free(text);
    text = told(&openai_responses, llama_cpp, 100, true);
    assert_non_null(strstr(text, "response.completed"));
    free(text);
}

static void errors_are_told(void **state)
{
    static const char *const broken[] = {
        "data: {\"choices\":[{\"delta\":{\"content\":\"a\"}}]}\n\n",  // no end
        "data: {\"error\":{\"message\":\"out of memory\",\"code\":500}}\n\n",
        "event: error\ndata: {\"error\":{\"message\":\"out of memory\"}}\n\n",  // LM Studio's
        "error: {\"code\":500,\"message\":\"out of memory\",\"error\":\"x\"}\n\n",
        "{\"error\":\"out of memory\"}\n",
        "data: <html>\n\n",
        "<html>no server of models</html>",
        CALL("\"a\"", "\"\"", ""),
    };
    for (size_t i = 0; i < sizeof broken / sizeof *broken; i++) {
        struct upstream_reply u;
        struct request_error why;
        assert_null(heard(broken[i], 17, &u, &why));
        assert_int_equal(why.status, 502);
        if (i == 1 || i == 2 || i == 4) assert_non_null(strstr(why.message, "out of memory"));
        upstream_reply_free(&u);
    }
    struct request_error why;
    assert_false(upstream_refused(401, of("{\"error\":{\"message\":\"wrong key: sk-secret\"}}"), &why));
    assert_null(strstr(why.message, "secret"));
    assert_int_equal(why.status, 502);
    assert_false(upstream_refused(400,
                                  of("{\"error\":{\"code\":400,\"message\":\"too long\",\"type\":"
                                     "\"exceed_context_size_error\",\"n_prompt_tokens\":900,\"n_ctx\":512}}"),
                                  &why));
    assert_string_equal(why.code, "context_length_exceeded");
    assert_int_equal(why.tokens, 900);
    assert_int_equal(why.room, 512);
    // As versions of vLLM say it.
    static const struct {
        const char *message;
        size_t tokens;
    } too_long[] = {
        {"This model's maximum context length is 512 tokens. However, you requested 910 tokens (900 in the messages, "
         "10 in the completion).",
         900},
        {"This model's maximum context length is 512 tokens. However, your request has 900 input tokens.", 900},
        {"The decoder prompt (length 900) is longer than the maximum model length of 512.", 900},
        {"max_tokens must be at least 1, got -388.", 0}};
    for (size_t i = 0; i < sizeof too_long / sizeof *too_long; i++) {
        char body[256];
        snprintf(body, sizeof body, "{\"object\":\"error\",\"message\":\"%s\",\"code\":400}", too_long[i].message);
        assert_false(upstream_refused(400, of(body), &why));
        assert_string_equal(why.code, "context_length_exceeded");
        assert_true(why.tokens == too_long[i].tokens && why.room == (why.tokens ? 512 : 0));
    }
    assert_false(upstream_refused(404, of("{\"error\":\"model 'x' not found\"}"), &why));
    assert_int_equal(why.status, 503);
}

static void an_endless_line_ends(void **state)
{
    enum { PIECE = 1 << 16 };
    struct upstream_reply u = {0};
    struct request_error why;
    uint8_t *piece = malloc(PIECE);
    memset(piece, 'a', PIECE);
    size_t count = 0;
    while (upstream_hear(&u, (struct slice){piece, PIECE}, &why) && count < 1000) count++;
    assert_int_equal(count, UPSTREAM_LINE_MAX / PIECE);
    free(piece);
    upstream_reply_free(&u);
}

// ---- lists ----

static void models_are_listed(void **state)
{
    struct upstream_model m[UPSTREAM_MODELS_MAX];
    uint32_t count;
    enum upstream_program program;
    assert_true(upstream_models_read(
        UPSTREAM_OPENAI,
        of("{\"object\":\"list\",\"data\":[{\"id\":\"Qwen/Qwen3-8B\",\"object\":\"model\",\"owned_by\":\"vllm\","
           "\"max_model_len\":4096},{\"id\":\"smol.gguf\",\"meta\":{\"n_ctx\":512}},{\"id\":\"nomic-embed-text\"},{"
           "\"id\":\"a\\u001b[2J\"},{\"id\":7}]}"),
        m, &count, &program));
    assert_int_equal(count, 3);
    assert_string_equal(m[0].id, "Qwen/Qwen3-8B");
    assert_int_equal(m[0].context, 4096);
    assert_int_equal(m[1].context, 512);
    assert_true(m[2].embeds && !m[1].embeds && program == UPSTREAM_IS_OTHER);
    assert_true(upstream_models_read(UPSTREAM_OLLAMA, of("{\"models\":[{\"name\":\"qwen3:8b\",\"size\":1}]}"), m,
                                     &count, &program));
    assert_int_equal(count, 1);
    assert_string_equal(m[0].id, "qwen3:8b");
    assert_true(upstream_models_read(UPSTREAM_OPENAI, of("{\"data\":[{\"id\":\"a\",\"owned_by\":\"mycel\"}]}"), m,
                                     &count, &program));
    assert_int_equal(program, UPSTREAM_IS_MYCEL);
    assert_true(upstream_models_read(UPSTREAM_OPENAI,
                                     of("{\"data\":[{\"id\":\"hf.co/ann/rose:Q4\",\"owned_by\":\"ann\"},{\"id\":"
                                        "\"big:120b-cloud\",\"owned_by\":\"library\"}]}"),
                                     m, &count, &program));
    assert_true(program == UPSTREAM_IS_OLLAMA && !m[0].cloud && m[1].cloud);
    assert_true(upstream_models_read(UPSTREAM_OLLAMA,
                                     of("{\"models\":[{\"name\":\"cloud:latest\"},{\"name\":\"big:cloud\"},{\"name\":"
                                        "\"copy:latest\",\"remote_host\":\"https://x.invalid\"}]}"),
                                     m, &count, &program));
    assert_true(!m[0].cloud && m[1].cloud && m[2].cloud);
    assert_true(upstream_models_read(UPSTREAM_OPENAI, of("{\"object\":\"list\",\"data\":null}"), m, &count, &program));
    assert_false(upstream_models_read(UPSTREAM_OPENAI, of("<html>"), m, &count, &program));
    assert_false(upstream_models_read(UPSTREAM_OPENAI, of(""), m, &count, &program));
}

static void embeddings_are_read_in_their_order(void **state)
{
    struct embeddings_made made;
    struct request_error why;
    assert_true(
        upstream_embeddings(UPSTREAM_OPENAI,
                            of("{\"data\":[{\"index\":1,\"embedding\":[0,1]},{\"index\":0,\"embedding\":[3,4]}],"
                               "\"usage\":{\"prompt_tokens\":5}}"),
                            2, &made, &why));
    assert_int_equal(made.width, 2);
    assert_int_equal(made.tokens, 5);
    assert_true(fabsf(made.numbers[0] - 0.6f) < 1e-6f && fabsf(made.numbers[1] - 0.8f) < 1e-6f);
    assert_true(made.numbers[3] == 1);
    free((void *)made.numbers);
    static const char *const wrong[] = {"{\"data\":[{\"embedding\":[1]}]}", "{\"data\":[{\"embedding\":[]},{}]}",
                                        "{\"data\":[{\"embedding\":[1]},{\"embedding\":[1,2]}]}",
                                        "{\"data\":[{\"embedding\":[1]},{\"embedding\":[\"1\"]}]}", "x"};
    for (size_t i = 0; i < sizeof wrong / sizeof *wrong; i++) {
        assert_false(upstream_embeddings(UPSTREAM_OPENAI, of(wrong[i]), 2, &made, &why));
        assert_int_equal(why.status, 502);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_request_is_written_anew),
        cmocka_unit_test(tools_and_formats_go_along),
        cmocka_unit_test(pictures_go_along_whole_or_not_at_all),
        cmocka_unit_test(what_the_server_can_not_answer_is_refused),
        cmocka_unit_test(a_refused_request_is_cut_to_size),
        cmocka_unit_test(all_servers_are_understood),
        cmocka_unit_test(calls_are_told_apart),
        cmocka_unit_test(every_client_gets_its_own_format),
        cmocka_unit_test(errors_are_told),
        cmocka_unit_test(an_endless_line_ends),
        cmocka_unit_test(models_are_listed),
        cmocka_unit_test(embeddings_are_read_in_their_order),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
