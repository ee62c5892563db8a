// Streams of other servers (upstream.h): lines of server-sent events with OpenAI's chunks, or Ollama's objects. A whole
// reply in one line, from a server that doesn't stream, is read as a single chunk.
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "llm/api/output_parser.h"
#include "llm/api/upstream.h"
#include "core/json_text.h"
#include "llm/model/files/json.h"

static bool no_memory(struct request_error *why)
{
    return request_refuse(why, 503, NULL, NULL, "out of memory for the answer");
}

static bool unreadable(struct request_error *why, const char *what)
{
    return request_refuse(why, 502, NULL, "upstream_error", "invalid response from the upstream server: %s", what);
}

// ---- errors ----

const char *upstream_message(const json_t *reply)
{
    const json_t *error = json_object_get(reply, "error"), *message = json_object_get(error, "message");
    if (json_is_string(error)) message = error;
    if (!json_is_string(message)) message = json_object_get(reply, "message");
    if (!json_is_string(message)) message = json_object_get(reply, "detail");
    return json_string_value(message);
}

// The number that stands before `words` in a message; 0: there is none.
static uint32_t number_before(const char *message, const char *words)
{
    const char *end = strstr(message, words), *at = end;
    while (at && at > message && end - at < 9 && at[-1] >= '0' && at[-1] <= '9') at--;
    return at == end ? 0 : (uint32_t)strtoul(at, NULL, 10);
}

// A text that is too long: clients shorten the conversation if they get its code, and some by its length. llama.cpp
// tells both numbers in fields, vLLM in a message whose words differ between its versions.
static void take_length(const json_t *reply, struct request_error *why)
{
    static const char *const limits[] = {"maximum context length", "maximum model length", "context length is only"};
    static const char *const lengths[] = {" input tokens", " in the messages", " tokens in the messages",
                                          ") is longer"};
    const json_t *error = json_object_get(reply, "error");
    const char *message = upstream_message(reply), *limit = NULL;
    uint32_t tokens = upstream_count(error, "n_prompt_tokens"), room = upstream_count(error, "n_ctx");
    for (size_t i = 0; message && !limit && i < sizeof limits / sizeof *limits; i++) limit = strstr(message, limits[i]);
    if (limit && !room) room = (uint32_t)strtoul(limit + strcspn(limit, "0123456789"), NULL, 10);
    for (size_t i = 0; limit && !tokens && i < sizeof lengths / sizeof *lengths; i++)
        tokens = number_before(message, lengths[i]);
    const bool no_room = message && strstr(message, "max_tokens must be at least 1, got -");  // what the prompt leaves
    if (!limit && !no_room && !(tokens && room) && !json_is(json_object_get(error, "code"), "context_length_exceeded"))
        return;
    why->code = "context_length_exceeded";
    why->tokens = room ? tokens : 0;
    why->room = room;
}

// The server's own words are told, except those about keys, which may repeat one.
bool upstream_refused(unsigned status, struct slice body, struct request_error *why)
{
    json_error_t error;
    if (status == 401 || status == 403)
        return request_refuse(why, 502, NULL, "upstream_error",
                              "the upstream server rejects this peer's API key (--from-key)");
    if (status == 429)
        return request_refuse(why, 503, NULL, "upstream_error", "the upstream server is busy; try again");
    if (status == 404)
        return request_refuse(why, 503, "model", "model_not_found", "model not found on the upstream server");
    json_t *reply = body.size ? json_from_text(body, JSON_ALLOW_NUL, &error) : NULL;
    const char *message = upstream_message(reply);
    const bool asked = status == 400 || status == 413 || status == 422;
    if (message)
        request_refuse(why,
                       asked           ? 400
                       : status == 503 ? 503
                                       : 502,
                       NULL, "upstream_error", "the upstream server says: %s", message);
    else
        request_refuse(why, asked ? 400 : 502, NULL, "upstream_error",
                       "the upstream server returned an error (HTTP %u)", status);
    take_length(reply, why);
    json_decref(reply);
    return false;
}

// ---- texts ----

static bool grow(struct upstream_reply *u, struct text *to, struct slice more, struct request_error *why)
{
    u->size += more.size;
    if (u->size > UPSTREAM_TEXT_MAX) return unreadable(why, "an answer that is too large");
    return text_add(to, (const char *)more.data, more.size) || no_memory(why);
}

static bool take_text(struct upstream_reply *u, struct text *to, const json_t *text, struct request_error *why)
{
    const struct slice more = json_slice(text);
    if (!more.size) return true;
    u->pieces++;
    return grow(u, to, more, why);
}

// ---- calls ----

// Moves the arguments so far of the last call to `calls`.
static bool flush_arguments(struct upstream_reply *u)
{
    json_t *last = json_array_get(u->calls, json_array_size(u->calls) - 1);
    const bool same = last && json_integer_value(json_object_get(last, "index")) == u->call_count - 1;
    if (!u->arguments.size) return true;
    if (!u->calls) u->calls = json_array();
    if (!same) {
        last = json_pack("{s:i, s:{}}", "index", (int)u->call_count - 1, "function");
        if (json_array_append_new(u->calls, last)) return false;
    }
    json_t *text = json_stringn_nocheck(u->arguments.data, u->arguments.size);
    u->arguments.size = 0;
    return json_object_set_new(json_object_get(last, "function"), "arguments", text) == 0;
}

