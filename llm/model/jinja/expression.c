// Parser for expressions, from the lowest precedence to the highest, as in jinja2.
#include <stdlib.h>
#include <string.h>

#include "llm/model/jinja/node.h"
#include "core/utf8.h"

static struct node *parse_or(struct parser *p);
static struct node *parse_unary(struct parser *p, bool with_filter);

static struct node *of(struct parser *p, enum node_kind kind, struct node *first, struct node *second)
{
    struct node *n = parse_node(p, kind);
    n->first = first;
    n->second = second;
    return n;
}

static bool sign(const struct parser *p, const char *text)
{
    return parse_at(p, TOKEN_SIGN, text);
}

// ---- constants ----

static int hex_of(uint8_t byte)
{
    return byte >= '0' && byte <= '9'   ? byte - '0'
           : byte >= 'a' && byte <= 'f' ? byte - 'a' + 10
           : byte >= 'A' && byte <= 'F' ? byte - 'A' + 10
                                        : -1;
}

// A character by its number, of so many digits; false: these are none.
static bool unescape_number(const uint8_t **at, const uint8_t *end, int digits, uint8_t *out, size_t *size)
{
    uint32_t point = 0;
    for (int i = 0; i < digits; i++, (*at)++) {
        const int digit = *at < end ? hex_of(**at) : -1;
        if (digit < 0) return false;
        point = point << 4 | (uint32_t)digit;
    }
    if (point > 0x10ffff || (point >= 0xd800 && point < 0xe000)) return false;
    *size += utf8_write(out + *size, point);
    return true;
}

// Python's escapes. Returns the size; SIZE_MAX: one of them is broken.
static size_t unescape(const uint8_t *at, const uint8_t *end, uint8_t *out)
{
    static const char letters[] = "\\'\"abfnrtv", means[] = "\\'\"\a\b\f\n\r\t\v";
    size_t size = 0;
    while (at < end) {
        if (*at != '\\' || at + 1 == end) {
            out[size++] = *at++;
            continue;
        }
        const uint8_t escape = at[1];
        const char *known = escape ? strchr(letters, escape) : NULL;
        at += 2;
        if (known) {
            out[size++] = (uint8_t)means[known - letters];
        } else if (escape == 'x' || escape == 'u' || escape == 'U') {
            if (!unescape_number(&at, end, escape == 'x' ? 2 : escape == 'u' ? 4 : 8, out, &size)) return SIZE_MAX;
        } else if (escape >= '0' && escape <= '7') {
            uint32_t point = escape - '0';
            for (int i = 0; i < 2 && at < end && *at >= '0' && *at <= '7'; i++) point = point * 8 + *at++ - '0';
            size += utf8_write(out + size, point);
        } else if (escape != '\n') {
            out[size++] = '\\';
            out[size++] = escape;
        }
    }
    return size;
}

// Texts that stand behind each other are one.
static struct node *parse_text(struct parser *p)
{
    struct node *n = parse_node(p, NODE_CONSTANT);
    size_t most = 0, size = 0;
    for (const struct token *w = p->token; w->kind == TOKEN_TEXT; w++) most += w->text.size;
    uint8_t *text = arena_alloc(p->arena, most);
    if (!text) return parse_wrong(p, "a shorter string");
    for (; p->token->kind == TOKEN_TEXT; p->token++) {
        const struct slice t = p->token->text;
        const size_t more = unescape(t.data + 1, t.data + t.size - 1, text + size);
        if (more == SIZE_MAX) return parse_wrong(p, "a string with valid escapes");
        size += more;
    }
    n->value = value_text((struct slice){text, size});
    return n;
}

static struct node *parse_number(struct parser *p)
{
    char digits[64];
    size_t size = 0;
    struct node *n = parse_node(p, NODE_CONSTANT);
    const struct slice t = p->token->text;
    for (size_t i = 0; i < t.size && size + 1 < sizeof digits; i++)
        if (t.data[i] != '_') digits[size++] = (char)t.data[i];
    digits[size] = 0;
    if (p->token->kind == TOKEN_WHOLE && size > 18) return parse_wrong(p, "a smaller number");
    n->value =
        p->token->kind == TOKEN_WHOLE ? value_whole(strtoll(digits, NULL, 10)) : value_real(strtod(digits, NULL));
    p->token++;
    return n;
}

