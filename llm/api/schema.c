// Each schema becomes one rule, however often it is referred to, so recursive schemas terminate.
#include "llm/api/schema.h"

#include <math.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "llm/api/schema_parts.h"

enum { STEPS_MAX = 1 << 19 };  // some tenths of a second

uint32_t schema_refuse(struct schemas *s, const char *path, const char *what)
{
    if (!s->why->status) request_refuse(s->why, 400, path, "invalid_schema", "'%s' %s", path, what);
    return GRAMMAR_NEVER;
}

bool schema_ignore(struct schemas *s, const char *path, const char *what)
{
    if (s->strict)
        schema_refuse(s, path, what);
    else
        request_ignore(s->ignored, path);
    return !s->strict;
}

void schema_put_path(char out[SCHEMA_PATH_SIZE], const char *path, const char *key)
{
    snprintf(out, SCHEMA_PATH_SIZE, "%s.%s", path, key);
}

bool schema_spend(struct schemas *s, size_t steps)
{
    if (steps > STEPS_MAX - s->spent && !s->g->err) s->g->err = CORE_ERR_TOO_LARGE;
    if (!s->g->err) s->spent += steps;
    return !s->g->err;
}

// ---- the words of schemas ----

// Those that only describe, for people and other programs.
static const char *const descriptions[] = {
    "title",         "description",  "default",  "examples",     "example",         "$schema",
    "$id",           "id",           "$anchor",  "$comment",     "$defs",           "definitions",
    "$vocabulary",   "deprecated",   "readOnly", "writeOnly",    "contentEncoding", "contentMediaType",
    "contentSchema", "externalDocs", "xml",      "discriminator"};

// Those that are kept to, or told where they stand in the way of others.
static const char *const limits[] = {"$ref",
                                     "allOf",
                                     "anyOf",
                                     "oneOf",
                                     "not",
                                     "enum",
                                     "const",
                                     "type",
                                     "nullable",
                                     "format",
                                     "properties",
                                     "required",
                                     "additionalProperties",
                                     "unevaluatedProperties",
                                     "patternProperties",
                                     "propertyNames",
                                     "minProperties",
                                     "maxProperties",
                                     "items",
                                     "prefixItems",
                                     "additionalItems",
                                     "unevaluatedItems",
                                     "minItems",
                                     "maxItems",
                                     "uniqueItems",
                                     "minLength",
                                     "maxLength",
                                     "pattern",
                                     "minimum",
                                     "maximum",
                                     "exclusiveMinimum",
                                     "exclusiveMaximum",
                                     "multipleOf"};

static bool is_among(const char *const *names, size_t count, const char *name)
{
    size_t i = 0;
    while (i < count && strcmp(names[i], name) != 0) i++;
    return i < count;
}

static bool describes(const char *word)
{
    return is_among(descriptions, sizeof descriptions / sizeof *descriptions, word);
}

bool schema_has_only(const json_t *schema, const char *key)
{
    const char *word;
    json_t *value;
    json_object_foreach((json_t *)schema, word, value) if (strcmp(word, key) != 0 && !describes(word)) return false;
    return true;
}

static bool words_are_known(struct schemas *s, const json_t *schema, const char *path)
{
    const char *word;
    json_t *value;
    char at[SCHEMA_PATH_SIZE];
    json_object_foreach((json_t *)schema, word, value)
    {
        if (describes(word) || is_among(limits, sizeof limits / sizeof *limits, word)) continue;
        schema_put_path(at, path, word);
        if (!schema_ignore(s, at, "isn't supported")) return false;
    }
    return true;
}

// ---- values that are named ----

