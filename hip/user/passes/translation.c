#include "hip/user/passes/translation.h"

#include <stddef.h>
#include <string.h>

#include "hip/user/device/address_table.h"
#include "hip/user/formats/buffers.h"
#include "hip/user/ir/ir_names.h"

_Static_assert(sizeof(struct kernel_table) == 64 && offsetof(struct kernel_table, row_count) == 8, "as in find_shift");
_Static_assert(sizeof(struct kernel_table_row) == 48 && offsetof(struct kernel_table_row, high) == 8 &&
                   offsetof(struct kernel_table_row, shift) == 16,
               "as in find_shift");

// A binary search, by offsets of 32 bits, since a GPU needs several instructions for wider ones. The table has room
// for one row, even if it has none.
static const char find_shift[] =
    "define internal i64 @mycel.shift(ptr addrspace(1) %table, i64 %address) alwaysinline nounwind {\n"
    "begin:\n"
    "  %counted = getelementptr i8, ptr addrspace(1) %table, i64 8\n"
    "  %all = load i32, ptr addrspace(1) %counted, align 8, !invariant.load !{}\n"
    "  br label %search\n"
    "search:\n"
    "  %place = phi i32 [ 64, %begin ], [ %nearer, %halve ]\n"
    "  %count = phi i32 [ %all, %begin ], [ %fewer, %halve ]\n"
    "  %goes_on = icmp ugt i32 %count, 1\n"
    "  br i1 %goes_on, label %halve, label %found\n"
    "halve:\n"
    "  %half = lshr i32 %count, 1\n"
    "  %step = mul i32 %half, 48\n"
    "  %middle = add i32 %place, %step\n"
    "  %middle.wide = zext i32 %middle to i64\n"
    "  %border.at = getelementptr i8, ptr addrspace(1) %table, i64 %middle.wide\n"
    "  %border = load i64, ptr addrspace(1) %border.at, align 8, !invariant.load !{}\n"
    "  %is_behind = icmp ule i64 %border, %address\n"
    "  %nearer = select i1 %is_behind, i32 %middle, i32 %place\n"
    "  %fewer = sub i32 %count, %half\n"
    "  br label %search\n"
    "found:\n"
    "  %place.wide = zext i32 %place to i64\n"
    "  %row = getelementptr i8, ptr addrspace(1) %table, i64 %place.wide\n"
    "  %low = load i64, ptr addrspace(1) %row, align 8, !invariant.load !{}\n"
    "  %high.at = getelementptr i8, ptr addrspace(1) %row, i64 8\n"
    "  %high = load i64, ptr addrspace(1) %high.at, align 8, !invariant.load !{}\n"
    "  %shift.at = getelementptr i8, ptr addrspace(1) %row, i64 16\n"
    "  %shift = load i64, ptr addrspace(1) %shift.at, align 8, !invariant.load !{}\n"
    "  %offset = sub i64 %address, %low\n"
    "  %size = sub i64 %high, %low\n"
    "  %is_inside = icmp ult i64 %offset, %size\n"
    "  %result = select i1 %is_inside, i64 %shift, i64 0\n"
    "  ret i64 %result\n"
    "}\n";

_Static_assert(KERNEL_ZONES == 8192 && KERNEL_ZONE_BITS == 35 && KERNEL_ZONE_IS_MIXED == 1, "as in find_zone");

// One load, unless the zone is mixed. A shift that only looks so is found by the search, too.
static const char find_zone[] =
    "define internal i64 @mycel.zone(ptr addrspace(1) %table, i64 %address) alwaysinline nounwind {\n"
    "begin:\n"
    "  %high = lshr i64 %address, 32\n"
    "  %offset = and i64 %high, 65528\n"
    "  %zones = getelementptr i8, ptr addrspace(1) %table, i64 -65536\n"
    "  %zone = getelementptr i8, ptr addrspace(1) %zones, i64 %offset\n"
    "  %known = load i64, ptr addrspace(1) %zone, align 8, !invariant.load !{}\n"
    "  %low = trunc i64 %known to i32\n"
    "  %is_mixed = icmp eq i32 %low, 1\n"
    "  br i1 %is_mixed, label %search, label %found, !prof !{!\"branch_weights\", i32 1, i32 2000}\n"
    "search:\n"
    "  %searched = call i64 @mycel.shift(ptr addrspace(1) %table, i64 %address)\n"
    "  br label %found\n"
    "found:\n"
    "  %result = phi i64 [ %known, %begin ], [ %searched, %search ]\n"
    "  ret i64 %result\n"
    "}\n";

struct translation {
    struct ir *m;
    FILE *to;
    struct ir_instruction *code;  // by line
    struct ir_names names;        // without the parameter
    bool has_zones;
    bool *is_base;  // by line
};

static bool may_be_global(const char *type)
{
    return strcmp(type, "ptr") == 0 || strcmp(type, "ptr addrspace(1)") == 0;
}

