#include "llm/model/jinja/value.h"

#include <jansson.h>
#include <math.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "core/text.h"
#include "llm/model/config.h"
#include "llm/model/jinja/jinja.h"
#include "core/utf8.h"

enum { BYTES_A_STEP = 64 };

// ---- the run ----

struct value run_fail(struct run *r, enum core_err err, const char *format, ...)
{
    if (r->err) return value_none();
    r->err = err;
    const int size = snprintf(r->why, CONFIG_WHY_SIZE, "line %u of its chat template: ", r->line);
    va_list list;
    va_start(list, format);
    vsnprintf(r->why + size, CONFIG_WHY_SIZE - (size_t)size, format, list);
    va_end(list);
    r->why[utf8_whole((struct slice){(const uint8_t *)r->why, strlen(r->why)})] = 0;
    text_mend(r->why);
    return value_none();
}

bool run_step(struct run *r, uint64_t cost)
{
    if (r->steps < cost) run_fail(r, CORE_ERR_LIMIT, "it takes too many steps");
    r->steps -= cost < r->steps ? cost : r->steps;
    return !r->err;
}

void *run_alloc(struct run *r, size_t count, size_t size)
{
    if (!run_step(r, 1 + count * size / BYTES_A_STEP)) return NULL;
    void *p = count <= SIZE_MAX / 2 / size ? arena_alloc(r->arena, count * size) : NULL;
    if (!p) run_fail(r, CORE_ERR_LIMIT, "it takes too much memory");
    return p;
}

// ---- making ----

struct value value_text(struct slice text)
{
    return (struct value){.kind = VALUE_TEXT, .text = text.data, .size = text.size};
}

struct value value_string(const char *text)
{
    return value_text((struct slice){(const uint8_t *)text, strlen(text)});
}

struct value value_whole(int64_t number)
{
    return (struct value){.kind = VALUE_WHOLE, .whole = number};
}

struct value value_real(double number)
{
    return (struct value){.kind = VALUE_REAL, .real = number};
}

struct value value_truth(bool truth)
{
    return (struct value){.kind = VALUE_TRUTH, .truth = truth};
}

struct value value_none(void)
{
    return (struct value){.kind = VALUE_NONE};
}

struct value value_undefined(struct slice name)
{
    return (struct value){.kind = VALUE_UNDEFINED, .text = name.data, .size = name.size};
}

struct value value_list(const struct value *items, size_t count)
{
    return (struct value){.kind = VALUE_LIST, .items = items, .size = count};
}

struct value value_part(const struct value *text, size_t from, size_t size)
{
    struct value part = *text;
    part.size = size;
    if (from) part.text += from;
    if (from && part.marks) part.marks += from;
    return part;
}

// ---- asking ----

struct slice value_slice(const struct value *text)
{
    const bool has = text->kind == VALUE_TEXT || text->kind == VALUE_UNDEFINED;
    return has ? (struct slice){text->text, text->size} : (struct slice){0};
}

bool value_says(const struct value *v, const char *text)
{
    return v->kind == VALUE_TEXT && v->size == strlen(text) && memcmp(v->text, text, v->size) == 0;
}

uint8_t value_mark(const struct value *text, size_t at)
{
    return text->marks ? text->marks[at] : text->mark;
}

bool value_is_number(const struct value *v)
{
    return v->kind == VALUE_WHOLE || v->kind == VALUE_REAL || v->kind == VALUE_TRUTH;
}

double value_number(const struct value *v)
{
    return v->kind == VALUE_REAL ? v->real : v->kind == VALUE_TRUTH ? v->truth : (double)v->whole;
}

bool value_true(const struct value *v)
{
    switch (v->kind) {
    case VALUE_UNDEFINED:
    case VALUE_NONE: return false;
    case VALUE_TRUTH: return v->truth;
    case VALUE_WHOLE: return v->whole != 0;
    case VALUE_REAL: return v->real != 0;
    case VALUE_TEXT:
    case VALUE_LIST:
    case VALUE_TUPLE:
    case VALUE_DICT: return v->size > 0;
    default: return true;
    }
}

static bool items_equal(struct run *r, const struct value *a, const struct value *b)
{
    if (a->size != b->size) return false;
    for (size_t i = 0; i < a->size; i++)
        if (!value_equal(r, &a->items[i], &b->items[i])) return false;
    return true;
}

bool value_equal(struct run *r, const struct value *a, const struct value *b)
{
    if (!run_step(r, 1)) return false;
    if (value_is_number(a) && value_is_number(b)) {
        if (a->kind == VALUE_WHOLE && b->kind == VALUE_WHOLE) return a->whole == b->whole;
        return value_number(a) == value_number(b);
    }
    if (a->kind != b->kind) return false;
    switch (a->kind) {
    case VALUE_UNDEFINED:
    case VALUE_NONE: return true;
    case VALUE_TEXT: return a->size == b->size && (a->size == 0 || memcmp(a->text, b->text, a->size) == 0);
    case VALUE_LIST:
    case VALUE_TUPLE: return items_equal(r, a, b);
    case VALUE_DICT:
        if (a->size != b->size) return false;
        for (size_t i = 0; i < a->size; i++) {
            const struct value *other = dict_find(r, b, &a->pairs[i].key);
            if (!other || !value_equal(r, &a->pairs[i].value, other)) return false;
        }
        return true;
    default: return a->space == b->space;
    }
}

static int bytes_order(const struct value *a, const struct value *b)
{
    const size_t both = a->size < b->size ? a->size : b->size;
    const int order = both ? memcmp(a->text, b->text, both) : 0;
    return order ? order : (a->size > b->size) - (a->size < b->size);
}

