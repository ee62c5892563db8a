#include "hip/user/analysis/usage.h"

#include <stdlib.h>
#include <string.h>

#include "hip/user/formats/buffers.h"
#include "hip/user/ir/ir.h"

enum {
    ALIGNMENT_MAX = 16,
    ELEMENTS_MAX = 1024,  // of a thread in an index; a larger multiple of the block's number is a hash
    BIT_CHANGES = 1 << KERNEL_CHANGE_BITS | 1 << (KERNEL_CHANGE_BITS + KERNEL_CHANGE_NARROW - KERNEL_CHANGE_ADD),
};

struct value {
    uint32_t parameters;  // a bit for each one into which it may point
    uint64_t scale;       // it is about this multiple of blockIdx.x; or 0
    bool local;           // it may point to shared, constant or a thread's memory
    bool far;             // it may be a pointer that was loaded, or made of a number
    bool bounded;         // it lies in `span`, both ends included; a pointer counts from its parameter
    struct kernel_block_span span;
};

struct analysis {
    struct ir m;
    struct kernel_usage *usage;
    uint64_t scale_max;
    struct ir_instruction *code;
    struct value *values;  // by their numbers
    uint32_t size;         // of both
    uint32_t escaped;      // parameters that were stored in memory, or became integers
    bool local_escaped;    // so was a local pointer
    uint32_t threads;
};

// NULL: the text is no register.
static struct value *value_at(const struct analysis *a, const char *text)
{
    if (*text != '%') return NULL;
    char *end;
    const unsigned long number = strtoul(text + 1, &end, 10);
    return end != text + 1 && number < a->size ? &a->values[number] : NULL;
}

// All that the operands from `first` to `last` may be.
static struct value operands_of(const struct analysis *a, const struct ir_instruction *i, uint32_t first, uint32_t last)
{
    struct value all = {0};
    for (uint32_t k = first; k <= last && k < i->count; k++) {
        const struct value *v = value_at(a, i->operands[k].text);
        all.local |= ir_next_name(i->operands[k].text, '@') != NULL;
        if (v) all.parameters |= v->parameters, all.local |= v->local, all.far |= v->far;
        if (v && v->scale > all.scale) all.scale = v->scale;
    }
    return all;
}

static uint64_t number_at(const struct ir_instruction *i, uint32_t operand)
{
    return operand < i->count ? strtoull(i->operands[operand].text, NULL, 10) : 0;
}

static bool has_pointers(struct analysis *a, const char *type)
{
    if (ir_has_word(type, "ptr *")) return true;
    for (const char *at = type; (at = ir_next_name(at, '%')); at += ir_token_size(at)) {
        const char *definition = ir_definition(&a->m, ir_name(&a->m, at));
        if (definition && has_pointers(a, definition)) return true;
    }
    return false;
}

// An intrinsic, or a function that device/runtime.inc only declares for this analysis. The user's are all defined.
static bool is_known_callee(const struct analysis *a, const char *name)
{
    return ir_starts(name, "@llvm.") || (ir_starts(name, "@mycel_") && ir_function(&a->m, "declare ", name) >= 0);
}

// ---- pointers ----

// `change`: a bit of enum kernel_change, or 0.
static void note_access(struct analysis *a, const struct ir_instruction *i, uint32_t address, uint32_t change)
{
    const uint32_t parameters = operands_of(a, i, address, address).parameters;
    const uint64_t named = address < i->count ? i->operands[address].alignment : 0;
    const uint8_t alignment = named < ALIGNMENT_MAX ? (uint8_t)named : ALIGNMENT_MAX;
    if (!change) a->usage->read |= parameters;
    if (operands_of(a, i, address, address).far) a->usage->far_changes |= (uint16_t)change;
    for (uint32_t k = 0; k < KERNEL_PARAMETERS_MAX; k++) {
        if (!(parameters >> k & 1)) continue;
        a->usage->changes[k] |= (uint16_t)change;
        if (alignment > a->usage->alignments[k]) a->usage->alignments[k] = alignment;
    }
}

