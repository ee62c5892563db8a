// Each access becomes an expression of the launch's numbers and the thread's place. The expression is built in the
// access's context: the comparisons that hold on every way there. They narrow the values that they compare, and an
// access whose context can't hold for a range of blocks reaches nothing.
//
// A loop's variable is its first value, or what comes round the loop, which the loop's test cuts off. That is built
// twice: of any value, and then of those among these that the first value's steps can reach.
//
// An access that depends on a table's entry is built once for each value of the table's index, and once for all others.
#include "hip/user/analysis/reach_program.h"

#include <stdlib.h>
#include <string.h>

#include "hip/user/analysis/reach_tables.h"
#include "hip/user/analysis/stride_loop.h"

enum {
    ANY = 0,             // the first node
    NODES_SPARE = 8,     // for the accesses that have no proof
    DEPTH_MAX = 200,     // of an expression
    STEPS_MAX = 200000,  // instructions visited
};

struct node {
    uint8_t op, bits;
    uint16_t a, b;
    uint64_t number;
};

// The first comparison of a context; NULL is the context without any.
struct fact {
    enum reach_operation test;
    const struct flow_operand *left, *right;
    struct fact *rest;
    uint32_t holds, age;  // a node that is empty if the context can't hold
};

struct visit {
    uint32_t parameters;  // into which the instruction's value may point
    const struct fact *context;
    uint32_t node, age;
    uint32_t variable;  // of a phi: its node plus 1; 0: it isn't begun
};

struct compiler {
    struct ir m;
    struct flow flow;
    const uint32_t *block;
    struct node nodes[REACH_NODES_MAX];
    uint32_t count, depth, steps;
    uint32_t age;             // grows when a loop's variable is narrowed, which outdates what was built of it
    bool is_thorough;         // it follows tables, sums of choices and extended comparisons, which takes more nodes
    bool has_cases;           // it builds an access for each entry of a table, which takes yet more
    struct reach_case given;  // of the access that is being built
    uint32_t unproven;        // a bit for each parameter
    struct visit *visits;     // by instruction
    struct fact **contexts;   // by a block's place
};

// ---- nodes ----

static uint32_t node_of(struct compiler *c, enum reach_operation op, uint32_t bits, uint32_t a, uint32_t b,
                        uint64_t number)
{
    const struct node n = {(uint8_t)op, (uint8_t)bits, (uint16_t)a, (uint16_t)b, number};
    for (uint32_t k = c->count; k-- > (a > b ? a : b);) {
        const struct node *o = &c->nodes[k];
        if (o->op == n.op && o->bits == n.bits && o->a == n.a && o->b == n.b && o->number == number) return k;
    }
    if (c->count == REACH_NODES_MAX - NODES_SPARE) ir_fail(&c->m, "too many nodes");
    c->nodes[c->count] = n;
    return c->count++;
}

static uint32_t any(struct compiler *c, uint32_t bits)
{
    return node_of(c, REACH_ANY, bits, 0, 0, 0);
}

static uint32_t constant(struct compiler *c, uint32_t bits, int64_t number)
{
    return node_of(c, REACH_CONSTANT, bits, 0, 0, (uint64_t)number);
}

static uint32_t input(struct compiler *c, uint32_t bits, uint64_t which)
{
    return node_of(c, REACH_INPUT, bits, 0, 0, which);
}

static uint32_t apply(struct compiler *c, enum reach_operation op, uint32_t a, uint32_t b)
{
    return op == REACH_WHEN && b == ANY ? a : node_of(c, op, c->nodes[a].bits, a, b, 0);
}

static uint32_t between(struct compiler *c, uint32_t bits, int64_t low, int64_t high)
{
    if (low == high) return constant(c, bits, low);
    const uint32_t above = apply(c, REACH_SGE, any(c, bits), constant(c, bits, low));
    return apply(c, REACH_SLE, above, constant(c, bits, high));
}

// 0: it is no integer of up to 64 bits, and no pointer.
static uint32_t bits_of(const char *type)
{
    const unsigned long bits = *type == 'i' ? strtoul(type + 1, NULL, 10) : 0;
    return ir_among(type, "ptr") ? 64 : bits <= 64 && !ir_find(type, "*") ? (uint32_t)bits : 0;
}

// ---- contexts ----