int value_order(struct run *r, const struct value *a, const struct value *b)
{
    if (!run_step(r, 1)) return 0;
    if (value_is_number(a) && value_is_number(b)) {
        if (a->kind == VALUE_WHOLE && b->kind == VALUE_WHOLE) return (a->whole > b->whole) - (a->whole < b->whole);
        return (value_number(a) > value_number(b)) - (value_number(a) < value_number(b));
    }
    if (a->kind == VALUE_TEXT && b->kind == VALUE_TEXT) return bytes_order(a, b);
    if (a->kind == b->kind && (a->kind == VALUE_LIST || a->kind == VALUE_TUPLE)) {
        for (size_t i = 0; i < a->size && i < b->size; i++)
            if (!value_equal(r, &a->items[i], &b->items[i])) return value_order(r, &a->items[i], &b->items[i]);
        return (a->size > b->size) - (a->size < b->size);
    }
    run_fail(r, CORE_ERR_UNSUPPORTED, "%s and %s can't be compared", value_kind_name(a), value_kind_name(b));
    return 0;
}

const char *value_kind_name(const struct value *v)
{
    static const char *const names[] = {
        "an undefined value", "None",   "a bool",  "an int",   "a float",   "a string", "a list", "a tuple", "a dict",
        "a namespace",        "a loop", "a macro", "a method", "a function"};
    return names[v->kind];
}

const struct value *dict_find(struct run *r, const struct value *dict, const struct value *key)
{
    if (!run_step(r, dict->size / 8)) return NULL;
    for (size_t i = 0; i < dict->size; i++) {
        const struct value *k = &dict->pairs[i].key;
        if (k->kind == VALUE_TEXT && key->kind == VALUE_TEXT) {
            if (k->size == key->size && memcmp(k->text, key->text, k->size) == 0) return &dict->pairs[i].value;
        } else if (value_equal(r, k, key)) {
            return &dict->pairs[i].value;
        }
    }
    return NULL;
}

// ---- texts that are being written ----

static bool out_grow(struct out *o, size_t more)
{
    if (more <= o->capacity - o->size) return !o->run->err;
    const size_t capacity = 2 * (o->size + more) + 32;
    uint8_t *both = run_alloc(o->run, capacity, 2);
    if (!both) return false;
    if (o->size) memcpy(both, o->text, o->size);
    if (o->size) memcpy(both + capacity, o->marks, o->size);
    o->text = both;
    o->marks = both + capacity;
    o->capacity = capacity;
    return true;
}

void out_bytes(struct out *o, const void *bytes, size_t size, uint8_t mark)
{
    if (size == 0 || !out_grow(o, size)) return;
    memcpy(o->text + o->size, bytes, size);
    memset(o->marks + o->size, mark, size);
    o->size += size;
}

void out_text(struct out *o, const struct value *text)
{
    if (text->size == 0 || !out_grow(o, text->size)) return;
    memcpy(o->text + o->size, text->text, text->size);
    if (text->marks)
        memcpy(o->marks + o->size, text->marks, text->size);
    else
        memset(o->marks + o->size, text->mark, text->size);
    o->size += text->size;
}

void out_string(struct out *o, const char *text)
{
    out_bytes(o, text, strlen(text), 0);
}

struct value out_value(const struct out *o)
{
    return (struct value){.kind = VALUE_TEXT, .text = o->text, .marks = o->marks, .size = o->size};
}

struct value value_str(struct run *r, const struct value *v)
{
    if (v->kind == VALUE_TEXT) return *v;
    struct out o = {.run = r};
    out_str(&o, v);
    return out_value(&o);
}

// ---- from JSON ----

struct value value_of_json(struct run *r, const void *any, uint8_t mark)
{
    const json_t *json = any;
    struct value v = {.kind = VALUE_NONE, .mark = mark};
    if (r->depth >= DEPTH_MAX) return run_fail(r, CORE_ERR_LIMIT, "its input is nested too deeply");
    r->depth++;
    if (json_is_string(json)) {
        v.kind = VALUE_TEXT;
        v.text = (const uint8_t *)json_string_value(json);
        v.size = json_string_length(json);
    } else if (json_is_boolean(json)) {
        v = value_truth(json_is_true(json));
    } else if (json_is_integer(json)) {
        v = value_whole(json_integer_value(json));
    } else if (json_is_real(json)) {
        v = value_real(json_real_value(json));
    } else if (json_is_array(json)) {
        const size_t count = json_array_size(json);
        struct value *items = run_alloc(r, count + 1, sizeof *items);
        for (size_t i = 0; i < count && items; i++) items[i] = value_of_json(r, json_array_get(json, i), mark);
        if (items) v = value_list(items, count);
    } else if (json_is_object(json)) {
        const size_t count = json_object_size(json);
        struct pair *pairs = run_alloc(r, count + 1, sizeof *pairs);
        const char *role = json_string_value(json_object_get(json, "role")), *key;
        const json_t *weight = json_object_get(json, "weight");
        const bool learned = !json_is_integer(weight) || json_integer_value(weight) != 0;
        const uint8_t said = role && strcmp(role, "assistant") == 0 && learned ? JINJA_SAID : 0;
        size_t i = 0;
        json_t *item;
        if (pairs) json_object_foreach((json_t *)json, key, item)
            {
                pairs[i].key = value_text((struct slice){(const uint8_t *)key, strlen(key)});
                pairs[i].key.mark = mark;
                pairs[i++].value = value_of_json(r, item, mark | (strcmp(key, "role") == 0 ? 0 : said));
            }
        if (pairs) v = (struct value){.kind = VALUE_DICT, .pairs = pairs, .size = count};
    }
    r->depth--;
    return v;
}
