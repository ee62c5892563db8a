#include "hip/user/compiler/hit_recorder.h"

#include <inttypes.h>
#include <string.h>
#include <sys/param.h>

#include "hip/user/analysis/budget.h"
#include "hip/user/compiler/compilation.h"
#include "hip/user/formats/printed.h"
#include "hip/user/ir/dynamic_memory.h"
#include "hip/user/passes/hit_sites.h"
#include "hip/user/passes/marks.h"

enum { SHARED_ALIGNMENT = 64 };  // on a CPU (module.c)

// The recorder is compiled again for each device, so its loops stay as they are, and no vectors appear.
static const char optimiser_flags[] = "-x ir --target=x86_64-linux-gnu -w -O2 -ffp-contract=off -fno-vectorize "
                                      "-fno-slp-vectorize -fno-unroll-loops -mllvm -inline-threshold=1000000 -S "
                                      "-emit-llvm";
static const char ordering_atomics[] = "atomicAdd atomicSub atomicMin atomicMax atomicAnd atomicOr atomicXor";
static const char swapping_atomics[] = "atomicExch atomicCAS atomicInc atomicDec";

struct making {
    const struct kernel_request *request;
    const struct kernel_signature *signature;
    struct slice module;       // the request's, with a NUL
    struct ir kernel, thread;  // the kernel's module, and the optimised one
    bool has_meetings;
    struct hit_program program;
};

// ---- the line ----

static bool is_used_behind(const struct ir *m, uint32_t line, const char *name)
{
    const uint32_t end = ir_function_end(m, line);
    while (*name && ++line < end)
        if (ir_find(m->lines[line], name)) return true;
    return false;
}

// The last argument of each atomic is its line (device/atomics.inc).
static uint32_t find_atomic_line(struct ir *m, bool must_show_order)
{
    for (uint32_t k = 0; k < m->count; k++) {
        const char *callee = m->lines[k][0] == ' ' ? ir_next_name(m->lines[k], '@') : NULL;
        const char *name = callee ? ir_identifier(m, ir_name(m, callee)) : "";
        if (!ir_among(name, ordering_atomics) && !ir_among(name, swapping_atomics)) continue;
        const struct ir_instruction i = ir_instruction(m, k);
        const bool shows_order = ir_among(name, swapping_atomics) || is_used_behind(m, k, i.name);
        if ((shows_order || !must_show_order) && i.count > 2)
            return (uint32_t)strtoul(i.operands[i.count - 1].text, NULL, 10);
    }
    return 0;
}

// ---- the module that Clang optimises ----

// Its definition stays out of the optimiser's reach, since the recorder gets the original one.
static void declare_global(struct ir *m, FILE *to, const char *line)
{
    const char *name = ir_name(m, line), *definition = ir_definition(m, name), *value;
    const char *type = module_global_type(m, definition, &value);
    if (ir_starts(definition, "addrspace(4)"))
        fprintf(to, "%s = available_externally %s\n", name, ir_behind(definition, " "));
    else
        fprintf(to, "%s = external global %s, align %s\n", name, type, ir_behind(definition, ", align "));
}

static void declare_function(struct ir *m, FILE *to, const char *line)
{
    static const char *const places[] = {"thread", "size_", "block", "number", "over", "half"};
    const char *name = ir_name(m, ir_next_name(line, '@')), *attributes = "convergent nomerge nounwind";
    if (strcmp(name, "@mycel_link_print") == 0) {
        fputs("declare void " HIT_PRINTS "() nounwind\n"
              "define internal void @mycel_link_print(ptr, ptr, ptr, i32, i32) alwaysinline {\n"
              "  call void " HIT_PRINTS "()\n  ret void\n}\n",
              to);
        return;
    }
    for (size_t k = 0; k < sizeof places / sizeof *places; k++)
        if (ir_starts(name, ir_format(m, "@mycel_link_%s", places[k]))) attributes = "readnone nounwind willreturn";
    fprintf(to, "%s %s\n", line, ir_starts(name, "@llvm.") ? "" : attributes);
}

// atomicInc and atomicDec are loops around a swap (device/atomics.inc). Returns the operation that stands for such a
// loop's function, or 0.
static int find_replaced_operation(const char *name)
{
    static const char loop[] = "@_ZL13mycel_replaceI";
    const char *user = ir_starts(name, loop) ? name + strlen(loop) + 1 : "";  // behind the letter of its type
    if (!*user || !strchr("jmy", user[-1])) return 0;                         // only those without a sign
    if (ir_starts(user, "ZL9atomicIncI")) return HIT_ATOMIC_INCREMENT;
    return ir_starts(user, "ZL9atomicDecI") ? HIT_ATOMIC_DECREMENT : 0;
}

