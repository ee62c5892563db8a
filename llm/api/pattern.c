// A pattern is first parsed to nodes. These are then added to the grammar from the last to the first, once for each
// repetition.
#include "llm/api/pattern.h"

#include <stdlib.h>
#include <string.h>

#include "core/utf8.h"

enum {
    NODES_MAX = 4 * PATTERN_MAX,
    RANGES_MAX = 16 * PATTERN_MAX,
    NESTED_MAX = 32,
    COUNT_MAX = 4096,
    UNLIMITED = UINT32_MAX,
    POINT_MAX = 0x10ffff,
    NONE = UINT32_MAX,
};

struct range {
    uint32_t from, to;  // points of Unicode
};

struct node {
    enum { EMPTY, CLASS, SEQUENCE, ALTERNATION, REPEAT } kind;
    bool may_be_empty;
    uint32_t one, other;   // nodes; a LETTER's first range and the one past its last
    uint32_t least, most;  // times
    uint32_t rule;         // a LETTER's, once it has one
};

struct pattern {
    struct grammar *g;
    bool plain;  // the whole text fits, and isn't quoted; otherwise it is found in a string of JSON
    const uint8_t *at, *end;
    const char *why;
    uint32_t nested;
    struct node nodes[NODES_MAX];
    uint32_t count;
    struct range ranges[RANGES_MAX];
    uint32_t range_count;
};

static uint32_t refuse(struct pattern *p, const char *why)
{
    if (!p->why) p->why = why;
    p->at = p->end;
    return 0;
}

static uint32_t add_node(struct pattern *p, struct node node)
{
    if (p->count == NODES_MAX) return refuse(p, "is too long");
    node.rule = NONE;
    p->nodes[p->count] = node;
    return p->count++;
}

static bool take(struct pattern *p, char letter)
{
    const bool there = p->at < p->end && *p->at == (uint8_t)letter;
    p->at += there;
    return there;
}

// ---- letters ----

static void add_range(struct pattern *p, uint32_t from, uint32_t to)
{
    if (p->range_count == RANGES_MAX)
        refuse(p, "is too long");
    else
        p->ranges[p->range_count++] = (struct range){from, to};
}

static int by_point(const void *a, const void *b)
{
    const struct range *x = a, *y = b;
    return (x->from > y->from) - (x->from < y->from);
}

// Those since `first` in order, none twice; or all that they leave out.
static void normalise_ranges(struct pattern *p, uint32_t first, bool others)
{
    struct range *r = p->ranges + first;
    const uint32_t count = p->range_count - first;
    uint32_t kept = 0, next = 0;
    if (count) qsort(r, count, sizeof *r, by_point);
    for (uint32_t i = 0; i < count; i++) {
        if (kept && r[i].from <= r[kept - 1].to + 1)
            r[kept - 1].to = r[i].to > r[kept - 1].to ? r[i].to : r[kept - 1].to;
        else
            r[kept++] = r[i];
    }
    p->range_count = first + kept;
    if (!others) return;
    const uint32_t had = kept;
    for (uint32_t i = kept = 0; i < had; i++) {
        const struct range gap = {next, r[i].from - 1};
        next = r[i].to + 1;
        if (gap.from < r[i].from) r[kept++] = gap;
    }
    p->range_count = first + kept;
    if (next <= POINT_MAX) add_range(p, next, POINT_MAX);
}

// \d, \w, \s and what they leave out. False: another letter.
static bool add_class(struct pattern *p, uint8_t letter)
{
    static const struct range digits[] = {{'0', '9'}}, words[] = {{'0', '9'}, {'A', 'Z'}, {'_', '_'}, {'a', 'z'}},
                              spaces[] = {{'\t', '\r'},     {' ', ' '},       {0xa0, 0xa0},     {0x1680, 0x1680},
                                          {0x2000, 0x200a}, {0x2028, 0x2029}, {0x202f, 0x202f}, {0x205f, 0x205f},
                                          {0x3000, 0x3000}, {0xfeff, 0xfeff}};
    const struct range *of = letter == 'd' || letter == 'D' ? digits : letter == 'w' || letter == 'W' ? words : spaces;
    const size_t count = of == digits ? 1 : of == words ? 4 : sizeof spaces / sizeof *spaces;
    const uint32_t first = p->range_count;
    if (!memchr("dDwWsS", letter, 6)) return false;
    for (size_t i = 0; i < count; i++) add_range(p, of[i].from, of[i].to);
    normalise_ranges(p, first, letter < 'a');
    return true;
}

