// Command line of `mycel cc`: the flags of nvcc and hipcc, sorted by the step that needs them.
#ifndef TOOLS_CC_CC_FLAGS_H
#define TOOLS_CC_CC_FLAGS_H

#include "tools/cc/words.h"

enum cc_language { CC_BY_NAME, CC_C, CC_CXX, CC_CUDA, CC_HIP };

// Values of __CUDA_ARCH__: that of the device's properties, and the newest that CUDA 12.0 knows.
enum { CC_ARCH_OWN = 600, CC_ARCH_NEWEST = 900 };

// If flags name several goals, the one that is last here counts.
enum cc_goal { CC_PROGRAM, CC_ARCHIVE, CC_DEVICE_LINK, CC_OBJECTS, CC_CHECK, CC_PREPROCESSED, CC_DEPENDENCIES };

struct cc_flags {
    struct cc_words source;        // for both passes: macros and folders
    struct cc_words host;          // for the host's pass
    struct cc_words link;          // files and libraries in their order, and the linker's flags
    struct cc_words dependencies;  // -MMD and its kin
    struct cc_words arguments;     // for the program that --run starts
    struct cc_words unknown_gpus;
    // Macros, as -DNAME=VALUE, that the vendors' compilers define for these flags.
    struct cc_words of_nvcc;
    struct cc_words of_narrow_amd;  // for the last GPU whose waves have 32 threads
    struct cc_words of_wide_amd;    // for all those whose waves have 64
    unsigned arch, code_arch;  // the highest of -arch and its kin, and of -code, as 800 for sm_80; 0: none is given
    unsigned oldest_arch;      // the lowest of -arch and its kin; 0: none is given
    unsigned featured_arch;    // 900 for sm_90a; or 0
    char output[4096], output_folder[4096], standard[32], c_standard[32];
    char question[256];  // a flag that asks about the compiler, such as --version; or ""
    enum cc_language language;
    enum cc_goal goal;
    bool is_verbose, has_double_math, fuses, has_openmp, wants_native, is_relocatable, runs, names_nvml;
    bool is_native;  // only then the next ones count
    bool has_fast_math, has_fast_division, has_fast_sqrt, flushes, keeps_products;
    unsigned files_read;  // of options
    char why[512];
};

// False, with `why`: a flag asks for what isn't offered.
bool cc_flags_read(struct cc_flags *f, size_t count, const char *const *words);
bool cc_flags_read_text(struct cc_flags *f, const char *text);  // NULL has no flags
void cc_flags_free(struct cc_flags *f);
unsigned cc_flags_arch(const struct cc_flags *f);         // the value of __CUDA_ARCH__ that they ask for
unsigned cc_flags_oldest_arch(const struct cc_flags *f);  // the lowest value that they allow

#endif
