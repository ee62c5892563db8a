#include "hip/user/vectoriser/lanes_conditions.h"

#include <inttypes.h>
#include <string.h>

// A comparison as "counter < bound" or "counter == bound", or as the opposite of that.
struct comparison {
    const char *type, *counter, *bound;  // the counter is lane 0's
    int64_t stride;                      // 1 or -1
    char sign;                           // 's' or 'u'; 0: it tests for equality
    bool includes_bound;                 // "<="
    bool is_negated;
    bool may_wrap;  // between the first lane and the last
};

// The operand that counts, if the instruction compares such a one with a uniform one; else -1.
static int counting_side(const struct lanes_code *c, const struct flow_instruction *i)
{
    if (!flow_is(i, "icmp") || !ir_among(i->operands[0].type, "i32 i64")) return -1;
    const int side = uniformity_is_uniform(uniformity_of(i->operands, c->block));
    const struct flow_shape s = uniformity_of(&i->operands[side], c->block);
    const bool counts = s.exact && (s.stride == 1 || s.stride == -1);
    return counts && uniformity_is_uniform(uniformity_of(&i->operands[!side], c->block)) ? side : -1;
}

static bool read_comparison(struct lanes_code *c, const struct flow_instruction *i, struct comparison *r)
{
    const int side = counting_side(c, i);
    if (side < 0) return false;
    const struct flow_shape s = uniformity_of(&i->operands[side], c->block);
    *r = (struct comparison){.type = i->operands[0].type,
                             .counter = lanes_operand(c, &i->operands[side], LANES_FIRST),
                             .bound = lanes_operand(c, &i->operands[!side], LANES_FIRST),
                             .stride = s.stride,
                             .is_negated = strcmp(i->detail, "ne") == 0,
                             .may_wrap = !uniformity_is_aligned(s, c->width)};
    if (ir_among(i->detail, "eq ne")) return true;
    // The test is one such as "slt" or "uge".
    r->sign = i->detail[0];
    r->is_negated = (i->detail[1] == 'g') != side;
    r->includes_bound = (i->detail[2] == 'e') != r->is_negated;
    return true;
}

static const char *is_below(struct lanes_code *c, const struct comparison *r, const char *counter)
{
    return lanes_emit(c, "icmp %cl%c %s %s, %s", r->sign, r->includes_bound ? 'e' : 't', r->type, counter, r->bound);
}

// The number of steps from lane 0 to the lane whose counter is `value`, as an unsigned number.
static const char *steps_to(struct lanes_code *c, const struct comparison *r, const char *value)
{
    return lanes_emit(c, "sub %s %s, %s", r->type, r->stride > 0 ? value : r->counter,
                      r->stride > 0 ? r->counter : value);
}

// `pattern`, shifted by that many lanes; 0 if they are more than there are.
static const char *shifted(struct lanes_code *c, const struct comparison *r, const char *pattern, const char *steps)
{
    const char *is_near = lanes_emit(c, "icmp ult %s %s, %u", r->type, steps, c->width);
    if (strcmp(r->type, c->bits) != 0) steps = lanes_emit(c, "trunc %s %s to %s", r->type, steps, c->bits);
    const char *bits = lanes_emit(c, "shl %s %s, %s", c->bits, pattern, steps);
    return lanes_emit(c, "select i1 %s, %s %s, %s 0", is_near, c->bits, bits, c->bits);
}

// The lanes behind the step between the counter's values `low` and `low` + 1.
static const char *lanes_behind(struct lanes_code *c, const struct comparison *r, const char *low)
{
    return shifted(c, r, "-2", steps_to(c, r, lanes_emit(c, "add %s %s, %d", r->type, low, r->stride < 0)));
}

// The result is that of lane 0, and changes where the counter passes the bound, and where it wraps.
static const char *where_compares(struct lanes_code *c, const struct comparison *r)
{
    if (!r->sign) return shifted(c, r, "1", steps_to(c, r, r->bound));
    const char *bits = lanes_emit(c, "sext i1 %s to %s", is_below(c, r, r->counter), c->bits);
    const char *last_below = lanes_emit(c, "sub %s %s, %d", r->type, r->bound, !r->includes_bound);
    bits = lanes_emit(c, "xor %s %s, %s", c->bits, bits, lanes_behind(c, r, last_below));
    const char *greatest =
        r->sign == 'u' ? "-1" : ir_format(c->m, "%" PRId64, r->type[1] == '3' ? INT32_MAX : INT64_MAX);
    // Where the bound is the end of the range, the two changes cancel each other.
    return lanes_emit(c, "xor %s %s, %s", c->bits, bits, r->may_wrap ? lanes_behind(c, r, greatest) : "0");
}