static const struct {
    const char *name;
    enum reach_operation test, opposite, swapped;
} tests[] = {{"eq", REACH_EQ, REACH_NE, REACH_EQ},     {"ne", REACH_NE, REACH_EQ, REACH_NE},
             {"slt", REACH_SLT, REACH_SGE, REACH_SGT}, {"sle", REACH_SLE, REACH_SGT, REACH_SGE},
             {"sgt", REACH_SGT, REACH_SLE, REACH_SLT}, {"sge", REACH_SGE, REACH_SLT, REACH_SLE},
             {"ult", REACH_ULT, REACH_UGE, REACH_UGT}, {"ule", REACH_ULE, REACH_UGT, REACH_UGE},
             {"ugt", REACH_UGT, REACH_ULE, REACH_ULT}, {"uge", REACH_UGE, REACH_ULT, REACH_ULE}};

static enum reach_operation swapped(enum reach_operation test)
{
    size_t k = 0;
    while (tests[k].test != test) k++;
    return tests[k].swapped;
}

// Adds what follows from a condition having this value.
static struct fact *assume(struct compiler *c, struct fact *context, const struct flow_operand *condition, bool value)
{
    const struct flow_instruction *i = condition->made;
    if (!i || !ir_among(i->type, "i1") || ++c->steps > STEPS_MAX) return context;
    const struct flow_operand *o = i->operands;
    if (flow_is(i, "xor") && ir_among(o[1].text, "true")) return assume(c, context, o, !value);
    if (flow_is(i, value ? "and" : "or")) return assume(c, assume(c, context, o, value), o + 1, value);
    // a && b is `select a, b, false`, and a || b is `select a, true, b`.
    if (flow_is(i, "select") && ir_among(o[1 + value].text, value ? "false" : "true"))
        return assume(c, assume(c, context, o, value), o + 2 - value, value);
    for (size_t k = 0; flow_is(i, "icmp") && *o->type == 'i' && bits_of(o->type) && k < sizeof tests / sizeof *tests;
         k++) {
        if (strcmp(tests[k].name, i->detail) != 0) continue;
        struct fact *f = ir_allocate(&c->m, 1, sizeof *f);
        *f = (struct fact){
            .test = value ? tests[k].test : tests[k].opposite, .left = o, .right = o + 1, .rest = context};
        return f;
    }
    return context;
}

static struct fact *context_of_edge(struct compiler *c, const struct flow_block *from, const struct flow_block *to)
{
    const struct flow_instruction *branch = &from->code[from->size - 1];
    const bool decides = flow_is(branch, "br") && from->after_count == 2 && from->after[0] != from->after[1];
    struct fact *context = c->contexts[from->place];
    return decides ? assume(c, context, branch->operands, from->after[1] == to) : context;
}

// A loop's head keeps what held when the loop was entered, since that compares only values from outside of it.
static void find_contexts(struct compiler *c)
{
    for (uint32_t at = 1; at < c->flow.block_count; at++) {
        const struct flow_block *b = c->flow.order[at];
        uint32_t forward = 0;
        for (uint32_t k = 0; k < b->before_count; k++) forward += b->before[k]->place < at;
        c->contexts[at] = forward == 1 ? context_of_edge(c, b->dominator, b) : c->contexts[b->dominator->place];
    }
}

static uint32_t build(struct compiler *c, const struct flow_operand *o, struct fact *context);

static void enter_case(struct compiler *c, struct reach_case given)
{
    c->given = given;
    c->age++;
}

static uint32_t holds(struct compiler *c, struct fact *f)
{
    if (!f) return ANY;
    if (f->age != c->age) {
        const uint32_t age = c->age, left = build(c, f->left, f->rest), right = build(c, f->right, f->rest);
        const uint32_t met = apply(c, f->test, left, right);
        f->holds = apply(c, REACH_WHEN, met, holds(c, f->rest));
        f->age = age;
    }
    return f->holds;
}

static uint32_t build_if(struct compiler *c, const struct flow_operand *o, struct fact *context)
{
    const uint32_t value = build(c, o, context);
    return apply(c, REACH_WHEN, value, holds(c, context));
}

// ---- loops ----

static bool is_invariant(const struct flow_operand *o, const struct flow_block *head)
{
    return !o->made || !flow_in_loop(o->made->block, head);
}

