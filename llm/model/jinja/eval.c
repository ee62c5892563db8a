// Evaluation of expressions.
#include <string.h>

#include "llm/model/jinja/run.h"

static bool same(struct slice a, struct slice b)
{
    return a.size == b.size && memcmp(a.data, b.data, a.size) == 0;
}

// ---- names ----

static struct variable *scope_find(struct run *r, const struct scope *s, struct slice name)
{
    for (struct variable *v = s->first; v && run_step(r, 0); v = v->next)
        if (same(v->name, name)) return v;
    return NULL;
}

void scope_set(struct run *r, struct scope *s, struct slice name, struct value value)
{
    struct variable *v = scope_find(r, s, name);
    if (!v) {
        v = r->spare;
        if (v)
            r->spare = v->next;
        else
            v = run_alloc(r, 1, sizeof *v);
        if (!v) return;
        v->name = name;
        v->next = s->first;
        s->first = v;
    }
    v->value = value;
}

static struct value name_of(struct run *r, struct scope *s, struct slice name)
{
    for (; s && run_step(r, 1); s = s->up) {
        const struct variable *v = scope_find(r, s, name);
        if (v) return v->value;
    }
    const struct function *f = function_find(name);
    return f ? (struct value){.kind = VALUE_FUNCTION, .function = f} : value_undefined(name);
}

// ---- parts ----

struct value attribute_of(struct run *r, const struct value *of, struct slice name)
{
    if (of->kind == VALUE_UNDEFINED)
        return run_fail(r, CORE_ERR_UNSUPPORTED, "'%.*s' is undefined", (int)(of->size < 60 ? of->size : 60),
                        of->size ? (const char *)of->text : "");
    if (of->kind == VALUE_LOOP) return loop_attribute(r, of, name);
    if (of->kind == VALUE_SPACE) {
        const struct variable *v = of->space->first;
        while (v && !same(v->name, name)) v = v->next;
        return v ? v->value : value_undefined(name);
    }
    const struct value method = method_of(r, of, name), key = value_text(name);
    if (method.kind != VALUE_UNDEFINED || of->kind != VALUE_DICT) return method;
    const struct value *found = dict_find(r, of, &key);
    return found ? *found : value_undefined(name);
}

struct value item_of(struct run *r, const struct value *of, const struct value *key)
{
    const bool list = of->kind == VALUE_LIST || of->kind == VALUE_TUPLE;
    if (of->kind == VALUE_DICT) {
        const struct value *found = dict_find(r, of, key);
        if (found) return *found;
    }
    if (key->kind == VALUE_WHOLE && list) {
        const int64_t at = key->whole < 0 ? key->whole + (int64_t)of->size : key->whole;
        if (at >= 0 && at < (int64_t)of->size) return of->items[at];
    }
    if (key->kind == VALUE_WHOLE && of->kind == VALUE_TEXT) return letter_of(r, of, key->whole);
    if (key->kind == VALUE_TEXT || of->kind == VALUE_UNDEFINED) return attribute_of(r, of, value_slice(key));
    return value_undefined((struct slice){(const uint8_t *)"an item", 7});
}

bool value_in(struct run *r, const struct value *item, const struct value *all)
{
    switch (all->kind) {
    case VALUE_UNDEFINED: return false;
    case VALUE_TEXT:
        if (item->kind != VALUE_TEXT) break;
        run_step(r, all->size / 32);
        return item->size == 0 || (all->size > 0 && memmem(all->text, all->size, item->text, item->size));
    case VALUE_DICT: return dict_find(r, all, item) != NULL;
    case VALUE_LIST:
    case VALUE_TUPLE:
        for (size_t i = 0; i < all->size && !r->err; i++)
            if (value_equal(r, item, &all->items[i])) return true;
        return false;
    default: break;
    }
    run_fail(r, CORE_ERR_UNSUPPORTED, "%s can't be in %s", value_kind_name(item), value_kind_name(all));
    return false;
}

