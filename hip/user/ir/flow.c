#include "hip/user/ir/flow.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "hip/user/ir/module.h"

// What %17 or %.lcssa names.
struct name {
    const char *text;
    struct flow_instruction *value;
    struct flow_block *block;
};

struct reading {
    struct flow *f;
    struct ir *m;
    struct name *names;               // a hash table with twice the room
    uint32_t name_count;              // at most
    struct flow_block *blocks;        // LLVM's own in their order, and then those that are split off
    const struct flow_block *coarse;  // the same of an earlier reading, if this one is for the vectoriser; or NULL
};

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

const char *flow_global(struct ir *m, const struct flow_operand *address)
{
    const char *at = address->made ? NULL : ir_next_name(address->text, '@');
    return at ? ir_name(m, at) : NULL;
}

bool flow_reads_launch(struct ir *m, const struct flow_instruction *i)
{
    const char *name = flow_is(i, "load") ? flow_global(m, i->operands) : NULL;
    return name && module_is_launch_state(m, name);
}

bool flow_is_cheap(struct ir *m, const struct flow_instruction *i)
{
    int64_t divisor;
    if (flow_is(i, "udiv urem")) return flow_constant(&i->operands[1], &divisor);
    return flow_is(i, "add sub mul shl lshr ashr and or xor zext sext trunc getelementptr inttoptr icmp select") ||
           flow_calls(i, "@mycel_thread") || flow_reads_launch(m, i);
}

// a && b is `select a, b, false`, and a || b is `select a, true, b`.
const struct flow_operand *flow_second_of_joint(const struct flow_instruction *i, bool wanted)
{
    if (flow_is(i, wanted ? "and" : "or")) return &i->operands[1];
    const bool is_joint = flow_is(i, "select") && strcmp(i->operands[1 + wanted].text, wanted ? "false" : "true") == 0;
    return is_joint ? &i->operands[2 - wanted] : NULL;
}

bool flow_in_loop(const struct flow_block *b, const struct flow_block *head)
{
    return b->place >= head->place && b->place <= head->last;
}

bool flow_carries_float(const struct flow_block *head)
{
    for (const struct flow_instruction *i = head->code; flow_is(i, "phi"); i++)
        if (ir_among(i->type, "float double")) return true;
    return false;
}

const struct flow_operand *flow_base(const struct flow_operand *address)
{
    while (address->made && flow_is(address->made, "getelementptr")) address = address->made->operands;
    return address;
}

bool flow_constant(const struct flow_operand *o, int64_t *value)
{
    char *end;
    errno = 0;
    *value = strtoll(o->text, &end, 10);
    return *o->type == 'i' && end != o->text && !*end && !errno;
}

// ---- instructions ----

static struct name *named(const struct reading *r, const char *text)
{
    uint32_t hash = 0;
    for (size_t k = 0; text[k]; k++) hash = (hash + (uint8_t)text[k]) * 2654435761u;
    for (uint32_t k = 0; k < 2 * r->name_count; k++) {
        struct name *n = &r->names[(hash / 2 + k) % (2 * r->name_count)];
        if (!n->text) n->text = text;
        if (strcmp(n->text, text) == 0) return n;
    }
    ir_fail(r->m, "the name %.40s", text);
}

static struct flow_block *block_named(const struct reading *r, const char *label)
{
    struct flow_block *b = named(r, label)->block;
    if (!b) ir_fail(r->m, "the label %.40s", label);
    return b;
}

// The flags are promises of the optimiser about one thread. Idle lanes break them, so the vectoriser drops them.
static void add_instruction(const struct reading *r, struct flow_block *b, const struct ir_instruction *from)
{
    struct flow_instruction *i = &r->f->code[r->f->code_size++];
    *i = (struct flow_instruction){.op = ir_among("disjoint", from->flags) ? "add" : from->op,
                                   .type = ir_among(from->op, "atomicrmw") ? "void" : from->type,
                                   .flags = from->flags,
                                   .detail = from->detail,
                                   .convention = ir_among("fastcc", from->flags) ? "fastcc " : "",
                                   .operands = ir_allocate(r->m, from->count + 1, sizeof *i->operands),
                                   .count = from->count,
                                   .block = b};
    b->size++;
    if (*from->name) named(r, from->name)->value = i;
    for (uint32_t k = 0; k < i->count; k++) {
        const struct ir_operand *o = &from->operands[k];
        i->operands[k] = (struct flow_operand){o->type, o->text, NULL, o->label ? block_named(r, o->label) : NULL};
    }
    if (!from->target_count) return;
    b->after = ir_allocate(r->m, from->target_count, sizeof(struct flow_block *));
    b->cases = ir_allocate(r->m, from->target_count, sizeof *b->cases);
    for (const struct ir_operand *to = from->targets; to < from->targets + from->target_count; to++) {
        b->cases[b->after_count] = to->text;
        (b->after[b->after_count++] = block_named(r, to->label))->before_count++;
    }
}

// Hints for the optimiser, and the empty assembly of marks.h.
static bool has_no_effect(const struct ir_instruction *i)
{
    return ir_starts(i->detail, "@llvm.lifetime.") || ir_starts(i->detail, "@llvm.experimental.noalias") ||
           ir_among(i->detail, "@llvm.assume") || (ir_among(i->detail, "asm") && !i->count && !*i->name);
}

