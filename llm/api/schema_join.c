// Merges several schemas to one that accepts only texts that fit all of them. If two have the same keyword, the result
// has the narrower value, or both as `allOf`, which is merged later, so recursive schemas terminate.
#include <string.h>

#include "llm/api/schema_parts.h"
#include "llm/model/files/json.h"

enum { PRODUCT_MAX = 256, COPY = 64 };  // `COPY`: steps that a new schema takes by itself

// Stores a new schema until all rules are written, and takes its reference. Without memory: a schema that no text fits.
static const json_t *keep_made(struct schemas *s, json_t *made)
{
    if (made && json_array_append_new(s->made, made) == 0) return made;
    s->g->err = CORE_ERR_NO_MEMORY;
    return json_false();
}

const json_t *schema_drop_word(struct schemas *s, const json_t *schema, const char *key)
{
    if (!schema_spend(s, COPY + json_object_size(schema))) return json_false();
    json_t *rest = json_copy((json_t *)schema);
    json_object_del(rest, key);
    return keep_made(s, rest);
}

static json_t *join_both(json_t *x, json_t *y)
{
    if (json_is_false(x) || json_is_true(y)) return json_incref(x);
    if (json_is_false(y) || json_is_true(x)) return json_incref(y);
    return json_pack("{s:[O, O]}", "allOf", x, y);
}

// ---- words that both have ----

static json_t *join_maximum(json_t *x, json_t *y)
{
    return json_incref(json_number_value(x) < json_number_value(y) ? x : y);
}

static json_t *join_minimum(json_t *x, json_t *y)
{
    return json_incref(json_number_value(x) > json_number_value(y) ? x : y);
}

static json_t *either_true(json_t *x, json_t *y)
{
    return json_incref(json_is_true(x) ? x : y);
}

static json_t *both_true(json_t *x, json_t *y)
{
    return json_boolean(json_is_true(x) && json_is_true(y));
}

static json_t *all_names(json_t *x, json_t *y)
{
    json_t *names = json_array();
    json_array_extend(names, x);
    json_array_extend(names, y);
    return names;
}

// Joins two `not`: the text may fit neither schema.
static json_t *join_not(json_t *x, json_t *y)
{
    return json_pack("{s:[O, O]}", "anyOf", x, y);
}

static json_t *common_types(json_t *x, json_t *y)
{
    json_t *common = json_array();
    for (size_t i = 0; i < (json_is_array(x) ? json_array_size(x) : 1); i++)
        for (size_t k = 0; k < (json_is_array(y) ? json_array_size(y) : 1); k++) {
            json_t *one = json_is_array(x) ? json_array_get(x, i) : x,
                   *other = json_is_array(y) ? json_array_get(y, k) : y;
            if (json_equal(one, other) || (json_is(one, "integer") && json_is(other, "number")))
                json_array_append(common, one);
            else if (json_is(one, "number") && json_is(other, "integer"))
                json_array_append(common, other);
        }
    return common;
}

// Joins two lists of alternatives into all pairs. That is right for `oneOf`, too: exactly one pair fits if exactly one
// alternative of each list fits.
static json_t *join_alternatives(json_t *x, json_t *y)
{
    json_t *all = json_array(), *one, *other;
    size_t i, k;
    if (json_array_size(x) * json_array_size(y) > PRODUCT_MAX) {
        json_decref(all);
        return NULL;
    }
    json_array_foreach(x, i, one) json_array_foreach(y, k, other) json_array_append_new(all, join_both(one, other));
    return all;
}

static const struct {
    const char *word;
    json_t *(*join)(json_t *x, json_t *y);  // a new reference; NULL: too large
} joins[] = {
    {"type", common_types},
    {"required", all_names},
    {"items", join_both},
    {"additionalProperties", join_both},
    {"unevaluatedProperties", join_both},
    {"propertyNames", join_both},
    {"not", join_not},
    {"anyOf", join_alternatives},
    {"oneOf", join_alternatives},
    {"uniqueItems", either_true},
    {"nullable", both_true},
    {"minimum", join_minimum},
    {"exclusiveMinimum", join_minimum},
    {"minLength", join_minimum},
    {"minItems", join_minimum},
    {"minProperties", join_minimum},
    {"maximum", join_maximum},
    {"exclusiveMaximum", join_maximum},
    {"maxLength", join_maximum},
    {"maxItems", join_maximum},
    {"maxProperties", join_maximum},
};

