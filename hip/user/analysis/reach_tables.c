#include "hip/user/analysis/reach_tables.h"

#include <string.h>

#include "hip/user/ir/module.h"

enum {
    UNKNOWN = -1,
    KNOWN_MAX = 1 << 20,  // so that no product overflows
    DEPTH_MAX = 8,        // of an entry's address
    VISITS_MAX = 500,     // in search of an index
};

struct search {
    const struct flow *flow;
    const char *type;  // of an entry
    struct reach_table *table;
    int64_t at;  // the offset of the only entry that counts; UNKNOWN: all do
};

static bool note_entry(const struct search *s, int64_t entry)
{
    if (entry < s->table->low) s->table->low = entry;
    if (entry > s->table->high) s->table->high = entry;
    return true;
}

static bool is_array_of_entries(const struct search *s, const char *type)
{
    while (*type == '[') type = ir_inner(s->flow->m, type, 0);
    return strcmp(type, s->type) == 0;
}

static bool moves_by_entries(const struct search *s, const struct flow_instruction *address)
{
    int64_t bytes;
    if (!ir_among(address->type, "ptr")) return false;
    return is_array_of_entries(s, address->detail) ||
           (ir_among(address->detail, "i8") && address->count == 2 && flow_constant(address->operands + 1, &bytes) &&
            (uint64_t)bytes % ir_size(s->flow->m, s->type) == 0);
}

// Returns the pointer from which this one is a whole number of entries away.
static const struct flow_operand *base_of(const struct search *s, const struct flow_operand *o)
{
    while (o->made && flow_is(o->made, "getelementptr") && moves_by_entries(s, o->made)) o = o->made->operands;
    return o;
}

// Of a small integer that isn't negative, or of a pointer as an offset from its array. Any other is UNKNOWN.
static int64_t value_of(struct ir *m, const struct flow_operand *o, struct reach_case given, uint32_t depth)
{
    const struct flow_instruction *i = o->made;
    int64_t value;
    if (!ir_among(o->type, "ptr i8 i16 i32 i64") || depth == DEPTH_MAX) return UNKNOWN;
    if (!i) return *o->text == '@' ? 0 : flow_constant(o, &value) && (uint64_t)value < KNOWN_MAX ? value : UNKNOWN;
    if (i == given.index) return given.value;
    if (flow_is(i, "alloca")) return 0;
    if (!flow_is(i, "getelementptr sext zext trunc add mul shl")) return UNKNOWN;
    const char *type = i->detail;
    value = value_of(m, i->operands, given, depth + 1);
    for (uint32_t k = 1; k < i->count && value != UNKNOWN; k++) {
        const int64_t other = value_of(m, i->operands + k, given, depth + 1);
        if (other == UNKNOWN || (k > 1 && *type != '[') || (flow_is(i, "shl") && other > 7)) return UNKNOWN;
        if (k > 1) type = ir_inner(m, type, 0);
        if (!flow_is(i, "getelementptr"))
            value = flow_is(i, "add") ? value + other : flow_is(i, "mul") ? value * other : value << other;
        else
            value = ir_size(m, type) < KNOWN_MAX ? value + other * (int64_t)ir_size(m, type) : UNKNOWN;
    }
    return value <= (ir_among(o->type, "i8 i16") ? INT8_MAX : KNOWN_MAX) ? value : UNKNOWN;
}

// ---- globals ----

static bool note_constant(const struct search *s, const char *value, int64_t at)
{
    struct ir *m = s->flow->m;
    int64_t entry;
    char **items;
    if (ir_among(value, "zeroinitializer")) return note_entry(s, 0);
    if (ir_starts(value, "c\"")) {
        char *bytes = ir_allocate(m, strlen(value), 1);
        for (size_t k = ir_decode(value, bytes); k-- > 0;)
            if (at == UNKNOWN || at == (int64_t)k) (void)note_entry(s, (int8_t)bytes[k]);
        return true;
    }
    if (*value != '[')
        return flow_constant(&(struct flow_operand){.type = s->type, .text = value}, &entry) && note_entry(s, entry);
    for (uint32_t k = 0, count = ir_split(m, value + 1, &items); k < count; k++) {
        const char *rest = items[k];
        const int64_t size = (int64_t)ir_size(m, ir_word(m, &rest)), within = at == UNKNOWN ? at : at - k * size;
        if ((at == UNKNOWN || (within >= 0 && within < size)) && !note_constant(s, rest, within)) return false;
    }
    return true;
}