static bool has_one_exit(const struct compiler *c, const struct flow_block *head)
{
    uint32_t exits = 0;
    for (uint32_t at = head->place; at <= head->last; at++)
        for (uint32_t k = 0; k < c->flow.order[at]->after_count; k++)
            exits += !flow_in_loop(c->flow.order[at]->after[k], head);
    return exits == 1;
}

// Clang turns `i < n` into `i != n`. If that alone ends the loop, and `i` can't overflow, it approaches n from one
// side.
static void order_exit_test(const struct compiler *c, const struct flow_instruction *phi,
                            const struct flow_operand *next, struct fact *test)
{
    int64_t step;
    const struct flow_block *latch = next->source;
    const bool leaves =
        latch->after_count == 2 && !flow_in_loop(latch->after[latch->after[0] == phi->block], phi->block);
    const struct flow_instruction *condition = leaves ? latch->code[latch->size - 1].operands->made : NULL;
    if (!test || test->test != REACH_NE || !condition || test->left != condition->operands ||
        (test->left->made != next->made && test->left->made != phi) || !is_invariant(test->right, phi->block) ||
        !flow_constant(&next->made->operands[1], &step) || !has_one_exit(c, phi->block))
        return;
    if (ir_among("nsw", next->made->flags))
        test->test = step > 0 ? REACH_SLT : REACH_SGT;
    else if (ir_among("nuw", next->made->flags) && step > 0)
        test->test = REACH_ULT;
}

// What comes round the loop if its variable is one of `guess`.
static uint32_t build_round(struct compiler *c, const struct flow_instruction *phi, const struct flow_operand *next,
                            struct fact *context, uint32_t guess)
{
    c->visits[phi - c->flow.code].variable = 1 + guess;
    c->age++;
    const uint32_t round = build_if(c, next, context);
    c->age++;
    return round;
}

// `next` comes round the loop; NULL: several values do.
static uint32_t build_loop(struct compiler *c, const struct flow_instruction *phi, uint32_t first,
                           const struct flow_operand *next)
{
    const uint32_t all = any(c, bits_of(phi->type));
    if (!next) return all;
    const struct flow_instruction *sum = next->made;
    const bool adds = sum && flow_is(sum, "add") && (sum->operands[0].made == phi || sum->operands[1].made == phi);
    const bool subtracts = c->is_thorough && sum && flow_is(sum, "sub") && sum->operands[0].made == phi;
    struct fact *context = context_of_edge(c, next->source, phi->block);
    if (adds && sum->operands[0].made == phi) order_exit_test(c, phi, next, context);
    const uint32_t loose = build_round(c, phi, next, context, all);
    if (!adds && !subtracts) return apply(c, REACH_EITHER, first, loose);
    uint32_t step = build(c, &sum->operands[sum->operands[0].made == phi], context);
    if (subtracts) step = apply(c, REACH_SUB, constant(c, bits_of(phi->type), 0), step);
    const uint32_t guess =
        apply(c, REACH_EITHER, first, apply(c, REACH_EQ, loose, apply(c, REACH_ONWARDS, first, step)));
    const uint32_t tight = build_round(c, phi, next, context, guess);
    // The guess holds if the sum can't overflow, or if no round leads out of it.
    const bool is_safe = adds && ir_among("nsw", sum->flags);
    const uint32_t rest = is_safe ? first : apply(c, REACH_WHEN, loose, apply(c, REACH_BEYOND, tight, guess));
    return apply(c, REACH_EITHER, apply(c, REACH_EITHER, first, apply(c, REACH_EQ, tight, guess)), rest);
}

static uint32_t build_phi(struct compiler *c, const struct flow_instruction *phi)
{
    struct visit *v = &c->visits[phi - c->flow.code];
    const struct flow_operand *next = NULL;
    uint32_t all = 0, forward = 0, backward = 0;
    const struct reach_case given = c->given;
    // A case says nothing about a loop's earlier rounds, and what is built in a case mustn't outlive it.
    const bool is_in_case =
        given.index && phi->block->loop != phi->block && phi->block->place > given.index->block->place;
    if (!is_in_case && v->variable) return v->variable - 1;
    if (!is_in_case && given.index) {
        enter_case(c, (struct reach_case){0});
        all = build_phi(c, phi);
        enter_case(c, given);
        return all;
    }
    if (!is_in_case) v->variable = 1 + any(c, bits_of(phi->type));
    for (const struct flow_operand *o = phi->operands; o < phi->operands + phi->count; o++) {
        if (o->source->place >= phi->block->place) {
            next = backward++ ? NULL : o;
            continue;
        }
        const uint32_t one = build_if(c, o, context_of_edge(c, o->source, phi->block));
        all = forward++ ? apply(c, REACH_EITHER, all, one) : one;
    }
    if (backward) all = build_loop(c, phi, all, next);
    if (!is_in_case) v->variable = 1 + all;
    return all;
}

