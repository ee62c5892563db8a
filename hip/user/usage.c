#include "hip/user/usage.h"

#include <stdlib.h>
#include <string.h>

#include "hip/user/ir.h"

enum {
    ALIGNMENT_MAX = 16,
    ELEMENTS_MAX = 1024,  // of a thread in an index; a larger multiple of the block's number is a hash
};

struct value {
    uint32_t parameters;  // a bit for each one into which it may point
    uint64_t scale;       // it is about this multiple of blockIdx.x; or 0
};

struct instruction {
    struct value *made;  // or NULL
    const char *op;
    const char *callee;  // or ""
    char **items;        // a call's arguments, or what stands between the commas
    uint32_t count;
};

struct analysis {
    struct ir m;
    struct kernel_usage *usage;
    uint64_t scale_max;
    struct instruction *code;
    struct value *values;  // by their numbers
    uint32_t size;         // of both
    uint32_t escaped;      // parameters that were stored in memory, or became integers
};

static struct value *value_at(const struct analysis *a, const char *percent)
{
    char *end;
    const unsigned long number = strtoul(percent + 1, &end, 10);
    return end != percent + 1 && number < a->size ? &a->values[number] : NULL;
}

// All that the values in the items from `first` to `last` may be.
static struct value operands_of(const struct analysis *a, const struct instruction *i, uint32_t first, uint32_t last)
{
    struct value all = {0};
    for (uint32_t k = first; k <= last && k < i->count; k++) {
        for (const char *at = i->items[k]; (at = strchr(at, '%')); at++) {
            const struct value *v = value_at(a, at);
            if (v) all.parameters |= v->parameters;
            if (v && v->scale > all.scale) all.scale = v->scale;
        }
    }
    return all;
}

static uint64_t number_after(const char *text, const char *start)
{
    const char *at = strstr(text, start);
    return at ? strtoull(at + strlen(start), NULL, 10) : 0;
}

static void read_instruction(struct analysis *a, struct instruction *i, const char *line)
{
    line += strspn(line, " ");
    if (*line == '%' && strstr(line, " = ")) {
        i->made = value_at(a, line);
        line = strstr(line, " = ") + 3;
    }
    i->op = ir_word(&a->m, &line);
    if (ir_among(i->op, "tail notail")) i->op = ir_word(&a->m, &line);
    const char *callee = strcmp(i->op, "call") == 0 ? strchr(line, '@') : NULL;
    i->callee = callee ? ir_name(&a->m, callee) : "";
    if (callee && strchr(callee, '(')) line = strchr(callee, '(') + 1;
    i->count = ir_split(&a->m, line, &i->items);
}

// ---- pointers ----

// Item `address` is accessed with the alignment that item `aligned` names. `change`: a bit of enum kernel_change, or 0.
static void note_access(struct analysis *a, const struct instruction *i, uint32_t address, uint32_t aligned,
                        uint32_t change)
{
    const uint32_t parameters = operands_of(a, i, address, address).parameters;
    const uint64_t named = aligned < i->count ? number_after(i->items[aligned], "align ") : 0;
    const uint8_t alignment = named < ALIGNMENT_MAX ? (uint8_t)named : ALIGNMENT_MAX;
    for (uint32_t k = 0; k < KERNEL_PARAMETERS_MAX; k++) {
        if (!(parameters >> k & 1)) continue;
        a->usage->changes[k] |= (uint16_t)change;
        if (alignment > a->usage->alignments[k]) a->usage->alignments[k] = alignment;
    }
}

// Returns the parameters into which its value may point.
static uint32_t follow_call(struct analysis *a, const struct instruction *i)
{
    static const char change[] = "@_Z12mycel_changeILi";
    if (strcmp(i->callee, "@mycel_pointer") == 0 && i->count)
        return 1u << strtoul(strrchr(i->items[0], ' '), NULL, 10) % KERNEL_PARAMETERS_MAX;
    if (ir_starts(i->callee, change)) {
        note_access(a, i, 0, 0, 1u << number_after(i->callee, change) % KERNEL_CHANGES);
    } else if (ir_starts(i->callee, "@llvm.mem")) {
        note_access(a, i, 0, 0, 1u << KERNEL_CHANGE_STORE);
        note_access(a, i, 1, 1, 0);
    } else if (!ir_starts(i->callee, "@llvm.") && !ir_starts(i->callee, "@mycel_")) {  // it wasn't inlined
        a->escaped |= operands_of(a, i, 0, i->count).parameters;
        for (uint32_t k = 0; k < KERNEL_PARAMETERS_MAX; k++)
            if (a->escaped >> k & 1) a->usage->changes[k] |= 1u << KERNEL_CHANGE_STORE;
        return a->escaped;
    }
    return 0;
}

