// Requests to another server, written anew from a parsed request (upstream.h).
#include <math.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "llm/api/picture.h"
#include "llm/api/prompt.h"
#include "llm/api/upstream.h"
#include "core/json_text.h"
#include "llm/model/files/json.h"
#include "llm/model/files/sampling_defaults.h"

const char *upstream_path(enum upstream_format format, enum request_kind kind)
{
    const bool ollama = format == UPSTREAM_OLLAMA;
    if (kind == REQUEST_EMBEDDINGS) return ollama ? "/api/embed" : "/v1/embeddings";
    if (kind == REQUEST_COMPLETION) return ollama ? "/api/generate" : "/v1/completions";
    return ollama ? "/api/chat" : "/v1/chat/completions";
}

// ---- messages ----

// {"name", "arguments"}, with the arguments as Ollama's object or as OpenAI's text.
static json_t *function_json(const json_t *function, bool ollama)
{
    json_t *arguments = json_object_get(function, "arguments"), *made = NULL;
    json_error_t error;
    if (ollama && !json_is_object(arguments)) {
        made = json_string_length(arguments) ? json_from_text(json_slice(arguments), JSON_ALLOW_NUL, &error) : NULL;
        if (!json_is_object(made)) {  // an answer was cut within it
            json_decref(made);
            made = json_object();
        }
    } else if (!ollama && !json_is_string(arguments)) {
        char *text = json_is_object(arguments) ? json_dumps(arguments, 0) : NULL;
        made = json_string(text ? text : "{}");
        free(text);
    }
    return json_pack("{s:O, s:o}", "name", json_object_get(function, "name"), "arguments",
                     made ? made : json_incref(arguments));
}

static json_t *calls_json(const json_t *calls, bool ollama)
{
    json_t *list = json_array();
    const json_t *call;
    size_t i;
    json_array_foreach(calls, i, call)
    {
        json_t *id = json_object_get(call, "id"),
               *one = json_pack("{s:o}", "function", function_json(json_object_get(call, "function"), ollama));
        if (!ollama) json_object_set_new(one, "type", json_string("function"));
        if (json_is_string(id)) json_object_set(one, "id", id);
        json_array_append_new(list, one);
    }
    return list;
}

static void add_text(json_t *parts, struct slice text, size_t from, size_t until)
{
    if (until > from)
        json_array_append_new(parts, json_pack("{s:s, s:o}", "type", "text", "text",
                                               json_stringn_nocheck((const char *)text.data + from, until - from)));
}

// The text with its pictures in their places: each is [bytes of text before it, data: URL] (picture.h).
static json_t *parts_json(const json_t *content, const json_t *pictures)
{
    const struct slice text = json_slice(content);
    json_t *parts = json_array();
    const json_t *picture;
    size_t i, from = 0;
    json_array_foreach(pictures, i, picture)
    {
        const size_t at = (size_t)json_integer_value(json_array_get(picture, 0));
        if (!picture_is_data(json_array_get(picture, 1))) continue;
        const size_t until = at < from ? from : at < text.size ? at : text.size;
        add_text(parts, text, from, until);
        from = until;
        json_array_append_new(
            parts, json_pack("{s:s, s:{s:O}}", "type", "image_url", "image_url", "url", json_array_get(picture, 1)));
    }
    add_text(parts, text, from, text.size);
    return parts;
}

// Ollama wants pictures beside the text, in base64 alone.
static json_t *images_json(const json_t *pictures)
{
    json_t *list = json_array();
    const json_t *picture;
    size_t i;
    json_array_foreach(pictures, i, picture)
    {
        const char *url = json_string_value(json_array_get(picture, 1)), *comma = url ? strchr(url, ',') : NULL;
        if (comma && picture_is_data(json_array_get(picture, 1))) json_array_append_new(list, json_string(comma + 1));
    }
    return list;
}

static json_t *message_json(const json_t *m, bool ollama)
{
    json_t *content = json_object_get(m, "content"), *calls = json_object_get(m, "tool_calls"),
           *thoughts = json_object_get(m, "reasoning_content"), *id = json_object_get(m, "tool_call_id"),
           *pictures = json_object_get(m, "pictures");
    const char *role = json_string_value(json_object_get(m, "role"));
    json_t *o = json_pack("{s:s}", "role", strcmp(role, "developer") == 0 ? "system" : role);
    const bool calls_alone = json_array_size(calls) && !json_string_length(content);
    if (json_array_size(pictures) && !ollama)
        json_object_set_new(o, "content", parts_json(content, pictures));
    else if (calls_alone && !ollama)
        json_object_set_new(o, "content", json_null());
    else
        json_object_set_new(o, "content", json_is_string(content) ? json_incref(content) : json_string(""));
    if (json_array_size(pictures) && ollama) json_object_set_new(o, "images", images_json(pictures));
    if (json_array_size(calls)) json_object_set_new(o, "tool_calls", calls_json(calls, ollama));
    if (json_string_length(thoughts)) json_object_set(o, ollama ? "thinking" : "reasoning_content", thoughts);
    if (json_is_string(id)) json_object_set(o, "tool_call_id", id);
    return o;
}

