// Execution of statements, and the main function that renders a template.
#include <stdlib.h>
#include <string.h>

#include "llm/model/files/error_text.h"
#include "llm/model/jinja/jinja.h"
#include "llm/model/jinja/run.h"
#include "core/utf8.h"

enum {
    MEMORY = 64 << 20,   // of a run ..
    MEMORY_A_BYTE = 64,  // .. and for each byte that it is given
    STEPS = 20 << 20,    // about a second
    STEPS_A_BYTE = 64,
    MEMORY_GIVEN = 16 << 20,  // bytes that count at most
};

struct jinja {
    uint8_t *text;  // the source; names and data are views of it
    struct arena arena;
    const struct node *first;
    bool marks_answers;
};

// ---- targets ----

static void assign(struct run *r, struct scope *s, const struct node *target, const struct value *value)
{
    if (r->err) return;
    if (target->kind == NODE_NAME) {
        scope_set(r, s, target->name, *value);
    } else if (target->kind == NODE_SPACE_NAME) {
        const struct node name = {.kind = NODE_NAME, .name = target->name, .line = target->line};
        const struct value space = eval(r, s, &name);
        if (space.kind == VALUE_SPACE)
            scope_set(r, (struct scope *)space.space, value_slice(&target->value), *value);
        else
            run_fail(r, CORE_ERR_UNSUPPORTED, "only attributes of a namespace can be assigned");
    } else if (r->depth < DEPTH_MAX) {
        const struct value list = list_of(r, value);
        size_t at = 0;
        r->depth++;
        for (const struct node *n = target->list; n; n = n->next, at++)
            if (at < list.size) assign(r, s, n, &list.items[at]);
        r->depth--;
        if (at != list.size)
            run_fail(r, CORE_ERR_UNSUPPORTED, "cannot unpack: %zu names for %zu values", at, list.size);
    }
}

// ---- statements ----

struct value run_captured(struct run *r, struct scope *up, const struct node *list)
{
    struct scope *s = run_alloc(r, 1, sizeof *s);
    struct out out = {.run = r};
    if (!s) return value_none();
    s->up = up;
    run_body(r, s, list, &out);
    return out_value(&out);
}

// The items for which a loop's condition holds.
static struct value chosen(struct run *r, struct scope *up, const struct node *n, const struct value *over)
{
    struct value *items = run_alloc(r, over->size + 1, sizeof *items);
    size_t count = 0;
    for (size_t i = 0; i < over->size && items && !r->err; i++) {
        struct scope *s = run_alloc(r, 1, sizeof *s);
        if (!s) break;
        s->up = up;
        assign(r, s, n->second, &over->items[i]);
        const struct value holds = eval(r, s, n->fourth);
        if (value_true(&holds)) items[count++] = over->items[i];
    }
    return value_list(items, count);
}

static uint32_t loops_around(const struct scope *s)
{
    for (; s; s = s->up)
        for (const struct variable *v = s->first; v; v = v->next)
            if (v->value.kind == VALUE_LOOP) return v->value.loop->depth + 1;
    return 0;
}

// Nobody sees a turn's variables any more: the next ones take their room. Some templates have loops within loops over
// all messages.
static struct scope *end_turn(struct run *r, struct scope *s)
{
    while (s->first) {
        struct variable *v = s->first;
        s->first = v->next;
        v->next = r->spare;
        r->spare = v;
    }
    return s;
}

static void run_for(struct run *r, struct scope *up, const struct node *n, struct out *out)
{
    const struct value of = eval(r, up, n->first);
    struct loop *l = run_alloc(r, 1, sizeof *l);
    if (r->err) return;
    *l = (struct loop){.over = list_of(r, &of), .depth = loops_around(up)};
    if (n->fourth) l->over = chosen(r, up, n, &l->over);
    const struct value loop = {.kind = VALUE_LOOP, .loop = l};
    struct scope *s = NULL;
    for (l->at = 0; l->at < l->over.size && !r->err && r->leaving != LEAVES_LOOP; l->at++) {
        const uint64_t closures = r->closures;
        if (!s) s = run_alloc(r, 1, sizeof *s);
        if (!s) return;
        *s = (struct scope){.up = up};
        r->leaving = GOES_ON;
        scope_set(r, s, (struct slice){(const uint8_t *)"loop", 4}, loop);
        assign(r, s, n->second, &l->over.items[l->at]);
        run_body(r, s, n->list, out);
        s = closures == r->closures ? end_turn(r, s) : NULL;
    }
    r->leaving = GOES_ON;
    if (l->over.size == 0 && n->third) run_body(r, up, n->third, out);
}

