// Operators for numbers, strings and lists, with Python's semantics.
#include <math.h>
#include <stdio.h>
#include <string.h>

#include "llm/model/jinja/run.h"

static struct value no_such(struct run *r, enum node_kind kind, const struct value *a, const struct value *b)
{
    static const char *const names[] = {
        [NODE_ADD] = "added",      [NODE_SUBTRACT] = "subtracted", [NODE_MULTIPLY] = "multiplied",
        [NODE_DIVIDE] = "divided", [NODE_DIVIDE_DOWN] = "divided", [NODE_REST] = "divided",
        [NODE_POWER] = "raised"};
    return run_fail(r, CORE_ERR_UNSUPPORTED, "%s and %s can't be %s", value_kind_name(a), value_kind_name(b),
                    names[kind]);
}

// ---- numbers ----

static struct value too_large(struct run *r)
{
    return run_fail(r, CORE_ERR_LIMIT, "numeric overflow");
}

static struct value whole_power(struct run *r, int64_t base, int64_t power)
{
    int64_t result = 1;
    if (power < 0) return value_real(pow((double)base, (double)power));
    for (; power > 0 && result != 0 && run_step(r, 1); power--) {
        if (__builtin_mul_overflow(result, base, &result)) return too_large(r);
        if (base == 1 || (base == -1 && power % 2 == 1)) break;
    }
    return value_whole(result);
}

static struct value divide_whole(struct run *r, enum node_kind kind, int64_t a, int64_t b)
{
    if (a == INT64_MIN && b == -1) return kind == NODE_REST ? value_whole(0) : too_large(r);
    const int64_t rest = a % b, down = rest != 0 && (rest < 0) != (b < 0);
    return value_whole(kind == NODE_REST ? rest + (down ? b : 0) : a / b - down);
}

static struct value operate_whole(struct run *r, enum node_kind kind, int64_t a, int64_t b)
{
    int64_t result;
    bool over;
    switch (kind) {
    case NODE_ADD: over = __builtin_add_overflow(a, b, &result); break;
    case NODE_SUBTRACT: over = __builtin_sub_overflow(a, b, &result); break;
    case NODE_MULTIPLY: over = __builtin_mul_overflow(a, b, &result); break;
    case NODE_POWER: return whole_power(r, a, b);
    case NODE_DIVIDE: return value_real((double)a / (double)b);
    default: return divide_whole(r, kind, a, b);
    }
    return over ? too_large(r) : value_whole(result);
}

static struct value operate_real(enum node_kind kind, double a, double b)
{
    double rest;
    switch (kind) {
    case NODE_ADD: return value_real(a + b);
    case NODE_SUBTRACT: return value_real(a - b);
    case NODE_MULTIPLY: return value_real(a * b);
    case NODE_DIVIDE: return value_real(a / b);
    case NODE_POWER: return value_real(pow(a, b));
    case NODE_DIVIDE_DOWN: return value_real(floor(a / b));
    default: rest = fmod(a, b); return value_real(rest != 0 && (rest < 0) != (b < 0) ? rest + b : rest);
    }
}

static struct value operate_numbers(struct run *r, enum node_kind kind, const struct value *a, const struct value *b)
{
    const bool divides = kind == NODE_DIVIDE || kind == NODE_DIVIDE_DOWN || kind == NODE_REST;
    if (divides && value_number(b) == 0) return run_fail(r, CORE_ERR_UNSUPPORTED, "division by zero");
    if (a->kind == VALUE_REAL || b->kind == VALUE_REAL) return operate_real(kind, value_number(a), value_number(b));
    return operate_whole(r, kind, a->kind == VALUE_TRUTH ? a->truth : a->whole,
                         b->kind == VALUE_TRUTH ? b->truth : b->whole);
}

// ---- texts and lists ----

static void out_escaped(struct out *o, const struct value *text)
{
    static const struct {
        char byte;
        const char *escape;
    } known[] = {{'&', "&amp;"}, {'<', "&lt;"}, {'>', "&gt;"}, {'\'', "&#39;"}, {'"', "&#34;"}};
    for (size_t i = 0; i < text->size && !o->run->err; i++) {
        size_t k = 0;
        while (k < 5 && known[k].byte != (char)text->text[i]) k++;
        if (k < 5)
            out_bytes(o, known[k].escape, strlen(known[k].escape), value_mark(text, i));
        else
            out_bytes(o, text->text + i, 1, value_mark(text, i));
    }
}