// Ollama's templates know a tool's result by the tool's name. `names` has those of the calls so far, by their ids.
static void add_tool_name(const json_t *m, json_t *names, json_t *o)
{
    const json_t *call;
    size_t i;
    json_array_foreach(json_object_get(m, "tool_calls"), i, call)
    {
        const char *id = json_string_value(json_object_get(call, "id"));
        if (id) json_object_set(names, id, json_object_get(json_object_get(call, "function"), "name"));
    }
    if (!json_is(json_object_get(m, "role"), "tool")) return;
    const char *id = json_string_value(json_object_get(m, "tool_call_id"));
    json_t *name = id ? json_object_get(names, id) : NULL;
    if (!name) name = json_object_get(m, "tool_name");
    if (!name) name = json_object_get(m, "name");
    if (json_is_string(name)) json_object_set(o, "tool_name", name);
}

static json_t *messages_json(const struct request *r, bool ollama)
{
    json_t *list = json_array(), *names = json_object();
    const json_t *message;
    size_t i;
    json_array_foreach(r->conversation, i, message)
    {
        json_t *o = message_json(message, ollama);
        if (ollama) add_tool_name(message, names, o);
        json_array_append_new(list, o);
    }
    json_decref(names);
    return list;
}

// ---- tools and formats ----

// `only`: the name of the one tool that may be called; NULL: all may.
static json_t *tools_json(const json_t *tools, const char *only)
{
    static const char *const keys[] = {"name", "description", "parameters", "strict"};
    json_t *list = json_array();
    const json_t *tool;
    size_t i;
    json_array_foreach(tools, i, tool)
    {
        const json_t *function = json_object_get(tool, "function");
        if (only && !json_is(json_object_get(function, "name"), only)) continue;
        json_t *made = json_object();
        for (size_t k = 0; k < sizeof keys / sizeof *keys; k++) {
            json_t *value = json_object_get(function, keys[k]);
            if (value && !json_is_null(value)) json_object_set(made, keys[k], value);
        }
        json_array_append_new(list, json_pack("{s:s, s:o}", "type", "function", "function", made));
    }
    return list;
}

static void add_tools(const struct request *r, json_t *o, bool ollama)
{
    if (!r->tools) return;
    json_object_set_new(o, "tools", tools_json(r->tools, r->only_tool));
    if (ollama) return;
    if (r->must_call || r->only_tool) json_object_set_new(o, "tool_choice", json_string("required"));
    if (r->one_call) json_object_set_new(o, "parallel_tool_calls", json_false());
}

static void add_format(const struct request *r, json_t *o, bool ollama)
{
    if (!r->grammar_field) return;
    json_t *schema = r->schema ? json_incref((json_t *)r->schema) : json_pack("{s:s}", "type", "object");
    if (ollama)
        json_object_set_new(o, "format", schema);
    else
        json_object_set_new(o, "response_format",
                            json_pack("{s:s, s:{s:s, s:b, s:o}}", "type", "json_schema", "json_schema", "name",
                                      "answer", "strict", true, "schema", schema));
}

// ---- settings ----

static void add_number(json_t *o, const char *name, float value, float unset)
{
    if (!isnan(value) && value != unset) json_object_set_new(o, name, json_short(value));
}

static void add_count(json_t *o, const char *name, uint32_t value, uint32_t unset)
{
    if (value != unset) json_object_set_new(o, name, json_integer(value));
}

static json_t *stops_json(const struct stops *s)
{
    json_t *list = json_array();
    for (uint32_t i = 0; i < s->count; i++)
        json_array_append_new(list, json_stringn((const char *)s->texts[i].bytes, s->texts[i].size));
    return list;
}

// Settings that both formats call the same.
static void add_sampling(const struct request *r, uint32_t choice, json_t *o)
{
    add_number(o, "temperature", r->sampling.temperature, NAN);
    add_number(o, "top_p", r->sampling.top_p, NAN);
    add_number(o, "min_p", r->sampling.min_p, NAN);
    add_count(o, "top_k", r->sampling.top_k, SAMPLING_TOP_K_UNSAID);
    add_number(o, "presence_penalty", r->bias.presence, 0);
    add_number(o, "frequency_penalty", r->bias.frequency, 0);
    add_number(o, "repeat_penalty", r->bias.repeat, 0);
    if (r->seeded) json_object_set_new(o, "seed", json_integer((json_int_t)((r->sampling.seed + choice) & INT32_MAX)));
    if (r->stops.count) json_object_set_new(o, "stop", stops_json(&r->stops));
}

