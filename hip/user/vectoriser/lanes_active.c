#include "hip/user/vectoriser/lanes_active.h"

#include <string.h>

#include "hip/user/vectoriser/lanes_bounds.h"

enum {
    DEPTH_MAX = 6,       // of a condition's `&&` and `||`
    STEP_MAX = 1 << 20,  // from thread to thread, so that a number wraps at most once within a block
};

// ---- conditions ----

static struct flow_shape in_block(const struct lanes_code *c, const struct flow_operand *o)
{
    return o->made ? c->whole.code[o->made - c->flow.code].shape : (struct flow_shape){.known = true, .exact = true};
}

static bool is_common(const struct lanes_code *c, const struct flow_operand *o)
{
    return uniformity_is_uniform(in_block(c, o)) && uniformity_is_uniform(uniformity_of(o, c->block));
}

// The instruction, if the current block knows its operands.
static const struct flow_instruction *at_hand(const struct lanes_code *c, const struct flow_operand *o)
{
    const struct flow_instruction *i = o->made;
    if (!i || uniformity_scatters(i->block, c->block)) return NULL;
    return i->block == c->block || lanes_value_of(c, i)->derivation ? i : NULL;
}

static bool has_stride(const struct lanes_code *c, const struct flow_operand *o)
{
    return in_block(c, o).exact && uniformity_of(o, c->block).exact;
}

// Whether the value is a common multiple of the thread's number, plus a common number. At most one of its terms wraps.
static bool is_linear(const struct lanes_code *c, const struct flow_operand *o)
{
    if (has_stride(c, o)) return true;
    const struct flow_instruction *i = at_hand(c, o);
    if (!i || !ir_among(i->type, "i32 i64")) return false;
    if (flow_is(i, "zext sext trunc")) return ir_among(i->operands->type, "i32 i64") && is_linear(c, i->operands);
    if (!flow_is(i, "add sub mul shl") || !is_linear(c, i->operands) || !is_linear(c, &i->operands[1])) return false;
    if (flow_is(i, "add sub") && strcmp(i->type, "i32") == 0) return true;
    return is_common(c, &i->operands[1]) || (is_common(c, i->operands) && !flow_is(i, "shl"));
}

// Of a linear value. `thread`: an i32.
static const char *value_in_thread(struct lanes_code *c, const struct flow_operand *o, const char *thread)
{
    if (has_stride(c, o)) {
        const char *lane = lanes_emit(c, "sext i32 %s to i64", lanes_emit(c, "sub i32 %s, %s", thread, c->first));
        return lanes_step(c, o->type, lanes_operand(c, o, LANES_FIRST), in_block(c, o).stride, lane);
    }
    struct lanes_operands one = {0};
    for (uint32_t k = 0; k < o->made->count; k++) {
        one.types[k] = o->made->operands[k].type;
        one.values[k] = value_in_thread(c, &o->made->operands[k], thread);
    }
    return lanes_repeat_with(c, o->made, o->type, &one);
}

// A comparison of a linear value, or of its remainder, with a common bound.
struct comparison {
    const struct flow_operand *value, *bound;
    const struct flow_instruction *remainder;  // or NULL
    char sign;                                 // 's' or 'u'
    char relation;                             // of the value to the bound: '<', '>' or '='
    bool includes_bound;
};

static bool read_comparison(const struct lanes_code *c, const struct flow_instruction *i, bool wanted,
                            struct comparison *r)
{
    if (!flow_is(i, "icmp") || !ir_among(i->operands->type, "i32 i64")) return false;
    const int side = is_common(c, i->operands);
    *r = (struct comparison){.value = &i->operands[side], .bound = &i->operands[!side], .sign = 's', .relation = '='};
    if (!is_common(c, r->bound)) return false;
    if (!ir_among(i->detail, "eq ne")) {
        r->sign = i->detail[0];
        r->relation = ((i->detail[1] == 'l') == wanted) != side ? '<' : '>';
        r->includes_bound = (i->detail[2] == 'e') == wanted;
        return is_linear(c, r->value);
    }
    if ((*i->detail == 'e') != wanted) return false;
    const struct flow_instruction *made = at_hand(c, r->value);
    if (made && flow_is(made, "urem srem and") && strcmp(made->type, "i32") == 0) {
        const int divisor = !(flow_is(made, "and") && is_common(c, made->operands));
        r->remainder = made;
        r->value = &made->operands[!divisor];
        if (!is_common(c, &made->operands[divisor])) return false;
    }
    return is_linear(c, r->value);
}