// Text appended to a |safe text is escaped for HTML, even for a model: some templates depend on it.
static struct value add_texts(struct run *r, const struct value *a, const struct value *b)
{
    struct out o = {.run = r};
    if (b->safe && !a->safe)
        out_escaped(&o, a);
    else
        out_text(&o, a);
    if (a->safe && !b->safe)
        out_escaped(&o, b);
    else
        out_text(&o, b);
    struct value sum = out_value(&o);
    sum.safe = a->safe || b->safe;
    return sum;
}

static struct value add_lists(struct run *r, const struct value *a, const struct value *b)
{
    struct value *items = run_alloc(r, a->size + b->size + 1, sizeof *items), sum;
    if (!items) return value_none();
    if (a->size) memcpy(items, a->items, a->size * sizeof *items);
    if (b->size) memcpy(items + a->size, b->items, b->size * sizeof *items);
    sum = value_list(items, a->size + b->size);
    sum.kind = a->kind;
    return sum;
}

static struct value repeat(struct run *r, const struct value *of, int64_t times)
{
    struct value all = of->kind == VALUE_TEXT ? value_string("") : value_list(NULL, 0);
    struct out o = {.run = r};
    if (of->size == 0 || times <= 0) return all;
    if (times > INT32_MAX || of->size > INT32_MAX) return run_fail(r, CORE_ERR_LIMIT, "the repetition is too large");
    if (of->kind == VALUE_TEXT) {
        for (int64_t i = 0; i < times && run_step(r, 1); i++) out_text(&o, of);
        return out_value(&o);
    }
    struct value *items = run_alloc(r, of->size * (size_t)times, sizeof *items);
    for (int64_t i = 0; i < times && items; i++)
        memcpy(items + (size_t)i * of->size, of->items, of->size * sizeof *items);
    return items ? value_list(items, of->size * (size_t)times) : all;
}

static bool is_list(const struct value *v)
{
    return v->kind == VALUE_LIST || v->kind == VALUE_TUPLE;
}

struct value operate(struct run *r, enum node_kind kind, const struct value *a, const struct value *b)
{
    if (value_is_number(a) && value_is_number(b)) return operate_numbers(r, kind, a, b);
    if (kind == NODE_ADD && a->kind == VALUE_TEXT && b->kind == VALUE_TEXT) return add_texts(r, a, b);
    if (kind == NODE_ADD && is_list(a) && a->kind == b->kind) return add_lists(r, a, b);
    if (kind == NODE_MULTIPLY && (a->kind == VALUE_TEXT || is_list(a)) && b->kind == VALUE_WHOLE)
        return repeat(r, a, b->whole);
    if (kind == NODE_MULTIPLY && (b->kind == VALUE_TEXT || is_list(b)) && a->kind == VALUE_WHOLE)
        return repeat(r, b, a->whole);
    if (kind == NODE_REST && a->kind == VALUE_TEXT)
        return b->kind == VALUE_TUPLE ? format_text(r, a, b->items, b->size) : format_text(r, a, b, 1);
    const struct value *undefined = a->kind == VALUE_UNDEFINED ? a : b->kind == VALUE_UNDEFINED ? b : NULL;
    return undefined ? attribute_of(r, undefined, (struct slice){0}) : no_such(r, kind, a, b);
}

// ---- characters and slices ----

// Where the character `at` begins; `at` is at most their count.
static size_t place_of(const struct value *text, size_t at)
{
    size_t place = 0;
    for (; at > 0; at--) do
            place++;
        while (place < text->size && (text->text[place] & 0xc0) == 0x80);
    return place;
}

struct value letter_of(struct run *r, const struct value *text, int64_t at)
{
    const int64_t count = (int64_t)text_letters(value_slice(text));
    run_step(r, text->size / 32);
    if (at < 0) at += count;
    if (at < 0 || at >= count) return value_undefined((struct slice){(const uint8_t *)"a character", 11});
    const size_t from = place_of(text, (size_t)at);
    size_t size = 1;
    while (from + size < text->size && (text->text[from + size] & 0xc0) == 0x80) size++;
    return value_part(text, from, size);
}

// A limit as Python has it: from the end where it is negative, and never outside.
static int64_t limit_of(const struct value *v, int64_t missing, int64_t low, int64_t high, int64_t count)
{
    if (v->kind != VALUE_WHOLE) return missing;
    const int64_t at = v->whole < 0 ? (v->whole < -count ? -1 : v->whole + count) : v->whole;
    return at < low ? low : at > high ? high : at;
}

