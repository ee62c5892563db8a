// `mycel cc`: a compiler driver for whole HIP and CUDA programs, with the command line of nvcc and hipcc (docs/cc.md).
// This header has the state of one run, and its steps. A step that returns false has printed the cause.
#ifndef TOOLS_CC_CC_H
#define TOOLS_CC_CC_H

#include <stdio.h>

#include "hip/user/compiler/toolchain.h"
#include "tools/cc/cc_flags.h"

#define CC_SKIP_MISSING_HEADERS "-Xclang -MG -Xclang -dependency-file -Xclang /dev/null -Xclang -MT -Xclang source"

#define CC_SHIFT_WARNINGS "-Wno-everything -Wshift-count-overflow -Wshift-count-negative"
#define CC_SHIFT_WARNING  "warning: shift count "
#define CC_ASSEMBLY       "MYCEL_ASSEMBLY"  // a macro around the operands of a respelled `asm`

enum { CC_FILE_MAX = 1 << 30, CC_CLANG_OLDEST = 15, CC_IDENTITY_SIZE = 2 * CORE_HASH_SIZE };

struct cc_build {
    struct call *call;
    struct cc_flags flags;
    struct kernel_request request;
    struct toolchain tools;
    char toolkit[PATH_MAX];     // the folder whose nvcc or hipcc was called; "" for `mycel cc` itself
    bool is_hipcc;              // all C++ is HIP
    struct cc_words libraries;  // flags for Zig's own C and C++ libraries, if the system has none
    char openmp[PATH_MAX];      // the system's libgomp, or ""
    uint32_t objects;
    bool ignores_directives;  // of OpenMP, in the present file (openmp.c)
    bool has_extra_names;     // in the present file's second attempt (source.c)
    bool has_old_clang;       // it takes no whole file with kernels
};

struct cc_source {
    const char *path, *object;
    enum cc_language language;
    char identity[CC_IDENTITY_SIZE + 1];     // both passes name its static variables by it
    struct cc_words respelled;               // flags that replace files by their copies in Clang's dialect
    struct cc_words overloads, wide_shifts;  // places that are respelled, as PATH:LINE:COLUMN
    char clangs_name[17];                    // its hash of the identity; "" for a Clang that has none
    bool was_respelled, has_texture_references, has_auto_parameters, has_late_templates;
    bool hides_assembly;    // from the device's pass, which has refused some
    bool calls_openmp;      // so its object needs the adapter (hip/toolkit/openmp), and libgomp
    bool lacks_directives;  // of OpenMP, so the host's pass needs no -fopenmp
    bool limits_teams;      // its object gives the program's teams one thread (hip/toolkit/openmp/mycel_serial.h)
    bool needs_others;      // its kernels use another file's functions or variables
};

// ---- clang.c ----

void cc_release(struct slice *bytes);
bool cc_fail(const struct cc_build *b, const char *why);
bool cc_read(const char *path, struct slice *bytes);  // they are followed by a NUL. Prints nothing
bool cc_save(const struct cc_build *b, const char *path, struct slice bytes);
bool cc_save_or_print(const struct cc_build *b, const char *path, struct slice bytes);  // it prints for "" and "-"
void cc_print_messages(const struct cc_build *b, const char *text);
struct cc_words cc_clang(const struct cc_build *b, const char *flags);
// Frees the command. `output` and `messages` get what it has written, also if it fails; `messages` NULL: they are
// printed.
bool cc_run(const struct cc_build *b, struct cc_words *command, struct slice *output, struct slice *messages);
bool cc_find_library(const struct cc_build *b, const char *file, char found[PATH_MAX]);  // the system's; else ""
bool cc_choose_libraries(struct cc_build *b);

// ---- source.c ----

enum cc_language cc_language_of(const struct cc_build *b, const char *word);  // CC_BY_NAME: it is no source
void cc_add_folders(const struct cc_build *b, struct cc_words *c);
void cc_add_dialect(const struct cc_build *b, const struct cc_source *s, struct cc_words *c);
void cc_add_language(const struct cc_build *b, const struct cc_source *s, struct cc_words *c);
bool cc_compile(const struct cc_build *b, const char *path, enum cc_language language, const char *object);
// Runs the steps for a source whose dialect is known, with no fallback for OpenMP.
bool cc_compile_once(const struct cc_build *b, struct cc_source *s);
typedef bool cc_compiler(const struct cc_build *b, struct cc_source *s);
// Returns in `messages` what `compile` would have printed.
bool cc_compile_quietly(cc_compiler *compile, const struct cc_build *b, struct cc_source *s, struct slice *messages);

