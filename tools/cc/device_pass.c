// The device's pass over one source file: Clang gives a module, of which hip/user/unit.h makes a unit. It has the
// __CUDA_ARCH__ of the flags, or our device's if the kernels can't be compiled so. Then the preprocessor tells whether
// a macro that only nvcc or hipcc defines would give other code.
#include "tools/cc/cc.h"

#include <stdlib.h>
#include <string.h>

#include "hip/user/fusion.h"
#include "hip/user/undefined.h"
#include "hip/user/unit.h"
#include "hip/user/whole.h"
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
static void add_device_macros(const struct cc_source *s, unsigned arch, struct cc_words *c)
{
    if (s->language == CC_HIP)
        cc_add_split(c, "-D__HIP_DEVICE_COMPILE__ -D__AMDGCN_WAVEFRONT_SIZE=32", " ");
    else
        cc_add(c, "-D__CUDA_ARCH__=%u", arch);
    if (s->hides_assembly) cc_add_split(c, "-U" CC_ASSEMBLY " -D" CC_ASSEMBLY "(...)=(\"\")", " ");
}

// Hashes the source as the device's pass would see it with the first `count` of these further macros. Headers of the
// system are left out, which makes it fast.
static struct core_hash hash_source(const struct cc_build *b, const struct cc_source *s, unsigned arch,
                                    const struct cc_words *macros, size_t count)
{
    struct slice text = {0}, messages = {0};
    struct cc_words c = cc_clang(b, WHOLE_LANGUAGE " " WHOLE_DEVICE " -E -P -o - -nostdinc " CC_SKIP_MISSING_HEADERS
                                                   " -D__TIME__=0 -D__DATE__=0");
    cc_add_dialect(b, s, &c);
    add_device_macros(s, arch, &c);
    for (size_t i = 0; i < count; i++) cc_add(&c, "-D%s", macros->all[i]);
    cc_add_folders(b, &c);
    cc_add(&c, "%s", s->path);
    (void)cc_run(b, &c, &text, &messages);
    const struct core_hash hash = hash_bytes(text.data, text.size);
    cc_release(&text);
    cc_release(&messages);
    return hash;
}

static bool depends_on_arch(const struct cc_build *b, const struct cc_source *s, unsigned arch)
{
    const struct core_hash own = hash_source(b, s, CC_ARCH_OWN, NULL, 0), other = hash_source(b, s, arch, NULL, 0);
    return !hash_equal(&own, &other);
}

// Whether hip/user/signature.c has refused a function or variable that the file only declares.
static bool names_other_file(const struct device_pass *p)
{
    return strstr(p->why, "other file");
}

static const char *text_of(struct slice messages)
{
    return messages.data ? (const char *)messages.data : "";
}

