// The device's pass over one source file: Clang gives a module, of which hip/user/passes/unit.h makes a unit. It has
// the highest __CUDA_ARCH__ that the flags name, or the lowest if the kernels can't be compiled so.
#include "tools/cc/cc.h"

#include <stdlib.h>
#include <string.h>

#include "hip/user/compiler/whole.h"
#include "hip/user/ir/module.h"
#include "hip/user/passes/fusion.h"
#include "hip/user/passes/undefined.h"
#include "hip/user/passes/unit.h"
#include "tools/cc/libraries.h"
#include "tools/cli/verbs.h"

struct device_pass {
    unsigned arch;  // the value of __CUDA_ARCH__
    bool is_usable;
    bool needs_others;  // so it has no unit before the device link
    struct slice unit;
    struct slice whole, messages, warnings;  // Clang's
    struct cc_words modules;                 // of its kernels
    char why[KERNEL_WHY_SIZE];               // our own refusal, or ""
};

// Programs choose by these macros between code for the host and the device, and for old and new GPUs.
static void add_device_macros(const struct cc_build *b, const struct cc_source *s, unsigned arch, struct cc_words *c)
{
    static const char *const hip_features[] = {"GLOBAL_INT32_ATOMICS",
                                               "GLOBAL_FLOAT_ATOMIC_EXCH",
                                               "SHARED_INT32_ATOMICS",
                                               "SHARED_FLOAT_ATOMIC_EXCH",
                                               "FLOAT_ATOMIC_ADD",
                                               "GLOBAL_INT64_ATOMICS",
                                               "SHARED_INT64_ATOMICS",
                                               "DOUBLES",
                                               "WARP_VOTE",
                                               "WARP_BALLOT",
                                               "WARP_SHUFFLE",
                                               "THREAD_FENCE_SYSTEM",
                                               "3DGRID"};
    if (s->language == CC_HIP) {
        cc_add(c, "-D__HIP_DEVICE_COMPILE__");
        for (size_t i = 0; i < sizeof hip_features / sizeof *hip_features; i++)
            cc_add(c, "-D__HIP_ARCH_HAS_%s__", hip_features[i]);
        cc_add_all(c, &b->flags.of_narrow_amd);
    } else {
        cc_add(c, "-D__CUDA_ARCH__=%u", arch);
        if (arch == b->flags.featured_arch) cc_add(c, "-D__CUDA_ARCH_FEAT_SM%u_ALL", arch / 10);
    }
    if (s->hides_assembly) cc_add_split(c, "-U" CC_ASSEMBLY " -D" CC_ASSEMBLY "(...)=(\"\")", " ");
}

// Hashes the source as the device's pass would see it with the first `count` of these further flags. Headers of the
// system are left out, which makes it fast.
static struct core_hash hash_source(const struct cc_build *b, const struct cc_source *s, unsigned arch,
                                    const struct cc_words *macros, size_t count)
{
    struct slice text = {0}, messages = {0};
    struct cc_words c = cc_clang(b, WHOLE_LANGUAGE " " WHOLE_DEVICE " -E -P -o - -nostdinc " CC_SKIP_MISSING_HEADERS
                                                   " -D__TIME__=0 -D__DATE__=0");
    cc_add_dialect(b, s, &c);
    add_device_macros(b, s, arch, &c);
    for (size_t i = 0; i < count; i++) cc_add(&c, "%s", macros->all[i]);
    cc_add_folders(b, &c);
    cc_add(&c, "%s", s->path);
    (void)cc_run(b, &c, &text, &messages);
    const struct core_hash hash = hash_bytes(text.data, text.size);
    cc_release(&text);
    cc_release(&messages);
    return hash;
}

static bool depends_on_arch(const struct cc_build *b, const struct cc_source *s, unsigned old_arch, unsigned arch)
{
    const struct core_hash own = hash_source(b, s, old_arch, NULL, 0), other = hash_source(b, s, arch, NULL, 0);
    return !hash_equal(&own, &other);
}

// Whether hip/user/analysis/signature.c has refused a function or variable that the file only declares.
static bool names_other_file(const struct device_pass *p)
{
    return strstr(p->why, "other file");
}

static const char *text_of(struct slice messages)
{
    return messages.data ? (const char *)messages.data : "";
}

