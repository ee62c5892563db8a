#include "hip/user/compiler/whole.h"

#include <stdlib.h>
#include <string.h>

#include "hip/user/compiler/defaults.h"

enum { FLAGS_SIZE = 1536 };

// The file sees the macros that the cutter's does (source.c).
static enum core_err run_front_end(const struct toolchain *t, const struct kernel_source *source, const char *action,
                                   struct slice *output, char *log)
{
    char flags[FLAGS_SIZE], *text = NULL;
    size_t size = 0;
    FILE *to = open_memstream(&text, &size);
    if (!to) return CORE_ERR_NO_MEMORY;
    kernel_source_write(to, t->request);
    fprintf(to, "\n\n#line 1 \"<--name>\"\n__device__ auto *mycel_chosen = &%s;\n", source->kernel);
    snprintf(flags, sizeof flags,
             WHOLE_LANGUAGE " " WHOLE_DEVICE
                            " -std=c++20 -fuse-cuid=none -fno-color-diagnostics -ferror-limit=1 %s%s%s%s %s",
             source->is_hosted ? "--target=" TOOLCHAIN_HOST " -DMYCEL_HOSTED"
                               : "--target=x86_64-linux-gnu -ffreestanding -nostdinc",
             source->is_hip ? " -DMYCEL_HIP" : "",
             kernel_request_defines(t->request, "MYCEL_FLOAT_MATH") ? " -DMYCEL_FLOAT_MATH" : "",
             kernel_request_native(t->request) ? " -DMYCEL_NATIVE -DMYCEL_FLOAT_MATH -DMYCEL_CONTRACTS " WHOLE_NATIVE
                                               : "",
             action);
    enum core_err err = fclose(to) ? CORE_ERR_NO_MEMORY : CORE_ERR_OK;
    if (!err)
        err = toolchain_run(t, source->is_hosted ? TOOLCHAIN_HOSTED : TOOLCHAIN_WHOLE, "whole", flags,
                            (struct slice){(const uint8_t *)text, size}, output, log);
    free(text);
    return err;
}

static void write_module(struct kernel_probe *p, const char *name, unsigned native, FILE *to)
{
    struct ir *m = p->m;
    struct module_argument *arguments;
    struct module_kernel k = {.line = kernel_signature_find(p, name), .signature = p->signature};
    const uint32_t count = module_arguments(m, k.line, &arguments);
    k.lockstep = p->needs->lockstep;
    k.native = native;
    k.variables = p->variables;
    k.pieces = ir_allocate(m, count, sizeof *k.pieces);
    for (uint32_t i = 0; i < count; i++) {
        const struct kernel_parameter *parameter = &p->signature->parameters[i];
        const int kind = parameter->pointer ? MODULE_POINTER : parameter->size ? MODULE_BYTES : MODULE_NUMBER;
        if (kind == MODULE_NUMBER && arguments[i].size > sizeof(uint64_t)) ir_fail(m, "a parameter is too wide");
        k.pieces[k.piece_count++] = (struct module_piece){kind, i, i, .size = arguments[i].size};
    }
    module_write(m, &k, to);
}

static bool write_or_fail(struct kernel_probe *p, struct slice whole, const char *name, unsigned native, FILE *to)
{
    if (setjmp(p->m->failure)) return false;
    module_open(p->m, whole);
    write_module(p, name, native, to);
    return true;
}

// Clang prints each declaration whose qualified name contains the filter. The kernel's qualified name keeps it from
// printing a namespace whole, but finds nothing if an anonymous namespace lies in between.
static enum core_err read_defaults(const struct toolchain *t, const struct kernel_source *source,
                                   struct kernel_signature *s, char *log)
{
    const char *const filters[] = {source->kernel + strlen("::"), s->name};
    struct slice printed = {0};
    enum core_err err = CORE_ERR_OK;
    for (size_t i = 0; i < sizeof filters / sizeof *filters && !err && !printed.size; i++) {
        char action[FLAGS_SIZE / 4];
        snprintf(action, sizeof action, "-fsyntax-only -Xclang -ast-print -Xclang -ast-dump-filter -Xclang %.*s",
                 (int)ir_span(filters[i], "<"), filters[i]);
        free((void *)(uintptr_t)printed.data);
        printed = (struct slice){0};
        err = run_front_end(t, source, action, &printed, log);
    }
    if (!err) kernel_defaults_read(s, source->kernel, (const char *)printed.data);
    free((void *)(uintptr_t)printed.data);
    return err;
}

