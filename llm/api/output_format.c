#include "llm/api/output_format.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "llm/api/pattern.h"
#include "llm/api/schema.h"
#include "core/json_text.h"
#include "llm/model/files/json.h"

enum { CHOICES_MAX = 4096 };

// ---- grammars ----

// A grammar to be filled in; NULL, with `why`: another field has asked for one.
static struct grammar *begin(struct request *r, const char *field, struct request_error *why)
{
    if (r->grammar_field) {
        request_refuse(why, 400, field, NULL, "'%s' can't be combined with '%s': choose one output format", field,
                       r->grammar_field);
        return NULL;
    }
    r->grammar_field = field;
    r->grammar = grammar_new();
    if (!r->grammar) request_refuse(why, 503, field, NULL, "out of memory for the request");
    return r->grammar;
}

// `field` is one of the request's, `at` the schema's place in it. Without a schema any object will do.
bool output_format_take_schema(struct request *r, const char *field, const char *at, const json_t *schema, bool strict,
                               struct request_error *why)
{
    struct grammar *g = begin(r, field, why);
    struct schemas *s = g ? schemas_open(g, at, r->ignored, why) : NULL;
    const bool good = s && schemas_finish(s, grammar_call(g, schemas_rule(s, schema, at, strict), GRAMMAR_RETURN));
    r->schema = schema && good ? request_keep(r, json_incref((json_t *)schema)) : NULL;
    r->newer_form |= s && schemas_are_newer(s);
    schemas_close(s);
    return good;
}

// The answer is one of the texts that begin with `first`, which isn't JSON.
static bool take_text(struct request *r, const char *at, uint32_t first, struct request_error *why)
{
    r->as_text = true;
    struct schemas *s = schemas_open(r->grammar, at, r->ignored, why);
    const bool good = s && schemas_finish(s, first);
    schemas_close(s);
    return good;
}

// ---- one of several texts ----

static int by_bytes(const void *a, const void *b)
{
    const struct slice *x = a, *y = b;
    const int order = memcmp(x->data, y->data, x->size < y->size ? x->size : y->size);
    return order ? order : (x->size > y->size) - (x->size < y->size);
}

// Grammar for the texts after their common first `had` bytes: a tree, so that a long list costs no more for each
// character than a short one. They are sorted.
static uint32_t put_choices(struct grammar *g, const struct slice *texts, size_t count, size_t had)
{
    const struct slice first = texts[0], last = texts[count - 1];
    size_t common = had, from = 0;
    uint32_t all = GRAMMAR_NEVER;
    while (common < first.size && common < last.size && first.data[common] == last.data[common]) common++;
    while (from < count && texts[from].size == common) from++;
    if (from) all = GRAMMAR_RETURN;
    for (size_t to; from < count && !g->err; from = to) {
        for (to = from + 1; to < count && texts[to].data[common] == texts[from].data[common];) to++;
        all = grammar_either(g, put_choices(g, texts + from, to - from, common), all);
    }
    return grammar_bytes(g, (struct slice){first.data + had, common - had}, all);
}

static bool read_choice(struct request *r, const char *field, const char *at, const json_t *value,
                        struct request_error *why)
{
    const size_t count = json_array_size(value);
    const json_t *text;
    size_t i;
    if (count == 0 || count > CHOICES_MAX) return request_wrong(why, at, "a list of 1 to 4096 strings");
    json_array_foreach(value, i, text) if (json_string_length(text) == 0) return request_refuse(
        why, 400, at, NULL, "'%s[%zu]' must be a non-empty string", at, i);
    if (!begin(r, field, why)) return false;
    struct slice *texts = malloc(count * sizeof *texts);
    if (!texts) return request_refuse(why, 503, field, NULL, "out of memory for the request");
    json_array_foreach(value, i, text) texts[i] = json_slice(text);
    qsort(texts, count, sizeof *texts, by_bytes);
    const uint32_t first = put_choices(r->grammar, texts, count, 0);
    free(texts);
    return take_text(r, at, first, why);
}

// ---- vLLM's ----

// A schema, or a text that is one.
static bool read_schema(struct request *r, const char *field, const char *at, const json_t *value,
                        struct request_error *why)
{
    json_t *read = NULL;
    json_error_t error;
    if (json_is_string(value)) {
        value = read = json_from_text(json_slice(value), 0, &error);
        if (!read) return request_wrong(why, at, "a JSON schema, as an object or a string");
    }
    const bool good = output_format_take_schema(r, field, at, value, false, why);
    json_decref(read);
    return good;
}

static bool read_regex(struct request *r, const char *field, const char *at, const json_t *value,
                       struct request_error *why)
{
    const char *text = json_string_value(value), *wrong;
    if (!text || strlen(text) != json_string_length(value)) return request_wrong(why, at, "a regular expression");
    if (!begin(r, field, why)) return false;
    const uint32_t first = pattern_plain(r->grammar, text, GRAMMAR_RETURN, &wrong);
    if (wrong) return request_refuse(why, 400, at, "invalid_pattern", "'%s' %s", at, wrong);
    return take_text(r, at, first, why);
}

static bool read_object(struct request *r, const char *field, const char *at, const json_t *value,
                        struct request_error *why)
{
    if (json_is_false(value)) return true;
    return json_is_true(value) ? output_format_take_schema(r, field, at, NULL, false, why)
                               : request_wrong(why, at, "true or false");
}

static bool read_missing(struct request *r, const char *field, const char *at, const json_t *value,
                         struct request_error *why)
{
    (void)r;
    (void)field;
    if (json_is_false(value) || (json_is_string(value) && json_string_length(value) == 0)) return true;
    return request_refuse(why, 400, at, "unsupported_parameter",
                          "'%s' isn't supported; use a JSON schema, a regular expression or a choice of strings", at);
}

