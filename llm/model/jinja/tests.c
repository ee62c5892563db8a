// Tests: the words after `is`.
#include <string.h>

#include "llm/model/jinja/run.h"

static bool is(struct slice text, const char *other)
{
    return text.size == strlen(other) && memcmp(text.data, other, text.size) == 0;
}

static bool is_case(struct run *r, const struct value *of, bool upper)
{
    const struct value text = value_str(r, of), here = text_case(r, &text, upper), there = text_case(r, &text, !upper);
    return value_equal(r, &text, &here) && !value_equal(r, &text, &there);
}

static bool rest_is(struct run *r, const struct value *of, int64_t by, int64_t rest)
{
    const struct value other = value_whole(by), is_rest = value_whole(rest), found = operate(r, NODE_REST, of, &other);
    return value_equal(r, &found, &is_rest);
}

// Tests that compare with their argument.
static bool compare(struct run *r, const struct value *of, struct slice name, const struct value *other, bool *known)
{
    *known = true;
    if (is(name, "eq") || is(name, "equalto") || is(name, "==")) return value_equal(r, of, other);
    if (is(name, "ne") || is(name, "!=")) return !value_equal(r, of, other);
    if (is(name, "gt") || is(name, "greaterthan") || is(name, ">")) return value_order(r, of, other) > 0;
    if (is(name, "ge") || is(name, ">=")) return value_order(r, of, other) >= 0;
    if (is(name, "lt") || is(name, "lessthan") || is(name, "<")) return value_order(r, of, other) < 0;
    if (is(name, "le") || is(name, "<=")) return value_order(r, of, other) <= 0;
    if (is(name, "in")) return value_in(r, of, other);
    if (is(name, "sameas")) return of->kind == other->kind && value_equal(r, of, other);
    if (is(name, "divisibleby")) return rest_is(r, of, other->kind == VALUE_WHOLE ? other->whole : 0, 0);
    *known = false;
    return false;
}

bool test_value(struct run *r, const struct value *of, struct slice name, const struct arguments *a)
{
    const uint8_t kind = of->kind;
    const bool list = kind == VALUE_LIST || kind == VALUE_TUPLE || kind == VALUE_DICT || kind == VALUE_TEXT ||
                      kind == VALUE_UNDEFINED;
    const struct {
        const char *name;
        bool holds;
    } kinds[] = {{"defined", kind != VALUE_UNDEFINED && !(r->keeps_day && kind == VALUE_FUNCTION &&
                                                          strcmp(of->function->name, "strftime_now") == 0)},
                 {"undefined", kind == VALUE_UNDEFINED},
                 {"none", kind == VALUE_NONE},
                 {"boolean", kind == VALUE_TRUTH},
                 {"true", kind == VALUE_TRUTH && of->truth},
                 {"false", kind == VALUE_TRUTH && !of->truth},
                 {"integer", kind == VALUE_WHOLE},
                 {"float", kind == VALUE_REAL},
                 {"number", value_is_number(of)},
                 {"string", kind == VALUE_TEXT},
                 {"mapping", kind == VALUE_DICT},
                 {"sequence", list},
                 {"iterable", list || kind == VALUE_LOOP},
                 {"callable", kind >= VALUE_MACRO || kind == VALUE_UNDEFINED},
                 {"escaped", kind == VALUE_TEXT && of->safe}};
    for (size_t i = 0; i < sizeof kinds / sizeof *kinds; i++)
        if (is(name, kinds[i].name)) return kinds[i].holds;
    if (is(name, "odd")) return rest_is(r, of, 2, 1);
    if (is(name, "even")) return rest_is(r, of, 2, 0);
    if (is(name, "upper") || is(name, "lower")) return is_case(r, of, is(name, "upper"));
    if (is(name, "filter")) return filter_find(value_slice(of)) != NULL;
    bool known;
    const struct value other = argument(a, 0, "", value_undefined(name));
    const bool holds = compare(r, of, name, &other, &known);
    if (!known)
        run_fail(r, CORE_ERR_UNSUPPORTED, "unknown test '%.*s'", (int)(name.size < 60 ? name.size : 60),
                 (const char *)name.data);
    return holds;
}
