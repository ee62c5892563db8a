#include "hip/user/vectoriser/lanes_scalar.h"

#include <inttypes.h>
#include <string.h>

#include "hip/user/ir/flow_distance.h"
#include "hip/user/vectoriser/lanes_apart.h"
#include "hip/user/vectoriser/lanes_arrays.h"
#include "hip/user/vectoriser/lanes_division.h"
#include "hip/user/vectoriser/lanes_exchanges.h"
#include "hip/user/vectoriser/lanes_prefetch.h"
#include "hip/user/vectoriser/lanes_stretches.h"

// The state of an instruction in this copy.
struct scalar_value {
    const char *name;    // once it is written
    const char *slot;    // of a phi: where edges leave its value
    const char *origin;  // of an address that was checked in front of the loop: what its stride counts from
    bool is_needed;      // behind the region
};

struct copy {
    struct lanes_code *c;
    const struct flow_block *head;
    uint32_t last, label;
    const char *lane;
    struct scalar_value *values;  // by instruction
};

static bool contains(const struct copy *s, const struct flow_block *b)
{
    return b->place >= s->head->place && b->place <= s->last;
}

static struct scalar_value *state_of(const struct copy *s, const struct flow_instruction *i)
{
    return &s->values[i - s->c->flow.code];
}

// ---- vectors as arrays ----

static const char *convert(struct lanes_code *c, const char *cast, const char *from, const char *value, const char *to)
{
    return strcmp(from, to) == 0 ? value : lanes_emit(c, "%s %s %s to %s", cast, from, value, to);
}

static const char *array_type(struct lanes_code *c, const struct lanes_variable *v)
{
    return lanes_wide(c, lanes_padded(ir_inner(c->m, v->type, 0)));
}

static const char *element_of(struct lanes_code *c, struct lanes_variable *v, const char *type, const char *lane)
{
    const bool is_in_memory = lanes_is_per_unit(v) && !v->local && strcmp(v->type, array_type(c, v)) == 0;
    if (!v->array && !is_in_memory) v->array = lanes_slot(c, array_type(c, v));
    const char *array = v->array ? v->array : lanes_address(c, v);
    return lanes_emit(c, "getelementptr %s, ptr %s, i64 %s", lanes_padded(type), array, lane);
}

static const char *read_lane(const struct copy *s, struct lanes_variable *v, const char *type, const char *lane)
{
    if (v->has_truths) {
        const char *bits = lanes_emit(s->c, "zext %s %s to i64", v->type, lanes_get(s->c, v));
        return lanes_emit(s->c, "trunc i64 %s to i1", lanes_emit(s->c, "lshr i64 %s, %s", bits, lane));
    }
    const char *value = lanes_load(s->c, element_of(s->c, v, type, lane), lanes_padded(type));
    return convert(s->c, "trunc", lanes_padded(type), value, type);
}

static const char *own_bit(const struct copy *s)
{
    return lanes_emit(s->c, "trunc i64 %s to %s", lanes_emit(s->c, "shl i64 1, %s", s->lane), s->c->bits);
}

static void write_lane(const struct copy *s, struct lanes_variable *v, const char *type, const char *value)
{
    if (v->has_truths) {
        value = lanes_emit(s->c, "sext i1 %s to %s", lanes_emit(s->c, "freeze i1 %s", value), v->type);
        lanes_blend(s->c, v, value, own_bit(s));
        return;
    }
    value = convert(s->c, "zext", type, value, lanes_padded(type));
    lanes_store(s->c, element_of(s->c, v, type, s->lane), lanes_padded(type), value);
    v->is_changed = v->array != NULL;
}

static void fill_arrays(struct lanes_code *c)
{
    for (struct lanes_variable *v = c->variables; v < c->variables + c->variable_count; v++) {
        const char *type = v->array ? array_type(c, v) : NULL;
        if (type) lanes_store(c, v->array, type, convert(c, "zext", v->type, lanes_get(c, v), type));
    }
}

