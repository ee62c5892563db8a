// `oneOf` requires texts that fit exactly one schema. Objects generated for a schema have only the names in it, so most
// lists can be treated like `anyOf`: variants that differ by a constant, or by required names.
#include <string.h>

#include "llm/api/schema_parts.h"
#include "llm/model/files/json.h"

enum { LISTED_MAX = 64 };

static bool shares_value(const json_t *schema, const json_t *value)
{
    const json_t *list = json_object_get(schema, "enum"), *one = json_object_get(schema, "const"), *item;
    size_t i;
    if (one) return json_equal(one, value);
    if (!list) return schema_fits_type(json_object_get(schema, "type"), value);
    json_array_foreach(list, i, item) if (json_equal(item, value)) return true;
    return false;
}

// Whether one of the values that `a` names, if it names some, fits `b`.
static bool shares_values(const json_t *a, const json_t *b)
{
    const json_t *list = json_object_get(a, "enum"), *one = json_object_get(a, "const"), *item;
    size_t i;
    if (one) return shares_value(b, one);
    json_array_foreach(list, i, item) if (shares_value(b, item)) return true;
    return !list;
}

static bool shares_type(const json_t *a, const json_t *b)
{
    static const char *const names[] = {"null", "boolean", "string", "number", "array", "object"};
    json_t *const values[] = {json_null(), json_true(), json_string(""), json_integer(1), json_array(), json_object()};
    const json_t *ours = json_object_get(a, "type"), *theirs = json_object_get(b, "type");
    bool shared = false;
    for (size_t i = 0; i < sizeof names / sizeof *names; i++) {
        shared = shared || (schema_fits_type(ours, values[i]) && schema_fits_type(theirs, values[i]));
        json_decref(values[i]);
    }
    return shared;
}

static bool may_share(const json_t *a, const json_t *b)
{
    return shares_type(a, b) && shares_values(a, b) && shares_values(b, a);
}

static bool is_among(const json_t *list, const char *name)
{
    const json_t *one;
    size_t i;
    json_array_foreach(list, i, one) if (json_is(one, name)) return true;
    return false;
}

// How many steps it takes at most to compare it with another.
static size_t size_of(const json_t *schema)
{
    const size_t values = json_array_size(json_object_get(schema, "enum"));
    return 1 + json_array_size(json_object_get(schema, "required")) + values;
}

// Whether no text that is written by `a` fits `b`; both are flat.
static bool are_disjoint(struct schemas *s, const json_t *a, const json_t *b, const char *path)
{
    const json_t *ours = json_object_get(a, "properties"), *theirs = json_object_get(b, "properties"), *name;
    const json_t *musts = json_object_get(a, "required");
    const bool all = json_object_size(ours) > 0 && !json_object_get(a, "anyOf") && !json_object_get(a, "oneOf");
    size_t i;
    if (!schema_spend(s, size_of(a) * size_of(b))) return false;
    if (json_is_false(a) || json_is_false(b) || !may_share(a, b)) return true;
    json_array_foreach(json_object_get(b, "required"), i, name)
    {
        const char *key = json_string_value(name);
        if (all && key && !json_object_get(ours, key) && !is_among(musts, key)) return true;
    }
    json_array_foreach(musts, i, name)
    {
        const char *key = json_string_value(name);
        const json_t *x = key ? json_object_get(ours, key) : NULL, *y = key ? json_object_get(theirs, key) : NULL;
        if (key && !y && json_is_false(json_object_get(b, "additionalProperties"))) return true;
        if (!x || !y) continue;
        const json_t *one = schema_flatten(s, x, path), *other = schema_flatten(s, y, path);
        if (schema_spend(s, size_of(one) * size_of(other)) && !may_share(one, other)) return true;
    }
    return false;
}

bool schemas_are_apart(struct schemas *s, const json_t *list, const char *path)
{
    const size_t count = json_array_size(list);
    const json_t *flat[LISTED_MAX];
    if (count > LISTED_MAX) return false;
    for (size_t i = 0; i < count; i++) flat[i] = schema_flatten(s, json_array_get(list, i), path);
    for (size_t i = 0; i < count; i++)
        for (size_t k = 0; k < count; k++)
            if (i != k && !are_disjoint(s, flat[i], flat[k], path)) return false;
    return true;
}