static void define(struct run *r, struct scope *s, const struct node *n, struct slice name, struct value *out)
{
    struct closure *c = run_alloc(r, 1, sizeof *c);
    r->closures++;
    if (!c) return;
    *c = (struct closure){n, s};
    *out = (struct value){.kind = VALUE_MACRO, .macro = c};
    if (name.size) scope_set(r, s, name, *out);
}

// {% call f(x) %}: the macro gets the body as `caller`.
static struct value run_call(struct run *r, struct scope *s, const struct node *n)
{
    struct variable caller = {.name = {(const uint8_t *)"caller", 6}};
    const struct value what = eval(r, s, n->first->first);
    struct arguments a = {0};
    size_t count = 0;
    define(r, s, n, (struct slice){0}, &caller.value);
    for (const struct node *i = n->first->list; i; i = i->next) count++;
    a.items = run_alloc(r, count + 1, sizeof *a.items);
    for (const struct node *i = n->first->list; i && a.items; i = i->next)
        if (i->kind != NODE_ARGUMENT) a.items[a.count++] = eval(r, s, i);
    a.named = &caller;
    r->line = n->line;
    return r->err ? value_none() : call_value(r, &what, &a);
}

static void run_with(struct run *r, struct scope *up, const struct node *n, struct out *out)
{
    struct scope *s = run_alloc(r, 1, sizeof *s);
    if (!s) return;
    s->up = up;
    for (const struct node *i = n->second; i && !r->err; i = i->next) scope_set(r, s, i->name, eval(r, up, i->first));
    run_body(r, s, n->list, out);
}

static void run_generation(struct run *r, struct scope *s, const struct node *n, struct out *out)
{
    const struct value said = run_captured(r, s, n->list);
    const size_t from = out->size;
    out_text(out, &said);
    for (size_t i = from; i < out->size; i++) out->marks[i] |= JINJA_ANSWER;
}

static void run_one(struct run *r, struct scope *s, const struct node *n, struct out *out)
{
    struct value v;
    switch (n->kind) {
    case NODE_DATA: out_text(out, &n->value); break;
    case NODE_PRINT:
        v = eval(r, s, n->first);
        if (!r->err) out_str(out, &v);
        break;
    case NODE_IF:
        v = eval(r, s, n->first);
        run_body(r, s, value_true(&v) ? n->list : n->third, out);
        break;
    case NODE_FOR: run_for(r, s, n, out); break;
    case NODE_SET:
        v = eval(r, s, n->first);
        assign(r, s, n->second, &v);
        break;
    case NODE_SET_BLOCK:
        v = run_captured(r, s, n->list);
        v = eval_filters(r, s, n->first, &v);
        assign(r, s, n->second, &v);
        break;
    case NODE_MACRO: define(r, s, n, n->name, &v); break;
    case NODE_CALL_BLOCK:
        v = run_call(r, s, n);
        out_str(out, &v);
        break;
    case NODE_FILTER_BLOCK:
        v = run_captured(r, s, n->list);
        v = eval_filters(r, s, n->first, &v);
        out_str(out, &v);
        break;
    case NODE_WITH: run_with(r, s, n, out); break;
    case NODE_GENERATION: run_generation(r, s, n, out); break;
    case NODE_BREAK: r->leaving = LEAVES_LOOP; break;
    default: r->leaving = LEAVES_TURN;
    }
}

void run_body(struct run *r, struct scope *s, const struct node *list, struct out *out)
{
    if (r->depth >= DEPTH_MAX) {
        run_fail(r, CORE_ERR_LIMIT, "recursion or nesting is too deep");
        return;
    }
    r->depth++;
    for (; list && r->leaving == GOES_ON && run_step(r, 1); list = list->next) {
        r->line = list->line;
        run_one(r, s, list, out);
    }
    r->depth--;
}

// ---- programs ----