struct value list_of(struct run *r, const struct value *v)
{
    struct value *items, list = value_list(NULL, 0);
    if (v->kind == VALUE_LIST || v->kind == VALUE_TUPLE) return value_list(v->items, v->size);
    if (v->kind == VALUE_UNDEFINED) return list;
    if (v->kind == VALUE_DICT) {
        items = run_alloc(r, v->size + 1, sizeof *items);
        for (size_t i = 0; items && i < v->size; i++) items[i] = v->pairs[i].key;
        return items ? value_list(items, v->size) : list;
    }
    if (v->kind != VALUE_TEXT) return run_fail(r, CORE_ERR_UNSUPPORTED, "%s isn't a list", value_kind_name(v));
    const size_t count = text_letters(value_slice(v));
    items = run_alloc(r, count + 1, sizeof *items);
    for (size_t i = 0, at = 0; items && i < count; i++) {
        size_t size = 1;
        while (at + size < v->size && (v->text[at + size] & 0xc0) == 0x80) size++;
        items[i] = value_part(v, at, size);
        at += size;
    }
    return items ? value_list(items, count) : list;
}

// ---- calls ----

static struct arguments arguments_of(struct run *r, struct scope *s, const struct node *list)
{
    struct arguments a = {0};
    size_t count = 0;
    for (const struct node *n = list; n; n = n->next) count++;
    if (count) a.items = run_alloc(r, count, sizeof *a.items);
    for (const struct node *n = list; n && a.items; n = n->next) {
        if (n->kind != NODE_ARGUMENT) {
            a.items[a.count++] = eval(r, s, n);
            continue;
        }
        struct variable *v = run_alloc(r, 1, sizeof *v);
        if (!v) break;
        *v = (struct variable){n->name, eval(r, s, n->first), NULL};
        struct variable **end = &a.named;
        while (*end) end = &(*end)->next;
        *end = v;
    }
    return a;
}

struct value eval_filters(struct run *r, struct scope *s, const struct node *n, const struct value *of)
{
    if (n->kind == NODE_NOTHING) return *of;
    if (n->kind != NODE_FILTER) return eval(r, s, n);
    if (r->depth >= DEPTH_MAX) return run_fail(r, CORE_ERR_LIMIT, "too many chained filters");
    r->depth++;
    const struct value inner = eval_filters(r, s, n->first, of);
    r->depth--;
    const struct arguments a = arguments_of(r, s, n->list);
    filter *call = filter_find(n->name);
    r->line = n->line;
    if (r->err) return value_none();
    if (!call)
        return run_fail(r, CORE_ERR_UNSUPPORTED, "unknown filter '%.*s'", (int)(n->name.size < 60 ? n->name.size : 60),
                        (const char *)n->name.data);
    return call(r, &inner, &a);
}

static struct value eval_call(struct run *r, struct scope *s, const struct node *n)
{
    const struct value what = eval(r, s, n->first);
    const struct arguments a = arguments_of(r, s, n->list);
    r->line = n->line;
    return r->err ? value_none() : call_value(r, &what, &a);
}

static bool eval_test(struct run *r, struct scope *s, const struct node *n)
{
    const struct value of = eval(r, s, n->first);
    const struct arguments a = arguments_of(r, s, n->list);
    r->line = n->line;
    return !r->err && test_value(r, &of, n->name, &a);
}

// ---- operators ----

static bool compare(struct run *r, enum node_kind kind, const struct value *a, const struct value *b)
{
    switch (kind) {
    case NODE_EQUAL: return value_equal(r, a, b);
    case NODE_UNEQUAL: return !value_equal(r, a, b);
    case NODE_LESS: return value_order(r, a, b) < 0;
    case NODE_LESS_EQUAL: return value_order(r, a, b) <= 0;
    case NODE_MORE: return value_order(r, a, b) > 0;
    case NODE_MORE_EQUAL: return value_order(r, a, b) >= 0;
    case NODE_IN: return value_in(r, a, b);
    default: return !value_in(r, a, b);
    }
}

static bool eval_compare(struct run *r, struct scope *s, const struct node *n)
{
    struct value left = eval(r, s, n->first);
    for (const struct node *c = n->list; c && !r->err; c = c->next) {
        const struct value right = eval(r, s, c->first);
        r->line = c->line;
        if (!compare(r, c->kind, &left, &right)) return false;
        left = right;
    }
    return true;
}

static struct value eval_join(struct run *r, struct scope *s, const struct node *list)
{
    struct out o = {.run = r};
    for (; list && !r->err; list = list->next) {
        const struct value v = eval(r, s, list);
        out_str(&o, &v);
    }
    return out_value(&o);
}