struct value slice_of(struct run *r, const struct value *of, const struct value part[3])
{
    const bool text = of->kind == VALUE_TEXT;
    for (int i = 0; i < 3; i++)
        if (part[i].kind != VALUE_WHOLE && part[i].kind != VALUE_NONE)
            return run_fail(r, CORE_ERR_UNSUPPORTED, "slice indices must be integers");
    if (!text && !is_list(of)) return run_fail(r, CORE_ERR_UNSUPPORTED, "%s can't be sliced", value_kind_name(of));
    const int64_t step = part[2].kind == VALUE_NONE ? 1 : part[2].whole;
    const int64_t count = (int64_t)(text ? text_letters(value_slice(of)) : of->size);
    if (step == 0) return run_fail(r, CORE_ERR_UNSUPPORTED, "slice step can't be zero");
    if (!run_step(r, text ? of->size / 32 : 0)) return value_none();
    const int64_t low = step < 0 ? -1 : 0, high = step < 0 ? count - 1 : count;
    const int64_t from = limit_of(&part[0], step < 0 ? count - 1 : 0, low, high, count),
                  to = limit_of(&part[1], step < 0 ? -1 : count, low, high, count);
    struct value whole = text && step != 1 ? list_of(r, of) : *of;
    if (step == 1) {
        const size_t begin = text ? place_of(of, (size_t)from) : (size_t)from;
        const size_t end = to <= from ? begin : text ? place_of(of, (size_t)to) : (size_t)to;
        if (text) return value_part(of, begin, end - begin);
        whole.size = end - begin;
        if (begin) whole.items += begin;
        return whole;
    }
    struct value *items = run_alloc(r, (size_t)count + 1, sizeof *items), none = value_string("");
    size_t kept = 0;
    for (int64_t i = from; items && !r->err && (step > 0 ? i < to : i > to); kept++) {
        items[kept] = whole.items[i];
        if (__builtin_add_overflow(i, step, &i)) break;
    }
    const struct value list = {.kind = text ? VALUE_LIST : of->kind, .items = items, .size = items ? kept : 0};
    return text ? text_join(r, &none, &list) : list;
}

// ---- text % values ----

// The part between % and its letter: "%", flags, and a width and a precision of at most two digits. Returns its size.
static size_t read_form(const struct value *form, size_t at, char spec[16])
{
    size_t size = 0, from = at;
    spec[size++] = '%';
    while (at < form->size && size < 4 && form->text[at] && strchr("-+ 0", form->text[at]))
        spec[size++] = (char)form->text[at++];
    for (int i = 0; i < 2; i++) {
        for (int k = 0; k < 2 && at < form->size && form->text[at] >= '0' && form->text[at] <= '9'; k++)
            spec[size++] = (char)form->text[at++];
        if (i || at == form->size || form->text[at] != '.') break;
        spec[size++] = (char)form->text[at++];
    }
    return at - from;
}

// False: it has another form than its letter.
static bool put_formed(struct out *o, char kind, const char *spec, const struct value *v)
{
    char shown[400], whole[20];
    const bool plain = !spec[1];
    if (kind == 's' && plain) {
        out_str(o, v);
    } else if (kind == 'r' && plain) {
        out_repr(o, v);
    } else if (value_is_number(v) && (kind == 'd' || kind == 'i')) {
        snprintf(whole, sizeof whole, "%slld", spec);
        snprintf(shown, sizeof shown, whole, v->kind == VALUE_WHOLE ? (long long)v->whole : (long long)value_number(v));
        out_string(o, shown);
    } else if (value_is_number(v) && kind && strchr("efg", kind)) {
        snprintf(whole, sizeof whole, "%s%c", spec, kind);
        snprintf(shown, sizeof shown, whole, value_number(v));
        out_string(o, shown);
    } else {
        return false;
    }
    return true;
}

struct value format_text(struct run *r, const struct value *form, const struct value *items, size_t count)
{
    struct out o = {.run = r};
    size_t used = 0;
    for (size_t i = 0; i < form->size && !r->err; i++) {
        char spec[16] = "";
        if (form->text[i] != '%') {
            out_bytes(&o, form->text + i, 1, value_mark(form, i));
            continue;
        }
        i += 1 + read_form(form, i + 1, spec);
        const char kind = i < form->size ? (char)form->text[i] : 0;
        if (kind == '%')
            out_string(&o, "%");
        else if (used == count || !put_formed(&o, kind, spec, &items[used++]))
            return run_fail(r, CORE_ERR_UNSUPPORTED, "wrong or too few arguments for a %% format string");
    }
    if (used < count) return run_fail(r, CORE_ERR_UNSUPPORTED, "too many arguments for a %% format string");
    return out_value(&o);
}
