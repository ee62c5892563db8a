#include "hip/user/analysis/stride_loop.h"

#include <string.h>

enum { FACTOR_BITS = 24 };

// A value's dependence on the axis. If it is linear, it is `factor * blockIdx + rest`, or exactly `factor * gridDim`.
struct term {
    bool has_block, has_grid, is_linear;
    int64_t factor;
};

// A branch that takes an edge just if `value` is below `bound`, or equal if that is included.
struct limit {
    const struct flow_instruction *test;
    const struct flow_operand *value, *bound;
    bool includes_bound;
};

struct search {
    const struct flow *f;
    struct term *terms;  // by instruction
    struct stride_loop loop;
    const struct flow_instruction *counter, *sum;
    const struct flow_block *latch;
};

// ---- terms ----

static struct term term_of(const struct search *s, const struct flow_operand *o)
{
    return o->made ? s->terms[o->made - s->f->code] : (struct term){0};
}

static bool depends_on_axis(struct term t)
{
    return t.has_block || t.has_grid;
}

// Returns the number by which the instruction multiplies this operand; 0: it isn't linear in it.
static int64_t find_scale(const struct flow_instruction *i, uint32_t operand, bool may_add)
{
    int64_t number;
    if (!ir_among(i->type, "i32 i64")) return 0;
    if (flow_is(i, "zext sext trunc freeze")) return 1;
    if (flow_is(i, "add")) return may_add;
    if (!flow_is(i, "mul shl") || operand || !flow_constant(&i->operands[1], &number) || number <= 0) return 0;
    if (flow_is(i, "shl")) return number < FACTOR_BITS ? INT64_C(1) << number : 0;
    return number >> FACTOR_BITS ? 0 : number;
}

static struct term find_term(const struct search *s, const struct flow_instruction *i)
{
    static const char *const blocks[] = {"@mycel_block", "@mycel_block_y", "@mycel_block_z"};
    static const char *const grids[] = {"@mycel_blocks", "@mycel_blocks_y", "@mycel_blocks_z"};
    struct term t = {flow_calls(i, blocks[s->loop.axis]), flow_calls(i, grids[s->loop.axis]), true, 1};
    if (depends_on_axis(t)) return t;
    t.is_linear = false;
    for (uint32_t k = 0; k < i->count && !flow_is(i, "phi"); k++) {
        const struct term part = term_of(s, &i->operands[k]);
        if (!depends_on_axis(part)) continue;
        t.factor = part.is_linear && !depends_on_axis(t) ? part.factor * find_scale(i, k, part.has_block) : 0;
        t.is_linear = t.factor && !(t.factor >> FACTOR_BITS);
        t.has_block |= part.has_block;
        t.has_grid |= part.has_grid;
    }
    return t;
}

static void find_terms(struct search *s)
{
    for (uint32_t at = 0; at < s->f->block_count; at++) {
        const struct flow_block *b = s->f->order[at];
        for (const struct flow_instruction *i = b->code; i < b->code + b->size; i++) {
            const struct term t = s->terms[i - s->f->code] = find_term(s, i);
            s->loop.exists |= b->loop && t.has_grid && !t.has_block && flow_is(i, "add mul getelementptr");
        }
    }
}

// ---- the loop's form ----

// False: the edge has no such condition. `value` is the operand that depends on the axis.
static bool read_limit(const struct search *s, const struct flow_block *from, const struct flow_block *to,
                       struct limit *l)
{
    const struct flow_instruction *branch = &from->code[from->size - 1];
    if (!flow_is(branch, "br") || from->after_count != 2 || from->after[0] == from->after[1]) return false;
    const struct flow_instruction *test = branch->operands->made;
    if (!test || !flow_is(test, "icmp") || ir_among(test->detail, "eq ne")) return false;
    const bool is_swapped = !depends_on_axis(term_of(s, test->operands)), is_negated = from->after[0] == to;
    const bool is_less = ir_among(test->detail, "slt sle ult ule"), is_weak = ir_among(test->detail, "sle sge ule uge");
    *l = (struct limit){test, &test->operands[is_swapped], &test->operands[!is_swapped], is_weak != is_negated};
    return is_less == (is_swapped == is_negated) && !depends_on_axis(term_of(s, l->bound));
}

static bool is_outside(const struct flow_operand *o, const struct flow_block *head)
{
    return !o->made || !flow_in_loop(o->made->block, head);
}