// ---- dependencies.c ----

bool cc_write_dependencies(const struct cc_build *b, const struct cc_source *s);  // if the flags ask for them

// ---- vendor.c ----

#define CC_LINK_WARNINGS "lib/mycel-warnings.o"  // within the toolkit's folder, or the temporary one

bool cc_is_our_folder(const char *folder);  // of headers, as the next
bool cc_is_vendor_folder(const char *folder);
struct cc_words cc_vendor_folders(const struct cc_build *b);  // those of the flags and of CPATH
// Prints the cause and the remedy if one of Clang's errors lies in a vendor's header.
void cc_name_vendor_header(const struct cc_build *b, const char *messages);
// Writes an object that makes the linker warn of calls into the vendor's runtime. False, with errno.
bool cc_put_link_warnings(const char *folder);

// ---- openmp.c ----

bool cc_compile_with_openmp(const struct cc_build *b, struct cc_source *source);

// ---- symbols.c ----

// Whether the object needs a symbol that fits the pattern. `name` gets the first.
bool cc_find_undefined(const char *object, const char *pattern, char *name, size_t room);

// ---- device_pass.c ----

bool cc_compile_device(const struct cc_build *b, struct cc_source *s, const char *unit);

// ---- cc_trial.c ----

// Compiles and loads each of `modules` that isn't among `known`, as a first launch would. False, with the first line of
// the error in `why`.
bool cc_try_kernels(const struct cc_words *modules, const struct cc_words *known, const char *file, char *why,
                    size_t why_size);

void cc_note_module(void *modules, const char *module);  // as a unit's origin has it, for a struct cc_words
// The same trial for the modules that call through pointers: only the optimiser finds whether their targets are known.
bool cc_try_indirect_calls(const struct cc_words *modules, const char *file, char *why, size_t why_size);

// ---- respelling.c ----

// After a pass has failed. True: the source or its headers had spellings that only nvcc takes, so try again.
bool cc_respell(const struct cc_build *b, struct cc_source *s);
// The same for the assembly that the `messages` of a device's pass refuse.
bool cc_respell_assembly(const struct cc_build *b, struct cc_source *s, const char *messages);
// The same for the shifts that they warn of, by CC_SHIFT_WARNINGS. `messages` "" takes that back.
bool cc_respell_shifts(const struct cc_build *b, struct cc_source *s, const char *messages);

// ---- device_link.c ----

// Appends the record that the device link looks for to a file's unit.
void cc_write_module(FILE *to, const struct cc_source *s, struct slice module);
// Writes an object with the kernels of all relocatable files among the linker's `inputs`. If `is_needed` isn't NULL,
// it tells whether there is anything to link, and otherwise no object is written.
bool cc_link_device(const struct cc_build *b, const struct cc_words *inputs, const char *object, bool *is_needed);

// ---- link.c ----

// The installed libmycel. `wants_shared`: only libmycel.so.1 will do.
bool cc_find_runtime(const struct cc_build *b, bool wants_shared, char path[PATH_MAX]);
// The same, but only beside `program`, and without a message. "": there is none.
void cc_find_installed_runtime(const char *program, bool wants_shared, char path[PATH_MAX]);
bool cc_link(const struct cc_build *b, const struct cc_words *inputs);  // makes the flags' goal of them

// ---- folder.c ----

#define CC_SHARED_RUNTIME "lib/libmycel-runtime.so"  // within the toolkit's folder

// Creates or updates the toolkit's folder. If `b->toolkit` is "", it gets the usual place.
bool cc_update_toolkit(struct cc_build *b);

// ---- questions.c ----

bool cc_answer(struct cc_build *b);          // the flags' question
bool cc_print_settings(struct cc_build *b);  // for -v, as CMake reads them

#endif
