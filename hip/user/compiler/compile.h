// Compiler driver: a user's source to a bundle, by Clang in child processes. The signature and each image are cached in
// $XDG_CACHE_HOME/mycel/kernels, so the same request gives the same bytes without compiling. Blocks; any thread.
#ifndef HIP_USER_COMPILER_COMPILE_H
#define HIP_USER_COMPILER_COMPILE_H

#include <stdio.h>

#include "hip/user/compiler/binding.h"
#include "hip/user/cpu/interim.h"

enum { KERNEL_LOG_SIZE = 8192, KERNEL_OPTIONS_MAX = 64 };

struct kernel_request {
    // ---- given ----
    struct slice source;  // C++, or the module of a program's kernel (module.h)
    const char *file;     // its name in errors; headers are looked for beside it
    const char *beside;   // .. or in this folder, unless it is NULL
    const char *name;     // of the kernel, such as "ns::k<float>"; NULL: the only one
    const char *defines[KERNEL_OPTIONS_MAX], *folders[KERNEL_OPTIONS_MAX];  // -D NAME[=VALUE] and -I
    uint32_t define_count, folder_count;
    // Names of the launch's arguments, separated by spaces. A __constant__ that has first values and to which the host
    // code copies is a parameter only if it is among them. NULL: each such one is.
    const char *given;
    bool block_is_guessed;  // then a source that launches its kernels is refused: it has its own idea of the block
    uint32_t block_x, block_y, block_z;  // 0 stands for a block_z of 1
    bool rows;                           // the grid has two or three dimensions
    uint32_t shared;                     // bytes of `extern __shared__`
    bool fixes_shared;  // GPUs' images have that size built in, for a library of 2.0 whose launches don't pass it
    uint32_t targets;   // a mask of kernel_targets; 0 gives the signature alone
    bool plain;         // CPU code runs thread by thread: the reference
    bool traced;        // .. and reports its accesses (races.h), unless Clang is older than 15
    bool traced_too;    // such images are made side by side with the others, unless threads may wait
    uint8_t block_index_y, block_index_z;  // blockIdx.y and .z of all blocks; 0 but for a trial
    bool cut;                              // only the cutter is tried, also if the file compiles whole
    bool takes_interim;                    // a large kernel gets interim images, unless its final ones are cached
    FILE *dependencies;  // gets their list (dependencies.h), which has its end only if all are known; or NULL
    // ---- found ----
    bool is_whole;      // Clang's HIP mode has compiled the file
    bool needs_cores;   // a program's kernel keeps a function's address, so the bundle lacks an image for a GPU
    bool keeps_step;    // a warp's threads meet at volatile accesses or fences (marks.h)
    bool has_setters;   // its host code copies to variables
    bool is_large;      // budget.h
    bool has_recorder;  // hit_recorder.h
    uint8_t interim_note[KERNEL_TARGETS * KERNEL_INTERIM_ENTRY];  // of the bundle; see background.h
    size_t interim_note_size;                                     // 0: all its images are final
    struct kernel_usage usage;
    struct slice bundle;            // the caller frees it
    struct slice traced_bundle;     // the same, for `traced_too`; or empty
    char log[KERNEL_LOG_SIZE];      // of an error: the compiler's words, or ours
    char scalar[KERNEL_WHY_SIZE];   // why some CPU code isn't vectorised, or ""
    char lacking[KERNEL_WHY_SIZE];  // why some were taken out of `targets`, or ""
    char missing[KERNEL_WHY_SIZE];  // headers that weren't found, or ""
    char unset[KERNEL_WHY_SIZE];    // such __constant__s that keep their first values, separated by spaces; or ""
};

// USAGE: the source is wrong. UNSUPPORTED: no compiler. IO, NO_MEMORY.
CORE_MUST_USE enum core_err kernel_compile(struct kernel_request *r);

// Some macros choose how a kernel is compiled: MYCEL_FLOAT_MATH (device/math.inc), the next one (device/native.inc),
// and MYCEL_ROUNDED_SUMS (whole.h) for a program's module, or a native kernel over arrays.
#define KERNEL_NATIVE_MACRO "MYCEL_NATIVE"
bool kernel_request_defines(const struct kernel_request *r, const char *macro);
unsigned kernel_request_native(const struct kernel_request *r);  // enum module_native; 0: the kernel is exact

#endif
