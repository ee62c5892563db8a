// Grammar steps for values by type: strings, numbers, arrays and objects, with the schema's limits for each.
#include <math.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "llm/api/formats.h"
#include "llm/api/json_numbers.h"
#include "llm/api/multiples.h"
#include "llm/api/pattern.h"
#include "llm/api/schema_parts.h"
#include "llm/model/files/json.h"

enum { LENGTH_MAX = 4096, PLACES_MAX = 64 };

static bool is_of(const json_t *value, const char *type)
{
    const double number = json_number_value(value);
    return (strcmp(type, "string") == 0 && json_is_string(value)) ||
           (strcmp(type, "null") == 0 && json_is_null(value)) ||
           (strcmp(type, "boolean") == 0 && json_is_boolean(value)) ||
           (strcmp(type, "array") == 0 && json_is_array(value)) ||
           (strcmp(type, "object") == 0 && json_is_object(value)) ||
           (strcmp(type, "number") == 0 && json_is_number(value)) ||
           (strcmp(type, "integer") == 0 && json_is_number(value) && number == floor(number));
}

bool schema_fits_type(const json_t *type, const json_t *value)
{
    const json_t *one;
    size_t i;
    if (!type) return true;
    if (json_is_string(type)) return is_of(value, json_string_value(type));
    json_array_foreach(type, i, one) if (json_is_string(one) && is_of(value, json_string_value(one))) return true;
    return false;
}

// A count that the schema gives, or `unsaid`.
static uint32_t count_of(struct schemas *s, const json_t *schema, const char *key, const char *path, uint32_t unsaid)
{
    const json_t *value = json_object_get(schema, key);
    char at[SCHEMA_PATH_SIZE];
    if (!value) return unsaid;
    schema_put_path(at, path, key);
    const double count = json_number_value(value);
    if (!json_is_number(value) || count < 0 || count != floor(count))
        return schema_refuse(s, at, "must be a whole number");
    if (count <= LENGTH_MAX) return (uint32_t)count;
    return schema_ignore(s, at, "is more than 4096") ? unsaid : 0;
}

// False: the schema is strict, and is refused.
static bool ignore_word(struct schemas *s, const char *path, const char *key, const char *why)
{
    char at[SCHEMA_PATH_SIZE];
    schema_put_path(at, path, key);
    return schema_ignore(s, at, why);
}

// ---- texts ----

// Any letters, so many of them.
static uint32_t long_text(struct schemas *s, uint32_t least, uint32_t most)
{
    struct grammar *g = s->g;
    if (least == 0 && most == UINT32_MAX) return grammar_call(g, s->json.string, GRAMMAR_RETURN);
    if (most < least) return GRAMMAR_NEVER;
    const uint32_t close = grammar_text(g, "\"", GRAMMAR_RETURN);
    uint32_t count = most, at = close;
    if (most == UINT32_MAX) {
        count = least;
        at = grammar_loop(g, close);
        grammar_join(g, at, grammar_call(g, s->json.character, at));
    }
    while (count-- > 0 && !g->err) {
        at = grammar_call(g, s->json.character, at);
        if (count >= least) at = grammar_either(g, close, at);
    }
    return grammar_text(g, "\"", at);
}

// The first step of a text that fits the pattern; NEVER with `why`: the pattern can't be kept to.
static uint32_t match_pattern(struct schemas *s, const json_t *pattern, const char *path, const char **why)
{
    char at[SCHEMA_PATH_SIZE];
    schema_put_path(at, path, "pattern");
    *why = NULL;
    return json_is_string(pattern) ? pattern_text(s->g, json_string_value(pattern), GRAMMAR_RETURN, why)
                                   : schema_refuse(s, at, "must be a string");
}

// A format's rule is there once.
static uint32_t format_rule(struct schemas *s, int number, const char *pattern)
{
    const char *why;
    s->newer = true;
    if (!s->formats[number]) {
        const uint32_t rule = grammar_rule(s->g);
        if (s->g->err) return GRAMMAR_NEVER;
        grammar_define(s->g, rule, pattern_text(s->g, pattern, GRAMMAR_RETURN, &why));
        s->formats[number] = rule + 1;
    }
    return grammar_call(s->g, s->formats[number] - 1, GRAMMAR_RETURN);
}