static uint32_t most_tokens(const struct request *r)
{
    if (!r->max_tokens && r->kind == REQUEST_COMPLETION) return PROMPT_COMPLETION_TOKENS;
    return r->max_tokens == REQUEST_TOKENS_MAX ? 0 : r->max_tokens;
}

static void add_biases(const struct request *r, json_t *o)
{
    json_t *biases = json_object();
    char token[16];
    for (uint32_t i = 0; i < r->bias.bias_count; i++) {
        snprintf(token, sizeof token, "%u", r->bias.biases[i].token);
        json_object_set_new(biases, token, json_short(r->bias.biases[i].by));
    }
    json_object_set_new(o, "logit_bias", biases);
}

// How much the model is to think, if the request says. NULL: it doesn't.
static const char *effort_of(const struct request *r)
{
    static const char *const efforts[] = {"minimal", "low", "medium", "high", "xhigh", "max"};
    const json_t *effort = json_object_get(r->options, "reasoning_effort");
    for (size_t i = 0; i < sizeof efforts / sizeof *efforts; i++)
        if (json_is(effort, efforts[i])) return efforts[i];
    return NULL;
}

// The nearest of the three efforts that all servers know; NULL: `effort` is one of them.
static const char *common_effort(const char *effort)
{
    if (strcmp(effort, "minimal") == 0) return "low";
    return strcmp(effort, "xhigh") == 0 || strcmp(effort, "max") == 0 ? "high" : NULL;
}

static void add_openai(const struct request *r, uint32_t choice, json_t *o)
{
    add_sampling(r, choice, o);
    add_number(o, "repetition_penalty", r->bias.repeat, 0);  // vLLM's name
    add_count(o, "max_tokens", most_tokens(r), 0);
    if (r->bias.bias_count) add_biases(r, o);
    if (r->ignore_end) json_object_set_new(o, "ignore_eos", json_true());
    json_object_set_new(o, "stream", json_true());
    json_object_set_new(o, "stream_options", json_pack("{s:b}", "include_usage", true));
    if (r->kind != REQUEST_CHAT) return;
    const char *effort = r->no_thinking ? "none" : effort_of(r);
    if (effort) json_object_set_new(o, "reasoning_effort", json_string(effort));
    if (r->no_thinking) json_object_set_new(o, "chat_template_kwargs", json_pack("{s:b}", "enable_thinking", false));
}

static void add_ollama(const struct request *r, uint32_t choice, json_t *o)
{
    json_t *options = json_object();
    add_sampling(r, choice, options);
    add_count(options, "num_predict", most_tokens(r), 0);
    json_object_set_new(o, "options", options);
    json_object_set_new(o, "stream", json_true());
    const char *effort = effort_of(r);
    if (effort && strcmp(effort, "max") != 0 && common_effort(effort)) effort = common_effort(effort);
    if (r->no_thinking || effort) json_object_set_new(o, "think", r->no_thinking ? json_false() : json_string(effort));
}

// Settings that Ollama's API lacks.
static void ignore_for_ollama(struct request *r)
{
    if (r->tools && (r->must_call || r->only_tool)) request_ignore(r->ignored, "tool_choice");
    if (r->tools && r->one_call) request_ignore(r->ignored, "parallel_tool_calls");
    if (r->bias.bias_count) request_ignore(r->ignored, "logit_bias");
    if (r->ignore_end) request_ignore(r->ignored, "ignore_eos");
}

// ---- all ----

static bool can_answer(struct request *r, struct request_error *why)
{
    static const char *const known[] = {"enable_thinking", "reasoning_effort"};
    const char *key;
    json_t *value;
    if (r->logprobs)
        return request_refuse(why, 400, "logprobs", "unsupported_parameter",
                              "logprobs aren't supported for a model on an upstream server");
    if (r->tokens)
        return request_refuse(
            why, 400, "prompt", "unsupported_parameter",
            "'prompt' must be a string: token ids aren't supported for a model on an upstream server");
    if (r->as_text)
        return request_refuse(why, 400, r->grammar_field, "unsupported_parameter",
                              "unsupported output format: a model on an upstream server takes only a JSON schema");
    json_object_foreach(r->options, key, value)
    {
        if (strcmp(key, known[0]) != 0 && strcmp(key, known[1]) != 0) request_ignore(r->ignored, key);
    }
    return true;
}