static void add_native_flags(const struct cc_flags *f, struct cc_words *c)
{
    const int shortcuts = (f->has_fast_division ? MODULE_DIVIDES_QUICKLY : 0) | (f->flushes ? MODULE_FLUSHES : 0);
    cc_add_split(c, WHOLE_NATIVE " -Xclang -default-function-attr -Xclang", " ");
    cc_add(c, UNIT_NATIVE_ATTRIBUTE "=%d", MODULE_IS_NATIVE | shortcuts);
    if (!f->keeps_products && !f->fuses) cc_add(c, "-DMYCEL_CONTRACTS");
    if (f->has_fast_math) cc_add(c, "-DMYCEL_FAST_MATH");
    if (f->has_fast_sqrt) cc_add(c, "-DMYCEL_FAST_SQRT");
}

static bool run_clang(const struct cc_build *b, const struct cc_source *s, struct device_pass *p, const char *warnings)
{
    struct cc_words c = cc_clang(b, WHOLE_LANGUAGE " " WHOLE_DEVICE_WITH_WARNINGS " " UNDEFINED_RETURN_FLAG);
    cc_add_split(&c, "-gline-tables-only -S -emit-llvm -o -", " ");
    cc_add_split(&c, warnings, " ");
    if (b->flags.fuses) cc_add(&c, FUSION_FLAG);
    if (b->flags.is_native) add_native_flags(&b->flags, &c);
    if (s->language == CC_HIP) cc_add_split(&c, "-Xclang -default-function-attr -Xclang " UNIT_HIP_ATTRIBUTE, " ");
    cc_add_language(b, s, &c);
    add_device_macros(b, s, p->arch, &c);
    cc_add_folders(b, &c);
    cc_add(&c, "%s", s->path);
    cc_release(&p->whole);
    cc_release(&p->messages);
    return cc_run(b, &c, &p->whole, &p->messages);
}

// Only Clang's warnings tell of the shifts that it folds. A pragma may add other warnings, or make errors of them.
static bool compile_module(const struct cc_build *b, const struct cc_source *s, struct device_pass *p)
{
    const bool compiled = run_clang(b, s, p, CC_SHIFT_WARNINGS);
    if (!strstr(text_of(p->messages), "-W")) return compiled;
    p->warnings = p->messages;
    p->messages = (struct slice){0};
    return compiled || run_clang(b, s, p, "-w");
}

static bool rewrite_module(const struct cc_build *b, struct device_pass *p,
                           enum core_err (*rewrite)(struct slice whole, struct slice *text))
{
    struct slice before = p->whole;
    p->whole = (struct slice){0};
    const enum core_err err = rewrite(before, &p->whole);
    cc_release(&before);
    return !err || cc_fail(b, "out of memory");
}

static void close_device_pass(struct device_pass *p)
{
    cc_release(&p->unit);
    cc_release(&p->whole);
    cc_release(&p->messages);
    cc_release(&p->warnings);
    cc_free(&p->modules);
}

static void run_device_pass(const struct cc_build *b, const struct cc_source *s, struct device_pass *p)
{
    const struct unit_origin origin = {s->path, b->call->program, b->tools.clang, cc_note_module, &p->modules};
    close_device_pass(p);
    bool compiled = compile_module(b, s, p) && rewrite_module(b, p, undefined_settle);
    if (compiled && b->flags.fuses) {
        struct slice clangs = p->whole;
        p->whole = (struct slice){0};
        compiled = !fusion_settle(clangs, basename(b->tools.folder), &p->whole) || cc_fail(b, "out of memory");
        cc_release(&clangs);
    }
    if (compiled && b->flags.is_relocatable) compiled = rewrite_module(b, p, unit_join_static_names);
    p->is_usable = compiled && !unit_write(p->whole, &origin, &p->unit, p->why) &&
                   cc_try_indirect_calls(&p->modules, s->path, p->why, sizeof p->why);
    p->needs_others = compiled && !p->is_usable && b->flags.is_relocatable && names_other_file(p);
    p->is_usable |= p->needs_others;
    if (p->is_usable) p->why[0] = 0;
}

