// Keeping too much costs time or gives an error. Keeping too little could let another overload take a call, so a name
// keeps all of its declarations, in all scopes, but for those that can't be meant:
//
//   - host code, where it isn't called;
//   - overloads for types that aren't offered;
//   - ours, where the source defines the name itself.
#include "hip/user/compiler/excerpt.h"

#include <stdlib.h>
#include <string.h>

#include "hip/user/compiler/advice.h"

// Bits of a spelling's `mentions`.
enum { MENTIONED = 1, AS_MEMBER = 2, AS_CALLEE = 4, AS_QUALIFIED = 8 };
enum { BLANK_LINES_MAX = 8 };

void excerpt_open(struct excerpt *e, struct ir *m, const char *text, const char *file, const char *ours)
{
    struct tokens *t = &e->tokens;
    tokens_read(t, m, text, ours);
    const uint32_t all = t->count;
    while (t->count && !tokens_is(t, t->count - 1, EXCERPT_ARGUMENTS)) t->count--;
    if (!t->count) ir_fail(m, "%s: error: it ends within a macro's arguments", file);
    e->arguments = t->count--;
    e->file = file;
    e->last = declarations_read(t);
    t->count = all;
}

// ---- the kernel ----

bool excerpt_is_kernel(const struct declaration *d)
{
    return d->is_kernel && d->has_body && d->names && !d->is_specialisation && !declaration_is_member(d);
}

static const char *qualified_name(struct ir *m, const struct declaration *d)
{
    return ir_format(m, "%s%s%s%s", declaration_scope(m, d), d->qualifier ? d->qualifier->text : "",
                     d->qualifier ? "::" : "", d->names->spelling->text);
}

static bool are_overloads(struct ir *m, const struct declaration *a, const struct declaration *b)
{
    return a != b && excerpt_is_kernel(a) && a->names->spelling == b->names->spelling &&
           strcmp(qualified_name(m, a), qualified_name(m, b)) == 0;
}

static const char *name_with_line(struct excerpt *e, const struct declaration *d)
{
    return ir_format(e->tokens.m, "%s:%u", qualified_name(e->tokens.m, d), e->tokens.all[d->parameters].line);
}

const char *excerpt_name(struct excerpt *e, const struct declaration *kernel)
{
    for (const struct declaration *d = e->last; d; d = d->previous)
        if (are_overloads(e->tokens.m, d, kernel)) return name_with_line(e, kernel);
    return qualified_name(e->tokens.m, kernel);
}

// Outer namespaces may be left out, unless another kernel has just that name.
bool excerpt_is_named(struct excerpt *e, const struct declaration *kernel, const char *name)
{
    struct ir *m = e->tokens.m;
    const char *const spellings[] = {qualified_name(m, kernel), name_with_line(e, kernel)};
    if (!*name || strcmp(name, spellings[0]) == 0 || strcmp(name, spellings[1]) == 0) return true;
    for (const struct declaration *d = e->last; d; d = d->previous)
        if (excerpt_is_kernel(d) && strcmp(qualified_name(m, d), name) == 0) return false;
    for (int k = 0; k < 2; k++)
        for (const char *at = spellings[k]; (at = strstr(at, "::"));)
            if (strcmp(at += 2, name) == 0) return true;
    return false;
}

void excerpt_choose(struct excerpt *e, const char *name)
{
    struct ir *m = e->tokens.m;
    const char *all = "", *fitting = "";
    uint32_t count = 0;
    for (struct declaration *d = e->last; d; d = d->previous) {
        if (!excerpt_is_kernel(d)) continue;
        all = ir_format(m, "%s%s%s", excerpt_name(e, d), *all ? ", " : "", all);
        if (!excerpt_is_named(e, d, name)) continue;
        fitting = ir_format(m, "%s%s%s", excerpt_name(e, d), count++ ? ", " : "", fitting);
        e->kernel = d;
    }
    for (const struct declaration *d = e->last; d && !count; d = d->previous)
        if (d->is_kernel && d->names && declaration_is_member(d) && (!*name || strstr(name, d->names->spelling->text)))
            ir_fail(m, "%s:%u: error: a kernel in a class isn't offered: move it out of the class",
                    e->tokens.all[d->first].file->path, e->tokens.all[d->first].line);
    if (!*all) ir_fail(m, "%s has no kernel: a function that is __global__", e->file);
    if (!count) ir_fail(m, "%s has no kernel %s; it has: %s", e->file, name, all);
    if (count > 1) ir_fail(m, "%s has several kernels: choose one of %.200s with --name", e->file, fitting);
    if (e->arguments < e->tokens.count && !e->kernel->is_template)
        ir_fail(m, "kernel %s is no template: give --name %s", fitting, fitting);
}