// Returns the last line that it has written.
static uint32_t write_function_head(const struct making *k, struct ir *m, FILE *to, uint32_t line)
{
    const char *head = m->lines[line], *name = ir_name(m, ir_next_name(head, '@'));
    const int operation = find_replaced_operation(name);
    struct module_argument *all;
    if (strcmp(name, "@mycel_link_kernel") == 0) head = ir_format(m, "define internal %s", ir_behind(head, " "));
    fprintf(to, "%s\n", k->has_meetings ? module_drop_restrict(m, head) : head);
    if (!operation) return line;
    const char *type = module_arguments(m, line, &all) == 3 ? all[2].type : all[1].type;
    fprintf(to, "  %%old = call %s @mycel_link_atomic%s(ptr %%at, i32 %d, %s %%next.coerce, %s 0)\n  ret %s %%old\n}\n",
            type, type + 1, operation, type, type, type);
    return ir_function_end(m, line);
}

static const char *type_of_parameter(const struct kernel_signature *s, uint32_t index)
{
    return s->parameters[index].pointer ? "ptr" : "i64";
}

static void write_parameters(FILE *to, const struct kernel_signature *s)
{
    for (uint32_t i = 0; i < s->count; i++) fprintf(to, "%s%s %%p%u", i ? ", " : "", type_of_parameter(s, i), i);
}

static void write_thread(struct ir *m, FILE *to, const void *context)
{
    const struct making *k = context;
    const struct kernel_signature *s = k->signature;
    ir_index(m);
    for (uint32_t line = 0; line < m->count; line++) {
        const char *text = m->lines[line];
        if (*text == '@')
            declare_global(m, to, text);
        else if (ir_starts(text, "declare "))
            declare_function(m, to, text);
        else if (ir_starts(text, "define "))
            line = write_function_head(k, m, to, line);
        else
            fprintf(to, "%s\n", text);
    }
    fputs(DYNAMIC_MEMORY
          " = external global [0 x i8], align 16\n"
          "declare ptr " HIT_POINTER "(i32) nomerge nounwind\ndeclare i64 " HIT_NUMBER "(i32) nomerge nounwind\n"
          "define internal void @_ZL15mycel_mark_loopv() alwaysinline {\n"
          "  call void asm sideeffect \"\", \"\"()\n  ret void\n}\n"
          "define void " HIT_THREAD "() convergent nounwind \"no-builtins\" \"no-jump-tables\"=\"true\" {\n",
          to);
    for (uint32_t i = 0; i < s->count; i++)
        fprintf(to, "  %%mycel.p%u = call %s %s(i32 %u)\n", i, type_of_parameter(s, i),
                s->parameters[i].pointer ? HIT_POINTER : HIT_NUMBER, i);
    fputs("  call void @mycel_link_kernel(", to);
    for (uint32_t i = 0; i < s->count; i++) fprintf(to, "%s%s %%mycel.p%u", i ? ", " : "", type_of_parameter(s, i), i);
    fputs(")\n  ret void\n}\n", to);
}

// Each function is optimised before it is inlined, so none may turn a loop into a copy or a table.
static void forbid_builtins(struct ir *m, FILE *to, const void *context)
{
    (void)context;
    for (uint32_t line = 0; line < m->count; line++) {
        const char *text = m->lines[line];
        if (ir_starts(text, "define internal "))
            fprintf(to, "%.*s\"no-builtins\" \"no-jump-tables\"=\"true\" {\n", (int)strlen(text) - 1, text);
        else
            fprintf(to, "%s\n", text);
    }
}

static enum core_err optimise_thread(struct making *k, struct kernel_request *r, struct slice *optimised)
{
    struct toolchain tools;
    struct slice thread = {0}, plain = {0}, marked = {0};
    const bool waits = ir_has_word((const char *)k->module.data, "@mycel_link_barrier @mycel_link_shuffle");
    enum core_err err = toolchain_find(&tools, r);
    if (!err) err = toolchain_prepare(&tools, r->log);
    if (!err) err = ir_rewrite(r->source, write_thread, k, &thread);
    if (!err) err = ir_rewrite(thread, forbid_builtins, NULL, &plain);
    if (!err && waits) err = kernel_marks_add(plain, &(struct kernel_needs){0}, &marked);
    char flags[FLAGS_SIZE];
    snprintf(flags, sizeof flags, "%s %s", optimiser_flags, r->interim_note_size ? KERNEL_ROLLED_LOOPS : "");
    if (!err) err = toolchain_run(&tools, TOOLCHAIN_CLANG, "hits", flags, waits ? marked : plain, optimised, r->log);
    toolchain_close(&tools);
    release(&thread);
    release(&plain);
    release(&marked);
    return err;
}

