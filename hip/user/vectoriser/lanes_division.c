#include "hip/user/vectoriser/lanes_division.h"

#include <inttypes.h>
#include <string.h>

#include "hip/user/cpu/guards.h"

// The factor is (1 + 2^-50) / d. After two roundings, x times it lies between x / d and (1 + 2^-49) x / d. The next
// whole number is at least 1 / d away, so the product has the whole part of x / d for any x up to EXACT_MAX.
#define ABOVE_ONE "0x3FF0000000000004"
#define BELOW_ONE "0x3FEFFFFFFFFFFFF8"  // 1 - 2^-50
#define EXACT_MAX (INT64_C(1) << 48)

static bool is_long(const struct flow_instruction *i)
{
    return strcmp(i->type, "i64") == 0;
}

bool lanes_is_long_division(const struct flow_instruction *i)
{
    int64_t divisor;
    if (!flow_is(i, FLOW_DIVISIONS) || !is_long(i)) return false;
    return !flow_constant(&i->operands[1], &divisor) || __builtin_popcountll((uint64_t)divisor) > 1;
}

// `sign`: 's' or 'u'.
static const char *factor_of(struct lanes_code *c, char sign, const char *type, const char *divisor)
{
    return lanes_emit(c, "fdiv double " ABOVE_ONE ", %s",
                      lanes_emit(c, "%citofp %s %s to double", sign, type, divisor));
}

static const char *remainder_of(struct lanes_code *c, const struct lanes_operands *o, const char *quotient)
{
    const char *type = o->types[0];
    return lanes_emit(c, "sub %s %s, %s", type, o->values[0],
                      lanes_emit(c, "mul %s %s, %s", type, quotient, o->values[1]));
}

static const char *result_of(struct lanes_code *c, const struct flow_instruction *i, const struct lanes_operands *o,
                             const char *quotient)
{
    return flow_is(i, "udiv sdiv") ? quotient : remainder_of(c, o, quotient);
}

typedef const char *division_way(struct lanes_code *c, const struct flow_instruction *i, struct lanes_operands o);

// Returns `result` if the i1 holds, and otherwise divides in another way.
static const char *unless_large(struct lanes_code *c, const struct flow_instruction *i, const struct lanes_operands *o,
                                const char *are_small, const char *result, division_way *other)
{
    const char *slot = lanes_slot(c, o->types[0]);
    const uint32_t label = c->names++;
    lanes_store(c, slot, o->types[0], result);
    fprintf(c->body, "br i1 %s, label %%done%u, label %%large%u" LANES_LIKELY "\nlarge%u:\n", are_small, label, label,
            label);
    lanes_store(c, slot, o->types[0], other(c, i, *o));
    fprintf(c->body, "br label %%done%u\ndone%u:\n", label, label);
    return lanes_load(c, slot, o->types[0]);
}

// ---- scalars ----

// Right for all numbers of 32 bits, and for those of 64 bits from 0 to EXACT_MAX. A divisor of 0 gives any number.
static const char *scalar_quotient(struct lanes_code *c, const struct flow_instruction *i,
                                   const struct lanes_operands *o)
{
    const char *sign = is_long(i) ? "s" : i->op;
    const char *x = lanes_emit(c, "%citofp %s %s to double", *sign, i->type, o->values[0]);
    x = lanes_emit(c, "fmul double %s, %s", x, factor_of(c, *sign, i->type, o->values[1]));
    x = lanes_emit(c, "freeze i64 %s", lanes_emit(c, "fptosi double %s to i64", x));
    return is_long(i) ? x : lanes_emit(c, "trunc i64 %s to i32", x);
}