// ---- what it reaches ----

static void mention(struct tokens *t, uint32_t at)
{
    const bool is_member = at && tokens_is(t, at - 1, ". ->") && !tokens_is(t, at - 2, ".");
    uint8_t *mentions = &t->all[at].spelling->mentions;
    *mentions |= is_member ? AS_MEMBER : MENTIONED;
    if (!is_member && (tokens_is(t, at + 1, "( <<<") || tokens_is(t, at - 1, "<") || tokens_is(t, at + 1, ">")))
        *mentions |= AS_CALLEE;
    if (!is_member && tokens_is(t, at + 1, "<") && tokens_is(t, tokens_skip(t, at + 1), "( <<<"))
        *mentions |= AS_CALLEE;
    if (at && tokens_is(t, at - 1, "::")) *mentions |= AS_QUALIFIED;
}

static void keep(struct tokens *t, struct declaration *d)
{
    if (!d || d->is_kept) return;
    d->is_kept = true;
    for (uint32_t at = d->first; at < d->end; at++) {
        const bool is_own_name = d->kind == DECLARATION_FUNCTION && at + 1 == d->parameters;
        if (t->all[at].owner == d && t->all[at].spelling->is_name && !is_own_name) mention(t, at);
    }
    keep(t, d->parent);
}

static bool has_name(const struct declaration *d, uint8_t mentions)
{
    for (const struct declared_name *n = d->names; n; n = n->next)
        if (n->spelling->mentions & mentions) return true;
    return false;
}

// Whether the parameters of a function have a type that no argument can have.
static bool takes_foreign_type(const struct tokens *t, const struct declaration *d)
{
    const uint32_t end = d->parameters ? tokens_skip(t, d->parameters) : d->head_end;
    for (uint32_t at = d->first; at < end; at++) {
        const struct spelling *s = t->all[at].spelling;
        if (!s->is_name || at + 1 == d->parameters) continue;
        uint32_t before = at - 1;
        while (before > d->first && before < at && tokens_is(t, before, "const volatile")) before--;
        const bool follows_type = at > d->first && !tokens_is(t, before, "const struct") &&
                                  (t->all[before].spelling->is_name || tokens_is(t, before, "* & >"));
        const bool is_parameter = follows_type && tokens_is(t, at + 1, ", ) = [ >");
        if (is_parameter) continue;
        if (d->is_ours ? s->declared & DECLARED_USERS_OTHER && at < d->parameters && tokens_is(t, at + 2, "(")
                       : !s->declared && advice_is_type(s->text))
            return true;
    }
    return false;
}

static bool is_ours_wanted(struct tokens *t, const struct declaration *d)
{
    const struct spelling *name = d->names ? d->names->spelling : NULL;
    if (declaration_is_member(d))
        return !tokens_is(t, d->first, "MYCEL_IN_HIP") || tokens_spelling(t, "__HIPCC__", 9)->is_defined;
    // An operator goes with the concept of its operands: template <mycel_vector V>.
    if (d->is_implicit) return t->all[d->first + 2].spelling->mentions;
    if (!name || !(name->mentions & MENTIONED)) return false;
    const uint8_t users = name->declared & (DECLARED_USERS_FUNCTION | DECLARED_USERS_OTHER);
    const struct spelling *scope = d->parent ? d->parent->names->spelling : NULL;
    if (scope) return scope->mentions && (!users || name->mentions & AS_QUALIFIED || strcmp(scope->text, "std") != 0);
    // Our functions are templates, so the user's win a tie.
    return !users || (users == DECLARED_USERS_FUNCTION && d->kind == DECLARATION_FUNCTION);
}

// A constructor without parameters that calls nothing. Without it, members would be unset.
static bool is_plain_constructor(const struct tokens *t, const struct declaration *d)
{
    for (uint32_t at = d->head_end; at < d->end; at++)
        if (tokens_is(t, at, "( new delete ::")) return false;
    return d->is_implicit && d->has_body && tokens_is(t, d->parameters + 1, ") void") &&
           !ir_among(d->names->spelling->text, "operator begin end get");
}