static uint32_t literal(struct schemas *s, const char *path, const json_t *value, uint32_t or)
{
    // The schema had a whole number that we hold by its first digits only (core/json_text.h).
    if (json_is_real(value) && fabs(json_real_value(value)) >= 0x1p63) {
        if (!schema_ignore(s, path, "has a number of more than 63 bits")) return GRAMMAR_NEVER;
        return grammar_either(s->g, json_with_sign(s->g, json_unsigned_whole(s->g, GRAMMAR_RETURN)), or);
    }
    char *text = json_dumps(value, JSON_COMPACT | JSON_ENCODE_ANY);
    if (!text) s->g->err = CORE_ERR_NO_MEMORY;
    const uint32_t first = text ? grammar_text(s->g, text, GRAMMAR_RETURN) : GRAMMAR_NEVER;
    free(text);
    return grammar_either(s->g, first, or);
}

static uint32_t one_of(struct schemas *s, const json_t *schema, const char *path)
{
    const json_t *list = json_object_get(schema, "enum"), *type = json_object_get(schema, "type"), *value, *rest;
    const char *const word = list ? "enum" : "const";
    uint32_t first = GRAMMAR_NEVER;
    // Further keywords beside listed values either hold for them, or are a mistake.
    rest = schema_drop_word(s, schema, "type");
    if (!schema_has_only(rest, word) &&
        !schema_ignore(s, path, "has keywords that aren't supported together with 'enum' or 'const'"))
        return GRAMMAR_NEVER;
    if (!list) {
        value = json_object_get(schema, "const");
        return schema_fits_type(type, value) ? literal(s, path, value, first) : first;
    }
    if (!json_is_array(list)) return schema_refuse(s, path, "has an 'enum' that isn't a list");
    for (size_t i = json_array_size(list); i > 0 && !s->g->err; i--) {
        value = json_array_get(list, i - 1);
        if (schema_fits_type(type, value)) first = literal(s, path, value, first);
    }
    return first;
}

// ---- references and choices ----

static const json_t *part_of(const json_t *at, const char *name)
{
    char *end;
    if (!json_is_array(at)) return json_object_get(at, name);
    const unsigned long place = strtoul(name, &end, 10);
    return *name && !*end ? json_array_get(at, place) : NULL;
}

static char hex_of(const char *text)
{
    const char digits[3] = {text[0], text[0] ? text[1] : 0, 0};
    char *end;
    const unsigned long value = strtoul(digits, &end, 16);
    return end == digits + 2 ? (char)value : 0;
}

// "#/$defs/name", whose parts have ~1 for /, ~0 for ~, and in a URL's way %20 for a space.
static const json_t *find_referred(const json_t *root, const char *text)
{
    char part[SCHEMA_PATH_SIZE];
    const json_t *at = root;
    if (*text++ != '#') return NULL;
    while (at && *text == '/') {
        size_t size = 0;
        for (text++; *text && *text != '/' && size + 1 < sizeof part; text++) {
            const bool coded = *text == '~' && (text[1] == '0' || text[1] == '1');
            const char other = *text == '%' ? hex_of(text + 1) : 0;
            part[size++] = coded ? (text[1] == '1' ? '/' : '~') : other ? other : *text;
            text += coded + 2 * (other != 0);
        }
        part[size] = 0;
        at = part_of(at, part);
    }
    return *text ? NULL : at;
}

const json_t *schema_find_referred(struct schemas *s, const json_t *refers, const char *path)
{
    const json_t *other = json_is_string(refers) ? find_referred(s->root, json_string_value(refers)) : NULL;
    char at[SCHEMA_PATH_SIZE];
    schema_put_path(at, path, "$ref");
    // A reference that isn't a path in this schema may be valid elsewhere: another document, or a name.
    const char *text = json_string_value(refers);
    const bool elsewhere = text && strcmp(text, "#") != 0 && strncmp(text, "#/", 2) != 0;
    if (!other && elsewhere)
        return schema_ignore(s, at, "has a '$ref' to an external schema, which isn't supported") ? json_true() : NULL;
    if (!other) schema_refuse(s, at, "has a '$ref' that can't be resolved; expected '#/$defs/NAME'");
    return other;
}

