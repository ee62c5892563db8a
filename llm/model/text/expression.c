// An expression is a list of nodes; each alternative is a list of its own. Matching is greedy, and passes on the nodes
// that must follow, so the recursion depth depends on the expression, not on the text.
#include "llm/model/text/expression.h"

#include <stdlib.h>
#include <string.h>

#include "core/check.h"
#include "core/utf8.h"

enum { NODES_MAX = 96, SETS_MAX = 64, RANGES_MAX = 32, MANY = INT32_MAX };

enum node_kind { SET, CHOICE, AHEAD, NOT_AHEAD, END };

struct node {
    enum node_kind kind;
    uint32_t least, most;
    uint32_t set;
    uint32_t branch;  // the first of a choice
    uint32_t other;   // of a branch's first node: that of the next one
    uint32_t next;    // 0: none
};

// Characters by range and by class (a bit each).
struct set {
    uint32_t ranges[RANGES_MAX][2];
    uint32_t count, classes;
    uint32_t also;  // another set that they have to be in; 0: none
    bool digits, negative;
};

struct expression {
    struct node nodes[NODES_MAX];  // the first stands for none
    struct set sets[SETS_MAX];
    uint32_t node_count, set_count, first;
    const char *at;  // while it is read
    bool any_case;
};

// ---- reading ----

static uint32_t read_choice(struct expression *e);

static uint32_t add_node(struct expression *e, enum node_kind kind)
{
    check(e->node_count < NODES_MAX);
    e->nodes[e->node_count] = (struct node){.kind = kind, .least = 1, .most = 1};
    return e->node_count++;
}

static bool skip(struct expression *e, const char *word)
{
    if (strncmp(e->at, word, strlen(word)) != 0) return false;
    e->at += strlen(word);
    return true;
}

static void add_range(struct set *s, uint32_t from, uint32_t to)
{
    check(s->count < RANGES_MAX);
    s->ranges[s->count][0] = from;
    s->ranges[s->count++][1] = to;
}

static uint32_t read_point(struct expression *e)
{
    uint32_t size;
    const uint32_t point = utf8_point((const uint8_t *)e->at, &size);
    e->at += size;
    return point;
}

// The script of Unicode 16.
static void add_han(struct set *s)
{
    static const uint32_t han[][2] = {{0x2e80, 0x2e99},   {0x2e9b, 0x2ef3},   {0x2f00, 0x2fd5},   {0x3005, 0x3005},
                                      {0x3007, 0x3007},   {0x3021, 0x3029},   {0x3038, 0x303b},   {0x3400, 0x4dbf},
                                      {0x4e00, 0x9fff},   {0xf900, 0xfa6d},   {0xfa70, 0xfad9},   {0x16fe2, 0x16fe3},
                                      {0x16ff0, 0x16ff1}, {0x20000, 0x2a6df}, {0x2a700, 0x2b739}, {0x2b740, 0x2b81d},
                                      {0x2b820, 0x2cea1}, {0x2ceb0, 0x2ebe0}, {0x2ebf0, 0x2ee5d}, {0x2f800, 0x2fa1d},
                                      {0x30000, 0x3134a}, {0x31350, 0x323af}};
    for (size_t i = 0; i < sizeof han / sizeof han[0]; i++) add_range(s, han[i][0], han[i][1]);
}

// A class or a character that a backslash begins; 0: classes were added.
static uint32_t read_escape(struct expression *e, struct set *s)
{
    static const struct {
        const char *name;
        uint32_t classes;
    } known[] = {
        {"s", 1 << UNICODE_SPACE},      {"p{L}", 1 << UNICODE_UPPER | 1 << UNICODE_LOWER | 1 << UNICODE_LETTER},
        {"p{Lu}", 1 << UNICODE_UPPER},  {"p{Lt}", 1 << UNICODE_UPPER},
        {"p{Ll}", 1 << UNICODE_LOWER},  {"p{Lm}", 1 << UNICODE_LETTER},
        {"p{Lo}", 1 << UNICODE_LETTER}, {"p{M}", 1 << UNICODE_MARK},
        {"p{N}", 1 << UNICODE_NUMBER},  {"p{P}", 1 << UNICODE_PUNCTUATION},
        {"p{S}", 1 << UNICODE_SYMBOL},
    };
    for (size_t i = 0; i < sizeof known / sizeof known[0]; i++) {
        if (!skip(e, known[i].name)) continue;
        s->classes |= known[i].classes;
        return 0;
    }
    if (skip(e, "p{Han}")) {
        add_han(s);
        return 0;
    }
    if (skip(e, "d")) {
        s->digits = true;
        return 0;
    }
    if (skip(e, "S")) {
        s->classes |= 1 << UNICODE_SPACE;
        s->negative = true;  // only ever alone
        return 0;
    }
    const uint32_t point = read_point(e);
    return point == 'r' ? '\r' : point == 'n' ? '\n' : point == 't' ? '\t' : point;
}