static uint32_t read_hex(struct pattern *p, int digits)
{
    uint32_t point = 0;
    for (int i = 0; i < digits; i++) {
        const char *hex = "0123456789abcdef";
        const char *digit = p->at < p->end && *p->at ? strchr(hex, *p->at | (*p->at > '9' ? 0x20 : 0)) : NULL;
        if (!digit) return refuse(p, "has an invalid character escape");
        point = 16 * point + (uint32_t)(digit - hex);
        p->at++;
    }
    return point;
}

// The character after a backslash, if it stands for a single one.
static uint32_t read_quoted(struct pattern *p)
{
    static const char names[] = "tnrfv0", are[] = "\t\n\r\f\v";
    if (p->at == p->end) return refuse(p, "ends with a backslash");
    const uint8_t letter = *p->at++;
    const char *name = strchr(names, letter);
    if (name) return (uint8_t)are[name - names];
    if (letter == 'x') return read_hex(p, 2);
    if (letter == 'u') return read_hex(p, 4);
    const uint8_t small = letter | 0x20;
    const bool sign = letter < 0x80 && !(letter >= '0' && letter <= '9') && !(small >= 'a' && small <= 'z');
    return sign ? letter : refuse(p, "has an unsupported backreference, assertion or escape");
}

static uint32_t read_letter(struct pattern *p)
{
    uint32_t size;
    if (take(p, '\\')) return read_quoted(p);
    const uint32_t point = utf8_point(p->at, &size);
    p->at += size;
    return point;
}

// Behind `[`.
static void read_set(struct pattern *p)
{
    const uint32_t first = p->range_count;
    const bool others = take(p, '^');
    while (p->at < p->end && *p->at != ']') {
        if (*p->at == '\\' && p->at + 1 < p->end && add_class(p, p->at[1])) {
            p->at += 2;
            continue;
        }
        const uint32_t from = read_letter(p);
        const bool until = p->at + 1 < p->end && p->at[0] == '-' && p->at[1] != ']';
        if (until) p->at++;
        const uint32_t to = until ? read_letter(p) : from;
        if (to < from) refuse(p, "has a reversed range in a character class");
        add_range(p, from, to);
    }
    if (!take(p, ']')) refuse(p, "has an unterminated character class");
    normalise_ranges(p, first, others);
}

static uint32_t read_one(struct pattern *p)
{
    const uint32_t first = p->range_count;
    if (take(p, '[')) {
        read_set(p);
    } else if (take(p, '.')) {
        add_range(p, '\n', '\n');
        add_range(p, '\r', '\r');
        add_range(p, 0x2028, 0x2029);
        normalise_ranges(p, first, true);
    } else if (*p->at == '\\' && p->at + 1 < p->end && add_class(p, p->at[1])) {
        p->at += 2;
    } else if (strchr("^$*+?{}])", *p->at)) {
        return refuse(p, "has '^' or '$' in its middle, or a quantifier with nothing to repeat");
    } else {
        const uint32_t point = read_letter(p);
        add_range(p, point, point);
    }
    return add_node(p, (struct node){.kind = CLASS, .one = first, .other = p->range_count});
}

// ---- what is made of letters ----

static uint32_t read_choice(struct pattern *p, bool ends);

static uint32_t read_number(struct pattern *p)
{
    uint32_t number = 0;
    if (p->at == p->end || *p->at < '0' || *p->at > '9') return refuse(p, "has an invalid repetition count");
    while (p->at < p->end && *p->at >= '0' && *p->at <= '9' && number <= COUNT_MAX)
        number = 10 * number + *p->at++ - '0';
    return number <= COUNT_MAX ? number : refuse(p, "has a repetition count above 4096");
}

static uint32_t read_repeated(struct pattern *p, uint32_t node)
{
    uint32_t least = 0, most = UNLIMITED;
    if (take(p, '?')) {
        most = 1;
    } else if (take(p, '+')) {
        least = 1;
    } else if (take(p, '{')) {
        least = most = read_number(p);
        if (take(p, ',')) most = p->at < p->end && *p->at == '}' ? UNLIMITED : read_number(p);
        if (!take(p, '}') || most < least) return refuse(p, "has an invalid repetition count");
    } else if (!take(p, '*')) {
        return node;
    }
    take(p, '?');  // as few as can be: the texts are the same
    const bool empty = p->nodes[node].may_be_empty;
    if (empty && most > 1) return refuse(p, "repeats an expression that can be empty, which isn't supported");
    return add_node(
        p, (struct node){.kind = REPEAT, .one = node, .least = least, .most = most, .may_be_empty = empty || !least});
}

