#include "hip/user/vectoriser/lanes_bounds.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "hip/user/ir/dynamic_memory.h"
#include "hip/user/ir/flow_distance.h"
#include "hip/user/ir/module.h"
#include "hip/user/vectoriser/lanes_arrays.h"
#include "hip/user/vectoriser/lanes_trends.h"

static const char *size_text(struct lanes_code *c, const char *type)
{
    const uint64_t size = ir_size(c->m, type);
    return size ? ir_format(c->m, "%" PRIu64, size) : NULL;
}

// The search for the variable that a pointer lies in, through the phis and selects that choose it.
struct search {
    const struct flow_instruction *seen[32];
    uint32_t count;
    const char *name;
};

static bool has_one_variable(struct lanes_code *c, struct search *s, const struct flow_operand *address)
{
    const struct flow_operand *base = flow_base(address);
    const struct flow_instruction *i = base->made;
    if (!i) {
        const char *name = flow_global(c->m, base);
        if (!s->name) s->name = name;
        return name && strcmp(name, s->name) == 0;
    }
    for (uint32_t k = 0; k < s->count; k++)
        if (s->seen[k] == i) return true;
    if (!flow_is(i, "phi select") || s->count == sizeof s->seen / sizeof(void *)) return false;
    s->seen[s->count++] = i;
    bool has_one = true;
    for (uint32_t k = flow_is(i, "select"); k < i->count && has_one; k++)
        has_one = has_one_variable(c, s, &i->operands[k]);
    return has_one;
}

struct lanes_object lanes_object_of(struct lanes_code *c, const struct flow_operand *address)
{
    const struct flow_operand *base = flow_base(address);
    const struct flow_instruction *array = base->made && flow_is(base->made, "alloca") ? base->made : NULL;
    struct search s = {0};
    if (array) {
        const bool is_interleaved = lanes_interleaving(c, base);
        const char *type = array->interleaved && !is_interleaved ? array->own_detail : array->detail;
        return (struct lanes_object){
            .start = *base, .size = size_text(c, type), .scale = is_interleaved ? c->width : 1};
    }
    if (!has_one_variable(c, &s, base) || module_is_launch_state(c->m, s.name)) return (struct lanes_object){0};
    const char *definition = ir_definition(c->m, s.name), *value;
    if (!definition) return (struct lanes_object){0};
    const char *size = size_text(c, module_global_type(c->m, definition, &value));
    return (struct lanes_object){.start = {.type = "ptr", .text = s.name}, .size = size, .scale = 1};
}

static bool is_dynamic(const struct lanes_code *c, const struct lanes_object *o)
{
    return strcmp(o->start.text, DYNAMIC_MEMORY) == 0 && ir_definition(c->m, DYNAMIC_MEMORY_BYTES);
}

static bool is_argument(struct lanes_code *c, const struct flow_instruction *base)
{
    return flow_is(base, "inttoptr") && base->operands->made && flow_reads_launch(c->m, base->operands->made);
}

struct lanes_object lanes_bounds_of(struct lanes_code *c, const struct flow_instruction *i, const struct lanes_span *s)
{
    const struct lanes_value *v = lanes_value_of(c, i);
    if (v->is_covered) return (struct lanes_object){0};
    struct lanes_object known = lanes_object_of(c, s->address);
    known.lead = v->lead;
    known.tail = v->tail;
    const struct flow_instruction *base = flow_base(s->address)->made;
    // Clang sees an array of the largest size, and so may have moved this read out of a branch that guards it.
    const bool may_be_speculative = known.size && is_dynamic(c, &known) && !s->address->made && !s->writes;
    if (may_be_speculative) return (struct lanes_object){0};
    if (known.size || !base || is_argument(c, base) || !ir_definition(c->m, DYNAMIC_MEMORY_BYTES)) return known;
    struct lanes_object dynamic = lanes_object_of(c, &(struct flow_operand){.type = "ptr", .text = DYNAMIC_MEMORY});
    dynamic.may_be_another = true;
    return dynamic;
}

uint32_t lanes_spans_of(struct lanes_code *c, const struct flow_instruction *i, struct lanes_span spans[2])
{
    uint32_t count = 0;
    if (flow_is(i, "load store atomicrmw")) {
        const char *type = flow_is(i, "load") ? i->type : i->operands[flow_is(i, "atomicrmw")].type;
        const struct flow_operand length = {.type = "i64", .text = size_text(c, type)};
        spans[count++] = (struct lanes_span){&i->operands[flow_is(i, "store")], length, !flow_is(i, "load")};
    }
    const bool copies = flow_is(i, "call") && ir_starts(i->detail, "@llvm.mem") && ir_among(i->operands[2].type, "i64");
    for (uint32_t k = 0; copies && k < 2; k++)
        if (ir_among(i->operands[k].type, "ptr"))
            spans[count++] = (struct lanes_span){&i->operands[k], i->operands[2], k == 0};
    return count;
}

