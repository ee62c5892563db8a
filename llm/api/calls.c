// Parses complete tool calls in the formats of the model families (enum chat_calls).
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "llm/api/output_parser.h"
#include "core/json_text.h"
#include "llm/model/files/json.h"

enum { DEEPEST = 64 };

struct parser {
    const char *at, *end;
    const json_t *tools;
    const char *id;
    uint32_t number;
    json_t *calls;
};

static bool skip(struct parser *p, const char *text)
{
    const size_t size = strlen(text);
    if ((size_t)(p->end - p->at) < size || memcmp(p->at, text, size) != 0) return false;
    p->at += size;
    return true;
}

static void skip_space(struct parser *p)
{
    while (p->at < p->end && strchr(" \n\r\t", *p->at) && *p->at) p->at++;
}

// The text before `end`, which is skipped. False: there is no `end`.
static bool take_until(struct parser *p, const char *end, struct slice *out)
{
    const char *found = p->at < p->end ? memmem(p->at, (size_t)(p->end - p->at), end, strlen(end)) : NULL;
    if (!found) return false;
    *out = (struct slice){(const uint8_t *)p->at, (size_t)(found - p->at)};
    p->at = found + strlen(end);
    return true;
}

json_t *call_json(const char *id, uint32_t number, struct slice name, struct slice arguments)
{
    char call[64];
    snprintf(call, sizeof call, "call_%s_%u", id, number);
    return json_pack("{s:i, s:s, s:s, s:{s:o, s:o}}", "index", (int)number, "id", call, "type", "function", "function",
                     "name", json_stringn_nocheck((const char *)name.data, name.size), "arguments",
                     json_stringn_nocheck((const char *)arguments.data, arguments.size));
}

// Takes the reference of `arguments`, an object or a text that is one.
static bool add(struct parser *p, struct slice name, json_t *arguments)
{
    char *text = json_is_string(arguments) ? strdup(json_string_value(arguments))
                 : arguments               ? json_dumps(arguments, 0)
                                           : strdup("{}");
    json_decref(arguments);
    const bool good = text && name.size > 0;
    if (good)
        json_array_append_new(p->calls,
                              call_json(p->id, p->number++, name, (struct slice){(uint8_t *)text, strlen(text)}));
    free(text);
    return good;
}

// Parses the JSON value at this position; NULL: there is none.
static json_t *take_json(struct parser *p)
{
    json_error_t error;
    skip_space(p);
    json_t *json = json_loadb(p->at, (size_t)(p->end - p->at), JSON_DISABLE_EOF_CHECK | JSON_DECODE_ANY, &error);
    if (json) p->at += error.position;
    return json;
}

// {"name": .., "arguments" or "parameters": {..}}, or a list of them. Takes the reference.
static bool add_objects(struct parser *p, json_t *json)
{
    bool good = json_is_object(json) || json_array_size(json) > 0;
    for (size_t i = 0; good && i < (json_is_array(json) ? json_array_size(json) : 1); i++) {
        const json_t *one = json_is_array(json) ? json_array_get(json, i) : json, *name = json_object_get(one, "name");
        json_t *arguments = json_object_get(one, "arguments");
        if (!arguments) arguments = json_object_get(one, "parameters");
        good = json_is_string(name) && (!arguments || json_is_object(arguments) || json_is_string(arguments)) &&
               add(p, json_slice(name), json_incref(arguments));
    }
    json_decref(json);
    return good;
}

// ---- Llama 3 ----

static bool parse_plain(struct parser *p)
{
    skip(p, "<|python_tag|>");
    do {
        if (!add_objects(p, take_json(p))) return false;
        skip_space(p);
    } while (skip(p, ";") || skip(p, "<|python_tag|>") || p->at < p->end);
    return true;
}

// ---- Mistral ----

static bool parse_listed(struct parser *p)
{
    while (skip_space(p), p->at < p->end) {
        skip(p, "[TOOL_CALLS]");
        skip_space(p);
        if (p->at < p->end && (*p->at == '[' || *p->at == '{')) {
            if (!add_objects(p, take_json(p))) return false;
            continue;
        }
        const char *name = p->at;
        while (p->at < p->end && !strchr("[{ \n", *p->at)) p->at++;
        const struct slice called = {(const uint8_t *)name, (size_t)(p->at - name)};
        struct slice id;
        if (skip(p, "[CALL_ID]") && !take_until(p, "[ARGS]", &id)) return false;
        skip(p, "[ARGS]");
        json_t *arguments = take_json(p);
        const bool object = json_is_object(arguments);
        if (!add(p, called, arguments) || !object) return false;
    }
    return true;
}

// ---- Qwen 3 Coder ----

// Whether the tool's schema wants a text there.
static bool is_text(const json_t *tools, struct slice name, const char *key)
{
    const json_t *tool;
    size_t i;
    json_array_foreach(tools, i, tool)
    {
        const json_t *function = json_object_get(tool, "function");
        const struct slice called = json_slice(json_object_get(function, "name"));
        if (called.size != name.size || memcmp(called.data, name.data, name.size) != 0) continue;
        const json_t *properties = json_object_get(json_object_get(function, "parameters"), "properties");
        return json_is(json_object_get(json_object_get(properties, key), "type"), "string");
    }
    return false;
}