// ---- what has no operators ----

static struct node *parse_list(struct parser *p, const char *close, bool pairs)
{
    struct node *n = parse_node(p, pairs ? NODE_DICT : NODE_LIST), **end = &n->list;
    p->token++;
    while (!p->err && !sign(p, close)) {
        if (n->list) parse_expect(p, TOKEN_SIGN, ",");
        if (sign(p, close)) break;
        *end = parse_expression(p);
        end = &(*end)->next;
        if (!pairs) continue;
        parse_expect(p, TOKEN_SIGN, ":");
        *end = parse_expression(p);
        end = &(*end)->next;
    }
    parse_expect(p, TOKEN_SIGN, close);
    return n;
}

static struct node *parse_word(struct parser *p)
{
    static const struct {
        const char *name;
        enum value_kind kind;
        bool truth;
    } known[] = {{"true", VALUE_TRUTH, true},   {"True", VALUE_TRUTH, true}, {"false", VALUE_TRUTH, false},
                 {"False", VALUE_TRUTH, false}, {"none", VALUE_NONE, false}, {"None", VALUE_NONE, false}};
    struct node *n = parse_node(p, NODE_NAME);
    for (size_t i = 0; i < sizeof known / sizeof *known; i++) {
        if (!parse_at(p, TOKEN_NAME, known[i].name)) continue;
        n->kind = NODE_CONSTANT;
        n->value = known[i].kind == VALUE_TRUTH ? value_truth(known[i].truth) : value_none();
    }
    n->name = parse_name(p);
    return n;
}

struct node *parse_primary(struct parser *p)
{
    switch (p->token->kind) {
    case TOKEN_NAME: return parse_word(p);
    case TOKEN_TEXT: return parse_text(p);
    case TOKEN_WHOLE:
    case TOKEN_REAL: return parse_number(p);
    default: break;
    }
    if (sign(p, "[")) return parse_list(p, "]", false);
    if (sign(p, "{")) return parse_list(p, "}", true);
    if (!parse_skip(p, TOKEN_SIGN, "(")) return parse_wrong(p, "a value");
    struct node *n = sign(p, ")") ? parse_node(p, NODE_TUPLE) : parse_tuple(p, true);
    parse_expect(p, TOKEN_SIGN, ")");
    return n;
}

struct node *parse_arguments(struct parser *p)
{
    struct node *list = NULL, **end = &list;
    bool named = false;
    while (!p->err && !sign(p, ")")) {
        if (list) parse_expect(p, TOKEN_SIGN, ",");
        if (sign(p, ")")) break;
        if (sign(p, "*") || sign(p, "**")) return parse_wrong(p, "an argument (*args and **kwargs aren't supported)");
        if (p->token->kind == TOKEN_NAME && p->token[1].kind == TOKEN_SIGN && p->token[1].text.size == 1 &&
            p->token[1].text.data[0] == '=') {
            *end = parse_node(p, NODE_ARGUMENT);
            (*end)->name = parse_name(p);
            p->token++;
            (*end)->first = parse_expression(p);
            named = true;
        } else if (named) {
            return parse_wrong(p, "a keyword argument");
        } else {
            *end = parse_expression(p);
        }
        end = &(*end)->next;
    }
    parse_expect(p, TOKEN_SIGN, ")");
    return list;
}

// ---- behind a value ----

// Behind "[".
static struct node *parse_subscript(struct parser *p, struct node *of_what)
{
    struct node *parts[3], *n;
    if (!sign(p, ":")) {
        n = parse_expression(p);
        if (parse_skip(p, TOKEN_SIGN, "]")) return of(p, NODE_ITEM, of_what, n);
        parts[0] = n;
    } else {
        parts[0] = parse_node(p, NODE_NOTHING);
    }
    parse_expect(p, TOKEN_SIGN, ":");
    parts[1] = sign(p, ":") || sign(p, "]") ? parse_node(p, NODE_NOTHING) : parse_expression(p);
    const bool step = parse_skip(p, TOKEN_SIGN, ":") && !sign(p, "]");
    parts[2] = step ? parse_expression(p) : parse_node(p, NODE_NOTHING);
    parse_expect(p, TOKEN_SIGN, "]");
    n = of(p, NODE_SLICE, of_what, NULL);
    n->list = parts[0];
    parts[0]->next = parts[1];
    parts[1]->next = parts[2];
    return n;
}