// Widens the check of `first` to a later access of its block, if that lies at a constant distance.
static bool cover(struct lanes_code *c, const struct flow_instruction *first, const struct lanes_span *later)
{
    struct lanes_value *v = lanes_value_of(c, first);
    struct lanes_span spans[2];
    int64_t distance, length, later_length;
    if (!lanes_spans_of(c, first, spans) || !flow_distance(c->m, spans->address, later->address, &distance))
        return false;
    if (!flow_constant(&spans->length, &length) || !flow_constant(&later->length, &later_length)) return false;
    const int64_t tail = distance + later_length - length;
    if (-distance > v->lead) v->lead = (uint32_t)-distance;
    if (tail > v->tail) v->tail = (uint32_t)tail;
    return true;
}

void lanes_merge_checks(struct lanes_code *c)
{
    enum { OPEN_MAX = 32 };
    const struct flow_instruction *open[OPEN_MAX];
    uint32_t count = 0;
    for (const struct flow_instruction *i = c->flow.code; i < c->flow.code + c->flow.code_size; i++) {
        struct lanes_span spans[2];
        // A thread's output in front of a fault still appears.
        const bool has_effect = flow_is(i, "call") && strcmp(i->type, "void") == 0;
        if (i == i->block->code || has_effect || count == OPEN_MAX) count = 0;
        if (!flow_is(i, "load store") || !lanes_spans_of(c, i, spans) || !spans->address->made) continue;
        const struct lanes_object o = lanes_object_of(c, spans->address);
        if (!o.size || o.start.made) continue;
        bool *is_covered = &lanes_value_of(c, i)->is_covered;
        for (uint32_t k = 0; k < count && !*is_covered; k++) *is_covered = cover(c, open[k], spans);
        if (!*is_covered) open[count++] = i;
    }
}

// The size of dynamic shared memory is known only when it runs.
static const char *size_of(struct lanes_code *c, const struct lanes_object *o)
{
    return is_dynamic(c, o) ? lanes_load(c, DYNAMIC_MEMORY_BYTES, "i64") : o->size;
}

// For a scalar or for vectors, of which `type` is i64 or its vector.
static const char *fits(struct lanes_code *c, const char *type, const char *offset, const char *length,
                        const char *size)
{
    const char *truth = *type == '<' ? lanes_wide(c, "i1") : "i1";
    const char *last = lanes_emit(c, "sub %s %s, %s", type, size, length);
    const char *begins_inside = lanes_emit(c, "icmp ule %s %s, %s", type, offset, last);
    const char *is_short = lanes_emit(c, "icmp ule %s %s, %s", type, length, size);
    return lanes_emit(c, "freeze %s %s", truth, lanes_emit(c, "and %s %s, %s", truth, begins_inside, is_short));
}

// Adds the case that an offset lies in no part of the array, and so in other memory.
static const char *or_elsewhere(struct lanes_code *c, const struct lanes_object *o, const char *type,
                                const char *offset, const char *inside)
{
    if (!o->may_be_another) return inside;
    const char *truth = *type == '<' ? lanes_wide(c, "i1") : "i1";
    const char *size = *type == '<' ? lanes_splat(c, "i64", o->size) : o->size;
    const char *beyond = lanes_emit(c, "icmp uge %s %s, %s", type, offset, size);
    return lanes_emit(c, "or %s %s, %s", truth, inside, lanes_emit(c, "freeze %s %s", truth, beyond));
}

const char *lanes_is_inside(struct lanes_code *c, const struct lanes_object *o, const char *start, const char *address,
                            const char *length)
{
    address = lanes_emit(c, "ptrtoint ptr %s to i64", address);
    const char *offset = lanes_emit(c, "sub i64 %s, %s", address, lanes_emit(c, "ptrtoint ptr %s to i64", start));
    const bool is_positive = *length >= '1' && *length <= '9';
    length = lanes_emit(c, "mul i64 %s, %u", length, o->scale);
    if (o->lead || o->tail) {
        offset = lanes_emit(c, "sub i64 %s, %u", offset, o->lead);
        length = lanes_emit(c, "add i64 %s, %u", length, o->lead + o->tail);
    }
    if (!is_positive) return or_elsewhere(c, o, "i64", offset, fits(c, "i64", offset, length, size_of(c, o)));
    const char *both = ir_format(c->m, "i64 %s, i64 %s", size_of(c, o), lanes_emit(c, "sub i64 %s, 1", length));
    const char *end = lanes_call(c, "i64", "@llvm.usub.sat.i64", both);
    const char *inside = lanes_emit(c, "freeze i1 %s", lanes_emit(c, "icmp ult i64 %s, %s", offset, end));
    return or_elsewhere(c, o, "i64", offset, inside);
}