static struct set *add_set(struct expression *e, uint32_t *number)
{
    check(e->set_count < SETS_MAX);
    return &e->sets[*number = e->set_count++];
}

static void read_set(struct expression *e, struct set *s)
{
    s->negative = skip(e, "^");
    while (!skip(e, "]")) {
        if (skip(e, "&&[")) {
            read_set(e, add_set(e, &s->also));
            continue;
        }
        const uint32_t from = skip(e, "\\") ? read_escape(e, s) : read_point(e);
        if (from == 0) continue;
        uint32_t to = from;
        if (e->at[0] == '-' && e->at[1] != ']') {
            e->at++;
            to = skip(e, "\\") ? read_escape(e, s) : read_point(e);
        }
        add_range(s, from, to);
    }
}

static uint32_t read_character(struct expression *e)
{
    const uint32_t node = add_node(e, SET);
    struct set *s = add_set(e, &e->nodes[node].set);
    if (skip(e, "[")) {
        read_set(e, s);
        return node;
    }
    const uint32_t point = skip(e, "\\") ? read_escape(e, s) : read_point(e);
    if (point) add_range(s, point, point);
    if (point && e->any_case && point >= 'a' && point <= 'z') {
        add_range(s, point - 0x20, point - 0x20);
        if (point == 's') add_range(s, 0x17f, 0x17f);  // the long one
    }
    return node;
}

static uint32_t read_number(struct expression *e)
{
    char *past;
    const unsigned long number = strtoul(e->at, &past, 10);
    e->at = past;
    return (uint32_t)number;
}

static void read_count(struct expression *e, struct node *n)
{
    if (skip(e, "?")) {
        n->least = 0;
    } else if (skip(e, "*")) {
        n->least = 0;
        n->most = MANY;
    } else if (skip(e, "+")) {
        n->most = MANY;
    } else if (skip(e, "{")) {
        n->least = n->most = read_number(e);
        if (skip(e, ",")) n->most = *e->at == '}' ? MANY : read_number(e);
        check(skip(e, "}"));
    }
}

static uint32_t read_one(struct expression *e)
{
    if (skip(e, "$")) return add_node(e, END);
    const bool was_any = e->any_case;
    enum node_kind kind = SET;
    if (skip(e, "(?:")) {
        kind = CHOICE;
    } else if (skip(e, "(?=")) {
        kind = AHEAD;
    } else if (skip(e, "(?!")) {
        kind = NOT_AHEAD;
    } else if (skip(e, "(?i:")) {
        kind = CHOICE;
        e->any_case = true;
    }
    uint32_t node;
    if (kind == SET) {
        node = read_character(e);
    } else {
        node = add_node(e, kind);
        e->nodes[node].branch = read_choice(e);
        check(skip(e, ")"));
    }
    e->any_case = was_any;
    read_count(e, &e->nodes[node]);
    check(kind == SET || kind == CHOICE || e->nodes[node].most == 1);
    return node;
}

// Branches up to a closing bracket or the end; returns the first.
static uint32_t read_choice(struct expression *e)
{
    uint32_t first = 0, branch = 0;
    do {
        uint32_t begin = 0, last = 0;
        while (*e->at && *e->at != '|' && *e->at != ')') {
            const uint32_t node = read_one(e);
            if (last) e->nodes[last].next = node;
            if (!begin) begin = node;
            last = node;
        }
        check(begin);
        if (branch) e->nodes[branch].other = begin;
        if (!first) first = begin;
        branch = begin;
    } while (skip(e, "|"));
    return first;
}