static struct value eval_sign(struct run *r, struct scope *s, const struct node *n)
{
    const struct value of = eval(r, s, n->first), zero = value_whole(0);
    return operate(r, n->kind == NODE_NEGATIVE ? NODE_SUBTRACT : NODE_ADD, &zero, &of);
}

// ---- lists ----

static struct value eval_list(struct run *r, struct scope *s, const struct node *n)
{
    size_t count = 0;
    for (const struct node *i = n->list; i; i = i->next) count++;
    struct value *items = run_alloc(r, count + 1, sizeof *items), list;
    if (!items) return value_none();
    count = 0;
    for (const struct node *i = n->list; i && !r->err; i = i->next) items[count++] = eval(r, s, i);
    list = value_list(items, count);
    if (n->kind == NODE_TUPLE) list.kind = VALUE_TUPLE;
    return list;
}

static struct value eval_dict(struct run *r, struct scope *s, const struct node *n)
{
    size_t count = 0;
    for (const struct node *i = n->list; i; i = i->next) count++;
    struct pair *pairs = run_alloc(r, count / 2 + 1, sizeof *pairs);
    struct value dict = {.kind = VALUE_DICT, .pairs = pairs};
    for (const struct node *i = n->list; i && pairs && !r->err; i = i->next->next) {
        const struct value key = eval(r, s, i);
        struct value *had = (struct value *)dict_find(r, &dict, &key), value = eval(r, s, i->next);
        if (had)
            *had = value;
        else
            pairs[dict.size++] = (struct pair){key, value};
    }
    return dict;
}

static struct value eval_slice(struct run *r, struct scope *s, const struct node *n)
{
    const struct value of = eval(r, s, n->first);
    struct value part[3];
    const struct node *p = n->list;
    for (int i = 0; i < 3; i++, p = p->next) part[i] = p->kind == NODE_NOTHING ? value_none() : eval(r, s, p);
    r->line = n->line;
    return r->err ? value_none() : slice_of(r, &of, part);
}

// ---- all ----

static struct value eval_two(struct run *r, struct scope *s, const struct node *n)
{
    const struct value a = eval(r, s, n->first);
    if (n->kind == NODE_AND || n->kind == NODE_OR) {
        if (r->err || value_true(&a) == (n->kind == NODE_OR)) return a;
        return eval(r, s, n->second);
    }
    const struct value b = eval(r, s, n->second);
    r->line = n->line;
    if (r->err) return value_none();
    return n->kind == NODE_ITEM ? item_of(r, &a, &b) : operate(r, n->kind, &a, &b);
}

static struct value eval_one(struct run *r, struct scope *s, const struct node *n)
{
    struct value of;
    switch (n->kind) {
    case NODE_CONSTANT: return n->value;
    case NODE_NAME: return name_of(r, s, n->name);
    case NODE_LIST:
    case NODE_TUPLE: return eval_list(r, s, n);
    case NODE_DICT: return eval_dict(r, s, n);
    case NODE_ATTRIBUTE:
        of = eval(r, s, n->first);
        r->line = n->line;
        return r->err ? value_none() : attribute_of(r, &of, n->name);
    case NODE_SLICE: return eval_slice(r, s, n);
    case NODE_CALL: return eval_call(r, s, n);
    case NODE_FILTER: return eval_filters(r, s, n, &n->value);
    case NODE_TEST: return value_truth(eval_test(r, s, n));
    case NODE_NOT: of = eval(r, s, n->first); return value_truth(!value_true(&of));
    case NODE_NEGATIVE:
    case NODE_POSITIVE: return eval_sign(r, s, n);
    case NODE_JOIN: return eval_join(r, s, n->list);
    case NODE_COMPARE: return value_truth(eval_compare(r, s, n));
    case NODE_CHOICE:
        of = eval(r, s, n->second);
        if (value_true(&of)) return eval(r, s, n->first);
        return n->third ? eval(r, s, n->third) : value_undefined((struct slice){0});
    default: return eval_two(r, s, n);
    }
}

struct value eval(struct run *r, struct scope *s, const struct node *n)
{
    if (!run_step(r, 1)) return value_none();
    r->line = n->line;
    if (r->depth >= DEPTH_MAX) return run_fail(r, CORE_ERR_LIMIT, "recursion or nesting is too deep");
    r->depth++;
    const struct value v = eval_one(r, s, n);
    r->depth--;
    return v;
}