// zod and pydantic write out a format as a pattern from ^ to $, and give its name beside it.
static bool is_whole_text(const json_t *pattern)
{
    const char *text = json_string_value(pattern);
    return text && text[0] == '^' && text[json_string_length(pattern) - 1] == '$';
}

// It looks ahead, which a grammar can't, but it admits every address that the format's rule writes.
static bool is_zods_email(const json_t *pattern, const json_t *format)
{
    static const char email[] = "^(?!\\.)(?!.*\\.\\.)([A-Za-z0-9_'+\\-\\.]*)[A-Za-z0-9_+-]@"
                                "([A-Za-z0-9][A-Za-z0-9\\-]*\\.)+[A-Za-z]{2,}$";
    return json_is(format, "email") && json_is(pattern, email);
}

// A pattern comes first, then a format, then lengths.
static uint32_t text_type(struct schemas *s, const json_t *schema, const char *path)
{
    const json_t *pattern = json_object_get(schema, "pattern"), *format = json_object_get(schema, "format");
    const uint32_t least = count_of(s, schema, "minLength", path, 0);
    const uint32_t most = count_of(s, schema, "maxLength", path, UINT32_MAX);
    const bool lengths = least > 1 || most < UINT32_MAX;
    const char *form = "", *why;
    const int number = format_find(json_string_value(format), &form);
    const bool is_unknown = format && number < 0;
    if (pattern) {
        const uint32_t first = match_pattern(s, pattern, path, &why);
        if (!why && (least > 0 || most < UINT32_MAX) &&
            !schema_ignore(
                s, path,
                "has both a length and a pattern, which isn't supported; put the length into the pattern, as '{2,5}'"))
            return GRAMMAR_NEVER;
        const bool may_miss_format = (*form || is_unknown) && !is_whole_text(pattern);
        if (!why && may_miss_format &&
            !ignore_word(s, path, "format", "isn't supported beside a pattern that lacks ^ or $"))
            return GRAMMAR_NEVER;
        if (!why) return first;
        if (!is_zods_email(pattern, format) && !ignore_word(s, path, "pattern", why)) return GRAMMAR_NEVER;
    }
    if (is_unknown && !ignore_word(s, path, "format", "isn't supported; give a pattern")) return GRAMMAR_NEVER;
    s->newer |= pattern && lengths;
    if (!*form) return long_text(s, least, most);
    if (lengths &&
        !ignore_word(s, path, most < UINT32_MAX ? "maxLength" : "minLength", "isn't supported beside a format"))
        return GRAMMAR_NEVER;
    return format_rule(s, number, form);
}

// ---- numbers ----

// The lowest or highest number that is allowed; infinite where nothing says so. `out`: that number itself isn't.
static double read_bound(struct schemas *s, const json_t *schema, const char *path, bool lowest, bool *out)
{
    const char *names[] = {lowest ? "minimum" : "maximum", lowest ? "exclusiveMinimum" : "exclusiveMaximum"};
    double found = lowest ? -INFINITY : INFINITY;
    *out = false;
    for (int i = 0; i < 2; i++) {
        const json_t *value = json_object_get(schema, names[i]);
        char at[SCHEMA_PATH_SIZE];
        schema_put_path(at, path, names[i]);
        if (json_is_boolean(value)) *out = json_is_true(value);  // of the other one, in draft 4
        if (!value || json_is_boolean(value)) continue;
        if (!json_is_number(value)) schema_refuse(s, at, "must be a number");
        const double number = json_number_value(value);
        if (lowest ? number < found : number > found) continue;
        *out = i == 1;
        found = number;
    }
    return found;
}

static struct number_limits limits_of(struct schemas *s, const json_t *schema, const char *path)
{
    struct number_limits l;
    l.low = read_bound(s, schema, path, true, &l.above);
    l.high = read_bound(s, schema, path, false, &l.below);
    return l;
}