static struct node *parse_call(struct parser *p, struct node *what)
{
    struct node *n = of(p, NODE_CALL, what, NULL);
    n->list = parse_arguments(p);
    return n;
}

static struct node *parse_postfix(struct parser *p, struct node *n)
{
    while (!p->err) {
        if (parse_skip(p, TOKEN_SIGN, ".")) {
            if (p->token->kind == TOKEN_WHOLE) {
                n = of(p, NODE_ITEM, n, parse_number(p));
                continue;
            }
            n = of(p, NODE_ATTRIBUTE, n, NULL);
            n->name = parse_name(p);
        } else if (parse_skip(p, TOKEN_SIGN, "[")) {
            n = parse_subscript(p, n);
        } else if (parse_skip(p, TOKEN_SIGN, "(")) {
            n = parse_call(p, n);
        } else {
            break;
        }
    }
    return n;
}

static struct node *parse_test(struct parser *p, struct node *what)
{
    const bool not = parse_skip(p, TOKEN_NAME, "not");
    struct node *n = of(p, NODE_TEST, what, NULL);
    n->name = parse_name(p);
    const bool ends = parse_at(p, TOKEN_NAME, "else") || parse_at(p, TOKEN_NAME, "or") ||
                      parse_at(p, TOKEN_NAME, "and") || parse_at(p, TOKEN_NAME, "is") || parse_at(p, TOKEN_NAME, "if");
    const enum token_kind kind = p->token->kind;
    if (parse_skip(p, TOKEN_SIGN, "("))
        n->list = parse_arguments(p);
    else if (!ends && (kind == TOKEN_NAME || kind == TOKEN_TEXT || kind == TOKEN_WHOLE || kind == TOKEN_REAL ||
                       sign(p, "[") || sign(p, "{")))
        n->list = parse_postfix(p, parse_primary(p));
    return not ? of(p, NODE_NOT, n, NULL) : n;
}

struct node *parse_filters(struct parser *p, struct node *n)
{
    do {
        n = of(p, NODE_FILTER, n, NULL);
        n->name = parse_name(p);
        if (parse_skip(p, TOKEN_SIGN, "(")) n->list = parse_arguments(p);
    } while (!p->err && parse_skip(p, TOKEN_SIGN, "|"));
    return n;
}

static struct node *parse_behind(struct parser *p, struct node *n)
{
    while (!p->err) {
        if (parse_skip(p, TOKEN_SIGN, "|"))
            n = parse_filters(p, n);
        else if (parse_skip(p, TOKEN_NAME, "is"))
            n = parse_test(p, n);
        else if (parse_skip(p, TOKEN_SIGN, "("))
            n = parse_call(p, n);
        else
            break;
    }
    return n;
}

// ---- operators ----

static struct node *parse_unary(struct parser *p, bool with_filter)
{
    struct node *n;
    if (!parse_deeper(p)) return parse_node(p, NODE_NOTHING);
    if (parse_skip(p, TOKEN_SIGN, "-"))
        n = of(p, NODE_NEGATIVE, parse_unary(p, false), NULL);
    else if (parse_skip(p, TOKEN_SIGN, "+"))
        n = of(p, NODE_POSITIVE, parse_unary(p, false), NULL);
    else
        n = parse_primary(p);
    n = parse_postfix(p, n);
    p->depth--;
    return with_filter ? parse_behind(p, n) : n;
}

static struct node *parse_power(struct parser *p)
{
    struct node *n = parse_unary(p, true);
    while (parse_skip(p, TOKEN_SIGN, "**")) n = of(p, NODE_POWER, n, parse_unary(p, true));
    return n;
}