static void join_word(struct schemas *s, json_t *made, const char *key, json_t *x, json_t *y, const char *path)
{
    char at[SCHEMA_PATH_SIZE];
    schema_put_path(at, path, key);
    const bool places = strcmp(key, "items") == 0 && (json_is_array(x) || json_is_array(y));  // a schema for each
    for (size_t i = 0; i < sizeof joins / sizeof *joins && !places; i++) {
        if (strcmp(joins[i].word, key) != 0) continue;
        json_t *value = joins[i].join(x, y);
        if (!value) s->g->err = CORE_ERR_TOO_LARGE;
        if (value) json_object_set_new(made, key, value);
        return;
    }
    const char *const single[] = {"format", "pattern", "multipleOf", "items", "prefixItems", "patternProperties"};
    for (size_t i = 0; i < sizeof single / sizeof *single; i++)
        if (strcmp(single[i], key) == 0) schema_ignore(s, at, "occurs twice, and only one can be enforced");
}

// ---- names and values ----

// Joins the schema of a property that `other` doesn't name with the one that `other` has for such properties. If it
// forbids them, only properties that neither schema names are forbidden.
static json_t *join_additional(struct schemas *s, json_t *schema, const json_t *other, const char *path)
{
    json_t *others = json_object_get(other, "additionalProperties");
    char at[SCHEMA_PATH_SIZE];
    schema_put_path(at, path, "additionalProperties");
    if (json_is_false(others)) schema_ignore(s, at, "isn't supported where another part names further properties");
    return !others || json_is_false(others) ? json_incref(schema) : join_both(schema, others);
}

static void join_properties(struct schemas *s, json_t *made, const json_t *a, const json_t *b, const char *path)
{
    json_t *ours = json_object_get(a, "properties"), *theirs = json_object_get(b, "properties"), *value, *other;
    json_t *all = json_object();
    const char *key;
    json_object_foreach(ours, key, value)
    {
        other = json_object_get(theirs, key);
        json_object_set_new(all, key, other ? join_both(value, other) : join_additional(s, value, b, path));
    }
    json_object_foreach(theirs, key, value) if (!json_object_get(ours, key))
        json_object_set_new(all, key, join_additional(s, value, a, path));
    json_object_set_new(made, "properties", all);
}

// The values that a schema names: a new reference, NULL: none.
static json_t *values_of(const json_t *schema)
{
    json_t *list = json_object_get(schema, "enum"), *one = json_object_get(schema, "const");
    return one ? json_pack("[O]", one) : json_incref(list);
}

static bool is_among(const json_t *list, const json_t *value)
{
    const json_t *one;
    size_t i;
    json_array_foreach(list, i, one) if (json_equal(one, value)) return true;
    return false;
}

// Reduces `values` to those that are among `others`, or to those that aren't.
static void select_values(json_t *made, const json_t *values, const json_t *others, bool among)
{
    json_t *left = json_array(), *value;
    size_t i;
    json_array_foreach(values, i, value) if (is_among(others, value) == among) json_array_append(left, value);
    json_object_del(made, "const");
    json_object_set_new(made, "enum", left);
}

// ---- schemas ----

// Number of steps that copying or comparing the schema takes (schema_spend).
static size_t size_of(const json_t *schema)
{
    return COPY + json_object_size(schema) + json_object_size(json_object_get(schema, "properties")) +
           json_array_size(json_object_get(schema, "required")) + json_array_size(json_object_get(schema, "anyOf"));
}

