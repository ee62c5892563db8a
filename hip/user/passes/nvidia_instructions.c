#include "hip/user/passes/nvidia_instructions.h"

#include <stdlib.h>

#include "hip/user/ir/ir.h"

enum { WIDTH = 16, COPIED_MOST = 4 * WIDTH };
enum { TO, FROM, SIZE, IS_VOLATILE };  // the arguments of all three intrinsics; FROM of a memset is its byte

// 0: it is no such copy.
static uint64_t count_pieces(struct ir *m, const struct ir_instruction *i)
{
    const char *name = ir_among(i->op, "call") ? ir_intrinsic(m, i->detail) : "";
    if (!ir_among(name, "memcpy memmove memset") || !ir_among(i->operands[IS_VOLATILE].text, "false")) return 0;
    if (!ir_starts(i->operands[TO].type, "ptr")) return 0;  // as before Clang 15
    const struct ir_operand *from = &i->operands[FROM];
    const bool is_source_fit = ir_among(name, "memset") ? ir_among(from->text, "0") : from->alignment >= WIDTH;
    const uint64_t size = strtoull(i->operands[SIZE].text, NULL, 10);
    return is_source_fit && i->operands[TO].alignment >= WIDTH && size <= COPIED_MOST && size % WIDTH == 0
               ? size / WIDTH
               : 0;
}

static const char *write_address(struct ir *m, FILE *to, const struct ir_operand *o, const char *name, uint64_t piece)
{
    fprintf(to, "  %s = getelementptr <4 x i32>, %s %s, i32 %u\n", name, o->type, o->text, (unsigned)piece);
    return ir_format(m, "%s %s, align %d", o->type, name, WIDTH);
}

// All loads come first, since a memmove's bytes may overlap.
static void write_copy(struct ir *m, FILE *to, uint32_t line, const struct ir_instruction *i, uint64_t pieces)
{
    const char *values[COPIED_MOST / WIDTH];
    for (unsigned k = 0; k < pieces; k++) {
        values[k] = "zeroinitializer";
        if (!i->operands[FROM].alignment) continue;
        const char *from = write_address(m, to, &i->operands[FROM], ir_format(m, "%%wide.from.%u.%u", line, k), k);
        values[k] = ir_format(m, "%%wide.%u.%u", line, k);
        fprintf(to, "  %s = load <4 x i32>, %s\n", values[k], from);
    }
    for (unsigned k = 0; k < pieces; k++) {
        const char *place = write_address(m, to, &i->operands[TO], ir_format(m, "%%wide.to.%u.%u", line, k), k);
        fprintf(to, "  store <4 x i32> %s, %s\n", values[k], place);
    }
}

static void write_module(struct ir *m, FILE *to, const void *context)
{
    (void)context;
    for (uint32_t line = 0; line < m->count; line++) {
        const struct ir_instruction i = ir_instruction(m, line);
        const uint64_t pieces = count_pieces(m, &i);
        if (pieces)
            write_copy(m, to, line, &i, pieces);
        else if (ir_among(i.detail, "@llvm.fptosi.sat.i32.f32 @llvm.fptoui.sat.i32.f32"))
            fprintf(to, "  %s = call i32 asm \"cvt.rzi.%c32.f32 $0, $1;\", \"=r,f\"(float %s) nounwind readnone\n",
                    i.name, ir_starts(i.detail, "@llvm.fptosi") ? 's' : 'u', i.operands->text);
        else
            fprintf(to, "%s\n", m->lines[line]);
    }
}

enum core_err kernel_nvidia_choose_instructions(struct slice module, struct slice *text)
{
    return ir_rewrite(module, write_module, NULL, text);
}