static void empty_arrays(struct lanes_code *c)
{
    for (struct lanes_variable *v = c->variables; v < c->variables + c->variable_count; v++) {
        const char *type = v->is_changed ? array_type(c, v) : NULL;
        if (type) lanes_set(c, v, convert(c, "trunc", type, lanes_load(c, v->array, type), v->type));
        v->array = NULL;
        v->is_changed = false;
    }
}

// ---- values ----

static const char *value_in(const struct copy *s, const struct flow_operand *o, const char *lane);

static struct lanes_operands operands_in(const struct copy *s, const struct flow_instruction *i, const char *lane)
{
    struct lanes_operands one = {0};
    for (uint32_t k = 0; k < i->count; k++) {
        one.types[k] = i->operands[k].type;
        one.values[k] = value_in(s, &i->operands[k], lane);
    }
    return one;
}

// What has arrived for a phi of the first block.
static const char *arrival_in(const struct copy *s, const struct flow_instruction *phi, const char *lane)
{
    const struct lanes_value *v = lanes_value_of(s->c, phi);
    if (v->arriving[LANES_VECTOR]) return read_lane(s, v->arriving[LANES_VECTOR], phi->type, lane);
    return lanes_step(s->c, phi->type, lanes_get(s->c, v->arriving[LANES_FIRST]), phi->shape.stride, lane);
}

// One lane's value. A value of the region that isn't written yet is derived (lanes_is_foreseeable).
static const char *value_in(const struct copy *s, const struct flow_operand *o, const char *lane)
{
    struct lanes_code *c = s->c;
    const struct flow_instruction *i = o->made;
    if (!i) return o->text;
    if (state_of(s, i)->origin) return lanes_step(c, "ptr", state_of(s, i)->origin, i->shape.stride, lane);
    if (state_of(s, i)->name) return state_of(s, i)->name;
    const struct lanes_value *v = lanes_value_of(c, i);
    const bool is_inside = contains(s, i->block);
    if (v->own_array) return v->own_array;
    if (flow_calls(i, "@mycel_thread")) return lanes_step(c, i->type, c->first, 1, lane);
    if (is_inside && flow_is(i, "phi")) return arrival_in(s, i, lane);
    if (!is_inside && uniformity_scatters(i->block, s->head)) return read_lane(s, v->saved[LANES_KEPT], i->type, lane);
    if (v->derivation && i->count && (is_inside || !uniformity_is_uniform(i->shape))) {
        const struct lanes_operands one = operands_in(s, i, lane);
        return lanes_repeat_with(c, i, i->type, &one);
    }
    if (!i->shape.exact) return read_lane(s, v->saved[LANES_VECTOR], i->type, lane);
    return lanes_step(c, i->type, lanes_operand(c, o, LANES_FIRST), i->shape.stride, lane);
}

// Gives this lane's value to the variables of its forms. Vector code takes a stride that doesn't hold for granted only
// where no number has wrapped.
static void deliver(const struct copy *s, const struct flow_instruction *i, struct lanes_variable *const *forms,
                    const char *value)
{
    struct lanes_code *c = s->c;
    if (forms[LANES_FIRST]) lanes_set(c, forms[LANES_FIRST], lanes_step(c, i->type, value, -i->shape.stride, s->lane));
    if (forms[LANES_HOLDS]) lanes_set(c, forms[LANES_HOLDS], "false");
    if (forms[LANES_VECTOR]) write_lane(s, forms[LANES_VECTOR], i->type, value);
}

static void mark_needed(const struct copy *s, const struct flow_instruction *i)
{
    if (!i || !contains(s, i->block) || state_of(s, i)->is_needed) return;
    state_of(s, i)->is_needed = true;
    for (uint32_t k = 0; k < i->count && lanes_value_of(s->c, i)->derivation; k++) mark_needed(s, i->operands[k].made);
}