// A respelled shift doesn't compile everywhere: its macro may serve an #if, too.
static void settle_constant_shifts(const struct cc_build *b, struct cc_source *s, struct device_pass *p)
{
    if (!p->is_usable || !strstr(text_of(p->warnings), CC_SHIFT_WARNING)) return;
    if (cc_respell_shifts(b, s, text_of(p->warnings))) run_device_pass(b, s, p);
    if (!p->is_usable) {
        (void)cc_respell_shifts(b, s, "");
        run_device_pass(b, s, p);
    }
    if (!strstr(text_of(p->warnings), CC_SHIFT_WARNING)) return;
    cc_print_messages(b, text_of(p->warnings));
    output_note(&b->call->out,
                "warning: if such a shift has two constants, its result is undefined. Put one in a variable.");
}

// A kernel is compiled to its end only at its first launch, when there is no way back. So those that differ from the
// kernels for an older GPU are tried now.
static void try_newer_kernels(const struct cc_source *s, struct device_pass *newer, const struct device_pass *older)
{
    if (!newer->is_usable || !older->is_usable) return;
    newer->is_usable = cc_try_kernels(&newer->modules, &older->modules, s->path, newer->why, sizeof newer->why);
}

// Runs `newest`, and `oldest` if it may be needed. Returns the one to build with, or whose errors to print. The program
// is meant for both, since its flags name them.
static struct device_pass *choose_device_pass(const struct cc_build *b, struct cc_source *s, struct device_pass *newest,
                                              struct device_pass *oldest)
{
    run_device_pass(b, s, newest);
    if (!newest->is_usable && !newest->why[0] && cc_respell(b, s)) run_device_pass(b, s, newest);
    if (cc_respell_assembly(b, s, text_of(newest->messages))) run_device_pass(b, s, newest);
    if (newest->arch == oldest->arch) return newest;
    if (newest->is_usable && !depends_on_arch(b, s, oldest->arch, newest->arch)) return newest;
    run_device_pass(b, s, oldest);
    if (!newest->is_usable && cc_respell_assembly(b, s, text_of(oldest->messages))) run_device_pass(b, s, oldest);
    try_newer_kernels(s, newest, oldest);
    return newest->is_usable || !oldest->is_usable ? newest : oldest;
}

// After a failure. Code for one kind of GPU often has its instructions, beside other code for all the others.
static void name_portable_code(const struct cc_build *b, const struct cc_source *s, unsigned arch)
{
    if (s->language != CC_HIP) {
        if (arch > CC_ARCH_OWN && depends_on_arch(b, s, CC_ARCH_OWN, arch))
            output_note(&b->call->out,
                        "%s has other code for older GPUs. If that does the same work, add -arch=sm_60 to the flags or "
                        "to NVCC_APPEND_FLAGS.",
                        s->path);
        return;
    }
    struct cc_words flags = {0};
    cc_add_split(&flags, "-U__AMDGCN__ -U__AMDGPU__", " ");
    const struct core_hash with = hash_source(b, s, arch, &flags, 0);
    const struct core_hash without = hash_source(b, s, arch, &flags, flags.count);
    if (!hash_equal(&with, &without))
        output_note(&b->call->out,
                    "%s has other code for GPUs that aren't AMD's. If that does the same work, add -U__AMDGCN__ "
                    "-U__AMDGPU__ to the flags or to HIPCC_COMPILE_FLAGS_APPEND.",
                    s->path);
    cc_free(&flags);
}

// Code for a GPU whose waves have 64 threads may count on that, and the program may not work without it. Most files
// mention none of these macros. Otherwise they are added one by one, until the text changes.
static bool suits_our_warps(const struct cc_build *b, const struct cc_source *s)
{
    const struct cc_words *macros = &b->flags.of_wide_amd;
    if (s->language != CC_HIP || !macros->count || b->flags.of_narrow_amd.count) return true;
    const struct core_hash without = hash_source(b, s, CC_ARCH_OWN, macros, 0);
    struct core_hash with = hash_source(b, s, CC_ARCH_OWN, macros, macros->count);
    if (hash_equal(&with, &without)) return true;
    size_t count = 0;
    do with = hash_source(b, s, CC_ARCH_OWN, macros, ++count);
    while (count < macros->count && hash_equal(&with, &without));
    const char *name = macros->all[count - 1] + strlen("-D");
    const int size = (int)strcspn(name, "=");
    output_error(&b->call->out, "UNSUPPORTED",
                 "%s has code for %.*s, whose waves have 64 threads, but mycel's warps have 32: -D%.*s takes that code "
                 "all the same, and -U%.*s leaves it out",
                 s->path, size, name, size, name, size, name);
    return false;
}