static uint32_t read_part(struct pattern *p)
{
    if (!take(p, '(')) return read_repeated(p, read_one(p));
    if (take(p, '?') && !take(p, ':')) return refuse(p, "has a lookaround or a named group, which isn't supported");
    if (p->nested++ == NESTED_MAX) return refuse(p, "has too deeply nested groups");
    const uint32_t inside = read_choice(p, false);
    p->nested--;
    if (!take(p, ')')) return refuse(p, "has an unclosed group: missing ')'");
    return read_repeated(p, inside);
}

static bool at_end(const struct pattern *p)
{
    return p->at == p->end || *p->at == '|' || *p->at == ')';
}

static uint32_t add_behind(struct pattern *p, uint32_t one, uint32_t other)
{
    const bool empty = p->nodes[one].may_be_empty && p->nodes[other].may_be_empty;
    return add_node(p, (struct node){.kind = SEQUENCE, .one = one, .other = other, .may_be_empty = empty});
}

// Any characters, if the pattern isn't anchored here.
static uint32_t add_any(struct pattern *p)
{
    const uint32_t first = p->range_count;
    add_range(p, 0, POINT_MAX);
    const uint32_t letter = add_node(p, (struct node){.kind = CLASS, .one = first, .other = p->range_count});
    return add_node(p, (struct node){.kind = REPEAT, .one = letter, .most = UNLIMITED, .may_be_empty = true});
}

// `ends`: the text's own are here, not a group's.
static uint32_t read_sequence(struct pattern *p, bool ends)
{
    const bool begins = ends && take(p, '^');
    const bool open = ends && !p->plain;
    uint32_t all = open && !begins ? add_any(p) : add_node(p, (struct node){.kind = EMPTY, .may_be_empty = true});
    while (!at_end(p)) {
        if (ends && *p->at == '$' && (p->at + 1 == p->end || p->at[1] == '|')) {
            p->at++;
            return all;
        }
        all = add_behind(p, all, read_part(p));
    }
    return open ? add_behind(p, all, add_any(p)) : all;
}

static uint32_t read_choice(struct pattern *p, bool ends)
{
    uint32_t all = read_sequence(p, ends);
    while (take(p, '|')) {
        const uint32_t other = read_sequence(p, ends);
        const bool empty = p->nodes[all].may_be_empty || p->nodes[other].may_be_empty;
        all = add_node(p, (struct node){.kind = ALTERNATION, .one = all, .other = other, .may_be_empty = empty});
    }
    return all;
}

// ---- steps ----

// Letters as JSON has them in a string; of those that have no sign of their own only what has a short name.
static uint32_t put_ascii(struct grammar *g, uint32_t from, uint32_t to, uint32_t next)
{
    static const char quoted[][2] = {{'"', '"'},  {'\\', '\\'}, {'\b', 'b'}, {'\f', 'f'},
                                     {'\n', 'n'}, {'\r', 'r'},  {'\t', 't'}};
    static const struct range plain[] = {{' ', '!'}, {'#', '['}, {']', 0x7f}};
    uint32_t first = GRAMMAR_NEVER;
    for (size_t i = 0; i < sizeof quoted / sizeof *quoted; i++) {
        const uint32_t letter = (uint8_t)quoted[i][0];
        if (letter < from || letter > to) continue;
        const uint8_t name = (uint8_t)quoted[i][1];
        first = grammar_either(g, grammar_byte(g, '\\', '\\', grammar_byte(g, name, name, next)), first);
    }
    for (size_t i = 0; i < sizeof plain / sizeof *plain; i++) {
        const uint32_t low = from > plain[i].from ? from : plain[i].from, high = to < plain[i].to ? to : plain[i].to;
        if (low <= high) first = grammar_either(g, grammar_byte(g, (uint8_t)low, (uint8_t)high, next), first);
    }
    return first;
}