// Returns the parameters into which its value may point.
static uint32_t follow_call(struct analysis *a, const struct ir_instruction *i)
{
    static const char change[] = "@_Z12mycel_changeILi";
    if (strcmp(i->detail, "@mycel_pointer") == 0)  // a number that isn't constant may name any parameter
        return value_at(a, i->operands[0].text) ? UINT32_MAX : 1u << number_at(i, 0) % KERNEL_PARAMETERS_MAX;
    if (ir_starts(i->detail, change)) {
        const uint64_t kind = strtoull(i->detail + strlen(change), NULL, 10) % KERNEL_CHANGES;
        note_access(a, i, 0, 1u << kind);
        a->usage->atomics |= (uint16_t)(1u << kind);
        if (1u << kind & BIT_CHANGES) a->usage->bit_operations |= 1u << number_at(i, i->count - 1) % 32;
        if (kind < KERNEL_CHANGE_FLOAT || !operands_of(a, i, 0, 0).local) return 0;
        a->usage->adds_reals_locally = true;
        a->usage->adds_reals_line = (uint32_t)number_at(i, i->count - 1);
    } else if (strcmp(i->detail, "@mycel_old_value") == 0) {
        note_access(a, i, 0, 0);
    } else if (ir_starts(i->detail, "@llvm.mem")) {
        note_access(a, i, 0, 1u << KERNEL_CHANGE_STORE);
        note_access(a, i, 1, 0);
    } else if (!is_known_callee(a, i->detail)) {  // it wasn't inlined
        a->usage->keeps_calls |= *i->detail == '%' || ir_function(&a->m, "define ", i->detail) >= 0;
        a->escaped |= operands_of(a, i, 0, i->count).parameters;
        for (uint32_t k = 0; k < KERNEL_PARAMETERS_MAX; k++)
            if (a->escaped >> k & 1) a->usage->changes[k] |= 1u << KERNEL_CHANGE_STORE;
        a->usage->read |= a->escaped;
        return a->escaped;
    }
    return 0;
}

static bool makes_far_pointer(struct analysis *a, const struct ir_instruction *i)
{
    return ir_among(i->op, "inttoptr") || (ir_among(i->op, "load") && has_pointers(a, i->type));
}

static bool follow_far(struct analysis *a, const struct ir_instruction *i)
{
    return makes_far_pointer(a, i) || (operands_of(a, i, 0, i->count).far && has_pointers(a, i->type));
}

static uint32_t follow_pointers(struct analysis *a, const struct ir_instruction *i)
{
    if (ir_among(i->op, "call")) return follow_call(a, i);
    if (ir_among(i->op, "store ptrtoint")) a->escaped |= operands_of(a, i, 0, 0).parameters;
    a->usage->follows_pointers |= makes_far_pointer(a, i);
    if (ir_among(i->op, "store")) note_access(a, i, 1, 1u << KERNEL_CHANGE_STORE);
    if (ir_among(i->op, "load")) return note_access(a, i, 0, 0), has_pointers(a, i->type) ? a->escaped : 0;
    if (ir_among(i->op, "inttoptr")) return a->escaped;
    return ir_among(i->op, "icmp ptrtoint") ? 0 : operands_of(a, i, 0, i->count).parameters;
}

// Only pointers are followed, so that a number that was loaded from shared memory makes no address local.
static bool follow_local(struct analysis *a, const struct ir_instruction *i)
{
    if (ir_among(i->op, "call")) return false;
    if (ir_among(i->op, "store ptrtoint")) a->local_escaped |= operands_of(a, i, 0, 0).local;
    if (ir_among(i->op, "inttoptr") || (ir_among(i->op, "load") && has_pointers(a, i->type))) return a->local_escaped;
    if (ir_among(i->op, "getelementptr")) return operands_of(a, i, 0, 0).local;
    return ir_among(i->op, "alloca") ||
           (ir_among(i->op, "phi select bitcast freeze") && operands_of(a, i, 0, i->count).local);
}

// ---- the index ----

static uint64_t follow_index(struct analysis *a, const struct ir_instruction *i)
{
    if (strcmp(i->detail, "@mycel_block") == 0) return 1;
    if (strcmp(i->detail, "@mycel_row_index") == 0) return a->threads;
    uint64_t scale = operands_of(a, i, ir_among(i->op, "select"), i->count).scale;
    if (!scale) return 0;
    const uint64_t constant = i->count == 2 ? number_at(i, 1) : 0;
    const bool signed_test = ir_among(i->op, "icmp") && *i->detail == 's';
    const bool is_narrow = ir_among(i->operands[0].type, "i32") && *i->operands[0].text == '%';
    // Clang extends the sign of the low half by a shift to the left, and one to the right.
    const bool low_half = ir_among(i->op, "ashr") && !is_narrow && constant == 32;
    if (low_half) scale >>= 32;
    const bool is_signed = low_half || (is_narrow && (signed_test || ir_among(i->op, "sext sitofp sdiv srem ashr")));
    if (is_signed && scale <= a->scale_max && scale > a->usage->signed_scale) a->usage->signed_scale = (uint32_t)scale;
    if (ir_among(i->op, "mul shl")) {
        const uint64_t factor = *i->op == 'm' ? constant : UINT64_C(1) << constant % 64;
        return __builtin_mul_overflow(scale, factor, &scale) ? 0 : scale;
    }
    return ir_among(i->op, "add sub or phi select trunc zext sext freeze") ? scale : 0;
}