// How the server is to go about it. Objects have no properties beside those that their schema names in any case.
static bool read_advice(struct request *r, const char *field, const char *at, const json_t *value,
                        struct request_error *why)
{
    (void)r;
    (void)field;
    (void)at;
    (void)value;
    (void)why;
    return true;
}

static const struct way {
    const char *name;    // within structured_outputs
    const char *guided;  // as a field of its own; NULL: there was none
    bool (*read)(struct request *r, const char *field, const char *at, const json_t *value, struct request_error *why);
} ways[] = {
    {"json", "guided_json", read_schema},
    {"regex", "guided_regex", read_regex},
    {"choice", "guided_choice", read_choice},
    {"json_object", "guided_json_object", read_object},
    {"grammar", "guided_grammar", read_missing},
    {"structural_tag", "structural_tag", read_missing},
    {"whitespace_pattern", "guided_whitespace_pattern", read_missing},
    {"disable_any_whitespace", NULL, read_missing},
    {"disable_additional_properties", NULL, read_advice},
    {"backend", "guided_decoding_backend", read_advice},
};

bool output_format_read_guided(struct request *r, const char *name, const json_t *value, struct request_error *why)
{
    const struct way *w = ways;
    while (!w->guided || strcmp(w->guided, name) != 0) w++;
    return w->read(r, name, name, value, why);
}

bool output_format_read_structured(struct request *r, const char *name, const json_t *value, struct request_error *why)
{
    const char *key;
    json_t *item;
    if (!json_is_object(value)) return request_wrong(why, name, "an object");
    json_object_foreach((json_t *)value, key, item)
    {
        char at[64];
        size_t i = 0;
        while (i < sizeof ways / sizeof *ways && strcmp(ways[i].name, key) != 0) i++;
        if (json_is_null(item)) continue;
        if (i == sizeof ways / sizeof *ways)
            return request_refuse(why, 400, name, "unknown_parameter",
                                  "'%s' supports only json, regex, choice and json_object", name);
        snprintf(at, sizeof at, "%s.%s", name, ways[i].name);
        if (!ways[i].read(r, name, at, item, why)) return false;
    }
    return true;
}

// ---- OpenAI's and llama.cpp's ----

bool output_format_read_response(struct request *r, const char *name, const json_t *value, struct request_error *why)
{
    const json_t *form = json_object_get(value, "json_schema"), *schema = json_object_get(form, "schema");
    const json_t *plain = json_object_get(value, "schema");  // llama.cpp's, for both types
    if (json_is_null(plain)) plain = NULL;
    const char *type = json_string_value(json_object_get(value, "type"));
    if (type && strcmp(type, "text") == 0) return true;
    if (type && strcmp(type, "json_object") == 0)
        return output_format_take_schema(r, name, plain ? "response_format.schema" : name, plain, false, why);
    if (!type || strcmp(type, "json_schema") != 0)
        return request_wrong(why, "response_format.type", "text, json_object or json_schema");
    if (plain && !schema) return output_format_take_schema(r, name, "response_format.schema", plain, false, why);
    if (!schema) return request_wrong(why, "response_format.json_schema.schema", "a schema");
    return output_format_take_schema(r, name, "response_format.json_schema.schema", schema,
                                     json_is_true(json_object_get(form, "strict")), why);
}

bool output_format_read_schema(struct request *r, const char *name, const json_t *value, struct request_error *why)
{
    return read_schema(r, name, name, value, why);
}

// ---- thinking ----

static bool add_option(struct request *r, const char *name, json_t *value, struct request_error *why)
{
    if (!r->options) r->options = json_object();
    return json_object_set(r->options, name, value) == 0 ||
           request_refuse(why, 503, name, NULL, "out of memory for the request");
}

bool output_format_read_template(struct request *r, const char *name, const json_t *value, struct request_error *why)
{
    const char *key;
    json_t *item;
    if (!json_is_object(value)) return request_wrong(why, name, "an object");
    json_object_foreach((json_t *)value, key, item)
    {
        if (json_is_null(item)) continue;
        if (strcmp(key, "messages") == 0 || strcmp(key, "tools") == 0 || strcmp(key, "add_generation_prompt") == 0)
            return request_refuse(why, 400, name, "unsupported_parameter",
                                  "'%s' can't contain '%s'; give it as a field of the request", name, key);
        const bool thinks = strcmp(key, "enable_thinking") == 0;
        if (thinks && !json_is_boolean(item))
            return request_wrong(why, "chat_template_kwargs.enable_thinking", "true or false");
        if (thinks) r->no_thinking = json_is_false(item);
        if (!add_option(r, key, item, why)) return false;
    }
    return true;
}

// "none" is to think nothing at all; how much else is the template's affair.
bool output_format_read_effort(struct request *r, const char *name, const json_t *value, struct request_error *why)
{
    const json_t *given = json_object_get(r->body, "chat_template_kwargs"),
                 *said = json_object_get(given, "enable_thinking");
    json_t *effort = json_is_object(value) ? json_object_get(value, "effort") : (json_t *)value;
    (void)name;
    if (!json_is_string(effort)) return true;
    if (strcmp(json_string_value(effort), "none") != 0)
        return json_object_get(given, "reasoning_effort") || add_option(r, "reasoning_effort", effort, why);
    if (!json_is_boolean(said)) r->no_thinking = true;
    return true;
}

// llama.cpp's: "none" leaves thoughts in the text, anything else has them apart.
bool output_format_read_thoughts(struct request *r, const char *name, const json_t *value, struct request_error *why)
{
    (void)name;
    (void)why;
    r->keeps_thoughts = json_is_string(value) && strcmp(json_string_value(value), "none") == 0;
    return true;
}
