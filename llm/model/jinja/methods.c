// Methods of strings, lists and dicts, as in Python, except those that would change them. Upper and lower case work for
// the Latin, Greek and Cyrillic alphabets.
#include <string.h>

#include "llm/model/jinja/run.h"
#include "core/utf8.h"

static bool is(struct slice text, const char *other)
{
    return text.size == strlen(other) && memcmp(text.data, other, text.size) == 0;
}

// ---- letters ----

size_t text_letters(struct slice text)
{
    size_t count = 0;
    for (size_t i = 0; i < text.size; i++) count += (text.data[i] & 0xc0) != 0x80;
    return count;
}

static uint32_t cased(uint32_t p, bool upper)
{
    static const struct {
        uint32_t upper, last;  // capitals in a row ..
        int32_t lower;         // .. and how far their small letters are
    } rows[] = {{'A', 'Z', 32},     {0xc0, 0xd6, 32},   {0xd8, 0xde, 32},   {0x391, 0x3a1, 32},
                {0x3a3, 0x3ab, 32}, {0x410, 0x42f, 32}, {0x400, 0x40f, 80}, {0x386, 0x386, 38},
                {0x388, 0x38a, 37}, {0x38c, 0x38c, 64}, {0x38e, 0x38f, 63}};
    for (size_t i = 0; i < sizeof rows / sizeof *rows; i++) {
        const uint32_t from = upper ? rows[i].upper + (uint32_t)rows[i].lower : rows[i].upper;
        if (p >= from && p <= from + rows[i].last - rows[i].upper)
            return upper ? p - (uint32_t)rows[i].lower : p + (uint32_t)rows[i].lower;
    }
    const bool even = (p >= 0x100 && p < 0x130) || (p >= 0x132 && p < 0x138) || (p >= 0x14a && p < 0x178) ||
                      (p >= 0x460 && p < 0x482) || (p >= 0x48a && p < 0x4c0) || (p >= 0x4d0 && p < 0x530);
    const bool odd = (p >= 0x139 && p < 0x149) || (p >= 0x179 && p < 0x17f);
    if (even) return upper ? p & ~1u : p | 1;
    if (odd) return upper ? p - (p % 2 == 0) : p + (p % 2 == 1);
    return p;
}

static void put_cased(struct out *o, const struct value *text, size_t at, uint32_t size, uint32_t point, bool upper)
{
    uint8_t other[4];
    const uint32_t now = cased(point, upper);
    if (point == 0xdf && upper)
        out_bytes(o, "SS", 2, value_mark(text, at));
    else if (now == point)
        out_bytes(o, text->text + at, size, value_mark(text, at));
    else
        out_bytes(o, other, utf8_write(other, now), value_mark(text, at));
}

struct value text_case(struct run *r, const struct value *text, bool upper)
{
    struct out o = {.run = r};
    uint32_t size;
    for (size_t i = 0; i < text->size && !r->err; i += size) {
        const uint32_t point = utf8_point(text->text + i, &size);
        put_cased(&o, text, i, size, point, upper);
    }
    return out_value(&o);
}

struct value text_title(struct run *r, const struct value *text, bool first_only)
{
    struct out o = {.run = r};
    bool begins = true;
    uint32_t size;
    for (size_t i = 0; i < text->size && !r->err; i += size) {
        const uint32_t point = utf8_point(text->text + i, &size);
        put_cased(&o, text, i, size, point, begins);
        begins = !first_only && point < 0x80 && point && strchr("- \t\n\r\f\v({[<", (int)point);
    }
    return out_value(&o);
}

static bool is_white(uint32_t p)
{
    return p == ' ' || (p >= '\t' && p <= '\r') || (p >= 0x1c && p <= 0x1f) || p == 0x85 || p == 0xa0 || p == 0x1680 ||
           (p >= 0x2000 && p <= 0x200a) || p == 0x2028 || p == 0x2029 || p == 0x202f || p == 0x205f || p == 0x3000;
}

