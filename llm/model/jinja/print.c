// Formats values as Python does: str(), repr() and json.dumps().
#include <math.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "llm/model/jinja/value.h"
#include "core/utf8.h"

enum { NUMBER = 48 };

// The fewest digits that read back as the number, as repr() writes them.
static void print_real(double number, char out[NUMBER])
{
    char digits[NUMBER];
    int precision = 0;
    if (!isfinite(number)) {
        snprintf(out, NUMBER, "%s", isnan(number) ? "nan" : number > 0 ? "inf" : "-inf");
        return;
    }
    do snprintf(digits, sizeof digits, "%.*e", precision, number);
    while (strtod(digits, NULL) != number && ++precision < 17);
    const int power = (int)strtol(strchr(digits, 'e') + 1, NULL, 10);
    if (power >= -4 && power < 16)
        snprintf(out, NUMBER, "%.*f", precision > power + 1 ? precision - power : 1, number);
    else
        snprintf(out, NUMBER, "%s", digits);
}

// ---- str and repr ----

static bool is_shown(uint32_t point)
{
    return !(point < 0x20 || (point >= 0x7f && point <= 0xa0) || point == 0xad ||
             (point >= 0x2000 && point <= 0x200f) || (point >= 0x2028 && point <= 0x202f) ||
             (point >= 0x205f && point <= 0x206f) || point == 0x3000 || point == 0xfeff ||
             (point >= 0xe000 && point <= 0xf8ff) || point == 0xffff || point == 0xfffe);
}

static void repr_text(struct out *o, const struct value *v)
{
    const bool single = v->size && memchr(v->text, '\'', v->size), both = v->size && memchr(v->text, '"', v->size);
    const uint8_t quote = single && !both ? '"' : '\'';
    out_bytes(o, &quote, 1, 0);
    for (size_t i = 0; i < v->size && !o->run->err;) {
        uint32_t size = 1;
        const uint32_t point = utf8_point(v->text + i, &size);
        char escape[12] = "";
        if (point == '\\' || point == quote)
            snprintf(escape, sizeof escape, "\\%c", (int)point);
        else if (point == '\n' || point == '\r' || point == '\t')
            snprintf(escape, sizeof escape, "\\%c", point == '\n' ? 'n' : point == '\r' ? 'r' : 't');
        else if (!is_shown(point))
            snprintf(escape, sizeof escape, point < 0x100 ? "\\x%02x" : point < 0x10000 ? "\\u%04x" : "\\U%08x", point);
        if (escape[0])
            out_bytes(o, escape, strlen(escape), value_mark(v, i));
        else
            out_bytes(o, v->text + i, size, value_mark(v, i));
        i += size;
    }
    out_bytes(o, &quote, 1, 0);
}

static void repr_items(struct out *o, const struct value *v)
{
    const bool tuple = v->kind == VALUE_TUPLE;
    out_string(o, tuple ? "(" : "[");
    for (size_t i = 0; i < v->size && !o->run->err; i++) {
        if (i) out_string(o, ", ");
        out_repr(o, &v->items[i]);
    }
    out_string(o, !tuple ? "]" : v->size == 1 ? ",)" : ")");
}

static void repr_pairs(struct out *o, const struct value *v)
{
    out_string(o, "{");
    for (size_t i = 0; i < v->size && !o->run->err; i++) {
        if (i) out_string(o, ", ");
        out_repr(o, &v->pairs[i].key);
        out_string(o, ": ");
        out_repr(o, &v->pairs[i].value);
    }
    out_string(o, "}");
}

void out_repr(struct out *o, const struct value *v)
{
    char number[NUMBER];
    struct run *r = o->run;
    if (!run_step(r, 1)) return;
    if (r->depth >= DEPTH_MAX) {
        run_fail(r, CORE_ERR_LIMIT, "a value is nested too deeply");
        return;
    }
    r->depth++;
    switch (v->kind) {
    case VALUE_UNDEFINED: out_string(o, "Undefined"); break;
    case VALUE_NONE: out_string(o, "None"); break;
    case VALUE_TRUTH: out_string(o, v->truth ? "True" : "False"); break;
    case VALUE_WHOLE:
        snprintf(number, sizeof number, "%lld", (long long)v->whole);
        out_string(o, number);
        break;
    case VALUE_REAL:
        print_real(v->real, number);
        out_string(o, number);
        break;
    case VALUE_TEXT: repr_text(o, v); break;
    case VALUE_LIST:
    case VALUE_TUPLE: repr_items(o, v); break;
    case VALUE_DICT: repr_pairs(o, v); break;
    default: run_fail(r, CORE_ERR_UNSUPPORTED, "%s can't be converted to a string", value_kind_name(v));
    }
    r->depth--;
}

void out_str(struct out *o, const struct value *v)
{
    if (v->kind == VALUE_TEXT)
        out_text(o, v);
    else if (v->kind != VALUE_UNDEFINED)
        out_repr(o, v);
}

// ---- JSON ----