// ---- the recorder's module ----

static bool is_shared(const char *definition)
{
    return ir_starts(definition, "addrspace(3)");
}

// As hit_sites.c does for a thread's own arrays. Returns the bytes that the global gets behind its end.
static uint64_t find_padding(struct ir *m, const char *definition)
{
    const char *value;
    const uint64_t size = ir_size(m, module_global_type(m, definition, &value));
    const char *aligned = ir_behind(value[0] ? definition : "", ", align ");
    const uint64_t own = aligned ? strtoull(aligned, NULL, 10) : 1;
    return roundup(size, is_shared(definition) ? SHARED_ALIGNMENT : own) - size;
}

static bool has_room_for_padding(struct making *k)
{
    struct ir *m = &k->kernel;
    uint64_t bytes = k->request->shared;
    for (uint32_t line = 0; line < m->count; line++) {
        const char *text = m->lines[line], *value;
        const char *definition = *text == '@' ? ir_definition(m, ir_name(m, text)) : "";
        if (is_shared(definition))
            bytes += ir_size(m, module_global_type(m, definition, &value)) + find_padding(m, definition);
    }
    return bytes <= KERNEL_FIXED_SHARED_MAX;
}

static void write_global(struct making *k, FILE *to, const char *name, bool pads_shared)
{
    struct ir *m = &k->kernel;
    const char *definition = ir_definition(m, name), *value;
    if (ir_next_name(definition, '@')) ir_fail(m, "a constant holds an address");
    const char *type = module_global_type(m, definition, &value);
    const uint64_t padding = *type == '[' && (pads_shared || !is_shared(definition)) ? find_padding(m, definition) : 0;
    if (padding) {
        const char *tail = ir_format(m, "[%" PRIu64 " x i8]", padding);
        if (!is_shared(definition)) value = ir_format(m, "{ %s %s, %s zeroinitializer }", type, value, tail);
        definition = ir_format(m, "%s{ %s, %s } %s, align %s", module_global_head(m, definition), type, tail, value,
                               ir_behind(definition, ", align "));
    }
    hit_write_line(to, ir_format(m, "%s = %s", name, definition));
}

static void write_declarations(struct making *k, FILE *to)
{
    struct ir *m = &k->thread;
    const bool pads_shared = has_room_for_padding(k);
    for (uint32_t line = 0; line < m->count; line++) {
        const char *text = m->lines[line], *at = *text == ' ' ? NULL : ir_next_name(text, '@');
        const char *name = at ? ir_name(m, at) : "";
        if (*text == '!' && !ir_starts(text, "!llvm.")) fprintf(to, "%s\n", text);
        if (ir_starts(text, "define ") && strcmp(name, HIT_THREAD) != 0) ir_fail(m, "a function can't be inlined");
        if (ir_starts(text, "declare ") && !ir_among(name, HIT_POINTER " " HIT_NUMBER " " HIT_PRINTS))
            hit_write_line(to, text);
        if (*text != '@' || strcmp(name, DYNAMIC_MEMORY) == 0) continue;
        if (!ir_definition(&k->kernel, name)) ir_fail(m, "the optimiser has added a table");
        write_global(k, to, name, pads_shared);
    }
    if (ir_line_of(m, "@llvm.memset.p0.i64") < 0) fputs("declare void @llvm.memset.p0.i64(ptr, i8, i64, i1)\n", to);
    fputs("declare void @mycel_link_record(ptr, i64, ptr, i32, i64, i64)\n"
          "declare void @mycel_link_record_bytes(ptr, i64, ptr, i32, ptr, i64, i64)\n"
          "declare void @mycel_link_record_end(ptr, i64, ptr, i32)\n",
          to);
}

static void write_recorder(struct making *k, const struct hit_analysis *a, FILE *to)
{
    const struct kernel_signature *s = k->signature;
    const char *comma = s->count ? ", " : "", *own = "ptr %mycel.table, i64 %mycel.shape";
    fprintf(to, MODULE_START "%s\n; lockstep 0\n", s->name);
    // A block that prints runs as the kernel, so the recorder needs no buffer for that.
    for (uint32_t i = 0; i < s->count; i++)
        fprintf(to, "; parameter %s %s\n",
                (int)i == kernel_printed_parameter(s) ? "mycel_unused" : s->parameters[i].name,
                s->parameters[i].pointer ? "pointer" : "u64");
    fputs("; parameter mycel_table pointer\n; parameter mycel_shape u64\n", to);
    for (uint32_t line = 0; line < k->kernel.count; line++)
        if (k->kernel.lines[line][0] == '%') hit_write_line(to, k->kernel.lines[line]);
    write_declarations(k, to);
    fputs("define void @mycel_link_kernel(", to);
    write_parameters(to, s);
    fprintf(to, "%s%s) alwaysinline convergent nounwind {\n  call void @mycel.recorder(", comma, own);
    write_parameters(to, s);
    fprintf(to, "%s%s)\n  ret void\n}\ndefine internal void @mycel.recorder(", comma, own);
    write_parameters(to, s);
    fprintf(to, "%s%s) convergent nounwind {\n", comma, own);
    hit_sites_write(a, to);
    fputs("}\n", to);
}

