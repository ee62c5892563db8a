#include "hip/user/passes/undefined.h"

#include <ctype.h>
#include <stdlib.h>

#include "hip/user/ir/ir.h"

// The number in each element, if the type is a vector.
static const char *format_constant(struct ir *m, const char *type, unsigned long number)
{
    if (*type != '<') return ir_format(m, "%lu", number);
    const char *element = ir_format(m, "%s %lu", ir_inner(m, type, 0), number), *all = element;
    for (unsigned long count = strtoul(type + 1, NULL, 10); count > 1; count--)
        all = ir_format(m, "%s, %s", all, element);
    return ir_format(m, "<%s>", all);
}

// False: the line is no shift, or its count is a constant below the width.
static bool write_shift(struct ir *m, FILE *to, uint32_t line)
{
    if (*m->lines[line] != ' ' || !ir_has_word(m->lines[line], "shl lshr ashr")) return false;
    const struct ir_instruction i = ir_instruction(m, line);
    if (!ir_among(i.op, "shl lshr ashr")) return false;
    const bool is_vector = *i.type == '<';
    const unsigned long width = strtoul((is_vector ? ir_inner(m, i.type, 0) : i.type) + 1, NULL, 10);
    const char *value = i.operands[0].text, *count = i.operands[1].text;
    if (isdigit((unsigned char)*count) && strtoul(count, NULL, 10) < width) return false;
    const char *own = ir_format(m, "%%mycel.shift.%u", line);
    const char *truth = is_vector ? ir_format(m, "<%lu x i1>", strtoul(i.type + 1, NULL, 10)) : "i1";
    if (width > 32) {
        fprintf(to, "  %s.low = and %s %s, %s\n", own, i.type, count, format_constant(m, i.type, UINT32_MAX));
        count = ir_format(m, "%s.low", own);
    }
    fprintf(to, "  %s.fits = icmp ult %s %s, %s\n", own, i.type, count, format_constant(m, i.type, width));
    if (ir_among(i.op, "ashr")) {
        fprintf(to, "  %s = select %s %s.fits, %s %s, %s %s\n", own, truth, own, i.type, count, i.type,
                format_constant(m, i.type, width - 1));
        fprintf(to, "  %s = ashr %s %s, %s\n", i.name, i.type, value, own);
    } else {
        fprintf(to, "  %s = %s %s %s, %s\n", own, i.op, i.type, value, count);
        fprintf(to, "  %s = select %s %s.fits, %s %s, %s zeroinitializer\n", i.name, truth, own, i.type, own, i.type);
    }
    return true;
}

// Clang keeps a function's value in %retval. The store follows all allocas, which must stay at the top.
static void write_settled(struct ir *m, FILE *to, const void *unused)
{
    const char *returned = "";  // the type, until the store is written
    (void)unused;
    for (uint32_t line = 0; line < m->count; line++) {
        const char *text = m->lines[line];
        if (*returned && !ir_find(text, " = alloca ")) {
            if (ir_among(returned, "i1 i8 i16 i32 i64 i128 float double ptr"))
                fprintf(to, "  store %s zeroinitializer, ptr addrspace(5) %%retval\n", returned);
            returned = "";
        }
        if (ir_starts(text, "  %retval = alloca ")) returned = ir_instruction(m, line).detail;
        if (!write_shift(m, to, line)) fprintf(to, "%s\n", text);
    }
}

enum core_err undefined_settle(struct slice whole, struct slice *text)
{
    return ir_rewrite(whole, write_settled, NULL, text);
}