// Returns its bytes; 0: it is no table.
static uint64_t note_global(const struct search *s, const struct flow_operand *global, int64_t at)
{
    struct ir *m = s->flow->m;
    const char *definition = *global->text == '@' ? ir_definition(m, global->text) : NULL, *value;
    const char *head = definition ? module_global_head(m, definition) : "";
    if (!ir_has_word(head, "constant") || ir_has_word(head, "external externally_initialized")) return 0;
    const char *type = module_global_type(m, definition, &value);
    return is_array_of_entries(s, type) && note_constant(s, value, at) ? ir_size(m, type) : 0;
}

// ---- local arrays ----

// False: this use of the array may leave something else in it than constants.
static bool note_use(const struct search *s, const struct flow_instruction *i, uint32_t operand)
{
    const struct flow_operand *o = i->operands;
    int64_t number, bytes;
    if (flow_is(i, "load") || ir_starts(i->detail, "@llvm.lifetime.")) return true;
    if (flow_is(i, "getelementptr")) return moves_by_entries(s, i);
    const int64_t at = s->at == UNKNOWN ? UNKNOWN : value_of(s->flow->m, o + operand, (struct reach_case){0}, 0);
    if (flow_is(i, "store"))
        return strcmp(o->type, s->type) == 0 && flow_constant(o, &number) &&
               ((at != UNKNOWN && at != s->at) || note_entry(s, number));
    if (operand || i->count < 3 || !flow_constant(o + 2, &bytes) || (uint64_t)bytes % ir_size(s->flow->m, s->type))
        return false;
    if (ir_starts(i->detail, "@llvm.memcpy.")) return note_global(s, o + 1, at ? UNKNOWN : s->at) >= (uint64_t)bytes;
    return ir_starts(i->detail, "@llvm.memset.") && flow_constant(o + 1, &number) && (!number || number == -1) &&
           note_entry(s, number);
}

static uint64_t note_local(const struct search *s, const struct flow_instruction *array)
{
    if (!flow_is(array, "alloca") || !is_array_of_entries(s, array->detail)) return 0;
    for (const struct flow_instruction *i = s->flow->code; i < s->flow->code + s->flow->code_size; i++)
        for (uint32_t k = 0; k < i->count; k++)
            if (base_of(s, &i->operands[k])->made == array && !note_use(s, i, k)) return 0;
    return ir_size(s->flow->m, array->detail);
}

bool reach_table_find(const struct flow *f, const struct flow_instruction *load, struct reach_case given,
                      struct reach_table *table)
{
    if (!ir_among(load->type, "i8 i16 i32 i64")) return false;
    const struct search s = {f, load->type, table, given.index ? value_of(f->m, load->operands, given, 0) : UNKNOWN};
    const struct flow_operand *base = base_of(&s, load->operands);
    *table = (struct reach_table){.low = INT64_MAX, .high = INT64_MIN, .is_placed = s.at != UNKNOWN};
    table->bytes = base->made ? note_local(&s, base->made) : note_global(&s, base, s.at);
    return table->bytes && s.at < (int64_t)table->bytes && table->low <= table->high;
}

// ---- cases ----

// Returns the last variable in an entry's address, without its extensions and constant terms and factors.
static const struct flow_instruction *index_of(const struct flow_instruction *i)
{
    while (i && flow_is(i, "getelementptr sext zext trunc add mul shl")) {
        uint32_t k = i->count - 1;
        while (k && !i->operands[k].made) k--;
        if (k && !flow_is(i, "getelementptr")) break;
        i = i->operands[k].made;
    }
    return i && ir_among(i->type, "i8 i16 i32 i64") ? i : NULL;
}

static struct reach_case find_cases(const struct flow *f, const struct flow_instruction *i,
                                    const struct flow_block *user, uint32_t *visits)
{
    struct reach_case end = {0};
    struct reach_table table;
    if (!i || ++*visits > VISITS_MAX || (flow_is(i, "phi") && i->block->loop == i->block)) return end;
    if (!flow_is(i, "load")) {
        for (uint32_t k = 0; k < i->count && !end.index; k++) end = find_cases(f, i->operands[k].made, user, visits);
        return end;
    }
    end.index = index_of(i->operands->made);
    while (end.index && user && user != end.index->block) user = user->dominator;
    while (user && end.value < REACH_CASES_MAX && reach_table_find(f, i, end, &table) && table.is_placed) end.value++;
    return end.value ? end : (struct reach_case){0};
}

struct reach_case reach_table_cases(const struct flow *f, const struct flow_operand *address,
                                    const struct flow_block *user)
{
    uint32_t visits = 0;
    return find_cases(f, address->made, user, &visits);
}