static void warn_of_native(const struct cc_build *b, const struct cc_source *s)
{
    const bool is_native = s->language == CC_CUDA && b->flags.wants_native && cc_flags_arch(&b->flags) == CC_ARCH_OWN;
    if (is_native && depends_on_arch(b, s, CC_ARCH_OWN, CC_ARCH_NEWEST))
        output_note(&b->call->out,
                    "warning: %s is built without its code for newer GPUs, since 'native' means __CUDA_ARCH__=%d. "
                    "Name a GPU, as in -arch=sm_80, to take that code.",
                    s->path, CC_ARCH_OWN);
}

static bool save_unit(const struct cc_build *b, const struct cc_source *s, const struct device_pass *p,
                      const char *path)
{
    FILE *to = fopen(path, "we");
    if (to && p->unit.size) fwrite(p->unit.data, 1, p->unit.size, to);
    if (to && b->flags.is_relocatable) cc_write_module(to, s, p->whole);
    const bool is_whole = to && !ferror(to);
    return (to && !fclose(to) && is_whole) || cc_fail(b, "can't write the kernels to a temporary file");
}

// nvcc looks into a template only where it is used. If that doesn't help, the first pass has the clearer errors.
static bool needs_late_templates(const struct cc_build *b, struct cc_source *s, unsigned arch)
{
    struct device_pass trial = {.arch = arch};
    s->has_late_templates = true;
    run_device_pass(b, s, &trial);
    s->has_late_templates = trial.is_usable || trial.why[0];
    close_device_pass(&trial);
    return s->has_late_templates;
}

// Chooses the dialect that a failed pass asks for. False: there is none left to try.
static bool widen_dialect(const struct cc_build *b, struct cc_source *s, const struct device_pass *p)
{
    const char *said = p->is_usable || !p->messages.data ? "" : (const char *)p->messages.data;
    // CUDA 12 has no template named `texture`, so programs have their own things of that name. Older ones need it.
    if (!s->has_texture_references && strstr(said, "error: no template named 'texture'"))
        return s->has_texture_references = true;
    // nvcc and GCC take such parameters before C++20, too.
    if (!s->has_auto_parameters && strstr(said, "error: 'auto' not allowed in function prototype"))
        return s->has_auto_parameters = true;
    return !s->has_late_templates && strstr(said, "error: use of undeclared identifier") &&
           needs_late_templates(b, s, p->arch);
}

bool cc_compile_device(const struct cc_build *b, struct cc_source *s, const char *unit)
{
    struct device_pass newest = {.arch = s->language == CC_HIP ? CC_ARCH_OWN : cc_flags_arch(&b->flags)};
    struct device_pass oldest = {.arch = s->language == CC_HIP ? CC_ARCH_OWN : cc_flags_oldest_arch(&b->flags)};
    struct device_pass *chosen = choose_device_pass(b, s, &newest, &oldest);
    if (widen_dialect(b, s, chosen)) {
        close_device_pass(&newest);
        close_device_pass(&oldest);
        return cc_compile_device(b, s, unit);
    }
    settle_constant_shifts(b, s, chosen);
    if (chosen->messages.data) cc_print_messages(b, (const char *)chosen->messages.data);
    if (chosen->why[0]) fprintf(stderr, "%s\n", chosen->why);
    if (names_other_file(chosen))
        output_note(&b->call->out, "If another file defines it, build both with -rdc=true or -fgpu-rdc.");
    if (!chosen->is_usable) cc_name_missing_feature(b->call, (const char *)chosen->messages.data);
    if (!chosen->is_usable) name_portable_code(b, s, chosen->arch);
    const char *name = chosen->is_usable ? strstr((const char *)chosen->whole.data, "\n@__hip_cuid_") : NULL;
    if (name) (void)sscanf(name, " @__hip_cuid_%16[0-9a-f]", s->clangs_name);
    s->needs_others = chosen->needs_others;
    const bool compiled = chosen->is_usable && suits_our_warps(b, s) && save_unit(b, s, chosen, unit);
    if (compiled) warn_of_native(b, s);
    close_device_pass(&newest);
    close_device_pass(&oldest);
    return compiled;
}