enum core_err whole_compile(const struct toolchain *t, const struct kernel_source *source, struct kernel_signature *s,
                            struct kernel_needs *needs, struct slice *module, char log[KERNEL_LOG_SIZE])
{
    struct ir m = {0};
    struct kernel_probe probe = {.m = &m,
                                 .file = t->request->file,
                                 .overwritten = source->overwritten,
                                 .given = t->request->given,
                                 .signature = s,
                                 .needs = needs,
                                 .is_whole = true,
                                 .dynamic_bytes = t->request->shared};
    struct slice whole = {0};
    char *text = NULL;
    size_t size = 0;
    enum core_err err = run_front_end(t, source, "-g -fstandalone-debug -S -emit-llvm", &whole, log);
    FILE *to = err ? NULL : open_memstream(&text, &size);
    if (to && !write_or_fail(&probe, whole, source->name, kernel_request_native(t->request), to)) {
        snprintf(log, KERNEL_LOG_SIZE, "%s", m.why);
        err = CORE_ERR_USAGE;
    }
    if ((!to || fclose(to)) && !err) err = CORE_ERR_NO_MEMORY;
    ir_close(&m);
    if (!err && source->has_defaults) err = read_defaults(t, source, s, log);
    free((void *)(uintptr_t)whole.data);
    if (err)
        free(text);
    else
        *module = (struct slice){(const uint8_t *)text, size};
    return err;
}

// Takes a word of a comment at the module's top, and steps over the space behind it.
static void read_word(const char **text, char word[KERNEL_NAME_SIZE])
{
    const size_t size = ir_span(*text, " \n");
    snprintf(word, KERNEL_NAME_SIZE, "%.*s", (int)size, *text);
    *text += size + ((*text)[size] == ' ');
}

static void read_comment(const char *comment, struct kernel_signature *s, struct kernel_needs *needs)
{
    static const char parameter[] = "; parameter ";
    if (ir_starts(comment, MODULE_START)) {
        comment += strlen(MODULE_START);
        read_word(&comment, s->name);
    } else if (ir_starts(comment, "; lockstep 1")) {
        needs->lockstep = true;
    } else if (ir_starts(comment, MODULE_WAVES)) {
        needs->expects_waves = true;
    } else if (ir_starts(comment, parameter) && s->count < KERNEL_PARAMETERS_MAX) {
        struct kernel_parameter *p = &s->parameters[s->count++];
        comment += strlen(parameter);
        read_word(&comment, p->name);
        p->pointer = ir_starts(comment, "pointer");
        p->type = p->pointer ? KERNEL_OTHER : KERNEL_U64;
    }
}

enum core_err whole_read_module(struct slice module, struct kernel_signature *s, struct kernel_needs *needs,
                                char log[KERNEL_LOG_SIZE])
{
    const char *text = (const char *)module.data;
    *s = (struct kernel_signature){0};
    *needs = (struct kernel_needs){.barriers = ir_find(text, "@mycel_link_barrier"),
                                   .shuffles = ir_find(text, "@mycel_link_shuffle")};
    for (const char *at = text; *at == ';' || *at == '\n'; at += ir_token_size(at)) read_comment(at, s, needs);
    if (s->name[0]) return CORE_ERR_OK;
    snprintf(log, KERNEL_LOG_SIZE, "invalid module: it names no kernel");
    return CORE_ERR_USAGE;
}

