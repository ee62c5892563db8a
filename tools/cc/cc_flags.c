#include "tools/cc/cc_flags.h"

#include <ctype.h>
#include <fcntl.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "hip/user/compiler/toolchain.h"
#include "tools/cc/libraries.h"

enum { OPTION_FILES_MAX = 256, OPTION_BYTES_MAX = 64 << 20 };

enum flag_effect {
    IGNORED,  // it tunes for a GPU, or allows what is always allowed
    ARCHITECTURE,
    CODE,
    NVCC_MACRO,  // it only makes nvcc define `as`
    REFUSED,
    SOURCE,  // this one and the next three pass `as`, and the value
    HOST,
    LINK,
    DEPENDENCIES,
    BOTH_STEPS,
    OPTIMIZES,
    OUTPUT,
    STANDARD,
    LANGUAGE,
    LIBRARY,
    HOST_FLAGS,
    LINKER_FLAGS,
    COMPILES,
    COMPILES_RELOCATABLE,
    RELOCATABLE,
    LINKS_DEVICE,
    ARCHIVES,
    CHECKS,
    PREPROCESSES,
    LISTS_HEADERS,
    RUNS,
    RUN_ARGUMENTS,
    OUTPUT_FOLDER,
    OPTION_FILES,
    QUESTION,
    VERBOSE,
    DOUBLE_MATH,
    FUSES,
    NATIVE,
    FAST_MATH,
    SHORTCUT,  // of floats, with a truth as its value
    OPENMP,
};

