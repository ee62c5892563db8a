// Steps for a source file, each a run of Clang:
//
//   dialect   the preprocessor tells whether the file includes HIP's runtime
//   device    the device's pass gives a unit (device_pass.c)
//   host      the host's pass gives the object file, with the unit in it
//
// A C or C++ file without kernels has only the first and the last.
//
// A file that doesn't compile gets a second attempt, with the names of hip/toolkit/include/mycel_extra and with the
// vendors' folders last. So a file that brings its own definitions or headers never meets ours.
#include "tools/cc/cc.h"

#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

#include "hip/user/compiler/whole.h"
#include "hip/user/passes/undefined.h"
#include "tools/cc/libraries.h"
#include "tools/cli/verbs.h"

// ---- languages and their flags ----

// Such as libm.so.6.
static bool is_versioned_library(const char *path)
{
    for (const char *at = path; (at = strstr(at, ".so.")); at++)
        if (!at[strlen(".so") + strspn(at + strlen(".so"), ".0123456789")]) return true;
    return false;
}

enum cc_language cc_language_of(const struct cc_build *b, const char *word)
{
    const char *ending = *word == '-' ? NULL : strrchr(word, '.');
    if (*word == '-' || (ending && cc_fits(ending, ".o .a .so")) || is_versioned_library(word)) return CC_BY_NAME;
    if (b->flags.language || !ending) return b->flags.language;
    if (cc_fits(ending, ".cpp .cc .cxx .C .c++")) return CC_CXX;
    return cc_fits(ending, ".c")     ? CC_C
           : cc_fits(ending, ".cu")  ? CC_CUDA
           : cc_fits(ending, ".hip") ? CC_HIP
                                     : CC_BY_NAME;
}

// A second copy of our headers would catch each #include_next.
static bool drops_folder(const struct cc_build *b, const char *folder)
{
    return cc_is_our_folder(folder) || (b->has_extra_names && cc_is_vendor_folder(folder));
}

static bool has_threads(const struct cc_build *b)
{
    return b->flags.has_openmp && b->openmp[0] && !b->ignores_directives;
}

// Ours come first, so that they hide an SDK that the Makefile names. The headers of libraries that aren't
// offered come last, since a program may link the vendor's own.
void cc_add_folders(const struct cc_build *b, struct cc_words *c)
{
    cc_add(c, "-I%s", b->tools.folder);
    cc_add(c, "-I%s/sdk", b->tools.folder);
    cc_add(c, "-DMYCEL_PROGRAM");
    if (has_threads(b)) cc_add(c, "-D_OPENMP=201511");
    for (char **word = b->flags.source.all; word && word[0] && word[1]; word += 2)
        if (!cc_fits(word[0], "-I -isystem") || !drops_folder(b, word[1]))
            cc_add(c, "%s", word[0]), cc_add(c, "%s", word[1]);
    c->failed |= b->flags.source.failed;
    if (!b->openmp[0] || b->ignores_directives) cc_add(c, "-isystem%s/%s", b->tools.folder, "serial");
    if (b->openmp[0]) cc_add(c, "-isystem%s/%s", b->tools.folder, "openmp");
    if (b->ignores_directives) cc_add(c, "-DMYCEL_HAS_LIBGOMP");
    cc_add(c, "-idirafter%s/fallback", b->tools.folder);
    if (!b->has_extra_names) return;
    // Clang ignores a folder of CPATH that is a system folder, too.
    struct cc_words vendors = cc_vendor_folders(b);
    for (size_t i = 0; i < vendors.count; i++) cc_add(c, "-idirafter%s", vendors.all[i]);
    cc_free(&vendors);
    cc_add(c, "-DMYCEL_EXTRA_NAMES");
}

// hipcc takes .cu and .cpp files, too. Headers of the system are left out, and errors are those of the next steps.
static void find_dialect(const struct cc_build *b, struct cc_source *s)
{
    struct slice macros = {0}, messages = {0};
    if (b->is_hipcc && s->language != CC_C && b->flags.language != CC_CXX) s->language = CC_HIP;
    if (s->language == CC_C || s->language == CC_HIP) return;
    struct cc_words c = cc_clang(b, "-x c++ -nostdinc -w -E -dM " CC_SKIP_MISSING_HEADERS);
    cc_add_folders(b, &c);
    cc_add(&c, "%s", s->path);
    (void)cc_run(b, &c, &macros, &messages);
    if (macros.data && strstr((const char *)macros.data, "#define MYCEL_INCLUDES_HIP ")) s->language = CC_HIP;
    cc_release(&macros);
    cc_release(&messages);
}