// ---- values ----

static uint32_t add_product(struct compiler *c, uint32_t sum, uint32_t a, uint32_t b)
{
    return apply(c, REACH_ADD, sum, apply(c, REACH_MUL, a, b));
}

// As mycel_index() of device/runtime.inc in a grid with rows.
static uint32_t build_row_index(struct compiler *c)
{
    const uint32_t thread = input(c, 64, REACH_THREAD);
    uint32_t index = constant(c, 64, 0);
    for (uint32_t axis = 3; axis-- > 0;) {
        const uint32_t threads = constant(c, 64, c->block[axis]), length = input(c, 64, REACH_AXES + axis);
        const uint32_t own = apply(c, REACH_ULT, thread, threads), block = input(c, 64, REACH_BLOCK + axis);
        index = add_product(c, apply(c, REACH_ULT, add_product(c, own, block, threads), length), index, length);
    }
    return apply(c, REACH_EITHER, index, input(c, 64, REACH_OVER));
}

static uint32_t build_call(struct compiler *c, const struct flow_instruction *i, struct fact *context)
{
    static const char *const inputs[REACH_INPUTS - REACH_OVER] = {
        "@mycel_all",    "@mycel_block",    "@mycel_block_y",  "@mycel_block_z",
        "@mycel_blocks", "@mycel_blocks_y", "@mycel_blocks_z", [REACH_THREAD - REACH_OVER] = "@mycel_thread"};
    static const struct {
        const char *name;
        enum reach_operation op;
    } pairs[] = {{"@llvm.smin.", REACH_SMIN},
                 {"@llvm.smax.", REACH_SMAX},
                 {"@llvm.umin.", REACH_UMIN},
                 {"@llvm.umax.", REACH_UMAX}};
    const uint32_t bits = bits_of(i->type);
    int64_t parameter;
    for (uint32_t k = 0; k < sizeof inputs / sizeof *inputs; k++)
        if (inputs[k] && flow_calls(i, inputs[k])) return input(c, bits, REACH_OVER + k);
    if (flow_calls(i, "@mycel_pointer")) return constant(c, 64, 0);
    if (flow_calls(i, "@mycel_row_index")) return build_row_index(c);
    if (flow_calls(i, "@mycel_number") && flow_constant(i->operands, &parameter))
        return input(c, 64, (uint64_t)parameter % KERNEL_PARAMETERS_MAX);
    for (size_t k = 0; k < sizeof pairs / sizeof *pairs; k++) {
        if (!ir_starts(i->detail, pairs[k].name)) continue;
        const uint32_t a = build(c, i->operands, context);
        return apply(c, pairs[k].op, a, build(c, i->operands + 1, context));
    }
    return any(c, bits);
}

static uint32_t build_address(struct compiler *c, const struct flow_instruction *i, struct fact *context)
{
    uint32_t sum = build(c, i->operands, context);
    const char *type = i->detail;
    for (const struct flow_operand *o = i->operands + 1; o < i->operands + i->count; o++) {
        int64_t field = 0;
        const bool is_first = o == i->operands + 1, is_member = !is_first && ir_is_struct(&c->m, type);
        if (!bits_of(o->type) || (is_member && !flow_constant(o, &field))) return ANY;
        if (is_member)
            sum = apply(c, REACH_ADD, sum, constant(c, 64, (int64_t)ir_offset(&c->m, type, (uint64_t)field)));
        if (!is_first) type = ir_inner(&c->m, type, (uint64_t)field);
        if (is_member) continue;
        uint32_t index = build(c, o, context);
        if (c->nodes[index].bits < 64) index = node_of(c, REACH_RESIZE, 64, index, index, 0);
        sum = add_product(c, sum, index, constant(c, 64, (int64_t)ir_size(&c->m, type)));
    }
    return sum;
}