// The instruction, if the current block can compute it again.
static const struct flow_instruction *at_hand(const struct lanes_code *c, const struct flow_operand *o)
{
    const struct flow_instruction *i = o->made;
    if (!i || i->block == c->block) return i;
    return i->shape.varying && lanes_value_of(c, i)->derivation && !uniformity_scatters(i->block, c->block) ? i : NULL;
}

static const char *frozen(struct lanes_code *c, const char *type, const char *value)
{
    return lanes_emit(c, "freeze %s %s", type, value);
}

// The other operand of `!`, `&&` or `||`; NULL: the instruction is none of them.
static const struct flow_operand *second_of_logic(const struct flow_instruction *i)
{
    if (flow_is(i, "xor")) return &i->operands[1];
    return flow_second_of_joint(i, true) ? flow_second_of_joint(i, true) : flow_second_of_joint(i, false);
}

// Whether all parts of a condition are vectors anyway. These are joined first, and become bits once.
static bool is_of_vectors(const struct lanes_code *c, const struct flow_operand *o, uint32_t depth)
{
    const struct flow_instruction *i = at_hand(c, o);
    if (!i || flow_is(i, "phi") || uniformity_is_uniform(i->shape) || counting_side(c, i) >= 0) return false;
    if (!depth || !second_of_logic(i)) return true;
    return is_of_vectors(c, i->operands, depth - 1) && is_of_vectors(c, second_of_logic(i), depth - 1);
}

static const char *where_within(struct lanes_code *c, const struct flow_operand *o, uint32_t depth)
{
    const struct flow_instruction *i = o->made;
    struct comparison r;
    if (!i || (!i->shape.varying && !uniformity_scatters(i->block, c->block)))
        return lanes_emit(c, "sext i1 %s to %s", frozen(c, "i1", lanes_operand(c, o, LANES_FIRST)), c->bits);
    const struct lanes_value *v = lanes_value_of(c, i);
    if (!at_hand(c, o))
        return lanes_get(c, v->saved[uniformity_scatters(i->block, c->block) ? LANES_KEPT : LANES_VECTOR]);
    if (flow_is(i, "phi")) return v->bits;
    if (is_of_vectors(c, o, depth)) return lanes_bits_of(c, lanes_operand(c, o, LANES_VECTOR));
    if (read_comparison(c, i, &r))
        return frozen(c, c->bits, lanes_emit(c, "xor %s %s, %d", c->bits, where_compares(c, &r), -r.is_negated));
    const char *op = flow_second_of_joint(i, true) ? "and" : "or";
    const char *a = where_within(c, i->operands, depth - 1), *b = where_within(c, second_of_logic(i), depth - 1);
    return lanes_emit(c, "%s %s %s, %s", flow_is(i, "xor") ? "xor" : op, c->bits, a, b);
}

const char *lanes_where(struct lanes_code *c, const struct flow_operand *o)
{
    enum { DEPTH_MAX = 8 };
    return where_within(c, o, DEPTH_MAX);
}

// Unless the counter wraps, one lane decides for all: the greatest if it must be below the bound, else the least.
static const char *all_compare(struct lanes_code *c, const struct comparison *r, bool wanted)
{
    const bool must_be_below = wanted != r->is_negated;
    if (!r->sign) return NULL;
    const char *last = lanes_emit(c, "add %s %s, %" PRId64, r->type, r->counter, r->stride * (lanes_in_unit(c) - 1));
    const char *least = r->stride > 0 ? r->counter : last, *greatest = r->stride > 0 ? last : r->counter;
    const char *all =
        lanes_emit(c, "icmp eq i1 %s, %d", is_below(c, r, must_be_below ? greatest : least), must_be_below);
    if (!r->may_wrap) return all;
    return lanes_emit(c, "and i1 %s, %s", all, lanes_emit(c, "icmp %clt %s %s, %s", r->sign, r->type, least, greatest));
}

const char *lanes_all_agree(struct lanes_code *c, const struct flow_operand *o, bool wanted)
{
    const struct flow_instruction *i = at_hand(c, o);
    struct comparison r;
    if (uniformity_is_uniform(uniformity_of(o, c->block)))
        return frozen(c, "i1", lanes_emit(c, "icmp eq i1 %s, %d", lanes_operand(c, o, LANES_FIRST), wanted));
    if (!i) return NULL;
    if (read_comparison(c, i, &r)) {
        const char *all = all_compare(c, &r, wanted);
        return all ? frozen(c, "i1", all) : NULL;
    }
    const struct flow_operand *second = flow_second_of_joint(i, wanted);
    const char *a = second ? lanes_all_agree(c, i->operands, wanted) : NULL;
    const char *b = a ? lanes_all_agree(c, second, wanted) : NULL;
    return b ? lanes_emit(c, "and i1 %s, %s", a, b) : NULL;
}