static bool is_filter(const struct lanes_code *c, const struct flow_operand *o, bool wanted, uint32_t depth)
{
    const struct flow_instruction *i = at_hand(c, o);
    const struct flow_operand *second;
    struct comparison r;
    if (!i || !depth || is_common(c, o)) return false;
    if ((second = flow_second_of_joint(i, wanted)))
        return is_filter(c, i->operands, wanted, depth - 1) || is_filter(c, second, wanted, depth - 1);
    if ((second = flow_second_of_joint(i, !wanted)))
        return is_filter(c, i->operands, wanted, depth - 1) && is_filter(c, second, wanted, depth - 1);
    return read_comparison(c, i, wanted, &r);
}

// ---- the next thread ----

static const char *choose(struct lanes_code *c, const char *condition, const char *type, const char *yes,
                          const char *no)
{
    return lanes_emit(c, "select i1 %s, %s %s, %s %s", condition, type, yes, type, no);
}

static const char *both(struct lanes_code *c, const char *a, const char *b)
{
    return lanes_emit(c, "and i1 %s, %s", a, b);
}

// The course of a comparison's value from one thread to the block's last.
struct course {
    const char *first, *last;
    const char *grows, *counts;  // i1: it never falls or wraps; and it grows by 1
};

static struct course course_of(struct lanes_code *c, const struct comparison *r, const char *thread)
{
    const char *type = r->value->type, *end = ir_format(c->m, "%u", c->threads - 1);
    struct course v = {.first = value_in_thread(c, r->value, thread), .last = value_in_thread(c, r->value, end)};
    const char *second = value_in_thread(c, r->value, lanes_emit(c, "add i32 %s, 1", thread));
    const char *step = lanes_emit(c, "sub %s %s, %s", type, second, v.first);
    v.grows = both(c, lanes_emit(c, "icmp ule %s %s, %d", type, step, STEP_MAX),
                   lanes_emit(c, "icmp %cle %s %s, %s", r->sign, type, v.first, v.last));
    if (strcmp(type, "i64") == 0) {  // an int within it may wrap
        const char *steps = lanes_emit(c, "sext i32 %s to i64", lanes_emit(c, "sub i32 %s, %s", end, thread));
        const char *last = lanes_emit(c, "add i64 %s, %s", v.first, lanes_emit(c, "mul i64 %s, %s", step, steps));
        v.grows = both(c, v.grows, lanes_emit(c, "icmp eq i64 %s, %s", last, v.last));
    }
    v.counts = both(c, v.grows, lanes_emit(c, "icmp eq %s %s, 1", type, step));
    return v;
}

// The threads up to the next one whose remainder is the bound; 0: that isn't known.
static const char *distance_to_remainder(struct lanes_code *c, const struct comparison *r, const struct course *v)
{
    const bool is_mask = flow_is(r->remainder, "and");
    const char *given = lanes_operand(c, &r->remainder->operands[r->value == r->remainder->operands], LANES_FIRST);
    const char *divisor = lanes_emit(c, "add i32 %s, %d", given, is_mask);
    const char *is_known = both(c, v->counts, lanes_emit(c, "icmp sge i32 %s, 0", v->first));
    is_known = both(c, is_known, lanes_emit(c, "icmp sgt i32 %s, 0", divisor));
    const char *rest;
    if (is_mask) {
        is_known =
            both(c, is_known, lanes_emit(c, "icmp eq i32 %s, 0", lanes_emit(c, "and i32 %s, %s", given, divisor)));
        rest = lanes_emit(c, "and i32 %s, %s", v->first, given);
    } else {
        const char *safe = lanes_extreme(c, "umax", "i32", lanes_emit(c, "freeze i32 %s", divisor), "1");
        rest = lanes_emit(c, "urem i32 %s, %s", v->first, safe);
    }
    const char *bound = lanes_operand(c, r->bound, LANES_FIRST);
    const char *round = choose(c, lanes_emit(c, "icmp ult i32 %s, %s", bound, rest), "i32", divisor, "0");
    const char *distance = lanes_emit(c, "add i32 %s, %s", lanes_emit(c, "sub i32 %s, %s", bound, rest), round);
    return choose(c, is_known, "i32", distance, "0");
}

// The same for the comparison of the value itself, in its type. -1: no later thread passes.
static const char *distance_to_bound(struct lanes_code *c, const struct comparison *r, const struct course *v)
{
    const char *type = r->value->type, *bound = lanes_operand(c, r->bound, LANES_FIRST), *distance = "0";
    if (r->relation != '<') {
        const char *is_below = lanes_emit(c, "icmp %clt %s %s, %s", r->sign, type, v->first, bound);
        distance =
            choose(c, both(c, v->counts, is_below), type, lanes_emit(c, "sub %s %s, %s", type, bound, v->first), "0");
    }
    if (r->relation == '>') return distance;
    const char test = r->relation == '=' || r->includes_bound ? 't' : 'e';
    const char *is_beyond = lanes_emit(c, "icmp %cg%c %s %s, %s", r->sign, test, type, v->first, bound);
    return choose(c, both(c, v->grows, is_beyond), type, "-1", distance);
}

