// Filters of single values; lists.c has those of lists.
#include <math.h>
#include <stdlib.h>
#include <string.h>

#include "llm/model/jinja/run.h"

static struct value text_of(struct run *r, const struct value *of)
{
    return value_str(r, of);
}

// ---- texts ----

static struct value filter_upper(struct run *r, const struct value *of, const struct arguments *a)
{
    const struct value text = text_of(r, of);
    (void)a;
    return text_case(r, &text, true);
}

static struct value filter_lower(struct run *r, const struct value *of, const struct arguments *a)
{
    const struct value text = text_of(r, of);
    (void)a;
    return text_case(r, &text, false);
}

static struct value filter_capitalize(struct run *r, const struct value *of, const struct arguments *a)
{
    const struct value text = text_of(r, of);
    (void)a;
    return text_title(r, &text, true);
}

static struct value filter_title(struct run *r, const struct value *of, const struct arguments *a)
{
    const struct value text = text_of(r, of);
    (void)a;
    return text_title(r, &text, false);
}

static struct value filter_trim(struct run *r, const struct value *of, const struct arguments *a)
{
    const struct value text = text_of(r, of), what = argument(a, 0, "chars", value_none());
    return text_strip(&text, &what, true, true);
}

static struct value filter_replace(struct run *r, const struct value *of, const struct arguments *a)
{
    const struct value none = value_string(""), old = argument(a, 0, "old", none), new = argument(a, 1, "new", none);
    const struct value text = text_of(r, of), from = text_of(r, &old), to = text_of(r, &new),
                       most = argument(a, 2, "count", value_none());
    return text_replace(r, &text, &from, &to, most.kind == VALUE_WHOLE ? most.whole : -1);
}

static struct value filter_string(struct run *r, const struct value *of, const struct arguments *a)
{
    (void)a;
    return text_of(r, of);
}

static struct value filter_safe(struct run *r, const struct value *of, const struct arguments *a)
{
    struct value text = text_of(r, of);
    (void)a;
    text.safe = true;
    return text;
}

static struct value filter_format(struct run *r, const struct value *of, const struct arguments *a)
{
    const struct value text = text_of(r, of);
    return format_text(r, &text, a->items, a->count);
}

static struct value filter_indent(struct run *r, const struct value *of, const struct arguments *a)
{
    const struct value width = argument(a, 0, "width", value_whole(4)), text = text_of(r, of),
                       first = argument(a, 1, "first", value_none()), blank = argument(a, 2, "blank", value_none()),
                       space = value_string(" ");
    const struct value by = width.kind == VALUE_TEXT ? width : operate(r, NODE_MULTIPLY, &space, &width);
    struct out o = {.run = r};
    if (value_true(&first)) out_str(&o, &by);
    for (size_t at = 0; !r->err;) {
        size_t end = at;
        while (end < text.size && text.text[end] != '\n') end++;
        const struct value line = value_part(&text, at, end - at);
        if (at > 0 && (line.size || value_true(&blank))) out_str(&o, &by);
        out_text(&o, &line);
        if (end == text.size) break;
        out_string(&o, "\n");
        at = end + 1;
    }
    return out_value(&o);
}

static bool form_of(struct run *r, const struct arguments *a, struct json_form *form)
{
    const struct value none = value_none(), indent = argument(a, 1, "indent", none), space = value_string(" "),
                       separators = argument(a, 2, "separators", none), sorted = argument(a, 3, "sort_keys", none),
                       ascii = argument(a, 0, "ensure_ascii", none);
    *form = (struct json_form){.ascii = value_true(&ascii), .sorted = value_true(&sorted)};
    if (indent.kind == VALUE_WHOLE) form->indent = operate(r, NODE_MULTIPLY, &space, &indent);
    if (indent.kind == VALUE_TEXT) form->indent = indent;
    if (separators.kind == VALUE_NONE) return true;
    if ((separators.kind != VALUE_TUPLE && separators.kind != VALUE_LIST) || separators.size != 2) return false;
    form->item = separators.items[0];
    form->key = separators.items[1];
    return form->item.kind == VALUE_TEXT && form->key.kind == VALUE_TEXT;
}

static struct value filter_tojson(struct run *r, const struct value *of, const struct arguments *a)
{
    struct json_form form;
    struct out o = {.run = r};
    if (!form_of(r, a, &form)) return run_fail(r, CORE_ERR_UNSUPPORTED, "tojson's separators must be two strings");
    out_json(&o, of, &form);
    return out_value(&o);
}

// ---- numbers ----

// False: it holds none.
static bool read_number(struct run *r, const struct value *of, double *out)
{
    char digits[64], *end;
    *out = value_is_number(of) ? value_number(of) : 0;
    if (of->kind != VALUE_TEXT) return value_is_number(of);
    const struct value none = value_none(), text = text_strip(of, &none, true, true);
    (void)r;
    if (text.size == 0 || text.size >= sizeof digits || memchr(text.text, 'x', text.size)) return false;
    memcpy(digits, text.text, text.size);
    digits[text.size] = 0;
    *out = strtod(digits, &end);
    return !*end;
}