// `names` are patterns as for files. A flag with a value has it behind a = or in the next word; one letter, also
// directly behind it. The first row that fits counts.
static const struct row {
    const char *names;
    bool has_value;
    enum flag_effect effect;
    const char *as;  // NULL: as it is written. Of REFUSED: why
} rows[] = {
    {"-c --compile -dw --device-w", false, COMPILES, NULL},
    {"-dc --device-c", false, COMPILES_RELOCATABLE, NULL},
    {"-rdc --relocatable-device-code", true, RELOCATABLE, NULL},
    {"-fgpu-rdc -fcuda-rdc -fno-gpu-rdc -fno-cuda-rdc", false, RELOCATABLE, NULL},
    {"-dlink --device-link", false, LINKS_DEVICE, NULL},
    {"-lib --lib --emit-static-lib", false, ARCHIVES, NULL},
    {"-E --preprocess", false, PREPROCESSES, NULL},
    {"-M -MM --generate-dependencies --generate-nonsystem-dependencies", false, LISTS_HEADERS, NULL},
    {"-run --run", false, RUNS, NULL},
    {"-run-args --run-args", true, RUN_ARGUMENTS, NULL},
    {"-odir --output-directory", true, OUTPUT_FOLDER, NULL},
    {"-optf --options-file", true, OPTION_FILES, NULL},
    {"@?*", false, OPTION_FILES, NULL},
    {"--toolkit -V --version -h --help -dryrun --dryrun -arch-ls --list-gpu-arch -code-ls --list-gpu-code -print-* "
     "--print-* -dumpversion -dumpmachine",
     false, QUESTION, NULL},
    {"-fsyntax-only", false, CHECKS, NULL},
    {"-v --verbose", false, VERBOSE, NULL},
    {"--double-math", false, DOUBLE_MATH, NULL},
    {"--fuse", false, FUSES, NULL},
    {"--native", false, NATIVE, NULL},
    {"-use_fast_math --use_fast_math -ffast-math", false, FAST_MATH, NULL},
    {"-ftz --ftz -prec-div --prec-div -prec-sqrt --prec-sqrt -fmad --fmad", true, SHORTCUT, NULL},
    {"-fopenmp -fopenmp=*", false, OPENMP, NULL},
    {"-ptx --ptx -cubin --cubin -fatbin --fatbin --genco -S -cuda --cuda -optix-ir --optix-ir --cuda-device-only "
     "--offload-device-only",
     false, REFUSED, "mycel cc makes objects and programs"},
    {"-mwavefrontsize64", false, REFUSED, "a warp has 32 threads"},
    {"-arch --gpu-architecture --offload-arch --cuda-gpu-arch --amdgpu-target", true, ARCHITECTURE, NULL},
    {"-code --gpu-code", true, CODE, NULL},
    {"-gencode --generate-code", true, ARCHITECTURE, NULL},
    {"-G --device-debug", false, NVCC_MACRO, "__CUDACC_DEBUG__"},
    {"*-expt-relaxed-constexpr", false, NVCC_MACRO, "__CUDACC_RELAXED_CONSTEXPR__"},
    {"-maxrregcount --maxrregcount -Xptxas --ptxas-options -Xnvlink -Xcudafe -Xfatbin -ccbin --compiler-bindir "
     "-cudart --cudart -default-stream --default-stream "
     "--threads --rocm-path --hip-path --cuda-path -diag-suppress --diag-suppress "
     "--machine -t -keep-dir --keep-dir --Werror -Xarchive --archive-options --nvlink-options -cudadevrt --cudadevrt "
     "-diag-warn --diag-warn -diag-error --diag-error -split-compile --split-compile -dopt --dopt -rtlib --rtlib "
     "-unwindlib --unwindlib --rocm-device-lib-path --hip-device-lib-path -Xoffload-linker -Xarch_device "
     "-compress-mode --compress-mode -ftemplate-backtrace-limit --ftemplate-backtrace-limit",
     true, IGNORED, NULL},
    {"-lineinfo --generate-line-info -m64 *-expt-* *-extended-lambda "
     "-res-usage --resource-usage -restrict --restrict -Wno-deprecated-gpu-targets -forward-unknown-to-host-* "
     "-extra-device-vectorization --extra-device-vectorization -m*unsafe-fp-atomics -f*gpu-* -f*cuda-* -Rpass* -Werror "
     "-Werror=* *-allow-unsupported-compiler -keep --keep -save-temps --save-temps -dlto --dlink-time-opt -t[0-9]* "
     "-flto* -fno-fat-lto-objects --hip-link --cuda-host-only --offload-host-only --m64 -link --link -src-in-ptx "
     "--source-in-ptx --Wno-deprecated-gpu-targets --forward-unknown-* -err-no --display-error-number -no-compress "
     "--no-compress -Wext-lambda-captures-this --Wreorder --offload-compress -mno-wavefrontsize64 -m*cumode",
     false, IGNORED, NULL},
    {"-o --output-file", true, OUTPUT, NULL},
    {"-std --std", true, STANDARD, NULL},
    {"-Xcompiler --compiler-options -Xarch_host", true, HOST_FLAGS, NULL},
    {"-Xlinker --linker-options", true, LINKER_FLAGS, NULL},
    {"-x --x", true, LANGUAGE, NULL},
    {"-I --include-path", true, SOURCE, "-I"},
    {"-D --define-macro", true, SOURCE, "-D"},
    {"-U --undefine-macro", true, SOURCE, "-U"},
    {"-isystem --system-include", true, SOURCE, "-isystem"},
    {"-include --pre-include", true, SOURCE, "-include"},
    {"-iquote -idirafter", true, SOURCE, NULL},
    {"-L --library-path", true, LINK, "-L"},
    {"-l --library", true, LIBRARY, NULL},
    {"-MD -MMD --generate-*dependencies-with-compile", false, DEPENDENCIES,
     "-MM"},  // our own headers are temporary files
    {"-MP", false, DEPENDENCIES, NULL},
    {"-MF -MT -MQ", true, DEPENDENCIES, NULL},
    {"--dependency-output", true, DEPENDENCIES, "-MF"},
    {"--dependency-target-name", true, DEPENDENCIES, "-MT"},
    {"--debug", false, HOST, "-g"},
    {"--disable-warnings", false, HOST, "-w"},
    {"--Wno-deprecated-declarations", false, HOST, "-Wno-deprecated-declarations"},
    {"--optimize", true, OPTIMIZES, NULL},
    {"--shared", false, LINK, "-shared"},
    {"-Wl,* -shared -static -static-* -rdynamic -s -pie -no-pie", false, LINK, NULL},
    {"-pthread -fsanitize=*", false, BOTH_STEPS, NULL},
    {"-*", false, HOST, NULL},
    {"*", false, LINK, NULL},
};