// With a stride, the first and the last lane that isn't idle show that all are inside.
static const char *are_ends_inside(struct lanes_code *c, const struct lanes_span *s, const struct lanes_object *o,
                                   const struct lanes_run *run)
{
    const int64_t stride = run->stride - uniformity_of(&o->start, c->block).stride;
    const char *start = lanes_operand(c, &o->start, LANES_FIRST), *inside = run->holds;
    for (int last = 0; last < (stride ? 2 : 1); last++) {
        const char *at = stride ? lanes_step(c, "ptr", run->first, stride, lanes_outermost(c, last)) : run->first;
        inside = lanes_emit(c, "and i1 %s, %s", inside, lanes_is_inside(c, o, start, at, s->length.text));
    }
    return inside;
}

static const char *is_each_inside(struct lanes_code *c, const struct lanes_span *s, const struct lanes_object *o)
{
    const char *wide = lanes_wide(c, "i64"), *pointers = lanes_wide(c, "ptr");
    const char *at = lanes_emit(c, "ptrtoint %s %s to %s", pointers, lanes_operand(c, s->address, LANES_VECTOR), wide);
    const char *start =
        lanes_emit(c, "ptrtoint %s %s to %s", pointers, lanes_operand(c, &o->start, LANES_VECTOR), wide);
    const char *lengths = lanes_operand(c, &s->length, LANES_VECTOR);
    lengths = lanes_emit(c, "mul %s %s, %s", wide, lengths, lanes_splat(c, "i64", ir_format(c->m, "%u", o->scale)));
    const char *offsets = lanes_emit(c, "sub %s %s, %s", wide, at, start);
    if (o->lead || o->tail) {
        offsets = lanes_emit(c, "sub %s %s, %s", wide, offsets, lanes_splat(c, "i64", ir_format(c->m, "%u", o->lead)));
        const char *more = lanes_splat(c, "i64", ir_format(c->m, "%u", o->lead + o->tail));
        lengths = lanes_emit(c, "add %s %s, %s", wide, lengths, more);
    }
    const char *inside = fits(c, wide, offsets, lengths, lanes_splat(c, "i64", size_of(c, o)));
    inside = lanes_bits_of(c, or_elsewhere(c, o, wide, offsets, inside));
    return lanes_emit(c, "icmp eq %s %s, %s", c->bits, lanes_emit(c, "and %s %s, %s", c->bits, inside, c->lanes),
                      c->lanes);
}

static void check_span(struct lanes_code *c, const struct flow_instruction *i, const struct lanes_span *s)
{
    const struct lanes_object o = lanes_bounds_of(c, i, s);
    int64_t bytes;
    if (!o.size) return;
    const bool is_fixed = flow_constant(&s->length, &bytes);
    const struct lanes_run run = is_fixed ? lanes_run_of(c, s->address, (uint64_t)bytes) : (struct lanes_run){0};
    if (!run.holds) {
        lanes_require(c, is_each_inside(c, s, &o), 0);
        return;
    }
    const uint32_t label = c->names++;
    // Mostly even the idle lanes are inside, and Clang can often prove that.
    if (run.stride && !o.start.made && !o.may_be_another && strcmp(c->lanes, "-1") != 0) {
        const int64_t reach = run.stride * (lanes_in_unit(c) - 1);
        const char *low = lanes_emit(c, "getelementptr i8, ptr %s, i64 %" PRId64, run.first, reach < 0 ? reach : 0);
        const char *length = ir_format(c->m, "%" PRId64, (int64_t)llabs(reach) + bytes);
        const char *all = lanes_emit(c, "and i1 %s, %s", run.holds, lanes_is_inside(c, &o, o.start.text, low, length));
        fprintf(c->body, "br i1 %s, label %%done%u, label %%ends%u" LANES_LIKELY "\nends%u:\n", all, label, label,
                label);
    }
    const char *inside = are_ends_inside(c, s, &o, &run);
    if (strcmp(run.holds, "true") == 0) {
        lanes_require(c, inside, 0);
        fprintf(c->body, "br label %%done%u\ndone%u:\n", label, label);
        return;
    }
    fprintf(c->body, "br i1 %s, label %%done%u, label %%each%u" LANES_LIKELY "\neach%u:\n", inside, label, label,
            label);
    lanes_require(c, is_each_inside(c, s, &o), 0);
    fprintf(c->body, "br label %%done%u\ndone%u:\n", label, label);
}

void lanes_check_bounds(struct lanes_code *c, const struct flow_instruction *i)
{
    struct lanes_span spans[2];
    for (uint32_t k = 0, count = lanes_spans_of(c, i, spans); k < count; k++) check_span(c, i, &spans[k]);
}
