#include "hip/user/vectoriser/lanes_code.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "hip/user/vectoriser/lanes_arrays.h"
#include "hip/user/vectoriser/lanes_bounds.h"
#include "hip/user/vectoriser/lanes_division.h"
#include "hip/user/vectoriser/lanes_memory.h"
#include "hip/user/vectoriser/lanes_returns.h"
#include "hip/user/vectoriser/lanes_strides.h"

// A derived value is computed anew at each use, so this bounds the text.
enum { DERIVATION_MAX = 24 };

// ---- forms ----

static bool has_form(const struct lanes_code *c, const struct flow_instruction *i, enum lanes_form form)
{
    if (strcmp(i->type, "void") == 0) return false;
    switch (form) {
    case LANES_FIRST: return !i->shape.varying;
    case LANES_HOLDS: return !i->shape.varying && !i->shape.exact;
    case LANES_VECTOR: return !i->shape.exact && !lanes_value_of(c, i)->derivation;
    default: return i->kept_from != NULL;
    }
}

static bool is_uniform_in(const struct flow_operand *o, const struct flow_block *b)
{
    return uniformity_is_uniform(uniformity_of(o, b));
}

bool lanes_is_linear(const struct lanes_code *c, const struct flow_operand *o, const struct flow_block *b)
{
    const struct flow_instruction *i = o->made;
    if (uniformity_of(o, b).exact) return true;
    return i && !uniformity_scatters(i->block, b) && lanes_value_of(c, i)->is_linear;
}

static bool keeps_linear(const struct lanes_code *c, const struct flow_instruction *i)
{
    const struct flow_operand *o = i->operands;
    if (!flow_is(i, "add sub mul shl zext sext getelementptr")) return false;
    for (uint32_t k = 0; k < i->count; k++)
        if (!ir_among(o[k].type, "i32 i64 ptr") || !lanes_is_linear(c, &o[k], i->block)) return false;
    if (!flow_is(i, "mul shl")) return true;
    return is_uniform_in(&o[1], i->block) || (flow_is(i, "mul") && is_uniform_in(o, i->block));
}

// The indices and conditions of a tree's levels. Were they kept for another stretch, each unit would have to run.
static bool follows_from_thread(const struct lanes_code *c, const struct flow_instruction *i)
{
    if (lanes_value_of(c, i)->is_linear) return true;
    if (flow_is(i, "and")) return uniformity_of(i->operands, i->block).is_thread && !i->operands[1].made;
    bool follows = flow_is(i, "icmp") && ir_among(i->operands->type, "i32 i64");
    for (uint32_t k = 0; k < i->count && follows; k++) {
        const struct flow_operand *o = &i->operands[k];
        follows = lanes_is_linear(c, o, i->block) || (flow_is(o->made, "and") && follows_from_thread(c, o->made));
    }
    return follows;
}

static uint32_t derivation_of(const struct lanes_code *c, const struct flow_instruction *i)
{
    // A varying address is kept as the numbers that it is made of, which are narrower.
    const bool is_address = flow_is(i, "getelementptr") || uniformity_made_of(i);
    const bool spares_vector = is_address || (c->has_barriers && i->shape.varying && follows_from_thread(c, i));
    if (i->shape.varying ? !spares_vector : !(flow_is_cheap(c->m, i) || flow_is(i, "alloca"))) return 0;
    uint32_t size = 1;
    for (const struct flow_operand *o = i->operands; o < i->operands + i->count; o++) {
        // A uniform part is computed only once for all forms, and must not keep an address from being derived.
        const bool counts = o->made && uniformity_is_uniform(o->made->shape) == uniformity_is_uniform(i->shape);
        if (counts) size += lanes_value_of(c, o->made)->derivation;
    }
    return size <= DERIVATION_MAX ? size : 0;
}