// ---- the request ----

// "": none of these.
static const char *refuse_by_usage(const struct making *k)
{
    const struct kernel_usage *u = &k->request->usage;
    if (!u->shows_order) return "it has no list or flag";  // so the image only has its line
    if (u->follows_pointers || u->keeps_calls) return "it follows stored pointers";
    if (u->reads_clock) return "it reads the clock";
    if (u->has_running_sums) return "it also adds floats to an array that is no small total";
    if (u->asserts && kernel_printed_parameter(k->signature) >= 0) return "it has both printf and assert";
    // The last two values have other uses (buffers.h).
    return k->signature->count + HIT_RECORDER_PARAMETERS > KERNEL_VALUE_ORIGIN ? "it has more than 28 parameters" : "";
}

static uint32_t find_own_parameters(const struct making *k)
{
    uint32_t own = 0;
    for (uint32_t i = 0; i < k->signature->count; i++) {
        struct kernel_usage alone = k->request->usage;
        memset(alone.changes, 0, sizeof alone.changes);
        alone.changes[i] = 1 << KERNEL_CHANGE_STORE;
        own |= (uint32_t)kernel_usage_stores_apart(&alone, k->signature->rows) << i;
    }
    return own;
}

static bool open_kernel(struct making *k)
{
    if (setjmp(k->kernel.failure)) return false;
    ir_open(&k->kernel, k->request->source);
    ir_index(&k->kernel);
    k->module = k->request->source;
    k->module.data = (const uint8_t *)ir_format(&k->kernel, "%.*s", (int)k->module.size, k->module.data);
    k->has_meetings = module_has_meetings(k->module);
    k->program.line = find_atomic_line(&k->kernel, k->request->usage.shows_order);
    return true;
}

// Returns the refusal, or "".
static const char *write_or_refuse(struct making *k, struct slice optimised, FILE *to)
{
    struct hit_analysis a = {.m = &k->thread,
                             .program = &k->program,
                             .own = find_own_parameters(k),
                             .keeps_step = k->request->keeps_step,
                             .may_wait = k->request->usage.may_wait,
                             .has_rows = k->signature->rows};
    if (setjmp(k->kernel.failure)) return k->kernel.why;
    if (setjmp(k->thread.failure))
        return k->request->usage.may_wait ? "its threads may wait for each other in a loop" : k->thread.why;
    ir_open(&k->thread, optimised);
    ir_index(&k->thread);
    hit_analyse(&a);
    write_recorder(k, &a, to);
    return "";
}

enum core_err hit_recorder_make(struct kernel_request *r, const struct kernel_signature *s, struct slice *image)
{
    struct making *k = calloc(1, sizeof *k);
    struct slice optimised = {0};
    char *text = NULL;
    size_t size = 0;
    FILE *to = k ? open_memstream(&text, &size) : NULL;
    if (!to) {
        free(k);
        return CORE_ERR_NO_MEMORY;
    }
    k->request = r;
    k->signature = s;
    k->program.refusal = refuse_by_usage(k);
    enum core_err err = open_kernel(k) ? CORE_ERR_OK : CORE_ERR_NO_MEMORY;
    if (!err && !*k->program.refusal) err = optimise_thread(k, r, &optimised);
    if (err == CORE_ERR_USAGE) {  // the kernel itself has compiled, and still runs
        k->program.refusal = "the compiler can't optimise it alone";
        err = CORE_ERR_OK;
    }
    if (!err && !*k->program.refusal) k->program.refusal = write_or_refuse(k, optimised, to);
    if (fclose(to) && !err) err = CORE_ERR_NO_MEMORY;
    k->program.recorder = text;
    r->has_recorder = !*k->program.refusal;
    if (!err) err = hit_program_write(&k->program, image);
    ir_close(&k->kernel);
    ir_close(&k->thread);
    release(&optimised);
    free(text);
    free(k);
    return err;
}
