#include "hip/user/vectoriser/lanes_arrays.h"

#include <inttypes.h>
#include <string.h>

// What the uses of one array show.
struct uses {
    uint64_t element;  // bytes of its loads and stores; 0: it has none
    uint64_t offsets;  // the bits of all numbers of bytes of which its offsets and lengths are multiples
    bool is_irregular;
};

static struct flow_instruction *array_of(const struct flow_operand *address)
{
    struct flow_instruction *base = flow_base(address)->made;
    return base && flow_is(base, "alloca") ? base : NULL;
}

static bool is_copy(const struct flow_instruction *i)
{
    return flow_is(i, "call") && (ir_starts(i->detail, "@llvm.memcpy.p") || ir_starts(i->detail, "@llvm.memset.p"));
}

// The type in which each scalar has room for all lanes; NULL: it is a struct with padding, or has one.
static const char *widen(struct lanes_code *c, const char *type)
{
    const uint64_t size = ir_size(c->m, type);
    if (*type == '[') {
        const char *element = ir_inner(c->m, type, 0), *wide = widen(c, element);
        const uint64_t each = ir_size(c->m, element);
        return wide && each ? ir_format(c->m, "[%" PRIu64 " x %s]", size / each, wide) : NULL;
    }
    if (!ir_is_struct(c->m, type)) return ir_format(c->m, "[%u x %s]", c->width, type);
    const char *fields = "";
    for (uint64_t k = 0, end = 0; end < size; k++) {
        // Behind the last field, the offset is the struct's size.
        const char *field = ir_offset(c->m, type, k) == end ? ir_inner(c->m, type, k) : NULL;
        const char *wide = field ? widen(c, field) : NULL;
        if (!wide) return NULL;
        fields = ir_format(c->m, "%s%s%s", fields, k ? ", " : "", wide);
        end += ir_size(c->m, field);
    }
    return ir_format(c->m, "{ %s }", fields);
}

// A number of which an integer is a multiple, as far as powers of 2 go.
static uint64_t factor_of(const struct flow_operand *o)
{
    const struct flow_instruction *i = o->made;
    int64_t number;
    if (flow_constant(o, &number)) return (uint64_t)number;
    if (i && flow_is(i, "zext sext")) return factor_of(i->operands);
    if (!i || !flow_is(i, "shl ashr lshr mul and") || !flow_constant(&i->operands[1], &number)) return 1;
    if (flow_is(i, "mul and")) return (uint64_t)number;
    if (flow_is(i, "shl")) return UINT64_C(1) << (number & 63);
    // Clang widens an int and scales it by two shifts.
    const uint64_t before = factor_of(i->operands), factor = (before & -before) >> (number & 63);
    return factor ? factor : 1;
}

static void note_offsets(struct lanes_code *c, struct uses *u, const struct flow_instruction *i)
{
    const char *type = i->detail;
    u->is_irregular |= !widen(c, type);
    for (uint32_t k = 1; k < i->count && !u->is_irregular; k++) {
        const bool is_field = k > 1 && ir_is_struct(c->m, type);
        const uint64_t factor = factor_of(&i->operands[k]);
        if (is_field) u->offsets |= ir_offset(c->m, type, factor);
        if (k > 1) type = ir_inner(c->m, type, is_field ? factor : 0);
        if (!is_field) u->offsets |= factor * ir_size(c->m, type);
    }
}

// Operand k of the instruction lies in the array.
static void note_use(struct lanes_code *c, struct uses *u, const struct flow_instruction *i, uint32_t k)
{
    const bool is_access = (flow_is(i, "load") && k == 0) || (flow_is(i, "store") && k == 1);
    if (is_access) {
        const uint64_t bytes = ir_size(c->m, k ? i->operands[0].type : i->type);
        u->is_irregular |= u->element && u->element != bytes;
        u->element = bytes;
    } else if (flow_is(i, "getelementptr")) {
        note_offsets(c, u, i);
    } else if (is_copy(i) && strcmp(i->operands[2].type, "i64") == 0) {
        u->offsets |= factor_of(&i->operands[2]);
    } else {
        u->is_irregular = true;
    }
}