static uint32_t follow_pointers(struct analysis *a, const struct instruction *i)
{
    if (*i->callee) return follow_call(a, i);
    if (ir_among(i->op, "store ptrtoint")) a->escaped |= operands_of(a, i, 0, 0).parameters;
    if (ir_among(i->op, "store load")) note_access(a, i, 1, 2, *i->op == 's' ? 1u << KERNEL_CHANGE_STORE : 0);
    if (ir_among(i->op, "load")) return strstr(i->items[0], "ptr") || strchr(i->items[0], '*') ? a->escaped : 0;
    if (ir_among(i->op, "inttoptr")) return a->escaped;
    return ir_among(i->op, "icmp ptrtoint") ? 0 : operands_of(a, i, 0, i->count).parameters;
}

// ---- the index ----

static uint64_t follow_index(struct analysis *a, const struct instruction *i)
{
    if (strcmp(i->callee, "@mycel_block") == 0) return 1;
    uint64_t scale = operands_of(a, i, ir_among(i->op, "select"), i->count).scale;
    if (!scale) return 0;
    const uint64_t constant = i->count == 2 ? strtoull(i->items[1], NULL, 10) : 0;
    const bool signed_test = ir_among(i->op, "icmp") && *i->items[0] == 's';
    const bool is_narrow = strstr(i->items[0], "i32 %");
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

static void analyse(struct analysis *a)
{
    struct ir *m = &a->m;
    const int first = ir_function(m, "define ", "@mycel_one_thread");
    while (first >= 0 && (uint32_t)first + a->size < m->count && m->lines[(uint32_t)first + a->size][0] != '}')
        a->size++;
    a->code = ir_allocate(m, a->size, sizeof *a->code);
    a->values = ir_allocate(m, a->size, sizeof *a->values);
    for (uint32_t k = 1; k < a->size; k++) read_instruction(a, &a->code[k], m->lines[(uint32_t)first + k]);
    for (bool grown = true; grown;) {
        const uint32_t escaped = a->escaped;
        grown = false;
        for (const struct instruction *i = a->code; i < a->code + a->size; i++) {
            if (!i->op || (!i->count && !*i->callee)) continue;
            const struct value v = {follow_pointers(a, i), follow_index(a, i)};
            if (!i->made) continue;
            grown |= (v.parameters & ~i->made->parameters) || (v.scale && !i->made->scale);
            i->made->parameters |= v.parameters;
            if (!i->made->scale) i->made->scale = v.scale;  // only once, or a loop would multiply it for ever
        }
        grown |= a->escaped != escaped;
    }
    for (uint32_t k = 0; k < m->count; k++) {
        const char *line = m->lines[k];
        a->usage->shared |= *line == '@' && strstr(line, " global ") && strstr(line, ", align 64");
        a->usage->arrays |=
            a->usage->shared || strstr(line, " = alloca ") || (*line == '@' && strstr(line, " constant ["));
    }
    // Only functions that are called stay declared.
    a->usage->block_y =
        ir_function(m, "declare ", "@mycel_block_y") >= 0 && ir_function(m, "declare ", "@mycel_blocks_y") < 0;
    a->usage->block_z =
        ir_function(m, "declare ", "@mycel_block_z") >= 0 && ir_function(m, "declare ", "@mycel_blocks_z") < 0;
    a->usage->shuffles = ir_function(m, "declare ", "@mycel_shuffle") >= 0;
    a->usage->grid_x = ir_function(m, "declare ", "@mycel_blocks") >= 0;
}

static bool analyse_or_fail(struct analysis *a, struct slice module)
{
    if (setjmp(a->m.failure)) return false;
    ir_open(&a->m, module);
    analyse(a);
    return true;
}

enum core_err kernel_usage_read(struct kernel_usage *u, struct slice module, uint32_t threads)
{
    struct analysis a = {.usage = u, .scale_max = (uint64_t)threads * ELEMENTS_MAX};
    memset(u, 0, sizeof *u);
    const bool read = analyse_or_fail(&a, module);
    ir_close(&a.m);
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
        [KERNEL_CHANGE_NARROW] = "an atomic of 32 bits",
        [KERNEL_CHANGE_EXACT] = "mycel_add or mycel_hit",
    };
    const struct kernel_argument *a = &l->arguments[argument];
    const bool is_signed = a->type == KERNEL_I64;
    enum kernel_change own = KERNEL_CHANGE_EXACT;
    if (a->kind == KERNEL_SUM) own = KERNEL_CHANGE_ADD;
    if (a->kind == KERNEL_MIN) own = is_signed ? KERNEL_CHANGE_SIGNED_MIN : KERNEL_CHANGE_UNSIGNED_MIN;
    if (a->kind == KERNEL_MAX) own = is_signed ? KERNEL_CHANGE_SIGNED_MAX : KERNEL_CHANGE_UNSIGNED_MAX;
    if (a->kind == KERNEL_OUT) own = KERNEL_CHANGE_STORE;
    const uint32_t others = u->changes[argument] & ~(1u << own);
    return a->kind > KERNEL_INPUT && others ? names[__builtin_ctz(others)] : NULL;
}