static bool run_clang(const struct cc_build *b, const struct cc_source *s, struct device_pass *p, const char *warnings)
{
    struct cc_words c = cc_clang(b, WHOLE_LANGUAGE " " WHOLE_DEVICE_WITH_WARNINGS " " UNDEFINED_RETURN_FLAG);
    cc_add_split(&c, "-gline-tables-only -S -emit-llvm -o -", " ");
    cc_add_split(&c, warnings, " ");
    if (b->flags.fuses) cc_add(&c, FUSION_FLAG);
    cc_add_language(b, s, &c);
    add_device_macros(s, p->arch, &c);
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

static void warn_of_fallback(const struct cc_build *b, const struct cc_source *s, const struct device_pass *failed)
{
    const char *cause = failed->why[0] || !failed->messages.data ? failed->why : (const char *)failed->messages.data;
    const char *error = strstr(cause, "error: ");
    while (error && error > cause && error[-1] != '\n') error--;
    if (error) cause = error;
    output_note(&b->call->out,
                "warning: %s is built with __CUDA_ARCH__=%d, and so without its code for newer GPUs. With %u it "
                "doesn't compile: %.*s",
                s->path, CC_ARCH_OWN, failed->arch, (int)strcspn(cause, "\n"), cause);
}

// Runs `asked`, and `own` if it may be needed. Returns the one to build with, or whose errors to print. A kernel is
// compiled to its end only at its first launch, when there is no way back, so those that differ between the two are
// tried now.
static struct device_pass *choose_device_pass(const struct cc_build *b, struct cc_source *s, struct device_pass *asked,
                                              struct device_pass *own)
{
    run_device_pass(b, s, asked);
    if (!asked->is_usable && !asked->why[0] && cc_respell(b, s)) run_device_pass(b, s, asked);
    if (cc_respell_assembly(b, s, text_of(asked->messages))) run_device_pass(b, s, asked);
    if (asked->arch == own->arch || (asked->is_usable && !depends_on_arch(b, s, asked->arch))) return asked;
    run_device_pass(b, s, own);
    if (!asked->is_usable && cc_respell_assembly(b, s, text_of(own->messages))) run_device_pass(b, s, own);
    if (!own->is_usable) return asked;
    if (asked->is_usable && cc_try_kernels(&asked->modules, &own->modules, s->path, asked->why, sizeof asked->why))
        return asked;
    warn_of_fallback(b, s, asked);
    return own;
}

// Code for one kind of GPU may expect its instructions or a warp of 64, so these macros stay undefined.
static void list_vendor_macros(const struct cc_build *b, const struct cc_source *s, unsigned arch,
                               struct cc_words *macros)
{
    static const char hip_features[] = "GLOBAL_INT32_ATOMICS GLOBAL_FLOAT_ATOMIC_EXCH SHARED_INT32_ATOMICS "
                                       "SHARED_FLOAT_ATOMIC_EXCH FLOAT_ATOMIC_ADD GLOBAL_INT64_ATOMICS "
                                       "SHARED_INT64_ATOMICS DOUBLES WARP_VOTE WARP_BALLOT WARP_SHUFFLE "
                                       "THREAD_FENCE_SYSTEM 3DGRID";
    struct cc_words features = {0};
    if (s->language != CC_HIP) {
        cc_add(macros, "__CUDA_ARCH_LIST__=%u", arch);
        cc_add_all(macros, &b->flags.of_nvcc);
        if (b->flags.is_relocatable) cc_add(macros, "__CUDACC_RDC__=1");
        return;
    }
    cc_add_split(macros, "__HIP__=1 __AMDGCN__=1 __AMDGPU__=1 __AMDGCN_WAVEFRONT_SIZE__=32", " ");
    cc_add_split(&features, hip_features, " ");
    for (size_t i = 0; i < features.count; i++) cc_add(macros, "__HIP_ARCH_HAS_%s__=1", features.all[i]);
    cc_free(&features);
    cc_add_all(macros, &b->flags.of_hipcc);
}

// Most files mention none of them. Otherwise they are added one by one, until the text is that with all.
static void warn_of_vendor_macros(const struct cc_build *b, const struct cc_source *s, unsigned arch)
{
    struct cc_words macros = {0};
    list_vendor_macros(b, s, arch, &macros);
    const struct core_hash with_all = hash_source(b, s, arch, &macros, macros.count);
    struct core_hash before = hash_source(b, s, arch, &macros, 0);
    for (size_t i = 0; i < macros.count && !hash_equal(&before, &with_all); i++) {
        const struct core_hash after = hash_source(b, s, arch, &macros, i + 1);
        const int size = (int)strcspn(macros.all[i], "=");
        if (!hash_equal(&before, &after))
            output_note(&b->call->out,
                        "warning: %s is built without its code for %.*s, a macro that only %s defines. -D%s takes that "
                        "code, and -U%.*s leaves it out without this warning.",
                        s->path, size, macros.all[i], s->language == CC_HIP ? "hipcc" : "nvcc", macros.all[i], size,
                        macros.all[i]);
        before = after;
    }
    cc_free(&macros);
}

static void warn_of_native(const struct cc_build *b, const struct cc_source *s)
{
    const bool is_native = s->language == CC_CUDA && b->flags.wants_native && cc_flags_arch(&b->flags) == CC_ARCH_OWN;
    if (is_native && depends_on_arch(b, s, CC_ARCH_NEWEST))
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
    struct device_pass asked = {.arch = s->language == CC_HIP ? CC_ARCH_OWN : cc_flags_arch(&b->flags)};
    struct device_pass own = {.arch = CC_ARCH_OWN};
    struct device_pass *chosen = choose_device_pass(b, s, &asked, &own);
    if (widen_dialect(b, s, chosen)) {
        close_device_pass(&asked);
        close_device_pass(&own);
        return cc_compile_device(b, s, unit);
    }
    settle_constant_shifts(b, s, chosen);
    if (chosen->messages.data) cc_print_messages(b, (const char *)chosen->messages.data);
    if (chosen->why[0]) fprintf(stderr, "%s\n", chosen->why);
    if (names_other_file(chosen))
        output_note(&b->call->out, "If another file defines it, build both with -rdc=true or -fgpu-rdc.");
    if (!chosen->is_usable) cc_name_missing_feature(b->call, (const char *)chosen->messages.data);
    const char *name = chosen->is_usable ? strstr((const char *)chosen->whole.data, "\n@__hip_cuid_") : NULL;
    if (name) (void)sscanf(name, " @__hip_cuid_%16[0-9a-f]", s->clangs_name);
    s->needs_others = chosen->needs_others;
    const bool compiled = chosen->is_usable && save_unit(b, s, chosen, unit);
    if (compiled) warn_of_native(b, s);
    if (compiled) warn_of_vendor_macros(b, s, chosen->arch);
    close_device_pass(&asked);
    close_device_pass(&own);
    return compiled;
}