// Those that the vendor's compiler defines in both passes. Clang's own are for an AMD GPU with waves of 64 threads.
static void add_vendor_macros(const struct cc_build *b, const struct cc_source *s, struct cc_words *c)
{
    cc_add_split(c,
                 "-U__HIP__ -U__HIPCC__ -U__AMD__ -U__AMDGCN__ -U__AMDGPU__ -U__AMDGCN_WAVEFRONT_SIZE "
                 "-U__AMDGCN_WAVEFRONT_SIZE__",
                 " ");
    if (s->language == CC_HIP) {
        cc_add_split(c,
                     "-DMYCEL_HIP -D__HIP__ -D__HIPCC__ -D__HIP_PLATFORM_AMD__ -D__AMD__ -D__AMDGCN__ -D__AMDGPU__ "
                     "-D__AMDGCN_WAVEFRONT_SIZE=32 -D__AMDGCN_WAVEFRONT_SIZE__=32",
                     " ");
        return;
    }
    cc_add_split(c,
                 "-D__CUDACC__ -D__NVCC__ -D__CUDACC_VER_BUILD__=0 -D__CUDACC_VER_MAJOR__=12 -D__CUDACC_VER_MINOR__=0 "
                 "-D__CUDACC_EXTENDED_LAMBDA__",
                 " ");
    const unsigned oldest = cc_flags_oldest_arch(&b->flags), newest = cc_flags_arch(&b->flags);
    if (oldest == newest)
        cc_add(c, "-D__CUDA_ARCH_LIST__=%u", newest);
    else
        cc_add(c, "-D__CUDA_ARCH_LIST__=%u,%u", oldest, newest);
    if (b->flags.is_relocatable) cc_add(c, "-D__CUDACC_RDC__");
    cc_add_all(c, &b->flags.of_nvcc);
}

// Flags that say what the file means. Our headers need C++14.
void cc_add_dialect(const struct cc_build *b, const struct cc_source *s, struct cc_words *c)
{
    const char *standard = s->has_auto_parameters ? "gnu++20" : b->flags.standard;
    const char *year = standard + strcspn(standard, "0123456789");
    const bool has_kernels = s->language >= CC_CUDA, is_old = cc_fits(year, "98 03 0x 11");
    if (s->language == CC_C && b->flags.c_standard[0]) cc_add(c, "-std=%s", b->flags.c_standard);
    if (s->language != CC_C) cc_add(c, "-std=%s", !*standard ? "gnu++17" : is_old ? "gnu++14" : standard);
    cc_add_all(c, &s->respelled);
    if (b->flags.is_native) cc_add(c, "-D" KERNEL_NATIVE_MACRO);
    if (!has_kernels) return;
    cc_add(c, "-DMYCEL_HOSTED");
    add_vendor_macros(b, s, c);
    if (b->flags.is_relocatable) cc_add_split(c, "-Xclang -fgpu-rdc -DMYCEL_RELOCATABLE", " ");
    if (!b->flags.has_double_math) cc_add(c, "-DMYCEL_FLOAT_MATH");
    if (s->has_late_templates)
        cc_add_split(c, "-fdelayed-template-parsing -Wno-delayed-template-parsing-in-cxx20", " ");
    if (s->has_texture_references) cc_add(c, "-DMYCEL_TEXTURE_REFERENCES");
    cc_add(c, "-cuid=%s", s->identity);
    if (b->flags.is_relocatable) cc_add(c, "-Xclang"), cc_add(c, "-cuid=%s", s->identity);  // for Clang 15's host pass
}

void cc_add_language(const struct cc_build *b, const struct cc_source *s, struct cc_words *c)
{
    cc_add_all(c, &b->libraries);
    cc_add_dialect(b, s, c);
}

// ---- steps ----

