// Parser for statements. It recurses only for nested statements, not for consecutive ones, so its depth is the
// template's nesting, which is limited.
#include <stdio.h>
#include <string.h>

#include "core/check.h"
#include "llm/model/files/error_text.h"
#include "llm/model/jinja/node.h"

static struct node *parse_body(struct parser *p, const char *const *ends);

// ---- words ----

struct node *parse_node(struct parser *p, enum node_kind kind)
{
    struct node *n = arena_alloc(p->arena, sizeof *n);
    check(n);  // jinja_open made room for as many as words can give
    n->kind = kind;
    n->line = p->token->line;
    return n;
}

struct node *parse_wrong(struct parser *p, const char *wanted)
{
    static const char *const ends[] = {[TOKEN_END] = "its end",    [TOKEN_DATA] = "text",  [TOKEN_PRINT] = "'{{'",
                                       [TOKEN_PRINT_END] = "'}}'", [TOKEN_BLOCK] = "'{%'", [TOKEN_BLOCK_END] = "'%}'"};
    const struct token *w = p->token;
    struct error_text_name found = error_text_name(w->text);
    if (w->kind < TOKEN_NAME) snprintf(found.text, sizeof found.text, "%s", ends[w->kind]);
    if (!p->err)
        p->err =
            error_text_say(p->why, CORE_ERR_UNSUPPORTED, "line %u of its chat template: unexpected %.60s, expected %s",
                           w->line, found.text, wanted);
    return parse_node(p, NODE_NOTHING);
}

bool parse_at(const struct parser *p, enum token_kind kind, const char *text)
{
    const struct token *w = p->token;
    return !p->err && w->kind == kind && w->text.size == strlen(text) && memcmp(w->text.data, text, w->text.size) == 0;
}

bool parse_skip(struct parser *p, enum token_kind kind, const char *text)
{
    const bool there = parse_at(p, kind, text);
    p->token += there;
    return there;
}

void parse_expect(struct parser *p, enum token_kind kind, const char *text)
{
    if (!parse_skip(p, kind, text)) parse_wrong(p, text);
}

struct slice parse_name(struct parser *p)
{
    if (p->token->kind != TOKEN_NAME) parse_wrong(p, "a name");
    return p->token->kind == TOKEN_NAME ? p->token++->text : (struct slice){0};
}

bool parse_deeper(struct parser *p)
{
    enum { DEEPEST = 100 };
    if (p->depth >= DEEPEST) parse_wrong(p, "less nesting");
    if (p->err) return false;
    p->depth++;
    return true;
}

static void end_block(struct parser *p)
{
    if (p->token->kind == TOKEN_BLOCK_END)
        p->token++;
    else
        parse_wrong(p, "'%}'");
}

// ---- statements ----

// The body of a block up to `{% NAME %}`, which is skipped.
static struct node *parse_until(struct parser *p, const char *name)
{
    const char *const ends[] = {name, NULL};
    end_block(p);
    struct node *list = parse_body(p, ends);
    parse_expect(p, TOKEN_NAME, name);
    return list;
}

static struct node *parse_if(struct parser *p)
{
    static const char *const ends[] = {"elif", "else", "endif", NULL};
    struct node *first = NULL, **at = &first;
    do {
        struct node *n = *at = parse_node(p, NODE_IF);
        n->first = parse_tuple(p, false);
        end_block(p);
        n->list = parse_body(p, ends);
        at = &n->third;
    } while (parse_skip(p, TOKEN_NAME, "elif"));
    if (parse_skip(p, TOKEN_NAME, "else"))
        *at = parse_until(p, "endif");
    else
        parse_expect(p, TOKEN_NAME, "endif");
    return first;
}

// A name, or several, also within brackets. `spaces`: namespace.name, too.
static struct node *parse_target(struct parser *p, bool spaces)
{
    struct node *list = NULL, **end = &list, *n;
    bool several = false;
    if (!parse_deeper(p)) return parse_node(p, NODE_NOTHING);
    do {
        if (list && p->token->kind != TOKEN_NAME && !parse_at(p, TOKEN_SIGN, "(")) break;
        if (parse_skip(p, TOKEN_SIGN, "(")) {
            *end = parse_target(p, spaces);
            parse_expect(p, TOKEN_SIGN, ")");
        } else {
            n = *end = parse_node(p, NODE_NAME);
            n->name = parse_name(p);
            if (spaces && parse_skip(p, TOKEN_SIGN, ".")) {
                n->kind = NODE_SPACE_NAME;
                n->value = value_text(parse_name(p));
            }
        }
        end = &(*end)->next;
        several |= parse_at(p, TOKEN_SIGN, ",");
    } while (parse_skip(p, TOKEN_SIGN, ","));
    p->depth--;
    if (!several) return list;
    n = parse_node(p, NODE_TUPLE);
    n->list = list;
    return n;
}

static struct node *parse_for(struct parser *p)
{
    static const char *const ends[] = {"else", "endfor", NULL};
    struct node *n = parse_node(p, NODE_FOR);
    n->second = parse_target(p, false);
    parse_expect(p, TOKEN_NAME, "in");
    n->first = parse_tuple(p, false);
    if (parse_skip(p, TOKEN_NAME, "if")) n->fourth = parse_expression(p);
    if (parse_at(p, TOKEN_NAME, "recursive")) return parse_wrong(p, "'%}' (recursive loops aren't supported)");
    end_block(p);
    p->loops++;
    n->list = parse_body(p, ends);
    p->loops--;
    if (parse_skip(p, TOKEN_NAME, "else"))
        n->third = parse_until(p, "endfor");
    else
        parse_expect(p, TOKEN_NAME, "endfor");
    return n;
}

