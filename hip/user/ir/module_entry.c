#include "hip/user/ir/module_entry.h"

#include <inttypes.h>
#include <string.h>

struct entry {
    struct ir *m;
    const struct module_kernel *kernel;
    FILE *to;
};

static void write_piece(const struct entry *x, const struct module_piece *p, uint32_t number)
{
    FILE *to = x->to;
    fprintf(to, "  %%at.%u = getelementptr i8, ptr %%argument.%u, i64 %" PRIu64 "\n", number, p->argument, p->offset);
    if (p->kind == MODULE_BYTES) {
        fprintf(to, "  %%from.%u = getelementptr i8, ptr %%p%u, i64 %" PRIu64 "\n", number, p->parameter, p->from);
        fprintf(to, "  call void @llvm.memcpy.p0.p0.i64(ptr %%at.%u, ptr %%from.%u, i64 %" PRIu64 ", i1 false)\n",
                number, number, p->size);
    } else if (p->kind == MODULE_POINTER) {
        fprintf(to, "  store ptr %%p%u, ptr %%at.%u, align 1\n", p->parameter, number);
    } else {
        const unsigned bits = 8 * (unsigned)p->size;
        fprintf(to, "  %%bits.%u = %s i64 %%p%u to i%u\n", number, bits < 64 ? "trunc" : "bitcast", p->parameter, bits);
        fprintf(to, "  store i%u %%bits.%u, ptr %%at.%u, align 1\n", bits, number, number);
    }
}

// Returns the argument as the call has it.
static const char *write_argument(const struct entry *x, const struct module_argument *a, uint32_t index)
{
    const struct module_kernel *k = x->kernel;
    uint32_t count = 0, last = 0;
    for (uint32_t i = 0; i < k->piece_count; i++)
        if (k->pieces[i].argument == index) {
            count++;
            last = i;
        }
    const struct module_piece *only = count == 1 && k->pieces[last].size == a->size ? &k->pieces[last] : NULL;
    if (a->is_struct && only && only->kind == MODULE_BYTES) {  // the kernel makes its own copy
        fprintf(x->to, "  %%value.%u = getelementptr i8, ptr %%p%u, i64 %" PRIu64 "\n", index, only->parameter,
                only->from);
        return ir_format(x->m, "ptr %%value.%u", index);
    }
    for (uint32_t i = 0; i < k->piece_count; i++)
        if (k->pieces[i].argument == index) write_piece(x, &k->pieces[i], i);
    if (a->is_struct) return ir_format(x->m, "ptr %%argument.%u", index);
    const bool is_truth = strcmp(a->type, "i1") == 0;
    fprintf(x->to, "  %%%s.%u = load %s, ptr %%argument.%u, align 1\n", is_truth ? "byte" : "value", index,
            is_truth ? "i8" : a->type, index);
    if (is_truth) fprintf(x->to, "  %%value.%u = trunc i8 %%byte.%u to i1\n", index, index);
    return ir_format(x->m, "%s %%value.%u", a->type, index);
}

void module_entry_write(struct ir *m, const struct module_kernel *kernel, bool lifts, FILE *to)
{
    const struct entry *x = &(struct entry){m, kernel, to};
    const struct kernel_signature *s = x->kernel->signature;
    struct module_argument *all;
    const uint32_t count = module_arguments(x->m, x->kernel->line, &all);
    const char *passed = lifts ? "ptr %variables" : "";
    fputs("define void @mycel_link_kernel(", x->to);
    for (uint32_t i = 0; i < s->count; i++) {
        const struct kernel_parameter *p = &s->parameters[i];
        fprintf(x->to, "%s%s %%p%u", i ? ", " : "", kernel_parameter_is_address(p) ? "ptr" : "i64", i);
    }
    fprintf(x->to, ") alwaysinline convergent nounwind {\n  %%variables = alloca [%d x ptr], align 8\n",
            KERNEL_PARAMETERS_MAX);
    for (uint32_t i = 0; i < count; i++)
        fprintf(x->to, "  %%argument.%u = alloca [%" PRIu64 " x i8], align 64\n", i, all[i].size);
    for (const struct module_variable *v = x->kernel->variables; v; v = v->next)
        if (v->copied_size)
            fprintf(x->to, "  %%argument.%u = alloca [%" PRIu64 " x i8], align 64\n", v->argument, v->copied_size);
    uint32_t stored = 0;
    for (const struct module_variable *v = x->kernel->variables; v; v = v->next) {
        if (v->place != MODULE_LIFTED || stored >> v->parameter & 1) continue;
        stored |= 1u << v->parameter;
        fprintf(x->to, "  %%slot.%u = getelementptr ptr, ptr %%variables, i32 %u\n", v->parameter, v->parameter);
        const struct module_argument copy = {.size = v->copied_size, .is_struct = true};
        fprintf(x->to, "  store %s, ptr %%slot.%u, align 8\n",
                copy.size ? write_argument(x, &copy, v->argument) : ir_format(x->m, "ptr %%p%u", v->parameter),
                v->parameter);
    }
    for (uint32_t i = 0; i < count; i++)
        passed = ir_format(x->m, "%s%s%s", passed, *passed ? ", " : "", write_argument(x, &all[i], i));
    fprintf(x->to, "  call void %s(%s)\n  ret void\n}\n",
            ir_name(x->m, ir_next_name(x->m->lines[x->kernel->line], '@')), passed);
}