// nvcc's -Werror has one of these as its value, and hipcc's has none.
static const char kinds_of_warnings[] = "all-warnings* cross-execution-space-call* reorder reorder,* "
                                        "default-stream-launch* missing-launch-bounds* ext-lambda-captures-this* "
                                        "deprecated-declarations*";

// `size` gets the bytes of the flag's name.
static const struct row *row_of(const char *word, size_t *size)
{
    for (const struct row *r = rows;; r++) {
        if (cc_start_fits(word, *size = r->has_value ? strcspn(word, "=") : strlen(word), r->names)) return r;
        if (!r->has_value) continue;
        const bool is_letter = word[0] && word[1] && strchr("oIDULlx", word[1]);
        *size = is_letter ? 2 : cc_fits(word, "-M[FTQ]*") ? 3 : cc_fits(word, "-isystem*") ? strlen("-isystem") : 0;
        if (*size && cc_start_fits(word, *size, r->names)) return r;
    }
}

__attribute__((format(printf, 2, 3))) static bool refuse(struct cc_flags *f, const char *format, ...)
{
    va_list list;
    va_start(list, format);
    vsnprintf(f->why, sizeof f->why, format, list);
    va_end(list);
    return false;
}

static bool take_language(struct cc_flags *f, const char *value)
{
    static const char *const names[] = {
        [CC_BY_NAME] = "none", [CC_C] = "c", [CC_CXX] = "c++", [CC_CUDA] = "cu cuda", [CC_HIP] = "hip"};
    for (f->language = CC_BY_NAME; f->language <= CC_HIP; f->language++)
        if (cc_fits(value, names[f->language])) return true;
    return refuse(f, "-x takes c, c++, cu or hip, not '%s'", value);
}

// ---- lists and escapes. A value that makes sense as it stands keeps that meaning ----

// A backslash escapes punctuation outside of C's literals, where the compiler would refuse it. Two backslashes may be
// part of a path that a macro makes a string.
static bool has_escapes(const char *value)
{
    for (char quote = 0; *value; value++) {
        if (*value == '\\' && value[1]) {
            value++;
            if (!quote && *value != '\\' && !isalnum((unsigned char)*value)) return true;
        } else if (*value == quote || (!quote && strchr("\"'", *value))) {
            quote ^= *value;
        }
    }
    return false;
}

// nvcc gives the unescaped items to a shell.
static void split_for_shell(struct cc_words *to, const char *value)
{
    struct cc_words items = {0};
    cc_add_unescaped(&items, value);
    for (size_t i = 0; i < items.count; i++) cc_add_quoted(to, items.all[i]);
    to->failed |= items.failed;
    cc_free(&items);
}

// Returns the values of a flag for macros or paths.
static struct cc_words split_values(const char *flag, const char *value)
{
    struct cc_words values = {0};
    if (cc_fits(flag, "-D -U") && has_escapes(value))
        cc_add_unescaped(&values, value);
    else if (cc_fits(flag, "-U") || (cc_fits(flag, "-I -isystem -include -L") && access(value, F_OK)))
        cc_add_split(&values, value, ",\"");
    else
        cc_add(&values, "%s", value);
    return values;
}