static struct node *parse_set(struct parser *p)
{
    struct node *n = parse_node(p, NODE_SET);
    n->second = parse_target(p, true);
    if (parse_skip(p, TOKEN_SIGN, "=")) {
        n->first = parse_tuple(p, true);
        return n;
    }
    n->kind = NODE_SET_BLOCK;
    n->first = parse_node(p, NODE_NOTHING);
    if (parse_skip(p, TOKEN_SIGN, "|")) n->first = parse_filters(p, n->first);
    n->list = parse_until(p, "endset");
    return n;
}

// After "(": parameter names, some with default values.
static struct node *parse_parameters(struct parser *p)
{
    struct node *list = NULL, **end = &list;
    while (!p->err && !parse_at(p, TOKEN_SIGN, ")")) {
        if (list) parse_expect(p, TOKEN_SIGN, ",");
        *end = parse_node(p, NODE_ARGUMENT);
        (*end)->name = parse_name(p);
        if (parse_skip(p, TOKEN_SIGN, "=")) (*end)->first = parse_expression(p);
        end = &(*end)->next;
    }
    parse_expect(p, TOKEN_SIGN, ")");
    return list;
}

// Loops around it aren't its own.
static struct node *parse_macro_body(struct parser *p, const char *end)
{
    const uint32_t loops = p->loops;
    p->loops = 0;
    struct node *list = parse_until(p, end);
    p->loops = loops;
    return list;
}

static struct node *parse_macro(struct parser *p)
{
    struct node *n = parse_node(p, NODE_MACRO);
    n->name = parse_name(p);
    parse_expect(p, TOKEN_SIGN, "(");
    n->second = parse_parameters(p);
    n->list = parse_macro_body(p, "endmacro");
    return n;
}

static struct node *parse_call_block(struct parser *p)
{
    struct node *n = parse_node(p, NODE_CALL_BLOCK);
    if (parse_skip(p, TOKEN_SIGN, "(")) n->second = parse_parameters(p);
    n->first = parse_expression(p);
    if (n->first->kind != NODE_CALL) parse_wrong(p, "a call");
    n->list = parse_macro_body(p, "endcall");
    return n;
}

static struct node *parse_filter_block(struct parser *p)
{
    struct node *n = parse_node(p, NODE_FILTER_BLOCK);
    n->first = parse_filters(p, parse_node(p, NODE_NOTHING));
    n->list = parse_until(p, "endfilter");
    return n;
}

static struct node *parse_with(struct parser *p)
{
    struct node *n = parse_node(p, NODE_WITH), **end = &n->second;
    while (!p->err && p->token->kind != TOKEN_BLOCK_END) {
        if (n->second) parse_expect(p, TOKEN_SIGN, ",");
        *end = parse_node(p, NODE_ARGUMENT);
        (*end)->name = parse_name(p);
        parse_expect(p, TOKEN_SIGN, "=");
        (*end)->first = parse_expression(p);
        end = &(*end)->next;
    }
    n->list = parse_until(p, "endwith");
    return n;
}

static struct node *parse_generation(struct parser *p)
{
    struct node *n = parse_node(p, NODE_GENERATION);
    p->marks_answers = true;
    n->list = parse_macro_body(p, "endgeneration");
    return n;
}

static struct node *parse_leave(struct parser *p, enum node_kind kind)
{
    return p->loops ? parse_node(p, kind) : parse_wrong(p, "a statement that is valid outside of loops");
}

static struct node *parse_break(struct parser *p)
{
    return parse_leave(p, NODE_BREAK);
}

static struct node *parse_continue(struct parser *p)
{
    return parse_leave(p, NODE_CONTINUE);
}

static struct node *parse_statement(struct parser *p)
{
    static const struct {
        const char *name;
        struct node *(*parse)(struct parser *p);
    } known[] = {{"if", parse_if},           {"for", parse_for},
                 {"set", parse_set},         {"macro", parse_macro},
                 {"call", parse_call_block}, {"filter", parse_filter_block},
                 {"with", parse_with},       {"generation", parse_generation},
                 {"break", parse_break},     {"continue", parse_continue}};
    for (size_t i = 0; i < sizeof known / sizeof *known; i++)
        if (parse_skip(p, TOKEN_NAME, known[i].name)) return known[i].parse(p);
    return parse_wrong(p, "a supported statement");
}

static bool at_end(const struct parser *p, const char *const *ends)
{
    for (; *ends; ends++)
        if (parse_at(p, TOKEN_NAME, *ends)) return true;
    return false;
}

// Up to one of `ends` behind a block's mark, or up to the template's end.
static struct node *parse_body(struct parser *p, const char *const *ends)
{
    struct node *list = NULL, **end = &list;
    if (!parse_deeper(p)) return NULL;
    while (!p->err && p->token->kind != TOKEN_END) {
        if (p->token->kind == TOKEN_DATA) {
            *end = parse_node(p, NODE_DATA);
            (*end)->value = value_text(p->token++->text);
        } else if (p->token->kind == TOKEN_PRINT) {
            p->token++;
            *end = parse_node(p, NODE_PRINT);
            (*end)->first = parse_tuple(p, true);
            if (p->token->kind != TOKEN_PRINT_END) parse_wrong(p, "'}}'");
            p->token += !p->err;
        } else {
            p->token++;
            if (at_end(p, ends)) break;
            *end = parse_statement(p);
            end_block(p);
        }
        end = &(*end)->next;
    }
    p->depth--;
    return list;
}

struct node *parse_template(struct parser *p)
{
    static const char *const none[] = {NULL};
    return parse_body(p, none);
}