// Whether the character is in `what`, or is white space if `what` isn't a text.
static bool is_one_of(uint32_t point, const struct value *what)
{
    uint32_t size;
    if (what->kind != VALUE_TEXT) return is_white(point);
    for (size_t i = 0; i < what->size; i += size)
        if (utf8_point(what->text + i, &size) == point) return true;
    return false;
}

struct value text_strip(const struct value *text, const struct value *what, bool left, bool right)
{
    size_t from = 0, to = text->size;
    uint32_t size;
    while (left && from < to && is_one_of(utf8_point(text->text + from, &size), what)) from += size;
    while (right && to > from) {
        size_t last = to - 1;
        while (last > from && (text->text[last] & 0xc0) == 0x80) last--;
        if (!is_one_of(utf8_point(text->text + last, &size), what)) break;
        to = last;
    }
    return value_part(text, from, to - from);
}

// ---- pieces ----

static size_t find_text(const struct value *text, const struct value *what, size_t from, size_t to)
{
    if (from > to || what->size > to - from) return SIZE_MAX;
    if (what->size == 0) return from;
    const uint8_t *at = memmem(text->text + from, to - from, what->text, what->size);
    return at ? (size_t)(at - text->text) : SIZE_MAX;
}

static size_t find_last(const struct value *text, const struct value *what, size_t to)
{
    for (size_t at = to >= what->size ? to - what->size + 1 : 0; at-- > 0;)
        if (what->size == 0 || memcmp(text->text + at, what->text, what->size) == 0) return at;
    return SIZE_MAX;
}

struct value text_replace(struct run *r, const struct value *text, const struct value *old, const struct value *new,
                          int64_t most)
{
    struct out o = {.run = r};
    size_t at = 0, found = 0;
    struct value part;
    for (; most != 0 && run_step(r, 1); most--) {
        // Nothing is found before each character, and at the end.
        if (old->size > 0)
            found = find_text(text, old, at, text->size);
        else
            while (found > 0 && found < text->size && (text->text[found] & 0xc0) == 0x80) found++;
        if (found == SIZE_MAX) break;
        part = value_part(text, at, found - at);
        out_text(&o, &part);
        out_text(&o, new);
        at = found + old->size;
        if (old->size == 0 && found++ == text->size) break;
    }
    part = value_part(text, at, text->size - at);
    out_text(&o, &part);
    return out_value(&o);
}

struct value text_join(struct run *r, const struct value *between, const struct value *list)
{
    struct out o = {.run = r};
    for (size_t i = 0; i < list->size && !r->err; i++) {
        if (i) out_str(&o, between);
        out_str(&o, &list->items[i]);
    }
    return out_value(&o);
}

struct pieces {
    struct run *run;
    struct value *items;
    size_t count, capacity;
};

static void add(struct pieces *p, struct value item)
{
    if (p->count == p->capacity) {
        const size_t capacity = 2 * p->capacity + 8;
        struct value *grown = run_alloc(p->run, capacity, sizeof *grown);
        if (!grown) return;
        if (p->count) memcpy(grown, p->items, p->count * sizeof *grown);
        p->items = grown;
        p->capacity = capacity;
    }
    p->items[p->count++] = item;
}

static size_t white_from(const struct value *text, size_t at, bool wanted)
{
    uint32_t size;
    while (at < text->size && is_white(utf8_point(text->text + at, &size)) != wanted) at += size;
    return at;
}

static void split_white(struct pieces *p, const struct value *text, int64_t most)
{
    size_t at = white_from(text, 0, false);
    while (at < text->size && !p->run->err) {
        const size_t end = most == 0 ? text->size : white_from(text, at, true);
        add(p, value_part(text, at, end - at));
        at = white_from(text, end, false);
        most--;
    }
}

static struct value whole_argument(const struct arguments *a, size_t at, const char *name, int64_t missing)
{
    const struct value v = argument(a, at, name, value_whole(missing));
    return v.kind == VALUE_WHOLE ? v : value_whole(missing);
}