// ---- spans: one pass, in which whatever comes round a loop is unbounded. An index is taken not to wrap ----

static struct value operand_at(const struct analysis *a, const struct ir_instruction *i, uint32_t operand)
{
    const char *word = operand < i->count ? i->operands[operand].text : "";
    char *end;
    const int64_t number = strtoll(word, &end, 10);
    if (value_at(a, word)) return *value_at(a, word);
    return (struct value){.bounded = end != word && !*end, .span = {0, number, number}};
}

// x + y * factor, for a factor that isn't negative.
static struct value add_scaled(struct value x, struct value y, int64_t factor)
{
    struct kernel_block_span *s = &x.span, t;
    x.bounded = x.bounded && y.bounded && factor >= 0 && !__builtin_mul_overflow(y.span.stride, factor, &t.stride) &&
                !__builtin_mul_overflow(y.span.low, factor, &t.low) &&
                !__builtin_mul_overflow(y.span.high, factor, &t.high) &&
                !__builtin_add_overflow(s->stride, t.stride, &s->stride) &&
                !__builtin_add_overflow(s->low, t.low, &s->low) && !__builtin_add_overflow(s->high, t.high, &s->high);
    return x;
}

static struct value between(int64_t low, int64_t high)
{
    return (struct value){.bounded = true, .span = {0, low, high}};
}

static int64_t size_of(struct analysis *a, const char *type)
{
    return (int64_t)ir_size(&a->m, type);
}

static struct value bound_address(struct analysis *a, const struct ir_instruction *i)
{
    struct value v = operand_at(a, i, 0);
    const char *type = i->detail;
    for (uint32_t k = 1; k < i->count && v.bounded; k++) {
        const struct value index = operand_at(a, i, k);
        const bool is_member = k > 1 && *type != '[';
        const int64_t outer = size_of(a, type);
        if (k > 1) type = ir_inner(&a->m, type, (uint64_t)index.span.low);
        v = is_member ? add_scaled(v, between(0, outer - size_of(a, type)), 1) : add_scaled(v, index, size_of(a, type));
    }
    return v;
}

static struct value bound_value(struct analysis *a, const struct ir_instruction *i)
{
    if (strcmp(i->detail, "@mycel_block") == 0) return (struct value){.bounded = true, .span = {1, 0, 0}};
    if (strcmp(i->detail, "@mycel_thread") == 0) return between(0, a->threads - 1);
    if (strcmp(i->detail, "@mycel_pointer") == 0) return between(0, 0);
    if (ir_among(i->op, "call") || !i->count) return (struct value){0};
    if (ir_among(i->op, "getelementptr")) return bound_address(a, i);
    const struct value *from = value_at(a, i->operands[0].text);
    if (ir_among(i->op, "zext sext trunc"))
        return from && from->span.low >= 0 && ir_among(i->type, "i32 i64") ? *from : (struct value){0};
    if (ir_among(i->op, "phi")) return (struct value){0};
    const struct value x = operand_at(a, i, 0), y = operand_at(a, i, 1);
    if (!x.bounded || !y.bounded) return (struct value){0};
    if (ir_among(i->op, "add") || ir_among("disjoint", i->flags)) return add_scaled(x, y, 1);
    const int64_t number = y.span.low, power = number > 0 && number < 63 ? INT64_C(1) << number : 0;
    if (y.span.stride || number != y.span.high || number <= 0 || x.span.low < 0) return (struct value){0};
    if (ir_among(i->op, "shl") && !power) return (struct value){0};
    if (ir_among(i->op, "mul shl")) return add_scaled(between(0, 0), x, *i->op == 'm' ? number : power);
    if (ir_among(i->op, "and") && !(number & (number + 1)) && number >= UINT32_MAX) return x;
    if (ir_among(i->op, "and urem")) return between(0, number - (*i->op == 'u'));
    const int64_t divisor = ir_among(i->op, "udiv") ? number : ir_among(i->op, "lshr ashr") ? power : 0;
    if (divisor <= 0 || x.span.stride % divisor) return (struct value){0};
    return (struct value){.bounded = true,
                          .span = {x.span.stride / divisor, x.span.low / divisor, x.span.high / divisor}};
}