static void json_text(struct out *o, const struct value *v, bool ascii)
{
    size_t done = 0;
    out_string(o, "\"");
    for (size_t i = 0; i < v->size && !o->run->err;) {
        static const char plain[] = "\"\\\n\r\t\b\f", letters[] = "\"\\nrtbf";
        uint32_t size = 1;
        const uint32_t point = utf8_point(v->text + i, &size);
        const char *known = point && point < 0x80 ? strchr(plain, (int)point) : NULL;
        char escape[16] = "";
        if (known)
            snprintf(escape, sizeof escape, "\\%c", letters[known - plain]);
        else if (point < 0x20 || (ascii && point >= 0x7f && point < 0x10000 && point != 0x7f))
            snprintf(escape, sizeof escape, "\\u%04x", point);
        else if (ascii && point >= 0x10000)
            snprintf(escape, sizeof escape, "\\u%04x\\u%04x", 0xd800 + ((point - 0x10000) >> 10),
                     0xdc00 + ((point - 0x10000) & 0x3ff));
        if (escape[0]) {
            const struct value part = value_part(v, done, i - done);
            out_text(o, &part);
            out_bytes(o, escape, strlen(escape), value_mark(v, i));
            done = i + size;
        }
        i += size;
    }
    const struct value rest = value_part(v, done, v->size - done);
    out_text(o, &rest);
    out_string(o, "\"");
}

static void json_line(struct out *o, const struct json_form *form, uint32_t level)
{
    if (form->indent.kind != VALUE_TEXT) return;
    out_string(o, "\n");
    for (uint32_t i = 0; i < level; i++) out_text(o, &form->indent);
}

static void json_any(struct out *o, const struct value *v, const struct json_form *form, uint32_t level);

static void json_between(struct out *o, const struct json_form *form)
{
    if (form->item.kind == VALUE_TEXT)
        out_text(o, &form->item);
    else
        out_string(o, form->indent.kind == VALUE_TEXT ? "," : ", ");
}

static void json_key(struct out *o, const struct value *key, const struct json_form *form)
{
    const bool text = key->kind == VALUE_TEXT, known = text || value_is_number(key) || key->kind == VALUE_NONE;
    if (!known) run_fail(o->run, CORE_ERR_UNSUPPORTED, "%s can't be a key in JSON", value_kind_name(key));
    if (!text) out_string(o, "\"");
    json_any(o, key, form, 0);
    if (!text) out_string(o, "\"");
    if (form->key.kind == VALUE_TEXT)
        out_text(o, &form->key);
    else
        out_string(o, ": ");
}

// Pairs by their keys; `order` has their numbers.
static void sort_pairs(struct run *r, const struct value *dict, size_t *order)
{
    for (size_t i = 0; i < dict->size && run_step(r, 1); i++) {
        size_t at = i;
        for (; at > 0 && value_order(r, &dict->pairs[order[at - 1]].key, &dict->pairs[i].key) > 0; at--)
            order[at] = order[at - 1];
        order[at] = i;
    }
}

static void json_pairs(struct out *o, const struct value *v, const struct json_form *form, uint32_t level)
{
    size_t *order = form->sorted ? run_alloc(o->run, v->size + 1, sizeof *order) : NULL;
    if (order) sort_pairs(o->run, v, order);
    out_string(o, "{");
    for (size_t i = 0; i < v->size && !o->run->err; i++) {
        const struct pair *p = &v->pairs[order ? order[i] : i];
        if (i) json_between(o, form);
        json_line(o, form, level + 1);
        json_key(o, &p->key, form);
        json_any(o, &p->value, form, level + 1);
    }
    if (v->size) json_line(o, form, level);
    out_string(o, "}");
}

static void json_items(struct out *o, const struct value *v, const struct json_form *form, uint32_t level)
{
    out_string(o, "[");
    for (size_t i = 0; i < v->size && !o->run->err; i++) {
        if (i) json_between(o, form);
        json_line(o, form, level + 1);
        json_any(o, &v->items[i], form, level + 1);
    }
    if (v->size) json_line(o, form, level);
    out_string(o, "]");
}

static void json_any(struct out *o, const struct value *v, const struct json_form *form, uint32_t level)
{
    struct run *r = o->run;
    if (!run_step(r, 1)) return;
    if (r->depth >= DEPTH_MAX) {
        run_fail(r, CORE_ERR_LIMIT, "a value is nested too deeply");
        return;
    }
    r->depth++;
    switch (v->kind) {
    case VALUE_NONE: out_string(o, "null"); break;
    case VALUE_TRUTH: out_string(o, v->truth ? "true" : "false"); break;
    case VALUE_REAL:
        if (isfinite(v->real))
            out_repr(o, v);
        else
            out_string(o, isnan(v->real) ? "NaN" : v->real > 0 ? "Infinity" : "-Infinity");
        break;
    case VALUE_WHOLE: out_repr(o, v); break;
    case VALUE_TEXT: json_text(o, v, form->ascii); break;
    case VALUE_LIST:
    case VALUE_TUPLE: json_items(o, v, form, level); break;
    case VALUE_DICT: json_pairs(o, v, form, level); break;
    default: run_fail(r, CORE_ERR_UNSUPPORTED, "%s can't be written as JSON", value_kind_name(v));
    }
    r->depth--;
}

void out_json(struct out *o, const struct value *v, const struct json_form *form)
{
    json_any(o, v, form, 0);
}