// NULL: the address is known to lie in no array.
static const struct ir_instruction *base_of(const struct translation *t, const struct ir_operand *address)
{
    const struct ir_instruction *base = NULL;
    for (const struct ir_operand *o = address; may_be_global(o->type); o = base->operands) {
        if (base && strcmp(o->text, "null") == 0) return base;  // its index is the address
        if (!(base = ir_names_find(&t->names, o->text)) || ir_among(base->op, "alloca")) return NULL;
        if (!ir_among(base->op, "getelementptr addrspacecast")) return base;
    }
    return NULL;
}

static bool is_address(const struct ir_instruction *i, uint32_t operand)
{
    if (ir_starts(i->detail, "@llvm.mem")) return operand < 2;
    return ir_among(i->op, "load store atomicrmw cmpxchg") && operand == ir_among(i->op, "store");
}

// Writes the translated addresses of an instruction, and then the instruction with them.
static void write_translated(const struct translation *t, uint32_t line)
{
    const struct ir_instruction *i = &t->code[line];
    const char *done = "", *rest = t->m->lines[line];
    for (uint32_t k = 0; k < i->count && k < 2; k++) {
        const struct ir_operand *o = &i->operands[k];
        const struct ir_instruction *base = is_address(i, k) ? base_of(t, o) : NULL;
        const char *at = *o->text == '%' ? ir_find(rest, o->text) : NULL;
        if (!at) continue;
        const char *name = base ? ir_format(t->m, "%%copy.%u.%u", line, k) : o->text;
        if (base)
            fprintf(t->to, "  %s = getelementptr i8, %s %s, i64 %%shift.%td\n", name, o->type, o->text, base - t->code);
        done = ir_format(t->m, "%s%.*s%s", done, (int)(at - rest), rest, name);
        rest = at + strlen(o->text);
    }
    fprintf(t->to, "%s%s\n", done, rest);
}

static void write_lookup(const struct translation *t, uint32_t line)
{
    fprintf(t->to, "  %%base.%u = ptrtoint %s %s to i64\n", line, t->code[line].type, t->code[line].name);
    fprintf(t->to, "  %%shift.%u = call i64 @mycel.%s(ptr addrspace(1) %%table, i64 %%base.%u)\n", line,
            t->has_zones ? "zone" : "shift", line);
}

// The entry's one parameter is the struct kernel_call.
static void write_table(const struct translation *t, uint32_t entry)
{
    const char *parameter = ir_behind(t->m->lines[entry], "@" KERNEL_ENTRY "(");
    const char *type = parameter && ir_starts(parameter, "ptr addrspace(4)") ? "ptr addrspace(4)" : "ptr";
    fprintf(t->to, "  %%table.at = getelementptr inbounds i8, %s %%0, i64 %zu\n", type,
            offsetof(struct kernel_call, values) + sizeof(uint64_t) * KERNEL_VALUE_TABLE);
    fprintf(t->to, "  %%table.bits = load i64, %s %%table.at, align 8\n", type);
    fputs("  %table = inttoptr i64 %table.bits to ptr addrspace(1)\n", t->to);
}

static void find_bases(struct translation *t, uint32_t first, uint32_t last)
{
    for (uint32_t line = first; line <= last; line++) t->code[line] = ir_instruction(t->m, line);
    t->names = ir_names_of(t->m, t->code + first, last - first);
    for (const struct ir_instruction *i = t->code + first; i < t->code + last; i++) {
        for (uint32_t k = 0; k < i->count; k++) {
            const struct ir_instruction *base = is_address(i, k) ? base_of(t, &i->operands[k]) : NULL;
            if (base) t->is_base[base - t->code] = true;
        }
    }
}

static void write_translation(struct ir *m, FILE *to, const void *context)
{
    const int entry = ir_function(m, "define ", "@" KERNEL_ENTRY);
    if (entry < 0) ir_fail(m, "a module without its entry");
    struct translation t = {m, to, ir_allocate(m, m->count, sizeof *t.code), .has_zones = *(const bool *)context,
                            .is_base = ir_allocate(m, m->count, sizeof *t.is_base)};
    const uint32_t last = ir_function_end(m, (uint32_t)entry);
    uint32_t first = (uint32_t)entry + 1;
    find_bases(&t, first, last);
    while (ir_among(t.code[first].op, "label")) first++;
    for (uint32_t line = 0, looked_up = first; line < m->count; line++) {
        if (line == first) write_table(&t, (uint32_t)entry);
        if (line < first || line >= last) {
            fprintf(to, "%s\n", m->lines[line]);
            continue;
        }
        write_translated(&t, line);
        for (; looked_up <= line && !ir_among(t.code[line + 1].op, "phi"); looked_up++)  // a block's phis stay together
            if (t.is_base[looked_up]) write_lookup(&t, looked_up);
    }
    fputs(find_shift, to);
    if (t.has_zones) fputs(find_zone, to);
}

enum core_err kernel_translation_add(struct slice module, struct slice *text)
{
    return ir_rewrite(module, write_translation, &(bool){false}, text);
}

enum core_err kernel_translation_add_with_zones(struct slice module, struct slice *text)
{
    return ir_rewrite(module, write_translation, &(bool){true}, text);
}
