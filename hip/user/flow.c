#include "hip/user/flow.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

// What %17 or %.lcssa names.
struct name {
    const char *text;
    struct flow_instruction *value;
    struct flow_block *block;
};

struct reading {
    struct flow *f;
    struct ir *m;
    struct name *names;   // a hash table with twice the room
    uint32_t name_count;  // at most
};

// Promises of the optimiser about one thread. Idle lanes break them, so they are dropped.
static const char promises[] = "nsw nuw nusw exact disjoint nneg samesign inbounds volatile nnan ninf";

bool flow_is(const struct flow_instruction *i, const char *ops)
{
    return ir_among(i->op, ops);
}

bool flow_calls(const struct flow_instruction *i, const char *function)
{
    return flow_is(i, "call") && strcmp(i->detail, function) == 0;
}

bool flow_is_ballot(const struct flow_instruction *i)
{
    return flow_calls(i, "@mycel_shuffle") && strcmp(i->operands[1].text, "32") == 0;
}

bool flow_in_loop(const struct flow_block *b, const struct flow_block *head)
{
    return b->place >= head->place && b->place <= head->last;
}

bool flow_constant(const struct flow_operand *o, int64_t *value)
{
    char *end;
    errno = 0;
    *value = strtoll(o->text, &end, 10);
    return *o->type == 'i' && end != o->text && !*end && !errno;
}

// ---- instructions ----

// `text` begins with a name, without its %.
static struct name *named(const struct reading *r, const char *text)
{
    const size_t size = ir_span(text, " ,:");
    uint32_t hash = 0;
    for (size_t k = 0; k < size; k++) hash = (hash + (uint8_t)text[k]) * 2654435761u;
    for (uint32_t k = 0; k < 2 * r->name_count; k++) {
        struct name *n = &r->names[(hash / 2 + k) % (2 * r->name_count)];
        if (!n->text) n->text = ir_format(r->m, "%.*s", (int)size, text);
        if (strncmp(n->text, text, size) == 0 && !n->text[size]) return n;
    }
    ir_fail(r->m, "the name %.40s", text);
}

static const char *scalar_type(const struct reading *r, const char *type)
{
    if (!ir_among(type, "void float double ptr") && (*type != 'i' || type[1 + strspn(type + 1, "0123456789")]))
        ir_fail(r->m, "a value of the type %.60s", type);
    return type;
}

// "TYPE attributes VALUE", or without a type if that is given. Values are linked when all are read.
static void add_operand(const struct reading *r, struct flow_instruction *i, const char *type, const char *text)
{
    if (!type) type = ir_word(r->m, &text);
    for (const char *rest = text; *text >= 'a' && *text <= 'z'; text = rest) {
        const char *word = ir_word(r->m, &rest);
        if (!*rest || *rest == '(' || strcmp(word, "getelementptr") == 0) break;
        if (strcmp(word, "align") == 0) (void)ir_word(r->m, &rest);
    }
    i->operands[i->count++] = (struct flow_operand){.type = scalar_type(r, type), .text = text};
}

static void read_call(const struct reading *r, struct flow_instruction *i, const char *rest)
{
    char **arguments;
    i->convention = strstr(rest, "fastcc ") ? "fastcc " : "";
    while (*rest && *rest != '@' && *rest != '%') i->type = ir_word(r->m, &rest);
    if (*rest != '@') ir_fail(r->m, "a call through a pointer");
    i->detail = ir_name(r->m, rest);
    const uint32_t count = ir_split(r->m, rest + strlen(i->detail) + 1, &arguments);
    i->operands = ir_allocate(r->m, count, sizeof *i->operands);
    for (uint32_t k = 0; k < count; k++) add_operand(r, i, NULL, arguments[k]);
}

static void read_phi(const struct reading *r, struct flow_instruction *i, char **items, uint32_t count)
{
    const char *first = items[0];
    i->type = ir_word(r->m, &first);
    for (uint32_t k = 0; k < count; k++) {
        char **pair;
        if (ir_split(r->m, (k ? items[k] : first) + 1, &pair) != 2) ir_fail(r->m, "this phi");
        add_operand(r, i, i->type, pair[0]);
        i->operands[k].source = named(r, pair[1] + 1)->block;
    }
}