// A divisor of -1 never faults.
static const char *divide_one(struct lanes_code *c, const struct flow_instruction *i, struct lanes_operands one)
{
    const char *type = i->type, *divisor = one.values[1];
    if (*i->op == 'u') return lanes_repeat_with(c, i, type, &one);
    const char *negates = lanes_emit(c, "icmp eq %s %s, -1", type, divisor);
    const char *negated = lanes_emit(c, "sub %s 0, %s", type, one.values[0]);
    one.values[0] = lanes_emit(c, "select i1 %s, %s %s, %s %s", negates, type, negated, type, one.values[0]);
    one.values[1] = lanes_emit(c, "select i1 %s, %s 1, %s %s", negates, type, type, divisor);
    return lanes_repeat_with(c, i, type, &one);
}

const char *lanes_divide_scalars(struct lanes_code *c, const struct flow_instruction *i, struct lanes_operands one,
                                 bool is_invariant)
{
    lanes_require(c, lanes_emit(c, "icmp ne %s %s, 0", i->type, one.values[1]), KERNEL_ADDRESS_DIVISION);
    if (!is_invariant || !ir_among(i->type, "i32 i64")) return divide_one(c, i, one);
    const char *result = result_of(c, i, &one, scalar_quotient(c, i, &one));
    if (!is_long(i)) return result;
    const char *both = lanes_emit(c, "freeze i64 %s", lanes_emit(c, "or i64 %s, %s", one.values[0], one.values[1]));
    return unless_large(c, i, &one, lanes_emit(c, "icmp ult i64 %s, %" PRId64, both, EXACT_MAX), result, divide_one);
}

// ---- rows ----

static struct lanes_operands operands_as(struct lanes_code *c, const struct flow_instruction *i, enum lanes_form form)
{
    struct lanes_operands both = {0};
    for (int k = 0; k < 2; k++) {
        both.types[k] = form == LANES_FIRST ? i->type : lanes_wide(c, i->type);
        both.values[k] = lanes_operand(c, &i->operands[k], form);
    }
    return both;
}

static const char *row_of(struct lanes_code *c, const struct flow_instruction *i, const struct lanes_operands *first)
{
    int64_t length;
    if (!flow_constant(&i->operands[1], &length)) return scalar_quotient(c, i, first);
    return lanes_emit(c, "udiv %s %s, %" PRId64, i->type, first->values[0], length);
}

const char *lanes_split_first(struct lanes_code *c, const struct flow_instruction *i)
{
    const struct lanes_operands first = operands_as(c, i, LANES_FIRST);
    return result_of(c, i, &first, row_of(c, i, &first));
}

const char *lanes_share_row(struct lanes_code *c, const struct flow_instruction *i)
{
    const struct lanes_operands first = operands_as(c, i, LANES_FIRST);
    const int64_t span = i->operands->made->shape.stride * (c->width - 1);
    const int64_t most = is_long(i) ? EXACT_MAX : INT32_MAX - span;
    const char *last =
        lanes_emit(c, "add %s %s, %" PRId64, i->type, remainder_of(c, &first, row_of(c, i, &first)), span);
    const char *holds = lanes_emit(c, "icmp ult %s %s, %s", i->type, last, first.values[1]);
    for (int k = 0; k < 2; k++) {
        const char *is_small = lanes_emit(c, "icmp ule %s %s, %" PRId64, i->type, first.values[k], most);
        holds = lanes_emit(c, "and i1 %s, %s", holds, is_small);
    }
    return lanes_emit(c, "freeze i1 %s", holds);
}

// ---- vectors ----

// An i1: the vector of truths has none in a lane that isn't idle.
static const char *in_no_lane(struct lanes_code *c, const char *truths)
{
    const char *bits = lanes_emit(c, "and %s %s, %s", c->bits, lanes_bits_of(c, truths), c->lanes);
    return lanes_emit(c, "icmp eq %s %s, 0", c->bits, bits);
}

static bool has_uniform_divisor(const struct lanes_code *c, const struct flow_instruction *i)
{
    return uniformity_is_uniform(uniformity_of(&i->operands[1], c->block));
}

