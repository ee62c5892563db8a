#include "hip/user/lanes_memory.h"

#include <inttypes.h>
#include <string.h>

// A load or a store, and one way to write it, which returns a load's value.
struct access {
    const struct flow_instruction *i;
    const struct flow_operand *address;
    const char *type;
    int64_t stride;
    bool loads;
};
typedef const char *access_way(struct lanes_code *c, const struct access *a);

static const char *access_either(struct lanes_code *c, const struct access *a, const char *condition,
                                 access_way *likely, access_way *other)
{
    if (strcmp(condition, "true") == 0) return likely(c, a);
    const char *wide = lanes_wide(c, a->type), *slot = a->loads ? lanes_slot(c, NULL, wide) : NULL;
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
    return access_masked(c, a, true, lanes_operand(c, a->address, LANES_FIRST), lanes_splat(c, "i1", "true"));
}

static const char *whole_for_some(struct lanes_code *c, const struct access *a)
{
    return access_masked(c, a, true, lanes_operand(c, a->address, LANES_FIRST), c->mask);
}

// Without AVX-512, only loads of 32 or 64 bits have a quick masked instruction.
static const char *access_whole(struct lanes_code *c, const struct access *a)
{
    if (c->uses_masks || (a->loads && a->stride >= 4)) return whole_for_some(c, a);
    return access_either(c, a, all_lanes(c), whole_for_all, whole_for_some);
}

static const char *anywhere_for_all(struct lanes_code *c, const struct access *a)
{
    return access_masked(c, a, false, lanes_operand(c, a->address, LANES_VECTOR), lanes_splat(c, "i1", "true"));
}

// Clang would write a branch for each lane of a scatter.
static const char *anywhere_for_some(struct lanes_code *c, const struct access *a)
{
    if (!a->loads && !c->uses_masks) return lanes_repeat(c, a->i), NULL;
    return access_masked(c, a, false, lanes_operand(c, a->address, LANES_VECTOR), c->mask);
}

static const char *access_anywhere(struct lanes_code *c, const struct access *a)
{
    if (c->uses_masks || (a->loads && ir_size(c->m, a->type) >= 4)) return anywhere_for_some(c, a);
    return access_either(c, a, all_lanes(c), anywhere_for_all, anywhere_for_some);
}

// Elements that lie a stride apart, as those of rows do. One by one, that takes less than a gather on AMD's Zen 3.
static const char *apart_for_all(struct lanes_code *c, const struct access *a)
{
    const char *wide = lanes_wide(c, a->type), *first = lanes_operand(c, a->address, LANES_FIRST);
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
    // Processors don't foresee such reads. So each one asks for a row of the next lanes.
    const int64_t ahead = a->stride * (c->width + c->rows_loaded++ % c->width);
    const char *next = lanes_emit(c, "getelementptr i8, ptr %s, i64 %" PRId64, first, ahead);
    (void)lanes_call(c, "void", "@llvm.prefetch.p0", ir_format(c->m, "ptr %s, i32 0, i32 3, i32 1", next));
    return all;
}

// The addresses come from the first lane's, so no vector of them is computed.
static const char *apart_for_some(struct lanes_code *c, const struct access *a)
{
    const char *first = lanes_operand(c, a->address, LANES_FIRST), *offsets = lanes_wide(c, "i64");
    if (a->loads || c->uses_masks) {
        const char *apart = lanes_emit(c, "mul %s %s, %s", offsets, lanes_numbers(c, "i64"),
                                       lanes_splat(c, "i64", ir_format(c->m, "%" PRId64, a->stride)));
        return access_masked(c, a, false, lanes_emit(c, "getelementptr i8, ptr %s, %s %s", first, offsets, apart),
                             c->mask);
    }
    lanes_store_apart(c, a->i, first, a->stride);
    return NULL;
}

static const char *access_apart(struct lanes_code *c, const struct access *a)
{
    if (c->uses_masks && !a->loads) return apart_for_some(c, a);
    return access_either(c, a, all_lanes(c), apart_for_all, apart_for_some);
}

const char *lanes_access(struct lanes_code *c, const struct flow_instruction *i)
{
    const bool loads = flow_is(i, "load");
    const struct flow_shape shape = uniformity_of(&i->operands[!loads], c->block);
    const struct access a = {i, &i->operands[!loads], loads ? i->type : i->operands[0].type, shape.stride, loads};
    if (!ir_among(a.type, "i8 i16 i32 i64 i128 float double ptr")) ir_fail(c->m, "memory of the type %s", a.type);
    if (shape.varying || !shape.stride) return access_anywhere(c, &a);
    const bool whole = shape.stride == (int64_t)ir_size(c->m, a.type);
    const bool exact = shape.exact || (whole && uniformity_is_int_index(a.address));
    const char *holds = exact ? "true" : lanes_operand(c, a.address, LANES_HOLDS);
    if (whole && !exact && c->retreat) {
        fprintf(c->body, "br i1 %s, label %%holds%u, label %s" LANES_LIKELY "\nholds%u:\n", holds, c->names, c->retreat,
                c->names);
        c->names++;
        holds = "true";
    }
    if (!loads) c->retreat = NULL;  // a lane may change what the next one has loaded
    return access_either(c, &a, holds, whole ? access_whole : access_apart, anywhere_for_some);
}