// False: nothing says so, or it can't be kept to and is passed over.
static bool of_multiples(struct schemas *s, const json_t *schema, const char *path, const struct number_limits *l,
                         uint32_t *out)
{
    const json_t *value = json_object_get(schema, "multipleOf");
    const double by = json_number_value(value);
    char at[SCHEMA_PATH_SIZE];
    if (!value) return false;
    schema_put_path(at, path, "multipleOf");
    *out = GRAMMAR_NEVER;
    if (!(by > 0)) {
        schema_refuse(s, at, "must be a number above 0");
        return true;
    }
    const double low = l->above ? l->low + by * 1e-6 : l->low, high = l->below ? l->high - by * 1e-6 : l->high;
    return multiples_rule(s->g, by, low, high, out) || !schema_ignore(s, at, "isn't supported with these limits");
}

// Programs name a whole number's size: "int32", "uint8".
static bool fit_bits(const char *format, struct number_limits *l)
{
    const bool plain = format && *format == 'u';
    unsigned bits = 0;
    if (!format || sscanf(format + plain, "int%u", &bits) != 1 || bits < 2 || bits > 32) return false;
    const double size = ldexp(1, (int)bits - !plain);
    l->low = fmax(l->low, plain ? 0 : -size);
    l->high = fmin(l->high, size - 1);
    return true;
}

static uint32_t whole_type(struct schemas *s, const json_t *schema, const char *path)
{
    const struct number_limits l = limits_of(s, schema, path);
    struct number_limits whole = {ceil(l.low), floor(l.high), false, false};
    const double by = json_number_value(json_object_get(schema, "multipleOf"));
    uint32_t multiples;
    if (l.above && whole.low == l.low) whole.low++;
    if (l.below && whole.high == l.high) whole.high--;
    s->newer |= fit_bits(json_string_value(json_object_get(schema, "format")), &whole);
    // Any whole number is a multiple of 0.5.
    const bool is_odd_fraction = by > 0 && floor(by) != by && floor(1 / by) != 1 / by;
    if (is_odd_fraction && !ignore_word(s, path, "multipleOf", "isn't supported for integers")) return GRAMMAR_NEVER;
    if ((by <= 0 || floor(by) == by) && of_multiples(s, schema, path, &whole, &multiples)) return multiples;
    return whole.high < whole.low ? GRAMMAR_NEVER : json_whole_between(s->g, whole.low, whole.high);
}

static uint32_t number_type(struct schemas *s, const json_t *schema, const char *path)
{
    const struct number_limits l = limits_of(s, schema, path);
    uint32_t first;
    if (l.high < l.low) return GRAMMAR_NEVER;
    s->newer |= l.above || l.below || floor(l.low) != l.low || floor(l.high) != l.high;
    if (of_multiples(s, schema, path, &l, &first)) return first;
    const bool from_0 = l.low == 0 && !l.above;
    if ((l.low != -INFINITY && !from_0) || l.high != INFINITY) {
        if (json_number_between(s->g, &l, &first)) return first;
        if (!schema_ignore(s, path, "has limits with more than 15 decimal places")) return GRAMMAR_NEVER;
    }
    const uint32_t number = json_unsigned_number(s->g, GRAMMAR_RETURN);
    return from_0 ? number : json_with_sign(s->g, number);
}

// ---- lists ----

