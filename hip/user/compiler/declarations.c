#include "hip/user/compiler/declarations.h"

#include <string.h>

enum { DEPTH_MAX = 256 };  // Clang's limit for brackets

// Their brackets hold no parameters.
static const char attributes[] =
    "__attribute__ __attribute alignas __launch_bounds__ __declspec decltype typeof __typeof__ noexcept throw asm "
    "__asm__ explicit requires";
static const char device_marks[] =
    "__device__ __global__ __constant__ __shared__ constexpr consteval concept MYCEL_INLINE";

struct outline {
    struct tokens *t;
    struct declaration *last;
    uint32_t depth;
};

// What the head of one declaration has shown so far.
struct head {
    struct declaration *d;
    uint32_t name;  // the latest one outside of brackets; 0: none
    bool has_key;   // struct, class or union, whose body may follow
    bool is_enum, is_const, has_bases, has_initialisers;
};

static void read_scope(struct outline *o, struct declaration *parent, uint32_t at, uint32_t end);

bool declaration_is_member(const struct declaration *d)
{
    return d->parent && d->parent->kind != DECLARATION_NAMESPACE;
}

const char *declaration_scope(struct ir *m, const struct declaration *d)
{
    const char *scope = "";
    while ((d = d->parent))
        for (const struct declared_name *n = d->names; n; n = n->next)
            scope = ir_format(m, "%s::%s", n->spelling->text, scope);
    return scope;
}

static void add_name(struct outline *o, struct declaration *d, uint32_t at)
{
    if (!at || !o->t->all[at].spelling->is_name) return;
    struct declared_name *name = ir_allocate(o->t->m, 1, sizeof *name);
    *name = (struct declared_name){o->t->all[at].spelling, d->names};
    d->names = name;
}

static void take_name(struct outline *o, struct head *h)
{
    const struct tokens *t = o->t;
    add_name(o, h->d, h->name);
    uint32_t at = h->name - (h->name && tokens_is(t, h->name - 1, "~"));
    h->name = 0;
    if (at < h->d->first + 2 || !tokens_is(t, at - 1, "::")) return;
    at -= 2;
    for (int depth = 0; at > h->d->first && (depth || tokens_is(t, at, ">")); at--)
        depth += tokens_is(t, at, ">") - tokens_is(t, at, "<");
    if (t->all[at].spelling->is_name && !tokens_is(t, at, "void")) h->d->qualifier = t->all[at].spelling;
}

// Returns the place of the , or ; behind an initialiser.
static uint32_t skip_initialiser(const struct tokens *t, uint32_t at, uint32_t end)
{
    while (at < end && !tokens_is(t, at, ", ;")) {
        const uint32_t behind = tokens_is(t, at, "( [ { <") ? tokens_skip(t, at) : at + 1;
        // A template's arguments follow its name, and have no assignment.
        bool is_comparison = tokens_is(t, at, "<") && (!tokens_is(t, behind - 1, ">") || tokens_is(t, at + 1, "< =") ||
                                                       !t->all[at - 1].spelling->is_name);
        for (uint32_t k = at + 1; k < behind && tokens_is(t, at, "<"); k++)
            is_comparison |= tokens_is(t, k, "=") && t->all[k - 1].spelling->is_name && !tokens_is(t, k + 1, "=");
        at = is_comparison ? at + 1 : behind;
    }
    return at;
}

// A ( outside of all brackets: parameters, or a declarator such as (*name).
static uint32_t read_parenthesis(struct outline *o, struct head *h, uint32_t at)
{
    const struct tokens *t = o->t;
    struct declaration *d = h->d;
    const uint32_t behind = tokens_skip(t, at);
    if (d->kind == DECLARATION_FUNCTION) return behind;
    const bool points = tokens_is(t, at + 1, "* &") || (tokens_is(t, at + 2, "::") && tokens_is(t, at + 3, "*"));
    if ((points || d->kind == DECLARATION_TYPE) && tokens_is(t, behind, "( [")) {
        for (uint32_t k = at; k < behind && !tokens_is(t, k, "["); k++)
            if (t->all[k].spelling->is_name) h->name = k;
        take_name(o, h);
        return tokens_skip(t, behind);
    }
    if (d->kind != DECLARATION_TYPE && !d->names) {
        d->kind = DECLARATION_FUNCTION;
        d->parameters = at;
    }
    h->has_key = h->is_enum = false;
    take_name(o, h);
    return behind;
}

// `at`: the keyword. Returns the place of its parameters.
static uint32_t read_operator(struct outline *o, struct head *h, uint32_t at, uint32_t end)
{
    h->name = at;
    h->d->is_implicit = true;
    at += tokens_is(o->t, at + 1, "(") ? 3 : 1;
    while (at < end && !tokens_is(o->t, at, "( ;")) at++;
    return at;
}