// Of a parameter that only gets this one change.
static enum kernel_type type_of_total(uint32_t changes)
{
    static const enum kernel_type types[KERNEL_CHANGES] = {
        KERNEL_OTHER, KERNEL_U64, KERNEL_I64, KERNEL_U64, KERNEL_I64,   KERNEL_U64,   KERNEL_OTHER, KERNEL_U32,
        KERNEL_I32,   KERNEL_U32, KERNEL_I32, KERNEL_U32, KERNEL_OTHER, KERNEL_OTHER, KERNEL_F32,   KERNEL_F64};
    return __builtin_popcount(changes) == 1 ? types[__builtin_ctz(changes)] : KERNEL_OTHER;
}

enum { REAL_CHANGES = 1 << KERNEL_CHANGE_FLOAT | 1 << KERNEL_CHANGE_DOUBLE };

void whole_add_in_place(struct kernel_usage *u)
{
    u->has_running_sums = u->atomics & REAL_CHANGES;
    for (uint32_t i = 0; i < KERNEL_PARAMETERS_MAX; i++) {
        if (!(u->changes[i] & REAL_CHANGES)) continue;
        u->summed |= 1u << i;
        u->changes[i] = (uint16_t)((u->changes[i] & ~REAL_CHANGES) | 1u << KERNEL_CHANGE_BITS);
    }
}

void whole_settle_atomics(struct kernel_signature *s, struct kernel_usage *u, bool rounds_sums)
{
    rounds_sums |= u->adds_reals_locally || u->follows_pointers;
    for (uint32_t i = 0; i < s->count; i++) {
        const bool may_be_total = s->parameters[i].pointer && !(u->read >> i & 1) && !u->follows_pointers;
        if (may_be_total) s->parameters[i].type = type_of_total(u->changes[i]);
        rounds_sums |= u->changes[i] & REAL_CHANGES && s->parameters[i].type == KERNEL_OTHER;
    }
    if (rounds_sums) whole_add_in_place(u);
    for (uint32_t i = 0; i < s->count; i++)
        if (u->summed >> i & 1) s->parameters[i].type = KERNEL_OTHER;
}

bool whole_needs_only_threads(struct slice module)
{
    static const char *const of_threads[] = {"thread",   "size_",    "block",   "number", "over",   "barrier",
                                             "partners", "own_warp", "shuffle", "clock",  "assert", "native"};
    for (const char *at = (const char *)module.data; (at = ir_behind(at, "\ndeclare "));) {
        const char *name = ir_next_name(at, '@');
        bool is_known = !name || !ir_starts(name, "@mycel_link_");
        for (size_t i = 0; i < sizeof of_threads / sizeof *of_threads && !is_known; i++)
            is_known = ir_starts(name + strlen("@mycel_link_"), of_threads[i]);
        if (!is_known) return false;
    }
    return true;
}

void whole_write_launch(FILE *to, struct slice module, const struct kernel_signature *s)
{
    fputs("#include <mycel_link.h>\n", to);
    for (const struct kernel_parameter *p = s->parameters; p < s->parameters + s->count; p++)
        if (p->symbol)
            fprintf(to, "extern \"C\" MYCEL_ON_DEVICE char mycel_symbol_%td[%llu];\n", p - s->parameters,
                    (unsigned long long)(p->size + kernel_types[p->type].size) * p->length);
    fputs("extern \"C\" MYCEL_ON_DEVICE void mycel_link_kernel(", to);
    for (uint32_t i = 0; i < s->count; i++)
        fprintf(to, "%s%s", i ? ", " : "", kernel_parameter_is_address(&s->parameters[i]) ? "char *" : "uint64_t");
    // Clang writes only inline functions that the text names.
    fputs(");\nMYCEL_SOURCE_BEGIN\n#define MYCEL_LAUNCH ", to);
    for (const char *at = (const char *)module.data; (at = ir_behind(at, "\ndeclare "));) {
        const char *name = ir_next_name(at, '@');
        if (name && ir_starts(name, "@mycel_link_"))
            fprintf(to, "(void)&%.*s, ", (int)ir_token_size(name) - 1, name + 1);
    }
    fputs("mycel_link_kernel(", to);
    for (uint32_t i = 0; i < s->count; i++) fprintf(to, "%sMYCEL_ARGUMENT(%u)", i ? ", " : "", i);
    fputs(")\n", to);
}