// The operands are vectors of 32 bits.
static const char *divide_as_doubles(struct lanes_code *c, const struct flow_instruction *i, char sign,
                                     const struct lanes_operands *o)
{
    const char *wide = o->types[0], *doubles = lanes_wide(c, "double");
    const char *x = lanes_emit(c, "%citofp %s %s to %s", sign, wide, o->values[0], doubles);
    if (has_uniform_divisor(c, i)) {
        const char *factor = factor_of(c, sign, i->type, lanes_operand(c, &i->operands[1], LANES_FIRST));
        x = lanes_emit(c, "fmul %s %s, %s", doubles, x, lanes_splat(c, "double", factor));
    } else {
        x = lanes_emit(c, "fdiv %s %s, %s", doubles, x,
                       lanes_emit(c, "%citofp %s %s to %s", sign, wide, o->values[1], doubles));
    }
    return result_of(c, i, o, lanes_emit(c, "fpto%ci %s %s to %s", sign, doubles, x, wide));
}

// Clang writes one division for each lane. Idle lanes get a divisor that doesn't fault.
static const char *divide_each(struct lanes_code *c, const struct flow_instruction *i, struct lanes_operands all)
{
    all.values[1] = lanes_choose(c, lanes_mask(c, i->type), all.types[1], all.values[1], lanes_splat(c, i->type, "1"));
    return lanes_repeat_with(c, i, all.types[0], &all);
}

// Only the lanes that aren't idle divide.
static const char *divide_busy_lanes(struct lanes_code *c, const struct flow_instruction *i, struct lanes_operands all)
{
    const char *wide = all.types[0], *arrays[] = {lanes_slot(c, wide), lanes_slot(c, wide)}, *at[2];
    struct lanes_operands one = {.types = {i->type, i->type}};
    for (int k = 0; k < 2; k++) lanes_store(c, arrays[k], wide, all.values[k]);
    const struct lanes_loop loop = lanes_begin_loop(c, c->names++, false);
    for (int k = 0; k < 2; k++) {
        at[k] = lanes_emit(c, "getelementptr %s, ptr %s, i64 %s", i->type, arrays[k], loop.lane);
        one.values[k] = lanes_load(c, at[k], i->type);
    }
    lanes_store(c, at[0], i->type, divide_one(c, i, one));
    lanes_end_loop(c, loop);
    return lanes_load(c, arrays[0], wide);
}

// The factor is (1 - 2^-50) / d. After four roundings, x times it lies between (1 - 2^-49) x / d and x / d. So the
// first step leaves less than d + 2^15, and the second one less than 2 d. No step overflows.
static struct lanes_operands divide_unsigned_longs(struct lanes_code *c, const char *x, const char *divisor,
                                                   const char *factor)
{
    const char *wide = lanes_wide(c, "i64"), *doubles = lanes_wide(c, "double"), *quotient = "zeroinitializer";
    for (int step = 0; step < 2; step++) {
        const char *real = lanes_emit(c, "uitofp %s %s to %s", wide, x, doubles);
        real = lanes_emit(c, "fmul %s %s, %s", doubles, real, factor);
        const char *part = lanes_emit(c, "fptoui %s %s to %s", doubles, real, wide);
        x = lanes_emit(c, "sub %s %s, %s", wide, x, lanes_emit(c, "mul %s %s, %s", wide, part, divisor));
        quotient = lanes_emit(c, "add %s %s, %s", wide, quotient, part);
    }
    const char *fits_again = lanes_emit(c, "icmp uge %s %s, %s", wide, x, divisor);
    const char *next = lanes_emit(c, "add %s %s, %s", wide, quotient, lanes_splat(c, "i64", "1"));
    const char *less = lanes_emit(c, "sub %s %s, %s", wide, x, divisor);
    return (struct lanes_operands){
        .values = {lanes_choose(c, fits_again, wide, next, quotient), lanes_choose(c, fits_again, wide, less, x)}};
}

