#include "hip/user/vectoriser/lanes_trends.h"

#include <inttypes.h>
#include <string.h>

static enum lanes_trend later(enum lanes_trend a, enum lanes_trend b)
{
    return a > b ? a : b;
}

static enum lanes_trend trend_of(const struct lanes_code *c, const struct flow_operand *o, const struct flow_block *b)
{
    if (!o->made) return LANES_SAME;
    if (uniformity_scatters(o->made->block, o->source ? o->source : b)) return LANES_UNKNOWN;
    return lanes_value_of(c, o->made)->trend;
}

// An address counts in elements of the type that it was last indexed with.
static enum lanes_trend trend_of_strided(const struct flow_instruction *i)
{
    const struct flow_instruction *array = flow_is(i, "getelementptr") ? flow_base(i->operands)->made : i;
    if (!i->shape.stride) return LANES_SAME;
    if (strcmp(i->type, "ptr") != 0) return i->shape.stride == 1 ? LANES_CONSECUTIVE : LANES_APART;
    const bool is_own = array && flow_is(array, "alloca");
    const bool is_dense = is_own ? i->shape.stride == array->interleaved : i->shape.stride > 0 && i->shape.stride <= 8;
    return is_dense ? LANES_CONSECUTIVE : LANES_APART;
}

static enum lanes_trend trend_of_varying(const struct lanes_code *c, const struct flow_instruction *i)
{
    enum lanes_trend all = LANES_SAME;
    uint32_t consecutive = 0;
    for (uint32_t k = flow_is(i, "select") ? 1 : 0; k < i->count; k++) {
        all = later(all, trend_of(c, &i->operands[k], i->block));
        consecutive += trend_of(c, &i->operands[k], i->block) == LANES_CONSECUTIVE;
    }
    // As the depth of a stack is, which some lanes raise while others lower it.
    const bool joins_ways = flow_is(i, "phi") && !i->block->one_way && uniformity_in_unequal_loop(i->block);
    if (joins_ways) return LANES_APART;
    const bool chooses = flow_is(i, "select phi") || ir_among(ir_intrinsic(c->m, i->detail), "smin smax umin umax");
    int64_t row;
    const bool has_short_rows =
        flow_is(i, FLOW_DIVISIONS) && flow_constant(&i->operands[1], &row) && row < 2 * (int64_t)c->width;
    if (all == LANES_CONSECUTIVE && has_short_rows) return LANES_APART;
    if (flow_is(i, "and lshr") && uniformity_of(i->operands, i->block).is_thread && c->row < c->width)
        return LANES_APART;
    if (all == LANES_SAME || chooses || flow_is(i, "zext sext trunc freeze and or urem srem")) return all;
    if (flow_is(i, "add sub getelementptr")) return consecutive > 1 ? LANES_APART : all;
    if (flow_is(i, "udiv sdiv lshr ashr icmp")) return all == LANES_CONSECUTIVE ? LANES_SAME : LANES_UNKNOWN;
    return flow_is(i, "mul shl") ? LANES_APART : LANES_UNKNOWN;
}

void lanes_find_trends(struct lanes_code *c)
{
    for (bool has_changed = true; has_changed;) {
        has_changed = false;
        for (uint32_t at = 0; at < c->flow.block_count; at++) {
            const struct flow_block *b = c->flow.order[at];
            for (const struct flow_instruction *i = b->code; i < b->code + b->size; i++) {
                struct lanes_value *v = lanes_value_of(c, i);
                const enum lanes_trend trend = i->shape.varying ? trend_of_varying(c, i) : trend_of_strided(i);
                has_changed |= trend > v->trend;
                v->trend = later(v->trend, trend);
            }
        }
    }
}