// Finds the values that are needed behind the region. An interleaved array that only the region uses, and only once,
// needn't be interleaved in it, and all lanes use the same memory.
static void find_uses(const struct copy *s)
{
    struct lanes_code *c = s->c;
    const struct flow_instruction *const code = c->flow.code, *const end = code + c->flow.code_size;
    const bool runs_once = !(s->head->loop == s->head ? s->head->outer : s->head->loop);
    bool *is_used_outside = ir_allocate(c->m, c->flow.code_size, sizeof(bool));
    for (const struct flow_instruction *i = code; i < end; i++) {
        for (const struct flow_operand *o = i->operands; o < i->operands + i->count; o++) {
            if (contains(s, o->source ? o->source : i->block)) continue;
            const struct flow_instruction *base = flow_base(o)->made;
            mark_needed(s, o->made);
            if (base && !(flow_is(i, "getelementptr") && lanes_value_of(c, i)->derivation && !i->kept_from))
                is_used_outside[base - code] = true;
        }
    }
    // A tail goes on with what the vector code has stored.
    for (const struct flow_instruction *i = code; i < end && runs_once && !c->blocks[s->head->place].has_tail; i++)
        if (i->interleaved && !is_used_outside[i - code])
            lanes_value_of(c, i)->own_array = lanes_slot(c, i->own_detail);
}

// ---- instructions ----

static bool is_checked_in_front(const struct copy *s, const struct flow_instruction *i, const struct lanes_span *span)
{
    const struct lanes_object o = lanes_object_of(s->c, span->address);
    return i->block == s->head && o.size && !o.start.made && span->address->made &&
           lanes_is_foreseeable(s->c, s->head, span);
}

// An address in the first and the last lane, and where its stride counts from.
struct ends {
    const struct flow_operand *address;
    const char *at[3];
};

// Neighbours of an element get its addresses and a constant, so that Clang needs one register for all of them.
static void find_ends(const struct copy *s, struct ends *e, const struct ends *known)
{
    struct lanes_code *c = s->c;
    int64_t distance;
    for (; known < e; known++) {
        if (!flow_distance(c->m, known->address, e->address, &distance)) continue;
        for (int k = 0; k < 3; k++)
            e->at[k] = lanes_emit(c, "getelementptr i8, ptr %s, i64 %" PRId64, known->at[k], distance);
        return;
    }
    const char *first = lanes_outermost(c, false);
    e->at[0] = value_in(s, e->address, first);
    e->at[1] = value_in(s, e->address, lanes_outermost(c, true));
    e->at[2] = lanes_step(c, "ptr", e->at[0], -e->address->made->shape.stride, first);
}

// Checks the first and the last lane's addresses in shared and constant arrays, where these show all others.
static void check_in_front(const struct copy *s)
{
    struct lanes_code *c = s->c;
    struct ends *const all = ir_allocate(c->m, 2 * (size_t)s->head->size, sizeof *all), *e = all;
    for (const struct flow_instruction *i = s->head->code; i < s->head->code + s->head->size; i++) {
        struct lanes_span spans[2];
        for (uint32_t k = lanes_spans_of(c, i, spans); k-- > 0;) {
            if (!is_checked_in_front(s, i, &spans[k])) continue;
            const struct lanes_object o = lanes_bounds_of(c, i, &spans[k]);
            e->address = spans[k].address;
            find_ends(s, e, all);
            const bool is_checked = !o.size || lanes_is_tested(c, s->head, &spans[k]);
            for (int last = 0; last < 2 && !is_checked; last++)
                lanes_require(c, lanes_is_inside(c, &o, o.start.text, e->at[last], spans[k].length.text), 0);
            state_of(s, e->address->made)->origin = e->at[2];
            e++;
        }
    }
}