static void make_variables(struct lanes_code *c, const struct flow_instruction *i)
{
    struct lanes_value *v = lanes_value_of(c, i);
    for (enum lanes_form form = 0; form < LANES_FORMS; form++) {
        if (!has_form(c, i, form)) continue;
        const char *type = form == LANES_FIRST ? i->type : lanes_wide(c, i->type);
        const bool has_truths = form >= LANES_VECTOR && strcmp(i->type, "i1") == 0;
        if (form == LANES_HOLDS) type = "i1";
        if (has_truths) type = c->bits;
        if (form == LANES_KEPT || i->leaves_block) (v->saved[form] = lanes_variable(c, type))->has_truths = has_truths;
        if (form != LANES_KEPT && flow_is(i, "phi"))
            (v->arriving[form] = lanes_variable(c, type))->has_truths = has_truths;
    }
    if (!flow_is(i, "alloca")) return;
    if (i->count || i->shape.varying) ir_fail(c->m, "an array of this size");
    v->memory = lanes_variable(c, ir_format(c->m, "[%u x %s]", i->interleaved ? 1 : c->width, i->detail));
}

void lanes_prepare_values(struct lanes_code *c)
{
    const struct flow *f = &c->flow;
    for (uint32_t at = 0; at < f->block_count; at++) {
        for (const struct flow_instruction *i = f->order[at]->code; i < f->order[at]->code + f->order[at]->size; i++) {
            struct lanes_value *v = lanes_value_of(c, i);
            v->is_linear = keeps_linear(c, i);
            v->derivation = derivation_of(c, i);
            if (!v->derivation) v->is_linear = false;
        }
    }
    // Backwards, so that each user comes before its operands.
    for (uint32_t at = f->block_count; at-- > 0;) {
        for (const struct flow_instruction *i = f->order[at]->code + f->order[at]->size; i-- > f->order[at]->code;) {
            for (uint32_t k = 0; k < i->count && i->leaves_block && lanes_value_of(c, i)->derivation; k++)
                if (i->operands[k].made) i->operands[k].made->leaves_block = true;
            make_variables(c, i);
        }
    }
}

static const char *compute_first(struct lanes_code *c, const struct flow_instruction *i);
static const char *repeat_for_vectors(struct lanes_code *c, const struct flow_instruction *i);

static const char *derive_vector(struct lanes_code *c, const struct flow_operand *o)
{
    const struct flow_shape s = uniformity_of(o, c->block);
    if (!s.exact && !lanes_value_of(c, o->made)->foreseen) return repeat_for_vectors(c, o->made);
    const char *first = lanes_operand(c, o, LANES_FIRST), *wide = lanes_wide(c, o->type);
    if (!s.stride) return lanes_splat(c, o->type, first);
    if (strcmp(o->type, "ptr") == 0)
        return lanes_emit(c, "getelementptr i8, ptr %s, %s %s", first, lanes_wide(c, "i64"),
                          lanes_numbers(c, "i64", s.stride));
    return lanes_emit(c, "%s %s %s, %s", uniformity_is_aligned(s, c->width) ? "or" : "add", wide,
                      lanes_splat(c, o->type, first), lanes_numbers(c, o->type, s.stride));
}

// Neither another stretch nor a scalar copy has saved a derived value.
static bool is_derived_here(const struct lanes_code *c, const struct flow_instruction *i)
{
    const struct lanes_block *origin = &c->blocks[i->block->place];
    if (!lanes_value_of(c, i)->derivation) return false;
    return !i->count || (i->block != c->block && (origin->stretch != c->stretch || origin->is_in_region));
}