// Texts to embed; their numbers are cut and packed here.
static json_t *embeddings_json(const struct request *r, const char *id, enum upstream_format format,
                               struct request_error *why)
{
    const json_t *text;
    size_t i;
    json_array_foreach(r->texts, i, text)
    {
        if (json_is_string(text)) continue;
        request_refuse(why, 400, "input", "unsupported_parameter",
                       "'input' must be strings: token ids aren't supported for a model on an upstream server");
        return NULL;
    }
    json_t *o = json_pack("{s:s, s:O}", "model", id, "input", r->texts);
    if (format == UPSTREAM_OPENAI) json_object_set_new(o, "encoding_format", json_string("float"));
    if (format == UPSTREAM_OLLAMA && r->no_truncation) json_object_set_new(o, "truncate", json_false());
    return o;
}

static json_t *question_json(const struct request *r, const char *id, enum upstream_format format, uint32_t choice)
{
    const bool ollama = format == UPSTREAM_OLLAMA;
    json_t *o = json_pack("{s:s}", "model", id);
    if (r->kind == REQUEST_CHAT) {
        json_object_set_new(o, "messages", messages_json(r, ollama));
        add_tools(r, o, ollama);
    } else {
        json_object_set_new(o, "prompt", json_stringn_nocheck((const char *)r->prompt.data, r->prompt.size));
        if (r->suffix.size)
            json_object_set_new(o, "suffix", json_stringn_nocheck((const char *)r->suffix.data, r->suffix.size));
        if (ollama) json_object_set_new(o, "raw", json_boolean(!r->suffix.size));
    }
    add_format(r, o, ollama);
    (ollama ? add_ollama : add_openai)(r, choice, o);
    return o;
}

bool upstream_write(struct request *r, enum upstream_format format, const char *id, uint32_t choice, struct text *out,
                    struct request_error *why)
{
    json_t *o;
    if (r->kind == REQUEST_EMBEDDINGS) {
        o = embeddings_json(r, id, format, why);
        if (!o) return false;
    } else {
        if (!can_answer(r, why)) return false;
        if (format == UPSTREAM_OLLAMA) ignore_for_ollama(r);
        o = question_json(r, id, format, choice);
    }
    return text_add_json(out, "", o, "") || request_refuse(why, 503, NULL, NULL, "out of memory for the request");
}

// ---- refused requests ----

// An effort becomes a common one, then Ollama's plain `true`, then none. A model that can't think gets none at once.
static bool cut_effort(json_t *o, const char *message)
{
    const bool ollama = json_object_get(o, "think") != NULL;
    const char *key = ollama ? "think" : "reasoning_effort", *effort = json_string_value(json_object_get(o, key));
    if (!json_object_get(o, key) || !(strcasestr(message, "think") || strcasestr(message, "effort"))) return false;
    if (!effort || strstr(message, "does not support thinking")) return json_object_del(o, key) == 0;
    if (common_effort(effort)) return json_object_set_new(o, key, json_string(common_effort(effort))) == 0;
    return (ollama ? json_object_set_new(o, key, json_true()) : json_object_del(o, key)) == 0;
}

// vLLM refuses a limit that the context has no room for; without one it writes until the context is full. A prompt has
// fewer tokens than the request has bytes.
static bool cut_tokens(json_t *o, size_t bytes, uint32_t context, const char *message)
{
    const uint32_t most = upstream_count(o, "max_tokens");
    const bool said = strstr(message, "context length") || strstr(message, "max_model_len");
    if (!most || !(said || (context && most + bytes > context && strstr(message, "tokens")))) return false;
    // A completion without the field has 16 tokens.
    return (json_object_get(o, "prompt") ? json_object_set_new(o, "max_tokens", json_null())
                                         : json_object_del(o, "max_tokens")) == 0;
}

bool upstream_cut(struct text *request, uint32_t context, unsigned status, struct slice reply)
{
    json_error_t error;
    if ((status != 400 && status != 422) || !reply.size || !request->size) return false;
    json_t *refusal = json_from_text(reply, JSON_ALLOW_NUL, &error);
    const char *message = upstream_message(refusal);
    const struct slice asked = {(const uint8_t *)request->data, request->size};
    json_t *o = message ? json_from_text(asked, JSON_ALLOW_NUL, &error) : NULL;
    struct text shorter = {0};
    const bool cut = o && (cut_tokens(o, asked.size, context, message) || cut_effort(o, message)) &&
                     text_add_json(&shorter, "", json_incref(o), "");
    json_decref(o);
    json_decref(refusal);
    free(cut ? request->data : shorter.data);
    if (cut) *request = shorter;
    return cut;
}