static struct value filter_int(struct run *r, const struct value *of, const struct arguments *a)
{
    double number;
    if (of->kind == VALUE_WHOLE) return *of;
    if (!read_number(r, of, &number) || !isfinite(number)) return argument(a, 0, "default", value_whole(0));
    if (fabs(number) >= 0x1p62) return run_fail(r, CORE_ERR_LIMIT, "numeric overflow");
    if (of->kind == VALUE_TEXT && fabs(number) >= 0x1p53) {
        char digits[64] = "";
        memcpy(digits, of->text, of->size < 63 ? of->size : 63);
        return value_whole(strtoll(digits, NULL, 10));
    }
    return value_whole((int64_t)number);
}

static struct value filter_float(struct run *r, const struct value *of, const struct arguments *a)
{
    double number;
    return read_number(r, of, &number) ? value_real(number) : argument(a, 0, "default", value_real(0));
}

static struct value filter_abs(struct run *r, const struct value *of, const struct arguments *a)
{
    const struct value zero = value_whole(0);
    (void)a;
    return value_order(r, of, &zero) < 0 ? operate(r, NODE_SUBTRACT, &zero, of) : *of;
}

static struct value filter_round(struct run *r, const struct value *of, const struct arguments *a)
{
    const struct value places = argument(a, 0, "precision", value_whole(0)),
                       how = argument(a, 1, "method", value_string("common"));
    if (!value_is_number(of) || places.kind != VALUE_WHOLE || places.whole < 0 || places.whole > 15)
        return run_fail(r, CORE_ERR_UNSUPPORTED, "round takes a number, and up to 15 places");
    const double by = pow(10, (double)places.whole), number = value_number(of) * by;
    if (of->kind == VALUE_WHOLE && value_says(&how, "common")) return *of;
    return value_real((value_says(&how, "ceil")    ? ceil(number)
                       : value_says(&how, "floor") ? floor(number)
                                                   : rint(number)) /
                      by);
}

// ---- any ----

static struct value filter_default(struct run *r, const struct value *of, const struct arguments *a)
{
    const struct value also_false = argument(a, 1, "boolean", value_none());
    (void)r;
    if (of->kind != VALUE_UNDEFINED && !(value_true(&also_false) && !value_true(of))) return *of;
    return argument(a, 0, "default_value", value_string(""));
}

static struct value filter_length(struct run *r, const struct value *of, const struct arguments *a)
{
    (void)a;
    switch (of->kind) {
    case VALUE_UNDEFINED: return value_whole(0);
    case VALUE_TEXT: return value_whole((int64_t)text_letters(value_slice(of)));
    case VALUE_LIST:
    case VALUE_TUPLE:
    case VALUE_DICT: return value_whole((int64_t)of->size);
    default: return run_fail(r, CORE_ERR_UNSUPPORTED, "%s has no length", value_kind_name(of));
    }
}

static struct value filter_attr(struct run *r, const struct value *of, const struct arguments *a)
{
    const struct value name = argument(a, 0, "name", value_string(""));
    return of->kind == VALUE_DICT ? method_of(r, of, value_slice(&name)) : attribute_of(r, of, value_slice(&name));
}

struct value filter_items(struct run *r, const struct value *of, const struct arguments *a)
{
    (void)a;
    if (of->kind == VALUE_UNDEFINED) return value_list(NULL, 0);
    if (of->kind != VALUE_DICT) return run_fail(r, CORE_ERR_UNSUPPORTED, "%s has no items", value_kind_name(of));
    return dict_items(r, of);
}

filter *filter_find(struct slice name)
{
    static const struct filter_row of_one[] = {{"upper", filter_upper},
                                               {"lower", filter_lower},
                                               {"capitalize", filter_capitalize},
                                               {"title", filter_title},
                                               {"trim", filter_trim},
                                               {"replace", filter_replace},
                                               {"string", filter_string},
                                               {"safe", filter_safe},
                                               {"format", filter_format},
                                               {"indent", filter_indent},
                                               {"tojson", filter_tojson},
                                               {"int", filter_int},
                                               {"float", filter_float},
                                               {"abs", filter_abs},
                                               {"round", filter_round},
                                               {"default", filter_default},
                                               {"d", filter_default},
                                               {"length", filter_length},
                                               {"count", filter_length},
                                               {"attr", filter_attr},
                                               {"items", filter_items},
                                               {NULL, NULL}};
    const struct filter_row *const tables[] = {of_one, list_filters};
    for (int i = 0; i < 2; i++)
        for (const struct filter_row *row = tables[i]; row->name; row++)
            if (strlen(row->name) == name.size && memcmp(row->name, name.data, name.size) == 0) return row->call;
    return NULL;
}