struct expression *expression_new(const char *text)
{
    struct expression *e = calloc(1, sizeof *e);
    if (!e) return NULL;
    e->at = text;
    e->node_count = 1;
    e->first = read_choice(e);
    check(*e->at == 0);
    return e;
}

void expression_free(struct expression *e)
{
    free(e);
}

// ---- matching ----

struct matching {
    const struct expression *e;
    const struct unicode *u;
    const uint8_t *end;
};

// The nodes that must match after a group.
struct rest {
    uint32_t node;
    const struct rest *up;
};

static bool in_set(const struct matching *m, const struct set *s, const uint8_t *at, uint32_t *size)
{
    const uint32_t point = utf8_point(at, size);
    bool in = s->classes >> (m->u->classes[point] & UNICODE_CLASS) & 1;
    for (uint32_t i = 0; i < s->count && !in; i++) in = point >= s->ranges[i][0] && point <= s->ranges[i][1];
    if (!in && s->digits) in = unicode_is_digit(point);
    if (in && s->also) in = in_set(m, &m->e->sets[s->also], at, size);
    return in != s->negative;
}

static const uint8_t *match(const struct matching *m, uint32_t node, const uint8_t *at, const struct rest *rest);

static const uint8_t *match_branches(const struct matching *m, uint32_t branch, const uint8_t *at,
                                     const struct rest *rest)
{
    const uint8_t *past = NULL;
    for (; branch && !past; branch = m->e->nodes[branch].other) past = match(m, branch, at, rest);
    return past;
}

// Greedy: as many as possible, then fewer until the rest matches.
static const uint8_t *match_set(const struct matching *m, const struct node *n, const uint8_t *at,
                                const struct rest *rest)
{
    uint32_t count = 0, size;
    while (count < n->most && at < m->end && in_set(m, &m->e->sets[n->set], at, &size)) {
        at += size;
        count++;
    }
    for (; count >= n->least; count--) {
        const uint8_t *past = match(m, n->next, at, rest);
        if (past || count == 0) return past;
        do at--;
        while ((*at & 0xc0) == 0x80);
    }
    return NULL;
}

// A group that may come several times: as often as it does.
static const uint8_t *match_repeated(const struct matching *m, const struct node *n, const uint8_t *at,
                                     const struct rest *rest)
{
    uint32_t count = 0;
    for (const uint8_t *past; count < n->most && (past = match_branches(m, n->branch, at, NULL)); count++) {
        if (past == at) break;
        at = past;
    }
    return count >= n->least ? match(m, n->next, at, rest) : NULL;
}

// Where the text that matches from `at` on ends; NULL: none does.
static const uint8_t *match(const struct matching *m, uint32_t node, const uint8_t *at, const struct rest *rest)
{
    if (!node) return rest ? match(m, rest->node, at, rest->up) : at;
    const struct node *n = &m->e->nodes[node];
    switch (n->kind) {
    case SET: return match_set(m, n, at, rest);
    case CHOICE: {
        if (n->most > 1) return match_repeated(m, n, at, rest);
        const struct rest then = {n->next, rest};
        const uint8_t *past = match_branches(m, n->branch, at, &then);
        return past || n->least ? past : match(m, n->next, at, rest);
    }
    case AHEAD:
    case NOT_AHEAD:
        if (!match_branches(m, n->branch, at, NULL) == (n->kind == AHEAD)) return NULL;
        return match(m, n->next, at, rest);
    case END: return at == m->end ? match(m, n->next, at, rest) : NULL;
    }
    return NULL;
}

const uint8_t *expression_stretch(const struct expression *e, const struct unicode *u, const uint8_t *at,
                                  const uint8_t *end)
{
    const struct matching m = {e, u, end};
    for (const uint8_t *from = at; from < end;) {
        const uint8_t *past = match_branches(&m, e->first, from, NULL);
        if (past && past > from) return from > at ? from : past;
        do from++;
        while (from < end && (*from & 0xc0) == 0x80);
    }
    return end;
}