// CUDA has no operators for its vector types, so a source that defines one means that one, and not ours. It may lack
// __device__ because it asks for a macro of nvcc first.
static bool is_unmarked_cuda_operator(struct tokens *t, const struct declaration *d)
{
    const bool is_operator =
        d->kind == DECLARATION_FUNCTION && d->names && ir_among(d->names->spelling->text, "operator");
    if (!is_operator || d->is_marked || d->is_ours || declaration_is_member(d) || d->qualifier) return false;
    const bool has_vectors = tokens_spelling(t, "mycel_vector", strlen("mycel_vector"))->mentions;
    return has_vectors && !tokens_spelling(t, "__HIPCC__", strlen("__HIPCC__"))->is_defined;
}

bool excerpt_has_unmarked_operator(struct excerpt *e)
{
    const struct declaration *d = e->last;
    while (d && !(d->is_kept && is_unmarked_cuda_operator(&e->tokens, d))) d = d->previous;
    return d;
}

static bool is_function_wanted(struct excerpt *e, const struct declaration *d, enum excerpt_reach reach)
{
    const struct tokens *t = &e->tokens;
    const bool is_member = declaration_is_member(d);
    if (!d->names || (d->qualifier && !d->qualifier->mentions)) return false;
    const bool is_for_devices = d->is_marked || is_plain_constructor(t, d) || is_unmarked_cuda_operator(&e->tokens, d);
    if (reach == EXCERPT_DEVICE && !is_for_devices) return false;
    if (d->is_kernel && d->names->spelling == e->kernel->names->spelling) {
        // A declaration may have the defaults, and a specialisation may be the instance.
        for (const struct declaration *other = e->last; other && !d->has_body; other = other->previous)
            if (are_overloads(t->m, other, e->kernel)) return false;
        return !excerpt_is_kernel(d);
    }
    if (d->is_implicit) return true;
    if (is_member || d->qualifier) return has_name(d, MENTIONED | AS_MEMBER);
    return has_name(d, d->is_marked && !d->is_kernel ? MENTIONED : AS_CALLEE);
}

// An assertion about kept declarations guards the kernel.
static bool is_assertion_wanted(const struct tokens *t, const struct declaration *d)
{
    for (uint32_t at = d->first + 1; at < d->end; at++) {
        const struct spelling *s = t->all[at].spelling;
        if (s->is_name && !s->mentions && !ir_among(s->text, "sizeof alignof true false")) return false;
        if (ir_among(s->text, "::")) return false;
    }
    return true;
}

static bool is_wanted(struct excerpt *e, const struct declaration *d, enum excerpt_reach reach)
{
    struct tokens *t = &e->tokens;
    const bool is_member = declaration_is_member(d);
    if (is_member && !d->parent->is_kept) return false;
    if (d->kind == DECLARATION_NAMESPACE) return has_name(d, MENTIONED);
    if (d->is_ours) return is_ours_wanted(t, d) && !(d->kind == DECLARATION_FUNCTION && takes_foreign_type(t, d));
    if (d->kind == DECLARATION_FUNCTION) return is_function_wanted(e, d, reach) && !takes_foreign_type(t, d);
    if (is_member) return true;
    if (d->is_specialisation && takes_foreign_type(t, d)) return false;
    switch (d->kind) {
    case DECLARATION_VARIABLE:
        return d->is_marked && has_name(d, MENTIONED) && (!d->qualifier || d->qualifier->mentions);
    case DECLARATION_TYPE: return has_name(d, MENTIONED);
    case DECLARATION_USING:
        return has_name(d, MENTIONED) && (reach == EXCERPT_ALL || d->names->spelling->declared & DECLARED_ANYHOW);
    case DECLARATION_DIRECTIVE: return d->names && d->names->spelling->declared & DECLARED_NAMESPACE;
    case DECLARATION_ASSERTION: return is_assertion_wanted(t, d);
    default: return d->kind == DECLARATION_PRAGMA;
    }
}