// Items with a schema each come first: `prefixItems`, or a list as `items` before 2020. They are all there, and no
// others unless something is said of these.
static uint32_t array_type(struct schemas *s, const json_t *schema, const char *path)
{
    const json_t *items = json_object_get(schema, "items"), *places = json_object_get(schema, "prefixItems");
    uint32_t first[PLACES_MAX], least = count_of(s, schema, "minItems", path, 0),
                                most = count_of(s, schema, "maxItems", path, UINT32_MAX);
    char at[SCHEMA_PATH_SIZE], item[SCHEMA_PATH_SIZE];
    const json_t *unique = json_object_get(schema, "uniqueItems");
    const bool older = json_is_array(items);
    schema_put_path(at, path, older ? "items" : "prefixItems");
    if (older) places = items;
    if (older) items = json_object_get(schema, "additionalItems");
    if (!items) items = json_object_get(schema, "unevaluatedItems");
    const uint32_t count = (uint32_t)json_array_size(places);
    s->newer |= count > 0;
    if (json_array_size(places) > PLACES_MAX) return schema_refuse(s, at, "has more than 64 schemas");
    for (uint32_t i = 0; i < count; i++) {
        snprintf(item, sizeof item, "%s[%u]", at, i);
        first[i] = schema_make_rule(s, json_array_get(places, i), item);
    }
    schema_put_path(at, path, older ? "additionalItems" : "items");
    if (json_is_false(items) || (count && !items && least <= count)) most = most < count ? most : count;
    if (least < count) least = most < count ? most : count;
    const uint32_t value = items && most > count ? schema_make_rule(s, items, at) : s->json.any;
    if (json_is_true(unique) && most > 1 && !ignore_word(s, path, "uniqueItems", "isn't supported"))
        return GRAMMAR_NEVER;
    return json_array_of(&s->json, first, count, value, least, most);
}

// ---- objects ----

// An object's names: of properties, and of those that must be there, also without being one.
struct members {
    json_t *schemas;  // .. by name
    json_t *musts;    // a set
};

// False: there is no memory, or something is wrong.
static bool find_members(struct schemas *s, const json_t *schema, json_t *others, const char *path, struct members *out)
{
    const json_t *required = json_object_get(schema, "required"), *properties = json_object_get(schema, "properties"),
                 *name;
    char at[SCHEMA_PATH_SIZE];
    size_t i;
    schema_put_path(at, path, "required");
    if (required && !json_is_array(required)) schema_refuse(s, at, "must be a list of names");
    *out = (struct members){properties ? json_copy((json_t *)properties) : json_object(), json_object()};
    json_array_foreach(required, i, name)
    {
        const char *key = json_string_value(name);
        if (key) json_object_set_new(out->musts, key, json_true());
        if (!key || json_object_get(out->schemas, key)) continue;
        json_object_set_new(out->schemas, key, others ? json_incref(others) : json_true());
        s->newer = true;
    }
    if (json_array_append_new(s->made, out->schemas) || json_array_append_new(s->made, out->musts))
        s->g->err = CORE_ERR_NO_MEMORY;
    return !s->g->err && !s->why->status;
}

// `"name": value`, then `next`.
static uint32_t match_property(struct schemas *s, const char *key, const json_t *schema, const char *path,
                               uint32_t next)
{
    json_t *text = json_string(key);
    char *name = text ? json_dumps(text, JSON_ENCODE_ANY) : NULL, at[SCHEMA_PATH_SIZE];
    schema_put_path(at, path, key);
    uint32_t first =
        grammar_text(s->g, ":", json_space(s->g, grammar_call(s->g, schema_make_rule(s, schema, at), next)));
    if (name)
        first = grammar_text(s->g, name, first);
    else
        s->g->err = CORE_ERR_NO_MEMORY;
    free(name);
    json_decref(text);
    return first;
}