// Ends a block here. Returns the new block for the rest.
static struct flow_block *split_block(const struct reading *r, struct flow_block *b)
{
    const struct ir_instruction branch = {.op = "br", .name = "", .type = "void", .flags = "", .detail = ""};
    struct flow_block *rest = &r->blocks[r->f->block_count++];
    add_instruction(r, b, &branch);
    b->is_split = true;
    b->after = ir_allocate(r->m, 1, sizeof(struct flow_block *));
    b->after[b->after_count++] = rest;
    *rest = (struct flow_block){.code = r->f->code + r->f->code_size, .before_count = 1};
    return rest;
}

// The rule of flow_read_for_lanes. A block with phis is one of LLVM's own.
static bool ends_in_front(const struct reading *r, const struct flow_block *b, const struct ir_instruction *next)
{
    if (!r->coarse || !b->size || ir_among(next->op, "phi")) return false;
    if (ir_among(next->detail, "@mycel_barrier")) return true;
    if (ir_among(next->op, FLOW_DIVISIONS)) return !flow_is(b->code, FLOW_DIVISIONS);
    return flow_is(&b->code[b->size - 1], "phi") && r->coarse[b - r->blocks].loop_has_barrier;
}

static void read_instructions(const struct reading *r, const struct ir_instruction *lines, uint32_t count)
{
    struct flow_block *b = r->blocks;
    b->code = r->f->code;
    for (const struct ir_instruction *i = lines; i < lines + count; i++) {
        if (ir_among(i->op, "label")) {
            b = block_named(r, i->name);
            b->code = r->f->code + r->f->code_size;
        } else if (*i->op && !has_no_effect(i)) {
            if (ends_in_front(r, b, i)) b = split_block(r, b);
            add_instruction(r, b, i);
            b->code[b->size - 1].line = r->f->first_line + 1 + (uint32_t)(i - lines);
            b->has_barrier = ir_among(i->detail, "@mycel_barrier");
            if (b->has_barrier) b = split_block(r, b);
        }
    }
}

// Returns the entry.
static struct flow_block *read_blocks(struct reading *r)
{
    struct flow *f = r->f;
    struct flow_block *blocks = r->blocks = ir_allocate(r->m, 2 * (size_t)r->name_count, sizeof *blocks), *b;
    struct ir_instruction *lines = ir_allocate(r->m, r->name_count, sizeof *lines);
    const uint32_t count = f->last_line - f->first_line - 1;
    for (uint32_t k = 0; k < count; k++) {
        lines[k] = ir_instruction(r->m, f->first_line + 1 + k);
        const bool is_label = ir_among(lines[k].op, "label");
        if (is_label || !k) named(r, is_label ? lines[k].name : "%0")->block = &blocks[f->block_count++];
    }
    read_instructions(r, lines, count);
    for (struct flow_instruction *i = f->code; i < f->code + f->code_size; i++) {
        for (struct flow_operand *o = i->operands; o < i->operands + i->count; o++) {
            if (*o->text == '%' && !(o->made = named(r, o->text)->value)) ir_fail(r->m, "the name %.40s", o->text);
            while (o->source && o->source->is_split) o->source = o->source->after[0];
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

static void read_function(struct flow *f, struct ir *m, const char *name, const struct flow_block *coarse)
{
    enum { LINES_MAX = 50000 };  // beyond that, vector code takes minutes to compile
    const int line = ir_function(m, "define ", name);
    if (line < 0) ir_fail(m, "a module without %s", name);
    *f =
        (struct flow){.m = m, .first_line = (uint32_t)line, .last_line = ir_function_end(m, (uint32_t)line), .mark = 1};
    struct reading r = {.f = f, .m = m, .name_count = f->last_line - f->first_line + 1, .coarse = coarse};
    if (r.name_count > LINES_MAX) ir_fail(m, "more than %d instructions", LINES_MAX);
    r.names = ir_allocate(m, 2 * (size_t)r.name_count, sizeof *r.names);
    f->code = ir_allocate(m, 3 * (size_t)r.name_count, sizeof *f->code);  // a barrier may get two branches
    struct flow_block *entry = read_blocks(&r);
    uint32_t left = f->block_count, placed = 0;
    f->order = ir_allocate(m, left, sizeof(struct flow_block *));
    order_from(f, entry, &left);
    if (left) ir_fail(m, "a block that nothing leads to");
    find_loops(f);
    struct flow_block **sorted = f->order;
    f->order = ir_allocate(m, f->block_count, sizeof(struct flow_block *));
    place_loop(f, NULL, sorted, &placed);
    for (uint32_t at = 0; at < f->block_count; at++) {
        struct flow_block *b = f->order[at];
        b->place = at;
        for (struct flow_block *head = b->loop; head && b->has_barrier; head = head->outer)
            head->loop_has_barrier = true;
    }
}

void flow_read(struct flow *f, struct ir *m, const char *name)
{
    read_function(f, m, name, NULL);
}

void flow_read_for_lanes(struct flow *f, struct ir *m, const char *name)
{
    flow_read(f, m, name);
    read_function(f, m, name, f->order[0]);
}