// To -o, or else to the standard output.
static bool run_and_print(const struct cc_build *b, struct cc_words *c)
{
    struct slice text = {0};
    const bool done = cc_run(b, c, &text, NULL) && cc_save_or_print(b, b->flags.output, text);
    cc_release(&text);
    return done;
}

// Products and sums are never fused, so the host's half gives the same bits on every processor, too.
static struct cc_words host_command(const struct cc_build *b, const struct cc_source *s)
{
    struct cc_words c = cc_clang(b, s->language == CC_C     ? "-x c"
                                    : s->language == CC_CXX ? "-x c++ " TOOLCHAIN_LENIENCE
                                                            : WHOLE_LANGUAGE " --cuda-host-only");
    cc_add_split(
        &c, "-fPIC -ffp-contract=off -Wno-unknown-warning-option -Wno-vla-extension -Wno-pass-failed -Wno-cuda-compat",
        " ");
    cc_add(&c, "-fwrapv");  // programs' generators of random numbers overflow an int, which GCC lets wrap
    cc_add(&c, UNDEFINED_RETURN_FLAG);
    // A `target` region runs on the host, as with GCC where it has no device.
    if (has_threads(b) && !s->lacks_directives)
        cc_add_split(&c, "-Xclang -fopenmp -U_OPENMP -Wno-hip-omp-target-directives", " ");
    if (s->limits_teams) cc_add_split(&c, "-include mycel_serial.h", " ");
    if (s->calls_openmp) cc_add_split(&c, "-w -include mycel_openmp.h", " ");
    cc_add_language(b, s, &c);
    cc_add_folders(b, &c);
    cc_add_all(&c, &b->flags.host);
    cc_add(&c, "%s", s->path);
    return c;
}

// Projects give -fopenmp to files without any directive, and then link them without libgomp.
static bool misses_adapter(const struct cc_build *b, struct cc_source *s)
{
    struct slice object = {0};
    if (s->calls_openmp || !b->flags.has_openmp || b->flags.goal == CC_CHECK || !cc_read(s->object, &object))
        return false;
    s->calls_openmp = memmem(object.data, object.size, "__kmpc_", strlen("__kmpc_"));
    cc_release(&object);
    return s->calls_openmp;
}

// With -fopenmp Clang also refuses some code without directives, such as a lambda that captures a structured binding.
static bool drops_needless_openmp(const struct cc_build *b, struct cc_source *s)
{
    struct slice text = {0}, messages = {0};
    if (!has_threads(b) || s->lacks_directives) return false;
    struct cc_words c = host_command(b, s);
    cc_add_split(&c, "-E -o -", " ");
    s->lacks_directives =
        cc_run(b, &c, &text, &messages) && !memmem(text.data, text.size, "#pragma omp", strlen("#pragma omp"));
    cc_release(&text);
    cc_release(&messages);
    return s->lacks_directives;
}

static bool compile_host(const struct cc_build *b, struct cc_source *s, const char *unit)
{
    struct slice messages = {0};
    struct cc_words c = host_command(b, s);
    if (s->language >= CC_CUDA)
        cc_add_split(&c, "-Xclang -fcuda-include-gpubinary -Xclang", " "), cc_add(&c, "%s", unit);
    if (s->language >= CC_CUDA && b->flags.is_relocatable) {
        cc_add(&c, "-DMYCEL_LINKED=mycel_device_link_%s", s->identity);
        cc_add(&c, "-DMYCEL_HANDLE=\"__hip_gpubin_handle_%s\"", s->clangs_name);
        if (s->needs_others) cc_add(&c, "-DMYCEL_NEEDS_LINK");
    }
    cc_add_split(&c, b->flags.goal == CC_CHECK ? "-fsyntax-only" : "-c", " ");
    cc_add(&c, "-o%s", s->object);
    const bool compiled = cc_run(b, &c, NULL, &messages),
               tries_again = !compiled && (cc_respell(b, s) || drops_needless_openmp(b, s));
    if (messages.data && !tries_again) cc_print_messages(b, (const char *)messages.data);
    if (!compiled && !tries_again) cc_name_missing_feature(b->call, (const char *)messages.data);
    cc_release(&messages);
    return tries_again || (compiled && misses_adapter(b, s)) ? compile_host(b, s, unit) : compiled;
}