// An index beyond the table may give any number.
static uint32_t build_entry(struct compiler *c, const struct flow_instruction *load, struct fact *context)
{
    const uint32_t bits = bits_of(load->type);
    struct reach_table table;
    if (!c->is_thorough || !reach_table_find(&c->flow, load, c->given, &table)) return any(c, bits);
    if (table.is_placed) return between(c, bits, table.low, table.high);
    const uint32_t at = build(c, load->operands, context), inside = between(c, 64, 0, (int64_t)table.bytes - 1);
    const uint32_t stray = apply(c, REACH_WHEN, any(c, bits), apply(c, REACH_BEYOND, at, inside));
    return apply(c, REACH_EITHER, between(c, bits, table.low, table.high), stray);
}

static bool is_choice_of_zero(const struct flow_operand *o)
{
    const struct flow_instruction *i = o->made;
    return i && flow_is(i, "select") && (ir_among(i->operands[1].text, "0") || ir_among(i->operands[2].text, "0"));
}

// Clang turns `x < 0 ? x + n : x` into `x + (x < 0 ? n : 0)`. The condition must still narrow the other term.
static uint32_t build_sum_of_choice(struct compiler *c, const struct flow_instruction *sum, struct fact *context)
{
    const uint32_t which = is_choice_of_zero(sum->operands + 1);
    const struct flow_operand *choice = sum->operands[which].made->operands;
    uint32_t sums[2], terms[2];
    for (uint32_t k = 0; k < 2; k++) {
        struct fact *chosen = assume(c, context, choice, !k);
        terms[which] = build_if(c, choice + 1 + k, chosen);
        terms[!which] = build(c, sum->operands + !which, chosen);
        sums[k] = apply(c, flow_is(sum, "add") ? REACH_ADD : REACH_SUB, terms[0], terms[1]);
    }
    return apply(c, REACH_EITHER, sums[0], sums[1]);
}

static uint32_t build_instruction(struct compiler *c, const struct flow_instruction *i, struct fact *context)
{
    static const char *const names[REACH_OPERATIONS] = {
        [REACH_ADD] = "add",   [REACH_SUB] = "sub",   [REACH_MUL] = "mul",
        [REACH_SHL] = "shl",   [REACH_ASHR] = "ashr", [REACH_SDIV] = "sdiv",
        [REACH_SREM] = "srem", [REACH_UDIV] = "udiv", [REACH_UREM] = "urem",
        [REACH_LSHR] = "lshr", [REACH_AND] = "and",   [REACH_OR] = "or",
        [REACH_XOR] = "xor",   [REACH_ZEXT] = "zext", [REACH_RESIZE] = "sext trunc freeze"};
    const struct flow_operand *o = i->operands;
    const uint32_t bits = bits_of(i->type);
    if (flow_is(i, "phi")) return build_phi(c, i);
    if (flow_is(i, "call")) return build_call(c, i, context);
    if (flow_is(i, "getelementptr")) return build_address(c, i, context);
    if (flow_is(i, "load")) return build_entry(c, i, context);
    if (flow_is(i, "alloca")) return constant(c, 64, 0);
    if (c->is_thorough && flow_is(i, "add sub") && (is_choice_of_zero(o) || is_choice_of_zero(o + 1)))
        return build_sum_of_choice(c, i, context);
    if (flow_is(i, "select")) {
        const uint32_t chosen = build_if(c, o + 1, assume(c, context, o, true));
        return apply(c, REACH_EITHER, chosen, build_if(c, o + 2, assume(c, context, o, false)));
    }
    for (enum reach_operation op = 0; op < REACH_OPERATIONS; op++) {
        if (!names[op] || !flow_is(i, names[op]) || !bits_of(o->type)) continue;
        const uint32_t a = build(c, o, context), b = i->count > 1 ? build(c, o + 1, context) : a;
        const bool inverts = op == REACH_XOR && ir_among(o[1].text, "-1");
        return inverts ? apply(c, REACH_SUB, b, a) : node_of(c, op, bits, a, b, 0);
    }
    return any(c, bits);
}

// Narrows `n`, the value of `i`, by one side of a comparison, if that is `i` or its extension to more bits.
static uint32_t narrow(struct compiler *c, uint32_t n, const struct flow_instruction *i, const struct fact *f,
                       bool is_left)
{
    const struct flow_instruction *side = (is_left ? f->left : f->right)->made;
    const bool extends = c->is_thorough && side && flow_is(side, "sext zext") && side->operands->made == i;
    if (side != i && !extends) return n;
    if (extends) n = node_of(c, flow_is(side, "sext") ? REACH_RESIZE : REACH_ZEXT, bits_of(side->type), n, n, 0);
    n = apply(c, is_left ? f->test : swapped(f->test), n, build(c, is_left ? f->right : f->left, f->rest));
    return extends ? node_of(c, REACH_RESIZE, bits_of(i->type), n, n, 0) : n;
}