// `size`: bytes, or a value that isn't bounded.
static void widen_span(struct analysis *a, const struct ir_instruction *i, uint32_t address, struct value size)
{
    const uint32_t parameters = operands_of(a, i, address, address).parameters;
    const struct value at = operand_at(a, i, address), end = add_scaled(at, size, 1);
    if (!parameters) return;
    struct kernel_block_span *s = &a->usage->spans[__builtin_ctz(parameters)];
    if (!end.bounded || size.span.stride || (s->high > s->low && s->stride != at.span.stride))
        a->usage->unbounded |= parameters;
    else if (s->high == s->low)
        *s = (struct kernel_block_span){at.span.stride, at.span.low, end.span.high};
    else
        *s = (struct kernel_block_span){s->stride, at.span.low < s->low ? at.span.low : s->low,
                                        end.span.high > s->high ? end.span.high : s->high};
}

static void find_spans(struct analysis *a)
{
    a->usage->unbounded = a->escaped;
    a->usage->stores_pointers = a->escaped;
    for (const struct ir_instruction *i = a->code; i < a->code + a->size; i++) {
        const bool stores = ir_among(i->op, "store");
        if ((stores || ir_among(i->op, "load")) && operands_of(a, i, stores, stores).parameters) {
            const int64_t size = size_of(a, stores ? i->operands[0].type : i->type);
            widen_span(a, i, stores, between(size, size));
        }
        for (uint32_t k = 0; k < 2 && ir_starts(i->detail, "@llvm.mem"); k++) widen_span(a, i, k, operand_at(a, i, 2));
        struct value *made = value_at(a, i->name);
        if (!made) continue;
        const struct value v = bound_value(a, i);
        made->bounded = v.bounded;
        made->span = v.span;
    }
}

static void analyse(struct analysis *a)
{
    struct ir *m = &a->m;
    const int first = ir_function(m, "define ", "@mycel_one_thread");
    a->size = first < 0 ? 0 : ir_function_end(m, (uint32_t)first) - (uint32_t)first;
    a->code = ir_allocate(m, a->size, sizeof *a->code);
    a->values = ir_allocate(m, a->size, sizeof *a->values);
    for (uint32_t k = 0; k < a->size; k++) a->code[k] = ir_instruction(m, (uint32_t)first + k);
    for (bool grown = true; grown;) {
        const uint32_t escaped = a->escaped;
        const bool local_escaped = a->local_escaped;
        grown = false;
        for (const struct ir_instruction *i = a->code; i < a->code + a->size; i++) {
            struct value *made = value_at(a, i->name);
            const struct value v = {
                .parameters = follow_pointers(a, i), .scale = follow_index(a, i), .local = follow_local(a, i)};
            if (!made) continue;
            grown |= (v.parameters & ~made->parameters) || (v.scale && !made->scale) || v.local > made->local;
            made->local |= v.local;
            if (!made->far && follow_far(a, i)) made->far = grown = true;
            made->parameters |= v.parameters;
            if (!made->scale) made->scale = v.scale;  // only once, or a loop would multiply it for ever
        }
        grown |= a->escaped != escaped || a->local_escaped != local_escaped;
    }
    for (uint32_t k = 0; k < m->count; k++) {
        const char *line = m->lines[k];
        a->usage->shared |= *line == '@' && ir_find(line, "global") && ir_find(line, ", align 64");
        a->usage->arrays |=
            a->usage->shared || ir_find(line, " = alloca ") || (*line == '@' && ir_find(line, "constant ["));
    }
    // Only functions that are called stay declared.
    a->usage->block_y =
        ir_function(m, "declare ", "@mycel_block_y") >= 0 && ir_function(m, "declare ", "@mycel_blocks_y") < 0;
    a->usage->block_z =
        ir_function(m, "declare ", "@mycel_block_z") >= 0 && ir_function(m, "declare ", "@mycel_blocks_z") < 0;
    a->usage->shuffles = ir_function(m, "declare ", "@mycel_shuffle") >= 0;
    a->usage->uses_old_values = ir_function(m, "declare ", "@mycel_old_value") >= 0;
    a->usage->shows_order = a->usage->uses_old_values || ir_function(m, "declare ", "@mycel_shows_order") >= 0;
    a->usage->fences = ir_function(m, "declare ", "@mycel_fence") >= 0;
    a->usage->asserts = ir_function(m, "declare ", "@mycel_asserts") >= 0;
    a->usage->reads_clock = ir_function(m, "declare ", "@mycel_clock") >= 0;
    a->usage->grid_x = ir_function(m, "declare ", "@mycel_blocks") >= 0;
}