static void take_values(struct cc_flags *f, const struct row *r, const char *value)
{
    struct cc_words values = split_values(r->as, value);
    for (size_t i = 0; i < values.count; i++) {
        if (r->effect == LINK) {
            cc_add(&f->link, "%s%s", r->as, values.all[i]);
        } else {
            cc_add(&f->source, "%s", r->as);
            cc_add(&f->source, "%s", values.all[i]);
        }
    }
    f->link.failed |= values.failed;
    cc_free(&values);
}

static bool take_list(struct cc_flags *f, const char *value, bool is_for_linker)
{
    struct cc_words list = {0};
    if (has_escapes(value) || cc_fits(value, "'* *\"-W[alp],*"))
        split_for_shell(&list, value);
    else
        cc_add_split(&list, value, ", \"");
    for (size_t i = 0; i < list.count && is_for_linker; i++) cc_add(&f->link, "-Wl,%s", list.all[i]);
    const bool taken = is_for_linker || cc_flags_read(f, list.count, (const char *const *)list.all);
    f->link.failed |= list.failed;
    cc_free(&list);
    return taken;
}

// ---- GPUs ----

// As "gfx90a:xnack+". Its family is its name without the last two characters.
static void take_amd_gpu(struct cc_flags *f, const char *name)
{
    const int size = (int)strspn(name, "abcdefgx0123456789"), prefix = (int)strlen("gfx");
    const bool is_narrow = cc_fits(name, "gfx1[0-9]*");
    struct cc_words *macros = is_narrow ? &f->of_narrow_amd : &f->of_wide_amd;
    if (is_narrow) cc_free(macros);
    cc_add(macros, "-D__%.*s__=1", size, name);
    if (size > prefix + 2) cc_add(macros, "-D__GFX%.*s__=1", size - prefix - 2, name + prefix);
}

static void take_arch(struct cc_flags *f, unsigned arch, unsigned *highest)
{
    if (arch > *highest) *highest = arch;
    if (highest == &f->arch && (!f->oldest_arch || arch < f->oldest_arch)) f->oldest_arch = arch;
}

// As "sm_80", "compute_90a", "80", "all" or "gfx90a".
static void take_gpu(struct cc_flags *f, const char *name, unsigned *highest)
{
    if (cc_fits(name, "native")) f->wants_native = true;
    if (cc_fits(name, "all all-major")) {
        take_arch(f, CC_ARCH_OWN, highest);
        take_arch(f, CC_ARCH_NEWEST, highest);
    }
    if (cc_fits(name, "gfx[0-9]*")) take_amd_gpu(f, name);
    if (!cc_fits(name, "sm_[0-9]* compute_[0-9]* lto_[0-9]* [0-9]*")) {
        if (!cc_fits(name, "native all all-major gfx[0-9]* arch code")) cc_add(&f->unknown_gpus, "%s", name);
        return;
    }
    char *suffix;
    const unsigned long version = strtoul(name + strcspn(name, "0123456789"), &suffix, 10);
    if (version >= 1000) return;
    take_arch(f, 10 * (unsigned)version, highest);
    if (*suffix == 'a') f->featured_arch = 10 * (unsigned)version;
}

// A list such as "sm_70,sm_80", or for -gencode "arch=compute_80,code=[sm_80,compute_80]". It may have quotes.
static void take_gpus(struct cc_flags *f, const char *value, enum flag_effect effect)
{
    struct cc_words list = {0};
    unsigned *highest = effect == CODE ? &f->code_arch : &f->arch;
    cc_add_split(&list, value, ",;=[]\"'\\ ");
    for (size_t i = 0; i < list.count; i++) {
        if (strcmp(list.all[i], "arch") == 0) highest = &f->arch;
        if (strcmp(list.all[i], "code") == 0) highest = &f->code_arch;
        take_gpu(f, list.all[i], highest);
    }
    f->source.failed |= list.failed;
    cc_free(&list);
}

