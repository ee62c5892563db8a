#include "hip/user/lanes_bounds.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "hip/user/dynamic_memory.h"
#include "hip/user/module.h"

struct object {
    struct flow_operand start;
    uint64_t size;    // 0: the address has no known object
    bool is_dynamic;  // `size` is only its largest one (dynamic_memory.h)
};

static struct object object_of(struct lanes_code *c, const struct flow_operand *address)
{
    while (address->made && flow_is(address->made, "getelementptr")) address = address->made->operands;
    if (address->made) {
        const bool is_own = flow_is(address->made, "alloca");
        return (struct object){*address, is_own ? ir_size(c->m, address->made->detail) : 0, false};
    }
    const char *at = ir_next_name(address->text, '@'), *name = at ? ir_name(c->m, at) : NULL, *value;
    const char *definition = name && !module_is_launch_state(c->m, name) ? ir_definition(c->m, name) : NULL;
    if (!definition) return (struct object){0};
    return (struct object){{.type = "ptr", .text = name},
                           ir_size(c->m, module_global_type(c->m, definition, &value)),
                           strcmp(name, DYNAMIC_MEMORY) == 0 && ir_definition(c->m, DYNAMIC_MEMORY_BYTES)};
}

static const char *size_of(struct lanes_code *c, const struct object *o)  // as an i64
{
    return o->is_dynamic ? lanes_load(c, DYNAMIC_MEMORY_BYTES, "i64") : ir_format(c->m, "%" PRIu64, o->size);
}

static const char *offset_in(struct lanes_code *c, const struct flow_operand *address, const struct object *o,
                             enum lanes_form form)
{
    const char *from = form == LANES_FIRST ? "ptr" : lanes_wide(c, "ptr");
    const char *to = form == LANES_FIRST ? "i64" : lanes_wide(c, "i64");
    const char *at = lanes_emit(c, "ptrtoint %s %s to %s", from, lanes_operand(c, address, form), to);
    const char *start = lanes_emit(c, "ptrtoint %s %s to %s", from, lanes_operand(c, &o->start, form), to);
    return lanes_emit(c, "sub %s %s, %s", to, at, start);
}

// With a stride, the first and the last lane that isn't idle show that all are inside; NULL: they can't.
static const char *all_inside(struct lanes_code *c, const struct flow_operand *address, const struct object *o,
                              uint64_t bytes)
{
    const struct flow_shape shape = uniformity_of(address, c->block);
    const int64_t stride = shape.stride - uniformity_of(&o->start, c->block).stride;
    if (shape.varying || bytes > o->size) return NULL;
    const char *first = offset_in(c, address, o, LANES_FIRST), *inside = lanes_operand(c, address, LANES_HOLDS);
    const char *end = lanes_call(c, "i64", "@llvm.usub.sat.i64",
                                 ir_format(c->m, "i64 %s, i64 %" PRId64, size_of(c, o), (int64_t)bytes - 1));
    for (int last = 0; last < 2; last++) {
        const char *lane = lanes_emit(c, "zext %s %s to i64", c->bits, lanes_count_idle(c, c->lanes, last));
        if (last) lane = lanes_emit(c, "sub i64 %u, %s", c->width - 1, lane);
        const char *at = lanes_emit(c, "add i64 %s, %s", first, lanes_emit(c, "mul i64 %s, %" PRId64, lane, stride));
        inside = lanes_emit(c, "and i1 %s, %s", inside, lanes_emit(c, "icmp ult i64 %s, %s", at, end));
    }
    return lanes_emit(c, "freeze i1 %s", inside);
}

static void check_access(struct lanes_code *c, const struct flow_operand *address, const struct flow_operand *length)
{
    const struct object o = object_of(c, address);
    int64_t bytes;
    const bool is_fixed = flow_constant(length, &bytes);
    if (!o.size || (is_fixed && (!address->made || address->made == o.start.made))) return;
    const char *wide = lanes_wide(c, "i64"), *inside = is_fixed ? all_inside(c, address, &o, (uint64_t)bytes) : NULL;
    const uint32_t label = c->names++;
    if (inside)
        fprintf(c->body, "br i1 %s, label %%done%u, label %%each%u" LANES_LIKELY "\neach%u:\n", inside, label, label,
                label);
    const char *size = lanes_splat(c, "i64", size_of(c, &o));
    const char *lengths = lanes_operand(c, length, LANES_VECTOR),
               *last = lanes_emit(c, "sub %s %s, %s", wide, size, lengths);
    const char *beyond = lanes_emit(c, "icmp ugt %s %s, %s", wide, offset_in(c, address, &o, LANES_VECTOR), last);
    beyond = lanes_emit(c, "or <%u x i1> %s, %s", c->width, beyond,
                        lanes_emit(c, "icmp ugt %s %s, %s", wide, lengths, size));
    beyond = lanes_emit(c, "bitcast <%u x i1> %s to %s", c->width,
                        lanes_emit(c, "freeze <%u x i1> %s", c->width, beyond), c->bits);
    const char *none =
        lanes_emit(c, "icmp eq %s %s, 0", c->bits, lanes_emit(c, "and %s %s, %s", c->bits, beyond, c->lanes));
    fprintf(c->body, "br i1 %s, label %%done%u, label %%beyond%u" LANES_LIKELY "\nbeyond%u:\n", none, label, label,
            label);
    lanes_trap(c);
    fprintf(c->body, "done%u:\n", label);
}

void lanes_check_bounds(struct lanes_code *c, const struct flow_instruction *i)
{
    if (flow_is(i, "load store atomicrmw")) {
        const char *type = flow_is(i, "load") ? i->type : i->operands[flow_is(i, "atomicrmw")].type;
        const struct flow_operand length = {.type = "i64", .text = ir_format(c->m, "%" PRIu64, ir_size(c->m, type))};
        check_access(c, &i->operands[flow_is(i, "store")], &length);
    }
    const bool copies = flow_is(i, "call") && ir_starts(i->detail, "@llvm.mem") && ir_among(i->operands[2].type, "i64");
    for (uint32_t k = 0; copies && k < 2; k++)
        if (ir_among(i->operands[k].type, "ptr")) check_access(c, &i->operands[k], &i->operands[2]);
}