const char *lanes_operand(struct lanes_code *c, const struct flow_operand *o, enum lanes_form form)
{
    const struct flow_instruction *i = o->made;
    if (i && uniformity_scatters(i->block, c->block)) form = LANES_KEPT;
    const char *foreseen = i && form != LANES_KEPT ? lanes_value_of(c, i)->foreseen : NULL;
    if (foreseen && form == LANES_FIRST) return foreseen;
    if (!i || foreseen || !has_form(c, i, form)) {
        if (form == LANES_VECTOR) return derive_vector(c, o);
        return form == LANES_FIRST ? o->text : "true";
    }
    if (form != LANES_KEPT && is_derived_here(c, i))
        return form == LANES_FIRST ? compute_first(c, i) : lanes_stride_holds(c, i, compute_first(c, i));
    struct lanes_value *v = lanes_value_of(c, i);
    if (i->block == c->block) return v->forms[form];
    const char *saved = lanes_get(c, v->saved[form]);
    return v->saved[form]->has_truths ? lanes_mask_of(c, saved, "i32") : saved;
}

const struct flow_operand *lanes_made_of(const struct lanes_code *c, const struct flow_operand *o)
{
    const struct flow_instruction *i = o->made;
    if (!i || (i->block != c->block && (!lanes_value_of(c, i)->derivation || uniformity_scatters(i->block, c->block))))
        return NULL;
    return uniformity_made_of(i);
}

static bool is_uniform_here(const struct lanes_code *c, const struct flow_operand *o)
{
    return uniformity_is_uniform(uniformity_of(o, c->block));
}

// ---- the instruction itself, with other operands ----

// As vectors, but for those that LLVM wants or allows as scalars.
struct lanes_operands lanes_operands_of(struct lanes_code *c, const struct flow_instruction *i, enum lanes_form form)
{
    struct lanes_operands all = {0};
    for (uint32_t k = 0; k < i->count; k++) {
        const struct flow_operand *o = &i->operands[k];
        const bool option =
            flow_is(i, "call") && k && (strcmp(o->type, "i1") == 0 || ir_starts(i->detail, "@llvm.is.fpclass"));
        const bool may_be_scalar = flow_is(i, "getelementptr") || (flow_is(i, "select") && !k);
        const bool scalar = form == LANES_FIRST || option || (may_be_scalar && is_uniform_here(c, o));
        all.types[k] = scalar ? o->type : lanes_wide(c, o->type);
        all.values[k] = lanes_operand(c, o, scalar ? LANES_FIRST : LANES_VECTOR);
    }
    return all;
}

static const char *listed(struct lanes_code *c, const struct lanes_operands *o, uint32_t count)
{
    const char *text = "";
    for (uint32_t k = 0; k < count; k++)
        text = ir_format(c->m, "%s%s%s %s", text, k ? ", " : "", o->types[k], o->values[k]);
    return text;
}

// A process runs one block at a time, so an atomic is a plain change.
static void change_memory(struct lanes_code *c, const char *op, const char *type, const char *address,
                          const char *value)
{
    const char *old = lanes_load(c, address, type);
    if (ir_among(op, "add sub and or xor fadd")) {
        value = lanes_emit(c, "%s %s %s, %s", op, type, old, value);
    } else if (ir_among(op, "min max umin umax")) {
        const char *wins = lanes_emit(c, "icmp %c%s %s %s, %s", *op == 'u' ? 'u' : 's',
                                      ir_among(op, "min umin") ? "lt" : "gt", type, value, old);
        value = lanes_emit(c, "select i1 %s, %s %s, %s %s", wins, type, value, type, old);
    } else if (strcmp(op, "xchg") != 0) {
        ir_fail(c->m, "the atomic operation %s", op);
    }
    lanes_store(c, address, type, value);
}