static void read_enumerators(struct outline *o, struct declaration *d, uint32_t at, uint32_t end)
{
    for (; at < end; at = skip_initialiser(o->t, at, end) + 1) add_name(o, d, at);
}

// A { outside of all brackets. Returns the place behind its }.
static uint32_t read_brace(struct outline *o, struct head *h, uint32_t at)
{
    const struct tokens *t = o->t;
    struct declaration *d = h->d;
    const uint32_t behind = tokens_skip(t, at);
    const bool initialises_member = h->has_initialisers && !tokens_is(t, at - 1, ") } .");
    if (initialises_member) return behind;
    if (!d->head_end) d->head_end = at;
    if (d->kind == DECLARATION_FUNCTION) {
        d->has_body = true;
        return behind;
    }
    if (!tokens_is(t, h->name, "struct class union enum")) take_name(o, h);
    if (h->has_key || h->is_enum) d->kind = DECLARATION_TYPE;
    if (h->is_enum)
        read_enumerators(o, d, at + 1, behind - 1);
    else if (h->has_key)
        read_scope(o, d, at + 1, behind - 1);
    *h = (struct head){.d = d, .is_const = h->is_const};
    return behind;
}

static uint32_t read_word(struct outline *o, struct head *h, uint32_t at, uint32_t end)
{
    const struct tokens *t = o->t;
    struct declaration *d = h->d;
    if (tokens_is(t, at, attributes)) return tokens_is(t, at + 1, "(") ? tokens_skip(t, at + 1) : at + 1;
    if (tokens_is(t, at, "template") && tokens_is(t, at + 1, "<")) {
        d->is_template = true;
        d->is_specialisation |= tokens_is(t, at + 2, ">");
        return tokens_skip(t, at + 1);
    }
    d->is_kernel |= tokens_is(t, at, "__global__");
    d->is_marked |= tokens_is(t, at, device_marks);
    d->is_implicit |= tokens_is(t, at, "virtual override");
    if (d->kind == DECLARATION_FUNCTION) return at + 1;
    if (tokens_is(t, at, "operator")) return read_operator(o, h, at, end);
    if (tokens_is(t, at, "typedef using concept")) d->kind = DECLARATION_TYPE;
    h->is_const |= tokens_is(t, at, "const");
    h->is_enum |= tokens_is(t, at, "enum");
    h->has_key |= tokens_is(t, at, "struct class union");
    if (!h->has_bases && !tokens_is(t, at, "final const __restrict__")) h->name = at;
    return tokens_is(t, at + 1, "<") ? tokens_skip(t, at + 1) : at + 1;
}

static uint32_t read_sign(struct outline *o, struct head *h, uint32_t at, uint32_t end)
{
    const struct tokens *t = o->t;
    struct declaration *d = h->d;
    const bool is_function = d->kind == DECLARATION_FUNCTION;
    if (tokens_is(t, at, "(")) return read_parenthesis(o, h, at);
    if (tokens_is(t, at, "{")) return read_brace(o, h, at);
    if (tokens_is(t, at, "[")) return tokens_skip(t, at);
    if (tokens_is(t, at, ":")) *(is_function ? &h->has_initialisers : &h->has_bases) = true;
    if (tokens_is(t, at, "= ,") && !is_function && !h->has_bases) take_name(o, h);
    // const dim3 a(1), b(2);
    if (tokens_is(t, at, ",") && is_function && !h->has_initialisers && tokens_is(t, at + 2, "("))
        add_name(o, d, at + 1);
    if (!tokens_is(t, at, "=")) return at + 1;
    if (!d->head_end) d->head_end = at;
    d->is_marked |= is_function && tokens_is(t, at + 1, "default delete");
    h->has_key = h->is_enum = false;
    return skip_initialiser(t, at + 1, end);
}

// A variable, a function or a type. Returns its end.
static uint32_t read_plain(struct outline *o, struct declaration *d, uint32_t at, uint32_t end)
{
    const struct tokens *t = o->t;
    struct head h = {.d = d};
    while (at < end && !d->has_body && !tokens_is(t, at, ";"))
        at = t->all[at].spelling->is_name ? read_word(o, &h, at, end) : read_sign(o, &h, at, end);
    const bool declares_class = h.has_key && h.name && tokens_is(t, h.name - 1, "struct class union");
    if (declares_class) d->kind = DECLARATION_TYPE;
    if (d->kind != DECLARATION_FUNCTION) take_name(o, &h);
    // `const dim3 size(4);` looks like a function.
    d->is_marked |= h.is_const && !d->has_body && !declaration_is_member(d);
    if (d->kind == DECLARATION_FUNCTION && d->names) {
        const struct spelling *name = d->names->spelling;
        d->is_implicit |= name == d->qualifier;
        for (const struct declared_name *n = declaration_is_member(d) ? d->parent->names : NULL; n; n = n->next)
            d->is_implicit |= name == n->spelling || ir_among(name->text, "begin end get");
    }
    return at + !d->has_body;
}

