#include "hip/user/ir/flow_distance.h"

#include <stdlib.h>
#include <string.h>

enum { TERMS_MAX = 16, STEPS_MAX = 128, DISTANCE_MAX = 1 << 20 };  // a larger distance may come of a wrap

// A constant plus multiples of values. Its numbers wrap.
struct sum {
    struct ir *m;
    uint64_t constant;
    struct term {
        const struct flow_operand *value;
        uint64_t factor;
    } terms[TERMS_MAX];
    uint32_t count, steps;
    bool is_too_long;
    bool is_narrow;  // only its low 32 bits count
};

static bool is_thread(const struct flow_operand *o)
{
    return o->made && flow_calls(o->made, "@mycel_thread");
}

static bool are_same(const struct flow_operand *a, const struct flow_operand *b)
{
    return (a->made == b->made && strcmp(a->text, b->text) == 0) || (is_thread(a) && is_thread(b));
}

static void add_term(struct sum *s, const struct flow_operand *o, uint64_t factor)
{
    struct term *t = s->terms;
    while (t < s->terms + s->count && !are_same(t->value, o)) t++;
    s->is_too_long |= t == s->terms + TERMS_MAX;
    if (s->is_too_long) return;
    if (t == s->terms + s->count) s->terms[s->count++] = (struct term){o, 0};
    t->factor += factor;
}

static void add_value(struct sum *s, const struct flow_operand *o, uint64_t factor);

static void add_address(struct sum *s, const struct flow_instruction *i, uint64_t factor)
{
    const char *type = i->detail;
    add_value(s, i->operands, factor);
    for (uint32_t k = 1; k < i->count; k++) {
        int64_t field = 0;
        const bool is_field = k > 1 && ir_is_struct(s->m, type) && flow_constant(&i->operands[k], &field);
        if (is_field) s->constant += factor * ir_offset(s->m, type, (uint64_t)field);
        if (k > 1) type = ir_inner(s->m, type, (uint64_t)field);
        if (!is_field) add_value(s, &i->operands[k], factor * ir_size(s->m, type));
    }
}

// Clang writes a constant address as `getelementptr FLAGS (i8, ptr @NAME, i64 BYTES)`.
static void add_constant_address(struct sum *s, const struct flow_operand *o, uint64_t factor)
{
    const char *list = ir_behind(o->text, "(");
    char **items;
    const bool has_bytes = list && ir_split(s->m, list, &items) == 3 && strcmp(items[0], "i8") == 0;
    int64_t bytes;
    if (has_bytes && ir_starts(items[1], "ptr @") && ir_starts(items[2], "i64 ") &&
        flow_constant(&(struct flow_operand){.type = "i64", .text = items[2] + strlen("i64 ")}, &bytes)) {
        struct flow_operand *variable = ir_allocate(s->m, 1, sizeof *variable);
        *variable = (struct flow_operand){.type = "ptr", .text = items[1] + strlen("ptr ")};
        s->constant += factor * (uint64_t)bytes;
        o = variable;
    }
    add_term(s, o, factor);
}

static bool keeps_value(const struct sum *s, const struct flow_instruction *i)
{
    if (!flow_is(i, "sext zext trunc")) return false;
    if (!ir_among(i->type, "i32 i64") || !ir_among(i->operands->type, "i32 i64")) return false;
    return s->is_narrow || flow_is(i, "sext") || is_thread(i->operands);
}

static void add_value(struct sum *s, const struct flow_operand *o, uint64_t factor)
{
    const struct flow_instruction *i = o->made;
    int64_t number = 0;
    s->is_too_long |= ++s->steps > STEPS_MAX;
    if (s->is_too_long) return;
    const bool is_scaled = i && flow_is(i, "mul shl") && flow_constant(&i->operands[1], &number);
    if (!i && flow_constant(o, &number)) {
        s->constant += factor * (uint64_t)number;
    } else if (is_scaled) {
        add_value(s, i->operands, flow_is(i, "mul") ? factor * (uint64_t)number : factor << (number & 63));
    } else if (i && flow_is(i, "add sub")) {
        add_value(s, &i->operands[0], factor);
        add_value(s, &i->operands[1], flow_is(i, "add") ? factor : -factor);
    } else if (i && keeps_value(s, i)) {
        add_value(s, i->operands, factor);
    } else if (i && flow_is(i, "getelementptr")) {
        add_address(s, i, factor);
    } else if (ir_starts(o->text, "getelementptr ")) {
        add_constant_address(s, o, factor);
    } else {
        add_term(s, o, factor);
    }
}