// Bytes by which an address grows with the index that it is made of; 0: it is made of another address.
static uint64_t scale_of(struct lanes_code *c, const struct flow_operand *address)
{
    const struct flow_operand *from = lanes_made_of(c, address);
    const struct flow_instruction *i = address->made;
    if (!from) return 0;
    if (from == i->operands) return scale_of(c, from);
    const char *type = i->detail;
    for (const struct flow_operand *o = i->operands + 2; o <= from; o++) {
        int64_t field;
        type = ir_inner(c->m, type, flow_constant(o, &field) ? (uint64_t)field : 0);
    }
    return ir_size(c->m, type);
}

enum lanes_trend lanes_trend_of_access(struct lanes_code *c, const struct flow_operand *address, uint64_t bytes)
{
    const struct flow_shape shape = uniformity_of(address, c->block);
    if (!shape.varying && !shape.stride) return LANES_SAME;
    if (!shape.varying) return shape.stride == (int64_t)bytes ? LANES_CONSECUTIVE : LANES_APART;
    const enum lanes_trend trend = trend_of(c, address, c->block);
    const uint64_t scale = scale_of(c, address);
    return trend != LANES_SAME && scale && scale != bytes ? LANES_APART : trend;
}

// Compares the narrow numbers that the addresses are made of. Two lanes' addresses then show that none has wrapped.
static struct lanes_run test_stride(struct lanes_code *c, const struct flow_operand *address, int64_t stride)
{
    const struct flow_operand *root = lanes_root_of(c, address);
    const bool is_address = strcmp(root->type, "ptr") == 0;
    const int64_t step = is_address ? stride : stride != 0;
    const char *type = is_address ? "i64" : root->type, *wide = lanes_wide(c, type);
    const char *lane = lanes_outermost(c, false), *own = lanes_wide(c, root->type);
    const char *all = lanes_emit(c, "freeze %s %s", own, lanes_operand(c, root, LANES_VECTOR));
    const char *one = lanes_emit(c, "extractelement %s %s, i64 %s", own, all, lane);
    const char *start = lanes_step(c, root->type, one, -step, lane), *number = start;
    if (is_address) {
        all = lanes_emit(c, "ptrtoint %s %s to %s", own, all, wide);
        number = lanes_emit(c, "ptrtoint ptr %s to i64", start);
    }
    const char *expected =
        lanes_emit(c, "add %s %s, %s", wide, lanes_splat(c, type, number), lanes_numbers(c, type, step));
    const char *others = lanes_emit(c, "xor %s %s, %s", wide, all, expected);
    others = lanes_choose(c, lanes_mask(c, type), wide, others, "zeroinitializer");
    others = lanes_call(c, type, ir_format(c->m, "@llvm.vector.reduce.or.%s", lanes_suffix(c, type)),
                        ir_format(c->m, "%s %s", wide, others));
    struct lanes_run run = {lanes_emit(c, "icmp eq %s %s, 0", type, others),
                            lanes_step(c, "ptr", lanes_made_from(c, address, one), -stride, lane), stride};
    if (is_address || !stride) return run;
    const char *last = ir_format(c->m, "%u", c->width - 1);
    const char *fits = lanes_emit(c, "icmp eq ptr %s, %s", lanes_step(c, "ptr", run.first, stride, last),
                                  lanes_made_from(c, address, lanes_step(c, type, start, 1, last)));
    run.holds = lanes_emit(c, "and i1 %s, %s", run.holds, fits);
    return run;
}

struct lanes_run lanes_run_of(struct lanes_code *c, const struct flow_operand *address, uint64_t bytes)
{
    const struct flow_shape shape = uniformity_of(address, c->block);
    if (!shape.varying)
        return (struct lanes_run){lanes_operand(c, address, LANES_HOLDS), lanes_operand(c, address, LANES_FIRST),
                                  shape.stride};
    const enum lanes_trend trend = lanes_trend_of_access(c, address, bytes);
    const bool has_number = ir_among(lanes_root_of(c, address)->type, "i8 i16 i32 i64 ptr");
    if (trend == LANES_APART || !has_number) return (struct lanes_run){0};
    return test_stride(c, address, trend == LANES_SAME ? 0 : (int64_t)bytes);
}
