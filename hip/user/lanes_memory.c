#include "hip/user/lanes_memory.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "hip/user/lanes_bounds.h"
#include "hip/user/lanes_trends.h"

// A load or a store, and one way to write it, which returns a load's value.
struct access {
    const struct flow_instruction *i;
    const struct flow_operand *address;
    const char *type;
    const char *first;  // with `stride`: the lanes' run (lanes_trends.h)
    int64_t stride;
    bool loads;
};
typedef const char *access_way(struct lanes_code *c, const struct access *a);

static const char *access_either(struct lanes_code *c, const struct access *a, const char *condition,
                                 access_way *likely, access_way *other)
{
    if (strcmp(condition, "true") == 0) return likely(c, a);
    const char *wide = lanes_wide(c, a->type), *slot = a->loads ? lanes_slot(c, wide) : NULL;
    const uint32_t label = c->names++;
    fprintf(c->body, "br i1 %s, label %%way%u.1, label %%way%u.0" LANES_LIKELY "\n", condition, label, label);
    for (int way = 0; way < 2; way++) {
        fprintf(c->body, "way%u.%d:\n", label, way);
        const char *value = (way ? likely : other)(c, a);
        if (slot) lanes_store(c, slot, wide, value);
        fprintf(c->body, "br label %%done%u\n", label);
    }
    fprintf(c->body, "done%u:\n", label);
    return slot ? lanes_load(c, slot, wide) : NULL;
}

static const char *all_lanes(struct lanes_code *c)
{
    return strcmp(c->lanes, "-1") == 0 ? "true" : lanes_emit(c, "icmp eq %s %s, -1", c->bits, c->lanes);
}

// `whole`: the lanes' elements lie side by side, and `address` is the first one's.
static const char *access_masked(struct lanes_code *c, const struct access *a, bool whole, const char *address,
                                 const char *mask)
{
    const char *wide = lanes_wide(c, a->type), *pointer = whole ? "ptr" : lanes_wide(c, "ptr");
    const char *name = ir_format(c->m, "@llvm.masked.%s.%s.%s",
                                 whole      ? a->i->op
                                 : a->loads ? "gather"
                                            : "scatter",
                                 lanes_suffix(c, a->type), whole ? "p0" : lanes_suffix(c, "ptr"));
    const char *where = ir_format(c->m, "%s %s, i32 1, <%u x i1> %s", pointer, address, c->width, mask);
    if (a->loads) return lanes_call(c, wide, name, ir_format(c->m, "%s, %s zeroinitializer", where, wide));
    const char *value = lanes_operand(c, a->i->operands, LANES_VECTOR);
    return lanes_call(c, "void", name, ir_format(c->m, "%s %s, %s", wide, value, where));
}

static const char *whole_for_all(struct lanes_code *c, const struct access *a)
{
    return access_masked(c, a, true, a->first, lanes_splat(c, "i1", "true"));
}

static const char *whole_for_some(struct lanes_code *c, const struct access *a)
{
    return access_masked(c, a, true, a->first, lanes_mask(c, a->type));
}

// No other core sees the image's own arrays, so idle lanes may read their elements, and write them back.
static const char *whole_in_object(struct lanes_code *c, const struct access *a)
{
    const char *wide = lanes_wide(c, a->type), *old = lanes_load(c, a->first, wide);
    if (a->loads) return old;
    lanes_store(c, a->first, wide,
                lanes_choose(c, lanes_mask(c, a->type), wide, lanes_operand(c, a->i->operands, LANES_VECTOR), old));
    return NULL;
}

// For a masked store of narrow elements, Clang would write a branch for each lane.
static const char *whole_one_by_one(struct lanes_code *c, const struct access *a)
{
    if (a->loads || a->stride >= 4) return whole_for_some(c, a);
    lanes_store_apart(c, a->i, a->first, a->stride);
    return NULL;
}

// Without AVX-512, only loads of 32 or 64 bits have a quick masked instruction.
static const char *access_whole(struct lanes_code *c, const struct access *a)
{
    struct lanes_object o = lanes_object_of(c, a->address);
    const bool is_quick = c->has_masks || (a->loads && a->stride >= 4);
    if (strcmp(c->lanes, "-1") == 0) return whole_for_all(c, a);
    // Elements of an interleaved array that lie side by side have one index, and that has been checked.
    if (o.scale > 1) return whole_in_object(c, a);
    if (is_quick) return whole_for_some(c, a);
    if (!o.size || o.start.made)
        return c->is_long ? whole_one_by_one(c, a) : access_either(c, a, all_lanes(c), whole_for_all, whole_one_by_one);
    const char *length = ir_format(c->m, "%" PRId64, a->stride * c->width);
    return access_either(c, a, lanes_is_inside(c, &o, o.start.text, a->first, length), whole_in_object,
                         whole_one_by_one);
}

static const char *anywhere_for_all(struct lanes_code *c, const struct access *a)
{
    return access_masked(c, a, false, lanes_operand(c, a->address, LANES_VECTOR), lanes_splat(c, "i1", "true"));
}

// Clang would write a branch for each lane of a scatter.
static const char *anywhere_for_some(struct lanes_code *c, const struct access *a)
{
    if (!a->loads && !c->has_masks) return lanes_repeat(c, a->i), NULL;
    return access_masked(c, a, false, lanes_operand(c, a->address, LANES_VECTOR), lanes_mask(c, a->type));
}