static struct value call_split(struct run *r, const struct value *of, const struct arguments *a)
{
    const struct value by = argument(a, 0, "sep", value_none());
    int64_t most = whole_argument(a, 1, "maxsplit", -1).whole;
    struct pieces p = {.run = r};
    size_t at = 0, found;
    if (by.kind != VALUE_TEXT) {
        split_white(&p, of, most);
        return value_list(p.items, p.count);
    }
    if (by.size == 0) return run_fail(r, CORE_ERR_UNSUPPORTED, "split() with an empty separator");
    for (; most != 0 && !r->err && (found = find_text(of, &by, at, of->size)) != SIZE_MAX; most--) {
        add(&p, value_part(of, at, found - at));
        at = found + by.size;
    }
    add(&p, value_part(of, at, of->size - at));
    return value_list(p.items, p.count);
}

static struct value call_rsplit(struct run *r, const struct value *of, const struct arguments *a)
{
    const struct value by = argument(a, 0, "sep", value_none());
    int64_t most = whole_argument(a, 1, "maxsplit", -1).whole;
    struct pieces p = {.run = r};
    size_t to = of->size, found;
    if (by.kind != VALUE_TEXT || by.size == 0 || most < 0) return call_split(r, of, a);
    for (; most > 0 && run_step(r, to / 32) && (found = find_last(of, &by, to)) != SIZE_MAX; most--) {
        add(&p, value_part(of, found + by.size, to - found - by.size));
        to = found;
    }
    add(&p, value_part(of, 0, to));
    for (size_t i = 0; i < p.count / 2; i++) {
        const struct value other = p.items[i];
        p.items[i] = p.items[p.count - 1 - i];
        p.items[p.count - 1 - i] = other;
    }
    return value_list(p.items, p.count);
}

static struct value call_splitlines(struct run *r, const struct value *of, const struct arguments *a)
{
    struct pieces p = {.run = r};
    const struct value keeps = argument(a, 0, "keepends", value_none());
    for (size_t at = 0, end; at < of->size && !r->err;) {
        for (end = at; end < of->size && of->text[end] != '\n' && of->text[end] != '\r';) end++;
        size_t next = end + (end < of->size);
        if (next < of->size && of->text[end] == '\r' && of->text[next] == '\n') next++;
        add(&p, value_part(of, at, (value_true(&keeps) ? next : end) - at));
        at = next;
    }
    return value_list(p.items, p.count);
}

// ---- whether, where, how often ----

static bool has_end(const struct value *of, const struct value *what, bool last)
{
    if (what->kind != VALUE_TEXT || what->size > of->size) return false;
    return what->size == 0 || memcmp(of->text + (last ? of->size - what->size : 0), what->text, what->size) == 0;
}

static struct value ends_with(struct run *r, const struct value *of, const struct arguments *a, bool last)
{
    const struct value what = argument(a, 0, "", value_none());
    bool has = has_end(of, &what, last);
    if (what.kind != VALUE_TEXT && what.kind != VALUE_TUPLE)
        return run_fail(r, CORE_ERR_UNSUPPORTED, "startswith() and endswith() take strings, not %s",
                        value_kind_name(&what));
    for (size_t i = 0; i < what.size && what.kind == VALUE_TUPLE; i++) has |= has_end(of, &what.items[i], last);
    return value_truth(has);
}

static struct value call_startswith(struct run *r, const struct value *of, const struct arguments *a)
{
    return ends_with(r, of, a, false);
}

static struct value call_endswith(struct run *r, const struct value *of, const struct arguments *a)
{
    return ends_with(r, of, a, true);
}

static struct value cut_end(struct run *r, const struct value *of, const struct arguments *a, bool last)
{
    const struct value what = argument(a, 0, "", value_none());
    (void)r;
    if (!has_end(of, &what, last)) return *of;
    return value_part(of, last ? 0 : what.size, of->size - what.size);
}

static struct value call_removeprefix(struct run *r, const struct value *of, const struct arguments *a)
{
    return cut_end(r, of, a, false);
}

static struct value call_removesuffix(struct run *r, const struct value *of, const struct arguments *a)
{
    return cut_end(r, of, a, true);
}

static struct value letters_before(const struct value *of, size_t at)
{
    return value_whole(at == SIZE_MAX ? -1 : (int64_t)text_letters((struct slice){of->text, at}));
}