static const char *magnitude_of(struct lanes_code *c, const struct flow_instruction *i, const char *type,
                                const char *value)
{
    if (*i->op == 'u') return value;
    const char *name = ir_format(c->m, "@llvm.abs.%s", *type == '<' ? lanes_suffix(c, "i64") : "i64");
    return lanes_call(c, type, name, ir_format(c->m, "%s %s, i1 false", type, value));
}

// AVX-512 converts between doubles and integers of 64 bits, and multiplies these.
static const char *divide_in_two_steps(struct lanes_code *c, const struct flow_instruction *i,
                                       struct lanes_operands all)
{
    const char *wide = all.types[0], *doubles = lanes_wide(c, "double"), *factor;
    const char *divisor = magnitude_of(c, i, wide, all.values[1]);
    if (has_uniform_divisor(c, i)) {
        const char *one = magnitude_of(c, i, "i64", lanes_operand(c, &i->operands[1], LANES_FIRST));
        factor = lanes_emit(c, "fdiv double " BELOW_ONE ", %s", lanes_emit(c, "uitofp i64 %s to double", one));
        factor = lanes_splat(c, "double", factor);
    } else {
        const char *real = lanes_emit(c, "uitofp %s %s to %s", wide, divisor, doubles);
        factor = lanes_emit(c, "fdiv %s %s, %s", doubles, lanes_splat(c, "double", BELOW_ONE), real);
    }
    const struct lanes_operands both =
        divide_unsigned_longs(c, magnitude_of(c, i, wide, all.values[0]), divisor, factor);
    const char *result = both.values[flow_is(i, "urem srem")], *sign = all.values[0];
    if (*i->op == 'u') return result;
    if (flow_is(i, "sdiv")) sign = lanes_emit(c, "xor %s %s, %s", wide, sign, all.values[1]);
    const char *is_negative = lanes_emit(c, "icmp slt %s %s, zeroinitializer", wide, sign);
    return lanes_choose(c, is_negative, wide, lanes_emit(c, "sub %s zeroinitializer, %s", wide, result), result);
}

static const char *divide_any_longs(struct lanes_code *c, const struct flow_instruction *i, struct lanes_operands all)
{
    if (c->has_masks) return divide_in_two_steps(c, i, all);
    return strcmp(c->lanes, "-1") == 0 ? divide_each(c, i, all) : divide_busy_lanes(c, i, all);
}

// Indices of 64 bits mostly fit into an int.
static const char *divide_longs(struct lanes_code *c, const struct flow_instruction *i,
                                const struct lanes_operands *all)
{
    const char *wide = all->types[0], *ints = lanes_wide(c, "i32");
    struct lanes_operands narrow = {.types = {ints, ints}};
    for (int k = 0; k < 2; k++) narrow.values[k] = lanes_emit(c, "trunc %s %s to %s", wide, all->values[k], ints);
    const char *result = lanes_emit(c, "sext %s %s to %s", ints, divide_as_doubles(c, i, 's', &narrow), wide);
    const char *both = lanes_emit(c, "or %s %s, %s", wide, all->values[0], all->values[1]);
    const char *large = lanes_emit(c, "icmp ugt %s %s, %s", wide, both, lanes_splat(c, "i64", "2147483647"));
    return unless_large(c, i, all, in_no_lane(c, large), result, divide_any_longs);
}

const char *lanes_divide_vectors(struct lanes_code *c, const struct flow_instruction *i)
{
    const struct lanes_operands all = operands_as(c, i, LANES_VECTOR);
    const char *are_zero = lanes_emit(c, "icmp eq %s %s, zeroinitializer", all.types[1], all.values[1]);
    lanes_require(c, in_no_lane(c, are_zero), KERNEL_ADDRESS_DIVISION);
    if (strcmp(i->type, "i32") == 0) return divide_as_doubles(c, i, *i->op, &all);
    if (!is_long(i)) return divide_each(c, i, all);
    return has_uniform_divisor(c, i) && i->operands[1].made ? divide_longs(c, i, &all) : divide_any_longs(c, i, all);
}