// The alternative with its discriminator property, which readers need even if it has a default.
static const json_t *tagged(struct schemas *s, const json_t *schema, const char *tag, const char *path)
{
    const json_t *flat = schema_flatten(s, schema, path);
    if (!json_object_get(json_object_get(flat, "properties"), tag)) return schema;
    json_t *must = json_pack("{s:[s]}", "required", tag);
    if (!must || json_array_append_new(s->made, must)) s->g->err = CORE_ERR_NO_MEMORY;
    return s->g->err ? schema : schema_join(s, flat, must, path);
}

// One schema of a list, merged with the keywords beside the list.
static uint32_t choice(struct schemas *s, const json_t *schema, const char *word, const char *path)
{
    const json_t *list = json_object_get(schema, word), *rest = NULL;
    const char *tag = json_string_value(json_object_get(json_object_get(schema, "discriminator"), "propertyName"));
    char at[SCHEMA_PATH_SIZE];
    uint32_t first = GRAMMAR_NEVER;
    schema_put_path(at, path, word);
    s->newer |= strcmp(word, "oneOf") == 0;
    if (json_array_size(list) == 0) return schema_refuse(s, at, "must be a list of schemas");
    if (!schema_has_only(schema, word)) rest = schema_drop_word(s, schema, word);
    json_t *alternatives = json_array();
    if (!alternatives || json_array_append_new(s->made, alternatives)) s->g->err = CORE_ERR_NO_MEMORY;
    for (size_t i = 0; i < json_array_size(list) && !s->g->err && !s->why->status; i++) {
        char item[SCHEMA_PATH_SIZE];
        snprintf(item, sizeof item, "%s[%zu]", at, i);
        const json_t *one = json_array_get(list, i);
        if (tag) one = tagged(s, one, tag, item);
        if (rest) one = schema_join(s, rest, schema_flatten(s, one, item), item);
        json_array_append(alternatives, (json_t *)one);
    }
    if (strcmp(word, "oneOf") == 0 && !schemas_are_apart(s, alternatives, at) &&
        !schema_ignore(s, at, "has overlapping schemas, which isn't supported; use 'anyOf'"))
        return GRAMMAR_NEVER;
    for (size_t i = json_array_size(alternatives); i > 0 && !s->g->err; i--) {
        char item[SCHEMA_PATH_SIZE];
        snprintf(item, sizeof item, "%s[%zu]", at, i - 1);
        const uint32_t rule = schema_make_rule(s, json_array_get(alternatives, i - 1), item);
        first = grammar_either(s->g, grammar_call(s->g, rule, GRAMMAR_RETURN), first);
    }
    return first;
}

// ---- schemas ----

static uint32_t body(struct schemas *s, const json_t *schema, const char *path)
{
    const json_t *refers = json_object_get(schema, "$ref"), *all = json_object_get(schema, "allOf"), *other;
    char at[SCHEMA_PATH_SIZE];
    if (json_is_true(schema)) return grammar_call(s->g, s->json.any, GRAMMAR_RETURN);
    if (json_is_false(schema)) return GRAMMAR_NEVER;
    if (!json_is_object(schema)) return schema_refuse(s, path, "must be a schema, which is an object");
    if (!words_are_known(s, schema, path)) return GRAMMAR_NEVER;
    if (json_object_get(schema, "nullable")) {  // OpenAPI's
        s->newer = true;
        const bool null = json_is_true(json_object_get(schema, "nullable"));
        const uint32_t first = body(s, schema_drop_word(s, schema, "nullable"), path);
        return null ? grammar_either(s->g, grammar_text(s->g, "null", GRAMMAR_RETURN), first) : first;
    }
    if (refers && schema_has_only(schema, "$ref")) {
        other = schema_find_referred(s, refers, path);
        return other ? grammar_call(s->g, schema_make_rule(s, other, json_string_value(refers)), GRAMMAR_RETURN)
                     : GRAMMAR_NEVER;
    }
    schema_put_path(at, path, "allOf");
    if (all && json_array_size(all) == 0) return schema_refuse(s, at, "must be a list of schemas");
    if (json_array_size(all) == 1 && schema_has_only(schema, "allOf")) {
        snprintf(at, sizeof at, "%s.allOf[0]", path);
        return grammar_call(s->g, schema_make_rule(s, json_array_get(all, 0), at), GRAMMAR_RETURN);
    }
    if (refers || all) return body(s, schema_flatten(s, schema, path), path);
    if (json_object_get(schema, "not")) return body(s, schema_subtract(s, schema, path), path);
    if (json_object_get(schema, "anyOf")) return choice(s, schema, "anyOf", path);
    if (json_object_get(schema, "oneOf")) return choice(s, schema, "oneOf", path);
    if (json_object_get(schema, "enum") || json_object_get(schema, "const")) return one_of(s, schema, path);
    return schema_make_value(s, schema, path);
}

