// Filters of lists. Sort keys are case-insensitive by default.
#include <string.h>

#include "llm/model/jinja/run.h"

// `path` is a name, names with dots between them, or a number; none: the item itself.
static struct value part_of(struct run *r, const struct value *item, const struct value *path)
{
    struct value found = *item;
    if (path->kind == VALUE_WHOLE) return item_of(r, item, path);
    if (path->kind != VALUE_TEXT) return found;
    for (size_t at = 0, end; at <= path->size && !r->err; at = end + 1) {
        int64_t number = 0;
        bool digits = true;
        for (end = at; end < path->size && path->text[end] != '.'; end++) {
            digits &= path->text[end] >= '0' && path->text[end] <= '9' && end - at < 9;
            if (digits) number = number * 10 + path->text[end] - '0';
        }
        const struct value key = digits && end > at ? value_whole(number) : value_part(path, at, end - at);
        found = item_of(r, &found, &key);
    }
    return found;
}

// ---- order ----

struct entry {
    struct value key, item;
};

static struct value key_of(struct run *r, const struct value *item, const struct value *path, bool exact)
{
    const struct value part = part_of(r, item, path);
    return part.kind == VALUE_TEXT && !exact ? text_case(r, &part, false) : part;
}

// Merge sort with runs of one, two, four .. entries: stable.
static struct entry *sort(struct run *r, struct entry *list, size_t count, bool reverse)
{
    struct entry *other = run_alloc(r, count + 1, sizeof *other);
    for (size_t size = 1; size < count && other && !r->err; size *= 2) {
        for (size_t from = 0, at = 0; from < count; from += 2 * size) {
            const size_t middle = from + size < count ? from + size : count,
                         end = middle + size < count ? middle + size : count;
            size_t a = from, b = middle;
            while (at < end) {
                const int order = a < middle && b < end ? value_order(r, &list[b].key, &list[a].key)
                                  : a < middle          ? 0
                                                        : -1;
                const bool second = a == middle || (b < end && (reverse ? order > 0 : order < 0));
                other[at++] = second ? list[b++] : list[a++];
            }
        }
        struct entry *const sorted = other;
        other = list;
        list = sorted;
    }
    return list;
}

static struct value sorted(struct run *r, const struct value *list, const struct value *path, bool exact, bool reverse)
{
    struct entry *all = run_alloc(r, list->size + 1, sizeof *all);
    struct value *items = run_alloc(r, list->size + 1, sizeof *items);
    for (size_t i = 0; i < list->size && all && !r->err; i++)
        all[i] = (struct entry){key_of(r, &list->items[i], path, exact), list->items[i]};
    if (all && !r->err) all = sort(r, all, list->size, reverse);
    for (size_t i = 0; i < list->size && items && !r->err; i++) items[i] = all[i].item;
    return value_list(items, r->err ? 0 : list->size);
}

static struct value filter_sort(struct run *r, const struct value *of, const struct arguments *a)
{
    const struct value none = value_none(), reverse = argument(a, 0, "reverse", none), list = list_of(r, of),
                       exact = argument(a, 1, "case_sensitive", none), path = argument(a, 2, "attribute", none);
    return sorted(r, &list, &path, value_true(&exact), value_true(&reverse));
}

static struct value filter_dictsort(struct run *r, const struct value *of, const struct arguments *a)
{
    const struct value none = value_none(), exact = argument(a, 0, "case_sensitive", none),
                       by = argument(a, 1, "by", value_string("key")), reverse = argument(a, 2, "reverse", none),
                       list = filter_items(r, of, a), at = value_whole(value_says(&by, "value"));
    return sorted(r, &list, &at, value_true(&exact), value_true(&reverse));
}

static struct value least_or_most(struct run *r, const struct value *of, const struct arguments *a, int way)
{
    const struct value none = value_none(), exact = argument(a, 0, "case_sensitive", none),
                       path = argument(a, 1, "attribute", none), list = list_of(r, of);
    struct value found = value_undefined((struct slice){(const uint8_t *)"an item", 7}), key = none;
    for (size_t i = 0; i < list.size && !r->err; i++) {
        const struct value now = key_of(r, &list.items[i], &path, value_true(&exact));
        if (i > 0 && value_order(r, &now, &key) * way <= 0) continue;
        found = list.items[i];
        key = now;
    }
    return found;
}

static struct value filter_min(struct run *r, const struct value *of, const struct arguments *a)
{
    return least_or_most(r, of, a, -1);
}

static struct value filter_max(struct run *r, const struct value *of, const struct arguments *a)
{
    return least_or_most(r, of, a, 1);
}

static struct value filter_unique(struct run *r, const struct value *of, const struct arguments *a)
{
    const struct value none = value_none(), exact = argument(a, 0, "case_sensitive", none),
                       path = argument(a, 1, "attribute", none), list = list_of(r, of);
    struct value *items = run_alloc(r, list.size + 1, sizeof *items), *keys = run_alloc(r, list.size + 1, sizeof *keys);
    size_t count = 0;
    for (size_t i = 0; i < list.size && items && keys && !r->err; i++) {
        const struct value key = key_of(r, &list.items[i], &path, value_true(&exact)), seen = value_list(keys, count);
        if (value_in(r, &key, &seen)) continue;
        keys[count] = key;
        items[count++] = list.items[i];
    }
    return value_list(items, items ? count : 0);
}

// ---- each item ----

// False values, such as `none`, have no items.
static struct value items_of(struct run *r, const struct value *of)
{
    return value_true(of) ? list_of(r, of) : value_list(NULL, 0);
}