static bool analyse_or_fail(struct analysis *a, struct slice module)
{
    if (setjmp(a->m.failure)) return false;
    ir_open(&a->m, module);
    ir_index(&a->m);
    analyse(a);
    return true;
}

// A type that isn't known only ends this pass.
static void find_spans_or_fail(struct analysis *a)
{
    if (setjmp(a->m.failure))
        a->usage->unbounded = UINT32_MAX;
    else
        find_spans(a);
}

enum core_err kernel_usage_read(struct kernel_usage *u, struct slice module, uint32_t threads)
{
    struct analysis a = {.usage = u, .threads = threads, .scale_max = (uint64_t)threads * ELEMENTS_MAX};
    memset(u, 0, sizeof *u);
    const bool read = analyse_or_fail(&a, module);
    if (read) find_spans_or_fail(&a);
    ir_close(&a.m);
    if (read && u->atomics) kernel_bins_find(&u->bins, module, threads);
    return read ? CORE_ERR_OK : CORE_ERR_NO_MEMORY;
}

const char *kernel_usage_conflict(const struct kernel_usage *u, const struct kernel_launch *l, uint32_t argument)
{
    static const char *const names[KERNEL_CHANGES] = {
        [KERNEL_CHANGE_STORE] = "an assignment",
        [KERNEL_CHANGE_ADD] = "atomicAdd",
        [KERNEL_CHANGE_SIGNED_MIN] = "a signed atomicMin",
        [KERNEL_CHANGE_UNSIGNED_MIN] = "an unsigned atomicMin",
        [KERNEL_CHANGE_SIGNED_MAX] = "a signed atomicMax",
        [KERNEL_CHANGE_UNSIGNED_MAX] = "an unsigned atomicMax",
        [KERNEL_CHANGE_BITS] = "atomicAnd, atomicOr or atomicXor",
        [KERNEL_CHANGE_EXACT] = "mycel_add or mycel_hit",
        [KERNEL_CHANGE_FLOAT] = "atomicAdd on floats",
        [KERNEL_CHANGE_DOUBLE] = "atomicAdd on doubles",
    };
    const struct kernel_argument *a = &l->arguments[argument];
    const bool is_signed = a->type <= KERNEL_I64, is_narrow = kernel_element_size(a) == 4;
    uint32_t own = KERNEL_CHANGE_EXACT;
    if (a->kind == KERNEL_SUM) own = KERNEL_CHANGE_ADD;
    if (a->kind == KERNEL_MIN) own = is_signed ? KERNEL_CHANGE_SIGNED_MIN : KERNEL_CHANGE_UNSIGNED_MIN;
    if (a->kind == KERNEL_MAX) own = is_signed ? KERNEL_CHANGE_SIGNED_MAX : KERNEL_CHANGE_UNSIGNED_MAX;
    if (is_narrow) own += KERNEL_CHANGE_NARROW - KERNEL_CHANGE_ADD;
    if (a->type == KERNEL_F32 || a->type == KERNEL_F64) own = is_narrow ? KERNEL_CHANGE_FLOAT : KERNEL_CHANGE_DOUBLE;
    if (kernel_is_saved(a)) own = KERNEL_CHANGE_STORE;
    const uint32_t others = u->changes[argument] & ~(1u << own);
    if (a->kind <= KERNEL_INPUT || !others) return NULL;
    const int other = __builtin_ctz(others);
    if (names[other]) return names[other];
    return is_narrow && kernel_is_total(a) ? names[other - KERNEL_CHANGE_NARROW + KERNEL_CHANGE_ADD]
                                           : "an atomic of 32 bits";
}

bool kernel_usage_commutes(const struct kernel_usage *u, uint32_t parameter)
{
    const uint32_t changes = u->changes[parameter];
    const bool has_one_kind = __builtin_popcount(changes) == 1 && changes != 1u << KERNEL_CHANGE_STORE;
    const bool mixes_bits = changes & BIT_CHANGES && __builtin_popcount(u->bit_operations) > 1;
    return has_one_kind && !(u->read >> parameter & 1) &&
           (u->summed >> parameter & 1 ? u->has_running_sums : !mixes_bits);
}