static json_t *value_of(const struct parser *p, struct slice name, const char *key, struct slice text)
{
    // A line's end stands before a value, and one behind it.
    if (text.size && text.data[0] == '\n') text = (struct slice){text.data + 1, text.size - 1};
    if (text.size && text.data[text.size - 1] == '\n') text.size--;
    json_error_t error;
    json_t *json = is_text(p->tools, name, key) || !text.size ? NULL : json_from_text(text, JSON_DECODE_ANY, &error);
    return json ? json : json_stringn_nocheck((const char *)text.data, text.size);
}

static bool parse_nested(struct parser *p)
{
    while (skip_space(p), p->at < p->end) {
        struct slice name, key, value;
        skip(p, "<tool_call>");
        skip_space(p);
        if (!skip(p, "<function=") || !take_until(p, ">", &name)) return false;
        json_t *arguments = json_object();
        while (skip_space(p), skip(p, "<parameter=")) {
            char text[128];
            if (!take_until(p, ">", &key) || key.size >= sizeof text || !take_until(p, "</parameter>", &value)) break;
            memcpy(text, key.data, key.size);
            text[key.size] = 0;
            json_object_set_new_nocheck(arguments, text, value_of(p, name, text, value));
        }
        const bool whole = skip(p, "</function>");
        if (!add(p, name, arguments) || !whole) return false;
        skip_space(p);
        skip(p, "</tool_call>");
    }
    return true;
}

// ---- Gemma ----

static json_t *take_braced(struct parser *p, int depth);

static json_t *take_word(struct parser *p)
{
    const char *word = p->at;
    while (p->at < p->end && !strchr(",}]", *p->at)) p->at++;
    const struct slice text = {(const uint8_t *)word, (size_t)(p->at - word)};
    json_error_t error;
    json_t *json = text.size ? json_from_text(text, JSON_DECODE_ANY, &error) : NULL;
    return json ? json : json_stringn_nocheck(word, text.size);
}

// {key:value,..}, whose keys may have the quotes that texts have. NULL: it isn't whole.
static json_t *take_members(struct parser *p, int depth)
{
    json_t *object = json_object();
    bool good = object != NULL;
    while (good && !skip(p, "}")) {
        struct slice key;
        char text[128];
        const bool quoted = skip(p, "<|\"|>");
        good = take_until(p, quoted ? "<|\"|>:" : ":", &key) && key.size < sizeof text;
        if (!good) break;
        memcpy(text, key.data, key.size);
        text[key.size] = 0;
        json_t *value = take_braced(p, depth + 1);
        good = value && json_object_set_new_nocheck(object, text, value) == 0;
        skip(p, ",");
    }
    if (good) return object;
    json_decref(object);
    return NULL;
}

static json_t *take_items(struct parser *p, int depth)
{
    json_t *list = json_array();
    bool good = list != NULL;
    while (good && !skip(p, "]")) {
        const char *from = p->at;
        json_t *item = take_braced(p, depth + 1);
        good = item && json_array_append_new(list, item) == 0 && p->at > from;
        skip(p, ",");
    }
    if (good) return list;
    json_decref(list);
    return NULL;
}

static json_t *take_braced(struct parser *p, int depth)
{
    struct slice text;
    if (depth > DEEPEST) return NULL;
    if (skip(p, "<|\"|>"))
        return take_until(p, "<|\"|>", &text) ? json_stringn_nocheck((const char *)text.data, text.size) : NULL;
    if (skip(p, "{")) return take_members(p, depth);
    return skip(p, "[") ? take_items(p, depth) : take_word(p);
}

static bool parse_braced(struct parser *p)
{
    while (skip_space(p), p->at < p->end) {
        struct slice name;
        if (!skip(p, "<|tool_call>") || !skip(p, "call:") || !take_until(p, "{", &name)) return false;
        json_t *arguments = take_members(p, 0);
        if (!arguments || !add(p, name, arguments)) return false;
        skip(p, "<tool_call|>");
    }
    return true;
}

json_t *calls_parse(enum chat_calls form, const json_t *tools, struct slice text, const char *id, uint32_t number)
{
    static bool (*const parse[])(struct parser * p) = {[CALLS_NESTED] = parse_nested,
                                                       [CALLS_PLAIN] = parse_plain,
                                                       [CALLS_LISTED] = parse_listed,
                                                       [CALLS_BRACED] = parse_braced};
    struct parser p = {.at = (const char *)text.data,
                       .end = (const char *)text.data + text.size,
                       .tools = tools,
                       .id = id,
                       .number = number,
                       .calls = json_array()};
    if (form < sizeof parse / sizeof *parse && parse[form] && parse[form](&p) && json_array_size(p.calls))
        return p.calls;
    json_decref(p.calls);
    return NULL;
}