// An object with these names alone, in their order.
static uint32_t named_object(struct schemas *s, const json_t *schema, const struct members *m, const char *path)
{
    struct grammar *g = s->g;
    const size_t count = json_object_size(m->schemas), musts = json_object_size(m->musts);
    const uint32_t least = count_of(s, schema, "minProperties", path, 0),
                   most = count_of(s, schema, "maxProperties", path, UINT32_MAX);
    const char **keys = malloc((count + 1) * sizeof *keys), *key;
    char at[SCHEMA_PATH_SIZE];
    json_t *value;
    size_t i = 0;
    schema_put_path(at, path, "properties");
    if (!keys) g->err = CORE_ERR_NO_MEMORY;
    if (!keys) return GRAMMAR_NEVER;
    json_object_foreach(m->schemas, key, value) keys[i++] = key;
    // Two ways through the names: nothing stands before the next one, or something does.
    uint32_t later = grammar_text(g, "}", GRAMMAR_RETURN), first = least > 0 ? GRAMMAR_NEVER : later;
    while (i-- > 0 && !g->err && !s->why->status) {
        const uint32_t named = match_property(s, keys[i], json_object_get(m->schemas, keys[i]), at, later);
        const uint32_t behind = grammar_text(g, ",", json_space(g, named));
        const bool must = json_object_get(m->musts, keys[i]) != NULL;
        first = must ? named : grammar_either(g, named, first);
        later = must ? behind : grammar_either(g, behind, later);
    }
    free(keys);
    schema_put_path(at, path, least > 1 && least > musts ? "minProperties" : "maxProperties");
    const bool counted = (least <= 1 || least <= musts) && most >= count;
    if (!counted && !schema_ignore(s, at, "isn't supported together with named properties")) return GRAMMAR_NEVER;
    return grammar_text(g, "{", first);
}

// The rule of names that aren't said one by one.
static uint32_t name_rule(struct schemas *s, const json_t *names, const char *path)
{
    char at[SCHEMA_PATH_SIZE];
    schema_put_path(at, path, "propertyNames");
    if (!names || json_is_true(names)) return s->json.string;
    json_t *text = json_pack("{s:s}", "type", "string");
    if (!text || json_array_append_new(s->made, text)) s->g->err = CORE_ERR_NO_MEMORY;
    return s->g->err ? s->json.string : schema_make_rule(s, schema_join(s, text, schema_flatten(s, names, at), at), at);
}

// Any names, or those that fit a pattern.
static uint32_t open_object(struct schemas *s, const json_t *schema, const json_t *others, const char *path)
{
    struct grammar *g = s->g;
    json_t *patterns = json_object_get(schema, "patternProperties");
    const char *pattern = json_object_iter_key(json_object_iter(patterns)), *why = NULL;
    uint32_t name = name_rule(s, json_object_get(schema, "propertyNames"), path), least, most;
    char at[SCHEMA_PATH_SIZE];
    schema_put_path(at, path, "patternProperties");
    if (json_object_size(patterns) > 1 || (pattern && name != s->json.string))
        why = "isn't supported in this combination";
    if (pattern && !why) {
        const uint32_t fits = pattern_text(g, pattern, GRAMMAR_RETURN, &why), rule = why ? name : grammar_rule(g);
        if (g->err) return GRAMMAR_NEVER;
        if (!why) grammar_define(g, rule, fits);
        name = rule;
    }
    if (why && !schema_ignore(s, at, why)) return GRAMMAR_NEVER;
    if (pattern) others = json_object_get(patterns, pattern);
    if (!pattern) schema_put_path(at, path, "additionalProperties");
    const uint32_t value = others ? schema_make_rule(s, others, at) : s->json.any;
    least = count_of(s, schema, "minProperties", path, 0);
    most = count_of(s, schema, "maxProperties", path, UINT32_MAX);
    schema_put_path(at, path, "minProperties");
    // A name may come twice.
    if (least > 1 && !schema_ignore(s, at, "isn't supported above 1")) return GRAMMAR_NEVER;
    return json_object_of(&s->json, name, value, least, most);
}

// Whether a schema lets all names through.
static bool are_names(struct schemas *s, const json_t *names, const json_t *members)
{
    const json_t *list = json_object_get(names, "enum"), *one;
    const char *key;
    json_t *value;
    size_t i;
    if (!names || json_is_true(names) || schema_has_only(names, "type")) return true;
    if (!schema_spend(s, json_array_size(list) * json_object_size(members))) return false;
    json_object_foreach((json_t *)members, key, value)
    {
        bool found = false;
        json_array_foreach(list, i, one) found = found || json_is(one, key);
        if (!found) return false;
    }
    return true;
}