const char *lanes_repeat_with(struct lanes_code *c, const struct flow_instruction *i, const char *type,
                              const struct lanes_operands *o)
{
    const char *all = listed(c, o, i->count);
    if (flow_reads_launch(c->m, i))
        return lanes_emit(c, "load %s, %s, align 1, !alias.scope " LANES_LAUNCH_SCOPE, type, all);
    if (flow_is(i, "load")) return lanes_load(c, o->values[0], type);
    if (flow_is(i, "getelementptr")) return lanes_emit(c, "getelementptr %s, %s", lanes_indexed_type(c, i), all);
    if (flow_is(i, "select freeze fneg")) return lanes_emit(c, "%s %s", i->op, all);
    if (flow_is(i, "store"))
        lanes_store(c, o->values[1], o->types[0], o->values[0]);
    else if (flow_is(i, "atomicrmw"))
        change_memory(c, i->detail, o->types[1], o->values[0], o->values[1]);
    else if (lanes_copies_interleaved(c, i))
        lanes_copy_elements(c, i, o);
    else if (flow_is(i, "call") && strcmp(type, "void") == 0)
        fprintf(c->body, "call %svoid %s(%s)%s\n", i->convention, i->detail, all,
                ir_starts(i->detail, LANES_ADD_WORDS) ? " alwaysinline" : "");
    else if (flow_is(i, "call"))
        return lanes_emit(c, "call %s %s(%s)", type, i->detail, all);
    else if (i->count == 1)
        return lanes_emit(c, "%s %s to %s", i->op, all, type);
    else
        return lanes_emit(c, "%s %s %s %s, %s", i->op, i->detail, o->types[0], o->values[0], o->values[1]);
    return NULL;
}

static const char *repeat_for_first(struct lanes_code *c, const struct flow_instruction *i)
{
    const struct lanes_operands first = lanes_operands_of(c, i, LANES_FIRST);
    return lanes_repeat_with(c, i, i->type, &first);
}

static const char *repeat_for_vectors(struct lanes_code *c, const struct flow_instruction *i)
{
    const struct lanes_operands all = lanes_operands_of(c, i, LANES_VECTOR);
    return lanes_repeat_with(c, i, lanes_wide(c, i->type), &all);
}

const struct flow_operand *lanes_root_of(const struct lanes_code *c, const struct flow_operand *o)
{
    while (lanes_made_of(c, o)) o = lanes_made_of(c, o);
    return o;
}

const char *lanes_made_from(struct lanes_code *c, const struct flow_operand *o, const char *root)
{
    const struct flow_operand *from = lanes_made_of(c, o);
    if (!from) return root;
    struct lanes_operands one = {0};
    for (uint32_t k = 0; k < o->made->count; k++) {
        const struct flow_operand *part = &o->made->operands[k];
        one.types[k] = part->type;
        one.values[k] = part == from ? lanes_made_from(c, part, root) : lanes_operand(c, part, LANES_FIRST);
    }
    return lanes_repeat_with(c, o->made, o->type, &one);
}

// Whether all lanes have loaded the value side by side, and no thread may have changed that memory before `user`.
static bool is_still_in_memory(struct lanes_code *c, const struct flow_instruction *value,
                               const struct flow_instruction *user)
{
    if (!c->retreat || value->block != c->block || !flow_is(value, "load")) return false;
    for (const struct flow_instruction *i = value; i < user; i++)
        if (flow_calls(i, "@mycel_shuffle")) return false;  // behind __syncwarp(), other lanes may change it
    return uniformity_of(value->operands, c->block).stride == (int64_t)ir_size(c->m, value->type);
}

// Returns an array of the numbers that the lanes' values of an operand of `user` are made of.
static const char *spill(struct lanes_code *c, const struct flow_operand *o, const struct flow_instruction *user)
{
    o = lanes_root_of(c, o);
    if (is_still_in_memory(c, o->made, user)) return lanes_operand(c, o->made->operands, LANES_FIRST);
    const char *array = lanes_slot(c, ir_format(c->m, "[%u x %s]", c->width, o->type));
    lanes_store(c, array, lanes_wide(c, o->type), lanes_operand(c, o, LANES_VECTOR));
    return array;
}