uint32_t schema_make_rule(struct schemas *s, const json_t *schema, const char *path)
{
    if (json_is_true(schema)) return s->json.any;
    for (uint32_t i = 0; i < s->count; i++)
        if (s->known[i].schema == schema && json_is_object(schema)) return s->known[i].rule;
    if (s->why->status || s->g->err) return s->json.any;
    if (s->nested == SCHEMA_NESTED_MAX) schema_refuse(s, path, "is nested too deeply");
    const uint32_t rule = grammar_rule(s->g);
    if (s->why->status || s->g->err) return s->json.any;
    s->known[s->count] = (struct known){.schema = schema, .rule = rule};
    snprintf(s->known[s->count++].path, SCHEMA_PATH_SIZE, "%s", path);
    s->nested++;
    grammar_define(s->g, rule, body(s, schema, path));
    s->nested--;
    return rule;
}

struct schemas *schemas_open(struct grammar *g, const char *field, char ignored[REQUEST_IGNORED_SIZE],
                             struct request_error *why)
{
    struct schemas *s = g ? calloc(1, sizeof *s) : NULL;
    if (s) s->known = calloc(GRAMMAR_RULES_MAX, sizeof *s->known);
    if (s) s->made = json_array();
    *why = (struct request_error){0};
    if (!s || !s->known || !s->made) {
        schemas_close(s);
        request_refuse(why, 503, NULL, NULL, "out of memory for the request");
        return NULL;
    }
    s->g = g;
    snprintf(s->field, sizeof s->field, "%s", field);
    s->why = why;
    s->ignored = ignored;
    json_rules_define(&s->json, g);
    return s;
}

void schemas_close(struct schemas *s)
{
    if (!s) return;
    json_decref(s->made);
    free(s->known);
    free(s);
}

uint32_t schemas_rule(struct schemas *s, const json_t *schema, const char *field, bool strict)
{
    if (!schema) return s->json.object;
    s->root = schema;
    snprintf(s->field, sizeof s->field, "%s", field);
    s->strict = strict;
    return schema_make_rule(s, schema, field);
}

bool schemas_are_newer(const struct schemas *s)
{
    return s->newer;
}

bool schemas_finish(struct schemas *s, uint32_t start)
{
    uint32_t rule;
    if (s->why->status) return false;
    const enum core_err err = grammar_finish(s->g, start, &rule);
    const char *path = s->field;
    for (uint32_t i = 0; i < s->count; i++)
        if (s->known[i].rule == rule) path = s->known[i].path;
    switch (err) {
    case CORE_ERR_OK: return true;
    case CORE_ERR_MALFORMED: schema_refuse(s, path, "is unsatisfiable: no value matches it"); break;
    case CORE_ERR_TOO_LARGE: schema_refuse(s, path, "is too large"); break;
    default: request_refuse(s->why, 503, NULL, NULL, "out of memory for the request");
    }
    return false;
}