void lanes_interleave_arrays(struct lanes_code *c)
{
    struct flow_instruction *const code = c->flow.code, *const end = code + c->flow.code_size;
    struct uses *uses = ir_allocate(c->m, c->flow.code_size, sizeof *uses);
    for (const struct flow_instruction *i = code; i < end; i++)
        for (uint32_t k = 0; k < i->count; k++)
            if (array_of(&i->operands[k])) note_use(c, &uses[array_of(&i->operands[k]) - code], i, k);
    for (struct flow_instruction *i = code; i < end; i++) {
        const struct uses *u = &uses[i - code];
        if (!flow_is(i, "alloca") || u->is_irregular || !u->element || !widen(c, i->detail)) continue;
        if ((u->offsets | ir_size(c->m, i->detail)) % u->element == 0) i->interleaved = (uint32_t)u->element;
    }
    // A copy goes element by element, so two arrays must agree in their size.
    for (const struct flow_instruction *i = code; i < end; i++) {
        struct flow_instruction *to = is_copy(i) ? array_of(i->operands) : NULL;
        const struct flow_instruction *from = to ? array_of(&i->operands[1]) : NULL;
        if (from && from->interleaved && from->interleaved != to->interleaved) to->interleaved = 0;
    }
    for (struct flow_instruction *i = code; i < end; i++) {
        const struct flow_instruction *array = flow_is(i, "getelementptr") ? array_of(i->operands) : i;
        if (!array || !array->interleaved) continue;
        i->own_detail = i->detail;
        i->detail = widen(c, i->detail);
    }
}

uint32_t lanes_interleaving(const struct lanes_code *c, const struct flow_operand *address)
{
    const struct flow_instruction *array = array_of(address);
    return array && !lanes_value_of(c, array)->own_array ? array->interleaved : 0;
}

const char *lanes_indexed_type(const struct lanes_code *c, const struct flow_instruction *i)
{
    return i->own_detail && !lanes_interleaving(c, i->operands) ? i->own_detail : i->detail;
}

bool lanes_copies_interleaved(const struct lanes_code *c, const struct flow_instruction *i)
{
    return is_copy(i) && (lanes_interleaving(c, i->operands) || lanes_interleaving(c, &i->operands[1]));
}

void lanes_copy_elements(struct lanes_code *c, const struct flow_instruction *i, const struct lanes_operands *one)
{
    const uint32_t sides[2] = {lanes_interleaving(c, i->operands), lanes_interleaving(c, &i->operands[1])};
    const uint32_t element = sides[0] ? sides[0] : sides[1], label = c->names++;
    const bool fills = strcmp(one->types[1], "i8") == 0;
    const char *counter = lanes_slot(c, "i64"), *at[2] = {0};
    lanes_store(c, counter, "i64", "0");
    fprintf(c->body, "br label %%test%u\ntest%u:\n", label, label);
    const char *offset = lanes_load(c, counter, "i64");
    fprintf(c->body, "br i1 %s, label %%copy%u, label %%done%u\ncopy%u:\n",
            lanes_emit(c, "icmp ult i64 %s, %s", offset, one->values[2]), label, label, label);
    for (int side = 0; side < 2 - fills; side++)
        at[side] = lanes_emit(c, "getelementptr [%u x i8], ptr %s, i64 %s", sides[side] ? c->width : 1,
                              one->values[side], offset);
    fprintf(c->body, "call void %s(ptr %s, %s %s, i64 %u, i1 false)\n", i->detail, at[0], one->types[1],
            fills ? one->values[1] : at[1], element);
    lanes_store(c, counter, "i64", lanes_emit(c, "add i64 %s, %u", offset, element));
    fprintf(c->body, "br label %%test%u\ndone%u:\n", label, label);
}

bool lanes_fill_at_once(struct lanes_code *c, const struct flow_instruction *i)
{
    if (!lanes_copies_interleaved(c, i) || strcmp(i->operands[1].type, "i8") != 0) return false;
    const struct flow_shape to = uniformity_of(i->operands, c->block);
    bool is_alike = strcmp(c->lanes, "-1") == 0 && to.exact && to.stride == lanes_interleaving(c, i->operands);
    for (uint32_t k = 1; k < 3; k++) is_alike &= uniformity_is_uniform(uniformity_of(&i->operands[k], c->block));
    if (!is_alike) return false;
    const char *values[3];
    for (uint32_t k = 0; k < 3; k++) values[k] = lanes_operand(c, &i->operands[k], LANES_FIRST);
    fprintf(c->body, "call void %s(ptr %s, i8 %s, i64 %s, i1 false)\n", i->detail, values[0], values[1],
            lanes_emit(c, "mul i64 %s, %u", values[2], c->width));
    return true;
}