static const char *access_anywhere(struct lanes_code *c, const struct access *a)
{
    if (c->has_masks || c->is_long || (a->loads && ir_size(c->m, a->type) >= 4)) return anywhere_for_some(c, a);
    return access_either(c, a, all_lanes(c), anywhere_for_all, anywhere_for_some);
}

static void prefetch(struct lanes_code *c, const char *address, int64_t offset)
{
    address = lanes_emit(c, "getelementptr i8, ptr %s, i64 %" PRId64, address, offset);
    (void)lanes_call(c, "void", "@llvm.prefetch.p0", ir_format(c->m, "ptr %s, i32 0, i32 3, i32 1", address));
}

// Elements that lie a stride apart, as those of rows do. One by one, that takes less than a gather on AMD's Zen 3.
static const char *apart_for_all(struct lanes_code *c, const struct access *a)
{
    const char *wide = lanes_wide(c, a->type), *first = a->first;
    const char *all = a->loads ? "poison" : lanes_operand(c, a->i->operands, LANES_VECTOR);
    for (uint32_t lane = 0; lane < c->width; lane++) {
        const char *at = lanes_emit(c, "getelementptr i8, ptr %s, i64 %" PRId64, first, a->stride * lane);
        if (a->loads)
            all = lanes_emit(c, "insertelement %s %s, %s %s, i32 %u", wide, all, a->type, lanes_load(c, at, a->type),
                             lane);
        else
            lanes_store(c, at, a->type, lanes_emit(c, "extractelement %s %s, i32 %u", wide, all, lane));
    }
    if (!a->loads) return NULL;
    if (lanes_object_of(c, a->address).size) return all;
    // Processors don't foresee such reads. So each one asks for a row of the next lanes.
    prefetch(c, first, a->stride * (c->width + c->rows_loaded++ % c->width));
    return all;
}

// The addresses come from the first lane's, so no vector of them is computed.
static const char *apart_for_some(struct lanes_code *c, const struct access *a)
{
    const char *first = a->first, *type = llabs(a->stride) < INT32_MAX / c->width ? "i32" : "i64";
    if (a->loads || c->has_masks) {
        const char *apart = lanes_numbers(c, type, a->stride);
        return access_masked(c, a, false,
                             lanes_emit(c, "getelementptr i8, ptr %s, %s %s", first, lanes_wide(c, type), apart),
                             lanes_mask(c, a->type));
    }
    lanes_store_apart(c, a->i, first, a->stride);
    return NULL;
}

static const char *access_apart(struct lanes_code *c, const struct access *a)
{
    if ((c->has_masks && !a->loads) || (c->is_long && strcmp(c->lanes, "-1") != 0)) return apart_for_some(c, a);
    return access_either(c, a, all_lanes(c), apart_for_all, apart_for_some);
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

// Asks for the memory of a later iteration, which lies as far ahead as the last one lies behind, a few times over.
static void prefetch_ahead(struct lanes_code *c, const struct access *a)
{
    enum { ITERATIONS = 4, LINE = 64, DEPTH_MAX = 8 };
    const struct flow_block *head = c->block->loop;
    if (!head || c->is_long || lanes_object_of(c, a->address).size || motion_of(a->address, head, DEPTH_MAX) != FAR)
        return;
    const char *slot = lanes_slot(c, "i64"), *now = lanes_emit(c, "ptrtoint ptr %s to i64", a->first);
    fprintf(c->slots, "store i64 0, ptr %s\n", slot);
    const char *step = lanes_emit(c, "sub i64 %s, %s", now, lanes_load(c, slot, "i64"));
    const char *ahead = lanes_emit(c, "getelementptr [%d x i8], ptr %s, i64 %s", ITERATIONS, a->first, step);
    lanes_store(c, slot, "i64", now);
    for (int64_t offset = 0; offset < a->stride * c->width; offset += LINE) prefetch(c, ahead, offset);
}

static const char *load_once(struct lanes_code *c, const struct access *a)
{
    return lanes_splat(c, a->type, lanes_load(c, a->first, a->type));
}

const char *lanes_access(struct lanes_code *c, const struct flow_instruction *i)
{
    const bool loads = flow_is(i, "load");
    struct access a = {i, &i->operands[!loads], loads ? i->type : i->operands[0].type, .loads = loads};
    if (!ir_among(a.type, "i8 i16 i32 i64 i128 float double ptr")) ir_fail(c->m, "memory of the type %s", a.type);
    const uint64_t bytes = ir_size(c->m, a.type);
    const struct flow_shape shape = uniformity_of(a.address, c->block);
    struct lanes_run run = lanes_run_of(c, a.address, bytes);
    if (!run.holds || (!run.stride && !loads)) return access_anywhere(c, &a);
    a.first = run.first;
    a.stride = run.stride;
    const bool whole = run.stride == (int64_t)bytes;
    if (shape.varying || !run.stride)
        return access_either(c, &a, run.holds, whole ? access_whole : load_once, access_anywhere);
    if (whole && loads) prefetch_ahead(c, &a);
    if (uniformity_is_int_index(a.address)) run.holds = "true";
    if (!whole && c->is_long && strcmp(run.holds, "true") != 0) return anywhere_for_some(c, &a);
    if (whole && c->retreat && strcmp(run.holds, "true") != 0) {
        fprintf(c->body, "br i1 %s, label %%holds%u, label %s" LANES_LIKELY "\nholds%u:\n", run.holds, c->names,
                c->retreat, c->names);
        c->names++;
        run.holds = "true";
    }
    if (!loads) c->retreat = NULL;  // a lane may change what the next one has loaded
    return access_either(c, &a, run.holds, whole ? access_whole : access_apart, anywhere_for_some);
}