// Points as UTF-8: split until each byte of the first and the last is a range of its own.
static uint32_t put_range(const struct pattern *p, uint32_t from, uint32_t to, uint32_t next)
{
    struct grammar *g = p->g;
    static const uint32_t splits[] = {0x7f, 0x7ff, 0xd7ff, 0xdfff, 0xffff};
    uint8_t low[4], high[4];
    if (from > to || (from >= 0xd800 && to <= 0xdfff)) return GRAMMAR_NEVER;  // halves of pairs are no letters
    for (size_t i = 0; i < sizeof splits / sizeof *splits; i++)
        if (from <= splits[i] && to > splits[i])
            return grammar_either(g, put_range(p, from, splits[i], next), put_range(p, splits[i] + 1, to, next));
    if (to <= 0x7f) return p->plain ? grammar_byte(g, (uint8_t)from, (uint8_t)to, next) : put_ascii(g, from, to, next);
    for (uint32_t bits = 6; bits <= 18; bits += 6) {
        const uint32_t below = (1u << bits) - 1;
        uint32_t split = to;
        if ((from & ~below) == (to & ~below)) continue;
        if ((to & below) != below) split = (to & ~below) - 1;
        if (from & below) split = from | below;
        if (split != to) return grammar_either(g, put_range(p, from, split, next), put_range(p, split + 1, to, next));
    }
    const uint32_t size = utf8_write(low, from);
    utf8_write(high, to);
    for (uint32_t i = size; i > 0; i--) next = grammar_byte(g, low[i - 1], high[i - 1], next);
    return next;
}

static bool is_short(const struct range *r)
{
    return r->from == r->to || (r->from > '"' && r->to < '\\') || (r->from > '\\' && r->to <= 0x7f);
}

// A class of many steps is a rule, so that it is there once.
static uint32_t put_letter(struct pattern *p, struct node *n, uint32_t next)
{
    struct grammar *g = p->g;
    const struct range *r = p->ranges;
    if (n->other == n->one + 1 && is_short(&r[n->one])) return put_range(p, r[n->one].from, r[n->one].to, next);
    if (n->rule == NONE) {
        uint32_t first = GRAMMAR_NEVER;
        for (uint32_t i = n->one; i < n->other; i++)
            first = grammar_either(g, put_range(p, r[i].from, r[i].to, GRAMMAR_RETURN), first);
        n->rule = grammar_rule(g);
        if (g->err) return GRAMMAR_NEVER;
        grammar_define(g, n->rule, first);
    }
    return grammar_call(g, n->rule, next);
}

static uint32_t put(struct pattern *p, uint32_t number, uint32_t next)
{
    struct grammar *g = p->g;
    struct node *n = &p->nodes[number];
    if (g->err) return GRAMMAR_NEVER;
    switch (n->kind) {
    case EMPTY: return next;
    case CLASS: return put_letter(p, n, next);
    case SEQUENCE: return put(p, n->one, put(p, n->other, next));
    case ALTERNATION: return grammar_either(g, put(p, n->one, next), put(p, n->other, next));
    case REPEAT: break;
    }
    uint32_t at = next;
    if (n->most == UNLIMITED) {
        at = grammar_loop(g, next);
        grammar_join(g, at, put(p, n->one, at));
    }
    for (uint32_t i = n->least; i < n->most && n->most != UNLIMITED && !g->err; i++)
        at = grammar_either(g, put(p, n->one, at), next);
    for (uint32_t i = 0; i < n->least && !g->err; i++) at = put(p, n->one, at);
    return at;
}

static uint32_t compile(struct grammar *g, const char *pattern, bool plain, uint32_t next, const char **why)
{
    const size_t size = strlen(pattern);
    *why = size > PATTERN_MAX ? "is too long" : NULL;
    struct pattern *p = *why ? NULL : calloc(1, sizeof *p);
    if (!p) {
        if (!*why) g->err = CORE_ERR_NO_MEMORY;
        return GRAMMAR_NEVER;
    }
    p->g = g;
    p->plain = plain;
    p->at = (const uint8_t *)pattern;
    p->end = p->at + size;
    const uint32_t all = read_choice(p, true);
    if (p->at < p->end) refuse(p, "has an unmatched ')'");
    *why = p->why;
    const uint32_t first = p->why ? GRAMMAR_NEVER : put(p, all, next);
    free(p);
    return first;
}

uint32_t pattern_text(struct grammar *g, const char *pattern, uint32_t next, const char **why)
{
    const uint32_t first = compile(g, pattern, false, grammar_text(g, "\"", next), why);
    return *why ? GRAMMAR_NEVER : grammar_text(g, "\"", first);
}

uint32_t pattern_plain(struct grammar *g, const char *pattern, uint32_t next, const char **why)
{
    return compile(g, pattern, true, next, why);
}