static struct value filter_map(struct run *r, const struct value *of, const struct arguments *a)
{
    const struct value list = items_of(r, of), path = argument(a, SIZE_MAX, "attribute", value_none()),
                       missing = argument(a, SIZE_MAX, "default", value_undefined((struct slice){0})),
                       name = argument(a, 0, "filter", value_none());
    struct value *items = run_alloc(r, list.size + 1, sizeof *items);
    filter *call = path.kind == VALUE_NONE ? filter_find(value_slice(&name)) : NULL;
    const struct arguments rest = {a->count ? a->items + 1 : NULL, a->count ? a->count - 1 : 0, a->named};
    if (!call && path.kind == VALUE_NONE)
        return run_fail(r, CORE_ERR_UNSUPPORTED, "map takes a supported filter, or an attribute");
    for (size_t i = 0; i < list.size && items && !r->err; i++) {
        items[i] = call ? call(r, &list.items[i], &rest) : part_of(r, &list.items[i], &path);
        if (items[i].kind == VALUE_UNDEFINED) items[i] = missing;
    }
    return value_list(items, items ? list.size : 0);
}

// Items for which a test holds, or doesn't; of the item itself, or of its attribute, which is the first argument.
static struct value select_items(struct run *r, const struct value *of, const struct arguments *a, bool wanted,
                                 bool by_attribute)
{
    const struct value list = items_of(r, of), none = value_none();
    const struct value path = by_attribute && a->count ? a->items[0] : none;
    const size_t used = by_attribute && a->count;
    const struct value name = argument(a, used, "", none);
    const size_t passed = used + 1 < a->count ? used + 1 : a->count;
    const struct arguments rest = {a->items ? a->items + passed : NULL, a->count - passed, a->named};
    struct value *items = run_alloc(r, list.size + 1, sizeof *items);
    size_t count = 0;
    for (size_t i = 0; i < list.size && items && !r->err; i++) {
        const struct value part = part_of(r, &list.items[i], &path);
        const bool holds =
            name.kind == VALUE_TEXT ? test_value(r, &part, value_slice(&name), &rest) : value_true(&part);
        if (holds == wanted) items[count++] = list.items[i];
    }
    return value_list(items, items ? count : 0);
}

static struct value filter_select(struct run *r, const struct value *of, const struct arguments *a)
{
    return select_items(r, of, a, true, false);
}

static struct value filter_reject(struct run *r, const struct value *of, const struct arguments *a)
{
    return select_items(r, of, a, false, false);
}

static struct value filter_selectattr(struct run *r, const struct value *of, const struct arguments *a)
{
    return select_items(r, of, a, true, true);
}

static struct value filter_rejectattr(struct run *r, const struct value *of, const struct arguments *a)
{
    return select_items(r, of, a, false, true);
}

// ---- all of it ----

static struct value filter_list(struct run *r, const struct value *of, const struct arguments *a)
{
    (void)a;
    return list_of(r, of);
}

static struct value filter_first(struct run *r, const struct value *of, const struct arguments *a)
{
    const struct value list = list_of(r, of);
    (void)a;
    return list.size ? list.items[0] : value_undefined((struct slice){(const uint8_t *)"a first item", 12});
}

static struct value filter_last(struct run *r, const struct value *of, const struct arguments *a)
{
    const struct value list = list_of(r, of);
    (void)a;
    return list.size ? list.items[list.size - 1] : value_undefined((struct slice){(const uint8_t *)"a last item", 11});
}

static struct value filter_reverse(struct run *r, const struct value *of, const struct arguments *a)
{
    const struct value part[3] = {value_none(), value_none(), value_whole(-1)},
                       list = of->kind == VALUE_TEXT ? *of : list_of(r, of);
    (void)a;
    return slice_of(r, &list, part);
}

static struct value filter_join(struct run *r, const struct value *of, const struct arguments *a)
{
    const struct value between = argument(a, 0, "d", value_string("")),
                       path = argument(a, 1, "attribute", value_none());
    struct value list = list_of(r, of);
    struct value *items = path.kind == VALUE_NONE ? NULL : run_alloc(r, list.size + 1, sizeof *items);
    for (size_t i = 0; i < list.size && items && !r->err; i++) items[i] = part_of(r, &list.items[i], &path);
    if (items) list.items = items;
    return text_join(r, &between, &list);
}

static struct value filter_sum(struct run *r, const struct value *of, const struct arguments *a)
{
    const struct value path = argument(a, 0, "attribute", value_none()), list = list_of(r, of);
    struct value sum = argument(a, 1, "start", value_whole(0));
    for (size_t i = 0; i < list.size && !r->err; i++) {
        const struct value item = part_of(r, &list.items[i], &path);
        sum = operate(r, NODE_ADD, &sum, &item);
    }
    return sum;
}

const struct filter_row list_filters[] = {{"sort", filter_sort},
                                          {"dictsort", filter_dictsort},
                                          {"min", filter_min},
                                          {"max", filter_max},
                                          {"unique", filter_unique},
                                          {"map", filter_map},
                                          {"select", filter_select},
                                          {"reject", filter_reject},
                                          {"selectattr", filter_selectattr},
                                          {"rejectattr", filter_rejectattr},
                                          {"list", filter_list},
                                          {"first", filter_first},
                                          {"last", filter_last},
                                          {"reverse", filter_reverse},
                                          {"join", filter_join},
                                          {"sum", filter_sum},
                                          {NULL, NULL}};
