#include "hip/user/flow_distance.h"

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
};

static void add_term(struct sum *s, const struct flow_operand *o, uint64_t factor)
{
    struct term *t = s->terms;
    while (t < s->terms + s->count && (t->value->made != o->made || strcmp(t->value->text, o->text) != 0)) t++;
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
    } else if (i && flow_is(i, "sext") && strcmp(i->operands[0].type, "i32") == 0) {
        add_value(s, i->operands, factor);
    } else if (i && flow_is(i, "getelementptr")) {
        add_address(s, i, factor);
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