// nvcc compiles the source for the virtual architecture. -code only translates the result, unless it stands alone.
unsigned cc_flags_arch(const struct cc_flags *f)
{
    const unsigned asked = f->arch ? f->arch : f->code_arch;
    return asked > CC_ARCH_OWN ? asked : CC_ARCH_OWN;
}

unsigned cc_flags_oldest_arch(const struct cc_flags *f)
{
    if (!f->oldest_arch) return cc_flags_arch(f);
    return f->oldest_arch > CC_ARCH_OWN ? f->oldest_arch : CC_ARCH_OWN;
}

// ---- all flags ----

static void pass_on(struct cc_words *to, const struct row *r, const char *word, size_t size, const char *value)
{
    cc_add(to, "%.*s", (int)(r->as ? strlen(r->as) : size), r->as ? r->as : word);
    if (r->has_value) cc_add(to, "%s", value);
}

static bool take_option_files(struct cc_flags *f, const char *paths, const char *separators)
{
    struct cc_words list = {0};
    bool taken = true;
    cc_add_split(&list, paths, separators);
    for (size_t i = 0; i < list.count && taken; i++) {
        struct slice text = {0};
        const int fd = open(list.all[i], O_RDONLY | O_CLOEXEC);
        if (++f->files_read > OPTION_FILES_MAX)
            taken = refuse(f, "over %d files of options are read: does '%s' name itself?", OPTION_FILES_MAX, paths);
        else if (toolchain_read(fd, OPTION_BYTES_MAX, &text))
            taken = refuse(f, "can't read the options in '%s'", list.all[i]);
        else
            taken = cc_flags_read_text(f, (const char *)text.data);
        free((void *)(uintptr_t)text.data);
        if (fd >= 0) close(fd);
    }
    f->link.failed |= list.failed;
    cc_free(&list);
    return taken;
}

static void take_libraries(struct cc_flags *f, const char *names)
{
    struct cc_words list = {0};
    cc_add_split(&list, names, ",");
    f->names_nvml |= cc_contains(&list, "nvidia-ml");
    for (size_t i = 0; i < list.count; i++)
        if (!cc_library_is_ours(list.all[i])) cc_add(&f->link, "-l%s", list.all[i]);
    f->link.failed |= list.failed;
    cc_free(&list);
}

static bool take_path(struct cc_flags *f, char *to, const char *word, const char *value)
{
    return snprintf(to, sizeof f->output, "%s", value) < (int)sizeof f->output || refuse(f, "%.16s is too long", word);
}

static void aim_at(struct cc_flags *f, enum cc_goal goal)
{
    if (goal > f->goal) f->goal = goal;
}

static void take_shortcut(struct cc_flags *f, const char *word, bool is_true)
{
    if (cc_fits(word, "*-ftz*")) f->flushes = is_true;
    if (cc_fits(word, "*-prec-div*")) f->has_fast_division = !is_true;
    if (cc_fits(word, "*-prec-sqrt*")) f->has_fast_sqrt = !is_true;
    if (cc_fits(word, "*-fmad*")) f->keeps_products = !is_true;
}