static void read_operands(const struct reading *r, struct flow_instruction *i, char **items, uint32_t count)
{
    const char *first = items[0], *to = strstr(first, " to ");
    if (flow_is(i, "phi")) {
        read_phi(r, i, items, count);
    } else if (flow_is(i, "alloca getelementptr load")) {
        i->detail = first;
        i->type = flow_is(i, "load") ? first : "ptr";
        for (uint32_t k = 1; k < count; k++) add_operand(r, i, NULL, items[k]);
    } else if (flow_is(i, "zext sext trunc bitcast sitofp uitofp fptosi fptoui fpext fptrunc ptrtoint inttoptr") &&
               to) {
        for (const char *later; (later = strstr(to + 1, " to "));) to = later;
        add_operand(r, i, NULL, ir_format(r->m, "%.*s", (int)(to - first), first));
        i->type = to + strlen(" to ");
    } else if (flow_is(i, "select store freeze fneg")) {
        for (uint32_t k = 0; k < count; k++) add_operand(r, i, NULL, items[k]);
        if (!flow_is(i, "store")) i->type = i->operands[count - 1].type;
    } else if (flow_is(i, "atomicrmw") && count == 2) {
        const char *value = items[1], *type = ir_word(r->m, &value);
        i->detail = ir_word(r->m, &first);
        add_operand(r, i, NULL, first);
        add_operand(r, i, type, ir_word(r->m, &value));
    } else if (flow_is(i, "add sub mul udiv sdiv urem srem shl lshr ashr and or xor fadd fsub fmul fdiv icmp fcmp")) {
        if (flow_is(i, "icmp fcmp")) i->detail = ir_word(r->m, &first);
        add_operand(r, i, NULL, first);
        add_operand(r, i, i->operands[0].type, items[count - 1]);
        i->type = flow_is(i, "icmp fcmp") ? "i1" : i->operands[0].type;
    } else {
        ir_fail(r->m, "the instruction %.40s", i->op);
    }
}

static void add_edge(const struct reading *r, struct flow_block *b, const char *label, const char *value)
{
    label = strstr(label, "label %");
    struct flow_block *to = label ? named(r, label + strlen("label %"))->block : NULL;
    if (!to) ir_fail(r->m, "this branch");
    b->cases[b->after_count] = value;
    b->after[b->after_count++] = to;
    to->before_count++;
}

// Steps `line` over a switch's cases.
static void read_branch(const struct reading *r, struct flow_instruction *i, char **items, uint32_t count,
                        uint32_t *line)
{
    struct flow_block *b = i->block;
    uint32_t cases = 0;
    while (flow_is(i, "switch") && !ir_starts(r->m->lines[*line + 1 + cases], "  ]")) cases++;
    b->after = ir_allocate(r->m, cases + 2, sizeof(struct flow_block *));
    b->cases = ir_allocate(r->m, cases + 2, sizeof *b->cases);
    if (flow_is(i, "ret unreachable")) return;
    if (count > 1) add_operand(r, i, NULL, items[0]);
    add_edge(r, b, items[count - 1], NULL);
    if (count == 3) add_edge(r, b, items[1], "true");
    while (cases--) {
        const char *text = r->m->lines[++*line];
        text += strspn(text, " ");
        (void)ir_word(r->m, &text);
        const char *value = ir_word(r->m, &text);
        add_edge(r, b, text, value);
    }
    *line += flow_is(i, "switch");
}

static void read_instruction(const struct reading *r, struct flow_block *b, uint32_t *line)
{
    const char *rest = r->m->lines[*line] + 2;
    struct flow_instruction *i = &r->f->code[r->f->code_size++];
    char **items;
    *i = (struct flow_instruction){.type = "void", .block = b};
    b->size++;
    if (*rest == '%') {
        named(r, rest + 1)->value = i;
        rest = strchr(rest, '=') + 2;
    }
    i->op = ir_word(r->m, &rest);
    if (flow_is(i, "tail notail")) i->op = ir_word(r->m, &rest);
    for (const char *next = rest, *word; ir_among(word = ir_word(r->m, &next), promises); rest = next)
        if (strcmp(word, "disjoint") == 0) i->op = "add";
    uint32_t count = ir_split(r->m, rest, &items);
    while (count && (items[count - 1][0] == '!' || ir_starts(items[count - 1], "align "))) count--;
    i->operands = ir_allocate(r->m, count + 1, sizeof *i->operands);
    if (flow_is(i, "br switch ret unreachable"))
        read_branch(r, i, items, count, line);
    else if (flow_is(i, "call"))
        read_call(r, i, rest);
    else if (count)
        read_operands(r, i, items, count);
    (void)scalar_type(r, i->type);
}

static bool is_label(const char *line)
{
    return *line && *line != ' ' && *line != ';';
}

