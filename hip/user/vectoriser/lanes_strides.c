#include "hip/user/vectoriser/lanes_strides.h"

#include <inttypes.h>
#include <string.h>

#include "hip/user/vectoriser/lanes_division.h"

// Whether it widens an index such as `threadIdx.x - 1`, which wraps in the first lane of each row. That lane is idle.
static bool wraps_in_front(const struct lanes_code *c, const struct flow_instruction *i)
{
    int64_t constant;
    if (!c->has_shared || !flow_is(i, "zext") || i->shape.exact || i->shape.stride != 1) return false;
    const struct flow_instruction *sum = i->operands->made;
    return strcmp(sum->type, "i32") == 0 && flow_is(sum, "add") && flow_constant(&sum->operands[1], &constant) &&
           constant < 0;
}

// Counts back from the last lane, so that it is right for the lanes behind the wrap.
static const char *widen_from_last(struct lanes_code *c, const struct flow_instruction *i)
{
    const char *last = lanes_emit(c, "add i32 %s, %u", lanes_operand(c, i->operands, LANES_FIRST), c->width - 1);
    return lanes_emit(c, "sub %s %s, %u", i->type, lanes_emit(c, "zext i32 %s to %s", last, i->type), c->width - 1);
}

static bool divides_thread_by_row(const struct lanes_code *c, const struct flow_instruction *i)
{
    int64_t divisor;
    if (!c->flow.padded_row || !flow_is(i, "udiv urem") || !uniformity_of(i->operands, i->block).is_thread)
        return false;
    return flow_constant(&i->operands[1], &divisor) && divisor == c->span;
}

// Clang wouldn't see that the division gives back the unit's row and column.
static const char *place_in_block(struct lanes_code *c, const struct flow_instruction *i)
{
    const char *place = c->own_row;
    if (flow_is(i, "urem"))
        place = lanes_emit(c, "sub i32 %s, %s", c->first, lanes_emit(c, "mul i32 %s, %u", place, c->span));
    if (strcmp(i->type, "i32") == 0) return place;
    return lanes_emit(c, "%s i32 %s to %s", ir_size(c->m, i->type) < 4 ? "trunc" : "zext", place, i->type);
}

const char *lanes_stride_start(struct lanes_code *c, const struct flow_instruction *i)
{
    if (divides_thread_by_row(c, i)) return place_in_block(c, i);
    if (wraps_in_front(c, i)) return widen_from_last(c, i);
    return uniformity_splits_index(i) ? lanes_split_first(c, i) : NULL;
}

// The lanes' indices differ only in their low bits, and the mask leaves those as they are.
static const char *keeps_low_bits(struct lanes_code *c, const struct flow_instruction *i)
{
    const struct flow_operand *mask = uniformity_masks_index(i), *index = &i->operands[mask == i->operands];
    const char *changed =
        lanes_emit(c, "xor %s %s, %d", i->type, lanes_operand(c, mask, LANES_FIRST), -flow_is(i, "and"));
    changed = lanes_emit(c, "or %s %s, %s", i->type, changed, lanes_operand(c, index, LANES_FIRST));
    changed = lanes_emit(c, "and %s %s, %u", i->type, changed, c->width - 1);
    return lanes_emit(c, "freeze i1 %s", lanes_emit(c, "icmp eq %s %s, 0", i->type, changed));
}

// The operands' strides hold, and the last lane's value is as far from the first one's as the stride says.
const char *lanes_stride_holds(struct lanes_code *c, const struct flow_instruction *i, const char *first)
{
    const char *holds = "true";
    for (uint32_t k = 0; k < i->count; k++)
        holds = lanes_emit(c, "and i1 %s, %s", holds, lanes_operand(c, &i->operands[k], LANES_HOLDS));
    if (uniformity_splits_index(i)) return lanes_emit(c, "and i1 %s, %s", holds, lanes_share_row(c, i));
    if (uniformity_masks_index(i)) return lanes_emit(c, "and i1 %s, %s", holds, keeps_low_bits(c, i));
    if (!uniformity_may_wrap(i) || !i->shape.stride) return holds;
    if (wraps_in_front(c, i)) {
        const char *least = lanes_step(c, i->type, first, 1, lanes_outermost(c, false));
        const char *fits = lanes_emit(c, "icmp sge %s %s, 0", i->type, least);
        return lanes_emit(c, "freeze i1 %s", lanes_emit(c, "and i1 %s, %s", holds, fits));
    }
    struct lanes_operands last = lanes_operands_of(c, i, LANES_FIRST);
    const int64_t steps = c->width - 1;
    if (flow_is(i, "sext zext") && strcmp(last.types[0], "i32") == 0 && i->shape.stride > 0) {  // the usual index
        const bool is_signed = flow_is(i, "sext");
        const int64_t most = (is_signed ? (int64_t)INT32_MAX : (int64_t)UINT32_MAX) - steps * i->shape.stride;
        const char *fits = lanes_emit(c, "icmp %cle i32 %s, %" PRId64, is_signed ? 's' : 'u', last.values[0], most);
        return lanes_emit(c, "freeze i1 %s", lanes_emit(c, "and i1 %s, %s", holds, fits));
    }
    last.values[0] = lanes_emit(c, "add %s %s, %" PRId64, last.types[0], last.values[0],
                                steps * uniformity_of(&i->operands[0], c->block).stride);
    const char *apart = lanes_emit(c, "sub %s %s, %s", i->type, lanes_repeat_with(c, i, i->type, &last), first);
    const char *right = lanes_emit(c, "icmp eq %s %s, %" PRId64, i->type, apart, steps * i->shape.stride);
    return lanes_emit(c, "freeze i1 %s", lanes_emit(c, "and i1 %s, %s", holds, right));
}