static bool take_flag(struct cc_flags *f, const struct row *r, const char *word, size_t size, const char *value)
{
    if (r->has_value && r->as && (r->effect == SOURCE || r->effect == LINK)) {
        take_values(f, r, value);
        return true;
    }
    switch (r->effect) {
    case IGNORED: break;
    case ARCHITECTURE:
    case CODE: take_gpus(f, value, r->effect); break;
    case NVCC_MACRO: cc_add(&f->of_nvcc, "-D%s=1", r->as); break;
    case REFUSED: return refuse(f, "%s isn't offered: %s", word, r->as);
    case SOURCE: pass_on(&f->source, r, word, size, value); break;
    case HOST: pass_on(&f->host, r, word, size, value); break;
    case LINK: cc_add(&f->link, "%s%s", r->as ? r->as : word, value); break;
    case DEPENDENCIES: pass_on(&f->dependencies, r, word, size, value); break;
    case BOTH_STEPS: cc_add(&f->host, "%s", word), cc_add(&f->link, "%s", word); break;
    case OPTIMIZES: cc_add(&f->host, "-O%s", value); break;
    case OUTPUT: return take_path(f, f->output, word, value);
    case OUTPUT_FOLDER: return take_path(f, f->output_folder, word, value);
    case OPTION_FILES: return r->has_value ? take_option_files(f, value, ",") : take_option_files(f, word + 1, "");
    case STANDARD: snprintf(strstr(value, "++") ? f->standard : f->c_standard, sizeof f->standard, "%s", value); break;
    case LANGUAGE: return take_language(f, value);
    case LIBRARY: take_libraries(f, value); break;
    case HOST_FLAGS:
    case LINKER_FLAGS: return take_list(f, value, r->effect == LINKER_FLAGS);
    case COMPILES: aim_at(f, CC_OBJECTS); break;
    case COMPILES_RELOCATABLE: aim_at(f, CC_OBJECTS), f->is_relocatable = true; break;
    case RELOCATABLE: f->is_relocatable = !cc_fits(value, "false") && !cc_fits(word, "-fno-*"); break;
    case LINKS_DEVICE: aim_at(f, CC_DEVICE_LINK); break;
    case ARCHIVES: aim_at(f, CC_ARCHIVE); break;
    case CHECKS: aim_at(f, CC_CHECK); break;
    case PREPROCESSES: aim_at(f, CC_PREPROCESSED); break;
    case LISTS_HEADERS: aim_at(f, CC_DEPENDENCIES), cc_add(&f->dependencies, "-MM"); break;
    case RUNS: f->runs = true; break;
    case RUN_ARGUMENTS: cc_add_split(&f->arguments, value, ", "); break;
    case QUESTION: snprintf(f->question, sizeof f->question, "%s", word); break;
    case VERBOSE: f->is_verbose = true; break;
    case DOUBLE_MATH: f->has_double_math = true; break;
    case FUSES: f->fuses = true; break;
    case NATIVE: f->is_native = true; break;
    case FAST_MATH:
        f->has_fast_math = f->flushes = f->has_fast_division = f->has_fast_sqrt = true;
        if (word[1] == 'f') cc_add(&f->host, "%s", word);
        break;
    case SHORTCUT: take_shortcut(f, word, cc_fits(value, "true 1")); break;
    case OPENMP: f->has_openmp = true; break;
    }
    return true;
}

bool cc_flags_read(struct cc_flags *f, size_t count, const char *const *words)
{
    for (size_t i = 0; i < count; i++) {
        size_t size;
        const char *word = words[i];
        const struct row *r = row_of(word, &size);
        if (i + 1 < count && cc_fits(word, "-Werror") && cc_fits(words[i + 1], kinds_of_warnings)) i++;
        const bool is_in_next = r->has_value && !word[size];
        if (is_in_next && ++i == count) return refuse(f, "%s needs a value", word);
        if (!take_flag(f, r, word, size, is_in_next ? words[i] : word + size + (word[size] == '='))) return false;
    }
    return true;
}

bool cc_flags_read_text(struct cc_flags *f, const char *text)
{
    struct cc_words list = {0};
    cc_add_quoted(&list, text ? text : "");
    const bool taken = cc_flags_read(f, list.count, (const char *const *)list.all);
    f->link.failed |= list.failed;
    cc_free(&list);
    return taken;
}

void cc_flags_free(struct cc_flags *f)
{
    cc_free(&f->source);
    cc_free(&f->host);
    cc_free(&f->link);
    cc_free(&f->dependencies);
    cc_free(&f->arguments);
    cc_free(&f->unknown_gpus);
    cc_free(&f->of_nvcc);
    cc_free(&f->of_narrow_amd);
    cc_free(&f->of_wide_amd);
}