static struct node *parse_product(struct parser *p)
{
    struct node *n = parse_power(p);
    for (;;) {
        const enum node_kind kind = sign(p, "*")    ? NODE_MULTIPLY
                                    : sign(p, "/")  ? NODE_DIVIDE
                                    : sign(p, "//") ? NODE_DIVIDE_DOWN
                                    : sign(p, "%")  ? NODE_REST
                                                    : NODE_NOTHING;
        if (kind == NODE_NOTHING) return n;
        p->token++;
        n = of(p, kind, n, parse_power(p));
    }
}

static struct node *parse_joined(struct parser *p)
{
    struct node *first = parse_product(p), *n;
    if (!sign(p, "~")) return first;
    n = parse_node(p, NODE_JOIN);
    n->list = first;
    while (parse_skip(p, TOKEN_SIGN, "~")) first = first->next = parse_product(p);
    return n;
}

static struct node *parse_sum(struct parser *p)
{
    struct node *n = parse_joined(p);
    while (sign(p, "+") || sign(p, "-")) {
        const enum node_kind kind = sign(p, "+") ? NODE_ADD : NODE_SUBTRACT;
        p->token++;
        n = of(p, kind, n, parse_joined(p));
    }
    return n;
}

static enum node_kind comparison(struct parser *p)
{
    static const char *const signs[] = {"==", "!=", "<", "<=", ">", ">="};
    for (uint32_t i = 0; i < sizeof signs / sizeof *signs; i++)
        if (parse_skip(p, TOKEN_SIGN, signs[i])) return NODE_EQUAL + i;
    if (parse_skip(p, TOKEN_NAME, "in")) return NODE_IN;
    const struct slice next = p->token->kind == TOKEN_NAME ? p->token[1].text : (struct slice){0};
    if (!parse_at(p, TOKEN_NAME, "not") || next.size != 2 || memcmp(next.data, "in", 2) != 0) return NODE_NOTHING;
    p->token += 2;
    return NODE_NOT_IN;
}

static struct node *parse_compared(struct parser *p)
{
    struct node *first = parse_sum(p), *n = NULL, **end = NULL;
    for (enum node_kind kind; (kind = comparison(p)) != NODE_NOTHING; end = &(*end)->next) {
        if (!n) {
            n = of(p, NODE_COMPARE, first, NULL);
            end = &n->list;
        }
        *end = of(p, kind, parse_sum(p), NULL);
    }
    return n ? n : first;
}

static struct node *parse_not(struct parser *p)
{
    if (!parse_at(p, TOKEN_NAME, "not")) return parse_compared(p);
    if (!parse_deeper(p)) return parse_node(p, NODE_NOTHING);
    p->token++;
    struct node *n = of(p, NODE_NOT, parse_not(p), NULL);
    p->depth--;
    return n;
}

static struct node *parse_and(struct parser *p)
{
    struct node *n = parse_not(p);
    while (parse_skip(p, TOKEN_NAME, "and")) n = of(p, NODE_AND, n, parse_not(p));
    return n;
}

static struct node *parse_or(struct parser *p)
{
    struct node *n = parse_and(p);
    while (parse_skip(p, TOKEN_NAME, "or")) n = of(p, NODE_OR, n, parse_and(p));
    return n;
}

struct node *parse_expression(struct parser *p)
{
    if (!parse_deeper(p)) return parse_node(p, NODE_NOTHING);
    struct node *n = parse_or(p);
    while (parse_skip(p, TOKEN_NAME, "if")) {
        n = of(p, NODE_CHOICE, n, parse_or(p));
        if (parse_skip(p, TOKEN_NAME, "else")) n->third = parse_expression(p);
    }
    p->depth--;
    return n;
}

struct node *parse_tuple(struct parser *p, bool with_choice)
{
    struct node *first = with_choice ? parse_expression(p) : parse_or(p), *n;
    if (!sign(p, ",")) return first;
    n = parse_node(p, NODE_TUPLE);
    n->list = first;
    while (!p->err && parse_skip(p, TOKEN_SIGN, ",")) {
        if (sign(p, ")") || p->token->kind == TOKEN_PRINT_END || p->token->kind == TOKEN_BLOCK_END) break;
        first = first->next = with_choice ? parse_expression(p) : parse_or(p);
    }
    return n;
}