static void prefetch_in_front(const struct copy *s)
{
    struct lanes_code *c = s->c;
    for (uint32_t at = s->head->place; at <= s->last && c->has_barriers; at++) {
        const struct flow_block *b = c->flow.order[at];
        for (const struct flow_instruction *i = b->code; i < b->code + b->size && b->loop == s->head->loop; i++) {
            struct lanes_span spans[2];
            if (!flow_is(i, "load store") || !lanes_spans_of(c, i, spans)) continue;
            if (lanes_object_of(c, spans->address).size || !lanes_is_foreseeable(c, s->head, spans)) continue;
            lanes_prefetch_run(c, i, value_in(s, spans->address, "0"), uniformity_of(spans->address, b).stride);
        }
    }
}

static void check_bounds(const struct copy *s, const struct flow_instruction *i)
{
    struct lanes_code *c = s->c;
    struct lanes_span spans[2];
    for (uint32_t k = lanes_spans_of(c, i, spans); k-- > 0;) {
        const struct lanes_span *span = &spans[k];
        const struct lanes_object o = lanes_bounds_of(c, i, span);
        if (!o.size || is_checked_in_front(s, i, span) || lanes_is_tested(c, s->head, span)) continue;
        const char *start = value_in(s, &o.start, s->lane), *address = value_in(s, span->address, s->lane);
        lanes_require(c, lanes_is_inside(c, &o, start, address, value_in(s, &span->length, s->lane)), 0);
    }
}

static bool is_invariant(const struct copy *s, const struct flow_operand *o)
{
    const struct flow_instruction *i = o->made;
    if (!i || !contains(s, i->block)) return uniformity_is_uniform(uniformity_of(o, s->head));
    bool is_same = lanes_value_of(s->c, i)->derivation && uniformity_is_uniform(i->shape);
    for (uint32_t k = 0; k < i->count && is_same; k++) is_same = is_invariant(s, &i->operands[k]);
    return is_same;
}

static const char *compute(const struct copy *s, const struct flow_instruction *i)
{
    if (flow_is(i, "phi")) return lanes_load(s->c, state_of(s, i)->slot, i->type);
    if (flow_is(i, "alloca") || flow_calls(i, "@mycel_thread"))
        return value_in(s, &(struct flow_operand){.type = i->type, .made = (struct flow_instruction *)(uintptr_t)i},
                        s->lane);
    const struct lanes_operands one = operands_in(s, i, s->lane);
    check_bounds(s, i);
    if (flow_is(i, "load") && uniformity_of(i->operands, i->block).varying)
        lanes_prefetch_lane(s->c, i, one.values[0], s->lane);
    if (flow_is(i, FLOW_DIVISIONS) && i->operands[1].made)
        return lanes_divide_scalars(s->c, i, one, is_invariant(s, &i->operands[1]));
    return lanes_repeat_with(s->c, i, i->type, &one);
}

static void write_instruction(const struct copy *s, const struct flow_instruction *i)
{
    const struct lanes_value *v = lanes_value_of(s->c, i);
    const char *value = state_of(s, i)->name = compute(s, i);
    if (!state_of(s, i)->is_needed) return;
    if (!v->derivation) deliver(s, i, v->saved, value);
    if (v->saved[LANES_KEPT]) write_lane(s, v->saved[LANES_KEPT], i->type, value);
}

// ---- blocks ----

static void write_edge(const struct copy *s, const struct flow_block *from, const struct flow_block *to)
{
    struct lanes_code *c = s->c;
    for (const struct flow_instruction *phi = to->code; flow_is(phi, "phi"); phi++) {
        const struct flow_operand *o = phi->operands;
        while (o->source != from) o++;
        if (contains(s, to))
            lanes_store(c, state_of(s, phi)->slot, phi->type, value_in(s, o, s->lane));
        else
            deliver(s, phi, lanes_value_of(c, phi)->arriving, value_in(s, o, s->lane));
    }
    if (contains(s, to)) {
        fprintf(c->body, "br label %%r%u.%u\n", s->label, to->place);
        return;
    }
    if (!lanes_is_follower(c, to))
        lanes_add_bits(c, c->blocks[to->place].waiting, uniformity_lanes_of(to) == to ? own_bit(s) : "-1");
    fprintf(c->body, "br label %%r%u.next\n", s->label);
}

