#include "hip/user/vectoriser/lanes_prefetch.h"

#include <inttypes.h>
#include <stdlib.h>

#include "hip/user/ir/flow_distance.h"
#include "hip/user/vectoriser/lanes_bounds.h"

enum {
    LINE = 64,
    ITERATIONS = 4,   // ahead, in a loop without barriers
    TILES = 3,        // ahead, between barriers
    STRIDE_MAX = 16,  // beyond it, a unit would ask for more lines than a core can wait for
};

void lanes_prefetch(struct lanes_code *c, const char *address, int64_t offset)
{
    address = lanes_emit(c, "getelementptr i8, ptr %s, i64 %" PRId64, address, offset);
    (void)lanes_call(c, "void", "@llvm.prefetch.p0", ir_format(c->m, "ptr %s, i32 0, i32 3, i32 1", address));
}

// Whether a number or an address changes in a loop at all, or by more than a processor foresees, as that of a loop over
// the grid or down a column does.
static enum motion {
    STILL,
    NEAR,
    FAR
} motion_of(const struct flow_operand *o, const struct flow_block *head, uint32_t depth)
{
    enum { NEAR_MOST = 128 };
    const struct flow_instruction *i = o->made;
    enum motion all = STILL;
    int64_t number;
    if (!i || !flow_in_loop(i->block, head) || !depth) return STILL;
    if (flow_is(i, "phi")) {
        for (const struct flow_operand *from = i->operands; from < i->operands + i->count; from++) {
            const struct flow_instruction *step = from->made;
            if (!step || !flow_in_loop(step->block, head) || !flow_is(step, "add getelementptr")) continue;
            const bool is_near = flow_constant(&step->operands[step->count - 1], &number) && llabs(number) <= NEAR_MOST;
            all = is_near ? NEAR : FAR;
        }
        return all;
    }
    for (uint32_t k = 0; k < i->count && !flow_is(i, "load call"); k++) {
        const enum motion part = motion_of(&i->operands[k], head, depth - 1);
        if (part > all) all = part;
    }
    if (all != NEAR || !flow_is(i, "mul shl")) return all;
    const bool is_small =
        flow_constant(&i->operands[1], &number) && llabs(number) <= (flow_is(i, "mul") ? NEAR_MOST : 7);
    return is_small ? NEAR : FAR;
}

// `last`: the slot of the last address.
static void prefetch_ahead(struct lanes_code *c, const char *address, int64_t bytes, const char *last, uint32_t steps)
{
    const char *now = lanes_emit(c, "freeze i64 %s", lanes_emit(c, "ptrtoint ptr %s to i64", address));
    const char *step = lanes_emit(c, "sub i64 %s, %s", now, lanes_load(c, last, "i64"));
    const char *ahead = lanes_emit(c, "getelementptr [%u x i8], ptr %s, i64 %s", steps, address, step);
    lanes_store(c, last, "i64", now);
    for (int64_t offset = 0; offset < bytes; offset += LINE) lanes_prefetch(c, ahead, offset);
}

static const struct flow_operand *address_of(const struct flow_instruction *i)
{
    return &i->operands[flow_is(i, "store")];
}

// Whether an earlier access of the block reaches the same lines, as that of another field does.
static bool has_near_access(struct lanes_code *c, const struct flow_instruction *later)
{
    int64_t distance;
    for (const struct flow_instruction *i = later->block->code; i < later; i++)
        if (flow_is(i, "load store") && flow_distance(c->m, address_of(i), address_of(later), &distance) &&
            llabs(distance) < LINE / 2)
            return true;
    return false;
}

static bool is_in_buffer(struct lanes_code *c, const struct flow_instruction *i)
{
    return !lanes_object_of(c, address_of(i)).size;
}

static bool runs_once_in_stretch(const struct lanes_code *c, const struct flow_block *b)
{
    return c->has_barriers && c->runs_block && (!b->loop || b->loop->loop_has_barrier);
}

// Otherwise the processor still reads ahead when the next block of a row goes on where this one has ended.
static bool computes_long(const struct lanes_code *c)
{
    bool has_rounds = false;
    for (uint32_t at = 0; at < c->flow.block_count; at++) has_rounds |= c->flow.order[at]->loop_has_barrier;
    return has_rounds;
}

bool lanes_jumps_far(struct lanes_code *c, const struct flow_instruction *i)
{
    enum { DEPTH_MAX = 8 };
    if (!flow_is(i, "load") || !i->block->loop || lanes_object_of(c, i->operands).size) return false;
    const struct flow_shape address = uniformity_of(i->operands, i->block);
    return !address.varying && address.stride == (int64_t)ir_size(c->m, i->type) &&
           motion_of(i->operands, i->block->loop, DEPTH_MAX) == FAR;
}

void lanes_prefetch_run(struct lanes_code *c, const struct flow_instruction *i, const char *first, int64_t stride)
{
    if (!is_in_buffer(c, i) || stride <= 0 || stride > STRIDE_MAX) return;
    if (runs_once_in_stretch(c, i->block)) {
        const bool is_tile = c->row < c->threads;  // its rows may straddle a line that no other unit asks for
        if (has_near_access(c, i) || !(is_tile || computes_long(c))) return;
        const char *last = lanes_lasting_slot(c, lanes_units(c), ir_format(c->m, "i32 %s", c->unit));
        prefetch_ahead(c, first, stride * c->width + (is_tile ? LINE : 0), last, TILES);
        return;
    }
    if (!lanes_jumps_far(c, i)) return;
    const char *last = lanes_slot(c, "i64");
    fprintf(c->slots, "store i64 0, ptr %s\n", last);
    prefetch_ahead(c, first, stride * c->width, last, ITERATIONS);
}

void lanes_prefetch_lane(struct lanes_code *c, const struct flow_instruction *i, const char *address, const char *lane)
{
    if (!i->block->loop || !runs_once_in_stretch(c, i->block) || !is_in_buffer(c, i) || has_near_access(c, i)) return;
    const char *thread = lanes_emit(c, "add i64 %s, %s", lanes_emit(c, "zext i32 %s to i64", c->first), lane);
    prefetch_ahead(c, address, 1, lanes_lasting_slot(c, c->threads, ir_format(c->m, "i64 %s", thread)), TILES);
}