// As jinja2 takes a source: '\n' ends each line but the last.
static size_t normal(struct slice source, uint8_t *text)
{
    size_t size = 0;
    for (size_t i = 0; i < source.size; i++) {
        const bool returns = source.data[i] == '\r';
        text[size++] = returns ? '\n' : source.data[i];
        i += returns && i + 1 < source.size && source.data[i + 1] == '\n';
    }
    return size - (size > 0 && text[size - 1] == '\n');
}

static enum core_err parse(struct jinja *j, size_t size, char *why)
{
    struct lexed tokens;
    enum core_err err = lex(&tokens, (struct slice){j->text, size}, why);
    if (err) return err;
    // A token gives at most three nodes, or a text that isn't longer.
    err = arena_open(&j->arena, (tokens.count * 3 + 64) * (sizeof(struct node) + 16) + 2 * size);
    struct parser p = {.arena = &j->arena, .token = tokens.tokens, .why = why};
    if (!err) j->first = parse_template(&p);
    free(tokens.tokens);
    j->marks_answers = p.marks_answers;
    return err ? err : p.err;
}

enum core_err jinja_open(struct jinja **out, struct slice source, char *why)
{
    *out = NULL;
    if (source.size > JINJA_SOURCE_MAX)
        return error_text_say(why, CORE_ERR_TOO_LARGE, "its chat template has more than %d bytes", JINJA_SOURCE_MAX);
    if (source.size && utf8_good(source) != source.size)
        return error_text_say(why, CORE_ERR_MALFORMED, "its chat template isn't UTF-8 text");
    struct jinja *j = calloc(1, sizeof *j);
    if (j) j->text = malloc(source.size + 1);
    const enum core_err err = j && j->text ? parse(j, normal(source, j->text), why) : CORE_ERR_NO_MEMORY;
    if (err)
        jinja_close(j);
    else
        *out = j;
    return err;
}

void jinja_close(struct jinja *j)
{
    if (!j) return;
    arena_close(&j->arena);
    free(j->text);
    free(j);
}

bool jinja_marks_answers(const struct jinja *j)
{
    return j->marks_answers;
}

// ---- runs ----

static size_t size_of(const json_t *json, int depth)
{
    size_t size = 16, i;
    const char *key;
    json_t *item;
    if (json_is_string(json)) size += json_string_length(json);
    if (depth >= DEPTH_MAX) return size;
    json_array_foreach(json, i, item) size += size_of(item, depth + 1);
    json_object_foreach((json_t *)json, key, item) size += strlen(key) + size_of(item, depth + 1);
    return size;
}

static void give(struct run *r, struct scope *globals, const json_t *object, uint8_t mark)
{
    const char *key;
    json_t *item;
    json_object_foreach((json_t *)object, key, item)
        scope_set(r, globals, (struct slice){(const uint8_t *)key, strlen(key)}, value_of_json(r, item, mark));
}

static enum core_err take_text(const struct out *o, struct jinja_text *out)
{
    out->text = malloc(o->size + 1);
    out->marks = malloc(o->size + 1);
    if (!out->text || !out->marks) {
        jinja_text_free(out);
        return CORE_ERR_NO_MEMORY;
    }
    out->size = o->size;
    if (o->size) memcpy(out->text, o->text, o->size);
    if (o->size) memcpy(out->marks, o->marks, o->size);
    return CORE_ERR_OK;
}

enum core_err jinja_run(const struct jinja *j, const struct jinja_values *values, struct jinja_text *out, char *why)
{
    const size_t given = size_of(values->given, 0);
    struct arena arena;
    struct scope globals = {0}, top = {.up = &globals};
    struct run r = {.arena = &arena,
                    .steps = STEPS + STEPS_A_BYTE * given,
                    .why = why,
                    .now_s = values->now_s,
                    .keeps_day = values->keeps_day};
    struct out text = {.run = &r};
    *out = (struct jinja_text){0};
    if (arena_open(&arena, MEMORY + (given < MEMORY_GIVEN ? given : MEMORY_GIVEN) * MEMORY_A_BYTE))
        return CORE_ERR_NO_MEMORY;
    give(&r, &globals, values->own, 0);
    give(&r, &globals, values->given, JINJA_GIVEN);
    run_body(&r, &top, j->first, &text);
    if (!r.err) r.err = take_text(&text, out);
    arena_close(&arena);
    return r.err;
}

void jinja_text_free(struct jinja_text *t)
{
    free(t->text);
    free(t->marks);
    *t = (struct jinja_text){0};
}