// One lane's value. The load is volatile, or Clang would extract it from the vector, which takes longer.
static const char *unspill(struct lanes_code *c, const struct flow_operand *o, const char *array, const char *lane)
{
    const char *type = lanes_root_of(c, o)->type;
    const char *at = lanes_emit(c, "getelementptr %s, ptr %s, i64 %s", type, array, lane);
    return lanes_made_from(c, o, lanes_emit(c, "load volatile %s, ptr %s, align 1", type, at));
}

// `spilled`: for each operand that differs between lanes, its array.
static void repeat_for_lane(struct lanes_code *c, const struct flow_instruction *i, struct lanes_operands one,
                            const char *const *spilled, const char *lane)
{
    for (uint32_t k = 0; k < i->count; k++)
        if (spilled[k]) one.values[k] = unspill(c, &i->operands[k], spilled[k], lane);
    (void)lanes_repeat_with(c, i, "void", &one);
}

// If no lane is idle, counts through them four at a time and goes to `done`; that saves a third of the instructions.
static void repeat_for_all(struct lanes_code *c, const struct flow_instruction *i, const struct lanes_operands *one,
                           const char *const *spilled, uint32_t done)
{
    enum { AT_ONCE = 4 };
    const char *next = lanes_slot(c, "i64"), *all = lanes_emit(c, "icmp eq %s %s, -1", c->bits, c->lanes);
    lanes_store(c, next, "i64", "0");
    fprintf(c->body, "br i1 %s, label %%all%u, label %%some%u\nall%u:\n", all, done, done, done);
    const char *lane = lanes_load(c, next, "i64");
    for (int k = 0; k < AT_ONCE; k++) {
        repeat_for_lane(c, i, *one, spilled, lane);
        lane = lanes_emit(c, "add i64 %s, 1", lane);
    }
    lanes_store(c, next, "i64", lane);
    const char *more = lanes_emit(c, "icmp ult i64 %s, %u", lane, c->width);
    fprintf(c->body, "br i1 %s, label %%all%u, label %%done%u\nsome%u:\n", more, done, done, done);
}

void lanes_repeat(struct lanes_code *c, const struct flow_instruction *i)
{
    const char *spilled[LANES_OPERANDS_MAX] = {0};
    const uint32_t label = c->names++;
    struct lanes_operands one = {0};
    for (uint32_t k = 0; k < i->count; k++) {
        const struct flow_operand *o = &i->operands[k];
        one.types[k] = o->type;
        if (is_uniform_here(c, o))
            one.values[k] = lanes_operand(c, o, LANES_FIRST);
        else if (strcmp(o->type, "i1") == 0)
            ir_fail(c->m, "a truth value for %s", i->detail);
        else
            spilled[k] = spill(c, o, i);
    }
    if (flow_is(i, "call") && ir_starts(i->detail, LANES_ADD_WORDS)) repeat_for_all(c, i, &one, spilled, label);
    const bool unrolled = flow_is(i, "atomicrmw") && strcmp(c->lanes, "-1") == 0;
    for (uint32_t lane = 0; unrolled && lane < c->width; lane++)
        repeat_for_lane(c, i, one, spilled, ir_format(c->m, "%u", lane));
    if (unrolled) return;
    const struct lanes_loop loop = lanes_begin_loop(c, label, false);
    repeat_for_lane(c, i, one, spilled, loop.lane);
    lanes_end_loop(c, loop);
}

// ---- memory ----

void lanes_store_apart(struct lanes_code *c, const struct flow_instruction *i, const char *first, int64_t stride)
{
    const struct flow_operand *value = i->operands;
    const char *spilled = is_uniform_here(c, value) ? NULL : spill(c, value, i);
    const struct lanes_loop loop = lanes_begin_loop(c, c->names++, false);
    const char *one = spilled ? unspill(c, value, spilled, loop.lane) : lanes_operand(c, value, LANES_FIRST);
    lanes_store(c, lanes_step(c, "ptr", first, stride, loop.lane), value->type, one);
    lanes_end_loop(c, loop);
}