const json_t *schema_join(struct schemas *s, const json_t *a, const json_t *b, const char *path)
{
    const char *key;
    json_t *value;
    if (json_is_false(a) || json_is_true(b) || s->g->err || s->why->status) return a;
    if (json_is_false(b) || json_is_true(a)) return b;
    if (!json_is_object(a) || !json_is_object(b)) {
        schema_refuse(s, path, "must have schemas, which are objects");
        return json_false();
    }
    s->newer = true;
    if (!schema_spend(s, size_of(a) + size_of(b))) return json_false();
    json_t *made = json_copy((json_t *)a);
    json_object_foreach((json_t *)b, key, value)
    {
        json_t *before = json_object_get(a, key);
        if (!before)
            json_object_set(made, key, value);
        else if (!json_equal(before, value))
            join_word(s, made, key, before, value, path);
    }
    // One of them alone may be null.
    if (!json_object_get(a, "nullable") != !json_object_get(b, "nullable")) json_object_del(made, "nullable");
    if (json_object_get(a, "properties") || json_object_get(b, "properties")) join_properties(s, made, a, b, path);
    json_t *ours = values_of(a), *theirs = values_of(b);
    if (ours && theirs && schema_spend(s, json_array_size(ours) * json_array_size(theirs)))
        select_values(made, ours, theirs, true);
    json_decref(ours);
    json_decref(theirs);
    return keep_made(s, made);
}

const json_t *schema_flatten(struct schemas *s, const json_t *schema, const char *path)
{
    const json_t *refers = json_object_get(schema, "$ref"), *all = json_object_get(schema, "allOf"), *item;
    size_t i;
    if (s->g->err || s->why->status) return json_false();
    if (!refers && !all) return schema;
    if (s->nested == SCHEMA_NESTED_MAX) {
        schema_refuse(s, path, "is nested too deeply");
        return json_false();
    }
    s->nested++;
    const json_t *flat = schema_drop_word(s, schema, "$ref");
    json_object_del((json_t *)flat, "allOf");
    if (refers) {
        const json_t *other = schema_find_referred(s, refers, path);
        flat = other ? schema_join(s, flat, schema_flatten(s, other, path), path) : json_false();
    }
    json_array_foreach(all, i, item) flat = schema_join(s, flat, schema_flatten(s, item, path), path);
    s->nested--;
    return flat;
}

static json_t *types_without(const json_t *types, const json_t *type)
{
    static const char *const names[] = {"null", "boolean", "string", "number", "array", "object"};
    json_t *left = json_array(), *one;
    size_t i;
    for (i = 0; !types && i < sizeof names / sizeof *names; i++)
        if (!json_is(type, names[i])) json_array_append_new(left, json_string(names[i]));
    if (json_is_string(types) && !json_equal(types, type)) json_array_append(left, (json_t *)types);
    json_array_foreach(types, i, one) if (!json_equal(one, type)) json_array_append(left, one);
    return left;
}

const json_t *schema_subtract(struct schemas *s, const json_t *schema, const char *path)
{
    const json_t *not = json_object_get(schema, "not"), *type = json_object_get(not, "type");
    char at[SCHEMA_PATH_SIZE];
    schema_put_path(at, path, "not");
    s->newer = true;
    json_t *rest = (json_t *)schema_drop_word(s, schema, "not"), *values = values_of(schema), *others = values_of(not );
    const bool numbers = json_is(type, "integer") || json_is(type, "number");  // every integer is also a number
    bool nothing = json_is_true(not ) || (json_is_object(not ) && schema_has_only(not, ""));
    if (!nothing && others && values && schema_has_only(not, json_object_get(not, "const") ? "const" : "enum") &&
        schema_spend(s, json_array_size(values) * json_array_size(others)))
        select_values(rest, values, others, false);
    else if (!nothing && json_is_string(type) && !numbers && schema_has_only(not, "type"))
        json_object_set_new(rest, "type", types_without(json_object_get(schema, "type"), type));
    else if (!nothing && !json_is_false(not ))
        nothing = !schema_ignore(s, at, "isn't supported");
    if (nothing) rest = json_false();
    json_decref(values);
    json_decref(others);
    return rest;
}
