// Global functions, macros, and attributes of `loop`.
#include <stdio.h>
#include <string.h>
#include <time.h>

#include "llm/model/files/error_text.h"
#include "llm/model/jinja/run.h"

static bool is(struct slice text, const char *other)
{
    return text.size == strlen(other) && memcmp(text.data, other, text.size) == 0;
}

struct value argument(const struct arguments *a, size_t at, const char *name, struct value missing)
{
    if (at < a->count) return a->items[at];
    for (const struct variable *v = a->named; v; v = v->next)
        if (is(v->name, name)) return v->value;
    return missing;
}

// ---- functions ----

static struct value call_range(struct run *r, const struct arguments *a)
{
    int64_t part[3] = {0, 0, 1};
    for (size_t i = 0; i < a->count && i < 3; i++) {
        if (a->items[i].kind != VALUE_WHOLE) return run_fail(r, CORE_ERR_UNSUPPORTED, "range() takes whole numbers");
        part[i] = a->items[i].whole;
    }
    if (a->count == 1) {
        part[1] = part[0];
        part[0] = 0;
    }
    if (a->count == 0 || a->count > 3 || part[2] == 0 || part[0] > INT32_MAX || part[0] < INT32_MIN ||
        part[1] > INT32_MAX || part[1] < INT32_MIN || part[2] > INT32_MAX || part[2] < INT32_MIN)
        return run_fail(r, CORE_ERR_UNSUPPORTED, "range() takes one to three numbers, not too large");
    const int64_t way = part[2] > 0 ? part[1] - part[0] : part[0] - part[1], step = part[2] > 0 ? part[2] : -part[2];
    const size_t count = way > 0 ? (size_t)((way + step - 1) / step) : 0;
    struct value *items = run_alloc(r, count + 1, sizeof *items);
    for (size_t i = 0; i < count && items; i++) items[i] = value_whole(part[0] + (int64_t)i * part[2]);
    return value_list(items, items ? count : 0);
}

static struct value call_dict(struct run *r, const struct arguments *a)
{
    const struct value had = argument(a, 0, "", value_none());
    size_t size = had.kind == VALUE_DICT ? had.size : 0, count = size;
    if (a->count > 1 || (a->count && had.kind != VALUE_DICT))
        return run_fail(r, CORE_ERR_UNSUPPORTED, "dict() takes a dict, and names with their values");
    for (const struct variable *v = a->named; v; v = v->next) count++;
    struct pair *pairs = run_alloc(r, count + 1, sizeof *pairs);
    if (!pairs) return value_none();
    if (size) memcpy(pairs, had.pairs, size * sizeof *pairs);
    struct value dict = {.kind = VALUE_DICT, .pairs = pairs, .size = size};
    for (const struct variable *v = a->named; v; v = v->next) {
        const struct value key = value_text(v->name);
        struct value *old = (struct value *)dict_find(r, &dict, &key);
        if (old)
            *old = v->value;
        else
            pairs[dict.size++] = (struct pair){key, v->value};
    }
    return dict;
}

static struct value call_namespace(struct run *r, const struct arguments *a)
{
    const struct value dict = call_dict(r, a);
    struct scope *space = run_alloc(r, 1, sizeof *space);
    for (size_t i = 0; i < dict.size && space && !r->err; i++)
        scope_set(r, space, value_slice(&dict.pairs[i].key), dict.pairs[i].value);
    return (struct value){.kind = VALUE_SPACE, .space = (struct space *)space};
}

static struct value call_raise(struct run *r, const struct arguments *a)
{
    const struct value said = argument(a, 0, "message", value_string("it raised an exception"));
    return run_fail(r, CORE_ERR_UNSUPPORTED, "%s", error_text_name(value_slice(&said)).text);
}

static struct value call_now(struct run *r, const struct arguments *a)
{
    const struct value form = argument(a, 0, "format", value_none());
    const time_t now = (time_t)r->now_s;
    struct tm day;
    char text[64] = "", told[256];
    if (form.kind != VALUE_TEXT || form.size == 0 || form.size >= sizeof text || memchr(form.text, 0, form.size))
        return run_fail(r, CORE_ERR_UNSUPPORTED, "strftime_now() takes a format of at most 63 bytes");
    memcpy(text, form.text, form.size);
    const size_t size = gmtime_r(&now, &day) ? strftime(told, sizeof told, text, &day) : 0;
    struct out o = {.run = r};
    out_bytes(&o, told, size, 0);
    return out_value(&o);
}