// All lanes add to their running sums in one call (device/link.inc).
static void add_to_sums(struct lanes_code *c, const struct flow_instruction *i)
{
    const char *arrays[2];
    for (int k = 0; k < 2; k++) {
        const char *wide = lanes_wide(c, i->operands[k].type);
        lanes_store(c, arrays[k] = lanes_slot(c, wide), wide, lanes_operand(c, &i->operands[k], LANES_VECTOR));
    }
    const char *lanes = c->width < 32 ? lanes_emit(c, "zext %s %s to i32", c->bits, c->lanes) : c->lanes;
    const char *size = lanes_operand(c, &i->operands[2], LANES_FIRST);
    const char *block = lanes_operand(c, &i->operands[3], LANES_FIRST);
    fprintf(c->body, "call void @mycel_lanes_sum(ptr %s, ptr %s, i32 %s, i32 %s, i32 %s)\n", arrays[0], arrays[1],
            lanes, size, block);
}

static void change_atomically(struct lanes_code *c, const struct flow_instruction *i)
{
    const char *op = i->detail, *type = i->operands[1].type, *wide = lanes_wide(c, type);
    if (!is_uniform_here(c, &i->operands[0]) || !ir_among(op, "add and or xor min max umin umax")) {
        lanes_repeat(c, i);
        return;
    }
    const int64_t most = strcmp(type, "i32") == 0 ? INT32_MAX : INT64_MAX;
    const int64_t neutral = ir_among(op, "and umin") ? -1
                            : ir_among(op, "min")    ? most
                            : ir_among(op, "max")    ? -most - 1
                                                     : 0;
    const char *value = lanes_operand(c, &i->operands[1], LANES_VECTOR);
    value =
        lanes_choose(c, lanes_mask(c, type), wide, value, lanes_splat(c, type, ir_format(c->m, "%" PRId64, neutral)));
    const char *name = ir_format(c->m, "@llvm.vector.reduce.%s%s.%s", *op == 'm' ? "s" : "", op, lanes_suffix(c, type));
    value = lanes_call(c, type, name, ir_format(c->m, "%s %s", wide, value));
    change_memory(c, op, type, lanes_operand(c, &i->operands[0], LANES_FIRST), value);
}

// ---- arithmetic ----

// The lanes of a shuffle's vector of integers, with 0 in the idle ones.
static const char *offer(struct lanes_code *c, const struct flow_operand *o)
{
    const char *wide = lanes_wide(c, o->type);
    const char *values = lanes_emit(c, "freeze %s %s", wide, lanes_operand(c, o, LANES_VECTOR));
    if (!c->runs_block) fputs("call void @mycel_lanes_shuffle()\n", c->body);
    return lanes_choose(c, lanes_mask(c, o->type), wide, values, "zeroinitializer");
}

// A number of 64 bits is shuffled in two halves. Returns the number if `half` is one, and sets its shift.
static const struct flow_operand *whole_of(const struct lanes_code *c, const struct flow_operand *half, int64_t *shift)
{
    *shift = 0;
    if (!half->made || half->made->block != c->block || !flow_is(half->made, "trunc")) return NULL;
    const struct flow_operand *whole = half->made->operands;
    const struct flow_instruction *i = whole->made;
    if (i && i->block == c->block && flow_is(i, "lshr") && strcmp(i->operands[1].text, "32") == 0) {
        *shift = 32;
        whole = i->operands;
    }
    return strcmp(whole->type, "i64") == 0 ? whole : NULL;
}