static uint8_t merge_of_reals(const struct kernel_usage *u)
{
    const uint32_t reals = u->atomics >> KERNEL_CHANGE_FLOAT;  // floats are 1, and doubles 2
    // The parameter's changes don't tell floats from doubles and from operations on bits (whole_settle_atomics).
    if (u->bit_operations || reals == 3) return KERNEL_REDUCE_NONE;
    return reals == 1 ? KERNEL_REDUCE_REALS : KERNEL_REDUCE_REALS | KERNEL_REDUCE_WIDE;
}

// device/runtime.inc names the operation by its first letter. A swap passes for an atomicXor (device/link.inc).
static uint8_t merge_of_bits(const struct kernel_usage *u)
{
    if (u->bit_operations == 1u << 'a' % 32) return KERNEL_REDUCE_AND;
    if (u->bit_operations == 1u << 'o' % 32) return KERNEL_REDUCE_OR;
    return u->bit_operations == 1u << 'x' % 32 && !u->shows_order ? KERNEL_REDUCE_XOR : KERNEL_REDUCE_NONE;
}

uint8_t kernel_usage_merge(const struct kernel_usage *u, uint32_t parameter)
{
    // A copy has another address, which mustn't get into any result.
    if (!kernel_usage_commutes(u, parameter) || u->stores_pointers) return KERNEL_REDUCE_NONE;
    if (u->summed >> parameter & 1) return merge_of_reals(u);
    const int change = __builtin_ctz(u->changes[parameter]);
    if (change >= KERNEL_CHANGE_EXACT) return KERNEL_REDUCE_NONE;
    const bool is_wide = change < KERNEL_CHANGE_NARROW;
    const int kind = is_wide ? change : change - KERNEL_CHANGE_NARROW + KERNEL_CHANGE_ADD;
    const uint8_t merge = kind == KERNEL_CHANGE_BITS ? merge_of_bits(u) : (uint8_t)kind;
    return merge && is_wide ? merge | KERNEL_REDUCE_WIDE : merge;
}

bool kernel_usage_locks(const struct kernel_usage *u)
{
    uint32_t changes = u->far_changes;
    for (uint32_t i = 0; i < KERNEL_PARAMETERS_MAX; i++) changes |= u->changes[i];
    const bool changes_integers = changes & ((1u << KERNEL_CHANGE_EXACT) - (1u << KERNEL_CHANGE_ADD));
    return u->uses_old_values && changes_integers && !u->may_wait && !u->has_running_sums;
}

static bool is_within_stride(const struct kernel_block_span *s)
{
    return s->low >= 0 && s->high - s->low <= s->stride;
}

bool kernel_usage_stores_apart(const struct kernel_usage *u, bool has_rows)
{
    for (uint32_t i = 0; i < KERNEL_PARAMETERS_MAX; i++) {
        const bool is_proven = !has_rows && !(u->unbounded >> i & 1) && is_within_stride(&u->spans[i]);
        if (u->changes[i] >> KERNEL_CHANGE_STORE & 1 && !is_proven) return false;
    }
    return true;
}

bool kernel_usage_is_own(const struct kernel_usage *u, const struct kernel_launch *l, uint32_t argument)
{
    const struct kernel_block_span *s = &u->spans[argument];
    if (l->axes[0] || u->unbounded >> argument & 1) return false;
    if (s->high == s->low) return true;
    if (l->arguments[argument].kind != KERNEL_OUT) return is_within_stride(s);
    return (uint64_t)s->stride == kernel_buffer_size(l, argument, 1) && s->low >= 0 && s->high <= s->stride;
}

const char *kernel_usage_total(const struct kernel_usage *u, uint32_t parameter)
{
    const uint32_t changes = u->changes[parameter];
    const uint32_t wide = changes | changes >> KERNEL_CHANGE_NARROW << KERNEL_CHANGE_ADD;
    if (changes >> KERNEL_CHANGE_EXACT) return "fsum";
    if (wide & (1u << KERNEL_CHANGE_SIGNED_MIN | 1u << KERNEL_CHANGE_UNSIGNED_MIN)) return "min";
    if (wide & (1u << KERNEL_CHANGE_SIGNED_MAX | 1u << KERNEL_CHANGE_UNSIGNED_MAX)) return "max";
    return wide >> KERNEL_CHANGE_ADD ? "sum" : NULL;
}