const struct function *function_find(struct slice name)
{
    static const struct function known[] = {{"range", call_range},
                                            {"dict", call_dict},
                                            {"namespace", call_namespace},
                                            {"raise_exception", call_raise},
                                            {"strftime_now", call_now}};
    for (size_t i = 0; i < sizeof known / sizeof *known; i++)
        if (is(name, known[i].name)) return &known[i];
    return NULL;
}

// ---- macros ----

struct value call_macro(struct run *r, const struct closure *c, const struct arguments *a)
{
    struct scope *s = run_alloc(r, 1, sizeof *s);
    struct out out = {.run = r};
    size_t at = 0;
    if (!s) return value_none();
    if (r->depth >= DEPTH_MAX) return run_fail(r, CORE_ERR_LIMIT, "macro recursion is too deep");
    s->up = c->scope;
    for (const struct node *p = c->node->second; p && !r->err; p = p->next, at++) {
        struct value value = value_undefined(p->name);
        bool given = at < a->count;
        if (given) value = a->items[at];
        for (const struct variable *v = a->named; v && !given; v = v->next) {
            given = v->name.size == p->name.size && memcmp(v->name.data, p->name.data, p->name.size) == 0;
            if (given) value = v->value;
        }
        if (!given && p->first) value = eval(r, s, p->first);
        scope_set(r, s, p->name, value);
    }
    if (a->count > at)
        return run_fail(r, CORE_ERR_UNSUPPORTED, "a macro takes %zu arguments, and gets %zu", at, a->count);
    for (const struct variable *v = a->named; v; v = v->next)
        if (is(v->name, "caller")) scope_set(r, s, v->name, v->value);
    r->depth++;
    run_body(r, s, c->node->list, &out);
    r->depth--;
    return out_value(&out);
}

struct value call_value(struct run *r, const struct value *what, const struct arguments *a)
{
    switch (what->kind) {
    case VALUE_FUNCTION: return what->function->call(r, a);
    case VALUE_METHOD: return what->method->call(r, &what->method->of, a);
    case VALUE_MACRO: return call_macro(r, what->macro, a);
    case VALUE_UNDEFINED:
        return run_fail(r, CORE_ERR_UNSUPPORTED, "unknown function '%s'", error_text_name(value_slice(what)).text);
    default: return run_fail(r, CORE_ERR_UNSUPPORTED, "%s isn't callable", value_kind_name(what));
    }
}

// ---- loop ----

static struct value call_cycle(struct run *r, const struct value *of, const struct arguments *a)
{
    if (a->count == 0) return run_fail(r, CORE_ERR_UNSUPPORTED, "loop.cycle() takes values");
    return a->items[of->loop->at % a->count];
}

static struct value call_changed(struct run *r, const struct value *of, const struct arguments *a)
{
    struct loop *l = (struct loop *)of->loop;
    const struct value now = {.kind = VALUE_TUPLE, .items = a->items, .size = a->count};
    const bool changed = !l->has_seen || !value_equal(r, &l->seen, &now);
    l->seen = now;
    l->has_seen = true;
    return value_truth(changed);
}

static struct value loop_method(struct run *r, const struct value *of, const char *name,
                                struct value (*call)(struct run *r, const struct value *of, const struct arguments *a))
{
    struct method *m = run_alloc(r, 1, sizeof *m);
    if (!m) return value_none();
    *m = (struct method){*of, name, call};
    return (struct value){.kind = VALUE_METHOD, .method = m};
}

struct value loop_attribute(struct run *r, const struct value *of, struct slice name)
{
    const struct loop *l = of->loop;
    const int64_t at = (int64_t)l->at, count = (int64_t)l->over.size;
    const struct {
        const char *name;
        struct value value;
    } known[] = {{"index0", value_whole(at)},
                 {"index", value_whole(at + 1)},
                 {"revindex0", value_whole(count - at - 1)},
                 {"revindex", value_whole(count - at)},
                 {"first", value_truth(at == 0)},
                 {"last", value_truth(at + 1 == count)},
                 {"length", value_whole(count)},
                 {"depth0", value_whole(l->depth)},
                 {"depth", value_whole(l->depth + 1)},
                 {"previtem", at > 0 ? l->over.items[at - 1] : value_undefined(name)},
                 {"nextitem", at + 1 < count ? l->over.items[at + 1] : value_undefined(name)}};
    for (size_t i = 0; i < sizeof known / sizeof *known; i++)
        if (is(name, known[i].name)) return known[i].value;
    if (is(name, "cycle")) return loop_method(r, of, "cycle", call_cycle);
    if (is(name, "changed")) return loop_method(r, of, "changed", call_changed);
    return value_undefined(name);
}