// Both halves of a number shuffle all of it, so Clang merges them, and then has nothing to split or join.
static const char *shuffle(struct lanes_code *c, const struct flow_instruction *i)
{
    int64_t shift;
    const struct flow_operand *whole = whole_of(c, i->operands, &shift), *o = whole ? whole : i->operands;
    const char *wide = lanes_wide(c, o->type), *numbers = lanes_wide(c, "i32"), *result = "poison";
    const char *from = lanes_operand(c, &i->operands[1], LANES_VECTOR), *values = offer(c, o);
    for (uint32_t lane = 0; lane < c->width; lane++) {
        const char *source = lanes_emit(c, "extractelement %s %s, i32 %u", numbers, from, lane);
        const char *value = lanes_emit(c, "extractelement %s %s, i32 %s", wide, values, source);
        result = lanes_emit(c, "insertelement %s %s, %s %s, i32 %u", wide, result, o->type, value, lane);
    }
    if (!whole) return result;
    if (shift) result = lanes_emit(c, "lshr %s %s, %s", wide, result, lanes_splat(c, "i64", "32"));
    return lanes_emit(c, "trunc %s %s to %s", wide, result, numbers);
}

// A shuffle in which all lanes read the same one.
static const char *broadcast(struct lanes_code *c, const struct flow_instruction *i)
{
    const char *from = lanes_operand(c, &i->operands[1], LANES_FIRST);
    return lanes_emit(c, "extractelement %s %s, i32 %s", lanes_wide(c, "i32"), offer(c, i->operands), from);
}

// A kernel with shuffles has 32 lanes.
static const char *ballot(struct lanes_code *c, const struct flow_instruction *i)
{
    const char *wide = lanes_wide(c, "i32");
    const char *values = lanes_emit(c, "freeze %s %s", wide, lanes_operand(c, &i->operands[0], LANES_VECTOR));
    const char *votes = lanes_emit(c, "icmp ne %s %s, zeroinitializer", wide, values);
    return lanes_emit(c, "and i32 %s, %s", lanes_emit(c, "bitcast <32 x i1> %s to i32", votes), c->lanes);
}

// x86 would do LLVM's own saturating conversions lane by lane.
static const char *saturate(struct lanes_code *c, const struct flow_instruction *i)
{
    const bool is_signed = ir_starts(i->detail, "@llvm.fptosi");
    const uint64_t bits = strtoull(i->type + 1, NULL, 10) - is_signed, limit = (1023 + bits) << 52;
    if (bits > 64) ir_fail(c->m, "a conversion to %s", i->type);
    const char *real = i->operands[0].type, *from = lanes_wide(c, real), *to = lanes_wide(c, i->type);
    const char *x = lanes_operand(c, &i->operands[0], LANES_VECTOR);
    const int64_t most = is_signed ? (int64_t)((UINT64_C(1) << bits % 64) - 1) : -1;
    const struct {
        const char *test;
        uint64_t bound;
        int64_t result;
    } ends[] = {{"oge", limit, most}, {"olt", is_signed ? limit | UINT64_C(1) << 63 : 0, ~most}, {"uno", 0, 0}};
    const char *result = lanes_emit(c, "%s %s %s to %s", is_signed ? "fptosi" : "fptoui", from, x, to);
    for (int k = 0; k < 3; k++) {
        const char *bound = lanes_splat(c, real, ir_format(c->m, "0x%016" PRIX64, ends[k].bound));
        const char *beyond = lanes_emit(c, "fcmp %s %s %s, %s", ends[k].test, from, x, bound);
        result =
            lanes_choose(c, beyond, to, lanes_splat(c, i->type, ir_format(c->m, "%" PRId64, ends[k].result)), result);
    }
    return result;
}

static const char *call_for_all(struct lanes_code *c, const struct flow_instruction *i)
{
    if (flow_calls(i, "@mycel_shuffle")) return shuffle(c, i);
    if (ir_starts(i->detail, "@llvm.fpto")) return saturate(c, i);
    const char *name = "@llvm";
    for (const char *at = i->detail + strlen(name); *at; at += 1 + ir_span(at + 1, ".")) {
        const bool is_type = strchr("if", at[1]) && at[2] >= '0' && at[2] <= '9';
        name = ir_format(c->m, "%s.%s%.*s", name, is_type ? ir_format(c->m, "v%u", c->width) : "",
                         (int)ir_span(at + 1, "."), at + 1);
    }
    const struct lanes_operands all = lanes_operands_of(c, i, LANES_VECTOR);
    return lanes_call(c, lanes_wide(c, i->type), name, listed(c, &all, i->count));
}

