#include "hip/user/passes/fusion.h"

#include <string.h>

#include "hip/user/ir/ir.h"
#include "hip/user/ir/layouts.h"

static const char marked[] = "@llvm.fmuladd.";

static const char *node_at(struct ir *m, const char *node, const char *key)
{
    return ir_definition(m, kernel_node_field(m, node, key));
}

// Clang shortens a path by the folders that it shares with the working one.
static bool is_in_folder(struct ir *m, const char *line, const char *folder)
{
    const char *place = ir_behind(line, "!dbg ");
    if (!place) return false;
    const char *file = node_at(m, node_at(m, ir_definition(m, ir_name(m, place)), "scope"), "file");
    return strstr(kernel_node_field(m, file, "filename"), folder);  // not LLVM's text
}

// A CPU computes the fma of _Float16 in floats, and so would round twice.
static bool can_fuse(struct ir *m, const char *type)
{
    return ir_among(*type == '<' ? ir_inner(m, type, 0) : type, "float double");
}

static void write_settled(struct ir *m, FILE *to, const void *folder)
{
    ir_index(m);
    for (uint32_t k = 0; k < m->count; k++) {
        const char *line = m->lines[k], *callee = ir_next_name(line, '@');
        if (!callee || !ir_starts(callee, marked)) {
            fprintf(to, "%s\n", line);
            continue;
        }
        const char *fused = ir_format(m, "@llvm.fma.%s", ir_name(m, callee) + strlen(marked));
        const struct ir_instruction i = ir_instruction(m, k);
        const bool is_declaration = ir_starts(line, "declare ");
        if (is_declaration && ir_line_of(m, fused) >= 0) continue;
        if (is_declaration || (can_fuse(m, i.type) && !is_in_folder(m, line, folder)))
            fprintf(to, "%.*s%s%s\n", (int)(callee - line), line, fused, callee + ir_token_size(callee));
        else
            fprintf(to, "  %%mycel.product.%u = fmul %s %s, %s\n  %s = fadd %s %%mycel.product.%u, %s\n", k, i.type,
                    i.operands[0].text, i.operands[1].text, i.name, i.type, k, i.operands[2].text);
    }
}

enum core_err fusion_settle(struct slice whole, const char *folder, struct slice *text)
{
    return ir_rewrite(whole, write_settled, folder, text);
}