// Of an integer, or of a pointer as an offset from its parameter, global or local array.
static uint32_t build(struct compiler *c, const struct flow_operand *o, struct fact *context)
{
    const uint32_t bits = bits_of(o->type);
    int64_t number;
    if (!bits) return ANY;
    if (flow_constant(o, &number)) return constant(c, bits, number);
    if (*o->text == '@') return constant(c, bits, 0);
    if (o->made && o->made == c->given.index) return constant(c, bits, c->given.value);
    if (!o->made || c->depth == DEPTH_MAX || ++c->steps > STEPS_MAX) return any(c, bits);
    struct visit *v = &c->visits[o->made - c->flow.code];
    if (v->age == c->age && v->context == context) return v->node;
    const uint32_t age = c->age;
    c->depth++;
    uint32_t n = build_instruction(c, o->made, context);
    for (const struct fact *f = context; f; f = f->rest)
        n = narrow(c, narrow(c, n, o->made, f, true), o->made, f, false);
    c->depth--;
    v->context = context, v->age = age;
    return v->node = n;
}

// ---- accesses ----

static uint32_t parameters_of(const struct compiler *c, const struct flow_operand *o)
{
    return o->made ? c->visits[o->made - c->flow.code].parameters : 0;
}

static bool passes_pointers(const struct flow_instruction *i)
{
    return flow_is(i, "getelementptr phi select freeze") && ir_among(i->type, "ptr");
}

static void follow_pointers(struct compiler *c)
{
    for (bool grown = true; grown;) {
        grown = false;
        for (uint32_t k = 0; k < c->flow.code_size; k++) {
            const struct flow_instruction *i = &c->flow.code[k];
            uint32_t all = 0;
            int64_t parameter;
            if (flow_calls(i, "@mycel_pointer")) {
                if (!flow_constant(i->operands, &parameter)) ir_fail(&c->m, "a pointer to any parameter");
                all = 1u << parameter % KERNEL_PARAMETERS_MAX;
            }
            for (uint32_t o = 0; passes_pointers(i) && o < i->count; o++) all |= parameters_of(c, &i->operands[o]);
            grown |= all != c->visits[k].parameters;
            c->visits[k].parameters = all;
        }
    }
}

// Returns the number of nodes in `at`, which together hold the address. The first is for an index without a case.
static uint32_t build_cases(struct compiler *c, const struct flow_operand *address, const struct flow_block *user,
                            uint32_t at[REACH_CASES_MAX + 1])
{
    struct fact *context = c->contexts[user->place];
    const struct reach_case end = c->has_cases ? reach_table_cases(&c->flow, address, user) : (struct reach_case){0};
    at[0] = build_if(c, address, context);
    if (!end.index) return 1;
    const struct flow_operand o = {end.index->type, "", &c->flow.code[end.index - c->flow.code], NULL};
    const uint32_t index = build(c, &o, context), bits = bits_of(o.type);
    at[0] = apply(c, REACH_WHEN, at[0], apply(c, REACH_BEYOND, index, between(c, bits, 0, end.value - 1)));
    for (int64_t k = 0; k < end.value; k++) {
        const uint32_t occurs = apply(c, REACH_EQ, index, constant(c, bits, k));
        enter_case(c, (struct reach_case){end.index, k});
        at[1 + k] = apply(c, REACH_WHEN, build_if(c, address, context), occurs);
    }
    enter_case(c, (struct reach_case){0});
    return 1 + (uint32_t)end.value;
}

