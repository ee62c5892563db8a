#include "hip/user/vectoriser/lanes_memory.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "hip/user/ir/flow_distance.h"
#include "hip/user/vectoriser/lanes_bounds.h"
#include "hip/user/vectoriser/lanes_prefetch.h"
#include "hip/user/vectoriser/lanes_trends.h"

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

static int64_t piece_bytes(const struct lanes_code *c, const struct access *a)
{
    return MAX(a->stride, MIN(16, a->stride * c->width / 4));
}

// Copies the elements of neighbouring lanes in pieces, of which those at the ends overlap.
static const char *store_in_pieces(struct lanes_code *c, const struct access *a)
{
    const int64_t piece = piece_bytes(c, a);
    const char *wide = lanes_wide(c, a->type), *array = lanes_slot(c, wide);
    const char *type = ir_format(c->m, "<%" PRId64 " x i8>", piece);
    const char *least = lanes_step(c, "i64", "0", a->stride, lanes_outermost(c, false));
    const char *most =
        lanes_step(c, "i64", ir_format(c->m, "%" PRId64, a->stride - piece), a->stride, lanes_outermost(c, true));
    lanes_store(c, array, wide, lanes_emit(c, "freeze %s %s", wide, lanes_operand(c, a->i->operands, LANES_VECTOR)));
    for (int64_t start = 0; start < a->stride * c->width; start += piece) {
        const char *at = lanes_extreme(c, "umax", "i64", least, ir_format(c->m, "%" PRId64, start));
        at = lanes_extreme(c, "umin", "i64", at, most);
        const char *bytes = lanes_load(c, lanes_emit(c, "getelementptr i8, ptr %s, i64 %s", array, at), type);
        lanes_store(c, lanes_emit(c, "getelementptr i8, ptr %s, i64 %s", a->first, at), type, bytes);
    }
    return NULL;
}

static bool follows_data(const struct flow_operand *o, uint32_t depth)
{
    const struct flow_instruction *i = o->made;
    if (!i || !i->shape.varying || !depth) return false;
    bool follows = flow_is(i, "load");
    for (uint32_t k = 0; k < i->count && !follows; k++) follows = follows_data(&i->operands[k], depth - 1);
    return follows;
}

// Whether a test of loaded values has chosen the block's lanes, which then lie anywhere.
static bool has_random_lanes(const struct flow_block *b)
{
    enum { DEPTH_MAX = 4 };
    const struct flow_block *from = uniformity_lanes_of(b)->dominator;
    return from && from->after_count > 1 && follows_data(from->code[from->size - 1].operands, DEPTH_MAX);
}

// Mostly the lanes are neighbours, as inside a tile's halo. On Zen 3, a masked store takes as long as 40 instructions.
static const char *whole_for_neighbours(struct lanes_code *c, const struct access *a)
{
    const char *all = lanes_emit(c, "zext %s %s to i64", c->bits, c->lanes);
    const char *low = lanes_emit(c, "lshr i64 %s, %s", all, lanes_outermost(c, false));
    const char *behind_gap = lanes_emit(c, "and i64 %s, %s", low, lanes_emit(c, "add i64 %s, 1", low));
    const char *fill_piece = lanes_emit(c, "icmp uge i64 %s, %d", low, (1 << piece_bytes(c, a) / a->stride) - 1);
    const char *fit = lanes_emit(c, "and i1 %s, %s", fill_piece, lanes_emit(c, "icmp eq i64 %s, 0", behind_gap));
    return access_either(c, a, fit, store_in_pieces, whole_one_by_one);
}

// Idle lanes may read, too, if all elements lie in one page, since no trap divides a page.
static const char *is_in_one_page(struct lanes_code *c, const struct access *a)
{
    enum { PAGE = 4096 };
    const char *offset = lanes_emit(c, "and i64 %s, %d", lanes_emit(c, "ptrtoint ptr %s to i64", a->first), PAGE - 1);
    offset = lanes_emit(c, "freeze i64 %s", offset);
    return lanes_emit(c, "icmp ule i64 %s, %" PRId64, offset, PAGE - a->stride * c->width);
}