// The last call gets no more arguments: without any they are an empty object, which clients can parse.
static bool end_call(struct upstream_reply *u)
{
    const bool empty = u->call_count && u->call_empty;
    u->call_empty = false;
    return (!empty || text_add(&u->arguments, "{}", 2)) && flush_arguments(u);
}

static bool begin_call(struct upstream_reply *u, const json_t *name, struct request_error *why)
{
    if (!json_string_length(name) || json_string_length(name) > TOOLS_NAME_MAX)
        return unreadable(why, "a tool call without a name");
    if (u->call_count == UPSTREAM_CALLS_MAX) return unreadable(why, "too many tool calls");
    if (!end_call(u)) return no_memory(why);
    if (!u->calls) u->calls = json_array();
    json_t *call =
        json_pack("{s:i, s:{s:O, s:s}}", "index", (int)u->call_count, "function", "name", name, "arguments", "");
    u->call_count++;
    u->call_empty = true;
    return json_array_append_new(u->calls, call) == 0 || no_memory(why);
}

// Does a piece begin another call? Ollama numbers all calls 0, and some servers repeat the id in each piece.
static bool is_next(const struct upstream_reply *u, const json_t *piece, const char *id)
{
    const json_t *index = json_object_get(piece, "index");
    const json_t *name = json_object_get(json_object_get(piece, "function"), "name");
    if (!u->call_count) return true;
    if (id[0] && u->call_id[0]) return strcmp(id, u->call_id) != 0;
    return json_is_integer(index) ? json_integer_value(index) != u->call_index : json_string_length(name) > 0;
}

static bool take_call(struct upstream_reply *u, const json_t *piece, struct request_error *why)
{
    const json_t *function = json_object_get(piece, "function"), *arguments = json_object_get(function, "arguments");
    char id[sizeof u->call_id];
    const char *told = json_string_value(json_object_get(piece, "id"));
    snprintf(id, sizeof id, "%s", told ? told : "");
    if (is_next(u, piece, id)) {
        if (!begin_call(u, json_object_get(function, "name"), why)) return false;
        memcpy(u->call_id, id, sizeof id);
        u->call_index = json_integer_value(json_object_get(piece, "index"));
    }
    u->pieces++;
    char *object = json_is_object(arguments) ? json_dumps(arguments, 0) : NULL;
    const struct slice text = object ? (struct slice){(const uint8_t *)object, strlen(object)} : json_slice(arguments);
    if (text.size) u->call_empty = false;
    const bool good = grow(u, &u->arguments, text, why);
    free(object);
    return good;
}

// A piece of an answer, whatever the format: a chunk's delta, a whole message, or Ollama's message.
static bool take_message(struct upstream_reply *u, const json_t *m, struct request_error *why)
{
    static const char *const names[] = {"reasoning_content", "reasoning", "thinking"};
    const json_t *calls = json_object_get(m, "tool_calls"), *call, *thoughts = NULL;
    size_t i;
    for (i = 0; i < 3 && !json_string_length(thoughts); i++) thoughts = json_object_get(m, names[i]);
    if (!take_text(u, &u->thoughts, thoughts, why) || !take_text(u, &u->words, json_object_get(m, "content"), why))
        return false;
    json_array_foreach(calls, i, call) if (!take_call(u, call, why)) return false;
    return true;
}

// ---- chunks ----

static void take_end(struct upstream_reply *u, const json_t *reason, const json_t *stop)
{
    if (!json_is_string(reason)) return;
    u->end = json_is(reason, "length") ? QUESTION_CUT : QUESTION_STOPPED;
    if (!json_is_string(stop)) return;
    json_decref(u->stop);
    u->stop = json_incref((json_t *)stop);
}

static bool take_openai(struct upstream_reply *u, const json_t *chunk, struct request_error *why)
{
    const json_t *choice = json_array_get(json_object_get(chunk, "choices"), 0),
                 *usage = json_object_get(chunk, "usage"), *delta = json_object_get(choice, "delta");
    if (!json_is_object(delta)) delta = json_object_get(choice, "message");
    if (json_is_object(usage)) {
        u->counted = true;
        u->usage.prompt = upstream_count(usage, "prompt_tokens");
        u->usage.output = upstream_count(usage, "completion_tokens");
        u->usage.cached = upstream_count(json_object_get(usage, "prompt_tokens_details"), "cached_tokens");
        if (u->usage.cached > u->usage.prompt) u->usage.cached = u->usage.prompt;
    }
    if (!take_message(u, delta, why) || !take_text(u, &u->words, json_object_get(choice, "text"), why)) return false;
    take_end(u, json_object_get(choice, "finish_reason"), json_object_get(choice, "stop_reason"));
    return true;
}