static struct value call_find(struct run *r, const struct value *of, const struct arguments *a)
{
    const struct value what = argument(a, 0, "", value_none());
    if (what.kind != VALUE_TEXT || a->count > 1) return run_fail(r, CORE_ERR_UNSUPPORTED, "find() takes one string");
    return letters_before(of, find_text(of, &what, 0, of->size));
}

static struct value call_rfind(struct run *r, const struct value *of, const struct arguments *a)
{
    const struct value what = argument(a, 0, "", value_none());
    if (what.kind != VALUE_TEXT || a->count > 1) return run_fail(r, CORE_ERR_UNSUPPORTED, "rfind() takes one string");
    run_step(r, of->size);
    return letters_before(of, find_last(of, &what, of->size));
}

static struct value call_count(struct run *r, const struct value *of, const struct arguments *a)
{
    const struct value what = argument(a, 0, "", value_none());
    int64_t count = 0;
    if (of->kind != VALUE_TEXT) {
        for (size_t i = 0; i < of->size && !r->err; i++) count += value_equal(r, &of->items[i], &what);
        return value_whole(count);
    }
    if (what.kind != VALUE_TEXT || what.size == 0) return run_fail(r, CORE_ERR_UNSUPPORTED, "count() takes a string");
    for (size_t at = 0; (at = find_text(of, &what, at, of->size)) != SIZE_MAX; at += what.size) count++;
    return value_whole(count);
}

static struct value call_index(struct run *r, const struct value *of, const struct arguments *a)
{
    const struct value what = argument(a, 0, "", value_none());
    if (of->kind == VALUE_TEXT) {
        const struct value at = call_find(r, of, a);
        return r->err || at.whole >= 0 ? at : run_fail(r, CORE_ERR_UNSUPPORTED, "substring not found");
    }
    for (size_t i = 0; i < of->size && !r->err; i++)
        if (value_equal(r, &of->items[i], &what)) return value_whole((int64_t)i);
    return run_fail(r, CORE_ERR_UNSUPPORTED, "item not found in the list");
}

static struct value call_isdigit(struct run *r, const struct value *of, const struct arguments *a)
{
    bool good = of->size > 0;
    (void)r;
    (void)a;
    for (size_t i = 0; i < of->size; i++) good &= of->text[i] >= '0' && of->text[i] <= '9';
    return value_truth(good);
}

static struct value call_isspace(struct run *r, const struct value *of, const struct arguments *a)
{
    (void)r;
    (void)a;
    return value_truth(of->size > 0 && white_from(of, 0, false) == of->size);
}

// ---- others ----

static struct value call_strip(struct run *r, const struct value *of, const struct arguments *a)
{
    const struct value what = argument(a, 0, "", value_none());
    (void)r;
    return text_strip(of, &what, true, true);
}

static struct value call_lstrip(struct run *r, const struct value *of, const struct arguments *a)
{
    const struct value what = argument(a, 0, "", value_none());
    (void)r;
    return text_strip(of, &what, true, false);
}

static struct value call_rstrip(struct run *r, const struct value *of, const struct arguments *a)
{
    const struct value what = argument(a, 0, "", value_none());
    (void)r;
    return text_strip(of, &what, false, true);
}

static struct value call_upper(struct run *r, const struct value *of, const struct arguments *a)
{
    (void)a;
    return text_case(r, of, true);
}

static struct value call_lower(struct run *r, const struct value *of, const struct arguments *a)
{
    (void)a;
    return text_case(r, of, false);
}

static struct value call_capitalize(struct run *r, const struct value *of, const struct arguments *a)
{
    (void)a;
    return text_title(r, of, true);
}

static struct value call_title(struct run *r, const struct value *of, const struct arguments *a)
{
    (void)a;
    return text_title(r, of, false);
}

static struct value call_replace(struct run *r, const struct value *of, const struct arguments *a)
{
    const struct value old = argument(a, 0, "old", value_none()), new = argument(a, 1, "new", value_none());
    if (old.kind != VALUE_TEXT || new.kind != VALUE_TEXT)
        return run_fail(r, CORE_ERR_UNSUPPORTED, "replace() takes two strings");
    return text_replace(r, of, &old, &new, whole_argument(a, 2, "count", -1).whole);
}