// Returns the entry.
static struct flow_block *read_blocks(struct reading *r)
{
    struct flow *f = r->f;
    struct flow_block *blocks = ir_allocate(r->m, r->name_count, sizeof *blocks), *b = blocks;
    const bool entry_has_label = is_label(r->m->lines[f->first_line + 1]);
    const uint32_t first = f->first_line + 1 + entry_has_label;
    named(r, entry_has_label ? r->m->lines[first - 1] : "0")->block = blocks;
    f->block_count = 1;
    for (uint32_t line = first; line < f->last_line; line++)
        if (is_label(r->m->lines[line])) named(r, r->m->lines[line])->block = &blocks[f->block_count++];
    b->code = f->code;
    for (uint32_t line = first; line < f->last_line; line++) {
        const char *text = r->m->lines[line];
        if (is_label(text)) (++b)->code = f->code + f->code_size;
        if (*text == ' ' && !strstr(text, "@llvm.lifetime.") && !strstr(text, "@llvm.assume") &&
            !strstr(text, "@llvm.experimental.noalias") && !strstr(text, " asm sideeffect \"\","))  // marks.h
            read_instruction(r, b, &line);
    }
    for (struct flow_instruction *i = f->code; i < f->code + f->code_size; i++) {
        for (struct flow_operand *o = i->operands; o < i->operands + i->count; o++) {
            if (*o->text != '%') continue;
            o->made = named(r, o->text + 1)->value;
            if (!o->made || strcmp(o->made->type, "void") == 0) ir_fail(r->m, "an atomic's old value");
        }
    }
    for (b = blocks; b < blocks + f->block_count; b++) {
        b->before = ir_allocate(r->m, b->before_count, sizeof(struct flow_block *));
        b->before_count = 0;
    }
    for (b = blocks; b < blocks + f->block_count; b++)
        for (uint32_t k = 0; k < b->after_count; k++) b->after[k]->before[b->after[k]->before_count++] = b;
    return blocks;
}

// ---- order, dominators and loops ----

// Reverse postorder, filled from its end.
static void order_from(struct flow *f, struct flow_block *b, uint32_t *left)
{
    b->mark = f->mark;
    for (uint32_t k = 0; k < b->after_count; k++)
        if (b->after[k]->mark != f->mark) order_from(f, b->after[k], left);
    b->place = --*left;
    f->order[b->place] = b;
}

static struct flow_block *common_dominator(struct flow_block *a, struct flow_block *b)
{
    while (a != b) {
        if (a->place > b->place)
            a = a->dominator;
        else
            b = b->dominator;
    }
    return a;
}

static void mark_loop(struct flow_block *b, struct flow_block *head)
{
    if (b->loop == head) return;
    b->loop = head;
    for (uint32_t k = 0; k < b->before_count; k++) mark_loop(b->before[k], head);
}

// Outer loops come first, so the innermost one marks a block last.
static void find_loops(struct flow *f)
{
    for (uint32_t at = 1; at < f->block_count; at++) {
        struct flow_block *b = f->order[at];
        for (uint32_t k = 0; k < b->before_count; k++)
            if (b->before[k]->place < at)
                b->dominator = b->dominator ? common_dominator(b->dominator, b->before[k]) : b->before[k];
    }
    for (uint32_t at = 1; at < f->block_count; at++) {
        struct flow_block *head = f->order[at];
        for (uint32_t k = 0; k < head->before_count; k++) {
            if (head->before[k]->place < at) continue;
            if (common_dominator(head, head->before[k]) != head) ir_fail(f->m, "a loop with two entries");
            if (head->loop != head) head->outer = head->loop;
            head->loop = head;
            mark_loop(head->before[k], head);
        }
    }
}

static void place_loop(struct flow *f, struct flow_block *head, struct flow_block *const *sorted, uint32_t *placed)
{
    for (uint32_t at = head ? head->place : 0; at < f->block_count; at++) {
        struct flow_block *b = sorted[at];
        if (b->loop == head)
            f->order[(*placed)++] = b;
        else if (b->loop == b && b->outer == head)
            place_loop(f, b, sorted, placed);
    }
    if (head) head->last = *placed - 1;
}

void flow_read(struct flow *f, struct ir *m, const char *name)
{
    enum { LINES_MAX = 50000 };  // beyond that, vector code takes minutes to compile
    const int line = ir_function(m, "define ", name);
    if (line < 0) ir_fail(m, "a module without %s", name);
    *f = (struct flow){.m = m, .first_line = (uint32_t)line, .last_line = (uint32_t)line, .mark = 1};
    while (f->last_line + 1 < m->count && m->lines[f->last_line][0] != '}') f->last_line++;
    struct reading r = {.f = f, .m = m, .name_count = f->last_line - f->first_line + 1};
    if (r.name_count > LINES_MAX) ir_fail(m, "more than %d instructions", LINES_MAX);
    r.names = ir_allocate(m, 2 * (size_t)r.name_count, sizeof *r.names);
    f->code = ir_allocate(m, r.name_count, sizeof *f->code);
    struct flow_block *entry = read_blocks(&r);
    uint32_t left = f->block_count, placed = 0;
    f->order = ir_allocate(m, left, sizeof(struct flow_block *));
    order_from(f, entry, &left);
    if (left) ir_fail(m, "a block that nothing leads to");
    find_loops(f);
    struct flow_block **sorted = f->order;
    f->order = ir_allocate(m, f->block_count, sizeof(struct flow_block *));
    place_loop(f, NULL, sorted, &placed);
    for (uint32_t at = 0; at < f->block_count; at++) f->order[at]->place = at;
}