const char *excerpt_keep(struct excerpt *e, enum excerpt_reach reach)
{
    struct tokens *t = &e->tokens;
    const char *hosts = "";
    for (uint32_t at = 0; at < t->count; at++) t->all[at].spelling->mentions = 0;
    for (struct declaration *d = e->last; d; d = d->previous) d->is_kept = false;
    for (uint32_t at = e->arguments; at < t->count; at++) mention(t, at);
    keep(t, e->kernel);
    for (bool grown = true; grown;) {
        grown = false;
        for (struct declaration *d = e->last; d; d = d->previous) {
            if (d->is_kept || !is_wanted(e, d, reach)) continue;
            keep(t, d);
            grown = true;
        }
    }
    for (const struct declaration *d = e->last; d; d = d->previous) {
        if (d->is_kept || d->is_marked || d->is_ours || d->kind > DECLARATION_FUNCTION) continue;
        for (const struct declared_name *n = d->names; n; n = n->next)
            if (n->spelling->mentions && !ir_among(n->spelling->text, hosts))
                hosts =
                    ir_format(t->m, "%s %s%s", hosts, n->spelling->text, d->kind == DECLARATION_FUNCTION ? "()" : "");
    }
    return hosts;
}

// ---- its text ----

static void write_place(const struct excerpt *e, const struct token *k, FILE *to)
{
    const char *base = strrchr(k->file->path, '/');
    if (k->file->is_ours)
        fprintf(to, "\n#line %u \"%s\"\n", k->line, base ? base + 1 : "mycel_");
    else
        fprintf(to, "\n#line %u %s\n", k->line, strcmp(k->file->path, e->file) == 0 ? "MYCEL_FILE" : k->file->quoted);
}

bool excerpt_is_dynamic(const struct tokens *t, uint32_t at)
{
    uint32_t first = at;
    if (!tokens_is(t, at, "__shared__")) return false;
    while (first && !tokens_is(t, first - 1, "; { }")) first--;
    for (; first < t->count && !tokens_is(t, first, "; { }"); first++)
        if (tokens_is(t, first, "extern")) return true;
    return false;
}

// No macro can make `extern __shared__` mean one thing and `__shared__` another on a CPU. So the former becomes
// `extern MYCEL_DYNAMIC float s[] asm("mycel_dynamic");`, which device/runtime.inc defines.
static void write_token(const struct tokens *t, uint32_t at, bool *is_dynamic, FILE *to)
{
    const bool begins = excerpt_is_dynamic(t, at);
    fputs(begins ? "MYCEL_DYNAMIC" : t->all[at].spelling->text, to);
    *is_dynamic = begins || (*is_dynamic && !tokens_is(t, at, ";"));
    if (*is_dynamic && tokens_is(t, at, "]") && !tokens_is(t, at + 1, "[")) fputs(" asm(\"mycel_dynamic\")", to);
}

const char *excerpt_instance(const struct excerpt *e)
{
    const struct tokens *t = &e->tokens;
    const char *arguments = e->arguments < t->count ? tokens_text(t, e->arguments, t->count) : "<>";
    return ir_format(t->m, "::%s%s", qualified_name(t->m, e->kernel), e->kernel->is_template ? arguments : "");
}

void excerpt_write(struct excerpt *e, FILE *to)
{
    const struct tokens *t = &e->tokens;
    const struct token *before = NULL;
    bool is_dynamic = false;
    for (uint32_t at = 0; at + 1 < e->arguments; at++) {
        const struct token *k = &t->all[at];
        const char *text = k->spelling->text;
        const bool is_stray_hint = *text == '#' && strstr(text, "unroll") && !tokens_is(t, at + 1, "for while do");
        if (!k->owner || !k->owner->is_kept || is_stray_hint) continue;
        const bool needs_own_line = *text == '#' || (before && *before->spelling->text == '#');
        if (!before || before->file != k->file || k->line - before->line > BLANK_LINES_MAX ||
            (needs_own_line && k->line == before->line) || strchr(before->spelling->text, '\n'))
            write_place(e, k, to);
        else
            for (uint32_t line = before->line; line < k->line; line++) fputc('\n', to);
        const bool is_behind_gap = before && before + 1 != k && !k->spaces && before->line == k->line;
        fprintf(to, "%*s", (int)k->spaces + is_behind_gap, "");
        write_token(t, at, &is_dynamic, to);
        before = k;
    }
    fprintf(to, "\n#define MYCEL_KERNEL %s", excerpt_instance(e));
    write_place(e, &t->all[e->kernel->parameters], to);
}