static struct value call_join(struct run *r, const struct value *of, const struct arguments *a)
{
    const struct value all = argument(a, 0, "", value_none()), list = list_of(r, &all);
    return text_join(r, of, &list);
}

static struct value call_get(struct run *r, const struct value *of, const struct arguments *a)
{
    const struct value key = argument(a, 0, "", value_none());
    const struct value *found = dict_find(r, of, &key);
    return found ? *found : argument(a, 1, "default", value_none());
}

struct value dict_items(struct run *r, const struct value *dict)
{
    struct value *items = run_alloc(r, dict->size + 1, sizeof *items);
    struct value *both = run_alloc(r, dict->size + 1, 2 * sizeof *both);
    for (size_t i = 0; i < dict->size && items && both; i++) {
        both[2 * i] = dict->pairs[i].key;
        both[2 * i + 1] = dict->pairs[i].value;
        items[i] = (struct value){.kind = VALUE_TUPLE, .items = both + 2 * i, .size = 2};
    }
    return value_list(items, items && both ? dict->size : 0);
}

static struct value call_items(struct run *r, const struct value *of, const struct arguments *a)
{
    (void)a;
    return dict_items(r, of);
}

static struct value call_keys(struct run *r, const struct value *of, const struct arguments *a)
{
    (void)a;
    return list_of(r, of);
}

static struct value call_values(struct run *r, const struct value *of, const struct arguments *a)
{
    struct value *items = run_alloc(r, of->size + 1, sizeof *items);
    (void)a;
    for (size_t i = 0; i < of->size && items; i++) items[i] = of->pairs[i].value;
    return value_list(items, items ? of->size : 0);
}

static struct value call_copy(struct run *r, const struct value *of, const struct arguments *a)
{
    (void)r;
    (void)a;
    return *of;
}

struct method_row {
    const char *name;
    struct value (*call)(struct run *r, const struct value *of, const struct arguments *a);
};

static const struct method_row of_texts[] = {{"strip", call_strip},
                                             {"lstrip", call_lstrip},
                                             {"rstrip", call_rstrip},
                                             {"split", call_split},
                                             {"rsplit", call_rsplit},
                                             {"splitlines", call_splitlines},
                                             {"startswith", call_startswith},
                                             {"endswith", call_endswith},
                                             {"removeprefix", call_removeprefix},
                                             {"removesuffix", call_removesuffix},
                                             {"replace", call_replace},
                                             {"upper", call_upper},
                                             {"lower", call_lower},
                                             {"capitalize", call_capitalize},
                                             {"title", call_title},
                                             {"join", call_join},
                                             {"find", call_find},
                                             {"rfind", call_rfind},
                                             {"index", call_index},
                                             {"count", call_count},
                                             {"isdigit", call_isdigit},
                                             {"isspace", call_isspace},
                                             {NULL, NULL}};
static const struct method_row of_dicts[] = {{"get", call_get},       {"items", call_items}, {"keys", call_keys},
                                             {"values", call_values}, {"copy", call_copy},   {NULL, NULL}};
static const struct method_row of_lists[] = {
    {"index", call_index}, {"count", call_count}, {"copy", call_copy}, {NULL, NULL}};

struct value method_of(struct run *r, const struct value *of, struct slice name)
{
    const struct method_row *row = of->kind == VALUE_TEXT                              ? of_texts
                                   : of->kind == VALUE_DICT                            ? of_dicts
                                   : of->kind == VALUE_LIST || of->kind == VALUE_TUPLE ? of_lists
                                                                                       : NULL;
    while (row && row->name && !is(name, row->name)) row++;
    struct method *m = row && row->name ? run_alloc(r, 1, sizeof *m) : NULL;
    if (!m) return value_undefined(name);
    *m = (struct method){*of, row->name, row->call};
    return (struct value){.kind = VALUE_METHOD, .method = m};
}