static uint32_t read_namespace(struct outline *o, struct declaration *d, uint32_t at, uint32_t end)
{
    const struct tokens *t = o->t;
    for (; at < end && !tokens_is(t, at, "{ = ;"); at++)
        if (!tokens_is(t, at, "inline namespace extern")) add_name(o, d, at);
    d->head_end = at;
    if (!tokens_is(t, at, "{")) {  // an alias
        d->kind = DECLARATION_TYPE;
        at = skip_initialiser(t, at, end);
        if (d->names) d->names->spelling->declared |= t->all[at - 1].spelling->declared & DECLARED_NAMESPACE;
        return at + 1;
    }
    d->kind = DECLARATION_NAMESPACE;
    for (struct declared_name *n = d->names; n; n = n->next) n->spelling->declared |= DECLARED_NAMESPACE;
    const uint32_t behind = tokens_skip(t, at);
    read_scope(o, d, at + 1, behind - 1);
    return behind;
}

static uint32_t read_declaration(struct outline *o, struct declaration *d, uint32_t at, uint32_t end)
{
    const struct tokens *t = o->t;
    const bool is_linkage = tokens_is(t, at, "extern") && *t->all[at + 1].spelling->text == '"';
    if (tokens_is(t, at + tokens_is(t, at, "inline"), "namespace") || (is_linkage && tokens_is(t, at + 2, "{")))
        return read_namespace(o, d, at, end);
    if (*t->all[at].spelling->text == '#') {
        d->kind = DECLARATION_PRAGMA;
        return at + 1;
    }
    const uint32_t keyword = at + tokens_is(t, at, "extern");
    if (tokens_is(t, keyword, "template") && !tokens_is(t, keyword + 1, "<"))
        d->kind = DECLARATION_INSTANCE;
    else if (tokens_is(t, at, "static_assert"))
        d->kind = DECLARATION_ASSERTION;
    else if (tokens_is(t, at, "using") && tokens_is(t, at + 1, "namespace"))
        d->kind = DECLARATION_DIRECTIVE;
    else if (tokens_is(t, at, "using") && (tokens_is(t, at + 1, "::") || tokens_is(t, at + 2, "::")))
        d->kind = DECLARATION_USING;
    else
        return read_plain(o, d, at, end);
    do {
        at = skip_initialiser(t, at + 1, end);
        if (d->kind == DECLARATION_USING || d->kind == DECLARATION_DIRECTIVE) add_name(o, d, at - 1);
    } while (at < end && !tokens_is(t, at, ";"));
    return at + 1;
}

static void note_names(struct outline *o, const struct declaration *d)
{
    if (declaration_is_member(d) || d->kind == DECLARATION_USING || d->kind == DECLARATION_DIRECTIVE) return;
    const bool is_users = !d->is_ours && !d->qualifier && d->kind != DECLARATION_NAMESPACE && !d->is_specialisation &&
                          !*declaration_scope(o->t->m, d);
    const uint8_t as = d->kind == DECLARATION_FUNCTION ? DECLARED_USERS_FUNCTION : DECLARED_USERS_OTHER;
    for (struct declared_name *n = d->names; n; n = n->next)
        n->spelling->declared |= DECLARED_ANYHOW | (is_users ? as : 0);
}

static void read_scope(struct outline *o, struct declaration *parent, uint32_t at, uint32_t end)
{
    struct tokens *t = o->t;
    if (++o->depth > DEPTH_MAX)
        ir_fail(t->m, "%s:%u: error: nested too deeply", t->all[at].file->path, t->all[at].line);
    while (at < end) {
        const bool is_access = tokens_is(t, at, "public private protected") && tokens_is(t, at + 1, ":");
        if (is_access || tokens_is(t, at, "; }")) {
            at += 1 + is_access;
            continue;
        }
        struct declaration *d = ir_allocate(t->m, 1, sizeof *d);
        *d = (struct declaration){.first = at, .parent = parent, .previous = o->last};
        d->is_ours = t->all[at].file->is_ours;
        o->last = d;
        d->end = read_declaration(o, d, at, end);
        if (d->end > t->count) d->end = t->count;
        if (!d->head_end) d->head_end = d->end;
        for (; at < d->end; at++)
            if (!t->all[at].owner) t->all[at].owner = d;
        note_names(o, d);
    }
    o->depth--;
}

struct declaration *declarations_read(struct tokens *t)
{
    struct outline o = {.t = t};
    read_scope(&o, NULL, 0, t->count);
    return o.last;
}