// Any use of a parameter's pointer that is no access, and doesn't pass it on, may let it reach anything.
static void add_use(struct compiler *c, const struct flow_instruction *i, uint32_t operand)
{
    const uint32_t parameters = parameters_of(c, &i->operands[operand]);
    if (!parameters || passes_pointers(i) || flow_is(i, "icmp")) return;
    const bool copies = ir_starts(i->detail, "@llvm.mem") && i->count > 2;
    const bool is_atomic = !operand && (flow_is(i, "atomicrmw cmpxchg") || ir_starts(i->detail, "@_Z12mycel_change"));
    const bool reads = flow_is(i, "load") || is_atomic || (copies && operand);
    const bool writes = (flow_is(i, "store") && operand) || is_atomic || (copies && !operand);
    if (!reads && !writes) {
        c->unproven |= parameters;
        return;
    }
    struct fact *context = c->contexts[i->block->place];
    const char *type = flow_is(i, "load") ? i->type : i->operands[is_atomic].type;
    const uint32_t size = copies ? build(c, &i->operands[2], context) : constant(c, 64, (int64_t)ir_size(&c->m, type));
    uint32_t at[REACH_CASES_MAX + 1];
    for (uint32_t k = 0, count = build_cases(c, &i->operands[operand], i->block, at); k < count; k++) {
        if (reads) (void)node_of(c, REACH_READ, 64, at[k], size, parameters);
        if (writes) (void)node_of(c, REACH_WRITE, 64, at[k], size, parameters);
    }
}

static void note_stride_loop(struct compiler *c, bool has_shared)
{
    const struct stride_loop loop = stride_loop_find(&c->flow);
    if (!loop.exists) return;
    const uint32_t first = loop.first ? build(c, loop.first, NULL) : ANY;
    uint32_t end = loop.first ? build(c, loop.bound, NULL) : ANY;
    if (loop.includes_bound) end = apply(c, REACH_ADD, end, constant(c, c->nodes[end].bits, 1));
    (void)node_of(c, REACH_READ, 64, first, end, (uint64_t)REACH_NOTE_RANGE << 32);
    const uint64_t note = REACH_NOTE_STEP | loop.axis | (loop.is_elastic && !has_shared ? REACH_NOTE_ELASTIC : 0);
    if (loop.first) (void)node_of(c, REACH_READ, 64, build(c, loop.step, NULL), ANY, note << 32);
}

// False: it has met a limit, or can't read the module.
static bool compile_or_fail(struct compiler *c, struct slice module, bool has_shared)
{
    c->nodes[ANY] = (struct node){.op = REACH_ANY, .bits = 64};
    c->count = c->age = 1;
    if (setjmp(c->m.failure)) {
        c->count = 1;
        c->unproven = UINT32_MAX;
        return false;
    }
    ir_open(&c->m, module);
    flow_read(&c->flow, &c->m, "@mycel_one_thread");
    c->visits = ir_allocate(&c->m, c->flow.code_size, sizeof *c->visits);
    c->contexts = ir_allocate(&c->m, c->flow.block_count, sizeof(struct fact *));
    follow_pointers(c);
    find_contexts(c);
    for (const struct flow_instruction *i = c->flow.code; i < c->flow.code + c->flow.code_size; i++)
        for (uint32_t k = 0; k < i->count; k++) add_use(c, i, k);
    note_stride_loop(c, has_shared);
    return c->steps <= STEPS_MAX;
}

void reach_program_compile(struct reach_program *program, struct slice module, const struct kernel_usage *usage,
                           const uint32_t block[3])
{
    struct compiler *c = calloc(1, sizeof *c);
    struct writer w = writer_over(program->bytes, sizeof program->bytes);
    uint32_t changed = 0;
    program->size = 0;
    if (!c) return;
    for (uint32_t effort = 2;; effort--) {
        c->block = block, c->is_thorough = effort > 0, c->has_cases = effort > 1;
        if (compile_or_fail(c, module, usage->shared) || !effort) break;
        ir_close(&c->m);
        memset(c, 0, sizeof *c);
    }
    for (uint32_t i = 0; i < KERNEL_PARAMETERS_MAX; i++) changed |= (uint32_t)(usage->changes[i] != 0) << i;
    c->nodes[c->count++] = (struct node){REACH_READ, 64, ANY, ANY, c->unproven};
    c->nodes[c->count++] = (struct node){REACH_WRITE, 64, ANY, ANY, c->unproven & changed};
    for (const struct node *n = c->nodes; n < c->nodes + c->count; n++) {
        write_bytes(&w, (uint8_t[]){n->op, n->bits}, 2);
        write_u16(&w, n->a);
        write_u16(&w, n->b);
        write_u64(&w, n->number);
    }
    program->size = (uint32_t)w.size;
    ir_close(&c->m);
    free(c);
}