// False: the phi isn't the counter of a grid-stride loop.
static bool read_counter(struct search *s, const struct flow_instruction *phi)
{
    const struct flow_block *head = phi->block;
    struct limit limit;
    if (phi->count != 2) return false;
    const bool back = flow_in_loop(phi->operands[1].source, head);
    const struct flow_instruction *sum = phi->operands[back].made;
    if (!sum || !flow_is(sum, "add")) return false;
    const bool is_left = sum->operands[0].made == phi;
    const struct flow_operand *first = &phi->operands[!back], *step = &sum->operands[is_left];
    const struct term start = term_of(s, first), stride = term_of(s, step);
    if (sum->operands[!is_left].made != phi || !start.is_linear || !stride.is_linear) return false;
    if (!start.has_block || !stride.has_grid || start.factor != stride.factor) return false;
    s->latch = phi->operands[back].source;
    if (!read_limit(s, s->latch, head, &limit) || limit.value->made != sum || !is_outside(limit.bound, head))
        return false;
    s->counter = phi;
    s->sum = sum;
    s->loop.first = first;
    s->loop.step = step;
    s->loop.bound = limit.bound;
    s->loop.includes_bound = limit.includes_bound;
    return true;
}

static bool find_counter(struct search *s)
{
    for (uint32_t at = 0; at < s->f->block_count; at++) {
        const struct flow_block *b = s->f->order[at];
        for (const struct flow_instruction *i = b->code; b->loop == b && !b->outer && flow_is(i, "phi"); i++)
            if (read_counter(s, i)) return true;
    }
    return false;
}

// ---- elasticity ----

// A launch is widened only if the numbers have the same value with and without a sign.
static const char *name_unextended(const struct flow_operand *o)
{
    while (o->made && flow_is(o->made, "zext sext")) o = o->made->operands;
    return o->text;
}

// Returns the comparison that gives the first iteration the same limit as the others; NULL: there is none.
static const struct flow_instruction *find_guard(const struct search *s)
{
    const struct flow_block *head = s->counter->block;
    struct limit l;
    for (const struct flow_block *b = head; b->dominator; b = b->dominator) {
        if ((b != head && b->before_count != 1) || !read_limit(s, b->dominator, b, &l)) continue;
        if (strcmp(name_unextended(l.value), name_unextended(s->loop.first)) != 0) continue;
        const bool has_bound = strcmp(name_unextended(l.bound), name_unextended(s->loop.bound)) == 0;
        if (has_bound && l.includes_bound == s->loop.includes_bound) return l.test;
    }
    return NULL;
}

static bool is_pure_call(const struct flow_instruction *i)
{
    if (ir_starts(i->detail, "@llvm.")) return !ir_among(i->type, "void");
    return ir_among(i->detail, "@mycel_thread @mycel_pointer @mycel_number @mycel_block @mycel_block_y @mycel_block_z "
                               "@mycel_blocks @mycel_blocks_y @mycel_blocks_z");
}

static bool has_elastic_effects(const struct search *s, const struct flow_instruction *i)
{
    const struct flow_block *head = s->counter->block;
    if (flow_is(i, "alloca atomicrmw cmpxchg unreachable") || ir_among("volatile", i->flags)) return false;
    if (flow_is(i, "phi") && i->block == head) return i == s->counter;
    const bool writes =
        flow_is(i, "store") || ir_starts(i->detail, "@llvm.mem") || ir_starts(i->detail, "@_Z12mycel_change");
    return writes ? flow_in_loop(i->block, head) : !flow_is(i, "call") || is_pure_call(i);
}

// The axis may reach only the counter, the two tests, and the branch behind each.
static bool has_elastic_operands(const struct search *s, const struct flow_instruction *i,
                                 const struct flow_instruction *guard)
{
    const struct flow_instruction *last = &s->latch->code[s->latch->size - 1];
    if (i == s->counter || i == s->sum || i == last || i == last->operands->made) return true;
    if (i == guard || s->terms[i - s->f->code].is_linear) return true;
    if (flow_is(i, "br") && i->count && i->operands->made == guard) return true;
    for (const struct flow_operand *o = i->operands; o < i->operands + i->count; o++)
        if (depends_on_axis(term_of(s, o))) return false;
    return true;
}

static bool is_elastic(const struct search *s)
{
    const struct flow_block *head = s->counter->block;
    const struct flow_instruction *guard = find_guard(s);
    uint32_t exits = 0;
    for (uint32_t at = head->place; at <= head->last; at++)
        for (uint32_t k = 0; k < s->f->order[at]->after_count; k++)
            exits += !flow_in_loop(s->f->order[at]->after[k], head);
    if (!guard || exits != 1 || flow_in_loop(s->latch->after[s->latch->after[0] == head], head)) return false;
    for (const struct flow_instruction *i = s->f->code; i < s->f->code + s->f->code_size; i++)
        if (!has_elastic_effects(s, i) || !has_elastic_operands(s, i, guard)) return false;
    return true;
}

struct stride_loop stride_loop_find(const struct flow *f)
{
    struct search s = {.f = f, .terms = ir_allocate(f->m, f->code_size, sizeof *s.terms)};
    for (uint32_t axis = 0; axis < 3; axis++) {
        s.loop.axis = axis;
        find_terms(&s);
        if (!find_counter(&s)) continue;
        s.loop.is_elastic = is_elastic(&s);
        break;
    }
    return s.loop;
}