static void write_block(const struct copy *s, const struct flow_block *b)
{
    struct lanes_code *c = s->c;
    const struct flow_instruction *branch = &b->code[b->size - 1];
    const struct flow_block *follower = c->blocks[b->place].follower;
    fprintf(c->body, "r%u.%u:\n", s->label, b->place);
    for (const struct flow_instruction *i = b->code; i < branch; i++) write_instruction(s, i);
    if (follower && !contains(s, follower)) lanes_set(c, c->blocks[follower->place].waiting, "-1");
    if (!b->after_count) fprintf(c->body, "br label %%r%u.next\n", s->label);
    if (b->after_count > 1) {
        const char *type = branch->operands->type, *value = value_in(s, branch->operands, s->lane);
        const bool is_switch = flow_is(branch, "switch");
        if (is_switch) fprintf(c->body, "switch %s %s, label %%r%u.%u.0 [\n", type, value, s->label, b->place);
        for (uint32_t k = 1; k < b->after_count && is_switch; k++)
            fprintf(c->body, "%s %s, label %%r%u.%u.%u\n", type, b->cases[k], s->label, b->place, k);
        if (is_switch)
            fputs("]\n", c->body);
        else
            fprintf(c->body, "br i1 %s, label %%r%u.%u.1, label %%r%u.%u.0\n", value, s->label, b->place, s->label,
                    b->place);
    }
    for (uint32_t k = 0; k < b->after_count; k++) {
        if (b->after_count > 1) fprintf(c->body, "r%u.%u.%u:\n", s->label, b->place, k);
        write_edge(s, b, b->after[k]);
    }
}

void lanes_write_scalar(struct lanes_code *c)
{
    struct copy s = {.c = c, .head = c->block, .last = c->blocks[c->block->place].region_last, .label = c->names++};
    const struct flow_instruction *const code = s.head->code;
    s.values = ir_allocate(c->m, c->flow.code_size, sizeof *s.values);
    c->is_busy |= !c->is_filtered;
    find_uses(&s);
    for (uint32_t at = s.head->place; at <= s.last; at++)
        for (const struct flow_instruction *phi = c->flow.order[at]->code; flow_is(phi, "phi"); phi++)
            state_of(&s, phi)->slot = lanes_slot(c, phi->type);
    // Only now the arrays are known that must be filled, so that code stands at the end.
    fprintf(c->body, "br label %%r%u.fill\nr%u.filled:\n", s.label, s.label);
    prefetch_in_front(&s);
    check_in_front(&s);
    const bool has_no_gaps = c->blocks[s.head->place].has_no_gaps && !lanes_may_have_returned(c);
    const struct lanes_loop loop = lanes_begin_loop(c, s.label, has_no_gaps);
    s.lane = loop.lane;
    for (const struct flow_instruction *phi = code; flow_is(phi, "phi"); phi++)
        lanes_store(c, state_of(&s, phi)->slot, phi->type, arrival_in(&s, phi, s.lane));
    fprintf(c->body, "br label %%r%u.%u\n", s.label, s.head->place);
    for (uint32_t at = s.head->place; at <= s.last; at++) write_block(&s, c->flow.order[at]);
    fprintf(c->body, "r%u.fill:\n", s.label);
    fill_arrays(c);
    fprintf(c->body, "br label %%r%u.filled\nr%u.next:\n", s.label, s.label);
    lanes_end_loop(c, loop);
    empty_arrays(c);
    for (uint32_t k = 0; k < c->flow.code_size; k++) c->values[k].own_array = NULL;
}