static bool run_steps(const struct cc_build *b, struct cc_source *s)
{
    char unit[PATH_MAX];
    snprintf(unit, sizeof unit, "%s/unit", b->tools.folder);
    if (b->flags.goal == CC_DEPENDENCIES) return cc_write_dependencies(b, s);
    if (b->flags.goal == CC_PREPROCESSED) {
        struct cc_words c = host_command(b, s);
        cc_add_split(&c, "-E -o -", " ");
        return run_and_print(b, &c) && cc_write_dependencies(b, s);
    }
    if ((s->language < CC_CUDA || cc_compile_device(b, s, unit)) && compile_host(b, s, unit))
        return cc_write_dependencies(b, s);
    output_error(&b->call->out, "USAGE", "%s doesn't compile; 'mycel help cc' says what isn't offered", s->path);
    return false;
}

bool cc_compile_once(const struct cc_build *b, struct cc_source *s)
{
    const bool compiled = run_steps(b, s);
    cc_free(&s->respelled);
    cc_free(&s->overloads);
    cc_free(&s->wide_shifts);
    return compiled;
}

bool cc_compile_quietly(cc_compiler *compile, const struct cc_build *b, struct cc_source *s, struct slice *messages)
{
    const int held = memfd_create("messages", MFD_CLOEXEC), real = fcntl(STDERR_FILENO, F_DUPFD_CLOEXEC, 0);
    const bool is_held = held >= 0 && real >= 0 && dup2(held, STDERR_FILENO) >= 0;
    const bool compiled = compile(b, s);
    if (is_held) {
        dup2(real, STDERR_FILENO);
        (void)toolchain_read(held, CC_FILE_MAX, messages);
    }
    if (held >= 0) close(held);
    if (real >= 0) close(real);
    return compiled;
}

static bool compile_in_two_attempts(const struct cc_build *b, const struct cc_source *source)
{
    cc_compiler *compile = has_threads(b) ? cc_compile_with_openmp : cc_compile_once;
    struct cc_source first = *source, second = *source;
    struct slice messages = {0};
    bool compiled = cc_compile_quietly(compile, b, &first, &messages);
    if (!compiled) {
        struct cc_build extended = *b;
        extended.has_extra_names = true;
        cc_release(&messages);
        compiled = cc_compile_quietly(compile, &extended, &second, &messages);
    }
    if (messages.size) fwrite(messages.data, 1, messages.size, stderr);
    if (!compiled && messages.size) cc_name_vendor_header(b, (const char *)messages.data);
    cc_release(&messages);
    return compiled;
}

// A project may compile one file several times, with other macros.
static void find_identity(const struct cc_build *b, struct cc_source *s, const char *real)
{
    const char *object = b->flags.goal >= CC_OBJECTS ? s->object : basename(s->object);
    struct hash_state state;
    hash_begin(&state);
    hash_add(&state, real, strlen(real) + 1);
    hash_add(&state, object, strlen(object) + 1);
    for (size_t i = 0; i < b->flags.source.count; i++)
        hash_add(&state, b->flags.source.all[i], strlen(b->flags.source.all[i]) + 1);
    hex_encode(s->identity, hash_end(&state).bytes, CORE_HASH_SIZE);
}

bool cc_compile(const struct cc_build *b, const char *path, enum cc_language language, const char *object)
{
    struct cc_source s = {.path = path, .object = object, .language = language};
    char real[PATH_MAX];
    if (!realpath(path, real)) {
        output_error(&b->call->out, "NOT_FOUND", "can't read '%s': %m", path);
        return false;
    }
    find_identity(b, &s, real);
    find_dialect(b, &s);
    if (s.language >= CC_CUDA && b->has_old_clang) {
        output_error(&b->call->out, "UNSUPPORTED",
                     "mycel cc needs Clang %d or later, and %s is older: run " TOOLCHAIN_INSTALL
                     ", or install a newer clang and lld. If MYCEL_CLANG is set, it must name the new one",
                     CC_CLANG_OLDEST, b->tools.clang);
        return false;
    }
    return compile_in_two_attempts(b, &s);
}