bool flow_distance(struct ir *m, const struct flow_operand *a, const struct flow_operand *b, int64_t *bytes)
{
    struct sum s = {.m = m};
    add_value(&s, b, 1);
    add_value(&s, a, UINT64_MAX);
    *bytes = (int64_t)s.constant;
    for (uint32_t k = 0; k < s.count; k++)
        if (s.terms[k].factor) return false;
    return !s.is_too_long && *bytes > -DISTANCE_MAX && *bytes < DISTANCE_MAX;
}

// ---- offsets ----

static bool leaves_only_at(const struct flow *f, const struct flow_block *head, const struct flow_block *latch)
{
    for (uint32_t at = head->place; at <= head->last; at++) {
        const struct flow_block *b = f->order[at];
        for (uint32_t k = 0; k < b->after_count; k++)
            if (flow_in_loop(b->after[k], head) == (b == latch && k == 1)) return false;
    }
    return true;
}

// The end of a loop's counter that goes up by 1 without wrapping, until it equals a constant; or 0.
static int64_t end_of_counter(const struct flow *f, const struct flow_instruction *phi)
{
    const struct flow_block *head = phi->block;
    if (head->loop != head || phi->count != 2) return 0;
    const struct flow_operand *back = &phi->operands[flow_in_loop(phi->operands[1].source, head)];
    const struct flow_instruction *next = back->made, *branch = &back->source->code[back->source->size - 1];
    const struct flow_instruction *test = flow_is(branch, "br") ? branch->operands->made : NULL;
    int64_t end;
    if (!next || !test || !flow_is(next, "add") || !flow_is(test, "icmp")) return 0;
    const bool counts =
        ir_among("nuw", next->flags) && next->operands->made == phi && strcmp(next->operands[1].text, "1") == 0;
    const bool ends =
        strcmp(test->detail, "eq") == 0 && test->operands->made == next && flow_constant(&test->operands[1], &end);
    return counts && ends && leaves_only_at(f, head, back->source) ? end : 0;
}

// A number that the value's magnitude stays below; 0 or less: none is known.
static int64_t end_of(const struct flow *f, const struct flow_instruction *i)
{
    int64_t number;
    if (flow_is(i, "phi")) return end_of_counter(f, i);
    return flow_is(i, "urem srem") && flow_constant(&i->operands[1], &number) ? number : 0;
}

// The number of columns if the value is the thread's column, or its number; else 0.
static int64_t columns_of(const struct flow *f, const struct flow_operand *o, uint32_t threads)
{
    if (is_thread(o)) return threads;
    return flow_is(o->made, "urem") && is_thread(o->made->operands) ? end_of(f, o->made) : 0;
}

bool flow_offsets_of(const struct flow *f, const struct flow_operand *address, uint32_t threads,
                     struct flow_offsets *found)
{
    struct sum s = {.m = f->m, .is_narrow = true};
    add_value(&s, address, 1);
    *found = (struct flow_offsets){.least = (int32_t)s.constant, .most = (int32_t)s.constant};
    for (const struct term *t = s.terms; t < s.terms + s.count; t++) {
        if (*t->value->text == '@') continue;
        if (!t->value->made) return false;
        const int64_t factor = (int32_t)t->factor, columns = columns_of(f, t->value, threads);
        const int64_t end = columns ? columns : end_of(f, t->value->made);
        if (end <= 0 || end > DISTANCE_MAX || llabs(factor * end) > DISTANCE_MAX) return false;
        if (columns && !found->columns && factor > 0) {
            found->columns = columns;
            found->pitch = factor;
        } else {
            *(factor < 0 ? &found->least : &found->most) += factor * (end - 1);
            if (flow_is(t->value->made, "srem")) *(factor < 0 ? &found->most : &found->least) -= factor * (end - 1);
        }
    }
    return !s.is_too_long && llabs(found->least) < DISTANCE_MAX;
}

bool flow_stack_offsets_of(const struct flow *f, const struct flow_operand *address, uint32_t threads,
                           struct flow_offsets *found)
{
    enum { DEPTH_LEAST = 4 };
    struct sum s = {.m = f->m, .is_narrow = true};
    const struct term *depth = NULL;
    add_value(&s, address, 1);
    *found = (struct flow_offsets){.columns = threads, .is_stack = true};
    for (const struct term *t = s.terms; t < s.terms + s.count; t++) {
        if (*t->value->text == '@') continue;
        if (is_thread(t->value))
            found->pitch = (int32_t)t->factor;
        else if (depth)
            return false;
        else
            depth = t;
    }
    if (s.is_too_long || !depth || found->pitch <= 0) return false;
    const int64_t step = llabs((int32_t)depth->factor), constant = (int32_t)s.constant, row = found->pitch * threads;
    if (!step) return false;
    if (step % row == 0) {
        found->least = found->most = (constant % row + row) % row;
        return true;
    }
    // The constant is that of `depth + 1` or `depth - 1`, or a field's offset.
    return step * DEPTH_LEAST <= found->pitch && llabs(constant) < found->pitch;
}
