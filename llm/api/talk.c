#include "llm/api/talk.h"

#include <string.h>

#include "core/json_text.h"
#include "llm/model/files/json.h"

static bool is_text(const json_t *value, const char *text)
{
    return json_is_string(value) && strcmp(json_string_value(value), text) == 0;
}

// ---- for any template ----

// Parts that are texts as one.
static bool join_content(json_t *message)
{
    const json_t *content = json_object_get(message, "content"), *part;
    size_t i, size = 0;
    if (!json_is_array(content)) return true;
    json_array_foreach(content, i, part) size +=
        json_string_length(json_object_get(part, "text")) + json_string_length(json_object_get(part, "refusal"));
    char *all = malloc(size + 1);
    size = 0;
    for (i = 0; all && i < json_array_size(content); i++) {
        part = json_array_get(content, i);
        const json_t *text =
            json_object_get(part, is_text(json_object_get(part, "type"), "refusal") ? "refusal" : "text");
        if (json_string_length(text)) memcpy(all + size, json_string_value(text), json_string_length(text));
        size += json_string_length(text);
    }
    const bool good = all && json_object_set_new(message, "content", json_stringn_nocheck(all, size)) == 0;
    free(all);
    return good;
}

// The field for an answer's thoughts differs between clients, and between templates.
static bool spread_thoughts(json_t *message)
{
    static const char *const names[] = {"reasoning_content", "thinking", "reasoning"};
    json_t *thought = NULL;
    for (int i = 0; i < 3 && !json_is_string(thought); i++) thought = json_object_get(message, names[i]);
    if (!json_is_string(thought)) return true;
    return json_object_set(message, names[0], thought) == 0 && json_object_set(message, names[1], thought) == 0;
}

static bool clean(json_t *message)
{
    const char *key;
    json_t *value;
    void *next;
    json_t *refusal = json_object_get(message, "refusal");
    if (json_is_null(json_object_get(message, "content")) && json_is_string(refusal) &&
        json_object_set(message, "content", refusal))
        return false;
    // Templates ask whether something is there at all.
    json_object_foreach_safe(message, next, key, value)
    {
        const bool empty = json_is_null(value) || (json_is_array(value) && json_array_size(value) == 0);
        if (empty && strcmp(key, "content") != 0) json_object_del(message, key);
    }
    return join_content(message) && spread_thoughts(message);
}

json_t *talk_new(const json_t *messages)
{
    json_t *talk = json_deep_copy(messages), *message;
    size_t i;
    bool good = talk != NULL;
    json_array_foreach(talk, i, message) good = good && clean(message);
    if (good) return talk;
    json_decref(talk);
    return NULL;
}

// ---- for one ----

// Arguments as an object, or as a text. An incomplete one stays unchanged.
static bool fit_call(json_t *call, const struct chat_habits *h)
{
    json_t *function = json_object_get(call, "function"), *arguments = json_object_get(function, "arguments"),
           *other = NULL;
    json_error_t error;
    if (h->arguments_text && json_is_object(arguments)) {
        char *text = json_dumps(arguments, 0);
        other = text ? json_string_nocheck(text) : NULL;
        free(text);
        if (!other) return false;
    }
    if (!h->arguments_text && !json_is_object(arguments)) {
        const struct slice text = json_slice(arguments);
        other = text.size ? json_from_text(text, JSON_ALLOW_NUL, &error) : json_object();
        if (other && !json_is_object(other)) {
            json_decref(other);
            other = NULL;
        }
    }
    return !other || json_object_set_new(function, "arguments", other) == 0;
}

static bool fit_message(json_t *message, const struct chat_habits *h)
{
    json_t *calls = json_object_get(message, "tool_calls"), *call;
    const json_t *content = json_object_get(message, "content");
    size_t i;
    bool good = true;
    if (is_text(json_object_get(message, "role"), "developer") && !h->developer)
        good = json_object_set_new(message, "role", json_string("system")) == 0;
    json_array_foreach(calls, i, call) good = good && fit_call(call, h);
    if (json_string_length(content)) return good;
    // Messages with calls have no content, in the template's form; in others it is a text.
    const bool none = calls && !h->content_text;
    return good && json_object_set_new(message, "content", none ? json_null() : json_string("")) == 0;
}

bool talk_fit(json_t *talk, const struct chat_habits *habits)
{
    json_t *message;
    size_t i;
    bool good = true;
    json_array_foreach(talk, i, message) good = good && fit_message(message, habits);
    return good;
}