// An i32: no thread from `thread` up to this one passes the filter. It may lie beyond the block.
static const char *next_of(struct lanes_code *c, const struct flow_operand *o, bool wanted, const char *thread,
                           uint32_t depth)
{
    if (!is_filter(c, o, wanted, depth)) return thread;
    const struct flow_instruction *i = o->made;
    const struct flow_operand *second = flow_second_of_joint(i, wanted);
    const char *which = second ? "umax" : "umin";
    if (second || (second = flow_second_of_joint(i, !wanted)))
        return lanes_extreme(c, which, "i32", next_of(c, i->operands, wanted, thread, depth - 1),
                             next_of(c, second, wanted, thread, depth - 1));
    struct comparison r;
    (void)read_comparison(c, i, wanted, &r);
    const struct course v = course_of(c, &r, thread);
    const char *type = r.value->type;
    const char *distance = r.remainder ? distance_to_remainder(c, &r, &v) : distance_to_bound(c, &r, &v);
    distance = lanes_emit(c, "freeze %s %s", type, distance);
    distance = lanes_extreme(c, "umin", type, distance, ir_format(c->m, "%u", c->threads));
    if (strcmp(type, "i64") == 0) distance = lanes_emit(c, "trunc i64 %s to i32", distance);
    return lanes_emit(c, "add nuw nsw i32 %s, %s", thread, distance);
}

void lanes_write_filters(struct lanes_code *c)
{
    const struct flow_block *b = c->block;
    for (uint32_t k = 0; k < b->after_count; k++) {
        if (c->blocks[b->after[k]->place].filter != b) continue;
        const char *behind = lanes_emit(c, "add nuw nsw i32 %s, %u", c->first, c->width);
        const char *next = next_of(c, b->code[b->size - 1].operands, k, behind, DEPTH_MAX);
        lanes_store(c, c->next_thread, "i32",
                    lanes_extreme(c, "umin", "i32", next, lanes_load(c, c->next_thread, "i32")));
    }
}

// ---- blocks ----

bool lanes_is_filtered(const struct lanes_code *c, const struct flow_block *b)
{
    const struct flow_block *filter = c->blocks[b->place].filter;
    return filter && c->blocks[filter->place].stretch == c->stretch;
}

// Whether a unit does more in the block than to compute values. A common divisor traps in any unit.
static bool has_work(struct lanes_code *c, const struct flow_block *b)
{
    for (const struct flow_instruction *i = b->code; i < b->code + b->size - 1; i++) {
        if (flow_calls(i, "@mycel_barrier") || flow_reads_launch(c->m, i)) continue;
        if (strcmp(i->type, "void") == 0 || flow_is(i, "load") || flow_calls(i, "@mycel_shuffle")) return true;
        if (flow_is(i, FLOW_DIVISIONS) && !is_common(c, &i->operands[1])) return true;
    }
    return false;
}

static bool is_only_way_in(const struct flow_block *from, const struct flow_block *to)
{
    uint32_t ways = 0;
    for (uint32_t k = 0; k < to->before_count; k++) ways += to->before[k]->place < to->place;
    return ways == 1 && to->place > from->place;
}

static void find_filters_of(struct lanes_code *c, const struct flow_block *b)
{
    const struct flow_instruction *branch = &b->code[b->size - 1];
    const bool runs_once = !b->loop || b->loop->loop_has_barrier;
    if (!flow_is(branch, "br") || b->after_count != 2 || !runs_once || !lanes_has_all_threads(c, b)) return;
    for (uint32_t k = 0; k < 2; k++) {
        const struct flow_block *to = b->after[k];
        if (!is_only_way_in(b, to) || !is_filter(c, branch->operands, k, DEPTH_MAX)) continue;
        c->blocks[to->place].filter = b;
        c->blocks[b->place].leads_to_filter = !c->blocks[b->place].has_work;
    }
}

void lanes_find_filters(struct lanes_code *c)
{
    for (uint32_t at = 0; at < c->flow.block_count; at++) {
        const struct flow_block *b = c->block = c->flow.order[at];
        struct lanes_block *state = &c->blocks[at];
        state->has_work = has_work(c, b);
        if (!state->filter && at) state->filter = c->blocks[b->dominator->place].filter;
        if (c->span == c->threads) find_filters_of(c, b);
    }
    for (uint32_t at = c->flow.block_count; at-- > 0;) {
        const struct flow_block *b = c->flow.order[at];
        if (b->after_count == 1 && !b->has_barrier && !c->blocks[at].has_work)
            c->blocks[at].leads_to_filter = c->blocks[b->after[0]->place].leads_to_filter;
    }
}