static const char *compute_vector(struct lanes_code *c, const struct flow_instruction *i)
{
    int64_t constant;
    if (flow_is(i, "load")) return lanes_access(c, i);
    if (flow_is(i, "call")) return call_for_all(c, i);
    if (flow_is(i, FLOW_DIVISIONS) && !flow_constant(&i->operands[1], &constant)) return lanes_divide_vectors(c, i);
    if (c->has_masks && lanes_is_long_division(i)) return lanes_divide_vectors(c, i);
    return repeat_for_vectors(c, i);
}

static const char *compute_first(struct lanes_code *c, const struct flow_instruction *i)
{
    if (flow_is(i, "alloca")) return lanes_address(c, lanes_value_of(c, i)->memory);
    if (flow_calls(i, "@mycel_thread")) return c->first;
    if (flow_calls(i, "@mycel_shuffle")) return flow_is_ballot(i) ? ballot(c, i) : broadcast(c, i);
    const char *start = lanes_stride_start(c, i);
    return start ? start : repeat_for_first(c, i);
}

static void compute_effect(struct lanes_code *c, const struct flow_instruction *i)
{
    bool uniform = true;
    for (uint32_t k = 0; k < i->count; k++) uniform &= is_uniform_here(c, &i->operands[k]);
    if (flow_calls(i, "@mycel_barrier"))
        fputs(c->runs_block ? "" : "call void @mycel_lanes_barrier()\n", c->body);
    else if (flow_calls(i, LANES_STAY))
        lanes_keep_alive(c, i);
    else if (flow_is(i, "atomicrmw"))
        change_atomically(c, i);
    else if (flow_calls(i, "@mycel_sum") && is_uniform_here(c, &i->operands[2]) && is_uniform_here(c, &i->operands[3]))
        add_to_sums(c, i);
    else if (uniform && (flow_is(i, "store") || ir_starts(i->detail, "@llvm.")))
        (void)repeat_for_first(c, i);
    else if (flow_is(i, "store"))
        (void)lanes_access(c, i);
    else if (!lanes_fill_at_once(c, i))
        lanes_repeat(c, i);
}

const char *lanes_foresee(struct lanes_code *c, const struct flow_instruction *i)
{
    if (i->shape.varying || uniformity_scatters(i->block, c->block)) return NULL;
    // A later division may lie behind a test of its divisor, and would fail the guard although it never runs.
    bool is_known = uniformity_splits_index(i) ? i->block == c->block : flow_is_cheap(c->m, i) || flow_is(i, "freeze");
    for (const struct flow_operand *o = i->operands; o < i->operands + i->count; o++)
        is_known &= !o->made || o->made->block->place < c->block->place || lanes_value_of(c, o->made)->foreseen;
    if (!is_known) return NULL;
    const char *first = lanes_value_of(c, i)->foreseen = compute_first(c, i);
    return i->shape.exact ? NULL : lanes_stride_holds(c, i, first);
}

void lanes_compute(struct lanes_code *c, const struct flow_instruction *i)
{
    const char **forms = lanes_value_of(c, i)->forms;
    if (lanes_value_of(c, i)->foreseen) return;
    if (strcmp(i->type, "void") == 0) compute_effect(c, i), c->retreat = NULL;
    if (has_form(c, i, LANES_FIRST)) forms[LANES_FIRST] = compute_first(c, i);
    if (has_form(c, i, LANES_HOLDS)) forms[LANES_HOLDS] = lanes_stride_holds(c, i, forms[LANES_FIRST]);
    if (has_form(c, i, LANES_VECTOR)) forms[LANES_VECTOR] = compute_vector(c, i);
}
