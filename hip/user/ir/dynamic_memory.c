#include "hip/user/ir/dynamic_memory.h"

#include <string.h>

#include "hip/user/cpu/cpu_image.h"
#include "hip/user/ir/module.h"

// Nothing reads the constant before the checks are added, so it is marked as used. So is the array, or Clang would
// split one that has only constant indices into variables.
void dynamic_memory_define_size(FILE *to)
{
    fputs(DYNAMIC_MEMORY_BYTES
          " = internal externally_initialized constant i64 0, section \"" KERNEL_DYNAMIC_SECTION "\", align 8\n"
          "@llvm.compiler.used = appending global [2 x ptr] [ptr " DYNAMIC_MEMORY ", ptr " DYNAMIC_MEMORY_BYTES
          "], section \"llvm.metadata\"\n",
          to);
}

// ---- the plain build ----

// To LLVM, the result is an object of `bytes`. The assembly hides that it is the array.
static const char object_function[] =
    "define internal align 64 ptr @mycel.dynamic.object(i64 %bytes) allocsize(0) noinline nounwind readnone willreturn "
    "{\n"
    "  %at = call ptr asm \"\", \"=r,0,r\"(ptr " DYNAMIC_MEMORY ", i64 %bytes) nounwind readnone\n"
    "  ret ptr %at\n}\n";
static const char object_call[] = "  %mycel.bytes = load i64, ptr " DYNAMIC_MEMORY_BYTES ", align 8\n"
                                  "  %mycel.object = call ptr @mycel.dynamic.object(i64 %mycel.bytes)\n";

struct lifting {
    struct ir *m;
    const char *prologue;  // of the function: the instructions that stand for its constant expressions
    uint32_t names;
};

// A call's arguments follow its function without a space, and a phi's brackets have a space inside.
static bool begins_other_constant(const char *at)
{
    return at[0] == ' ' && (at[1] == '(' || at[1] == '{' || at[1] == '<' || (at[1] == '[' && at[2] != ' '));
}

// Puts the object in the array's place. A constant expression that then has a register becomes an instruction. Other
// constants keep the array, which has the same address.
static const char *lift_array(struct lifting *l, const char *text)
{
    const char *done = "";
    if (!ir_find(text, DYNAMIC_MEMORY)) return text;
    for (const char *at = text; *at;) {
        const size_t head = module_expression_head(at);
        const char *instead = NULL;
        size_t size = ir_token_size(at);
        if (head) {
            size = head + 2 + ir_span(at + head + 1, "");
            const char *inner = ir_format(l->m, "%.*s", (int)(size - head - 2), at + head + 1);
            const char *lifted = lift_array(l, inner);
            if (strcmp(lifted, inner) != 0) {
                instead = ir_format(l->m, "%%mycel.lifted.%u", l->names++);
                l->prologue = ir_format(l->m, "%s  %s = %.*s%s\n", l->prologue, instead, (int)head, at, lifted);
            }
        } else if (begins_other_constant(at)) {
            size = 2 + ir_span(at + 2, "");
        } else if (size == strlen(DYNAMIC_MEMORY) && ir_starts(at, DYNAMIC_MEMORY)) {
            instead = "%mycel.object";
        }
        if (instead) done = ir_format(l->m, "%s%.*s%s", done, (int)(at - text), text, instead);
        at += size;
        if (instead) text = at;
    }
    return ir_format(l->m, "%s%s", done, text);
}

// Returns the line of its closing brace.
static uint32_t write_function(struct ir *m, FILE *to, uint32_t first)
{
    const uint32_t end = ir_function_end(m, first);
    const char **body = (const char **)ir_allocate(m, end - first, sizeof *body);
    struct lifting l = {.m = m, .prologue = object_call};
    bool needs_prologue = false;
    for (uint32_t k = first + 1; k < end; k++) {
        body[k - first] = lift_array(&l, m->lines[k]);
        needs_prologue |= body[k - first] != m->lines[k];
    }
    fprintf(to, "%s\n", m->lines[first]);
    for (uint32_t k = 1; k < end - first; k++) {
        // The inliner takes allocas as fixed only at the top of the function.
        if (needs_prologue && *body[k] == ' ' && !ir_find(body[k], " = alloca ")) {
            fputs(l.prologue, to);
            needs_prologue = false;
        }
        fprintf(to, "%s\n", body[k]);
    }
    return end;
}

static void write_bounded(struct ir *m, FILE *to, const void *context)
{
    (void)context;
    for (uint32_t k = 0; k < m->count; k++) {
        if (ir_starts(m->lines[k], "define ")) k = write_function(m, to, k);
        fprintf(to, "%s\n", m->lines[k]);
    }
    if (ir_definition(m, DYNAMIC_MEMORY)) fputs(object_function, to);
}

enum core_err dynamic_memory_bound(struct slice module, struct slice *text)
{
    return ir_rewrite(module, write_bounded, NULL, text);
}