static uint32_t object_type(struct schemas *s, const json_t *schema, const char *path)
{
    json_t *others = json_object_get(schema, "additionalProperties");
    char at[SCHEMA_PATH_SIZE];
    const char *const words[] = {"unevaluatedProperties", "patternProperties", "propertyNames", "minProperties",
                                 "maxProperties"};
    for (size_t i = 0; i < sizeof words / sizeof *words; i++) s->newer |= json_object_get(schema, words[i]) != NULL;
    if (!others) others = json_object_get(schema, words[0]);
    const bool patterns = json_object_size(json_object_get(schema, "patternProperties")) > 0;
    struct members m;
    if (!find_members(s, schema, others, path, &m)) return GRAMMAR_NEVER;
    if (!json_object_size(m.schemas) && (patterns || !json_is_false(others)))
        return open_object(s, schema, others, path);
    const bool good = are_names(s, json_object_get(schema, "propertyNames"), m.schemas);
    schema_put_path(at, path, patterns ? "patternProperties" : "propertyNames");
    if ((patterns || !good) && !schema_ignore(s, at, "isn't supported together with named properties"))
        return GRAMMAR_NEVER;
    return named_object(s, schema, &m, path);
}

// ---- all ----

static uint32_t of_type(struct schemas *s, const json_t *schema, const char *type, const char *path)
{
    char at[SCHEMA_PATH_SIZE];
    if (strcmp(type, "string") == 0) return text_type(s, schema, path);
    if (strcmp(type, "integer") == 0) return whole_type(s, schema, path);
    if (strcmp(type, "number") == 0) return number_type(s, schema, path);
    if (strcmp(type, "array") == 0) return array_type(s, schema, path);
    if (strcmp(type, "object") == 0) return object_type(s, schema, path);
    if (strcmp(type, "null") == 0) return grammar_text(s->g, "null", GRAMMAR_RETURN);
    if (strcmp(type, "boolean") == 0)
        return grammar_either(s->g, grammar_text(s->g, "true", GRAMMAR_RETURN),
                              grammar_text(s->g, "false", GRAMMAR_RETURN));
    schema_put_path(at, path, "type");
    return schema_refuse(s, at, "must be string, number, integer, boolean, null, array or object");
}

// The type that a schema's words are about; NULL: any.
static const char *implied_type(const json_t *schema)
{
    static const char *const words[][2] = {{"properties", "object"},
                                           {"required", "object"},
                                           {"additionalProperties", "object"},
                                           {"patternProperties", "object"},
                                           {"propertyNames", "object"},
                                           {"minProperties", "object"},
                                           {"maxProperties", "object"},
                                           {"items", "array"},
                                           {"prefixItems", "array"},
                                           {"minItems", "array"},
                                           {"maxItems", "array"},
                                           {"uniqueItems", "array"},
                                           {"pattern", "string"},
                                           {"format", "string"},
                                           {"minLength", "string"},
                                           {"maxLength", "string"},
                                           {"minimum", "number"},
                                           {"maximum", "number"},
                                           {"exclusiveMinimum", "number"},
                                           {"exclusiveMaximum", "number"},
                                           {"multipleOf", "number"}};
    for (size_t i = 0; i < sizeof words / sizeof *words; i++)
        if (json_object_get(schema, words[i][0])) return words[i][1];
    return NULL;
}

uint32_t schema_make_value(struct schemas *s, const json_t *schema, const char *path)
{
    const json_t *type = json_object_get(schema, "type"), *one;
    const char *name = type ? json_string_value(type) : implied_type(schema);
    uint32_t first = GRAMMAR_NEVER;
    size_t i;
    s->newer |= !type && name && !json_object_get(schema, "properties") && !json_object_get(schema, "items") &&
                !json_object_get(schema, "pattern");
    if (name) return of_type(s, schema, name, path);
    if (!type) return grammar_call(s->g, s->json.any, GRAMMAR_RETURN);
    json_array_foreach(type, i, one)
    {
        name = json_string_value(one);
        first = grammar_either(s->g, of_type(s, schema, name ? name : "", path), first);
    }
    return first;
}