static bool take_ollama(struct upstream_reply *u, const json_t *line, struct request_error *why)
{
    if (!take_message(u, json_object_get(line, "message"), why) ||
        !take_text(u, &u->thoughts, json_object_get(line, "thinking"), why) ||
        !take_text(u, &u->words, json_object_get(line, "response"), why))
        return false;
    if (!json_is_true(json_object_get(line, "done"))) return true;
    u->counted = true;
    u->usage.prompt = upstream_count(line, "prompt_eval_count");
    u->usage.output = upstream_count(line, "eval_count");
    take_end(u, json_object_get(line, "done_reason"), NULL);
    if (!u->end) u->end = QUESTION_STOPPED;
    u->over = true;
    return true;
}

static bool take_object(struct upstream_reply *u, struct slice text, struct request_error *why)
{
    json_error_t error;
    json_t *object = json_from_text(text, JSON_ALLOW_NUL, &error);
    const json_t *failed = json_object_get(object, "error");
    bool good;
    if (!json_is_object(object)) {
        good = unreadable(why, "not a chat completion");
    } else if (failed && !json_is_null(failed)) {
        good = request_refuse(why, 502, NULL, "upstream_error", "the upstream server aborted the answer: %s",
                              upstream_message(object) ? upstream_message(object) : "an error");
        take_length(object, why);
    } else {
        good = (json_object_get(object, "done") ? take_ollama : take_openai)(u, object, why);
    }
    json_decref(object);
    return good;
}

// ---- lines ----

static struct slice after(struct slice line, size_t size)
{
    while (size < line.size && line.data[size] == ' ') size++;
    return (struct slice){line.data + size, line.size - size};
}

static bool begins(struct slice line, const char *text)
{
    return line.size >= strlen(text) && memcmp(line.data, text, strlen(text)) == 0;
}

// Comments and the names of events say nothing about an answer.
static bool take_line(struct upstream_reply *u, struct slice line, struct request_error *why)
{
    if (line.size && line.data[line.size - 1] == '\r') line.size--;
    if (u->over) return true;
    if (begins(line, "{")) return take_object(u, line, why);
    if (begins(line, "error:")) return take_object(u, after(line, 6), why);  // older llama.cpp's
    if (!begins(line, "data:")) return true;
    line = after(line, 5);
    if (!begins(line, "[DONE]")) return !line.size || take_object(u, line, why);
    u->over = true;
    return true;
}

bool upstream_hear(struct upstream_reply *u, struct slice bytes, struct request_error *why)
{
    while (bytes.size) {
        const uint8_t *end = memchr(bytes.data, '\n', bytes.size);
        const size_t size = end ? (size_t)(end - bytes.data) : bytes.size;
        if (u->line.size + size > UPSTREAM_LINE_MAX) return unreadable(why, "a line that is too long");
        // Most lines arrive whole.
        const bool whole = end && !u->line.size;
        if (!whole && !text_add(&u->line, (const char *)bytes.data, size)) return no_memory(why);
        const struct slice line =
            whole ? (struct slice){bytes.data, size} : (struct slice){(uint8_t *)u->line.data, u->line.size};
        bytes = (struct slice){bytes.data + size + (end != NULL), bytes.size - size - (end != NULL)};
        if (!end) return true;
        u->line.size = 0;
        if (!take_line(u, line, why)) return false;
    }
    return true;
}

bool upstream_finish(struct upstream_reply *u, struct request_error *why)
{
    const struct slice rest = {(uint8_t *)u->line.data, u->line.size};
    u->line.size = 0;
    if (rest.size && !take_line(u, rest, why)) return false;
    if (!u->end && !u->over)
        return request_refuse(why, 502, NULL, "upstream_error",
                              "the upstream server closed the connection in the middle of the answer");
    if (!u->end) u->end = QUESTION_STOPPED;
    u->over = true;
    return true;
}

// ---- output ----

static bool put_text(json_t *to, const char *key, struct text *text)
{
    const size_t size = text->size;
    text->size = 0;
    return !size || json_object_set_new(to, key, json_stringn_nocheck(text->data, size)) == 0;
}

json_t *upstream_take(struct upstream_reply *u)
{
    json_t *delta = json_object();
    bool good = delta && (u->end ? end_call(u) : flush_arguments(u)) && put_text(delta, "content", &u->words) &&
                put_text(delta, "reasoning_content", &u->thoughts);
    if (good && u->calls) {
        good = json_object_set_new(delta, "tool_calls", u->calls) == 0;
        u->calls = NULL;  // released, too, if that fails
    }
    if (good) return delta;
    json_decref(delta);
    return NULL;
}

void upstream_reply_free(struct upstream_reply *u)
{
    free(u->line.data);
    free(u->thoughts.data);
    free(u->words.data);
    free(u->arguments.data);
    json_decref(u->calls);
    json_decref(u->stop);
    *u = (struct upstream_reply){0};
}