// A row that is shorter than the width has all its lanes. Clang moves such a vector in parts that end where it ends.
static const char *whole_row(struct lanes_code *c, const struct access *a)
{
    const char *type = ir_format(c->m, "<%u x %s>", c->span, a->type);
    uint32_t *picks = ir_allocate(c->m, c->width, sizeof *picks);
    for (uint32_t lane = 0; lane < c->width; lane++) picks[lane] = MIN(lane, c->span);
    if (a->loads) return lanes_pick(c, type, lanes_load(c, a->first, type), "zeroinitializer", picks, c->width);
    const char *values = lanes_operand(c, a->i->operands, LANES_VECTOR);
    lanes_store(c, a->first, type, lanes_pick(c, lanes_wide(c, a->type), values, "poison", picks, c->span));
    return NULL;
}

// Without AVX-512, only loads of 32 or 64 bits have a quick masked instruction.
static const char *access_whole(struct lanes_code *c, const struct access *a)
{
    struct lanes_object o = lanes_object_of(c, a->address);
    const bool is_quick = c->has_masks || (a->loads && a->stride >= 4);
    if (strcmp(c->lanes, "-1") == 0) return whole_for_all(c, a);
    if (strcmp(c->lanes, lanes_complete(c)) == 0) return whole_row(c, a);
    // Elements of an interleaved array that lie side by side have one index, and that has been checked.
    if (o.scale > 1) return whole_in_object(c, a);
    if (is_quick) return whole_for_some(c, a);
    if (!o.size && a->loads && !c->is_long)
        return access_either(c, a, is_in_one_page(c, a), whole_for_all, whole_one_by_one);
    if ((!o.size || o.start.made) && c->is_long) return whole_one_by_one(c, a);
    access_way *const for_some =
        a->loads || c->is_long || has_random_lanes(c->block) ? whole_one_by_one : whole_for_neighbours;
    if (!o.size || o.start.made) return access_either(c, a, all_lanes(c), whole_for_all, for_some);
    const char *length = ir_format(c->m, "%" PRId64, a->stride * c->width);
    return access_either(c, a, lanes_is_inside(c, &o, o.start.text, a->first, length), whole_in_object, for_some);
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
    lanes_prefetch(c, first, a->stride * (c->width + c->rows_loaded++ % c->width));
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

// ---- every second, third or fourth element ----

bool lanes_is_woven(struct lanes_code *c, const struct flow_instruction *i)
{
    enum { SPREAD_MAX = 4 };
    const bool loads = flow_is(i, "load");
    const char *type = loads ? i->type : i->operands->type;
    const struct flow_operand *address = &i->operands[!loads];
    const struct lanes_object o = lanes_object_of(c, address);
    const bool may_write_back = loads || o.size;
    if (c->is_long || o.start.made || !may_write_back || !ir_among(type, "i8 i16 i32 float")) return false;
    const int64_t stride = uniformity_of(address, c->block).stride, bytes = (int64_t)ir_size(c->m, type);
    return stride > bytes && stride <= SPREAD_MAX * bytes && stride % bytes == 0;
}

// Half of the lanes, and the elements between them. The upper half's memory ends with the last lane's element.
struct half {
    const char *address, *type;
    uint32_t spread, count, skipped;  // elements from lane to lane, in all, and in front of its first lane
};

static struct half half_of(struct lanes_code *c, const struct access *a, bool is_upper)
{
    const uint32_t spread = (uint32_t)((uint64_t)a->stride / ir_size(c->m, a->type));
    struct half h = {.spread = spread, .count = c->width / 2 * spread, .skipped = is_upper ? spread - 1 : 0};
    h.address = lanes_emit(c, "getelementptr %s, ptr %s, i32 %u", a->type, a->first, is_upper * h.count - h.skipped);
    h.type = ir_format(c->m, "<%u x %s>", h.count, a->type);
    return h;
}

static const char *load_woven(struct lanes_code *c, const struct access *a)
{
    const struct half lower = half_of(c, a, false), upper = half_of(c, a, true);
    uint32_t *picks = ir_allocate(c->m, c->width, sizeof *picks);
    for (uint32_t lane = 0; lane < c->width; lane++)
        picks[lane] = lane * lower.spread + (lane < c->width / 2 ? 0 : upper.skipped);
    return lanes_pick(c, lower.type, lanes_load(c, lower.address, lower.type), lanes_load(c, upper.address, upper.type),
                      picks, c->width);
}

// Bytes by which a store follows an earlier one of its block within each lane's elements, as `s[2 * t + 1]` does. Both
// then change the same vectors, so that the second one needn't wait for the first.
static int64_t lead_of(struct lanes_code *c, const struct access *a)
{
    int64_t distance;
    for (const struct flow_instruction *i = a->i->block->code; i < a->i && !a->loads; i++) {
        if (!flow_is(i, "store") || !flow_distance(c->m, &i->operands[1], a->address, &distance)) continue;
        if (distance > 0 && distance < a->stride && (uint64_t)distance % ir_size(c->m, a->type) == 0) return distance;
    }
    return 0;
}

static const char *start_of_vectors(struct lanes_code *c, const struct access *a)
{
    return lanes_emit(c, "getelementptr i8, ptr %s, i64 %" PRId64, a->first, -lead_of(c, a));
}

// Only into the image's own arrays, since it writes the other elements back.
static const char *store_woven(struct lanes_code *c, const struct access *a)
{
    const char *values = lanes_operand(c, a->i->operands, LANES_VECTOR);
    const uint32_t spread = half_of(c, a, false).spread, count = c->width * spread;
    const char *type = ir_format(c->m, "<%u x %s>", count, a->type);
    uint32_t *picks = ir_allocate(c->m, count, sizeof *picks);
    for (uint32_t k = 0; k < count; k++) picks[k] = k / spread;
    values = lanes_pick(c, lanes_wide(c, a->type), values, "poison", picks, count);
    const uint64_t own = (uint64_t)lead_of(c, a) / ir_size(c->m, a->type);
    for (uint32_t k = 0; k < count; k++) picks[k] = k % spread == own ? k / spread : c->width;
    const char *mask = lanes_pick(c, lanes_wide(c, "i1"), lanes_mask(c, a->type), "zeroinitializer", picks, count);
    const char *start = start_of_vectors(c, a), *old = lanes_load(c, start, type);
    lanes_store(c, start, type,
                lanes_emit(c, "select <%u x i1> %s, %s %s, %s %s", count, mask, type, values, type, old));
    return NULL;
}

static const char *access_woven(struct lanes_code *c, const struct access *a)
{
    const struct lanes_object o = lanes_object_of(c, a->address);
    const char *length = ir_format(c->m, "%" PRId64, a->stride * c->width);
    if (a->loads && strcmp(c->lanes, "-1") == 0) return load_woven(c, a);
    const char *is_safe =
        o.size ? lanes_is_inside(c, &o, o.start.text, start_of_vectors(c, a), length) : is_in_one_page(c, a);
    return access_either(c, a, is_safe, a->loads ? load_woven : store_woven, apart_for_some);
}

// ---- the choice ----

static const char *access_apart(struct lanes_code *c, const struct access *a)
{
    if (lanes_is_woven(c, a->i)) return access_woven(c, a);
    if ((c->has_masks && !a->loads) || (c->is_long && strcmp(c->lanes, "-1") != 0)) return apart_for_some(c, a);
    return access_either(c, a, all_lanes(c), apart_for_all, apart_for_some);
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
    lanes_prefetch_run(c, i, a.first, a.stride);
    if (shape.varying || !run.stride)
        return access_either(c, &a, run.holds, whole ? access_whole : load_once, access_anywhere);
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
